//! What the page shows, and when: the inputs in their order, the fate of each message, and what is known about nodes
//! without a recording.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use engine::SendOutcome;
use kernel::{NodeId, PeerId};

use super::{
    NodeRecording,
    messages::{Fingerprint, Messages},
    order::{self, OrderedInput},
};

/// How long a message takes from or to a node without a recording, in nanoseconds. The real duration is unknown.
const ASSUMED_FLIGHT_NS: u64 = 300_000;

/// A node is shown as silent after this many nanoseconds without a message. Leaders and followers exchange heartbeats
/// far more often.
const SILENCE_NS: u64 = 500_000_000;

/// A message sent within this time of the end of the receiver's recording may still be in flight.
const FLIGHT_MAX_NS: u64 = 20_000_000;

/// Something that happens in a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// A node handles an input. The fields are the index of the recording and the index of the input.
    Input(usize, usize),
    /// A node without a recording sends the message that this input receives.
    UnrecordedSend(usize, usize),
    /// The last message from this process has arrived, and no later process of the same node sends any.
    Silence(PeerId),
    /// The last message of this process has arrived, and its node is restarted later.
    Exit(PeerId),
    /// A restarted node sends its first message, and the new process has no recording either.
    UnrecordedStart(PeerId),
    /// The recording of a node ends, long before the others.
    End(usize),
}

/// What happens to a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Fate {
    pub(super) outcome: SendOutcome,
    /// When the message arrives; `None` if it is lost, or if the recording ends first.
    pub(super) arrives_ns: Option<u64>,
}

/// All events with their times, in nanoseconds.
#[derive(Debug)]
pub(super) struct Schedule {
    pub(super) events: Vec<(u64, Event)>,
    /// The fate of each message that a node has sent.
    pub(super) fates: Vec<Vec<Fate>>,
    /// When the recording of each node begins and ends.
    pub(super) reaches: Vec<Option<(u64, u64)>>,
}

/// The end of a process without a recording.
struct Silence {
    peer: PeerId,
    /// When its last message arrived.
    since_ns: u64,
    /// The next process of the same node, and when that process first appears.
    successor: Option<(PeerId, u64)>,
}

impl Silence {
    /// True if no process of the node is known to run at this time.
    fn covers(&self, at_ns: u64) -> bool {
        self.since_ns < at_ns && self.successor.is_none_or(|(_, begins_ns)| at_ns < begins_ns)
    }
}

/// Pairs the messages that were sent with those that were received.
#[derive(Default)]
struct Pairing {
    /// The messages in flight, grouped by link and content, as pairs of sender index and message index.
    in_flight: HashMap<(PeerId, NodeId, Fingerprint), Vec<(usize, usize)>>,
    /// When each message was sent, and when it arrived.
    sent_ns: Vec<Vec<u64>>,
    arrived_ns: Vec<Vec<Option<u64>>>,
    /// The inputs that receive a message with no recorded send, each with the sender and the arrival time.
    unpaired: Vec<(u64, Event, PeerId)>,
}

impl Schedule {
    pub(super) fn new(recordings: &[NodeRecording], messages: &[Messages]) -> Self {
        let inputs = order::order(recordings, messages);
        let mut reaches: Vec<Option<(u64, u64)>> = vec![None; recordings.len()];
        for input in &inputs {
            reaches[input.node].get_or_insert((input.at_ns, 0)).1 = input.at_ns;
        }
        let pairing = Pairing::new(recordings, messages, &inputs);
        let silences = find_silences(recordings, &pairing, &reaches);
        let end_ns = inputs.last().map_or(0, |input| input.at_ns);
        let ends = reaches.iter().enumerate().filter_map(|(node, reach)| {
            let (_, ends_ns) = (*reach)?;
            (ends_ns + SILENCE_NS < end_ns).then_some((ends_ns, Event::End(node)))
        });
        let fates = fates(recordings, messages, &pairing, &reaches, &silences);
        let sends = pairing
            .unpaired
            .iter()
            .map(|(arrived_ns, event, _)| (arrived_ns.saturating_sub(ASSUMED_FLIGHT_NS), *event));
        let restarts = silences.iter().filter_map(|silence| {
            let (successor, begins_ns) = silence.successor?;
            let is_recorded = recordings.iter().any(|recording| recording.me == successor);
            (!is_recorded).then_some((begins_ns, Event::UnrecordedStart(successor)))
        });
        let silences = silences.iter().map(|silence| {
            let event = if silence.successor.is_some() { Event::Exit } else { Event::Silence };
            (silence.since_ns, event(silence.peer))
        });
        let inputs =
            inputs.iter().map(|input| (input.at_ns, Event::Input(input.node, input.position)));
        let mut events: Vec<(u64, Event)> =
            restarts.chain(sends).chain(inputs).chain(ends).chain(silences).collect();
        // The sort is stable, so the inputs keep their causal order.
        events.sort_by_key(|(at_ns, _)| *at_ns);
        Self { events, fates, reaches }
    }
}

