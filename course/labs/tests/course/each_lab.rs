//! The tests that every lab has. The build script declares them for each folder.

use archipel_labs::{CodeLanguage, Plan, Version};
use harness::sweep;
use node_tester::language::Language;

use crate::judge::{self, assert_fails, assert_passes_a_sample};

macro_rules! lab_tests {
    ($module:ident, $name:literal) => {
        mod $module {
            use archipel_labs::CodeLanguage;

            #[test]
            #[ignore = "takes long: `cargo xtask ci --only real` or `--only labs` runs it"]
            fn only_the_solution_passes_in_python() {
                super::assert_only_the_solution_passes($name, CodeLanguage::Python);
            }

            #[test]
            #[ignore = "needs Node: `cargo xtask ci --only real` or `--only labs` runs it"]
            fn only_the_solution_passes_in_typescript() {
                super::assert_only_the_solution_passes($name, CodeLanguage::TypeScript);
            }

            #[test]
            #[ignore = "takes long: `cargo xtask ci --only real` runs it"]
            fn mistakes_are_explained_and_alternatives_pass() {
                super::assert_mistakes_are_explained_and_alternatives_pass($name);
            }

            #[test]
            #[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
            fn complete_alternative_programs_pass() {
                crate::correct::assert_other_programs_pass($name);
            }

            #[test]
            #[ignore = "needs Node and the git history: `cargo xtask ci --only real` runs it"]
            fn released_solutions_and_libraries_pass() {
                crate::correct::assert_released_solutions_pass($name);
            }

            #[test]
            #[ignore = "takes long: `cargo xtask ci --only lab-mutants` runs it"]
            fn each_mutant_is_rejected_or_listed() {
                crate::mutants::assert_each_is_rejected_or_listed($name);
            }
        }
    };
}

include!(concat!(env!("OUT_DIR"), "/lab_tests.rs"));

fn assert_only_the_solution_passes(name: &str, code_language: CodeLanguage) {
    let lab = judge::lab(name);
    let text = |version| lab.program(code_language, version, Language::English).unwrap();
    // These tests run at the quick CI level. The CI step `course` runs the whole check on the solutions.
    let solution = text(Version::Solution);
    if code_language != CodeLanguage::Python {
        assert_passes_a_sample(lab, code_language, &solution, "the solution");
    } else if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        return crate::cost::record(lab);
    } else {
        crate::cost::assert_is_recorded(&judge::assert_python_solution_passes(lab));
    }
    if let Some(expected) = &lab.starter_failure {
        let failure = assert_fails(lab, code_language, &text(Version::Starter), "the starter");
        let found = (failure.place.scene(), failure.rule);
        assert_eq!(found, (Some(&*expected.scene), &*expected.rule), "{}", failure.story);
    }
    if judge::has_other_short_solution(lab, code_language) {
        assert_passes_a_sample(
            lab,
            code_language,
            &text(Version::ShortSolution),
            "the short solution",
        );
    }
    if lab.has_short_starter() {
        let failure =
            assert_fails(lab, code_language, &text(Version::ShortStarter), "the short starter");
        assert_ne!(failure.rule, "exit", "{}", failure.story);
    }
    let refuses_everything = match code_language {
        CodeLanguage::Python => "from node import Node\nNode().run()\n",
        CodeLanguage::TypeScript => "import { Node } from \"./node.ts\";\nnew Node().run();\n",
        CodeLanguage::Go => "package main\n\nfunc main() { NewNode().Run() }\n",
    };
    let grade =
        judge::grade_text(Plan::whole(lab, Language::English), code_language, refuses_everything);
    assert!(
        grade.first_failure().is_some_and(|failure| failure.rule != "exit"),
        "{name}: refusing everything passes"
    );
}

fn assert_mistakes_are_explained_and_alternatives_pass(name: &str) {
    let lab = judge::lab(name);
    let mut catching = Vec::new();
    let mut unexplained = Vec::new();
    let has_all_scenes = judge::plan_of_chosen_scenes(lab).is_none();
    let mistakes = if has_all_scenes { judge::mistakes(name) } else { Vec::new() };
    for mistake in sweep::sample(name, mistakes) {
        let what = &mistake.patch.name;
        let failure = assert_fails(lab, CodeLanguage::Python, &mistake.patch.program, what);
        if !mistake.is_explained_verbatim_by(&failure) {
            unexplained.push(format!("{what}: `{}`:\n{}", failure.rule, failure.story));
        }
        catching.extend(failure.place.scene());
    }
    if has_all_scenes && sweep::is_exhaustive() {
        crate::raft::assert_each_scene_is_the_first_to_catch_a_mistake(name, &catching);
    }
    let alternatives = lab.alternatives(&judge::folder(name)).unwrap();
    for alternative in
        sweep::sample(name, alternatives.into_iter().chain(crate::raft::alternatives(name)))
    {
        judge::assert_alternative_passes(
            lab,
            CodeLanguage::Python,
            &alternative.program,
            &[],
            &alternative.name,
        );
    }
    assert!(
        unexplained.is_empty(),
        "these get another rule or story:\n{}",
        unexplained.join("\n\n")
    );
}
