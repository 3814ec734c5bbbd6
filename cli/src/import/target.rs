//! [`Target`]: the replicated store to which the data is copied.
//!
//! Each transaction stores the position up to which the source was copied (`IMPORTING`). When the outcome of one is
//! unknown, that position says whether it took effect, so nothing is copied twice.

use std::{io, time::Duration};

use bytes::Bytes;
use tokio::time::{Instant, sleep};

use super::{reply::Reply, resp::Connection, server::Server};
use crate::exit::{CommandError, CommandResult, Exit};

const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// How long the nodes may be unavailable before the import ends: at the beginning, when an address may be wrong, and
/// later.
const FIRST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_TIMEOUT: Duration = Duration::from_secs(120);

/// For how long the store keeps the position, and the keys that have expired, if the import is interrupted.
const IMPORTING_SECONDS: &str = "3600";

/// How many keys are listed, copied or compared in one step.
pub(super) const KEYS_PER_STEP: usize = 200;

/// A command: its name, then its arguments.
pub(super) type Args = Vec<Bytes>;

/// A client of the replicated store.
#[derive(Debug)]
pub(super) struct Target {
    servers: Vec<Server>,
    /// The index of the node in use.
    current: usize,
    connection: Option<Connection>,
    has_responded: bool,
}

/// Makes the arguments of a command from texts.
pub(super) fn args(texts: &[&str]) -> Args {
    texts.iter().map(|text| Bytes::copy_from_slice(text.as_bytes())).collect()
}

impl Target {
    pub(super) fn new(servers: Vec<Server>) -> Self {
        Self { servers, current: 0, connection: None, has_responded: false }
    }

    /// Sends commands and reads their replies, on the first node that responds. After a failure they are sent again, so
    /// they must have the same effect when they are executed twice.
    pub(super) async fn call_all(&mut self, commands: &[Args]) -> CommandResult<Vec<Reply>> {
        let timeout = if self.has_responded { RETRY_TIMEOUT } else { FIRST_TIMEOUT };
        let deadline = Instant::now() + timeout;
        loop {
            let reason = match self.try_all(commands).await {
                // The node has no majority, and nothing was done.
                Ok(replies) => match replies.iter().find_map(unavailable) {
                    None => {
                        self.has_responded = true;
                        return Ok(replies);
                    }
                    Some(text) => text.to_owned(),
                },
                Err(error) => client::said(&error),
            };
            self.retry(deadline, &reason).await?;
        }
    }

    /// Sends one command, as [`Target::call_all`].
    pub(super) async fn call(&mut self, command: Args) -> CommandResult<Reply> {
        let replies = self.call_all(&[command]).await?;
        Ok(replies.into_iter().next().expect("each command has a reply"))
    }

