//! `lab.toml`: the file in a learner's folder that names the lab, and the starter if the lab has two. For a project, it
//! may have the `command` that starts the server.

use labs::Version;
use node_tester::{language::Language, translate};

use crate::text::decode;

/// The file in a learner's folder that names the lab.
pub const LAB_FILE: &str = "lab.toml";

/// The starters, as the file names them.
const STARTERS: [(Version, &str); 2] =
    [(Version::Starter, "full"), (Version::ShortStarter, "short")];

/// The file for the lab with this name or path.
pub(crate) fn text(name: &str, starter: Option<Version>) -> String {
    let line = starter.map(|starter| format!("starter = \"{}\"\n", starter_name(starter)));
    format!("lab = {}\n{}", toml::Value::from(name), line.unwrap_or_default())
}

pub(crate) fn starter_name(starter: Version) -> &'static str {
    STARTERS[usize::from(starter == Version::ShortStarter)].1
}

/// The starter that the file names.
pub(crate) fn parse_starter(bytes: &[u8]) -> Option<Version> {
    let name = value(bytes, "starter")?;
    STARTERS.into_iter().find(|(_, known)| *known == name).map(|(starter, _)| starter)
}

/// The name or the path of the lab.
#[must_use]
pub fn parse(bytes: &[u8]) -> Option<String> {
    value(bytes, "lab")
}

/// The file for a project.
pub(crate) fn project_text(name: &str, command: Option<&str>) -> String {
    let line = command.map(|command| format!("command = {}\n", toml::Value::from(command)));
    text(name, None) + &line.unwrap_or_default()
}

/// True if the file names the command that starts a server.
#[must_use]
pub fn has_command(bytes: &[u8]) -> bool {
    table(bytes).is_some_and(|table| table.contains_key("command"))
}

/// The words of the command that starts the server. The error is a sentence about the file.
pub(crate) fn parse_command(
    bytes: &[u8],
    language: Language,
) -> Result<Option<Vec<String>>, String> {
    let malformed = || {
        translate!(
            language,
            "Write the command in quotes, as in command = \"go run .\", with / in paths. Close every quote.",
            "Écrivez la commande entre guillemets, comme command = \"go run .\", avec des / dans les chemins. \
             Refermez chaque guillemet qu'elle contient."
        )
    };
    let Some(table) = table(bytes) else {
        let cause = language.choose([
            "A line does not have the form key = \"value\". ",
            "Une ligne n'a pas la forme clé = \"valeur\". ",
        ]);
        let has_command = decode(bytes).contains("command");
        return if has_command { Err(cause.to_owned() + &malformed()) } else { Ok(None) };
    };
    if let Some(key) =
        table.keys().find(|key| !["lab", "starter", "command"].contains(&key.as_str()))
    {
        return Err(translate!(
            language,
            "`{key}` is unknown. A project has the keys `lab` and `command`.",
            "La clé `{key}` est inconnue. Un projet a les clés `lab` et `command`."
        ));
    }
    let words: Option<Vec<String>> = match table.get("command") {
        None => return Ok(None),
        Some(toml::Value::Array(words)) => {
            words.iter().map(|word| word.as_str().map(str::to_owned)).collect()
        }
        Some(line) => line.as_str().and_then(chaos::split_words),
    };
    // In double quotes, the `\t` in a path such as `.\target` has been parsed as a tab.
    let has_escape =
        table["command"].as_str().is_some_and(|line| line.trim().contains(char::is_control));
    words.filter(|words| !words.is_empty() && !has_escape).map(Some).ok_or_else(malformed)
}

fn value(bytes: &[u8], key: &str) -> Option<String> {
    Some(table(bytes)?.get(key)?.as_str()?.trim().to_owned())
}

/// A line may have been copied from a web page or typed in a word processor, so spaces and double quotes of all kinds
/// are accepted.
fn table(bytes: &[u8]) -> Option<toml::Table> {
    let text = decode(bytes);
    let to_plain = |character| match character {
        '“' | '”' | '«' | '»' => '"',
        '\u{200b}' | '\u{feff}' => ' ',
        _ if character.is_whitespace() && !character.is_ascii() => ' ',
        _ => character,
    };
    let as_typed = text.parse::<toml::Table>();
    as_typed.or_else(|_| text.chars().map(to_plain).collect::<String>().parse()).ok()
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn the_lab_line_is_parsed_whatever_encoding_quotes_and_spaces_an_editor_used() {
        for text in [
            "lab = 'echo'",
            "\u{feff}lab = \"echo\"\r\n",
            "lab\u{a0}=\u{202f}\"echo\"\u{a0}",
            "lab = \"echo\u{a0}\"",
            "lab = «\u{a0}echo\u{a0}»",
            "lab = “echo”\r",
        ] {
            assert_eq!(parse(text.as_bytes()).as_deref(), Some("echo"), "{text:?}");
            let utf16: Vec<u8> =
                format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
            assert_eq!(parse(&utf16).as_deref(), Some("echo"), "{text:?}");
        }
        assert_eq!(parse("lab = '../«\u{a0}TP'".as_bytes()).as_deref(), Some("../«\u{a0}TP"));
        assert_eq!(parse("lab = echo".as_bytes()), None);
    }
}
