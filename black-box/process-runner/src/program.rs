//! [`Program`]: a command from the terminal, with its file and its interpreter found; and [`choose_time`].

use std::{
    collections::BTreeSet,
    env,
    ffi::{OsStr, OsString},
    fs::{self, File},
    io::Read,
    path::{self, Path, PathBuf},
    process::Command,
    sync::Arc,
};

use node_tester::{
    language::CodeLanguage,
    traceback::Traceback,
    turn::{Clock, Misbehaviour},
};

use crate::{
    abilities,
    error::ProgramError,
    go::{self, Build, Target},
    interpreter::{Interpreter, START_VARIABLE, start_line},
    limits::Limits,
    os::executables::{candidates, is_executable},
    spares::Spares,
    toolchain::{Toolchain, count_options},
    traceback,
    usage::Growth,
    warm::{IMAGE_VARIABLE, WarmStart, hash_seed},
    wasi,
    workspace::Workspace,
};

/// The environment variable that makes a shim report the call stack of each message.
const CALL_STACKS_VARIABLE: &str = "ARCHIPEL_LAB_CALL_STACKS";
/// The reports count as output of the program, which may therefore write this many times more.
const CALL_STACKS_OUTPUT_FACTOR: u64 = 4;

/// A program that can be started as a node. Its clones share a temporary folder, which is removed when the last clone
/// is dropped.
#[derive(Clone, Debug)]
pub struct Program {
    /// The resource limits of each node.
    pub limits: Limits,
    /// The language in which its misbehaviour is described.
    pub explains_in: node_tester::language::Language,
    /// The command as it was typed.
    name: String,
    executable: PathBuf,
    arguments: Vec<OsString>,
    interpreter: Option<Interpreter>,
    /// The file that the interpreter runs, or that was compiled.
    script: Option<PathBuf>,
    pub(crate) spares: Arc<Spares>,
    warm_start: Option<Arc<WarmStart>>,
    /// Tracks timer turns that keep getting longer. Each node starts with a clone of this value.
    pub(crate) growth: Growth,
    build: Option<Arc<Build>>,
    /// True if the interpreter is a Node that runs a WebAssembly module.
    is_module: bool,
    takes_turns: bool,
    /// True if its shim reports the call stack of each message.
    reports_call_stacks: bool,
    workspace: Arc<Workspace>,
}

impl Program {
    /// Finds the file that a command names, and its interpreter: by the command, the line `#!`, or the extension.
    /// A file in Go is compiled to WebAssembly. If it has errors, the result is a program that fails to start.
    ///
    /// # Errors
    /// If the file is missing, or its interpreter or compiler cannot be used.
    pub fn new(command: Vec<OsString>) -> Result<Self, ProgramError> {
        Self::find(&command, Target::Wasi)
    }

    /// Like `new`, for a server, which needs no virtual time. A Go file is compiled to a native executable.
    ///
    /// # Errors
    /// If the file is missing, or its interpreter or compiler cannot be used.
    pub fn native(command: &[OsString]) -> Result<Self, ProgramError> {
        Self::find(command, Target::Native)
    }

    /// The same server, compiled with Go's race detector. `None` if it is not in Go, or this machine cannot do that.
    #[must_use]
    pub fn with_race_detector(&self) -> Option<Self> {
        if self.is_module || self.build.as_ref()?.errors.is_some() || !go::has_race_detector() {
            return None;
        }
        let build =
            Build::run(self.script()?, Target::Race).ok().filter(|build| build.errors.is_none())?;
        Some(Self {
            executable: build.output.clone(),
            build: Some(Arc::new(build)),
            ..self.clone()
        })
    }

    /// The same program, which reports in virtual time where it sends each message. That makes it slower, so it is for
    /// the replay of a failure. `None` if that is not possible, as for a program in Go without the labs' library.
    #[must_use]
    pub fn with_call_stacks(&self) -> Option<Self> {
        if self.takes_turns || self.obstacle().is_some() {
            return None;
        }
        let script = self.script()?;
        let mut program =
            Self { spares: Arc::default(), reports_call_stacks: true, ..self.clone() };
        program.limits.burst_bytes *= CALL_STACKS_OUTPUT_FACTOR;
        if let Some(plain) = &self.build {
            let build = Build::with_call_stacks(script)?;
            let module = program.arguments.iter_mut().find(|word| plain.output == **word)?;
            *module = build.output.clone().into();
            program.build = Some(Arc::new(build));
        }
        Some(program)
    }

