//! `lab.toml`: the file in a learner's folder that names the lab, and the starter if the lab has two.

use labs::Version;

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

/// The line may have been copied from a web page or typed in a word processor, so spaces and double quotes of all kinds
/// are accepted.
fn value(bytes: &[u8], key: &str) -> Option<String> {
    let text = decode(bytes);
    let to_plain = |character| match character {
        '“' | '”' | '«' | '»' => '"',
        '\u{200b}' | '\u{feff}' => ' ',
        _ if character.is_whitespace() && !character.is_ascii() => ' ',
        _ => character,
    };
    let as_typed = text.parse::<toml::Table>();
    let table =
        as_typed.or_else(|_| text.chars().map(to_plain).collect::<String>().parse()).ok()?;
    Some(table.get(key)?.as_str()?.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn the_line_may_have_been_saved_by_any_editor() {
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
