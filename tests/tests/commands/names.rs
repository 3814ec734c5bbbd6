//! The names in help texts, environment variables and error messages.

use std::fs;

use harness::{Folder, Up, archipel, free_ports, wait_until};
use rustix::process::{Pid, Signal, kill_process};

use crate::support::steady::{run, status};

#[test]
fn the_help_lists_old_names_only_on_request() {
    for (command, old) in [
        (&["-h"][..], "\n  store "),
        (&["queue", "put", "--help"], "--max-retries"),
        (&["node", "--help"], "NODE_ID"),
        (&["up", "-h"], "market"),
        (&["dynamo", "-h"], "\n  change "),
        (&["fault", "-h"], "\n  start "),
    ] {
        let ordinary = harness::run(archipel().args(command).env_remove("ARCHIPEL_HELP")).success();
        assert!(!ordinary.contains(old), "{ordinary}");
        let all = harness::run(archipel().args(command).env("ARCHIPEL_HELP", "all")).success();
        assert!(all.contains(old), "{all}");
    }
}

#[test]
fn every_command_accepts_the_name_of_a_system_or_says_what_to_use() {
    // What a command prints if it does not support the system. All other combinations must succeed.
    const ADVICE: [(&str, &str); 6] = [
        ("openapi dht", "`archipel dht`"),
        ("bench queue --help", "`archipel bench kv`"),
        ("bench shop --help", "`archipel bench kv`"),
        ("bench bank --help", "`archipel bench kv`"),
        ("redis --help", "`redis-cli`"),
        ("bank --help", "`archipel shop`"),
    ];
    for system in ["kv", "redis", "queue", "chat", "dynamo", "dht", "shop", "bank"] {
        for template in [
            "up --system SYSTEM --help",
            "node --system=SYSTEM --help",
            "sim --system SYSTEM --seed 7 --no-faults --time-limit 100ms",
            "openapi SYSTEM",
            "docs SYSTEM",
            "bench SYSTEM --help",
            "SYSTEM --help",
        ] {
            let line = template.replace("SYSTEM", system);
            let result = run(&line.split(' ').collect::<Vec<_>>());
            let advice = ADVICE.iter().find(|(refused, _)| *refused == line);
            let is_as_expected = match advice {
                Some((_, advice)) => result.code == Some(2) && result.stderr.contains(advice),
                None => result.code == Some(0),
            };
            assert!(is_as_expected, "{line}: {result:?}");
        }
    }
    assert!(run(&["up", "--system", "dht", "--help"]).stdout.contains(" dht up [OPTIONS]"));
    // The value is validated before the help is printed, so the `--help` cases above really test the name.
    assert_eq!(run(&["up", "--system", "chess", "--help"]).code, Some(2));
}

#[test]
fn a_current_variable_wins_over_its_old_name() {
    let mut command = archipel();
    command.args(["node", "--print-config"]).env("PORT", "1002").env("ARCHIPEL_PORT", "1003");
    let printed =
        harness::run(command.env("NODE_ID", "old").env("ARCHIPEL_CLUSTER_TOKEN", "new")).success();
    for line in ["port = 1003", "name = \"old\"", "cluster-token = \"new\""] {
        assert!(printed.lines().any(|other| other == line), "{line} is not in {printed}");
    }
}

#[test]
fn a_name_with_a_trailing_space_is_refused_with_its_line() {
    let folder = Folder::new("space");
    let file = folder.join("node.toml");
    let dir = folder.join("data");
    fs::write(&file, "log = \"json\"\nname = \"node1 \"\n").unwrap();
    let output = run(&[
        "node",
        "--check",
        "--config",
        file.to_str().unwrap(),
        "--dir",
        dir.to_str().unwrap(),
    ]);
    assert_eq!(output.code, Some(2));
    assert!(output.stderr.contains("node.toml:2: The name \"node1 \""), "{}", output.stderr);
}

#[test]
fn a_compressed_backup_is_refused_with_a_hint_on_how_to_unpack_it() {
    let folder = Folder::new("compressed");
    let file = folder.join("monday.backup");
    let tar = [&[b'a'; 257][..], b"ustar"].concat();
    for (bytes, tool) in
        [(&b"\x1f\x8b\x08\0"[..], "`gunzip`"), (b"PK\x03\x04", "`unzip`"), (&tar, "`tar xf`")]
    {
        fs::write(&file, bytes).unwrap();
        let output = run(&["restore", file.to_str().unwrap(), "--check"]);
        assert!(output.code == Some(2) && output.stderr.contains(tool), "{}", output.stderr);
    }
}

#[test]
fn a_node_under_sigstop_is_shown_as_paused() {
    let folder = Folder::new("sigstop");
    let port = free_ports(1);
    let _up = Up::start_with(&[], folder.path(), port, 1, &[]);
    let process_id = status(port)["node"]["processId"].as_i64().unwrap();
    let process = Pid::from_raw(process_id.try_into().unwrap()).unwrap();
    for (signal, state) in [(Signal::STOP, "paused"), (Signal::CONT, "running")] {
        kill_process(process, signal).unwrap();
        wait_until(state, || {
            run(&["fault", "list", "--dir", folder.path().to_str().unwrap()]).stdout.contains(state)
        });
    }
}
