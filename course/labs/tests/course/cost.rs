//! A solved lab shows its cost, beside the figures of our solution if they come from the same runs.

use std::fs;

use archipel_labs::{
    CodeLanguage, CostFigures, Grade, Lab, LabFolder, Plan, SolutionCosts, Version,
};
use node_tester::language::Language;
use serde_json::json;

use crate::judge;

/// Another version of Python may iterate over a set in another order, which changes a run a little.
const TOLERANCE: f64 = 0.05;

/// The figures of a version in Python, in the first run of each kind.
fn measure(lab: &'static Lab, version: Version) -> CostFigures {
    let kinds = lab.runs().len() as u64;
    let plan = Plan { scenes: Vec::new(), ..Plan::whole(lab, Language::English).with_seeds(kinds) };
    let program = lab.program(CodeLanguage::Python, version, Language::English).unwrap();
    let grade = judge::grade_text(plan, CodeLanguage::Python, &program);
    assert_eq!(grade.story(), None);
    CostFigures::of(&grade.cost)
}

/// The figures of the short solution, if the lab has one. `long` holds the figures of the full solution.
fn measure_short(lab: &'static Lab, long: CostFigures) -> Option<CostFigures> {
    lab.has_short_starter().then(|| {
        match judge::has_other_short_solution(lab, CodeLanguage::Python) {
            true => measure(lab, Version::ShortSolution),
            false => long,
        }
    })
}

/// Measures the Python solutions, and writes the lab's `cost.toml`.
pub(crate) fn record(lab: &'static Lab) {
    let add = |head: String, figures: CostFigures| {
        figures.entries().fold(head, |text, (key, figure)| format!("{text}{key} = {figure}\n"))
    };
    let head =
        "# Generated: the cost of the Python solution. course/labs/README.md has the command.\n";
    let long = measure(lab, Version::Solution);
    let mut text = add(head.to_owned(), long);
    if let Some(short) = measure_short(lab, long) {
        text = add(format!("{text}\n[{}]\n", SolutionCosts::SHORT_KEY), short);
    }
    fs::write(judge::root().join(&lab.name).join(CostFigures::FILE), text).unwrap();
}

pub(crate) fn assert_is_recorded(grade: &Grade) {
    let lab = grade.plan.lab;
    let long = CostFigures::of(&grade.cost);
    let is_near = |(old, new): (f64, f64)| (old - new).abs() <= TOLERANCE * new;
    for (is_short, measured) in [(false, Some(long)), (true, measure_short(lab, long))] {
        let (Some(measured), recorded) = (measured, lab.cost.get(is_short)) else { continue };
        assert!(
            recorded.is_some_and(|recorded| recorded.0.into_iter().zip(measured.0).all(is_near)),
            "{}/cost.toml has {recorded:?}, not {measured:?}: run this test with UPDATE_GOLDENFILES=1",
            lab.name
        );
    }
}

/// A variant without scenes, whose manifest ends with these lines.
fn variant(original: &str, lines: &str) -> &'static Lab {
    let manifest = format!("variant-of = '{original}'\nscenes = []\n{lines}");
    let files = vec![("manifest.toml".to_owned(), manifest.into_bytes())];
    let folder = LabFolder { name: "mine".to_owned(), path: "mine".to_owned(), files };
    Box::leak(Box::new(Lab::read(&folder).unwrap()))
}

#[test]
fn a_variant_with_its_own_runs_shows_the_learners_cost_without_ours() {
    let program = r#"
from node import Disk, Node
node = Node()
disk = Disk(node)
node.on("note")(lambda _: None)
@node.on("echo")
def echo(message):
    node.send(node.id, {"type": "note"})
    disk.append(7)
    disk.after_flush(lambda: node.reply(message, {"type": "echo_ok", "echo": message["body"]["echo"]}))
node.run()
"#;
    let runs = "seeds = 1\n[[runs]]\nworkload = 'echo'\nnode-count = 1\nconcurrency = 1\nrate = 20\ntime-limit = '1s'";
    let plan = Plan::whole(variant("echo", runs), Language::French);
    let mut grade = judge::grade_text(plan, CodeLanguage::Python, program);
    let cost = grade.cost_table().unwrap().to_json();
    let figure = |key: &str| cost["yours"][key].as_f64().unwrap();
    let record_bytes = r#"{"type":"append","record":7}"#.len() as f64;
    assert_eq!(
        json!(["messages", "flushes", "diskBytes"].map(figure)),
        json!([2.0, 1.0, record_bytes])
    );
    assert!((1.0..8.0).contains(&figure("latencyMs")) && cost["ours"].is_null(), "{cost}");
    assert_eq!(grade.result()["cost"]["rows"][1], json!(["messages envoyés", "2,0"]));
    grade.seeds_passed = 0;
    assert!(grade.cost_table().is_none());
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn a_raft_that_sends_its_whole_log_passes_with_a_remark() {
    let edits = [
        ("first = self.next_index[peer]", "first = 1"),
        (" : first + ENTRIES_PER_APPEND_MAX]", ":]"),
    ];
    let plan = Plan::whole(variant("raft-log", "seeds = 2"), Language::English);
    let check = |edits| {
        judge::grade_text(plan.clone(), CodeLanguage::Python, &judge::edited("raft-log", edits))
    };
    let remarks = |grade: &Grade| grade.cost_table().unwrap().remarks().concat();
    assert_eq!(remarks(&check(&edits[..0])), "");
    let mut grade = check(&edits);
    println!("{}", grade.cost_table().unwrap().text());
    assert!(remarks(&grade).contains("a whole log"));
    for other in [plan.clone().starting_at(7), plan.in_real_time()] {
        grade.plan = other;
        assert!(grade.cost_table().unwrap().to_json()["ours"].is_null());
    }
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn the_solution_of_a_short_starter_is_compared_with_itself() {
    let lab = variant("raft-log", "seeds = 2");
    let program = lab.program(CodeLanguage::Python, Version::ShortSolution, Language::English);
    let plan = Plan { is_short: true, ..Plan::whole(lab, Language::English) };
    let grade = judge::grade_text(plan, CodeLanguage::Python, &program.unwrap());
    let cost = grade.cost_table().unwrap().to_json();
    assert!(cost["ours"]["flushes"].as_f64() > Some(0.0) && cost["remarks"] == json!([]), "{cost}");
}
