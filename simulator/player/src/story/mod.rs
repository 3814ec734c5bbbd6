//! Guided stories. Each part shows something, asks what will happen next, lets it happen, and takes the answer from the
//! run.
//!
//! ```text
//!   part begins ── actions ──▶ question ── the reader answers ──▶ part ends        steps of the run
//! ```
//! The actions of a part happen when the previous part ends. The question is asked as soon as the picture shows its
//! subject, and the part ends as soon as its condition is met. So a story is an ordinary scenario, and a link can lead
//! to the middle of it.

mod cap;
mod election;
mod figure_8;
mod leader_dies;
mod lost_tail;
mod old_leader;
mod part_run;
mod split_vote;
mod stale_read;

use clusters::{Scenario, parse_actions};
use engine::{ClientAction, ScheduledAction, ScriptedAction};
use serde_json::{Value, json};

use crate::{explanation::Language, player::Player, responder::progress};
use part_run::PartRun;

/// All stories, the easiest first.
const STORIES: [&Story; 8] = [
    &election::STORY,
    &leader_dies::STORY,
    &split_vote::STORY,
    &old_leader::STORY,
    &cap::STORY,
    &stale_read::STORY,
    &lost_tail::STORY,
    &figure_8::STORY,
];

/// How long a part may wait for its end, in nanoseconds of virtual time.
const PART_TIMEOUT_NS: u64 = 8_000_000_000;

/// How far the run continues after a part, so that the page knows when the messages in flight arrive.
const RUN_AHEAD_NS: u64 = 300_000_000;

