//! Exchanges of messages, written by hand, among three nodes. The faults end after one second.

use node_tester::{
    MILLISECOND_NS, SECOND_NS,
    language::Language,
    message::{Message, node_name},
    options::Options,
    rulebook::{Moment, Setting},
    workloads::Workload,
};
use serde_json::{Value, json};

use super::{KIND, Raft};

/// The sender, the receiver and the body of each message. They are 100 ms apart.
type Exchange = Vec<(usize, usize, Value)>;

fn vote(voter: usize, candidate: usize, term: u64) -> Exchange {
    vec![(voter, candidate, json!({ "type": "vote", "term": term, "granted": true }))]
}

/// The next node votes for a candidate whose log ends at this index and term.
fn election(node: usize, term: u64, last_index: u64, last_term: u64) -> Exchange {
    let voter = (node + 1) % 3;
    let request = json!({ "type": "request_vote", "term": term, "last_index": last_index, "last_term": last_term });
    [vec![(node, voter, request)], vote(voter, node, term)].concat()
}

/// The whole log of a leader. An entry is a term and a client.
fn append(node: usize, term: u64, log: &[(u64, &str)], commit: u64) -> Exchange {
    let entry = |(term, client): &(u64, &str)| {
        let op = json!({ "request": {}, "client": client, "node": "n0" });
        json!({ "term": term, "op": op })
    };
    let entries: Vec<Value> = log.iter().map(entry).collect();
    let body = json!({
        "type": "append", "term": term, "prev_index": 0, "prev_term": 0, "entries": entries, "commit": commit,
    });
    vec![(node, (node + 1) % 3, body)]
}

/// The rule that is broken if these exchanges begin at this time, with its sentence. Every message arrives, and one of
/// the type `restart` stands for a power cut of its sender.
fn judge(
    start_ms: u64,
    exchanges: &[Exchange],
    language: Language,
) -> Option<(&'static str, String)> {
    let names = [0, 1, 2].map(node_name);
    let mut raft =
        Raft::new(&Options { language, time_limit_ns: SECOND_NS, ..Options::new(KIND, 3) });
    let at = |node: usize, event| Moment {
        event,
        ..Moment::new(&names[node], &names, Setting::Run, language)
    };
    let mut invariants = KIND.invariants().unwrap()(&at(0, 0)).unwrap();
    for (node, name) in names.iter().enumerate() {
        raft.observe(node, 0, &Message::new(name, "c0", json!({ "type": "init_ok" })));
    }
    for (step, (from, to, body)) in exchanges.concat().into_iter().enumerate() {
        let message = Message::new(&names[from], &names[to], body);
        raft.observe(from, (start_ms + 100 * step as u64) * MILLISECOND_NS, &message);
        if message.kind() == "restart" {
            invariants.restart(&at(from, 2 * step));
        } else if let Err(violation) = invariants.send(&at(from, 2 * step), &message) {
            return Some((violation.rule.name, violation.sentence));
        }
        invariants.receive(&at(to, 2 * step + 1), &message);
    }
    raft.check(&[], 0).violation.map(|violation| (violation.rule, violation.summary))
}

/// The rule that `judge` reports as broken, which must be explained in both languages.
fn broken_rule(start_ms: u64, exchanges: &[Exchange]) -> Option<&'static str> {
    let [english, french] = Language::ALL.map(|language| judge(start_ms, exchanges, language));
    let (english, french) = english.zip(french)?;
    assert!(english.0 == french.0 && english.1 != french.1);
    Some(english.0)
}

/// The rule that is broken if these exchanges follow the end of the faults, and a follower then answers in term 1.
fn broken_after(exchanges: &[Exchange]) -> Option<&'static str> {
    let answer = json!({ "type": "appended", "term": 1, "success": true, "index": 0 });
    broken_rule(1000, &[exchanges.concat(), vec![(1, 0, answer)]])
}

/// n0 leads term 1, and has committed the first of two entries.
fn first_term() -> Exchange {
    [election(0, 1, 0, 0), append(0, 1, &[(1, "c1"), (1, "c2")], 1)].concat()
}

