//! The commands of Redis, in the order of their names. A command's row is the only place that declares its properties.
//!
//! The first line of a row says how the command is executed, and becomes a [`CommandSpec`]:
//!
//! | field | meaning |
//! |---|---|
//! | `arity` | the number of arguments with the name, or the least number if negative |
//! | `flags` | Redis' flags and some of our own; `row.rs` explains each |
//! | `connection` | what the connection does besides running the command |
//! | `keys` | which arguments are keys, and what the command does with them; this decides who may use it |
//! | `since` | the format that introduced the command; without it, the first format |
//! | `run` | the function that executes the command in the store; without it, the server executes the command |
//!
//! The other lines are only shown to clients, by `COMMAND INFO`, `COMMAND DOCS` and `ACL CAT`. They become a
//! [`CommandDescription`], which explains each field. Only `arity` and `docs` are required, and the fields must keep
//! their order. CONTRIBUTING.md has the recipe for a new command.

use kernel::FormatVersion;

#[cfg(test)]
use super::options::tests::zzlater;
use super::{
    access::{
        READ_ALL_KEYS, WRITE_ALL_KEYS, copy, maybe_read, maybe_read_write, merge, publish, read,
        read_write, sort as sort_access, store, subscribe, transfer, unrestricted, write,
    },
    bitmaps, conditional,
    description::CommandDescription,
    expiry, functions, geo, hash_fields, hashes, hyperloglogs,
    key_positions::{
        ALL, ALL_BUT_LAST, EVERY_SECOND, FIRST, FIRST_TWO, FROM_SECOND,
        KeyPositions::{
            DestinationNumkeys, FirstAndStore, Numkeys, NumkeysPairs, Streams, StreamsOfGroup,
        },
        NONE, SECOND,
    },
    keys, lcs, lists, object, payloads, pending,
    row::{command_table, flag, or_first},
    scripts, server, sets, sort, sorted_set_ranges, sorted_sets,
    spec::{CommandSpec, ConnectionRule},
    stream_deletion, stream_groups, stream_info, streams, strings,
};

/// The format version that introduced the commands of Redis 7 that were missing before.
const SINCE_7: FormatVersion = FormatVersion(7);

/// The format version that introduced the commands of Redis 7.4 and 8.
const SINCE_11: FormatVersion = crate::FOLLOWS_REDIS_7_4;

