//! Each fault has one name in all commands, as the table in `docs/faults.md` says.

use std::fs;

use harness::{CommandResult, Folder, Process, Up, archipel, free_ports, run};
use serde_json::Value;

use self::Expected::{Accepted, Nearest, OldName};
use crate::course::lab_test::echo_program;

/// What a command does with the name of a fault.
#[derive(Clone, Copy, Debug)]
enum Expected {
    Accepted,
    /// The command refuses the name, and suggests this name instead.
    Nearest(&'static str),
    /// The command accepts the name as the old name of `power-cut`, and says so.
    OldName,
}

/// The places in which a fault is named.
#[derive(Clone, Copy, Debug)]
enum Place {
    Fault,
    ChaosFile,
    Nemesis,
    Without,
    SimActions,
    LabActions,
}

const PLACES: [Place; 6] = [
    Place::Fault,
    Place::ChaosFile,
    Place::Nemesis,
    Place::Without,
    Place::SimActions,
    Place::LabActions,
];

/// Each fault with its target in `--actions`, and with a column for each of [`PLACES`]. The order suits a real
/// cluster: a node is restarted after it was killed.
#[rustfmt::skip]
const TABLE: [(&str, &str, [Expected; 6]); 10] = [
    ("kill", "1", [Accepted, Accepted, OldName, Nearest("power-cut-node"), OldName, OldName]),
    ("power-cut", "1", [Nearest("kill"), Accepted, Accepted, Accepted, Accepted, Accepted]),
    ("restart", "1", [Accepted, Nearest("kill"), Nearest("power-cut"), Nearest("power-cut-node"), Accepted, Accepted]),
    ("pause", "2", [Accepted; 6]),
    ("resume", "2", [Accepted, Nearest("pause"), Nearest("pause"), Nearest("pause"), Accepted, Accepted]),
    ("partition", "1-2", [Accepted; 6]),
    ("isolate", "1", [Accepted, Nearest("partition"), Nearest("partition"), Accepted, Accepted, Accepted]),
    ("cut", "1-2", [Accepted, Nearest("partition"), Nearest("partition"), Nearest("one-way"), Accepted, Accepted]),
    ("one-way", "1to2", [Accepted, Nearest("partition"), Accepted, Accepted, Accepted, Accepted]),
    ("heal", "1", [Accepted, Nearest("partition"), Nearest("partition"), Nearest("partition"), Accepted, Accepted]),
];

const SIM: &str = "sim --seed 7 --no-faults --nodes 3 --time-limit 1s --json";
const LAB_TEST: &str =
    "lab test -w echo --bin echo.py --node-count 3 --time-limit 1 --seed 1 --no-shrink --json";

/// A folder with a program for the workload `echo`.
fn folder_with_program() -> Folder {
    let folder = Folder::new("fault-names");
    fs::write(folder.join("echo.py"), echo_program()).unwrap();
    folder
}

fn run_in(folder: &Folder, line: &str) -> CommandResult {
    run(archipel().args(line.split_whitespace()).current_dir(folder.path()))
}

/// Names a fault in one place. Returns whether the name was accepted, and standard error.
fn name_fault(folder: &Folder, place: Place, name: &str, target: &str) -> (bool, String) {
    let line = match place {
        Place::Fault => {
            let nodes = target.replace("to", "-").replace('-', " node");
            format!("fault {name} node{nodes} --dir cluster")
        }
        Place::ChaosFile => {
            // The [client] table is read after `faults`, so an error about that table shows that the name was accepted.
            fs::write(folder.join("cluster.toml"), format!("faults = [{name:?}]\n")).unwrap();
            let stderr = run_in(folder, "chaos").stderr;
            return (stderr.contains("Add a table [client]"), stderr);
        }
        Place::Nemesis => format!("{LAB_TEST} --nemesis {name}"),
        Place::Without => format!("{SIM} --without {name}"),
        Place::SimActions => format!("{SIM} --actions 500:{name}:{target}"),
        Place::LabActions => {
            let target = target.replace('1', "n1").replace('2', "n2");
            format!("{LAB_TEST} --actions 500:{name}:{target}")
        }
    };
    let result = run_in(folder, &line);
    // Exit code 1 is a run in which the fault has left a request without a reply.
    assert!(matches!(result.code, Some(0..=2)), "{line}: {result:?}");
    (result.code != Some(2), result.stderr)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn every_command_accepts_a_fault_name_or_suggests_the_nearest_one() {
    let folder = folder_with_program();
    let _up = Up::start_with(&["--forward-links"], &folder.join("cluster"), free_ports(3), 3, &[]);
    for (name, target, row) in TABLE {
        for (place, expected) in PLACES.into_iter().zip(row) {
            let (is_accepted, stderr) = name_fault(&folder, place, name, target);
            let has_note = stderr.contains("`kill` is the old name of `power-cut`");
            let suggestion = stderr
                .split_once("The nearest")
                .and_then(|(_, advice)| advice.split(['`', '"']).nth(1));
            let is_as_expected = match expected {
                Accepted => is_accepted && !has_note,
                OldName => is_accepted && has_note,
                Nearest(nearest) => !is_accepted && suggestion == Some(nearest),
            };
            assert!(is_as_expected, "{name} in {place:?} must be {expected:?}: {stderr}");
        }
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn an_old_name_gives_the_same_run_as_the_current_one() {
    let folder = folder_with_program();
    let busy_sim = "sim --seed 8 --nodes 3 --time-limit 1s --fault-interval 50ms --json";
    let busy_lab = format!("{LAB_TEST} --nemesis-interval 100ms");
    for (command, old, current) in [
        (SIM, "--actions 500:kill:1,700:start:1", "--actions 500:power-cut:1,700:restart:1"),
        (SIM, "--actions 500:cut:1-3,500:cut:2-3", "--actions 500:partition:1+2-3"),
        (busy_sim, "--weights crash=99,split=99", "--weights power-cut-node=99,partition=99"),
        (
            &busy_lab,
            "--actions 500:kill:n1,700:start:n1",
            "--actions 500:power-cut:n1,700:restart:n1",
        ),
        (&busy_lab, "--nemesis kill", "--nemesis power-cut"),
    ] {
        let hash = |options: &str| {
            let stdout = run_in(&folder, &format!("{command} {options}")).stdout;
            serde_json::from_str::<Value>(&stdout).unwrap()["hash"].clone()
        };
        let hash_with_fault = hash(current);
        assert_eq!(hash(old), hash_with_fault, "{old}");
        assert_ne!(hash(""), hash_with_fault, "{current} has no effect");
    }
}

#[test]
fn verify_says_what_kill_means_in_a_manifest() {
    let folder = Folder::new("manifest");
    fs::write(folder.join("en.md"), "# Mine\n").unwrap();
    for setting in ["nemesis = ['loss', 'kill']", "actions = ['1:partition:n0+n1-n2', '5:kill:n0']"]
    {
        let manifest = format!(
            "title = 'Mine'\nvariant-of = 'echo'\n[[runs]]\nworkload = 'echo'\n{setting}\n"
        );
        fs::write(folder.join("manifest.toml"), manifest).unwrap();
        let mut command = archipel();
        command.args(["lab", "verify", "--lang", "en"]).current_dir(folder.path());
        Process::watch(&mut command).wait_for_line("`kill` is the old name of `power-cut`");
    }
    for lab in labs::labs() {
        assert!(!lab.mentions_kill(), "{}", lab.name);
    }
}

#[test]
fn the_players_url_uses_the_current_fault_names() {
    let folder = folder_with_program();
    for line in [
        "play --actions 500:kill:1",
        "lab play -w echo --bin echo.py --time-limit 1 --actions 500:kill:n1",
    ] {
        let mut command = archipel();
        command.args(line.split(' ')).args(["--port", "0", "--no-open"]).current_dir(folder.path());
        let address = Process::watch(&mut command).wait_for_line("http://");
        assert!(address.contains("actions=500:power-cut:"), "{address}");
    }
}
