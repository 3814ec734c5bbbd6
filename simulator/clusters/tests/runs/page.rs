//! The page of a run contains the events of the run.

use std::{cell::RefCell, rc::Rc};

use archipel_clusters::{KvCluster, page::PageRecorder};
use engine::{
    Finding, MessageSource, Observer, OperationResult, Report, SendOutcome, Settings, TraceEvent,
    run,
};
use kernel::{NodeId, PeerId, Role, Term};
use serde_json::Value;

/// The JSON in a page.
fn run_json(page: &str) -> Value {
    let start = "<script type=\"application/json\" id=\"run\">";
    let (_, rest) = page.split_once(start).expect("the page carries its run");
    let (json, _) = rest.split_once("</script>").expect("the run ends");
    serde_json::from_str(json).expect("what the page carries is JSON")
}

/// Settings with a short fault phase.
fn short_settings(seed: u64) -> Settings {
    Settings { chaos_ns: 500_000_000, has_minority_trial: false, ..Settings::draw(seed) }
}

fn record_run(seed: u64) -> (Report, PageRecorder) {
    let recorder = Rc::new(RefCell::new(PageRecorder::new()));
    let observer = Box::new(Rc::clone(&recorder));
    let report = run(KvCluster::draw(seed), short_settings(seed), Some(observer));
    (report.unwrap_or_else(|finding| panic!("{finding}")), recorder.take())
}

fn list<'a>(run: &'a Value, name: &str) -> &'a Vec<Value> {
    run[name].as_array().unwrap_or_else(|| panic!("{name} is a list"))
}

#[test]
fn a_page_contains_the_run() {
    let seed = 6;
    let (report, recorder) = record_run(seed);
    let settings = Settings::draw(seed);
    let page = recorder.render("seed 6", None, "archipel sim --seed 6");
    let run = run_json(&page);
    assert_eq!(run["seed"], seed);
    assert_eq!(run["since"], 0, "a short run is recorded completely");
    assert_eq!(run["found"], Value::Null);
    let nodes = usize::try_from(settings.nodes + settings.spares).unwrap();
    assert_eq!(list(&run, "nodes").len(), nodes);
    assert_eq!(list(&run, "parts").len(), nodes);
    assert_eq!(run["clients"], settings.clients.count);
    let operations_with = |outcome: u64| {
        let has_outcome = |operation: &&Value| operation[3] == outcome;
        list(&run, "operations").iter().filter(has_outcome).count() as u64
    };
    let counters = report.counters;
    assert_eq!(operations_with(0), counters.reads + counters.writes + counters.mismatches);
    assert_eq!(operations_with(2), counters.unknown);
    let messages = &run["messages"];
    let numbers = list(messages, "numbers");
    let names: Vec<&str> = list(messages, "kinds").iter().filter_map(Value::as_str).collect();
    assert!(names.contains(&"Append") && names.contains(&"PreVote"), "{names:?}");
    let lost = numbers.chunks(8).filter(|message| message[5] == 1).count() as u64;
    assert_eq!(lost, counters.lost);
    let is_leader = |part: &Value| part[1] == 5;
    let parts = list(&run, "parts").iter().flat_map(|parts| parts.as_array().unwrap());
    assert!(parts.filter(|part| is_leader(part)).count() as u64 >= counters.leaders);
    assert!(page.contains("Nothing was found."));
    assert!(!page.contains("http://") && !page.contains("https://"), "the page is self-contained");
}

#[test]
fn an_arrival_refers_to_its_line_in_the_trace() {
    let (_, recorder) = record_run(3);
    let run = run_json(&recorder.render("", None, ""));
    let texts = list(&run["events"], "texts");
    let nodes = list(&run, "nodes");
    let mut arrivals = 0;
    for message in list(&run["messages"], "numbers").chunks(8) {
        let number = |field: usize| message[field].as_i64().unwrap();
        let node = |field: usize| nodes[usize::try_from(number(field)).unwrap()].clone();
        let from = node(2);
        let to = node(3);
        let kind = run["messages"]["kinds"][usize::try_from(number(4)).unwrap()].as_str().unwrap();
        if let Ok(event) = usize::try_from(number(7)) {
            let text = texts[event].as_str().unwrap();
            assert!(text.starts_with(&format!("{to} ← {from} {kind}")), "{text}");
            arrivals += 1;
        }
        if let Ok(event) = usize::try_from(number(6)) {
            let text = texts[event].as_str().unwrap();
            assert!(text.contains(&format!("→ {to} {kind}")), "{text}");
        }
    }
    assert!(arrivals > 100);
}

fn begin(recorder: &mut PageRecorder) {
    let begins = TraceEvent::SimulationBegins {
        seed: 7,
        founders: vec![NodeId(1), NodeId(2)],
        spares: vec![],
        clients: 1,
    };
    recorder.observe(0, &begins);
}

