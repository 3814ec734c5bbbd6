//! Transactions: `MULTI`, `EXEC`, `DISCARD` and `WATCH`. All commands are executed in one step, or none if a watched
//! key has changed.

use std::{collections::BTreeSet, io, time::Duration};

use bytes::Bytes;
use store::{
    CommandArgs, RespItem, WatchedKey,
    commands::{CommandSpec, lookup_command},
};

use super::{
    client::{Client, NextStep},
    command_info::subcommand_error,
    connection::parse_database,
    info::is_about_node,
    limits::bytes_of_args,
    parts::{Commands, bytes_of},
    stats::short_index_of,
};

/// The commands between `MULTI` and `EXEC`.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    /// Those of the store.
    pub(super) commands: Commands,
    /// Those of the server, each with the number of the store's commands before it.
    server_commands: Vec<(usize, &'static CommandSpec, Vec<Bytes>)>,
    /// The keys that were watched at `EXEC`.
    pub(super) watched: Vec<WatchedKey>,
    /// The database that it selects last.
    selected: Option<u8>,
    /// True if the requests behind `EXEC` depend on whether it is executed.
    pub(super) affects_later_requests: bool,
    /// True if a command was refused. `EXEC` then executes none of them.
    pub(super) has_errors: bool,
    /// The memory of the commands, and their size in a log entry, in bytes.
    pub(super) bytes: usize,
    pub(super) entry_bytes: usize,
}

/// Commands that cannot be queued.
const NOT_IN_MULTI: [&str; 4] = ["save", "shutdown", "sync", "psync"];

impl Transaction {
    /// The number of its commands.
    pub(super) const fn len(&self) -> usize {
        self.commands.indexes.len() + self.server_commands.len()
    }

    /// True if a command changes the store or publishes something.
    pub(super) fn has_writes(&self) -> bool {
        self.commands.has(CommandSpec::WRITE)
    }

    pub(super) const fn needs_store(&self) -> bool {
        !self.commands.indexes.is_empty() || !self.watched.is_empty()
    }

    /// Its commands, those of the store first.
    pub(super) fn requests(&self) -> impl Iterator<Item = (&'static CommandSpec, &[Bytes])> {
        let of_store =
            self.commands.specs().zip(self.commands.calls.iter().map(|call| &call.0[..]));
        of_store.chain(self.server_commands.iter().map(|(_, spec, args)| (*spec, &args[..])))
    }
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
        let is_of_server =
            spec.is_some_and(|spec| !spec.runs_in_store() || is_about_node(spec, &args));
        let affects_later = is_of_server
            && error.is_none()
            && spec
                .is_some_and(|spec| !spec.waits_for_replicas() && !self.can_run_later(spec, &args));
        let transaction = self.transaction.as_mut().expect("it has begun");
        let (Some(spec), None) = (spec, &error) else {
            transaction.has_errors = true;
            return self.reply.error(&error.unwrap_or_default());
        };
        transaction.bytes += bytes_of_args(&args);
        transaction.entry_bytes += bytes_of(&args);
        if spec.name == "select" {
            transaction.selected = parse_database(&args[1]).or(transaction.selected);
        }
        transaction.affects_later_requests |= affects_later || transaction.selected.is_some();
        if is_of_server {
            transaction.server_commands.push((transaction.commands.indexes.len(), spec, args));
        } else {
            transaction.commands.push(spec, args);
        }
        self.reply.status("QUEUED");
    }

    pub(super) fn multi(&mut self) {
        if self.transaction.is_some() {
            self.reply.error(b"ERR MULTI calls can not be nested");
        } else {
            self.transaction = Some(Box::default());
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

    /// Ends the transaction, and returns it if it is to be executed.
    pub(super) fn exec(&mut self) -> Option<Box<Transaction>> {
        self.check_transaction();
        let Some(mut transaction) = self.transaction.take() else {
            self.reply.error(b"ERR EXEC without MULTI");
            return None;
        };
        transaction.watched = std::mem::take(&mut self.watched);
        if transaction.has_errors {
            self.reply.error(b"EXECABORT Transaction discarded because of previous errors.");
            return None;
        }
        Some(transaction)
    }

    /// Completes a transaction that began in a database. The store's reply to its `calls` begins at `begin`.
    pub(super) async fn finish_transaction(
        &mut self,
        (transaction, database): (Box<Transaction>, u8),
        (calls, took): (&[CommandArgs], Duration),
        begin: usize,
    ) -> io::Result<()> {
        let mut replies = &self.reply.bytes[begin..];
        let exec = lookup_command(b"exec").expect("the table has this command");
        self.server.stats.record(&[short_index_of(exec)], took, replies);
        if !matches!(RespItem::next(&mut replies), RespItem::List(_)) {
            return Ok(());
        }
        self.record_commands((calls, &transaction.commands.indexes), took, replies);
        self.database = transaction.selected.unwrap_or(self.database);
        self.has_unpublished_state |= transaction.selected.is_some();
        if transaction.server_commands.is_empty() {
            return Ok(());
        }
        let database = transaction.selected.unwrap_or(database);
        Box::pin(self.merge_replies(*transaction, database, begin)).await
    }

    /// Executes the commands of a transaction that are about the connection or the node, and puts their replies between
    /// those of the store, which begin at `begin`.
    async fn merge_replies(
        &mut self,
        transaction: Transaction,
        database: u8,
        begin: usize,
    ) -> io::Result<()> {
        let of_store = self.reply.bytes.split_off(begin);
        let mut rest = &of_store[..];
        let mut copied = 0;
        RespItem::next(&mut rest);
        self.reply.list(transaction.len() as u64);
        for (position, spec, args) in transaction.server_commands {
            let before = rest;
            (std::mem::replace(&mut copied, position)..position)
                .for_each(|_| RespItem::skip(&mut rest));
            self.reply.bytes.extend_from_slice(&before[..before.len() - rest.len()]);
            self.run_server_command((spec, args), database).await?;
        }
        self.reply.bytes.extend_from_slice(rest);
        Ok(())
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
