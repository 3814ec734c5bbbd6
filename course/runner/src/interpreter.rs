//! [`Interpreter`]: a Python or Node that has been asked for its version, and whether the shim loads in it.

use std::{
    env,
    ffi::{OsStr, OsString},
    io,
    ops::RangeInclusive,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use tester::turn::Clock;

use crate::{os::pipes, process::Process, workspace::Workspace};

/// The shims use private names of the interpreters, so they are loaded only into versions that they were tested with.
const PYTHON_VERSIONS: RangeInclusive<(u32, u32)> = (3, 7)..=(3, 15);
const NODE_VERSIONS: RangeInclusive<(u32, u32)> = (14, 18)..=(26, u32::MAX);
/// The first version of Node that runs TypeScript, and the first that needs no option for it.
const NODE_STRIPS_TYPES: (u32, u32) = (22, 6);
const NODE_STRIPS_TYPES_BY_DEFAULT: (u32, u32) = (23, 6);
/// From this version on, Node has options for V8's compiler Sparkplug.
const NODE_HAS_SPARKPLUG: (u32, u32) = (18, 0);

/// Each probe prints the version, the path of the executable, and `ready` if the shim loads. The one for Python leaves
/// out the current folder, whose files could hide modules of the standard library. It also prints the executable that a
/// virtual environment is based on.
///
/// A version manager on Windows may pass a probe through a batch file, which removes or changes `%`, `!` and `^`.
const PYTHON_PROBE: &str = "import sys; sys.path[:] = filter(None, sys.path); \
                            print('.'.join(map(str, sys.version_info[:2]))); \
                            print(sys.executable); import archipel_shim.probe; print('ready'); \
                            print(getattr(sys, '_base_executable', ''))";
const NODE_PROBE: &str =
    "console.log([process.versions.node, process.execPath, 'ready'].join('\\n'))";
const PROBE_TIMEOUT: Duration = Duration::from_secs(60);
const PROBE_BYTES_MAX: usize = 1 << 16;

/// The environment variable that asks a shim for virtual time, and holds its [`start_line`].
pub(crate) const START_VARIABLE: &str = "ARCHIPEL_LAB_SHIM";

/// A language that has a shim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    Python,
    Node,
}

impl Language {
    /// The usual name of its interpreter.
    pub(crate) const fn command(self) -> &'static str {
        match self {
            Self::Python => "python3",
            Self::Node => "node",
        }
    }

    /// The language of an executable such as `/usr/bin/python3.12` or `py.exe`.
    pub(crate) fn of_executable(path: &Path) -> Option<Self> {
        let name = path.file_name()?.to_str()?.to_ascii_lowercase();
        let stem = [".exe", ".cmd", ".bat"].iter().find_map(|ending| name.strip_suffix(ending));
        match stem
            .unwrap_or(&name)
            .trim_end_matches(|character: char| character.is_ascii_digit() || character == '.')
        {
            "python" | "pypy" | "py" => Some(Self::Python),
            "node" | "nodejs" => Some(Self::Node),
            _ => None,
        }
    }

    /// The number of arguments that are options of the interpreter, and come before the script.
    pub(crate) fn count_options(self, arguments: &[OsString]) -> usize {
        let (with_value, last): (&[&str], &[&str]) = match self {
            Self::Python => (&["-W", "-X"], &["-c", "-m"]),
            Self::Node => (&["-r", "--require", "--import", "--loader"], &["-e", "--eval", "-p"]),
        };
        let mut count = 0;
        while let Some(option) = arguments.get(count).and_then(|argument| argument.to_str()) {
            if !option.starts_with('-') || last.contains(&option) {
                break;
            }
            count += 1 + usize::from(with_value.contains(&option));
        }
        count.min(arguments.len())
    }
}

