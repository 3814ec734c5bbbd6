//! Kills a filled server while it is being written to, and measures how long it takes to serve again.

use std::{
    thread,
    time::{Duration, Instant},
};

use super::{
    benchmark::{self, Load},
    server::Server,
};
use crate::process;

/// How long the writes last before the kill. By then archipel is flushing, and further writes are queued behind it.
const WRITE_TIME: Duration = Duration::from_secs(3);

/// A server that takes longer to restart counts as broken.
const RESTART_TIME_MAX: Duration = Duration::from_secs(600);

const POLL: Duration = Duration::from_millis(10);

/// The figures of one crash.
#[derive(Clone, Copy, Debug)]
pub(super) struct Crash {
    /// The most memory that the leader's process had used before it was killed.
    pub(super) peak_bytes: u64,
    /// The time from the start of the processes to the first successful read.
    pub(super) restart: Duration,
}

/// Kills all processes of a server during writes to `keys` random keys, and starts them again.
///
/// # Errors
/// If the server does not serve again.
pub(super) fn measure(server: &mut Server, keys: u64) -> Result<Crash, String> {
    let mut writer = benchmark::start_endless(server.port(), &Load::fill(keys))?;
    thread::sleep(WRITE_TIME);
    let peak_bytes = process::peak_bytes(server.pid());
    server.kill();
    // The writer may have ended already, because its connections were closed.
    let _ = writer.kill();
    let _ = writer.wait();
    let start = Instant::now();
    server.start_processes()?;
    // Redis accepts connections while it loads its data, and responds with an error.
    while let Err(error) = benchmark::send_command(server.port(), "get key:000000000000") {
        if start.elapsed() > RESTART_TIME_MAX {
            return Err(format!("the server does not serve after its restart: {error}"));
        }
        thread::sleep(POLL);
    }
    Ok(Crash { peak_bytes, restart: start.elapsed() })
}
