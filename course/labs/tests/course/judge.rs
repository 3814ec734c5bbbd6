//! Judges programs by the scenes and runs of `archipel lab check`. A correct program gets one seed for each kind of
//! run; `cargo xtask ci --only course` checks the solutions with all seeds.

use std::{env, fs, path::PathBuf};

use archipel_labs::{CodeLanguage, Lab, Version};
use harness::Folder;
use runner::{Lockstep, Program};
use tester::{language::Language, run::Run};

/// Declares the tests of a lab: `lab_tests!(module, "name", MISTAKES, VARIANTS)`.
macro_rules! lab_tests {
    ($module:ident, $name:literal, $mistakes:expr, $variants:expr) => {
        mod $module {
            #[allow(unused_imports, reason = "a lab may have no patches")]
            use super::*;

            #[test]
            #[ignore = "takes long: `cargo xtask ci --only real` runs it"]
            fn only_the_solution_passes_in_python() {
                $crate::judge::assert_only_the_solution_passes(
                    $name,
                    archipel_labs::CodeLanguage::Python,
                );
            }

            #[test]
            #[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
            fn only_the_solution_passes_in_typescript() {
                $crate::judge::assert_only_the_solution_passes(
                    $name,
                    archipel_labs::CodeLanguage::TypeScript,
                );
            }

            #[test]
            #[ignore = "takes long: `cargo xtask ci --only real` runs it"]
            fn mistakes_are_explained_and_other_shapes_pass() {
                $crate::judge::assert_mistakes_are_explained($name, $mistakes);
                $crate::judge::assert_variants_pass($name, $variants);
            }
        }
    };
}

/// Pairs of a text that the lab's solution in Python contains once, without its marks, and the replacement.
pub(crate) type Patch = &'static [(&'static str, &'static str)];

/// A tempting wrong solution.
pub(crate) struct Mistake {
    pub name: &'static str,
    pub patch: Patch,
    /// The rule of its first failure.
    pub rule: &'static str,
    /// A part of the English story that fits this mistake.
    pub told: &'static str,
}

/// A correct solution of another shape.
pub(crate) struct Variant {
    pub name: &'static str,
    pub patch: Patch,
}

#[derive(Debug)]
struct Failure {
    /// `None` in a random run.
    scene: Option<&'static str>,
    /// `None` in a scene.
    seed: Option<u64>,
    rule: &'static str,
    story: String,
}

pub(crate) fn node() -> PathBuf {
    env::var_os("ARCHIPEL_NODE").map_or_else(|| harness::foreign("node/bin/node"), PathBuf::from)
}

pub(crate) fn program(
    folder: &Folder,
    name: &str,
    code_language: CodeLanguage,
    text: &str,
) -> Program {
    for (name, text) in code_language.companions() {
        fs::write(folder.join(name), text).unwrap();
    }
    let file = folder.join(format!("{name}.{}", code_language.extension()));
    fs::write(&file, text).unwrap();
    let interpreter = match code_language {
        CodeLanguage::Python => PathBuf::from("python3"),
        CodeLanguage::TypeScript => node(),
    };
    Program::new(vec![interpreter.into(), file.into()]).unwrap()
}

/// The first failure of a program in the scenes of a lab, and then in its first seeds. With `again`, only the scene
/// or the seed of that failure runs.
fn judge(
    lab: &Lab,
    code_language: CodeLanguage,
    text: &str,
    seeds: u64,
    language: Language,
    again: Option<&Failure>,
) -> Option<Failure> {
    let folder = Folder::new("course");
    let mut own = program(&folder, "main", code_language, text);
    own.explains_in = language;
    let mut node = Lockstep::new(vec![own.clone()]).unwrap();
    let is_wanted =
        |scene, seed| again.is_none_or(|again| (again.scene, again.seed) == (scene, seed));
    for scene in lab.all_scenes().into_iter().filter(|scene| is_wanted(Some(scene.name), None)) {
        let outcome = scene.play(&mut node, 1, language);
        if let Some(stop) = &outcome.stop {
            let story = outcome.explain(language);
            return Some(Failure { scene: Some(scene.name), seed: None, rule: stop.name(), story });
        }
    }
    (1..=seeds).filter(|seed| is_wanted(None, Some(*seed))).find_map(|seed| {
        let options = lab.options(seed, language)?;
        let mut programs = vec![own.clone(); options.node_count];
        for (node, name) in lab.supplied.iter().filter(|(node, _)| *node < options.node_count) {
            let text =
                Lab::named(name).unwrap().program(code_language, Version::Solution, language);
            programs[*node] = program(&folder, "supplied", code_language, &text);
        }
        let report =
            Run::new(&options, seed).unwrap().finish_with(&mut Lockstep::new(programs).unwrap());
        assert_eq!(report.undecided, None, "{}, seed {seed}", lab.name);
        let rule = report.failure.as_ref()?.rule();
        Some(Failure {
            scene: None,
            seed: Some(seed),
            rule,
            story: format!("Seed {seed}: {}", report.explain()),
        })
    })
}