/// An interpreter that has answered the probe.
#[derive(Clone, Debug)]
pub(crate) struct Interpreter {
    pub(crate) language: Language,
    /// The major and the minor version.
    pub(crate) version: (u32, u32),
    /// The executable itself. A version manager's wrapper is slow, and chooses by the current folder.
    pub(crate) executable: PathBuf,
    loads_shim: bool,
    /// The real interpreter, if the executable only starts it, as that of a virtual environment does on Windows.
    redirects_to: Option<PathBuf>,
}

impl Interpreter {
    /// Runs the interpreter once. Returns `None` if it does not behave like one.
    ///
    /// # Errors
    /// The reason, if it prints nothing at all.
    pub(crate) fn probe(
        language: Language,
        executable: &Path,
        options: &[OsString],
        workspace: &Arc<Workspace>,
    ) -> Result<Option<Self>, String> {
        let mut command = Command::new(executable);
        match language {
            Language::Python => {
                command
                    .args(options)
                    .args(["-c", PYTHON_PROBE])
                    .env_remove("PYTHONDONTWRITEBYTECODE");
                prepend_python_path(&mut command, &workspace.shims().join("python"));
            }
            Language::Node => {
                command.args(["-e", NODE_PROBE]);
            }
        }
        if let Ok(folder) = env::current_dir() {
            command.current_dir(folder);
        }
        let [output, log] = output_of(command, workspace).map_err(|error| format!("{error}."))?;
        if output.is_empty() {
            // Both interpreters may print much else before the cause.
            let cause = log.lines().find(|line| line.to_ascii_lowercase().contains("error"));
            let cause = cause.or_else(|| log.trim().lines().next()).unwrap_or("it prints nothing");
            return Err(format!("{}.", cause.trim().trim_end_matches('.')));
        }
        Ok(Self::parse(language, &output))
    }

    fn parse(language: Language, output: &str) -> Option<Self> {
        let mut lines = output.lines();
        let mut numbers = lines.next()?.split('.').map(|number| number.parse().ok());
        let version = (numbers.next()??, numbers.next()??);
        let executable = Some(PathBuf::from(lines.next()?)).filter(|path| path.is_file())?;
        let loads_shim = lines.next() == Some("ready");
        let base =
            lines.next().map(PathBuf::from).filter(|base| *base != executable && base.is_file());
        Some(Self {
            language,
            version,
            executable,
            loads_shim,
            redirects_to: base.filter(|_| cfg!(windows)),
        })
    }

    /// Why this interpreter cannot have virtual time, as a clause.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let (major, minor) = self.version;
        let (name, versions, known) = match self.language {
            Language::Python => ("Python", PYTHON_VERSIONS, "3.7 to 3.15"),
            Language::Node => ("Node", NODE_VERSIONS, "14.18 to 26"),
        };
        if !versions.contains(&self.version) {
            Some(format!("it uses {name} {major}.{minor}, and virtual time needs {name} {known}"))
        } else if self.loads_shim {
            None
        } else {
            Some(
                "its interpreter is not CPython, or has one of the options -E, -I and -S"
                    .to_owned(),
            )
        }
    }

    /// The options that the lab gives Node before those of the program.
    ///
    /// # Errors
    /// A sentence, if the script is TypeScript and this version cannot run it.
    pub(crate) fn node_options(&self, script: &Path) -> Result<Vec<&'static str>, String> {
        // When its event loop is empty, Node waits for the compilers in other threads, which may wait for it to collect
        // garbage (nodejs/node#54918). Under the shim, the loop is empty after every step.
        let mut options = vec!["--no-concurrent-recompilation"];
        options.extend((self.version >= NODE_HAS_SPARKPLUG).then_some("--no-concurrent-sparkplug"));
        // The lab sends this signal to a program that hangs. The program writes its stack, and ends.
        options.extend((self.version >= *NODE_VERSIONS.start()).then_some("--trace-sigint"));
        let is_typescript =
            script.extension().is_some_and(|end| end == "ts" || end == "mts" || end == "cts");
        if !is_typescript || self.version >= NODE_STRIPS_TYPES_BY_DEFAULT {
            return Ok(options);
        }
        if self.version < NODE_STRIPS_TYPES {
            let ((major, minor), script) = (self.version, script.display());
            return Err(format!(
                "Node {major}.{minor} cannot run TypeScript. Install Node 22.6 or later, or compile {script} to \
                 JavaScript."
            ));
        }
        Ok([options, vec!["--experimental-strip-types", "--no-warnings"]].concat())
    }

    /// The command that runs the interpreter with its shim. The program's arguments must follow.
    pub(crate) fn command_with_shim(
        &self,
        workspace: &Workspace,
        seed: u64,
        clock: Clock,
    ) -> Command {
        let mut command = match (self.language, &self.redirects_to) {
            // Python's `multiprocessing` does the same. The lab then measures the process that runs the program.
            (Language::Python, Some(real)) => {
                let mut command = Command::new(real);
                command.env("__PYVENV_LAUNCHER__", &self.executable);
                command
            }
            (Language::Python, None) => without_address_randomization(&self.executable),
            (Language::Node, _) => Command::new(&self.executable),
        };
        command.env(START_VARIABLE, start_line(seed, clock));
        match self.language {
            Language::Python => {
                command.env("PYTHONHASHSEED", hash_seed(seed));
                command.env("PYTHONDONTWRITEBYTECODE", "1");
                prepend_python_path(&mut command, &workspace.shims().join("python"));
            }
            Language::Node => {
                command.arg("--require").arg(workspace.shims().join("node/shim.cjs"));
            }
        }
        command
    }
}

