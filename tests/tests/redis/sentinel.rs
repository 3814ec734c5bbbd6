//! Clients that ask Sentinels for the master. Every node answers as one.

use harness::{wait_for, wait_until};

use crate::redis::{
    resp::{Connection, Reply, text},
    servers::Server,
};

/// The port of the master according to a node.
fn master_port(client: &mut Connection) -> u16 {
    let args = ["sentinel", "get-master-addr-by-name", "main"];
    match client.execute(&args).unwrap() {
        Reply::List(address) => match &address[..] {
            [host, Reply::Bulk(port)] if *host == text("127.0.0.1") => port.parse().unwrap(),
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    }
}

/// Waits until all nodes name the same master, and returns the index of its node.
fn master(clients: &mut [Connection], server: &Server) -> usize {
    wait_for("all nodes name the same master", || {
        let ports: Vec<u16> = clients.iter_mut().map(master_port).collect();
        server.ports.iter().position(|master| ports.iter().all(|port| port == master))
    })
}

/// Waits until the node has looked up the master. The task that does so, at least in every third round, also takes a
/// sample of the traffic in each round.
fn wait_until_master_is_noticed(client: &mut Connection) {
    let mut sample = || client.info("stats", "instantaneous_output_kbps");
    for _ in 0..5 {
        let last = sample();
        wait_until("the node takes a sample", || sample() != last);
    }
}

#[test]
fn clients_are_told_when_the_master_changes() {
    let mut server = Server::archipel(3);
    let mut clients = [0, 1, 2].map(|node| server.open(node));
    let mut subscribers = [0, 1, 2].map(|node| server.open(node));
    for (client, subscriber) in clients.iter_mut().zip(&mut subscribers) {
        wait_until("each node shows the two others", || {
            let reply = client.execute(&["sentinel", "sentinels", "main"]).unwrap();
            matches!(reply, Reply::List(others) if others.len() == 2)
        });
        subscriber.execute(&["subscribe", "+switch-master"]).unwrap();
    }
    let old = master(&mut clients, &server);
    let other = (old + 1) % 3;
    wait_until_master_is_noticed(&mut clients[other]);
    server.kill(old);
    let begin = format!("main 127.0.0.1 {} 127.0.0.1 ", server.ports[old]);
    let new: u16 = wait_for("the switch is announced", || {
        let reply = subscribers[other].read().unwrap();
        let Reply::List(message) = &reply else { panic!("{reply:?}") };
        let [_, _, Reply::Bulk(text)] = &message[..] else { panic!("{reply:?}") };
        Some(text.strip_prefix(&begin)?.parse().unwrap())
    });
    assert_ne!(new, server.ports[old]);
    assert_eq!(master_port(&mut Connection::open(new).unwrap()), new);
}

#[test]
fn the_advertised_address_is_returned() {
    let server = Server::archipel_with(1, &["--redis-advertised", "db.example.org:16379"]);
    let mut client = server.open(0);
    let address = Reply::List(vec![text("db.example.org"), text("16379")]);
    let args = ["sentinel", "get-master-addr-by-name", "mymaster"];
    wait_until("the address is announced", || client.execute(&args).unwrap() == address);
}
