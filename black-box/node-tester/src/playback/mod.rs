//! [`LabResponder`]: serves a lab's run to the player page of `archipel play`. The requests are listed in
//! `simulator/player/src/responder.rs`. Labs additionally support `sequence`.
//!
//! ```text
//!   URL ── seed and actions ──▶ a whole run ──▶ Report ──▶ Timeline ──▶ what is drawn, at any step
//! ```
//! A request can choose only the seed, the actions and the language. Adding an action repeats the run from the
//! beginning.

mod sentences;
mod sequence;
mod timeline;
mod view;

use std::{fmt, sync::Arc};

use serde_json::{Value, json};

pub(crate) use self::sentences::describe_event;
use self::timeline::{Importance, Timeline};
use crate::{action::Action, language::Language, options::Options, report::Report, trace::Event};

/// The maximum number of actions in a run.
const ACTIONS_MAX: usize = 2_000;
/// How many steps the sequence diagram shows before and after the current step.
const SEQUENCE_BEFORE: usize = 40;
const SEQUENCE_AFTER: usize = 12;

/// Runs the programs with these options and this seed, or says why it cannot.
pub type RunPrograms = Box<dyn FnMut(&Options, u64) -> Result<Arc<Report>, String>>;
/// The command line that repeats a run.
pub type CommandLine = Box<dyn Fn(&Options, u64) -> String>;

/// Answers the requests of one player page, and holds the run that the page has opened.
pub struct LabResponder {
    options: Options,
    seed: u64,
    run_programs: RunPrograms,
    command_line: CommandLine,
    timeline: Option<Timeline>,
}

impl fmt::Debug for LabResponder {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "LabResponder({})", Self::scenario(&self.options, self.seed))
    }
}

impl LabResponder {
    /// Creates a responder for runs with these options. `seed` is the default if the page does not specify a seed.
    #[must_use]
    pub fn new(
        options: Options,
        seed: u64,
        run_programs: RunPrograms,
        command_line: CommandLine,
    ) -> Self {
        Self { options, seed, run_programs, command_line, timeline: None }
    }

    /// The text that identifies a run in the page's URL, such as `--seed 7 --actions 500:power-cut:n1`.
    #[must_use]
    pub fn scenario(options: &Options, seed: u64) -> String {
        let actions: Vec<String> = options.actions.iter().map(Action::to_string).collect();
        let option = if actions.is_empty() { "" } else { " --actions " };
        format!("--seed {seed}{option}{}", actions.join(","))
    }

    /// Handles a request and returns the response, both in JSON.
    #[must_use]
    pub fn respond(&mut self, request: &str) -> String {
        let request = serde_json::from_str(request).unwrap_or(Value::Null);
        self.handle(&request).unwrap_or_else(|error| json!({ "error": error })).to_string()
    }

    fn handle(&mut self, request: &Value) -> Result<Value, String> {
        let ask = request["ask"].as_str().unwrap_or_default();
        match ask {
            "open" => {
                let language =
                    request["language"].as_str().map_or(self.options.language, Language::from_tag);
                return self.open(request["scenario"].as_str().unwrap_or_default(), language);
            }
            "mutants" => return Ok(json!({ "mutants": [] })),
            _ => {}
        }

        // All other requests refer to the open run.
        let timeline = self.timeline.as_ref().ok_or("no run is open")?;
        let report = &timeline.report;
        let found = report.failure.is_some().then(|| report.explain());
        match ask {
            "run" => Ok(json!({
                "isThere": true,
                "isOver": true,
                "now": view::to_us(report.duration_ns),
                "steps": report.trace.steps.len(),
                "found": found,
            })),
            "whole" => Ok(json!({
                "hash": format!("{:016x}", report.hash),
                "command": (self.command_line)(&report.options, report.seed),
                "found": found.or_else(|| report.undecided.clone()),
                "differs": null,
            })),
            "moment" => Ok(view::moment(timeline, requested_step(timeline, request)?)),
            "next" => {
                let Neighbours { earlier, later } = neighbours(timeline, request, 1)?;
                let step = if request["by"] == -1 { earlier.first() } else { later.first() };
                Ok(json!({ "step": step }))
            }
            "told" => {
                let count = request["count"].as_u64().unwrap_or_default().min(1_000) as usize;
                let steps = surroundings(timeline, request, count, count)?.into_iter();
                let summaries: Vec<Value> =
                    steps.map(|step| view::summary(timeline, step)).collect();
                Ok(json!({ "steps": summaries }))
            }
            "sequence" => {
                let steps = surroundings(timeline, request, SEQUENCE_BEFORE, SEQUENCE_AFTER)?;
                Ok(sequence::diagram(timeline, &steps))
            }
            "action" => add_actions(timeline, request),
            _ => Err("this request is not supported for a lab's run".to_owned()),
        }
    }

