//! The small programs of the course print the same in Rust, Python and TypeScript.

#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use harness::{command, foreign, profile_folder, require_program, run};

/// Runs each program, and compares its output with its text file. Given that file's path, `command_for` returns the
/// command that runs the program in one language. Only the Rust version is optional.
fn check_outputs(command_for: impl Fn(&Path) -> Option<Command>) {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("programs");
    let files = folder_listing::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let outputs: Vec<PathBuf> =
        files.filter(|path| path.extension().is_some_and(|end| end == "txt")).collect();
    assert!(!outputs.is_empty(), "there are no programs");
    for path in outputs {
        let Some(mut command) = command_for(&path) else { continue };
        let printed = run(&mut command).success();
        assert_eq!(printed, fs::read_to_string(&path).unwrap(), "{command:?}");
    }
}

#[test]
fn programs_in_rust_print_what_the_pages_show() {
    // They are examples of this package, which `cargo test` builds unless it is told to run only some targets.
    let examples = profile_folder().join("examples");
    check_outputs(|path| {
        let name = path.with_extension(env::consts::EXE_EXTENSION);
        path.with_extension("rs")
            .exists()
            .then(|| command(examples.join(name.file_name().unwrap())))
    });
}

/// The interpreters that `cargo xtask ci --only runtimes` names in this variable, or else the usual one.
fn interpreters(variable: &str, usual: impl FnOnce() -> PathBuf) -> Vec<PathBuf> {
    env::var_os(variable).map_or_else(|| vec![usual()], |paths| env::split_paths(&paths).collect())
}

#[test]
#[ignore = "needs Python: `cargo xtask ci --only real` runs it"]
fn programs_in_python_print_what_the_pages_show() {
    let usual = || {
        require_program("python3");
        "python3".into()
    };
    for python in interpreters("ARCHIPEL_COURSE_PYTHONS", usual) {
        check_outputs(|path| {
            let mut command = command(&python);
            // Python must not write compiled files.
            command.arg("-B").arg(path.with_extension("py"));
            Some(command)
        });
    }
}

#[test]
#[ignore = "needs Node 24: `cargo xtask ci --only real` runs it"]
fn programs_in_typescript_print_what_the_pages_show() {
    for node in interpreters("ARCHIPEL_COURSE_NODES", || foreign("node/bin/node")) {
        check_outputs(|path| {
            let mut command = command(&node);
            // With compilers in other threads, Node 22.6 may hang when it exits (nodejs/node#54918).
            command.args(["--no-concurrent-recompilation", "--no-concurrent-sparkplug"]);
            // Node needs this option before version 22.18, and later ones ignore it.
            command.arg("--experimental-strip-types").arg(path.with_extension("ts"));
            Some(command)
        });
    }
}
