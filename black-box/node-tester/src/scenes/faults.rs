//! [`SceneFault`]: the faults of generated scenes. Each lab lists the faults that its assignment allows.
//!
//! Each scene enables a random subset of the faults, as in swarm testing (Groce and others, 2012), because one fault
//! can hide another: a late duplicate makes up for a lost message. The long scene of each check enables all faults.

use std::collections::VecDeque;

use kernel::Rng;
use serde_json::{Value, json};

use super::{Link, Peers, Play, Stop, network::pick_recent};
use crate::{SECOND_NS, message::Message};

/// The duration of a long outage, which exhausts most retry limits. For a node with a fast timer, the outage ends
/// earlier, after [`OUTAGE_TURNS_MAX`] turns.
const OUTAGE_MS: u64 = 400_000;
const OUTAGE_TURNS_MAX: usize = 1_000;
/// The duration of an outage that occurs as a random step.
const SHORT_OUTAGE_MS: u64 = 70_000;
const SHORT_OUTAGE_TURNS_MAX: usize = 150;
const SHORT_OUTAGES_MAX: u64 = 2;
/// The possible delays of a lagging link. Each slightly exceeds a common timeout, so both a request and its retries get
/// replies.
const LAGS_MS: [u64; 6] = [60, 150, 320, 550, 1100, 2100];
const PEER_DOWNTIMES_MS: [u64; 4] = [5, 5, 120, 700];

/// A fault that the tester injects as a step of a generated scene.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SceneFault {
    /// Links are cut, become slow, or work again.
    Link,
    /// All messages from some peers are delayed by a long, constant time.
    Lag,
    /// Burst loss or delay: the next few messages of some types are lost or held back, on every link.
    Burst,
    /// The current losses go on for up to a minute.
    Outage,
    /// A message that was held back arrives. This fault is never disabled at random.
    Late,
    /// A message from a peer is duplicated, immediately or much later.
    Copy,
    /// A client sends a request again: see [`Peers::retry`].
    Retry,
    /// A peer crashes and starts again: see [`Peers::restart_peer`].
    Restart,
}

/// The faults and the kinds of unusual values that are enabled in one scene.
pub(super) struct Swarm {
    /// The enabled faults, each with its weight.
    pub(super) faults: Vec<(u64, SceneFault)>,
    has_repeated_values: bool,
    has_empty_values: bool,
    /// The values that [`Play::draw_value`] has returned so far.
    values: Vec<Value>,
    outage_count: u64,
}

impl Swarm {
    pub(super) fn draw(allowed: &[(u64, SceneFault)], has_all: bool, mut rng: Rng) -> Self {
        let mut is_on = || has_all || rng.ratio(3, 4);
        Self {
            has_repeated_values: is_on(),
            has_empty_values: is_on(),
            faults: allowed
                .iter()
                .copied()
                .filter(|(_, fault)| *fault == SceneFault::Late || is_on())
                .collect(),
            values: Vec::new(),
            outage_count: 0,
        }
    }

    pub(super) fn has(&self, fault: SceneFault) -> bool {
        self.faults.iter().any(|(_, other)| *other == fault)
    }
}

/// A different value that equals `value` under Python's `==`, such as 1 for `true`. Falls back to `value` itself.
fn lookalike(value: &Value) -> Value {
    match value {
        Value::Bool(flag) => json!(u8::from(*flag)),
        Value::Number(_) if *value == 0 || *value == 1 => json!(*value == 1),
        Value::Array(items) => items.iter().map(lookalike).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| (name, lookalike(field))).collect()
        }
        _ => value.clone(),
    }
}

impl Play<'_, '_> {
    /// Draws a value to write. It may be new, repeat a recent value, be falsy, or compare equal to the last value in
    /// Python.
    pub fn draw_value(&mut self) -> Value {
        let Swarm { has_repeated_values, has_empty_values, values, .. } = &self.swarm;
        let value = match self.rng.below(4) {
            2 if values.last().is_some_and(|last| lookalike(last) != *last) => {
                lookalike(&values[values.len() - 1])
            }
            0 if *has_repeated_values && !values.is_empty() => {
                values[pick_recent(&mut self.rng, values.len())].clone()
            }
            1 if *has_empty_values => {
                let odd = json!([null, null, null, 0, 0, 1, "", false, [], {}, { "a": [1] }, { "b": null }, -0.5, "é"]);
                self.pick(odd.as_array().map_or(&[], Vec::as_slice))
            }
            _ => json!(format!("v{}", self.rng.below(1000))),
        };
        self.swarm.values.push(value.clone());
        value
    }

    /// Sends a peer's message through the network. Returns false if it is lost or held back.
    pub fn transmit(&mut self, message: Message) -> bool {
        let passes = self.stage.passes(&message);
        if passes {
            self.send_and_tell(&message.src, message.body);
        }
        passes
    }

    /// Begins a [`SceneFault::Burst`]. Returns false if bursts are disabled in this scene.
    pub fn begin_bursts(&mut self) -> bool {
        let has_bursts = self.swarm.has(SceneFault::Burst);
        if has_bursts {
            self.stage.network.begin_bursts(self.rng.next());
        }
        has_bursts
    }

    /// Begins a [`SceneFault::Lag`] on the link to this peer.
    pub fn begin_lag(&mut self, peer: &str) {
        let milliseconds = self.pick(&LAGS_MS);
        self.stage.set_link(peer, Link::Lagging(milliseconds));
    }

