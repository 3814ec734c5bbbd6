//! Explains what a node does: turns an input, its effects and the node's own reasons into sentences.

use kernel::{Effect, Entry, EntryId, EntryKind, Input, Record, Role};
use raft::{Message, MessageBody, StepDownReason, VoteDecision};

use crate::{
    explanation::{Explanation, Sentence},
    observed_cluster::HandledInput,
    sentences,
    violations::caption_refusal,
};

/// Explains an input and its effects. `describe_entry` gives the text for an entry's content.
pub(crate) fn explain(
    handled: &HandledInput,
    describe_entry: &dyn Fn(&Entry) -> String,
) -> Vec<Explanation> {
    let mut explanations = Vec::new();
    explanations.extend(explain_vote(handled));
    explanations.extend(explain_role(handled));
    explanations.extend(explain_log(handled, describe_entry));
    explanations.extend(explain_commit(handled, describe_entry));
    explanations.extend(explain_requests(handled));
    if explanations.is_empty() {
        explanations.extend(explain_routine(handled));
    }
    explanations
}

/// Explains routine messages.
fn explain_routine(handled: &HandledInput) -> Option<Explanation> {
    let Input::Message { from, message } = &handled.input else {
        return None;
    };
    let me = handled.after.me.node;
    match message.body {
        MessageBody::Heartbeat { .. } => {
            Some(Explanation::new(&sentences::RECEIVES_HEARTBEAT, &[&me, &from.node]))
        }
        MessageBody::HeartbeatReply { .. }
        | MessageBody::AppendReply { .. }
        | MessageBody::VoteReply { .. } => {
            Some(Explanation::new(&sentences::RECEIVES_RESPONSE, &[&me, &from.node]))
        }
        _ => None,
    }
}

/// Explains whether the node grants a vote, and why.
fn explain_vote(handled: &HandledInput) -> Option<Explanation> {
    let (Some(decision), Input::Message { from, message }) =
        (handled.vote_decision, &handled.input)
    else {
        return None;
    };
    let me = handled.after.me.node;
    let candidate = from.node;
    let is_pre_vote = matches!(message.body, MessageBody::PreVote { .. });
    let is_granted = sends_message(handled, |body| {
        matches!(
            body,
            MessageBody::PreVoteReply { granted: true, .. }
                | MessageBody::VoteReply { granted: true, .. }
        )
    });
    if is_granted != (decision == VoteDecision::Granted) {
        return Some(explain_wrong_vote(decision, &[&me, &candidate]));
    }
    Some(match decision {
        VoteDecision::Granted if is_pre_vote => {
            Explanation::new(&sentences::GRANTS_PRE_VOTE, &[&me, &candidate])
        }
        VoteDecision::Granted => {
            Explanation::new(&sentences::GRANTS_VOTE, &[&me, &candidate, &message.term])
        }
        VoteDecision::EarlierTerm => Explanation::new(
            &sentences::REJECTS_EARLIER_TERM,
            &[&me, &candidate, &handled.before.term],
        ),
        VoteDecision::LeaderActive => {
            Explanation::new(&sentences::REJECTS_LEADER_ACTIVE, &[&me, &candidate])
        }
        VoteDecision::FollowsLeader => {
            Explanation::new(&sentences::REJECTS_TERM_HAS_LEADER, &[&me, &candidate])
        }
        VoteDecision::AlreadyVoted(vote) => {
            Explanation::new(&sentences::REJECTS_ALREADY_VOTED, &[&me, &candidate, &vote])
        }
        VoteDecision::LogUncertain => {
            Explanation::new(&sentences::REJECTS_LOG_UNCERTAIN, &[&me, &candidate])
        }
        VoteDecision::LogNotUpToDate { own_last, candidate_last } => compare_logs(
            &sentences::REJECTS_OUTDATED_LOG,
            &[&me, &candidate],
            own_last,
            candidate_last,
        ),
    })
}

/// Explains that a node with a known bug has not decided as it should.
fn explain_wrong_vote(decision: VoteDecision, nodes: &[&dyn ToString; 2]) -> Explanation {
    match decision {
        VoteDecision::LeaderActive | VoteDecision::FollowsLeader => {
            Explanation::new(&sentences::SUPPORTS_DESPITE_LEADER, nodes)
        }
        VoteDecision::LogNotUpToDate { own_last, candidate_last } => {
            compare_logs(&sentences::SUPPORTS_OUTDATED_LOG, nodes, own_last, candidate_last)
        }
        _ => Explanation::new(&sentences::DECIDES_WRONGLY, nodes),
    }
}

