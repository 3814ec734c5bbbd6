//! [`Target`]: a Redis client that fails over to the next node. It writes to the store, and also reads the source.

use std::{io, time::Duration};

use bytes::Bytes;
use command::exit::{CommandError, CommandResult, Exit};
use resp::Reply;
use tokio::time::{Instant, sleep};

use crate::{connection::Connection, error_reply::ErrorKind, server::Server};

const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long to retry before the first successful call. This is short because the address may simply be wrong.
const FIRST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long to retry once a call has succeeded.
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);

/// How many keys are listed, copied or compared in one step.
pub(crate) const KEYS_PER_STEP: usize = 200;

/// A command: its name, then its arguments.
pub(crate) type Args = Vec<Bytes>;

/// A client of the Redis-compatible store.
#[derive(Debug)]
pub(crate) struct Target {
    servers: Vec<Server>,
    /// The index of the node in use.
    current: usize,
    connection: Option<Connection>,
    timeout: Duration,
    /// False during the cleanup after a failure, when the timeout must stay short.
    is_patient: bool,
}

/// How an attempt to execute a transaction has ended.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// The transaction ran. There is a reply for each command, which may be an error.
    Done(Vec<Reply>),
    /// Nothing was done, because the commands with these indexes are refused.
    Refused(Vec<(usize, Reply)>),
    /// Nothing was done, because a watched key has changed.
    Conflict,
    /// The transaction may or may not have run, because the node failed or lost its majority.
    Unknown,
}

/// Builds a command from strings.
pub(crate) fn args(texts: &[&str]) -> Args {
    texts.iter().map(|text| Bytes::copy_from_slice(text.as_bytes())).collect()
}

/// The command that selects a database.
pub(crate) fn select(database: u64) -> Args {
    args(&["select", &database.to_string()])
}

impl Target {
    pub(crate) fn new(servers: Vec<Server>) -> Self {
        Self { servers, current: 0, connection: None, timeout: FIRST_TIMEOUT, is_patient: true }
    }

    /// Sends commands in a pipeline and returns their replies. After a failure the commands are retried on the next
    /// node, so they must be idempotent.
    pub(crate) async fn call_all(&mut self, commands: &[Args]) -> CommandResult<Vec<Reply>> {
        let deadline = Instant::now() + self.timeout;
        loop {
            let reason = match self.try_all(commands).await {
                Ok(replies) => match replies.iter().find_map(unavailable) {
                    None => {
                        if self.is_patient {
                            self.timeout = RETRY_TIMEOUT;
                        }
                        return Ok(replies);
                    }
                    Some(text) => text.to_owned(),
                },
                Err(error) => client::describe_io_error(&error),
            };
            self.retry(deadline, &reason).await?;
        }
    }