impl Pairing {
    fn new(recordings: &[NodeRecording], messages: &[Messages], inputs: &[OrderedInput]) -> Self {
        let mut pairing = Self {
            sent_ns: messages.iter().map(|messages| vec![0; messages.sent.len()]).collect(),
            arrived_ns: messages.iter().map(|messages| vec![None; messages.sent.len()]).collect(),
            ..Self::default()
        };
        // How many messages of each node have been received and sent.
        let mut counts = vec![(0, 0); recordings.len()];
        for OrderedInput { node, position, at_ns } in inputs.iter().copied() {
            let me = recordings[node].me;
            let messages = &messages[node];
            let (received_count, sent_count) = &mut counts[node];
            if let Some(received) =
                messages.received.get(*received_count).filter(|one| one.position == position)
            {
                *received_count += 1;
                let key = (received.from, me.node, received.fingerprint);
                // If an earlier message with the same content is still in flight, it was probably lost.
                match pairing.in_flight.get_mut(&key).and_then(Vec::pop) {
                    Some((sender, message)) => {
                        pairing.arrived_ns[sender][message] = Some(at_ns);
                    }
                    None => {
                        let event = Event::UnrecordedSend(node, position);
                        pairing.unpaired.push((at_ns, event, received.from));
                    }
                }
            }
            while let Some(sent) =
                messages.sent.get(*sent_count).filter(|one| one.position == position)
            {
                let key = (me, sent.to, sent.fingerprint);
                pairing.in_flight.entry(key).or_default().push((node, *sent_count));
                pairing.sent_ns[node][*sent_count] = at_ns;
                *sent_count += 1;
            }
        }
        pairing
    }
}

/// Finds the processes without a recording that fall silent, or are followed by a later process of the same node.
fn find_silences(
    recordings: &[NodeRecording],
    pairing: &Pairing,
    reaches: &[Option<(u64, u64)>],
) -> Vec<Silence> {
    let recorded: BTreeSet<PeerId> = recordings.iter().map(|recording| recording.me).collect();
    let end_ns = reaches.iter().flatten().map(|(_, ends_ns)| *ends_ns).max().unwrap_or_default();
    let begins = reaches.iter().map(|reach| reach.map_or(end_ns, |(begins_ns, _)| begins_ns));
    let mut first_seen: BTreeMap<PeerId, u64> =
        recordings.iter().map(|recording| recording.me).zip(begins).collect();
    let mut last_heard = BTreeMap::new();
    for (at_ns, _, peer) in &pairing.unpaired {
        let seen_ns = first_seen.entry(*peer).or_insert(u64::MAX);
        *seen_ns = at_ns.saturating_sub(ASSUMED_FLIGHT_NS).min(*seen_ns);
        if !recorded.contains(peer) {
            last_heard.insert(*peer, *at_ns);
        }
    }
    let silence = |(peer, since_ns): (PeerId, u64)| {
        let successor =
            first_seen.iter().find(|(other, _)| other.node == peer.node && **other > peer);
        let successor = successor.map(|(other, begins_ns)| (*other, *begins_ns));
        let is_silent = successor.is_some() || since_ns + SILENCE_NS < end_ns;
        is_silent.then_some(Silence { peer, since_ns, successor })
    };
    last_heard.into_iter().filter_map(silence).collect()
}

fn fates(
    recordings: &[NodeRecording],
    messages: &[Messages],
    pairing: &Pairing,
    reaches: &[Option<(u64, u64)>],
    silences: &[Silence],
) -> Vec<Vec<Fate>> {
    let reach_of = |to: NodeId| {
        let node = recordings.iter().position(|recording| recording.me.node == to)?;
        reaches[node]
    };
    let fate = |to: NodeId, sent_ns: u64, arrived_ns: Option<u64>| {
        let in_flight = |arrives_ns| Fate { outcome: SendOutcome::InFlight, arrives_ns };
        if arrived_ns.is_some() {
            return in_flight(arrived_ns);
        }
        let lost = Fate { outcome: SendOutcome::Lost, arrives_ns: None };
        match reach_of(to) {
            Some((begins_ns, ends_ns)) if begins_ns <= sent_ns => {
                if sent_ns + FLIGHT_MAX_NS < ends_ns { lost } else { in_flight(None) }
            }
            _ => {
                let mut silences = silences.iter().filter(|silence| silence.peer.node == to);
                let is_silent = silences.any(|silence| silence.covers(sent_ns));
                if is_silent { lost } else { in_flight(Some(sent_ns + ASSUMED_FLIGHT_NS)) }
            }
        }
    };
    let of_node = |(node, messages): (usize, &Messages)| {
        let times = pairing.sent_ns[node].iter().zip(&pairing.arrived_ns[node]);
        let sent = messages.sent.iter().zip(times);
        sent.map(|(sent, (sent_ns, arrived_ns))| fate(sent.to, *sent_ns, *arrived_ns)).collect()
    };
    messages.iter().enumerate().map(of_node).collect()
}
