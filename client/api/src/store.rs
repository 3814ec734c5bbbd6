//! Requests and responses of the Redis-compatible store.

use crate::{Integer, RawJson, scalar::DIGITS};

/// The number of databases.
pub const DATABASES: u64 = 16;
/// The longest time to live, in seconds: about a hundred years.
pub const SECONDS_MAX: u64 = 3_200_000_000;
/// The highest position in a list that JSON numbers hold exactly.
pub const POSITION_MAX: u64 = (1 << 53) - 1;
/// The maximum number of keys or items on a page.
pub const PAGE_MAX: u64 = 1000;

requests! {
    /// The query of `GET /key/{key}`.
    struct GetQuery {
        /// The consistency of the read. `session` includes everything that the client has seen, according to its X-Seen
        /// header.
        #[schemars(pattern("^(strong|session|bounded=[0-9]+m?s|eventual|read_your_writes|linearizable|stale)$"))]
        consistency?: String,
        /// If false, a node that is not the leader responds with 503 and the leader's address.
        forward?: bool,
    }

    /// The query of `PUT /key/{key}`.
    struct PutQuery {
        /// When the key expires.
        ttl_seconds?: Integer<1, SECONDS_MAX>,
        /// Write only if the key is absent, or if its X-Revision still equals this value.
        #[schemars(pattern("^(absent|[0-9]{1,20})$"))]
        expect?: String,
        /// When the response is sent: after the write is on a majority of disks, which is the default, or on all. With
        /// `leader` it is sent at once, and the write may be lost.
        #[schemars(extend("enum" = ["majority", "all", "leader"]))]
        ack?: String,
        /// If false, a node that is not the leader responds with 503 and the leader's address.
        forward?: bool,
    }

    /// The query of `DELETE /key/{key}`.
    struct DeleteQuery {
        /// Write only if the key is absent, or if its X-Revision still equals this value.
        #[schemars(pattern("^(absent|[0-9]{1,20})$"))]
        expect?: String,
        /// When the response is sent: after the write is on a majority of disks, which is the default, or on all. With
        /// `leader` it is sent at once, and the write may be lost.
        #[schemars(extend("enum" = ["majority", "all", "leader"]))]
        ack?: String,
        /// If false, a node that is not the leader responds with 503 and the leader's address.
        forward?: bool,
    }

    /// The query of `GET /keys`.
    struct NamesQuery {
        /// Only keys that match this glob pattern, such as user:*
        pattern?: String,
        /// The consistency of the read. `session` includes everything that the client has seen, according to its X-Seen
        /// header.
        #[schemars(pattern("^(strong|session|bounded=[0-9]+m?s|eventual|read_your_writes|linearizable|stale)$"))]
        consistency?: String,
        /// If false, a node that is not the leader responds with 503 and the leader's address.
        forward?: bool,
    }

    /// The query of `GET /entries`.
    struct EntriesQuery {
        /// Only keys that match this glob pattern.
        pattern?: String,
        /// Only keys with values of this type.
        #[schemars(extend("enum" = ["string", "list", "hash", "set", "zset", "stream"]))]
        r#type?: String,
        /// The database, as for SELECT; 0 by default.
        database?: Integer<0, { DATABASES - 1 }>,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        /// The `after` of the previous page.
        #[schemars(pattern(DIGITS))]
        after?: String,
        /// The consistency of the read. `session` includes everything that the client has seen, according to its X-Seen
        /// header.
        #[schemars(pattern("^(strong|session|bounded=[0-9]+m?s|eventual|read_your_writes|linearizable|stale)$"))]
        consistency?: String,
    }

    /// The query of `GET /entry`.
    struct EntryQuery {
        key?: String,
        /// The key in base64, if it is not valid UTF-8.
        key_base64?: String,
        /// The database, as for SELECT; 0 by default.
        database?: Integer<0, { DATABASES - 1 }>,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_MAX>,
        /// The `after` of the previous part.
        #[schemars(pattern("^[0-9]{1,20}(-[0-9]{1,20})?$"))]
        after?: String,
        /// The consistency of the read. `session` includes everything that the client has seen, according to its X-Seen
        /// header.
        #[schemars(pattern("^(strong|session|bounded=[0-9]+m?s|eventual|read_your_writes|linearizable|stale)$"))]
        consistency?: String,
    }

    /// The query of a change of an entry.
    struct ChangeQuery {
        key?: String,
        /// The key in base64, if it is not valid UTF-8.
        key_base64?: String,
        /// The database, as for SELECT; 0 by default.
        database?: Integer<0, { DATABASES - 1 }>,
        /// Write only if the key is absent, or if its X-Revision still equals this value.
        #[schemars(pattern("^(absent|[0-9]{1,20})$"))]
        expect?: String,
    }

    /// The body of `PUT /entry`.
    struct WriteItem {
        #[schemars(extend("enum" = ["string", "list", "hash", "set", "zset", "stream"]))]
        r#type: String,
        /// The string, item or member. The key keeps its time to live.
        value: String,
        /// The field of a hash or of a stream's entry.
        field?: String,
        /// The score in a sorted set.
        score?: String,
        /// The position in a list, from 0. A write without it appends.
        position?: Integer<0, POSITION_MAX>,
    }

    /// The body of `DELETE /entry`.
    struct RemoveItem {
        #[schemars(extend("enum" = ["list", "hash", "set", "zset", "stream"]))]
        r#type?: String,
        /// The member of a set or a sorted set.
        value?: String,
        /// The field of a hash.
        field?: String,
        /// The id of a stream's entry.
        id?: String,
        /// The position in a list, from 0. A write without it appends.
        position?: Integer<0, POSITION_MAX>,
    }

    /// The body of `POST /entry/expire`.
    struct Expiry {
        /// Null if the key should not expire.
        ttl_seconds: Option<Integer<1, SECONDS_MAX>>,
    }
}

