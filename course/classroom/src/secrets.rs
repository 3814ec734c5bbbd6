//! Tokens and join codes.

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};

/// The alphabet of join codes. It omits characters that look alike on a projector, and vowels, which could spell a
/// word.
const CODE_ALPHABET: &[u8] = b"34679CDFHJKMNPRTVWX";
const CODE_LENGTH: usize = 6;

pub(crate) fn random_token() -> String {
    HEXLOWER.encode(&host_io::random_secret::<16>())
}

pub(crate) fn random_code() -> String {
    let character = |byte: u8| char::from(CODE_ALPHABET[usize::from(byte) % CODE_ALPHABET.len()]);
    host_io::random_secret::<CODE_LENGTH>().into_iter().map(character).collect()
}

/// Secrets are compared by their hashes, so the time that this takes reveals nothing about them.
pub(crate) fn hash(text: &str) -> String {
    HEXLOWER.encode(&Sha256::digest(text))
}
