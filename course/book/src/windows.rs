//! The commands of a page for readers on Windows. Pages are written for bash, and a block that does not work in
//! PowerShell gets a folded note, which `page/code.js` opens on Windows.
//!
//! | block | note |
//! |---|---|
//! | starts servers, which need Linux or macOS | the Compose command that starts them in the course's container |
//! | follows such a block | none: it is typed in that container |
//! | has only simple commands | their form in PowerShell, if that differs |
//! | any other | the Compose command that opens bash |

use node_tester::translate;

use crate::Language;

/// The commands of `archipel` that run on Windows.
pub const NATIVE: [&str; 9] =
    ["learn", "lab", "class", "play", "sim", "exercise", "check", "chaos", "docs"];
/// The commands that keep running, while the reader types in another terminal.
const SERVERS: [&str; 3] = ["archipel up", "archipel shop", "archipel dht up"];
/// A code block without a language tag contains commands if it begins with one of these.
const PROGRAMS: [&str; 6] = ["archipel ", "curl ", "docker ", "node ", "python3 ", "cd "];

/// Adds the notes to a page. `up` leads from the page to the top of the site.
///
/// # Errors
/// If a command needs the reader's Docker and has no PowerShell equivalent.
pub(crate) fn with_notes(page: &str, language: Language, up: &str) -> Result<String, String> {
    let setup = format!("{up}{}/docker/setup.md#windows", language.tag());
    let mut result = String::with_capacity(page.len());
    let mut is_in_container = false;
    let mut block: Option<(&str, Vec<&str>)> = None;
    for line in page.lines() {
        result.extend([line, "\n"]);
        match (line.strip_prefix("```"), block.take()) {
            (Some(kind), None) => block = Some((kind, Vec::new())),
            (Some(_), Some((kind, lines))) => {
                if let Some(note) = Note::of(kind, &lines, is_in_container)? {
                    is_in_container |= !matches!(note, Note::PowerShell(_));
                    result += &note.markdown(language, &setup);
                }
            }
            (None, Some((kind, mut lines))) => {
                lines.push(line);
                block = Some((kind, lines));
            }
            (None, None) => {}
        }
    }
    Ok(result)
}

/// The commands of a block, each on one line.
pub(crate) fn commands(kind: &str, lines: &[&str]) -> Vec<String> {
    let text = lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join("\n");
    let text = text.replace("\\\n", "");
    let prompt = match kind {
        "console" | "shell" => "$ ",
        "sh" => "",
        "" | "text" if PROGRAMS.iter().any(|program| text.starts_with(program)) => "",
        _ => return Vec::new(),
    };
    let commands = text.lines().filter_map(|line| line.strip_prefix(prompt));
    commands.filter(|command| !command.is_empty()).map(str::to_owned).collect()
}

#[derive(Debug, PartialEq, Eq)]
enum Note {
    /// The command that starts servers, with the options that they need in a container.
    Servers(String),
    Bash,
    /// The lines of the block.
    PowerShell(String),
}

impl Note {
    fn of(kind: &str, lines: &[&str], is_in_container: bool) -> Result<Option<Self>, String> {
        let commands = commands(kind, lines);
        let is_continued = !commands.is_empty() && lines.iter().any(|line| line.ends_with('\\'));
        let has = |begin: &str| commands.iter().find(|command| command.starts_with(begin));
        if let Some(command) = SERVERS.into_iter().find_map(has) {
            return Ok(Some(Self::Servers(with_open_ports(command))));
        }
        let needs_docker = kind == "shell" || has("docker ").is_some();
        if is_in_container && !needs_docker {
            return Ok(None);
        }
        let translated = commands.iter().map(|command| in_powershell(command).ok_or(command));
        match translated.collect::<Result<Vec<_>, _>>() {
            Ok(lines) if lines == commands && !is_continued => Ok(None),
            Ok(lines) => Ok(Some(Self::PowerShell(lines.join("\n")))),
            Err(command) if needs_docker => Err(format!(
                "`{command}` has no PowerShell equivalent: simplify it, or use ```bash if it is not for Windows"
            )),
            Err(_) => Ok(Some(Self::Bash)),
        }
    }

