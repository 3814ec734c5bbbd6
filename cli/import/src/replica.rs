//! [`Replica`]: receives from a Redis server what a replica receives: a snapshot, then the stream of changes.
//!
//! ```text
//! REPLCONF capa eof capa psync2
//! REPLCONF version 9.1.0
//! PSYNC ? -1          ─▶ +FULLRESYNC history offset      $length snapshot          or $EOF:mark snapshot mark
//! PSYNC history 4711  ─▶ +CONTINUE history               changes from that offset on
//! REPLCONF ACK offset    once a second
//! ```
//! The history (Redis calls it the replication id) names a sequence of changes, and the offset counts its bytes.

use std::{
    cell::{Cell, RefCell},
    io,
    time::Duration,
};

use command::exit::{CommandError, CommandResult, Exit};
use tokio::{
    sync::Notify,
    time::{Instant, interval, sleep},
};

use crate::{connection::Connection, feed::Feed, report::Report, server::Server};

const ACK_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// How long the source may be unreachable before the import ends.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(300);
/// The connection counts as broken after this much silence. By default, Redis pings every ten seconds.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);

/// A position in the source's replication stream.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Position {
    /// The replication id.
    pub(crate) history: String,
    /// The number of bytes in the stream before this position.
    pub(crate) offset: u64,
    /// The database that is selected at this position.
    pub(crate) database: u64,
}

impl Position {
    pub(crate) fn to_text(&self) -> String {
        format!("{} {} {}", self.history, self.offset, self.database)
    }

    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(' ');
        let history = parts.next()?;
        let offset = parts.next()?;
        let database = parts.next()?;
        Some(Self {
            history: history.to_owned(),
            offset: offset.parse().ok()?,
            database: database.parse().ok()?,
        })
    }
}

/// The source's answer to `PSYNC`.
#[derive(Debug)]
pub(crate) enum Start {
    /// Full resynchronization: a snapshot, followed by the changes from this position on.
    Snapshot(Position),
    /// Partial resynchronization: only the changes after the requested position.
    Changes(Position),
}

/// A replica of the source.
#[derive(Debug)]
pub(crate) struct Replica<'f> {
    server: Server,
    feed: &'f Feed,
    /// The position just after the last received byte.
    received: RefCell<Position>,
    report: &'f Report,
    /// Notified when the whole snapshot is in the feed.
    has_snapshot: Notify,
    snapshot_bytes: Cell<u64>,
    /// False while the connection is broken.
    pub(crate) is_connected: Cell<bool>,
}

/// A connection on which the source has accepted `PSYNC`.
pub(crate) struct Subscription {
    connection: Connection,
    pub(crate) start: Start,
}

impl<'f> Replica<'f> {
    pub(crate) fn new(server: Server, feed: &'f Feed, report: &'f Report) -> Self {
        let is_connected = Cell::new(true);
        Self {
            server,
            feed,
            received: RefCell::default(),
            report,
            has_snapshot: Notify::new(),
            snapshot_bytes: Cell::new(0),
            is_connected,
        }
    }

    /// Waits until the whole snapshot is in the feed, and returns its length.
    pub(crate) async fn wait_for_snapshot(&self) -> u64 {
        self.has_snapshot.notified().await;
        self.snapshot_bytes.get()
    }

    /// Starts replication. The source resumes at `from` if its backlog reaches back that far, and otherwise sends a
    /// snapshot.
    pub(crate) async fn subscribe(&self, from: Option<&Position>) -> CommandResult<Subscription> {
        let connection = Connection::open(&self.server).await;
        let mut connection =
            connection.map_err(|error| self.unreachable(&error))?.map_err(refused)?;
        let start =
            self.start(&mut connection, from).await.map_err(|error| self.unreachable(&error))??;
        let (Start::Snapshot(position) | Start::Changes(position)) = &start;
        self.received.replace(position.clone());
        Ok(Subscription { connection, start })
    }

    async fn start(
        &self,
        connection: &mut Connection,
        from: Option<&Position>,
    ) -> io::Result<CommandResult<Start>> {
        // The replies are ignored, because replication still works if Redis rejects an unknown option.
        connection.call(&["replconf", "capa", "eof", "capa", "psync2"]).await?;
        // Valkey sends expiring hash fields only to replicas that announce a recent enough version.
        connection.call(&["replconf", "version", "9.1.0"]).await?;

        match from {
            None => connection.add(&["psync", "?", "-1"]),
            Some(position) => {
                // `PSYNC` takes the offset of the first missing byte, counted from 1.
                connection.add(&["psync", &position.history, &format!("{}", position.offset + 1)]);
            }
        }
        connection.send().await?;

        let line = connection.line().await?;
        let words: Vec<&str> = line.split(' ').collect();
        Ok(match (&words[..], from) {
            (["+FULLRESYNC", history, offset], _) => Ok(Start::Snapshot(Position {
                history: (*history).to_owned(),
                offset: offset.parse().map_err(io::Error::other)?,
                database: 0,
            })),
            (["+CONTINUE", rest @ ..], Some(position)) => {
                let history =
                    rest.first().map_or_else(|| position.history.clone(), |id| (*id).to_owned());
                Ok(Start::Changes(Position { history, ..position.clone() }))
            }
            _ => Err(refused(line.trim_start_matches('-').to_owned())),
        })
    }

