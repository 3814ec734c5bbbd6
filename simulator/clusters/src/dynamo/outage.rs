//! [`Outage`]: long-lasting faults, and the check that every request that can succeed despite them does succeed.
//!
//! ```text
//!   keys are on all replicas ─▶ cut links, full disks, stopped nodes ─▶ the nodes notice ─▶ requests at each node
//! ```
//! While faults come and go, any request may fail, so a store that refuses too much goes unnoticed. Here the faults
//! stay the same. So the simulator can compute which requests must succeed, and what a sloppy read must show.

use std::collections::{BTreeMap, BTreeSet};

use dynamo::{Change, Key, Kind, Quorum, Request, Response, Ring};
use engine::{Finding, LinkAction};
use kernel::{Bytes, NodeId, Rng, Wire};

use super::{SECOND, clients, trial::Trial};

/// How long it may take until every node has noticed a fault, and has told the others.
const NOTICE_NS: u64 = 6 * SECOND;

/// After this time, every request has ended.
const RESPONSE_NS: u64 = 8 * SECOND;

/// How many keys are read and written at each node.
const KEYS: usize = 6;

/// A set of faults that stay in effect throughout a check.
#[derive(Debug, Default)]
pub(super) struct Outage {
    /// Links that lose all messages, each in one direction.
    pub(super) cut: Vec<(NodeId, NodeId)>,
    pub(super) full: BTreeSet<NodeId>,
    pub(super) down: BTreeSet<NodeId>,
}

impl Outage {
    /// Up to three faults.
    pub(super) fn draw(rng: &mut Rng, nodes: &[NodeId]) -> Self {
        let mut outage = Self::default();
        for _ in 0..rng.between(1, 3) {
            let node = *rng.pick(nodes).expect("there are nodes");
            match rng.below(3) {
                0 => outage.cut.extend(draw_link(rng, node, nodes)),
                1 => drop(outage.full.insert(node)),
                _ => drop(outage.down.insert(node)),
            }
        }
        outage
    }

    /// True if a message of `from` arrives at `to`, and the response returns.
    fn connects(&self, from: NodeId, to: NodeId) -> bool {
        let is_cut = self.cut.contains(&(from, to)) || self.cut.contains(&(to, from));
        !is_cut && !self.down.contains(&from) && !self.down.contains(&to)
    }

    /// True if the request must succeed at this node.
    fn allows(&self, ring: &Ring, count: u8, node: NodeId, request: &Request) -> bool {
        let (Request::Read { key, quorum } | Request::Change { key, quorum, .. }) = request else {
            return true;
        };
        let replicas = ring.replicas(key.partition(), usize::from(count));
        let is_read = matches!(request, Request::Read { .. });
        let serves = |from, to| self.connects(from, to) && (is_read || !self.full.contains(&to));
        let has_quorum = |from: NodeId| {
            let nodes = if quorum.is_strict { replicas } else { ring.nodes() };
            nodes.iter().filter(|to| serves(from, **to)).count() >= usize::from(quorum.nodes)
        };
        if serves(node, node) {
            return has_quorum(node);
        }
        // A node with a full disk cannot apply a change itself, so it must forward the change to a replica that can.
        replicas.iter().any(|replica| serves(node, *replica) && has_quorum(*replica))
    }
}

/// A link from `node` to another one, in one direction or in both. Nothing if there is no other node.
pub(super) fn draw_link(rng: &mut Rng, node: NodeId, nodes: &[NodeId]) -> Vec<(NodeId, NodeId)> {
    let others: Vec<NodeId> = nodes.iter().copied().filter(|other| *other != node).collect();
    let Some(other) = rng.pick(&others).copied() else { return Vec::new() };
    if rng.ratio(1, 2) { vec![(node, other)] } else { vec![(node, other), (other, node)] }
}

impl Trial {
    /// Begins an outage in a cluster whose ring is stable, and checks reads, writes and removals during it.
    pub(super) fn check_outage(&mut self, outage: &Outage) -> Result<(), Finding> {
        let keys = keys("replicated", Kind::Register);
        let all = Quorum { nodes: self.replicas, is_strict: true };
        let writes = keys.iter().map(|key| (self.nodes[0], addition(key, all)));
        self.exchange(&Outage::default(), &writes.collect::<Vec<_>>())?;
        for (from, to) in &outage.cut {
            self.cut_link(&[(*from, *to)]);
        }
        outage.full.iter().for_each(|node| self.fill_disk(*node));
        outage.down.iter().for_each(|node| self.stop(*node));
        self.run_without_clients(NOTICE_NS)?;
        self.check_reads(outage, &keys)?;
        self.check_writes(outage, &keys)?;
        self.check_removals(outage)
    }

