//! Tests of whole runs, with small in-process programs as nodes.

use std::sync::Arc;

use serde_json::{Value, json};

use super::Run;
use crate::{
    MILLISECOND_NS, SECOND_NS,
    fault::Fault,
    message::{Message, node_name},
    options::{Nemesis, Options},
    playback::LabResponder,
    report::{Failure, Report},
    shrink::{ATTEMPTS, Part, shrink},
    trace::{Event, Fate, Party},
    turn::{Clock, Misbehaviour, Nodes, Output},
    workloads::WorkloadKind,
};

/// The behaviour of the nodes in [`Sets`]: correct, or with one specific bug.
#[derive(Clone, Copy, PartialEq)]
enum Style {
    /// Flushes an element before replying, and sends the set to all peers twice a second.
    Correct,
    /// Sends each update to the peers only once.
    NoRetries,
    /// Replies without flushing.
    EarlyReply,
    /// Answers every message from a peer with two messages.
    Endless,
    /// Sends every message from a peer back with a new `msg_id`.
    PingPong,
    /// Never answers `init`.
    Mute,
    /// Sends to a node that does not exist.
    WrongName,
    /// Calls the `lin-kv` service for each element.
    AsksService,
}

#[derive(Clone, Default)]
struct Set {
    is_running: bool,
    elements: Vec<Value>,
    /// The requests that wait for the disk, indexed by the `msg_id` of the disk request.
    waiting: Vec<Message>,
    gossip_at_ns: u64,
}

/// Nodes of the workload `g-set`.
struct Sets {
    style: Style,
    sets: Vec<Set>,
    turns: Vec<(usize, Clock)>,
}

impl Sets {
    fn new(style: Style, count: usize) -> Self {
        Self { style, sets: vec![Set::default(); count], turns: Vec::new() }
    }

    fn gossip(&self, node: usize) -> Vec<Message> {
        let body = json!({ "type": "gossip", "records": self.sets[node].elements });
        let peers = (0..self.sets.len()).filter(|peer| *peer != node);
        peers.map(|peer| Message::new(&node_name(node), &node_name(peer), body.clone())).collect()
    }

    fn handle(&mut self, node: usize, message: &Message) -> Vec<Message> {
        let set = &mut self.sets[node];
        let to = |dest, body| Message::new(&message.dest, dest, body);
        let added = message.body["records"]
            .as_array()
            .into_iter()
            .flatten()
            .chain(message.body.get("element"));
        for element in added {
            if !set.elements.contains(element) {
                set.elements.push(element.clone());
            }
        }

        let msg_id = set.waiting.len();
        let append = json!({ "type": "append", "record": message.body["element"] });
        let flush = [to("disk", append), to("disk", json!({ "type": "flush", "msg_id": msg_id }))];
        set.waiting.push(message.clone());

        match (message.kind(), self.style) {
            ("init", Style::Mute) => Vec::new(),
            ("init", _) => vec![to("disk", json!({ "type": "load", "msg_id": msg_id }))],
            ("add", Style::WrongName) => vec![to("n9", json!({}))],
            ("add", Style::AsksService) => vec![to("lin-kv", json!({ "type": "write" }))],
            ("add", Style::EarlyReply) => {
                vec![flush[0].clone(), message.reply(json!({ "type": "add_ok" }))]
            }
            ("add", Style::NoRetries) => [flush.to_vec(), self.gossip(node)].concat(),
            ("add", _) => flush.to_vec(),
            ("read", _) => vec![message.reply(json!({ "type": "read_ok", "value": set.elements }))],
            ("load_ok" | "flush_ok", _) => {
                let request = &set.waiting[message.in_reply_to().unwrap() as usize];
                vec![request.reply(json!({ "type": format!("{}_ok", request.kind()) }))]
            }
            ("gossip", Style::PingPong) => {
                vec![to(&message.src, json!({ "type": "gossip", "msg_id": msg_id }))]
            }
            ("gossip", Style::Endless) => vec![to(&message.src, json!({ "type": "gossip" })); 2],
            _ => Vec::new(),
        }
    }
}

