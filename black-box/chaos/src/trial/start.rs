//! The first start of a cluster: its files, the commands that run once, and the first requests.

use std::time::{Duration, Instant};

use node_tester::language::Language;
use process_runner::describe_exit;
use serde_json::{Value, json};

use super::{Step, Stop, Testbed, faults, questions, service};
use crate::{Operation, clients::wording, cluster::Task, config::node_name};

/// The time that the nodes get for their first start, in addition to the recovery time.
const START_TIME: Duration = Duration::from_secs(10);
/// How long to try reading back an acknowledged write before concluding that read responses are not understood.
const READ_BACK_TIME: Duration = Duration::from_secs(5);
/// How many lines of a failed command are shown.
const OUTPUT_LINES: usize = 15;

/// Starts the nodes, and waits until they serve.
pub(super) fn warm_up(bed: &mut Testbed<'_>) -> Step {
    let config = bed.config;
    let limit = START_TIME + service::limit(bed);
    for (node, own) in config.cluster.nodes.iter().enumerate() {
        bed.announce("starting the nodes");
        bed.cluster.write_files(node).map_err(Stop::Misconfigured)?;
        // Every node but the first may retry `prepare`, because it may need to copy data from a node that is still
        // starting.
        let may_repeat = node > 0;
        for words in &own.prepare {
            run_step(bed, "prepare", node, words, may_repeat, limit)?;
        }
        faults::restart(bed, &[node])?;
    }

    if !config.cluster.init.is_empty() {
        wait_for_ports(bed, limit)?;
    }
    for words in &config.cluster.init {
        run_step(bed, "init", 0, words, true, limit)?;
    }

    questions::wait_until_ready(bed, limit)?;
    send_first_requests(bed, limit)?;
    bed.load.is_on = true;
    service::wait_for_service(bed, "After startup", 0, limit)?;
    questions::wait_for_leader(bed, limit)?;
    learn_missing_response(bed)?;

    bed.is_warm = true;
    Ok(())
}

/// Runs a `prepare` or `init` command. If `may_repeat` is true, a failed command is retried until `limit` has
/// passed.
fn run_step(
    bed: &mut Testbed<'_>,
    key: &str,
    node: usize,
    words: &[String],
    may_repeat: bool,
    limit: Duration,
) -> Step {
    bed.announce(&format!("running `{key}`"));
    let until = Instant::now() + limit;
    loop {
        let (command, line) = bed.cluster.command(node, words).map_err(Stop::Misconfigured)?;
        bed.cluster.note(node, &format!("{key}: {line}"));
        let task = Task::start(command);
        let mut task = task
            .map_err(|error| Stop::Misconfigured(format!("{line} cannot be started: {error}.")))?;
        // Every attempt gets the full time limit, so that the user sees the command's own error and not a timeout.
        let attempt_end = Instant::now() + limit;
        while task.exit_status().is_none() && Instant::now() < attempt_end {
            bed.wait(10)?;
        }

        let status = task.exit_status();
        let output = task.output();
        let repeats =
            may_repeat && status.is_some_and(|status| !status.success()) && Instant::now() < until;
        // Log only the last line of an attempt that will be retried, so that its errors do not crowd out the node's
        // output.
        let skipped = if repeats { output.lines().count().saturating_sub(1) } else { 0 };
        output.lines().skip(skipped).for_each(|line| bed.cluster.note(node, line));
        let ended = match status {
            Some(status) if status.success() => return Ok(()),
            Some(_) if repeats => {
                bed.wait(300)?;
                continue;
            }
            Some(status) => describe_exit(status, Language::English),
            None => format!(
                "did not finish within {} s; if it is just slow, raise `recovery`",
                limit.as_secs()
            ),
        };

        let lines: Vec<&str> = output.lines().collect();
        let lines = lines[lines.len().saturating_sub(OUTPUT_LINES)..].join("\n  ");
        let owner = if key == "init" { String::new() } else { format!(" for {}", node_name(node)) };
        return Err(Stop::Misconfigured(format!(
            "A command of `{key}`{owner} {ended}:\n  {line}\n  {lines}\nThe nodes' logs are in {}.",
            bed.folder.display()
        )));
    }
}

/// Waits for the nodes' client ports to open. A timeout is not an error, because some servers listen only after
/// `init`.
fn wait_for_ports(bed: &mut Testbed<'_>, limit: Duration) -> Step {
    let until = Instant::now() + limit.min(START_TIME);
    for node in bed.all_nodes() {
        while !bed.cluster.is_listening(node) && Instant::now() < until {
            bed.wait(50)?;
        }
    }
    Ok(())
}

/// Sends `setup` and the workload's initial request, trying each node in turn until they succeed.
fn send_first_requests(bed: &mut Testbed<'_>, limit: Duration) -> Step {
    let until = Instant::now() + limit;
    let mut node = 0;
    let setup =
        bed.config.client.requests.contains_key("setup").then(|| json!({ "type": "setup" }));
    for request in setup.into_iter().chain(bed.workload.first_request()) {
        while send_one(bed, node, &request)?.result().is_none() {
            if Instant::now() > until {
                return Err(service::undecided(
                    bed,
                    "The initial request did not succeed on any node",
                    limit,
                    0,
                ));
            }
            node = (node + 1) % bed.config.node_count();
            bed.wait(100)?;
        }
    }
    Ok(())
}

/// Learns how the server reports a missing key, because that response may look like a refusal, as in
/// `200 {"error": …}`. An unwritten key is read between two successful reads at the same node, which makes a real
/// refusal unlikely.
fn learn_missing_response(bed: &mut Testbed<'_>) -> Step {
    if bed.config.is_trusted || bed.config.client.protocol.has_fixed_meanings() {
        return Ok(());
    }
    let Some(unwritten) = bed.workload.unwritten_read() else {
        return Ok(());
    };

    let until = Instant::now() + READ_BACK_TIME;
    let has_value =
        |read: &Operation| read.result().is_some_and(|result| !result["value"].is_null());
    loop {
        let operations = &bed.recorder.operations;
        let write = operations
            .iter()
            .rfind(|operation| operation.is_acknowledged_write())
            .expect("the cluster serves");
        let node = operations.iter().rfind(|operation| has_value(operation)).unwrap_or(write).node;
        let written = bed.workload.read_back(write).expect("the workload has keys");

        let before = send_one(bed, node, &written)?;
        let missing = send_one(bed, node, &unwritten)?;
        if before.doubt.is_none() && missing.doubt.is_none() && missing.result().is_some() {
            return Ok(());
        }
        if has_value(&before) && has_value(&send_one(bed, node, &written)?) {
            if missing.doubt.is_some() {
                bed.recorder.learn_missing(wording(&missing.response));
            }
            return Ok(());
        }

        if Instant::now() > until {
            let is_any_understood = bed.recorder.operations.iter().any(has_value);
            if !is_any_understood && let Some(doubt) = before.doubt {
                let advice = doubt.advice();
                return Err(Stop::Undecided(format!(
                    "No `read` has returned anything that was written. Example response:\n  {}\n{advice}",
                    before.response
                )));
            }
            return Ok(());
        }
        bed.wait(100)?;
    }
}

/// Sends a request, waits for it to complete, and returns its operation.
fn send_one(bed: &mut Testbed<'_>, node: usize, request: &Value) -> Step<Operation> {
    let index = bed.recorder.operations.len();
    bed.recorder.send(node, request.clone(), false);
    bed.wait_until(bed.deadline(), |bed| bed.recorder.operations[index].ended.is_some())?;
    Ok(bed.recorder.operations[index].clone())
}
