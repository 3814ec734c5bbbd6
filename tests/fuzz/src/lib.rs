//! Fuzz targets: functions that pass arbitrary bytes to a decoder, and panic if it breaks a property.
//!
//! ```text
//!   TARGETS ─┬─ cargo test          replays every file of corpus/NAME: the seeds, and the inputs that found a bug
//!            └─ cargo xtask fuzz    generates new inputs with libFuzzer: libfuzzer/
//! ```
//! A decoder that is private to a server or to the command line is included by its path, so that this crate does not
//! depend on them. docs/contribute/fuzzing.md explains the targets.

mod machine;
mod targets;

use std::fmt::Debug;

use kernel::{Bytes, Wire};

pub use targets::{TARGETS, Target};

/// Decodes `data` as a `T`, if that is possible, and checks that the value can be encoded and decoded again.
fn check_codec<T: Wire + PartialEq + Debug>(data: &[u8]) -> Option<T> {
    let value = T::from_bytes(Bytes::copy_from_slice(data)).ok()?;
    assert_eq!(
        T::from_bytes(value.to_bytes()).as_ref(),
        Ok(&value),
        "an encoded value is decoded to the same value"
    );
    Some(value)
}

/// Splits an input that has several parts, such as a sequence of commands. Unlike a length before each part, a
/// separator stays valid when the fuzzer inserts or removes bytes.
fn split_parts(data: &[u8]) -> impl Iterator<Item = &[u8]> {
    const SEPARATOR: &[u8] = b"\n--\n";
    let mut rest = Some(data);
    std::iter::from_fn(move || {
        let bytes = rest?;
        let end = bytes.windows(SEPARATOR.len()).position(|window| window == SEPARATOR);
        rest = end.map(|end| &bytes[end + SEPARATOR.len()..]);
        Some(&bytes[..end.unwrap_or(bytes.len())])
    })
}

#[cfg(test)]
mod tests {
    use std::{
        fs, panic,
        path::{Path, PathBuf},
    };

    use super::{TARGETS, split_parts};

    fn corpus() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus")
    }

    fn paths_in(folder: &Path) -> Vec<PathBuf> {
        let entries = folder_listing::read_dir(folder).into_iter().flatten();
        let mut paths: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
        paths.sort();
        paths
    }

    #[test]
    fn each_target_has_inputs_and_each_folder_of_the_corpus_has_a_target() {
        let folders: Vec<_> = TARGETS.iter().map(|target| corpus().join(target.name)).collect();
        assert_eq!(paths_in(&corpus()), folders);
        for folder in folders {
            assert!(!paths_in(&folder).is_empty(), "{} has no input", folder.display());
        }
    }

    #[test]
    fn every_saved_input_passes_its_target() {
        let mut failed = Vec::new();
        for target in TARGETS {
            for path in paths_in(&corpus().join(target.name)) {
                let data = fs::read(&path).unwrap();
                if panic::catch_unwind(|| (target.run)(&data)).is_err() {
                    failed.push(path);
                }
            }
        }
        assert!(failed.is_empty(), "these inputs fail: {failed:#?}");
    }

    #[test]
    fn an_input_is_split_into_parts_at_each_line_of_two_dashes() {
        let parts: Vec<_> = split_parts(b"a--b\n--\n\n--\nc\n").collect();
        assert_eq!(parts, [&b"a--b"[..], b"", b"c\n"]);
    }
}
