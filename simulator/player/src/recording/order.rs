//! Puts the inputs of all nodes in causal order.
//!
//! An input of a node comes after the node's earlier inputs, and a message is received after it was sent. If several
//! sent messages have the same content, the receipt is ordered after the first send, which is correct whichever copy
//! arrived.
//!
//! The clocks decide between inputs that neither rule orders. First they are corrected: no message may arrive before it
//! is sent, in either direction.

use std::collections::{BTreeMap, HashMap, VecDeque};

use kernel::{NodeId, PeerId};

use super::{
    NodeRecording,
    messages::{Fingerprint, Messages},
};

/// An input, with its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct OrderedInput {
    /// The position of its node among the recordings.
    pub(super) node: usize,
    /// Its position among the inputs of the node.
    pub(super) position: usize,
    /// When it was handled, in nanoseconds since the first input of all. It never decreases.
    pub(super) at_ns: u64,
}

/// Where a message was sent: the index of the node, and the index of the input.
type Origin = (usize, usize);

/// The messages with the same content on one link.
type Sendings = HashMap<(PeerId, NodeId, Fingerprint), Vec<usize>>;

/// Orders the inputs. `messages` are those of each node.
pub(super) fn order(recordings: &[NodeRecording], messages: &[Messages]) -> Vec<OrderedInput> {
    let sendings = find_sendings(recordings, messages);
    let corrections = correct_clocks(recordings, messages, &sendings);
    let time_of = |node: usize, position: usize| {
        let recording: &NodeRecording = &recordings[node];
        wall_ns(recording, position) + corrections[node]
    };
    let nodes: BTreeMap<PeerId, usize> =
        recordings.iter().enumerate().map(|(node, recording)| (recording.me, node)).collect();
    let causes: Vec<HashMap<usize, Origin>> = recordings
        .iter()
        .zip(messages)
        .map(|(recording, messages)| {
            let received = messages.received.iter().filter_map(|received| {
                let key = (received.from, recording.me.node, received.fingerprint);
                let first = *sendings.get(&key)?.first()?;
                Some((received.position, (nodes[&received.from], first)))
            });
            received.collect()
        })
        .collect();
    let mut next = vec![0; recordings.len()];
    let mut ordered: Vec<OrderedInput> = Vec::new();
    let mut now = i64::MIN;
    let first_ns = (0..recordings.len())
        .filter(|node| messages[*node].inputs > 0)
        .map(|node| time_of(node, 0))
        .min()
        .unwrap_or_default();
    loop {
        let remaining = (0..recordings.len()).filter(|node| next[*node] < messages[*node].inputs);
        // `false` sorts before `true`, so nodes that are not waiting go first. If every node waits for a message, the
        // earliest input goes first anyway. That happens when a message was sent before its sender's recording begins,
        // and was matched with a later message that has the same content.
        let choice = remaining.min_by_key(|node| {
            let cause = causes[*node].get(&next[*node]);
            let is_waiting = cause.is_some_and(|(sender, position)| next[*sender] <= *position);
            (is_waiting, time_of(*node, next[*node]))
        });
        let Some(node) = choice else {
            return ordered;
        };
        now = now.max(time_of(node, next[node]));
        let at_ns = u64::try_from(now - first_ns).unwrap_or_default();
        ordered.push(OrderedInput { node, position: next[node], at_ns });
        next[node] += 1;
    }
}

/// The time of an input by the wall clock of its machine.
fn wall_ns(recording: &NodeRecording, position: usize) -> i64 {
    let (now, _) = &recording.inputs[position];
    i64::try_from(recording.started_ns.saturating_add(now.0)).unwrap_or(i64::MAX / 4)
}

fn find_sendings(recordings: &[NodeRecording], messages: &[Messages]) -> Sendings {
    let mut sendings = Sendings::new();
    for (recording, messages) in recordings.iter().zip(messages) {
        for sent in &messages.sent {
            let key = (recording.me, sent.to, sent.fingerprint);
            sendings.entry(key).or_default().push(sent.position);
        }
    }
    sendings
}

/// What to add to the wall clock of each node. The offset of two clocks is estimated as NTP does, from the fastest
/// message in each direction.
fn correct_clocks(
    recordings: &[NodeRecording],
    messages: &[Messages],
    sendings: &Sendings,
) -> Vec<i64> {
    let mut fastest: BTreeMap<(usize, usize), i64> = BTreeMap::new();
    for (receiver, (recording, messages)) in recordings.iter().zip(messages).enumerate() {
        for received in &messages.received {
            let key = (received.from, recording.me.node, received.fingerprint);
            let sender = recordings.iter().position(|sender| sender.me == received.from);
            // Only a message that was sent exactly once can be matched with its send time.
            if let (Some(sender), Some([sent])) = (sender, sendings.get(&key).map(Vec::as_slice)) {
                let duration = wall_ns(recording, received.position)
                    .saturating_sub(wall_ns(&recordings[sender], *sent));
                let fastest = fastest.entry((sender, receiver)).or_insert(duration);
                *fastest = duration.min(*fastest);
            }
        }
    }
    let mut corrections = vec![None; recordings.len()];
    for root in 0..recordings.len() {
        if corrections[root].is_some() {
            continue;
        }
        corrections[root] = Some(0);
        let mut reached = VecDeque::from([(root, 0)]);
        while let Some((node, correction)) = reached.pop_front() {
            for (other, known) in corrections.iter_mut().enumerate() {
                let there = fastest.get(&(node, other));
                let back = fastest.get(&(other, node));
                // `offset` is how far the clock of `other` is ahead. With messages in only one direction, it is the
                // smallest shift after which no message arrives before it was sent.
                let offset = match (there, back) {
                    (Some(there), Some(back)) => (there - back) / 2,
                    (Some(there), None) => (*there).min(0),
                    (None, Some(back)) => -(*back).min(0),
                    (None, None) => continue,
                };
                if known.is_none() {
                    *known = Some(correction - offset);
                    reached.push_back((other, correction - offset));
                }
            }
        }
    }
    corrections.into_iter().map(Option::unwrap_or_default).collect()
}
