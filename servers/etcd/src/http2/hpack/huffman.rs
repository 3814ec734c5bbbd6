//! Decodes the Huffman code of HPACK (RFC 7541, appendix B).
//!
//! The code is canonical: among the symbols of one length, and from one length to the next, codes go up by one. So the
//! lengths alone define it.

/// The longest padding at the end of a string, in bits.
const PADDING_BITS_MAX: u32 = 7;

/// Each code length in bits, with its symbols. The last 30-bit code is the EOS symbol, which must not occur in a
/// string.
#[rustfmt::skip] // A table.
const SYMBOLS: [(u32, &[u8]); 21] = [
    (5, b"012aceiost"),
    (6, b" %-./3456789=A_bdfghlmnpru"),
    (7, b":BCDEFGHIJKLMNOPQRSTUVWYjkqvwxyz"),
    (8, b"&*,;XZ"),
    (10, b"!\"()?"),
    (11, b"'+|"),
    (12, b"#>"),
    (13, b"\0$@[]~"),
    (14, b"^}"),
    (15, b"<`{"),
    (19, b"\x5c\xc3\xd0"),
    (20, b"\x80\x82\x83\xa2\xb8\xc2\xe0\xe2"),
    (21, b"\x99\xa1\xa7\xac\xb0\xb1\xb3\xd1\xd8\xd9\xe3\xe5\xe6"),
    (22, b"\x81\x84\x85\x86\x88\x92\x9a\x9c\xa0\xa3\xa4\xa9\xaa\xad\xb2\xb5\xb9\xba\xbb\xbd\xbe\xc4\xc6\xe4\
           \xe8\xe9"),
    (23, b"\x01\x87\x89\x8a\x8b\x8c\x8d\x8f\x93\x95\x96\x97\x98\x9b\x9d\x9e\xa5\xa6\xa8\xae\xaf\xb4\xb6\xb7\
           \xbc\xbf\xc5\xe7\xef"),
    (24, b"\x09\x8e\x90\x91\x94\x9f\xab\xce\xd7\xe1\xec\xed"),
    (25, b"\xc7\xcf\xea\xeb"),
    (26, b"\xc0\xc1\xc8\xc9\xca\xcd\xd2\xd5\xda\xdb\xee\xf0\xf2\xf3\xff"),
    (27, b"\xcb\xcc\xd3\xd4\xd6\xdd\xde\xdf\xf1\xf4\xf5\xf6\xf7\xf8\xfa\xfb\xfc\xfd\xfe"),
    (28, b"\x02\x03\x04\x05\x06\x07\x08\x0b\x0c\x0e\x0f\x10\x11\x12\x13\x14\x15\x17\x18\x19\x1a\x1b\x1c\x1d\
           \x1e\x1f\x7f\xdc\xf9"),
    (30, b"\x0a\x0d\x16"),
];

/// Decodes a string; `None` if it is invalid.
pub(super) fn decode(coded: &[u8]) -> Option<Vec<u8>> {
    let mut text = Vec::with_capacity(coded.len() * 8 / 5);
    let mut coded = coded.iter();
    // The bits that are not decoded yet, from the most significant one on.
    let mut bits = 0_u64;
    let mut count = 0;
    loop {
        while count <= u64::BITS - 8
            && let Some(byte) = coded.next()
        {
            bits |= u64::from(*byte) << (u64::BITS - 8 - count);
            count += 8;
        }
        if count <= PADDING_BITS_MAX && bits.leading_ones() == count {
            return Some(text);
        }
        let (length, symbol) = first_symbol(bits)?;
        count = count.checked_sub(length)?;
        bits <<= length;
        text.push(symbol);
    }
}

/// The length and the symbol of the code at the beginning of `bits`.
fn first_symbol(bits: u64) -> Option<(u32, u8)> {
    let mut first_code = 0;
    let mut previous_length = 0;
    for (length, symbols) in SYMBOLS {
        first_code <<= length - previous_length;
        let position = (bits >> (u64::BITS - length)) - first_code;
        if let Some(symbol) = symbols.get(usize::try_from(position).ok()?) {
            return Some((length, *symbol));
        }
        first_code += symbols.len() as u64;
        previous_length = length;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{SYMBOLS, decode};

    #[test]
    fn each_byte_has_one_code() {
        let mut bytes: Vec<u8> =
            SYMBOLS.iter().flat_map(|(_, symbols)| *symbols).copied().collect();
        bytes.sort_unstable();
        assert_eq!(bytes, (0..=255).collect::<Vec<u8>>());
    }

    #[test]
    fn codes_are_those_of_appendix_b() {
        for (length, code, symbol) in [
            (10, 0x3f8, b'!'),
            (13, 0x1ffc, b']'),
            (15, 0x7ffe, b'{'),
            (19, 0x7_fff0, b'\\'),
            (23, 0x7f_ffd8, 1),
            (26, 0x3ff_ffee, 255),
            (30, 0x3fff_fffe, 22),
        ] {
            let padded: u32 = code << (32 - length) | u32::MAX >> length;
            let coded = &padded.to_be_bytes()[..usize::div_ceil(length, 8)];
            assert_eq!(decode(coded), Some(vec![symbol]), "{length}");
        }
    }

    #[test]
    fn invalid_endings_are_refused() {
        // A padding of eight bits, a padding of zeros, and the EOS symbol.
        for coded in [&b"\x07\xff"[..], b"\x00", b"\xff\xff\xff\xff"] {
            assert_eq!(decode(coded), None, "{coded:x?}");
        }
    }
}
