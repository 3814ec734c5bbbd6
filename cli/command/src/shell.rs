//! The user's shell: a POSIX shell, or PowerShell on Windows.

use std::{io, process::Command};

/// Quotes a word for a command that the user can paste into the shell.
pub fn quote(word: &str) -> String {
    if cfg!(windows) { quote_for_powershell(word) } else { quote_for_posix(word) }
}

fn is_plain(word: &str, punctuation: &str) -> bool {
    !word.is_empty()
        && word
            .chars()
            .all(|character| character.is_ascii_alphanumeric() || punctuation.contains(character))
}

fn quote_for_posix(word: &str) -> String {
    // zsh replaces `=name` by the path of that program.
    if is_plain(word, "-_./,:=+@%") && !word.starts_with('=') {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Double quotes are preferred, because `cmd` understands them too.
fn quote_for_powershell(word: &str) -> String {
    if is_plain(word, r"-_./\:=+") {
        return word.to_owned();
    }
    if !word.contains(['$', '`', '"', '“', '”', '„']) {
        return format!("\"{word}\"");
    }
    // PowerShell treats typographic quotes like plain quotes.
    let doubled = ['\'', '‘', '’', '‚', '‛']
        .into_iter()
        .fold(word.to_owned(), |word, quote| word.replace(quote, &format!("{quote}{quote}")));
    format!("'{doubled}'")
}

/// Replaces this process with a program (`exec`), so that only that program receives Ctrl-C. Returns only if the
/// program cannot start.
#[cfg(unix)]
pub fn hand_over(command: &mut Command) -> io::Error {
    std::os::unix::process::CommandExt::exec(command)
}

/// Runs a program, ignores Ctrl-C meanwhile, and exits with its code. Returns only if it cannot start.
#[cfg(windows)]
pub fn hand_over(command: &mut Command) -> io::Error {
    match tokio::signal::windows::ctrl_c().and_then(|_listener| command.status()) {
        Ok(status) => std::process::exit(status.code().unwrap_or(1)),
        Err(error) => error,
    }
}

#[cfg(test)]
mod tests {
    use super::{quote_for_posix, quote_for_powershell};

    #[test]
    fn each_shell_gets_its_own_quotes() {
        for (word, posix, powershell) in [
            ("./a.py", "./a.py", "./a.py"),
            ("", "''", r#""""#),
            (r"..\ann", r"'..\ann'", r"..\ann"),
            ("=a", "'=a'", "=a"),
            ("a,b", "a,b", r#""a,b""#),
            (r"C:\my labs", r"'C:\my labs'", r#""C:\my labs""#),
            ("it's $HOME", r"'it'\''s $HOME'", "'it''s $HOME'"),
        ] {
            assert_eq!([quote_for_posix(word), quote_for_powershell(word)], [posix, powershell]);
        }
    }
}
