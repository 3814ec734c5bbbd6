//! Nodes report how many clients have subscribed to each channel, and `PUBLISH` counts them.

use kernel::{Bytes, ClusterTime, FormatVersion, Incarnation, NodeId};
use store::{Command, NodeReport, REPORT_TIMEOUT_NS, SubscriptionKind};

use crate::replica::{Replica, parse_commands};

use SubscriptionKind::{Channel, Pattern, Shard};

/// Applies a report, and returns whether the node was known.
fn report(
    replica: &mut Replica,
    node: u64,
    incarnation: u64,
    changes: &[(SubscriptionKind, &'static str, u32)],
) -> bool {
    let changes = changes.iter().map(|(kind, name, count)| (*kind, Bytes::from(*name), *count));
    let report = NodeReport {
        node: NodeId(node),
        incarnation: Incarnation(incarnation),
        address: format!("node{node}:6379"),
        changes: changes.collect(),
    };
    replica.apply(&Command::Report(report)) == ":1\r\n"
}

#[test]
fn a_message_reaches_the_subscribers_of_all_nodes() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    assert!(!report(&mut replica, 1, 1, &[(Channel, "news", 2), (Pattern, "n*", 1)]));
    assert!(!report(&mut replica, 2, 1, &[(Channel, "news", 3), (Shard, "news", 7)]));
    assert!(report(&mut replica, 1, 1, &[]), "it has reported before");
    assert_eq!(replica.run("publish news x"), ":6\r\n");
    assert_eq!(replica.run("publish name x"), ":1\r\n");
    assert_eq!(replica.run("spublish news x"), ":7\r\n");
    let view = replica.read_view();
    let counts = store::subscriber_counts(&view, Channel, &["news".into(), "other".into()]);
    assert_eq!(counts.unwrap(), [5, 0]);
    assert_eq!(store::redis_addresses(&view).unwrap()[&NodeId(2)], "node2:6379");
    report(&mut replica, 1, 1, &[(Channel, "news", 0)]);
    assert_eq!(replica.run("publish news x"), ":4\r\n");
}

/// Replicas of earlier versions read the reports again for each message, and must refuse the same entries.
#[test]
fn each_message_of_an_entry_is_as_much_work_as_the_first() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    report(&mut replica, 1, 1, &[(Channel, "news", 2), (Pattern, "n*", 1), (Shard, "news", 7)]);
    report(&mut replica, 2, 1, &[(Pattern, "*s", 4)]);
    let messages = ["spublish news x", "publish news x", "publish name x", "publish other x"];
    assert_eq!(replica.run_all(parse_commands(&messages)), ":7\r\n:7\r\n:1\r\n:0\r\n");
    let [none, first, second] = [0, 1, 2].map(|count| {
        // Set a new key, so that each of these entries writes the metadata and their work is comparable.
        let set = format!("set key{count} x");
        let requests = [vec![&*set], vec!["publish news x"; count]].concat();
        replica.run_all(parse_commands(&requests));
        replica.tables.work()
    });
    assert!(first > none);
    assert_eq!(second - first, first - none);
}

#[test]
fn subscribers_of_a_node_that_has_restarted_or_is_gone_do_not_count() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    report(&mut replica, 1, 1, &[(Channel, "news", 2)]);
    report(&mut replica, 2, 1, &[(Channel, "news", 3)]);
    assert!(!report(&mut replica, 1, 2, &[]), "the node has restarted");
    assert_eq!(replica.run("publish news x"), ":3\r\n");
    assert!(report(&mut replica, 1, 1, &[(Channel, "news", 9)]), "a late report is ignored");
    assert_eq!(replica.run("publish news x"), ":3\r\n");
    replica.now = ClusterTime(replica.now.0 + REPORT_TIMEOUT_NS);
    assert_eq!(replica.run("publish news x"), ":0\r\n");
    assert!(!report(&mut replica, 2, 1, &[]), "it has to report everything again");
    let view = replica.read_view();
    assert!(store::subscriptions_of(&view, Channel).unwrap().is_empty());
}

#[test]
fn subscribers_are_not_counted_while_some_members_run_an_older_version() {
    let mut replica = Replica::new(FormatVersion(6));
    assert_eq!(replica.run("publish news x"), ":0\r\n");
}
