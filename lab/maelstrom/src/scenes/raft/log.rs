//! Scenes about replication (§5.3).

use serde_json::json;

use super::{
    cluster::{Cluster, HEARTBEAT_MS, Leader, cas, has_fields, read, write},
    messages::{Entry, LogEnd},
    rules, scenes,
};
use crate::{message::code, scenes::Stop};

scenes! {
    "requests", 3, requests: "You lead, and clients read, write and compare.";
    "lost-append", 3, lost_append: "You lead, and for a while no `append` arrives.";
    "gap", 3, gap: "An `append` overtakes the one before it.";
    "late-append", 3, late_append: "A copy of an early `append` arrives after a later one.";
    "conflict", 5, conflict: "A new leader has another entry than you at `prev_index`.";
    "commit-limit", 5, commit_limit: "A new leader's `commit` covers an index where your entry is still wrong.";
    "catch-up", 5, catch_up: "You lead, and one follower has a wrong entry while another has none.";
}

fn requests(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let error = |code| json!({ "type": "error", "code": code });
    cluster.elect(&["n1"])?;
    cluster.expect(&read(), &error(code::KEY_DOES_NOT_EXIST))?;
    cluster.expect(&cas(1, 2), &error(code::KEY_DOES_NOT_EXIST))?;
    cluster.commit_write(1)?;
    cluster.expect(&cas(3, 4), &error(code::PRECONDITION_FAILED))?;
    cluster.expect(&cas(1, 2), &json!({ "type": "cas_ok" }))?;
    cluster.tell("You confirmed a `cas` from 1 to 2.");
    cluster.expect_value(2, rules::SERVE)
}

fn lost_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    let client = cluster.stage.request(write(2));
    // A longer silence would allow the leader to step down.
    cluster.tell(
        "A client sent a write of 2, and for 40 ms all your messages to n1 and n2 were lost.",
    );
    cluster.wait(40)?;
    if cluster.result(&client).is_some() {
        return cluster
            .fail(rules::COMMIT_MAJORITY, "You confirmed the write, which only you had.");
    }
    cluster.connect_only(&["n1"]);
    if !cluster.wait_until(|cluster| cluster.peer("n1").op_of(&client).is_some())? {
        let sentence =
            format!("Then n1 answered again, but never got an entry whose `client` is {client}.");
        return cluster.fail(rules::REPLICATE, sentence);
    }
    let mut request = write(2);
    request["msg_id"] = json!(1);
    let op = cluster.peer("n1").op_of(&client);
    if !op.is_some_and(|op| has_fields(&op.request, &request) && op.node == "n0") {
        let sentence = format!(
            "The `op` of its entry must have {request} as `request`, and \"n0\" as `node`."
        );
        return cluster.fail(rules::FORMAT, sentence);
    }
    if !cluster.wait_until(|cluster| cluster.result(&client).is_some())? {
        return cluster.fail(
            rules::SERVE,
            "Then n1 acknowledged the entry, but you did not confirm the write.",
        );
    }
    Ok(())
}

fn gap(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    cluster.tell("You got entry 1 from the leader n1. Entry 2 was lost, and entry 3 came with `prev_index` 2.");
    if let Some(index) = cluster.offer("n1", &leader.append_after(2), 2)? {
        return cluster.fail(
            rules::MATCH,
            format!("You acknowledged index {index}, although you lack entry 2."),
        );
    }
    cluster.replicate(&leader, 2)?;
    cluster.tell("Then you got and acknowledged all three entries.");
    expect_log_end(cluster, &leader)
}

fn late_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    let first = leader.append_after(0);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    cluster.replicate(&leader, 1)?;
    cluster.tell(
        "The leader n1 sent you entry 1, and then entries 2 and 3. You acknowledged all three.",
    );
    cluster.tell("Then a late copy of the first `append` arrived, with only entry 1.");
    cluster.send_append("n1", &first);
    expect_log_end(cluster, &leader)
}

/// Fails unless the node's next campaign shows that its log ends like the leader's.
fn expect_log_end(cluster: &mut Cluster<'_, '_>, leader: &Leader) -> Result<(), Stop> {
    let (_, end) = cluster.await_campaign()?;
    let expected = LogEnd::of(&leader.log);
    if end == expected {
        return Ok(());
    }
    let rule = if end.index < expected.index { rules::KEEP_ENTRIES } else { rules::ACKNOWLEDGE };
    cluster.fail(rule, describe_wrong_end(end, expected))
}