    fn change_links(&mut self) {
        let peers = self.stage.peers();
        let changed = match self.rng.below(6) {
            0 => return self.stage.heal(),
            1 | 2 => peers,
            _ => vec![self.pick(&peers)],
        };
        for peer in changed {
            let link = self.pick(&[Link::Works, Link::Works, Link::Slow, Link::Slow, Link::Cut]);
            self.stage.set_link(&peer, link);
        }
    }
}

impl SceneFault {
    /// Injects the fault, or skips the step if the fault is not possible now.
    ///
    /// # Errors
    /// If the node breaks a rule.
    pub fn strike<P: Peers>(self, peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        match self {
            Self::Link => play.change_links(),
            Self::Lag => {
                for peer in play.stage.peers() {
                    if play.rng.ratio(2, 3) {
                        play.begin_lag(&peer);
                    }
                }
            }
            Self::Burst => _ = play.begin_bursts(),
            Self::Late | Self::Copy => {
                if !deliver_old_message(self, peers, play) {
                    return play.skip();
                }
                for _ in 0..play.pick(&[0, 0, 0, 1, 2]) {
                    deliver_old_message(self, peers, play);
                }
            }
            Self::Outage => {
                // An outage prolongs the current faults, so it is pointless unless they have just affected a message.
                let is_recent = |ns| play.stage.now_ns() < ns + SECOND_NS / 2;
                if !play.stage.disturbed_ns().is_some_and(is_recent)
                    || play.swarm.outage_count == SHORT_OUTAGES_MAX
                {
                    return play.skip();
                }
                play.swarm.outage_count += 1;
                return prolong_faults(peers, play, SHORT_OUTAGE_MS, SHORT_OUTAGE_TURNS_MAX);
            }
            Self::Retry => {
                let request = play.stage.network.of_clients.pick(&mut play.rng);
                let Some(Message { body: Value::Object(mut body), .. }) = request else {
                    return play.skip();
                };
                body.retain(|name, _| name != "msg_id");
                return peers.retry(play, body.into());
            }
            Self::Restart => {
                let peer = play.pick(&play.stage.peers());
                return peers.restart_peer(play, &peer);
            }
        }
        Ok(())
    }
}

/// Delivers a message that was held back, or a duplicate. Returns false if no such message exists.
fn deliver_old_message<P: Peers>(
    fault: SceneFault,
    peers: &mut P,
    play: &mut Play<'_, '_>,
) -> bool {
    let now_ns = play.stage.now_ns();
    let network = &mut play.stage.network;
    let message = match network.held.len() {
        _ if fault == SceneFault::Copy => network.of_peers.pick(&mut play.rng),
        0 => None,
        count => Some(network.held.remove(pick_recent(&mut play.rng, count))),
    };
    let Some(message) = message else { return false };
    network.disturbed_ns = Some(now_ns);
    peers.deliver_late(play, message);
    true
}

/// Delivers an old message right after a [`SceneFault::Burst`] has dropped a message. A node that is waiting for the
/// lost message is most likely to mistake the old one for it.
pub(super) fn follow_loss<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) {
    let network = &mut play.stage.network;
    if std::mem::take(&mut network.has_burst_lost) && !network.is_in_outage {
        let fault = play.pick(&[SceneFault::Late, SceneFault::Late, SceneFault::Copy]);
        if play.swarm.has(fault) {
            deliver_old_message(fault, peers, play);
        }
    }
}

pub(super) fn take_down<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    peer: &str,
) -> Result<(), Stop> {
    tell!(play, "{peer} crashed.", "{peer} est tombé en panne.");
    play.stage.set_link(peer, Link::Cut);
    let downtime_ms = play.pick(&PEER_DOWNTIMES_MS);
    peers.wait_until(play, downtime_ms, |_, _| false)?;
    play.stage.set_link(peer, Link::Works);
    tell!(play, "{peer} started again.", "{peer} a redémarré.");
    Ok(())
}

/// Like `Stage::receive_turn`, but the messages of lagging links arrive meanwhile.
pub(super) fn receive_turn<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    deadline_ns: u64,
) -> Result<Option<VecDeque<(usize, Message)>>, Stop> {
    while let Some(&(due_ns, _)) = play.stage.network.lagging.front()
        && due_ns <= deadline_ns
    {
        if let Some(messages) = play.stage.receive_turn(due_ns)? {
            return Ok(Some(messages));
        }
        play.stage.network.disturbed_ns = Some(play.stage.now_ns());
        if let Some((_, message)) = play.stage.network.lagging.pop_front() {
            peers.deliver_late(play, message);
        }
    }
    play.stage.receive_turn(deadline_ns)
}

pub(super) fn sit_out<P: Peers>(peers: &mut P, play: &mut Play<'_, '_>) -> Result<(), Stop> {
    prolong_faults(peers, play, OUTAGE_MS, OUTAGE_TURNS_MAX)
}

/// Lets time pass while the current bursts stay active, for at most `milliseconds` and `turns`.
fn prolong_faults<P: Peers>(
    peers: &mut P,
    play: &mut Play<'_, '_>,
    milliseconds: u64,
    turns: usize,
) -> Result<(), Stop> {
    play.stage.network.is_in_outage = true;
    peers.sleep_within(play, milliseconds, turns)?;
    play.stage.network.is_in_outage = false;
    Ok(())
}
