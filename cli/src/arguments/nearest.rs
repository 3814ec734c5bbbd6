//! Each fault and each system has one name, but not every command supports all of them. For an unsupported name, a
//! command suggests the nearest alternative. This module adds the suggestion to clap's errors; options with a custom
//! parser, such as `--nemesis`, add it themselves.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};

/// Rewords the error in plain language if it concerns a fault or system that the command does not support.
pub(super) fn explain(error: &clap::Error, args: &[OsString]) -> Option<clap::Error> {
    let context = match error.kind() {
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        ErrorKind::InvalidValue => ContextKind::InvalidValue,
        _ => return None,
    };
    let name = error.get(context)?.to_string();
    let advice = advice(args.get(1)?.to_str()?, &name)?;
    Some(clap::Error::raw(error.kind(), format!("{advice}\n")))
}

/// What to type instead if `command` does not accept `name`. For an unknown command, `command` and `name` are equal.
fn advice(command: &str, name: &str) -> Option<&'static str> {
    let is_fault_of_chaos = ::chaos::FaultKind::ALL.iter().any(|kind| kind.name() == name);
    Some(match (command, name) {
        ("fault", "power-cut" | "crash") => {
            "A power cut cannot be injected into a running cluster. The nearest fault is `kill`, which keeps \
             unflushed data. `archipel chaos --scenario power-cut` and `archipel play` can cut the power."
        }
        ("fault", "split") => "This fault is called `partition`.",
        ("chaos", _) if is_fault_of_chaos || matches!(name, "resume" | "cut" | "one-way") => {
            "No built-in scenario injects only this fault. The nearest is `random`: choose its faults with `faults` \
             in the file. Or describe a scenario of your own there, as `archipel docs chaos-reference` explains."
        }
        ("chaos", "restart") => {
            "Every scenario restarts the nodes that it kills. The nearest is `restart-all`."
        }
        ("chaos", "heal") => {
            "Every scenario heals its partitions. The nearest is `leader-cut-off`."
        }
        ("redis", "redis") => {
            "The Redis-compatible store has no client of its own. Start it with `archipel up --system redis`, and \
             use `redis-cli` or any other Redis client."
        }
        ("bank", "bank") | ("shop+bank", "shop+bank") => {
            "The bank has no command of its own. The nearest is `archipel shop`, which starts the shop and the bank."
        }
        ("bench", "queue" | "shop" | "bank" | "shop+bank") => {
            "This system has no benchmark. The nearest is `archipel bench kv`, which measures the same replicated log."
        }
        ("openapi", "dht") => {
            "The DHT has no HTTP API. Its nodes speak BitTorrent's protocol, and `archipel dht` is their client."
        }
        _ => return None,
    })
}

/// Turns `up --system dht` into `dht up`, and `node --system dht` into `dht node`. The nodes of the DHT have no log
/// and no data folder, so they have commands and options of their own.
pub(crate) fn redirect_to_dht(mut args: Vec<OsString>) -> Vec<OsString> {
    if !args.get(1).is_some_and(|command| command == "up" || command == "node") {
        return args;
    }
    let own_args = &args[..args.iter().position(|arg| arg == "--").unwrap_or(args.len())];
    let joined = own_args.iter().position(|arg| arg == "--system=dht");
    let separate = own_args.windows(2).position(|pair| pair == ["--system", "dht"]);
    let option = match (joined, separate) {
        (Some(index), _) => index..index + 1,
        (None, Some(index)) => index..index + 2,
        (None, None) => return args,
    };
    args.drain(option);
    args.insert(1, "dht".into());
    args
}
