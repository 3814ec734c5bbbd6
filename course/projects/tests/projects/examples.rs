//! The numbered folders of `examples/` are generated from the projects' solutions, which are their only source.
//! `UPDATE_GOLDENFILES=1` writes them again.

use std::{env, fs, path::Path};

use archipel_projects::{Check, Project, Server, StageVerdict};
use node_tester::language::{CodeLanguage, Language};

/// Each example's folder, with the project that it comes from.
const EXAMPLES: [(&str, &str); 4] = [
    ("01-queue", "queue-server"),
    ("02-store", "store-server"),
    ("03-chat", "chat-server"),
    ("04-consensus", "raft-database"),
];

const RAFT_HEADING: &str =
    "A linearizable key/value store, replicated with Raft. A § names a section of the Raft paper.";

/// What `04-consensus` changes in the solution of `raft-database`, as the file, the old text and the new text. That
/// solution must run any learner's Raft from the labs, whereas the example runs only its own.
const RAFT_EDITS: &[(&str, &str, &str)] = &[
    ("main.py", "HEARTBEAT_S = 0.05", "HEARTBEAT_S = 0.2"),
    ("main.py", "(0.15, 0.3)", "(0.6, 1.2)"),
    ("main.py", "Disk(node)", "Disk()"),
    ("main.py", "in the player", "at /status"),
    (
        "node.py",
        "# On a busy computer, a process can stand still for longer than the election timeout of the labs.\n\
         SLOWDOWN = 4\n",
        "",
    ),
    ("node.py", " * SLOWDOWN", ""),
    ("node.py", "(self, node: Node)", "(self)"),
    (
        "node.py",
        "    # Only a Raft with snapshots calls these two. It also works if the old records are kept.\n    \
         def mark(self) -> int:\n        return 0\n\n    \
         def drop_before(self, mark: int) -> None:\n        pass\n\n",
        "",
    ),
    ("main.ts", "HEARTBEAT_S = 0.05", "HEARTBEAT_S = 0.2"),
    ("main.ts", "{ min: 0.15, max: 0.3 }", "{ min: 0.6, max: 1.2 }"),
    ("main.ts", "<DiskRecord>(node)", "<DiskRecord>()"),
    ("main.ts", "in the player", "at /status"),
    (
        "node.ts",
        "// On a busy computer, a process can stand still for longer than the election timeout of the labs.\n\
         const SLOWDOWN = 4;\n",
        "",
    ),
    ("node.ts", " * SLOWDOWN", ""),
    ("node.ts", "(_node: Node)", "()"),
    (
        "node.ts",
        "  // Only a Raft with snapshots calls these two. It also works if the old records are kept.\n  \
         mark(): number {\n    return 0;\n  }\n\n  \
         dropBefore(_mark: number): void {}\n\n",
        "",
    ),
];

const HOW_TO_UPDATE: &str = "edit the project in course/projects, then run \
                             `UPDATE_GOLDENFILES=1 cargo test-crate archipel-projects examples`";

/// Gives the Compose project the name of the example. By default, Compose would name all examples after their folders
/// `python` and `typescript`, and they would share containers and volumes.
fn with_project_name(compose_file: &str, example: &str) -> String {
    let unnamed = match compose_file.split_once("\n\n") {
        Some((first_line, rest)) if first_line.starts_with("name: ") => rest,
        _ => compose_file,
    };
    format!("name: {example}\n\n{unnamed}")
}

/// Replaces the first line of the labs' Raft, which names a lab that the reader of an example has not seen.
fn with_own_heading(program: &str) -> String {
    let (heading, code) = program.split_once('\n').expect("a program has several lines");
    let (comment_sign, _) = heading.split_once(" Lab ").expect("a lab's program names its lab");
    format!("{comment_sign} {RAFT_HEADING}\n{code}")
}

fn without_scaffolding(name: &str, mut program: String) -> String {
    for (_, old, new) in RAFT_EDITS.iter().filter(|(file, ..)| *file == name) {
        assert_eq!(program.matches(old).count(), 1, "{name} must contain {old:?} once");
        program = program.replace(old, new);
    }
    if name.starts_with("main.") { with_own_heading(&program) } else { program }
}

/// The names and contents of an example's files, with the entry point first.
fn example_files(example: &str, project: &Project, code: CodeLanguage) -> Vec<(String, String)> {
    let adapt = |(name, mut text): (String, String)| {
        if name == "compose.yaml" {
            text = with_project_name(&text, example);
        } else if project.library_of.is_some() {
            text = without_scaffolding(&name, text);
        }
        (name, text)
    };
    project.solution_files(code, Language::English).into_iter().map(adapt).collect()
}

fn assert_generated(path: &Path, expected: &str) {
    if env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::create_dir_all(path.with_file_name("")).expect("the folder can be created");
        fs::write(path, expected).expect("the file can be written");
    }
    let is_current = fs::read_to_string(path).is_ok_and(|text| text == expected);
    assert!(is_current, "{} differs from its source: {HOW_TO_UPDATE}", path.display());
}

#[test]
fn the_examples_are_the_solutions_of_the_projects() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples");
    for (example, project) in EXAMPLES {
        let project = Project::named(project).expect("the build has found the project");
        for code in CodeLanguage::IN_BOOK {
            let folder = root.join(example).join(code.tag());
            for (name, text) in example_files(example, project, code) {
                assert_generated(&folder.join(name), &text);
            }
        }
    }
}

/// The tests of the project do not cover the edits, which concern the timers and the disk.
#[test]
#[ignore = "runs servers in real time, with Node: `cargo xtask ci --only projects` runs it"]
fn the_raft_example_keeps_its_pace_and_its_data_without_the_scaffolding() {
    let project = Project::named("raft-database").expect("the build has found the project");
    for code in CodeLanguage::IN_BOOK {
        let files = example_files("04-consensus", project, code);
        let server = &Server::from_files(&files, super::interpreter(code).as_deref()).unwrap();
        let language = Language::English;
        let check = Check { server, partner: None, language, gives_advice: false, logs: None };
        for name in ["timers", "election", "deletion"] {
            let index = project.stages.iter().position(|stage| stage.name == name).unwrap();
            let result = project.check(index, &check);
            assert_eq!(result.verdict, StageVerdict::Passed, "{code:?}: {}", result.story);
        }
    }
}
