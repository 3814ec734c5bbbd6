//! Programs run by the wall clock.

use archipel_runner::run_in_real_time;
use tester::{
    SECOND_NS,
    options::Options,
    report::Report,
    run::Run,
    trace::{Event, Fate},
    workloads::WorkloadKind,
};

use crate::samples::sample;

/// Runs two nodes for two seconds.
fn run_bulky(actions: &[&str]) -> Report {
    let options = Options {
        is_real_time: true,
        time_limit_ns: 2 * SECOND_NS,
        rate: 20.0,
        actions: actions.iter().map(|action| action.parse().unwrap()).collect(),
        ..Options::new(WorkloadKind::Echo, 2)
    };
    let program = sample("python3", "bulky.py", &[]);
    let report = run_in_real_time(Run::new(&options, 1).unwrap(), &[program.clone(), program]);
    assert_eq!(report.failure, None);
    report
}

#[test]
fn nodes_that_fill_the_pipes_of_each_other_do_not_block_the_lab() {
    let report = run_bulky(&[]);
    let ballast = report.trace.messages.iter().filter(|message| &*message.kind == "ballast");
    assert_eq!(ballast.filter(|message| matches!(message.fate, Fate::Delivered(_))).count(), 40);
}

#[test]
fn a_paused_node_does_not_run_until_it_is_resumed() {
    let report = run_bulky(&["500:pause:n0", "1500:resume:n0"]);
    let steps = &report.trace.steps;
    let mut phases = steps.split(|step| matches!(step.event, Event::Action(_))).map(|phase| {
        let of_n0 = phase.iter().filter(|step| matches!(step.event, Event::Turn(0, _)));
        of_n0.filter(|step| !step.log.is_empty()).count()
    });
    // The lab may read in the pause what the node wrote before it.
    assert!(phases.nth(1).unwrap() <= 2);
    assert!(phases.next().unwrap() > 0);
}