    fn markdown(&self, language: Language, setup: &str) -> String {
        let with_docker = language.choose(["On Windows, with Docker", "Sous Windows, avec Docker"]);
        let block = |lines: &str| format!("```powershell\n{lines}\n```");
        let (title, text) = match self {
            Self::Servers(command) => {
                let start =
                    block(&format!("docker compose run --rm --service-ports course {command}"));
                let enter = block("docker compose exec course bash");
                let text = translate!(
                    language,
                    "Type this instead, in the folder of [the course's container]({setup}):\n\n{start}\n\n\
                     For any further command, open another terminal in that folder, and enter the \
                     container:\n\n{enter}",
                    "Tapez plutôt ceci, dans le dossier du [conteneur du cours]({setup}) :\n\n{start}\n\n\
                     Pour toute autre commande, ouvrez un autre terminal dans ce dossier, et entrez dans le \
                     conteneur :\n\n{enter}"
                );
                (with_docker, text)
            }
            Self::Bash => {
                let enter = block("docker compose run --rm course bash");
                let text = translate!(
                    language,
                    "Type the commands of this page in [the course's container]({setup}). Enter it from its \
                     folder:\n\n{enter}",
                    "Tapez les commandes de cette page dans [le conteneur du cours]({setup}). Entrez-y depuis son \
                     dossier :\n\n{enter}"
                );
                (with_docker, text)
            }
            Self::PowerShell(lines) => {
                (language.choose(["In PowerShell", "Dans PowerShell"]), block(lines))
            }
        };
        format!("\n<details class=\"windows\"><summary>{title}</summary>\n\n{text}\n\n</details>\n")
    }
}

/// Makes servers listen beyond the container's loopback interface, which a published port cannot reach.
fn with_open_ports(command: &str) -> String {
    if command.starts_with("archipel up") {
        let (own, for_nodes) = command.split_once(" -- ").unwrap_or((command, ""));
        format!("{own} --controls 0.0.0.0:3000 -- --listen 0.0.0.0 {for_nodes}")
            .trim_end()
            .to_owned()
    } else if command.starts_with("archipel shop") {
        format!("{command} --listen 0.0.0.0")
    } else {
        command.to_owned()
    }
}

/// A simple command in a form that works in Windows PowerShell 5.1 and in PowerShell 7.
///
/// In 5.1, `curl` is another program, `>` writes UTF-16, and double quotes inside an argument are lost. Escaping them
/// would break 7, so JSON goes through a pipe.
fn in_powershell(command: &str) -> Option<String> {
    // Both shells replace "$(…)" by the output of the command in it.
    if let Some((outer, inner)) =
        command.strip_suffix(")\"").and_then(|rest| rest.split_once(" \"$("))
    {
        return Some(format!("{} \"$({})\"", in_powershell(outer)?, in_powershell(inner)?));
    }
    let words = words(command)?;
    let plain = |words: &[&str]| {
        let quote = |word: &&str| match word.chars().next()? {
            '\'' if word.contains('"') => None,
            '>' => None,
            '\'' | '"' => Some((*word).to_owned()),
            _ if word.contains([',', '@']) => Some(format!("'{word}'")),
            _ => Some((*word).to_owned()),
        };
        Some(words.iter().map(quote).collect::<Option<Vec<_>>>()?.join(" "))
    };
    match words.as_slice() {
        ["echo", text, ">", file] => Some(format!("Set-Content {file} {text}")),
        [program @ .., ">", file] => {
            let program = in_powershell(&program.join(" "))
                .filter(|translated| !translated.contains(['"', '\'']))?;
            Some(format!("cmd /c \"{program} > {file}\""))
        }
        ["curl", options @ .., "-d", body] if body.starts_with('\'') => {
            Some(format!("{body} | curl.exe {} -d '@-'", plain(options)?))
        }
        ["curl", options @ ..] => Some(format!("curl.exe {}", plain(options)?)),
        ["python3", arguments @ ..] => Some(format!("py {}", plain(arguments)?)),
        ["archipel", name, ..] if NATIVE.contains(name) => plain(&words),
        ["docker" | "node" | "cd" | "sleep", ..] => plain(&words),
        _ => None,
    }
}

