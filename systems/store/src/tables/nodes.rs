//! Reads and changes the nodes of trees. A hot node counts as the same work and memory as any other.

use alloc::vec::Vec;
use core::ops::Range;

use kernel::{FatalError, tables::HotKey};

use super::{KEYS, NODES, Source, StoreTables, node_key};
use crate::{
    dirty_nodes::{CleanNode, DirtyNode, NodeBytes},
    tree::{NODE_BYTES_MAX, TreeError, replace_range},
};

const STAYS_HOT: &str = "a dirty node without a copy is hot";

impl StoreTables<'_> {
    pub(crate) fn node(&self, object: u64, number: u32) -> Result<NodeBytes<'_>, TreeError> {
        let key = hot_key(object, number);
        let name = node_key(object, number);
        let hot = match &self.source {
            Source::Read(view) => view.get_hot(key)?,
            Source::Write(tables) => {
                if let Some(dirty) = self.dirty_nodes.node(object, number) {
                    tables.add_work(1)?;
                    let node = dirty.copy.as_deref().or_else(|| tables.hot_value(key));
                    return Ok(NodeBytes::Dirty(node.expect(STAYS_HOT)));
                }
                let hot = tables.hot_value(key);
                hot.map_or(Ok(()), |node| tables.count_read(&name, node.len()))?;
                hot
            }
        };
        let Some(node) = hot else {
            return self.get(NODES, &name)?.map(NodeBytes::Stored).ok_or(TreeError::Damaged);
        };
        self.memory.count_read(NODES, &name, node);
        Ok(NodeBytes::Hot(node))
    }

    /// Prepares a node for edits, without reading it again.
    pub(crate) fn make_dirty(
        &mut self,
        object: u64,
        number: u32,
        node: CleanNode,
    ) -> Result<(), FatalError> {
        let copy = match node {
            CleanNode::Stored(stored) if !self.writable().make_hot(hot_key(object, number)) => {
                let mut copy = Vec::with_capacity(NODE_BYTES_MAX);
                copy.extend_from_slice(&stored);
                Some(copy)
            }
            CleanNode::Stored(_) | CleanNode::Hot => None,
        };
        let displaced = self.dirty_nodes.insert(object, number, copy);
        displaced.map_or(Ok(()), |displaced| self.write_node(&displaced))
    }

    /// Replaces a range of a node's bytes. The node must not grow beyond [`NODE_BYTES_MAX`].
    pub(crate) fn edit_node(
        &mut self,
        object: u64,
        number: u32,
        range: Range<usize>,
        new: &[u8],
    ) -> Result<(), TreeError> {
        self.add_work(1)?;
        if self.dirty_nodes.node(object, number).is_none() {
            let node = self.node(object, number)?.into_clean().expect("the node is not dirty");
            self.make_dirty(object, number, node)?;
        }
        let dirty = self.dirty_nodes.node_mut(object, number).expect("the node is dirty now");
        if let Some(copy) = &mut dirty.copy {
            replace_range(copy, range, new);
        } else {
            let grown_bytes = new.len() as i64 - range.len() as i64;
            dirty.grown_bytes += grown_bytes;
            self.dirty_nodes.grown_bytes += grown_bytes;
            self.writable().edit(hot_key(object, number), range, new);
        }
        Ok(())
    }

    pub(crate) fn put_node(
        &mut self,
        object: u64,
        number: u32,
        node: Vec<u8>,
    ) -> Result<(), FatalError> {
        let displaced = self.dirty_nodes.insert(object, number, Some(node));
        displaced.map_or(Ok(()), |displaced| self.write_node(&displaced))
    }

    pub(crate) fn delete_node(&mut self, object: u64, number: u32) -> Result<(), TreeError> {
        let dirty = self.dirty_nodes.remove(object, number);
        self.dirty_nodes.grown_bytes -= dirty.as_ref().map_or(0, |dirty| dirty.grown_bytes);
        let was_there = self.delete(NODES, &node_key(object, number))?;
        if dirty.is_some() || was_there { Ok(()) } else { Err(TreeError::Damaged) }
    }

    /// Writes all cached changes to the tables.
    pub(crate) fn flush_dirty_nodes(&mut self) -> Result<(), FatalError> {
        if let Some((name, row)) = self.dirty_nodes.key.take() {
            self.write_row(KEYS, &name, &row)?;
        }
        self.dirty_nodes.drain().try_for_each(|dirty| self.write_node(&dirty))
    }

    fn write_node(&mut self, dirty: &DirtyNode) -> Result<(), FatalError> {
        let key = hot_key(dirty.object, dirty.number);
        let name = node_key(dirty.object, dirty.number);
        if let Some(copy) = &dirty.copy {
            self.write_row(NODES, &name, copy)?;
        } else {
            let bytes = self.writable().hot_value(key).expect(STAYS_HOT).len();
            self.count_write(NODES, &name, bytes)?;
            self.writable().count_put(key, bytes)?;
        }
        self.dirty_nodes.grown_bytes -= dirty.grown_bytes;
        Ok(())
    }
}

const fn hot_key(object: u64, number: u32) -> HotKey {
    HotKey { table: NODES, object, number }
}