/// A sentence about two nodes and the last entries of their logs.
fn compare_logs(
    sentence: &'static Sentence,
    [voter, candidate]: &[&dyn ToString; 2],
    own_last: EntryId,
    candidate_last: EntryId,
) -> Explanation {
    let own = own_last;
    let other = candidate_last;
    let values: [&dyn ToString; 6] =
        [*voter, *candidate, &own.index, &own.term, &other.index, &other.term];
    Explanation::new(sentence, &values)
}

/// Explains how the node's role has changed, and why.
fn explain_role(handled: &HandledInput) -> Vec<Explanation> {
    let HandledInput { before, after, .. } = handled;
    let me = after.me.node;
    let mut explanations = Vec::new();
    if before.role == Role::Leader && after.role != Role::Leader {
        explanations.push(match handled.step_down_reason {
            Some(StepDownReason::NoQuorum) => {
                Explanation::new(&sentences::STEPS_DOWN_NO_QUORUM, &[&me])
            }
            Some(StepDownReason::DiskStalled) => {
                Explanation::new(&sentences::STEPS_DOWN_DISK_STALLED, &[&me])
            }
            None => Explanation::new(&sentences::STEPS_DOWN_LATER_TERM, &[&me, &after.term]),
        });
    }
    let sends = |is_wanted: fn(&MessageBody) -> bool| sends_message(handled, is_wanted);
    if sends(|body| matches!(body, MessageBody::PreVote { .. })) {
        let was_candidate = before.role == Role::Candidate;
        let sentence = if was_candidate {
            &sentences::STARTS_PRE_VOTE_AGAIN
        } else {
            &sentences::STARTS_PRE_VOTE
        };
        explanations.push(Explanation::new(sentence, &[&me, &before.term]));
    }
    if after.role == Role::Candidate && after.term > before.term {
        let is_timeout_now = |message: &Message| message.body == MessageBody::TimeoutNow;
        let is_transfer =
            matches!(&handled.input, Input::Message { message, .. } if is_timeout_now(message));
        let sentence = if is_transfer {
            &sentences::BECOMES_CANDIDATE_BY_TRANSFER
        } else {
            &sentences::BECOMES_CANDIDATE
        };
        explanations.push(Explanation::new(sentence, &[&me, &after.term]));
    }
    if after.role == Role::Leader && before.role != Role::Leader {
        explanations.push(Explanation::new(&sentences::BECOMES_LEADER, &[&me, &after.term]));
    }
    let was_candidate = matches!(before.role, Role::Candidate | Role::PreCandidate);
    match after.leader {
        Some(leader)
            if after.role == Role::Follower
                && (before.leader, before.term) != (after.leader, after.term) =>
        {
            explanations
                .push(Explanation::new(&sentences::FOLLOWS_LEADER, &[&me, &leader, &after.term]));
        }
        None if was_candidate && after.role == Role::Follower && after.term == before.term => {
            explanations.push(Explanation::new(&sentences::LOSES_ELECTION, &[&me]));
        }
        _ => {}
    }
    if before.is_log_uncertain && !after.is_log_uncertain {
        explanations.push(Explanation::new(&sentences::VOTES_AGAIN, &[&me]));
    }
    explanations
}

fn sends_message(handled: &HandledInput, is_wanted: impl Fn(&MessageBody) -> bool) -> bool {
    handled
        .effects
        .iter()
        .any(|effect| matches!(effect, Effect::Send { message, .. } if is_wanted(&message.body)))
}

