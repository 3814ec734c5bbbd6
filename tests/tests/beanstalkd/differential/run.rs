//! Runs a script on two servers until its end or the first difference.

use std::{fmt, time::Duration};

use super::{Step, endpoint::Endpoint};
use crate::beanstalkd::servers::{Server, members};

/// A difference between two servers.
#[derive(Debug)]
pub(super) struct Difference {
    /// The steps up to and including the one that shows it.
    pub(super) script: Vec<Step>,
    first: Vec<String>,
    second: Vec<String>,
    /// Whether it may be due to a [`Step::Within`] that has taken too long.
    pub(super) was_slow: bool,
}

/// Runs a script on a new beanstalkd and on a new cluster of ours, in which it uses only the node with index `node`.
pub(super) fn run(script: &[Step], node: usize) -> Result<Duration, Difference> {
    let (theirs, ours) = (Server::beanstalkd(), Server::archipel(members()));
    compare(script, theirs.ports[0], ours.ports[node % ours.ports.len()])
}

/// Runs a script on one server and then on the other, so that neither waits for the other's timers. Returns the longest
/// time by which a timer of the second was late.
pub(super) fn compare(script: &[Step], first: u16, second: u16) -> Result<Duration, Difference> {
    let (mut theirs, mut ours) = (Endpoint::new(first), Endpoint::new(second));
    let expected: Vec<Vec<String>> = script.iter().map(|step| theirs.perform(step)).collect();
    for (index, first) in expected.into_iter().enumerate() {
        let second = ours.perform(&script[index]);
        if first != second {
            let was_slow = theirs.was_slow || ours.was_slow;
            return Err(Difference { script: script[..=index].to_vec(), first, second, was_slow });
        }
    }
    Ok(ours.lateness)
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
