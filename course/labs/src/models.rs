//! Chooses the models that judge a lab, and its generated scenes, from the labs of the course that its manifest names.
//!
//! A teacher's lab may borrow a few scenes for a different task. So a model judges only what also occurs in the model's
//! own lab: the same scenes, and runs of the same kind.

use node_tester::{options::Options, scenes::Scene};

use crate::{
    Lab,
    registry::{rulebook_of, with_scenes},
};

/// Adds models and generated scenes to a lab that has none. `original` names the lab that defines the task: the lab of
/// which this is a variant, or this lab itself if it belongs to the course.
pub(crate) fn add(mut lab: Lab, earlier: &[Lab], original: Option<&str>) -> Lab {
    let is_original = |other: &Lab| original == Some(&other.name);
    let is_named = |other: &&Lab| {
        is_original(other)
            || lab.variant_of.as_ref() == Some(&other.name)
            || lab.continues.contains(&other.name)
            || own_scenes(other).any(|scene| plays(&lab, scene))
    };
    // The latest lab comes first, because its model also allows the messages that it adds to earlier labs.
    let course = earlier.iter().chain(lab.listing.is_some().then_some(&lab));
    let named: Vec<&Lab> =
        course.rev().filter(is_named).filter(|other| rulebook_of(&other.name).is_some()).collect();
    let judge_of = |scene: &Scene| named.iter().copied().find(|other| plays(other, scene));
    let rulebook = |judge: Option<&Lab>| rulebook_of(&judge?.name);

    // Generated scenes test everything that a lab covers, whereas a selection of its written scenes does not.
    let latest =
        lab.scenes.iter().filter_map(|scene| judge_of(scene)).max_by_key(|judge| judge.number());
    let whole = latest.filter(|other| plays_all_of(&lab, other));
    let judged = lab
        .scenes
        .iter()
        .map(|scene| rulebook(judge_of(scene)).map_or(*scene, |rulebook| rulebook.judging(scene)));
    let generated = rulebook(whole).and_then(|rulebook| rulebook.all_generated());
    let scenes = judged.chain(generated).collect();

    let judges = [whole, named.iter().copied().find(|other| is_original(other))];
    let judged = lab.runs().iter().map(|run| {
        let judge = judges.into_iter().flatten().find(|other| has_run_like(other, run));
        Options { rulebook: rulebook(judge), ..run.clone() }
    });
    lab.runs.options = judged.collect();
    Lab { scenes, ..lab }
}

/// The written scenes of a lab, each judged by the lab in whose folder it is.
pub(crate) fn plain_scenes(lab: &Lab) -> Vec<&'static Scene> {
    let plain = |scene: &Scene| {
        let mut owners =
            with_scenes().filter(|rulebook| rulebook.scenes.iter().any(|own| is_same(own, scene)));
        owners.next().map(|rulebook| rulebook.judging(scene))
    };
    lab.scenes.iter().filter_map(|scene| plain(scene)).collect()
}

/// The scenes in the folder of a lab of the course.
fn own_scenes(lab: &Lab) -> impl Iterator<Item = &'static Scene> {
    rulebook_of(&lab.name).into_iter().flat_map(|rulebook| rulebook.scenes)
}

/// True if `lab` plays all scenes in the folder of `other` or, if that folder has none, all scenes that `other` plays.
fn plays_all_of(lab: &Lab, other: &Lab) -> bool {
    let own: Vec<&Scene> = own_scenes(other).collect();
    let scenes = if own.is_empty() { plain_scenes(other) } else { own };
    scenes.iter().all(|scene| plays(lab, scene))
}

fn plays(lab: &Lab, scene: &Scene) -> bool {
    lab.scenes.iter().any(|other| is_same(other, scene))
}

/// Compares more than the names, because scenes of different labs may have the same name.
fn is_same(one: &Scene, other: &Scene) -> bool {
    (one.name, one.summary) == (other.name, other.summary)
}

/// True if `lab` has a run of the same kind, so that its model can judge `run`. The model of a single-node lab would
/// reject what a node has learned from its peers. The model of a cluster tracks the messages between nodes, which a
/// single node does not send.
fn has_run_like(lab: &Lab, run: &Options) -> bool {
    let is_alike = |own: &Options| {
        own.workload == run.workload && (own.node_count == 1) == (run.node_count == 1)
    };
    lab.runs().iter().any(is_alike)
}

#[cfg(test)]
mod tests {
    use super::{is_same, with_scenes};

    #[test]
    fn a_name_and_a_summary_identify_a_scene() {
        let all = || with_scenes().flat_map(|rulebook| rulebook.scenes);
        for scene in all() {
            assert_eq!(all().filter(|other| is_same(other, scene)).count(), 1, "{}", scene.name);
        }
    }
}
