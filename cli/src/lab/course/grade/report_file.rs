//! Writes a report without losing the file that it replaces.
//!
//! A program is never replaced. Any other file is backed up first, unless it is an earlier report that nobody edits.

use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use command::{
    exit::{CommandError, CommandResult},
    table::escape_line,
};
use node_tester::{language::Language, translate};

use crate::lab::terminal::{command_error, warn};

/// The format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    /// A gradebook or a filled-in worksheet.
    Sheet,
    Junit,
    Gradescope,
}

impl Format {
    /// True if a file with this content may be replaced without a backup.
    fn is_disposable(self, content: &[u8]) -> bool {
        let text = String::from_utf8_lossy(content);
        match self {
            // A sheet may hold marks that the teacher has entered by hand.
            Self::Sheet => false,
            Self::Junit => text.starts_with("<?xml") && text.contains("<testsuites"),
            Self::Gradescope => text.starts_with('{') && text.contains("\"needs_review\""),
        }
    }
}

/// Fails if a report must not replace this file, or if the file is not writable, for example because Excel has it open.
/// The file is not changed.
pub(super) fn check(path: &Path, language: Language) -> CommandResult<()> {
    // Catches `archipel lab check --junit main.py`, where the user forgot the report's name.
    if path.canonicalize().is_ok_and(|file| grading::is_program_or_zip(&file)) {
        let path = path.display();
        return Err(command_error(translate!(
            language,
            "A report would replace {path}, which is a program or a zip file. Give the report another name.",
            "Un rapport remplacerait {path}, qui est un programme ou un zip. Donnez un autre nom au rapport."
        )));
    }
    let is_new = !path.exists();
    File::options().append(true).create(true).open(path).map_err(cannot_write(path))?;
    if is_new { fs::remove_file(path).map_err(cannot_write(path)) } else { Ok(()) }
}

/// Fails if one of these reports would replace another.
pub(super) fn check_distinct<'a>(
    reports: impl Iterator<Item = &'a PathBuf>,
    language: Language,
) -> CommandResult<()> {
    let mut places = BTreeSet::new();
    let mut files = reports.filter(|path| is_regular(path));
    let Some(path) = files.find(|path| !places.insert(place(path))) else { return Ok(()) };
    let path = path.display();
    Err(command_error(translate!(
        language,
        "Two reports would be written to {path}. Give each report its own name.",
        "Deux rapports seraient écrits dans {path}. Donnez un nom différent à chaque rapport."
    )))
}

/// The absolute path of a file that may not exist yet.
pub(super) fn place(path: &Path) -> Option<PathBuf> {
    path.canonicalize().or_else(|_| std::path::absolute(path)).ok()
}

/// True if a report with this path goes to a regular file, and not to a pipe or a device.
pub(super) fn is_regular(path: &Path) -> bool {
    !is_stream(path) && (path.is_file() || !path.exists())
}

/// Writes a report. If it first makes a backup of an existing file, it prints the backup's name.
pub(super) fn write(
    path: &Path,
    format: Format,
    text: &str,
    language: Language,
) -> CommandResult<()> {
    let shown = path.display();
    let backup = back_up(path, format, text).map_err(|error| {
        command_error(translate!(
            language,
            "{shown} is unchanged, because no backup of it can be made: {error}. Move it, and run the command again.",
            "{shown} reste inchangé, faute de pouvoir le sauvegarder : {error}. Déplacez-le, et relancez la commande."
        ))
    })?;
    if let Some(backup) = backup {
        let backup = backup.display();
        warn(&match format {
            Format::Sheet => translate!(
                language,
                "Replacing {shown}. Its previous content, with any marks that you have entered, is in {backup}.",
                "{shown} est remplacé. Son ancien contenu, avec vos éventuelles saisies, est conservé dans {backup}."
            ),
            Format::Junit | Format::Gradescope => translate!(
                language,
                "Replacing {shown}, which was not a report. Its previous content is in {backup}.",
                "{shown}, qui n'était pas un rapport, est remplacé. Son ancien contenu est conservé dans {backup}."
            ),
        });
    }
    fs::write(path, text).map_err(cannot_write(path))
}

pub(in crate::lab::course) fn cannot_write(path: &Path) -> impl Fn(io::Error) -> CommandError {
    move |error| {
        let message = format!("{} cannot be written: {error}.", path.display());
        CommandError::from_io_error(&error, escape_line(&message))
    }
}

/// True for a path such as `/dev/stdout`. It looks like a regular file when it is redirected, but holds no earlier
/// report.
fn is_stream(path: &Path) -> bool {
    ["/dev/stdout", "/dev/stderr", "/dev/fd"].iter().any(|name| path.starts_with(name))
}

/// Backs up the file and returns the backup's path; `None` if overwriting the file with `text` loses nothing.
fn back_up(path: &Path, format: Format, text: &str) -> io::Result<Option<PathBuf>> {
    if is_stream(path) || !path.is_file() {
        return Ok(None);
    }
    let previous = fs::read(path)?;
    if previous.is_empty() || previous == text.as_bytes() || format.is_disposable(&previous) {
        return Ok(None);
    }
    // The file may be writable although its folder is not. In that case the backup goes to the temporary folder.
    let elsewhere = env::temp_dir().join(path.file_name().unwrap_or_default());
    let (backup, mut file) = create_numbered(path).or_else(|_| create_numbered(&elsewhere))?;
    // A private file gets a private backup, on file systems that have permissions.
    let _ = file.set_permissions(fs::metadata(path)?.permissions());
    file.write_all(&previous)?;
    Ok(Some(backup))
}

/// For `grades.csv`, creates `grades.backup-1.csv`, or the next number that is free.
fn create_numbered(path: &Path) -> io::Result<(PathBuf, File)> {
    let extension = path.extension().unwrap_or_default();
    let mut number = 1_u64;
    loop {
        let backup =
            path.with_extension(format!("backup-{number}")).with_added_extension(extension);
        match File::create_new(&backup) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            created => return created.map(|file| (backup, file)),
        }
    }
}
