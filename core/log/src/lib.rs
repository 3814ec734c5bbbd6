//! The write-ahead log without I/O: format, recovery, compaction.
//!
//! ```text
//!   records ─▶ Log::append ─▶ one batch ─▶ write, flush ─▶ Log::finish_append
//!   files ─▶ Recovery::feed ─▶ finish ─▶ Recovered { the log, the replica's state, how far to trust it }
//!
//!   segment   header | batch | batch | ... | zeros | seal       a file of fixed size, zeros at first
//!   batch     head | records                                    made durable by one flush
//!   sector    504 bytes of payload | checksum                   written by the disk as a whole or not at all
//! ```
//! There is one log for each disk. Batches are numbered without gaps and chained by a hash through all segments. Each
//! segment, and each incarnation of the replica, starts with a batch that repeats the state of the log. So old segments
//! can simply be removed once the durable tables contain their entries. Entries are deleted by a record; written data
//! is never overwritten.
//!
//! # The end of the log after a crash
//!
//! Recovery must tell two cases apart. A **torn** batch was being written when the power failed. It was never
//! acknowledged, and must be deleted so that the replica can start. A **damaged** batch was acknowledged, but cannot be
//! read. To delete it would break a promise, and if it contained a vote, the replica could vote twice. In both cases a
//! checksum does not match, and guessing is always wrong for one of them: either acknowledged data is deleted, or a
//! power cut of all nodes leaves a majority that may not vote.
//!
//! Two properties make the cases distinguishable:
//! 1. Files contain durable zeros before they are written, and no position is written twice with different data. A disk
//!    writes each sector as a whole or not at all (the NVMe standard requires that for a logical block). So on a
//!    healthy disk, each sector of an unflushed batch is either **new** or **zero**, in whatever order they were
//!    written. The checksum of a sector also covers its segment, batch and position, so recovery knows *for each
//!    sector* whether it is new, zero or garbage.
//! 2. One batch is in flight at a time. Batch `n + 1` is written only once `n` is durable, and says so (`durable
//!    upto`). So an intact later head, the seal of a segment and the header of the next one prove that all earlier
//!    batches were durable. The seal is written only once the first batch of the next segment is durable, and proves
//!    that too.
//!
//! This is the rule for the first batch that is not intact:
//!
//! | sectors                                    | meaning                      | result |
//! |--------------------------------------------|------------------------------|--------|
//! | any, but something later proves it durable | damaged                      | [`RecoveryError::Damaged`], proven |
//! | only new and zero sectors                  | torn                         | deleted: [`LogIntegrity::Torn`] |
//! | garbage, but the first sector is new       | uncertain, with known bounds | [`LogIntegrity::Uncertain`] |
//! | garbage in the first sector, or in the     | uncertain, without bounds    | [`RecoveryError::Damaged`], |
//! | first batch of a segment                   |                              | not proven |
//!
//! **A power cut of all nodes** leaves only torn batches on healthy disks, whichever sectors were written. All replicas
//! start, and all may vote. Only a faulty disk garbles sectors. No entry is lost, and a majority can vote, as long as
//! fewer than half of the replicas have such a disk. If more have, a majority may really have lost acknowledged
//! entries, and only a person can decide to continue.
//!
//! **An uncertain replica may acknowledge entries, but not vote.** It may have acknowledged entries that it no longer
//! has. With its vote, a candidate without those entries could win. Its acknowledgements are safe only if its term and
//! vote are correct. Suppose that it has forgotten a vote in term 5. It could then acknowledge an entry of the leader
//! of term 4, which the leader of term 5, elected with that vote, does not have. Each leader would have a quorum, and
//! the protocol could not notice it. So the head of each batch, which fits into one sector, contains the term, the vote
//! and the last entry *after* the batch. If the head is intact, term and vote are known, and so is the last entry that
//! the replica can ever have acknowledged. (The commit index of the head is ignored, because the lost batch may have
//! replaced the entries that the log has now.) Once the log is at least as up-to-date as that entry, in the same order
//! in which votes are decided (§5.4.1), a leader that was elected without this vote has sent every committed entry that
//! was lost. The replica may then vote again.
//!
//! The uncertainty is part of the state at the start of each incarnation, so that a second restart does not forget it.
//! The lost batch may be the one that started the latest incarnation. The next start therefore skips an incarnation
//! number, so that responses to one incarnation are never mistaken for responses to another. The new start batch is
//! written to a new segment, and the damaged batch stays until the new batch is durable, so that recovery finds the
//! damage again after a crash in between. The first batch of a segment cannot be kept that way, and it may be the only
//! record of an earlier uncertainty. If it is garbled, it is treated as if its head were lost. Without a head, the
//! uncertainty is unbounded. The replica must then rejoin as if it had lost its disk: with a new disk id, as a learner
//! that catches up and is promoted.
//!
//! **Limits of the rule.** If a disk reports a flush as done and then loses the last batch to zeros, that looks like a
//! torn batch. No log can detect that without other replicas. A *failed* flush is another case: the system may then
//! return unwritten bytes from its cache as if they were on the disk. The replica stops at once, and recovery writes
//! the last batch again, from what it has read, before the replica sends anything.
#![no_std]

extern crate alloc;

mod append;
mod batch;
mod batch_index;
mod disk;
mod error;
mod initial_state;
mod limits;
mod locate;
mod recovery;
mod replay;
mod resume;
mod scan;
mod sector;
mod segment;

pub use append::{Log, NeedsSegment, record_bytes};
pub use disk::{DiskOperation, SegmentNumber};
pub use error::{Damage, LogIntegrity, RecoveryError};
pub use initial_state::InitialState;
pub use limits::Limits;
pub use locate::{Fetch, Located, ReadRange, Unreadable};
pub use recovery::{Recovered, Recovery, Salvage};
pub use segment::Identity;
