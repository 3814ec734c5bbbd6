//! [`Violation`]: which guarantee a run has broken. Its text is for developers; the player has its own for readers.

use alloc::{boxed::Box, string::String, vec::Vec};
use core::fmt;

use history_checker::{Counterexample, chat, queue};
use kernel::{EntryId, Index, NodeId, Origin, PeerId, Refusal, Term};

/// A violated guarantee, with the evidence. The first line of its text is a summary.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Violation {
    /// The first and the second leader of a term.
    TwoLeaders(PeerId, PeerId, Term),
    /// A leader has too few durable votes. The numbers are the votes and the voters.
    TooFewVotes(PeerId, Term, usize, usize),
    /// The leader of the first term lacks an entry that was committed in the second.
    IncompleteLeader(PeerId, Term, EntryId, Term),
    /// A node treats an entry as committed although it is durable on too few voters. The numbers are the durable copies
    /// and the voters.
    TooFewCopies(NodeId, EntryId, usize, usize),
    /// A node applies the first entry where another node has applied the second.
    OtherEntryApplied(NodeId, EntryId, EntryId),
    /// A node reads at the first index, although the second was committed before.
    StaleRead(NodeId, Index, Index),
    /// A node writes the first entry after the second. In another log it follows the third, or has other data.
    LogMismatch(NodeId, EntryId, EntryId, EntryId),
    /// A recovered log matches no state that the log was ever in. The first entry is where the recovered log ends; the
    /// second entry was durable.
    WrongRecovery(NodeId, EntryId, EntryId),
    /// The entry of a refused request is committed.
    CommittedAfterRefusal(EntryId, Origin),
    /// A request is committed in a second entry.
    CommittedTwice(EntryId, Origin),
    /// A request is refused after it was executed.
    RefusedAfterExecution(Origin, Refusal),
    /// The first node makes the second node a voter, although the second node's log is empty.
    EmptyVoter(NodeId, NodeId),
    /// A node's tables differ from those of another replica at the same index.
    TablesDiffer(NodeId, Index),
    /// A node goes on after a failed write.
    FailedWriteIgnored(NodeId),
    /// A node's tables do not fit its log, for this reason.
    CannotStart(PeerId, String),
    /// A node's applier has stopped with this error, although no fault was injected.
    ApplierStopped(NodeId, String),
    /// The cluster makes no progress. The text describes the state of clients and nodes, with a line break before each
    /// line.
    Stalled(Stall, String),
    /// No order explains what clients saw of a key.
    NotLinearizable(Box<Counterexample>),
    /// A rule of the queue is broken for this task. Each operation has its index in the history.
    Queue(queue::Rule, String, Vec<(usize, queue::Operation)>),
    /// A rule of the chat is broken by these operations. Each begins with a line break.
    Chat(chat::Rule, String),
    /// The messages shown to one user break a rule of the chat.
    ChatDisplay(chat::DisplayError, String),
    /// Any other violation, as an English message meant only for developers.
    Other(String),
}