/// Splits a command into words, keeping their quotes; `None` if it uses bash syntax other than quotes and `>`.
fn words(command: &str) -> Option<Vec<&str>> {
    let mut words = Vec::new();
    let mut rest = command.trim();
    while !rest.is_empty() && !rest.starts_with('#') {
        let length = match rest.chars().next()? {
            quote @ ('\'' | '"') => rest[1..].find(quote)? + 2,
            _ => rest.find(' ').unwrap_or(rest.len()),
        };
        let (word, after) = rest.split_at(length);
        let is_literal = match word.chars().next()? {
            '\'' => true,
            '"' => !word.contains(['$', '`', '\\']),
            _ => {
                word == ">"
                    || word.chars().all(|character| {
                        character.is_alphanumeric() || "-_./:=,@".contains(character)
                    })
            }
        };
        if !is_literal || !(after.is_empty() || after.starts_with(' ')) {
            return None;
        }
        words.push(word);
        rest = after.trim_start();
    }
    Some(words)
}

#[cfg(test)]
mod tests {
    use super::{Language, in_powershell, with_notes};

    #[test]
    fn simple_commands_have_a_powershell_equivalent() {
        for (bash, powershell) in [
            ("curl -X PUT a:1/b -d '\"c d\"'", "'\"c d\"' | curl.exe -X PUT a:1/b -d '@-'"),
            ("curl -H @seen 'a:1/b?c=d'", "curl.exe -H '@seen' 'a:1/b?c=d'"),
            ("archipel lab solution a > b.py", "cmd /c \"archipel lab solution a > b.py\""),
            ("docker kill \"$(curl -s a:1)\"", "docker kill \"$(curl.exe -s a:1)\""),
            ("echo 'a: [b]' > c.yaml", "Set-Content c.yaml 'a: [b]'"),
            ("python3 -c \"print('a')\"  # b", "py -c \"print('a')\""),
            ("archipel chaos a.toml", "archipel chaos a.toml"),
            ("archipel lab serve --peers a,b", "archipel lab serve --peers 'a,b'"),
        ] {
            assert_eq!(in_powershell(bash).as_deref(), Some(powershell));
        }
    }

    #[test]
    fn complex_commands_have_no_powershell_equivalent() {
        for bash in [
            "kill -9 1",
            "archipel kv get a",
            "curl a:1 | grep b",
            "sleep 1; curl a:1",
            "node \"$a\"",
            "node 'a'b",
            "node 'a",
            "python3 -c 'print(\"a\")'",
        ] {
            assert_eq!(in_powershell(bash), None, "{bash}");
        }
    }

    #[test]
    fn the_windows_note_for_a_server_also_covers_the_commands_that_follow_it() {
        let notes = |page| with_notes(page, Language::English, "../");
        let page = notes("```sh\narchipel up -- --a\n```\n```console\n$ curl a:1\n```\n").unwrap();
        assert!(page.contains("archipel up --controls 0.0.0.0:3000 -- --listen 0.0.0.0 --a\n"));
        assert_eq!(page.matches("<details").count(), 1, "{page}");
        assert!(notes("```sh\nseq 3\n```\n").unwrap().contains("run --rm course bash"));
        assert!(!notes("```sh\narchipel sim\n```\n").unwrap().contains("<details"));
        assert!(notes("```shell\n$ seq 3\n```\n").unwrap_err().contains("`seq 3`"));
    }
}
