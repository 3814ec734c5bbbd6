//! [`Shopper`]: gives one cart a long history, and logs sessions in and out, while the faults go on.
//!
//! ```text
//!   cart       many additions at one node ─▶ a deletion at any node, with a context that is some additions old
//!   sessions   a write at one node ─▶ two seconds later a deletion at another, which has not seen it
//! ```
//! Each addition adds another power of two to a counter, so its sum says exactly which additions it contains.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use dynamo::{Change, Context, Field, Key, Kind, Object, Quorum, Request};
use kernel::{Bytes, FormatVersion, NodeId, Rng};

use super::{
    MILLISECOND, SECOND,
    clients::{self, Pending},
    history::{ChangeId, History, SentChange},
    operator::LAST_WRITE_WINS,
    trial::Trial,
};

/// The cart. Its fields are counters.
pub(super) const CART: Key = Key { kind: Kind::Map, name: Bytes::from_static(b"cart") };

/// How many additions a counter gets: one for each bit of a positive number.
const ADDITIONS_PER_COUNTER: u64 = 63;

/// The change id of the first addition. The changes of other clients have lower ids.
const FIRST_ADDITION: ChangeId = ADDITIONS_PER_COUNTER << 32;

/// The time between two steps, and the maximum number of additions per step.
const STEP_NS: u64 = 500 * MILLISECOND;
const ADDITIONS_MAX: u64 = 12;

/// The time between a login and its logout. It is long enough that the logout must win, unless it overtakes the login.
const SESSION_NS: u64 = 2 * SECOND;

/// How many responses the shopper remembers.
const CONTEXTS_KEPT: usize = 16;

/// The client that builds up long histories of changes.
#[derive(Debug)]
pub(super) struct Shopper {
    rng: Rng,
    /// When it takes its next step, in nanoseconds.
    pub(super) next_ns: u64,
    next_addition: ChangeId,
    /// The node that gets the additions.
    node: Option<NodeId>,
    /// The contexts of the last responses, with the additions that they showed.
    contexts: VecDeque<(Context, BTreeSet<ChangeId>)>,
    /// The keys of all sessions.
    pub(super) sessions: Vec<Key>,
    /// The last login and its time in nanoseconds, until it is logged out.
    login: Option<(ChangeId, u64)>,
    /// The nodes that have used format 10. In earlier formats, deletions are not exact.
    upgraded: BTreeSet<NodeId>,
}

impl Shopper {
    pub(super) const fn new(rng: Rng, is_active: bool) -> Self {
        Self {
            rng,
            next_ns: if is_active { SECOND } else { u64::MAX },
            next_addition: FIRST_ADDITION,
            node: None,
            contexts: VecDeque::new(),
            sessions: Vec::new(),
            login: None,
            upgraded: BTreeSet::new(),
        }
    }

    /// Remembers what a response shows of the cart.
    pub(super) fn see(&mut self, cart: &Object) {
        self.contexts.push_front((cart.context(), History::seen(cart)));
        self.contexts.truncate(CONTEXTS_KEPT);
    }
}

/// The additions that a counter of the cart contains.
pub(super) fn additions_in(field: &Field, sum: i64) -> impl Iterator<Item = ChangeId> {
    let first = u64::from_le_bytes(*field.name.first_chunk().expect("its name is a number"));
    (0..=ADDITIONS_PER_COUNTER).filter(move |bit| sum >> bit & 1 == 1).map(move |bit| first + bit)
}

/// The counter that contains this addition. A counter is named after the id of its first addition.
fn counter_of(id: ChangeId) -> Field {
    let first = id - id % ADDITIONS_PER_COUNTER;
    Field { name: Bytes::copy_from_slice(&first.to_le_bytes()), kind: Kind::Counter }
}

