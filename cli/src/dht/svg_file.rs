//! Writes plots and drawings to SVG files. It replaces its own files, but no others.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::Path,
};

use command::exit::{CommandError, CommandResult};

/// The start of all these SVG files, by which they are recognised.
const SVG_START: &str = "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 ";

/// Checks that an SVG can be written to `path`, before a long measurement starts.
pub(super) fn check_writable(path: &Path) -> CommandResult<()> {
    let may_write = may_write(path).map_err(|error| write_error(path, &error))?;
    let message = || {
        format!(
            "{} already exists, and was not written by this program. Choose another name.",
            path.display()
        )
    };
    if may_write { Ok(()) } else { Err(CommandError::usage(message())) }
}

/// Writes an SVG.
pub(super) fn write(path: &Path, svg: &str) -> CommandResult<()> {
    check_writable(path)?;
    fs::write(path, svg).map_err(|error| write_error(path, &error))
}

fn may_write(path: &Path) -> io::Result<bool> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(true),
        // Writing to a terminal or a pipe overwrites nothing.
        Ok(metadata) if !metadata.is_file() => return Ok(true),
        other => other?,
    };
    let mut start = Vec::new();
    File::open(path)?.take(SVG_START.len() as u64).read_to_end(&mut start)?;
    Ok(start == SVG_START.as_bytes())
}

fn write_error(path: &Path, error: &io::Error) -> CommandError {
    CommandError::usage(format!("{} cannot be written: {error}.", path.display()))
}