command_table! {
    "acl" {
        arity: -2, flags: admin noscript,
        docs: "server" "6.0.0" "Shows users and permissions.", syntax: "subcommand [argument ...]",
    },
    "append" {
        arity: 3, flags: write denyoom fast, keys: write(FIRST), run: strings::append,
        key_use: "RW insert",
        docs: "string" "2.0.0" "Appends text to a string.", syntax: "key value",
    },
    "asking" {
        arity: 1, flags: fast,
        categories: "connection",
        docs: "cluster" "3.0.0" "Accepted, but has no effect: there are no slots to move.",
    },
    "auth" {
        arity: -2, flags: noscript fast no_auth,
        info_flags: "loading stale allow_busy",
        docs: "connection" "1.0.0" "Authenticates the connection.", syntax: "[username] password",
    },
    "bgrewriteaof" {
        arity: 1, flags: admin noscript, since: SINCE_7,
        info_flags: "no_async_loading",
        docs: "server" "1.0.0" "Rewrites the data file so that it takes less space.",
    },
    "bgsave" {
        arity: -1, flags: admin noscript, since: SINCE_7,
        info_flags: "no_async_loading",
        docs: "server" "1.0.0" "Replies that all acknowledged writes are on disk.", syntax: "[SCHEDULE]",
    },
    "bitcount" {
        arity: -2, flags: readonly long_running, keys: read(FIRST), run: bitmaps::bitcount,
        docs: "bitmap" "2.6.0" "Counts the bits that are set.", syntax: "key [start end [BYTE | BIT]]",
    },
    "bitfield" {
        arity: -2, flags: write denyoom, keys: read_write(FIRST), run: bitmaps::bitfield,
        key_use: "RW access update variable_flags",
        docs: "bitmap" "3.2.0" "Reads and changes integers within a string.",
        syntax: "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY \
                 encoding offset increment> ...]",
    },
    "bitfield_ro" {
        arity: -2, flags: readonly fast, keys: read(FIRST), run: bitmaps::bitfield,
        docs: "bitmap" "6.0.0" "Reads integers within a string.", syntax: "key [GET encoding offset ...]",
    },
    "bitop" {
        arity: -4, flags: write denyoom, keys: store(FROM_SECOND), run: bitmaps::bitop,
        key_use: "OW update; RO access",
        docs: "bitmap" "2.6.0" "Combines strings bit by bit and stores the result.",
        syntax: "<AND | OR | XOR | NOT> destkey key [key ...]",
    },
    "bitpos" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), run: bitmaps::bitpos,
        docs: "bitmap" "2.8.7" "Finds the first bit that is set, or that is clear.",
        syntax: "key bit [start [end [BYTE | BIT]]]",
    },
    "blmove" {
        arity: 6, flags: write denyoom noscript blocking, keys: transfer(FIRST_TWO), run: lists::move_item,
        key_use: "RW access delete; RW insert", info_flags: "-noscript",
        docs: "list" "6.2.0" "Moves an item to another list. Blocks until one is available.",
        syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout",
    },
    "blmpop" {
        arity: -5, flags: write blocking removes, keys: read_write(Numkeys(2)), run: lists::mpop,
        key_use: "RW access delete",
        docs: "list" "7.0.0" "Pops items from the first non-empty list. Blocks if all are empty.",
        syntax: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    },
    "blpop" {
        arity: -3, flags: write noscript blocking removes, keys: read_write(ALL_BUT_LAST), run: lists::bpop,
        key_use: "RW access delete", info_flags: "-noscript",
        docs: "list" "2.0.0" "Pops the first item of a list. Blocks until one is available.",
        syntax: "key [key ...] timeout",
    },
    "brpop" {
        arity: -3, flags: write noscript blocking removes, keys: read_write(ALL_BUT_LAST), run: lists::bpop,
        key_use: "RW access delete", info_flags: "-noscript",
        docs: "list" "2.0.0" "Pops the last item of a list. Blocks until one is available.",
        syntax: "key [key ...] timeout",
    },
    "brpoplpush" {
        arity: 4, flags: write denyoom noscript blocking, keys: transfer(FIRST_TWO), run: lists::move_item,
        key_use: "RW access delete; RW insert", info_flags: "-noscript",
        docs: "list" "2.2.0" "Moves the last item to the front of another list. Blocks if there is none.",
        syntax: "source destination timeout",
    },
    "bzmpop" {
        arity: -5, flags: write blocking removes, keys: read_write(Numkeys(2)), run: sorted_sets::zmpop,
        key_use: "RW access delete",
        docs: "sorted-set" "7.0.0" "Pops members of the first non-empty sorted set. Blocks if all are empty.",
        syntax: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
    },
    "bzpopmax" {
        arity: -3, flags: write noscript blocking fast removes, keys: read_write(ALL_BUT_LAST), run: sorted_sets::bzpop,
        key_use: "RW access delete", info_flags: "-noscript",
        docs: "sorted-set" "5.0.0" "Pops the member with the highest score. Blocks if there is none.",
        syntax: "key [key ...] timeout",
    },
    "bzpopmin" {
        arity: -3, flags: write noscript blocking fast removes, keys: read_write(ALL_BUT_LAST), run: sorted_sets::bzpop,
        key_use: "RW access delete", info_flags: "-noscript",
        docs: "sorted-set" "5.0.0" "Pops the member with the lowest score. Blocks if there is none.",
        syntax: "key [key ...] timeout",
    },
    "client" {
        arity: -2, flags: noscript,
        docs: "connection" "2.4.0" "Shows and controls the connections to this node.",
        syntax: "subcommand [argument ...]",
    },
    "cluster" {
        arity: -2, flags: noscript,
        docs: "cluster" "3.0.0" "Refused: this server does not use the Redis Cluster protocol.",
        syntax: "subcommand [argument ...]",
    },
    "command" {
        arity: -1,
        info_flags: "loading stale", categories: "connection", tips: "unordered",
        docs: "server" "2.8.13" "Describes the commands.", syntax: "[subcommand [argument ...]]",
    },
    "config" {
        arity: -2, flags: admin noscript,
        docs: "server" "2.0.0" "Shows and changes settings.", syntax: "subcommand [argument ...]",
    },
    "copy" {
        arity: -3, flags: write denyoom, keys: copy(FIRST_TWO), run: keys::copy,
        key_use: "RO access; OW update",
        docs: "generic" "6.2.0" "Copies the value of a key.",
        syntax: "source destination [DB destination-db] [REPLACE]",
    },
    "dbsize" {
        arity: 1, flags: readonly fast, keys: READ_ALL_KEYS, run: keys::dbsize,
        categories: "keyspace", tips: "request:all_shards response:agg_sum",
        docs: "server" "1.0.0" "Counts the keys of the database.",
    },
    "debug" {
        arity: -2, flags: admin noscript,
        info_flags: "loading stale",
        docs: "server" "1.0.0" "Refused: it is for developers of Redis.", syntax: "subcommand [argument ...]",
    },
    "decr" {
        arity: 2, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr,
        key_use: "RW access update",
        docs: "string" "1.0.0" "Subtracts one from an integer.", syntax: "key",
    },
    "decrby" {
        arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr,
        key_use: "RW access update",
        docs: "string" "1.0.0" "Subtracts a number from an integer.", syntax: "key decrement",
    },
    "del" {
        arity: -2, flags: write removes, keys: write(ALL), run: keys::del,
        key_use: "RM delete", tips: "request:multi_shard response:agg_sum",
        docs: "generic" "1.0.0" "Deletes keys.", syntax: "key [key ...]",
    },
    "delex" {
        arity: -2, flags: write fast removes, keys: write(FIRST), since: SINCE_11, run: conditional::delex,
        key_use: "RW delete variable_flags",
        docs: "string" "8.4.0" "Deletes a key, depending on its value.",
        syntax: "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
    },
    "digest" {
        arity: 2, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: conditional::digest,
        docs: "string" "8.4.0" "Returns a hash of a string.", syntax: "key",
    },
    "discard" {
        arity: 1, flags: noscript fast, connection: RunsInMulti,
        info_flags: "loading stale allow_busy",
        docs: "transactions" "2.0.0" "Discards the transaction.",
    },
    "dump" {
        arity: 2, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: payloads::dump,
        tips: "nondeterministic",
        docs: "generic" "2.6.0" "Serializes the value of a key.", syntax: "key",
    },
    "echo" {
        arity: 2, flags: fast, run: server::echo,
        info_flags: "loading stale",
        docs: "connection" "1.0.0" "Returns its argument.", syntax: "message",
    },
    "eval" {
        arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)), run: scripts::eval,
        key_use: "RW access update", info_flags: "stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "2.6.0" "Runs a Lua script.", syntax: "script numkeys [key ...] [arg ...]",
    },
    "eval_ro" {
        arity: -3, flags: write noscript runs_script removes, keys: maybe_read(Numkeys(2)), run: scripts::eval,
        info_flags: "readonly stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "7.0.0" "Runs a Lua script that only reads.", syntax: "script numkeys [key ...] [arg ...]",
    },
    "evalsha" {
        arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)), run: scripts::eval,
        key_use: "RW access update", info_flags: "stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "2.6.0" "Runs a stored Lua script.", syntax: "sha1 numkeys [key ...] [arg ...]",
    },
    "evalsha_ro" {
        arity: -3, flags: write noscript runs_script removes, keys: maybe_read(Numkeys(2)), run: scripts::eval,
        info_flags: "readonly stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "7.0.0" "Runs a stored Lua script that only reads.",
        syntax: "sha1 numkeys [key ...] [arg ...]",
    },
    "exec" {
        arity: 1, flags: noscript, connection: RunsInMulti,
        info_flags: "loading stale skip_slowlog",
        docs: "transactions" "1.2.0" "Executes the transaction.",
    },
    "exists" {
        arity: -2, flags: readonly fast, keys: read(ALL), run: keys::exists,
        key_use: "RO", tips: "request:multi_shard response:agg_sum",
        docs: "generic" "1.0.0" "Counts how many of the keys exist.", syntax: "key [key ...]",
    },
    "expire" {
        arity: -3, flags: write fast adds_little, keys: write(FIRST), run: expiry::expire,
        key_use: "RW update",
        docs: "generic" "1.0.0" "Sets a key's time to live in seconds.", syntax: "key seconds [NX | XX | GT | LT]",
    },
    "expireat" {
        arity: -3, flags: write fast adds_little, keys: write(FIRST), run: expiry::expire,
        key_use: "RW update",
        docs: "generic" "1.2.0" "Sets when a key expires, as a Unix time in seconds.",
        syntax: "key unix-time-seconds [NX | XX | GT | LT]",
    },
    "expiretime" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl,
        docs: "generic" "7.0.0" "Returns when a key expires, as a Unix time in seconds.", syntax: "key",
    },
    "failover" {
        arity: -1, flags: admin noscript, since: SINCE_7,
        info_flags: "stale",
        docs: "server" "6.2.0" "Refused: the nodes elect their leader themselves.", syntax: "[argument ...]",
    },
    "fcall" {
        arity: -3, flags: write noscript runs_script, keys: maybe_read_write(Numkeys(2)), since: SINCE_7,
        run: functions::fcall,
        key_use: "RW access update", info_flags: "stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "7.0.0" "Calls a function of a library.", syntax: "function numkeys [key ...] [arg ...]",
    },
    "fcall_ro" {
        arity: -3, flags: write noscript runs_script removes, keys: maybe_read(Numkeys(2)), since: SINCE_7,
        run: functions::fcall,
        info_flags: "readonly stale skip_monitor no_mandatory_keys -write",
        docs: "scripting" "7.0.0" "Calls a function that only reads.", syntax: "function numkeys [key ...] [arg ...]",
    },
    "flushall" {
        arity: -1, flags: write removes, keys: WRITE_ALL_KEYS, run: keys::flush,
        categories: "keyspace dangerous", tips: "request:all_shards response:all_succeeded",
        docs: "server" "1.0.0" "Deletes the keys of all databases.", syntax: "[ASYNC | SYNC]",
    },
    "flushdb" {
        arity: -1, flags: write removes, keys: WRITE_ALL_KEYS, run: keys::flush,
        categories: "keyspace dangerous", tips: "request:all_shards response:all_succeeded",
        docs: "server" "1.0.0" "Deletes the keys of the database.", syntax: "[ASYNC | SYNC]",
    },
    "function" {
        arity: -2, flags: write noscript adds, keys: WRITE_ALL_KEYS, since: SINCE_7, run: functions::function,
        docs: "scripting" "7.0.0" "Manages libraries of functions.", syntax: "subcommand [argument ...]",
    },
    "geoadd" {
        arity: -5, flags: write denyoom, keys: write(FIRST), since: SINCE_7, run: geo::geoadd,
        key_use: "RW update",
        docs: "geo" "3.2.0" "Adds places to a geospatial index.",
        syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
    },
    "geodist" {
        arity: -4, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geodist,
        docs: "geo" "3.2.0" "Returns the distance between two places.",
        syntax: "key member1 member2 [M | KM | FT | MI]",
    },
    "geohash" {
        arity: -2, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geohash,
        docs: "geo" "3.2.0" "Returns the geohashes of places.", syntax: "key [member ...]",
    },
    "geopos" {
        arity: -2, flags: readonly, keys: read(FIRST), since: SINCE_7, run: geo::geopos,
        docs: "geo" "3.2.0" "Returns the coordinates of places.", syntax: "key [member ...]",
    },
    "georadius" {
        arity: -6, flags: write denyoom, keys: copy(FirstAndStore(6)), since: SINCE_7, run: geo::search,
        key_use: "RO access; OW update; OW update",
        docs: "geo" "3.2.0" "Finds places around a point.",
        syntax: "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count \
                 [ANY]] [ASC | DESC] [STORE key | STOREDIST key]",
    },
    "georadius_ro" {
        arity: -6, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: geo::search,
        docs: "geo" "3.2.10" "Finds places around a point, without storing them.",
        syntax: "key longitude latitude radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count \
                 [ANY]] [ASC | DESC]",
    },
    "georadiusbymember" {
        arity: -5, flags: write denyoom, keys: copy(FirstAndStore(5)), since: SINCE_7, run: geo::search,
        key_use: "RO access; OW update; OW update",
        docs: "geo" "3.2.0" "Finds places around a place.",
        syntax: "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | \
                 DESC] [STORE key | STOREDIST key]",
    },
    "georadiusbymember_ro" {
        arity: -5, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: geo::search,
        docs: "geo" "3.2.10" "Finds places around a place, without storing them.",
        syntax: "key member radius <M | KM | FT | MI> [WITHCOORD] [WITHDIST] [WITHHASH] [COUNT count [ANY]] [ASC | \
                 DESC]",
    },
    "geosearch" {
        arity: -7, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: geo::search,
        docs: "geo" "6.2.0" "Finds places in a circle or a rectangle.",
        syntax: "key <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT | MI> | BYBOX \
                 width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]",
    },
    "geosearchstore" {
        arity: -8, flags: write denyoom, keys: store(FIRST_TWO), since: SINCE_7, run: geo::search,
        key_use: "OW update; RO access",
        docs: "geo" "6.2.0" "Stores the places in a circle or a rectangle.",
        syntax: "destination source <FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius <M | KM | FT \
                 | MI> | BYBOX width height <M | KM | FT | MI>> [ASC | DESC] [COUNT count [ANY]] [STOREDIST]",
    },
    "get" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: strings::get,
        docs: "string" "1.0.0" "Returns a string.", syntax: "key",
    },
    "getbit" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: bitmaps::getbit,
        docs: "bitmap" "2.2.0" "Returns a bit of a string.", syntax: "key offset",
    },
    "getdel" {
        arity: 2, flags: write fast removes keymiss, keys: read_write(FIRST), run: strings::getdel,
        key_use: "RW access delete",
        docs: "string" "6.2.0" "Returns a string and deletes its key.", syntax: "key",
    },
    "getex" {
        arity: -2, flags: write fast adds_little keymiss, keys: read_write(FIRST), run: strings::getex,
        key_use: "RW access update",
        docs: "string" "6.2.0" "Returns a string and changes when its key expires.",
        syntax: "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
    },
    "getrange" {
        arity: 4, flags: readonly, keys: read(FIRST), run: strings::getrange,
        docs: "string" "2.4.0" "Returns a part of a string.", syntax: "key start end",
    },
    "getset" {
        arity: 3, flags: write denyoom fast keymiss, keys: read_write(FIRST), run: strings::getset,
        key_use: "RW access update",
        docs: "string" "1.0.0" "Sets a string and returns the previous one.", syntax: "key value",
    },
    "hdel" {
        arity: -3, flags: write fast removes, keys: write(FIRST), run: hashes::hdel,
        key_use: "RW delete",
        docs: "hash" "2.0.0" "Deletes fields.", syntax: "key field [field ...]",
    },
    "hello" {
        arity: -1, flags: noscript fast no_auth,
        info_flags: "loading stale allow_busy",
        docs: "connection" "6.0.0" "Chooses the version of the protocol, and can authenticate.",
        syntax: "[protover [AUTH username password] [SETNAME clientname]]",
    },
    "hexists" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hexists,
        key_use: "RO",
        docs: "hash" "2.0.0" "Tells whether a field exists.", syntax: "key field",
    },
    "hexpire" {
        arity: -6, flags: write fast adds_little, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire,
        key_use: "RW update",
        docs: "hash" "7.4.0" "Sets the time to live of fields in seconds.",
        syntax: "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    },
    "hexpireat" {
        arity: -6, flags: write fast adds_little, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire,
        key_use: "RW update",
        docs: "hash" "7.4.0" "Sets when fields expire, in seconds.",
        syntax: "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    },
    "hexpiretime" {
        arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl,
        docs: "hash" "7.4.0" "Returns when fields expire, in seconds.",
        syntax: "key FIELDS numfields field [field ...]",
    },
    "hget" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hget,
        docs: "hash" "2.0.0" "Returns the value of a field.", syntax: "key field",
    },
    "hgetall" {
        arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall,
        tips: "unordered",
        docs: "hash" "2.0.0" "Returns all fields with their values.", syntax: "key",
    },
    "hgetdel" {
        arity: -5, flags: write fast removes, keys: read_write(FIRST), since: SINCE_11, run: hash_fields::hgetex,
        key_use: "RW access delete",
        docs: "hash" "8.0.0" "Returns fields and deletes them.", syntax: "key FIELDS numfields field [field ...]",
    },
    "hgetex" {
        arity: -5, flags: write fast adds_little, keys: read_write(FIRST), since: SINCE_11, run: hash_fields::hgetex,
        key_use: "RW access update",
        docs: "hash" "8.0.0" "Returns fields and changes their expiry.",
        syntax: "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] \
                 FIELDS numfields field [field ...]",
    },
    "hincrby" {
        arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: hashes::hincrby,
        key_use: "RW access update",
        docs: "hash" "2.0.0" "Adds an integer to a field.", syntax: "key field increment",
    },
    "hincrbyfloat" {
        arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: hashes::hincrbyfloat,
        key_use: "RW access update",
        docs: "hash" "2.6.0" "Adds a float to a field.", syntax: "key field increment",
    },
    "hkeys" {
        arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall,
        tips: "unordered",
        docs: "hash" "2.0.0" "Returns the names of all fields.", syntax: "key",
    },
    "hlen" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: hashes::hlen,
        key_use: "RO",
        docs: "hash" "2.0.0" "Counts the fields.", syntax: "key",
    },
    "hmget" {
        arity: -3, flags: readonly fast, keys: read(FIRST), run: hashes::hmget,
        docs: "hash" "2.0.0" "Returns the values of some fields.", syntax: "key field [field ...]",
    },
    "hmset" {
        arity: -4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hset,
        key_use: "RW update",
        docs: "hash" "2.0.0" "Sets fields.", syntax: "key field value [field value ...]",
    },
    "hpersist" {
        arity: -5, flags: write fast adds_little, keys: write(FIRST), since: SINCE_11, run: hash_fields::hpersist,
        key_use: "RW update",
        docs: "hash" "7.4.0" "Removes the expiry of fields.", syntax: "key FIELDS numfields field [field ...]",
    },
    "hpexpire" {
        arity: -6, flags: write fast adds_little, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire,
        key_use: "RW update",
        docs: "hash" "7.4.0" "Sets the time to live of fields in milliseconds.",
        syntax: "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    },
    "hpexpireat" {
        arity: -6, flags: write fast adds_little, keys: write(FIRST), since: SINCE_11, run: hash_fields::hexpire,
        key_use: "RW update",
        docs: "hash" "7.4.0" "Sets when fields expire, in milliseconds.",
        syntax: "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
    },
    "hpexpiretime" {
        arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl,
        docs: "hash" "7.4.0" "Returns when fields expire, in milliseconds.",
        syntax: "key FIELDS numfields field [field ...]",
    },
    "hpttl" {
        arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl,
        tips: "nondeterministic",
        docs: "hash" "7.4.0" "Returns the time to live of fields in milliseconds.",
        syntax: "key FIELDS numfields field [field ...]",
    },
    "hrandfield" {
        arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members,
        tips: "nondeterministic",
        docs: "hash" "6.2.0" "Returns random fields.", syntax: "key [count [WITHVALUES]]",
    },
    "hscan" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection,
        tips: "nondeterministic",
        docs: "hash" "2.8.0" "Iterates over the fields.", syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
    },
    "hset" {
        arity: -4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hset,
        key_use: "RW update",
        docs: "hash" "2.0.0" "Sets fields.", syntax: "key field value [field value ...]",
    },
    "hsetex" {
        arity: -6, flags: write denyoom fast, keys: write(FIRST), since: SINCE_11, run: hash_fields::hsetex,
        key_use: "RW update",
        docs: "hash" "8.0.0" "Sets fields with their expiry.",
        syntax: "key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds \
                 | KEEPTTL] FIELDS numfields field value [field value ...]",
    },
    "hsetnx" {
        arity: 4, flags: write denyoom fast, keys: write(FIRST), run: hashes::hsetnx,
        key_use: "RW insert",
        docs: "hash" "2.0.0" "Sets a field that does not exist yet.", syntax: "key field value",
    },
    "hstrlen" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: hashes::hstrlen,
        key_use: "RO",
        docs: "hash" "3.2.0" "Returns the length of a field's value.", syntax: "key field",
    },
    "httl" {
        arity: -5, flags: readonly fast, keys: read(FIRST), since: SINCE_11, run: hash_fields::httl,
        tips: "nondeterministic",
        docs: "hash" "7.4.0" "Returns the time to live of fields in seconds.",
        syntax: "key FIELDS numfields field [field ...]",
    },
    "hvals" {
        arity: 2, flags: readonly long_running, keys: read(FIRST), run: hashes::hgetall,
        tips: "unordered",
        docs: "hash" "2.0.0" "Returns the values of all fields.", syntax: "key",
    },
    "importing" {
        arity: -1, flags: write adds_little, keys: WRITE_ALL_KEYS, since: SINCE_7, run: server::importing,
        categories: "dangerous",
        docs: "server" "7.0.0" "Keeps expired keys while an import goes on. Redis has no such command.",
        syntax: "[seconds [position]]",
    },
    "incr" {
        arity: 2, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr,
        key_use: "RW access update",
        docs: "string" "1.0.0" "Adds one to an integer.", syntax: "key",
    },
    "incrby" {
        arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incr,
        key_use: "RW access update",
        docs: "string" "1.0.0" "Adds a number to an integer.", syntax: "key increment",
    },
    "incrbyfloat" {
        arity: 3, flags: write denyoom fast, keys: read_write(FIRST), run: strings::incrbyfloat,
        key_use: "RW access update",
        docs: "string" "2.6.0" "Adds a number to a float.", syntax: "key increment",
    },
    "info" {
        arity: -1,
        info_flags: "loading stale", categories: "dangerous",
        tips: "nondeterministic request:all_shards response:special",
        docs: "server" "1.0.0" "Returns information and statistics about this node.", syntax: "[section ...]",
    },
    "keys" {
        arity: 2, flags: readonly long_running, keys: READ_ALL_KEYS, run: keys::keys,
        categories: "keyspace dangerous", tips: "request:all_shards unordered",
        docs: "generic" "1.0.0" "Returns all keys that match a pattern.", syntax: "pattern",
    },
    "lastsave" {
        arity: 1, flags: fast,
        info_flags: "loading stale", categories: "admin dangerous", tips: "nondeterministic",
        docs: "server" "1.0.0" "Returns the current time: every acknowledged write is on disk.",
    },
    "latency" {
        arity: -2, flags: admin noscript,
        docs: "server" "2.8.13" "Shows how long commands take.", syntax: "subcommand [argument ...]",
    },
    "lcs" {
        arity: -3, flags: readonly long_running, keys: read(FIRST_TWO), since: SINCE_7, run: lcs::lcs,
        docs: "string" "7.0.0" "Finds the longest common subsequence of two strings.",
        syntax: "key1 key2 [LEN] [IDX] [MINMATCHLEN min-match-len] [WITHMATCHLEN]",
    },
    "level" {
        arity: -1, flags: noscript fast,
        docs: "connection" "7.0.0" "Sets the consistency level of the connection. Redis has no such command.",
        syntax: "[level [revision]]",
    },
    "lindex" {
        arity: 3, flags: readonly, keys: read(FIRST), run: lists::lindex,
        docs: "list" "1.0.0" "Returns the item at an index.", syntax: "key index",
    },
    "linsert" {
        arity: 5, flags: write denyoom, keys: write(FIRST), run: lists::linsert,
        key_use: "RW insert",
        docs: "list" "2.2.0" "Inserts an item beside another one.", syntax: "key <BEFORE | AFTER> pivot element",
    },
    "llen" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: lists::llen,
        key_use: "RO",
        docs: "list" "1.0.0" "Counts the items.", syntax: "key",
    },
    "lmove" {
        arity: 5, flags: write denyoom, keys: transfer(FIRST_TWO), run: lists::move_item,
        key_use: "RW access delete; RW insert",
        docs: "list" "6.2.0" "Moves an item to another list.",
        syntax: "source destination <LEFT | RIGHT> <LEFT | RIGHT>",
    },
    "lmpop" {
        arity: -4, flags: write removes, keys: read_write(Numkeys(1)), run: lists::mpop,
        key_use: "RW access delete",
        docs: "list" "7.0.0" "Pops items from the first non-empty list.",
        syntax: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
    },
    "lolwut" {
        arity: -1, flags: readonly fast, since: SINCE_7,
        docs: "server" "5.0.0" "Returns the version.", syntax: "[VERSION version]",
    },
    "lpop" {
        arity: -2, flags: write fast removes, keys: read_write(FIRST), run: lists::pop,
        key_use: "RW access delete",
        docs: "list" "1.0.0" "Pops the first items.", syntax: "key [count]",
    },
    "lpos" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), run: lists::lpos,
        docs: "list" "6.0.6" "Finds an item.", syntax: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
    },
    "lpush" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push,
        key_use: "RW insert",
        docs: "list" "1.0.0" "Adds items at the front.", syntax: "key element [element ...]",
    },
    "lpushx" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push,
        key_use: "RW insert",
        docs: "list" "2.2.0" "Adds items at the front of an existing list.", syntax: "key element [element ...]",
    },
    "lrange" {
        arity: 4, flags: readonly long_running, keys: read(FIRST), run: lists::lrange,
        docs: "list" "1.0.0" "Returns the items between two indexes.", syntax: "key start stop",
    },
    "lrem" {
        arity: 4, flags: write removes, keys: write(FIRST), run: lists::lrem,
        key_use: "RW delete",
        docs: "list" "1.0.0" "Removes the items that equal a value.", syntax: "key count element",
    },
    "lset" {
        arity: 4, flags: write denyoom, keys: write(FIRST), run: lists::lset,
        key_use: "RW update",
        docs: "list" "1.0.0" "Replaces the item at an index.", syntax: "key index element",
    },
    "ltrim" {
        arity: 4, flags: write removes, keys: write(FIRST), run: lists::ltrim,
        key_use: "RW delete",
        docs: "list" "1.0.0" "Removes all but the items between two indexes.", syntax: "key start stop",
    },
    "memory" {
        arity: -2, flags: readonly long_running, keys: read(SECOND), run: object::memory,
        docs: "server" "4.0.0" "Shows the memory of a key or of this node.", syntax: "subcommand [argument ...]",
    },
    "mget" {
        arity: -2, flags: readonly fast, keys: read(ALL), run: strings::mget,
        tips: "request:multi_shard",
        docs: "string" "1.0.0" "Returns several strings.", syntax: "key [key ...]",
    },
    "migrate" {
        arity: -6, flags: noscript, since: SINCE_7,
        key_use: "RW access delete @3; RW access delete incomplete @KEYS:-2..-1", info_flags: "write -noscript",
        categories: "keyspace dangerous", tips: "nondeterministic",
        docs: "generic" "2.6.0" "Refused: `archipel import` copies keys, and so do DUMP and RESTORE.",
        syntax: "host port key destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] \
                 [KEYS key [key ...]]",
    },
    "module" {
        arity: -2, flags: admin noscript, since: SINCE_7,
        docs: "server" "4.0.0" "Lists the modules, of which there are none.", syntax: "subcommand [argument ...]",
    },
    "monitor" {
        arity: 1, flags: admin noscript, since: SINCE_7,
        info_flags: "loading stale",
        docs: "server" "1.0.0" "Shows the commands of all clients of this node.",
    },
    "move" {
        arity: 3, flags: write fast adds_little, keys: read_write(FIRST), run: keys::move_key,
        key_use: "RW access update",
        docs: "generic" "1.0.0" "Moves a key to another database.", syntax: "key db",
    },
    "mset" {
        arity: -3, flags: write denyoom, keys: write(EVERY_SECOND), run: strings::mset,
        key_use: "OW update", tips: "request:multi_shard response:all_succeeded",
        docs: "string" "1.0.1" "Sets several strings.", syntax: "key value [key value ...]",
    },
    "msetex" {
        arity: -4, flags: write denyoom, keys: write(NumkeysPairs), since: SINCE_11, run: conditional::msetex,
        key_use: "OW update", tips: "request:multi_shard response:all_succeeded",
        docs: "string" "8.4.0" "Sets several strings with their expiry.",
        syntax: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | \
                 PXAT unix-time-milliseconds | KEEPTTL]",
    },
    "msetnx" {
        arity: -3, flags: write denyoom, keys: write(EVERY_SECOND), run: strings::mset,
        key_use: "OW insert",
        docs: "string" "1.0.1" "Sets several strings if none of the keys exists.", syntax: "key value [key value ...]",
    },
    "multi" {
        arity: 1, flags: noscript fast, connection: RunsInMulti,
        info_flags: "loading stale allow_busy",
        docs: "transactions" "1.2.0" "Begins a transaction.",
    },
    "object" {
        arity: -2, flags: readonly, keys: read(SECOND), run: object::object,
        docs: "generic" "2.2.3" "Shows how a value is stored.", syntax: "subcommand [argument ...]",
    },
    "persist" {
        arity: 2, flags: write fast adds_little, keys: write(FIRST), run: expiry::persist,
        key_use: "RW update",
        docs: "generic" "2.2.0" "Removes the expiry of a key.", syntax: "key",
    },
    "pexpire" {
        arity: -3, flags: write fast adds_little, keys: write(FIRST), run: expiry::expire,
        key_use: "RW update",
        docs: "generic" "2.6.0" "Sets a key's time to live in milliseconds.",
        syntax: "key milliseconds [NX | XX | GT | LT]",
    },
    "pexpireat" {
        arity: -3, flags: write fast adds_little, keys: write(FIRST), run: expiry::expire,
        key_use: "RW update",
        docs: "generic" "2.6.0" "Sets when a key expires, as a Unix time in milliseconds.",
        syntax: "key unix-time-milliseconds [NX | XX | GT | LT]",
    },
    "pexpiretime" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl,
        docs: "generic" "7.0.0" "Returns when a key expires, as a Unix time in milliseconds.", syntax: "key",
    },
    "pfadd" {
        arity: -2, flags: write denyoom fast, keys: write(FIRST), since: SINCE_7, run: hyperloglogs::pfadd,
        key_use: "RW insert",
        docs: "hyperloglog" "2.8.9" "Adds elements to a HyperLogLog.", syntax: "key [element ...]",
    },
    "pfcount" {
        arity: -2, flags: readonly, keys: read(ALL), since: SINCE_7, run: hyperloglogs::pfcount,
        key_use: "RW access",
        docs: "hyperloglog" "2.8.9" "Estimates the number of different elements.", syntax: "key [key ...]",
    },
    "pfdebug" {
        arity: 3, flags: write denyoom admin, keys: read_write(SECOND), since: SINCE_7, run: hyperloglogs::pfdebug,
        key_use: "RW access",
        docs: "hyperloglog" "2.8.9" "Shows the internal state of a HyperLogLog.", syntax: "subcommand key",
    },
    "pfmerge" {
        arity: -2, flags: write denyoom keymiss, keys: merge(ALL), since: SINCE_7, run: hyperloglogs::pfmerge,
        key_use: "RW access insert; RO access",
        docs: "hyperloglog" "2.8.9" "Merges HyperLogLogs.", syntax: "destkey [sourcekey ...]",
    },
    "pfselftest" {
        arity: 1, flags: admin long_running, since: SINCE_7, run: hyperloglogs::pfselftest,
        docs: "hyperloglog" "2.8.9" "Runs the HyperLogLog self-test.",
    },
    "ping" {
        arity: -1, flags: fast, connection: WorksWhileSubscribed, run: server::ping,
        tips: "request:all_shards response:all_succeeded",
        docs: "connection" "1.0.0" "Replies with PONG or with its argument.", syntax: "[message]",
    },
    "psetex" {
        arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setex,
        key_use: "OW update",
        docs: "string" "2.6.0" "Sets a string with a time to live in milliseconds.", syntax: "key milliseconds value",
    },
    "psubscribe" {
        arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(NONE),
        info_flags: "denyoom loading stale",
        docs: "pubsub" "2.0.0" "Subscribes to all channels that match a pattern.", syntax: "pattern [pattern ...]",
    },
    "psync" {
        arity: -3, flags: admin noscript, since: SINCE_7,
        info_flags: "no_async_loading no_multi",
        docs: "server" "2.8.0" "Refused: the nodes replicate by a protocol of their own.",
        syntax: "replicationid offset",
    },
    "pttl" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl,
        tips: "nondeterministic",
        docs: "generic" "2.6.0" "Returns a key's time to live in milliseconds.", syntax: "key",
    },
    "publish" {
        arity: 3, flags: write pubsub fast, keys: publish(NONE), run: server::publish,
        info_flags: "loading stale -write",
        docs: "pubsub" "2.0.0" "Publishes a message.", syntax: "channel message",
    },
    "pubsub" {
        arity: -2, flags: pubsub,
        docs: "pubsub" "2.8.0" "Shows the subscriptions at all nodes.", syntax: "subcommand [argument ...]",
    },
    "punsubscribe" {
        arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed,
        info_flags: "loading stale",
        docs: "pubsub" "2.0.0" "Unsubscribes from patterns.", syntax: "[pattern ...]",
    },
    "quit" {
        arity: -1, flags: noscript fast no_auth, connection: RunsInMulti WorksWhileSubscribed,
        info_flags: "loading stale allow_busy",
        docs: "connection" "1.0.0" "Closes the connection.",
    },
    "randomkey" {
        arity: 1, flags: readonly random, keys: READ_ALL_KEYS, run: keys::randomkey,
        tips: "request:all_shards response:special nondeterministic",
        docs: "generic" "1.0.0" "Returns a random key.",
    },
    "readonly" {
        arity: 1, flags: fast,
        info_flags: "loading stale", categories: "connection",
        docs: "cluster" "3.0.0" "Allows reads from this node's own copy, which may be old.",
    },
    "readwrite" {
        arity: 1, flags: fast,
        info_flags: "loading stale", categories: "connection",
        docs: "cluster" "3.0.0" "Reverts the effect of READONLY.",
    },
    "rename" {
        arity: 3, flags: write adds_little, keys: transfer(FIRST_TWO), run: keys::rename,
        key_use: "RW access delete; OW update",
        docs: "generic" "1.0.0" "Renames a key.", syntax: "key newkey",
    },
    "renamenx" {
        arity: 3, flags: write fast adds_little, keys: transfer(FIRST_TWO), run: keys::rename,
        key_use: "RW access delete; OW insert",
        docs: "generic" "1.0.0" "Renames a key if the new name is free.", syntax: "key newkey",
    },
    "replconf" {
        arity: -1, flags: admin noscript, since: SINCE_7,
        info_flags: "loading stale allow_busy",
        docs: "server" "3.0.0" "Chooses the RDB file that SYNC sends.", syntax: "[argument ...]",
    },
    "replicaof" {
        arity: 3, flags: admin noscript, since: SINCE_7,
        info_flags: "stale no_async_loading",
        docs: "server" "5.0.0" "Refused: the nodes elect their leader themselves.", syntax: "host port",
    },
    "reset" {
        arity: 1, flags: noscript fast no_auth, connection: RunsInMulti WorksWhileSubscribed,
        info_flags: "loading stale allow_busy",
        docs: "connection" "6.2.0" "Resets the state of the connection.",
    },
    "restore" {
        arity: -4, flags: write denyoom, keys: write(FIRST), since: SINCE_7, run: payloads::restore,
        key_use: "OW update", categories: "keyspace dangerous",
        docs: "generic" "2.6.0" "Creates a key from a serialized value.",
        syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
    },
    "restore-asking" {
        arity: -4, flags: noscript, since: SINCE_7,
        key_use: "OW update @1", info_flags: "write denyoom asking -noscript", categories: "keyspace dangerous",
        docs: "server" "3.0.0" "Refused: this server does not use the Redis Cluster protocol.",
        syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
    },
    "revision" {
        arity: -1, flags: readonly fast, keys: maybe_read(FIRST), run: server::revision,
        docs: "generic" "7.0.0" "Returns the log entry that last wrote a key. Redis has no such command.",
        syntax: "[key]",
    },
    "role" {
        arity: 1, flags: noscript fast,
        info_flags: "loading stale", categories: "admin dangerous",
        docs: "server" "2.8.12" "Returns the role of the node: a master.",
    },
    "rpop" {
        arity: -2, flags: write fast removes, keys: read_write(FIRST), run: lists::pop,
        key_use: "RW access delete",
        docs: "list" "1.0.0" "Pops the last items.", syntax: "key [count]",
    },
    "rpoplpush" {
        arity: 3, flags: write denyoom, keys: transfer(FIRST_TWO), run: lists::move_item,
        key_use: "RW access delete; RW insert",
        docs: "list" "1.2.0" "Moves the last item to the front of another list.", syntax: "source destination",
    },
    "rpush" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push,
        key_use: "RW insert",
        docs: "list" "1.0.0" "Adds items at the end.", syntax: "key element [element ...]",
    },
    "rpushx" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), run: lists::push,
        key_use: "RW insert",
        docs: "list" "2.2.0" "Adds items at the end of an existing list.", syntax: "key element [element ...]",
    },
    "sadd" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), run: sets::sadd,
        key_use: "RW insert",
        docs: "set" "1.0.0" "Adds members.", syntax: "key member [member ...]",
    },
    "save" {
        arity: 1, flags: admin noscript,
        info_flags: "no_async_loading no_multi",
        docs: "server" "1.0.0" "Replies at once: every acknowledged write is on disk.",
    },
    "scan" {
        arity: -2, flags: readonly long_running, keys: READ_ALL_KEYS, run: keys::scan,
        tips: "nondeterministic request:special response:special",
        docs: "generic" "2.8.0" "Iterates over the keys.", syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
    },
    "scard" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: sets::scard,
        key_use: "RO",
        docs: "set" "1.0.0" "Counts the members.", syntax: "key",
    },
    "script" {
        arity: -2, flags: write noscript adds, keys: WRITE_ALL_KEYS, run: scripts::script,
        docs: "scripting" "2.6.0" "Manages stored Lua scripts.", syntax: "subcommand [argument ...]",
    },
    "sdiff" {
        arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine,
        tips: "unordered",
        docs: "set" "1.0.0" "Returns the members that only the first set has.", syntax: "key [key ...]",
    },
    "sdiffstore" {
        arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store,
        key_use: "OW update; RO access",
        docs: "set" "1.0.0" "Stores the members that only the first set has.", syntax: "destination key [key ...]",
    },
    "select" {
        arity: 2, flags: fast, connection: ChangesConnection, run: server::select,
        info_flags: "loading stale",
        docs: "connection" "1.0.0" "Changes the database of the connection.", syntax: "index",
    },
    "sentinel" {
        arity: -2, flags: admin noscript,
        info_flags: "loading stale",
        docs: "server" "2.8.4" "Answers as a Redis Sentinel, so that clients can find the nodes.",
        syntax: "subcommand [argument ...]",
    },
    "set" {
        arity: -3, flags: write denyoom, keys: write(FIRST), run: strings::set,
        key_use: "RW access update variable_flags",
        docs: "string" "1.0.0" "Sets a string.",
        syntax: "key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] [EX seconds | PX \
                 milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
    },
    "setbit" {
        arity: 4, flags: write denyoom, keys: read_write(FIRST), run: bitmaps::setbit,
        key_use: "RW access update",
        docs: "bitmap" "2.2.0" "Sets a bit of a string.", syntax: "key offset value",
    },
    "setex" {
        arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setex,
        key_use: "OW update",
        docs: "string" "2.0.0" "Sets a string with a time to live in seconds.", syntax: "key seconds value",
    },
    "setnx" {
        arity: 3, flags: write denyoom fast, keys: write(FIRST), run: strings::setnx,
        key_use: "OW insert",
        docs: "string" "1.0.0" "Sets a string if the key does not exist.", syntax: "key value",
    },
    "setrange" {
        arity: 4, flags: write denyoom, keys: write(FIRST), run: strings::setrange,
        key_use: "RW update",
        docs: "string" "2.2.0" "Replaces a part of a string.", syntax: "key offset value",
    },
    "shutdown" {
        arity: -1, flags: admin noscript,
        info_flags: "loading stale no_multi allow_busy",
        docs: "server" "1.0.0" "Refused: a node is stopped with a signal.",
        syntax: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
    },
    "sinter" {
        arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine,
        tips: "unordered",
        docs: "set" "1.0.0" "Returns the members that all sets have.", syntax: "key [key ...]",
    },
    "sintercard" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sets::sintercard,
        docs: "set" "7.0.0" "Counts the members that all sets have.", syntax: "numkeys key [key ...] [LIMIT limit]",
    },
    "sinterstore" {
        arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store,
        key_use: "OW update; RO access",
        docs: "set" "1.0.0" "Stores the members that all sets have.", syntax: "destination key [key ...]",
    },
    "sismember" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: sets::sismember,
        key_use: "RO",
        docs: "set" "1.0.0" "Tells whether a member exists.", syntax: "key member",
    },
    "slaveof" {
        arity: 3, flags: admin noscript, since: SINCE_7,
        info_flags: "stale no_async_loading",
        docs: "server" "1.0.0" "Refused: the nodes elect their leader themselves.", syntax: "host port",
    },
    "slowlog" {
        arity: -2, flags: admin noscript,
        docs: "server" "2.2.12" "Shows the slow commands of this node.", syntax: "subcommand [argument ...]",
    },
    "smembers" {
        arity: 2, flags: readonly long_running, keys: read(FIRST), run: sets::smembers,
        tips: "unordered",
        docs: "set" "1.0.0" "Returns all members.", syntax: "key",
    },
    "smismember" {
        arity: -3, flags: readonly fast, keys: read(FIRST), run: sets::smismember,
        docs: "set" "6.2.0" "Tells which members exist.", syntax: "key member [member ...]",
    },
    "smove" {
        arity: 4, flags: write fast adds_little, keys: transfer(FIRST_TWO), run: sets::smove,
        key_use: "RW access delete; RW insert",
        docs: "set" "1.0.0" "Moves a member to another set.", syntax: "source destination member",
    },
    "sort" {
        arity: -2, flags: write denyoom, keys: sort_access(FirstAndStore(2)), since: SINCE_7, run: sort::sort,
        key_use: "RO access @1; RO access @?; OW update @?", categories: "set sortedset list dangerous",
        docs: "generic" "1.0.0" "Sorts the items of a collection.",
        syntax: "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA] [STORE \
                 destination]",
    },
    "sort_ro" {
        arity: -2, flags: readonly long_running, keys: sort_access(FIRST), since: SINCE_7, run: sort::sort,
        key_use: "RO access @1; RO access @?", categories: "set sortedset list dangerous",
        docs: "generic" "7.0.0" "Sorts the items of a collection, without storing them.",
        syntax: "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] [ALPHA]",
    },
    "spop" {
        arity: -2, flags: write fast random removes, keys: read_write(FIRST), run: sets::spop,
        key_use: "RW access delete", tips: "nondeterministic",
        docs: "set" "1.0.0" "Pops random members.", syntax: "key [count]",
    },
    "spublish" {
        arity: 3, flags: write pubsub fast, keys: publish(FIRST), run: server::publish,
        key_use: "not_key", info_flags: "loading stale -write",
        docs: "pubsub" "7.0.0" "Publishes a message on a sharded channel.", syntax: "shardchannel message",
    },
    "srandmember" {
        arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members,
        tips: "nondeterministic",
        docs: "set" "1.0.0" "Returns random members.", syntax: "key [count]",
    },
    "srem" {
        arity: -3, flags: write fast removes, keys: write(FIRST), run: sets::srem,
        key_use: "RW delete",
        docs: "set" "1.0.0" "Removes members.", syntax: "key member [member ...]",
    },
    "sscan" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection,
        tips: "nondeterministic",
        docs: "set" "2.8.0" "Iterates over the members.", syntax: "key cursor [MATCH pattern] [COUNT count]",
    },
    "ssubscribe" {
        arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(ALL),
        key_use: "not_key", info_flags: "denyoom loading stale",
        docs: "pubsub" "7.0.0" "Subscribes to sharded channels.", syntax: "shardchannel [shardchannel ...]",
    },
    "strlen" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: strings::strlen,
        key_use: "RO",
        docs: "string" "2.2.0" "Returns the length of a string.", syntax: "key",
    },
    "subscribe" {
        arity: -2, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: subscribe(NONE),
        info_flags: "denyoom loading stale",
        docs: "pubsub" "2.0.0" "Subscribes to channels.", syntax: "channel [channel ...]",
    },
    "substr" {
        arity: 4, flags: readonly, keys: read(FIRST), run: strings::getrange,
        docs: "string" "1.0.0" "Returns a part of a string.", syntax: "key start end",
    },
    "sunion" {
        arity: -2, flags: readonly long_running, keys: read(ALL), run: sets::combine,
        tips: "unordered",
        docs: "set" "1.0.0" "Returns the members that any set has.", syntax: "key [key ...]",
    },
    "sunionstore" {
        arity: -3, flags: write denyoom, keys: store(ALL), run: sets::combine_store,
        key_use: "OW update; RO access",
        docs: "set" "1.0.0" "Stores the members that any set has.", syntax: "destination key [key ...]",
    },
    "sunsubscribe" {
        arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed, keys: unrestricted(ALL),
        key_use: "not_key", info_flags: "loading stale",
        docs: "pubsub" "7.0.0" "Unsubscribes from sharded channels.", syntax: "[shardchannel ...]",
    },
    "swapdb" {
        arity: 3, flags: write fast adds_little, keys: WRITE_ALL_KEYS, since: SINCE_7, run: keys::swapdb,
        categories: "keyspace dangerous",
        docs: "server" "4.0.0" "Swaps two databases.", syntax: "index1 index2",
    },
    "sync" {
        arity: 1, flags: admin noscript, since: SINCE_7,
        info_flags: "no_async_loading no_multi",
        docs: "server" "1.0.0" "Sends an RDB file, after REPLCONF capa eof rdb-only 1.",
    },
    "time" {
        arity: 1, flags: fast, run: server::time,
        info_flags: "loading stale", tips: "nondeterministic",
        docs: "server" "2.6.0" "Returns the time of day.",
    },
    "touch" {
        arity: -2, flags: readonly fast, keys: read(ALL), run: keys::exists,
        key_use: "RO", tips: "request:multi_shard response:agg_sum",
        docs: "generic" "3.2.1" "Counts how many of the keys exist.", syntax: "key [key ...]",
    },
    "ttl" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: expiry::ttl,
        tips: "nondeterministic",
        docs: "generic" "1.0.0" "Returns a key's time to live in seconds.", syntax: "key",
    },
    "type" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: keys::type_of,
        key_use: "RO",
        docs: "generic" "1.0.0" "Returns the type of a value.", syntax: "key",
    },
    "unlink" {
        arity: -2, flags: write fast removes, keys: write(ALL), run: keys::del,
        key_use: "RM delete", tips: "request:multi_shard response:agg_sum",
        docs: "generic" "4.0.0" "Deletes keys.", syntax: "key [key ...]",
    },
    "unsubscribe" {
        arity: -1, flags: pubsub noscript, connection: WorksWhileSubscribed,
        info_flags: "loading stale",
        docs: "pubsub" "2.0.0" "Unsubscribes from channels.", syntax: "[channel ...]",
    },
    "unwatch" {
        arity: 1, flags: noscript fast, connection: ChangesConnection, run: server::unwatch,
        info_flags: "loading stale allow_busy",
        docs: "transactions" "2.2.0" "Stops watching all keys.",
    },
    "wait" {
        arity: 3, flags: noscript, connection: WaitsForReplicas,
        info_flags: "blocking -noscript", categories: "connection", tips: "request:all_shards response:agg_min",
        docs: "generic" "3.0.0" "Waits until a given number of other nodes store this connection's writes.",
        syntax: "numreplicas timeout",
    },
    "waitaof" {
        arity: 4, flags: noscript, connection: WaitsForReplicas,
        info_flags: "blocking -noscript", categories: "connection", tips: "request:all_shards response:agg_min",
        docs: "generic" "7.2.0" "Waits until a given number of disks store this connection's writes.",
        syntax: "numlocal numreplicas timeout",
    },
    "watch" {
        arity: -2, flags: noscript fast, connection: RunsInMulti, keys: read(ALL),
        key_use: "RO", info_flags: "loading stale allow_busy",
        docs: "transactions" "2.2.0" "Makes the next transaction fail if one of the keys changes.",
        syntax: "key [key ...]",
    },
    "xack" {
        arity: -4, flags: write fast removes keymiss, keys: write(FIRST), since: SINCE_7, run: stream_groups::xack,
        key_use: "RW update",
        docs: "stream" "5.0.0" "Acknowledges entries of a consumer group.", syntax: "key group id [id ...]",
    },
    "xackdel" {
        arity: -6, flags: write fast removes keymiss, keys: write(FIRST), since: SINCE_11, run: stream_deletion::xdelex,
        key_use: "RW update delete",
        docs: "stream" "8.2.0" "Acknowledges entries and deletes them.",
        syntax: "key group [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
    },
    "xadd" {
        arity: -5, flags: write denyoom fast, keys: write(FIRST), run: streams::xadd,
        key_use: "RW update", tips: "nondeterministic",
        docs: "stream" "5.0.0" "Appends an entry.",
        syntax: "key [NOMKSTREAM] [KEEPREF | DELREF | ACKED] [<MAXLEN | MINID> [= | ~] threshold [LIMIT count]] <* | \
                 id> field value [field value ...]",
    },
    "xautoclaim" {
        arity: -6, flags: write fast adds_little keymiss, keys: read_write(FIRST), since: SINCE_7,
        run: pending::xautoclaim,
        key_use: "RW delete", tips: "nondeterministic",
        docs: "stream" "6.2.0" "Transfers idle pending entries to a consumer.",
        syntax: "key group consumer min-idle-time start [COUNT count] [JUSTID]",
    },
    "xclaim" {
        arity: -6, flags: write fast adds_little keymiss, keys: read_write(FIRST), since: SINCE_7, run: pending::xclaim,
        key_use: "RW update", tips: "nondeterministic",
        docs: "stream" "5.0.0" "Transfers the given pending entries to a consumer.",
        syntax: "key group consumer min-idle-time id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT \
                 count] [FORCE] [JUSTID] [LASTID lastid]",
    },
    "xdel" {
        arity: -3, flags: write fast removes, keys: write(FIRST), run: streams::xdel,
        key_use: "RW delete",
        docs: "stream" "5.0.0" "Deletes entries.", syntax: "key id [id ...]",
    },
    "xdelex" {
        arity: -5, flags: write fast removes, keys: write(FIRST), since: SINCE_11, run: stream_deletion::xdelex,
        key_use: "RW delete",
        docs: "stream" "8.2.0" "Deletes entries, with options for their references in consumer groups.",
        syntax: "key [KEEPREF | DELREF | ACKED] IDS numids id [id ...]",
    },
    "xgroup" {
        arity: -2, flags: write denyoom, keys: write(SECOND), since: SINCE_7, run: stream_groups::xgroup,
        docs: "stream" "5.0.0" "Manages consumer groups.", syntax: "subcommand [argument ...]",
    },
    "xinfo" {
        arity: -2, flags: readonly long_running, keys: read(SECOND), run: stream_info::xinfo,
        docs: "stream" "5.0.0" "Describes a stream.", syntax: "subcommand [argument ...]",
    },
    "xlen" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: streams::xlen,
        key_use: "RO",
        docs: "stream" "5.0.0" "Counts the entries.", syntax: "key",
    },
    "xpending" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), since: SINCE_7, run: pending::xpending,
        tips: "nondeterministic",
        docs: "stream" "5.0.0" "Shows the entries that are not acknowledged.",
        syntax: "key group [[IDLE min-idle-time] start end count [consumer]]",
    },
    "xrange" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: streams::xrange,
        docs: "stream" "5.0.0" "Returns the entries between two ids.", syntax: "key start end [COUNT count]",
    },
    "xread" {
        arity: -4, flags: readonly blocking, keys: read(Streams), run: streams::xread,
        docs: "stream" "5.0.0" "Returns the entries after an id, and can wait for them.",
        syntax: "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
    },
    "xreadgroup" {
        arity: -7, flags: write blocking adds_little keymiss, keys: read_write(StreamsOfGroup), since: SINCE_7,
        run: stream_groups::xreadgroup,
        key_use: "RO access",
        docs: "stream" "5.0.0" "Returns new entries to a consumer of a group, and can wait for them.",
        syntax: "GROUP group consumer [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time] [NOACK] STREAMS key \
                 [key ...] id [id ...]",
    },
    "xrevrange" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: streams::xrange,
        docs: "stream" "5.0.0" "Returns the entries between two ids, the last one first.",
        syntax: "key end start [COUNT count]",
    },
    "xsetid" {
        arity: -3, flags: write denyoom fast, keys: write(FIRST), since: SINCE_7, run: stream_groups::xsetid,
        key_use: "RW update",
        docs: "stream" "5.0.0" "Sets the last id of a stream.",
        syntax: "key last-id [ENTRIESADDED entries-added] [MAXDELETEDID max-deleted-id]",
    },
    "xtrim" {
        arity: -4, flags: write removes, keys: write(FIRST), run: streams::xtrim,
        key_use: "RW delete", tips: "nondeterministic",
        docs: "stream" "5.0.0" "Deletes the oldest entries.",
        syntax: "key <MAXLEN | MINID> [= | ~] threshold [LIMIT count] [KEEPREF | DELREF | ACKED]",
    },
    "zadd" {
        arity: -4, flags: write denyoom fast, keys: write(FIRST), run: sorted_sets::zadd,
        key_use: "RW update",
        docs: "sorted-set" "1.2.0" "Adds members or changes their scores.",
        syntax: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
    },
    "zcard" {
        arity: 2, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zcard,
        key_use: "RO",
        docs: "sorted-set" "1.2.0" "Counts the members.", syntax: "key",
    },
    "zcount" {
        arity: 4, flags: readonly fast, keys: read(FIRST), run: sorted_set_ranges::zcount,
        docs: "sorted-set" "2.0.0" "Counts the members between two scores.", syntax: "key min max",
    },
    "zdiff" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine,
        docs: "sorted-set" "6.2.0" "Returns the members that only the first set has.",
        syntax: "numkeys key [key ...] [WITHSCORES]",
    },
    "zdiffstore" {
        arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine,
        key_use: "OW update; RO access",
        docs: "sorted-set" "6.2.0" "Stores the members that only the first set has.",
        syntax: "destination numkeys key [key ...]",
    },
    "zincrby" {
        arity: 4, flags: write denyoom fast, keys: read_write(FIRST), run: sorted_sets::zincrby,
        key_use: "RW access update",
        docs: "sorted-set" "1.2.0" "Adds a number to a score.", syntax: "key increment member",
    },
    "zinter" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine,
        docs: "sorted-set" "6.2.0" "Returns the members that all sets have.",
        syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]",
    },
    "zintercard" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), since: SINCE_7, run: sorted_sets::zintercard,
        docs: "sorted-set" "7.0.0" "Counts the members that all sets have.",
        syntax: "numkeys key [key ...] [LIMIT limit]",
    },
    "zinterstore" {
        arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine,
        key_use: "OW update; RO access",
        docs: "sorted-set" "2.0.0" "Stores the members that all sets have.",
        syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]",
    },
    "zlexcount" {
        arity: 4, flags: readonly fast, keys: read(FIRST), run: sorted_set_ranges::zcount,
        docs: "sorted-set" "2.8.9" "Counts the members in a lexicographical range.", syntax: "key min max",
    },
    "zmpop" {
        arity: -4, flags: write removes, keys: read_write(Numkeys(1)), run: sorted_sets::zmpop,
        key_use: "RW access delete",
        docs: "sorted-set" "7.0.0" "Pops members of the first non-empty sorted set.",
        syntax: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
    },
    "zmscore" {
        arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zmscore,
        docs: "sorted-set" "6.2.0" "Returns the scores of some members.", syntax: "key member [member ...]",
    },
    "zpopmax" {
        arity: -2, flags: write fast removes, keys: read_write(FIRST), run: sorted_sets::zpop,
        key_use: "RW access delete",
        docs: "sorted-set" "5.0.0" "Pops the members with the highest scores.", syntax: "key [count]",
    },
    "zpopmin" {
        arity: -2, flags: write fast removes, keys: read_write(FIRST), run: sorted_sets::zpop,
        key_use: "RW access delete",
        docs: "sorted-set" "5.0.0" "Pops the members with the lowest scores.", syntax: "key [count]",
    },
    "zrandmember" {
        arity: -2, flags: readonly random long_running, keys: read(FIRST), run: hashes::random_members,
        tips: "nondeterministic",
        docs: "sorted-set" "6.2.0" "Returns random members.", syntax: "key [count [WITHSCORES]]",
    },
    "zrange" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "1.2.0" "Returns the members of a range.",
        syntax: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
    },
    "zrangebylex" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "2.8.9" "Returns the members in a lexicographical range.",
        syntax: "key min max [LIMIT offset count]",
    },
    "zrangebyscore" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "1.0.5" "Returns the members between two scores.",
        syntax: "key min max [WITHSCORES] [LIMIT offset count]",
    },
    "zrangestore" {
        arity: -5, flags: write denyoom, keys: store(FIRST_TWO), run: sorted_set_ranges::zrangestore,
        key_use: "OW update; RO access",
        docs: "sorted-set" "6.2.0" "Stores the members of a range.",
        syntax: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
    },
    "zrank" {
        arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zrank,
        docs: "sorted-set" "2.0.0" "Returns the position of a member.", syntax: "key member [WITHSCORE]",
    },
    "zrem" {
        arity: -3, flags: write fast removes, keys: write(FIRST), run: sorted_sets::zrem,
        key_use: "RW delete",
        docs: "sorted-set" "1.2.0" "Removes members.", syntax: "key member [member ...]",
    },
    "zremrangebylex" {
        arity: 4, flags: write removes, keys: write(FIRST), run: sorted_set_ranges::zremrange,
        key_use: "RW delete",
        docs: "sorted-set" "2.8.9" "Removes the members in a lexicographical range.", syntax: "key min max",
    },
    "zremrangebyrank" {
        arity: 4, flags: write removes, keys: write(FIRST), run: sorted_set_ranges::zremrange,
        key_use: "RW delete",
        docs: "sorted-set" "2.0.0" "Removes the members between two positions.", syntax: "key start stop",
    },
    "zremrangebyscore" {
        arity: 4, flags: write removes, keys: write(FIRST), run: sorted_set_ranges::zremrange,
        key_use: "RW delete",
        docs: "sorted-set" "1.2.0" "Removes the members between two scores.", syntax: "key min max",
    },
    "zrevrange" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "1.2.0" "Returns the members between two positions, the last one first.",
        syntax: "key start stop [WITHSCORES]",
    },
    "zrevrangebylex" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "2.8.9" "Returns the members in a lexicographical range, in reverse order.",
        syntax: "key max min [LIMIT offset count]",
    },
    "zrevrangebyscore" {
        arity: -4, flags: readonly long_running, keys: read(FIRST), run: sorted_set_ranges::zrange,
        docs: "sorted-set" "2.2.0" "Returns the members between two scores, the highest one first.",
        syntax: "key max min [WITHSCORES] [LIMIT offset count]",
    },
    "zrevrank" {
        arity: -3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zrank,
        docs: "sorted-set" "2.0.0" "Returns the position of a member from the end.", syntax: "key member [WITHSCORE]",
    },
    "zscan" {
        arity: -3, flags: readonly long_running, keys: read(FIRST), run: hashes::scan_collection,
        tips: "nondeterministic",
        docs: "sorted-set" "2.8.0" "Iterates over the members.", syntax: "key cursor [MATCH pattern] [COUNT count]",
    },
    "zscore" {
        arity: 3, flags: readonly fast, keys: read(FIRST), run: sorted_sets::zscore,
        docs: "sorted-set" "1.2.0" "Returns the score of a member.", syntax: "key member",
    },
    "zunion" {
        arity: -3, flags: readonly long_running, keys: read(Numkeys(1)), run: sorted_sets::combine,
        docs: "sorted-set" "6.2.0" "Returns the members that any set has.",
        syntax: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>] [WITHSCORES]",
    },
    "zunionstore" {
        arity: -4, flags: write denyoom, keys: store(DestinationNumkeys), run: sorted_sets::combine,
        key_use: "OW update; RO access",
        docs: "sorted-set" "2.0.0" "Stores the members that any set has.",
        syntax: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX>]",
    },
    #[cfg(test)]
    "zzlater" {
        arity: -2, flags: write denyoom, keys: write(FIRST), since: FormatVersion(100), run: zzlater,
        docs: "string" "9.0.0" "Stands for a command of a later format.", syntax: "key",
    },
}