/// What a shim is told when it starts.
pub(crate) fn start_line(seed: u64, Clock { monotonic_ns, wall_ns }: Clock) -> String {
    format!("{seed} {monotonic_ns} {wall_ns}")
}

/// What a shim is told in each turn.
pub(crate) fn turn_line(Clock { monotonic_ns, wall_ns }: Clock, message: Option<&str>) -> String {
    format!("{monotonic_ns} {wall_ns} {}", message.unwrap_or_default())
}

/// The value of `PYTHONHASHSEED`, on which the order of a set of strings depends.
pub(crate) fn hash_seed(seed: u64) -> String {
    (seed >> 32 ^ seed & 0xffff_ffff).to_string()
}

/// Lets Python look for modules in `folder` first.
fn prepend_python_path(command: &mut Command, folder: &Path) {
    set_python_path(command, [folder.to_owned()].into_iter().chain(python_path(command)).collect());
}

/// Lets Python look for modules in `folder` last.
pub(crate) fn append_python_path(command: &mut Command, folder: &Path) {
    set_python_path(command, python_path(command).into_iter().chain([folder.to_owned()]).collect());
}

/// The folders are made absolute, because the program runs in another one.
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

/// Python orders a set of objects by their addresses. Containers often forbid turning their randomization off.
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

/// The standard output and the standard error of a command.
fn output_of(mut command: Command, workspace: &Arc<Workspace>) -> io::Result<[String; 2]> {
    let (stdin, stdout, stderr) = pipes::attach(&mut command)?;
    let _process = Process::spawn(command, workspace)?;
    drop(stdin);
    let (mut streams, mut texts) = ([Some(stdout), Some(stderr)], [Vec::new(), Vec::new()]);
    let deadline = Instant::now() + PROBE_TIMEOUT;
    loop {
        for (stream, text) in streams.iter_mut().zip(&mut texts) {
            stream.take_if(|pipe| pipe.read(text).is_none());
            text.truncate(PROBE_BYTES_MAX);
        }
        let needs_log = texts[0].is_empty() && streams[1].is_some();
        if texts[0].len() == PROBE_BYTES_MAX || (streams[0].is_none() && !needs_log) {
            return Ok(texts.map(|text| String::from_utf8_lossy(&text).into_owned()));
        }
        let left =
            deadline.checked_duration_since(Instant::now()).ok_or(io::ErrorKind::TimedOut)?;
        let mut open: Vec<_> = streams.iter().flatten().map(pipes::Reader::interest).collect();
        pipes::wait_for_any(&mut open, left);
    }
}
