//! [`Contact`]: the id and the address of a node.

use kernel::Endpoint;

use crate::id::Id;

/// The id and the address of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Contact {
    /// The node's id.
    pub id: Id,
    /// The node's address.
    pub endpoint: Endpoint,
}

/// The encoded length of a contact: id, address and port (BEP 5).
pub const CONTACT_BYTES: usize = 26;

impl Contact {
    /// Encodes the contact as compact node info (BEP 5).
    #[must_use]
    pub fn to_bytes(self) -> [u8; CONTACT_BYTES] {
        let mut bytes = [0; CONTACT_BYTES];
        bytes[..20].copy_from_slice(&self.id.0);
        bytes[20..].copy_from_slice(&compact_endpoint(self.endpoint));
        bytes
    }

    /// For tests: a different contact for each number.
    #[cfg(test)]
    pub(crate) fn numbered(number: u64) -> Self {
        let [.., a, b, c] = number.to_be_bytes();
        Self {
            id: Id::hash(&[&number.to_be_bytes()]),
            endpoint: Endpoint { ip: [127, a, b, c], port: 7 },
        }
    }

    /// Decodes a list of compact node info. Extra bytes at the end are ignored.
    pub fn parse_list(bytes: &[u8]) -> impl Iterator<Item = Self> {
        let (chunks, _) = bytes.as_chunks::<CONTACT_BYTES>();
        chunks.iter().map(|chunk| {
            let (id, endpoint) = chunk.split_at(20);
            Self {
                id: Id(id.try_into().expect("an id has 20 bytes")),
                endpoint: parse_endpoint(endpoint).expect("an address has 6 bytes"),
            }
        })
    }
}

/// Encodes an address as compact peer info (BEP 5).
#[must_use]
pub fn compact_endpoint(endpoint: Endpoint) -> [u8; 6] {
    let [a, b, c, d] = endpoint.ip;
    let [high, low] = endpoint.port.to_be_bytes();
    [a, b, c, d, high, low]
}

/// Decodes compact peer info, which has six bytes.
#[must_use]
pub fn parse_endpoint(bytes: &[u8]) -> Option<Endpoint> {
    let &[a, b, c, d, high, low] = bytes else {
        return None;
    };
    Some(Endpoint { ip: [a, b, c, d], port: u16::from_be_bytes([high, low]) })
}
