//! Scenes in which the power fails at the moment when the node has made a promise.

use super::{
    cluster::{Cluster, HEARTBEAT_MS, Leader},
    log::{describe_wrong_end, diverge},
    messages::LogEnd,
    rules, scenes,
};
use crate::scenes::Stop;

scenes! {
    "crash-after-vote", 3, crash_after_vote: "The power fails when you have voted.";
    "crash-after-winning", 3, crash_after_winning: "The power fails when you have won an election.";
    "crash-after-append", 3, crash_after_append: "The power fails when you have acknowledged entries.";
    "crash-after-conflict", 5, crash_after_conflict: "The power fails when a new leader has replaced an entry.";
    "crash-after-commit", 3, crash_after_commit: "The power fails when you have confirmed a write.";
}

fn crash_after_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.obtain_vote("n1", LogEnd::default())?;
    cluster.cut_power()?;
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn crash_after_winning(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.connect_only(&[]);
    let term = cluster.elect(&["n1"])?;
    cluster.tell("Your own vote was one of the two that you needed.");
    cluster.cut_power()?;
    cluster.ask_for_vote("n2", term, LogEnd::default()).map(drop)
}

fn crash_after_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    cluster.replicate(&leader, 1)?;
    cluster.tell("You acknowledged three entries, so the leader n1 committed them.");
    let lost_records = cluster.cut_power()?;
    expect_log(cluster, &leader, lost_records)
}

fn crash_after_conflict(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let leader = diverge(cluster)?;
    cluster.replicate(&leader, 1)?;
    cluster.tell("You acknowledged that entry.");
    let lost_records = cluster.cut_power()?;
    let old =
        Leader { name: "n1", term: leader.log[0].term, log: leader.log[..1].to_vec(), commit: 0 };
    if cluster.offer(old.name, &old.heartbeat(), 0)?.is_some() {
        let sentence =
            format!("Afterwards you accepted a late `append` of term {} from n1.", old.term);
        return cluster.fail(rules::DURABLE_VOTE, sentence);
    }
    expect_log(cluster, &leader, lost_records)
}

fn crash_after_commit(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.connect_only(&["n1"]);
    cluster.elect(&["n1"])?;
    cluster.wait(HEARTBEAT_MS)?;
    cluster.tell("n2 was cut off, so you and n1 were the majority.");
    cluster.commit_write(1)?;
    let log = &cluster.peer("n1").log;
    let length =
        log.iter().rposition(|entry| entry.op.is_some()).map_or(0, |position| position + 1);
    let expected = LogEnd::of(&log[..length]);
    let lost_records = cluster.cut_power()?;
    let (_, end) = cluster.await_campaign()?;
    if end < expected { fail_with_log(cluster, end, expected, lost_records) } else { Ok(()) }
}

fn expect_log(
    cluster: &mut Cluster<'_, '_>,
    leader: &Leader,
    lost_records: usize,
) -> Result<(), Stop> {
    let ((_, end), expected) = (cluster.await_campaign()?, LogEnd::of(&leader.log));
    if end == expected { Ok(()) } else { fail_with_log(cluster, end, expected, lost_records) }
}

fn fail_with_log(
    cluster: &mut Cluster<'_, '_>,
    end: LogEnd,
    expected: LogEnd,
    lost_records: usize,
) -> Result<(), Stop> {
    cluster.tell(describe_wrong_end(end, expected));
    let cause = match lost_records {
        0 => "That log was not on your disk, or you did not load it correctly.",
        _ => "The last entry had not been flushed.",
    };
    cluster.fail(rules::DURABLE_LOG, cause)
}