    /// The name and the text of its main file.
    #[must_use]
    pub fn main_file(&self) -> Option<(String, String)> {
        let name = self.script()?.file_name()?.to_string_lossy().into_owned();
        let text = traceback::read_beside(self, &name)?;
        Some((name, text))
    }

    fn find(command: &[OsString], target: Target) -> Result<Self, ProgramError> {
        let name = command.join(OsStr::new(" ")).to_string_lossy().into_owned();
        let (first, arguments) = command
            .split_first()
            .ok_or_else(|| "The command of the program is empty.".to_owned())?;
        let file = find_file(first)?;
        let workspace = Workspace::shared().map_err(|error| {
            format!("The lab cannot create its folder in {}: {error}.", env::temp_dir().display())
        })?;
        let head = read_head(&file);
        // A Go file that begins like this is a self-executing script, so it is not compiled here.
        let is_script =
            ["#!", "//usr/", "///usr/"].iter().any(|prefix| head.starts_with(prefix.as_bytes()));
        let build = (go::is_source(&file) && !is_script).then(|| Build::run(&file, target));
        let build = build.transpose()?.map(Arc::new);
        let (runnable, is_module) = match &build {
            Some(build) => (build.output.clone(), target == Target::Wasi),
            None => (file.clone(), wasi::is_module(&file, &head)?),
        };
        let interpreter = if is_module {
            let node = find_on_path(Path::new("node"))
                .ok_or_else(|| ProgramError::MissingWasmRuntime(file.clone()))?;
            Some((node, vec![workspace.shims().join(wasi::RUNNER).into()]))
        } else if build.is_some() {
            None
        } else {
            interpreter_of(&file, &head)?
        };
        let (executable, mut all) = match interpreter {
            Some((interpreter, options)) => {
                (interpreter, [options, vec![runnable.into()]].concat())
            }
            None => (runnable, Vec::new()),
        };
        all.extend_from_slice(arguments);
        let mut program = Self {
            limits: Limits::default(),
            explains_in: node_tester::language::Language::English,
            name,
            executable,
            arguments: all,
            interpreter: None,
            script: None,
            spares: Arc::default(),
            warm_start: None,
            growth: Growth::default(),
            build: None,
            is_module,
            takes_turns: false,
            reports_call_stacks: false,
            workspace,
        };
        program.arguments.iter_mut().for_each(make_absolute_if_path);
        if let Some(toolchain) = Toolchain::of_executable(&program.executable) {
            program.inspect_interpreter(toolchain)?;
        }
        if is_module {
            // The script that runs the module is ours, not the learner's, so no traceback or debugger should show it.
            program.script = None;
            if program.interpreter_version().is_none_or(|version| version < wasi::NODE_VERSION_MIN)
            {
                return Err(ProgramError::MissingWasmRuntime(file));
            }
        }
        if build.is_some() {
            program.script = Some(file);
            program.build = build;
        }
        Ok(program)
    }

    /// The compiler's errors, if it has rejected the program.
    fn compiler_errors(&self) -> Option<Box<Traceback>> {
        traceback::of_compiler(self, self.build.as_ref()?.errors.as_ref()?)
    }

    /// Fails if the compiler has rejected the program.
    pub(crate) fn require_compiled(&self, node: usize) -> Result<(), Misbehaviour> {
        let traceback @ Some(_) = self.compiler_errors() else { return Ok(()) };
        let sentence = self.explains_in.choose(go::DOES_NOT_COMPILE).to_owned();
        Err(Misbehaviour {
            node,
            kind: Misbehaviour::COMPILE,
            sentence,
            last_input: None,
            log_end: Vec::new(),
            traceback,
        })
    }

