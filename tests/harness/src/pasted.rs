//! Checks that a command from the documentation or the help can be pasted into an interactive bash or zsh. Interactive
//! zsh, the default shell on macOS, does not recognize comments, and rejects a command with a glob that matches no
//! file.

/// The programs with which the documentation's commands begin.
const PROGRAMS: &str = "archipel bin/archipel cargo cat cd curl docker echo etcdctl eval git go kill kubectl ls npm \
                        npx pip pipx py python python3 redis-cli rustup seq ssh sudo tar uv";

/// Stands for a character that is quoted or escaped.
const QUOTED: char = '_';

/// Whether a line is a command, as opposed to output or a diagram.
#[must_use]
pub fn is_shell_command(line: &str) -> bool {
    let mut words = line.split(' ').skip_while(|word| word.contains('='));
    let (Some(program), Some(argument)) = (words.next(), words.next()) else { return false };
    let is_script = [".ts", ".js"].iter().any(|end| argument.ends_with(end));
    // In a table, such as that of subcommands, several spaces follow the first word.
    let is_known = PROGRAMS.split(' ').any(|known| known == program) && !argument.is_empty();
    is_known || program == "node" && is_script
}

/// What goes wrong if this command is pasted, and how to avoid it.
#[must_use]
pub fn paste_problem(command: &str) -> Option<&'static str> {
    let bare = mask(command.trim(), &['\'', '"']);
    let expanded = mask(command.trim(), &['\'']);
    let words = || bare.split([' ', ';', '|', '&', '(', ')']);
    if words().any(|word| word.starts_with('#')) || bare.contains("  ") {
        Some("a remark beside a command becomes its arguments: move it into the text")
    } else if words().any(is_stray_pattern) {
        Some("zsh takes a word with `?`, `*` or `[` for a pattern of file names: quote it")
    } else if words().any(|word| word.starts_with('=') && word != "=") {
        Some("zsh replaces `=word` by the path of a program: quote it")
    } else if expanded.replace("$!", "").split('!').skip(1).any(is_history_event) {
        Some("`!` inserts an earlier command: put it into single quotes")
    } else if expanded.split('$').skip(1).any(has_modifier) {
        Some("zsh reads `:` or `[` as a part of the variable before it: write `${name}`")
    } else {
        None
    }
}

/// Masks the characters that are escaped or enclosed in one of the given `quotes`.
fn mask(command: &str, quotes: &[char]) -> String {
    let mut open = None;
    let mut is_escaped = false;
    let hide = |character| {
        let is_hidden = is_escaped || open.is_some_and(|quote| quotes.contains(&quote));
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = open != Some('\''),
            '\'' | '"' if open.is_none() => open = Some(character),
            _ if open == Some(character) => open = None,
            _ => {}
        }
        if is_hidden { QUOTED } else { character }
    };
    command.chars().map(hide).collect()
}

/// True if a word is an unintended glob. A pattern such as `data/node*.pid` is intentional: it is meant to match files.
fn is_stray_pattern(word: &str) -> bool {
    let word = word.replace("$?", "");
    let is_path = word.contains(['/', '.']) && !word.contains([':', '=', '?']);
    word.contains(['?', '*', '[']) && !is_path && word != "[" && word != "[["
}

fn is_history_event(after_mark: &str) -> bool {
    after_mark.starts_with(|next| !" =(".contains(next))
}

fn has_modifier(after_dollar: &str) -> bool {
    let rest = after_dollar.trim_start_matches(|character: char| {
        character.is_ascii_alphanumeric() || character == '_'
    });
    let has_letter =
        rest.strip_prefix(':').is_some_and(|modifier| modifier.starts_with(char::is_alphabetic));
    rest.len() < after_dollar.len() && (has_letter || rest.starts_with('['))
}

#[cfg(test)]
mod tests {
    use super::{is_shell_command, paste_problem};

    #[test]
    fn commands_that_a_shell_would_misread_are_detected() {
        for (command, problem) in [
            ("archipel learn # opens the course", "remark"),
            ("archipel learn   opens the course", "remark"),
            ("# first", "remark"),
            ("curl localhost:3001/kv?prefix=a", "pattern"),
            ("curl http://[::1]:3001/kv", "pattern"),
            ("pip install celery[redis]", "pattern"),
            ("archipel user role a \"it's\" write:mail*", "pattern"),
            ("[ a == b ]", "path of a program"),
            ("echo \"Hello!\"", "earlier command"),
            ("docker run \"$image:latest\"", "variable"),
        ] {
            assert!(
                paste_problem(command).is_some_and(|message| message.contains(problem)),
                "{command}"
            );
        }
    }

    #[test]
    fn quoted_words_and_patterns_of_files_can_be_pasted() {
        for command in [
            "curl 'localhost:3001/kv?prefix=a' -d '[\"a  # b!\"]'",
            "kill $(cat data/node[12].pid) $!; echo $? a#b \\# \"\\\" # \"",
            "until [ $a = b ] || [ $a != c ]; do ls *.png $host:3000 ${image}:latest; done",
        ] {
            assert_eq!(paste_problem(command), None, "{command}");
        }
    }

    #[test]
    fn a_command_is_recognized_by_its_program() {
        assert!(is_shell_command("GOOS=wasip1 go build") && is_shell_command("node bot.ts"));
        assert!(!is_shell_command("node 1 leads") && !is_shell_command("archipel: It failed."));
    }
}
