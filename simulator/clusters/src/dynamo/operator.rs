//! [`Operator`]: adds, removes and replaces nodes while clients work, as the people who run a cluster do.

use std::collections::BTreeSet;

use dynamo::{AdminRequest, MemberState, Query, QueryResult, Request, Status};
use engine::{NodeAction, ScriptedAction, Tally};
use kernel::{Bytes, Member, Membership, Node, NodeId, Rng};

use super::{SECOND, trial::Trial};

/// The bucket in which the last write wins.
pub(super) const LAST_WRITE_WINS: &str = "latest";

/// The interval at which a decision is resent until all nodes have received it, because the node that was asked may
/// have crashed.
const REPEAT_NS: u64 = SECOND;

/// The simulated operator, who decides on membership changes.
#[derive(Debug)]
pub(super) struct Operator {
    rng: Rng,
    /// Decisions that not all nodes have received yet.
    decisions: Vec<AdminRequest>,
    /// The highest id so far. No id is used again.
    last_node: u64,
    /// The nodes whose disks were lost.
    pub(super) lost: BTreeSet<NodeId>,
    /// Nodes that were removed, and return with their old disks.
    returning: Vec<NodeId>,
    /// When the next decision follows, in nanoseconds.
    next_ns: u64,
    every_ns: u64,
    /// When to resend the decisions that some nodes have not received.
    repeat_ns: u64,
    joined: u64,
    left: u64,
    replaced: u64,
    /// Writes that nodes had discarded when they left.
    discarded: u64,
}

impl Operator {
    pub(super) fn new(mut rng: Rng, last_node: u64, chaos_ns: u64, is_fault_free: bool) -> Self {
        let bucket = Bytes::from_static(LAST_WRITE_WINS.as_bytes());
        let set_bucket = AdminRequest::SetBucket { bucket, is_last_write_wins: true };
        let every_ns = chaos_ns / rng.between(1, 6);
        Self {
            decisions: if is_fault_free { Vec::new() } else { vec![set_bucket] },
            last_node,
            lost: BTreeSet::new(),
            returning: Vec::new(),
            next_ns: rng.below(every_ns),
            every_ns,
            repeat_ns: 0,
            joined: 0,
            left: 0,
            replaced: 0,
            discarded: 0,
            rng,
        }
    }

    pub(super) fn tally(&self) -> Tally {
        let Self { joined, left, replaced, .. } = self;
        vec![("nodes joined", *joined), ("nodes left", *left), ("nodes replaced", *replaced)]
    }

    /// When the operator acts next, in nanoseconds.
    pub(super) fn next_at_ns(&self) -> u64 {
        self.next_ns.min(self.repeat_ns)
    }

    /// The decisions that some nodes have not received.
    pub(super) fn unknown(&self) -> &[AdminRequest] {
        &self.decisions
    }

    /// The nodes that were removed and have returned.
    pub(super) fn returned(&self) -> &[NodeId] {
        &self.returning
    }
}

impl Trial {
    /// Makes the next decision if one is due, and resends decisions that some nodes have not received.
    pub(super) fn run_operator(&mut self) {
        let now_ns = self.network.now_ns();
        if self.operator.next_ns <= now_ns {
            let every_ns = self.operator.every_ns;
            self.operator.next_ns = now_ns + 1 + self.operator.rng.below(2 * every_ns);
            if !self.is_fault_free {
                self.decide();
            }
        }
        if self.operator.repeat_ns <= now_ns {
            self.operator.repeat_ns = now_ns + REPEAT_NS;
            self.copy_disks();
            self.remove_left_nodes();
            self.repeat_decisions();
        }
    }

    fn decide(&mut self) {
        let mut active = self.wanted_nodes();
        // A node can leave only after all other nodes have learned that it joined.
        active.retain(|node| !self.operator.decisions.iter().any(|decision| adds(decision, *node)));
        // No key moves while a node is away, so a decision would only wait for it.
        if active.is_empty() || self.faults.absent.is_some() {
            return;
        }
        let node = *self.operator.rng.pick(&active).expect("there are nodes");
        let can_shrink = active.len() > usize::from(self.replicas);
        // Any N - 1 nodes may lose their disks.
        let can_lose = !self.is_steady && self.operator.lost.len() + 1 < usize::from(self.replicas);
        match self.operator.rng.below(5) {
            0 | 1 if active.len() < 9 => {
                let (node, member) = self.add_node();
                self.operator.joined += 1;
                self.operator.decisions.push(AdminRequest::Join { node, member });
            }
            2 if can_shrink => {
                self.operator.left += 1;
                self.operator.decisions.push(AdminRequest::Leave { node });
            }
            3 if can_lose => {
                self.lose(node);
                self.network.remove(node);
            }
            4 if can_lose => {
                self.lose(node);
                self.operator.returning.push(node);
            }
            _ => {}
        }
    }