responses! {
    /// The response to `GET /key/{key}`.
    struct StoredValue {
        key: String,
        value: RawJson,
        /// The role of the node that responded, if the request sets a consistency or the default is not strong.
        node_role?: String,
        /// The consistency of the read.
        consistency?: String,
    }

    /// The response to `PUT /key/{key}`.
    struct Written { success: bool, key: String, value: RawJson }

    /// The response to `DELETE /key/{key}`.
    struct Removed { success: bool, key: String }

    /// The response to a write whose outcome is not awaited.
    struct Accepted {
        success: bool,
        key: String,
        value?: RawJson,
        /// The write was sent to the leader, and may still be lost.
        accepted: bool,
    }

    /// The response to `GET /keys`.
    struct KeyNames { total_keys: u64, keys: Vec<String> }

    /// The response to `GET /entries`.
    struct Entries {
        /// The keys that you may read. A page may be shorter than the limit, or empty.
        keys: Vec<Entry>,
        /// The cursor for the next page; null on the last page.
        after: Option<String>,
        /// The total number of keys if you may read all keys; otherwise the number of keys on this page.
        total: u64,
        /// True if `total` is the number of all keys.
        counts_all: bool,
        /// Keys in each database, if you may read all keys.
        databases?: Vec<u64>,
    }

    /// A key in a list.
    struct Entry {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        #[schemars(extend("enum" = ["string", "list", "hash", "set", "zset", "stream"]))]
        r#type: String,
        /// The length of a string in bytes, or the number of items.
        length: u64,
        /// The time until the key expires, in milliseconds; null if it never expires.
        expires_in_ms: Option<u64>,
    }

    /// The response to `GET /entry`.
    struct ValuePart {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        #[schemars(extend("enum" = ["string", "list", "hash", "set", "zset", "stream"]))]
        r#type: String,
        /// The length of a string in bytes, or the number of items.
        length: u64,
        /// The time until the key expires, in milliseconds; null if it never expires.
        expires_in_ms: Option<u64>,
        /// The log entry that wrote the key last, for `expect`.
        revision: u64,
        /// A string is one item.
        items: Vec<Item>,
        /// The cursor for the next page; null on the last page.
        after: Option<String>,
    }

    /// An item of a value of any type.
    struct Item {
        field_bytes?: u64,
        /// The field of a hash or of a stream's entry.
        field?: String,
        field_base64?: String,
        /// The whole length, if only the beginning is returned.
        value_bytes?: u64,
        /// The value, item or member.
        value?: String,
        /// The value in base64, if it is not valid UTF-8.
        value_base64?: String,
        /// The score in a sorted set.
        score?: String,
        /// The id of a stream's entry.
        id?: String,
        /// The fields of a stream's entry.
        fields?: Vec<StreamField>,
    }

    /// A field of a stream's entry.
    struct StreamField {
        field_bytes?: u64,
        /// The field of a hash or of a stream's entry.
        field?: String,
        field_base64?: String,
        /// The whole length, if only the beginning is returned.
        value_bytes?: u64,
        /// The value, item or member.
        value?: String,
        /// The value in base64, if it is not valid UTF-8.
        value_base64?: String,
    }

    /// The response to a change of an entry.
    struct Changed {
        /// The log entry of the change.
        #[schemars(with = "u64")]
        revision: i64,
    }
}
