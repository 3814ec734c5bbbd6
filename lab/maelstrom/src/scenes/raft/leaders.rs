//! Scenes about what a change of leaders must preserve (§5.4).

use super::{
    cluster::{Cluster, HEARTBEAT_MS, LONG_WAIT_MS, write},
    messages::{Entry, LogEnd},
    rules, scenes,
};
use crate::scenes::Stop;

scenes! {
    "shorter-log", 3, shorter_log: "A candidate lacks your last entry.";
    "longer-log", 3, longer_log: "A candidate has a longer log than you, but an older one.";
    "newer-log", 5, newer_log: "A candidate has a shorter log than you, but a newer one.";
    "figure-8", 3, figure_8: "You lead again, and an entry of your earlier term reaches a majority.";
    "late-acknowledgement", 5, late_acknowledgement: "An `appended` of your earlier term arrives in your new one.";
}

/// The node may campaign a few times while it ignores a candidate. It must not reach the candidate's term that way.
const TERMS_AHEAD: u64 = 6;

fn shorter_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2]);
    cluster.replicate(&leader, 0)?;
    cluster.tell(format!(
        "n1 committed two entries of term {} with your acknowledgement.",
        leader.term
    ));
    let term = cluster.skip_terms(TERMS_AHEAD);
    if cluster.ask_for_vote("n2", term, LogEnd::of(&leader.log[..1]))? {
        let sentence = "n2 had only the first one, and you voted for it. As leader it would replace the second.";
        return cluster.fail(rules::UP_TO_DATE, sentence);
    }
    cluster.obtain_vote("n1", LogEnd::of(&leader.log)).map(drop)
}

fn longer_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let old_term = cluster.new_term();
    cluster
        .tell(format!("n2 led term {old_term}, and appended three entries that reached nobody."));
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    cluster.tell(format!(
        "n1 led term {}, and committed one entry with your acknowledgement.",
        leader.term
    ));
    let term = cluster.skip_terms(TERMS_AHEAD);
    if cluster.ask_for_vote("n2", term, LogEnd { term: old_term, index: 3 })? {
        let sentence = format!(
            "n2 campaigned with `last_index` 3 and `last_term` {old_term}, and you voted for it. Its log is longer \
             than yours, but lacks the committed entry."
        );
        return cluster.fail(rules::UP_TO_DATE, sentence);
    }
    Ok(())
}

fn newer_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2, 3]);
    cluster.replicate(&leader, 0)?;
    let term = cluster.new_term();
    cluster
        .tell(format!("You had three entries of term {}. n2 had one of term {term}.", leader.term));
    cluster.obtain_vote("n2", LogEnd { term, index: 1 }).map(drop)
}

fn figure_8(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    let client = cluster.stage.request(write(2));
    cluster.wait(HEARTBEAT_MS)?;
    cluster.tell("You appended a write of 2, which reached nobody.");
    let rival = cluster.new_term();
    cluster.tell(format!("n2 won term {rival}, put another entry at the same index, and crashed."));
    cluster.peer("n1").term = rival;
    cluster.send_appended("n1", rival, false, 0);
    // n1 stays cut off until the term is known whose entries it must not acknowledge.
    let second = cluster.elect(&["n1"])?;
    cluster.peer("n1").withheld_term = Some(second);
    cluster.connect_only(&["n1"]);
    cluster
        .tell(format!("n1 acknowledged your entries of term {first}, but none of term {second}."));
    cluster.tell("So n2 could still have won with the vote of n1, and replaced the write of 2.");
    cluster.wait(LONG_WAIT_MS)?;
    if cluster.result(&client).is_some() {
        return cluster.fail(rules::COMMIT_OWN_TERM, "You confirmed that write nevertheless.");
    }
    Ok(())
}

fn late_acknowledgement(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = cluster.elect(&["n1", "n2"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    let shared = cluster.peer("n4").log.clone();
    cluster.connect_only(&["n1"]);
    for value in 2..6 {
        cluster.stage.request(write(value));
    }
    cluster.wait(2 * HEARTBEAT_MS)?;
    let acknowledged = cluster.peer("n1").log.len();
    cluster.tell("Four more writes reached only n1, which acknowledged them.");

    cluster.connect_only(&[]);
    let mut rival = cluster.new_leader("n4", &shared);
    rival.log.push(Entry { term: rival.term, op: None });
    cluster.replicate(&rival, shared.len())?;
    cluster.spread(&rival, &["n2", "n3"]);
    cluster.tell(format!("n4 won term {}, and replaced those entries in your log.", rival.term));

    cluster.connect_only(&["n2"]);
    let second = cluster.elect(&["n2", "n3"])?;
    let client = cluster.stage.request(write(6));
    cluster.wait(HEARTBEAT_MS + HEARTBEAT_MS / 2)?;
    let index = acknowledged.min(cluster.peer("n2").log.len());
    cluster
        .tell(format!("Of your four peers, only n2 acknowledged your entries of term {second}."));
    cluster
        .tell(format!("Then a late `appended` of n1 arrived, for index {index} in term {first}."));
    cluster.send_appended("n1", first, true, index);
    cluster.wait(2 * HEARTBEAT_MS)?;
    if cluster.result(&client).is_some() {
        return cluster
            .fail(rules::COMMIT_MAJORITY, "You confirmed a write that only you and n2 had.");
    }
    Ok(())
}
