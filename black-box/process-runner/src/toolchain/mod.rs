//! [`Toolchain`]: the one interface behind which the programming languages differ.
//!
//! Each language has a file here. To add a language, add a [`CodeLanguage`] variant and a file; the compiler then
//! points out the missing case in [`Toolchain::of`]. Go also has a build step and packages, which are in [`crate::go`].

pub(crate) mod go;
mod node;
mod python;

use std::{ffi::OsString, fmt, io, ops::RangeInclusive, path::Path, process::Command};

use node_tester::language::CodeLanguage;
use serde_json::Value;

use crate::{
    error::ProgramError, interpreter::Interpreter, os::Signal, program::Program, replay::Replay,
    traceback::Parsed,
};

/// How the programs of a language are written, run, debugged and deployed.
#[derive(Debug)]
pub struct Toolchain {
    /// The language, with its library.
    pub language: CodeLanguage,
    /// The extensions of the files that the interpreter runs.
    pub extensions: &'static [&'static str],
    /// The extensions that a learner's `main` file may have. The first is that of the source; the others may be
    /// compiled from it.
    pub main_extensions: &'static [&'static str],
    /// A program that uses the library contains one of these texts.
    pub library_imports: &'static [&'static str],
    /// The folder beside a program from which it imports installed packages.
    pub packages_folder: Option<&'static str>,
    /// The path of a virtual environment's interpreter, relative to the program's folder.
    pub local_interpreter: Option<&'static str>,
    /// The commands that install the package `{}` for the program in the current folder.
    pub package_installation: &'static str,
    /// Interpreter arguments that test whether the package `{}` can be imported, and fail if it cannot.
    pub package_probe: [&'static str; 2],
    /// The names and texts of the files that configure an editor.
    pub editor_settings: &'static [(&'static str, &'static str)],
    /// The display name of the interpreter.
    pub interpreter_name: &'static str,
    /// The usual command of its interpreter.
    pub command: &'static str,
    /// If a program exits with an error that contains one of these strings, it may need a package or a newer
    /// interpreter.
    pub environment_errors: &'static [&'static str],
    /// A container image that has the interpreter.
    pub image: &'static str,
    /// A file that lists packages, and the lines of a Dockerfile that install them.
    pub image_packages: Option<(&'static str, &'static str)>,
    /// How to use its debugger in a terminal, in English and in French.
    pub debugger_advice: [&'static str; 2],
    /// How to attach a debugger to a waiting replay, in English and in French; `None` if attaching is not supported.
    pub attach_advice: Option<[&'static str; 2]>,
    /// True if programs are compiled. Compiled programs cannot be replayed in a debugger, and need no interpreter to
    /// run as servers.
    pub is_compiled: bool,
    /// The prefix of a source line that starts a concurrent task, and a notice about what a check cannot detect in such
    /// tasks.
    pub concurrency_notice: Option<(&'static str, [&'static str; 2])>,
    /// The oldest major and minor version of the interpreter that runs the labs.
    pub(crate) version_min: (u32, u32),
    pub(crate) installation: Installation,
    pub(crate) runtime: &'static dyn Runtime,
}

/// Where a learner gets an interpreter.
#[derive(Debug)]
pub(crate) struct Installation {
    pub(crate) site: &'static str,
    /// Its command on Windows.
    pub(crate) windows_command: &'static str,
    /// A package manager and its command: for Windows, for macOS, and for other systems.
    pub(crate) managers: [(&'static str, &'static str); 3],
    /// The prefix of the interpreter's environment variables.
    pub(crate) variables: &'static str,
    /// The argument with which it prints its version.
    pub(crate) version_argument: &'static str,
}

