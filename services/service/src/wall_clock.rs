//! Sends the wall clock time to a system during an upgrade, while its group writes a format in which only a command
//! sets it. In later formats the leader's own entries have the time ([`kernel::wall_clock::of_leader`]).

use std::time::{Duration, Instant};

use kernel::{
    FatalError, FormatVersion, Term,
    wall_clock::{IN_LOG_SINCE, is_plausible},
};

use crate::LocalNode;

/// How often to check who is the leader.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// How often the leader resends the time, because clocks are adjusted and drift apart.
const REPEAT_INTERVAL: Duration = Duration::from_secs(600);

/// If the clock jumps by more than this many milliseconds (three hours), the time is sent at once.
const STEP_MS_MAX: u64 = 3 * 3_600_000;

/// Sends the time at the start of each term in which this node leads, and then regularly. `send` gets milliseconds
/// since 1970 and returns true if it has succeeded. The task ends when the group no longer needs it.
///
/// A time that is not plausible is never sent, because it would end all delays and expire all keys with a date. The
/// system's wall clock then goes on from the last time that was sent.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub async fn publish_wall_clock<Sending: Future<Output = bool> + Send>(
    node: LocalNode,
    send: impl Fn(u64) -> Sending + Send,
) -> Result<(), FatalError> {
    let mut last_sent: Option<(Term, Instant, u64)> = None;
    while !node.is_stopped() {
        let status = node.status();
        let is_leader = status.leader == Some(node.me().node);
        let wall_ms = node.wall_ms();
        let is_current = |(term, at, sent_ms): (Term, Instant, u64)| {
            term == status.term
                && node.since(at) < REPEAT_INTERVAL
                && wall_ms.abs_diff(sent_ms) <= STEP_MS_MAX
        };
        if is_leader
            && is_plausible(wall_ms)
            && !last_sent.is_some_and(is_current)
            && let Ok(view) = node.local_view().await
        {
            if FormatVersion::of_group(&view)? >= IN_LOG_SINCE {
                break;
            }
            drop(view);
            let wall_ms = node.wall_ms();
            if is_plausible(wall_ms) && send(wall_ms).await {
                last_sent = Some((status.term, node.now(), wall_ms));
            }
        }
        node.sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
