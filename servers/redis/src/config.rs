//! `CONFIG`: settings of the whole store, and settings of Redis that are fixed here.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use store::{Command, Eviction, PubSubMessage, Reply, RespItem, Setting, glob};
use store_service::StoreService;

use super::{Server, connection::unknown_subcommand, pipeline::reply_error};

/// The time limit of an entry that evicts keys.
const EVICTION_TIMEOUT: Duration = Duration::from_secs(2);

/// Fixed settings. Some frameworks ask for them.
const FIXED: [(&str, &str); 16] = [
    ("appendfsync", "always"),
    ("appendonly", "yes"),
    ("cluster-enabled", "no"),
    ("databases", "16"),
    ("hash-max-listpack-entries", "512"),
    ("hash-max-listpack-value", "64"),
    ("lazyfree-lazy-eviction", "yes"),
    ("lua-time-limit", "5000"),
    ("maxclients", "16384"),
    ("proto-max-bulk-len", "67108864"),
    ("save", ""),
    ("set-max-intset-entries", "512"),
    ("tcp-keepalive", "300"),
    ("timeout", "0"),
    ("zset-max-listpack-entries", "128"),
    ("zset-max-listpack-value", "64"),
];

/// A change by `CONFIG SET`.
enum Change {
    /// A setting of the whole store.
    Store(Setting),
    /// A setting of this node, which lasts until the node restarts.
    Node(NodeSetting, i64),
}

/// A numeric per-node setting.
#[derive(Clone, Copy)]
struct NodeSetting {
    name: &'static str,
    least: i64,
    value: fn(&Server) -> &AtomicI64,
}

const NODE_SETTINGS: [NodeSetting; 3] = [
    NodeSetting {
        name: "latency-monitor-threshold",
        least: 0,
        value: |server| &server.latency.threshold_ms,
    },
    NodeSetting {
        name: "slowlog-log-slower-than",
        least: -1,
        value: |server| &server.slow_log.threshold_us,
    },
    NodeSetting { name: "slowlog-max-len", least: 0, value: |server| &server.slow_log.length_max },
];

pub(super) async fn execute(server: &Server, reply: &mut Reply, args: &[Bytes]) -> io::Result<()> {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"get", patterns @ [_, ..]) => config_get(server, reply, patterns).await,
        (b"set", pairs) if !pairs.is_empty() && pairs.len().is_multiple_of(2) => {
            config_set(server, reply, pairs).await
        }
        (b"resetstat", []) => {
            server.stats.reset();
            reply.ok();
            Ok(())
        }
        // There is no configuration file to rewrite, because settings are stored with the data.
        (b"rewrite", []) => {
            reply.ok();
            Ok(())
        }
        _ => {
            unknown_subcommand(reply, "CONFIG", &args[1]);
            Ok(())
        }
    }
}

async fn config_get(server: &Server, reply: &mut Reply, patterns: &[Bytes]) -> io::Result<()> {
    let timeout = server.node_server.limits.request_timeout;
    let view = match server.service.read_view(timeout).await {
        Ok(view) => view,
        Err(error) => return reply_error(reply, &error, 1),
    };
    let info = store::store_info(&view).map_err(|fault| io::Error::other(fault.to_string()))?;
    let store_settings = info.settings;
    let mut settings: Vec<(&str, String)> =
        FIXED.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
    let clients = server.node_server.limits.connections_max.to_string();
    settings.retain(|(name, _)| *name != "maxclients");
    settings.push(("maxclients", clients));
    settings.push(("maxmemory", store_settings.memory_bytes_max.to_string()));
    settings.push(("maxmemory-policy", store_settings.eviction.name().to_owned()));
    settings.push((
        "notify-keyspace-events",
        PubSubMessage::format_event_classes(store_settings.events),
    ));
    for NodeSetting { name, value, .. } in NODE_SETTINGS {
        settings.push((name, value(server).load(Ordering::Relaxed).to_string()));
    }
    let is_selected = |(name, _): &&(&str, String)| {
        patterns.iter().any(|pattern| glob::matches(&pattern.to_ascii_lowercase(), name.as_bytes()))
    };
    let selected: Vec<_> = settings.iter().filter(is_selected).collect();
    reply.map(selected.len() as u64);
    for (name, value) in selected {
        // As in Redis, a name is returned in the spelling that the client used.
        let asked = patterns.iter().find(|pattern| pattern.eq_ignore_ascii_case(name.as_bytes()));
        reply.bulk(asked.map_or(name.as_bytes(), |asked| asked));
        reply.bulk(value.as_bytes());
    }
    Ok(())
}

