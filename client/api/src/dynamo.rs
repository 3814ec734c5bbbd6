//! Requests and responses of the leaderless store.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::{Integer, scalar::DIGITS};

/// The highest N.
pub const REPLICAS_MAX: u64 = 7;
/// The maximum number of keys in a page.
pub const LIMIT_MAX: u64 = 10_000;
/// The maximum number of new nodes in a plan.
pub const PLANNED_NODES_MAX: u64 = 16;

requests! {
    /// The query of a request for a key.
    struct QuorumQuery {
        /// N, the number of nodes that store the key. The cluster sets it; another number is refused.
        n?: Integer<1, REPLICAS_MAX>,
        /// R, the number of nodes that must respond to a read. The default is a majority of N.
        r?: Integer<1, REPLICAS_MAX>,
        /// W, the number of nodes that must have a change on their disks. The default is a majority of N.
        w?: Integer<1, REPLICAS_MAX>,
        /// If true, only the key's N replicas count towards the quorum. Otherwise fallback nodes replace unresponsive
        /// replicas (a sloppy quorum).
        strict?: bool,
    }

    /// The body of `PUT /key/{key}`.
    struct RegisterChange {
        value?: String,
        /// The value in base64, if it is not valid UTF-8.
        value_base64?: String,
        /// The context of the last response for this key, which can also be sent in the X-Context header. The change
        /// replaces or removes what that response contained.
        context?: String | null,
    }

    /// The body of `POST /counter/{key}`.
    struct CounterChange {
        /// A whole number, which may be negative.
        #[schemars(with = "Value")]
        add: i64,
        /// The context of the last response for this key, which can also be sent in the X-Context header. The change
        /// replaces or removes what that response contained.
        context?: String | null,
    }

    /// The body of `POST /set/{key}`.
    struct SetChange {
        /// The elements to add. An addition wins over a concurrent removal.
        insert?: Vec<String>,
        remove?: Vec<String>,
        /// The context of the last response for this key, which can also be sent in the X-Context header. The change
        /// replaces or removes what that response contained.
        context?: String | null,
    }

    /// The body of `POST /map/{key}`.
    struct MapChange {
        /// The changes, by field and then by kind (register, counter, set or map). Each change has the same form as for
        /// a key of that kind, or is `{"delete": true}`.
        #[schemars(with = "BTreeMap<String, BTreeMap<String, Map<String, Value>>>")]
        fields: Map<String, Value>,
        /// The context of the last response for this key, which can also be sent in the X-Context header. The change
        /// replaces or removes what that response contained.
        context?: String | null,
    }

    /// The body of a deletion.
    struct Deletion {
        /// The context of the last response for this key, which can also be sent in the X-Context header. The change
        /// replaces or removes what that response contained.
        context?: String | null,
    }

    /// The query of `GET /keys`.
    struct ListingQuery {
        /// The prefix of the keys to list. The default is all keys.
        prefix?: String,
        /// The cursor of the last page. Any node accepts it.
        cursor?: String,
        /// The maximum number of keys in the page. The default is 1000.
        limit?: Integer<1, LIMIT_MAX>,
        /// If true, each key comes with its value.
        values?: bool,
        /// R, the number of replicas of each key that must respond. The default is a majority of N.
        #[schemars(range(min = 1, max = REPLICAS_MAX))]
        r?: u8,
    }

    /// The query of `GET /ring`.
    struct RingQuery {
        /// Also return the partition of this key.
        key?: String,
        /// The kind of the key.
        #[schemars(extend("enum" = ["register", "counter", "set", "map"]))]
        kind?: String,
        /// Also return what would move if this many nodes joined. Nothing is changed.
        add?: Integer<0, PLANNED_NODES_MAX>,
        /// Also say what would move if the member with this name or id left. It may be repeated.
        remove?: String,
    }

    /// The body of `POST /members`.
    struct JoiningMember {
        /// A human-readable name.
        name: String,
        /// Address for other nodes, host:port.
        peer_address: String,
        /// Address for clients, host:port.
        client_address: String,
        /// The id in the node's data folder.
        id?: crate::node::MemberId,
        /// Name or id of a member that has failed permanently. The new node takes its place.
        replacing?: String | null,
    }

    /// The query of `DELETE /members/{member}`.
    struct LeaveQuery {
        /// If true, the node has failed permanently. Data that only this node stored is lost.
        lost?: bool,
    }

    /// The body of `PUT /bucket/{bucket}`.
    struct BucketChange {
        /// If true, concurrent writes of the same key leave only the last one. Otherwise all of them remain as
        /// siblings. The bucket is all keys that begin with its name and a slash.
        last_write_wins: bool,
    }
}

