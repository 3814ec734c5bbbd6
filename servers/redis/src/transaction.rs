//! Transactions: `MULTI`, `EXEC`, `DISCARD` and `WATCH`. All commands are executed in one step, or none if a watched
//! key has changed.

use std::{collections::BTreeSet, io};

use bytes::Bytes;
use store::{
    Batch, CommandArgs, RespItem,
    commands::{CommandSpec, lookup_command},
};

use tokio::time::Instant;

use super::{
    client::{Client, NextStep},
    command_info::subcommand_error,
    connection::parse_database,
    info::is_about_node,
    limits::bytes_of_args,
    stats::index_of,
};

/// The commands between `MULTI` and `EXEC`.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    pub(super) calls: Vec<CommandArgs>,
    /// True if a command was refused. `EXEC` then executes none of them.
    pub(super) has_errors: bool,
    /// The memory of the commands, in bytes.
    pub(super) bytes: usize,
}

/// Commands that cannot be queued.
const NOT_IN_MULTI: [&str; 4] = ["save", "shutdown", "sync", "psync"];

impl Transaction {
    /// True if a command changes the store or publishes something.
    pub(super) fn has_writes(&self) -> bool {
        let spec = |command: &CommandArgs| lookup_command(&command.0[0]);
        self.calls.iter().filter_map(spec).any(|spec| spec.has(CommandSpec::WRITE))
    }
}

/// True if the server executes a command, and not the store.
fn runs_in_server(CommandArgs(args): &CommandArgs) -> bool {
    lookup_command(&args[0]).is_some_and(|spec| !spec.runs_in_store() || is_about_node(spec, args))
}

impl Client {
    /// Adds a command to the transaction.
    pub(super) fn queue(&mut self, spec: Option<&'static CommandSpec>, args: Vec<Bytes>) {
        let error = match spec {
            None => Some(store::unknown_command_error(&args)),
            Some(spec) if !spec.accepts_arg_count(args.len()) => Some(wrong_arity(spec)),
            Some(spec) if NOT_IN_MULTI.contains(&spec.name) => {
                Some(b"ERR Command not allowed inside a transaction".to_vec())
            }
            Some(spec) => {
                subcommand_error(spec, &args).or_else(|| self.permission_error(spec, &args))
            }
        };
        let transaction = self.transaction.as_mut().expect("it has begun");
        match error {
            Some(text) => {
                transaction.has_errors = true;
                self.reply.error(&text);
            }
            None => {
                transaction.bytes += bytes_of_args(&args);
                transaction.calls.push(CommandArgs(args));
                self.reply.status("QUEUED");
            }
        }
    }

    pub(super) fn multi(&mut self) {
        if self.transaction.is_some() {
            self.reply.error(b"ERR MULTI calls can not be nested");
        } else {
            self.transaction = Some(Transaction::default());
            self.reply.ok();
        }
    }

    pub(super) fn discard(&mut self) {
        match self.transaction.take() {
            Some(_) => {
                self.watched.clear();
                self.reply.ok();
            }
            None => self.reply.error(b"ERR DISCARD without MULTI"),
        }
    }

