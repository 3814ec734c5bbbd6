//! Data that expires between a backup and its restore cannot be read.

use std::{net::TcpStream, thread};

use harness::{Cluster, Node, free_port, http::retry, wait_for, wait_until};

use super::{TO_REDIS, redis, run_ok};
use crate::support::steady::start_node;

#[test]
fn keys_and_fields_that_expired_since_the_backup_are_never_read_after_a_restore() {
    let (mut old, port) = start_node("store", &[]);
    let date_ms = host_io::wall_ms() + 500;
    let key = format!("set key 1 pxat {date_ms}");
    let field = format!("hpexpireat hash {date_ms} fields 1 gone");
    redis(port + TO_REDIS, &["hset hash gone 1 kept 1", &key, &field]);
    old.kill_all();
    let file = old.folder.join("dates.backup").display().to_string();
    run_ok(&["backup", &file, "--dir", old.nodes[0].folder.to_str().unwrap()]);
    wait_until("the date passes", || host_io::wall_ms() > date_ms);

    // The first node cannot be elected alone, so the reads below wait and are served as soon as there is a leader.
    let mut new = Cluster::new("expired", 2);
    let redis_port = free_port();
    new.add_options(&["--system", "store", "--restore", &file]);
    new.nodes[0].add_options(&["--redis-address", &format!("127.0.0.1:{redis_port}")]);
    new.nodes.iter_mut().for_each(Node::start);
    let port = new.nodes[0].client_port;
    wait_until("the node listens", || TcpStream::connect(("127.0.0.1", redis_port)).is_ok());
    thread::scope(|scope| {
        for level in ["strong", "eventual"] {
            let path = format!("/key/key?consistency={level}");
            scope.spawn(move || {
                assert_eq!(retry(port, "GET", &path, "", "").status, 404, "{level}");
            });
        }
        let fields = wait_for("the hash is read", || {
            Some(redis(redis_port, &["hkeys hash"])).filter(|reply| !reply.starts_with('-'))
        });
        assert_eq!(fields, "*1\r\n$4\r\nkept\r\n");
    });
}
