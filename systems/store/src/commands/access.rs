//! [`RequiredAccess`]: the permissions that a command needs.

use alloc::{vec, vec::Vec};

use bytes::Bytes;

use super::{
    key_positions::{KeyPositions, NONE},
    options,
    spec::CommandSpec,
};
use crate::{context::is, permissions::Access};

/// Which keys or channels a command uses, and how.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequiredAccess {
    /// None.
    Nothing,
    /// The access to the first key argument and to the other key arguments. A call without keys needs access to all
    /// keys.
    Keys { first: Access, others: Access },
    /// Reads the first key and writes the others, like a copy. With key patterns, the command needs read access to all
    /// keys.
    Sort,
    /// The keys among its arguments, if there are any.
    MaybeKeys(Access),
    /// All keys of the store.
    AllKeys(Access),
    /// Publishes to the channel in the first argument.
    Channel,
    /// Subscribes to the channels in the arguments.
    Channels,
}

/// Which arguments of a command are keys, and how they are accessed: the `keys` field of the command table.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeyAccess {
    pub(super) positions: KeyPositions,
    pub(super) access: RequiredAccess,
}

/// Reads all keys.
pub(super) const READ_ALL_KEYS: KeyAccess = all_keys(Access::Read);
/// Reads and writes all keys.
pub(super) const WRITE_ALL_KEYS: KeyAccess = all_keys(Access::ReadWrite);

const fn all_keys(access: Access) -> KeyAccess {
    KeyAccess { positions: NONE, access: RequiredAccess::AllKeys(access) }
}

const fn keys(positions: KeyPositions, first: Access, others: Access) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::Keys { first, others } }
}

pub(super) const fn read(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::Read, Access::Read)
}

/// Writes keys without revealing their previous values.
pub(super) const fn write(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::Write, Access::Write)
}

pub(super) const fn read_write(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::ReadWrite, Access::ReadWrite)
}

/// Copies from the first key to the second one.
pub(super) const fn copy(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::Read, Access::Write)
}

/// Removes something from the first key and adds it to the second one.
pub(super) const fn transfer(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::ReadWrite, Access::Write)
}

/// Sorts the first key, by keys that the options name.
pub(super) const fn sort(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::Sort }
}

/// Computes a result from the other keys and stores it under the first key.
pub(super) const fn store(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::Write, Access::Read)
}

/// Adds what the other keys contain to the first key.
pub(super) const fn merge(positions: KeyPositions) -> KeyAccess {
    keys(positions, Access::ReadWrite, Access::Read)
}

/// Reads keys if there are any.
pub(super) const fn maybe_read(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::MaybeKeys(Access::Read) }
}

/// Reads and writes the key arguments, if any. Other keys are checked when a script accesses them.
pub(super) const fn maybe_read_write(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::MaybeKeys(Access::ReadWrite) }
}

/// Publishes to the channel that is the first argument.
pub(super) const fn publish(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::Channel }
}

/// Subscribes to the channels that are the arguments.
pub(super) const fn subscribe(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::Channels }
}

/// Needs no permission for its keys.
pub(super) const fn unrestricted(positions: KeyPositions) -> KeyAccess {
    KeyAccess { positions, access: RequiredAccess::Nothing }
}

impl CommandSpec {
    /// The permissions that a user needs for this command with these arguments: names of keys or channels, and the
    /// access to them. An empty name stands for all keys.
    #[must_use]
    pub fn required_permissions(&self, args: &[Bytes]) -> Vec<(Access, Vec<Bytes>)> {
        let all = |access| vec![(access, vec![Bytes::new()])];
        let keys = || self.keys_in(args).into_iter().cloned().collect::<Vec<_>>();
        match options::access_of(self, args) {
            RequiredAccess::Nothing => Vec::new(),
            RequiredAccess::AllKeys(access) => all(access),
            RequiredAccess::MaybeKeys(access) => vec![(access, keys())],
            RequiredAccess::Channel => vec![(Access::Write, args[1..2].to_vec())],
            RequiredAccess::Channels => vec![(Access::Read, args[1..].to_vec())],
            RequiredAccess::Sort => {
                let mut sorted = keys();
                let destination = sorted.split_off(1);
                if reads_by_pattern(args) {
                    sorted.push(Bytes::new());
                }
                vec![(Access::Read, sorted), (Access::Write, destination)]
            }
            RequiredAccess::Keys { first, others } => {
                let mut keys = keys();
                match (keys.is_empty(), first == others) {
                    (true, true) => all(first),
                    (true, false) => all(Access::ReadWrite),
                    (false, true) => vec![(first, keys)],
                    (false, false) => {
                        let rest = keys.split_off(1);
                        vec![(first, keys), (others, rest)]
                    }
                }
            }
        }
    }

    /// The keys that a blocking command waits for: those from which it takes something.
    #[must_use]
    pub fn source_keys(&self, args: &[Bytes]) -> Vec<Bytes> {
        let keys = self.keys_in(args).into_iter().cloned();
        match self.access {
            RequiredAccess::Keys { others: Access::Write, .. } => keys.take(1).collect(),
            _ => keys.collect(),
        }
    }
}

