//! Programs run by the wall clock.

use std::time::Duration;

use archipel_process_runner::run_in_real_time;
use harness::Folder;
use node_tester::{
    SECOND_NS,
    options::{Options, Selection},
    run::Run,
    trace::Fate,
    workloads::WorkloadKind,
};

use crate::samples::sample;

#[test]
fn nodes_that_fill_each_others_pipes_do_not_block_the_lab() {
    // The run sends no requests, because they would need a reply within a second, which a busy machine may not manage.
    let options = Options {
        is_real_time: true,
        time_limit_ns: SECOND_NS,
        requests: Selection::of(&[]),
        ..Options::new(WorkloadKind::Echo, 3)
    };
    let folder = Folder::new("bulky");
    let mut program = sample("python3", "bulky.py", &[folder.path().to_str().unwrap()]);
    program.limits.stall = Duration::from_secs(3600);
    let report = run_in_real_time(Run::new(&options, 1).unwrap(), &vec![program; 3]);
    assert_eq!(report.failure, None);
    let ballast = report.trace.messages.iter().filter(|message| &*message.kind == "ballast");
    assert_eq!(ballast.filter(|message| matches!(message.fate, Fate::Delivered(_))).count(), 40);
}
