//! The keyspace event `keymiss`: a command reads a key that does not exist.
//!
//! A command in a log entry publishes `keymiss` like any other event. A read does not go through the log, so its node
//! publishes the event afterwards.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{FatalError, ReadView};

use crate::{
    command::CommandArgs,
    commands::{CommandSpec, lookup_command},
    keyspace::Keyspace,
    permissions::Access,
    pubsub::PubSubMessage,
};

const EVENT: &str = "keymiss";

/// Write commands that also count as reading their key, if the call needs read permission for it.
const READING_WRITES: [&str; 5] = ["delex", "getdel", "getex", "getset", "set"];

impl Keyspace<'_> {
    pub(crate) const fn publishes_misses(&self) -> bool {
        self.tables.metadata.settings.events & PubSubMessage::KEY_MISS != 0
    }

    /// Publishes the misses of a command that a log entry is about to execute.
    pub(crate) fn notify_misses(
        &mut self,
        spec: &CommandSpec,
        args: &[Bytes],
    ) -> Result<(), FatalError> {
        self.missing_keys(spec, args)?
            .iter()
            .try_for_each(|key| self.notify(PubSubMessage::KEY_MISS, EVENT, key))
    }

    fn missing_keys(
        &mut self,
        spec: &CommandSpec,
        args: &[Bytes],
    ) -> Result<Vec<Bytes>, FatalError> {
        let mut missing = Vec::new();
        // The commands inside a script publish their own misses, and `MEMORY` and `OBJECT` only inspect a key.
        let is_silent =
            spec.has(CommandSpec::RUNS_SCRIPT) || ["memory", "object"].contains(&spec.name);
        if is_silent || !spec.accepts_arg_count(args.len()) {
            return Ok(missing);
        }
        for (access, keys) in spec.required_permissions(args) {
            let is_read = access == Access::Read
                || access == Access::ReadWrite && READING_WRITES.contains(&spec.name);
            // The empty name stands for all keys.
            for key in keys.into_iter().filter(|key| is_read && !key.is_empty()) {
                if self.find(&key)?.is_none() {
                    missing.push(key);
                }
            }
        }
        Ok(missing)
    }
}

/// The commands that publish the misses of these reads.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn miss_events(
    view: &ReadView,
    database: u8,
    reads: &[CommandArgs],
) -> Result<Vec<CommandArgs>, FatalError> {
    let mut keyspace = Keyspace::read_only(view, database)?;
    let mut commands = Vec::new();
    let enabled = keyspace.tables.metadata.settings.events;
    for CommandArgs(args) in reads {
        let Some(spec) = lookup_command(&args[0]) else { continue };
        for key in keyspace.missing_keys(spec, args)? {
            for (channel, payload) in PubSubMessage::of_event(enabled, database, EVENT, &key) {
                commands.push(CommandArgs(
                    ["publish".into(), channel.into(), Bytes::copy_from_slice(payload)].into(),
                ));
            }
        }
    }
    Ok(commands)
}
