//! The third exercise: two of five nodes are isolated. Also tests links that fail in other ways.

use std::{
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use harness::{
    Cluster, SHORT_REQUEST_TIMEOUT, TIMEOUT, holds_for,
    http::{Client, Outcome},
    wait_for, wait_until,
};

use crate::support::{
    load::{Load, read_everything, wait_for_writes},
    recorder::Recorder,
    report::report,
};

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn the_majority_keeps_serving_while_the_minority_refuses_requests_and_later_catches_up() {
    partition(TIMEOUT);
}

/// A refusal takes the node's own timeout and some time for the connection.
#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_the_minority_refuses_in_time() {
    partition(Duration::from_secs(3));
}

/// Cuts off two nodes, with and without the leader. Each of their refusals must arrive within `limit`.
fn partition(limit: Duration) {
    let cluster = Cluster::start_with_network("partition", 5, &SHORT_REQUEST_TIMEOUT);
    let recorder = Arc::new(Recorder::new());
    let load = Load::start(&recorder, &cluster.client_ports(), 10);
    for has_leader in [true, false] {
        wait_for_writes(&recorder, 30);
        let leader = cluster.wait_for_leader();
        let first = if has_leader { leader } else { (leader + 1) % 5 };
        let other = (0..5).rfind(|index| *index != leader && *index != first);
        cut_off(&cluster, &recorder, [first, other.expect("there are five nodes")], limit);
    }
    load.stop();
    read_everything(&recorder, &cluster.client_ports());
    cluster.wait_until_replicas_agree();
    report(&format!("partition: {:?}", recorder.judge(&cluster.folder)));
}

fn cut_off(cluster: &Cluster, recorder: &Recorder, minority: [usize; 2], limit: Duration) {
    let majority: Vec<usize> = (0..5).filter(|index| !minority.contains(index)).collect();
    let inside = cluster.wait_for_leader();
    put(cluster, inside, "shared", "before");
    cluster.wait_until_replicated("shared", "before");
    cluster.network().cut_off(&minority);

    wait_until("a leader of the majority", || {
        let leader = cluster.wait_for_leader_among(&majority);
        cluster.client(leader).put("shared", "after").is_ok_and(|response| response.status == 200)
    });
    wait_for_writes(recorder, 20);
    for index in &majority {
        let response = cluster.client(*index).get("/kv/shared").unwrap();
        assert_eq!(response.json()["value"], "after", "a read from the majority");
    }
    thread::scope(|scope| {
        for index in minority {
            scope.spawn(move || refuses(cluster, index, limit));
        }
    });

    cluster.network().heal();
    cluster.wait_until_replicated("shared", "after");
    for index in minority {
        wait_until("a write through a node that was cut off", || {
            cluster.client(index).put("healed", "yes").is_ok_and(|response| response.status == 200)
        });
    }
}

/// Checks a node that can reach at most one other node: it promptly refuses requests that need a majority, and still
/// serves reads from its local replica.
fn refuses(cluster: &Cluster, index: usize, limit: Duration) {
    let in_time = |request: fn(&mut Client) -> Outcome| {
        let start = Instant::now();
        let response = request(&mut cluster.client_without_retries(index)).unwrap();
        assert!(start.elapsed() < limit, "an answer after {:?}", start.elapsed());
        response
    };
    let start = Instant::now();
    // A leader that has not noticed its isolation may accept a write whose outcome is then unknown.
    let refused = wait_for("a refusal", || {
        assert!(start.elapsed() < limit * 3, "a leader without majority steps down");
        Some(in_time(|client| client.put("minority", "1")))
            .filter(|response| response.status != 504)
    });
    assert_eq!(refused.error(), (503, "no_leader".to_owned()));
    assert!(refused.header("retry-after").is_some(), "{refused:?}");
    let read = in_time(|client| client.get("/kv/shared"));
    assert_eq!(read.status, 503, "{}", read.text);
    assert!(read.header("retry-after").is_some(), "{read:?}");
    assert_eq!(in_time(|client| client.get("/ready")).status, 503);
    let stale = in_time(|client| client.get("/kv/shared?consistency=stale"));
    assert_eq!((stale.status, &stale.json()["value"]), (200, &"before".into()));
}

fn put(cluster: &Cluster, index: usize, key: &str, value: &str) {
    wait_until("a write", || {
        cluster.client(index).put(key, value).is_ok_and(|response| response.status == 200)
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_follower_that_was_cut_off_does_not_disturb_the_leader() {
    let mut cluster = Cluster::with_network("return", 3);
    cluster.start_all_steady(&SHORT_REQUEST_TIMEOUT);
    // The first node is the follower that is cut off, because only it has a short election timeout.
    let leader = cluster.wait_for_leader();
    let follower = 0;
    put(&cluster, leader, "a", "1");
    let term = |index: usize| cluster.status(index).expect("the node answers")["term"].as_u64();
    let before = term(leader);
    cluster.network().cut_off(&[follower]);
    wait_until("the follower to stand for election", || {
        cluster.status(follower).is_some_and(|status| status["role"] != "follower")
    });
    holds_for(Duration::from_millis(700), "an isolated node does not increase its term", || {
        term(follower) == before
    });
    cluster.network().heal();
    put(&cluster, follower, "a", "2");
    assert_eq!(term(leader), before, "its return causes no election");
    cluster.wait_until_replicated("a", "2");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn links_that_work_one_way_only_or_slowly_do_not_stop_the_cluster() {
    let cluster = Cluster::start_with_network("one-way", 3, &SHORT_REQUEST_TIMEOUT);
    let recorder = Arc::new(Recorder::new());
    let load = Load::start(&recorder, &cluster.client_ports(), 8);
    let others = |index: usize| [(index + 1) % 3, (index + 2) % 3];

    // Nobody receives messages from the leader.
    let leader = cluster.wait_for_leader();
    others(leader).iter().for_each(|other| cluster.network().cut(leader, *other));
    let next = cluster.wait_for_leader_among(&others(leader));
    wait_for_writes(&recorder, 10);
    cluster.network().heal();

    // The leader's messages arrive, but it receives none: it must step down by itself.
    others(next).iter().for_each(|other| cluster.network().cut(*other, next));
    cluster.wait_for_leader_among(&others(next));
    wait_for_writes(&recorder, 10);
    cluster.network().heal();

    // One follower loses its link to the leader, but still reaches the other follower.
    let leader = cluster.wait_for_leader();
    let follower = others(leader)[0];
    cluster.network().cut(leader, follower);
    cluster.network().cut(follower, leader);
    wait_for_writes(&recorder, 10);
    cluster.network().heal();

    // The links of one node are slow.
    cluster.network().slow_down(cluster.wait_for_leader(), Duration::from_millis(15));
    wait_for_writes(&recorder, 10);
    cluster.network().heal();

    load.stop();
    read_everything(&recorder, &cluster.client_ports());
    cluster.wait_until_replicas_agree();
    report(&format!("one-way and slow links: {:?}", recorder.judge(&cluster.folder)));
}
