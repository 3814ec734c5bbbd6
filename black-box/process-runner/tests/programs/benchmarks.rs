//! The speed of the lab. Run these in a release build on an idle machine, with `--ignored --nocapture`.

use std::time::{Duration, Instant};

use archipel_process_runner::{Lockstep, Program, run_in_real_time};
use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    options::{Nemesis, Options},
    report::Report,
    run::Run,
    trace::{Fate, Party},
    workloads::WorkloadKind,
};

fn examples(name: &str, options: &Options) -> Vec<Program> {
    vec![
        Program::new(vec![format!("../../course/examples/{name}").into()]).unwrap();
        options.node_count
    ]
}

/// The options of a challenge of Gossip Glomers, which lasts 20 seconds.
fn challenge(workload: WorkloadKind, node_count: usize, rate: f64) -> Options {
    Options { time_limit_ns: 20 * SECOND_NS, rate, ..Options::new(workload, node_count) }
}

fn in_virtual_time(options: &Options, seed: u64, lockstep: &mut Lockstep) -> Report {
    let report = Run::new(options, seed).unwrap().finish_with(lockstep);
    assert_eq!(report.failure, None);
    report
}

#[test]
#[ignore = "measures time"]
fn benchmark_a_challenge_on_five_nodes_takes_at_most_5_seconds() {
    let options = Options {
        nemeses: [Nemesis::Partition].into(),
        ..challenge(WorkloadKind::Broadcast, 5, 10.0)
    };
    let began = Instant::now();
    in_virtual_time(&options, 1, &mut Lockstep::new(examples("broadcast.py", &options)).unwrap());
    println!("challenge 3c takes {:.2?}", began.elapsed());
    assert!(began.elapsed() <= Duration::from_secs(5));
}

/// The median and the 99th percentile, in milliseconds.
fn percentiles(durations_ns: impl Iterator<Item = u64>) -> [f64; 2] {
    let mut sorted: Vec<u64> = durations_ns.collect();
    sorted.sort_unstable();
    [50, 99].map(|percent| sorted[sorted.len() * percent / 100] as f64 / MILLISECOND_NS as f64)
}

/// Compares a run in real time with one in virtual time, in which the lab and the programs take no time.
fn check_latencies(name: &str, options: Options) {
    let programs = examples(name, &options);
    let ideal = in_virtual_time(&options, 1, &mut Lockstep::new(programs.clone()).unwrap());
    let options = Options { is_real_time: true, ..options };
    let real = run_in_real_time(Run::new(&options, 1).unwrap(), &programs);
    assert_eq!(real.failure, None);

    let [ideal_ms, real_ms] = [&ideal, &real].map(|report| {
        percentiles(report.history.iter().map(|operation| operation.end.ns - operation.start.ns))
    });
    let late_ms = percentiles(real.trace.messages.iter().filter_map(|message| {
        let Fate::Delivered(at_ns) = message.fate else { return None };
        let has_no_latency = |party| matches!(party, Party::Client(_) | Party::Service("disk"));
        let is_inside = !has_no_latency(message.from) && !has_no_latency(message.to);
        (is_inside && message.sent_ns > real.began_ns)
            .then(|| at_ns - message.sent_ns - options.latency_ns)
    }));
    let requests = real.history.len();
    let ideal_requests = ideal.history.len();
    println!(
        "median and 99th percentile: messages are {late_ms:.2?} ms late, and requests take {real_ms:.2?} ms"
    );
    println!("{requests} requests; in virtual time {ideal_requests}, which take {ideal_ms:.2?} ms");
    assert!(late_ms[0] < 1.0 && late_ms[1] < 5.0);
    assert!(real_ms[0] < ideal_ms[0] + 2.0);
    assert!(requests * 10 >= ideal_requests * 9);
}

#[test]
#[ignore = "measures time"]
fn benchmark_real_time_handles_25_nodes() {
    let options = Options {
        latency_ns: 100 * MILLISECOND_NS,
        ..challenge(WorkloadKind::Broadcast, 25, 100.0)
    };
    check_latencies("broadcast.py", options);
}

#[test]
#[ignore = "measures time"]
fn benchmark_real_time_handles_1000_requests_a_second() {
    check_latencies(
        "kafka.py",
        Options { concurrency: 4, ..challenge(WorkloadKind::Kafka, 2, 1000.0) },
    );
}
