//! The pages that commands serve survive more idle connections than the open-file limit allows.

use std::{io::Write, net::TcpStream};

use harness::{
    Folder, Process, command, free_port, free_ports, free_shop_ports, http, program,
    require_open_files, wait_for, wait_until,
};

/// An open-file limit. A process can raise a soft limit.
#[derive(Clone, Copy, Debug)]
enum Limit {
    Soft(usize),
    Hard(usize),
}

fn request(port: u16) -> String {
    http::text_of("GET", "/", &format!("host: 127.0.0.1:{port}\r\n"), "")
}

fn next_status(port: u16) -> u16 {
    wait_for("the server responds", || http::raw(port, request(port).as_bytes())).status
}

/// Runs archipel with the arguments in `line` until it prints `ready`. Then opens 44 more connections to `port` than
/// the limit allows. `usual` is the normal status of `GET /` on that port.
fn overload(limit: Limit, line: &str, ready: &str, port: u16, usual: u16) {
    require_open_files(2000);
    let (flag, open_files, overloaded) = match limit {
        Limit::Soft(count) => ("-Sn", count, usual),
        Limit::Hard(count) => ("-n", count, 503),
    };
    let folder = Folder::new("open-files");
    let mut shell = command("sh");
    shell.args(["-ec", &format!("ulimit {flag} {open_files}; exec \"$0\" {line}")]).arg(program());
    shell.current_dir(folder.path()).env("XDG_STATE_HOME", folder.join("state"));
    let server = Process::watch(&mut shell);
    server.wait_for_line(ready);

    let mut idle = Vec::new();
    for number in 0..open_files + 44 {
        // The listen backlog holds only 128 connections. Waiting for a response ensures that the earlier ones have been
        // accepted.
        if number % 100 == 0 {
            next_status(port);
        }
        idle.push(TcpStream::connect(("127.0.0.1", port)).unwrap());
    }
    assert_eq!(next_status(port), overloaded, "{line}, {limit:?}");
    // The oldest connection still works, so the server did not simply wait for the idle connections to time out.
    let mut oldest = idle.swap_remove(0);
    oldest.set_read_timeout(Some(harness::TIMEOUT)).unwrap();
    oldest.write_all(request(port).as_bytes()).unwrap();
    assert_eq!(
        http::read_response(oldest).map(|response| response.status),
        Some(usual),
        "{line}, {limit:?}"
    );
    drop(idle);
    wait_until("the server has room again", || next_status(port) == usual);
}

#[test]
#[ignore = "needs 2,000 open files: `cargo xtask ci --only real` runs it"]
fn learn_and_play_survive_idle_connections() {
    for (name, ready) in [("learn --lang en", "The course is at"), ("play", "The cluster is at")] {
        // With a limit of 64, the connections that are being refused use up the last descriptors, so that `accept`
        // fails.
        for limit in [Limit::Soft(256), Limit::Hard(256), Limit::Hard(64)] {
            let port = free_port();
            overload(limit, &format!("{name} --no-open --port {port}"), ready, port, 200);
        }
    }
}

#[test]
#[ignore = "needs 2,000 open files: `cargo xtask ci --only real` runs it"]
fn the_controls_of_up_survive_idle_connections() {
    for limit in [Limit::Soft(256), Limit::Hard(256)] {
        let port = free_port();
        let line = format!("up --nodes 1 --port {} --controls 127.0.0.1:{port}", free_ports(1));
        // The requests carry no token, so the usual status is 401.
        overload(limit, &line, "All nodes are up", port, 401);
    }
}

#[test]
#[ignore = "needs 2,000 open files: `cargo xtask ci --only real` runs it"]
fn the_page_of_the_shop_survives_idle_connections() {
    let port = free_shop_ports();
    let line = format!("shop --dir data --port {port}");
    overload(Limit::Soft(256), &line, "The shop is open", port, 200);
}
