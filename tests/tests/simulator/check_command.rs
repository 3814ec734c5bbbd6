//! `archipel check`: verdicts, exit codes, its HTML page and its documentation.

use std::{fs, path::PathBuf};

use harness::Folder;

use crate::support::steady::run;

const DOCUMENTATION: &str = include_str!("../../../docs/test/histories.md");

struct CheckFolder {
    folder: Folder,
}

impl CheckFolder {
    fn new(name: &str) -> Self {
        Self { folder: Folder::new(name) }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Checks a history, and returns the exit code and output.
    fn check(&self, history: &str, options: &[&str]) -> (i32, String) {
        let path = self.path("history.jsonl");
        fs::write(&path, history).expect("there is room for temporary files");
        let args = [&["check", path.to_str().expect("the path is text")], options].concat();
        let output = run(&args);
        let text = if output.stdout.is_empty() { output.stderr } else { output.stdout };
        let code = output.code.expect("no signal ended it");
        (code, text)
    }
}

/// The lines of the code blocks in the documentation that begin with `start`.
fn block(start: &str) -> String {
    let begin = DOCUMENTATION.find(start).expect("the documentation has this example");
    let end = DOCUMENTATION[begin..].find("```").expect("a block ends");
    DOCUMENTATION[begin..begin + end].trim_end_matches("END\n").to_owned()
}

#[test]
fn the_documented_example_gets_the_documented_verdict() {
    let history_folder = CheckFolder::new("check-docs");
    let history = block("{\"process\":1,\"type\":\"invoke\"");
    let (code, printed) = history_folder.check(&history, &[]);
    let folder = format!("{}/", history_folder.folder.path().display());
    let expected = block("$ archipel check history.jsonl\n");
    let expected = expected.split_once('\n').expect("the command stands first").1;
    assert_eq!((code, printed.replace(&folder, "").as_str()), (1, expected));
    let page =
        fs::read_to_string(history_folder.path("history.html")).expect("the page was written");
    assert!(page.contains("process 2: read x found nothing (lines 3 and 4)"), "{page}");
}

#[test]
fn each_verdict_has_its_exit_code() {
    let history_folder = CheckFolder::new("check-codes");
    let stale = block("{\"process\":1,\"type\":\"invoke\"");
    let fresh = stale.replace("null", "5");
    assert_eq!(history_folder.check(&fresh, &[]).0, 0);
    let (code, printed) = history_folder.check(&stale, &["--model", "sequential"]);
    let first_line = printed.lines().next().unwrap();
    assert!(code == 0 && first_line.ends_with(" satisfies the model sequential."), "{printed}");
    assert_eq!(history_folder.check(&stale, &["--model", "eventual", "--json"]).0, 1);
    let (code, printed) = history_folder.check(&stale.replacen("invoke", "ask", 1), &[]);
    assert!(code == 2 && printed.contains("line 1: \"type\" must be"), "{printed}");
    let (code, printed) = history_folder.check(&stale, &["--memory-mib-max", "0"]);
    assert!(code == 4 && printed.contains("Raise the limit with --max-memory-mib"), "{printed}");
    assert_eq!(history_folder.check("", &[]).0, 2);
    assert_eq!(run(&["check", "/nowhere/at/all.jsonl"]).code, Some(2));
}

#[test]
fn a_history_in_which_nothing_has_succeeded_gets_a_warning() {
    let folder = CheckFolder::new("check-outcomes");
    let timeout = |process| {
        let invoke = format!("{{\"process\":{process},\"type\":\"invoke\",\"f\":\"read\"}}\n");
        format!("{invoke}{{\"process\":{process},\"type\":\"info\"}}\n")
    };
    let history: String = (0..192).map(timeout).collect();
    let (code, printed) = folder.check(&history, &[]);
    let expected = "Outcomes: 0 ok, 0 failed, 192 unknown.\nWarning: no operation has succeeded";
    assert!(code == 0 && printed.contains(expected), "{printed}");
    let json: serde_json::Value =
        serde_json::from_str(&folder.check(&history, &["--json"]).1).unwrap();
    assert!(json["outcomes"]["unknown"] == 192 && json["warning"].is_string(), "{json}");
}

#[test]
fn the_page_does_not_overwrite_other_files() {
    let history_folder = CheckFolder::new("check-page");
    let stale = block("{\"process\":1,\"type\":\"invoke\"");
    let page = || fs::read_to_string(history_folder.path("history.html")).unwrap_or_default();
    history_folder.check(&stale, &["--no-html"]);
    history_folder.check(&stale, &["--json"]);
    history_folder.check(&stale.replace("null", "5"), &[]);
    assert_eq!(page(), "");
    fs::write(history_folder.path("history.html"), "mine")
        .expect("there is room for temporary files");
    let (code, printed) = history_folder.check(&stale, &[]);
    assert!(code == 1 && printed.contains("Add --html OUT to write a page"), "{printed}");
    assert_eq!(page(), "mine");
    let path = history_folder.path("history.html");
    history_folder.check(&stale, &["--html", path.to_str().expect("the path is text")]);
    let first = page();
    assert!(first.contains("</html>"), "{first}");
    history_folder.check(&stale.replace("\"x\"", "\"y\""), &[]);
    assert!(page() != first, "a page of ours is replaced");
}