impl Nodes for Sets {
    fn start(&mut self, node: usize, _: u64, _: Clock) -> Result<(), Misbehaviour> {
        assert!(!self.sets[node].is_running);
        self.sets[node] = Set { is_running: true, ..Set::default() };
        Ok(())
    }

    fn turn(
        &mut self,
        node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        assert!(self.sets[node].is_running);
        self.turns.push((node, clock));
        let mut messages = message.map(|message| self.handle(node, message)).unwrap_or_default();
        if self.sets[node].gossip_at_ns <= clock.monotonic_ns {
            self.sets[node].gossip_at_ns = clock.monotonic_ns + SECOND_NS / 2;
            if self.style != Style::NoRetries {
                messages.extend(self.gossip(node));
            }
        }

        let is_adding = message.is_some_and(|message| message.kind() == "add");
        let log = if is_adding { vec!["adding".to_owned()] } else { Vec::new() };
        let shown = Some(json!({ "count": self.sets[node].elements.len() }));
        Ok(Output {
            messages,
            log,
            shown,
            wake_ns: Some(self.sets[node].gossip_at_ns),
            ..Output::default()
        })
    }

    fn kill(&mut self, node: usize) {
        self.sets[node].is_running = false;
    }
}

fn options(nemeses: &[Nemesis]) -> Options {
    Options {
        rate: 10.0,
        time_limit_ns: 10 * SECOND_NS,
        nemeses: nemeses.iter().copied().collect(),
        nemesis_interval_ns: SECOND_NS,
        ..Options::new(WorkloadKind::GSet, 3)
    }
}

fn run(style: Style, options: &Options, seed: u64) -> Report {
    Run::new(options, seed).unwrap().finish_with(&mut Sets::new(style, options.node_count))
}

fn rule(report: &Report) -> Option<&str> {
    report.failure.as_ref().map(Failure::rule)
}

#[test]
fn a_correct_program_passes_under_all_faults_and_each_seed_is_reproducible() {
    let options = options(Nemesis::ALL);
    let reports: Vec<Report> = (0..20).map(|seed| run(Style::Correct, &options, seed)).collect();
    for report in &reports {
        assert_eq!(rule(report), None, "seed {}: {}", report.seed, report.explain());
        assert_eq!(report.history.iter().filter(|operation| operation.is_final).count(), 3);
    }

    assert_eq!(run(Style::Correct, &options, 0).hash, reports[0].hash);
    assert!(reports[0].first_difference(&reports[0]).is_none());
    assert!(
        reports[0].hash != reports[1].hash && reports[0].first_difference(&reports[1]).is_some()
    );

    // Every kind of network fault has occurred, and only messages between nodes were lost.
    let messages = || reports.iter().flat_map(|report| &report.trace.messages);
    assert!(
        messages().any(|sent| sent.fate == Fate::Cut)
            && messages().any(|sent| sent.fate == Fate::Lost)
    );
    assert!(
        messages().any(|sent| matches!(sent.fate, Fate::Missed(_)))
            && messages().any(|sent| sent.is_copy)
    );
    let is_between_nodes = |from, to| matches!((from, to), (Party::Node(_), Party::Node(_)));
    let mut failed = messages().filter(|sent| matches!(sent.fate, Fate::Cut | Fate::Lost));
    assert!(failed.all(|sent| is_between_nodes(sent.from, sent.to)));
}

