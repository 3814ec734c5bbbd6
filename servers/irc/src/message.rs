//! [`Message`]: a parsed line of a client.

use bytes::Bytes;

/// The maximum number of parameters of a message (RFC 2812, section 2.3).
pub(crate) const PARAMS_MAX: usize = 15;

/// The maximum size of a client's tags in bytes, including the leading `@` and the trailing space.
const TAGS_BYTES_MAX: usize = 4096;

/// The maximum size of a message in bytes, excluding its tags and the line ending.
pub(crate) const LINE_BYTES: usize = 510;

/// True if a line has more tags than IRC allows. Longer texts are accepted: they are sent in parts.
pub(crate) fn has_long_tags(line: &str) -> bool {
    line.starts_with('@') && line.find(' ').unwrap_or(line.len()) >= TAGS_BYTES_MAX
}

/// A message: `@tags :source COMMAND parameters :last parameter`. The source is ignored, because clients could forge
/// it.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Message {
    pub(crate) tags: Vec<(String, String)>,
    pub(crate) command: String,
    pub(crate) params: Vec<String>,
}

impl Message {
    /// Parses a line; nothing if it has no command.
    pub(crate) fn parse(line: &str) -> Option<Self> {
        let mut rest = line.trim_start_matches(' ');
        let mut message = Self::default();
        if let Some(tagged) = rest.strip_prefix('@') {
            let (tags, remainder) = tagged.split_once(' ')?;
            message.tags = tags.split(';').filter(|tag| !tag.is_empty()).map(parse_tag).collect();
            rest = remainder.trim_start_matches(' ');
        }
        if rest.starts_with(':') {
            rest = rest.split_once(' ')?.1.trim_start_matches(' ');
        }
        let (command, mut rest) = rest.split_once(' ').unwrap_or((rest, ""));
        message.command = command.to_ascii_uppercase();
        loop {
            rest = rest.trim_start_matches(' ');
            if rest.is_empty() {
                break;
            }
            if let Some(last) = rest.strip_prefix(':') {
                message.params.push(last.to_owned());
                break;
            }
            if message.params.len() == PARAMS_MAX - 1 {
                message.params.push(rest.to_owned());
                break;
            }
            let (param, remainder) = rest.split_once(' ').unwrap_or((rest, ""));
            message.params.push(param.to_owned());
            rest = remainder;
        }
        (!message.command.is_empty()).then_some(message)
    }

    /// A parameter; nothing if it is missing or empty.
    pub(crate) fn param(&self, index: usize) -> Option<&str> {
        self.params.get(index).map(String::as_str).filter(|param| !param.is_empty())
    }

    /// The tags that clients send to each other, except those in `handled`.
    pub(crate) fn client_tags(&self, handled: &[&str]) -> Vec<(Bytes, Bytes)> {
        let tags = self.tags.iter().filter(|(name, _)| {
            name.starts_with('+') && name.len() > 1 && !handled.contains(&name.as_str())
        });
        // Line breaks cannot be stored, and no client needs them in a tag.
        let bytes = |text: &str| Bytes::from(text.replace(['\r', '\n', '\0'], " "));
        tags.map(|(name, value)| (bytes(name), bytes(value))).collect()
    }

    /// The value of a tag.
    pub(crate) fn tag(&self, name: &str) -> Option<&str> {
        self.tags.iter().find(|tag| tag.0 == name).map(|tag| tag.1.as_str())
    }
}

/// Escapes the value of a tag.
pub(crate) fn escape_tag(value: &str) -> String {
    let mut escaped = String::with_capacity(value.len());
    for character in value.chars() {
        match character {
            ';' => escaped += "\\:",
            ' ' => escaped += "\\s",
            '\\' => escaped += "\\\\",
            '\r' => escaped += "\\r",
            '\n' => escaped += "\\n",
            other => escaped.push(other),
        }
    }
    escaped
}

fn parse_tag(tag: &str) -> (String, String) {
    let (name, escaped) = tag.split_once('=').unwrap_or((tag, ""));
    let mut value = String::new();
    let mut characters = escaped.chars();
    while let Some(character) = characters.next() {
        if character != '\\' {
            value.push(character);
            continue;
        }
        match characters.next() {
            Some(':') => value.push(';'),
            Some('s') => value.push(' '),
            Some('r') => value.push('\r'),
            Some('n') => value.push('\n'),
            Some(escaped_character) => value.push(escaped_character),
            None => {}
        }
    }
    (name.to_owned(), value)
}

