//! Payloads of `RESTORE`, and snapshots of Redis, which `archipel import` reads.

use bytes::Bytes;
use rdb::{Value, snapshot};

/// The most memory that a decoded value may take.
const VALUE_BYTES_MAX: usize = 1 << 20;

pub(super) fn run(data: &[u8]) {
    let content = Bytes::copy_from_slice(data);
    if let Ok(Value::Stream(stream)) = rdb::decode(&content, VALUE_BYTES_MAX) {
        let encoded = Bytes::from(rdb::encode_stream(&stream));
        let decoded = rdb::decode(&encoded, usize::MAX);
        assert!(decoded.is_ok(), "an encoded stream is decoded");
    }
    let mut rest = data;
    while let Ok((record, length)) = snapshot::next_record(rest) {
        assert!((1..=rest.len()).contains(&length), "a record has some of the bytes");
        if record == snapshot::Record::End {
            break;
        }
        rest = &rest[length..];
    }
}
