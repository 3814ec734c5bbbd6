//! [`Network`]: what becomes of the messages between the node of a scene and its peers.
//!
//! A lab asks [`Stage::passes`] about each message that may be lost or late. A written scene chooses the faults, and
//! a generated one draws them (see `faults`). The story tells a fault when it strikes a message.

use std::collections::{BTreeMap, VecDeque};

use kernel::{Rng, checksum::crc32c};

use super::{Stage, stress::Rhythm};
use crate::{explain::format_body, message::Message, translate};

/// The most messages in each of the network's lists.
const KEPT_MAX: usize = 200;
/// How many messages in a row a burst may strike.
const BURST_LENGTHS: [u64; 6] = [1, 1, 2, 2, 4, 12];

/// What happens to the messages on a link, or to those of one type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    /// They arrive.
    Works,
    /// Those of the node arrive, and those to the node are held back.
    Slow,
    /// In a generated scene: those of the node arrive, and each one to the node takes so many milliseconds.
    Lagging(u64),
    /// They are lost.
    Cut,
}

/// Earlier messages by their types, so that a rare type is repeated as often as a frequent one.
#[derive(Default)]
pub(super) struct Archive(BTreeMap<String, Vec<Message>>);

impl Archive {
    fn add(&mut self, message: &Message) {
        keep(self.0.entry(message.kind().to_owned()).or_default(), message);
    }

    fn is_rare(&self, kind: &str) -> bool {
        4 * self.0.get(kind).map_or(0, Vec::len) <= self.0.values().map(Vec::len).sum()
    }

    pub(super) fn pick(&self, rng: &mut Rng) -> Option<Message> {
        let lists: Vec<_> = self.0.values().filter(|list| !list.is_empty()).collect();
        let list = rng.pick(&lists)?;
        Some(list[pick_recent(rng, list.len())].clone())
    }
}

/// A full list drops a message from its middle, because the oldest ones find the most mistakes.
fn keep(list: &mut Vec<Message>, message: &Message) {
    if list.len() == KEPT_MAX {
        list.remove(KEPT_MAX / 2);
    }
    list.push(message.clone());
}

/// An index of a list that is not empty, mostly one of the last.
pub(super) fn pick_recent(rng: &mut Rng, length: usize) -> usize {
    let span = [1, 3, 12, usize::MAX][rng.below(4) as usize].min(length);
    length - 1 - rng.below(span as u64) as usize
}

#[derive(Default)]
pub(super) struct Network {
    /// A peer that is missing here has a link that works.
    links: BTreeMap<String, Link>,
    /// The messages on lagging links, in the order of their times of arrival.
    pub(super) lagging: VecDeque<(u64, Message)>,
    /// For each type: what happens to its next messages, and to how many.
    bursts: BTreeMap<String, (Link, u64)>,
    /// While it is set, each type draws a burst when it first appears.
    burst_seed: Option<u64>,
    /// True while no burst ends.
    pub(super) is_in_outage: bool,
    /// While it is set, all links are cut once so many more messages have been sent.
    pub(super) messages_until_blackout: Option<u64>,
    pub(super) rhythm: Rhythm,
    /// True if a burst has lost a message since this was last reset.
    pub(super) has_burst_lost: bool,
    /// For a sender, a receiver and a type: what has happened to the last messages, and to how many in a row.
    streaks: BTreeMap<[String; 3], (Link, u64)>,
    pub(super) disturbed_ns: Option<u64>,
    pub(super) held: Vec<Message>,
    /// Says which messages the archives take. A written scene has none.
    pub(super) may_repeat: Option<fn(&Message) -> bool>,
    pub(super) of_peers: Archive,
    pub(super) of_clients: Archive,
    /// While it is set, some messages of peers arrive twice in a row.
    pub(super) twin_rng: Option<Rng>,
}

impl Network {
    pub(super) fn begin_bursts(&mut self, seed: u64) {
        self.bursts.clear();
        self.burst_seed = Some(seed);
    }

    /// What the burst of its type does to the next message.
    fn advance_burst(&mut self, kind: &str, is_to_node: bool) -> Link {
        if let Some(seed) = self.burst_seed
            && !self.bursts.contains_key(kind)
        {
            let mut rng = Rng::new(seed ^ u64::from(crc32c(kind.as_bytes()))).fork();
            let link = [Link::Works, Link::Slow, Link::Slow, Link::Cut, Link::Cut];
            let burst = (link[rng.below(5) as usize], BURST_LENGTHS[rng.below(6) as usize]);
            self.bursts.insert(kind.to_owned(), burst);
        }
        match self.bursts.get_mut(kind) {
            Some((link, left @ 1..)) if is_to_node || *link == Link::Cut => {
                *left -= u64::from(!self.is_in_outage);
                self.has_burst_lost |= *link == Link::Cut;
                *link
            }
            _ => Link::Works,
        }
    }

    /// Notes a message to the node, which may come again. Returns true if a copy follows at once, and so finds the
    /// state that the original has changed before it is flushed.
    pub(super) fn remember(&mut self, message: &Message) -> bool {
        if !self.may_repeat.is_some_and(|may_repeat| may_repeat(message)) {
            return false;
        }
        if message.src.starts_with('c') {
            self.of_clients.add(message);
            return false;
        }
        let period = if self.of_peers.is_rare(message.kind()) { 3 } else { 10 };
        self.of_peers.add(message);
        self.twin_rng.as_mut().is_some_and(|rng| rng.ratio(1, period))
    }

