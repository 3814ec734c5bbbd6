//! The commands of Redis, a row for each.

use kernel::FormatVersion;

#[cfg(test)]
use super::options::tests::zzlater;
use super::{
    access::{
        READ_ALL_KEYS, WRITE_ALL_KEYS, copy, maybe_read, maybe_read_write, merge, publish, read,
        read_write, sort as sort_access, store, subscribe, transfer, unrestricted, write,
    },
    bitmaps, conditional, expiry, functions, geo, hash_fields, hashes, hyperloglogs,
    key_positions::{
        ALL, ALL_BUT_LAST, EVERY_SECOND, FIRST, FIRST_TWO, FROM_SECOND,
        KeyPositions::{
            DestinationNumkeys, FirstAndStore, Numkeys, NumkeysPairs, Streams, StreamsOfGroup,
        },
        NONE, SECOND,
    },
    keys, lcs, lists, object, payloads, pending, scripts, server, sets, sort, sorted_set_ranges,
    sorted_sets,
    spec::{CommandSpec, ConnectionRule},
    stream_deletion, stream_groups, stream_info, streams, strings,
};

/// The flag of a command by its name in Redis. Clients do not see the last four; `long_running` and
/// `runs_script` are our own.
#[rustfmt::skip]
macro_rules! flag {
    (write) => { CommandSpec::WRITE };
    (readonly) => { CommandSpec::READONLY };
    (denyoom) => { CommandSpec::DENY_OOM };
    (admin) => { CommandSpec::ADMIN };
    (pubsub) => { CommandSpec::PUBSUB };
    (noscript) => { CommandSpec::NOSCRIPT };
    (blocking) => { CommandSpec::BLOCKING };
    (fast) => { CommandSpec::FAST };
    (no_auth) => { CommandSpec::NO_AUTH };
    (random) => { CommandSpec::NONDETERMINISTIC };
    (long_running) => { CommandSpec::LONG_RUNNING };
    (runs_script) => { CommandSpec::RUNS_SCRIPT };
}

macro_rules! or_first {
    () => {
        FormatVersion::FIRST
    };
    ($since:expr) => {
        $since
    };
}

/// The format version that introduced the commands of Redis 7 that were missing before.
const SINCE_7: FormatVersion = FormatVersion(7);

/// The format version that introduced the commands of Redis 7.4 and 8.
const SINCE_11: FormatVersion = crate::FOLLOWS_REDIS_7_4;

