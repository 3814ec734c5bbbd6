//! Measures writes while other clients are blocked in `BLPOP`.

use std::{
    thread,
    time::{Duration, Instant},
};

use ::load::ClosedLoop;

use super::{
    benchmark::{VALUE_BYTES, send_command},
    server::{Server, ServerKind},
};
use crate::{plan::Plan, redis_commands::connect, speed::Speed};

/// Connections and caches warm up before the measurement.
const WARM_UP: Duration = Duration::from_millis(300);

/// How long the clients may take to block.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Measures `SET` of one client on a new server, ours or Redis, while `count` others each wait for a list.
///
/// # Errors
/// If the server cannot be measured.
pub(crate) fn write_beside_pops(plan: &Plan, is_ours: bool, count: usize) -> Result<Speed, String> {
    let kind = if is_ours { ServerKind::One } else { ServerKind::Redis };
    let server = Server::start(&plan.shared, kind, None)?;
    let block = |number| {
        let mut connection = connect(server.port())?;
        let sent = connection.send(format!("blpop list:{number} 0\r\n").as_bytes());
        sent.map(|()| connection).map_err(|error| error.to_string())
    };
    let _blocked = (0..count).map(block).collect::<Result<Vec<_>, String>>()?;
    wait_until_blocked(&server, count)?;

    let mut writer = connect(server.port())?;
    let value = "x".repeat(VALUE_BYTES);
    let before = server.cpu_time();
    let load = ClosedLoop::start(WARM_UP, plan.duration);
    for number in (0..10_000).cycle() {
        let Some(sent_at) = load.next_request() else { break };
        let reply = writer.call(&["set", &format!("key:{number}"), &value]);
        if let Some(error) = reply.map_err(|error| error.to_string())?.error() {
            return Err(error.to_owned());
        }
        load.record(sent_at, true);
    }
    let cpu_time = server.cpu_time().saturating_sub(before);
    wait_until_blocked(&server, count)?;
    Ok(Speed::of(&load.measurement(), cpu_time))
}

fn wait_until_blocked(server: &Server, count: usize) -> Result<(), String> {
    let deadline = Instant::now() + START_TIMEOUT;
    let expected = format!("blocked_clients:{count}");
    while !send_command(server.port(), "info clients")?.lines().any(|line| line == expected) {
        if Instant::now() > deadline {
            return Err(format!("the server does not report {expected}"));
        }
        thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}
