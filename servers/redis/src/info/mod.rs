//! Commands about the node: `INFO`, `ROLE`, `WAIT` and others for operators.

mod process;
mod sections;

use std::{fmt::Write as _, io, time::Duration};

use bytes::Bytes;
use store::{commands::CommandSpec, error_texts::NOT_SUPPORTED};

use super::{
    client::{Client, NextStep},
    connection::equals_ignoring_case,
};
pub(super) use sections::ExpiryCount;
use sections::{DEFAULT_SECTIONS, Section};

/// The timeout of a `WAIT` without one.
const FOREVER: Duration = Duration::from_secs(365 * 86_400);

/// True if the server executes a command although the store has it: with this subcommand it is about the node.
pub(super) fn is_about_node(spec: &CommandSpec, args: &[Bytes]) -> bool {
    let is_usage = |arg: &Bytes| equals_ignoring_case(arg, "usage") && args.len() > 2;
    spec.name == "memory" && !args.get(1).is_some_and(is_usage)
}

impl Client {
    /// Handles a command about this node.
    pub(super) async fn node_command(
        &mut self,
        spec: &CommandSpec,
        args: Vec<Bytes>,
    ) -> io::Result<NextStep> {
        let is_schedule = |arg: &Bytes| equals_ignoring_case(arg, "schedule");
        match spec.name {
            "acl" => self.acl(&args),
            "command" => self.command(&args),
            "config" => self.config(&args).await?,
            "info" => self.info(&args[1..]).await?,
            "latency" => self.latency(&args),
            "memory" => self.memory(&args).await?,
            "module" if equals_ignoring_case(&args[1], "list") => self.reply.list(0),
            "monitor" => {
                self.is_monitor = true;
                self.server.supervision.add_monitor(self.number, self.control.clone());
                self.reply.ok();
            }
            "pubsub" => self.pubsub(&args).await?,
            "sentinel" => self.sentinel(&args).await,
            "cluster" => self.reply.error(b"ERR This instance has cluster support disabled"),
            "asking" | "save" => self.reply.ok(),
            "bgsave" if matches!(&args[1..], [] | [_]) && args[1..].iter().all(is_schedule) => {
                self.reply.status("Every acknowledged write is already on disk");
            }
            "bgsave" => self.reply.error(b"ERR syntax error"),
            "bgrewriteaof" => {
                self.server.node_server.node.rewrite_tables();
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
                _ => self.reply.verbatim(&format!("Redis ver. {}\n", self.server.redis_version())),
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
                None => self.refuse_unsupported(spec.name),
            },
            // A replica that is not connected to its master, whose address is unknown.
            "role" if self.server.is_cut_off() => {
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
                self.reply.length(self.server.node_server.node.status().applied.0);
                self.reply.list(0);
            }
            "wait" | "waitaof" => self.wait_for_replicas(&args).await?,
            "slowlog" => self.slowlog(&args),
            name => self.refuse_unsupported(name),
        }
        Ok(NextStep::Continue)
    }

    fn refuse_unsupported(&mut self, name: &str) {
        self.reply.error(format!("ERR '{name}' {NOT_SUPPORTED}: {}", advice(name)).as_bytes());
    }

