//! Programs run by the wall clock.

use archipel_runner::run_in_real_time;
use tester::{SECOND_NS, options::Options, run::Run, trace::Fate, workloads::WorkloadKind};

use crate::samples::sample;

#[test]
fn nodes_that_fill_the_pipes_of_each_other_do_not_block_the_lab() {
    let options = Options {
        is_real_time: true,
        time_limit_ns: 2 * SECOND_NS,
        rate: 20.0,
        ..Options::new(WorkloadKind::Echo, 2)
    };
    let program = sample("python3", "bulky.py", &[]);
    let report = run_in_real_time(Run::new(&options, 1).unwrap(), &[program.clone(), program]);
    assert_eq!(report.failure, None);
    let ballast = report.trace.messages.iter().filter(|message| &*message.kind == "ballast");
    assert_eq!(ballast.filter(|message| matches!(message.fate, Fate::Delivered(_))).count(), 40);
}
