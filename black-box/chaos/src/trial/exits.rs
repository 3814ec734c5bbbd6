//! Judges a node that has exited on its own.

use std::{process::ExitStatus, time::Duration};

use node_tester::language::Language;
use process_runner::describe_exit;

use super::{Step, Stop, Testbed};
use crate::{
    BrokenRule, Violation,
    config::{Proxy, node_name},
    log_excerpt,
};

/// The "address in use" messages of glibc, macOS, musl, Node.js and Windows, in lowercase.
const PORT_IN_USE: [&str; 4] =
    ["address already in use", "address in use", "eaddrinuse", "one usage of each socket address"];

/// True if a node has found one of its ports in use during its first start. A node may serve requests on one port
/// before it binds the next, so its first start can also end in a crash before the first fault.
pub(super) fn has_failed_to_bind(bed: &Testbed<'_>, played: &Step) -> bool {
    if !bed.is_warm {
        return (0..bed.config.node_count()).any(|node| has_logged_port_in_use(bed, node));
    }
    let Err(Stop::Violated(Violation { crash: Some((node, _)), .. })) = played else {
        return false;
    };
    bed.faults.all.is_empty() && has_logged_port_in_use(bed, *node)
}

fn has_logged_port_in_use(bed: &Testbed<'_>, node: usize) -> bool {
    let log = log_excerpt(bed.folder, &node_name(node), Duration::MAX, 100).concat().to_lowercase();
    PORT_IN_USE.iter().any(|text| log.contains(text))
}

/// Ends the trial because a node exited on its own. The error depends on when and how the node exited.
pub(super) fn judge_exit(bed: &Testbed<'_>, node: usize, status: ExitStatus) -> Step {
    let name = node_name(node);
    let ended = describe_exit(status, Language::English);
    let lines = log_excerpt(bed.folder, &name, Duration::MAX, 25);
    let advice = match status.success() {
        true => " A node must stay in the foreground.",
        false if !has_logged_port_in_use(bed, node) => "",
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
    let crash = Some((node, bed.began.elapsed()));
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
