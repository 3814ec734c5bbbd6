//! `archipel dht node`.

use std::{net::Ipv4Addr, time::Duration};

use clap::Args;
use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use dht::{
    Dht, Outcome, Request, Status,
    storage::{ITEMS_MAX, TORRENTS_MAX},
};
use host_io::DatagramHost;
use kernel::{Endpoint, Wire as _};
use torrent::join::{DEFAULT_PORT, JoinOptions, start_node};

use super::put::count_noun;

/// The maximum time that a stopping node spends handing over its values, so that the user is not kept waiting.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(8);

/// Run one node until it is stopped.
///
/// When it is stopped, the node hands its values over to other nodes.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel dht node
  archipel dht node --port 6882 --node 127.0.0.1:6881")]
pub(crate) struct NodeOptions {
    /// The IP address to listen on; 0.0.0.0 for all addresses of this machine.
    #[arg(long, alias = "bind", value_name = "ADDRESS", default_value_t = Ipv4Addr::LOCALHOST)]
    listen: Ipv4Addr,
    /// The port; 0 chooses a free port.
    #[arg(long, default_value_t = DEFAULT_PORT)]
    port: u16,
    #[command(flatten)]
    join: JoinOptions,
}

pub(super) fn run(options: &NodeOptions) -> CommandResult {
    let bind = Endpoint { ip: options.listen.octets(), port: options.port };
    let (host, endpoint, id) = start_node(bind, &options.join, false)?;
    println!("Node {id} is at {endpoint}.");
    let mut reported = Vec::new();
    wait_for_stop(|| {
        host.status().inspect(|status| report_limits(status, &mut reported)).is_some()
    })?;
    if host.status().is_none() {
        return Err(CommandError::new(
            Exit::InternalError,
            "The node has stopped: an invariant was violated.",
        ));
    }
    println!("{}", leave(&host));
    Ok(Exit::Success)
}

/// Warns once of each limit that the node has reached.
fn report_limits(status: &Status, reported: &mut Vec<&str>) {
    let limits = [("values", status.items, ITEMS_MAX), ("torrents", status.torrents, TORRENTS_MAX)];
    for (name, used, max) in limits {
        if used >= max && !reported.contains(&name) {
            eprintln!(
                "The node has reached its limit of {max} {name}, and evicts the entries farthest from its id. More \
                 nodes would share the load."
            );
            reported.push(name);
        }
    }
}

/// Makes a node leave the network, and describes the result in a sentence.
pub(super) fn leave(host: &DatagramHost<Dht>) -> String {
    let response = host.request(Request::Leave, LEAVE_TIMEOUT).and_then(Result::ok);
    match response.and_then(|bytes| Outcome::from_bytes(bytes).ok()) {
        Some(Outcome::Left { items: 0, .. }) => {
            "The node has left. It had no values to hand over.".to_owned()
        }
        Some(Outcome::Left { items, handed_over }) if handed_over == items => {
            format!("The node has left, and has handed over {}.", count_noun(items, "value"))
        }
        Some(Outcome::Left { items, handed_over }) => format!(
            "The node has left. It handed over {handed_over} of {}: no other node accepted the rest.",
            count_noun(items, "value")
        ),
        _ => {
            "The node has left, but not all of its values could be handed over in time.".to_owned()
        }
    }
}

/// Waits for a signal to stop, but only while `is_running` returns true.
pub(super) fn wait_for_stop(mut is_running: impl FnMut() -> bool) -> CommandResult<()> {
    command::block_on(async {
        let mut signals = StopSignals::listen()?;
        while is_running() {
            tokio::select! {
                _ = signals.next() => break,
                () = tokio::time::sleep(Duration::from_millis(200)) => {}
            }
        }
        Ok(Exit::Success)
    })
    .map(|_| ())
}
