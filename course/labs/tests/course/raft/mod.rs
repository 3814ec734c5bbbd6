//! What only the labs that build Raft are tested for. Their alternatives combine edits that several labs share.

mod alternatives;
mod clusters;

use std::collections::BTreeSet;

use archipel_labs::{CodeLanguage, Lab, Mistake, Patch, Place, Plan, Suite};
use harness::Folder;
use runner::{Lockstep, Paced, Program};
use tester::{
    language::Language,
    scenes::{Scene, Stop},
    turn::Nodes,
};

use self::alternatives::Combination;
use crate::judge;

fn suite() -> &'static Suite {
    Suite::named("raft").unwrap()
}

fn combine(lab: &str, combinations: &[Combination]) -> Vec<Patch> {
    let combined = |(name, parts): &Combination| Patch {
        name: (*name).to_owned(),
        program: judge::edited(lab, &parts.concat()),
    };
    combinations.iter().map(combined).collect()
}

/// The other correct solutions, if the lab builds Raft.
pub(crate) fn alternatives(lab: &str) -> Vec<Patch> {
    let combinations = match lab {
        "raft-vote" => alternatives::VOTE,
        "raft-log" => alternatives::LOG,
        "raft-leaders" => alternatives::LEADERS,
        "raft-disk" => alternatives::DISK,
        "raft-clients" => alternatives::CLIENTS,
        "raft-together" => alternatives::TOGETHER,
        _ => &[],
    };
    combine(lab, combinations)
}

/// If the lab has scenes of Raft, each is among those that have caught its mistakes.
pub(crate) fn assert_each_scene_is_the_first_to_catch_a_mistake(lab: &str, catching: &[&str]) {
    for group in suite().groups().filter(|group| group.lab == lab) {
        for scene in group.scenes {
            assert!(catching.contains(&scene.name), "{} catches no mistake", scene.name);
        }
    }
}

#[test]
fn scenes_and_groups_have_names_of_their_own() {
    let groups = suite().groups().map(|group| group.group.1);
    let names: Vec<&str> = suite().scenes().map(|scene| scene.name).chain(groups).collect();
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
}

#[test]
fn a_generated_failure_is_shrunk_and_its_name_plays_it_again() {
    let lab = Lab::named("raft-vote").unwrap();
    let text = judge::mistake("raft-vote", "does not restart its timer when it grants a vote");
    let fail = |name: &str| {
        let plan =
            Plan::whole(lab, Language::English).only(Place::Scene(lab.scene_named(name).unwrap()));
        judge::grade_text(plan, CodeLanguage::Python, &text).first_failure().unwrap()
    };
    let found = fail("random");
    let name = found.place.scene().unwrap();
    assert!(name.contains(':') && name.split('.').count() <= 6, "{name}:\n{}", found.story);
    assert_eq!((found.rule, &fail(name).story), ("grant", &found.story));
}

