//! What the nodes' own TCP sees of a link that drops packets, over IPv4 and IPv6.

use std::{
    io::{ErrorKind, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use rustix::net::sockopt;

use crate::{Impact, Network};

const PATIENCE: Duration = Duration::from_secs(60);
const SECOND: Duration = Duration::from_secs(1);

/// Two nodes. The first reaches the listener of the second through a proxy.
struct Nodes {
    network: Network,
    listener: TcpListener,
}

impl Nodes {
    fn new(host: &str) -> Self {
        Self {
            network: Network::on_demand(&[0, 0]),
            listener: TcpListener::bind((host, 0)).unwrap(),
        }
    }

    fn proxy(&self) -> SocketAddr {
        self.network.routes().proxy(0, 1, self.listener.local_addr().unwrap()).unwrap()
    }

    /// Returns both ends of a connection that has just carried data in each direction.
    fn connect(&self) -> [TcpStream; 2] {
        let ends = [TcpStream::connect(self.proxy()).unwrap(), self.listener.accept().unwrap().0];
        for [mut from, mut to] in [[&ends[0], &ends[1]], [&ends[1], &ends[0]]] {
            to.set_read_timeout(Some(PATIENCE)).unwrap();
            from.write_all(b"x").unwrap();
            to.read_exact(&mut [0]).unwrap();
        }
        ends
    }

    /// Cuts the link, and waits until all its sockets drop packets.
    fn cut(&self) {
        self.network.partition(&[0]);
        let blackhole = &self.network.direction(0, 1).blackhole;
        self.wait_until(|| {
            let state = blackhole.state();
            state.is_active && state.members.iter().all(|member| member.drop_count.is_some())
        });
    }

    fn wait_until(&self, holds: impl Fn() -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while !holds() {
            assert!(Instant::now() < deadline);
            self.network.drop_packets();
            thread::yield_now();
        }
    }
}

fn read_error(mut stream: &TcpStream) -> ErrorKind {
    stream.read(&mut [0]).unwrap_err().kind()
}

fn assert_timers_of_tcp_fire(host: &str) {
    let nodes = Nodes::new(host);
    let idle = nodes.connect();
    let busy = nodes.connect();
    nodes.cut();

    for stream in &idle {
        sockopt::set_tcp_keepidle(stream, SECOND).unwrap();
        sockopt::set_tcp_keepintvl(stream, SECOND).unwrap();
        sockopt::set_tcp_keepcnt(stream, 1).unwrap();
        sockopt::set_socket_keepalive(stream, true).unwrap();
    }
    for mut stream in &busy {
        sockopt::set_tcp_user_timeout(stream, 500).unwrap();
        stream.write_all(b"x").unwrap();
    }
    let connected = TcpStream::connect_timeout(&nodes.proxy(), SECOND);
    assert_eq!(connected.unwrap_err().kind(), ErrorKind::TimedOut);
    // An expired read timeout would be `WouldBlock`.
    for stream in idle.iter().chain(&busy) {
        assert_eq!(read_error(stream), ErrorKind::TimedOut);
    }

    nodes.network.drop_packets();
    assert!(nodes.network.impact_count(Impact::Stopped) >= 5);
    nodes.network.heal();
    nodes.connect();
}

#[test]
#[ignore = "needs IPv6 and a minimum TTL: `cargo xtask ci --only models` runs it"]
fn keepalive_the_user_timeout_and_a_connect_timeout_fire_at_both_ends_of_a_cut_link() {
    thread::scope(|scope| {
        for host in ["127.0.0.1", "::1"] {
            scope.spawn(|| assert_timers_of_tcp_fire(host));
        }
    });
}

#[test]
#[ignore = "needs a minimum TTL: `cargo xtask ci --only models` runs it"]
fn dropped_data_arrives_with_the_first_retransmission_after_the_repair() {
    let nodes = Nodes::new("127.0.0.1");
    let [mut sender, mut receiver] = nodes.connect();
    nodes.cut();
    assert_eq!(nodes.network.time_until_retransmission(), None);
    sender.write_all(b"late").unwrap();
    nodes.wait_until(|| nodes.network.time_until_retransmission().is_some());

    nodes.network.heal();
    let mut received = [0; 4];
    receiver.read_exact(&mut received).unwrap();
    assert_eq!(&received, b"late");
    nodes.wait_until(|| nodes.network.time_until_retransmission().is_none());
}

#[test]
#[ignore = "needs a minimum TTL: `cargo xtask ci --only models` runs it"]
fn a_connection_that_was_aborted_during_a_cut_ends_only_after_the_repair() {
    let nodes = Nodes::new("127.0.0.1");
    let [sender, mut receiver] = nodes.connect();
    nodes.cut();
    sockopt::set_socket_linger(&sender, Some(Duration::ZERO)).unwrap();
    drop(sender);
    receiver.set_read_timeout(Some(SECOND / 4)).unwrap();
    assert_eq!(read_error(&receiver), ErrorKind::WouldBlock);

    nodes.network.heal();
    receiver.set_read_timeout(Some(PATIENCE)).unwrap();
    assert_eq!(receiver.read(&mut [0]).unwrap(), 0);
}

#[test]
#[ignore = "needs a minimum TTL: `cargo xtask ci --only models` runs it"]
fn a_proxy_that_is_opened_during_a_cut_accepts_no_connection() {
    let nodes = Nodes::new("127.0.0.1");
    nodes.cut();
    let connected = TcpStream::connect_timeout(&nodes.proxy(), SECOND / 4);
    assert_eq!(connected.unwrap_err().kind(), ErrorKind::TimedOut);
}
