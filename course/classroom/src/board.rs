//! What the teacher's page shows: the learners of each lab, grouped by their failure.

use std::{cmp::Reverse, collections::BTreeMap};

use folder::Assignment;
use node_tester::language::Language;
use serde_json::{Value, json};

use crate::{Status, roster::Roster};

/// Learners can send any text as a lab or rule name. A name that is not in the course is shown on the board only if at
/// least this many learners report it.
const AGREEING_MIN: usize = 3;

/// The failures that break no rule of a lab.
const MISBEHAVIOURS: [(&str, [&str; 2]); 4] = [
    ("exit", ["The program crashes or ends.", "Le programme plante ou se termine."]),
    ("compile", ["The program does not compile.", "Le programme ne compile pas."]),
    ("hang", ["The program stops responding.", "Le programme ne répond plus."]),
    (
        "bad-line",
        [
            "The program prints a line that is not a message.",
            "Le programme écrit une ligne qui n'est pas un message.",
        ],
    ),
];

struct Member<'a> {
    name: &'a str,
    duration_s: u64,
}

#[derive(Default)]
struct LabGroups<'a> {
    groups: BTreeMap<&'a Status, Vec<Member<'a>>>,
    /// The number of learners whose latest report is about this lab.
    active: usize,
}

/// Renders the board at time `now_s`. Unless `has_names` is set, the response contains no names, so the page cannot
/// reveal any.
pub(crate) fn render(roster: &Roster, has_names: bool, language: Language, now_s: u64) -> Value {
    let mut labs: BTreeMap<&str, LabGroups<'_>> = BTreeMap::new();
    for learner in roster.present() {
        for (lab, progress) in &learner.labs {
            let is_current = learner.current_lab.as_ref() == Some(lab);
            // A learner who has moved on to another lab is not listed as stuck in this one.
            if is_current || progress.status == Status::Finished {
                let member = Member {
                    name: &learner.name,
                    duration_s: now_s.saturating_sub(progress.since_s),
                };
                let entry = labs.entry(lab).or_default();
                entry.active += usize::from(is_current);
                entry.groups.entry(&progress.status).or_default().push(member);
            }
        }
    }
    let mut labs: Vec<_> = labs.into_iter().collect();
    labs.sort_by_key(|(_, lab)| Reverse(lab.active));
    let mut board = json!({
        "present": roster.present().count(),
        "handIns": roster.learners.values().map(|learner| learner.hand_ins.len()).sum::<usize>(),
        "labs": labs.into_iter().map(|(name, lab)| render_lab(name, lab, has_names, language)).collect::<Value>(),
    });
    if has_names {
        let listed = roster.learners.iter().filter(|(_, learner)| learner.token_hash.is_some());
        let learners = listed.map(|(number, learner)| {
            json!({
                "number": number,
                "name": learner.name,
                "isPresent": learner.is_present,
                "lab": learner.current_lab,
                "handIns": learner.hand_ins.keys().collect::<Vec<_>>(),
            })
        });
        board["learners"] = learners.collect();
    }
    board
}

fn render_lab(name: &str, lab: LabGroups<'_>, has_names: bool, language: Language) -> Value {
    let assignment = Assignment::all().find(|assignment| assignment.name() == name);
    let total: usize = lab.groups.values().map(Vec::len).sum();
    let title = match assignment {
        Some(Assignment::Lab(lab)) => lab.heading(language),
        Some(Assignment::Project(project)) => project.title.get(language).to_owned(),
        None if has_names || total >= AGREEING_MIN => name.to_owned(),
        None => language.choose(["Another lab", "Un autre TP"]).to_owned(),
    };
    let mut groups: Vec<_> = lab.groups.into_iter().collect();
    // The most common failure comes first.
    groups.sort_by_key(|(status, members)| {
        Reverse(matches!(status, Status::Failing(_)).then_some(members.len()))
    });
    let groups = groups.into_iter().map(|(status, mut members)| {
        let mut group = match status {
            Status::Failing(rule) => {
                let text = assignment.and_then(|assignment| explain(assignment, rule, language));
                let is_shown = has_names || text.is_some() || members.len() >= AGREEING_MIN;
                json!({ "status": "failing", "rule": is_shown.then_some(rule), "text": text })
            }
            Status::Working | Status::Finished => json!({ "status": status }),
        };
        group["count"] = members.len().into();
        if has_names {
            members.sort_by_key(|member| Reverse(member.duration_s));
            let member = |member: &Member<'_>| json!({ "name": member.name, "minutes": member.duration_s / 60 });
            group["members"] = members.iter().map(member).collect();
        }
        group
    });
    json!({ "title": title, "total": total, "groups": groups.collect::<Value>() })
}

/// The text of a rule or the title of a stage; `None` if the course has no such thing.
fn explain(assignment: Assignment, rule: &str, language: Language) -> Option<String> {
    match assignment {
        Assignment::Project(project) => {
            let (number, stage) =
                (1..).zip(&project.stages).find(|(_, stage)| stage.name == rule)?;
            Some(format!(
                "{} {number}. {}",
                language.choose(["Stage", "Étape"]),
                stage.title.get(language)
            ))
        }
        Assignment::Lab(lab) => {
            let of_scenes = lab.scenes.iter().filter_map(|scene| scene.rulebook);
            let rulebooks = lab.runs().iter().filter_map(|run| run.rulebook).chain(of_scenes);
            let rules = rulebooks
                .flat_map(|rulebook| rulebook.all_rules())
                .map(|known| (known.name, known.text));
            match rules.chain(MISBEHAVIOURS).find(|(name, _)| *name == rule) {
                Some((_, text)) => Some(language.choose(text).to_owned()),
                // A workload's rules have no description, only hints, which would give the solution away.
                None => (!lab.hints_about(rule).is_empty()).then(String::new),
            }
        }
    }
}
