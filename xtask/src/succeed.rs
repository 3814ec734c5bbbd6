//! Runs programs that must succeed.

use std::{
    io::{self, BufRead, BufReader},
    process::{Command, ExitStatus},
};

/// Runs a program.
///
/// # Errors
/// If it does not start or fails. The message contains the command.
pub(crate) fn succeed(command: &mut Command) -> Result<(), String> {
    require_success(&describe(command), command.status())
}

/// Like [`succeed`], but both output streams go through a pipe, and are also appended to `output`.
///
/// # Errors
/// As for [`succeed`].
pub(crate) fn succeed_with_output(mut command: Command, output: &mut String) -> Result<(), String> {
    let text = describe(&command);
    let status = io::pipe().and_then(|(reader, writer)| {
        let mut child = command.stdout(writer.try_clone()?).stderr(writer).spawn()?;
        // The command would keep the pipe open.
        drop(command);
        for line in BufReader::new(reader).split(b'\n') {
            let line = format!("{}\n", String::from_utf8_lossy(&line?));
            print!("{line}");
            output.push_str(&line);
        }
        child.wait()
    });
    require_success(&text, status)
}

/// The command line. A very long argument, such as a filter with hundreds of tests, is left out.
fn describe(command: &Command) -> String {
    let args = std::iter::once(command.get_program()).chain(command.get_args());
    let args = args.map(|arg| if arg.len() > 1000 { "...".into() } else { arg.to_string_lossy() });
    args.collect::<Vec<_>>().join(" ")
}

fn require_success(command: &str, status: io::Result<ExitStatus>) -> Result<(), String> {
    let status = status.map_err(|error| format!("`{command}` did not start: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("`{command}` ended with {status}")) }
}
