//! Parses and formats ids and keys.

use command::exit::{CommandError, CommandResult};
use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use dht::Id;

/// Parses an id of forty hexadecimal digits.
pub fn parse_id(text: &str) -> CommandResult<Id> {
    parse_hex(text).map(Id).ok_or_else(|| {
        CommandError::usage(format!("{text:?} is not an id: expected forty hexadecimal digits."))
    })
}

/// Parses a secret key of sixty-four hexadecimal digits.
pub fn parse_secret(text: &str) -> CommandResult<[u8; 32]> {
    parse_hex(text).ok_or_else(|| {
        CommandError::usage(
            "This is not a secret key: expected sixty-four hexadecimal digits. `archipel dht put --sign new` \
             generates one.",
        )
    })
}

/// Formats bytes as hexadecimal digits.
pub fn to_hex(bytes: &[u8]) -> String {
    HEX.encode(bytes)
}

/// Parses `COUNT` bytes from twice as many hexadecimal digits.
pub(crate) fn parse_hex<const COUNT: usize>(text: &str) -> Option<[u8; COUNT]> {
    HEX.decode(text.as_bytes()).ok()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::{parse_id, parse_secret, to_hex};

    #[test]
    fn an_id_has_exactly_forty_hexadecimal_digits() {
        let text = "e5f96f6f38320f0f33959cb4d3d656452117aadb";
        assert_eq!(parse_id(text).unwrap().to_string(), text);
        assert!(parse_id(&text[1..]).is_err() && parse_id(&text.replace('e', "+")).is_err());
        assert_eq!(to_hex(&parse_secret(&"0a".repeat(32)).unwrap()), "0a".repeat(32));
    }
}
