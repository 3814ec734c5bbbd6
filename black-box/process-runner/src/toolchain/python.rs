//! The [`Toolchain`] of Python.

use std::{
    env,
    ffi::{OsStr, OsString},
    fs, io,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::OnceLock,
};

use node_tester::language::CodeLanguage;
use serde_json::{Value, json};

use super::{Installation, Runtime, Toolchain, count_options};
use crate::{
    error::ProgramError,
    interpreter::Interpreter,
    os::Signal,
    replay::{Replay, in_editor},
    traceback::{self, Parsed},
};

pub(super) static TOOLCHAIN: Toolchain = Toolchain {
    language: CodeLanguage::Python,
    extensions: &["py"],
    main_extensions: &["py"],
    library_imports: &["from node import", "import node"],
    packages_folder: None,
    local_interpreter: Some(if cfg!(windows) {
        ".venv\\Scripts\\python.exe"
    } else {
        ".venv/bin/python"
    }),
    package_installation: if cfg!(windows) {
        "py -m venv .venv; .venv\\Scripts\\pip install {}"
    } else {
        "python3 -m venv .venv; .venv/bin/pip install {}"
    },
    package_probe: ["-c", "import {}"],
    editor_settings: &[("pyrightconfig.json", PYRIGHT_CONFIG)],
    interpreter_name: "Python",
    command: "python3",
    version_min: (3, 9),
    environment_errors: &[
        "ModuleNotFoundError",
        "ImportError",
        "SyntaxError",
        "AttributeError: module",
    ],
    image: "python:3.13-slim-trixie",
    image_packages: Some((
        "requirements.txt",
        "COPY requirements.txt /app/\nRUN python3 -m pip install --no-cache-dir -r /app/requirements.txt\n",
    )),
    debugger_advice: [
        "In pdb: `n` runs a line, `s` steps into a call, `p NAME` prints, `c` continues, and `q` quits.",
        "Dans pdb : `n` exécute une ligne, `s` entre dans un appel, `p NOM` affiche, `c` continue, `q` quitte.",
    ],
    attach_advice: None,
    is_compiled: false,
    concurrency_notice: None,
    installation: Installation {
        site: "https://www.python.org",
        windows_command: "python",
        managers: [
            ("winget", "winget install Python.Python.3.13"),
            ("Homebrew (https://brew.sh)", "brew install python"),
            ("uv (https://docs.astral.sh/uv)", "uv python install --default"),
        ],
        variables: "PYTHON",
        version_argument: "--version",
    },
    runtime: &Python,
};

/// Without `pythonVersion`, Pyright flags what the installed Python cannot run.
const PYRIGHT_CONFIG: &str = r#"{
  "typeCheckingMode": "standard",
  "reportUnnecessaryComparison": "warning"
}
"#;

/// The probe script. It removes the current folder from `sys.path`, because files there could shadow standard library
/// modules. It also prints the base executable of a virtual environment.
///
/// A version manager on Windows may pass the script through a batch file, which removes or changes `%`, `!` and `^`.
const PROBE: &str = "import sys; sys.path[:] = filter(None, sys.path); \
                     print('.'.join(map(str, sys.version_info[:2]))); \
                     print(sys.executable); import archipel_shim.probe; print('ready'); \
                     print(getattr(sys, '_base_executable', ''))";
const REPLAY_ENTRY: &str = "shims/python/replay.py";
/// The file with the environment variables for a replay in an editor.
const REPLAY_VARIABLES: &str = "python.env";

#[derive(Debug)]
struct Python;