    fn open(&mut self, scenario: &str, language: Language) -> Result<Value, String> {
        let mut options = Options { actions: Vec::new(), language, ..self.options.clone() };
        let mut seed = self.seed;
        for pair in scenario.split_whitespace().collect::<Vec<_>>().chunks(2) {
            match pair {
                ["--seed", text] => {
                    seed = text.parse().map_err(|_| "the seed is not a valid number")?;
                }
                ["--actions", text] => {
                    for item in text.split(',') {
                        options.actions.extend(Action::parse_item(item)?);
                    }
                }
                _ => return Err("the page's URL may set only --seed and --actions".to_owned()),
            }
        }
        if options.actions.len() > ACTIONS_MAX {
            return Err(format!(
                "there are too many actions; a run may contain at most {ACTIONS_MAX}"
            ));
        }

        let report = (self.run_programs)(&options, seed)?;
        let about = json!({
            "scenario": Self::scenario(&report.options, report.seed),
            "system": "lab",
            "mutant": null,
            "nodes": report.options.node_count,
            "clients": report.options.concurrency.min(view::CLIENTS_MAX),
            "end": view::to_us(report.duration_ns),
            "isRealTime": report.options.is_real_time,
            "isScene": is_scene(&report),
            "failingStep": report.failing_step(),
        });
        self.timeline = Some(Timeline::new(report, language));
        Ok(about)
    }
}

/// True if the report comes from a scene. A scene has no workload clients, because its script sends all requests.
const fn is_scene(report: &Report) -> bool {
    report.options.concurrency == 0
}

/// The step with the requested number, or the last step at or before the requested time.
fn requested_step(timeline: &Timeline, request: &Value) -> Result<usize, String> {
    let steps = &timeline.report.trace.steps;
    if let Some(us) = request["us"].as_f64() {
        let at_ns = (us * 1_000.0).round() as u64;
        return Ok(steps.partition_point(|step| step.at_ns <= at_ns).saturating_sub(1));
    }
    match request["step"].as_u64().and_then(|step| usize::try_from(step).ok()) {
        Some(step) if step < steps.len() => Ok(step),
        _ => Err("there is no such step".to_owned()),
    }
}

/// The steps on both sides of a step, nearest first.
struct Neighbours {
    earlier: Vec<usize>,
    later: Vec<usize>,
}

/// Finds up to `count` steps on each side of the requested step that have at least the requested importance.
fn neighbours(timeline: &Timeline, request: &Value, count: usize) -> Result<Neighbours, String> {
    let step = requested_step(timeline, request)?;
    let least = request["weight"].as_u64().unwrap_or(Importance::Notable as u64);
    let is_important = |step: &usize| timeline.importance[*step] as u64 >= least;
    Ok(Neighbours {
        earlier: (0..step).rev().filter(is_important).take(count).collect(),
        later: (step + 1..timeline.importance.len()).filter(is_important).take(count).collect(),
    })
}

/// The requested step, with up to `before` important steps before it and `after` after it, in order.
fn surroundings(
    timeline: &Timeline,
    request: &Value,
    before: usize,
    after: usize,
) -> Result<Vec<usize>, String> {
    let Neighbours { earlier, later } = neighbours(timeline, request, before.max(after))?;
    let earlier = earlier.into_iter().take(before).rev();
    Ok(earlier
        .chain([requested_step(timeline, request)?])
        .chain(later.into_iter().take(after))
        .collect())
}

/// Builds a scenario with new actions right after the requested step. Later actions are dropped, because the run now
/// takes a different course.
fn add_actions(timeline: &Timeline, request: &Value) -> Result<Value, String> {
    let report = &timeline.report;
    let step = requested_step(timeline, request)?;
    if report.options.is_real_time {
        return Err("a run in real time cannot be changed; to add faults, run without --real-time"
            .to_owned());
    }
    if is_scene(report) {
        return Ok(json!({ "refusal": "a scene is scripted, so faults cannot be added to it" }));
    }
    if report.trace.steps[..=step].iter().any(|step| step.event == Event::TimeLimit) {
        return Ok(json!({ "refusal": "faults cannot be added after the time limit" }));
    }

    let at_ns = report.trace.steps[step].at_ns + 1;
    let mut options = report.options.clone();
    options.actions.retain(|action| action.at_ns <= at_ns);
    for text in request["action"].as_str().unwrap_or_default().split(',') {
        options.actions.extend(parse_page_action(text)?.map(|action| Action { at_ns, ..action }));
    }
    let scenario = LabResponder::scenario(&options, report.seed);
    Ok(json!({ "scenario": scenario, "at": view::to_us(at_ns) }))
}

/// Parses an action in the page's syntax, such as `power-cut:1` or `heal:0-2`. Ignores `repair-disk`, because a lab's
/// disks never break.
fn parse_page_action(text: &str) -> Result<Option<Action>, String> {
    let (verb, target) =
        text.split_once(':').ok_or("the action has no target; write it like power-cut:1")?;
    let names = format!("n{}", target.replace('-', "-n").replace("to", "ton"));
    let text = match verb {
        "repair-disk" => return Ok(None),
        "drop" => format!("0:drop:{target}"),
        _ => format!("0:{verb}:{names}"),
    };
    text.parse().map(Some)
}