#[test]
fn a_name_selects_only_steps_that_a_generated_scene_has() {
    let exists = |name| Lab::named("raft-vote").unwrap().scene_named(name).is_some();
    assert!(
        ["random", "random-0", "random-7", "random-7:", "random-7:3.9"].into_iter().all(exists)
    );
    let wrong =
        ["random-", "random-x", "random-7:9.3", "random-7:3.3", "random-7:99999", "random7"];
    assert!(!wrong.into_iter().any(exists));
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn random_runs_find_mistakes_from_the_messages_alone() {
    let listed = |lab, name, rule| (lab, name, judge::mistake(lab, name), rule);
    // This mistake of `raft-log` does no harm under one leader, so the runs of that lab cannot show it.
    let whole_log = judge::edited(
        "raft-leaders",
        &[("return True, confirmed", "return True, self.last_index")],
    );
    for (lab, name, program, rule) in [
        listed("raft-vote", "votes twice", "one-vote"),
        listed("raft-vote", "counts a refusal", "majority"),
        listed("raft-leaders", "votes for any log", "keep-committed"),
        ("raft-leaders", "acknowledges its whole log", whole_log, "acknowledge"),
    ] {
        let grade = judge::grade_text(judge::only_runs(lab), CodeLanguage::Python, &program);
        let failure = grade.first_failure().unwrap_or_else(|| panic!("{name} passes"));
        println!("{name}, seed {:?}:\n{}\n", failure.place.seed(), failure.story);
        assert_eq!(failure.rule, rule, "{name}");
    }
}

fn program(folder: &Folder, text: &str) -> Program {
    judge::program(folder, "main", CodeLanguage::Python, text)
}

/// Each lab that adds scenes, with each mistake that one of its scripts explains.
fn all_mistakes() -> Vec<(&'static str, Mistake)> {
    let of_lab = |lab| judge::mistakes(lab).into_iter().map(move |mistake| (lab, mistake));
    let all = suite().groups().map(|group| group.lab).flat_map(of_lab);
    let folder = Folder::new("raft-mistakes");
    all.filter(|(lab, mistake)| {
        let mut node = Lockstep::new(vec![program(&folder, &mistake.patch.program)]).unwrap();
        broken_rule(lab, &mut node, 1) == Some(&mistake.rule)
    })
    .collect()
}

/// The first rule that a program breaks in the scripts of a lab, with a seed of our choice.
fn broken_rule(lab: &str, node: &mut dyn Nodes, seed: u64) -> Option<&'static str> {
    let scenes = Lab::named(lab).unwrap().scenes.iter().filter(|scene| !scene.is_generated());
    let play =
        |scene: &&Scene| Scene { rulebook: None, ..**scene }.play(node, seed, Language::English);
    scenes.map(play).find_map(|outcome| outcome.stop.as_ref().map(Stop::name))
}

#[test]
#[ignore = "takes many minutes"]
fn soak_scenes_judge_alike_with_other_seeds_and_each_variant_alone() {
    const LAST: &str = "raft-clients";
    let folder = Folder::new("raft-soak");
    let play = |lab, text: &str, seed| {
        broken_rule(lab, &mut Lockstep::new(vec![program(&folder, text)]).unwrap(), seed)
    };
    for (seed, parts) in (2..).zip(alternatives::each_alone()) {
        assert_eq!(play(LAST, &judge::edited(LAST, &parts.concat()), seed), None, "{parts:?}");
    }
    for Patch { name, program } in combine(LAST, alternatives::SOAK) {
        judge::assert_passes(Lab::named(LAST).unwrap(), CodeLanguage::Python, &program, &name);
    }
    let combinations =
        [alternatives::DISK, alternatives::CLIENTS, alternatives::TOGETHER, alternatives::SOAK];
    for seed in 2..=6 {
        for (lab, Mistake { patch, rule, .. }) in all_mistakes() {
            assert_eq!(
                play(lab, &patch.program, seed),
                Some(&*rule),
                "{}, seed {seed}",
                patch.name
            );
        }
        for Patch { name, program } in combine(LAST, &combinations.concat()) {
            assert_eq!(play(LAST, &program, seed), None, "{name}, seed {seed}");
        }
    }
}

#[test]
#[ignore = "runs by the wall clock, and needs an idle machine"]
fn benchmark_scenes_judge_alike_in_real_time() {
    let folder = Folder::new("raft-real-time");
    let play = |lab, text: &str| broken_rule(lab, &mut Paced::new(program(&folder, text)), 1);
    assert_eq!(play("raft-clients", &judge::edited("raft-clients", &[])), None);
    // By the wall clock, equal timeouts differ a little.
    for (lab, mistake) in
        all_mistakes().iter().filter(|(_, mistake)| mistake.rule != "random-timeout")
    {
        assert!(play(lab, &mistake.patch.program).is_some(), "{}", mistake.patch.name);
    }
}
