//! Clients during a failover: locks and elections are kept, and a watch misses nothing.

use harness::wait_until;
use serde_json::Value;

use super::{Etcdctl, background::BackgroundCommand, run_at};

impl Etcdctl {
    /// The index of the leader.
    fn leader(&self) -> usize {
        let output = self.ok(&["endpoint", "status", "-w", "json"]);
        let statuses: Vec<Value> = serde_json::from_str(&output).unwrap();
        let leads = |one: &Value| one["Status"]["leader"] == one["Status"]["header"]["member_id"];
        statuses.iter().position(leads).expect("one leads")
    }

    /// Kills the leader and waits until the others serve. Returns its index.
    fn kill_leader(&mut self) -> usize {
        let leader = self.leader();
        self.cluster.kill_member(leader);
        for index in [(leader + 1) % 3, (leader + 2) % 3] {
            let address = self.cluster.nodes[index].address();
            wait_until("another leader", || {
                run_at(&address, &["put", "after", "failover"]).status.success()
            });
        }
        leader
    }
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_lock_outlives_the_leader() {
    let mut etcdctl = Etcdctl::start();
    let holder = BackgroundCommand::start(&etcdctl, &["lock", "door", "--ttl", "60"]);
    let lock_key = holder.next();
    let leader = etcdctl.kill_leader();
    let first = etcdctl.ok(&["get", "door", "--prefix", "--keys-only", "--limit=1"]);
    assert_eq!(first.trim(), lock_key, "it is still held by the same");
    etcdctl.cluster.start_member(leader);
    holder.stop();
    let next = etcdctl.ok(&["lock", "door", "--", "echo", "mine"]);
    assert_eq!(next, "mine\n");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn an_elected_candidate_stays_elected_after_a_failover() {
    let mut etcdctl = Etcdctl::start();
    let first = BackgroundCommand::start(&etcdctl, &["elect", "chair", "anna"]);
    let key = first.next();
    let second = BackgroundCommand::start(&etcdctl, &["elect", "chair", "bert"]);
    // A candidate does not retry its first writes, so they must have succeeded before the failover.
    wait_until("a second candidate", || {
        let keys = etcdctl.ok(&["get", "chair/", "--prefix", "--keys-only"]);
        keys.matches("chair/").count() == 2
    });
    etcdctl.kill_leader();
    assert_eq!(etcdctl.ok(&["get", &key]), format!("{key}\nanna\n"));
    first.stop();
    assert!(second.next().starts_with("chair/"));
    assert_eq!(second.next(), "bert");
    second.stop();
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_watch_continues_across_a_failover_without_gaps_or_duplicates() {
    let mut etcdctl = Etcdctl::start();
    let watch = BackgroundCommand::start(&etcdctl, &["watch", "n/", "--prefix", "--rev=2"]);
    let put = |etcdctl: &Etcdctl, number: usize| {
        // A put that fails for lack of a leader may still have taken effect, so each attempt writes only if the key is
        // missing.
        wait_until("a put", || {
            let key = format!("n/{number}");
            let txn = format!("version(\"{key}\") = \"0\"\n\nput {key} {number}\n\n\n");
            etcdctl.run_with_input(&["txn"], &txn).code == Some(0)
        });
    };
    (0..20).for_each(|number| put(&etcdctl, number));
    let leader = etcdctl.kill_leader();
    (20..40).for_each(|number| put(&etcdctl, number));
    etcdctl.cluster.start_member(leader);
    (40..50).for_each(|number| put(&etcdctl, number));
    let events: Vec<String> = (0..50).map(|_| watch.take(3).join(" ")).collect();
    let expected: Vec<String> = (0..50).map(|number| format!("PUT n/{number} {number}")).collect();
    assert_eq!(events, expected);
    watch.stop();
}
