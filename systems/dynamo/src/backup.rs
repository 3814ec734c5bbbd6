//! Backups. A backup contains each object once, merged from its replicas, followed by the bucket settings.
//!
//! Members, hashes and tombstones are left out. A restored node takes the objects of its own partitions, and computes
//! their hashes. It is a new actor, so the context that a client has from the old cluster covers none of its updates.

use alloc::{format, vec, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, Membership, NodeId, ReadView, TableId, Tables, Wire};

use crate::{
    cluster_state::{ClusterState, MemberState},
    key::{Key, Partition},
    notes::{Note, UNNOTED_FORMAT},
    object::Object,
    placement::Placement,
    ring::Ring,
    scan::{Cursor, Page, Scan},
    store::{self, CLUSTER, OBJECTS, Row},
};

/// A row of a backup: its table, its key and its value.
type BackupRow = (TableId, Bytes, Bytes);

/// What a row adds to the summary of a backup: a key.
#[must_use]
pub const fn count_row((table, ..): &BackupRow) -> Option<(&'static str, u64)> {
    match *table {
        OBJECTS => Some(("keys", 1)),
        _ => None,
    }
}

/// The rows for the objects of a page.
#[must_use]
pub fn object_rows(objects: &[(Key, Object)]) -> Vec<BackupRow> {
    let existing = objects.iter().filter(|(_, object)| !object.is_tombstone());
    existing.map(|(key, object)| (OBJECTS, store::place_of(key).2, object.to_bytes())).collect()
}

/// The last row of a backup: the part of the old cluster's state that a new cluster inherits.
#[must_use]
pub fn settings_row(state: &ClusterState, format: FormatVersion) -> BackupRow {
    let mut settings = ClusterState { buckets: state.buckets.clone(), ..ClusterState::default() };
    settings.notes.raise(Note::CommonFormat, format.0.into());
    (CLUSTER, Bytes::new(), settings.to_bytes())
}

/// Decodes a node's stored cluster state.
///
/// # Errors
/// [`FatalError::Corrupt`] if it is malformed.
pub fn decode_state(stored: Option<Bytes>) -> Result<ClusterState, FatalError> {
    Ok(stored.map(decode).transpose()?.unwrap_or_default())
}

fn decode<T: Wire>(row: Bytes) -> Result<T, FatalError> {
    T::from_bytes(row).map_err(|error| FatalError::Corrupt(format!("a row is malformed: {error}")))
}

/// Reads a backup from the tables of stopped nodes, including the hinted objects that they hold for other nodes.
#[derive(Debug)]
pub struct JoinedTables {
    views: Vec<(NodeId, ReadView)>,
    state: ClusterState,
    next: Option<Cursor>,
}

impl JoinedTables {
    /// Starts before the first key. The tables of removed nodes are left out, because they may still contain values
    /// that were deleted since.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn new(mut views: Vec<(NodeId, ReadView)>) -> Result<Self, FatalError> {
        let mut state = ClusterState::default();
        for (_, view) in &views {
            let stored = decode_state(store::cluster_state(view)?)?;
            state.notes.join(&stored.notes);
            state.join(stored);
            if state.layout.version == 0 {
                state.layout.nodes = view.meta().membership.members.keys().copied().collect();
            }
        }
        views.retain(|(node, _)| {
            state.members_in(MemberState::Removed).all(|removed| removed != *node)
        });
        Ok(Self { views, state, next: Some(Cursor::default()) })
    }

    /// The format that the cluster wrote.
    #[must_use]
    pub fn format(&self) -> FormatVersion {
        self.state.notes.common_format().max(UNNOTED_FORMAT)
    }

    /// How many partitions have no majority of their replicas among these nodes, if N is `replicas`.
    #[must_use]
    pub fn partitions_without_quorum(&self, replicas: usize) -> usize {
        let placement = Placement::new(&self.state.layout, [].into(), replicas);
        let lacks_quorum = |partition: &Partition| {
            let replicas = placement.read_replicas(*partition);
            let present = self.views.iter().filter(|(node, _)| replicas.contains(node));
            present.count() <= replicas.len() / 2
        };
        Partition::all().filter(lacks_quorum).count()
    }

    /// Reads the next page of rows, which may be empty; `None` after the last page.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn next_page(&mut self) -> Result<Option<Vec<BackupRow>>, FatalError> {
        let Some(from) = self.next.take() else { return Ok(None) };
        let scan = Scan { prefix: Bytes::new(), from };
        let mut pages = vec![];
        for (_, view) in &self.views {
            pages.push(scan.read(view)?);
        }
        let mut page = Page::join(pages);
        for (key, object) in &mut page.objects {
            if self.state.buckets.get(key.bucket()).is_some_and(|bucket| bucket.is_last_write_wins)
            {
                object.keep_last_write();
            }
        }
        let mut rows = object_rows(&page.objects);
        rows.extend(page.next.is_none().then(|| settings_row(&self.state, self.format())));
        self.next = page.next;
        Ok(Some(rows))
    }
}

/// A founding member of a restored cluster.
#[derive(Debug)]
pub struct RestoredNode {
    node: NodeId,
    ring: Ring,
    replicas: usize,
}

impl RestoredNode {
    /// The member `node` of a cluster that stores each key on `replicas` nodes.
    #[must_use]
    pub fn new(node: NodeId, membership: &Membership, replicas: usize) -> Self {
        Self { node, ring: Ring::new(membership.members.keys().copied()), replicas }
    }

    /// Writes a row of a backup into the node's tables, unless it belongs to other nodes.
    ///
    /// # Errors
    /// A [`FatalError`] if the row is malformed, or the tables cannot be read.
    pub fn restore_row(
        &self,
        tables: &mut Tables,
        (table, place, value): &BackupRow,
    ) -> Result<(), FatalError> {
        if *table == CLUSTER {
            return store::set_cluster_state(tables, value);
        }
        let key = store::key_at(place)?;
        if !self.ring.is_replica(self.node, key.partition(), self.replicas) {
            return Ok(());
        }
        store::replace(
            tables,
            &key,
            None,
            Some(&Row { actor: None, object: decode(value.clone())? }),
        )
    }
}
