//! A fuzz target: lines of IRC clients, with the tags, times, masks and ranges of addresses in them.

use chat::{AddressRange, modes};

use crate::{
    message::{self, Message, escape_tag, split_lines},
    server_time,
};

/// The size of the parts of a long text, in bytes. The server uses longer parts, with which fewer fuzz inputs would be
/// split.
const PART_BYTES_MAX: usize = 16;

/// The line of a message. It always includes tags and a source, so that the command cannot be mistaken for either.
fn format_message(message: &Message) -> String {
    let tags = message.tags.iter().map(|(name, value)| format!("{name}={};", escape_tag(value)));
    let mut line = format!("@{} :source {}", tags.collect::<String>(), message.command);
    for (index, param) in message.params.iter().enumerate() {
        line += if index + 1 == message.params.len() { " :" } else { " " };
        line += param;
    }
    line
}

fn check_param(param: &str) {
    let time = param.strip_prefix("timestamp=").and_then(server_time::parse);
    // A leap second at the end of the year 9999 would be in a year of five digits.
    if let Some(ms) = time
        && !param.contains("9999")
    {
        assert_eq!(server_time::parse(&server_time::format(ms)), Some(ms), "a time is kept");
    }
    let mask = param.as_bytes();
    assert!(modes::matches_mask(mask, mask), "a mask matches its own text");
    let _ = (modes::user_of_mask(mask), modes::has_users_address(mask));
    if let Some(range) = modes::addresses_of_mask(mask).or_else(|| param.parse().ok()) {
        assert_eq!(range.to_string().parse::<AddressRange>(), Ok(range), "a range is kept");
    }
}

fn check_split(text: &str) {
    if text.trim().is_empty() {
        return;
    }
    let parts = split_lines(text, PART_BYTES_MAX);
    assert!(parts.iter().all(|part| part.len() <= PART_BYTES_MAX), "each part fits into a line");
    let visible = |text: &str| text.split_whitespace().collect::<String>();
    assert_eq!(visible(&parts.concat()), visible(text), "only white space is lost");
}

/// Parses the bytes as the lines of a client.
///
/// # Panics
/// If the input shows a bug.
pub fn run(data: &[u8]) {
    let Ok(text) = str::from_utf8(data) else { return };
    check_split(text);
    for line in text.lines() {
        let _ = message::has_long_tags(line);
        let Some(message) = Message::parse(line) else { continue };
        let again = Message::parse(&format_message(&message));
        assert_eq!(again.as_ref(), Some(&message), "a formatted message is parsed to the same one");
        for (name, value) in message.client_tags(&[]) {
            let has_line_end = name.iter().chain(&value).any(|byte| b"\r\n\0".contains(byte));
            assert!(!has_line_end, "a tag for other clients cannot end their line");
        }
        message.params.iter().for_each(|param| check_param(param));
    }
}
