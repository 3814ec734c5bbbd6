//! `archipel lab scenes`: output and exit codes. The scenes themselves are tested in `black-box/process-runner`.

use std::{fs, path::Path};

use harness::Folder;
use serde_json::Value;

use crate::support::steady::run;

/// The exit code, and standard output and error.
fn scenes(args: &[&str]) -> (i32, String) {
    let output = run(&[&["lab", "scenes", "raft"], args].concat());
    (output.code.expect("no signal ended it"), output.stdout + &output.stderr)
}

/// Writes our Raft with one change into the folder, and returns its path.
fn raft(folder: &Folder, old: &str, new: &str) -> String {
    let labs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../course/labs");
    let text = fs::read_to_string(labs.join("raft-vote/solution.py")).unwrap();
    assert!(text.contains(old));
    fs::copy(labs.join("../library/node.py"), folder.join("node.py")).unwrap();
    fs::write(folder.join("raft.py"), text.replace(old, new)).unwrap();
    folder.join("raft.py").to_str().unwrap().to_owned()
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn a_failed_scene_gets_a_story_and_a_command_that_reproduces_it() {
    let folder = Folder::new("scenes");
    let early = r#"node.log("\x1b[2J"); node.send(candidate, "#;
    let file = raft(&folder, "self.send_after_flush(candidate, ", early);
    assert_eq!(scenes(&["--bin", &file, "--scene", "two-candidates"]).0, 0);

    let (code, text) = scenes(&["--bin", &file, "--scene", "gap,crash-after-vote", "--seed", "7"]);
    assert!(code == 1 && text.contains("1 of 2 scenes passed."), "{text}");
    assert!(text.contains("some of your records were not flushed"), "{text}");

    let command = text.lines().last().unwrap().strip_prefix("  archipel lab scenes raft ").unwrap();
    let words: Vec<&str> = command.split(' ').collect();
    let (code, text) = scenes(&words);
    assert!(code == 1 && text.contains("from n2") && text.contains("--seed 7"), "{text}");
    assert!(text.contains(r"\u{1b}[2J") && !text.contains('\u{1b}'), "{text}");

    let json: Value = serde_json::from_str(&scenes(&[&words[..], &["--json"]].concat()).1).unwrap();
    assert_eq!(json["valid"], false);
    assert_eq!(json["scenes"][0]["failure"]["rule"], "durable-vote");
}

#[test]
fn a_program_that_does_not_start_fails_one_scene_in_virtual_and_in_real_time() {
    let folder = Folder::new("scenes-exit");
    let file = raft(&folder, "node.run()", "raise SystemExit('no luck')");
    for time in [&[][..], &["--real-time"]] {
        let (code, text) = scenes(&[&["--bin", &file, "--scene", "disk"], time].concat());
        assert!(code == 1 && text.matches("FAILED").count() == 1, "{text}");
        assert!(text.contains("has exited") && text.contains("no luck"), "{text}");
    }
}

#[test]
fn scenes_are_listed_without_a_program_and_a_wrong_name_is_refused() {
    let (code, text) = scenes(&["--list", "--scene", "leaders"]);
    assert!(code == 0 && text.contains("figure-8") && !text.contains("late-vote"), "{text}");
    let (code, text) = scenes(&["--list", "--scene", "figure-9"]);
    assert!(code == 2 && text.contains("No scene is called `figure-9`"), "{text}");
    assert_eq!(scenes(&[]).0, 2);
}