pub(super) fn describe_wrong_end(end: LogEnd, expected: LogEnd) -> String {
    format!(
        "In your next `request_vote`, your log ended at index {} with term {}, not at index {} with term {}.",
        end.index, end.term, expected.index, expected.term
    )
}

/// Gives the node two entries. Returns a later leader that has the first one, and another one at index 2.
pub(super) fn diverge(cluster: &mut Cluster<'_, '_>) -> Result<Leader, Stop> {
    let mut old = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut old, &[1, 2]);
    cluster.replicate(&old, 0)?;
    cluster.tell(format!(
        "n1 led term {}, and sent you two entries: a write of 1 and a write of 2.",
        old.term
    ));
    let mut new = cluster.new_leader("n2", &old.log[..1]);
    cluster.add_writes(&mut new, &[3]);
    cluster.tell(format!(
        "n2 had only the first, won term {}, and put a write of 3 at index 2.",
        new.term
    ));
    cluster.connect_only(&["n2", "n3", "n4"]);
    Ok(new)
}

fn conflict(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = diverge(cluster)?;
    leader.log.push(Entry { term: leader.term, op: None });
    cluster.tell(format!(
        "It sent you an empty entry 3, with `prev_index` 2 and `prev_term` {}.",
        leader.term
    ));
    if let Some(index) = cluster.offer("n2", &leader.append_after(2), 2)? {
        let sentence =
            format!("You acknowledged index {index}, although your entry 2 has another term.");
        return cluster.fail(rules::MATCH, sentence);
    }
    cluster.replicate(&leader, 2)?;
    cluster.tell("After your rejection it sent its entry 2 as well, and you acknowledged both.");
    cluster.spread(&leader, &["n3", "n4"]);
    cluster.elect(&["n3", "n4"])?;
    cluster.expect_value(3, rules::ACKNOWLEDGE)
}

fn commit_limit(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = diverge(cluster)?;
    cluster.spread(&leader, &["n3", "n4"]);
    leader.commit = 2;
    let mut heartbeat = leader.append_after(1);
    heartbeat.entries.clear();
    cluster.tell("It committed that with n3 and n4, and sent you a heartbeat with `prev_index` 1 and `commit` 2.");
    if let Some(index) = cluster.offer("n2", &heartbeat, 2)? {
        let sentence =
            format!("You acknowledged index {index}, although only entry 1 is known to match.");
        return cluster.fail(rules::ACKNOWLEDGE, sentence);
    }
    cluster.tell("Only its next `append` replaced your entry 2.");
    cluster.replicate(&leader, 1)?;
    cluster.elect(&["n3", "n4"])?;
    cluster.expect_value(3, rules::COMMIT_LIMIT)
}

fn catch_up(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut old = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut old, &[1, 2, 3, 4, 5]);
    cluster.spread(&old, &[]);
    let mut new = cluster.new_leader("n2", &old.log[..1]);
    cluster.add_writes(&mut new, &[6, 7, 8]);
    cluster.replicate(&new, 0)?;
    cluster.spread(&new, &["n3"]);
    cluster.tell("You got four entries from the leader n2. n1 had only the first of them, and others behind it.");
    cluster.tell("The log of n4 was empty.");
    cluster.elect(&["n2", "n3"])?;
    cluster.commit_write(9)?;
    let request = |entry: &Entry| (entry.term, entry.op.as_ref().map(|op| op.request.clone()));
    for name in ["n1", "n4"] {
        let has_caught_up = |cluster: &mut Cluster<'_, '_>| {
            let log = &cluster.peer(name).log;
            let has_write =
                |entry: &Entry| entry.op.as_ref().is_some_and(|op| op.request["value"] == 9);
            log.iter().any(has_write)
                && log.iter().take(4).map(request).eq(new.log.iter().map(request))
        };
        if !cluster.wait_until(has_caught_up)? {
            let sentence = format!(
                "{name} answered every `append`, but two seconds later it did not have your log."
            );
            return cluster.fail(rules::REPLICATE, sentence);
        }
    }
    Ok(())
}