    /// `MEMORY` with subcommands about the node.
    async fn memory(&mut self, args: &[Bytes]) -> io::Result<()> {
        match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
            (b"stats", []) => return self.memory_stats().await,
            (b"purge", []) => self.reply.ok(),
            (b"doctor", []) => self.reply.verbatim(
                "Memory that is freed is returned to the system at once. `archipel doctor` examines the cluster.\n",
            ),
            (b"malloc-stats", []) => {
                self.reply.verbatim("Stats not supported for the current allocator");
            }
            _ => self.unknown_subcommand("MEMORY", &args[1]),
        }
        Ok(())
    }

    async fn memory_stats(&mut self) -> io::Result<()> {
        let view = match self.server.service.local_view().await {
            Ok(view) => view,
            Err(error) => return self.reply_error(&error, 1),
        };
        let info = store::store_info(&view).map_err(|fault| io::Error::other(fault.to_string()))?;
        let keys: u64 = if self.may_count_keys() { info.keys.iter().sum() } else { 0 };
        let memory = process::memory();
        let fields = [
            ("peak.allocated", memory.peak_bytes),
            ("total.allocated", memory.resident_bytes),
            ("overhead.total", memory.resident_bytes.saturating_sub(info.used_bytes)),
            ("keys.count", keys),
            ("keys.bytes-per-key", info.used_bytes.checked_div(keys).unwrap_or_default()),
            ("dataset.bytes", info.used_bytes),
            ("allocator.resident", memory.resident_bytes),
        ];
        self.reply.map(fields.len() as u64);
        for (name, value) in fields {
            self.reply.bulk(name.as_bytes());
            self.reply.length(value);
        }
        Ok(())
    }

    /// `WAIT` and `WAITAOF`. Every acknowledged write is on a majority of disks, so only a higher number has to be
    /// waited for.
    async fn wait_for_replicas(&mut self, args: &[Bytes]) -> io::Result<()> {
        let [.., wanted, ms] = args else {
            return Ok(());
        };
        let wanted = parse_integer(wanted).and_then(|wanted| u32::try_from(wanted.max(0)).ok());
        let (wanted, ms) = match (wanted, parse_integer(ms)) {
            (Some(wanted), Some(ms @ 0..)) => (wanted, ms.unsigned_abs()),
            (wanted, ms) => {
                self.reply.error(match (wanted, ms) {
                    (None, _) => b"ERR value is not an integer or out of range",
                    (_, None) => b"ERR timeout is not an integer or out of range",
                    _ => b"ERR timeout is negative",
                });
                return Ok(());
            }
        };
        let timeout = if self.is_executing {
            Duration::ZERO
        } else if ms == 0 {
            FOREVER
        } else {
            Duration::from_millis(ms).min(FOREVER)
        };
        // Redis does not count the master's own disk.
        let (written, _) = self.wait_for_disks(wanted as usize + 1, timeout).await;
        if equals_ignoring_case(&args[0], "waitaof") {
            self.reply.list(2);
            self.reply.integer(1);
        }
        self.reply.length(written as u64 - 1);
        Ok(())
    }

    async fn info(&mut self, wanted: &[Bytes]) -> io::Result<()> {
        let view = match self.server.service.local_view().await {
            Ok(view) => view,
            Err(error) => return self.reply_error(&error, 1),
        };
        let is_selected = |name: &str| {
            let is_default = DEFAULT_SECTIONS.contains(&name);
            let selects = |section: &Bytes| match section.to_ascii_lowercase().as_slice() {
                b"all" => name != "modules",
                b"everything" => true,
                b"default" => is_default,
                section => section == name.as_bytes(),
            };
            if wanted.is_empty() { is_default } else { wanted.iter().any(selects) }
        };
        let mut sections = self.server.sections(&view, is_selected).await?;
        if !self.may_count_keys() {
            sections.iter_mut().filter(|it| it.name == "keyspace").for_each(|it| it.lines.clear());
        }
        let mut text = String::new();
        for Section { name, lines } in sections {
            let mut title = name.to_owned();
            title[..1].make_ascii_uppercase();
            let _ = write!(text, "{}# {title}\r\n", if text.is_empty() { "" } else { "\r\n" });
            for (name, value) in lines {
                let _ = write!(text, "{name}:{value}\r\n");
            }
        }
        self.reply.verbatim(&text);
        Ok(())
    }
}

pub(super) fn parse_integer(arg: &[u8]) -> Option<i64> {
    std::str::from_utf8(arg).ok()?.parse().ok()
}

/// What to do instead of a command that is not supported.
fn advice(name: &str) -> &'static str {
    match name {
        "shutdown" => "stop the node with SIGTERM.",
        "module" => "this store has no modules.",
        "migrate" => {
            "`archipel import` copies keys from Redis, and DUMP and RESTORE move single ones."
        }
        "sync" | "psync" | "replconf" => {
            "the nodes replicate by a protocol of their own. `redis-cli --rdb` and `archipel export` copy the data."
        }
        "restore-asking" => "every node has all keys.",
        "replicaof" | "slaveof" | "failover" => {
            "the nodes elect their leader themselves. `archipel member` shows and changes the members."
        }
        _ => "see the documentation of the store.",
    }
}
