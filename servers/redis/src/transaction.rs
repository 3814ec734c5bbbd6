//! Transactions: `MULTI`, `EXEC`, `DISCARD` and `WATCH`. All commands are executed in one step, or none if a watched
//! key has changed.

use std::{collections::BTreeSet, io};

use bytes::Bytes;
use store::{Reply, WatchedKey, commands::CommandSpec};

use super::{
    admission::can_run_later,
    client::NextStep,
    command_info::subcommand_error,
    connection::parse_database,
    info::is_about_node,
    limits::bytes_of_args,
    parts::{Commands, bytes_of},
    pipeline::reply_error,
    session::Session,
};

/// The commands between `MULTI` and `EXEC`.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    /// The commands that the store executes.
    pub(super) commands: Commands,
    /// The commands that the server executes, each with the number of store commands that precede it.
    pub(super) server_commands: Vec<(usize, &'static CommandSpec, Vec<Bytes>)>,
    /// The keys that were watched at `EXEC`.
    pub(super) watched: Vec<WatchedKey>,
    /// The last database that the transaction selects.
    pub(super) selected: Option<u8>,
    /// True if the requests after `EXEC` depend on whether the transaction is executed.
    pub(super) affects_later_requests: bool,
    /// True if a command was refused. `EXEC` then executes none of them.
    has_errors: bool,
    /// The memory of the commands, and their size in a log entry, in bytes.
    pub(super) bytes: usize,
    pub(super) entry_bytes: usize,
}

/// Commands that cannot be queued.
const NOT_IN_MULTI: [&str; 4] = ["save", "shutdown", "sync", "psync"];

impl Transaction {
    /// The number of queued commands.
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

    /// The queued commands: first the store's, then the server's.
    pub(super) fn requests(&self) -> impl Iterator<Item = (&'static CommandSpec, &[Bytes])> {
        let of_store =
            self.commands.specs().zip(self.commands.calls.iter().map(|call| &call.0[..]));
        of_store.chain(self.server_commands.iter().map(|(_, spec, args)| (*spec, &args[..])))
    }
}

/// A client's open transaction, and the keys that it watches for the next `EXEC`.
#[derive(Debug, Default)]
pub(super) struct TransactionState {
    open: Option<Box<Transaction>>,
    watched: Vec<WatchedKey>,
}

impl TransactionState {
    /// True between `MULTI` and `EXEC`.
    pub(super) const fn is_open(&self) -> bool {
        self.open.is_some()
    }

    pub(super) fn open(&self) -> Option<&Transaction> {
        self.open.as_deref()
    }

    pub(super) fn watched(&self) -> &[WatchedKey] {
        &self.watched
    }

    pub(super) fn unwatch(&mut self) {
        self.watched.clear();
    }

    /// Drops the open transaction and the watched keys.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }

    /// Makes `EXEC` fail if a transaction is open.
    pub(super) fn mark_failed(&mut self) {
        if let Some(transaction) = &mut self.open {
            transaction.has_errors = true;
        }
    }

    /// Sets the open transaction aside until [`Self::resume`], so that a command sent before `MULTI` is not queued.
    pub(super) const fn suspend(&mut self) -> Option<Box<Transaction>> {
        self.open.take()
    }

    pub(super) fn resume(&mut self, suspended: Option<Box<Transaction>>) {
        self.open = suspended;
    }

    /// Adds a command to the transaction.
    pub(super) fn queue(
        &mut self,
        session: &Session,
        reply: &mut Reply,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
    ) {
        let error = match spec {
            None => Some(store::unknown_command_error(&args)),
            Some(spec) if !spec.accepts_arg_count(args.len()) => Some(wrong_arity(spec)),
            Some(spec) if NOT_IN_MULTI.contains(&spec.name) => {
                Some(b"ERR Command not allowed inside a transaction".to_vec())
            }
            Some(spec) => {
                subcommand_error(spec, &args).or_else(|| session.permission_error(spec, &args))
            }
        };
        let is_of_server =
            spec.is_some_and(|spec| !spec.runs_in_store() || is_about_node(spec, &args));
        let affects_later = is_of_server
            && error.is_none()
            && spec.is_some_and(|spec| {
                !spec.waits_for_replicas() && !can_run_later(&session.server, spec, &args)
            });
        let transaction = self.open.as_mut().expect("it has begun");
        let (Some(spec), None) = (spec, &error) else {
            transaction.has_errors = true;
            return reply.error(&error.unwrap_or_default());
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
        reply.status("QUEUED");
    }

    pub(super) fn multi(&mut self, reply: &mut Reply) {
        if self.is_open() {
            reply.error(b"ERR MULTI calls can not be nested");
        } else {
            self.open = Some(Box::default());
            reply.ok();
        }
    }

    pub(super) fn discard(&mut self, reply: &mut Reply) {
        match self.open.take() {
            Some(_) => {
                self.watched.clear();
                reply.ok();
            }
            None => reply.error(b"ERR DISCARD without MULTI"),
        }
    }

    /// Ends the transaction, and returns it if it is to be executed.
    pub(super) fn exec(
        &mut self,
        session: &Session,
        reply: &mut Reply,
    ) -> Option<Box<Transaction>> {
        self.recheck_permissions(session);
        let Some(mut transaction) = self.open.take() else {
            reply.error(b"ERR EXEC without MULTI");
            return None;
        };
        transaction.watched = std::mem::take(&mut self.watched);
        if transaction.has_errors {
            reply.error(b"EXECABORT Transaction discarded because of previous errors.");
            return None;
        }
        Some(transaction)
    }

    pub(super) async fn watch(
        &mut self,
        session: &Session,
        reply: &mut Reply,
        keys: &[Bytes],
    ) -> io::Result<NextStep> {
        if self.is_open() {
            reply.error(b"ERR WATCH inside MULTI is not allowed");
            return Ok(NextStep::Continue);
        }
        match session
            .server
            .service
            .read_view(session.server.node_server.limits.request_timeout)
            .await
        {
            Ok(view) => {
                let keys_now = store::watch_keys(&view, session.database, keys);
                let keys_now = keys_now.map_err(|fault| io::Error::other(fault.to_string()))?;
                // A key that is watched again keeps the revision of its first `WATCH`.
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
                reply.ok();
            }
            Err(error) => reply_error(reply, &error, 1)?,
        }
        Ok(NextStep::Continue)
    }

    /// Checks the commands of a transaction again before `EXEC`. If one is no longer permitted, none is executed.
    fn recheck_permissions(&mut self, session: &Session) {
        if !session.server.has_users() {
            return;
        }
        let Some(transaction) = &self.open else {
            return;
        };
        let has_errors = transaction
            .requests()
            .any(|(spec, args)| session.permission_error(spec, args).is_some());
        if has_errors {
            self.mark_failed();
        }
    }

    /// True if a command changes the store or publishes something.
    pub(super) fn is_write(&self, spec: &CommandSpec) -> bool {
        spec.has(CommandSpec::WRITE)
            || spec.name == "exec" && self.open().is_some_and(Transaction::has_writes)
    }
}

pub(super) fn wrong_arity(spec: &CommandSpec) -> Vec<u8> {
    format!("ERR wrong number of arguments for '{}' command", spec.name).into_bytes()
}
