//! Wrong solutions, and correct ones of another shape, of the labs that build Raft.

mod mistakes;
mod variants;

use std::collections::BTreeSet;

use archipel_labs::{CodeLanguage, Lab};
use harness::Folder;
use runner::{Lockstep, Paced, Program};
use tester::{
    language::Language,
    run::Run,
    scenes::{Stop, Suite},
    turn::Nodes,
};

use self::variants::Combination;
use crate::judge::{self, Mistake, Patch, Variant};

/// Each lab, with the group of scenes that it adds, and the mistakes that it is the first to catch.
const STEPS: [(&str, &str, &[Mistake]); 5] = [
    ("raft-vote", "votes", mistakes::VOTE),
    ("raft-log", "log", mistakes::LOG),
    ("raft-leaders", "leaders", mistakes::LEADERS),
    ("raft-disk", "disk", mistakes::DISK),
    ("raft-clients", "clients", mistakes::CLIENTS),
];

fn combine(combinations: &[Combination]) -> Vec<Variant> {
    combinations
        .iter()
        .map(|(name, parts)| Variant { name, patch: parts.concat().leak() })
        .collect()
}

// The next test plays the mistakes of the five steps.
lab_tests!(vote, "raft-vote", &[], &combine(variants::VOTE));
lab_tests!(log, "raft-log", &[], &combine(variants::LOG));
lab_tests!(leaders, "raft-leaders", &[], &combine(variants::LEADERS));
lab_tests!(disk, "raft-disk", &[], &combine(variants::DISK));
lab_tests!(clients, "raft-clients", &[], &combine(variants::CLIENTS));
lab_tests!(together, "raft-together", mistakes::TOGETHER, &combine(variants::TOGETHER));

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn each_mistake_is_explained_and_each_scene_is_the_first_to_catch_one() {
    for (lab, group, mistakes) in STEPS {
        let catching = BTreeSet::from_iter(judge::assert_mistakes_are_explained(lab, mistakes));
        let scenes = Suite::named("raft").unwrap().select(&[group.to_owned()]).unwrap();
        assert_eq!(catching, scenes.iter().map(|scene| scene.name).collect());
    }
}

#[test]
fn scenes_and_groups_have_names_of_their_own() {
    let suite = Suite::named("raft").unwrap();
    let groups = suite.groups.iter().map(|group| group.name);
    let names: Vec<&str> = suite.scenes().map(|scene| scene.name).chain(groups).collect();
    assert_eq!(names.iter().collect::<BTreeSet<_>>().len(), names.len());
}

fn program(folder: &Folder, lab: &Lab, patch: Patch) -> Program {
    judge::program(folder, "main", CodeLanguage::Python, &judge::patched(lab, patch))
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn random_runs_find_mistakes_from_the_messages_alone() {
    let folder = Folder::new("raft-runs");
    for (step, name, rule) in [
        (0, "votes twice", "one-vote"),
        (0, "counts a refusal", "majority"),
        (2, "votes for any log", "keep-committed"),
    ] {
        let (lab, mistakes) = (Lab::named(STEPS[step].0).unwrap(), STEPS[step].2);
        let patch = mistakes.iter().find(|mistake| mistake.name == name).unwrap().patch;
        let failed = (1..=lab.seeds).find_map(|seed| {
            let options = lab.options(seed, Language::English).unwrap();
            let programs = vec![program(&folder, lab, patch); options.node_count];
            let mut nodes = Lockstep::new(programs).unwrap();
            let report = Run::new(&options, seed).unwrap().finish_with(&mut nodes);
            report.failure.is_some().then_some(report)
        });
        let report = failed.unwrap_or_else(|| panic!("{name} passes"));
        println!("{name}, seed {}:\n{}\n", report.seed, report.explain());
        assert_eq!(report.failure.unwrap().rule(), rule, "{name}");
    }
}

/// The first rule that a program breaks in the scenes of a lab.
fn broken_rule(lab: &Lab, node: &mut dyn Nodes, seed: u64) -> Option<&'static str> {
    let mut scenes = lab.all_scenes().into_iter();
    scenes.find_map(|scene| scene.play(node, seed, Language::English).stop.as_ref().map(Stop::name))
}

#[test]
#[ignore = "takes many minutes"]
fn soak_scenes_judge_alike_with_other_seeds_and_each_variant_alone() {
    let folder = Folder::new("raft-soak");
    let play = |lab, patch, seed| {
        let lab = Lab::named(lab).unwrap();
        broken_rule(lab, &mut Lockstep::new(vec![program(&folder, lab, patch)]).unwrap(), seed)
    };
    for (seed, parts) in (2..).zip(variants::each_alone()) {
        assert_eq!(play("raft-clients", parts.concat().leak(), seed), None, "{parts:?}");
    }
    judge::assert_variants_pass("raft-clients", &combine(variants::SOAK));
    let combinations = [variants::DISK, variants::CLIENTS, variants::TOGETHER, variants::SOAK];
    for seed in 2..=6 {
        for (lab, _, mistakes) in STEPS {
            for Mistake { name, patch, rule, .. } in mistakes {
                assert_eq!(play(lab, patch, seed), Some(*rule), "{name}, seed {seed}");
            }
        }
        for Variant { name, patch } in combine(&combinations.concat()) {
            assert_eq!(play("raft-clients", patch, seed), None, "{name}, seed {seed}");
        }
    }
}

#[test]
#[ignore = "runs by the wall clock, and needs an idle machine"]
fn benchmark_scenes_judge_alike_in_real_time() {
    let folder = Folder::new("raft-real-time");
    let play = |lab, patch| {
        let lab = Lab::named(lab).unwrap();
        broken_rule(lab, &mut Paced::new(program(&folder, lab, patch)), 1)
    };
    assert_eq!(play("raft-clients", &[]), None);
    for (lab, _, mistakes) in STEPS {
        // By the wall clock, equal timeouts differ a little.
        for mistake in mistakes.iter().filter(|mistake| mistake.rule != "random-timeout") {
            assert!(play(lab, mistake.patch).is_some(), "{}", mistake.name);
        }
    }
}
