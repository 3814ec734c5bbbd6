//! Tests each project with its own programs, which are read from its folder when the test runs.
//!
//! `ARCHIPEL_STAGE` selects one stage. `ARCHIPEL_CASE` selects the programs whose names contain its value.
//! `ARCHIPEL_LANG` sets the language of the stories, which `--nocapture` shows.

mod causes;
#[cfg(unix)]
mod chat_reset;
mod examples;
mod producer;
mod stories;

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use archipel_projects::{Case, Expectation, Project};
use harness::Folder;
use node_tester::language::{CodeLanguage, Language};
use process_runner::Toolchain;

/// Reads a project from disk. The working directory may be this crate, as under Cargo, or the repository's root.
fn read(name: &str) -> Project {
    let from_root = Path::new("course/projects").join(name);
    let path = if from_root.exists() { &from_root } else { Path::new(name) };
    Project::read(path).unwrap_or_else(|error| panic!("{error}"))
}

fn interpreter(code: CodeLanguage) -> Option<PathBuf> {
    let named = |variable| env::var_os(variable).map(PathBuf::from);
    match Toolchain::of(code).command {
        "node" => named("ARCHIPEL_NODE").or_else(|| Some(harness::foreign("node/bin/node"))),
        _ => named("ARCHIPEL_PYTHON"),
    }
}

/// Writes a project's solution into `folder`, and returns the command that runs its file with this stem.
fn solution_command(name: &str, code: CodeLanguage, stem: &str, folder: &Folder) -> Command {
    let project = read(name);
    for (file, text) in project.solution_files(code, Language::English) {
        fs::write(folder.join(file), text).expect("the file can be written");
    }
    project.provide_packages(code, folder).unwrap_or_else(|error| panic!("{error}"));

    let program = interpreter(code).unwrap_or_else(|| Toolchain::of(code).command.into());
    let mut command = harness::command(program);
    command.arg(format!("{stem}.{}", code.extension())).current_dir(folder.path());
    command
}

/// Verifies the cases whose names begin with `kind`.
fn verify(name: &str, kind: &str) {
    let project = read(name);
    let language = Language::from_tag(&env::var("ARCHIPEL_LANG").unwrap_or_default());
    let only = env::var("ARCHIPEL_STAGE").ok().map(|name| {
        project
            .stages
            .iter()
            .position(|stage| stage.name == name)
            .expect("ARCHIPEL_STAGE names a stage")
    });

    let mut cases = project.cases().unwrap_or_else(|error| panic!("{error}"));
    // The Go programs are tested in `tests/tests/course/go.rs`, which puts the compiler on the path.
    cases.retain(|case| !Toolchain::of(case.code).is_compiled);
    cases.retain(|case| case.name.contains(&env::var("ARCHIPEL_CASE").unwrap_or_default()));
    assert!(!cases.is_empty(), "ARCHIPEL_CASE matches no case");
    let is_at_stage = |case: &Case| match case.expectation {
        Expectation::Fails { stage, .. } => only.is_none_or(|only| only == stage),
        Expectation::Passes => true,
    };

    let mut errors = Vec::new();
    for mut case in
        cases.into_iter().filter(|case| case.name.starts_with(kind) && is_at_stage(case))
    {
        case.interpreter = interpreter(case.code);
        println!("\n== {name}, {}", case.name);
        match project.verify(&case, only, language) {
            Ok(results) => {
                for result in results {
                    println!(
                        "{} ({} ms): {:?} {}",
                        result.stage, result.time_ms, result.verdict, result.story
                    );
                }
            }
            Err(error) => errors.push(error),
        }
    }
    assert!(errors.is_empty(), "{}", errors.join("\n\n"));
}

fn assert_complete(name: &str) {
    let project = read(name);
    project.cases().unwrap_or_else(|error| panic!("{error}"));
    assert!(
        ["en.md", "fr.md"].iter().all(|page| project.file(page).is_some()),
        "a page is missing"
    );
    assert!(project.stages.iter().all(|stage| !stage.hints.is_empty()), "a stage has no hint");

    let built_in = Project::named(name).expect("the build has found the project");
    for code in CodeLanguage::ALL {
        let files = built_in.solution_files(code, Language::French);
        for needed in ["Dockerfile", "compose.yaml"] {
            assert!(files.iter().any(|(name, _)| name == needed), "{code:?} has no {needed}");
        }
    }
}

fn assert_translated(name: &str) {
    let project = read(name);
    let mut missing = Vec::new();
    for code in CodeLanguage::ALL {
        let [english, french] = Language::ALL.map(|language| project.starter_files(code, language));
        assert_ne!(english, french);
        for (file, text) in
            english.into_iter().chain(project.solution_files(code, Language::English))
        {
            let is_of_lab = project.library_of.is_some() && file.starts_with("main.");
            if file.ends_with(code.extension()) && !is_of_lab {
                let comments = project.comments.untranslated(&text, code);
                missing.extend(comments.iter().map(|comment| format!("{file}: {comment}")));
            }
        }
    }
    assert!(missing.is_empty(), "comments.toml lacks:\n{}", missing.join("\n"));
}

macro_rules! project_tests {
    ($module:ident, $name:literal) => {
        mod $module {
            #[test]
            fn folder_is_complete_and_has_a_mistake_for_each_stage() {
                super::assert_complete($name);
            }

            #[test]
            fn comments_are_translated() {
                super::assert_translated($name);
            }

            project_tests!($name, python_solution_passes, "solution.py");
            project_tests!($name, typescript_solution_passes, "solution.ts");
            project_tests!($name, starters_fail_the_first_stage, "starter");
            project_tests!($name, mistakes_fail_at_their_stages, "mistake");
            project_tests!($name, alternatives_pass, "alternative");
        }
    };
    ($name:literal, $test:ident, $kind:literal) => {
        #[test]
        #[ignore = "runs servers in real time, with Node and packages: `cargo xtask ci --only projects` runs it"]
        fn $test() {
            super::verify($name, $kind);
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/project_tests.rs"));
