//! Long polls of the key/value store.

use std::{sync::Arc, time::Duration};

use kernel::{Bytes, FormatVersion};
use kv::{Command, Expect, KeyRange, KvMachine, WatchFilter, events::revision};
use kv_service::{LongPoll, PollStep, WatchHub};

use super::node::{Call, TestNode};

pub(super) fn start(format: FormatVersion) -> (TestNode<KvMachine>, Arc<WatchHub>) {
    let node = TestNode::new(format);
    let hub = WatchHub::start(node.local.clone(), 1 << 20, None);
    (node, hub)
}

pub(super) fn put(key: impl Into<Bytes>) -> Command {
    Command::Put { key: key.into(), value: Bytes::new(), expect: Expect::Any }
}

pub(super) fn unrelated_put(number: u64) -> Command {
    put(format!("unrelated/{number}"))
}

/// Waits for the next changes under a prefix. The result is their keys, or the revision of a compaction.
fn poll(
    node: &mut TestNode<KvMachine>,
    hub: &Arc<WatchHub>,
    prefix: String,
) -> Call<Result<Vec<Bytes>, u64>> {
    let filter =
        WatchFilter { keys: KeyRange::with_prefix(prefix.into()), puts: true, deletions: true };
    let mut poll = LongPoll::new(hub, filter, node.local.now() + Duration::from_secs(60));
    let mut view = node.view();
    poll.through = revision(&view).unwrap();
    node.call(async move {
        loop {
            match poll.step(view).await.unwrap() {
                PollStep::Changes(events) => {
                    return Ok(events.into_iter().map(|event| event.item.key).collect());
                }
                PollStep::Compacted(revision) => return Err(revision),
                PollStep::Continue(later) => view = later,
            }
        }
    })
}

#[test]
fn the_cost_of_a_write_does_not_grow_with_the_number_of_long_polls() {
    let cost = |count| {
        let (mut node, hub) = start(FormatVersion::LATEST);
        let mut polls: Vec<_> =
            (0..count).map(|number| poll(&mut node, &hub, format!("{number}/"))).collect();
        let cost = node.cost_of_writes(unrelated_put);
        node.write(&put("0/key"));
        let results: Vec<_> = polls.iter_mut().filter_map(Call::result).collect();
        assert_eq!(results, [Ok(vec!["0/key".into()])]);
        cost
    };
    assert_eq!(cost(200), cost(1));
}

#[test]
fn a_compaction_of_other_changes_does_not_end_a_waiting_long_poll() {
    let (mut node, hub) = start(FormatVersion::LATEST);
    let mut waiting = poll(&mut node, &hub, "wanted".into());
    (0..5).for_each(|number| node.write(&unrelated_put(number)));
    node.write(&Command::Compact { revision: revision(&node.view()).unwrap() });
    node.write(&put("wanted"));
    assert_eq!(waiting.result(), Some(Ok(vec!["wanted".into()])));
}
