//! [`Change`]: one write command for the store, and the keys, databases and libraries that it affects.

use bytes::Bytes;
use resp::parse_number;
use store::{
    DATABASES,
    commands::{CommandSpec, lookup_command},
};

use crate::{ledger::Key, libraries, target::Args};

/// Commands that only add to a value. Applying one never undoes a client's write.
const ADDITIVE: [&str; 12] = [
    "decr", "decrby", "hincrby", "incr", "incrby", "lpush", "pfadd", "rpush", "sadd", "xack",
    "xadd", "zincrby",
];

/// The RDB type codes of streams. The type code is the first byte of a `DUMP` payload.
const STREAM_KINDS: [u8; 3] = [15, 19, 21];

/// A write command, and the database in which it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) database: u64,
    pub(crate) command: Args,
}

/// What remains of a change after the keys that clients have written are taken out.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Remainder {
    /// The part of the change that is safe to send, if any.
    pub(crate) change: Option<Change>,
    /// True if the omitted part must be reported as not copied.
    pub(crate) is_loss: bool,
}

impl Change {
    /// True if the command has one of these names.
    pub(crate) fn is(&self, names: &[&str]) -> bool {
        names.iter().any(|name| self.has_arg(0, name))
    }

    pub(crate) fn has_arg(&self, index: usize, text: &str) -> bool {
        self.command.get(index).is_some_and(|arg| arg.eq_ignore_ascii_case(text.as_bytes()))
    }

    fn database_at(&self, index: usize) -> Option<u64> {
        u64::try_from(parse_number(self.command.get(index)?).ok()?).ok()
    }

    pub(crate) fn bytes(&self) -> usize {
        self.command.iter().map(Bytes::len).sum()
    }

    /// The keys that the command reads or writes.
    pub(crate) fn keys(&self) -> Vec<Key> {
        let spec = lookup_command(&self.command[0]).filter(|spec| {
            spec.accepts_arg_count(self.command.len())
                && spec.has(CommandSpec::WRITE)
                && !spec.has(CommandSpec::PUBSUB)
        });
        let names = spec.map(|spec| spec.keys_in(&self.command)).unwrap_or_default();
        let mut keys: Vec<Key> =
            names.into_iter().map(|name| (self.database, name.clone())).collect();

        // `MOVE` and `COPY ... DB` write their destination key in another database.
        if self.is(&["move"]) {
            keys.extend(self.database_at(2).map(|database| (database, self.command[1].clone())));
        } else if self.is(&["copy"])
            && let Some(index) = (3..self.command.len()).rfind(|index| self.has_arg(*index, "db"))
            && let Some(database) = self.database_at(index + 1)
        {
            keys[1].0 = database;
        }
        keys
    }

    /// The databases that the command flushes or swaps.
    pub(crate) fn whole_databases(&self) -> Vec<u64> {
        if self.is(&["flushall"]) {
            (0..u64::from(DATABASES)).collect()
        } else if self.is(&["flushdb"]) {
            vec![self.database]
        } else if self.is(&["swapdb"]) && self.database_at(1) != self.database_at(2) {
            (1..=2).filter_map(|index| self.database_at(index)).collect()
        } else {
            Vec::new()
        }
    }

    /// The name of the library that a `FUNCTION` command changes, or `None` if the command can change every library.
    pub(crate) fn library(&self) -> Option<Bytes> {
        let last = self.command.last()?;
        if self.has_arg(1, "load") {
            Some(libraries::name(last))
        } else if self.has_arg(1, "delete") {
            Some(last.clone())
        } else {
            None
        }
    }

    /// True if one of the command's keys may hold a stream after the command has run.
    pub(crate) fn may_write_stream(&self) -> bool {
        let kind = self.command.get(3).and_then(|payload| payload.first());

        // The names of all stream commands begin with X.
        self.command[0].first().is_some_and(|letter| letter.eq_ignore_ascii_case(&b'x'))
            || self.is(&["rename", "renamenx", "copy", "move"])
            || self.is(&["restore"]) && kind.is_some_and(|kind| STREAM_KINDS.contains(kind))
    }

    pub(crate) fn is_deletion(&self) -> bool {
        self.is(&["del", "unlink"])
    }

    /// Removes the parts of the change that would undo a client's write.
    pub(crate) fn without_client_keys(&self, is_by_client: impl Fn(&Key) -> bool) -> Remainder {
        if self.is(&ADDITIVE) || !self.keys().iter().any(&is_by_client) {
            return Remainder { change: Some(self.clone()), is_loss: false };
        }

        // Only commands that treat their keys independently can be split.
        let args_per_key = if self.is_deletion() {
            1
        } else if self.is(&["mset", "msetnx"]) {
            2
        } else {
            return Remainder { change: None, is_loss: true };
        };
        let parts = self.command[1..].chunks(args_per_key);
        let kept = parts.filter(|part| !is_by_client(&(self.database, part[0].clone())));
        let command: Args = self.command[..1].iter().chain(kept.flatten()).cloned().collect();
        let rest = (command.len() > 1).then_some(Self { database: self.database, command });

        // An omitted deletion is not reported as a loss, because it may just be an expiry, which the source also
        // replicates as a deletion.
        Remainder { change: rest, is_loss: !self.is_deletion() }
    }
}

#[cfg(test)]
mod tests {
    use super::{Change, Remainder};
    use crate::target::args;

    fn change(line: &str) -> Change {
        Change { database: 0, command: args(&line.split(' ').collect::<Vec<_>>()) }
    }

    #[test]
    fn a_change_from_the_source_is_stripped_of_client_written_keys_in_any_database() {
        for (sent, rest, is_loss) in [
            ("del a theirs b", Some("del a b"), false),
            ("unlink theirs", None, false),
            ("mset theirs 1 a theirs", Some("mset a theirs"), true),
            ("incr theirs", Some("incr theirs"), false),
            ("rename a theirs", None, true),
            ("move moved 2", None, true),
            ("copy a moved db 2 replace", None, true),
            ("copy a moved", Some("copy a moved"), false),
        ] {
            let theirs = [(0, "theirs".into()), (2, "moved".into())];
            let remainder = change(sent).without_client_keys(|key| theirs.contains(key));
            assert_eq!(remainder, Remainder { change: rest.map(change), is_loss }, "{sent}");
        }
    }
}
