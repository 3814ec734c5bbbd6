//! Items of the hash table (BEP 44): immutable values are stored under their own hash, mutable ones are signed and
//! stored under their public key.

use alloc::vec::Vec;

use bytes::Bytes;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};

use crate::{
    bencode::{self, Raw},
    id::Id,
};

/// The longest value, as encoded bencode, in bytes (BEP 44).
pub const VALUE_BYTES_MAX: usize = 1000;

/// The longest salt, in bytes (BEP 44).
pub const SALT_BYTES_MAX: usize = 64;

/// An immutable value, or a mutable one that only the owner of its key can change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Item {
    /// The value, as encoded bencode.
    pub value: Bytes,
    /// The signature of a mutable value; nothing if the value is immutable.
    pub signature: Option<ItemSignature>,
}

/// The key, salt, sequence number and signature of a mutable value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ItemSignature {
    /// The public key (Ed25519).
    pub key: [u8; 32],
    /// The salt, which distinguishes several values of one key; may be empty.
    pub salt: Bytes,
    /// The sequence number. A value with a higher sequence number replaces the stored value.
    pub sequence: i64,
    /// The signature of [`signed_bytes`].
    pub signature: [u8; 64],
}

impl Item {
    /// An immutable value, stored under its own hash.
    #[must_use]
    pub const fn immutable(value: Bytes) -> Self {
        Self { value, signature: None }
    }

    /// A mutable value, signed with the secret key and stored under its public key.
    #[must_use]
    pub fn signed(secret: &[u8; 32], salt: Bytes, sequence: i64, value: Bytes) -> Self {
        let signer = SigningKey::from_bytes(secret);
        let signature = signer.sign(&signed_bytes(&salt, sequence, &value)).to_bytes();
        let key = signer.verifying_key().to_bytes();
        Self { value, signature: Some(ItemSignature { key, salt, sequence, signature }) }
    }

    /// The id under which the item is stored.
    #[must_use]
    pub fn target(&self) -> Id {
        match &self.signature {
            None => Id::hash(&[&self.value]),
            Some(signature) => mutable_target(&signature.key, &signature.salt),
        }
    }

    /// True if value and salt are not too long, the value is valid bencode, and the signature of a mutable value is
    /// right.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        self.is_well_formed()
            && self.signature.as_ref().is_none_or(|signature| signature.is_valid_for(&self.value))
    }

    fn is_well_formed(&self) -> bool {
        self.value.len() <= VALUE_BYTES_MAX
            && Raw::parse(&self.value).is_ok()
            && self.signature.as_ref().is_none_or(|signature| {
                signature.salt.len() <= SALT_BYTES_MAX && signature.sequence >= 0
            })
    }
}

impl ItemSignature {
    /// True if the signature is valid for this value.
    #[must_use]
    pub fn is_valid_for(&self, value: &[u8]) -> bool {
        let bytes = signed_bytes(&self.salt, self.sequence, value);
        let signature = Signature::from_bytes(&self.signature);
        // Strict verification refuses weak keys, under which one signature is valid for many values.
        VerifyingKey::from_bytes(&self.key)
            .is_ok_and(|key| key.verify_strict(&bytes, &signature).is_ok())
    }
}

/// The public key that belongs to a secret key.
#[must_use]
pub fn public_key(secret: &[u8; 32]) -> [u8; 32] {
    SigningKey::from_bytes(secret).verifying_key().to_bytes()
}

/// The id under which a mutable value is stored: the hash of its key and salt.
#[must_use]
pub fn mutable_target(key: &[u8; 32], salt: &[u8]) -> Id {
    Id::hash(&[key, salt])
}

/// The bytes that are signed (BEP 44): salt if there is one, sequence number and value, encoded like the entries of a
/// dictionary but without its delimiters.
#[must_use]
pub fn signed_bytes(salt: &[u8], sequence: i64, value: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(value.len() + salt.len() + 40);
    if !salt.is_empty() {
        bencode::string(&mut bytes, b"salt");
        bencode::string(&mut bytes, salt);
    }
    bencode::string(&mut bytes, b"seq");
    bencode::integer(&mut bytes, sequence);
    bencode::string(&mut bytes, b"v");
    bytes.extend_from_slice(value);
    bytes
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString, vec::Vec};

    use bytes::Bytes;

    use super::{Item, ItemSignature, signed_bytes};

    const VALUE: &[u8] = b"12:Hello World!";

    fn hex<const BYTES: usize>(text: &str) -> [u8; BYTES] {
        let byte = |index| u8::from_str_radix(&text[index * 2..index * 2 + 2], 16).unwrap();
        (0..BYTES).map(byte).collect::<Vec<u8>>().try_into().unwrap()
    }

    /// The key of all test vectors of BEP 44.
    fn key() -> [u8; 32] {
        hex("77ff84905a91936367c01360803104f92432fcd904a43511876df5cdf3e7e548")
    }

    fn vector(salt: &'static [u8], signature: &str) -> Item {
        let salt = Bytes::from_static(salt);
        let signature = hex(signature);
        let signature = ItemSignature { key: key(), salt, sequence: 1, signature };
        Item { value: Bytes::from_static(VALUE), signature: Some(signature) }
    }

    const PLAIN: &str = "305ac8aeb6c9c151fa120f120ea2cfb923564e11552d06a5d856091e5e853cff\
                         1260d3f39e4999684aa92eb73ffd136e6f4f3ecbfda0ce53a1608ecd7ae21f01";
    const SALTED: &str = "6834284b6b24c3204eb2fea824d82f88883a3d95e8b4a21b8c0ded553d17d17d\
                          df9a8a7104b1258f30bed3787e6cb896fca78c58f8e03b5f18f14951a87d9a08";

    #[test]
    fn the_test_vectors_of_bep_44_are_valid() {
        assert_eq!(signed_bytes(b"", 1, VALUE), b"3:seqi1e1:v12:Hello World!");
        assert_eq!(signed_bytes(b"foobar", 1, VALUE), b"4:salt6:foobar3:seqi1e1:v12:Hello World!");
        let plain = vector(b"", PLAIN);
        let salted = vector(b"foobar", SALTED);
        assert!(plain.is_valid() && salted.is_valid());
        assert_eq!(plain.target().to_string(), "4a533d47ec9c7d95b1ad75f576cffc641853b750");
        assert_eq!(salted.target().to_string(), "411eba73b6f087ca51a3795d9c8c938d365e32c1");
        let immutable = Item::immutable(Bytes::from_static(VALUE));
        assert_eq!(immutable.target().to_string(), "e5f96f6f38320f0f33959cb4d3d656452117aadb");
    }

    #[test]
    fn a_signature_covers_salt_sequence_and_value() {
        assert!(!vector(b"foobar", PLAIN).is_valid());
        let secret = [3; 32];
        let item = Item::signed(&secret, Bytes::new(), 5, Bytes::from_static(b"i1e"));
        assert!(item.is_valid());
        let mut other = item.clone();
        other.value = Bytes::from_static(b"i2e");
        assert!(!other.is_valid());
        let mut other = item;
        other.signature.as_mut().unwrap().sequence = 6;
        assert!(!other.is_valid());
    }
}
