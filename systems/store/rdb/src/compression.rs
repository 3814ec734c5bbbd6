//! LZF, with which Redis compresses strings.

use alloc::vec::Vec;

use crate::Error;

/// The maximum number of bytes to which a three-byte back reference expands.
const REFERENCE_BYTES_MAX: usize = 264;

const WRONG: Error =
    Error::Malformed("a compressed string does not decompress to its declared length");

/// Decompresses a string. The announced length is checked before memory is allocated for it.
pub(crate) fn decompress(packed: &[u8], length: usize) -> Result<Vec<u8>, Error> {
    if length > packed.len().saturating_mul(REFERENCE_BYTES_MAX) {
        return Err(WRONG);
    }
    let mut text = Vec::with_capacity(length);
    let mut rest = packed;
    while let Some((control, tail)) = rest.split_first() {
        let control = usize::from(*control);
        if control < 32 {
            let (literal, tail) = tail.split_at_checked(control + 1).ok_or(WRONG)?;
            text.extend_from_slice(literal);
            rest = tail;
        } else {
            let mut count = control >> 5;
            let mut tail = tail;
            if count == 7 {
                let (more, after) = tail.split_first().ok_or(WRONG)?;
                count += usize::from(*more);
                tail = after;
            }
            let (low, after) = tail.split_first().ok_or(WRONG)?;
            let distance = ((control & 31) << 8 | usize::from(*low)) + 1;
            let start = text.len().checked_sub(distance).ok_or(WRONG)?;
            if text.len() + count + 2 > length {
                return Err(WRONG);
            }
            // The copied bytes may overlap those that are written.
            for index in start..start + count + 2 {
                text.push(text[index]);
            }
            rest = after;
        }
        if text.len() > length {
            return Err(WRONG);
        }
    }
    if text.len() == length { Ok(text) } else { Err(WRONG) }
}