/// A guided story.
pub(crate) struct Story {
    /// Its name in links.
    id: &'static str,
    title: [&'static str; 2],
    summary: [&'static str; 2],
    /// The scenario, without the actions of the parts.
    scenario: &'static str,
    /// Another scenario that begins with the part of this index.
    later_scenario: Option<(usize, &'static str)>,
    parts: &'static [Part],
}

/// A part of a story, with one question at most.
pub(crate) struct Part {
    /// What the reader sees before the question. `{leader}` stands for the leader at the beginning of the part.
    text: [&'static str; 2],
    /// The question; empty if there is none.
    question: [&'static str; 2],
    choices: Choices,
    /// The actions, as in a scenario. Their times count from the beginning of the part.
    actions: fn(&PartRun<'_>) -> Vec<String>,
    /// True once the picture shows what the question is about. It is called after all actions.
    is_question_ready: fn(&PartRun<'_>) -> bool,
    /// True once the answer can be seen.
    has_ended: fn(&PartRun<'_>) -> bool,
    /// The index of the right choice, taken from the run.
    answer: fn(&PartRun<'_>) -> usize,
    /// Why this is the answer.
    explanation: [&'static str; 2],
}

/// The possible answers to a question.
pub(crate) enum Choices {
    /// One of the nodes.
    Nodes,
    /// One of these texts. The index is the answer that the explanation assumes, so the run must produce that answer.
    Texts(&'static [[&'static str; 2]], usize),
}

/// A part without a question, which only needs its text.
const INTRODUCTION: Part = Part {
    text: ["", ""],
    question: ["", ""],
    choices: Choices::Texts(&[], 0),
    actions: no_actions,
    is_question_ready: immediately,
    has_ended: is_settled,
    answer: |_| 0,
    explanation: ["", ""],
};

/// True once all nodes follow a leader: the first part of most stories waits for that.
fn is_settled(run: &PartRun<'_>) -> bool {
    run.is_settled()
}

fn no_actions(_: &PartRun<'_>) -> Vec<String> {
    Vec::new()
}

/// For questions that can be asked right after the actions.
fn immediately(_: &PartRun<'_>) -> bool {
    true
}

/// Lists the stories with their titles and summaries.
pub(crate) fn list(language: Language) -> Value {
    let stories = STORIES.iter().map(|story| {
        json!({
            "id": story.id,
            "title": language.choose(story.title),
            "about": language.choose(story.summary),
            "parts": story.parts.len(),
        })
    });
    json!({ "stories": stories.collect::<Vec<_>>() })
}

/// A part of a story that has run to its end.
pub(crate) struct FinishedPart {
    pub(crate) player: Player,
    /// The step at which the part begins.
    pub(crate) first_step: usize,
    /// The step at which the part ends.
    pub(crate) last_step: usize,
    /// The step at which the question is asked.
    pub(crate) question_step: usize,
    /// False if the part has timed out.
    pub(crate) has_ended: bool,
    /// The index of the right choice.
    pub(crate) answer: usize,
}

impl FinishedPart {
    /// True if the run has gone as the texts of the part say.
    fn matches_texts(&self, part: &Part) -> bool {
        let is_expected_answer = match part.choices {
            Choices::Nodes => self.answer < self.player.timeline.nodes.len(),
            Choices::Texts(_, expected) => self.answer == expected,
        };
        let is_asked_in_time = part.question[0].is_empty() || self.question_step < self.last_step;
        self.has_ended && is_expected_answer && is_asked_in_time
    }
}

/// Runs a story up to the end of a part.
fn run_story(story: &Story, part_index: usize) -> Option<FinishedPart> {
    let mut scenario: Scenario = story.scenario.parse().expect("the scenario of a story is valid");
    let mut begin_ns = 0;
    let mut finished = None;
    for (index, part) in story.parts.get(..=part_index)?.iter().enumerate() {
        if let Some((_, later)) = story.later_scenario.filter(|(first, _)| *first == index) {
            scenario = later.parse().expect("the scenario of a story is valid");
            begin_ns = 0;
            finished = None;
        }
        let before: Option<&FinishedPart> = finished.as_ref();
        let actions = before.map_or_else(Vec::new, |before| {
            (part.actions)(&PartRun::new(
                &before.player.timeline,
                before.first_step,
                before.last_step,
            ))
        });
        let mut last_action_ns = begin_ns;
        let parse =
            |text: &String| parse_actions(text).unwrap_or_else(|unknown| panic!("{unknown}"));
        for action in actions.iter().flat_map(parse) {
            let at_ns = begin_ns + 1 + action.at_ns;
            scenario.actions.push(ScheduledAction { at_ns, ..action });
            // A stale read gets its response at once, so the question must be asked before the read.
            if !matches!(action.action, ScriptedAction::Client(ClientAction::ReadLocal, ..)) {
                last_action_ns = last_action_ns.max(at_ns);
            }
        }
        let current = run_part(part, &scenario, begin_ns, last_action_ns)?;
        begin_ns = current.player.timeline.steps[current.last_step].at_ns;
        finished = Some(current);
    }
    let mut finished = finished?;
    finished.player.run(begin_ns + RUN_AHEAD_NS, u64::MAX);
    Some(finished)
}

/// Runs a scenario until the part ends. The part begins at `begin_ns`, and its last action happens at `last_action_ns`.
fn run_part(
    part: &Part,
    scenario: &Scenario,
    begin_ns: u64,
    last_action_ns: u64,
) -> Option<FinishedPart> {
    let mut player = Player::new(scenario.clone())?;
    player.run(begin_ns + 1, u64::MAX);
    let steps = &player.timeline.steps;
    let first = steps.partition_point(|step| step.at_ns <= begin_ns).saturating_sub(1);
    let mut previous = first;
    let mut question_step = None;
    loop {
        let last = player.timeline.steps.len() - 1;
        let is_new = last > previous;
        let run = PartRun::new(&player.timeline, first, last);
        if question_step.is_none() && player.timeline.steps[last].at_ns >= last_action_ns {
            question_step = (part.is_question_ready)(&run).then_some(last);
        }
        let has_ended = is_new && (part.has_ended)(&run);
        if has_ended || player.is_over() || player.now_ns() > begin_ns + PART_TIMEOUT_NS {
            let last = finish_moment(&mut player);
            let answer = (part.answer)(&PartRun::new(&player.timeline, first, last));
            // Actions at one moment are several steps, and the question follows all of them.
            let actions_end =
                player.timeline.steps.partition_point(|step| step.at_ns <= last_action_ns);
            let question_step = question_step.unwrap_or(last).max(actions_end.saturating_sub(1));
            return Some(FinishedPart {
                player,
                first_step: first,
                last_step: last,
                question_step,
                has_ended,
                answer,
            });
        }
        previous = last;
        player.run(u64::MAX, 1);
    }
}

/// Runs all events of the current moment, so that the actions of the next part find every message that is sent in it.
/// Returns the last step of the moment.
fn finish_moment(player: &mut Player) -> usize {
    let now_ns = player.now_ns();
    while player.now_ns() == now_ns && !player.is_over() {
        player.run(u64::MAX, 1);
    }
    player.timeline.steps.partition_point(|step| step.at_ns <= now_ns) - 1
}

/// Plays a story up to the end of a part. Returns the player, and the part in JSON.
pub(crate) fn play_part(id: &str, index: usize, language: Language) -> Option<(Player, Value)> {
    let story = STORIES.into_iter().find(|story| story.id == id)?;
    let part = story.parts.get(index)?;
    let finished = run_story(story, index)?;
    let matches_texts = finished.matches_texts(part);
    let FinishedPart { player, first_step, last_step, question_step, answer, .. } = finished;
    let choices: Vec<String> = match part.choices {
        Choices::Nodes => (1..=player.timeline.nodes.len()).map(|node| node.to_string()).collect(),
        Choices::Texts(texts, _) => {
            texts.iter().map(|text| language.choose(*text).to_owned()).collect()
        }
    };
    let leader = PartRun::new(&player.timeline, first_step, last_step).leader_before();
    let leader = leader.map_or_else(|| "?".to_owned(), |leader| leader.to_string());
    let text = |text: [&str; 2]| language.choose(text).replace("{leader}", &leader);
    let response = json!({
        "id": id,
        "part": index,
        "parts": story.parts.len(),
        "title": language.choose(story.title),
        "tells": text(part.text),
        "asks": text(part.question),
        "ofNodes": matches!(part.choices, Choices::Nodes),
        "answers": choices,
        "answer": answer,
        "isAsTold": matches_texts,
        "explains": if matches_texts { text(part.explanation) } else { String::new() },
        "begins": first_step,
        "asked": question_step,
        "ends": last_step,
        "scenario": player.scenario().map(ToString::to_string),
        "progress": progress(&player, true, language),
    });
    Some((player, response))
}

#[cfg(test)]
mod tests {
    use super::STORIES;

    #[test]
    fn every_text_of_a_story_exists_in_both_languages() {
        for story in STORIES {
            for part in story.parts {
                for [english, french] in [part.text, part.question, part.explanation] {
                    assert_eq!(english.is_empty(), french.is_empty(), "{}: {english}", story.id);
                    assert!(english.is_empty() || english != french, "{}: {english}", story.id);
                }
            }
        }
    }
}