/// True if `SORT` reads keys that are not among its arguments: through `GET`, or through `BY` with a pattern.
fn reads_by_pattern(args: &[Bytes]) -> bool {
    let mut index = 2;
    while let Some(arg) = args.get(index) {
        let value = args.get(index + 1);
        index += match () {
            () if is(arg, "get") && value.is_some() => return true,
            () if is(arg, "by") && value.is_some_and(|pattern| pattern.contains(&b'*')) => {
                return true;
            }
            () if is(arg, "limit") => 3,
            () if is(arg, "by") || is(arg, "store") => 2,
            () => 1,
        };
    }
    false
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use bytes::Bytes;

    use crate::{
        commands::lookup_command,
        permissions::{Access, Permissions},
    };

    /// Commands that are allowed for a user who may read `r*`, write `w*`, and read and write `both*`.
    const ALLOWED: &str = "\
        get r1
        mget r1 r2 both
        set w1 x
        mset w1 r1 w2 r2
        incr both
        copy r1 w1
        rename both w1
        lmove both w1 left right
        sunionstore w1 r1 r2
        bitop and w1 r1 r2
        zunionstore w1 2 r1 r2
        pfmerge both r1 r2
        xreadgroup group streams other streams both1 both2 > >
        xgroup create w1 group 0
        geosearchstore w1 r1 fromlonlat 0 0 byradius 1 m
        georadius r1 0 0 1 m
        georadius r1 0 0 1 m count 2 store w1
        sort r1 by nosort
        sort r1 limit 0 get store w1
        zrangestore w1 r1 0 -1
        zadd w1 1 incr
        set w1 get
        set w1 ifeq
        set both x ifeq y
        delex w1
        msetex 2 w1 r1 w2 r2 ex 9
        blpop both 0
        xread count 1 streams r1 r2 0 0
        object encoding r1
        eval text 0
        eval text 1 both1 r1
        eval_ro text 1 r1
        revision
        revision r1
        publish w1 x
        subscribe r1 r2
        unsubscribe other
        script load text
        script exists digest
        select 1
        unwatch
        watch r1";

    /// Commands that the same user may not run.
    const REFUSED: &str = "\
        get w1
        mget r1 other
        set r1 x
        set w1 x get
        set w1 x ex 9 GET
        set w1 x ex 9 ifeq y
        delex w1 ifne y
        msetex 2 w1 x r1 x
        hgetdel w1 fields 1 a
        getset w1 x
        mset w1 r1 r2 w2
        incr w1
        incr r1
        copy w1 w2
        copy r1 r2
        rename r1 w1
        lmove r1 w1 left right
        sunionstore w1 r1 w2
        zunionstore w1 2 r1 w2
        pfmerge w1 r1
        xreadgroup group streams both streams both1 r1 > >
        xpending w1 group
        georadius w1 0 0 1 m
        georadius r1 0 0 1 m store r2
        sort r1 store r2
        sort r1 by x*
        sort r1 get x
        sort_ro r1 get #
        zunionstore r1 1 r1
        zadd w1 incr 1 a
        zadd w1 ch INCR 1 a
        blpop both r1 0
        xread streams r1 w1 0 0
        eval text 1 r1
        eval_ro text 1 w1
        revision w1
        publish r1 x
        subscribe r1 w1
        watch w1
        script flush
        keys r*
        scan 0
        dbsize
        randomkey
        flushall
        flushdb
        object help";

    #[test]
    fn a_blocking_command_waits_for_the_keys_it_takes_from() {
        let keys = |line: &'static str| {
            let args: Vec<Bytes> = line.split(' ').map(Bytes::from).collect();
            lookup_command(&args[0]).unwrap().source_keys(&args)
        };
        assert_eq!(keys("blmove a b left right 0"), ["a"]);
        assert_eq!(keys("brpoplpush a b 0"), ["a"]);
        assert_eq!(keys("blpop a b 0"), ["a", "b"]);
        assert_eq!(keys("blmpop 0 2 a b left"), ["a", "b"]);
        assert_eq!(keys("xread block 0 streams a b 0 0"), ["a", "b"]);
    }

    fn may(line: &'static str) -> bool {
        let args: Vec<Bytes> = line.trim_start().split(' ').map(Bytes::from).collect();
        let ann = Permissions {
            read: ["r*", "both*"].map(Bytes::from).to_vec(),
            write: ["w*", "both*"].map(Bytes::from).to_vec(),
        };
        let needs = lookup_command(&args[0]).unwrap().required_permissions(&args);
        needs.iter().all(|(access, names)| ann.allow(*access, names))
    }

    #[test]
    fn each_key_needs_permission_for_the_way_the_command_accesses_it() {
        for allowed in ALLOWED.lines() {
            assert!(may(allowed), "{allowed}");
        }
        for refused in REFUSED.lines() {
            assert!(!may(refused), "{refused}");
        }
    }

    #[test]
    fn full_permissions_allow_every_command() {
        let everything = Permissions { read: ["*".into()].into(), write: ["*".into()].into() };
        let args: Vec<Bytes> = ["x", "1", "2", "3", "4", "5"].map(Bytes::from).to_vec();
        for spec in super::super::COMMAND_TABLE {
            let needs = spec.required_permissions(&args);
            assert!(needs.iter().all(|(access, names)| everything.allow(*access, names)));
        }
        let all = everything.allow(Access::ReadWrite, &[Bytes::new()]);
        assert!(all, "so a batch needs no permissions for such a user");
    }
}
