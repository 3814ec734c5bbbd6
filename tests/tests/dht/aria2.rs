//! Tests with Debian's aria2.

use std::net::TcpListener;

use harness::{Folder, Process, command, free_port, require_program, wait_until};

use crate::dht::network::Network;

const HASH: &str = "89abcdef0123456789abcdef0123456789abcdef";

/// Starts aria2 with a magnet link, so that it finds peers only through the hash table.
fn aria2(folder: &Folder, node: u16, port: u16) -> Process {
    require_program("aria2c");
    let mut command = command("aria2c");
    command
        .current_dir(folder.path())
        .arg(format!("magnet:?xt=urn:btih:{HASH}"))
        .arg(format!("--dht-entry-point=127.0.0.1:{node}"))
        .arg(format!("--dht-file-path={}", folder.join("dht.dat").display()))
        .args([format!("--listen-port={port}"), format!("--dht-listen-port={}", free_port())])
        .args([
            "--no-conf=true",
            "--interface=127.0.0.1",
            "--disable-ipv6=true",
            "--enable-dht=true",
        ])
        .args(["--bt-enable-lpd=false", "--enable-peer-exchange=false", "--summary-interval=1"]);
    Process::watch(&mut command)
}

#[test]
#[ignore = "needs aria2c: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn aria2_contacts_the_announced_peer_and_its_announcement_is_found() {
    let network = Network::up(10);
    let folder = Folder::new("aria2");
    let port = free_port();
    let peer = TcpListener::bind("127.0.0.1:0").unwrap();
    peer.set_nonblocking(true).unwrap();
    network.run_dht(2, &["announce", HASH, &peer.local_addr().unwrap().port().to_string()]);
    let _aria2 = aria2(&folder, network.port(7), port);
    wait_until("aria2 calls the peer", || peer.accept().is_ok());
    let own = format!("127.0.0.1:{port}");
    wait_until("aria2 is found", || {
        network.run_dht(5, &["peers", HASH]).lines().any(|peer| peer == own)
    });
}
