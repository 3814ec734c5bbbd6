//! A check ends after a limited amount of work, whatever the program does.

use archipel_labs::{CodeLanguage, Lab, Place, Plan};
use node_tester::language::Language;

use crate::judge;

/// The solution of `dht` with a wrong arc test, so that a node forwards the requests for its own keys.
fn circling_dht() -> String {
    let test = "return start == end or 0 < distance(key, start) <= distance(end, start)\n    if start < end:";
    judge::edited("dht", &[("if start < end:", test)])
}

fn check(plan: Plan, program: &str) -> archipel_labs::Grade {
    judge::grade_text(Plan { shrinks: false, ..plan }, CodeLanguage::Python, program)
}

fn only_scene(lab: &str, scene: &str) -> Plan {
    let lab = Lab::named(lab).unwrap();
    Plan::whole(lab, Language::English).only(Place::Scene(lab.scene_named(scene).unwrap()))
}

#[test]
fn a_find_in_a_routing_loop_ends_its_scene() {
    let failure =
        check(only_scene("dht", "sixteen-nodes"), &circling_dht()).first_failure().unwrap();
    assert!(failure.rule == "owner" && failure.story.contains("back to you"), "{failure:?}");
}

#[test]
fn requests_that_a_node_keeps_forwarding_are_reported_as_a_routing_loop() {
    let code = r#"
@node.on("who_leads")
def pass_on(message):
    node.call(node.id, {"type": "who_leads"}, print)
node.on_init(lambda: [pass_on(None) for _ in range(4)])
node.run()"#;
    let program = judge::edited("failover", &[("node.run()", code)]);
    let grade = check(only_scene("failover", "steady-leader"), &program);
    let failure = grade.first_failure().unwrap();
    assert!(failure.rule == "endless" && failure.story.contains("in a circle"), "{failure:?}");
    assert!(grade.scenes[0].1.work < 3_000);
}

#[test]
fn a_turn_with_thousands_of_messages_ends_its_scene() {
    let edit = ("for backup in self.backups:", "for backup in self.backups * 20_000:");
    let program = judge::edited("primary-backup", &[edit]);
    let grade = check(only_scene("primary-backup", "two-writes"), &program);
    assert_eq!(grade.first_failure().unwrap().rule, "endless");
    assert!(grade.scenes[0].1.work < 6_000);
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn requests_that_pile_up_end_a_run_soon() {
    // Each node forwards a write twice, and never answers it. The hop count makes the forwarded writes look different.
    let program = r#"
from node import Node
node = Node()
node.on("read")(lambda message: None)
@node.on("write")
def write(message):
    for peer in node.peers[:2]:
        node.call(peer, {**message["body"], "hop": message["body"].get("hop", 0) + 1}, print)
node.run()
"#;
    let grade = check(judge::only_runs("quorums"), program);
    let failure = grade.first_failure().unwrap();
    assert!(failure.rule == "flood" && failure.story.contains("sending `write`"), "{failure:?}");
    assert!(grade.report.unwrap().work < 50_000);
}

/// Checks the lab's solution with this code added, under the same CPU time limit as the command.
fn check_with_addition(plan: Plan, code: &str) -> archipel_labs::Grade {
    let program = judge::edited(&plan.lab.name, &[("node.run()", &format!("{code}\nnode.run()"))]);
    judge::grade_with(plan, CodeLanguage::Python, &program, |own, _| {
        own.limits.turn_average = Some(std::time::Duration::from_millis(25));
    })
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn timers_that_double_in_lockstep_are_not_mistaken_for_a_busy_loop() {
    let code = r"
@node.on_init
def double():
    node.after(0.1, double)
    node.after(0.1, double)";
    let grade = check_with_addition(only_scene("work-queue", "two-tasks"), code);
    let failure = grade.first_failure().unwrap();
    assert!(matches!(failure.rule, "hang" | "memory"), "{failure:?}");
    assert!(grade.scenes[0].1.work < 200);
}

/// The rule that the solution of `causal-order` breaks in its runs with this code added, and the work until then.
fn flood_runs(code: &str) -> (&'static str, u64) {
    let grade = check_with_addition(judge::only_runs("causal-order"), code);
    (grade.first_failure().unwrap().rule, grade.report.unwrap().work)
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn messages_and_timers_that_multiply_end_a_run_soon() {
    let messages = r#"
@node.on("noise")
def noise(message):
    for peer in node.peers:
        node.send(peer, {"type": "noise", "hop": message["body"]["hop"] + 1})
node.on_init(lambda: noise({"body": {"hop": 0}}))"#;
    let timers = r"
import random
@node.on_init
def double():
    for _ in range(2):
        node.after(random.uniform(0.1, 0.3), double)";
    // Timers that are due in the same millisecond share a turn, so the limit on processor time ends them.
    for (code, expected) in [(messages, "flood"), (timers, "hang")] {
        let (rule, work) = flood_runs(code);
        assert!(rule == expected && work < 40_000, "{rule} after {work}: {code}");
    }
}

#[test]
#[ignore = "takes long: `cargo xtask ci --only real` runs it"]
fn gossip_that_is_repeated_for_ever_fails_in_the_first_run() {
    let code = "node.every(0.2, lambda: node.every(0.5, send_gossip))";
    let grade = check_with_addition(judge::only_runs("basket"), code);
    let failure = grade.first_failure().unwrap();
    assert!(failure.rule == "flood" && failure.story.contains("steadily"), "{failure:?}");
    let report = grade.report.unwrap();
    assert!(report.seed == 1 && report.work < 15_000, "seed {}: {}", report.seed, report.work);
}
