//! [`CompactingRaft`]: the model of one node. It treats each snapshot as an `append`, and its violations mention that.

use node_tester::{
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
};

use crate::shared::raft::{model::Raft, rules};

/// The field that marks an `append` which stands for a snapshot.
pub(super) const RESTATED: &str = "stands for a snapshot";

pub(super) struct CompactingRaft {
    pub raft: Raft,
    /// The events in which the node has sent or received a snapshot.
    snapshots: Vec<usize>,
    last_received: Option<usize>,
}

impl CompactingRaft {
    pub(super) fn create(at: &Moment) -> Option<Box<dyn Model>> {
        Some(Box::new(Self {
            raft: Raft::with_snapshots(at)?,
            snapshots: Vec::new(),
            last_received: None,
        }))
    }

    /// The story always includes the last snapshot that arrived, because it may have replaced the node's state.
    fn explain(&self, violation: RuleViolation, at: &Moment) -> RuleViolation {
        let is_cited =
            |event: &usize| *event == at.event || violation.citations.contains_key(event);
        let needs_note =
            self.snapshots.iter().any(is_cited) && violation.sentence.contains("`append`");
        if needs_note { with_note(violation, at) } else { violation }.citing(self.last_received)
    }
}

/// Adds a note to a violation about an `append`, saying that the message may have been a snapshot.
pub(super) fn with_note(mut violation: RuleViolation, at: &Moment) -> RuleViolation {
    violation.sentence += at.language.choose([
        " (A `snapshot` counts as an `append` that delivers and commits all entries up to its `last_index`.)",
        " (Un `snapshot` compte comme un `append` qui apporte et valide toutes les entrées jusqu'à son `last_index`.)",
    ]);
    violation
}

impl Model for CompactingRaft {
    fn begin_turn(&mut self, at: &Moment) {
        self.raft.begin_turn(at);
    }

    fn receive(&mut self, at: &Moment, message: &Message) {
        self.raft.receive(at, message);
        if message.body[RESTATED] == true {
            self.raft.excuse_replies(message.body["entries"].as_array().map_or(0, Vec::len));
            self.snapshots.push(at.event);
            self.last_received = Some(at.event);
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        if message.body[RESTATED] == true {
            self.snapshots.push(at.event);
        }
        let Err(mut violation) = self.raft.send(at, message) else { return Ok(()) };
        if violation.rule == rules::ACKNOWLEDGE && message.body["success"] == false {
            violation.sentence += at.language.choose([
                " An entry that a snapshot has replaced still counts as part of your log, and a late snapshot must not \
                 remove any entries. An `append` that begins among replaced entries may also carry new entries.",
                " Une entrée remplacée par un instantané fait toujours partie de votre journal, et un instantané \
                 tardif ne doit en retirer aucune. Un `append` qui commence parmi les entrées remplacées peut aussi en \
                 apporter de nouvelles.",
            ]);
        }
        Err(self.explain(violation, at))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.raft.end_turn(at).map_err(|violation| self.explain(violation, at))
    }

    fn restart(&mut self, at: &Moment) {
        self.raft.restart(at);
    }

    fn advice(&self) -> Vec<&'static str> {
        self.raft.advice()
    }
}