#[test]
fn a_finding_is_shown_first_and_is_escaped() {
    let mut recorder = PageRecorder::new();
    begin(&mut recorder);
    let me = PeerId { node: NodeId(1), incarnation: kernel::Incarnation(1) };
    recorder.observe(1_000, &TraceEvent::Started { node: me });
    let role = Role::Leader;
    let term = Term(4);
    recorder
        .observe(2_000, &TraceEvent::RoleChanged { node: me, role, term, leader: Some(NodeId(1)) });
    recorder.observe(
        3_000,
        &TraceEvent::Invoked { client: 0, operation: "key1 read".to_owned().into() },
    );
    recorder.observe(3_000, &TraceEvent::RequestSent { client: 0, node: Some(NodeId(1)) });
    let ended = TraceEvent::OperationEnded {
        client: 0,
        outcome: OperationResult::Unknown,
        text: "unknown".into(),
    };
    recorder.observe(4_000, &ended);
    let text = "</script><b>both lead</b>";
    recorder.observe(
        5_000,
        &TraceEvent::FindingReported {
            finding: Finding::safety(text.into()),
            violated_at_ns: 4_000,
        },
    );
    let page = recorder.render("a & b", None, "archipel sim --seed 7");
    let run = run_json(&page);
    assert_eq!(
        run["found"]["at"], 4,
        "the finding has the time of the violation, not of the check"
    );
    assert_eq!(run["found"]["text"], format!("safety violation: {text}"));
    assert_eq!(run["parts"][0], serde_json::json!([[1, 2, 0, 0], [2, 5, 4, 1]]));
    let operation = serde_json::json!([0, 3, 4, 2, "key1 read", "", [[3, 1]]]);
    assert_eq!(run["operations"][0], operation);
    assert!(page.contains("<h1>a &amp; b</h1>"));
    assert!(page.contains("safety violation: &lt;/script&gt;&lt;b&gt;both lead&lt;/b&gt;"));
    assert!(!page.contains("<b>both lead"));
    // A panic is known only to the caller, who caught it.
    let page = recorder.render("", Some("terms go forward"), "");
    assert_eq!(run_json(&page)["found"]["text"], "terms go forward");
}

#[test]
fn the_page_of_a_long_run_shows_the_end_of_the_run() {
    let mut recorder = PageRecorder::new();
    begin(&mut recorder);
    let from = PeerId { node: NodeId(1), incarnation: kernel::Incarnation(1) };
    let to = NodeId(2);
    recorder.observe(500, &TraceEvent::Started { node: from });
    let role = Role::Leader;
    let term = Term(4);
    recorder.observe(
        300_000_000,
        &TraceEvent::RoleChanged { node: from, role, term, leader: Some(from.node) },
    );
    for message in 1..=50_000 {
        let text = format!("Append@1 {message} {}", "entries ".repeat(20));
        let at_ns = message * 100_000;
        let layer = MessageSource::Snapshot;
        let sent_text = text.clone();
        let fate = SendOutcome::InFlight;
        recorder.observe(
            at_ns,
            &TraceEvent::MessageSent {
                message,
                from,
                to,
                layer,
                kind: "Append",
                text: sent_text,
                fate,
            },
        );
        recorder.observe(
            at_ns,
            &TraceEvent::MessageArrived { message, from, to, text, is_received: true },
        );
    }
    assert_eq!(
        recorder.rerun_until_ns(None),
        Some(800_000_000),
        "the last election is the interesting part"
    );
    let finding = Finding::safety("both lead".into());
    recorder.observe(
        6_000_000_000,
        &TraceEvent::FindingReported { finding, violated_at_ns: 1_000_000_000 },
    );
    assert_eq!(
        recorder.rerun_until_ns(None),
        Some(1_500_000_000),
        "the events before the finding were dropped"
    );
    assert_eq!(
        recorder.rerun_until_ns(Some(700_000_000)),
        Some(1_200_000_000),
        "the caller can choose another time"
    );
    assert_eq!(recorder.rerun_until_ns(Some(5_900_000_000)), None);
    let page = recorder.render("", None, "");
    assert!(page.len() < 5_000_000, "{} bytes", page.len());
    assert!(page.contains("This run is long"));
    let run = run_json(&page);
    assert_eq!(
        run["parts"][0].as_array().unwrap().len(),
        2,
        "role changes are recorded for the whole run"
    );
    let since = run["since"].as_u64().unwrap();
    let numbers = list(&run["messages"], "numbers");
    assert!(since > 1_000_000 && numbers[0].as_u64().unwrap() >= since);
    assert!(numbers.len() / 8 > 1_000);
    for message in numbers.chunks(8) {
        assert!(message[7].as_i64().unwrap() >= 0, "each arrival has its line");
    }
}

#[test]
fn a_run_can_be_recorded_up_to_a_moment() {
    let until_ns = 2_000_000_000;
    let recorder = Rc::new(RefCell::new(PageRecorder::until(until_ns)));
    let observer = Box::new(Rc::clone(&recorder));
    let report = run(KvCluster::draw(3), Settings::draw(3), Some(observer));
    let page = recorder.take().render("", None, "");
    assert!(page.contains("are shown from 0.00 s to 2.00 s"));
    let run = run_json(&page);
    let counters = report.unwrap_or_else(|finding| panic!("{finding}")).counters;
    assert_eq!(run["end"].as_u64().unwrap() / 1_000, counters.virtual_ms);
    let events = list(&run["events"], "times").iter().filter_map(Value::as_u64).sum::<u64>();
    let last_send =
        list(&run["messages"], "numbers").chunks(8).filter_map(|one| one[0].as_u64()).sum::<u64>();
    assert!(
        (1_900_000..=2_000_000).contains(&events) && events >= last_send,
        "{events}, {last_send}"
    );
}