    /// Stops a node permanently, and replaces it.
    pub(super) fn lose(&mut self, node: NodeId) {
        self.stop(node);
        self.nodes.retain(|other| *other != node);
        self.operator.lost.insert(node);
        let (by, member) = self.add_node();
        self.operator.replaced += 1;
        self.report_action(
            ScriptedAction::Node(NodeAction::Kill, node),
            format!("for ever, node {by} replaces it"),
        );
        self.operator.decisions.push(AdminRequest::Replace { node, by, member });
    }

    /// Starts a node that joins the cluster.
    fn add_node(&mut self) -> (NodeId, Member) {
        self.operator.last_node += 1;
        let node = NodeId(self.operator.last_node);
        let membership = Membership::of_voters(self.nodes.iter().map(member).collect());
        self.network.add(node, &membership);
        self.nodes.push(node);
        member(&node)
    }

    /// The nodes that should be in the ring in the end.
    pub(super) fn wanted_nodes(&self) -> Vec<NodeId> {
        let leaves = |node: &NodeId| {
            // A node that has left keeps running until the operator notices, so it must be excluded here.
            let has_left = |status: &Status| status.me.node == *node && status.has_left;
            let is_going =
                |status| has_left(&status) || has_state(&status, *node, MemberState::Leaving);
            self.operator.decisions.contains(&AdminRequest::Leave { node: *node })
                || self.statuses().any(is_going)
        };
        self.nodes.iter().copied().filter(|node| !leaves(node)).collect()
    }

    /// The status of each running node that was not removed.
    pub(super) fn statuses(&self) -> impl Iterator<Item = Status> {
        self.nodes.iter().filter_map(|node| Some(self.network.node(*node)?.status()))
    }

    /// Ends the processes of nodes that have left.
    fn remove_left_nodes(&mut self) {
        let left: Vec<NodeId> =
            self.statuses().filter(|status| status.has_left).map(|status| status.me.node).collect();
        for node in left {
            self.operator.discarded += self.discarded_by(node);
            self.network.crash(node);
            self.network.remove(node);
            self.nodes.retain(|other| *other != node);
        }
    }

    fn repeat_decisions(&mut self) {
        let statuses: Vec<Status> = self.statuses().collect();
        statuses.iter().for_each(|status| self.check_no_false_alarm(status));
        let is_known = |decision: &AdminRequest| {
            statuses.len() == self.nodes.len()
                && statuses.iter().all(|status| has_received(status, decision))
        };
        self.operator.decisions.retain(|decision| !is_known(decision));
        for decision in self.operator.decisions.clone() {
            let node = *self.operator.rng.pick(&self.nodes).expect("there are nodes");
            self.network.request(node, Request::Admin(decision));
        }
    }

    /// Starts the removed nodes that still have their disks, and returns them. They must not resurrect data that was
    /// deleted meanwhile.
    pub(super) fn start_removed_nodes(&mut self) -> Vec<NodeId> {
        let mut nodes = self.operator.returning.clone();
        nodes.retain(|node| self.operator.decisions.is_empty() && !self.network.is_running(*node));
        nodes.iter().for_each(|node| self.network.start(*node));
        nodes
    }

    /// How many writes were discarded in all.
    pub(super) fn discarded(&mut self) -> u64 {
        let nodes = self.nodes.clone();
        self.operator.discarded + nodes.into_iter().map(|node| self.discarded_by(node)).sum::<u64>()
    }

    fn discarded_by(&mut self, node: NodeId) -> u64 {
        match self.query(node, &Query::Discarded) {
            QueryResult::Counts(counts) => {
                let is_asked_for = |(bucket, _): &(Bytes, _)| *bucket == LAST_WRITE_WINS;
                assert!(counts.iter().all(is_asked_for), "writes are discarded in {counts:?}");
                counts.iter().map(|(_, count)| count).sum()
            }
            other => panic!("the tables respond with {other:?}"),
        }
    }
}

fn adds(decision: &AdminRequest, node: NodeId) -> bool {
    matches!(decision, AdminRequest::Join { node: new, .. } | AdminRequest::Replace { by: new, .. } if *new == node)
}

/// A node's entry in the member list.
pub(super) fn member(node: &NodeId) -> (NodeId, Member) {
    (*node, Member { name: format!("node{node}"), ..Member::default() })
}

fn has_state(status: &Status, node: NodeId, state: MemberState) -> bool {
    status.members.iter().any(|member| member.node == node && member.state == state)
}

/// True if a node has received a decision.
fn has_received(status: &Status, decision: &AdminRequest) -> bool {
    let has = |node: &NodeId| status.members.iter().any(|member| member.node == *node);
    match decision {
        AdminRequest::Join { node, .. } => has(node),
        AdminRequest::Leave { node } => !has_state(status, *node, MemberState::Active),
        AdminRequest::Remove { node } => !has(node),
        AdminRequest::Replace { node, by, .. } => !has(node) && has(by),
        AdminRequest::SetBucket { bucket, .. } => status.last_write_wins.contains(bucket),
    }
}