    /// The compiler's errors, as paragraphs for a learner.
    #[must_use]
    pub fn explain_compiler_errors(
        &self,
        language: node_tester::language::Language,
    ) -> Option<String> {
        let errors = self.compiler_errors()?.explain(None, language);
        Some(format!("{}\n\n{errors}", language.choose(go::DOES_NOT_COMPILE)))
    }

    /// True if a debugger can step through a replay of it.
    #[must_use]
    pub fn can_be_replayed(&self) -> bool {
        self.script.is_some() && self.build.is_none() && self.obstacle().is_none()
    }

    /// Writes files with these names into a temporary folder. The first one is the program. A name may have folders.
    ///
    /// # Errors
    /// If the files cannot be written, or their interpreter or compiler cannot be used.
    pub fn from_files(
        files: &[(impl AsRef<Path>, impl AsRef<[u8]>)],
    ) -> Result<Self, ProgramError> {
        Self::from_files_with(None, files)
    }

    /// Like [`Self::from_files`], with this interpreter instead of the usual one.
    ///
    /// # Errors
    /// If the files cannot be written, or their interpreter or compiler cannot be used.
    pub fn from_files_with(
        interpreter: Option<PathBuf>,
        files: &[(impl AsRef<Path>, impl AsRef<[u8]>)],
    ) -> Result<Self, ProgramError> {
        let cannot_write =
            |error| format!("The lab cannot write to {}: {error}.", env::temp_dir().display());
        let workspace = Workspace::shared().map_err(cannot_write)?;
        let folder = workspace.create_input_folder().map_err(cannot_write)?;
        for (name, bytes) in files {
            let path = folder.join(name);
            fs::create_dir_all(path.parent().unwrap_or(&folder)).map_err(cannot_write)?;
            fs::write(path, bytes).map_err(cannot_write)?;
        }
        let main = files.first().map(|(name, _)| folder.join(name));
        Self::new(interpreter.into_iter().chain(main).map(Into::into).collect())
    }

    /// The same program, whose misbehaviour is described in this language.
    #[must_use]
    pub const fn explained_in(mut self, language: node_tester::language::Language) -> Self {
        self.explains_in = language;
        self
    }

    /// The major and minor version of the program's interpreter (Python or Node), or of the Go compiler that built it.
    #[must_use]
    pub fn interpreter_version(&self) -> Option<(u32, u32)> {
        self.build
            .as_ref()
            .map(|build| build.version)
            .or_else(|| Some(self.interpreter.as_ref()?.version))
    }

    fn inspect_interpreter(&mut self, toolchain: &'static Toolchain) -> Result<(), ProgramError> {
        let position = count_options(toolchain.runtime, &self.arguments);
        let (options, rest) = self.arguments.split_at(position);
        // Without a script argument, this may be a compiled program that happens to be called `node`.
        let Some(script) = rest.first().map(PathBuf::from) else { return Ok(()) };
        let is_code = script.as_os_str().as_encoded_bytes().starts_with(b"-");
        let probed = Interpreter::probe(toolchain, &self.executable, options, &self.workspace);
        let is_script =
            Toolchain::of_file(&script).is_some() || read_head(&script).starts_with(b"#!");
        self.interpreter = match probed {
            Err(cause) if is_script => {
                return Err(ProgramError::BrokenInterpreter {
                    executable: self.executable.clone(),
                    cause,
                });
            }
            probed => probed.unwrap_or_default(),
        };
        let Some(interpreter) = &self.interpreter else { return Ok(()) };
        self.executable.clone_from(&interpreter.executable);
        if !is_code {
            if !script.exists() && !script.with_extension("js").exists() {
                return Err(format!("The file {} does not exist.", script.display()).into());
            }
            let script = path::absolute(&script).unwrap_or_else(|_| script.clone());
            self.arguments[position] = self.script.insert(script).clone().into();
        }
        let given = &self.arguments[..position];
        let options = toolchain.runtime.options(interpreter.version, &script, given)?;
        // Skip this check if the user gave options: they may load a TypeScript compiler, or make the interpreter wait.
        if given.is_empty() {
            abilities::require_typescript(interpreter, &options, &script, &self.workspace)?;
        }
        self.arguments.splice(..position, options);
        Ok(())
    }