    /// Checks that a key stored on all replicas is found by every node that reaches a replica, whichever fallback nodes
    /// replace the other replicas.
    fn check_reads(&mut self, outage: &Outage, keys: &[Key]) -> Result<(), Finding> {
        let reads =
            self.at_each_node(keys, |key, quorum| Request::Read { key: key.clone(), quorum });
        let ring = self.ring();
        let found = self.exchange(outage, &reads)?;
        for ((node, read), is_found) in reads.iter().zip(found) {
            let key = read.key().expect("a read has a key");
            let replicas = ring.replicas(key.partition(), usize::from(self.replicas));
            let has_replica = replicas.iter().any(|replica| outage.connects(*node, *replica));
            if has_replica && is_found == Some(false) {
                return Err(Finding::safety(format!(
                    "a read at node {node} does not find a key that all replicas have\n{read:?} during {outage:?}"
                )));
            }
        }
        Ok(())
    }

    fn check_writes(&mut self, outage: &Outage, keys: &[Key]) -> Result<(), Finding> {
        let writes = self.at_each_node(keys, addition);
        self.exchange(outage, &writes).map(drop)
    }

    /// Checks that a removal without a context, sent to any node, removes what a majority has acknowledged earlier.
    fn check_removals(&mut self, outage: &Outage) -> Result<(), Finding> {
        let majority = Quorum { nodes: self.replicas / 2 + 1, is_strict: true };
        // Prefer the two ends of a cut link, so that the removing node has not received the write.
        let (writer, remover) = outage
            .cut
            .first()
            .copied()
            .unwrap_or((self.nodes[0], self.nodes[self.nodes.len() - 1]));
        let mut keys =
            [Kind::Register, Kind::Set, Kind::Map].map(|kind| keys("removed", kind)).concat();
        for (node, request) in
            [(writer, addition as fn(&Key, Quorum) -> Request), (remover, removal)]
        {
            let requests: Vec<_> = keys.iter().map(|key| (node, request(key, majority))).collect();
            let mut ends = self.exchange(outage, &requests)?.into_iter();
            keys.retain(|_| ends.next().flatten().is_some());
        }
        let read = |key: &Key| (writer, Request::Read { key: key.clone(), quorum: majority });
        let found = self.exchange(outage, &keys.iter().map(read).collect::<Vec<_>>())?;
        match keys.iter().zip(found).find(|(_, is_found)| *is_found == Some(true)) {
            None => Ok(()),
            Some((key, _)) => Err(Finding::safety(format!(
                "a strict removal without a context was acknowledged, but the value remains\n{key:?} during {outage:?}"
            ))),
        }
    }

    /// A request with a random quorum for each key at each node.
    fn at_each_node(
        &mut self,
        keys: &[Key],
        request: impl Fn(&Key, Quorum) -> Request,
    ) -> Vec<(NodeId, Request)> {
        let rng = &mut self.faults.rng;
        let replicas = u64::from(self.replicas);
        let pairs = self.nodes.iter().flat_map(|node| keys.iter().map(move |key| (*node, key)));
        let draw = |(node, key)| {
            let nodes = u8::try_from(rng.between(1, replicas)).expect("a small number");
            (node, request(key, Quorum { nodes, is_strict: rng.ratio(1, 3) }))
        };
        pairs.map(draw).collect()
    }

    /// Sends all requests at once, and checks that every request that can succeed does. For each request, returns
    /// whether its key has a value, or `None` if the request failed.
    fn exchange(
        &mut self,
        outage: &Outage,
        requests: &[(NodeId, Request)],
    ) -> Result<Vec<Option<bool>>, Finding> {
        let send = |(at, (node, request)): (usize, &(NodeId, Request))| {
            Some((self.network.request(*node, request.clone())?, at))
        };
        let mut pending: BTreeMap<_, _> = requests.iter().enumerate().filter_map(send).collect();
        let mut found = vec![None; requests.len()];
        let end_ns = self.now_ns() + RESPONSE_NS;
        while !pending.is_empty()
            && let Some((ticket, response)) = self.network.run_until(end_ns)
        {
            let response = response.map(|bytes| Response::from_bytes(bytes).expect("a response"));
            if let (Some(at), Some(Response::Done { object, .. })) =
                (pending.remove(&ticket), response)
            {
                found[at] = Some(object.is_some_and(|object| !object.is_tombstone()));
            }
        }
        let ring = self.ring();
        for ((node, request), found) in requests.iter().zip(&found) {
            if found.is_none() && outage.allows(&ring, self.replicas, *node, request) {
                let what = if matches!(request, Request::Read { .. }) { "read" } else { "change" };
                return Err(Finding::liveness(format!(
                    "a {what} fails at node {node}, which reaches enough healthy nodes\n{request:?} during {outage:?}"
                )));
            }
        }
        Ok(found)
    }

    /// Cuts a link while both of its ends reach the other nodes.
    pub(super) fn cut_link(&mut self, directions: &[(NodeId, NodeId)]) {
        for (from, to) in directions {
            self.report_fault("cut link", vec![*from, *to], format!("from {from} to {to}"));
        }
        self.network.act_on_links(LinkAction::Cut, directions);
    }

    pub(super) fn fill_disk(&mut self, node: NodeId) {
        self.report_fault("full disk", vec![node], String::new());
        self.network.set_disk_full(node, true);
    }
}

