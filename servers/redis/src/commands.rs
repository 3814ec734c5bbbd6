//! Checks a request and routes it to its handler, which receives only the parts of the [`Client`] that it needs.

use std::io;

use bytes::Bytes;
use store::{ProtocolVersion, commands::CommandSpec};

use super::{
    acl,
    client::{Client, NextStep},
    client_command::{self, switch},
    command_info::{self, short_name, subcommand_error, subcommand_in},
    config,
    connection::{self, equals_ignoring_case},
    info::{self, is_about_node, parse_integer},
    latency, level,
    placement::{self, Work},
    pubsub::{self, unreported_subscribers},
    reply_mode::ReplyMode,
    sentinel, slow_log,
    transaction::{Transaction, wrong_arity},
};

const ABORTED: &[u8] = b"EXECABORT Transaction discarded because of: ";

impl Client {
    /// Handles a request that [needs only the connection](Self::needs_only_connection). For an `EXEC` it returns the
    /// transaction, which has no reply yet.
    pub(super) fn respond_at_once(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
    ) -> Option<Box<Transaction>> {
        if self.transaction.is_open() && !spec.is_some_and(CommandSpec::runs_in_multi) {
            self.transaction.queue(&self.session, &mut self.reply, spec, args);
            return None;
        }
        match self.check_request(spec, &args).map(|spec| spec.name) {
            Err(text) => self.reject(spec, &text),
            Ok("multi") => self.transaction.multi(&mut self.reply),
            Ok("discard") => self.transaction.discard(&mut self.reply),
            Ok("exec") => return self.transaction.exec(&self.session, &mut self.reply),
            Ok("select") => connection::select(&mut self.session, &mut self.reply, &args[1]),
            Ok("unwatch") => {
                self.transaction.unwatch();
                self.reply.ok();
            }
            Ok("client") => {
                if let Err(text) = self.reply_mode.set(&mut self.reply, &args[2]) {
                    self.reply.error(&text);
                }
            }
            Ok(name) => unreachable!("{name} needs more than the connection"),
        }
        None
    }

    /// Handles a request that the store does not execute as part of a pipeline. The request is never `EXEC`.
    pub(super) async fn respond(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
    ) -> io::Result<NextStep> {
        let Some(spec) = spec.filter(|spec| !self.needs_only_connection(spec, &args)) else {
            self.respond_at_once(spec, args);
            return Ok(NextStep::Continue);
        };
        // `WATCH` is the only handler that may run on an event loop.
        if spec.name == "watch" {
            return self.transaction.watch(&self.session, &mut self.reply, &args[1..]).await;
        }
        placement::prepare_for(Work::Command).await;
        self.session.record_subcommand(spec, &args);
        let is_help =
            subcommand_in(spec, &args).is_some_and(|details| short_name(details) == "help");
        let is_in_front = !spec.runs_in_store() || is_about_node(spec, &args);
        if is_help && is_in_front && spec.name != "cluster" {
            command_info::write_help(&mut self.reply, spec);
            return Ok(NextStep::Continue);
        }
        match spec.name {
            "quit" => {
                self.reply.ok();
                return Ok(NextStep::Close);
            }
            "reset" => self.reset(),
            "hello" => connection::hello(&mut self.session, &mut self.reply, &args[1..]).await?,
            "auth" => {
                if connection::auth(&mut self.session, &mut self.reply, &args[1..]).await? {
                    self.reply.ok();
                }
            }
            "client" => return self.client(&args).await,
            "level" | "readonly" | "readwrite" => {
                level::execute(&mut self.session, &mut self.reply, spec.name, &args[1..]);
            }
            "subscribe" | "psubscribe" | "ssubscribe" => {
                self.subscriptions
                    .subscribe(&self.session.server, &mut self.reply, spec.name, &args[1..])
                    .await?;
            }
            "unsubscribe" | "punsubscribe" | "sunsubscribe" => {
                self.subscriptions.unsubscribe(&mut self.reply, spec.name, &args[1..]);
            }
            "ping"
                if self.subscriptions.is_active()
                    && self.reply.version == ProtocolVersion::Resp2 =>
            {
                self.reply.list(2);
                self.reply.bulk(b"pong");
                self.reply.bulk(args.get(1).map_or(&[], |text| &text[..]));
            }
            _ if spec.runs_in_store() && !is_about_node(spec, &args) => {
                return self.execute_single(spec, args).await;
            }
            _ => return self.node_command(spec, args).await,
        }
        Ok(NextStep::Continue)
    }