/// Builds a [`CommandSpec`] from each row. Only `arity` is required, and the fields must appear in this order.
macro_rules! command_table {
    ($(
        $(#[$attribute:meta])*
        $name:literal {
            arity: $arity:literal
            $(, flags: $($flag:ident)+)?
            $(, connection: $($rule:ident)+)?
            $(, keys: $keys:expr)?
            $(, since: $since:expr)?
            $(, run: $run:path)?
        },
    )*) => {
        &[$(
            $(#[$attribute])*
            CommandSpec::new($name, $arity, or_first!($($since)?))
                $(.with_flags(0 $(| flag!($flag))+))?
                $(.with_connection_rules(&[$(ConnectionRule::$rule),+]))?
                $(.with_keys($keys))?
                $(.run_by($run))?
        ,)*]
    };
}

/// All commands in the order of their names.
///
/// - `arity`: the number of arguments with the name, or the least number if negative.
/// - `flags`: by their names in Redis, and two of our own.
/// - `connection`: what the connection does besides running the command.
/// - `keys`: which arguments are keys, and what the command does with them. This decides who may use it.
/// - `since`: the format version that introduced the command. Without it the command exists since the first one.
/// - `run`: the function that executes it in the store. Without one the server executes it.
///
/// To add a command, add its row and its function. Its `since` is the format version that comes
/// after the latest release; raise [`FormatVersion::LATEST`] to it.
pub static COMMAND_TABLE: &[CommandSpec] = command_table! {
    "acl" { arity: -2, flags: admin noscript },
    "append" { arity: 3, flags: write denyoom fast, keys: write(FIRST), run: strings::append },
    "asking" { arity: 1, flags: fast },
    "auth" { arity: -2, flags: noscript fast no_auth },
    "bgrewriteaof" { arity: 1, flags: admin noscript, since: SINCE_7 },
    "bgsave" { arity: -1, flags: admin noscript, since: SINCE_7 },
    "bitcount" { arity: -2, flags: readonly long_running, keys: read(FIRST), run: bitmaps::bitcount },
    "bitfield" { arity: -2, flags: write denyoom, keys: read_write(FIRST), run: bitmaps::bitfield },
    "bitfield_ro" { arity: -2, flags: readonly fast, keys: read(FIRST), run: bitmaps::bitfield },
    "bitop" { arity: -4, flags: write denyoom, keys: store(FROM_SECOND), run: bitmaps::bitop },
    "bitpos" { arity: -3, flags: readonly long_running, keys: read(FIRST), run: bitmaps::bitpos },
    "blmove" { arity: 6, flags: write denyoom noscript blocking, keys: transfer(FIRST_TWO), run: lists::move_item },
    "blmpop" { arity: -5, flags: write blocking, keys: read_write(Numkeys(2)), run: lists::mpop },
    "blpop" { arity: -3, flags: write noscript blocking, keys: read_write(ALL_BUT_LAST), run: lists::bpop },
    "brpop" { arity: -3, flags: write noscript blocking, keys: read_write(ALL_BUT_LAST), run: lists::bpop },
    "brpoplpush" { arity: 4, flags: write denyoom noscript blocking, keys: transfer(FIRST_TWO), run: lists::move_item },
    "bzmpop" { arity: -5, flags: write blocking, keys: read_write(Numkeys(2)), run: sorted_sets::zmpop },
    "bzpopmax" {
        arity: -3, flags: write noscript blocking fast, keys: read_write(ALL_BUT_LAST),
        run: sorted_sets::bzpop
    },
    "bzpopmin" {
        arity: -3, flags: write noscript blocking fast, keys: read_write(ALL_BUT_LAST),
        run: sorted_sets::bzpop
    },
    "client" { arity: -2, flags: noscript },
    "cluster" { arity: -2, flags: noscript },
    "command" { arity: -1 },
    "config" { arity: -2, flags: admin noscript },
    "copy" { arity: -3, flags: write denyoom, keys: copy(FIRST_TWO), run: keys::copy },
    "dbsize" { arity: 1, flags: readonly fast, keys: READ_ALL_KEYS, run: keys::dbsize },
    "debug" { arity: -2, flags: admin noscript },
    "decr" { arity: 2, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr },
    "decrby" { arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr },
    "del" { arity: -2, flags: write, keys: write(ALL), run: keys::del },
    "delex" { arity: -2, flags: write fast, keys: write(FIRST), since: SINCE_11, run: conditional::delex },
    "digest" { arity: 2, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: conditional::digest },
    "discard" { arity: 1, flags: noscript fast, connection: RunsInMulti },
    "dump" { arity: 2, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: payloads::dump },
    "echo" { arity: 2, flags: fast, run: server::echo },
    "eval" { arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)), run: scripts::eval },
    "eval_ro" { arity: -3, flags: write noscript runs_script, keys: maybe_read(Numkeys(2)), run: scripts::eval },
    "evalsha" { arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)), run: scripts::eval },
    "evalsha_ro" { arity: -3, flags: write noscript runs_script, keys: maybe_read(Numkeys(2)), run: scripts::eval },
    "exec" { arity: 1, flags: noscript, connection: RunsInMulti },
    "exists" { arity: -2, flags: readonly fast, keys: read(ALL), run: keys::exists },
    "expire" { arity: -3, flags: write fast, keys: write(FIRST), run: expiry::expire },
    "expireat" { arity: -3, flags: write fast, keys: write(FIRST), run: expiry::expire },
    "expiretime" { arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl },
    "failover" { arity: -1, flags: admin noscript, since: SINCE_7 },
    "fcall" {
        arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)),
        since: SINCE_7, run: functions::fcall
    },
    "fcall_ro" {
        arity: -3, flags: write noscript runs_script, keys: maybe_read(Numkeys(2)),
        since: SINCE_7, run: functions::fcall
    },
    "flushall" { arity: -1, flags: write, keys: WRITE_ALL_KEYS, run: keys::flush },
    "flushdb" { arity: -1, flags: write, keys: WRITE_ALL_KEYS, run: keys::flush },
    "function" { arity: -2, flags: write noscript, keys: WRITE_ALL_KEYS, since: SINCE_7, run: functions::function },
    "geoadd" { arity: -5, flags: write denyoom, keys: write(FIRST), since: SINCE_7, run: geo::geoadd },
    "geodist" { arity: -4, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geodist },
    "geohash" { arity: -2, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geohash },
    "geopos" { arity: -2, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geopos },
    "georadius" { arity: -6, flags: write denyoom, keys: copy(FirstAndStore(6)), since: SINCE_7, run: geo::search },
    "georadius_ro" { arity: -6, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: geo::search },
    "georadiusbymember" {
        arity: -5, flags: write denyoom, keys: copy(FirstAndStore(5)),
        since: SINCE_7, run: geo::search
    },
    "georadiusbymember_ro" {
        arity: -5, flags: readonly long_running, keys: read(FIRST),
        since: SINCE_7, run: geo::search
    },
    "geosearch" { arity: -7, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: geo::search },
    "geosearchstore" { arity: -8, flags: write denyoom, keys: store(FIRST_TWO), since: SINCE_7, run: geo::search },
    "get" { arity: 2, flags: readonly fast, keys: read(FIRST), run: strings::get },
    "getbit" { arity: 3, flags: readonly fast, keys: read(FIRST), run: bitmaps::getbit },
    "getdel" { arity: 2, flags: write fast, keys: read_write(FIRST), run: strings::getdel },
    "getex" { arity: -2, flags: write fast, keys: read_write(FIRST), run: strings::getex },
    "getrange" { arity: 4, flags: readonly, keys: read(FIRST), run: strings::getrange },
    "getset" { arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::getset },
    "hdel" { arity: -3, flags: write fast, keys: write(FIRST), run: hashes::hdel },
    "hello" { arity: -1, flags: noscript fast no_auth },
    "hexists" { arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hexists },
    "hexpire" { arity: -6, flags: write fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire },
    "hexpireat" { arity: -6, flags: write fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire },
    "hexpiretime" { arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl },
    "hget" { arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hget },
    "hgetall" { arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall },
    "hgetdel" { arity: -5, flags: write fast, keys: read_write(FIRST), since: SINCE_11, run: hash_fields::hgetex },
    "hgetex" { arity: -5, flags: write fast, keys: read_write(FIRST), since: SINCE_11, run: hash_fields::hgetex },
    "hincrby" { arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: hashes::hincrby },
    "hincrbyfloat" { arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: hashes::hincrbyfloat },
    "hkeys" { arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall },
    "hlen" { arity: 2, flags: readonly fast, keys: read(FIRST), run: hashes::hlen },
    "hmget" { arity: -3, flags: readonly fast, keys: read(FIRST), run: hashes::hmget },
    "hmset" { arity: -4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hset },
    "hpersist" { arity: -5, flags: write fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hpersist },
    "hpexpire" { arity: -6, flags: write fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire },
    "hpexpireat" { arity: -6, flags: write fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire },
    "hpexpiretime" { arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl },
    "hpttl" { arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl },
    "hrandfield" { arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members },
    "hscan" { arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection },
    "hset" { arity: -4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hset },
    "hsetex" { arity: -6, flags: write denyoom fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hsetex },
    "hsetnx" { arity: 4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hsetnx },
    "hstrlen" { arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hstrlen },
    "httl" { arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl },
    "hvals" { arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall },
    "importing" { arity: -1, flags: write, keys: WRITE_ALL_KEYS, since: SINCE_7, run: server::importing },
    "incr" { arity: 2, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr },
    "incrby" { arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr },
    "incrbyfloat" { arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incrbyfloat },
    "info" { arity: -1 },
    "keys" { arity: 2, flags: readonly long_running, keys: READ_ALL_KEYS, run: keys::keys },
    "lastsave" { arity: 1, flags: fast },
    "latency" { arity: -2, flags: admin noscript },
    "lcs" { arity: -3, flags: readonly long_running, keys: read(FIRST_TWO), since: SINCE_7, run: lcs::lcs },
    "level" { arity: -1, flags: noscript fast },
    "lindex" { arity: 3, flags: readonly, keys: read(FIRST), run: lists::lindex },
    "linsert" { arity: 5, flags: write denyoom, keys: write(FIRST), run: lists::linsert },
    "llen" { arity: 2, flags: readonly fast, keys: read(FIRST), run: lists::llen },
    "lmove" { arity: 5, flags: write denyoom, keys: transfer(FIRST_TWO), run: lists::move_item },
    "lmpop" { arity: -4, flags: write, keys: read_write(Numkeys(1)), run: lists::mpop },
    "lolwut" { arity: -1, flags: readonly fast, since: SINCE_7 },
    "lpop" { arity: -2, flags: write fast, keys: read_write(FIRST), run: lists::pop },
    "lpos" { arity: -3, flags: readonly long_running, keys: read(FIRST), run: lists::lpos },
    "lpush" { arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push },
    "lpushx" { arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push },
    "lrange" { arity: 4, flags: readonly long_running, keys: read(FIRST), run: lists::lrange },
    "lrem" { arity: 4, flags: write, keys: write(FIRST), run: lists::lrem },
    "lset" { arity: 4, flags: write denyoom, keys: write(FIRST), run: lists::lset },
    "ltrim" { arity: 4, flags: write, keys: write(FIRST), run: lists::ltrim },
    "memory" { arity: -2, flags: readonly long_running, keys: read(SECOND), run: object::memory },
    "mget" { arity: -2, flags: readonly fast, keys: read(ALL), run: strings::mget },
    "migrate" { arity: -6, flags: noscript, since: SINCE_7 },
    "module" { arity: -2, flags: admin noscript, since: SINCE_7 },
    "monitor" { arity: 1, flags: admin noscript, since: SINCE_7 },
    "move" { arity: 3, flags: write fast, keys: read_write(FIRST), run: keys::move_key },
    "mset" { arity: -3, flags: write denyoom, keys: write(EVERY_SECOND), run: strings::mset },
    "msetex" { arity: -4, flags: write denyoom, keys: write(NumkeysPairs), since: SINCE_11, run: conditional::msetex },
    "msetnx" { arity: -3, flags: write denyoom, keys: write(EVERY_SECOND), run: strings::mset },
    "multi" { arity: 1, flags: noscript fast, connection: RunsInMulti },
    "object" { arity: -2, flags: readonly, keys: read(SECOND), run: object::object },
    "persist" { arity: 2, flags: write fast, keys: write(FIRST), run: expiry::persist },
    "pexpire" { arity: -3, flags: write fast, keys: write(FIRST), run: expiry::expire },
    "pexpireat" { arity: -3, flags: write fast, keys: write(FIRST), run: expiry::expire },
    "pexpiretime" { arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl },
    "pfadd" { arity: -2, flags: write denyoom fast, keys: write(FIRST), since: SINCE_7, run: hyperloglogs::pfadd },
    "pfcount" { arity: -2, flags: readonly, keys: read(ALL), since: SINCE_7, run: hyperloglogs::pfcount },
    "pfdebug" {
        arity: 3, flags: write denyoom admin, keys: read_write(SECOND),
        since: SINCE_7, run: hyperloglogs::pfdebug
    },
    "pfmerge" { arity: -2, flags: write denyoom, keys: merge(ALL), since: SINCE_7, run: hyperloglogs::pfmerge },
    "pfselftest" { arity: 1, flags: admin long_running, since: SINCE_7, run: hyperloglogs::pfselftest },
    "ping" { arity: -1, flags: fast, connection: WorksWhileSubscribed, run: server::ping },
    "psetex" { arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setex },
    "psubscribe" { arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(NONE) },
    "psync" { arity: -3, flags: admin noscript, since: SINCE_7 },
    "pttl" { arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl },
    "publish" { arity: 3, flags: write pubsub fast, keys: publish(NONE), run: server::publish },
    "pubsub" { arity: -2, flags: pubsub },
    "punsubscribe" { arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed },
    "quit" { arity: -1, flags: noscript fast no_auth, connection: RunsInMulti WorksWhileSubscribed },
    "randomkey" { arity: 1, flags: readonly random, keys: READ_ALL_KEYS, run: keys::randomkey },
    "readonly" { arity: 1, flags: fast },
    "readwrite" { arity: 1, flags: fast },
    "rename" { arity: 3, flags: write, keys: transfer(FIRST_TWO), run: keys::rename },
    "renamenx" { arity: 3, flags: write fast, keys: transfer(FIRST_TWO), run: keys::rename },
    "replconf" { arity: -1, flags: admin noscript, since: SINCE_7 },
    "replicaof" { arity: 3, flags: admin noscript, since: SINCE_7 },
    "reset" { arity: 1, flags: noscript fast no_auth, connection: RunsInMulti WorksWhileSubscribed },
    "restore" { arity: -4, flags: write denyoom, keys: write(FIRST), since: SINCE_7, run: payloads::restore },
    "restore-asking" { arity: -4, flags: noscript, since: SINCE_7 },
    "revision" { arity: -1, flags: readonly fast, keys: maybe_read(FIRST), run: server::revision },
    "role" { arity: 1, flags: noscript fast },
    "rpop" { arity: -2, flags: write fast, keys: read_write(FIRST), run: lists::pop },
    "rpoplpush" { arity: 3, flags: write denyoom, keys: transfer(FIRST_TWO), run: lists::move_item },
    "rpush" { arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push },
    "rpushx" { arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push },
    "sadd" { arity: -3, flags: write denyoom fast, keys: write(FIRST), run: sets::sadd },
    "save" { arity: 1, flags: admin noscript },
    "scan" { arity: -2, flags: readonly long_running, keys: READ_ALL_KEYS, run: keys::scan },
    "scard" { arity: 2, flags: readonly fast, keys: read(FIRST), run: sets::scard },
    "script" { arity: -2, flags: write noscript, keys: WRITE_ALL_KEYS, run: scripts::script },
    "sdiff" { arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine },
    "sdiffstore" { arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store },
    "select" { arity: 2, flags: fast, connection: ChangesConnection, run: server::select },
    "sentinel" { arity: -2, flags: admin noscript },
    "set" { arity: -3, flags: write denyoom, keys: write(FIRST), run: strings::set },
    "setbit" { arity: 4, flags: write denyoom, keys: read_write(FIRST), run: bitmaps::setbit },
    "setex" { arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setex },
    "setnx" { arity: 3, flags: write denyoom fast, keys: write(FIRST), run: strings::setnx },
    "setrange" { arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setrange },
    "shutdown" { arity: -1, flags: admin noscript },
    "sinter" { arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine },
    "sintercard" { arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sets::sintercard },
    "sinterstore" { arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store },
    "sismember" { arity: 3, flags: readonly fast, keys: read(FIRST), run: sets::sismember },
    "slaveof" { arity: 3, flags: admin noscript, since: SINCE_7 },
    "slowlog" { arity: -2, flags: admin noscript },
    "smembers" { arity: 2, flags: readonly long_running, keys: read(FIRST), run: sets::smembers },
    "smismember" { arity: -3, flags: readonly fast, keys: read(FIRST), run: sets::smismember },
    "smove" { arity: 4, flags: write fast, keys: transfer(FIRST_TWO), run: sets::smove },
    "sort" { arity: -2, flags: write denyoom, keys: sort_access(FirstAndStore(2)), since: SINCE_7, run: sort::sort },
    "sort_ro" { arity: -2, flags: readonly long_running, keys: sort_access(FIRST), since: SINCE_7, run: sort::sort },
    "spop" { arity: -2, flags: write fast random, keys: read_write(FIRST), run: sets::spop },
    "spublish" { arity: 3, flags: write pubsub fast, keys: publish(FIRST), run: server::publish },
    "srandmember" { arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members },
    "srem" { arity: -3, flags: write fast, keys: write(FIRST), run: sets::srem },
    "sscan" { arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection },
    "ssubscribe" { arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(ALL) },
    "strlen" { arity: 2, flags: readonly fast, keys: read(FIRST), run: strings::strlen },
    "subscribe" { arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(NONE) },
    "substr" { arity: 4, flags: readonly, keys: read(FIRST), run: strings::getrange },
    "sunion" { arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine },
    "sunionstore" { arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store },
    "sunsubscribe" { arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: unrestricted(ALL) },
    "swapdb" { arity: 3, flags: write fast, keys: WRITE_ALL_KEYS, since: SINCE_7, run: keys::swapdb },
    "sync" { arity: 1, flags: admin noscript, since: SINCE_7 },
    "time" { arity: 1, flags: fast, run: server::time },
    "touch" { arity: -2, flags: readonly fast, keys: read(ALL), run: keys::exists },
    "ttl" { arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl },
    "type" { arity: 2, flags: readonly fast, keys: read(FIRST), run: keys::type_of },
    "unlink" { arity: -2, flags: write fast, keys: write(ALL), run: keys::del },
    "unsubscribe" { arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed },
    "unwatch" { arity: 1, flags: noscript fast, connection: ChangesConnection, run: server::unwatch },
    "wait" { arity: 3, flags: noscript, connection: WaitsForReplicas },
    "waitaof" { arity: 4, flags: noscript, connection: WaitsForReplicas },
    "watch" { arity: -2, flags: noscript fast, connection: RunsInMulti, keys: read(ALL) },
    "xack" { arity: -4, flags: write fast, keys: write(FIRST), since: SINCE_7, run: stream_groups::xack },
    "xackdel" { arity: -6, flags: write fast, keys: write(FIRST), since: SINCE_11, run: stream_deletion::xdelex },
    "xadd" { arity: -5, flags: write denyoom fast, keys: write(FIRST), run: streams::xadd },
    "xautoclaim" { arity: -6, flags: write fast, keys: read_write(FIRST), since: SINCE_7, run: pending::xautoclaim },
    "xclaim" { arity: -6, flags: write fast, keys: read_write(FIRST), since: SINCE_7, run: pending::xclaim },
    "xdel" { arity: -3, flags: write fast, keys: write(FIRST), run: streams::xdel },
    "xdelex" { arity: -5, flags: write fast, keys: write(FIRST), since: SINCE_11, run: stream_deletion::xdelex },
    "xgroup" { arity: -2, flags: write denyoom, keys: write(SECOND), since: SINCE_7, run: stream_groups::xgroup },
    "xinfo" { arity: -2, flags: readonly long_running, keys: read(SECOND), run: stream_info::xinfo },
    "xlen" { arity: 2, flags: readonly fast, keys: read(FIRST), run: streams::xlen },
    "xpending" { arity: -3, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: pending::xpending },
    "xrange" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: streams::xrange },
    "xread" { arity: -4, flags: readonly blocking, keys: read(Streams), run: streams::xread },
    "xreadgroup" {
        arity: -7, flags: write blocking, keys: read_write(StreamsOfGroup),
        since: SINCE_7, run: stream_groups::xreadgroup
    },
    "xrevrange" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: streams::xrange },
    "xsetid" { arity: -3, flags: write denyoom fast, keys: write(FIRST), since: SINCE_7, run: stream_groups::xsetid },
    "xtrim" { arity: -4, flags: write, keys: write(FIRST), run: streams::xtrim },
    "zadd" { arity: -4, flags: write denyoom fast, keys: write(FIRST), run: sorted_sets::zadd },
    "zcard" { arity: 2, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zcard },
    "zcount" { arity: 4, flags: readonly fast, keys: read(FIRST), run: sorted_set_ranges::zcount },
    "zdiff" { arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine },
    "zdiffstore" { arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine },
    "zincrby" { arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: sorted_sets::zincrby },
    "zinter" { arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine },
    "zintercard" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)),
        since: SINCE_7, run: sorted_sets::zintercard
    },
    "zinterstore" { arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine },
    "zlexcount" { arity: 4, flags: readonly fast, keys: read(FIRST), run: sorted_set_ranges::zcount },
    "zmpop" { arity: -4, flags: write, keys: read_write(Numkeys(1)), run: sorted_sets::zmpop },
    "zmscore" { arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zmscore },
    "zpopmax" { arity: -2, flags: write fast, keys: read_write(FIRST), run: sorted_sets::zpop },
    "zpopmin" { arity: -2, flags: write fast, keys: read_write(FIRST), run: sorted_sets::zpop },
    "zrandmember" { arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members },
    "zrange" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrangebylex" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrangebyscore" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrangestore" { arity: -5, flags: write denyoom, keys: store(FIRST_TWO), run: sorted_set_ranges::zrangestore },
    "zrank" { arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zrank },
    "zrem" { arity: -3, flags: write fast, keys: write(FIRST), run: sorted_sets::zrem },
    "zremrangebylex" { arity: 4, flags: write, keys: write(FIRST), run: sorted_set_ranges::zremrange },
    "zremrangebyrank" { arity: 4, flags: write, keys: write(FIRST), run: sorted_set_ranges::zremrange },
    "zremrangebyscore" { arity: 4, flags: write, keys: write(FIRST), run: sorted_set_ranges::zremrange },
    "zrevrange" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrevrangebylex" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrevrangebyscore" { arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange },
    "zrevrank" { arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zrank },
    "zscan" { arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection },
    "zscore" { arity: 3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zscore },
    "zunion" { arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine },
    "zunionstore" { arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine },
    #[cfg(test)]
    "zzlater" { arity: -2, flags: write denyoom, keys: write(FIRST), since: FormatVersion(100), run: zzlater },
};