    fn unreachable(&self, error: &io::Error) -> CommandError {
        unreachable(&self.server, error)
    }

    /// Appends all incoming data to the feed, and reconnects when the connection breaks. Returns only on an error.
    pub(crate) async fn receive(&self, subscription: Subscription) -> CommandResult<()> {
        let Subscription { mut connection, start } = subscription;
        if let Start::Snapshot(_) = start {
            self.receive_snapshot(&mut connection).await?;
            self.has_snapshot.notify_one();
        }

        loop {
            let error = self.receive_changes(&mut connection).await?;
            self.report.warn(&format!(
                "The connection to the source broke: {}. No changes are copied until it is back.",
                client::describe_io_error(&error)
            ));
            self.is_connected.set(false);
            connection = self.reconnect(&error).await?;
            self.is_connected.set(true);
            self.report.warn("The source is back.");
        }
    }

    async fn receive_snapshot(&self, connection: &mut Connection) -> CommandResult<()> {
        let broken = |error: io::Error| {
            CommandError::new(
                Exit::Unavailable,
                format!(
                    "The source disconnected while sending its snapshot: {error}. Start the import again."
                ),
            )
        };

        let mut end = connection.begin_snapshot().await.map_err(broken)?.map_err(refused)?;
        while let Some(part) = connection.snapshot_part(&mut end).await.map_err(broken)? {
            self.feed.push(&part)?;
            let mib = self.feed.waiting() >> 20;
            let address = &self.server.address;
            self.report.show_status(&format!("{mib} MiB have arrived from {address}"));
        }
        self.snapshot_bytes.set(self.feed.waiting());
        Ok(())
    }

    /// Receives and acknowledges changes until the connection breaks. Returns the connection's error.
    async fn receive_changes(&self, connection: &mut Connection) -> CommandResult<io::Error> {
        let mut ticks = interval(ACK_INTERVAL);
        let mut last_arrival = Instant::now();
        loop {
            if !connection.received.is_empty() {
                last_arrival = Instant::now();
                self.feed.push(&connection.received)?;
                self.received.borrow_mut().offset += connection.received.len() as u64;
                connection.received.clear();
            }

            let result = tokio::select! {
                received = connection.receive(1) => received,
                _ = ticks.tick() => {
                    if last_arrival.elapsed() > SILENCE_TIMEOUT {
                        return Ok(io::ErrorKind::TimedOut.into());
                    }
                    let offset = self.received.borrow().offset.to_string();
                    connection.add(&["replconf", "ack", &offset]);
                    connection.send().await
                }
            };
            if let Err(error) = result {
                return Ok(error);
            }
        }
    }

    /// Reconnects, and resumes replication after the last received byte.
    async fn reconnect(&self, reason: &io::Error) -> CommandResult<Connection> {
        let deadline = Instant::now() + RECONNECT_TIMEOUT;
        loop {
            let position = self.received.borrow().clone();
            match self.subscribe(Some(&position)).await {
                Ok(Subscription { connection, start: Start::Changes(_) }) => return Ok(connection),
                Ok(_) => {
                    return Err(CommandError::new(
                        Exit::Unavailable,
                        format!(
                            "The connection to the source broke ({reason}), and the source no longer has the changes \
                             since then: its repl-backlog-size is too small. Raise it, and start the import again."
                        ),
                    ));
                }
                Err(error) if Instant::now() > deadline => return Err(error),
                Err(_) => sleep(RETRY_PAUSE).await,
            }
        }
    }
}

/// The error for a source that does not respond.
pub(crate) fn unreachable(server: &Server, error: &io::Error) -> CommandError {
    let message = format!(
        "The source {} does not respond: {}.",
        server.address,
        client::describe_io_error(error)
    );
    CommandError::new(Exit::Unavailable, message)
}

/// The error for a source that refuses to send its changes.
pub(crate) fn refused(reason: String) -> CommandError {
    let reason = reason.trim_end_matches('.');
    let advice = match reason.split(' ').next().unwrap_or_default() {
        "NOAUTH" | "WRONGPASS" => {
            "Put the login in the URL, as in redis://user:password@host, or the password in REDISCLI_AUTH."
        }
        "NOPERM" => {
            "The user needs the commands PSYNC and REPLCONF: ACL SETUSER name +psync +replconf."
        }
        "LOADING" | "NOMASTERLINK" => "Try again when the source has loaded its data.",
        _ => "Managed services often refuse replicas. Copy key by key instead: --method scan.",
    };
    CommandError::new(Exit::Refused, format!("The source refuses the import: {reason}. {advice}"))
}
