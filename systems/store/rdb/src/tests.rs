//! Tests with payloads written by Redis 7.0: intact, truncated and with flipped bits.

use alloc::{format, string::String, vec, vec::Vec};

use bytes::Bytes;

use crate::{
    Consumer, Dialect, Encoder, Error, Group, HashField, Pending, Stream, StreamEntry, StreamId,
    Value, Versions, crc64, encode_stream, seal, snapshot, unseal,
};

const MEMORY_MAX: usize = 64 << 20;

/// Payloads of Redis 7.0.12 in hexadecimal.
const STRINGS: [(&str, &str); 4] = [
    ("10", "00c00a0a006e9f57450eae63bb"),
    ("-123456", "00c2c01dfeff0a00e1b6629eabbd54f2"),
    ("hello", "000568656c6c6f0a006372df766534200a"),
    (
        "abababababababababababababababababababababababababababababababababababababababab",
        "00c30a405002616261e042010161620a00949d5f0eb1dea445",
    ),
];
const LIST: &str = "120102c330407016700000000800816102dffb02f270110104f400f2052a0120150309e04678e03c000c48cfff02d000\
                      02f200800004ff0a00b88bb3c30ec32596";
const SMALL_NUMBERS: &str = "0b0e0200000003000000010002002c010a00e510b28e7b9529aa";
const LARGE_NUMBERS: &str =
    "0b20080000000300000001000000000000000200000000000000005ed0b2000000000a00a77e498e3a37f10e";
const SET: &str = "0202016201610a0075d99d835ef85f65";
const HASH: &str = "1012120000000400816602817602816e020c01ff0a0001369481d35b8974";
const LARGE_HASH: &str = "04020162c0020161c0010a006684aa0d26dd4ab2";
const SORTED_SET: &str =
    "111d1d0000000600816202842d696e660581610283312e35048163020301ff0a002970c58fcde6fc31";
const LARGE_SORTED_SET: &str = "05020161000000000000f83f0162000000000000f0ff0a0048977e33659e660b";
const STREAM: &str = "13011000000000000000050000000000000001c34048404e124e0000001f000301010102018161028162020020090000\
                      20010601018178020501401a02dfff02201d0079200d401c200d201b006320120006202a0003400f201d007a201d00ff\
                      0308000501060004020167050181ffffffffffffffff010000000000000005000000000000000174caae9fa201000001\
                      01036a6f6574caae9fa20100000100000000000000050000000000000001026732070081ffffffffffffffff00000a00\
                      d73e4d1495de1d43";

fn bytes(hex: &str) -> Bytes {
    let pair = |pair: &[u8]| u8::from_str_radix(str::from_utf8(pair).unwrap(), 16).unwrap();
    hex.as_bytes().chunks(2).map(pair).collect()
}

fn read(payload: &Bytes) -> Result<Value, Error> {
    let (content, dialect) =
        unseal(payload, Versions::Redis8).ok_or(Error::Malformed("the footer is invalid"))?;
    crate::decode(&content, dialect, MEMORY_MAX)
}

fn decode(content: &Bytes, bytes_max: usize) -> Result<Value, Error> {
    crate::decode(content, Dialect::Redis, bytes_max)
}

fn field(name: &'static str, value: &'static str, expires_ms: Option<u64>) -> HashField {
    HashField { name: name.into(), value: value.into(), expires_ms }
}

