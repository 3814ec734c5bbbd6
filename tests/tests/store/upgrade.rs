//! A rolling upgrade of a Redis-compatible store from an earlier build to this one, while clients append to a list.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
    time::Duration,
};

use harness::{wait_for, wait_until};

use super::SYSTEM;
use crate::{
    operations::upgrade::{WRITES, create_old, upgrade},
    redis::resp::{Connection, Reply, text},
    support::{load::Load, report::report},
};

/// The pause of a client after each reply.
const PAUSE: Duration = Duration::from_millis(5);

/// Returns the step of a client that appends a new item at the node with this port. No item is sent twice, because
/// `RPUSH` is not idempotent.
fn appender(port: u16, acknowledged: Arc<Mutex<Vec<String>>>) -> impl FnMut() + Send + 'static {
    let mut connection: Option<Connection> = None;
    let mut serial = 0_u64;
    move || {
        if connection.is_none() {
            connection = Connection::open(port).ok();
        }
        let Some(open) = &mut connection else { return };
        serial += 1;
        let item = format!("{port}-{serial}");
        match open.execute(&["rpush", "items", item.as_str()]) {
            Ok(Reply::Integer(_)) => acknowledged.lock().unwrap().push(item),
            Ok(Reply::Error(_)) | Err(_) => connection = None,
            Ok(reply) => panic!("a reply that no client should get to RPUSH: {reply:?}"),
        }
    }
}

/// Reads the list at the node with this port.
fn read_items(port: u16) -> Vec<Reply> {
    wait_for("the list", || {
        let reply = Connection::open(port).ok()?.execute(&["lrange", "items", "0", "-1"]).ok()?;
        let Reply::List(items) = reply else { return None };
        Some(items)
    })
}

#[test]
#[ignore = "needs the program of an earlier build: `cargo xtask soak --upgrade` runs it"]
fn soak_an_upgrade_of_a_redis_store_loses_and_repeats_no_write() {
    let mut cluster = create_old("redis-upgrade", &SYSTEM);
    let ports = cluster.add_ports("--redis-address");
    cluster.start_all();
    let acknowledged = Arc::new(Mutex::new(Vec::<String>::new()));
    let count = || acknowledged.lock().unwrap().len() as u64;
    let appenders = ports.iter().map(|port| appender(*port, Arc::clone(&acknowledged)));
    let load = Load::repeat(PAUSE, appenders);
    upgrade(&mut cluster, || {
        let goal = count() + WRITES;
        wait_until("more acknowledged writes", || count() >= goal);
    });
    load.stop();
    let acknowledged = acknowledged.lock().unwrap();
    for port in ports {
        let items = read_items(port);
        let found: BTreeSet<&Reply> = items.iter().collect();
        assert_eq!(found.len(), items.len(), "no item is there twice");
        let lost: Vec<&String> =
            acknowledged.iter().filter(|item| !found.contains(&text(item))).collect();
        assert!(
            lost.is_empty(),
            "{} of {} items are lost: {lost:?}",
            lost.len(),
            acknowledged.len()
        );
    }
    report(&format!(
        "Redis-compatible store upgraded: each node has each of {} acknowledged items once",
        acknowledged.len()
    ));
}
