//! Judges a node that has exited on its own.

use std::{process::ExitStatus, time::Duration};

use node_tester::language::Language;
use process_runner::describe_exit;

use super::{Step, Stop, Testbed, TrialError};
use crate::{
    BrokenRule, Violation,
    config::{Proxy, node_name},
    log_excerpt, read_log,
};

/// The "address in use" messages of glibc, macOS, musl, Node.js and Windows, in lowercase.
const PORT_IN_USE: [&str; 4] =
    ["address already in use", "address in use", "eaddrinuse", "one usage of each socket address"];
/// How long a node may take to exit after it has logged the cause.
const EXIT_TIME: Duration = Duration::from_secs(3);

/// Fails if a node has found one of its ports in use during its first start. A node may serve requests on one port
/// before it binds the next, so its first start can also end in a crash before the first fault.
pub(super) fn require_free_ports(bed: &Testbed<'_>, played: &Step) -> Result<(), TrialError> {
    if !bed.is_warm {
        return match (0..bed.config.node_count())
            .any(|node| has_logged_port_in_use(bed, node, Duration::ZERO))
        {
            true => Err(TrialError::PortBoundTwice { crashed: None }),
            false => Ok(()),
        };
    }
    if let Err(Stop::Violated(Violation { crash: Some((node, time)), .. })) = *played
        && bed.faults.all.is_empty()
        && has_exited_over_port(bed, node, time)
    {
        return Err(TrialError::PortBoundTwice { crashed: Some(node) });
    }
    Ok(())
}

/// True if a port in use explains the node's exit at `time`. A node that kept serving after such a message exited for
/// another reason.
fn has_exited_over_port(bed: &Testbed<'_>, node: usize, time: Duration) -> bool {
    let since = if bed.is_warm { time.saturating_sub(EXIT_TIME) } else { Duration::ZERO };
    has_logged_port_in_use(bed, node, since)
}

fn has_logged_port_in_use(bed: &Testbed<'_>, node: usize, since: Duration) -> bool {
    let log = read_log(bed.folder, &node_name(node));
    log.iter().rev().take(100).take_while(|line| line.time >= since).any(|line| {
        let text = line.text.to_lowercase();
        PORT_IN_USE.iter().any(|message| text.contains(message))
    })
}

/// Ends the trial because a node exited on its own. The error depends on when and how the node exited.
pub(super) fn judge_exit(bed: &Testbed<'_>, node: usize, status: ExitStatus) -> Step {
    let name = node_name(node);
    let time = bed.began.elapsed();
    let ended = describe_exit(status, Language::English);
    let lines = log_excerpt(bed.folder, &name, Duration::MAX, 25);
    let advice = match status.success() {
        true => " A node must stay in the foreground.",
        false if !has_exited_over_port(bed, node, time) => "",
        false if !bed.faults.all.is_empty() => {
            " To listen on its port again right after a restart, a node must set SO_REUSEADDR."
        }
        false if bed.config.cluster.layout() == Proxy::PerNode => {
            " With proxy = \"node\", a node's {address} and its entry in {cluster} belong to its proxy. The \
             node must listen on {port}, {peer_port} or one of its `ports` instead."
        }
        false => {
            " Each port that a node listens on must come from a different placeholder. Use `ports` to add more."
        }
    };

    // An exit during the first start is more likely a mistake in the command than a bug in the server.
    if !bed.is_warm && !bed.config.is_trusted {
        let lines = lines.join("\n");
        return Err(Stop::Misconfigured(format!(
            "{name} failed to start: it {ended}.{advice} Its log:\n{lines}"
        )));
    }
    // SIGKILL usually comes from the out-of-memory killer or from a user, so it does not count as a crash.
    if is_killed(status) {
        return Err(Stop::Undecided(format!(
            "{name} was killed from outside the test, perhaps because the machine ran out of memory."
        )));
    }

    let summary = format!("{name} {ended}.{advice}");
    let crash = Some((node, time));
    Err(Stop::Violated(Violation { rule: BrokenRule::Crash, summary, evidence: Vec::new(), crash }))
}

#[cfg(unix)]
fn is_killed(status: ExitStatus) -> bool {
    std::os::unix::process::ExitStatusExt::signal(&status) == Some(9)
}

#[cfg(not(unix))]
const fn is_killed(_: ExitStatus) -> bool {
    false
}
