//! [`ProgramOptions`]: the program under test, and its arguments. A command comes only from here, never from a request.

use std::ffi::OsString;

use clap::Args;
use command::{
    exit::{CommandError, CommandResult},
    invocation::adapt,
    shell::quote,
    table::escape_line,
};
use process_runner::{Program, TimeWish};

/// The program under test.
#[derive(Args, Clone, Debug)]
pub(crate) struct ProgramOptions {
    /// The program: an executable file, a source file in Python, JavaScript, TypeScript or Go, or a WebAssembly module
    /// for WASI.
    #[arg(long, value_name = "FILE")]
    bin: Option<OsString>,
    /// Arguments for the program, after `--`. Without --bin they are the whole command.
    #[arg(value_name = "ARGS")]
    args: Vec<OsString>,
}

impl ProgramOptions {
    /// The words of the command.
    pub(crate) fn command(&self) -> Vec<OsString> {
        self.bin.iter().chain(&self.args).cloned().collect()
    }

    /// Finds the program.
    pub(crate) fn program(&self) -> CommandResult<Program> {
        if self.command().is_empty() {
            return Err(CommandError::usage("Name your program with --bin FILE."));
        }
        Program::new(self.command()).map_err(CommandError::usage)
    }

    /// A command line for a shell: `archipel lab`, these words, and the program with its arguments.
    pub(crate) fn command_line(&self, words: &[String]) -> String {
        let text = |word: &OsString| word.to_string_lossy().into_owned();
        let mut line = vec!["archipel".to_owned(), "lab".to_owned()];
        line.extend_from_slice(words);
        line.extend(self.bin.iter().flat_map(|bin| ["--bin".to_owned(), text(bin)]));
        line.extend((!self.args.is_empty()).then(|| "--".to_owned()));
        line.extend(self.args.iter().map(text));
        adapt(&line.iter().map(|word| quote(word)).collect::<Vec<_>>().join(" "))
    }
}

/// True if the programs run in virtual time. If they cannot, a notice on standard error says why.
pub(crate) fn choose_time(programs: &[Program], wish: TimeWish) -> bool {
    let time = process_runner::choose_time(programs, wish);
    if let Some(notice) = &time.notice {
        eprintln!("{}", escape_line(notice));
    }
    time.is_virtual
}

/// Splits a command into words at spaces that are not in quotes. No shell is involved, so nothing is expanded.
pub(super) fn split_words(command: &str) -> Result<Vec<OsString>, String> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut open_quote = None;
    for character in command.chars() {
        match open_quote {
            Some(quote) if character == quote => open_quote = None,
            None if matches!(character, '"' | '\'') => {
                open_quote = Some(character);
                word.get_or_insert_default();
            }
            None if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    words.extend(word);
    match open_quote {
        Some(quote) => Err(format!("the closing {quote} is missing")),
        None if words.is_empty() => Err("the command is empty".to_owned()),
        None => Ok(words.into_iter().map(OsString::from).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::split_words;

    #[test]
    fn quotes_keep_a_word_together() {
        assert_eq!(
            split_words(r#" python3  "my node.py" a'b c' '' "#).unwrap(),
            ["python3", "my node.py", "ab c", ""]
        );
        assert!(split_words("python3 'node.py").is_err());
        assert!(split_words(" ").is_err());
    }
}