/// Explains what the node writes to its log, or why it rejects entries.
fn explain_log(
    handled: &HandledInput,
    describe_entry: &dyn Fn(&Entry) -> String,
) -> Vec<Explanation> {
    let HandledInput { before, after, .. } = handled;
    let me = after.me.node;
    let mut explanations = Vec::new();
    let records = handled.effects.iter().filter_map(|effect| match effect {
        Effect::Persist { records, .. } => Some(records),
        _ => None,
    });
    for record in records.flatten() {
        match record {
            Record::Truncate(from) => {
                explanations.push(Explanation::new(&sentences::DELETES_ENTRIES, &[&me, from]));
            }
            Record::Entries(entries) => {
                // The explanation of a new leader mentions its no-op entry already.
                let is_leader = before.role == Role::Leader && after.role == Role::Leader;
                let sentence = if is_leader {
                    &sentences::LEADER_APPENDS
                } else {
                    &sentences::FOLLOWER_APPENDS
                };
                if after.role != Role::Leader || is_leader {
                    explanations.push(Explanation::new(
                        sentence,
                        &[&me, &describe_entries(entries, describe_entry)],
                    ));
                }
            }
            Record::HardState(_) | Record::Compact { .. } | Record::Snapshot { .. } => {}
        }
    }
    if let Input::Message {
        message: Message { body: MessageBody::Append { previous, .. }, .. },
        ..
    } = &handled.input
    {
        let is_rejection = |body: &MessageBody| {
            matches!(
                body,
                MessageBody::AppendReply { outcome: raft::AppendOutcome::Rejected { .. }, .. }
            )
        };
        if sends_message(handled, is_rejection) && after.term == before.term {
            explanations.push(Explanation::new(
                &sentences::REJECTS_ENTRIES,
                &[&me, &previous.index, &previous.term],
            ));
        }
    }
    explanations
}

/// The entries with their indexes: `3 (key0=1), 4 (key2=5)`.
fn describe_entries(entries: &[Entry], describe_entry: &dyn Fn(&Entry) -> String) -> String {
    let entries: Vec<String> = entries
        .iter()
        .map(|entry| format!("{} ({})", entry.index(), describe_entry(entry)))
        .collect();
    entries.join(", ")
}

/// Explains what is committed and applied, or why an entry is not committed although a majority has it.
fn explain_commit(
    handled: &HandledInput,
    describe_entry: &dyn Fn(&Entry) -> String,
) -> Vec<Explanation> {
    let HandledInput { before, after, .. } = handled;
    let me = after.me.node;
    let mut explanations = Vec::new();
    if after.role == Role::Leader && after.commit > before.commit {
        explanations.push(Explanation::new(&sentences::COMMITS, &[&me, &after.commit]));
    }
    let is_new = after.uncommitted_quorum_index != before.uncommitted_quorum_index;
    if let Some(index) = after.uncommitted_quorum_index
        && is_new
    {
        explanations.push(Explanation::new(&sentences::CANNOT_COMMIT, &[&me, &index]));
    }
    for effect in &handled.effects {
        if let Effect::Apply { entries } = effect
            && entries.iter().any(|entry| entry.kind() == EntryKind::Command)
        {
            explanations.push(Explanation::new(
                &sentences::APPLIES,
                &[&me, &describe_entries(entries, describe_entry)],
            ));
        }
    }
    explanations
}

/// Explains how the node handles the requests of clients.
fn explain_requests(handled: &HandledInput) -> Vec<Explanation> {
    let me = handled.after.me.node;
    let mut explanations = Vec::new();
    for effect in &handled.effects {
        explanations.extend(match effect {
            Effect::Send { to, message, .. }
                if matches!(message.body, MessageBody::Forward { .. }) =>
            {
                Some(Explanation::new(&sentences::FORWARDS_REQUEST, &[&me, to]))
            }
            Effect::ReadReady { index, .. } => {
                Some(Explanation::new(&sentences::CONFIRMS_READ_INDEX, &[&me, index]))
            }
            Effect::Refused { refusal, .. } => {
                let reason = caption_refusal(refusal);
                Some(
                    Explanation::new(&sentences::REFUSES_REQUEST, &[&me]).with_captions(&[&reason]),
                )
            }
            Effect::Unknown { .. } => Some(Explanation::new(&sentences::OUTCOME_UNKNOWN, &[&me])),
            _ => None,
        });
    }
    explanations
}

/// The text for an entry without a command.
pub(crate) fn describe_kind(kind: EntryKind) -> &'static str {
    match kind {
        EntryKind::Noop => "no-op",
        EntryKind::Command => "",
        EntryKind::Tick => "tick",
        EntryKind::Configuration => "members",
        EntryKind::Format => "format",
    }
}