impl Runtime for Python {
    fn executables(&self) -> &'static [&'static str] {
        &["python", "pypy", "py"]
    }

    fn special_options(&self) -> [&'static [&'static str]; 2] {
        [&["-W", "-X"], &["-c", "-m"]]
    }

    fn shim_versions(&self) -> (RangeInclusive<(u32, u32)>, &'static str) {
        ((3, 7)..=(3, 15), "3.7 to 3.15")
    }

    fn runs_labs(&self, version: Option<(u32, u32)>) -> bool {
        version.is_some_and(|version| version >= TOOLCHAIN.version_min)
    }

    fn probe(&self, command: &mut Command, options: &[OsString], shims: &Path) {
        command.args(options).args(["-c", PROBE]).env_remove("PYTHONDONTWRITEBYTECODE");
        prepend_python_path(command, &shims.join("python"));
    }

    fn options(
        &self,
        _: (u32, u32),
        _: &Path,
        given: &[OsString],
    ) -> Result<Vec<OsString>, ProgramError> {
        // `-3.12` and `-V:3.12` only tell the launcher `py` which interpreter to choose. From now on, that interpreter
        // is started directly.
        let first = given.first().and_then(|option| option.to_str()).unwrap_or_default();
        Ok(given[usize::from(first.starts_with("-3") || first.starts_with("-V:"))..].to_vec())
    }

    fn prepare(&self, command: &mut Command, arguments: &[OsString]) {
        // `python -m` searches the current folder, but the node runs in a different folder.
        if arguments.get(count_options(self, arguments)).is_some_and(|argument| argument == "-m") {
            append_python_path(command, &env::current_dir().unwrap_or_default());
        }
    }

    fn command_with_shim(
        &self,
        interpreter: &Interpreter,
        shims: &Path,
        hash_seed: u64,
    ) -> Command {
        let mut command = match &interpreter.redirects_to {
            // Bypass the launcher, as Python's `multiprocessing` does, so that the lab measures the process that runs
            // the program.
            Some(real) => {
                let mut command = Command::new(real);
                command.env("__PYVENV_LAUNCHER__", &interpreter.executable);
                command
            }
            None => without_address_randomization(&interpreter.executable),
        };
        command.env("PYTHONHASHSEED", hash_seed.to_string()).env("PYTHONDONTWRITEBYTECODE", "1");
        prepend_python_path(&mut command, &shims.join("python"));
        command
    }

    fn command_to_prepare(&self, interpreter: &Interpreter, shims: &Path) -> Option<Command> {
        if interpreter.version < TOOLCHAIN.version_min {
            return None;
        }
        let mut command = self.command_with_shim(interpreter, shims, 0);
        command.arg(shims.join("python/prepare.py"));
        Some(command)
    }

    fn warm_arguments(&self, shims: &Path) -> Vec<OsString> {
        vec![shims.join("python/run_warm.py").into()]
    }

    fn stack_signal(&self) -> Signal {
        Signal::WriteStack
    }

    fn parse_traceback(&self, lines: &[&str]) -> Option<Parsed> {
        traceback::python::parse(lines)
    }

    fn save_replay(&self, replay: &Replay, hash_seed: u64) -> io::Result<()> {
        let text = format!("PYTHONHASHSEED={hash_seed}\nPYTHONUTF8=1\nPYTHONSAFEPATH=\n");
        fs::write(replay.folder.join(REPLAY_VARIABLES), text)
    }

    fn debug(&self, command: &mut Command, replay: &Replay, _: bool) {
        command.args(&replay.options).arg(replay.folder.join(REPLAY_ENTRY));
        command.env_remove("PYTHONUNBUFFERED");
    }

    fn launch_configuration(&self, _: &Replay) -> Value {
        let skipped =
            ["**/.archipel/**", "**/node.py"].map(|path| json!({ "path": path, "include": false }));
        let program = in_editor(REPLAY_ENTRY);
        let variables = in_editor(REPLAY_VARIABLES);
        json!({ "type": "debugpy", "program": program, "envFile": variables, "rules": skipped })
    }
}

/// Puts `folder` at the front of Python's module search path.
fn prepend_python_path(command: &mut Command, folder: &Path) {
    set_python_path(command, [folder.to_owned()].into_iter().chain(python_path(command)).collect());
}

/// Puts `folder` at the end of `PYTHONPATH`.
fn append_python_path(command: &mut Command, folder: &Path) {
    set_python_path(command, python_path(command).into_iter().chain([folder.to_owned()]).collect());
}

/// The folders are made absolute, because the program runs in a different working folder.
fn python_path(command: &Command) -> Vec<PathBuf> {
    let own =
        command.get_envs().find(|(name, _)| *name == "PYTHONPATH").and_then(|(_, value)| value);
    let value = own.map(OsStr::to_owned).or_else(|| env::var_os("PYTHONPATH")).unwrap_or_default();
    env::split_paths(&value).filter_map(|folder| std::path::absolute(folder).ok()).collect()
}

fn set_python_path(command: &mut Command, folders: Vec<PathBuf>) {
    if let Ok(value) = env::join_paths(folders) {
        command.env("PYTHONPATH", value);
    }
}

/// Disables address randomization if possible, because Python orders a set of objects by their addresses. Containers
/// often forbid disabling it.
fn without_address_randomization(executable: &Path) -> Command {
    static IS_POSSIBLE: OnceLock<bool> = OnceLock::new();
    let setarch = || {
        let mut command = Command::new("setarch");
        command.arg("-R");
        command
    };
    let is_possible = || {
        let mut trial = setarch();
        trial.arg("true").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        trial.status().is_ok_and(|status| status.success())
    };
    if !cfg!(target_os = "linux") || !*IS_POSSIBLE.get_or_init(is_possible) {
        return Command::new(executable);
    }
    let mut command = setarch();
    command.arg(executable);
    command
}
