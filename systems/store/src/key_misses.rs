//! The keyspace event `keymiss`: a command reads a key that does not exist.
//!
//! The event belongs to the lookup, so a command that is refused before its lookup has none. A command in a log entry
//! publishes it like any other event. A read does not go through the log, so its node publishes the event afterwards.
//!
//! A write with the flag `keymiss` counts as reading all its keys. Some other writes do so with certain options, and
//! call [`Keyspace::expect_read`] themselves.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::FatalError;

use crate::{
    command::CommandArgs, commands::CommandSpec, keyspace::Keyspace, permissions::Access,
    pubsub::PubSubMessage,
};

const EVENT: &str = "keymiss";

/// Before format 20, these write commands count as reading their key if the call needs read permission for it.
const EARLIER_READING_WRITES: [&str; 5] = ["delex", "getdel", "getex", "getset", "set"];

/// Tells reads from other lookups while `keymiss` is enabled.
#[derive(Debug, Default)]
pub(crate) struct KeyMisses {
    /// How many further lookups of each key by the current command are reads.
    expected_reads: BTreeMap<Bytes, u32>,
    /// Outside the log: the commands that publish the misses so far.
    pub(crate) unpublished: Vec<CommandArgs>,
}

impl KeyMisses {
    pub(crate) fn expects_reads(&self) -> bool {
        !self.expected_reads.is_empty()
    }

    pub(crate) fn end_command(&mut self) {
        if self.expects_reads() {
            self.expected_reads.clear();
        }
    }
}

impl Keyspace<'_> {
    const fn publishes_misses(&self) -> bool {
        self.tables.metadata.settings.events & PubSubMessage::KEY_MISS != 0
    }

    /// Notes which keys a command is about to read. Earlier formats publish its misses at once.
    pub(crate) fn expect_reads_of(
        &mut self,
        spec: &CommandSpec,
        args: &[Bytes],
    ) -> Result<(), FatalError> {
        if !self.publishes_misses() {
            return Ok(());
        }
        let keys = self.keys_read_by(spec, args);
        if self.tables.notifies_as_redis() {
            keys.iter().for_each(|key| self.expect_read(key));
            return Ok(());
        }
        let mut missing = Vec::new();
        for key in keys {
            if self.find(&key)?.is_none() {
                missing.push(key);
            }
        }
        missing.iter().try_for_each(|key| self.notify(PubSubMessage::KEY_MISS, EVENT, key))
    }

    fn keys_read_by(&self, spec: &CommandSpec, args: &[Bytes]) -> Vec<Bytes> {
        // The commands inside a script publish their own misses, and `MEMORY` and `OBJECT` only inspect a key.
        let is_silent =
            spec.has(CommandSpec::RUNS_SCRIPT) || ["memory", "object"].contains(&spec.name);
        if is_silent || !spec.accepts_arg_count(args.len()) {
            return Vec::new();
        }
        let is_read = |access: Access| match access {
            Access::Read => true,
            _ if self.tables.notifies_as_redis() => spec.has(CommandSpec::KEY_MISS),
            Access::ReadWrite => EARLIER_READING_WRITES.contains(&spec.name),
            Access::Write => false,
        };
        let permissions = spec.required_permissions(args).into_iter();
        let keys = permissions.filter(|(access, _)| is_read(*access)).flat_map(|(_, keys)| keys);
        // The empty name stands for all keys.
        keys.filter(|key| !key.is_empty()).collect()
    }

    /// Makes the next lookup of a key count as a read.
    pub(crate) fn expect_read(&mut self, key: &[u8]) {
        if self.publishes_misses() && self.tables.notifies_as_redis() {
            *self.misses.expected_reads.entry(Bytes::copy_from_slice(key)).or_default() += 1;
        }
    }

    /// Looks a key up only for the sake of the event, where Redis has a lookup that the store does not need.
    pub(crate) fn read_for_event(&mut self, key: &[u8]) -> Result<(), FatalError> {
        if self.misses.expects_reads() {
            self.find(key)?;
        }
        Ok(())
    }

    /// Publishes the event if a lookup was a read, and has found nothing.
    #[cold]
    pub(crate) fn note_lookup(&mut self, key: &[u8], exists: bool) -> Result<(), FatalError> {
        match self.misses.expected_reads.get_mut(key) {
            None => return Ok(()),
            Some(1) => drop(self.misses.expected_reads.remove(key)),
            Some(count) => *count -= 1,
        }
        if exists {
            return Ok(());
        }
        if !self.tables.is_read_only() {
            return self.notify(PubSubMessage::KEY_MISS, EVENT, key);
        }
        let enabled = self.tables.metadata.settings.events;
        for (channel, payload) in PubSubMessage::of_event(enabled, self.database, EVENT, key) {
            let args = ["publish".into(), channel.into(), Bytes::copy_from_slice(payload)];
            self.misses.unpublished.push(CommandArgs(args.into()));
        }
        Ok(())
    }
}