#[test]
fn a_paused_node_gets_no_turn_and_a_skewed_clock_is_wrong_only_during_its_fault() {
    let options = options(&[Nemesis::Pause, Nemesis::Clock]);
    let mut nodes = Sets::new(Style::Correct, 3);
    let report = Run::new(&options, 1).unwrap().finish_with(&mut nodes);

    let steps = &report.trace.steps;
    let mut skewed_turns = 0;
    for (index, start) in steps.iter().enumerate() {
        let Event::FaultStart(fault @ (Fault::Pause(node) | Fault::Skew(node, _))) = &start.event
        else {
            continue;
        };
        let end = steps[index..]
            .iter()
            .find(|step| step.event == Event::FaultEnd(fault.clone()))
            .unwrap();
        let is_during =
            |clock: &Clock| start.at_ns < clock.monotonic_ns && clock.monotonic_ns < end.at_ns;
        for (_, clock) in
            nodes.turns.iter().filter(|(other, clock)| other == node && is_during(clock))
        {
            let Fault::Skew(_, ms) = fault else { panic!("n{node} ran while it was paused") };
            assert_eq!(
                clock.wall_ns,
                Clock::at(clock.monotonic_ns).wall_ns.saturating_add_signed(ms * 1_000_000)
            );
            skewed_turns += 1;
        }
    }

    let wrong = nodes.turns.iter().filter(|(_, clock)| *clock != Clock::at(clock.monotonic_ns));
    assert!(skewed_turns > 0 && wrong.count() == skewed_turns);
    assert!(steps.iter().any(|step| matches!(step.event, Event::FaultStart(Fault::Pause(_)))));
}

#[test]
fn messages_take_the_configured_latency_during_and_after_partitions() {
    let options = Options { latency_ns: 100 * MILLISECOND_NS, ..options(&[Nemesis::Partition]) };
    let report = run(Style::Correct, &options, 1);
    for sent in report.trace.messages.iter().filter(|sent| &*sent.kind == "gossip") {
        let is_on_time = sent.fate == Fate::Delivered(sent.sent_ns + options.latency_ns);
        assert!(is_on_time || matches!(sent.fate, Fate::Cut | Fate::InFlight), "{sent:?}");
    }
}

#[test]
fn a_reply_before_the_flush_is_caught_and_the_story_names_the_lost_record() {
    let options = options(&[Nemesis::PowerCut]);
    let failed: Vec<Report> = (0..10)
        .map(|seed| run(Style::EarlyReply, &options, seed))
        .filter(|report| report.failure.is_some())
        .collect();
    assert!(failed.len() >= 5, "{}", failed.len());

    let first = failed[0].clone();
    let story =
        shrink(first, |options| Some(run(Style::EarlyReply, options, failed[0].seed))).explain();
    assert!(story.contains("The power of") && story.contains("that it had not flushed"), "{story}");
}

#[test]
fn a_failure_shrinks_to_one_request_and_one_fault_and_shows_the_lost_message() {
    let options = options(&[Nemesis::Partition, Nemesis::Reorder]);
    let mut reports = (0..50).map(|seed| run(Style::NoRetries, &options, seed));
    let failed = reports.find(|report| report.failure.is_some()).unwrap();
    let seed = failed.seed;
    let shrunk = shrink(failed.clone(), |options| Some(run(Style::NoRetries, options, seed)));

    assert_eq!(rule(&shrunk), rule(&failed));
    assert_eq!(shrunk.history.iter().filter(|operation| !operation.is_final).count(), 1);
    assert_eq!(shrunk.fault_numbers.len(), 1);
    assert!(shrunk.explain().contains("but the link is cut."), "{}", shrunk.explain());
    assert_eq!(run(Style::NoRetries, &shrunk.options, seed).hash, shrunk.hash);
    assert_eq!(shrink(failed.clone(), |_| None).hash, failed.hash);
}

