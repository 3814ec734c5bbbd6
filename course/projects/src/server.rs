//! [`Server`]: the command that starts a program, and the folder in which it runs.

use std::{
    ffi::OsString,
    fs, iter,
    path::{self, Path, PathBuf},
    sync::Arc,
};

use chaos::NodeConfig;
use node_tester::language::CodeLanguage;
use process_runner::{Program, ScratchFolder, Toolchain, stacks::Reporter};

use crate::stacks::DUMP_EXTENSION;

/// A program that can be started as a node, in any language.
#[derive(Clone, Debug)]
pub struct Server {
    pub(crate) program: Program,
    pub(crate) folder: PathBuf,
    /// Keeps the folder of a program that was given as texts.
    _scratch: Option<Arc<ScratchFolder>>,
}

impl Server {
    /// Finds the program of a command whose paths count from `folder`. A file in Python gets the interpreter of the
    /// virtual environment `.venv` in that folder, if there is one.
    ///
    /// # Errors
    /// A sentence that says what is missing.
    pub fn new(command: &[String], folder: &Path) -> Result<Self, String> {
        let folder = path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
        let locate = |(index, word): (usize, &String)| -> OsString {
            let path = folder.join(word);
            let is_path = if index == 0 {
                path.is_file()
            } else {
                word.contains(['.', '/', '\\']) && path.exists()
            };
            if is_path { path.into() } else { word.into() }
        };
        let local =
            command.first().and_then(|word| Toolchain::of_file(Path::new(word))?.local_interpreter);
        let python = local.map(|path| folder.join(path)).filter(|path| path.is_file());
        let words =
            python.map(OsString::from).into_iter().chain(command.iter().enumerate().map(locate));
        Ok(Self::of(&Program::native(&words.collect::<Vec<_>>())?, &folder))
    }

    /// A program that has been found already.
    #[must_use]
    pub fn of(program: &Program, folder: &Path) -> Self {
        Self { program: program.clone(), folder: folder.to_owned(), _scratch: None }
    }

    /// Writes files with these names and texts into a temporary folder. The first one is the program.
    ///
    /// # Errors
    /// A sentence that says why they cannot be written, or what is missing.
    pub fn from_files(
        files: &[(String, String)],
        interpreter: Option<&Path>,
    ) -> Result<Self, String> {
        let unwritable = |error| format!("The temporary folder cannot be written: {error}.");
        let scratch = ScratchFolder::new().map_err(unwritable)?;
        let folder = scratch.path().to_owned();
        for (name, text) in files {
            fs::write(folder.join(name), text).map_err(unwritable)?;
        }
        let main = files.first().map(|(name, _)| folder.join(name).into());
        let program = Program::native(&Vec::from_iter(
            interpreter.map(OsString::from).into_iter().chain(main),
        ))?;
        Ok(Self { program, folder, _scratch: Some(Arc::new(scratch)) })
    }

    /// The same server with Go's race detector, if it is in Go and this machine has one. The first race ends a node.
    #[must_use]
    pub fn with_race_detector(&self) -> Option<Self> {
        Some(Self { program: self.program.with_race_detector()?, ..self.clone() })
    }

    /// What it runs.
    #[must_use]
    pub const fn program(&self) -> &Program {
        &self.program
    }

    /// How a cluster starts it, with the variables that each node of a project gets.
    #[must_use]
    pub fn node_config(&self, name: &str, peers: &str) -> NodeConfig {
        let env = [
            ("PORT", "{port}"),
            ("HOST", "127.0.0.1"),
            ("NAME", name),
            ("PEERS", peers),
            ("DATA", "{folder}"),
            // Otherwise Python sends its requests for other nodes to the proxy of a school's network.
            ("no_proxy", "*"),
            ("GORACE", "halt_on_error=1"),
            ("PYTHONBREAKPOINT", "0"),
            ("PYTHONDONTWRITEBYTECODE", "1"),
        ];
        let env = env.map(|(name, value)| (name.to_owned(), value.to_owned()));
        let reporter = Reporter::new(&self.program, &format!("{{folder}}.{DUMP_EXTENSION}"));
        let mut command = self.words();
        command.splice(1..1, reporter.options);
        NodeConfig {
            command,
            env: env.into_iter().chain(reporter.env).collect(),
            folder: self.folder.clone(),
            ..NodeConfig::default()
        }
    }

    /// Its language, if it is one of the course.
    pub(crate) fn code(&self) -> Option<CodeLanguage> {
        self.program.toolchain().map(|toolchain| toolchain.language)
    }

    /// The executable and its arguments.
    pub(crate) fn words(&self) -> Vec<String> {
        let command = self.program.command_in_real_time();
        let words = iter::once(command.get_program()).chain(command.get_args());
        words.map(|word| word.to_string_lossy().into_owned()).collect()
    }
}
