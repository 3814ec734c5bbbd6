//! [`Disk`]: the simulated `disk` service of one node. A power cut loses the records that were not flushed.
//!
//! | request | reply |
//! |---|---|
//! | `append {record}` | none |
//! | `flush` | `flush_ok`, after 1 to 8 ms: the records that were appended before it are durable |
//! | `load` | `load_ok {records}`: all records, in order |
//! | `trim {keep}` | none: all records but the last `keep` are deleted, and no crash brings them back |

use kernel::Rng;
use serde_json::{Value, json};

use crate::{
    MILLISECOND_NS,
    message::{Message, code},
};

/// The name of the service. Each node has a disk of its own under this name.
pub const NAME: &str = "disk";

/// The append-only storage of one node. Flushed records survive crashes.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    records: Vec<Value>,
    /// The number of records that `trim` has deleted. All counts include them, so a record keeps its position.
    deleted: usize,
    /// The number of records that survive any crash.
    durable: usize,
}

/// What the disk does after a request.
#[derive(Clone, Debug)]
pub enum DiskReply {
    /// The request gets no reply.
    None,
    /// The disk replies immediately.
    Now(Message),
    /// A flush begins. When it ends, call [`Disk::finish_flush`] and deliver the reply, unless the node has crashed.
    Flush {
        /// The number of records that the flush makes durable.
        through: usize,
        /// The reply `flush_ok`.
        reply: Message,
    },
}

impl Disk {
    /// Draws how long a flush takes.
    pub fn flush_ns(rng: &mut Rng) -> u64 {
        rng.between(MILLISECOND_NS, 8 * MILLISECOND_NS)
    }

    /// Handles a request of the node.
    pub fn handle(&mut self, request: &Message) -> DiskReply {
        match (request.kind(), request.body.get("record")) {
            ("append", Some(record)) => {
                self.records.push(record.clone());
                DiskReply::None
            }
            ("append", None) => {
                DiskReply::Now(request.error(code::MALFORMED_REQUEST, "`append` needs a `record`"))
            }
            ("flush", _) => DiskReply::Flush {
                through: self.record_count(),
                reply: request.reply(json!({ "type": "flush_ok" })),
            },
            ("load", _) => {
                DiskReply::Now(request.reply(json!({ "type": "load_ok", "records": self.records })))
            }
            ("trim", _) => {
                let Some(keep) = records_to_keep(request) else {
                    let text = "`trim` needs a number of records to `keep`";
                    return DiskReply::Now(request.error(code::MALFORMED_REQUEST, text));
                };
                let count = self.records.len().saturating_sub(keep);
                self.records.drain(..count);
                self.deleted += count;

                // A deletion is durable immediately, even if the deleted records were never flushed.
                self.durable = self.durable.max(self.deleted);
                DiskReply::None
            }
            _ => {
                DiskReply::Now(request.error(
                    code::NOT_SUPPORTED,
                    "the disk takes `append`, `flush`, `load` and `trim`",
                ))
            }
        }
    }

    /// Makes the first `through` records durable.
    pub fn finish_flush(&mut self, through: usize) {
        assert!(through <= self.record_count(), "a crash cancels the flushes before it");
        self.durable = self.durable.max(through);
    }

    /// The number of records, including unflushed and deleted records.
    #[must_use]
    pub const fn record_count(&self) -> usize {
        self.deleted + self.records.len()
    }

    /// The number of records that the node has deleted.
    #[must_use]
    pub const fn deleted(&self) -> usize {
        self.deleted
    }

    /// True if a power cut could leave the disk empty, because the node has deleted all its durable records.
    #[must_use]
    pub const fn has_deleted_all(&self) -> bool {
        self.deleted() > 0 && self.deleted() + self.unflushed() == self.record_count()
    }

    /// The size of the remaining records, as JSON without spaces.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.records.iter().map(|record| record.to_string().len()).sum()
    }

    /// The number of records that a crash may lose.
    #[must_use]
    pub const fn unflushed(&self) -> usize {
        self.record_count() - self.durable
    }

    /// Simulates a power cut, which keeps only the first `kept` unflushed records.
    pub fn crash(&mut self, kept: usize) {
        self.records.truncate(self.durable - self.deleted + kept);
        self.durable = self.record_count();
    }
}

/// The field `keep`, if this is a well-formed `trim`.
#[must_use]
pub fn records_to_keep(request: &Message) -> Option<usize> {
    if request.kind() != "trim" {
        return None;
    }
    let keep = request.body["keep"].as_u64()?;
    Some(usize::try_from(keep).unwrap_or(usize::MAX))
}
