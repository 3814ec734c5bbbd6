//! Proofs: message authentication codes (HMAC) for data that clients return to a node. All nodes share a secret, so
//! each can check that one of them has issued the data.
//!
//! ```text
//! proof: the first 16 bytes of HMAC-SHA-256(secret, kind | 0 | message), hexadecimal
//! ```

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// Length of a proof in bytes, too long to be guessed.
const PROOF_BYTES: usize = 16;

/// Computes the proof for `message`. A proof of one `kind` is not valid for another.
#[must_use]
pub fn prove(secret: &[u8], kind: &str, message: &[u8]) -> String {
    encode_hex(&hmac(secret, kind, message).finalize().into_bytes()[..PROOF_BYTES])
}

/// Verifies a proof in constant time.
#[must_use]
pub fn is_proof(proof: &str, secret: &[u8], kind: &str, message: &[u8]) -> bool {
    let proof = decode_hex(proof).filter(|proof| proof.len() == PROOF_BYTES);
    proof.is_some_and(|bytes| hmac(secret, kind, message).verify_truncated_left(&bytes).is_ok())
}

fn hmac(secret: &[u8], kind: &str, message: &[u8]) -> Hmac<Sha256> {
    let mut hmac = hmac_with_key(secret);
    hmac.update(kind.as_bytes());
    hmac.update(&[0]);
    hmac.update(message);
    hmac
}

pub(super) fn hmac_with_key(secret: &[u8]) -> Hmac<Sha256> {
    Hmac::new_from_slice(secret).expect("HMAC accepts keys of any length")
}

pub(super) fn encode_hex(bytes: &[u8]) -> String {
    HEX.encode(bytes)
}

pub(super) fn decode_hex(text: &str) -> Option<Vec<u8>> {
    HEX.decode(text.as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use super::{decode_hex, is_proof, prove};

    #[test]
    fn hexadecimal_text_is_decoded() {
        assert_eq!(decode_hex("0aF0"), Some(vec![10, 240]));
        assert_eq!(
            (decode_hex("000"), decode_hex("+a"), decode_hex("0\u{e4}")),
            (None, None, None)
        );
    }

    #[test]
    fn a_proof_is_valid_only_for_its_secret_kind_and_message() {
        let proof = prove(b"secret", "lease", b"7.1");
        assert!(is_proof(&proof, b"secret", "lease", b"7.1"));
        for (secret, kind, message) in
            [("secre", "lease", "7.1"), ("secret", "token", "7.1"), ("secret", "lease", "7.2")]
        {
            assert!(!is_proof(&proof, secret.as_bytes(), kind, message.as_bytes()), "{message}");
        }
        for length in 0..proof.len() {
            assert!(!is_proof(&proof[..length], b"secret", "lease", b"7.1"), "cut at {length}");
        }
    }
}
