//! [`PlayResponder`]: responds to the requests of the page. A request is a JSON object whose field `ask` names it. The
//! response is an object too, with a field `error` if the request is not valid.
//!
//! ```text
//!   open {scenario, panic}                opens a scenario: its nodes, its clients, its end; `panic` is that of an
//!                                         earlier run, see `panics.rs`
//!   run {until, events, language}         runs up to a moment, for at most so many events
//!   moment {step or us, language, node}   the cluster at a step, the messages in flight until the next step, and what
//!                                         a node has stored, the leader if none is named
//!   moment {..., history}                 also what has happened before, with so many of the latest messages, and what
//!                                         every node has stored
//!   next {step, by, weight}               finds the next or the previous step that is important enough
//!   told {step, count, weight, language}  the sentences of the steps around a step
//!   code {item}                           the source code of a function
//!   action {step, action}                 the scenario with an action after that step, and without all later ones
//!   split-vote {step}                     the same with actions that cause a split vote; no scenario if none do
//!   whole {language}                      the run to its end: hash, failure, the page of `archipel sim --page`, and
//!                                         the first difference to the run without the mutant
//!   mutants {language}                    the known bugs that a scenario can contain
//!   recording {language}                  opens the recording of a running cluster, if this responder has one
//!   stories {language} · story {id, ...}  guided stories
//! ```
//! Moments are in microseconds of virtual time, with a fraction for nanoseconds.

use clusters::{Scenario, trace::Lane};
use engine::{ScheduledAction, SendOutcome};
use kernel::{EntryKind, NodeId};
use mutants::{MUTANTS, Mutant};
use raft::PeerStatus;
use serde_json::{Map, Value, json};

use crate::{
    client_view::{ClientView, LastResult, OperationCaption, outcome_name, read_values},
    difference::describe_difference,
    excerpt,
    explanation::{Importance, Language},
    history::{list_changes, list_requests},
    panics::KnownPanic,
    player::{Player, RecordingSummary, SYSTEMS},
    recording::{RecordedMember, Recording},
    split_vote::plan_split_vote,
    story,
    timeline::{EntryView, MessageInFlight, NodeView, Step},
    violations::describe_finding,
};

/// How many turning points of a recording are listed.
const TURNING_POINTS_MAX: usize = 8;

/// One page, with the scenario that it has opened.
#[derive(Debug, Default)]
pub struct PlayResponder {
    player: Option<Player>,
}

/// Why a request is not valid, in a sentence.
type RequestError = String;

impl PlayResponder {
    /// A responder that shows a recording, and runs no scenarios.
    #[must_use]
    pub fn with_recording(recording: Recording) -> Self {
        Self { player: Some(Player::open_recording(recording)) }
    }

    /// Handles a request and returns the response, both in JSON.
    #[must_use]
    pub fn respond(&mut self, request: &str) -> String {
        let request = serde_json::from_str(request).unwrap_or(Value::Null);
        let response = self.handle(&request).unwrap_or_else(|error| json!({ "error": error }));
        response.to_string()
    }

    fn handle(&mut self, request: &Value) -> Result<Value, RequestError> {
        let language = Language::from_tag(request["language"].as_str().unwrap_or_default());
        let shows_recording =
            self.player.as_ref().is_some_and(|player| player.recording().is_some());
        match request["ask"].as_str().unwrap_or_default() {
            "open" | "story" if shows_recording => {
                Err("this page shows a recording; `archipel play` runs simulated clusters"
                    .to_owned())
            }
            "open" => self.open(text_field(request, "scenario")?, &request["panic"]),
            "code" => code(text_field(request, "item")?),
            "stories" => Ok(story::list(language)),
            "story" => self.open_story(request, language),
            "recording" => describe_recording(self.player()?, language),
            "whole" => self.run_to_end(language),
            "mutants" => Ok(list_mutants(language)),
            "run" => {
                let player = self.player()?;
                let is_reached =
                    player.run(time_field(request, "until")?, number_field(request, "events")?);
                Ok(progress(player, is_reached, language))
            }
            "moment" => {
                let player = self.player()?;
                let step = requested_step(player, request)?;
                let mut moment =
                    moment(player, step, request["node"].as_u64().map(NodeId), language)?;
                if !request["history"].is_null() {
                    moment["history"] =
                        history(player, step, index_field(request, "history")?, language);
                }
                Ok(moment)
            }
            "next" => find_step(self.player()?, request),
            "told" => steps_around(self.player()?, request, language),
            "action" => add_action(self.player()?, request),
            "split-vote" => add_split_vote(self.player()?, request),
            other => Err(format!("unknown request `{other}`")),
        }
    }

