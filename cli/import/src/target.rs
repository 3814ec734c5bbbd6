//! [`Target`]: a client that goes on to the next node when one fails. It is also used to read the source.

use std::{io, time::Duration};

use bytes::Bytes;
use command::exit::{CommandError, CommandResult, Exit};
use resp::Reply;
use tokio::time::{Instant, sleep};

use crate::{connection::Connection, server::Server};

const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long the nodes may be unavailable before the import ends: at the beginning, when an address may be wrong, and
/// later.
const FIRST_TIMEOUT: Duration = Duration::from_secs(10);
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
    /// False once the timeout is to stay short.
    is_patient: bool,
}

/// How an attempt to execute a transaction has ended.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// With a reply for each command, which may be an error.
    Done(Vec<Reply>),
    /// Nothing was done, because the commands with these indexes are refused.
    Refused(Vec<(usize, Reply)>),
    /// Nothing was done, because a watched key has changed.
    Conflict,
    /// The node has failed or has no majority. The next request goes to another one.
    Unknown,
}

/// Makes the arguments of a command from texts.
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

    /// Sends commands and reads their replies, on the first node that responds. After a failure they are sent again, so
    /// they must have the same effect when they are executed twice.
    pub(crate) async fn call_all(&mut self, commands: &[Args]) -> CommandResult<Vec<Reply>> {
        let deadline = Instant::now() + self.timeout;
        loop {
            let reason = match self.try_all(commands).await {
                // The node has no majority, and nothing was done.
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

    /// Sends one command, as [`Target::call_all`].
    pub(crate) async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        let replies = self.call_all(&[command]).await?;
        Ok(replies.into_iter().next().expect("each command has a reply"))
    }

    /// Lists some keys of a database. Returns the cursor for the next ones, which is `0` at the end.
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
                     and PTTL there. Without --method scan, only the comparison at the end does, which --no-check \
                     leaves out."
                ),
            ));
        }
        let mut items = reply.items().into_iter();
        let cursor = items.next().map_or_else(|| "0".to_owned(), |cursor| cursor.text());
        let names = items.next().map(Reply::items).unwrap_or_default();
        let name = |reply| if let Reply::Bytes(name) = reply { Some(name) } else { None };
        Ok((cursor, names.into_iter().filter_map(name).collect()))
    }

    async fn retry(&mut self, deadline: Instant, reason: &str) -> CommandResult<()> {
        if Instant::now() > deadline {
            let address = &self.servers[self.current].address;
            let message = format!(
                "{address} cannot be used: {reason}. Start the same import again: it continues, or says what to do."
            );
            return Err(CommandError::new(Exit::Unavailable, message));
        }
        self.connection = None;
        self.current = (self.current + 1) % self.servers.len();
        sleep(RETRY_PAUSE).await;
        Ok(())
    }

    /// The connection is put back only after the last reply, so a call that is dropped leaves no replies behind.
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

    /// Until when a transaction that begins now is tried again.
    pub(crate) fn deadline() -> Instant {
        Instant::now() + RETRY_TIMEOUT
    }

    /// Sends commands as a transaction, once, on the connection of the last call.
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

    /// Waits only briefly for the nodes from now on.
    pub(crate) const fn give_up_early(&mut self) {
        self.timeout = FIRST_TIMEOUT;
        self.is_patient = false;
    }
}

/// The text of an error after which the same request can be sent again.
fn unavailable(reply: &Reply) -> Option<&str> {
    reply.error().filter(|text| text.starts_with("LOADING") || text.starts_with("ERR Not done"))
}

/// The error for a command that the store refuses.
pub(crate) fn refusal(reply: &Reply) -> CommandError {
    let text = reply.error().unwrap_or("an unexpected reply");
    let text = text.split(", with args").next().unwrap_or_default().trim_end_matches('.');
    let advice = match text.split(' ').next().unwrap_or_default() {
        "NOAUTH" | "WRONGPASS" => {
            "Name a user with --user, and put the password into ARCHIPEL_PASSWORD."
        }
        "NOPERM" => "The user needs permission to read and write all keys.",
        "OOM" | "EXECABORT" => {
            "If its memory is full, raise maxmemory. Then start the same import again."
        }
        _ if text.contains("unknown command") => {
            "Give the address for Redis clients of a Redis-compatible store with --to. All its nodes must run this \
             version."
        }
        _ => "Start the same import again within an hour, and it continues.",
    };
    CommandError::new(
        Exit::Refused,
        format!("The Redis-compatible store refuses the import: {text}. {advice}"),
    )
}