    /// Why the lab cannot run the program in virtual time, as a clause.
    pub(crate) fn obstacle(&self) -> Option<String> {
        match &self.interpreter {
            Some(_) if self.is_module => None,
            Some(interpreter) => interpreter.obstacle(),
            None => Some("it is not started by Python or Node".to_owned()),
        }
    }

    /// The toolchain of its compiler or its interpreter.
    #[must_use]
    pub fn toolchain(&self) -> Option<&'static Toolchain> {
        self.build
            .as_ref()
            .map(|_| go::TOOLCHAIN)
            .or_else(|| Some(self.interpreter.as_ref()?.toolchain))
    }

    /// True if it is a WebAssembly module under the shim.
    pub(crate) const fn is_module_with_shim(&self) -> bool {
        self.is_module && !self.takes_turns
    }

    /// Compiles a script once, so that its nodes start sooner in virtual time and report [`Self::missed_lines`].
    /// It has no effect on a program for which that is not possible.
    ///
    /// `watched_lines` takes the text of the main file, and returns the numbers of the lines whose coverage matters.
    pub fn warm_up(&mut self, watched_lines: impl FnOnce(&str) -> BTreeSet<usize>) {
        if self.warm_start.is_none() && self.can_be_replayed() {
            self.warm_start = WarmStart::prepare(self, watched_lines).map(Arc::new);
        }
    }

    pub(crate) fn warm_start(&self) -> Option<&WarmStart> {
        if self.takes_turns { None } else { self.warm_start.as_deref() }
    }

    /// After [`Self::warm_up`]: the text of the main file, and the watched lines that none of the finished nodes has
    /// run.
    #[must_use]
    pub fn missed_lines(&self) -> Option<(&str, BTreeSet<usize>)> {
        self.warm_start().map(|warm| (warm.source.as_str(), warm.missed_lines().clone()))
    }

    /// Ends the processes that are waiting to run another node.
    pub fn end_spare_processes(&self) {
        self.spares.clear();
    }

    /// The [`hash_seed`] of a node, if it runs Python.
    pub(crate) fn hash_seed(&self, seed: u64) -> Option<u64> {
        let is_python = self.toolchain()?.language == CodeLanguage::Python;
        is_python.then(|| hash_seed(seed, self.warm_start().is_some()))
    }

    pub(crate) const fn workspace(&self) -> &Arc<Workspace> {
        &self.workspace
    }

    pub(crate) fn script(&self) -> Option<&Path> {
        self.script.as_deref()
    }

    /// Its interpreter, and the options that come before the script.
    pub(crate) fn interpreter_command(&self) -> (&Path, &[OsString]) {
        let is_script = |argument: &OsString| Some(Path::new(argument)) == self.script();
        (
            &self.executable,
            &self.arguments[..self.arguments.iter().position(is_script).unwrap_or(0)],
        )
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// The command that starts it without a shim.
    #[must_use]
    pub fn command_in_real_time(&self) -> Command {
        self.with_arguments(Command::new(&self.executable))
    }

    /// The command for virtual time through a shim, if the interpreter has one.
    pub(crate) fn command_with_shim(&self, seed: u64, clock: Clock) -> Option<Command> {
        if self.takes_turns || self.obstacle().is_some() {
            return None;
        }
        let interpreter = self.interpreter.as_ref()?;
        let mut command = if self.is_module {
            self.command_in_real_time()
        } else {
            let runtime = interpreter.toolchain.runtime;
            let shims = self.workspace.shims();
            let hash_seed = self.hash_seed(seed).unwrap_or_default();
            let mut command = runtime.command_with_shim(interpreter, &shims, hash_seed);
            if self.reports_call_stacks {
                command.env(CALL_STACKS_VARIABLE, "1");
            }
            if let Some(warm) = self.warm_start() {
                command.args(runtime.warm_arguments(&shims)).env(IMAGE_VARIABLE, &warm.image);
                return Some(self.with_arguments(command));
            }
            self.with_arguments(command)
        };
        command.env(START_VARIABLE, start_line(seed, clock));
        Some(command)
    }

    /// The command that compiles it for a [`WarmStart`].
    pub(crate) fn command_to_prepare(&self) -> Option<Command> {
        let interpreter = self.interpreter.as_ref()?;
        let runtime = interpreter.toolchain.runtime;
        let script = self.script()?;
        // The user's own options may change how the interpreter loads a program, so they rule out a warm start.
        if self.interpreter_command().1 != runtime.options(interpreter.version, script, &[]).ok()? {
            return None;
        }
        let mut command = runtime.command_to_prepare(interpreter, &self.workspace.shims())?;
        command.arg(script);
        Some(command)
    }

    fn with_arguments(&self, mut command: Command) -> Command {
        command.args(&self.arguments);
        // Disable `breakpoint()`, because a node that stops for a debugger would hang. Debugging is done with
        // `archipel lab debug`.
        command.env("PYTHONBREAKPOINT", "0");
        if let Some(toolchain) = self.toolchain() {
            toolchain.runtime.prepare(&mut command, &self.arguments);
        }
        command
    }
}