    fn player(&mut self) -> Result<&mut Player, RequestError> {
        self.player.as_mut().ok_or_else(|| "no scenario is open".to_owned())
    }

    fn open(&mut self, scenario: &str, panic: &Value) -> Result<Value, RequestError> {
        let scenario: Scenario =
            scenario.parse().map_err(|malformed: clusters::ScenarioError| malformed.to_string())?;
        if scenario.uses_services() {
            return Err("the player cannot show --services: use `archipel sim --trace`".into());
        }
        if let Some(option) = scenario.folder_fault_option() {
            return Err(format!("the player cannot show {option}: use `archipel sim --trace`"));
        }
        let system = scenario.system;
        self.player = Player::open(scenario, KnownPanic::from_json(panic));
        let player = self
            .player
            .as_ref()
            .ok_or_else(|| format!("the page cannot run the system {system}"))?;
        Ok(about(player))
    }

    fn run_to_end(&mut self, language: Language) -> Result<Value, RequestError> {
        let player = self.player()?;
        let scenario = scenario_of(player)?;
        let known_panic = player.known_panic();
        let full_run = Player::run_to_panic(scenario, known_panic);
        let full_run = full_run.expect("the scenario is open in this build");
        Ok(json!({
            "hash": format!("{:016x}", full_run.hash),
            "command": format!("archipel sim {scenario}"),
            "found": full_run.finding.map(|finding| describe_finding(&finding, language)),
            "differs": describe_difference(scenario, known_panic, language),
            "page": full_run.page,
        }))
    }

    fn open_story(&mut self, request: &Value, language: Language) -> Result<Value, RequestError> {
        let id = text_field(request, "id")?;
        let part = index_field(request, "part")?;
        let (player, mut response) = story::play_part(id, part, language)
            .ok_or_else(|| format!("the story `{id}` has no part {}", part.saturating_add(1)))?;
        response["about"] = about(&player);
        self.player = Some(player);
        Ok(response)
    }
}

/// The scenario that a player runs. A recording has none, so it cannot be changed or judged.
fn scenario_of(player: &Player) -> Result<&Scenario, RequestError> {
    player.scenario().ok_or_else(|| "this is a recording, not a simulation".to_owned())
}

/// A recording with its members, its last turning points, and its end.
fn describe_recording(player: &Player, language: Language) -> Result<Value, RequestError> {
    let RecordingSummary { system, began_ns, members } =
        player.recording().ok_or("no recording is open")?;
    let member = |member: &RecordedMember| {
        let RecordedMember { number, name, reach, missing_because } = member;
        let reach = reach.map(|(begins_ns, ends_ns, inputs)| {
            json!({ "begins": to_us(begins_ns), "ends": to_us(ends_ns), "inputs": inputs })
        });
        json!({ "id": number.0, "name": name, "reach": reach, "missing": missing_because })
    };
    let steps = player.timeline.steps.iter().enumerate().rev();
    let turning_points = steps
        .filter(|(_, step)| step.importance() == Importance::TurningPoint)
        .take(TURNING_POINTS_MAX)
        .map(|(number, step)| summary(number, step, language));
    Ok(json!({
        "about": {
            "scenario": null,
            "system": system,
            "systems": SYSTEMS,
            "mutant": null,
            "nodes": members.len(),
            "clients": 0,
            "end": to_us(player.end_ns()),
            "recording": {
                "began": began_ns / 1_000_000,
                "begins": player.timeline.steps.first().map(|step| to_us(step.at_ns)),
                "members": members.iter().map(member).collect::<Vec<_>>(),
            },
        },
        "progress": progress(player, true, language),
        "turningPoints": turning_points.collect::<Vec<_>>(),
    }))
}

/// The properties of a scenario that stay the same while it runs.
fn about(player: &Player) -> Value {
    let scenario = player.scenario().expect("a recording is described elsewhere");
    let settings = scenario.settings();
    json!({
        "scenario": scenario.to_string(),
        "system": scenario.system.name(),
        "systems": SYSTEMS,
        "mutant": scenario.mutant.map(|mutant| mutant.name),
        "nodes": settings.nodes + settings.spares,
        "clients": settings.clients.count,
        "electionTimeoutMax": to_us(2 * settings.election_ns_min),
        "end": to_us(player.end_ns()),
    })
}