    /// A process with this name starts. It may use the `msg_id`s of the last one again, so it gets no old replies.
    pub(super) fn restart(&mut self, name: &str) {
        let archives = self.of_peers.0.values_mut().chain(self.of_clients.0.values_mut());
        for list in archives.chain([&mut self.held]) {
            list.retain(|it| it.dest == name && it.body.get("in_reply_to").is_none());
        }
        self.lagging.clear();
        self.streaks.clear();
    }
}

impl Stage<'_> {
    /// The names of the nodes that the lab plays.
    #[must_use]
    pub fn peers(&self) -> Vec<String> {
        self.names().iter().filter(|name| *name != self.name()).cloned().collect()
    }

    /// The state of the link to a peer.
    #[must_use]
    pub fn link(&self, peer: &str) -> Link {
        self.network.links.get(peer).copied().unwrap_or(Link::Works)
    }

    /// Changes the link to a peer.
    pub fn set_link(&mut self, peer: &str, link: Link) {
        self.network.links.insert(peer.to_owned(), link);
    }

    /// Changes the links to all peers.
    pub fn set_links(&mut self, link: Link) {
        self.peers().iter().for_each(|peer| self.set_link(peer, link));
    }

    /// Loses or holds back the next message of this type.
    pub fn disturb_next(&mut self, kind: &str, link: Link) {
        self.network.bursts.insert(kind.to_owned(), (link, 1));
    }

    /// From now on, a link that works delivers messages of every type.
    pub fn end_bursts(&mut self) {
        self.network.bursts.clear();
        self.network.burst_seed = None;
    }

    /// From now on, every new message arrives. Those that are held back stay in the network.
    pub fn heal(&mut self) {
        self.end_bursts();
        self.network.links.clear();
        if std::mem::take(&mut self.network.streaks).values().any(|(link, _)| *link == Link::Cut) {
            tell!(self, "The network worked again.", "Le réseau s'est rétabli.");
        }
    }

    /// When a message was last lost, held back, or delivered late.
    #[must_use]
    pub const fn disturbed_ns(&self) -> Option<u64> {
        self.network.disturbed_ns
    }

    /// The messages that are held back, the oldest first.
    #[must_use]
    pub fn held(&self) -> &[Message] {
        &self.network.held
    }

    /// Delivers all messages that are held back, the oldest first.
    pub fn release_all(&mut self) {
        for message in std::mem::take(&mut self.network.held) {
            self.network.disturbed_ns = Some(self.now_ns());
            self.send_late(message);
        }
    }

    /// Delivers a message that a peer has sent earlier.
    pub fn send_late(&mut self, Message { src, body, .. }: Message) {
        let text = format_body(&body);
        let sentence = translate!(
            self.language(),
            "The network delivered an earlier message of {src}: {text}.",
            "Le réseau a livré un message antérieur de {src} : {text}."
        );
        self.send_told(&src, body, sentence);
    }

    /// Decides about a message between the node and a peer. If it passes, the caller delivers it.
    pub fn passes(&mut self, message: &Message) -> bool {
        let is_to_node = message.dest == self.name();
        if !is_to_node {
            self.network.rhythm.add_message(self.now_ns());
        }
        if let Some(count) = self.network.messages_until_blackout {
            self.network.messages_until_blackout = count.checked_sub(1);
            if count == 0 {
                self.set_links(Link::Cut);
            }
        }
        let link = match self.link(if is_to_node { &message.src } else { &message.dest }) {
            Link::Cut => Link::Cut,
            link @ (Link::Slow | Link::Lagging(_)) if is_to_node => link,
            _ => self.network.advance_burst(message.kind(), is_to_node),
        };
        let key = [&message.src, &message.dest, message.kind()].map(str::to_owned);
        if link == Link::Works {
            self.network.streaks.remove(&key);
            return true;
        }
        self.network.disturbed_ns = Some(self.now_ns());
        if let Link::Lagging(lag_ms) = link {
            let due_ns = self.after_ms(lag_ms);
            let lagging = &mut self.network.lagging;
            lagging.insert(lagging.partition_point(|it| it.0 <= due_ns), (due_ns, message.clone()));
        } else if link == Link::Slow && !self.network.held.contains(message) {
            keep(&mut self.network.held, message);
        }
        let streak = self.network.streaks.entry(key).or_insert((link, 0));
        let count = if streak.0 == link { streak.1 + 1 } else { 1 };
        *streak = (link, count);
        self.tell_fault(message, link, count);
        false
    }

    /// Tells that a message is the `count`th in a row that is lost or held back.
    fn tell_fault(&mut self, message: &Message, link: Link, count: u64) {
        let Message { src, dest, body } = message;
        let kind = message.kind();
        match (count, link, dest == self.name()) {
            (1, _, false) => tell!(
                self,
                "The network lost your `{kind:.40}` to {dest}.",
                "Le réseau a perdu votre `{kind:.40}` pour {dest}."
            ),
            (2, _, false) => tell!(
                self,
                "The network kept losing your `{kind:.40}` messages to {dest}.",
                "Le réseau a continué de perdre vos `{kind:.40}` pour {dest}."
            ),
            (1, Link::Cut, true) => {
                let text = format_body(body);
                tell!(
                    self,
                    "{src} sent {text}, but the network lost it.",
                    "{src} a envoyé {text}, mais le réseau l'a perdu."
                );
            }
            (2, Link::Cut, true) => tell!(
                self,
                "The network kept losing the `{kind}` messages of {src}.",
                "Le réseau a continué de perdre les `{kind}` de {src}."
            ),
            (1, _, true) => tell!(
                self,
                "The network held back the `{kind}` of {src}.",
                "Le réseau a retenu le `{kind}` de {src}."
            ),
            _ => {}
        }
    }
}
