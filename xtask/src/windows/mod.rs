//! `cargo xtask windows`: builds the program for Windows, and tests it under Wine with Python and Node for Windows.

use std::{
    io::{self, Read},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use crate::{
    conda,
    cross::{self, Target},
    debian, python, release,
    succeed::{succeed, succeed_with_output},
};

const INTERPRETERS: [&str; 3] = ["--platform=win-64", "python=3.12", "nodejs=22"];
const TESTS: &str = "tests/portable/test_course.py";
/// The tests of the full level. `cargo xtask soak` checks the other solutions, and a release checks all on Windows.
const SAMPLE: [&str; 7] = [
    "Labs",
    "OtherCommands",
    "Projects",
    "Solutions.test_durable-queue_python",
    "Solutions.test_durable-queue_typescript",
    "Solutions.test_raft-vote_python",
    "Solutions.test_shop_typescript",
];
const MISSING_FUNCTION: &str = "xtask/src/windows/process_prng.c";

/// Installs the compilers, Wine and the interpreters.
///
/// # Errors
/// If one cannot be installed.
pub(crate) fn needs(root: &Path) -> Result<(), String> {
    release::needs_for(root, Target::Windows)?;
    needs_wine(root)
}

fn needs_wine(root: &Path) -> Result<(), String> {
    debian::install(&["gcc-mingw-w64-x86-64-win32", "wine", "wine64"])?;
    conda::install(root, "windows-interpreters", &INTERPRETERS)?;
    let prefix = python::folder(root, "wine");
    python::create_once(&prefix, &["a folder for Wine"], || {
        succeed(wine(root).args(["winecfg", "-v", "win10"]))?;
        let mut compiler = Command::new("x86_64-w64-mingw32-gcc");
        compiler
            .args(["-shared", "-o"])
            .arg(prefix.join("drive_c/windows/system32/bcryptprimitives.dll"));
        succeed(compiler.arg(root.join(MISSING_FUNCTION)).arg("-ladvapi32"))
    })
}

/// The step of the full level: `cargo test-course`, and then the tests of the program.
///
/// # Errors
/// If a build or a test fails.
pub(crate) fn step(root: &Path) -> Result<(), String> {
    needs_wine(root)?;
    let _idle_shell = keep_server_running(root)?;
    let mut tests = cross::cargo(root, "test-course", Target::Windows, &[])?;
    tests
        .args(["--locked", "--no-fail-fast", "--profile", release::UNOPTIMIZED])
        .env("CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER", wine_command_line().join(" "));
    tests.envs(wine(root).get_envs().filter_map(|(name, value)| Some((name, value?))));
    succeed_with_pipes(tests)?;
    run(root, None, &SAMPLE)
}

/// Runs the named tests, or all tests if none is named. The program is built unless `program` is given.
///
/// # Errors
/// If the program cannot be built, or a test fails.
pub(crate) fn run(root: &Path, program: Option<&str>, tests: &[&str]) -> Result<(), String> {
    let program = match program {
        Some(file) => Path::new(file).canonicalize().map_err(|error| format!("{file}: {error}"))?,
        None => release::program_for(root, Target::Windows, release::UNOPTIMIZED)?,
    };
    needs_wine(root)?;
    let mut python = wine(root);
    python.arg(interpreters(root).join("python.exe")).arg(TESTS).arg(in_wine(&program));
    python.arg("--verbose").args(tests);
    succeed_with_pipes(python)
}

/// Debian's Wine server exits with its last process, and resets the connection of a program that starts at that moment.
/// This starts an idle shell, which keeps the server running until the returned value is dropped and closes its input.
fn keep_server_running(root: &Path) -> Result<Child, String> {
    let start = || -> io::Result<Child> {
        let mut command = wine(root);
        command.arg("cmd").stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut shell = command.spawn()?;
        // The shell prints its greeting once the server is ready.
        shell.stdout.as_mut().expect("the output is piped").read_exact(&mut [0])?;
        Ok(shell)
    };
    start().map_err(|error| format!("Wine cannot start a shell: {error}"))
}

/// Under Wine, Python cannot start if one of its standard streams is a file.
fn succeed_with_pipes(mut command: Command) -> Result<(), String> {
    command.stdin(Stdio::piped());
    succeed_with_output(command, &mut String::new())
}

fn interpreters(root: &Path) -> PathBuf {
    python::folder(root, "windows-interpreters")
}

/// Wine's drive Z: is the root of this machine.
fn in_wine(path: &Path) -> String {
    format!("Z:{}", path.display()).replace('/', "\\")
}

/// Starts Wine without address randomization, unless a container forbids that. Wine needs one page at a fixed address,
/// and Debian's build lacks the preloader that reserves it. If a randomly placed heap covers that page, the new process
/// fails to start with "Internal error" (1359).
fn wine_command_line() -> &'static [&'static str] {
    let trial = Command::new("setarch").args(["-R", "true"]).output();
    let is_allowed = trial.is_ok_and(|trial| trial.status.success());
    if is_allowed { &["setarch", "-R", "wine"] } else { &["wine"] }
}

fn wine(root: &Path) -> Command {
    let command_line = wine_command_line();
    let mut wine = Command::new(command_line[0]);
    wine.args(&command_line[1..]);
    wine.current_dir(root).env("WINEPREFIX", python::folder(root, "wine")).env("WINEDEBUG", "-all");
    // Wine would offer to download .NET and a browser, and add entries to the desktop's menu.
    wine.env("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=");
    let folders = [interpreters(root), interpreters(root).join("Library/bin")];
    wine.env("WINEPATH", folders.map(|folder| in_wine(&folder)).join(";"));
    // The locale decides the encoding of file names.
    wine.env("LC_ALL", "C.UTF-8");
    wine
}
