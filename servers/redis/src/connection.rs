//! Commands about the connection: authentication, protocol version, database, and `CLIENT`.

use std::io;

use bytes::Bytes;
use framework::access::{Login, user_store_of};
use framework::level::ConsistencyLevel;
use kernel::Index;
use store::{
    CARRIES_PERMISSIONS, CommandArgs, DATABASES, Permissions, ProtocolVersion,
    commands::{CommandSpec, lookup_command},
};

use super::{
    client::{Client, NextStep, ReplyMode},
    clients::ClientEntry,
    command_info::{short_name, subcommand_error, subcommand_in},
    info::is_about_node,
    transaction::{Transaction, wrong_arity},
};

/// The user name of `AUTH` without one.
pub(super) const DEFAULT_USER: &str = "default";

const ABORTED: &[u8] = b"EXECABORT Transaction discarded because of: ";

/// Parses the number of a database.
pub(super) fn parse_database(arg: &[u8]) -> Option<u8> {
    let number: u8 = std::str::from_utf8(arg).ok()?.parse().ok()?;
    (number < DATABASES).then_some(number)
}

/// True if a command is for operators.
pub(super) fn needs_root(spec: &CommandSpec, args: &[Bytes]) -> bool {
    let subcommand = args.get(1).map(|arg| arg.to_ascii_lowercase()).unwrap_or_default();
    match spec.name {
        "acl" => !matches!(&subcommand[..], b"whoami" | b"cat" | b"genpass" | b"help"),
        "client" => matches!(&subcommand[..], b"pause" | b"unpause"),
        // Clients ask for the master before they know anything else.
        "sentinel" => !matches!(
            &subcommand[..],
            b"get-master-addr-by-name"
                | b"master"
                | b"masters"
                | b"sentinels"
                | b"replicas"
                | b"slaves"
        ),
        _ => spec.has(CommandSpec::ADMIN),
    }
}

/// Compares an argument without regard to case.
pub(super) fn equals_ignoring_case(arg: &[u8], name: &str) -> bool {
    arg.eq_ignore_ascii_case(name.as_bytes())
}

impl Client {
    /// Handles a request that [needs only the connection](Self::needs_only_connection). For an `EXEC` it returns the
    /// transaction, which has no reply yet.
    pub(super) fn respond_at_once(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
    ) -> Option<Box<Transaction>> {
        if self.transaction.is_some() && !spec.is_some_and(CommandSpec::runs_in_multi) {
            self.queue(spec, args);
            return None;
        }
        match self.check_request(spec, &args).map(|spec| spec.name) {
            Err(text) => self.reject(spec, &text),
            Ok("multi") => self.multi(),
            Ok("discard") => self.discard(),
            Ok("exec") => return self.exec(),
            Ok("select") => self.select(&args[1]),
            Ok("unwatch") => {
                self.watched.clear();
                self.reply.ok();
            }
            Ok("client") => {
                if let Err(text) = self.set_reply_mode(&args[2]) {
                    self.reply.error(&text);
                }
            }
            Ok(name) => unreachable!("{name} needs more than the connection"),
        }
        None
    }

