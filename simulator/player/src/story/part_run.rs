//! [`PartRun`]: what the parts of stories ask about a run, at its last step.

use kernel::{EntryId, NodeId, Role};

use crate::{
    client_view::ClientView,
    explanation::Sentence,
    sentences,
    timeline::{EntryView, MessageInFlight, NodeView, ProcessState, Timeline, index_of},
};

/// The run of a part, from the step at which it begins to the last step so far.
pub(crate) struct PartRun<'a> {
    timeline: &'a Timeline,
    first: usize,
    last: usize,
}

impl<'a> PartRun<'a> {
    pub(crate) const fn new(timeline: &'a Timeline, first: usize, last: usize) -> Self {
        Self { timeline, first, last }
    }

    /// How long the part has lasted, in milliseconds.
    pub(crate) fn elapsed_ms(&self) -> u64 {
        let steps = &self.timeline.steps;
        (steps[self.last].at_ns - steps[self.first].at_ns) / 1_000_000
    }

    pub(crate) fn node(&self, node: NodeId) -> &'a NodeView {
        self.node_at(node, self.last)
    }

    /// The state of a node when the part began.
    pub(crate) fn node_before(&self, node: NodeId) -> &'a NodeView {
        self.node_at(node, self.first)
    }

    fn node_at(&self, node: NodeId, step: usize) -> &'a NodeView {
        let track = &self.timeline.nodes[index_of(node)];
        track.at(step).expect("all nodes of a story exist from the beginning")
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.timeline.nodes.len() as u64).map(NodeId)
    }

    pub(crate) fn client(&self, client: usize) -> &'a ClientView {
        let track = &self.timeline.clients[client];
        track.at(self.last).expect("all clients exist from the beginning")
    }

    /// All nodes in the role of leader, the latest term first.
    pub(crate) fn leaders(&self) -> Vec<NodeId> {
        self.leaders_at(self.last)
    }

    fn leaders_at(&self, step: usize) -> Vec<NodeId> {
        let is_leader = |node: &NodeId| {
            let view = self.node_at(*node, step);
            view.role == Role::Leader
                && matches!(view.state, ProcessState::Up | ProcessState::Paused)
        };
        let mut leaders: Vec<NodeId> = self.nodes().filter(is_leader).collect();
        leaders.sort_by_key(|node| std::cmp::Reverse(self.node_at(*node, step).term));
        leaders
    }

    /// The leader of the latest term.
    ///
    /// # Panics
    /// If there is none. A part that uses the leader must follow one that waits for it.
    pub(crate) fn leader(&self) -> NodeId {
        *self.leaders().first().expect("the part before waits for a leader")
    }

    /// The leader when the part began.
    pub(crate) fn leader_before(&self) -> Option<NodeId> {
        self.leaders_before().first().copied()
    }

    /// The last entry of an earlier term in the log of the leader, when the part began.
    pub(crate) fn old_entry_before(&self) -> Option<EntryId> {
        let view = self.node_before(self.leader_before()?);
        let old = view.log.iter().rev().find(|entry| entry.term < view.term)?;
        Some(EntryId { term: old.term, index: old.index })
    }

    /// All nodes in the role of leader when the part began, the latest term first.
    pub(crate) fn leaders_before(&self) -> Vec<NodeId> {
        self.leaders_at(self.first)
    }

    /// All nodes but these.
    pub(crate) fn nodes_except(&self, excluded: &[NodeId]) -> Vec<NodeId> {
        self.nodes().filter(|node| !excluded.contains(node)).collect()
    }

    /// True if the node has the entry in its log on disk.
    pub(crate) fn has_entry(&self, node: NodeId, id: EntryId) -> bool {
        let view = self.node(node);
        let is_wanted = |entry: &&EntryView| entry.index == id.index && entry.term == id.term;
        view.durable >= id.index && view.log.iter().any(|entry| is_wanted(&entry))
    }

    /// The last entry in the log of a node.
    pub(crate) fn last_entry(&self, node: NodeId) -> EntryId {
        let last = self.node(node).log.last();
        last.map_or_else(EntryId::default, |entry| EntryId { term: entry.term, index: entry.index })
    }

    /// True if there is a leader, and all running nodes follow it and have applied its whole log.
    pub(crate) fn is_settled(&self) -> bool {
        let Some(leader) = self.leaders().first().copied() else {
            return false;
        };
        let last = self.last_entry(leader).index;
        let running = self.nodes().filter(|node| self.node(*node).state == ProcessState::Up);
        let is_behind =
            |node: NodeId| self.node(node).applied < last || self.node(node).leader != Some(leader);
        !running.into_iter().any(is_behind)
    }

    /// The messages in flight.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &'a MessageInFlight> + use<'a> {
        let step = &self.timeline.steps[self.last];
        let now_ns = step.at_ns;
        let is_in_flight = move |message: &&MessageInFlight| {
            message.sent_ns <= now_ns && message.end_ns.is_none_or(|end| end > now_ns)
        };
        self.timeline.messages[step.first_in_flight..].iter().filter(is_in_flight)
    }

    /// True if a majority has an entry that the leader cannot commit.
    pub(crate) fn has_uncommitted_majority(&self) -> bool {
        self.has_explained(&sentences::CANNOT_COMMIT)
    }

    /// True if a node has recognized a retry by its number.
    pub(crate) fn has_recognized_retry(&self) -> bool {
        self.has_explained(&sentences::RECOGNIZES_RETRY)
    }

    /// True if a client has sent a request, or a retry.
    pub(crate) fn has_sent_request(&self) -> bool {
        self.has_explained(&sentences::CLIENT_SENDS_REQUEST)
    }

    /// True if a client has got the response to a stale read.
    pub(crate) fn has_read_stale_value(&self) -> bool {
        self.has_explained(&sentences::ACTION_READ_STALE_VALUE)
    }

    /// True if a step of this part has this explanation.
    fn has_explained(&self, sentence: &'static Sentence) -> bool {
        let steps = &self.timeline.steps[self.first + 1..=self.last];
        let mut explanations = steps.iter().flat_map(|step| &step.explanations);
        explanations.any(|explanation| std::ptr::eq(explanation.sentence, sentence))
    }
}
