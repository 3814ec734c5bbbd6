//! Runs a script on two servers until its end or the first difference.

use std::{fmt, time::Duration};

use harness::wait_for;

use super::{Step, endpoint::Endpoint};
use crate::beanstalkd::servers::{Server, members};

/// A difference between two servers.
#[derive(Debug)]
pub(super) struct Difference {
    /// The steps up to and including the step that reveals the difference.
    pub(super) script: Vec<Step>,
    first: Vec<String>,
    second: Vec<String>,
}

/// Runs a script on a new beanstalkd and on a new archipel cluster, of which it uses only the node with index `node`.
pub(super) fn run(script: &[Step], node: usize) -> Result<Duration, Difference> {
    let theirs = Server::beanstalkd();
    let ours = Server::archipel(members());
    compare(script, theirs.ports[0], ours.ports[node % ours.ports.len()])
}

/// Like [`run`], for a script with time windows. A server that misses a window is replaced by a new server, which
/// starts over. Only elapsed time triggers this: the replies before the window must be correct, and the replies inside
/// it are not compared.
pub(super) fn run_in_time(script: &[Step]) -> Result<Duration, Difference> {
    let expected = wait_for("beanstalkd meets all time windows", || {
        let theirs = Server::beanstalkd();
        record(script, theirs.ports[0])
    });
    wait_for("our server meets all time windows", || {
        let ours = Server::archipel(members());
        check(script, &expected, ours.ports[0])
    })
}

/// Runs a script on one server and then on the other, so that neither waits for the other's timers. Returns the worst
/// lateness of a timer on the second server.
pub(super) fn compare(script: &[Step], first: u16, second: u16) -> Result<Duration, Difference> {
    let outcome = record(script, first).and_then(|expected| check(script, &expected, second));
    outcome.expect("the script has no time windows")
}

/// Returns the replies to each step; nothing if a time window was missed.
fn record(script: &[Step], port: u16) -> Option<Vec<Vec<String>>> {
    let mut endpoint = Endpoint::new(port);
    script.iter().map(|step| endpoint.perform_in_time(step)).collect()
}

/// Compares the replies to each step with the expected ones. Returns nothing if a time window was missed.
fn check(
    script: &[Step],
    expected: &[Vec<String>],
    port: u16,
) -> Option<Result<Duration, Difference>> {
    let mut endpoint = Endpoint::new(port);
    for (index, first) in expected.iter().enumerate() {
        let second = endpoint.perform_in_time(&script[index])?;
        if *first != second {
            let script = script[..=index].to_vec();
            let first = first.clone();
            return Some(Err(Difference { script, first, second }));
        }
    }
    Some(Ok(endpoint.lateness))
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.script {
            writeln!(formatter, "  {step:?}")?;
        }
        writeln!(formatter, "beanstalkd  {:?}", self.first)?;
        write!(formatter, "archipel    {:?}", self.second)
    }
}
