//! `check`, `up`, `play` and `doctor` without `lab`, in the folder of a lab or a project.

use std::{fs, path::Path};

use harness::{CommandResult, Folder, Process, archipel, free_ports, run};

/// A folder with a lab `echo`, a project `queue-server`, and a folder `other` that is neither.
fn learners_folder() -> Folder {
    let folder = Folder::new("twins");
    for name in ["echo", "queue-server", "other"] {
        fs::create_dir(folder.join(name)).unwrap();
        fs::write(folder.join(name).join("main.py"), "print()\n").unwrap();
        if name != "other" {
            fs::write(folder.join(name).join("lab.toml"), format!("lab = {name:?}\n")).unwrap();
        }
    }
    folder
}

fn run_in(folder: &Path, line: &str) -> CommandResult {
    run(archipel().args(line.split(' ')).current_dir(folder).env("LC_ALL", "C.UTF-8"))
}

#[test]
fn in_a_lab_folder_a_top_level_command_suggests_the_lab_subcommand_but_behaves_as_usual() {
    let folder = learners_folder();
    let doctor = format!("doctor --json --timeout 100ms --cluster 127.0.0.1:{}", free_ports(1));
    for (name, line, twin) in [
        ("echo", "check", "check"),
        ("echo", "check main.py", "check"),
        ("echo", "check --watch", "check"),
        ("echo", "up --nodes 2", "up"),
        ("echo", &doctor, "doctor"),
        ("echo", "play --mutant", "check --play"),
        ("queue-server", "check", "check"),
        ("queue-server", "play --mutant", "up"),
    ] {
        let inside = run_in(&folder.join(name), line);
        let outside = run_in(&folder.join("other"), line);
        let (note, rest) = inside.stderr.split_once('\n').unwrap_or_default();
        assert!(note.contains(&format!("`archipel lab {twin}`")), "{line}: {inside:?}");
        assert_eq!(
            (inside.code, inside.stdout.as_str(), rest),
            (outside.code, outside.stdout.as_str(), outside.stderr.as_str()),
            "{line}"
        );
    }
    assert!(run_in(folder.path(), "check echo").stderr.contains("`archipel lab check echo`"));
    assert_eq!(run_in(&folder.join("echo"), "lab check --help").stderr, "");
}

#[test]
fn up_still_starts_a_cluster_in_the_folder_of_a_lab() {
    let folder = learners_folder();
    let port = free_ports(1);
    let mut command = archipel();
    command.args(["up", "--nodes", "1", "--port", &port.to_string()]);
    let mut up = Process::watch(command.current_dir(folder.join("echo")));
    up.wait_for_line("`archipel lab up`");
    up.wait_for_line("All nodes are up");
    assert!(folder.join("echo/archipel-data").is_dir());
    up.stop();
}
