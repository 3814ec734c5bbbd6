//! [`Checker`]: checks one submission in a child process, which can be killed if the submission misbehaves.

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
/// The limit on what one check may write: in total inside its scratch folder, and per file elsewhere.
const WRITTEN_BYTES_MAX: u64 = 64 << 20;

/// How the check of a submission is started.
#[derive(Debug)]
pub struct Checker {
    /// The path of the `archipel` executable.
    pub program: PathBuf,
    /// The arguments that make `archipel` check a program and print a [`CheckResult`]. The program's path is appended.
    pub arguments: Vec<String>,
    /// The time limit of a check, and that limit formatted for messages.
    pub timeout: (Duration, String),
}

/// Why a check produced no result. Each variant holds a message for the teacher.
pub(crate) enum NoResult {
    /// The submission has taken too long or written too much.
    Limit(String),
    /// The grading machine is at fault, perhaps only temporarily.
    Machine(String),
}

impl Checker {
    /// Checks a submission, normally in a temporary copy of its files.
    pub(crate) fn check(
        &self,
        submission: &Submission,
        files: &Files,
        choice: &Choice,
        rubric: &Rubric,
    ) -> Result<CheckResult, NoResult> {
        let language = rubric.language();

        // A folder is checked in place if it has installed packages, which are too large to copy, or a custom command,
        // which may refer to a compiled program.
        let is_checked_in_place =
            |own: &LearnerFolder| own.has_packages() || own.given().ends_with(LAB_FILE);
        let check = || {
            let scratch = ScratchFolder::new()?;
            let original = submission.folder().map(|folder| folder.join(&choice.original));
            let own = original.map(|file| LearnerFolder::at(&file)).filter(is_checked_in_place);

            let copy = scratch.path().join("submission");
            let main = copy.join(portable_name(&choice.path));
            write_files(&copy, files)?;
            if let (Rubric::Project(project, _), Some(code_language)) =
                (rubric, choice.origin.code_language)
            {
                // An error can be ignored: if the program needs a missing package, the check reports that.
                let _ = project.provide_packages(code_language, &copy);
            }
            self.run(own.as_ref().map_or(&main, |own| own.given()), scratch.path(), language)
        };

        check().unwrap_or_else(|error: io::Error| {
            Err(NoResult::Machine(translate!(
                language,
                "The check cannot start: {error}.",
                "La vérification ne peut pas démarrer : {error}."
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
        // Point these variables at the scratch folder, so that students' results stay out of the teacher's own
        // progress, and temporary files count towards the limit.
        command.envs(["XDG_STATE_HOME", "TMPDIR", "TMP", "TEMP"].map(|name| (name, scratch)));
        // Go's first build alone would exceed the limit on written bytes, so the compiler gets a folder that is not
        // counted.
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
                    "The check was stopped after {limit}. Use --timeout to allow more time.",
                    "La vérification a été arrêtée après {limit}. Utilisez --timeout pour allonger ce délai."
                ))));
            }
            thread::sleep(POLL_INTERVAL);
        };

        if let Ok(result) = serde_json::from_slice::<CheckResult>(&fs::read(output)?) {
            let error = result.environment_error.as_deref().unwrap_or_default();
            let is_at_limit = FILE_TOO_LARGE.iter().any(|sign| error.contains(sign));
            return Ok(if is_at_limit { Err(writes_too_much(language)) } else { Ok(result) });
        }

        // The check printed no result. Report its error output, without the temporary folder in the paths.
        let copy = format!("{}{MAIN_SEPARATOR}", scratch.join("submission").display());
        let errors = String::from_utf8_lossy(&fs::read(errors)?).replace(&copy, "");
        Ok(Err(NoResult::Machine(match errors.trim() {
            "" => translate!(
                language,
                "The check ended without a result ({status}).",
                "La vérification s'est terminée sans résultat ({status})."
            ),
            message => message.trim_start_matches("archipel: ").to_owned(),
        })))
    }
}

fn writes_too_much(language: Language) -> NoResult {
    let limit = WRITTEN_BYTES_MAX >> 20;
    NoResult::Limit(translate!(
        language,
        "The check was stopped, because the program has written {limit} MiB to files.",
        "La vérification a été arrêtée, car le programme a écrit {limit} Mio dans des fichiers."
    ))
}

/// Builds a command that cannot write files larger than [`WRITTEN_BYTES_MAX`]. Windows does not support such a limit.
fn with_file_limit(program: &Path) -> Command {
    if cfg!(windows) {
        return Command::new(program);
    }
    let mut shell = Command::new("/bin/sh");
    let blocks = WRITTEN_BYTES_MAX / 512;
    shell.arg("-c").arg(format!("ulimit -f {blocks} 2>/dev/null; exec \"$0\" \"$@\"")).arg(program);
    shell
}

/// The total size of a folder's contents. Each file counts as at least one disk block.
fn size_of_files(folder: &Path) -> u64 {
    let size = |entry: fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => 4096 + size_of_files(&entry.path()),
        found => found.map_or(0, |found| found.len().max(4096)),
    };
    fs::read_dir(folder).into_iter().flatten().flatten().map(size).sum()
}

/// Replaces the characters that Windows forbids in file names. A colon would even select a drive or a data stream.
fn portable_name(name: &str) -> String {
    name.replace([':', '*', '?', '"', '<', '>', '|'], "_")
}

fn write_files(folder: &Path, files: &Files) -> io::Result<()> {
    for (name, bytes) in files {
        let path = folder.join(portable_name(name));
        fs::create_dir_all(path.parent().unwrap_or(folder))?;
        fs::write(path, bytes)?;
    }
    Ok(())
}