    /// Handles a request that is no part of the store's step. It is never `EXEC`.
    pub(super) async fn respond(
        &mut self,
        spec: Option<&'static CommandSpec>,
        args: Vec<Bytes>,
    ) -> io::Result<NextStep> {
        let Some(spec) = spec.filter(|spec| !self.needs_only_connection(spec, &args)) else {
            self.respond_at_once(spec, args);
            return Ok(NextStep::Continue);
        };
        // It may be on an event loop, which must not wait for the list of clients.
        if spec.name == "watch" {
            return self.watch(&args[1..]).await;
        }
        self.record_subcommand(spec, &args);
        let is_help =
            subcommand_in(spec, &args).is_some_and(|details| short_name(details) == "help");
        let is_in_front = !spec.runs_in_store() || is_about_node(spec, &args);
        if is_help && is_in_front && spec.name != "cluster" {
            self.write_help(spec);
            return Ok(NextStep::Continue);
        }
        match spec.name {
            "quit" => {
                self.reply.ok();
                return Ok(NextStep::Close);
            }
            "reset" => self.reset(),
            "hello" => self.hello(&args[1..]).await?,
            "auth" => {
                if self.auth(&args[1..]).await? {
                    self.reply.ok();
                }
            }
            "client" => return self.client(&args).await,
            "level" | "readonly" | "readwrite" => self.level(spec.name, &args[1..]),
            "subscribe" | "psubscribe" | "ssubscribe" => {
                self.subscribe(spec.name, &args[1..]).await?;
            }
            "unsubscribe" | "punsubscribe" | "sunsubscribe" => {
                self.unsubscribe(spec.name, &args[1..]);
            }
            "ping"
                if self.subscription.is_some() && self.reply.version == ProtocolVersion::Resp2 =>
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
            self.server.stats.record_rejection(spec);
        }
        if spec.is_some_and(|spec| spec.name == "exec") {
            self.transaction = None;
            self.watched = Vec::new();
            let text = text.strip_prefix(b"ERR ").unwrap_or(text);
            return self.reply.error(&[ABORTED, text].concat());
        }
        if let Some(transaction) = &mut self.transaction {
            transaction.has_errors = true;
        }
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
            .or_else(|| self.permission_error(spec, args))
            .or_else(|| self.subscriber_error(spec, args));
        error.map_or(Ok(spec), Err)
    }