#[test]
fn shrinking_stops_at_the_attempt_limit_and_a_replay_is_not_shrunk_again() {
    let whole = Options { rate: 50.0, ..options(&[Nemesis::PowerCut]) };
    let mut reports = (0..10).map(|seed| run(Style::EarlyReply, &whole, seed));
    let failed = reports.find(|report| report.failure.is_some()).unwrap();
    let seed = failed.seed;
    let mut attempts = 0;
    // No smaller run fails here, so only the limit ends the search.
    let kept = shrink(failed.clone(), |_| {
        attempts += 1;
        Some(run(Style::Correct, &Options { time_limit_ns: 1, ..whole.clone() }, seed))
    });
    assert_eq!(attempts, ATTEMPTS);

    let part: Part = Part::of(&kept.options).to_string().parse().unwrap();
    let again = run(Style::EarlyReply, &part.apply(whole), seed);
    assert_eq!(again.hash, failed.hash);
    shrink(again, |_| panic!("a part is not shrunk again"));

    for text in ["", "2/3", "2/3/4/5", "x/all/all", "2/4-3/none", "-1/all/all"] {
        assert!(text.parse::<Part>().is_err(), "{text}");
    }
}

fn races(nemeses: &[Nemesis]) -> Options {
    Options { races: 12, rate: 0.0, time_limit_ns: 100 * SECOND_NS, ..options(nemeses) }
}

#[test]
fn races_inject_only_enabled_faults_and_a_correct_program_survives_them() {
    for nemesis in [Nemesis::Loss, Nemesis::Reorder, Nemesis::Duplicate, Nemesis::PowerCut] {
        let report = run(Style::Correct, &races(&[nemesis]), 1);
        assert_eq!((rule(&report), report.fault_numbers.len()), (None, 12), "{nemesis:?}");
        assert_eq!(report.hash, run(Style::Correct, &report.options, 1).hash);

        let messages = || report.trace.messages.iter().filter(|sent| &*sent.kind == "gossip");
        let is_late =
            |fate, sent_ns| matches!(fate, Fate::Delivered(ns) if ns > sent_ns + SECOND_NS);
        let seen = [
            (Nemesis::Loss, messages().any(|sent| matches!(sent.fate, Fate::Cut | Fate::Lost))),
            (Nemesis::Reorder, messages().any(|sent| is_late(sent.fate, sent.sent_ns))),
            (Nemesis::Duplicate, messages().any(|sent| sent.is_copy)),
            (
                Nemesis::PowerCut,
                report.trace.steps.iter().any(|step| matches!(step.event, Event::Crash(..))),
            ),
        ];
        assert!(seen.iter().all(|(kind, is_seen)| *is_seen == (*kind == nemesis)), "{seen:?}");
    }
}

#[test]
fn a_failure_in_a_race_shrinks_to_that_race() {
    let failed = run(Style::NoRetries, &races(&[Nemesis::Loss]), 1);
    let shrunk = shrink(failed, |options| Some(run(Style::NoRetries, options, 1)));
    assert_eq!((rule(&shrunk), shrunk.fault_numbers.len()), (Some("lost-value"), 1));
    assert!(shrunk.explain().contains("Only messages between"), "{}", shrunk.explain());
}

#[test]
fn a_story_says_that_a_killed_node_starts_again_when_the_faults_end() {
    let actions = vec!["100:power-cut:n0".parse().unwrap()];
    let story = run(Style::NoRetries, &Options { actions, ..options(&[]) }, 1).explain();
    assert!(story.contains("All faults end. n0, which was down, starts again."), "{story}");
}

