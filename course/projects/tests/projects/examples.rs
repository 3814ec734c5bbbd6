//! The numbered folders of `examples/` are generated from the projects' solutions, which are their only source.
//! `UPDATE_GOLDENFILES=1` writes them again.

use std::{env, fs, path::Path};

use archipel_projects::Project;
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
            for (name, mut text) in project.solution_files(code, Language::English) {
                if name == "compose.yaml" {
                    text = with_project_name(&text, example);
                } else if project.library_of.is_some() && name.starts_with("main.") {
                    text = with_own_heading(&text);
                }
                assert_generated(&folder.join(name), &text);
            }
        }
    }
}
