//! [`CourseError`]: why a command of the course has no result.

use std::{io, path::Path};

use labs::FolderError;
use process_runner::ProgramError;

/// Why a folder cannot be used, or a program cannot be judged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CourseError {
    /// What has to change.
    pub cause: Cause,
    /// What is wrong and what to do next, in whole sentences. It may quote names and programs, and is not escaped.
    pub message: String,
}

/// The kinds of [`CourseError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The command or a file is wrong, or an interpreter is missing.
    Usage,
    /// A file cannot be read or written.
    Io(io::ErrorKind),
    /// The machine could not run the program, so there is no verdict on it.
    Machine,
}

/// A result of the course's crates.
pub type CourseResult<T> = Result<T, CourseError>;

impl CourseError {
    /// An error of the operating system, with a message that explains it.
    #[must_use]
    pub fn io(error: &io::Error, message: String) -> Self {
        Self { cause: Cause::Io(error.kind()), message }
    }

    /// An error of the operating system, prefixed with just the file's path.
    #[must_use]
    pub fn of_file(error: &io::Error, file: &Path) -> Self {
        Self::io(error, format!("{}: {error}.", file.display()))
    }
}

impl From<String> for CourseError {
    fn from(message: String) -> Self {
        Self { cause: Cause::Usage, message }
    }
}

impl From<FolderError> for CourseError {
    fn from(error: FolderError) -> Self {
        error.to_string().into()
    }
}

impl From<ProgramError> for CourseError {
    fn from(error: ProgramError) -> Self {
        error.to_string().into()
    }
}

impl From<CourseError> for String {
    fn from(error: CourseError) -> Self {
        error.message
    }
}
