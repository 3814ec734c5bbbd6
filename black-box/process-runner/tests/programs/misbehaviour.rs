//! A program that misbehaves ends the run with one sentence, in virtual and in real time.

use std::time::Duration;

use archipel_process_runner::{Limits, Lockstep, Program, run_in_real_time};
use node_tester::{
    SECOND_NS, options::Options, report::Failure, run::Run, turn::Misbehaviour,
    workloads::WorkloadKind,
};

use crate::samples::{nodes, sample};

/// Low limits keep the samples small. Only the tests of hangs lower the limit on time.
const LIMITS: Limits = Limits {
    stall: Duration::from_secs(3600),
    turn_average: None,
    memory_bytes: 100 << 20,
    processes: 4,
    burst_bytes: 1 << 20,
};

fn misbehaviour_of(program: Program, is_real_time: bool, time_limit_s: u64) -> Misbehaviour {
    let time_limit_ns = time_limit_s * SECOND_NS;
    let options =
        Options { is_real_time, time_limit_ns, rate: 20.0, ..Options::new(WorkloadKind::Echo, 1) };
    let run = Run::new(&options, 1).unwrap();
    let report = match is_real_time {
        true => run_in_real_time(run, &[program]),
        false => run.finish_with(&mut Lockstep::new(vec![program]).unwrap()),
    };
    match report.failure {
        Some(Failure::Misbehaviour(misbehaviour)) => misbehaviour,
        other => panic!("the run ends with {other:?}"),
    }
}