fn list_mutants(language: Language) -> Value {
    let mutants = MUTANTS.iter().map(|mutant| {
        let Mutant { name, system, description } = mutant;
        json!({ "name": name, "system": system, "says": language.choose(*description) })
    });
    json!({ "mutants": mutants.collect::<Vec<_>>() })
}

fn text_field<'a>(request: &'a Value, name: &str) -> Result<&'a str, RequestError> {
    request[name].as_str().ok_or_else(|| format!("`{name}` is missing"))
}

fn number_field(request: &Value, name: &str) -> Result<u64, RequestError> {
    request[name].as_u64().ok_or_else(|| format!("`{name}` must be a number"))
}

fn index_field(request: &Value, name: &str) -> Result<usize, RequestError> {
    number_field(request, name).map(|number| usize::try_from(number).unwrap_or(usize::MAX))
}

/// Reads a moment, which the page gives in microseconds, as nanoseconds.
fn time_field(request: &Value, name: &str) -> Result<u64, RequestError> {
    let us = request[name].as_f64().filter(|us| *us >= 0.0);
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "it is not negative, and `as` saturates"
    )]
    let ns = us.map(|us| (us * 1_000.0).round() as u64);
    ns.ok_or_else(|| format!("`{name}` must be a time in microseconds"))
}

/// The step with the requested number, or the last one up to the requested moment.
fn requested_step(player: &Player, request: &Value) -> Result<usize, RequestError> {
    if request["us"].is_null() {
        return index_field(request, "step");
    }
    let at_ns = time_field(request, "us")?;
    let steps = &player.timeline.steps;
    Ok(steps.partition_point(|step| step.at_ns <= at_ns).saturating_sub(1))
}

/// Converts a moment for the page. A double can represent every nanosecond of a hundred days.
#[expect(clippy::cast_precision_loss, reason = "runs are short")]
pub(crate) fn to_us(ns: u64) -> f64 {
    ns as f64 / 1_000.0
}

pub(crate) fn progress(player: &Player, is_reached: bool, language: Language) -> Value {
    json!({
        "isThere": is_reached,
        "now": to_us(player.now_ns()),
        "steps": player.timeline.steps.len(),
        "isOver": player.is_over(),
        "found": player.finding().map(|finding| describe_finding(finding, language)),
    })
}

/// The cluster at a step. `contents_of` is the node whose stored data is listed.
fn moment(
    player: &Player,
    step_number: usize,
    contents_of: Option<NodeId>,
    language: Language,
) -> Result<Value, RequestError> {
    let timeline = &player.timeline;
    let step = timeline
        .steps
        .get(step_number)
        .ok_or_else(|| format!("there is no step {step_number} yet"))?;
    let next_step = timeline.steps.get(step_number + 1);
    let until_ns = next_step.map_or_else(|| player.now_ns(), |next| next.at_ns);
    let nodes = timeline.nodes.iter().zip(1..);
    let nodes = nodes.map(|(track, id)| node(id, track.at(step_number).map(AsRef::as_ref)));
    let clients = timeline.clients.iter().enumerate();
    let clients =
        clients.map(|(id, track)| client(id, track.at(step_number).map(AsRef::as_ref), language));
    let messages = timeline.messages[step.first_in_flight..].iter();
    let messages = messages
        .take_while(|message| message.sent_ns <= step.at_ns)
        .filter(|message| message.end_ns.is_none_or(|end_ns| end_ns > step.at_ns));
    let links = timeline.faulty_links.at(step_number).into_iter().flatten();
    let links =
        links.map(|(from, to, fault)| json!({ "from": from.0, "to": to.0, "fault": fault }));
    let contents_of = contents_of.or_else(|| timeline.leader_at(step_number)).unwrap_or(NodeId(1));
    let tables = player.contents_at(contents_of, step_number);
    let tables = tables.iter().map(|table| table.to_json(language));
    let explanations = step.explanations.iter().map(|explanation| explanation.to_json(language));
    let mut response = summary(step_number, step, language);
    let details = json!({
        "until": to_us(until_ns),
        "steps": timeline.steps.len(),
        "nodes": nodes.collect::<Vec<_>>(),
        "clients": clients.collect::<Vec<_>>(),
        "flights": messages.map(message).collect::<Vec<_>>(),
        "links": links.collect::<Vec<_>>(),
        "contents": { "node": contents_of.0, "tables": tables.collect::<Vec<_>>() },
        "told": explanations.collect::<Vec<_>>(),
        "lines": step.trace_lines,
    });
    if let (Value::Object(response), Value::Object(details)) = (&mut response, details) {
        response.extend(details);
    }
    Ok(response)
}