/// Finds a file as Maelstrom does, in the current folder, or else as a shell does.
fn find_file(name: &OsStr) -> Result<PathBuf, String> {
    let path = Path::new(name);
    if path.is_file() {
        return path::absolute(path)
            .map_err(|error| format!("{} cannot be found: {error}.", path.display()));
    }
    find_on_path(path).ok_or_else(|| match path.is_dir() {
        true => format!("{} is a folder. Specify the program's file.", path.display()),
        false if name.as_encoded_bytes().contains(&b' ') => {
            format!(
                "The program {0} does not exist. If you meant a command with arguments, write it last: `-- {0}`.",
                path.display()
            )
        }
        false => format!("The program {} does not exist.", path.display()),
    })
}

/// Resolves the first word of a command to a file. On Windows, `python3` also matches `python` or `py`.
#[must_use]
pub fn find_on_path(name: &Path) -> Option<PathBuf> {
    let folders = if has_separator(name.as_os_str()) {
        vec![PathBuf::new()]
    } else {
        env::split_paths(&env::var_os("PATH").unwrap_or_default()).collect()
    };
    path::absolute(candidates(name, folders).into_iter().find(|path| is_executable(path))?).ok()
}

fn has_separator(word: &OsStr) -> bool {
    word.to_string_lossy().contains(path::is_separator)
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(OsStr::to_str).unwrap_or_default()
}

/// The first bytes of a file, or none if it cannot be read.
fn read_head(file: &Path) -> Vec<u8> {
    let mut head = Vec::new();
    let _ = File::open(file).and_then(|file| file.take(512).read_to_end(&mut head));
    head
}

