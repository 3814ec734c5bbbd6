//! The second exercise: the leader is killed while clients write.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use harness::{Cluster, SHORT_REQUEST_TIMEOUT, wait_for, wait_until};

use crate::support::{
    load::{Load, read_everything, wait_for_writes},
    recorder::Recorder,
    report::{is_long, report, times},
};

/// The longest default election timeout of a follower.
const ELECTION_TIMEOUT: Duration = Duration::from_millis(300);

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn writes_go_on_under_a_new_leader_and_the_old_one_comes_back_as_a_follower() {
    let mut cluster = Cluster::start("failover", 3, &SHORT_REQUEST_TIMEOUT);
    let recorder = Arc::new(Recorder::new());
    let load = Load::start(&recorder, &cluster.client_ports(), 6);
    let mut without_leader = Vec::new();
    let mut without_writes = Vec::new();
    for _ in 0..if is_long() { 25 } else { 5 } {
        wait_for_writes(&recorder, 30);
        let old = cluster.wait_for_leader();
        let old_term = term(&cluster, old);
        cluster.nodes[old].kill();
        let killed = Instant::now();
        let new = wait_for("a new leader", || {
            let others = (0..3).filter(|index| *index != old);
            others.into_iter().find(|index| leads_after(&cluster, *index, old_term))
        });
        without_leader.push(killed.elapsed());
        wait_until("a write", || {
            cluster
                .client_without_retries(new)
                .put("next", "1")
                .is_ok_and(|response| response.status == 200)
        });
        without_writes.push(killed.elapsed());
        let new_term = term(&cluster, new);
        cluster.start_all();
        wait_until("the old leader to follow and to catch up", || {
            let Some(status) = cluster.status(old) else { return false };
            let Some(committed) = commit(&cluster, new) else { return false };
            let is_caught_up = status["applied"].as_u64() >= Some(committed);
            // On a busy machine the old leader may win a later election.
            let is_back = status["role"] == "follower" || leads_after(&cluster, old, new_term);
            is_back && is_caught_up
        });
    }
    load.stop();
    read_everything(&recorder, &cluster.client_ports());
    cluster.wait_until_replicas_agree();
    let tally = recorder.judge(&cluster.folder);
    report(&format!("failover: {tally:?}"));
    report(&format!("failover, time without a leader: {}", times(&without_leader)));
    report(&format!("failover, time until the next write: {}", times(&without_writes)));
    without_leader.sort_unstable();
    let median = without_leader[without_leader.len() / 2];
    let goal = ELECTION_TIMEOUT * 2;
    let verdict = if median < goal { "reached" } else { "missed" };
    report(&format!("failover, goal of {} ms: {verdict}", goal.as_millis()));
}

fn term(cluster: &Cluster, index: usize) -> u64 {
    wait_for("a status", || cluster.status(index)?["term"].as_u64())
}

fn commit(cluster: &Cluster, index: usize) -> Option<u64> {
    cluster.status(index)?["commit"].as_u64()
}

fn leads_after(cluster: &Cluster, index: usize, term: u64) -> bool {
    let status = cluster.status(index).unwrap_or_default();
    status["role"] == "leader" && status["term"].as_u64() > Some(term)
}
