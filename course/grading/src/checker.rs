//! [`Checker`]: runs the check of one submission as a process, so that it can be ended whatever the submission does.

use std::{
    env,
    fs::{self, File},
    io,
    path::{MAIN_SEPARATOR, Path, PathBuf},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use folder::{LAB_FILE, LearnerFolder};
use lab_check::CheckResult;
use node_tester::{language::Language, translate};
use process_runner::{FILE_TOO_LARGE, Process, ScratchFolder};

use crate::{Rubric, class::Submission, files::Files, program::Choice};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// What the programs of one check may write: together in their folders, and to each file elsewhere.
const WRITTEN_BYTES_MAX: u64 = 64 << 20;

/// How the check of a submission is started.
#[derive(Debug)]
pub struct Checker {
    /// The program `archipel`.
    pub program: PathBuf,
    /// With these arguments and a path, it checks a program and prints a [`CheckResult`].
    pub arguments: Vec<String>,
    /// The time after which a check is ended, and the same in words.
    pub timeout: (Duration, String),
}

/// Why a check has no result, as a sentence.
pub(crate) enum NoResult {
    /// The submission has taken too long or written too much.
    Limit(String),
    /// The machine lacks something, perhaps only for the moment.
    Machine(String),
}

impl Checker {
    /// Checks a copy of the files. Packages are too large to be copied, so a folder that has some is used itself. So
    /// is one with a command, which may name a compiled program.
    pub(crate) fn check(
        &self,
        submission: &Submission,
        files: &Files,
        choice: &Choice,
        rubric: &Rubric,
    ) -> Result<CheckResult, NoResult> {
        let language = rubric.language();
        let stays = |own: &LearnerFolder| own.has_packages() || own.given().ends_with(LAB_FILE);
        let check = || {
            let scratch = ScratchFolder::new()?;
            let original = submission.folder().map(|folder| folder.join(&choice.original));
            let own = original.map(|file| LearnerFolder::at(&file)).filter(stays);
            let copy = scratch.path().join("submission");
            let main = copy.join(portable_name(&choice.path));
            write_files(&copy, files)?;
            if let (Rubric::Project(project, _), Some(code_language)) =
                (rubric, choice.origin.code_language)
            {
                // If the teacher lacks a package and the program imports it, its row says so.
                let _ = project.provide_packages(code_language, &copy);
            }
            self.run(own.as_ref().map_or(&main, |own| own.given()), scratch.path(), language)
        };
        check().unwrap_or_else(|error: io::Error| {
            Err(NoResult::Machine(translate!(
                language,
                "Its check cannot start: {error}.",
                "Sa vérification ne peut pas démarrer : {error}."
            )))
        })
    }

    fn run(
        &self,
        program: &Path,
        scratch: &Path,
        language: Language,
    ) -> io::Result<Result<CheckResult, NoResult>> {
        let [output, errors] = ["output", "errors"].map(|name| scratch.join(name));
        let mut command = with_file_limit(&self.program);
        command.args(&self.arguments).arg(program).current_dir(env::current_dir()?);
        // What a student has solved is not the teacher's progress, and all temporary files count as written.
        command.envs(["XDG_STATE_HOME", "TMPDIR", "TMP", "TEMP"].map(|name| (name, scratch)));
        // Go's first build writes more than the limit, and none of that is the program's doing.
        let for_compiler = ScratchFolder::new()?;
        command.env("GOTMPDIR", for_compiler.path());
        command.stdin(Stdio::null()).stdout(File::create(&output)?).stderr(File::create(&errors)?);
        let bytes_max = size_of_files(scratch) + WRITTEN_BYTES_MAX;
        let deadline = Instant::now() + self.timeout.0;
        let mut process = Process::start_command(command)?;
        let status = loop {
            if let Some(status) = process.exit_status() {
                break status;
            } else if size_of_files(scratch) >= bytes_max {
                return Ok(Err(writes_too_much(language)));
            } else if Instant::now() > deadline {
                let limit = &self.timeout.1;
                return Ok(Err(NoResult::Limit(translate!(
                    language,
                    "Its check was ended after {limit}. --timeout allows more.",
                    "Sa vérification a été arrêtée après {limit}. --timeout en accorde plus."
                ))));
            }
            thread::sleep(POLL_INTERVAL);
        };
        if let Ok(result) = serde_json::from_slice::<CheckResult>(&fs::read(output)?) {
            let error = result.environment_error.as_deref().unwrap_or_default();
            let is_at_limit = FILE_TOO_LARGE.iter().any(|sign| error.contains(sign));
            return Ok(if is_at_limit { Err(writes_too_much(language)) } else { Ok(result) });
        }
        let copy = format!("{}{MAIN_SEPARATOR}", scratch.join("submission").display());
        let errors = String::from_utf8_lossy(&fs::read(errors)?).replace(&copy, "");
        Ok(Err(NoResult::Machine(match errors.trim() {
            "" => translate!(
                language,
                "Its check has ended with {status}.",
                "Sa vérification a fini par {status}."
            ),
            message => message.trim_start_matches("archipel: ").to_owned(),
        })))
    }
}

fn writes_too_much(language: Language) -> NoResult {
    let limit = WRITTEN_BYTES_MAX >> 20;
    NoResult::Limit(translate!(
        language,
        "Its check was ended, because the program has written {limit} MiB to files.",
        "Sa vérification a été arrêtée, car le programme a écrit {limit} Mio dans des fichiers."
    ))
}

/// A command whose processes cannot make any file larger than the limit. Windows has no such limit.
fn with_file_limit(program: &Path) -> Command {
    if cfg!(windows) {
        return Command::new(program);
    }
    let mut shell = Command::new("/bin/sh");
    let blocks = WRITTEN_BYTES_MAX / 512;
    shell.arg("-c").arg(format!("ulimit -f {blocks} 2>/dev/null; exec \"$0\" \"$@\"")).arg(program);
    shell
}

/// The size of all that is below a folder. Each file counts as at least one block of the disk.
fn size_of_files(folder: &Path) -> u64 {
    let size = |entry: fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => 4096 + size_of_files(&entry.path()),
        found => found.map_or(0, |found| found.len().max(4096)),
    };
    fs::read_dir(folder).into_iter().flatten().flatten().map(size).sum()
}

/// On Windows, a part with a colon would name a drive or a stream, and the other characters are not allowed.
fn portable_name(name: &str) -> String {
    name.replace([':', '*', '?', '"', '<', '>', '|'], "_")
}

fn write_files(folder: &Path, files: &Files) -> io::Result<()> {
    files.iter().try_for_each(|(name, bytes)| {
        let path = folder.join(portable_name(name));
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, bytes)
    })
}