    /// Sends one command, with the same retries as [`Target::call_all`].
    pub(crate) async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        let replies = self.call_all(&[command]).await?;
        Ok(replies.into_iter().next().expect("each command has a reply"))
    }

    /// Reads one page of `SCAN`. Returns the next cursor, which is `0` after the last page, and the key names.
    pub(crate) async fn scan(
        &mut self,
        database: u64,
        cursor: &str,
    ) -> CommandResult<(String, Vec<Bytes>)> {
        let commands =
            [select(database), args(&["scan", cursor, "count", &KEYS_PER_STEP.to_string()])];
        let reply = self.call_all(&commands).await?.pop().expect("each command has a reply");
        if let Reply::Error(text) = &reply {
            let address = &self.servers[self.current].address;
            return Err(CommandError::new(
                Exit::Refused,
                format!(
                    "{address} refuses to list its keys: {text}. The import needs the commands SCAN, DUMP, PEXPIRETIME \
                     and PTTL on that server. Without --method scan, they are needed only for the final comparison, \
                     which you can skip with --no-check."
                ),
            ));
        }

        let mut items = reply.items().into_iter();
        let cursor = items.next().map_or_else(|| "0".to_owned(), |cursor| cursor.text());
        let names = items.next().map(Reply::items).unwrap_or_default();
        let name = |reply| if let Reply::Bytes(name) = reply { Some(name) } else { None };
        Ok((cursor, names.into_iter().filter_map(name).collect()))
    }

    /// Switches to the next node after a pause, or fails if the deadline has passed.
    async fn retry(&mut self, deadline: Instant, reason: &str) -> CommandResult<()> {
        if Instant::now() > deadline {
            let address = &self.servers[self.current].address;
            let message = format!(
                "{address} cannot be used: {reason}. Start the same import again to resume it."
            );
            return Err(CommandError::new(Exit::Unavailable, message));
        }
        self.connection = None;
        self.current = (self.current + 1) % self.servers.len();
        sleep(RETRY_PAUSE).await;
        Ok(())
    }

    /// Makes one attempt on the current node. If the future is cancelled, the connection is dropped with it, so a later
    /// call never reads leftover replies.
    async fn try_all(&mut self, commands: &[Args]) -> io::Result<Vec<Reply>> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                Connection::open(&self.servers[self.current]).await?.map_err(io::Error::other)?
            }
        };

        commands.iter().for_each(|command| connection.add(command));
        connection.send().await?;
        let mut replies = Vec::with_capacity(commands.len());
        for _ in commands {
            replies.push(connection.reply().await?);
        }
        self.connection = Some(connection);
        Ok(replies)
    }

    /// The retry deadline for a transaction that starts now.
    pub(crate) fn deadline() -> Instant {
        Instant::now() + RETRY_TIMEOUT
    }

    /// Sends commands between `MULTI` and `EXEC`, without retrying. It reuses the last call's connection, so an earlier
    /// `WATCH` applies.
    pub(crate) async fn transact(
        &mut self,
        commands: Vec<Args>,
        deadline: Instant,
    ) -> CommandResult<Outcome> {
        let all: Vec<Args> =
            [args(&["multi"])].into_iter().chain(commands).chain([args(&["exec"])]).collect();
        let reason = match self.try_all(&all).await {
            Ok(mut replies) => {
                let result = replies.pop().expect("each command has a reply");

                // The first reply answers `MULTI`. Each further reply is `QUEUED` or an error.
                let queued = replies.into_iter().skip(1).enumerate();
                let refused: Vec<_> = queued.filter(|(_, reply)| reply.error().is_some()).collect();
                let errors = refused.iter().map(|(_, reply)| reply);
                let reason = errors.chain([&result]).find_map(unavailable).map(str::to_owned);
                match (reason, result) {
                    (_, Reply::List(replies)) => return Ok(Outcome::Done(replies)),
                    (Some(text), _) => text,
                    (None, Reply::Nothing) => return Ok(Outcome::Conflict),
                    (None, _) if !refused.is_empty() => return Ok(Outcome::Refused(refused)),
                    (None, reply) => return Err(refusal(&reply)),
                }
            }
            Err(error) => client::describe_io_error(&error),
        };
        self.retry(deadline, &reason).await?;
        Ok(Outcome::Unknown)
    }

    /// Shortens the retry timeout for all further calls.
    pub(crate) const fn give_up_early(&mut self) {
        self.timeout = FIRST_TIMEOUT;
        self.is_patient = false;
    }
}

/// Returns the error text if the reply is a temporary failure, so that the request can be retried.
fn unavailable(reply: &Reply) -> Option<&str> {
    reply.error().filter(|text| ErrorKind::of(text) == ErrorKind::Unavailable)
}

/// The error for a command that the store refuses.
pub(crate) fn refusal(reply: &Reply) -> CommandError {
    let text = reply.error().unwrap_or("an unexpected reply");
    let text = text.split(", with args").next().unwrap_or_default().trim_end_matches('.');
    let advice = match text.split(' ').next().unwrap_or_default() {
        "NOAUTH" | "WRONGPASS" => {
            "Specify a user with --user, and put the password into ARCHIPEL_PASSWORD."
        }
        "NOPERM" => "The user needs permission to read and write all keys.",
        "OOM" | "EXECABORT" => {
            "If its memory is full, raise maxmemory. Then start the same import again."
        }
        _ if text.contains("unknown command") => {
            "Check that --to lists the Redis addresses of a Redis-compatible store. All its nodes must run this \
             version of archipel."
        }
        _ => "To resume, start the same import again within an hour.",
    };
    CommandError::new(
        Exit::Refused,
        format!("The Redis-compatible store refuses the import: {text}. {advice}"),
    )
}
