//! The first start of a cluster: its files, the commands that run once, and the first requests.

use std::time::{Duration, Instant};

use node_tester::language::Language;
use process_runner::describe_exit;
use serde_json::{Value, json};

use super::{Step, Stop, Trial};
use crate::{Operation, clients::wording, cluster::Task, config::node_name};

/// The time that the nodes get for their first start, in addition to the recovery time.
const START_TIME: Duration = Duration::from_secs(10);
/// How long to try reading back an acknowledged write before concluding that read responses are not understood.
const READ_BACK_TIME: Duration = Duration::from_secs(5);
/// How many lines of a failed command are shown.
const OUTPUT_LINES: usize = 15;

impl Trial<'_> {
    /// Starts the nodes, and waits until they serve.
    pub(super) fn warm_up(&mut self) -> Step {
        let config = self.config;
        let limit = START_TIME + self.service_limit();
        for (node, own) in config.cluster.nodes.iter().enumerate() {
            (self.on_step)("starting the nodes");
            self.cluster.write_files(node).map_err(Stop::Misconfigured)?;
            // Every node but the first may retry `prepare`, because it may need to copy data from a node that is still
            // starting.
            let may_repeat = node > 0;
            for words in &own.prepare {
                self.run_step("prepare", node, words, may_repeat, limit)?;
            }
            self.restart(&[node])?;
        }

        if !config.cluster.init.is_empty() {
            self.wait_for_ports(limit)?;
        }
        for words in &config.cluster.init {
            self.run_step("init", 0, words, true, limit)?;
        }

        self.wait_until_ready(limit)?;
        self.send_first_requests(limit)?;
        self.load.is_on = true;
        self.wait_for_service("After startup", 0, limit)?;
        self.wait_for_leader(limit)?;
        self.learn_missing_response()?;

        self.is_warm = true;
        self.begin_period();
        self.wait(500)
    }

    /// Runs a `prepare` or `init` command. If `may_repeat` is true, a failed command is retried until `limit` has
    /// passed.
    fn run_step(
        &mut self,
        key: &str,
        node: usize,
        words: &[String],
        may_repeat: bool,
        limit: Duration,
    ) -> Step {
        (self.on_step)(&format!("running `{key}`"));
        let until = Instant::now() + limit;
        loop {
            let (command, line) = self.cluster.command(node, words).map_err(Stop::Misconfigured)?;
            self.cluster.note(node, &format!("{key}: {line}"));
            let task = Task::start(command);
            let mut task = task.map_err(|error| {
                Stop::Misconfigured(format!("{line} cannot be started: {error}."))
            })?;
            // Every attempt gets the full time limit, so that the user sees the command's own error and not a timeout.
            let attempt_end = Instant::now() + limit;
            while task.exit_status().is_none() && Instant::now() < attempt_end {
                self.wait(10)?;
            }

            let status = task.exit_status();
            let output = task.output();
            let repeats = may_repeat
                && status.is_some_and(|status| !status.success())
                && Instant::now() < until;
            // Log only the last line of an attempt that will be retried, so that its errors do not crowd out the node's
            // output.
            let skipped = if repeats { output.lines().count().saturating_sub(1) } else { 0 };
            output.lines().skip(skipped).for_each(|line| self.cluster.note(node, line));
            let ended = match status {
                Some(status) if status.success() => return Ok(()),
                Some(_) if repeats => {
                    self.wait(300)?;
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
            let owner =
                if key == "init" { String::new() } else { format!(" for {}", node_name(node)) };
            return Err(Stop::Misconfigured(format!(
                "A command of `{key}`{owner} {ended}:\n  {line}\n  {lines}\nThe nodes' logs are in {}.",
                self.folder.display()
            )));
        }
    }

    /// Waits for the nodes' client ports to open. A timeout is not an error, because some servers listen only after
    /// `init`.
    fn wait_for_ports(&mut self, limit: Duration) -> Step {
        let until = Instant::now() + limit.min(START_TIME);
        for node in self.all_but(&[]) {
            while !self.cluster.is_listening(node) && Instant::now() < until {
                self.wait(50)?;
            }
        }
        Ok(())
    }

    /// Sends `setup` and the workload's initial request, trying each node in turn until they succeed.
    fn send_first_requests(&mut self, limit: Duration) -> Step {
        let until = Instant::now() + limit;
        let mut node = 0;
        let setup =
            self.config.client.requests.contains_key("setup").then(|| json!({ "type": "setup" }));
        for request in setup.into_iter().chain(self.workload.first_request()) {
            while self.send_one(node, &request)?.result().is_none() {
                if Instant::now() > until {
                    return Err(self.undecided(
                        "The initial request did not succeed on any node",
                        limit,
                        0,
                    ));
                }
                node = (node + 1) % self.config.node_count();
                self.wait(100)?;
            }
        }
        Ok(())
    }

    /// Learns how the server reports a missing key, because that response may look like a refusal, as in
    /// `200 {"error": …}`. An unwritten key is read between two successful reads at the same node, which makes a real
    /// refusal unlikely.
    fn learn_missing_response(&mut self) -> Step {
        if self.config.is_trusted || self.config.client.protocol.has_fixed_meanings() {
            return Ok(());
        }
        let Some(unwritten) = self.workload.unwritten_read() else {
            return Ok(());
        };

        let until = Instant::now() + READ_BACK_TIME;
        let has_value =
            |read: &Operation| read.result().is_some_and(|result| !result["value"].is_null());
        loop {
            let operations = &self.recorder.operations;
            let write = operations
                .iter()
                .rfind(|operation| operation.is_acknowledged_write())
                .expect("the cluster serves");
            let node =
                operations.iter().rfind(|operation| has_value(operation)).unwrap_or(write).node;
            let written = self.workload.read_back(write).expect("the workload has keys");

            let before = self.send_one(node, &written)?;
            let missing = self.send_one(node, &unwritten)?;
            if before.doubt.is_none() && missing.doubt.is_none() && missing.result().is_some() {
                return Ok(());
            }
            if has_value(&before) && has_value(&self.send_one(node, &written)?) {
                if missing.doubt.is_some() {
                    self.recorder.learn_missing(wording(&missing.response));
                }
                return Ok(());
            }

            if Instant::now() > until {
                let is_any_understood = self.recorder.operations.iter().any(has_value);
                if !is_any_understood && let Some(doubt) = before.doubt {
                    let advice = doubt.advice();
                    return Err(Stop::Undecided(format!(
                        "No `read` has returned anything that was written. Example response:\n  {}\n{advice}",
                        before.response
                    )));
                }
                return Ok(());
            }
            self.wait(100)?;
        }
    }

    /// Sends a request, waits for it to complete, and returns its operation.
    fn send_one(&mut self, node: usize, request: &Value) -> Step<Operation> {
        let index = self.recorder.operations.len();
        self.recorder.send(node, request.clone(), false);
        self.wait_until(self.deadline, |trial| trial.recorder.operations[index].ended.is_some())?;
        Ok(self.recorder.operations[index].clone())
    }
}