components! {
    /// A value of any kind, with the fields that a read of that kind has.
    struct Content {
        /// The text of a register, or the sum of a counter.
        value?: Value,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
        siblings?: Vec<Sibling>,
        elements?: Vec<String>,
        fields?: BTreeMap<String, FieldValues>,
    }

    /// The values of a map's field, by their kinds.
    struct FieldValues { register?: Content, counter?: Content, set?: Content, map?: Content }
}

responses! {
    /// A register.
    struct RegisterReply {
        key: String,
        /// The value, if there is only one.
        #[schemars(with = "String")]
        value?: Value,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
        /// All values, if concurrent changes have left several. A write with the context replaces them.
        siblings?: Vec<Sibling>,
        /// The causal context, which records what the client has seen. Send it with the next change of this key. A user
        /// who may not read the key gets neither a context nor a value.
        context: Option<String>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<RespondingNode>,
    }

    /// One of several concurrent values.
    struct Sibling {
        value: String,
        /// The value in base64, if it is not valid UTF-8; `value` is then an approximation.
        value_base64?: String,
    }

    /// A node that took part in a request.
    struct RespondingNode {
        name: String,
        /// False if the node is a fallback node for an unresponsive replica.
        replica: bool,
        /// How long ago its version was changed, in milliseconds. Null if it had none.
        version_age_ms: Option<u64>,
    }

    /// A counter.
    struct CounterReply {
        key: String,
        /// A whole number.
        value?: Value,
        /// The causal context, which records what the client has seen. Send it with the next change of this key. A user
        /// who may not read the key gets neither a context nor a value.
        context: Option<String>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<RespondingNode>,
    }

    /// A set.
    struct SetReply {
        key: String,
        elements?: Vec<String>,
        /// The causal context, which records what the client has seen. Send it with the next change of this key. A user
        /// who may not read the key gets neither a context nor a value.
        context: Option<String>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<RespondingNode>,
    }

    /// A map.
    struct MapReply {
        key: String,
        /// The values, by field and then by kind. Each value has the same form as for a key of that kind.
        fields?: BTreeMap<String, FieldValues>,
        /// The causal context, which records what the client has seen. Send it with the next change of this key. A user
        /// who may not read the key gets neither a context nor a value.
        context: Option<String>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<RespondingNode>,
    }

    /// The response to a deletion.
    struct DeletionReply {
        key: String,
        /// False if a concurrent write that the client has not seen survived the deletion.
        deleted: bool,
        /// The causal context, which records what the client has seen. Send it with the next change of this key. A user
        /// who may not read the key gets neither a context nor a value.
        context: Option<String>,
        /// The nodes that took part, in the order in which they responded.
        nodes: Vec<RespondingNode>,
    }

    /// The response to `GET /keys`.
    struct Listing {
        /// In the order of the ring. Each has `key` and `kind`, and with `values` the fields of its value as in a read.
        keys: Vec<ListingItem>,
        /// Where the next page begins. Only null means that the listing is complete: a page may be short or empty.
        cursor: Option<String>,
    }

    /// A key in a listing.
    struct ListingItem {
        key: String,
        kind: String,
        #[serde(flatten)]
        content: Content,
    }

    /// The response to `GET /status`.
    struct StoreStatus {
        /// The process that responds.
        node: crate::node::Process,
        system: String,
        /// Id of the cluster.
        cluster: String,
        /// Only a replica serves clients.
        #[schemars(extend("enum" = ["replica", "starting", "removed", "old-copy"]))]
        role: String,
        /// The latest format that it `reads`, and the one that it `writes`.
        format: crate::node::Formats,
        /// N: how many nodes store each key.
        replicas: u64,
        /// Reads and changes in progress that this node coordinates.
        operations: u64,
        /// Partitions whose data this node holds for an unreachable replica (hinted handoff).
        kept_partitions: u64,
        members: Vec<RingMember>,
        bootstrap?: crate::node::Bootstrap,
        /// The node's disk, clock and certificate.
        machine: crate::node::Machine,
    }

    /// A member as a node sees it.
    struct RingMember {
        #[schemars(pattern(DIGITS))]
        id: String,
        name: String,
        client_address: String,
        #[schemars(extend("enum" = ["member", "leaving", "removed"]))]
        part: String,
        /// True if this node suspects that the member has failed.
        suspected: bool,
        /// `direct`: it responds. `incoming`: its messages arrive, but it does not respond. `relayed`: only other nodes
        /// pass on its heartbeats. `silent`: there is no sign of life.
        contact: String,
        /// True if it was started from an old copy of its data folder.
        old_copy: bool,
        /// A copy of its data folder with a lower checkpoint is old.
        checkpoint: u64,
        /// The connection over which this node sends to the member.
        #[schemars(extend("enum" = ["connected", "connecting", "down", "refused"]))]
        link?: String,
        /// Why one of the two nodes refuses the other's connections.
        refusal?: String,
        /// Milliseconds since the last message from the member.
        silent_ms?: u64,
    }

    /// The response to `GET /ring`.
    struct RingState {
        /// N: how many nodes store each key.
        replicas: u64,
        members: Vec<RingMember>,
        /// For each partition the nodes that store it, as positions in `members`.
        partitions: Vec<Vec<usize>>,
        /// Members that have not yet received the latest change of the ring.
        waits_for: Vec<String>,
        /// The buckets in which the last write wins.
        last_write_wins: Vec<String>,
        /// How far the keys have moved, while nodes join, leave or are replaced.
        movement?: RingMovement,
        /// What would move after `add` and `remove`. For new nodes it is an estimate, because their ids are random.
        plan?: RingPlan,
        /// The partition of the key.
        partition?: u64,
    }

    /// A change of the ring that is in progress.
    struct RingMovement {
        /// How many partitions get other replicas.
        moving: u64,
        /// How many new replicas these partitions get in all.
        new_replicas: u64,
        /// For each partition the nodes that store it afterwards. The new nodes of a plan follow the members.
        partitions: Vec<Vec<usize>>,
        /// The nodes that will store something.
        joining: Vec<String>,
        /// The nodes that will store nothing.
        leaving: Vec<String>,
        /// How many partition copies the new replicas have received.
        copied: u64,
        /// How many partition copies the new replicas need before they serve reads.
        needed: u64,
    }

    /// What moves if one ring replaces another.
    struct RingPlan {
        /// How many partitions get other replicas.
        moving: u64,
        /// How many new replicas these partitions get in all.
        new_replicas: u64,
        /// For each partition the nodes that store it afterwards. The new nodes of a plan follow the members.
        partitions: Vec<Vec<usize>>,
    }

    /// The response to `GET /hashes`.
    struct PartitionHashes {
        /// One for each partition, null if it is empty. Replicas with equal hashes have the same data.
        hashes: Vec<Option<String>>,
    }

    /// The response to `GET /members`.
    struct StoreMembers {
        system: String,
        /// Id of the cluster.
        cluster: String,
        members: Vec<StoreMember>,
        bootstrap?: crate::node::Bootstrap,
    }

    /// A member and its addresses.
    struct StoreMember {
        #[schemars(pattern(DIGITS))]
        id: String,
        name: String,
        #[schemars(extend("enum" = ["member", "leaving", "removed"]))]
        part: String,
        peer_address: String,
        client_address: String,
    }

    /// The response to `PUT /bucket/{bucket}`.
    struct Bucket {
        bucket: String,
        /// If true, concurrent writes of the same key leave only the last one. Otherwise all of them remain as
        /// siblings. The bucket is all keys that begin with its name and a slash.
        last_write_wins: bool,
    }
}