impl Trial {
    /// Takes the next step of the shopper, if its time has come.
    pub(super) fn run_shopper(&mut self) {
        let now_ns = self.network.now_ns();
        if self.shopper.next_ns > now_ns {
            return;
        }
        self.shopper.next_ns = now_ns + STEP_NS;
        let mut running = Vec::new();
        for node in &self.nodes {
            let Some(dynamo) = self.network.node(*node) else { continue };
            running.push(*node);
            if dynamo.common_format() >= FormatVersion(10) {
                self.shopper.upgraded.insert(*node);
            } else {
                self.shopper.upgraded.remove(node);
            }
        }
        let Some(node) = self.shopper.rng.pick(&running).copied() else { return };
        if self.nodes.iter().all(|node| self.shopper.upgraded.contains(node)) {
            self.shopper.node.take_if(|node| !running.contains(node));
            let usual = *self.shopper.node.get_or_insert(node);
            self.add_to_cart(usual);
            if self.shopper.rng.ratio(1, 3) {
                self.delete_from_cart(node);
            }
            self.log_in_or_out(node);
        }
    }

    fn add_to_cart(&mut self, node: NodeId) {
        for _ in 0..self.shopper.rng.between(1, ADDITIONS_MAX) {
            let id = self.shopper.next_addition;
            self.shopper.next_addition += 1;
            self.clients.history.send_as(id, self.sent_change(CART, None));
            let addition = Change::Add(1 << (id % ADDITIONS_PER_COUNTER));
            let seen = self.shopper.contexts.front().map(|(context, _)| context.clone());
            let change = Change::Fields(vec![(counter_of(id), addition)]);
            self.send_for_shopper(node, CART, id, change, seen);
        }
    }

    /// Deletes what an earlier response has shown: the cart, or each of its counters.
    fn delete_from_cart(&mut self, node: NodeId) {
        let shopper = &mut self.shopper;
        let Some((seen, shown)) = shopper.rng.pick(shopper.contexts.make_contiguous()).cloned()
        else {
            return;
        };
        let counters: BTreeMap<Field, Change> =
            shown.iter().map(|id| (counter_of(*id), Change::Delete)).collect();
        let is_whole = counters.is_empty() || shopper.rng.ratio(1, 2);
        let change =
            if is_whole { Change::Delete } else { Change::Fields(counters.into_iter().collect()) };
        let id = self.clients.history.send(self.sent_change(CART, Some(shown)));
        self.send_for_shopper(node, CART, id, change, Some(seen));
    }

    fn log_in_or_out(&mut self, node: NodeId) {
        let now_ns = self.network.now_ns();
        let Some((login, at_ns)) = self.shopper.login else {
            let name = format!("{LAST_WRITE_WINS}/session{}", self.shopper.sessions.len());
            let key = Key { kind: Kind::Register, name: name.into() };
            self.shopper.sessions.push(key.clone());
            let id = self.clients.history.send(self.sent_change(key.clone(), None));
            self.shopper.login = Some((id, now_ns));
            let change = clients::addition(key.kind, id, size_of::<u64>());
            self.send_for_shopper(node, key, id, change, None);
            return;
        };
        // Wait until all nodes know that the bucket is last-write-wins. A node without that setting would keep
        // concurrent writes.
        let knows_bucket = |node| {
            let status = self.network.node(node).map(kernel::Node::status);
            status.is_none_or(|status| !status.last_write_wins.is_empty())
        };
        if at_ns + SESSION_NS <= now_ns && self.nodes.iter().copied().all(knows_bucket) {
            self.shopper.login = None;
            let key = self.shopper.sessions.last().expect("there was a login").clone();
            let id = self.clients.history.send(self.sent_change(key.clone(), Some([login].into())));
            let seen = self.shopper.rng.ratio(1, 2).then(Context::default);
            self.send_for_shopper(node, key, id, Change::Delete, seen);
        }
    }

    /// An addition, or a deletion of these changes.
    fn sent_change(&self, key: Key, deleted: Option<BTreeSet<ChangeId>>) -> SentChange {
        let adds = deleted.is_none();
        let replaced = deleted.unwrap_or_default();
        SentChange { key, replaced, adds, sent_ns: self.network.now_ns(), acknowledged: None }
    }

    fn send_for_shopper(
        &mut self,
        node: NodeId,
        key: Key,
        id: ChangeId,
        change: Change,
        seen: Option<Context>,
    ) {
        let quorum = Quorum { nodes: 1, is_strict: false };
        let request = Request::Change { key: key.clone(), change, seen, quorum };
        let ticket = self.network.request(node, request).expect("the node runs");
        let began_ns = self.network.now_ns();
        let change = Some(id);
        self.clients.probes.push(Pending { ticket, key, began_ns, quorum, change });
    }
}
