//! Tests of the encoding of backups.

use bytes::Bytes;
use kernel::{FormatVersion, TableId};

use super::{BackupDecoder, BackupEncoder, BackupError, BackupHeader, Frame, Row};

fn row(key: &'static str) -> Row {
    (TableId(16), Bytes::from(key), Bytes::from("value"))
}

/// The frames of a backup, with one row in each.
fn encode(format: FormatVersion, keys: &[&'static str]) -> Vec<Bytes> {
    let (mut encoder, start) = BackupEncoder::begin(&BackupHeader::new("kv", format));
    let mut frames = vec![start];
    frames.extend(keys.iter().map(|key| encoder.rows(&[row(key)])));
    frames.push(encoder.end());
    frames
}

/// Decodes a file that arrives byte by byte.
fn decode(file: &[u8]) -> Result<Vec<Row>, BackupError> {
    let mut decoder = BackupDecoder::default();
    let mut all = Vec::new();
    for byte in file {
        decoder.push(&[*byte]);
        if let Some(Frame::Rows(rows)) = decoder.next_frame()? {
            all.extend(rows);
        }
    }
    decoder.finish().map(|()| all)
}

#[test]
fn each_flipped_bit_and_each_truncation_is_noticed() {
    let file = encode(FormatVersion::LATEST, &["", "a"]).concat();
    assert_eq!(decode(&file), Ok(vec![row(""), row("a")]));
    for offset in 0..file.len() {
        assert_eq!(decode(&file[..offset]), Err(BackupError::Truncated(offset as u64)));
        for bit in 0..8 {
            let mut damaged = file.clone();
            damaged[offset] ^= 1 << bit;
            assert!(matches!(decode(&damaged), Err(BackupError::Damaged(_))), "byte {offset}");
        }
    }
    assert_eq!(decode(&file.repeat(2)), Err(BackupError::TrailingBytes(file.len() as u64)));
}

#[test]
fn a_missing_frame_and_a_repeated_row_are_noticed() {
    let mut frames = encode(FormatVersion::LATEST, &["a", "b"]);
    frames.remove(1);
    for frames in [frames, encode(FormatVersion::LATEST, &["a", "a"])] {
        assert!(matches!(decode(&frames.concat()), Err(BackupError::Damaged(_))));
    }
}

#[test]
fn a_backup_of_a_later_format_is_refused() {
    let later = FormatVersion(FormatVersion::LATEST.0 + 1);
    assert_eq!(decode(&encode(later, &[]).concat()), Err(BackupError::NewerFormat(later)));
}