/// What has happened up to a step, and what each node has stored as a result.
fn history(player: &Player, step: usize, messages_max: usize, language: Language) -> Value {
    let timeline = &player.timeline;
    let sent =
        timeline.messages.partition_point(|message| message.sent_ns <= timeline.steps[step].at_ns);
    let messages = timeline.messages[sent.saturating_sub(messages_max)..sent].iter();
    let stored = (1..).map(NodeId).take(timeline.nodes.len()).map(|node| {
        let since = player.view_at(node, step).map_or(0, |(since, _)| *since);
        let tables = player.contents_at(node, step);
        let tables: Value = tables.iter().map(|table| table.to_json(language)).collect();
        json!({ "since": to_us(timeline.steps[since].at_ns), "tables": tables })
    });
    json!({
        "requests": list_requests(timeline, step, language),
        "changes": list_changes(timeline, step),
        "messages": messages.map(message).collect::<Value>(),
        "stored": stored.collect::<Value>(),
    })
}

fn node(id: u64, view: Option<&NodeView>) -> Value {
    let unused = NodeView::default();
    let view = view.unwrap_or(&unused);
    let NodeView {
        state,
        role,
        term,
        vote,
        leader,
        commit,
        applied,
        durable,
        is_log_uncertain,
        election_at_ns,
        progress,
        log,
        dht,
        store,
    } = view;
    let peer = |(id, peer): (&NodeId, &PeerStatus)| {
        let matched = peer.matched.0;
        let next = peer.next.0;
        json!({ "id": id.0, "matched": matched, "next": next })
    };
    json!({
        "id": id,
        "state": state.name(),
        "role": role.name(),
        "term": term.0,
        "vote": vote.map(|vote| vote.0),
        "leader": leader.map(|leader| leader.0),
        "commit": commit.0,
        "applied": applied.0,
        "durable": durable.0,
        "isInDoubt": is_log_uncertain,
        "stands": election_at_ns.map(to_us),
        "progress": progress.iter().map(peer).collect::<Vec<_>>(),
        "log": log.iter().map(entry).collect::<Vec<_>>(),
        "look": dht.as_ref().map(|state| state.to_json()),
        "store": store.as_ref().map(|state| state.to_json()),
    })
}

fn entry(EntryView { index, term, kind, text, write }: &EntryView) -> Value {
    let kind = match kind {
        EntryKind::Command => "command",
        EntryKind::Noop => "no-op",
        EntryKind::Tick | EntryKind::Configuration | EntryKind::Format => "internal",
    };
    let write = write.as_ref().map(|write| json!({ "key": write.key, "value": write.value }));
    json!({ "index": index.0, "term": term.0, "kind": kind, "text": &**text, "write": write })
}

fn client(id: usize, view: Option<&ClientView>, language: Language) -> Value {
    let idle = ClientView::default();
    let ClientView { operation, node, last_result, caption } = view.unwrap_or(&idle);
    let told = |result: &LastResult| json!({ "text": result.text, "outcome": outcome_name(result.outcome) });
    let describe = |OperationCaption { call, result }: &OperationCaption| {
        json!({
            "call": language.choose(call.texts()),
            "result": language.choose(result.texts()),
            "read": read_values(result),
        })
    };
    json!({
        "id": id,
        "wants": operation,
        "asks": node.map(|node| node.0),
        "told": last_result.as_ref().map(told),
        "caption": caption.as_ref().map(describe),
    })
}

fn message(message: &MessageInFlight) -> Value {
    let fate = match message.fate {
        SendOutcome::InFlight => "arrives",
        SendOutcome::Lost => "lost",
        SendOutcome::Cut => "cut",
    };
    json!({
        "id": message.id,
        "from": message.from.0,
        "to": message.to.0,
        "kind": message.kind,
        "text": message.text,
        "sent": to_us(message.sent_ns),
        "end": message.end_ns.map(to_us),
        "fate": fate,
        "answer": message.answer,
    })
}

