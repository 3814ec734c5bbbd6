//! Decides which requests join the [`Pipeline`](super::parts::Pipeline). All requests do, except those that block and
//! those that change how later requests are executed.

use std::time::Duration;

use bytes::Bytes;
use store::{ProtocolVersion, commands::CommandSpec};

use super::{
    Server,
    blocking::blocking_timeout,
    client::Client,
    connection::equals_ignoring_case,
    format::lacks_format,
    info::is_about_node,
    parts::{Content, Part, bytes_of},
    pubsub::unreported_subscribers,
    slow_log::{logged_args, record_server_command},
};

/// The subcommands of `CLIENT` that affect later requests, of this client or of others.
const CLIENT_CONTROLS: [&str; 7] =
    ["caching", "kill", "pause", "reply", "tracking", "unblock", "unpause"];

/// How a request joins the pipeline.
#[derive(Clone, Copy, Debug)]
pub(super) enum Admission {
    /// The store executes it.
    Store(&'static CommandSpec),
    /// The request needs only the connection, so it is handled at once. Its reply waits for earlier replies.
    AtOnce(Option<&'static CommandSpec>),
    /// The server executes it after the store's commands, as within `MULTI`.
    Later(&'static CommandSpec),
}

impl Client {
    /// `None` if the request has to be handled alone, after the pipeline.
    pub(super) fn admission(
        &self,
        spec: Option<&'static CommandSpec>,
        args: &[Bytes],
    ) -> Option<Admission> {
        let Some(known) = spec else { return Some(Admission::AtOnce(None)) };
        if self.is_store_request(known, args) {
            return Some(Admission::Store(known));
        }
        if lacks_format(&self.session.server, known, args) {
            return None;
        }
        if self.needs_only_connection(known, args) {
            return Some(Admission::AtOnce(spec));
        }
        (!self.pipeline.is_empty() && can_run_later(&self.session.server, known, args))
            .then_some(Admission::Later(known))
    }

    /// True if the store executes a request, and it does not block.
    fn is_store_request(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        spec.runs_in_store()
            && !spec.changes_connection()
            && !is_about_node(spec, args)
            && !self.transaction.is_open()
            && (!self.subscriptions.is_active() || self.reply.version == ProtocolVersion::Resp3)
            && spec.accepts_arg_count(args.len())
            && !(spec.has(CommandSpec::BLOCKING) && blocking_timeout(spec, args).is_some())
            && !(spec.has(CommandSpec::PUBSUB)
                && unreported_subscribers(&self.session.server, spec, args) > 0)
            && self.session.permission_error(spec, args).is_none()
    }

    /// True if [`Client::respond_at_once`] handles a request.
    pub(super) fn needs_only_connection(&self, spec: &'static CommandSpec, args: &[Bytes]) -> bool {
        self.transaction.is_open() && !spec.runs_in_multi()
            || matches!(spec.name, "multi" | "exec" | "discard" | "select" | "unwatch")
            || self.check_request(Some(spec), args).is_err()
            || spec.name == "client" && equals_ignoring_case(&args[1], "reply")
    }

    /// The number of bytes that a request adds to the pipeline.
    pub(super) fn admitted_bytes(&self, admission: Admission, args: &[Bytes]) -> usize {
        match (admission, self.transaction.open()) {
            (Admission::AtOnce(Some(spec)), Some(transaction)) if spec.name == "exec" => {
                let watched =
                    self.transaction.watched().iter().map(|watched| watched.key.len() + 16);
                transaction.entry_bytes + watched.sum::<usize>()
            }
            (Admission::AtOnce(_), _) => 0,
            (Admission::Store(_) | Admission::Later(_), _) => bytes_of(args),
        }
    }

    /// Adds a request of size `bytes` to the pipeline.
    pub(super) fn admit(&mut self, admission: Admission, args: Vec<Bytes>, bytes: usize) {
        let database = self.session.database;
        match admission {
            Admission::Store(spec) => {
                let is_muted = self.reply_mode.mutes_next_reply();
                self.pipeline.add_command(database, is_muted, spec, args);
            }
            Admission::Later(spec) => {
                let is_muted = self.reply_mode.mutes_next_reply();
                let content = Content::ServerCommand(spec, args);
                self.pipeline.add_part(Part { database, is_muted, content }, bytes);
            }
            Admission::AtOnce(spec) => {
                let begin = self.reply.bytes.len();
                let logged = logged_args(spec, &args);
                let transaction = self.respond_at_once(spec, args);
                self.listing.is_stale = true;
                let is_muted = self.reply_mode.mutes_next_reply();
                if let Some(transaction) = transaction {
                    self.pipeline.is_closed |= transaction.affects_later_requests;
                    let content = Content::Transaction(transaction);
                    self.pipeline.add_part(Part { database, is_muted, content }, bytes);
                } else {
                    record_server_command(
                        &self.session,
                        &self.reply,
                        spec,
                        logged,
                        Duration::ZERO,
                        begin,
                    );
                    self.hold_reply(begin, is_muted);
                }
            }
        }
        // `CLIENT CACHING` applies only to the next command, so no further request may join the pipeline after that
        // one.
        let is_flipped = self.tracking.is_next_read_flipped();
        self.pipeline.is_closed |= is_flipped && !self.pipeline.is_empty();
    }

    /// Holds the last reply back until the pipeline's earlier replies are written.
    fn hold_reply(&mut self, begin: usize, is_muted: bool) {
        if !is_muted && self.pipeline.is_empty() {
            return;
        }
        if !is_muted {
            self.pipeline.add_reply(&self.reply.bytes[begin..]);
        }
        self.reply.bytes.truncate(begin);
    }
}

/// True for a server command that neither blocks nor affects later requests.
pub(super) fn can_run_later(server: &Server, spec: &CommandSpec, args: &[Bytes]) -> bool {
    let has_subcommand =
        |name: &&str| args.get(1).is_some_and(|arg| equals_ignoring_case(arg, name));
    match spec.name {
        "auth" | "hello" | "level" | "monitor" | "quit" | "readonly" | "readwrite" | "replconf"
        | "reset" | "sync" | "watch" => false,
        "client" => !CLIENT_CONTROLS.iter().any(has_subcommand),
        "config" => !has_subcommand(&"set"),
        _ if spec.waits_for_replicas() => {
            let replicas = str::from_utf8(&args[args.len() - 2]).ok();
            let replicas = replicas.and_then(|text| text.parse::<u32>().ok());
            replicas.is_none_or(|count| server.service.is_within_majority(count as usize + 1))
        }
        _ => (!spec.runs_in_store() || is_about_node(spec, args)) && !spec.changes_subscriptions(),
    }
}
