//! A leaderless key/value store, modelled on Dynamo (DeCandia and others, SOSP 2007). Both sides of a network partition
//! accept changes, and no accepted change is lost, because replicas merge their objects.
//!
//! ```text
//!   ring.rs              which nodes store a key: consistent hashing, preference lists        §4.2, §4.3
//!   layout.rs            the steps by which the ring changes while clients keep working
//!   placement.rs         which nodes make a quorum, also while keys move                      §4.5
//!   version_vector.rs    which updates a version includes, so that concurrent ones are seen   §4.4
//!   value/               registers with siblings, counters, sets and maps, all of them CRDTs
//!   node/coordinate.rs   N, R and W: a request ends when enough nodes have taken part         §4.5
//!   node/hand_off.rs     others stand in for a node that is down, and return what it missed   §4.6
//!   node/anti_entropy.rs replicas compare Merkle trees                                        §4.7
//!   node/purge.rs        tombstones are removed when no node needs them
//!   prune.rs             so are the parts of a version vector that no node needs
//!   node/transfer.rs     an object that has grown by merging is sent in parts
//!   node/members.rs      members and their heartbeats spread by gossip                        §4.8
//!   node/links.rs        pings show which members a node reaches itself, and how fast
//!   node/checkpoint.rs   a node that was started from an old copy of its disk stays out
//!   node/cluster.rs      nodes join, leave and are replaced                                   §4.8, §4.9
//!   node/listing.rs      keys are listed by prefix, in pages that scan.rs reads
//!   backup.rs            a backup has each object once; a restored node takes its share
//!   state_machine.rs     the tables of one node
//! ```
//! What the store guarantees:
//!
//! 1. A change that W nodes have acknowledged is on their disks. It is lost only if all of these disks are lost.
//! 2. Replicas that can reach each other become equal.
//! 3. A change replaces only what its client has seen. Concurrent changes are joined, or kept as siblings.
//! 4. A deleted value does not return. The object remains as a tombstone until no member has another version of it,
//!    however long one is away. A node that was removed, or started from an old copy of its disk, can bring nothing
//!    back.
//! 5. If R + W > N and only replicas took part (a strict quorum), a read returns each change that was acknowledged
//!    before it began. That also holds while nodes join, leave and are replaced.
//! 6. The last write wins only in buckets that ask for it, and the writes that are discarded there are counted. A
//!    bucket is all keys with the same name before the first slash.
//! 7. Once the nodes have noticed a fault, a request succeeds if its node reaches enough nodes with room on their
//!    disks. A sloppy read waits for a replica, and a removal without a context first reads a quorum.
//!
//! These guarantees depend on three conditions. A removed node must have stopped: if it is only cut off, it continues
//! to accept changes, which are lost, and may return old values. A node must not return with an empty disk under its
//! old id. And no message may arrive more than 30 seconds after it was sent.
#![no_std]

extern crate alloc;

mod admin;
pub mod backup;
mod cluster_state;
mod command;
mod context;
mod key;
mod layout;
mod message;
pub mod node;
mod notes;
mod object;
mod placement;
mod prune;
mod query;
mod request;
mod ring;
mod scan;
mod state_machine;
mod store;
mod value;
mod version_vector;

pub use admin::AdminRequest;
pub use cluster_state::{BucketRow, ClusterState, MemberRow, MemberState};
pub use command::Command;
pub use context::Context;
pub use key::{Key, Leaf, Partition};
pub use layout::{Layout, Stage};
pub use message::{Health, Heartbeat, Message, OperationId, Part, Progress};
pub use node::{Boot, Contact, Dynamo, MemberStatus, Movement, RepairCounts, Status};
pub use notes::Notes;
pub use object::{OBJECT_BYTES_MAX, OVERGROWN_BYTES, Object};
pub use prune::REMNANTS_MAX;
pub use query::{Query, QueryResult, TOMBSTONES_COUNTED_MAX};
pub use request::{Participant, Quorum, Request, Response};
pub use ring::{Move, Ring, walk_ring};
pub use scan::{Cursor, Page, Scan};
pub use state_machine::DynamoMachine;
pub use value::{Change, ChangeError, Field, Kind, Rules, Value};
pub use version_vector::{Actor, Dot, RowNumber, VersionVector};
