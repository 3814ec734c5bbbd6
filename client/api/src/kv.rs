//! Requests and responses of the key/value store.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{Integer, node::Consistency, scalar::present};

/// The longest key.
pub const KEY_BYTES_MAX: usize = 4096;
/// The longest value.
pub const VALUE_BYTES_MAX: usize = 1 << 20;
/// The longest time to live.
pub const LEASE_SECONDS_MAX: u64 = 9_000_000_000;
/// The maximum number of pairs on a page.
pub const PAGE_ITEMS_MAX: u64 = 1000;
/// The maximum number of changes on a page.
pub const CHANGES_MAX: u64 = 100;
/// The longest time that a request may wait, in seconds.
pub const WAIT_S_MAX: u64 = 300;
/// The highest revision that a client may pass. No store reaches it.
pub const REVISION_MAX: u64 = i64::MAX as u64;

requests! {
    /// The body of `POST /kv`.
    struct PutPair {
        #[schemars(length(min = 1, max = KEY_BYTES_MAX))]
        key: String,
        #[schemars(length(min = 0, max = VALUE_BYTES_MAX))]
        value?: String,
        /// The value in base64, if it is not valid UTF-8.
        value_base64?: String,
        /// The condition for the write: null if the key must not exist, a string with the expected value, or the
        /// expected revision of the last write.
        #[serde(default, deserialize_with = "present")]
        expect?: Option<Expected> | null,
        /// The pair is deleted after this time, unless it is written again.
        ttl_seconds?: Integer<1, LEASE_SECONDS_MAX> | null,
        /// Instead of `ttlSeconds`: keep the pair's current lease. The status is 409 if the pair does not exist.
        keep_lease?: bool | null,
    }

    /// The body of `DELETE /kv/{key}`.
    struct DeletePair {
        /// The condition for the write: null if the key must not exist, a string with the expected value, or the
        /// expected revision of the last write.
        #[serde(default, deserialize_with = "present")]
        expect?: Option<Expected> | null,
    }

    /// The query of `DELETE /kv`.
    struct PrefixQuery {
        /// The prefix of the keys; an empty one matches all.
        prefix: String,
    }

    /// The query of `GET /kv` and `/keys`.
    struct PairsQuery {
        /// The prefix of the keys.
        prefix?: String,
        /// The maximum number of pairs on a page. The default is 100.
        limit?: Integer<1, PAGE_ITEMS_MAX>,
        /// The page begins after this key.
        after?: String,
        /// The `after` key in base64, if it is not valid UTF-8.
        after_base64?: String,
        consistency?: Consistency,
    }

    /// The query of `GET /history`.
    struct HistoryQuery {
        /// The key.
        key?: String,
        /// The key in base64, if it is not valid UTF-8.
        key_base64?: String,
        /// The maximum number of changes on a page.
        limit?: Integer<0, CHANGES_MAX>,
        /// Only changes before this revision: the `before` of the previous page.
        before?: Integer<0, REVISION_MAX>,
    }

    /// The query of `GET /watch`.
    struct WatchQuery {
        /// Changes of this key.
        key?: String,
        /// Changes of keys with this prefix. Without `key` and `prefix`, changes of all keys.
        prefix?: String,
        /// Only changes after this revision. The default is the current one.
        after?: Integer<0, REVISION_MAX>,
        /// How many seconds to wait for a change.
        wait?: Integer<0, WAIT_S_MAX>,
    }

    /// The body of `POST /values`.
    struct PutValue {
        #[schemars(length(min = 0, max = VALUE_BYTES_MAX))]
        value?: String,
        /// The value in base64, if it is not valid UTF-8.
        value_base64?: String,
    }
}

components! {
    /// A key and its value.
    struct Pair {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        value: String,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
    }
}

responses! {
    /// The response to `GET /version`.
    struct Versions { etcdserver: String, etcdcluster: String }

    /// The response to `DELETE /kv/{key}`.
    struct DeletedPair {
        key: String,
        /// Whether the key existed.
        deleted: bool,
    }

    /// The response to `DELETE /kv`.
    struct DeletedPairs {
        prefix: String,
        /// How many pairs were deleted.
        deleted: u64,
    }

    /// The response to `GET /watch`.
    struct Events {
        /// The changes in order; empty if nothing changed before the timeout.
        events: Vec<WatchEvent>,
        /// The `after` for the next request.
        after: u64,
    }

    /// A change of a watched key.
    struct WatchEvent {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        /// The new value.
        value?: String,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
        #[schemars(extend("enum" = ["put", "delete"]))]
        r#type: String,
        /// The revision of the change.
        revision: u64,
    }

    /// The response to `GET /history`.
    struct KeyHistory {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        /// The changes, newest first. The first change holds the current value, unless the pair was deleted.
        changes: Vec<KeyChange>,
        /// The `before` for the next page; null on the last page.
        before: Option<u64>,
        /// Changes up to this revision may be missing, because they were compacted.
        compacted: Option<u64>,
    }

    /// A change in the history of a key.
    struct KeyChange {
        #[schemars(extend("enum" = ["put", "delete"]))]
        r#type: String,
        /// The revision of the change.
        revision: u64,
        /// The new value.
        value?: String,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
        /// How often the pair was written since it was created.
        version?: u64,
        /// The pair is deleted after this time, unless it is written again or its lease is kept alive.
        ttl_seconds?: u64,
    }

    /// The response to `GET /kv`.
    struct PairPage {
        items: Vec<PairItem>,
        /// The `after` for the next page; null on the last page.
        after: Option<String>,
        /// The `after` key in base64, if it is not valid UTF-8.
        after_base64?: String,
    }

    /// A pair in a list.
    struct PairItem {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        value: String,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
        /// How many times the key was written since it was created.
        version: u64,
        /// The length of the value.
        value_bytes: u64,
        /// The revision of the key's last write.
        revision: u64,
    }

    /// The response to `GET /keys`.
    struct KeyPage {
        items: Vec<KeyItem>,
        /// The `after` for the next page; null on the last page.
        after: Option<String>,
        /// The `after` key in base64, if it is not valid UTF-8.
        after_base64?: String,
    }

    /// A key in a list.
    struct KeyItem {
        key: String,
        /// The key in base64, if it is not valid UTF-8; `key` is then an approximation.
        key_base64?: String,
        /// How many times the key was written since it was created.
        version: u64,
        /// The length of the value.
        value_bytes: u64,
        /// The revision of the key's last write.
        revision: u64,
    }

    /// The key of an immutable value: its SHA-256.
    struct ValueKey {
        #[schemars(pattern("^[0-9a-f]{64}$"))]
        key: String,
    }

    /// The response to `GET /debug`.
    struct DebugState {
        node_id: String,
        #[schemars(extend("enum" = ["follower", "candidate", "leader"]))]
        state: String,
        term: u64,
        leader_id: Option<String>,
        log_length: u64,
        commit_index: u64,
        /// The first pairs in this node's tables.
        #[schemars(with = "BTreeMap<String, String>")]
        state_machine: Map<String, Value>,
    }
}

/// The condition of a compare-and-set on a pair that exists.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[schemars(inline, description = "")]
pub enum Expected {
    /// The pair's value must equal this string.
    Equal(String),
    /// The pair must be unchanged since a given revision.
    Unchanged {
        /// The revision of the key's last write.
        revision: u64,
    },
}
