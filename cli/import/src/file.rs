//! Opens a `dump.rdb`. A snapshot is read twice, so a pipe or a compressed file is first written to a temporary file.

use std::{
    fs::File,
    io::{self, IsTerminal, Read, Seek},
    os::fd::AsFd,
    path::Path,
    process::Command,
};

use command::exit::{CommandError, CommandResult};
use rdb::snapshot::{HEADER_BYTES, Header};

use crate::{feed::Feed, report::Report};

/// The magic bytes of each compression format, and the external program that decompresses it.
const DECOMPRESSORS: [(&[u8], &str); 5] = [
    (b"\x1f\x8b", "gzip"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"\xfd7zXZ", "xz"),
    (b"BZh", "bzip2"),
    (b"\x04\x22\x4d\x18", "lz4"),
];

/// True if a file's name or first bytes suggest an RDB file.
pub(crate) fn is_rdb(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_header = || {
        File::open(path)
            .and_then(|file| read_start(&file))
            .is_ok_and(|start| Header::parse(&start).is_some())
    };
    name == "-"
        || name.split('.').skip(1).any(|part| part == "rdb")
        || path.is_file() && has_header()
}

/// Opens an RDB file. Returns its display name and its uncompressed content.
pub(crate) fn open(
    path: &Path,
    buffer_dir: &Path,
    report: &Report,
) -> CommandResult<(String, Feed)> {
    let (name, file) = if path == "-" {
        ("Standard input".to_owned(), io::stdin().as_fd().try_clone_to_owned().map(File::from))
    } else {
        (path.display().to_string(), File::open(path))
    };
    let unreadable =
        |error: io::Error| CommandError::usage(format!("{name} cannot be read: {error}."));
    let unbuffered = |error: io::Error| {
        let folder = buffer_dir.display();
        let message = format!(
            "{name} cannot be copied to {folder}: {error}. Choose another folder with --buffer-dir."
        );
        CommandError::from_io_error(&error, message)
    };

    let mut file = file.map_err(unreadable)?;
    if file.is_terminal() {
        return Err(CommandError::usage(format!(
            "{name} is a terminal. Give the path of an RDB file, or pipe the file in."
        )));
    }

    let start = read_start(&file).map_err(unreadable)?;
    let decompressor = DECOMPRESSORS.iter().find(|(magic, _)| start.starts_with(magic));
    if decompressor.is_none() {
        require_header(&name, &start)?;
    }

    // A pipe can be read only once, so its content is saved to a file.
    if !file.metadata().map_err(unreadable)?.is_file() {
        report.show_status(&format!("{name} is being read"));
        let mut copy = tempfile::tempfile_in(buffer_dir).map_err(unbuffered)?;
        io::copy(&mut start.chain(file), &mut copy).map_err(unbuffered)?;
        file = copy;
    }

    if let Some((_, program)) = decompressor {
        report.show_status(&format!("{name} is being decompressed"));
        let mut plain = tempfile::tempfile_in(buffer_dir).map_err(unbuffered)?;
        decompress(program, file, &mut plain).map_err(|error| {
            CommandError::usage(match error.kind() {
                io::ErrorKind::NotFound => {
                    format!("{name} is compressed with {program}. Install that program.")
                }
                _ => {
                    format!("{name} cannot be decompressed into {}: {error}.", buffer_dir.display())
                }
            })
        })?;
        require_header(&name, &read_start(&plain).map_err(unreadable)?)?;
        file = plain;
    }

    let feed = Feed::of_file(file).map_err(unreadable)?;
    Ok((name, feed))
}

fn read_start(file: &File) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    file.take(HEADER_BYTES as u64).read_to_end(&mut start)?;
    Ok(start)
}

fn require_header(name: &str, start: &[u8]) -> CommandResult<()> {
    if Header::parse(start).is_some() {
        return Ok(());
    }
    Err(CommandError::usage(match start {
        [] => format!("{name} is empty."),
        [b'*', ..] => {
            format!("{name} is an append-only file. Load it into Redis, and import that server.")
        }
        _ => format!(
            "{name} is not an RDB file: it begins with \"{}\", not with REDIS or VALKEY and a version. If it is an \
             archive such as tar or zip, unpack it first.",
            start.escape_ascii()
        ),
    }))
}

fn decompress(program: &str, mut input: File, output: &mut File) -> io::Result<()> {
    input.rewind()?;
    let result =
        Command::new(program).arg("-dc").stdin(input).stdout(output.try_clone()?).output()?;
    if !result.status.success() {
        let text = String::from_utf8_lossy(&result.stderr);
        let reason =
            text.trim().lines().next().map_or_else(|| result.status.to_string(), str::to_owned);
        return Err(io::Error::other(reason));
    }
    output.rewind()
}
