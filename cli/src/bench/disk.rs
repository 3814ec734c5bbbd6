//! Measures how long this machine's disk needs to make a small write durable. No put can be faster.

use std::{
    fs::{self, File},
    io,
    os::unix::fs::FileExt,
    path::Path,
    time::{Duration, Instant},
};

use command::exit::{CommandError, CommandResult};
use hdrhistogram::Histogram;
use load::empty_histogram;

/// The size of each write in bytes: a small entry with its frame fits into one sector.
const WRITE_BYTES: usize = 512;
/// The maximum number of writes in a measurement. Each goes to a different offset.
const WRITES_MAX: u64 = 4000;
/// The longest duration of a measurement, for slow disks.
const DURATION_MAX: Duration = Duration::from_secs(3);

/// Measures the disk for a benchmark.
pub(crate) fn measure(folder: &Path) -> CommandResult<Histogram<u32>> {
    flush_times(folder).map_err(|error| {
        CommandError::usage(format!(
            "The disk cannot be measured in {}: {error}. Choose another folder with --dir.",
            folder.display()
        ))
    })
}

/// Measures a few thousand writes, each with its fdatasync, in microseconds. The file is filled with zeros first, like
/// the log's segments, so that a flush writes only data and no metadata.
pub(crate) fn flush_times(folder: &Path) -> io::Result<Histogram<u32>> {
    let path = folder.join(format!("archipel-bench-{}.tmp", std::process::id()));
    let measured = measure_in(&path, WRITES_MAX);
    let _ = fs::remove_file(&path);
    measured
}

fn measure_in(path: &Path, writes: u64) -> io::Result<Histogram<u32>> {
    let file = File::options().write(true).create_new(true).open(path)?;
    let zeros = [0; WRITE_BYTES];
    for number in 0..writes {
        file.write_all_at(&zeros, offset(number))?;
    }
    file.sync_all()?;
    let mut times = empty_histogram();
    let start = Instant::now();
    for number in 0..writes {
        // The content differs each time, so that a disk that compresses or deduplicates does not look faster than it
        // is.
        let bytes = content(number);
        let before = Instant::now();
        file.write_all_at(&bytes, offset(number))?;
        file.sync_data()?;
        times.saturating_record(u64::try_from(before.elapsed().as_micros()).unwrap_or(u64::MAX));
        if start.elapsed() > DURATION_MAX {
            break;
        }
    }
    Ok(times)
}

const fn offset(number: u64) -> u64 {
    number * WRITE_BYTES as u64
}

/// The content of one write, which differs from that of all others.
fn content(number: u64) -> [u8; WRITE_BYTES] {
    let mut rng = kernel::Rng::new(number);
    let mut bytes = [0; WRITE_BYTES];
    for chunk in bytes.as_chunks_mut().0 {
        *chunk = rng.next().to_le_bytes();
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::{WRITE_BYTES, content, measure_in};
    use std::fs;

    #[test]
    fn each_write_has_its_own_offset_and_bytes() {
        const WRITES: usize = 20;
        let folder = harness::Folder::new("bench-disk");
        let path = folder.join("writes");
        let times = measure_in(&path, WRITES as u64).unwrap();
        let file = fs::read(&path).unwrap();
        assert_eq!(times.len(), WRITES as u64);
        assert_eq!(file.len(), WRITES * WRITE_BYTES, "the file was whole before it was measured");
        for (number, bytes) in (0u64..).zip(file.chunks(WRITE_BYTES)) {
            assert_eq!(bytes, content(number), "write {number}");
        }
    }
}
