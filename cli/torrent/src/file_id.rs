//! Parses ids of shared files: hexadecimal digits or a magnet link (BEP 9, BEP 52).

use std::net::{SocketAddr, SocketAddrV4, ToSocketAddrs as _};

use command::exit::{CommandError, CommandResult};
use dht::{Scope, swarm::FileId};
use kernel::Endpoint;
use notation::percent;

use crate::{join::to_endpoint, key::parse_hex};

/// The start of a magnet link.
const MAGNET: &str = "magnet:?";
/// The URN of a file by its SHA-256 hash, as a multihash: 0x12 for SHA-256, 0x20 for 32 bytes.
const V2_HASH_URN: &str = "urn:btmh:1220";
/// The URN of a torrent of BitTorrent's first version, by its SHA-1 hash.
const V1_HASH_URN: &str = "urn:btih:";

/// The id of a file, and the peers that a magnet link contains.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct FileLink {
    pub(crate) id: FileId,
    /// Addresses of peers that have the file.
    peers: Vec<String>,
}

/// Parses sixty-four hexadecimal digits or a magnet link.
pub(crate) fn parse_file_link(text: &str) -> CommandResult<FileLink> {
    let Some(link) = without_prefix(text, MAGNET) else {
        let invalid = || {
            CommandError::usage(format!(
                "{text:?} is not the id of a file. Give the sixty-four hexadecimal digits that `archipel dht share` \
                 prints, or a link that begins with {MAGNET}."
            ))
        };
        let id = parse_hex(text).map(FileId).ok_or_else(invalid)?;
        return Ok(FileLink { id, peers: Vec::new() });
    };
    let fields = link.split('&').filter_map(|field| field.split_once('='));
    let fields: Vec<(&str, String)> =
        fields.map(|(name, value)| (name, percent::decode_lossy(value).into_owned())).collect();
    // A link may number several values of a field: xt.1, xt.2.
    let values_of = |expected: &str| {
        let is_match = |name: &str| {
            without_prefix(name, expected)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        fields
            .iter()
            .filter(move |(name, _)| is_match(name))
            .map(|(_, value)| value.clone())
            .collect::<Vec<_>>()
    };
    let hashes = values_of("xt");
    let id = hashes
        .iter()
        .find_map(|hash| without_prefix(hash, V2_HASH_URN).and_then(parse_hex).map(FileId));
    let id = id.ok_or_else(|| {
        let is_version_1 = hashes.iter().any(|hash| without_prefix(hash, V1_HASH_URN).is_some());
        CommandError::usage(if is_version_1 {
            format!("This link contains only a BitTorrent v1 hash. A link with {V2_HASH_URN} is needed.")
        } else {
            format!(
                "This link contains no file id: it needs a field xt={V2_HASH_URN} followed by 64 hexadecimal digits."
            )
        })
    })?;
    Ok(FileLink { id, peers: values_of("x.pe") })
}

impl FileLink {
    /// The addresses of peers within `scope`. Host names are resolved only on the public network, since a DNS query
    /// leaves this machine.
    pub(crate) fn peers(&self, scope: Scope) -> Vec<Endpoint> {
        let address = |peer: &String| match peer.parse::<SocketAddrV4>() {
            Ok(address) => Some(address),
            Err(_) if scope == Scope::Loopback => None,
            Err(_) => peer.to_socket_addrs().ok()?.find_map(|address| match address {
                SocketAddr::V4(address) => Some(address),
                SocketAddr::V6(_) => None,
            }),
        };
        let peers = self.peers.iter().filter_map(address).map(|address| to_endpoint(&address));
        peers.filter(|peer| scope.allows(*peer)).collect()
    }
}

/// Formats an id as a magnet link.
pub fn magnet_link(id: FileId) -> String {
    format!("{MAGNET}xt={V2_HASH_URN}{id}")
}

/// Removes an ASCII prefix, ignoring case.
fn without_prefix<'a>(text: &'a str, prefix: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix).then_some(rest)
}

#[cfg(test)]
mod tests {
    use dht::{Scope, swarm::FileId};

    use super::{magnet_link, parse_file_link};

    #[test]
    fn an_id_is_written_as_digits_or_as_a_magnet_link() {
        let digits = "0a".repeat(32);
        let old = "0b".repeat(20);
        let id = FileId([10; 32]);
        assert_eq!(parse_file_link(&digits).unwrap().id, id);
        for link in [
            magnet_link(id),
            format!("{}&dn=notes", magnet_link(id)),
            format!("magnet:?xt=urn:btih:{old}&xt=urn:btmh:1220{digits}&dn=a&tr=http%3A%2F%2Fb"),
            format!("magnet:?dn=notes&xt=urn:btmh:1220{digits}"),
            format!("magnet:?xt.1=urn:btih:{old}&xt.2=urn:btmh:1220{digits}"),
            format!("magnet:?xt=urn%3Abtmh%3a1220{digits}"),
            format!("MAGNET:?XT=URN:BTMH:1220{}", digits.to_uppercase()),
        ] {
            assert_eq!(parse_file_link(&link).map(|link| link.id).ok(), Some(id), "{link}");
        }
        for link in
            [&digits[1..], "magnet:?", "magnet:?dn=notes", "magnet:?xt=urn:btmh:12200a", "%", ""]
        {
            assert!(parse_file_link(link).is_err(), "{link}");
        }
        let refused = parse_file_link(&format!("magnet:?xt=urn:btih:{old}")).unwrap_err();
        assert!(refused.message.contains("v1 hash"), "{refused}");
    }

    #[test]
    fn only_peers_within_the_scope_are_taken_from_a_link() {
        let peers = "x.pe=127.0.0.1%3A7000&x.pe=192.0.2.1:7001&x.pe=[::1]:7002&x.pe=127.0.0.1:0";
        let link = parse_file_link(&format!("{}&{peers}", magnet_link(FileId([1; 32])))).unwrap();
        let addresses: Vec<String> =
            link.peers(Scope::Loopback).iter().map(ToString::to_string).collect();
        assert_eq!(addresses, ["127.0.0.1:7000"]);
    }
}
