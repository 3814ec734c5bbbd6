//! Raft: consensus on a replicated log, as a [`Node`](kernel::Node).
//!
//! Follows Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (the paper, §) and Ongaro's
//! dissertation (the thesis). It has pre-vote, check-quorum, leadership transfer, learners, joint consensus, batched
//! reads by read index, and pipelined replication.
//!
//! Several replicas must apply the same commands in the same order, although messages get lost and machines crash. Raft
//! elects one replica as the *leader*. The leader puts each command into its log, and copies the log to the others, its
//! *followers*. An entry is *committed* once it can no longer be lost, and only then is it applied.
//!
//! The examples below have three replicas, A, B and C, unless they say otherwise. `3@2` is the entry at index 3 that
//! the leader of term 2 has created. Each section ends with golden scripts in `tests/scripts/`, which show such a
//! situation with the real output of this crate.
//!
//! # Terms
//!
//! Time is divided into numbered *terms*. A term begins with an election and has at most one leader. Every message
//! carries its sender's term. A replica that sees a later term adopts that term and becomes a follower, and a message
//! of an earlier term is rejected. So a leader that was cut off steps down as soon as anybody answers it.
//!
//! ```text
//!                 timeout                  a majority would vote              a majority has voted
//!   Follower ──────────────▶ PreCandidate ───────────────────────▶ Candidate ──────────────────────▶ Leader
//!      ▲                          │                                    │                               │
//!      └──────────────────────────┴────────────────────────────────────┴───────────────────────────────┘
//!               a later term, another leader, a lost election, or a leader without contact to a majority
//! ```
//!
//! # Electing a leader
//!
//! A leader sends a heartbeat every 50 ms by default. A follower that hears nothing for its election timeout, which it
//! draws anew each time between 150 and 300 ms, tries to become the leader. Suppose that A has led term 1 and crashes:
//!
//! ```text
//!   B   1@1 2@1 3@1
//!   C   1@1 2@1
//!
//!   C times out    C → B   PreVote, last entry 2@1     B refuses: its own log is longer
//!   B times out    B → C   PreVote, last entry 3@1     C would vote for B
//!                  B enters term 2, votes for itself, and writes both to its disk
//!                  B → C   Vote, last entry 3@1        C enters term 2, writes its vote to its disk, and answers
//!                  B has two of three votes, and leads term 2
//! ```
//!
//! Two rules make this safe:
//!
//! - **A replica votes once in a term**, and the vote is on its disk before the answer leaves. Two majorities share a
//!   replica, so two candidates cannot both win, even if that replica restarts between their requests.
//! - **A replica votes only for a log that is at least as up to date as its own.** The term of the last entry decides,
//!   and the length only breaks a tie. A committed entry is on a majority, and every winner needs a vote from that
//!   majority, so the winner has the entry. Above, A may have committed `3@1` with B's help, and C must not erase it.
//!
//! The *pre-vote* is not needed for safety. Without it, a replica that is cut off would raise its term at each timeout,
//! and depose a healthy leader when it returns. For the same reason, a replica that hears from a leader takes part in
//! no election. In exchange, a leader that hears from no majority steps down by itself (*check-quorum*).
//!
//! Scripts: `election/log_up_to_date`, `election/vote_waits_for_the_disk`, `election/pre_vote_prevents_disruption`.
//!
//! # Replicating the log
//!
//! An `Append` carries entries, and the index and term of the entry before them. A follower accepts the entries only if
//! its log contains that previous entry. By induction, two logs that agree on one entry agree on all earlier ones.
//!
//! A new leader does not know how much of its log a follower has, so it *probes* backwards from its end. Here C led
//! term 2 and wrote two entries that reached nobody. B now leads term 4, and has just appended `5@4`:
//!
//! ```text
//!   B   1@1 2@1 3@3 4@3 5@4
//!   C   1@1 2@1 3@2 4@2
//!
//!   B → C   Append after 4@3: 5@4            C has no 4@3. It rejects, and hints at its entry 4@2.
//!           B has no entry of term 2, so it skips back to its last entry of an earlier term, 2@1.
//!   B → C   Append after 2@1: 3@3 4@3 5@4    C has 2@1. It deletes 3@2 and 4@2, and appends.
//!   C → B   accepted up to 5                 This is sent once the entries are on C's disk.
//! ```
//!
//! A follower deletes only entries that conflict with the leader's. An `Append` may be an old one that was delayed, so
//! the follower keeps any entries after those in the message. Once a probe has succeeded, the leader sends further
//! entries without waiting for answers, up to a window of bytes. `progress.rs` has these states.
//!
//! Scripts: `replication/conflicting_terms_are_skipped`, `replication/delayed_append_truncates_nothing`.
//!
//! # Committing
//!
//! The leader commits an entry when a majority has it on disk **and the entry is of the leader's own term**. All
//! earlier entries are committed with it. The second condition is the one that people forget. With five replicas:
//!
//! ```text
//!        1. A leads term 2    2. E leads term 3    3. A leads term 4    4. E leads term 5
//!   A    1@1 2@2              crashed              1@1 2@2              crashed
//!   B    1@1 2@2              1@1 2@2              1@1 2@2              1@1 2@3
//!   C    1@1                  1@1                  1@1 2@2              1@1 2@3
//!   D    1@1                  1@1                  1@1                  1@1 2@3
//!   E    1@1                  1@1 2@3              crashed              1@1 2@3
//! ```
//!
//! In step 3, `2@2` is on a majority. Yet E can still win in step 4, because its last entry has the later term, and
//! then it overwrites `2@2`. Had A first stored an entry of term 4 on a majority, that majority would refuse E its
//! vote. So a new leader appends an empty entry at once (left out above), and commits its predecessors' entries with
//! that one.
//!
//! Followers learn the commit index from the leader. A follower never advances its own beyond the entries that it has
//! seen to match the leader's log, because its later entries may still be those of an earlier leader.
//!
//! Scripts: `commit/one_write`, `commit/figure_8`, `commit/only_matching_entries`.
//!
//! # Requests and their outcomes
//!
//! A client may send a command to any replica, and a follower forwards the command to the leader. The replica that
//! received the command responds when it applies the entry itself. If the leader fails before that, the entry may have
//! reached the next leader or not:
//!
//! | what the replica observes | outcome |
//! |---|---|
//! | it applies the entry | the response of the state machine |
//! | it applies an entry of a later term first | refused: the command can never be committed, and may be sent again |
//! | neither, until the request's deadline | unknown: the command may still take effect |
//!
//! Scripts: `requests/committed_after_the_leader_failed`, `requests/lost_with_its_leader`,
//! `requests/unknown_at_the_deadline`.
//!
//! # Reads
//!
//! A leader cannot simply answer a read from its own state. If A is cut off, B may already lead a later term and have
//! committed a write, while A has not noticed anything yet. So A records its commit index, sends a heartbeat, and waits
//! for a majority to answer. Those answers prove that no later leader existed when the read arrived. A serves the read
//! once it has applied the recorded index. All waiting reads share one heartbeat, and nothing is written to a disk.
//!
//! A new leader's commit index may be behind, so its reads also wait until its first entry is committed. A follower
//! asks the leader for the index, and then serves the read itself. None of this depends on a clock.
//!
//! Scripts: `reads/read_index`, `reads/isolated_leader`, `reads/before_the_first_commit`.
//!
//! # Changing the members
//!
//! The set of voters is an entry in the log, and each replica uses the latest such entry that it has, committed or not.
//! Replicas therefore switch at different times. If `{A, B, C}` became `{A, B, C, D, E}` in one step, A and B could
//! elect a leader under the old set while C, D and E elect another under the new one.
//!
//! If only one voter is added or removed, every old majority overlaps with every new one, so one entry is enough. Any
//! larger change first enters a *joint* configuration, in which each decision needs a majority of both sets. A new
//! replica begins as a *learner* without a vote, so that it does not delay commits while it catches up.
//!
//! Scripts: `membership/promote`, `membership/joint_needs_both_majorities`.
//!
//! # Snapshots
//!
//! Entries that are applied and flushed to the tables can be deleted from the log. A follower that needs a deleted
//! entry receives the leader's tables instead, and continues with the entries after them.
//!
//! Scripts: `snapshot/compaction`, `snapshot/install`.
//!
//! # Files
//!
//! ```text
//!   node          which function handles which input         start here
//!   election      votes and pre-votes                        §5.2, §5.4.1, thesis §9.6
//!   follower      AppendEntries and heartbeats               §5.3
//!   leader        heartbeats, check-quorum, cluster time     §5.2, thesis §6.2
//!   replication   entries to the followers, commit index     §5.3, §5.4.2
//!   proposal      client requests on their way to the log    thesis §6.2, §6.3
//!   read          linearizable reads that skip the log       thesis §6.4
//!   reconfigure   membership changes                         §6, thesis §4
//!   transfer      leadership transfer                        thesis §3.10
//!   snapshot      snapshots of what is no longer in the log  §7
//!   divergence    stops a replica whose leader has forgotten history
//!   stall         stops cluster time while nothing can be committed
//!   clock         puts the leader's clocks into the log, so that no request sees an outdated time
//!   space         refuses commands that add data while disks are nearly full
//!   commitment    applies committed entries, then compacts the log
//!
//!   raft_log  cache  durability  progress  quorum  tickets   data structures of the files above
//!   print                                                    messages and effects as text
//!   reasons  status                                          why a vote was refused, why a leader steps down
//!   image                                                    the whole state as bytes, to continue from it
//! ```
//!
//! # Guarantees
//!
//! - A term has at most one leader. A leader never changes its own log. Logs that agree on an entry agree on all
//!   entries before it. A committed entry is in the log of every later leader. All replicas apply the same entry at an
//!   index (figure 3 of the paper).
//! - A vote, a vote request and an acknowledgement are sent only once the state that they promise is durable. A
//!   leader's entries are sent while its own disk still writes them.
//! - Every request ends exactly once: applied, refused, or with an unknown outcome.
#![no_std]

extern crate alloc;

mod cache;
mod check;
mod clock;
mod commitment;
mod config;
mod divergence;
mod durability;
mod election;
mod follower;
mod image;
mod leader;
mod message;
mod message_codec;
mod node;
pub mod print;
mod progress;
mod proposal;
mod quorum;
mod raft_log;
mod read;
mod reasons;
mod reconfigure;
mod replication;
mod request;
mod snapshot;
mod space;
mod stall;
mod status;
mod tickets;
mod transfer;

pub use clock::{READ_LAG_MAX, WALL_CLOCK_ERROR_MAX};
pub use config::{Boot, Config};
pub use message::{AppendOutcome, ForwardOutcome, Message, MessageBody, Proposal};
pub use node::Raft;
pub use quorum::{VoteResult, committed_index, count_votes, has_quorum};
pub use request::{MembershipChange, READ_STALL_SINCE, Request, Stall, decode_match_indexes};
pub use stall::STALL_AFTER;
pub use status::{PeerStatus, Status, StepDownReason, VoteDecision};