    pub(super) async fn exec(&mut self) -> io::Result<NextStep> {
        let Some(Transaction { calls: commands, has_errors, .. }) = self.transaction.take() else {
            self.reply.error(b"ERR EXEC without MULTI");
            return Ok(NextStep::Continue);
        };
        let watched = std::mem::take(&mut self.watched);
        if has_errors {
            self.reply.error(b"EXECABORT Transaction discarded because of previous errors.");
            return Ok(NextStep::Continue);
        }
        let selected_database = |command: &CommandArgs| {
            lookup_command(&command.0[0]).filter(|spec| spec.changes_connection())?;
            // The argument of `SELECT`; `UNWATCH` has none.
            parse_database(command.0.get(1)?)
        };
        let database = commands.iter().rev().find_map(selected_database);
        let (in_front, in_store): (Vec<_>, Vec<_>) =
            commands.iter().partition(|it| runs_in_server(it));
        let has_server_commands = !in_front.is_empty();
        let batch = self.batch_of(in_store.into_iter().cloned().collect());
        let batch = Batch { is_transaction: true, watched, ..batch };
        let (begin, started) = (self.reply.bytes.len(), Instant::now());
        if batch.commands.is_empty() && batch.watched.is_empty() {
            self.reply.list(0);
        } else {
            self.propose(batch, 1).await?;
        }
        let reply = &self.reply.bytes[begin..];
        if !reply.starts_with(b"*") || reply.starts_with(b"*-1") {
            return Ok(NextStep::Continue);
        }
        self.record_transaction(&commands, started, begin);
        self.database = database.unwrap_or(self.database);
        if has_server_commands {
            self.merge_replies(commands, begin).await
        } else {
            Ok(NextStep::Continue)
        }
    }

    /// Counts the commands of a transaction that the store has executed.
    fn record_transaction(&self, commands: &[CommandArgs], started: Instant, begin: usize) {
        let executed: Vec<CommandArgs> =
            commands.iter().filter(|command| !runs_in_server(command)).cloned().collect();
        let specs = executed.iter().filter_map(|command| lookup_command(&command.0[0]));
        let indexes: Vec<u16> = specs
            .map(|spec| u16::try_from(index_of(spec)).expect("there are some hundred commands"))
            .collect();
        let mut replies = &self.reply.bytes[begin..];
        RespItem::next(&mut replies);
        self.record_commands((&executed, &indexes), started.elapsed(), replies);
    }

    /// Executes the commands of a transaction that are about the connection or the node, and puts their replies between
    /// those of the store, which begin at `begin`.
    async fn merge_replies(
        &mut self,
        commands: Vec<CommandArgs>,
        begin: usize,
    ) -> io::Result<NextStep> {
        let of_store = self.reply.bytes.split_off(begin);
        let mut rest = &of_store[..];
        RespItem::next(&mut rest);
        self.reply.list(commands.len() as u64);
        let mut next_step = NextStep::Continue;
        self.is_executing = true;
        for command in commands {
            if runs_in_server(&command) {
                let spec = lookup_command(&command.0[0]);
                // Boxed, because `EXEC` is itself such a command.
                if Box::pin(self.respond(spec, command.0)).await? == NextStep::Close {
                    next_step = NextStep::Close;
                }
            } else {
                let before = rest;
                RespItem::skip(&mut rest);
                self.reply.bytes.extend_from_slice(&before[..before.len() - rest.len()]);
            }
        }
        self.is_executing = false;
        Ok(next_step)
    }

    pub(super) async fn watch(&mut self, keys: &[Bytes]) -> io::Result<NextStep> {
        if self.transaction.is_some() {
            self.reply.error(b"ERR WATCH inside MULTI is not allowed");
            return Ok(NextStep::Continue);
        }
        match self.server.service.read_view(self.server.node_server.limits.request_timeout).await {
            Ok(view) => {
                let keys_now = store::watch_keys(&view, self.database, keys);
                let keys_now = keys_now.map_err(|fault| io::Error::other(fault.to_string()))?;
                // The first revision that was watched counts.
                let mut new: BTreeSet<(u8, &Bytes)> =
                    keys_now.iter().map(|key| (key.database, &key.key)).collect();
                for key in &self.watched {
                    new.remove(&(key.database, &key.key));
                }
                let added: Vec<_> = keys_now
                    .iter()
                    .filter(|key| new.remove(&(key.database, &key.key)))
                    .cloned()
                    .collect();
                self.watched.extend(added);
                self.reply.ok();
            }
            Err(error) => self.reply_error(&error, 1)?,
        }
        Ok(NextStep::Continue)
    }
}

pub(super) fn wrong_arity(spec: &CommandSpec) -> Vec<u8> {
    format!("ERR wrong number of arguments for '{}' command", spec.name).into_bytes()
}
