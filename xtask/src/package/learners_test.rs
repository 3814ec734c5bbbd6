//! Installs the packages for learners in each documented way, and takes the first steps of the course without Rust.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{Folder, Process, Signal, TIMEOUT, command, run, run_within, wait_until};

use super::{
    learners::{npm_file, wheel_file},
    program::Program,
    smoke_test,
};
use crate::{debian, foreign, python};

/// Installs uv, Node with npm, and curl.
pub(super) fn needs(root: &Path) -> Result<(), String> {
    foreign::install_environments(root, &["node"])?;
    python::installers(root)?;
    debian::install(&["curl", "python3"])
}

/// Tries the packages of a program, which are in the folder `packages`.
///
/// # Panics
/// If an installation or a command fails.
pub(super) fn check(root: &Path, program: &Program, packages: &Path) -> Result<(), String> {
    let installers = python::installers(root)?;
    let wheel = packages.join(wheel_file(program));
    let node = python::folder(root, "node/bin/node").canonicalize();
    let node = node.map_err(|error| format!("Node is not installed: {error}"))?;
    let learner = || Learner { home: Folder::new("learner"), node: node.clone() };

    let with_pip = learner();
    let venv = with_pip.home.join("venv");
    let mut create = with_pip.command(installers.join("python"));
    run(create.args(["-m", "venv"]).arg(&venv)).success();
    run(with_pip.command(venv.join("bin/pip")).args(["install", "--no-index"]).arg(&wheel))
        .success();
    with_pip.begin_course("pip", &|| with_pip.command(venv.join("bin/archipel")), "python");
    with_pip.begin_project(&venv.join("bin/archipel"));

    let with_module = learner();
    let module = || {
        let mut python = with_module.command(venv.join("bin/python"));
        python.args(["-m", "archipel"]);
        python
    };
    with_module.begin_course("python -m archipel", &module, "python");

    let with_uvx = learner();
    let uvx = || {
        let mut uvx = with_uvx.command(installers.join("uvx"));
        uvx.args(["--offline", "--from"]).arg(&wheel).arg("archipel");
        uvx
    };
    with_uvx.begin_course("uvx", &uvx, "python");

    let with_uv = learner();
    let mut install = with_uv.command(installers.join("uv"));
    run(install.args(["tool", "install", "--offline"]).arg(&wheel)).success();
    let installed = with_uv.home.join(".local/bin/archipel");
    with_uv.begin_course("uv tool install", &|| with_uv.command(&installed), "python");

    for file in [Some(program.target), None].map(npm_file) {
        let with_npm = learner();
        let mut npm = with_npm.command(&node);
        npm.arg(node.with_file_name("../lib/node_modules/npm/bin/npm-cli.js"));
        npm.args(["install", "--global", "--offline", "--prefix"]).arg(with_npm.home.path());
        run(npm.arg(packages.join(&file))).success();
        let installed = with_npm.home.join("bin/archipel");
        with_npm.begin_course(&file, &|| with_npm.command(&installed), "typescript");
    }
    Ok(())
}

/// A user with an empty home folder, and only Node and the system's programs on the path.
struct Learner {
    home: Folder,
    node: PathBuf,
}

impl Learner {
    fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let path = format!("{}:/usr/bin:/bin", self.node.with_file_name("").display());
        let mut command = command(program);
        command.env_clear().env("PATH", path).env("HOME", self.home.path());
        command.current_dir(self.home.path());
        command
    }

    fn begin_course(&self, way: &str, archipel: &dyn Fn() -> Command, language: &str) {
        run(archipel().args(["lab", "new", "echo", &format!("--{language}")])).success();
        let verdict = run(archipel().args(["lab", "check", "echo"]));
        assert_eq!(verdict.code, Some(1), "{way}: the starter is judged, and fails: {verdict:?}");
        let mut solution = archipel();
        let solution = run(solution.args(["lab", "solution", "echo", &format!("--{language}")]));
        let main = if language == "python" { "echo/main.py" } else { "echo/main.ts" };
        fs::write(self.home.join(main), solution.success()).expect("the lab's folder exists");
        run(archipel().args(["lab", "check", "echo"])).success();

        let mut system =
            Process::watch(archipel().args(["lab", "up", "echo", "--no-open", "--port", "0"]));
        assert!(self.read_page(&system, "The page is at").contains("<html"), "{way}");
        wait_until("a node of the lab that runs", || {
            let mut pause = archipel();
            run(pause.args(["fault", "pause", "n0"]).current_dir(self.home.join("echo"))).code
                == Some(0)
        });
        system.signal(Signal::INT);
        assert!(system.wait().success(), "{way}: `lab up` stops in order after Ctrl-C");

        let learn = Process::watch(archipel().args(["learn", "--no-open", "--port", "0"]));
        let page = self.read_page(&learn, "The course is at");
        assert!(page.contains("<article"), "{way}: {page}");
        learn.signal(Signal::TERM);
        // Only a program with the book's modules can write the site.
        run_within(10 * TIMEOUT, archipel().args(["learn", "--out", "site"])).success();

        smoke_test::run(archipel);
        println!("package: {way}: `lab new`, `lab check`, `lab up`, `learn` and `up` work");
    }

    /// Fetches the page whose address the process prints after these words.
    fn read_page(&self, process: &Process, words: &str) -> String {
        let line = process.wait_for_line(words);
        let address = line.rsplit(' ').next().unwrap_or_default();
        run(self.command("curl").args(["--silent", "--fail", address])).success()
    }

    fn begin_project(&self, archipel: &Path) {
        let lab = |args: &[&str]| run(self.command(archipel).arg("lab").args(args));
        lab(&["new", "queue-server", "--python"]).success();
        let verdict = lab(&["check", "queue-server"]);
        assert_eq!(verdict.code, Some(1), "the project's starter fails: {verdict:?}");
        let solution = lab(&["solution", "queue-server", "--python"]).success();
        fs::write(self.home.join("queue-server/main.py"), solution)
            .expect("the project's folder exists");
        lab(&["check", "queue-server", "--stage", "1"]).success();
        println!("package: `lab new` and `lab check` work for a project");
    }
}
