//! Runs the timers of the chat.

use kernel::{Entry, FatalError, Tables};

use super::{nicks, report, rooms};
use crate::store::timers::{self, TimerEvent};

/// Runs the timers that are due at the cluster time of an entry, in about `limit` steps.
pub(super) fn run_due_timers(
    entry: &Entry,
    tables: &mut Tables,
    limit: usize,
) -> Result<(), FatalError> {
    let now = entry.cluster_time();
    let mut steps_left = limit;
    while steps_left > 0 {
        let Some(event) = timers::take_due(tables, now)? else {
            return Ok(());
        };
        let steps = match event {
            TimerEvent::ReviewRoom(room) => rooms::review(&room, now, steps_left.max(2), tables)?,
            TimerEvent::ReleaseNick(name) => {
                nicks::release_expired(&name, now, tables).map(|()| 1)?
            }
            TimerEvent::CheckNode(node) => report::check_node(node, now, tables).map(|()| 1)?,
            TimerEvent::RemovePresence { node, before_generation, from } => {
                report::remove_stale_presence(
                    node,
                    before_generation,
                    &from,
                    entry,
                    steps_left,
                    tables,
                )?
            }
        };
        steps_left = steps_left.saturating_sub(steps);
    }
    Ok(())
}
