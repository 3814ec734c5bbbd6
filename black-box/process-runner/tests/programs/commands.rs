//! The lab finds a command's file and interpreter, and chooses between virtual and real time.

use std::{ffi::OsString, fs, io::read_to_string, os::unix::fs::PermissionsExt, path::Path};

use archipel_process_runner::{Process, Program, TimeWish, choose_time};
use harness::Folder;

fn program(words: &[&str]) -> Result<Program, String> {
    Program::new(words.iter().map(OsString::from).collect()).map_err(String::from)
}

fn write(folder: &Path, name: &str, text: &str, mode: u32) -> String {
    let path = folder.join(name);
    fs::write(&path, text).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
    path.to_str().unwrap().to_owned()
}

fn output_of(program: &Program) -> String {
    let (_process, pipes) = Process::start(program).unwrap();
    read_to_string(pipes.stdout).unwrap()
}

fn notice(program: Program) -> Option<String> {
    let time = choose_time(&[program], TimeWish::Automatic);
    assert_eq!(time.is_virtual, time.notice.is_none());
    time.notice
}

#[test]
fn python_is_recognized_by_the_extension_or_the_first_line() {
    let folder = Folder::new("commands");
    for (name, head) in [
        ("plain.py", ""),
        ("env", "#!/usr/bin/env python3\r\n"),
        ("options", "#!/usr/bin/env -S python3 -u -W ignore\n"),
        ("elsewhere", "#!/opt/no/such/python3.9\n"),
    ] {
        let program =
            program(&[&write(&folder, name, &format!("{head}print(6 * 7)\n"), 0o644)]).unwrap();
        assert_eq!(output_of(&program), "42\n", "{name}");
        assert_eq!(notice(program), None, "{name}");
    }
}

#[test]
fn relative_paths_work_in_the_empty_folder_of_a_node() {
    let code =
        "import sys; print(open(sys.argv[1]).read(9), open(sys.argv[2][7:]).read(9), sys.argv[3])";
    let program =
        program(&["python3", "-c", code, "Cargo.toml", "--file=./Cargo.toml", "src"]).unwrap();
    assert_eq!(output_of(&program), "[package] [package] src\n");
}

#[test]
fn other_programs_and_unknown_versions_run_in_real_time_with_a_notice() {
    let folder = Folder::new("commands");
    let script = write(&folder, "script.py", "", 0o644);
    let future =
        write(&folder, "python3.99", "#!/bin/sh\necho 3.99; echo \"$0\"; echo ready\n", 0o755);
    for (command, reason) in [
        (&["cat"][..], "it is not started by Python or Node"),
        (&["python3", "-I", &script], "is started with -E, -I or -S"),
        (&["python3", "-S", &script], "is started with -E, -I or -S"),
        (&[&future, &script], "it uses Python 3.99"),
    ] {
        let program = program(command).unwrap();
        assert_eq!(choose_time(std::slice::from_ref(&program), TimeWish::RealTime).notice, None);
        assert!(notice(program).is_some_and(|notice| notice.contains(reason)), "{command:?}");
    }
}

#[test]
fn a_command_that_cannot_run_is_refused_with_the_reason() {
    let folder = Folder::new("commands");
    let source = write(&folder, "main.rs", "fn main() {}\n", 0o644);
    let exotic = write(&folder, "exotic", "#!/usr/bin/env no-such-language\n", 0o755);
    for (command, reason) in [
        (&[][..], "is empty"),
        (&["./missing.py"], "The program ./missing.py does not exist."),
        (&["python3", "missing.py"], "The file missing.py does not exist."),
        (&["src"], "src is a folder."),
        (&[&source], "main.rs is not executable."),
        (&[&exotic], "needs the interpreter no-such-language, which is not installed."),
    ] {
        let error = program(command).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}
