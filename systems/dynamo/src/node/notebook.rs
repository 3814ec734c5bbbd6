//! [`Notebook`]: this node's [`Notes`], and the format that all members read.
//!
//! Each node records the latest format that it supports in a note, which gossip spreads. Once the running incarnations
//! of all members support a format, it permanently becomes the common format. Until then, a node can be downgraded to
//! an earlier build.
//!
//! Notes change often, so they are written in the background: gossip does not wait for them.

use kernel::{Effects, FormatVersion, NodeId, PeerId, PersistNumber, Wire};

use super::Dynamo;
use crate::{
    cluster_state::ClusterState,
    command::Command,
    message::Message,
    notes::{Note, Notes, UNNOTED_FORMAT},
};

/// This node's current notes, and the notes that are on its disk.
#[derive(Clone, Debug)]
pub(super) struct Notebook {
    pub(super) latest: Notes,
    pub(super) durable: Notes,
    /// A write that is not durable yet, and the notes in it.
    in_flight: Option<(PersistNumber, Notes)>,
}

impl Notebook {
    /// Begins with the format that this node reads.
    pub(super) fn new(me: PeerId) -> Self {
        let mut latest = Notes::default();
        latest.set_format(me, FormatVersion::LATEST);
        Self { latest, durable: Notes::default(), in_flight: None }
    }

    /// Adds the notes that the tables contain after a restart.
    pub(super) fn recover(&mut self, stored: Notes) {
        self.latest.join(&stored);
        self.durable = stored;
    }

    /// The notes to send to other nodes. Other nodes rely on checkpoints, so only durable checkpoints are included.
    pub(super) fn to_send(&self) -> Notes {
        let mut notes = self.durable.clone();
        let formats = self.latest.iter().filter(|(note, _)| !matches!(note, Note::Checkpoint(_)));
        for (note, number) in formats {
            notes.raise(note, number);
        }
        notes
    }
}

impl Dynamo {
    /// The latest format that all members support. Nothing in a later format may be sent or stored. It is 9 until all
    /// members of a new or upgraded cluster have been heard from, and never decreases while this node runs.
    #[must_use]
    pub fn common_format(&self) -> FormatVersion {
        self.notebook.latest.common_format()
    }

    /// The format that the running incarnation of a member has noted.
    pub(super) fn noted_format(&self, node: NodeId) -> FormatVersion {
        let (incarnation, format) = self.notebook.latest.format_of(node);
        // A later incarnation without a note has been downgraded to an earlier build.
        if self.members.incarnation_of(node) == incarnation { format } else { UNNOTED_FORMAT }
    }

    /// Raises the common format if all members read a later one.
    pub(super) fn raise_common_format(&mut self) {
        let read_by = |node| self.noted_format(node);
        let lowest = self.members.nodes().map(read_by).min().unwrap_or(UNNOTED_FORMAT);
        self.notebook.latest.raise(Note::CommonFormat, u64::from(lowest.0));
    }

    /// Writes this node's cluster state, with all notes.
    pub(super) fn write_state(&mut self, effects: &mut Effects<Message>) -> PersistNumber {
        let notes = self.notebook.latest.clone();
        let state = ClusterState { notes, ..self.members.state().clone() };
        let number = self.log.append(&Command::SetClusterState(state.to_bytes()), 0, effects);
        self.notebook.in_flight.get_or_insert((number, state.notes));
        number
    }

    /// Records which notes have become durable, and writes those that have changed since.
    pub(super) fn write_notes(&mut self, effects: &mut Effects<Message>) {
        let written = self.notebook.in_flight.take_if(|(number, _)| self.log.is_durable(*number));
        if let Some((_, notes)) = written {
            self.notebook.durable = notes;
        }
        let Notebook { latest, durable, in_flight } = &self.notebook;
        if in_flight.is_none() && latest != durable && !self.is_disk_full {
            self.write_state(effects);
        }
    }
}
