//! Sends inline commands to a Redis server of this machine.

use std::time::Duration;

use resp::{BlockingConnection, Reply};

pub(crate) fn connect(port: u16) -> Result<BlockingConnection, String> {
    BlockingConnection::open(("127.0.0.1", port), Duration::from_secs(120))
        .map_err(|error| format!("port {port}: {error}"))
}

/// Sends `count` commands in pipelines of a few hundred, and returns the last reply. Fails if any reply is an error.
pub(crate) fn pipeline(
    connection: &mut BlockingConnection,
    count: u64,
    command: impl Fn(u64) -> String,
) -> Result<Reply, String> {
    const AT_ONCE: u16 = 500;
    let mut reply = Reply::Nothing;
    for first in (0..count).step_by(usize::from(AT_ONCE)) {
        let numbers = first..count.min(first + u64::from(AT_ONCE));
        let commands: String = numbers.clone().map(|number| command(number) + "\r\n").collect();
        connection.send(commands.as_bytes()).map_err(|error| error.to_string())?;
        for _ in numbers {
            reply = connection.reply().map_err(|error| error.to_string())?;
            if let Reply::Error(error) = reply {
                return Err(error);
            }
        }
    }
    Ok(reply)
}