#[test]
fn a_vote_may_be_repeated_but_not_changed() {
    assert_eq!(broken_after(&[first_term(), vote(1, 0, 1), vote(1, 2, 2)]), None);
    assert_eq!(broken_after(&[first_term(), vote(1, 2, 1)]), Some("one-vote"));
    assert_eq!(broken_after(&[first_term(), vote(0, 2, 1)]), Some("one-vote"));
    assert_eq!(broken_after(&[vote(0, 2, 1), first_term()]), Some("one-vote"));
}

#[test]
fn a_power_cut_may_erase_only_a_vote_that_nobody_has_counted() {
    let restart = |node| vec![(node, node, json!({ "type": "restart" }))];
    let campaign = || election(2, 2, 2, 1);
    assert_eq!(broken_after(&[first_term(), campaign(), vote(2, 1, 2)]), Some("one-vote"));
    assert_eq!(broken_after(&[first_term(), campaign(), restart(2), vote(2, 1, 2)]), None);
    assert_eq!(broken_after(&[first_term(), restart(1), vote(1, 2, 1)]), Some("durable-vote"));
    assert_eq!(broken_after(&[first_term(), restart(0), vote(0, 2, 1)]), Some("durable-vote"));
    assert_eq!(broken_after(&[first_term(), restart(0), append(0, 1, &[], 0)]), Some("majority"));
}

#[test]
fn a_term_has_one_leader_elected_by_a_majority_of_votes_from_that_term() {
    assert_eq!(broken_after(&[first_term(), append(2, 1, &[], 0)]), Some("one-leader"));
    assert_eq!(broken_after(&[first_term(), append(0, 2, &[], 0)]), Some("majority"));
}

#[test]
fn an_entry_keeps_its_operation_and_its_predecessor() {
    let then = |log| broken_after(&[first_term(), election(1, 3, 2, 1), append(1, 3, log, 0)]);
    assert_eq!(then(&[(1, "c1"), (1, "c2"), (3, "c3")]), None);
    assert_eq!(then(&[(1, "c1"), (1, "c3")]), Some("log-matching"));
    assert_eq!(then(&[(2, "c3"), (1, "c2")]), Some("log-matching"));
}

#[test]
fn a_later_leader_may_replace_only_entries_that_are_not_committed() {
    let then = |last_index, last_term, log| {
        broken_after(&[first_term(), election(1, 2, last_index, last_term), append(1, 2, log, 0)])
    };
    assert_eq!(then(1, 1, &[(1, "c1"), (2, "c3")]), None);
    assert_eq!(then(0, 0, &[]), Some("keep-committed"));
    assert_eq!(then(1, 1, &[(2, "c3")]), Some("keep-committed"));
}

#[test]
fn a_deposed_leader_may_send_its_entries_but_not_commit_them() {
    let second_term = [election(1, 2, 1, 1), append(1, 2, &[(1, "c1"), (2, "c3")], 2)].concat();
    let then = |commit| {
        let late = append(0, 1, &[(1, "c1"), (1, "c2")], commit);
        broken_after(&[first_term(), second_term.clone(), late])
    };
    assert_eq!(then(1), None);
    assert_eq!(then(2), Some("keep-committed"));
}

#[test]
fn a_majority_must_follow_a_leader_in_the_two_seconds_after_the_faults() {
    let answer = json!({ "type": "appended", "term": 1, "success": false, "index": 0 });
    let followed = [first_term(), vec![(1, 0, answer)]];
    assert_eq!(broken_rule(2700, &followed), None);
    assert_eq!(broken_rule(2800, &followed), Some("elect"));
    assert_eq!(broken_rule(0, &followed), Some("elect"));
    assert_eq!(broken_rule(1000, &[first_term()]), Some("elect"));
}

#[test]
fn a_malformed_message_is_reported_and_an_unknown_type_is_not() {
    let then = |body| broken_after(&[first_term(), vec![(2, 0, body)]]);
    assert_eq!(then(json!({ "type": "ping", "term": "none" })), None);
    assert_eq!(then(json!({ "type": "vote", "term": -1, "granted": true })), Some("format"));
}