fn assert_passes(lab: &Lab, code_language: CodeLanguage, text: &str, what: &str) {
    let seeds =
        env::var("ARCHIPEL_SEEDS").map_or(lab.runs.len() as u64, |count| count.parse().unwrap());
    if let Some(Failure { scene, rule, story, .. }) =
        judge(lab, code_language, text, seeds, Language::English, None)
    {
        panic!("{}: {what} breaks `{rule}` in {scene:?}:\n{story}", lab.name);
    }
}

/// Returns the failure in English. The French one must be the same, with other words in every line.
fn assert_fails(lab: &Lab, code_language: CodeLanguage, text: &str, what: &str) -> Failure {
    let fail = |language, again: Option<&Failure>| {
        let failure = judge(lab, code_language, text, lab.seeds, language, again);
        let failure = failure.unwrap_or_else(|| panic!("{}: {what} passes", lab.name));
        println!(
            "{}, {what}, {:?}, {}:\n{}\n",
            lab.name, failure.scene, failure.rule, failure.story
        );
        failure
    };
    let english = fail(Language::English, None);
    let french = fail(Language::French, Some(&english));
    assert_eq!((english.scene, english.rule), (french.scene, french.rule));
    let is_prose = |line: &&str| line.ends_with('.') && line.split_whitespace().count() > 3;
    let untranslated =
        english.story.lines().filter(is_prose).find(|line| french.story.contains(line));
    assert_eq!(untranslated, None, "{}: {what}", lab.name);
    english
}

pub(crate) fn assert_only_the_solution_passes(name: &str, code_language: CodeLanguage) {
    let lab = Lab::named(name).unwrap();
    let text = |version| lab.program(code_language, version, Language::English);
    assert_passes(lab, code_language, &text(Version::Solution), "the solution");
    if let Some(expected) = lab.starter_failure {
        let Failure { scene, rule, story, .. } =
            assert_fails(lab, code_language, &text(Version::Starter), "the starter");
        assert_eq!((scene, rule), (Some(expected.scene), expected.rule), "{story}");
    }
    let refuses_everything = match code_language {
        CodeLanguage::Python => "from node import Node\nNode().run()\n",
        CodeLanguage::TypeScript => "import { Node } from \"./node.ts\";\nnew Node().run();\n",
    };
    let failure = judge(lab, code_language, refuses_everything, lab.seeds, Language::English, None);
    assert!(
        failure.is_some_and(|failure| failure.rule != "exit"),
        "{name}: refusing everything passes"
    );
}

pub(crate) fn patched(lab: &Lab, patch: Patch) -> String {
    let solution = lab.program(CodeLanguage::Python, Version::Solution, Language::English);
    patch.iter().fold(solution, |text, (old, new)| {
        assert_eq!(
            text.matches(old).count(),
            1,
            "the solution of {} must contain this once: {old}",
            lab.name
        );
        text.replace(old, new)
    })
}

/// Returns the scenes that have caught them.
pub(crate) fn assert_mistakes_are_explained(name: &str, mistakes: &[Mistake]) -> Vec<&'static str> {
    let lab = Lab::named(name).unwrap();
    let mut scenes = Vec::new();
    for mistake in mistakes {
        let Failure { scene, rule, story, .. } =
            assert_fails(lab, CodeLanguage::Python, &patched(lab, mistake.patch), mistake.name);
        let story = story.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            rule == mistake.rule && story.contains(mistake.told),
            "{}: `{rule}`: {story}",
            mistake.name
        );
        scenes.extend(scene);
    }
    scenes
}

pub(crate) fn assert_variants_pass(name: &str, variants: &[Variant]) {
    let lab = Lab::named(name).unwrap();
    for variant in variants {
        assert_passes(lab, CodeLanguage::Python, &patched(lab, variant.patch), variant.name);
    }
}
