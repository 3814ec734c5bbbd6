//! Parts of values as JSON: the Redis command that reads a part, and its reply as a list of items.

use api::store::{Item, StreamField};
use api::{base64_if_binary, text};
use framework::error::ApiError;
use store::{CommandArgs, ListedKey, RespItem};

use super::read::command_args;

/// How much of a string is in one part, in bytes.
const STRING_BYTES: u64 = 1 << 16;

/// How much of any other item is returned, in bytes.
const ITEM_BYTES: usize = 1 << 12;

/// Where a part begins: a position, a cursor of `HSCAN`, or the id of a stream's entry.
#[derive(Clone, Debug, Default)]
pub(super) struct Cursor(Option<String>);

impl Cursor {
    pub(super) fn parse(text: Option<&str>) -> Result<Self, ApiError> {
        let is_number = |text: &str| text.parse::<u64>().is_ok();
        let is_cursor = |text: &str| match text.split_once('-') {
            Some((ms, number)) => is_number(ms) && is_number(number),
            None => is_number(text),
        };
        if text.is_none_or(is_cursor) {
            return Ok(Self(text.map(str::to_owned)));
        }
        let message =
            "The parameter \"after\" must be copied from the field `after` of the previous part.";
        Err(ApiError::bad_request("bad_query", message))
    }

    fn position(&self) -> u64 {
        self.0.as_ref().and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

/// The command that reads up to `count` items.
pub(super) fn command(listed: &ListedKey, after: &Cursor, count: usize) -> CommandArgs {
    let key = &listed.key[..];
    let from = after.position();
    let range = |count: u64| {
        let last = from.saturating_add(count - 1).min(i64::MAX.unsigned_abs());
        [from.min(i64::MAX.unsigned_abs()), last].map(|position| position.to_string())
    };
    let [first, last] = range(if listed.kind == "string" { STRING_BYTES } else { count as u64 });
    let first = first.as_bytes();
    let last = last.as_bytes();
    let cursor = from.to_string();
    let number = count.to_string();
    let scan = |name| command_args(&[name, key, cursor.as_bytes(), b"count", number.as_bytes()]);
    match listed.kind {
        "string" => command_args(&[b"getrange", key, first, last]),
        "list" => command_args(&[b"lrange", key, first, last]),
        "zset" => command_args(&[b"zrange", key, first, last, b"withscores"]),
        "hash" => scan(b"hscan"),
        "set" => scan(b"sscan"),
        _ => {
            let start = after.0.as_ref().map_or_else(|| "-".to_owned(), |id| format!("({id}"));
            command_args(&[b"xrange", key, start.as_bytes(), b"+", b"count", number.as_bytes()])
        }
    }
}

/// The items in the reply to such a command, and where the next part begins, if there is one.
pub(super) fn items(
    listed: &ListedKey,
    after: &Cursor,
    mut reply: &[u8],
) -> (Vec<Item>, Option<String>) {
    let rest = &mut reply;
    let from = after.position();
    let next_position = |count: u64| {
        let next = from + count;
        (count > 0 && next < listed.length).then(|| next.to_string())
    };
    match (listed.kind, RespItem::next(rest)) {
        ("string", RespItem::Bytes(bytes)) => {
            let bytes = without_cut_character(bytes);
            let next = next_position(bytes.len() as u64);
            (vec![item(bytes, usize::MAX)], next)
        }
        ("list", RespItem::List(count)) => {
            let items = (0..count).map(|_| item(next_bytes(rest), ITEM_BYTES));
            (items.collect(), next_position(count as u64))
        }
        ("zset", RespItem::List(count)) => {
            let items = (0..count / 2).map(|_| {
                let member = item(next_bytes(rest), ITEM_BYTES);
                Item { score: Some(text(next_bytes(rest))), ..member }
            });
            (items.collect(), next_position(count as u64 / 2))
        }
        ("hash" | "set", _) => {
            let cursor = String::from_utf8_lossy(next_bytes(rest)).into_owned();
            let RespItem::List(count) = RespItem::next(rest) else {
                return (Vec::new(), None);
            };
            let items = if listed.kind == "set" {
                (0..count).map(|_| item(next_bytes(rest), ITEM_BYTES)).collect()
            } else {
                (0..count / 2).map(|_| pair(rest)).collect()
            };
            (items, Some(cursor).filter(|cursor| cursor != "0"))
        }
        (_, RespItem::List(count)) => {
            let mut last = None;
            let entries = (0..count).map(|_| {
                RespItem::next(rest);
                let id = String::from_utf8_lossy(next_bytes(rest)).into_owned();
                let fields = match RespItem::next(rest) {
                    RespItem::List(count) => (0..count / 2).map(|_| stream_field(rest)).collect(),
                    _ => Vec::new(),
                };
                last = Some(id.clone());
                Item { id: Some(id), fields: Some(fields), ..Item::default() }
            });
            (entries.collect(), last)
        }
        _ => (Vec::new(), None),
    }
}

/// The next field and its value.
fn pair(rest: &mut &[u8]) -> Item {
    let Item { value_bytes: field_bytes, value: field, value_base64: field_base64, .. } =
        item(next_bytes(rest), ITEM_BYTES);
    Item { field_bytes, field, field_base64, ..item(next_bytes(rest), ITEM_BYTES) }
}

fn stream_field(rest: &mut &[u8]) -> StreamField {
    let Item { field_bytes, field, field_base64, value_bytes, value, value_base64, .. } =
        pair(rest);
    StreamField { field_bytes, field, field_base64, value_bytes, value, value_base64 }
}

fn next_bytes<'r>(rest: &mut &'r [u8]) -> &'r [u8] {
    match RespItem::next(rest) {
        RespItem::Bytes(bytes) | RespItem::Float(bytes) => bytes,
        _ => &[],
    }
}

/// An item with this value. A value longer than `bytes_max` is truncated, and `value_bytes` gives its full length.
fn item(bytes: &[u8], bytes_max: usize) -> Item {
    let is_cut = bytes.len() > bytes_max;
    let shown = if is_cut { without_cut_character(&bytes[..bytes_max]) } else { bytes };
    Item {
        value_bytes: is_cut.then_some(bytes.len() as u64),
        value: Some(text(shown)),
        value_base64: base64_if_binary(shown),
        ..Item::default()
    }
}

/// The bytes without an incomplete character at their end, if the rest is UTF-8.
fn without_cut_character(bytes: &[u8]) -> &[u8] {
    match str::from_utf8(bytes) {
        Err(error) if error.error_len().is_none() && error.valid_up_to() > 0 => {
            &bytes[..error.valid_up_to()]
        }
        _ => bytes,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Cursor, item};

    #[test]
    fn a_long_text_is_cut_between_characters_and_other_bytes_are_base64() {
        let json_of = |bytes: &[u8]| json!(item(bytes, 4));
        assert_eq!(json_of(b"abcd"), json!({"value": "abcd"}));
        assert_eq!(json_of("abc\u{e9}f".as_bytes()), json!({"value": "abc", "valueBytes": 6}));
        assert_eq!(json_of(&[255, 0]), json!({"value": "\u{fffd}\0", "valueBase64": "/wA="}));
    }

    #[test]
    fn a_cursor_must_be_a_position_or_a_stream_id() {
        for text in ["0", "18446744073709551615", "1700000000000-3"] {
            assert!(Cursor::parse(Some(text)).is_ok(), "{text}");
        }
        for text in ["", "-", "x", "1-", "18446744073709551616"] {
            assert!(Cursor::parse(Some(text)).is_err(), "{text}");
        }
    }
}