fn texts(texts: &[&'static str]) -> Vec<Bytes> {
    texts.iter().map(|text| Bytes::from(*text)).collect()
}

fn id(ms: u64, sequence: u64) -> StreamId {
    StreamId { ms, sequence }
}

fn stream() -> Stream {
    let entry = |id, fields: &[&'static str]| StreamEntry { id, fields: texts(fields) };
    let joe = Bytes::from("joe");
    let delivered_ms = 0x01a2_9fae_ca74;
    Stream {
        entries: vec![
            entry(id(5, 1), &["a", "1", "b", "x"]),
            entry(id(7, 0), &["c", "2"]),
            entry(id(8, 0), &["a", "2", "b", "z"]),
        ],
        last_id: id(8, 0),
        max_deleted_id: id(6, 0),
        entries_added: 4,
        has_idempotent_producers: false,
        groups: vec![
            Group {
                name: "g".into(),
                last_id: id(5, 1),
                entries_read: None,
                consumers: vec![Consumer { name: joe, seen_ms: delivered_ms, active_ms: None }],
                pending: vec![Pending { id: id(5, 1), consumer: 0, delivered_ms, deliveries: 1 }],
            },
            Group { name: "g2".into(), last_id: id(7, 0), ..Group::default() },
        ],
    }
}

#[test]
fn the_checksum_matches_redis() {
    assert_eq!(crc64(0, b"123456789"), 0xe9c6_d914_c4b8_d9ca);
    assert_eq!(crc64(crc64(0, b"12345678901"), b"23"), crc64(0, b"1234567890123"));
}

#[test]
fn each_encoding_of_redis_is_decoded() {
    for (text, payload) in STRINGS {
        assert_eq!(read(&bytes(payload)), Ok(Value::String(text.into())));
    }
    let long = "x".repeat(70);
    let list = ["a", "-5", "70000", "5000000000", &long, "4095", "-4096", "32768"];
    let list = list.iter().map(|item| Bytes::copy_from_slice(item.as_bytes())).collect();
    assert_eq!(read(&bytes(LIST)), Ok(Value::List(list)));
    assert_eq!(read(&bytes(SMALL_NUMBERS)), Ok(Value::Set(texts(&["1", "2", "300"]))));
    assert_eq!(read(&bytes(LARGE_NUMBERS)), Ok(Value::Set(texts(&["1", "2", "3000000000"]))));
    assert_eq!(read(&bytes(SET)), Ok(Value::Set(texts(&["b", "a"]))));
    let pairs = vec![field("f", "v", None), field("n", "12", None)];
    assert_eq!(read(&bytes(HASH)), Ok(Value::Hash(pairs)));
    let pairs = vec![field("b", "2", None), field("a", "1", None)];
    assert_eq!(read(&bytes(LARGE_HASH)), Ok(Value::Hash(pairs)));
    let members = vec![("b".into(), f64::NEG_INFINITY), ("a".into(), 1.5), ("c".into(), 3.0)];
    assert_eq!(read(&bytes(SORTED_SET)), Ok(Value::SortedSet(members)));
    let members = vec![("a".into(), 1.5), ("b".into(), f64::NEG_INFINITY)];
    assert_eq!(read(&bytes(LARGE_SORTED_SET)), Ok(Value::SortedSet(members)));
    assert_eq!(read(&bytes(STREAM)), Ok(Value::Stream(stream())));
}

#[test]
fn encoded_values_round_trip() {
    let payload = Bytes::from(seal(encode_stream(&stream())));
    assert_eq!(read(&payload), Ok(Value::Stream(stream())));
    // Items of all lengths at which the encoding changes.
    let lengths = [0, 1, 63, 64, 127, 128, 4095, 4096, 16_383, 16_384, 70_000];
    let mut items: Vec<String> = lengths.iter().map(|length| "y".repeat(*length)).collect();
    for number in [0, 127, 128, 32_767, 32_768, i64::from(i32::MAX) + 1, i64::MAX] {
        items.extend([format!("{number}"), format!("-{number}"), format!("0{number}")]);
    }
    items.push("-9223372036854775808".into());
    items.push("9223372036854775808".into());
    let mut list = Encoder::of_list();
    list.length(items.len() as u64);
    items.iter().for_each(|item| list.string(item.as_bytes()));
    let items: Vec<Bytes> = items.into_iter().map(Bytes::from).collect();
    assert!(read(&seal(list.bytes).into()) == Ok(Value::List(items.clone())));
    let entry = |number: u64| StreamEntry {
        id: id(u64::MAX - 1000 + number / 7, number % 7),
        fields: items.iter().take(2 + number as usize % 5 * 2).cloned().collect(),
    };
    let entries: Vec<_> = (0..1000).map(entry).collect();
    let last_id = entries[999].id;
    let stream = Stream { entries, last_id, entries_added: 1000, ..Stream::default() };
    assert!(read(&seal(encode_stream(&stream)).into()) == Ok(Value::Stream(stream)));
}

/// With a correct checksum, a damaged payload may decode to a different valid value, but decoding never panics and
/// never exceeds the memory limit.
#[test]
fn damaged_payloads_are_refused_or_decode_to_another_value() {
    let payloads =
        [LIST, SMALL_NUMBERS, SET, HASH, LARGE_HASH, SORTED_SET, LARGE_SORTED_SET, STREAM];
    for payload in payloads.map(bytes) {
        let content = payload.slice(..payload.len() - 10);
        for end in 0..payload.len() {
            assert!(read(&payload.slice(..end)).is_err(), "a payload without its end");
            if end < content.len() {
                assert!(decode(&content.slice(..end), MEMORY_MAX).is_err());
            }
        }
        for bit in 0..payload.len() * 8 {
            let mut flipped = payload.to_vec();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(read(&flipped.into()).is_err(), "the checksum finds a flipped bit");
            if bit / 8 < content.len() {
                let mut flipped = content.to_vec();
                flipped[bit / 8] ^= 1 << (bit % 8);
                let _ = decode(&flipped.into(), MEMORY_MAX);
            }
        }
    }
}

#[test]
fn no_memory_is_allocated_for_a_forged_length() {
    // A list of 2^40 items, a string of 2^40 bytes, and a compressed one.
    for content in
        ["0181000001000000000000", "0081000001000000000000", "00c3018100000100000000000061"]
    {
        assert!(decode(&bytes(content), usize::MAX).is_err());
    }
    let mut zeros = bytes("00c3").to_vec();
    // 1000 references of 264 bytes each to the byte before.
    zeros.extend([0x4b, 0xbb, 0x80]);
    zeros.extend((2 + 264_000_u32).to_be_bytes());
    zeros.extend([1, 0, 0]);
    zeros.extend([0xe0, 0xff, 0].repeat(1000));
    assert_eq!(decode(&zeros.clone().into(), 264_000), Err(Error::TooLarge));
    assert_eq!(decode(&zeros.into(), 265_000), Ok(Value::String(vec![0; 264_002].into())));
}

#[test]
fn a_snapshot_is_read_record_by_record() {
    let mut snapshot = Vec::from(*b"REDIS0010\xfa\x09redis-ver\x067.0.12\xfe\x03\xfb\x02\x01");
    snapshot.extend(b"\xf5\x04code\xfc\x01\0\0\0\0\0\0\0\xf8\x05");
    let object = bytes(STREAM);
    let object = object.slice(1..object.len() - 10);
    snapshot.extend([&[19, 1, b'k'][..], &object, b"\xff"].concat());
    let dialect = snapshot::Header::parse(&snapshot).unwrap().dialect();
    let mut rest = &snapshot[snapshot::HEADER_BYTES..];
    let mut records = Vec::new();
    while !rest.is_empty() {
        let (record, length) = snapshot::next_record(rest, dialect).unwrap();
        for end in 0..length {
            assert_eq!(snapshot::next_record(&rest[..end], dialect), Err(Error::Incomplete));
        }
        if let snapshot::Record::Key { object, kind, .. } = &record {
            let payload = seal([&[*kind], &rest[object.clone()]].concat());
            assert_eq!(Bytes::from(payload), bytes(STREAM));
        }
        rest = &rest[length..];
        records.push(record);
    }
    let [snapshot::Record::Other, database, sizes, function, key, end] = &records[..] else {
        panic!("{records:?}");
    };
    assert_eq!(*database, snapshot::Record::Database(3));
    assert_eq!(*sizes, snapshot::Record::Sizes { keys: 2 });
    assert_eq!(*function, snapshot::Record::Function("code".into()));
    let snapshot::Record::Key { name, expires_ms: Some(1), .. } = key else {
        panic!("{key:?}");
    };
    assert_eq!((&name[..], end), (&b"k"[..], &snapshot::Record::End));
}

#[test]
fn expiring_fields_are_decoded_only_by_readers_of_the_newer_versions() {
    let redis = "192581f1b8a2010000242400000009008161020101f42581f1b8a2010000098162020201000181630203010001ff";
    let valkey = "16030161c0012581f1b8a20100000162c002ffffffffffffffff0163c003ffffffffffffffff";
    let fields =
        vec![field("a", "1", Some(0x01a2_b8f1_8125)), field("b", "2", None), field("c", "3", None)];
    let sealed = |content: &str, version: u16| {
        let payload = [&bytes(content)[..], &version.to_le_bytes()].concat();
        Bytes::from([&payload[..], &crc64(0, &payload).to_le_bytes()].concat())
    };
    for payload in [sealed(redis, 14), sealed(valkey, 80), seal(crate::encode_hash(&fields)).into()]
    {
        assert_eq!(read(&payload), Ok(Value::Hash(fields.clone())));
    }
    let (content, dialect) = unseal(&sealed(redis, 12), Versions::Redis7).unwrap();
    assert!(matches!(crate::decode(&content, dialect, MEMORY_MAX), Err(Error::Unsupported(_))));
    for (version, versions) in
        [(13, Versions::Redis7), (15, Versions::Redis8), (81, Versions::Redis8)]
    {
        assert_eq!(unseal(&sealed(redis, version), versions), None);
        assert!(unseal(&sealed(redis, version), Versions::Any).is_some());
    }
}