#[test]
fn calling_a_service_that_the_lab_does_not_offer_fails_the_run() {
    let offered = run(Style::AsksService, &options(&[]), 1);
    assert_ne!(rule(&offered), Some("no-such-service"));
    let refused = run(Style::AsksService, &Options { services: [].into(), ..options(&[]) }, 1);
    assert_eq!(rule(&refused), Some("no-such-service"));
    assert!(refused.explain().contains("`lin-kv`, which this lab does not offer"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_node_that_breaks_the_protocol_is_named() {
    for (style, kind, text) in [
        (Style::Mute, "no-init", "n0 has not answered `init`"),
        (Style::WrongName, "bad-line", "`dest` is \"n9\""),
        (Style::PingPong, "flood", "the same messages 1000 times in a row"),
        (Style::Endless, "flood", "keeps sending `gossip`"),
    ] {
        let report = run(style, &options(&[]), 1);
        assert_eq!(rule(&report), Some(kind));
        assert!(
            report.explain().contains(text) && report.explain().contains("Its last input"),
            "{}",
            report.explain()
        );
    }
}

#[test]
fn options_beyond_the_limits_are_refused() {
    let valid = options(&[]);
    for (options, text) in [
        (Options { node_count: 0, ..valid.clone() }, "--node-count"),
        (Options { concurrency: usize::MAX, ..valid.clone() }, "--concurrency"),
        (Options { rate: f64::NAN, ..valid.clone() }, "--rate"),
        (Options { rate: -1.0, ..valid.clone() }, "--rate"),
        (Options { races: 1, ..valid.clone() }, "--races needs --nemesis"),
        (Options { races: u64::MAX, ..valid.clone() }, "--races must be at most"),
        (Options { rate: 1e6, ..valid.clone() }, "a million requests"),
        (
            Options { actions: vec!["1:power-cut:n3".parse().unwrap()], ..valid },
            "An action names a node",
        ),
    ] {
        assert!(Run::new(&options, 0).unwrap_err().contains(text), "{text}");
    }
}

#[test]
fn the_player_can_add_faults_to_a_run_but_a_url_cannot_choose_the_program() {
    let run_programs = |options: &Options, seed| Ok(Arc::new(run(Style::NoRetries, options, seed)));
    let mut responder = LabResponder::new(
        options(&[]),
        5,
        Box::new(run_programs),
        Box::new(LabResponder::scenario),
    );
    let mut ask = |request: Value| {
        serde_json::from_str::<Value>(&responder.respond(&request.to_string())).unwrap()
    };

    let refused = ask(json!({ "ask": "open", "scenario": "--bin other.py" }));
    assert_eq!(refused["error"], "the page's URL may set only --seed and --actions");
    assert_eq!(ask(json!({ "ask": "open", "scenario": "" }))["scenario"], "--seed 5");
    let progress = ask(json!({ "ask": "run" }));
    assert!(progress["found"].is_null());

    let moments = (0..200).map(|step| ask(json!({ "ask": "moment", "step": step })));
    let adding = moments.into_iter().find(|moment| moment["stderr"] == json!(["adding"])).unwrap();
    let nodes = adding["nodes"].as_array().unwrap();
    let changed = nodes.iter().find(|node| !node["lab"]["before"].is_null()).unwrap();
    assert_eq!(changed["lab"], json!({ "before": { "count": 0 }, "shown": { "count": 1 } }));
    assert_eq!(adding["flights"].as_array().unwrap().len(), 2);

    let action = format!("drop:{},cut:0to1,pause:2,repair-disk:0", adding["flights"][0]["id"]);
    let scenario =
        ask(json!({ "ask": "action", "step": adding["step"], "action": action }))["scenario"]
            .clone();
    assert_eq!(ask(json!({ "ask": "open", "scenario": scenario }))["scenario"], scenario);
    assert_eq!(
        ask(json!({ "ask": "moment", "step": adding["step"] }))["flights"][0]["fate"],
        "lost"
    );
    let later = ask(json!({ "ask": "moment", "us": 5e6 }));
    assert_eq!(
        (&later["links"], &later["nodes"][2]["state"]),
        (&json!([{ "from": 0, "to": 1, "fault": "cut" }]), &json!("paused"))
    );
    assert!(ask(json!({ "ask": "whole" }))["found"].is_string());

    // At the time limit, the added faults end and no further action is accepted.
    let last = ask(json!({ "ask": "moment", "us": 1e9 }));
    assert_eq!((&last["links"], &last["nodes"][2]["state"]), (&json!([]), &json!("up")));
    assert!(
        ask(json!({ "ask": "action", "step": last["step"], "action": "power-cut:1" }))["refusal"]
            .is_string()
    );
}