    /// Executes a single request for keys.
    async fn execute_single(
        &mut self,
        spec: &'static CommandSpec,
        args: Vec<Bytes>,
    ) -> io::Result<NextStep> {
        let own = if spec.has(CommandSpec::PUBSUB) {
            self.unreported_subscribers(spec, &args)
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

    /// The receivers of a `PUBLISH` that the store cannot count. Right after the start, and in a group with earlier
    /// versions, this node's subscribers are not reported yet.
    pub(super) fn unreported_subscribers(&self, spec: &CommandSpec, args: &[Bytes]) -> usize {
        let service = &self.server.service;
        if service.has_reported_subscriptions() {
            return 0;
        }
        service.subscriber_count(&args[1], spec.name == "spublish")
    }

    fn select(&mut self, number: &[u8]) {
        match parse_database(number) {
            Some(number) => {
                self.database = number;
                self.reply.ok();
            }
            None if std::str::from_utf8(number).is_ok_and(|text| text.parse::<i64>().is_ok()) => {
                self.reply.error(b"ERR DB index is out of range");
            }
            None => self.reply.error(b"ERR value is not an integer or out of range"),
        }
    }

    fn reset(&mut self) {
        self.transaction = None;
        self.watched.clear();
        self.leave_channels();
        self.end_tracking();
        self.server.supervision.remove_monitor(self.number);
        self.is_monitor = false;
        self.last_seen = Index(0);
        self.database = 0;
        self.reply.version = ProtocolVersion::Resp2;
        self.reply_mode = ReplyMode::On;
        self.user = self.initial_user();
        self.level = self.default_level();
        let user = self.user.clone().unwrap_or_default();
        self.update_entry(|entry| (entry.user, entry.name) = (user, String::new()));
        self.reply.status("RESET");
    }

    async fn hello(&mut self, args: &[Bytes]) -> io::Result<()> {
        let (version, mut rest) = match args.split_first() {
            None => (self.reply.version, args),
            Some((version, rest)) => match &version[..] {
                b"2" => (ProtocolVersion::Resp2, rest),
                b"3" => (ProtocolVersion::Resp3, rest),
                text if std::str::from_utf8(text).is_ok_and(|text| text.parse::<i64>().is_ok()) => {
                    self.reply.error(b"NOPROTO unsupported protocol version");
                    return Ok(());
                }
                _ => {
                    self.reply.error(b"ERR Protocol version is not an integer or out of range");
                    return Ok(());
                }
            },
        };
        while !rest.is_empty() {
            rest = match rest {
                [option, user, password, rest @ ..] if equals_ignoring_case(option, "auth") => {
                    if !self.auth(&[user.clone(), password.clone()]).await? {
                        return Ok(());
                    }
                    rest
                }
                [option, name, rest @ ..] if equals_ignoring_case(option, "setname") => {
                    if !self.set_name(name) {
                        return Ok(());
                    }
                    rest
                }
                [option, ..] => {
                    let text = format!(
                        "ERR Syntax error in HELLO option '{}'",
                        String::from_utf8_lossy(option)
                    );
                    self.reply.error(text.as_bytes());
                    return Ok(());
                }
                [] => break,
            };
        }
        if self.must_authenticate() {
            self.reply.error(
                b"NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH \
                  <user> <pass> option can be used to authenticate the client and select the RESP protocol version at \
                  the same time",
            );
            return Ok(());
        }
        self.reply.version = version;
        let number = if version == ProtocolVersion::Resp2 { 2 } else { 3 };
        self.reply.map(7);
        for (name, value) in [("server", "redis"), ("version", self.server.redis_version())] {
            self.reply.bulk(name.as_bytes());
            self.reply.bulk(value.as_bytes());
        }
        self.reply.bulk(b"proto");
        self.reply.integer(i64::from(number));
        self.reply.bulk(b"id");
        self.reply.length(self.number);
        let role = if self.server.is_cut_off() { "replica" } else { "master" };
        for (name, value) in [("mode", "standalone"), ("role", role)] {
            self.reply.bulk(name.as_bytes());
            self.reply.bulk(value.as_bytes());
        }
        self.reply.bulk(b"modules");
        self.reply.list(0);
        Ok(())
    }

    /// Authenticates the client. Returns false after an error reply.
    async fn auth(&mut self, args: &[Bytes]) -> io::Result<bool> {
        let text = |arg: &Bytes| String::from_utf8_lossy(arg).into_owned();
        let (user, password) = match args {
            [password] => (DEFAULT_USER.to_owned(), text(password)),
            [user, password] => (text(user), text(password)),
            _ => {
                self.reply.error(b"ERR syntax error");
                return Ok(false);
            }
        };
        let store = &*self.server.node_server.system;
        let Some(users) = store.users.as_ref() else {
            // Without users there is only the default user, who has no password.
            if args.len() == 1 {
                self.reply.error(
                    b"ERR AUTH <password> called without any password configured for the default user. Are you sure \
                      your configuration is correct?",
                );
                return Ok(false);
            }
            let is_correct = user == DEFAULT_USER;
            if !is_correct {
                self.reply.error(b"WRONGPASS invalid username-password pair or user is disabled.");
            }
            return Ok(is_correct);
        };
        let hash =
            user_store_of(Some(users)).password_hash(&user).ok().flatten().unwrap_or_default();
        let login = Login { address: self.address, user: user.clone() };
        let text: &[u8] =
            match self.server.node_server.passwords.verify(login, password, hash).await {
                Ok(true) => {
                    self.update_entry(|entry| entry.user.clone_from(&user));
                    self.user = Some(user);
                    self.level = self.default_level();
                    return Ok(true);
                }
                Ok(false) => b"WRONGPASS invalid username-password pair or user is disabled.",
                Err(_) => {
                    b"ERR Too many passwords are waiting to be checked. Try again in a moment."
                }
            };
        self.reply.error(text);
        Ok(false)
    }

    /// The client's user before it authenticates: the one in its certificate, if that user exists.
    pub(super) fn initial_user(&self) -> Option<String> {
        let users = self.server.node_server.system.users.as_ref()?;
        let certificate_user = self.certificate_user.as_ref()?;
        user_store_of(Some(users))
            .record(certificate_user)
            .ok()
            .flatten()
            .map(|_| certificate_user.clone())
    }

    /// The consistency level of the client's requests until it sets another one.
    pub(super) fn default_level(&self) -> ConsistencyLevel {
        self.server.node_server.system.level_of(self.user.as_deref())
    }

    /// True if the client has to authenticate first.
    pub(super) fn must_authenticate(&self) -> bool {
        self.user.is_none() && self.server.node_server.system.users.is_some()
    }

    /// The error for a command that the client may not run; nothing if it may.
    pub(super) fn permission_error(&self, spec: &CommandSpec, args: &[Bytes]) -> Option<Vec<u8>> {
        let written = self.server.node_server.written_format();
        if let Some(text) = self.format_error(spec, args) {
            return Some(text.into_bytes());
        }
        let users = self.server.node_server.system.users.as_ref()?;
        if spec.has(CommandSpec::NO_AUTH) {
            return None;
        }
        let Some(user) = &self.user else {
            return Some(b"NOAUTH Authentication required.".to_vec());
        };
        let no_permission = |what: &str| {
            Some(format!("NOPERM User {user} has no permissions to {what}").into_bytes())
        };
        if needs_root(spec, args) && !users.is_root(user) {
            return no_permission(&format!("run the '{}' command", spec.name));
        }
        if !system_access::store::is_allowed(users, user, spec, args) {
            return no_permission("access one of the keys used as arguments");
        }
        // Earlier versions do not check which keys a script uses.
        if spec.has(CommandSpec::RUNS_SCRIPT)
            && written < CARRIES_PERMISSIONS
            && users.permitted_names(user).is_some()
        {
            let text = format!(
                "NOPERM User {user} may run scripts when all nodes run the new version. Until then only users who may \
                 read and write all keys can run them."
            );
            return Some(text.into_bytes());
        }
        None
    }

    /// The permissions for scripts among these commands; nothing if the user may do everything or there is no script.
    /// While some nodes cannot check them, only users who may do everything can run scripts.
    pub(super) fn script_permissions(&self, calls: &[CommandArgs]) -> Option<Permissions> {
        if self.server.node_server.written_format() < CARRIES_PERMISSIONS {
            return None;
        }
        let users = self.server.node_server.system.users.as_ref()?;
        let runs_script = |command: &CommandArgs| {
            lookup_command(&command.0[0]).is_some_and(|spec| spec.has(CommandSpec::RUNS_SCRIPT))
        };
        if !calls.iter().any(runs_script) {
            return None;
        }
        system_access::store::script_permissions(users, self.user.as_ref()?)
    }

    pub(super) fn is_allowed(&self, spec: &CommandSpec, args: &[Bytes]) -> bool {
        self.transaction.is_none()
            && spec.accepts_arg_count(args.len())
            && self.permission_error(spec, args).is_none()
    }

    /// Changes the client's entry in `CLIENT LIST`.
    pub(super) fn update_entry(&self, change: impl FnOnce(&mut ClientEntry)) {
        if let Some(entry) = self.server.clients().get_mut(&self.number) {
            change(entry);
        }
    }

    /// Notes the subcommand for `CLIENT LIST`.
    fn record_subcommand(&self, spec: &CommandSpec, args: &[Bytes]) {
        let subcommand = subcommand_in(spec, args).map_or("", short_name);
        self.update_entry(|entry| subcommand.clone_into(&mut entry.subcommand));
    }

    /// Updates what `CLIENT LIST` shows of the connection.
    pub(super) fn publish_state(&mut self) {
        let state = self.state();
        if state != self.published {
            self.published = state;
            self.control.set_state(state);
        }
    }

    /// Sets the client's name. Returns false after an error reply.
    pub(super) fn set_name(&mut self, name: &[u8]) -> bool {
        let is_plain = name.iter().all(|byte| (b'!'..=b'~').contains(byte));
        if is_plain {
            self.update_entry(|entry| entry.name = String::from_utf8_lossy(name).into_owned());
        } else {
            self.reply
                .error(b"ERR Client names cannot contain spaces, newlines or special characters.");
        }
        is_plain
    }

    pub(super) fn unknown_subcommand(&mut self, command: &str, subcommand: &[u8]) {
        let subcommand = String::from_utf8_lossy(&subcommand[..subcommand.len().min(128)]);
        let text = format!(
            "ERR unknown subcommand or wrong number of arguments for '{subcommand}'. Try {command} HELP."
        );
        self.reply.error(text.as_bytes());
    }
}