/// How a cluster without faults fails to make progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stall {
    /// Clients of a working majority get no responses.
    NoService,
    /// A working majority has no leader.
    NoElection,
    /// A healthy leader has lost its role.
    LeaderReplaced,
    /// Too many transfers of leadership fail.
    TransfersFail,
    /// The nodes do not settle on a leader and on the members.
    Unstable,
    /// A member stays behind the leader.
    MemberBehind,
    /// A client waits for ever.
    OpenCalls,
    /// At the end, a client waits for ever or the replicas differ.
    NoAgreement,
    /// The number of messages in flight keeps growing.
    MessageFlood,
    /// A leader with a full disk keeps its role.
    FullLeaderStays,
    /// A command whose result does not fit gets no response.
    OpenLargeCommand,
    /// No voter is ready to take over from a leader.
    NoSuccessor,
    /// A transfer of leadership gets no response.
    OpenTransfer,
    /// The target of an accepted transfer never leads.
    TransferLost,
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::TwoLeaders(first, second, term) => {
                write!(formatter, "both {first} and {second} lead term {term}")
            }
            Self::TooFewVotes(leader, term, votes, voters) => write!(
                formatter,
                "{leader} leads term {term} with {votes} of {voters} votes on disks"
            ),
            Self::IncompleteLeader(leader, term, id, earlier) => write!(
                formatter,
                "{leader} leads term {term} without {id}, which was committed in term {earlier}"
            ),
            Self::TooFewCopies(node, id, copies, voters) => write!(
                formatter,
                "{node} relies on {id}, which only {copies} of {voters} voters have on their disks"
            ),
            Self::OtherEntryApplied(node, id, other) => {
                write!(formatter, "{node} applies {id} where {other} was applied")
            }
            Self::StaleRead(node, index, commit) => write!(
                formatter,
                "{node} reads at index {index}, and {commit} was committed when the read was sent"
            ),
            Self::LogMismatch(node, id, before, other) => write!(
                formatter,
                "{node} writes {id} after {before}; elsewhere it follows {other} or differs"
            ),
            Self::WrongRecovery(node, last, durable) => write!(
                formatter,
                "{node} recovers a log that ends at {last} and was never written like this; {durable} was durable"
            ),
            Self::CommittedAfterRefusal(id, origin) => {
                write!(formatter, "{id} is committed, but its request {origin:?} was refused")
            }
            Self::CommittedTwice(id, origin) => {
                write!(formatter, "{id} is the second entry of request {origin:?}")
            }
            Self::RefusedAfterExecution(origin, refusal) => {
                write!(formatter, "{origin:?} was executed and then refused: {refusal}")
            }
            Self::EmptyVoter(node, voter) => {
                write!(formatter, "{node} makes {voter} a voter, whose log is empty")
            }
            Self::TablesDiffer(node, index) => write!(
                formatter,
                "the tables of {node} at {index} differ from those of another replica"
            ),
            Self::FailedWriteIgnored(node) => {
                write!(formatter, "{node} goes on after a failed write")
            }
            Self::CannotStart(peer, reason) => write!(formatter, "{peer} cannot start: {reason}"),
            Self::ApplierStopped(node, error) => {
                write!(formatter, "the applier of {node} stopped: {error}")
            }
            Self::Stalled(stall, state) => write!(formatter, "{stall}{state}"),
            Self::NotLinearizable(found) => write_counterexample(formatter, found),
            Self::Queue(rule, task, operations) => {
                write!(formatter, "{rule}: task {task}:")?;
                operations
                    .iter()
                    .try_for_each(|(at, operation)| write!(formatter, "\n  {at:>5} {operation}"))
            }
            Self::Chat(rule, operations) => write!(formatter, "{rule}{operations}"),
            Self::ChatDisplay(error, operation) => write!(formatter, "{error}{operation}"),
            Self::Other(text) => formatter.write_str(text),
        }
    }
}

fn write_counterexample(formatter: &mut fmt::Formatter<'_>, found: &Counterexample) -> fmt::Result {
    let key = String::from_utf8_lossy(&found.key);
    write!(formatter, "what clients saw of {key} is not linearizable:\n{found}")
}

impl fmt::Display for Stall {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::NoService => "a majority with working links does not serve clients",
            Self::NoElection => "a majority with working links elects no leader",
            Self::LeaderReplaced => "a leader without faults was replaced",
            Self::TransfersFail => "leadership cannot be transferred",
            Self::Unstable => {
                "there is no leader, a member does not follow the leader, a membership change does not finish, or a \
                 lost replica is not replaced"
            }
            Self::MemberBehind => "a member never catches up",
            Self::OpenCalls => "some calls do not end",
            Self::NoAgreement => "some calls do not end, or members do not agree",
            Self::MessageFlood => "messages multiply: more and more are in flight, without end",
            Self::FullLeaderStays => "a leader without disk space keeps leading, although a majority has free space",
            Self::OpenLargeCommand => "a command with a large result does not end",
            Self::NoSuccessor => "there is no leader, or no voter catches up",
            Self::OpenTransfer => "a transfer of leadership does not end",
            Self::TransferLost => "leadership was transferred, but the target never became the leader",
        })
    }
}
