//! Data folders and clusters belong to one system.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use harness::{Cluster, Folder, Node, TIMEOUT, Up, free_ports, http::Client};

use super::{SYSTEM, email, put};
use crate::support::steady::run;

#[test]
fn a_data_folder_belongs_to_one_system() {
    let mut cluster = Cluster::start_steady("queue-folder", 1, &SYSTEM);
    put(&mut cluster.client(0), &email("x"));
    let node = &mut cluster.nodes[0];
    assert!(node.stop().success());
    let with = node.options.clone();
    node.options.clear();
    harness::run(&mut node.command()).expect(2, "contains a node of the system queue, not kv");
    node.options = with;
    cluster.start_all();
    assert_eq!(cluster.client(0).get("/stats").unwrap().json()["pending"], 1);
}

#[test]
fn a_node_does_not_join_a_cluster_of_another_system() {
    let cluster = Cluster::start_steady("queue-join", 1, &SYSTEM);
    let mut stranger = Node::new(&cluster.folder, "stranger");
    stranger.options = vec!["--join".to_owned(), cluster.nodes[0].address()];
    harness::run(&mut stranger.command()).expect(2, "The cluster to join runs queue");
}

#[test]
fn up_remembers_its_system_and_gives_each_node_a_port_for_beanstalkd() {
    let folder = Folder::new("queue-up");
    let data = folder.join("data");
    let port = free_ports(1);
    let mut up = Up::start_with(&SYSTEM, &data, port, 1, &[]);
    let mut stream = TcpStream::connect(("127.0.0.1", port + 8299)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(b"put 0 0 9 1\r\nx\r\n").unwrap();
    let mut reply = [0; 12];
    stream.read_exact(&mut reply).unwrap();
    assert_eq!(&reply, b"INSERTED 1\r\n");
    assert_eq!(Client::new(port).with_retries().get("/stats").unwrap().json()["pending"], 1);
    assert!(up.process.stop().success());
    run(&["up", "--dir", data.to_str().unwrap(), "--system", "kv"])
        .expect(2, "contains a cluster of the system queue");
}
