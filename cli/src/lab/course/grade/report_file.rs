//! Writes a report without losing the file that it replaces.
//!
//! A report never replaces a program. It replaces an input of the command only if that file is an earlier report.
//! Whatever a report replaces is backed up first, except an earlier JUnit report on the same lab.

use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use command::{
    exit::{CommandError, CommandResult},
    table::escape_line,
};
use folder::text::decode;
use grading::Worksheet;
use node_tester::{language::Language, translate};

use crate::lab::terminal::{command_error, warn};

/// How much of a file is read to recognize its format.
const RECOGNIZED_BYTES_MAX: u64 = 16 << 20;

/// The format of a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Gradebook,
    /// A filled-in worksheet of Moodle or Canvas.
    Worksheet,
    Junit,
    Gradescope,
}

impl Format {
    /// True if the content is a report in this format, even an edited one.
    fn matches(self, content: &[u8]) -> bool {
        match self {
            Self::Gradebook => grading::is_gradebook(&decode(content)),
            Self::Worksheet => Worksheet::is_worksheet(content),
            Self::Junit => grading::is_junit(&decode(content)),
            Self::Gradescope => grading::is_gradescope_results(&decode(content)),
        }
    }
}

/// Fails if a report would replace another report or a file that must be kept, or if its file is not writable, for
/// example because Excel has it open. `inputs` are the files and folders that the command reads. No file is changed.
pub(super) fn check<'a>(
    reports: impl Iterator<Item = (&'a Path, Format)>,
    inputs: &[PathBuf],
    language: Language,
) -> CommandResult<()> {
    let mut places = BTreeSet::new();
    for (path, format) in reports {
        if is_regular(path) && !places.insert(place(path)) {
            let path = path.display();
            return Err(command_error(translate!(
                language,
                "Two reports would be written to {path}. Give each report its own name.",
                "Deux rapports seraient écrits dans {path}. Donnez un nom différent à chaque rapport."
            )));
        }
        if let Some(reason) = reason_to_keep(path, format, inputs).map_err(cannot_write(path))? {
            let path = path.display();
            let reason = language.choose(reason);
            return Err(command_error(translate!(
                language,
                "A report would replace {path}, which {reason}. Give the report another name.",
                "Un rapport remplacerait {path}, qui {reason}. Donnez un autre nom au rapport."
            )));
        }
        check_writable(path).map_err(cannot_write(path))?;
    }
    Ok(())
}

/// Why a report must not replace this file; `None` if it may.
fn reason_to_keep(
    path: &Path,
    format: Format,
    inputs: &[PathBuf],
) -> io::Result<Option<[&'static str; 2]>> {
    if is_stream(path) || !path.is_file() {
        return Ok(None);
    }
    // Catches `archipel lab check --junit main.py`, where the user forgot the report's name.
    let file = path.canonicalize()?;
    if grading::is_program_or_zip(&file.file_name().unwrap_or_default().to_string_lossy()) {
        return Ok(Some(["is a program or a zip file", "est un programme ou un zip"]));
    }
    if !inputs.iter().any(|input| input.canonicalize().is_ok_and(|input| file.starts_with(input))) {
        return Ok(None);
    }
    let mut content = Vec::new();
    File::open(path)?.take(RECOGNIZED_BYTES_MAX).read_to_end(&mut content)?;
    let may_replace = content.is_empty() || format.matches(&content);
    Ok((!may_replace).then_some([
        "is part of this command's input",
        "fait partie des entrées de cette commande",
    ]))
}

fn check_writable(path: &Path) -> io::Result<()> {
    let is_new = !path.exists();
    File::options().append(true).create(true).open(path)?;
    if is_new { fs::remove_file(path) } else { Ok(()) }
}

/// The absolute path of a file that may not exist yet; `None` if its folder is missing too.
fn place(path: &Path) -> Option<PathBuf> {
    let in_folder = || {
        let folder = std::path::absolute(path).ok()?.parent()?.canonicalize().ok()?;
        Some(folder.join(path.file_name()?))
    };
    path.canonicalize().ok().or_else(in_folder)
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
            Format::Gradebook | Format::Worksheet | Format::Gradescope => translate!(
                language,
                "Replacing {shown}. Its previous content, with any marks that you have entered, is in {backup}.",
                "{shown} est remplacé. Son ancien contenu, avec vos éventuelles saisies, est conservé dans {backup}."
            ),
            Format::Junit => translate!(
                language,
                "Replacing {shown}. Its previous content is in {backup}.",
                "{shown} est remplacé. Son ancien contenu est conservé dans {backup}."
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
    // The other formats hold scores, which the teacher may have changed by hand.
    let is_earlier_junit =
        format == Format::Junit && grading::have_same_junit_head(&decode(&previous), text);
    if previous.is_empty() || previous == text.as_bytes() || is_earlier_junit {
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