    /// Replies that a request is not executed. A transaction that contains it fails.
    fn reject(&mut self, spec: Option<&'static CommandSpec>, text: &[u8]) {
        if let Some(spec) = spec {
            self.session.server.stats.record_rejection(spec);
        }
        if spec.is_some_and(|spec| spec.name == "exec") {
            self.transaction.reset();
            let text = text.strip_prefix(b"ERR ").unwrap_or(text);
            return self.reply.error(&[ABORTED, text].concat());
        }
        self.transaction.mark_failed();
        self.reply.error(text);
    }

    /// Returns the command if it exists, has valid arguments and is allowed now, and an error for the client otherwise.
    pub(super) fn check_request(
        &self,
        spec: Option<&'static CommandSpec>,
        args: &[Bytes],
    ) -> Result<&'static CommandSpec, Vec<u8>> {
        let Some(spec) = spec else {
            return Err(store::unknown_command_error(args));
        };
        if !spec.accepts_arg_count(args.len()) {
            return Err(wrong_arity(spec));
        }
        let error = subcommand_error(spec, args)
            .or_else(|| self.session.permission_error(spec, args))
            .or_else(|| self.subscriptions.subscriber_error(&self.reply, spec, args));
        error.map_or(Ok(spec), Err)
    }

    /// Executes a single request for keys.
    async fn execute_single(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
    ) -> io::Result<NextStep> {
        let own = if spec.has(CommandSpec::PUBSUB) {
            unreported_subscribers(&self.session.server, spec, &args)
        } else {
            0
        };
        let begin = self.reply.bytes.len();
        self.execute_alone(spec, args).await?;
        if self.reply.bytes.get(begin..) == Some(b":0\r\n") {
            self.reply.bytes.truncate(begin);
            self.reply.length(own as u64);
        }
        Ok(NextStep::Continue)
    }

    fn reset(&mut self) {
        self.transaction.reset();
        self.subscriptions.clear();
        self.tracking.end();
        self.session.server.supervision.remove_monitor(self.session.number);
        self.listing.is_monitor = false;
        self.reply.version = ProtocolVersion::Resp2;
        self.reply_mode = ReplyMode::On;
        self.session.reset();
        self.reply.status("RESET");
    }

    pub(super) fn is_allowed(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        !self.transaction.is_open()
            && spec.accepts_arg_count(args.len())
            && self.session.permission_error(spec, args).is_none()
    }

    async fn client(&mut self, args: &[Bytes]) -> io::Result<NextStep> {
        let rest = &args[2..];
        let result = match (args[1].to_ascii_lowercase().as_slice(), rest) {
            (b"tracking", rest) => {
                return self
                    .tracking
                    .track(&self.session, &mut self.reply, rest)
                    .await
                    .map(|()| NextStep::Continue);
            }
            (b"kill", rest) => {
                match client_command::kill_clients(&self.session, &mut self.reply, rest) {
                    Ok(next_step) => return Ok(next_step),
                    Err(text) => Err(text),
                }
            }
            (b"list", rest) => {
                self.publish_state();
                client_command::list_clients(&self.session, &mut self.reply, rest)
            }
            (b"pause", [ms, mode @ ..]) => {
                client_command::pause_clients(&self.session.server, &mut self.reply, ms, mode)
            }
            (b"unblock", [id, how @ ..]) => {
                client_command::unblock_client(&self.session, &mut self.reply, id, how)
            }
            (b"no-evict" | b"no-touch", [value]) => {
                switch(value, "on", "off").map(|is_on| {
                    // The flag is only recorded for display, because clients are never disconnected to free memory for
                    // keys.
                    if equals_ignoring_case(&args[1], "no-evict") {
                        self.listing.is_protected = is_on;
                    }
                    self.reply.ok();
                })
            }
            _ => {
                client_command::client_property(
                    &self.session,
                    &mut self.tracking,
                    &mut self.reply,
                    args,
                );
                Ok(())
            }
        };
        if let Err(text) = result {
            self.reply.error(&text);
        }
        Ok(NextStep::Continue)
    }

    /// Handles a command about this node.
    async fn node_command(&mut self, spec: &CommandSpec, args: Vec<Bytes>) -> io::Result<NextStep> {
        let is_schedule = |arg: &Bytes| equals_ignoring_case(arg, "schedule");
        match spec.name {
            "acl" => acl::execute(&self.session, &mut self.reply, &args),
            "command" => command_info::execute(&mut self.reply, &args),
            "config" => config::execute(&self.session.server, &mut self.reply, &args).await?,
            "info" => info::execute(&self.session, &mut self.reply, &args[1..]).await?,
            "latency" => latency::execute(&self.session.server, &mut self.reply, &args),
            "memory" => info::memory(&self.session, &mut self.reply, &args).await?,
            "module" if equals_ignoring_case(&args[1], "list") => self.reply.list(0),
            "monitor" => {
                self.listing.is_monitor = true;
                self.session
                    .server
                    .supervision
                    .add_monitor(self.session.number, self.session.control.clone());
                self.reply.ok();
            }
            "pubsub" => pubsub::execute(&self.session, &mut self.reply, &args).await?,
            "sentinel" => sentinel::execute(&self.session, &mut self.reply, &args).await,
            "cluster" => self.reply.error(b"ERR This instance has cluster support disabled"),
            "asking" | "save" => self.reply.ok(),
            "bgsave" if matches!(&args[1..], [] | [_]) && args[1..].iter().all(is_schedule) => {
                self.reply.status("Every acknowledged write is already on disk");
            }
            "bgsave" => self.reply.error(b"ERR syntax error"),
            "bgrewriteaof" => {
                self.session.server.node_server.node.rewrite_tables();
                self.reply.status("Background append only file rewriting started");
            }
            "lastsave" => self.reply.length(host_io::wall_ms() / 1000),
            "lolwut" => match &args[1..] {
                [option, version, ..]
                    if equals_ignoring_case(option, "version")
                        && parse_integer(version).is_none() =>
                {
                    self.reply.error(b"ERR value is not an integer or out of range");
                }
                _ => self
                    .reply
                    .verbatim(&format!("Redis ver. {}\n", self.session.server.redis_version())),
            },
            "replicaof" | "slaveof"
                if equals_ignoring_case(&args[1], "no")
                    && equals_ignoring_case(&args[2], "one") =>
            {
                self.reply.ok();
            }
            "replconf" => match self.sync.with(&args[1..]) {
                Some(options) => {
                    self.sync = options;
                    self.reply.ok();
                }
                None => info::refuse_unsupported(&mut self.reply, spec.name),
            },
            // A cut-off node replies like a replica that is disconnected from its master, with an unknown master
            // address.
            "role" if self.session.server.is_cut_off() => {
                self.reply.list(5);
                self.reply.bulk(b"slave");
                self.reply.bulk(b"?");
                self.reply.integer(0);
                self.reply.bulk(b"connect");
                self.reply.integer(-1);
            }
            "role" => {
                self.reply.list(3);
                self.reply.bulk(b"master");
                self.reply.length(self.session.server.node_server.node.status().applied.0);
                self.reply.list(0);
            }
            "wait" | "waitaof" => {
                info::wait_for_replicas(
                    &self.session.server,
                    &mut self.reply,
                    &args,
                    self.request.is_deferred,
                )
                .await?;
            }
            "slowlog" => slow_log::execute(&self.session.server, &mut self.reply, &args),
            name => info::refuse_unsupported(&mut self.reply, name),
        }
        Ok(NextStep::Continue)
    }
}