    /// Lists some keys of a database. Returns the cursor for the next ones, which is `0` at the end.
    pub(super) async fn scan(
        &mut self,
        database: u64,
        cursor: &str,
    ) -> CommandResult<(String, Vec<Bytes>)> {
        let commands = [
            args(&["select", &database.to_string()]),
            args(&["scan", cursor, "count", &KEYS_PER_STEP.to_string()]),
        ];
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

    async fn connect(&mut self) -> io::Result<&mut Connection> {
        if self.connection.is_none() {
            let connection = Connection::open(&self.servers[self.current]).await?;
            self.connection = Some(connection.map_err(io::Error::other)?);
        }
        Ok(self.connection.as_mut().expect("it is open"))
    }

    async fn try_all(&mut self, commands: &[Args]) -> io::Result<Vec<Reply>> {
        let connection = self.connect().await?;
        commands.iter().for_each(|command| connection.add(command));
        connection.send().await?;
        let mut replies = Vec::with_capacity(commands.len());
        for _ in commands {
            replies.push(connection.reply().await?);
        }
        Ok(replies)
    }

    /// Executes commands in one transaction, exactly once, and stores the position with them. Returns for each command
    /// its reply, which may be an error.
    pub(super) async fn transact(
        &mut self,
        commands: &[Args],
        position: &str,
    ) -> CommandResult<Vec<Reply>> {
        let deadline = Instant::now() + RETRY_TIMEOUT;
        let mut refused = vec![None; commands.len()];
        let mut is_uncertain = false;
        loop {
            let refused_before = refused.iter().flatten().count();
            let outcome = match self.was_done(is_uncertain, position).await {
                // Only the replies are lost.
                Ok(true) => return Ok(vec![Reply::Status("OK".to_owned()); commands.len()]),
                Ok(false) => self.try_transaction(commands, position, &mut refused).await,
                Err(error) => Err(error),
            };
            let reason = match outcome {
                Ok(Reply::List(replies)) => return Ok(merge(refused, replies)),
                // The commands that were refused are left out now.
                Ok(Reply::Error(_)) if refused.iter().flatten().count() > refused_before => {
                    continue;
                }
                Ok(reply) => match unavailable(&reply) {
                    Some(text) => text.to_owned(),
                    None => return Err(refusal(&reply)),
                },
                Err(error) => {
                    is_uncertain = true;
                    client::said(&error)
                }
            };
            self.retry(deadline, &reason).await?;
        }
    }

    /// True if a transaction whose outcome is unknown took effect.
    async fn was_done(&mut self, is_uncertain: bool, position: &str) -> io::Result<bool> {
        if !is_uncertain {
            return Ok(false);
        }
        let reply = self.connect().await?.call(&["importing"]).await?;
        if let Some(text) = unavailable(&reply) {
            return Err(io::Error::other(text.to_owned()));
        }
        Ok(reply.items().get(1).is_some_and(|stored| stored.text() == position))
    }

    /// Sends a transaction without the commands that were refused before, and notes those that are refused now.
    async fn try_transaction(
        &mut self,
        commands: &[Args],
        position: &str,
        refused: &mut [Option<Reply>],
    ) -> io::Result<Reply> {
        let connection = self.connect().await?;
        connection.add(&["multi"]);
        let sent: Vec<usize> =
            (0..commands.len()).filter(|index| refused[*index].is_none()).collect();
        sent.iter().for_each(|index| connection.add(&commands[*index]));
        connection.add(&["importing", IMPORTING_SECONDS, position]);
        connection.add(&["exec"]);
        connection.send().await?;
        connection.reply().await?;
        for index in sent {
            let reply = connection.reply().await?;
            if reply.error().is_some() {
                refused[index] = Some(reply);
            }
        }
        connection.reply().await?;
        connection.reply().await
    }

    /// Forgets replies that nobody waits for any more.
    pub(super) fn reconnect(&mut self) {
        self.connection = None;
    }

    /// What an interrupted import has left: its position, if the store still keeps it.
    pub(super) async fn position(&mut self) -> CommandResult<Option<String>> {
        let reply = self.call(args(&["importing"])).await?;
        if reply.error().is_some() {
            return Err(refusal(&reply));
        }
        Ok(reply.items().get(1).map(Reply::text))
    }
}

/// Puts the replies of a transaction between those of the commands that were left out.
fn merge(refused: Vec<Option<Reply>>, replies: Vec<Reply>) -> Vec<Reply> {
    let mut replies = replies.into_iter();
    refused
        .into_iter()
        .map(|reply| reply.or_else(|| replies.next()).unwrap_or(Reply::Nothing))
        .collect()
}

/// The text of an error after which the same request can be sent again.
fn unavailable(reply: &Reply) -> Option<&str> {
    reply.error().filter(|text| text.starts_with("LOADING") || text.starts_with("ERR Not done"))
}

fn refusal(reply: &Reply) -> CommandError {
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
            "Give the address for Redis clients of a replicated store with --to. All its nodes must run this version."
        }
        _ => "Start the same import again within an hour, and it continues.",
    };
    CommandError::new(
        Exit::Refused,
        format!("The replicated store refuses the import: {text}. {advice}"),
    )
}
