//! A lab that is read from a folder is judged by the models of the labs that it builds on.

use archipel_labs::{CodeLanguage, Lab, LabFolder, LabVerdict, Plan, labs};
use node_tester::{language::Language, rulebook::Rulebook};

use crate::judge;

fn read(name: &str, manifest: &str) -> &'static Lab {
    let manifest = format!("title = 'T'\n{manifest}");
    let files = [("manifest.toml", &*manifest), ("solution.py", ""), ("en.md", "")];
    let files = files.map(|(name, text)| (name.to_owned(), text.into())).into();
    let folder = LabFolder { name: name.to_owned(), path: format!("./{name}"), files };
    Box::leak(Box::new(Lab::read(&folder).unwrap()))
}

/// The labs whose models judge the written scenes, the generated scenes and the runs. `-` stands for no model.
fn models(lab: &Lab) -> [String; 3] {
    let scenes = |are_generated| {
        let chosen = lab.scenes.iter().filter(|scene| scene.is_generated() == are_generated);
        chosen.map(|scene| scene.rulebook).collect()
    };
    let runs = (1..=lab.seeds).map(|seed| lab.options(seed, Language::English).unwrap().rulebook);
    [scenes(false), scenes(true), runs.collect()].map(|mut all: Vec<Option<&Rulebook>>| {
        all.dedup();
        all.iter()
            .map(|rulebook| rulebook.map_or("-", |rulebook| rulebook.lab))
            .collect::<Vec<_>>()
            .join(" ")
    })
}

#[test]
fn a_lab_gets_the_same_check_by_name_by_folder_and_as_an_unchanged_variant() {
    let names = |lab: &Lab| lab.scenes.iter().map(|scene| scene.name).collect::<Vec<_>>();
    for lab in labs() {
        let name = &*lab.name;
        if name != "agree" && crate::folders::RELEASED.contains(name) {
            assert_eq!(models(lab), [name; 3]);
        }
        for other in [judge::lab(name), read("mine", &format!("variant-of = '{name}'"))] {
            assert_eq!((names(other), models(other)), (names(lab), models(lab)), "{name}");
            assert_eq!((other.runs(), other.seeds), (lab.runs(), lab.seeds), "{name}");
            assert_eq!(other.hints_about("exit"), lab.hints_about("exit"), "{name}");
        }
    }
}

#[test]
fn a_teachers_lab_uses_another_labs_model_only_for_the_parts_that_they_share() {
    for (manifest, expected) in [
        ("variant-of = 'pay-once'; scenes = ['pay-once']", ["pay-once"; 3]),
        ("variant-of = 'pay-once'; scenes = 'pay-once/lost-reply'", ["pay-once", "", "pay-once"]),
        ("variant-of = 'pay-once'; scenes = []", ["", "", "pay-once"]),
        ("variant-of = 'pay-once'; model = false", ["pay-once", "", "-"]),
        ("variant-of = 'raft-log'; scenes = 'raft-vote'", ["raft-log", "", "raft-log"]),
        ("variant-of = 'raft-log'; scenes = 'raft-log'; all-runs.node-count = 7", ["raft-log"; 3]),
        ("variant-of = 'raft-log'; all-runs.node-count = 1", ["raft-log", "raft-log", "-"]),
        ("variant-of = 'echo'; all-runs.workload = 'unique-ids'", ["echo", "echo", "-"]),
        ("scenes = ['raft-vote', 'raft-log']; runs.workload = 'raft'", ["raft-log"; 3]),
        ("scenes = ['pay-once', 'echo']", ["pay-once echo", "pay-once", ""]),
        ("continues = 'raft-disk'; scenes = 'raft-vote'", ["raft-disk", "", ""]),
        ("scenes = 'one-node'; runs = { workload = 'lin-kv', node-count = 1 }", ["one-node"; 3]),
        ("scenes = 'one-node'; runs.workload = 'lin-kv'", ["one-node", "one-node", "-"]),
        ("runs.workload = 'broadcast'", ["", "", "-"]),
    ] {
        for name in ["mine", "broadcast"] {
            assert_eq!(models(read(name, &manifest.replace("; ", "\n"))), expected, "{manifest}");
        }
    }
}

#[test]
fn a_variant_that_names_its_scenes_rejects_each_mistake_of_its_original() {
    let lab = read("mine", "variant-of = 'echo'\nscenes = ['echo']");
    for mistake in judge::mistakes("echo") {
        let plan = Plan { shrinks: false, ..Plan::whole(lab, Language::English) };
        let grade = judge::grade_text(plan, CodeLanguage::Python, &mistake.patch.program);
        assert_eq!(grade.verdict(), LabVerdict::Failed, "{}", mistake.patch.name);
    }
}