/// How an interpreter is recognized and started, with and without its shim.
pub(crate) trait Runtime: fmt::Debug + Sync {
    /// The names of the interpreter's executables, without version and extension.
    fn executables(&self) -> &'static [&'static str];

    /// The interpreter options that take a value, and the options that replace the script argument.
    fn special_options(&self) -> [&'static [&'static str]; 2];

    /// The versions with which the shim was tested, as a range and as text. A shim relies on the interpreter's private
    /// names.
    fn shim_versions(&self) -> (RangeInclusive<(u32, u32)>, &'static str);

    /// True if this version can run the labs. `version` is `None` if the program is not started directly by the
    /// interpreter.
    fn runs_labs(&self, version: Option<(u32, u32)>) -> bool;

    /// Configures `command` to print the version, the path of the executable, and `ready` if the shim loads.
    fn probe(&self, command: &mut Command, options: &[OsString], shims: &Path);

    /// The interpreter options to pass before `script`, given the user's own options.
    ///
    /// # Errors
    /// If this version cannot run the script.
    fn options(
        &self,
        version: (u32, u32),
        script: &Path,
        given: &[OsString],
    ) -> Result<Vec<OsString>, ProgramError>;

    /// Sets the variables that a program with these arguments needs.
    fn prepare(&self, _command: &mut Command, _arguments: &[OsString]) {}

    /// The command that runs the interpreter with its shim. The program's arguments must follow.
    fn command_with_shim(&self, interpreter: &Interpreter, shims: &Path, hash_seed: u64)
    -> Command;

    /// The command that compiles a script for [warm starts](crate::warm), if this version can. The script must follow.
    fn command_to_prepare(&self, interpreter: &Interpreter, shims: &Path) -> Option<Command>;

    /// The arguments that turn [`Self::command_with_shim`] into the command for warm starts.
    fn warm_arguments(&self, shims: &Path) -> Vec<OsString>;

    /// The signal that makes a program under the shim dump its stack and exit.
    fn stack_signal(&self) -> Signal;

    /// The traceback with which a log ends.
    fn parse_traceback(&self, lines: &[&str]) -> Option<Parsed>;

    /// Writes what a replay with this hash seed needs besides the recording.
    fn save_replay(&self, _replay: &Replay, _hash_seed: u64) -> io::Result<()> {
        Ok(())
    }

    /// Configures `command` to run a replay in the terminal debugger, or to wait for another debugger to attach.
    fn debug(&self, command: &mut Command, replay: &Replay, attaches: bool);

    /// The configuration with which VS Code starts a replay.
    fn launch_configuration(&self, replay: &Replay) -> Value;
}

impl Toolchain {
    /// The toolchain of a language.
    #[must_use]
    pub const fn of(language: CodeLanguage) -> &'static Self {
        match language {
            CodeLanguage::Python => &python::TOOLCHAIN,
            CodeLanguage::TypeScript => &node::TOOLCHAIN,
            CodeLanguage::Go => &go::TOOLCHAIN,
        }
    }

    /// The toolchains of all languages.
    pub fn all() -> impl Iterator<Item = &'static Self> {
        CodeLanguage::ALL.into_iter().map(Self::of)
    }

    /// The toolchain that runs this file, chosen by its extension.
    #[must_use]
    pub fn of_file(file: &Path) -> Option<&'static Self> {
        let extension = file.extension()?.to_str()?;
        Self::all().find(|toolchain| toolchain.extensions.contains(&extension))
    }

    /// The toolchain of an executable such as `/usr/bin/python3.12` or `py.exe`.
    pub(crate) fn of_executable(path: &Path) -> Option<&'static Self> {
        let name = path.file_name()?.to_str()?.to_ascii_lowercase();
        let stem = [".exe", ".cmd", ".bat"].iter().find_map(|ending| name.strip_suffix(ending));
        let is_of_version = |character: char| character.is_ascii_digit() || character == '.';
        let stem = stem.unwrap_or(&name).trim_end_matches(is_of_version);
        Self::all().find(|toolchain| toolchain.runtime.executables().contains(&stem))
    }

    /// The oldest interpreter that runs the labs, such as "Python 3.9".
    #[must_use]
    pub fn requirement(&self) -> String {
        format!("{} {}.{}", self.interpreter_name, self.version_min.0, self.version_min.1)
    }

    /// True if the interpreter that was found for a program is recent enough for the labs.
    #[must_use]
    pub fn runs_labs(&self, program: &Program) -> bool {
        self.runtime.runs_labs(program.interpreter_version())
    }

    /// True if a program uses the library but its files do not include it. In Go, the library may be in a file with any
    /// name.
    pub fn needs_library(&self, mut texts: impl Iterator<Item = impl AsRef<str>> + Clone) -> bool {
        texts.clone().any(|text| self.imports_library(text.as_ref()))
            && !texts.any(|text| text.as_ref().contains("func NewNode("))
    }

    /// True if a text imports the library.
    #[must_use]
    pub fn imports_library(&self, text: &str) -> bool {
        self.library_imports.iter().any(|import| text.contains(import))
    }
}

/// The number of arguments that are options of the interpreter, and come before the script.
pub(crate) fn count_options(runtime: &dyn Runtime, arguments: &[OsString]) -> usize {
    let [with_value, last] = runtime.special_options();
    let mut count = 0;
    while let Some(option) = arguments.get(count).and_then(|argument| argument.to_str()) {
        if !option.starts_with('-') || last.contains(&option) {
            break;
        }
        count += 1 + usize::from(with_value.contains(&option));
    }
    count.min(arguments.len())
}