/// Runs the sample in virtual and in real time, and checks the misbehaviour's kind and the start of its description.
fn check(how: &str, limits: Limits, kind: &str, beginning: &str) -> [Misbehaviour; 2] {
    let mut program = sample("python3", "misbehaving.py", &[how]);
    program.limits = limits;
    // In real time, only the end of a run shows that a reply is stuck.
    let time_limit_s = if how.starts_with("no-") { 1 } else { 240 };
    [false, true].map(|is_real_time| {
        let found = misbehaviour_of(program.clone(), is_real_time, time_limit_s);
        assert_eq!(found.kind, kind, "{found:?}");
        assert!(found.sentence.starts_with(beginning), "{found:?}");
        assert!(found.last_input.as_ref().unwrap().contains(r#""dest":"n0""#), "{found:?}");
        assert!(
            how == "never-flush" || found.log_end.contains(&"about to misbehave".to_owned()),
            "{found:?}"
        );
        found
    })
}

#[test]
fn a_line_that_is_not_a_message_is_quoted() {
    check(
        "chatter",
        LIMITS,
        "bad-line",
        "n0 has written `got a request` to standard output, but it is not JSON.",
    );
}

#[test]
fn a_message_without_a_line_break_is_reported() {
    let found = check("no-line-break", LIMITS, "bad-line", "n0 has written `{");
    assert!(found.iter().all(|found| found.sentence.contains("without a line break")), "{found:?}");
}

#[test]
fn a_missing_flush_is_found() {
    check("no-flush", LIMITS, "no-flush", r#"n0 has written `{"src": "n0", "dest": "c1""#);
    let limits = Limits { stall: Duration::from_secs(1), ..LIMITS };
    check("never-flush", limits, "no-flush", r#"n0 has written `{"src": "n0", "dest": "c0""#);
}

#[test]
fn an_exit_is_reported_with_its_code() {
    check("exit", LIMITS, "exit", "n0 has exited with the code 3.");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only labs` runs it"]
fn an_endless_loop_is_a_hang_and_python_shows_where() {
    let limits = Limits { stall: Duration::from_secs(1), ..LIMITS };
    let [in_virtual_time, _] =
        check("compute", limits, "hang", "n0 hangs: it has computed for 1 s without");
    let frames = in_virtual_time.traceback.unwrap().frames;
    assert!(["for _ in range(10**10):", "pass"].contains(&&*frames[0].source), "{frames:?}");
    assert_eq!((&*frames[1].file, &*frames[1].source), ("misbehaving.py", "misbehave(reply)"));
}

#[test]
fn turns_that_finish_but_are_always_slow_count_as_a_hang() {
    let mut program = sample("python3", "misbehaving.py", &["slow"]);
    let turn_average = Some(Duration::from_millis(1));
    program.limits = Limits { stall: Duration::from_secs(1), turn_average, ..LIMITS };
    let found = misbehaviour_of(program, false, 3);
    assert!(found.kind == "hang" && found.sentence.starts_with("n0 is too slow"), "{found:?}");
}

#[test]
fn waiting_forever_is_a_hang() {
    let limits = Limits { stall: Duration::from_secs(1), ..LIMITS };
    check("block", limits, "hang", "n0 hangs: it has been blocked for 1 s without");
}

#[test]
fn floods_are_stopped() {
    check("flood-stdout", LIMITS, "flood", "n0 floods standard output");
    check(
        "endless-line",
        LIMITS,
        "flood",
        "n0 has written more than 512 KiB to standard output without a line break.",
    );
}

#[test]
fn a_long_log_is_no_misbehaviour() {
    let mut program = sample("python3", "misbehaving.py", &["long-log"]);
    program.limits = LIMITS;
    let found = misbehaviour_of(program, false, 1);
    assert!(found.sentence.starts_with("n0 has exited with the code 3."), "{found:?}");
    assert_eq!(found.log_end.last().unwrap(), "the end");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn an_endless_loop_that_prints_is_a_hang() {
    let limits = Limits { stall: Duration::from_secs(1), ..LIMITS };
    let [in_virtual_time, _] = check("endless-log", limits, "hang", "n0 hangs: it has ");
    assert!(in_virtual_time.sentence.contains("Look for an endless loop"), "{in_virtual_time:?}");
}

#[test]
fn memory_is_limited() {
    check("memory", LIMITS, "memory", "n0 uses more than 100 MiB of memory.");
}

#[test]
fn a_fork_is_reported_even_if_the_children_leave_the_group() {
    let [in_virtual_time, in_real_time] = check("fork", LIMITS, "fork", "n0 has ");
    assert!(in_virtual_time.sentence.starts_with("n0 has called `os.fork`"));
    assert!(in_real_time.sentence.starts_with("n0 has more than 4 processes."));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn node_programs_misbehave_with_the_same_reports_in_virtual_time_as_in_real_time() {
    let cases = [
        ("", "n0 has exited with the code 0."),
        ("setTimeout(() => { throw new Error('late') }, 5000)", "n0 has crashed."),
        ("process.stdin.on('data', () => process.stdin.pause())", "n0 has exited with the code 0."),
        (
            "process.stdin.on('data', () => process.stdout.write('{}'))",
            "n0 has written `{}` without a line break.",
        ),
        ("require('child_process').exec('true')", "n0 has called `child_process.spawn`"),
    ];
    for node in nodes() {
        for (code, beginning) in cases {
            let program =
                Program::new(vec![node.clone().into(), "-e".into(), format!("{code};").into()])
                    .unwrap();
            let found = misbehaviour_of(program, false, 1);
            assert!(found.sentence.starts_with(beginning), "{code}: {found:?}");
        }
    }
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn a_print_that_an_outdated_library_lets_through_is_explained_with_the_way_to_update() {
    let library = "const printLine = console.error;
        Object.assign(console, { log: printLine, info: printLine, debug: printLine });
        export const name = 'n0';";
    let import = "import { name } from \"./node.ts\";";
    let cases = [
        (import, "console.dir({ src: name })", true),
        (import, "process.stdout.write('.')", true),
        ("", "console.dir({ src: 'n0' })", false),
    ];
    for node in nodes() {
        for (import, print, is_explained) in cases {
            let main = format!("{import}\nprocess.stdin.on('data', () => {print});");
            let package = r#"{ "type": "module" }"#;
            let files = [("main.ts", &*main), ("node.ts", library), ("package.json", package)];
            let program = Program::from_files_with(Some(node.clone()), &files).unwrap();
            let found = misbehaviour_of(program, false, 1);
            assert_eq!(found.kind, "bad-line", "{found:?}");
            assert_eq!(found.sentence.contains("copy the node.ts"), is_explained, "{found:?}");
        }
    }
}
