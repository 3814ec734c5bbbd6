//! [`Change`]: one write for the store, and what is left of it where clients have written its keys.

use bytes::Bytes;
use resp::parse_number;
use store::{
    DATABASES,
    commands::{CommandSpec, lookup_command},
};

use crate::{ledger::Key, libraries, target::Args};

/// Commands that add to a value, so that they undo no write of a client.
const ADDITIVE: [&str; 12] = [
    "decr", "decrby", "hincrby", "incr", "incrby", "lpush", "pfadd", "rpush", "sadd", "xack",
    "xadd", "zincrby",
];

/// The first bytes of the payloads of streams.
const STREAM_KINDS: [u8; 3] = [15, 19, 21];

/// A command with its database.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) database: u64,
    pub(crate) command: Args,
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

    /// The keys that it reads or writes.
    pub(crate) fn keys(&self) -> Vec<Key> {
        let spec = lookup_command(&self.command[0]).filter(|spec| {
            spec.accepts_arg_count(self.command.len())
                && spec.has(CommandSpec::WRITE)
                && !spec.has(CommandSpec::PUBSUB)
        });
        let names = spec.map(|spec| spec.keys_in(&self.command)).unwrap_or_default();
        let mut keys: Vec<Key> =
            names.into_iter().map(|name| (self.database, name.clone())).collect();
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

    /// The databases of which it changes all keys.
    pub(crate) fn whole_databases(&self) -> Vec<u64> {
        match () {
            () if self.is(&["flushall"]) => (0..u64::from(DATABASES)).collect(),
            () if self.is(&["flushdb"]) => vec![self.database],
            () if self.is(&["swapdb"]) && self.database_at(1) != self.database_at(2) => {
                (1..=2).filter_map(|index| self.database_at(index)).collect()
            }
            () => Vec::new(),
        }
    }

    /// The library that a `FUNCTION` command changes; `None` if it can change all.
    pub(crate) fn library(&self) -> Option<Bytes> {
        let last = self.command.last()?;
        match () {
            () if self.has_arg(1, "load") => Some(libraries::name(last)),
            () if self.has_arg(1, "delete") => Some(last.clone()),
            () => None,
        }
    }

    /// True if one of its keys may be a stream afterwards.
    pub(crate) fn may_write_stream(&self) -> bool {
        let kind = self.command.get(3).and_then(|payload| payload.first());
        self.command[0].first().is_some_and(|letter| letter.eq_ignore_ascii_case(&b'x'))
            || self.is(&["rename", "renamenx", "copy", "move"])
            || self.is(&["restore"]) && kind.is_some_and(|kind| STREAM_KINDS.contains(kind))
    }

    pub(crate) fn is_deletion(&self) -> bool {
        self.is(&["del", "unlink"])
    }

    /// The part that undoes no write of a client, and whether the rest is a loss. A deletion is none: it is how the
    /// source says that its own copy has expired.
    pub(crate) fn sparing(&self, is_by_client: impl Fn(&Key) -> bool) -> (Option<Self>, bool) {
        if self.is(&ADDITIVE) || !self.keys().iter().any(&is_by_client) {
            return (Some(self.clone()), false);
        }
        let args_per_key = match () {
            () if self.is_deletion() => 1,
            () if self.is(&["mset", "msetnx"]) => 2,
            () => return (None, true),
        };
        let parts = self.command[1..].chunks(args_per_key);
        let kept = parts.filter(|part| !is_by_client(&(self.database, part[0].clone())));
        let command: Args = self.command[..1].iter().chain(kept.flatten()).cloned().collect();
        let rest = (command.len() > 1).then_some(Self { database: self.database, command });
        (rest, !self.is_deletion())
    }
}

#[cfg(test)]
mod tests {
    use super::Change;
    use crate::target::args;

    fn change(line: &str) -> Change {
        Change { database: 0, command: args(&line.split(' ').collect::<Vec<_>>()) }
    }

    #[test]
    fn a_change_spares_the_keys_of_clients_in_any_database() {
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
            let spared = change(sent).sparing(|key| theirs.contains(key));
            assert_eq!(spared, (rest.map(change), is_loss), "{sent}");
        }
    }
}