/// Keys that no client uses.
fn keys(prefix: &str, kind: Kind) -> Vec<Key> {
    (0..KEYS).map(|number| Key { kind, name: Bytes::from(format!("{prefix}{number}")) }).collect()
}

fn addition(key: &Key, quorum: Quorum) -> Request {
    let change = clients::addition(key.kind, 1, 8);
    Request::Change { key: key.clone(), change, seen: None, quorum }
}

/// Removes what [`addition`] adds: the key, an element, or a field.
fn removal(key: &Key, quorum: Quorum) -> Request {
    let change = match clients::addition(key.kind, 1, 8) {
        Change::Insert(elements) => Change::Remove(elements),
        Change::Fields(fields) => {
            Change::Fields(fields.into_iter().map(|(field, _)| (field, Change::Delete)).collect())
        }
        _ => Change::Delete,
    };
    Request::Change { key: key.clone(), change, seen: None, quorum }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use dynamo::{Key, Kind, Quorum, Response};
    use engine::LinkAction;
    use kernel::{NodeId, Wire};

    use super::{Outage, SECOND, Trial, addition};

    /// A cluster without clients and faults. Messages take about 10 ms.
    fn start(nodes: u64) -> Trial {
        let text = format!("--system dynamo --seed 1 --no-faults --nodes {nodes}");
        let mut trial = Trial::new(&text.parse().unwrap(), None);
        trial.run_without_clients(2 * SECOND).unwrap();
        trial
    }

    fn check(nodes: u64, cut: &[(u64, u64)], full: &[u64], down: &[u64]) {
        let outage = Outage {
            cut: cut.iter().map(|(from, to)| (NodeId(*from), NodeId(*to))).collect(),
            full: full.iter().copied().map(NodeId).collect(),
            down: down.iter().copied().map(NodeId).collect(),
        };
        start(nodes).check_outage(&outage).unwrap();
    }

    #[test]
    fn a_removal_without_a_context_removes_what_was_written_beyond_a_cut_link() {
        check(3, &[(2, 1), (1, 2)], &[], &[]);
    }

    #[test]
    fn a_cut_link_fails_no_request_that_can_succeed() {
        for other in 2..=5 {
            check(5, &[(1, other), (other, 1)], &[], &[]);
            check(5, &[(1, other)], &[], &[]);
        }
    }

    #[test]
    fn a_full_disk_fails_no_request_that_can_succeed() {
        (1..=5).for_each(|node| check(5, &[], &[node], &[]));
    }

    #[test]
    fn a_fallback_node_does_not_hide_a_key_that_a_replica_stores() {
        check(5, &[], &[], &[2]);
        check(5, &[], &[], &[2, 3]);
    }

    /// The writes of new keys per second that 32 clients achieve on the first four nodes.
    fn write_rate(trial: &mut Trial) -> u64 {
        let end_ns = trial.now_ns() + SECOND;
        let mut written = 0;
        let write = |trial: &mut Trial, node: NodeId, name: String| {
            let key = Key { kind: Kind::Register, name: name.into() };
            let request = addition(&key, Quorum { nodes: 2, is_strict: false });
            (trial.network.request(node, request).unwrap(), node)
        };
        let first = |client: u64| write(trial, NodeId(1 + client % 4), format!("first{client}"));
        let mut pending: BTreeMap<_, _> = (0..32).map(first).collect();
        while let Some((ticket, response)) = trial.network.run_until(end_ns) {
            assert!(matches!(Response::from_bytes(response.unwrap()), Ok(Response::Done { .. })));
            written += 1;
            let node = pending.remove(&ticket).unwrap();
            pending.extend([write(trial, node, format!("key{written}"))]);
        }
        written
    }

    /// The rate with a slow node, in percent of the rate without one. `prepare` is applied to both clusters.
    fn slow_node_percent(prepare: fn(&mut Trial)) -> u64 {
        let [usual, slow] = [false, true].map(|is_slow| {
            let mut trial = start(5);
            prepare(&mut trial);
            if is_slow {
                // Each message from and to node 5 takes 100 ms longer.
                let links =
                    (1..=4).map(NodeId).flat_map(|other| [(other, NodeId(5)), (NodeId(5), other)]);
                trial.network.act_on_links(LinkAction::Delay, &links.collect::<Vec<_>>());
            }
            trial.run_without_clients(2 * SECOND).unwrap();
            write_rate(&mut trial)
        });
        println!("{usual} writes a second, and {slow} with a slow node");
        100 * slow / usual
    }

    #[test]
    fn a_slow_node_barely_slows_down_writes_at_other_nodes() {
        assert!(slow_node_percent(|_| {}) >= 80);
    }

    /// A write waits for the two fastest of three disks. Without one replica it waits for both of the others, which
    /// costs more if the disks take most of the time.
    #[test]
    fn a_slow_node_costs_a_little_more_on_a_fast_network() {
        assert!(slow_node_percent(|trial| trial.network.heal()) >= 65);
    }
}