/// A step with its most important sentence, or with the first line of its trace if it has none.
fn summary(step_number: usize, step: &Step, language: Language) -> Value {
    let main_explanation = step.explanations_from(step.importance()).next();
    let text = main_explanation.map_or_else(
        || step.trace_lines.first().cloned().unwrap_or_default(),
        |explanation| explanation.text(language),
    );
    let lane = match step.lane {
        Lane::Node(node) => json!({ "kind": "node", "id": node.0 }),
        Lane::Client(client) => json!({ "kind": "client", "id": client }),
        Lane::Environment => json!({ "kind": "world" }),
    };
    json!({
        "step": step_number,
        "event": step.event,
        "at": to_us(step.at_ns),
        "lane": lane,
        "weight": step.importance() as u8,
        "says": text,
    })
}

fn requested_importance(request: &Value) -> Importance {
    match request["weight"].as_u64() {
        Some(0) => Importance::Routine,
        Some(2) => Importance::TurningPoint,
        _ => Importance::Notable,
    }
}

/// Finds the next step that is important enough, or the previous one if `by` is -1.
fn find_step(player: &Player, request: &Value) -> Result<Value, RequestError> {
    let steps = &player.timeline.steps;
    let from = index_field(request, "step")?;
    let min = requested_importance(request);
    let is_important = |index: &usize| steps[*index].importance() >= min;
    let step = if request["by"].as_i64() == Some(-1) {
        (0..from.min(steps.len())).rev().find(is_important)
    } else {
        (from.saturating_add(1)..steps.len()).find(is_important)
    };
    Ok(json!({ "step": step }))
}

/// A step, with up to `count` steps before it and after it that are important enough.
fn steps_around(
    player: &Player,
    request: &Value,
    language: Language,
) -> Result<Value, RequestError> {
    let steps = &player.timeline.steps;
    let from = index_field(request, "step")?;
    let min = requested_importance(request);
    let count = index_field(request, "count")?.min(1_000);
    let is_listed = |index: &usize| *index == from || steps[*index].importance() >= min;
    let mut before: Vec<usize> =
        (0..from.min(steps.len())).rev().filter(is_listed).take(count).collect();
    before.reverse();
    let rest = (from..steps.len()).filter(is_listed).take(count + 1);
    let summaries =
        before.into_iter().chain(rest).map(|index| summary(index, &steps[index], language));
    Ok(json!({ "steps": summaries.collect::<Vec<_>>() }))
}

/// The scenario up to the requested step, and the moment right after it. Later actions are dropped, because the reader
/// planned them for another course of events.
fn scenario_up_to(player: &Player, request: &Value) -> Result<(Scenario, u64), RequestError> {
    let step = player.timeline.steps.get(index_field(request, "step")?);
    let step = step.ok_or("there is no such step yet")?;
    let at_ns = step.at_ns + 1;
    let mut scenario = scenario_of(player)?.clone();
    scenario.actions.retain(|action| action.at_ns <= at_ns);
    Ok((scenario, at_ns))
}

fn add_split_vote(player: &Player, request: &Value) -> Result<Value, RequestError> {
    let (scenario, at_ns) = scenario_up_to(player, request)?;
    let plan = plan_split_vote(scenario, &player.timeline, index_field(request, "step")?);
    Ok(json!({ "scenario": plan.map(|plan| plan.to_string()), "at": to_us(at_ns) }))
}

/// Adds an action to the scenario right after a step.
fn add_action(player: &Player, request: &Value) -> Result<Value, RequestError> {
    let (mut scenario, at_ns) = scenario_up_to(player, request)?;
    for text in text_field(request, "action")?.split(',') {
        // An action may begin with a delay in milliseconds.
        let has_delay = text.starts_with(|first: char| first.is_ascii_digit());
        let text = if has_delay { text.to_owned() } else { format!("0:{text}") };
        for action in clusters::parse_actions(&text).map_err(|unknown| unknown.to_string())? {
            scenario.actions.push(ScheduledAction { at_ns: at_ns + action.at_ns, ..action });
        }
    }
    let checked = scenario.check().and_then(|()| scenario.check_action_targets());
    checked.map_err(|malformed| malformed.to_string())?;
    Ok(json!({ "scenario": scenario.to_string(), "at": to_us(at_ns) }))
}

fn code(item: &str) -> Result<Value, RequestError> {
    let excerpt = excerpt(item).ok_or_else(|| format!("`{item}` is not shown here"))?;
    let mut response = Map::new();
    response.insert("path".into(), excerpt.path.into());
    response.insert("line".into(), excerpt.line.into());
    response.insert("text".into(), excerpt.text.into());
    Ok(Value::Object(response))
}
