//! Connects the crates of the course to the terminal: their errors, their status, and the file of the progress.

use std::io;

use command::{
    desktop,
    exit::{CommandError, Exit},
    invocation::adapt,
    progress::Progress,
    table::{escape_line, escape_lines},
};
use folder::{Cause, CourseError};
use lab_check::{ProgressFile, Status};

/// Chooses the exit code of an error, and escapes its message.
pub(super) fn command_error(error: impl Into<CourseError>) -> CommandError {
    let CourseError { cause, message } = error.into();
    let message = escape_line(&message);
    match cause {
        Cause::Usage => CommandError::usage(message),
        Cause::Io(kind) => CommandError::from_io_error(&io::Error::from(kind), message),
        Cause::Machine => CommandError::new(Exit::Unknown, message),
    }
}

/// Shows each status in a progress line, unless `is_quiet`.
pub(super) fn status_line(is_quiet: bool) -> impl Fn(Status<'_>) + Sync {
    let progress = Progress::new(is_quiet);
    move |status| match status {
        Status::Text(text) => progress.show(text),
        Status::Count(done, total, what) => progress.show_count(done, total, what),
        Status::Idle => progress.clear(),
    }
}

/// Prints a text that may quote a program and name commands.
pub(super) fn say(text: &str) {
    println!("{}", escape_lines(&adapt(text)));
}

/// Prints a line on standard error.
pub(super) fn warn(text: &str) {
    eprintln!("{}", escape_line(text));
}

/// The progress of this user.
pub(crate) fn progress_file() -> ProgressFile {
    ProgressFile::below(desktop::state_folder(), warn)
}
