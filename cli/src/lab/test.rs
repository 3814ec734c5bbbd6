//! `archipel lab test`: runs a program with random requests and faults, and judges what its clients saw.

use std::{num::NonZero, thread};

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    table::{escape_line, escape_lines, print_json},
};
use lab_check::Search;
use node_tester::{explain::format_time, report::Report, trace::Event};

use super::{
    run_options::RunOptions,
    summary::Summary,
    terminal::{command_error, status_line},
};

const OUTPUT: &str = "Output";
/// The maximum number of attempts to shrink a failure. Runs here are longer than a lab's runs.
const ATTEMPTS: usize = 100;

/// Run your program as a cluster, with random requests and faults, and check its behaviour.
///
/// This command accepts the options of `maelstrom test`. Programs in Python, JavaScript and TypeScript run in virtual
/// time, as do Go and Rust programs that are compiled to WebAssembly for WASI. Virtual time is much faster than real
/// time, and the same seed always gives the same run. A failure is shrunk to a few requests, and explained.
#[derive(Args, Debug)]
#[command(
    args_override_self = true,
    after_help = "\
Examples:
  archipel lab test -w echo --bin ./echo.py --node-count 1 --time-limit 10
  archipel lab test -w broadcast --bin ./node.py --nemesis partition
  archipel lab test -w lin-kv --bin ./raft.py --nemesis all --seeds 20
  archipel lab test -w kafka --bin ./node.wasm --node-count 2 --concurrency 2n
  archipel lab test --bin ./raft.py --node n1=./raft.ts -- --verbose

Exit codes:
  0  all runs are valid
  1  a run is invalid, or the program misbehaved
  2  the command is wrong
  4  the checker could not decide, or the machine could not run the program"
)]
pub(crate) struct TestOptions {
    #[command(flatten)]
    run: RunOptions,
    /// Run this many seeds, beginning with --seed, until one fails.
    #[arg(long, visible_alias = "test-count", value_name = "N", default_value = "1")]
    seeds: NonZero<u64>,
    /// The number of seeds that run in parallel. Default: the number of CPUs, or 1 for runs in real time.
    #[arg(long, value_name = "N")]
    jobs: Option<NonZero<u64>>,
    /// Do not look for a smaller run with the same failure.
    #[arg(long)]
    no_shrink: bool,
    /// Print the result as JSON.
    #[arg(long, help_heading = OUTPUT)]
    json: bool,
    /// After the run, print what the nodes wrote to standard error.
    #[arg(long, help_heading = OUTPUT)]
    log_stderr: bool,
    /// Also print each message when it is sent.
    #[arg(long, help_heading = OUTPUT)]
    log_net_send: bool,
    /// Also print each message when a node receives it.
    #[arg(long, help_heading = OUTPUT)]
    log_net_recv: bool,
}

/// Runs the command.
pub(super) fn run(options: &TestOptions) -> CommandResult {
    let setup = options.run.setup(60)?;
    let processors = thread::available_parallelism().map_or(1, |count| count.get() as u64);
    let jobs =
        options.jobs.map_or(if setup.options.is_real_time { 1 } else { processors }, NonZero::get);
    let attempts = (!options.no_shrink).then_some(ATTEMPTS);
    let search = Search { count: options.seeds.get(), step: 1, jobs, attempts };
    let outcome = search.run(&setup, &status_line(options.json)).map_err(command_error)?;
    let summary = Summary { outcome: &outcome, first_seed: setup.seed, run_options: &options.run };
    let logged = Logged {
        stderr: options.log_stderr,
        sent: options.log_net_send,
        received: options.log_net_recv,
    };
    print_log(summary.smallest(), logged, |line| eprintln!("{line}"));
    if options.json {
        print_json(&summary.to_json());
    } else {
        println!("{}", escape_lines(&summary.to_text()));
    }
    Ok(match (&outcome.report.failure, &outcome.report.undecided) {
        (Some(_), _) => Exit::CHECK_FAILED,
        (None, Some(_)) => Exit::Unknown,
        (None, None) => Exit::Success,
    })
}

/// Which lines of a run are printed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Logged {
    pub(super) stderr: bool,
    pub(super) sent: bool,
    pub(super) received: bool,
}

/// Passes these lines to `write`, escaped and with their times.
pub(super) fn print_log(report: &Report, logged: Logged, write: fn(&str)) {
    for step in &report.trace.steps {
        let print = |line: String| {
            write(&format!("{:>10}  {}", format_time(step.at_ns), escape_line(&line)));
        };
        if let Event::Turn(node, input) = step.event {
            if logged.received
                && let Some(number) = input
            {
                let message = &report.trace.messages[number];
                print(format!("n{node} gets from {}: {}", message.from, message.body));
            }
            if logged.stderr {
                for line in &step.log {
                    print(format!("n{node}: {line}"));
                }
            }
        }
        if logged.sent {
            for message in &report.trace.messages[step.sent.clone()] {
                print(format!("{} sends to {}: {}", message.from, message.to, message.body));
            }
        }
    }
}
