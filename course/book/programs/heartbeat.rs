//! A server sends heartbeats every 10 seconds, and closes a connection after 25 seconds of silence.
//! So it can tell a dead client from a quiet one: neither writes, but the quiet one answers.

use std::collections::BTreeMap;

const HEARTBEAT_INTERVAL_S: u32 = 10;
const TIMEOUT_S: u32 = 25;

/// Ada writes now and then. Ben and Cleo only read.
fn writes(client: &str, now_s: u32) -> bool {
    client == "Ada" && [4, 18, 33].contains(&now_s)
}

/// Cleo's battery is empty after 12 seconds, and nothing tells the server.
fn answers(client: &str, now_s: u32) -> bool {
    client != "Cleo" || now_s < 12
}

fn main() {
    // For each open connection, the server stores only when it last received something.
    let mut last_received_s = BTreeMap::from([("Ada", 0), ("Ben", 0), ("Cleo", 0)]);
    // Time is a number here: nobody really waits.
    for now_s in 1..=40 {
        last_received_s.retain(|client, last_s| {
            if writes(client, now_s) {
                println!("{now_s} s: {client} writes a message");
                *last_s = now_s;
            }
            if now_s.is_multiple_of(HEARTBEAT_INTERVAL_S) {
                if answers(client, now_s) {
                    println!("{now_s} s: {client} answers a heartbeat");
                    *last_s = now_s;
                } else {
                    println!("{now_s} s: {client} does not answer a heartbeat");
                }
            }
            let is_open = now_s - *last_s < TIMEOUT_S;
            if !is_open {
                println!("{now_s} s: {client} was silent for {TIMEOUT_S} s: connection closed");
            }
            is_open
        });
    }
}
