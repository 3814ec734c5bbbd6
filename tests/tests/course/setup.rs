//! What a learner sets up: `archipel lab doctor`, and the files for containers.

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use harness::{CommandResult, Folder, archipel, command, program, run};
use serde_json::Value;

/// Runs the doctor with only the programs in this folder.
fn doctor(programs: &Path, options: &[&str]) -> CommandResult {
    let mut doctor = command(format!("PATH={}", programs.display()));
    run(doctor.arg(program()).args(["lab", "doctor"]).args(options).env("LC_ALL", "C.UTF-8"))
}

/// Creates a script. A separate process writes it, because a file cannot be executed while a fork of the test process
/// has it open.
pub(super) fn write_script(path: &Path, text: &str) {
    let mut shell = command("sh");
    shell.args(["-c", "printf '#!/bin/sh\\n%s\\n' \"$2\" > \"$1\" && chmod +x \"$1\"", "sh"]);
    run(shell.arg(path).arg(text)).success();
}

#[test]
fn the_doctor_names_what_is_missing_and_fails_only_if_no_language_is_installed() {
    let folder = Folder::new("lab-doctor");
    let nothing = doctor(&folder, &[]);
    assert_eq!(nothing.code, Some(1), "{nothing:?}");
    for name in ["Python", "TypeScript", "Docker", "curl"] {
        assert!(nothing.stdout.contains(&format!("missing  {name} ")), "{nothing:?}");
    }
    assert!(doctor(&folder, &["--lang", "fr"]).stdout.contains("Pour l'installer"));

    let python = run(command("python3").args(["-c", "import sys; print(sys.executable)"]));
    symlink(python.success().trim(), folder.join("python3")).unwrap();
    assert!(doctor(&folder, &[]).success().ends_with("archipel lab new echo --python\n"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "other systems have Docker Desktop")]
fn the_doctor_distinguishes_a_stopped_docker_engine_from_denied_access() {
    let folder = Folder::new("lab-doctor");
    for (error, advice) in [("Cannot connect", "systemctl"), ("permission denied", "usermod")] {
        let docker =
            format!("[ $1 = --version ] && echo Docker 28 && exit; echo {error} >&2; exit 1");
        write_script(&folder.join("docker"), &docker);
        let report: Value = serde_json::from_str(&doctor(&folder, &["--json"]).stdout).unwrap();
        let [docker, engine, compose] = [0, 1, 2].map(|index| &report["compose"][index]);
        assert_eq!(docker["found"], "Docker 28");
        assert!(engine["advice"].as_str().unwrap().contains(advice), "{report}");
        assert_eq!((&compose["name"], &compose["ok"]), (&"Compose".into(), &false.into()));
    }
}

/// Installs the program as a package does, and returns the link to it.
fn package(folder: &Folder) -> PathBuf {
    fs::create_dir(folder.join("package")).unwrap();
    run(command("cp").arg(program()).arg(folder.join("package/archipel"))).success();
    fs::write(folder.join("package/archipel-linux"), "for Linux").unwrap();
    symlink("package/archipel", folder.join("archipel")).unwrap();
    folder.join("archipel")
}

#[test]
fn compose_copies_the_linux_binary_shipped_in_the_release_package() {
    let folder = Folder::new("lab-package");
    let program = package(&folder);
    fs::write(folder.join("main.py"), "").unwrap();
    for (line, copy) in [("lab compose main.py", "."), ("learn --compose my/linux", "my/linux")] {
        let mut installed = command(&program);
        run(installed.args(line.split(' ')).current_dir(folder.path())).success();
        let copy = folder.join(copy).join(".archipel/archipel");
        assert_eq!(fs::read_to_string(copy).unwrap(), "for Linux");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the program for Linux")]
fn the_courses_container_needs_no_sources_and_replaces_no_file() {
    let folder = Folder::new("course-container");
    let write = || run(archipel().args(["learn", "--compose"]).arg(folder.path()));
    write().success();
    let dockerfile = fs::read_to_string(folder.join("Dockerfile")).unwrap();
    assert!(dockerfile.contains("\nCOPY .archipel/archipel /usr/local/bin/archipel\n"));
    assert!(dockerfile.starts_with("FROM node:") && !dockerfile.contains("cargo"), "{dockerfile}");
    let compose = fs::read_to_string(folder.join("compose.yaml")).unwrap();
    for ports in compose.lines().filter(|line| line.contains("ports: [")) {
        assert_eq!(ports.matches("\"127.0.0.1:").count(), ports.split(',').count(), "{ports}");
    }
    write().expect(2, "already contains Dockerfile, compose.yaml");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn the_commands_work_in_one_folder_in_any_order() {
    let lines = [
        ("lab debug --scene hello --editor", 0),
        ("lab compose", 0),
        ("lab check --scene hello", 1),
        ("lab hint", 0),
    ];
    let folder = Folder::new("lab-orders");
    let program = package(&folder);
    for (name, order) in [("forwards", [0, 1, 2, 3]), ("backwards", [3, 2, 1, 0])] {
        let run_in = |place: &str, line: &str| {
            let mut command = command(&program);
            command.env("XDG_STATE_HOME", folder.join("state")).current_dir(folder.join(place));
            run(command.args(line.split(' ')))
        };
        run_in(".", &format!("lab new echo --python --dir {name}")).success();
        for (line, code) in order.map(|index| lines[index]) {
            let result = run_in(name, line);
            assert_eq!(result.code, Some(code), "{line}: {result:?}");
        }
        for file in ["Dockerfile", "compose.yaml"] {
            fs::remove_file(folder.join(name).join(file)).unwrap();
        }
        run_in(name, "lab compose main.py").success();
        for file in ["archipel", "recording.json"] {
            assert!(folder.join(name).join(".archipel").join(file).is_file());
        }
    }
}

#[test]
fn lab_new_leaves_no_files_if_it_cannot_write_all_of_them() {
    let folder = Folder::new("lab-full");
    // With this limit, the small files can be written, and the library cannot.
    let mut limited = command("sh");
    limited
        .args(["-c", "trap '' XFSZ; ulimit -f 8; exec \"$0\" lab new echo --python"])
        .arg(program());
    run(limited.current_dir(folder.path()).env("LC_ALL", "C.UTF-8")).expect(2, "cannot be written");
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}