async fn config_set(server: &Server, reply: &mut Reply, pairs: &[Bytes]) -> io::Result<()> {
    let mut settings = Vec::new();
    for (index, pair) in pairs.chunks(2).enumerate() {
        if pairs.chunks(2).take(index).any(|other| other[0].eq_ignore_ascii_case(&pair[0])) {
            let name = String::from_utf8_lossy(&pair[0]).to_lowercase();
            let text = format!(
                "ERR CONFIG SET failed (possibly related to argument '{name}') - duplicate parameter"
            );
            reply.error(text.as_bytes());
            return Ok(());
        }
        match setting(&pair[0], &pair[1]) {
            Ok(setting) => settings.extend(setting),
            Err(text) => {
                reply.error(text.as_bytes());
                return Ok(());
            }
        }
    }
    for setting in settings {
        let setting = match setting {
            // These event classes need a newer format: members of an earlier version would not publish the events, and
            // their tables would diverge.
            Change::Store(Setting::Events(classes))
                if classes & PubSubMessage::LATER_CLASSES != 0 =>
            {
                let node_server = &server.node_server;
                if !node_server.knows_format()
                    && let Err(error) = node_server.learn_format().await
                {
                    return reply_error(reply, &error, 1);
                }
                let is_known = node_server.written_format() >= store::FOLLOWS_REDIS_7_4;
                Setting::Events(if is_known {
                    classes
                } else {
                    classes & !PubSubMessage::LATER_CLASSES
                })
            }
            Change::Store(setting) => setting,
            Change::Node(NodeSetting { value, .. }, number) => {
                value(server).store(number, Ordering::Relaxed);
                server.slow_log.trim();
                continue;
            }
        };
        let timeout = server.node_server.limits.request_timeout;
        match server.service.execute(&Command::Configure(setting), timeout).await {
            Ok(reply) if exceeds_memory(&reply) => {
                tokio::spawn(evict_excess(Arc::clone(&server.service)));
            }
            Ok(_) => {}
            Err(error) => return reply_error(reply, &error, 1),
        }
    }
    reply.ok();
    Ok(())
}

/// True if more keys have to be evicted after the limit of the memory was lowered.
fn exceeds_memory(reply: &[u8]) -> bool {
    RespItem::next(&mut &reply[..]) == RespItem::Integer(1)
}

/// Evicts keys until the store is below its new limit; each log entry evicts a batch. After an error, subsequent writes
/// evict the rest.
async fn evict_excess(service: Arc<StoreService>) {
    let command = Command::Configure(Setting::EvictExcess);
    while let Ok(reply) = service.execute(&command, EVICTION_TIMEOUT).await {
        if !exceeds_memory(&reply) {
            break;
        }
    }
}

/// Parses a setting; `None` if the setting already has this value.
fn setting(name: &[u8], value: &[u8]) -> Result<Option<Change>, String> {
    let name = String::from_utf8_lossy(name).to_lowercase();
    let value = String::from_utf8_lossy(value);
    let failure = |why: &str| {
        format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {why}")
    };
    match name.as_str() {
        "maxmemory" => {
            let bytes = bytes(&value).ok_or_else(|| failure("argument must be a memory value"))?;
            Ok(Some(Change::Store(Setting::MemoryBytesMax(bytes))))
        }
        "maxmemory-policy" => {
            let found = Eviction::NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(&value));
            found.map(|policy| Some(Change::Store(Setting::Eviction(policy.1)))).ok_or_else(|| {
                let names = Eviction::NAMES.map(|(name, _)| name).join(", ");
                failure(&format!("argument(s) must be one of the following: {names}"))
            })
        }
        "notify-keyspace-events" => {
            let classes = PubSubMessage::parse_event_classes(value.as_bytes());
            classes
                .map(|classes| Some(Change::Store(Setting::Events(classes))))
                .ok_or_else(|| failure("Invalid event class character. Use 'Ag$lshzxeKEtmdn'."))
        }
        name if let Some(setting) = NODE_SETTINGS.iter().find(|setting| setting.name == name) => {
            let number = value
                .parse::<i64>()
                .map_err(|_| failure("argument couldn't be parsed into an integer"))?;
            let least = setting.least;
            if number < least {
                let why = format!("argument must be between {least} and {} inclusive", i64::MAX);
                return Err(failure(&why));
            }
            Ok(Some(Change::Node(*setting, number)))
        }
        _ => match FIXED.iter().find(|(fixed, _)| *fixed == name) {
            Some((_, fixed)) if *fixed == value => Ok(None),
            Some((_, fixed)) => Err(failure(&format!("it is always \"{fixed}\" here"))),
            None => {
                Err(format!("ERR Unknown option or number of arguments for CONFIG SET - '{name}'"))
            }
        },
    }
}

/// Parses a size such as `100mb`.
fn bytes(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let digits = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let unit = match &text[digits.len()..] {
        "" | "b" => 1,
        "k" => 1000,
        "kb" => 1 << 10,
        "m" => 1_000_000,
        "mb" => 1 << 20,
        "g" => 1_000_000_000,
        "gb" => 1 << 30,
        _ => return None,
    };
    digits.parse::<u64>().ok()?.checked_mul(unit)
}
