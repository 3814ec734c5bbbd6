//! Payloads of `RESTORE`, and snapshots of Redis, which `archipel import` reads.

use bytes::Bytes;
use rdb::{Dialect, Value, snapshot};

/// The most memory that a decoded value may take.
const VALUE_BYTES_MAX: usize = 1 << 20;

pub(super) fn run(data: &[u8]) {
    for dialect in [Dialect::Redis, Dialect::Valkey] {
        read_payload(data, dialect);
        read_snapshot(data, dialect);
    }
}

fn read_payload(data: &[u8], dialect: Dialect) {
    let encoded = match rdb::decode(&Bytes::copy_from_slice(data), dialect, VALUE_BYTES_MAX) {
        Ok(Value::Stream(stream)) => rdb::encode_stream(&stream),
        Ok(Value::Hash(fields)) => rdb::encode_hash(&fields),
        _ => return,
    };
    let decoded = rdb::decode(&encoded.into(), Dialect::Redis, usize::MAX);
    assert!(decoded.is_ok(), "an encoded value is decoded");
}

fn read_snapshot(data: &[u8], dialect: Dialect) {
    let mut rest = data;
    while let Ok((record, length)) = snapshot::next_record(rest, dialect) {
        assert!((1..=rest.len()).contains(&length), "a record has some of the bytes");
        if record == snapshot::Record::End {
            break;
        }
        rest = &rest[length..];
    }
}
