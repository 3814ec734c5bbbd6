//! Messages of BitTorrent peers: messages, extensions, and the dictionary that describes a file.

use bytes::Bytes;
use dht::swarm::{Info, Message, extension::Extension};

pub(super) fn run(data: &[u8]) {
    let bytes = Bytes::copy_from_slice(data);
    if let Ok(message) = Message::parse(bytes.clone()) {
        let written = Bytes::from(message.to_bytes());
        assert_eq!(
            Message::parse(written.slice(4..)),
            Ok(message),
            "an encoded value is decoded to the same value"
        );
    }
    if let Some((id, _)) = data.split_first() {
        let _ = Extension::parse(*id, &bytes.slice(1..));
    }
    if let Ok(info) = Info::parse(data) {
        assert_eq!(
            Info::parse(&info.to_bytes()),
            Ok(info),
            "an encoded value is decoded to the same value"
        );
    }
}
