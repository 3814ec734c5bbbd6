//! [`ZipWriter`]: writes a zip file in memory.

use std::{
    io::{self, Write},
    time::UNIX_EPOCH,
};

use rawzip::{CompressionMethod, DataDescriptorOutput, ZipArchiveWriter, time::UtcDateTime};

/// The fastest compression level, because an autograder contains the archipel executable, which is slow to compress.
const COMPRESSION_LEVEL: u8 = 1;

/// A zip file that is being written.
#[derive(Debug)]
pub struct ZipWriter(ZipArchiveWriter<Vec<u8>>);

impl Default for ZipWriter {
    fn default() -> Self {
        Self(ZipArchiveWriter::new(Vec::new()))
    }
}

impl ZipWriter {
    /// Adds a file with these Unix permissions.
    ///
    /// # Errors
    /// If the path is too long for the format.
    pub fn add(&mut self, path: &str, bytes: &[u8], permissions: u32) -> io::Result<()> {
        let now = UtcDateTime::from_unix(
            UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().cast_signed(),
        );
        let file =
            self.0.new_file(path).compression_method(CompressionMethod::DEFLATE).last_modified(now);
        let (mut entry, _) =
            file.unix_permissions(permissions).start().map_err(io::Error::other)?;
        entry.write_all(&miniz_oxide::deflate::compress_to_vec(bytes, COMPRESSION_LEVEL))?;
        let descriptor = DataDescriptorOutput::new(rawzip::crc32(bytes), bytes.len() as u64);
        entry.finish(descriptor).map(drop).map_err(io::Error::other)
    }

    /// Finishes the archive and returns its bytes.
    ///
    /// # Errors
    /// If the archive exceeds a limit of the zip format.
    pub fn finish(self) -> io::Result<Vec<u8>> {
        self.0.finish().map_err(io::Error::other)
    }
}