/// Splits a text into its lines without the empty ones, and long lines into parts of at most `bytes_max` bytes.
pub(crate) fn split_lines(text: &str, bytes_max: usize) -> Vec<&str> {
    let lines = text.split('\n').filter(|line| !line.trim().is_empty());
    let parts: Vec<&str> = lines.flat_map(|line| split_text(line, bytes_max)).collect();
    if parts.is_empty() { vec![text] } else { parts }
}

/// Splits a text into parts of at most `bytes_max` bytes, at a space if one is in the second half of a part.
fn split_text(mut text: &str, bytes_max: usize) -> Vec<&str> {
    let mut parts = Vec::new();
    while text.len() > bytes_max {
        let end = text.floor_char_boundary(bytes_max);
        let cut = text[..end].rfind(' ').filter(|space| *space > end / 2).unwrap_or(end);
        let (part, rest) = text.split_at(cut.max(1));
        parts.push(part);
        text = rest.strip_prefix(' ').unwrap_or(rest);
    }
    parts.push(text);
    parts
}

/// Joins words by spaces, into as few lists of at most `bytes_max` bytes as possible. No words give no list.
pub(crate) fn join_words(words: &[impl AsRef<str>], bytes_max: usize) -> Vec<String> {
    let mut lists: Vec<String> = Vec::new();
    for word in words.iter().map(AsRef::as_ref) {
        match lists.last_mut() {
            Some(list) if list.len() + 1 + word.len() <= bytes_max => {
                list.push(' ');
                list.push_str(word);
            }
            _ => lists.push(word.to_owned()),
        }
    }
    lists
}

#[cfg(test)]
mod tests {
    use super::{Message, escape_tag, has_long_tags, join_words, split_lines, split_text};

    fn parse(line: &str) -> (String, Vec<String>) {
        let message = Message::parse(line).unwrap();
        (message.command, message.params)
    }

    #[test]
    fn a_line_is_parsed_into_command_and_parameters() {
        let strings = |strings: &[&str]| {
            strings.iter().map(|string| (*string).to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(
            parse("privmsg  #a :hello  you"),
            ("PRIVMSG".into(), strings(&["#a", "hello  you"]))
        );
        assert_eq!(parse(":me!me@x JOIN #a,#b"), ("JOIN".into(), strings(&["#a,#b"])));
        assert_eq!(parse("TOPIC #a :"), ("TOPIC".into(), strings(&["#a", ""])));
        assert_eq!(parse("A 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16").1.len(), 15);
        for nothing in ["", "  ", "@a=b", ":me", "@a=b :me"] {
            assert_eq!(Message::parse(nothing), None, "{nothing:?}");
        }
    }

    #[test]
    fn escaped_tag_values_are_decoded() {
        let message = Message::parse(r"@+reply=a-1;b=x\:y\s\\z\;c PING 1").unwrap();
        assert_eq!(message.tag("+reply"), Some("a-1"));
        assert_eq!(message.tag("b"), Some("x;y \\z"));
        assert_eq!((message.tag("c"), message.tag("d")), (Some(""), None));
        let value = "x;y \\z\r\n";
        let message = Message::parse(&format!("@a={} PING 1", escape_tag(value))).unwrap();
        assert_eq!(message.tag("a"), Some(value));
    }

    #[test]
    fn tags_have_a_limit_of_their_own() {
        let line = |tags: usize| format!("@{} PING {}", "t".repeat(tags - 2), "x".repeat(600));
        assert!(!has_long_tags(&line(4096)) && has_long_tags(&line(4097)));
        assert!(
            !has_long_tags(&"x".repeat(5000)) && has_long_tags(&format!("@{}", "x".repeat(5000)))
        );
    }

    #[test]
    fn words_are_joined_into_lines_up_to_the_length_limit() {
        assert_eq!(join_words(&["one", "two", "three", "four"], 7), ["one two", "three", "four"]);
        assert_eq!(join_words(&["one", "two"], 6), ["one", "two"]);
    }

    #[test]
    fn each_line_of_a_text_becomes_a_message() {
        assert_eq!(split_lines("one\n\ntwo three\n", 5), ["one", "two", "three"]);
        assert_eq!((split_lines("", 5), split_lines(" ", 5)), (vec![""], vec![" "]));
    }

    #[test]
    fn long_texts_are_split_between_characters_without_loss() {
        assert_eq!(split_text("short", 10), ["short"]);
        assert_eq!(split_text("one two three", 8), ["one two", "three"]);
        let long = "ä".repeat(30);
        assert_eq!(split_text(&long, 7).concat(), long);
        assert!(split_text(&long, 7).iter().all(|part| part.len() <= 7));
    }
}