/// The interpreter of a script with its options, or `None` if the file is executed as it is.
fn interpreter_of(
    file: &Path,
    head: &[u8],
) -> Result<Option<(PathBuf, Vec<OsString>)>, ProgramError> {
    let is_text = !head.is_empty() && !head.contains(&0);
    let head = String::from_utf8_lossy(head);
    let line = head
        .trim_start_matches('\u{feff}')
        .lines()
        .next()
        .and_then(|line| line.strip_prefix("#!"))
        .unwrap_or_default();
    let mut words: Vec<&str> = line.split_whitespace().collect();
    if words.first().is_some_and(|word| word.ends_with("/env")) {
        let skipped = 1 + usize::from(words.get(1) == Some(&"-S"));
        // With variables or other options, `env` itself is the interpreter.
        if words.get(skipped).is_some_and(|word| !word.starts_with('-') && !word.contains('=')) {
            words.drain(..skipped);
        }
    }
    if let Some(toolchain) = Toolchain::of_file(file)
        && words.is_empty()
        && extension(file) != "go"
    {
        words.push(toolchain.command);
    } else if words.is_empty() {
        words.push(match extension(file) {
            "rs" if is_text && !is_executable(file) => {
                let file = file.display();
                let how = wasi::HOW_TO_BUILD;
                return Err(format!(
                    "{file} is not executable. Compile it first. To run it in virtual time, use {how}."
                )
                .into());
            }
            "sh" => "sh",
            "bat" | "cmd" if cfg!(windows) => return Ok(None),
            // Shells and Java, and therefore Maelstrom, run an executable text file without `#!` as a shell script.
            _ if is_text && is_executable(file) => "sh",
            _ if is_executable(file) => return Ok(None),
            _ => {
                let file = file.display();
                return Err(format!(
                    "{file} is not executable. Compile it, or name its interpreter in a `#!` line."
                )
                .into());
            }
        });
    } else if Toolchain::of_executable(file).is_some()
        && Toolchain::of_executable(Path::new(words[0])).is_none()
    {
        // The file is a version manager's wrapper around the interpreter, so it is executed directly.
        return Ok(None);
    }
    let named = Path::new(words[0]);
    // A script from another machine may name an interpreter path that does not exist here. Fall back to the usual
    // command.
    let substitute = Toolchain::of_executable(named).map(|toolchain| Path::new(toolchain.command));
    let interpreter = find_on_path(named).or_else(|| find_on_path(substitute?));
    let interpreter = interpreter.ok_or_else(|| ProgramError::MissingToolchain {
        file: file.to_owned(),
        needed: format!("the interpreter {}", words[0]),
    })?;
    Ok(Some((interpreter, words[1..].iter().map(OsString::from).collect())))
}

/// A node runs in an empty folder, so an argument that names a file in the current folder must be made absolute. A bare
/// word is left alone, because it may match a file name by coincidence.
fn make_absolute_if_path(argument: &mut OsString) {
    let text = argument.to_str().filter(|text| text.starts_with('-'));
    let (option, value) = match text.and_then(|text| Some(text.split_at(text.find('=')? + 1))) {
        Some((option, value)) => (option, OsStr::new(value)),
        None => ("", argument.as_os_str()),
    };
    let looks_like_path = has_separator(value) || value.as_encoded_bytes().contains(&b'.');
    if let Some(path) = path::absolute(value).ok().filter(|path| looks_like_path && path.exists()) {
        *argument = [OsStr::new(option), path.as_os_str()].join(OsStr::new(""));
    }
}

/// The user's choice between virtual and real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeWish {
    /// Virtual time if all programs have a shim, and real time otherwise.
    Automatic,
    /// Real time.
    RealTime,
    /// Virtual time, because the programs take turns by themselves. See [`let_take_turns`].
    TakesTurns,
}

/// Whether programs run in virtual or in real time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Time {
    /// False for real time.
    pub is_virtual: bool,
    /// Why the programs run in real time, although the user has not asked for it.
    pub notice: Option<String>,
}

/// Chooses virtual time where it is possible and wanted.
#[must_use]
pub fn choose_time(programs: &[Program], wish: TimeWish) -> Time {
    if wish != TimeWish::Automatic {
        return Time { is_virtual: wish == TimeWish::TakesTurns, notice: None };
    }
    let notice = programs.iter().find_map(|program| {
        let name = &program.name;
        let obstacle = program.obstacle()?;
        let mut notice =
            format!("`{name}` runs in real time, because {obstacle}. A seed does not repeat such a run exactly.");
        if program.interpreter.is_none() {
            let how = wasi::HOW_TO_BUILD;
            notice += &format!(" For virtual time, compile it to WebAssembly and name the .wasm file: {how}.");
        }
        Some(notice)
    });
    Time { is_virtual: notice.is_none(), notice }
}

/// Records the user's claim that the programs implement the turn protocol themselves. In a mixed cluster, this applies
/// to the programs without a shim. If every program could use a shim, it applies to all of them, and they run without
/// one.
pub fn let_take_turns(programs: &mut [Program]) {
    if programs.iter().all(|program| program.obstacle().is_none()) {
        programs.iter_mut().for_each(|program| program.takes_turns = true);
    }
}
