//! `archipel bench chat`: how many connections a node can hold, and the latency of messages in a room.
//!
//! ```text
//!   step       clients                                      measured
//!   connect    all connect to the first node                memory of the node for each connection
//!   send       speakers at the last node send messages      messages per second, and the latency at half that rate
//!              to a room, whose members are at the first
//!   reconnect  all idle clients lose their connections      time until the last one is connected again, and the
//!              at once, and connect to the next node        latency in the room meanwhile
//! ```
//! The clients speak IRC, or use Redis' `PUBLISH` and `SUBSCRIBE`, so that the same command can measure other servers.

mod bench_clients;
mod connection;
mod idle_clients;
mod memory;
mod report;
mod room;

use std::{
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
    rc::Rc,
    time::Duration,
};

use clap::Args;
use command::{
    duration::{self, HOUR, SECOND},
    exit::{CommandError, CommandResult, Exit},
    progress::Progress,
    stop_signals::StopSignals,
};
use tokio::{net::lookup_host, task::LocalSet, time::Instant};

use bench_clients::BenchClients;
use connection::ChatProtocol;
use idle_clients::IdleClients;
use report::Report;
use room::Room;

/// The IRC ports of `archipel up --system chat`.
const PORTS: [u16; 3] = [6667, 6668, 6669];

/// Measure the throughput, latency and memory of a running chat.
///
/// Shows the memory used per connection, the messages that a room delivers per second, and the latency of a message
/// from a sender at one node to a receiver at another. All clients run on this machine, so its speed affects the
/// results.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel bench chat
  archipel bench chat --clients 10000 --room 1000 --publishers 50
  archipel bench chat --irc 192.0.2.1:6667,192.0.2.2:6667 --json
  archipel bench chat --redis 127.0.0.1:6379")]
pub(crate) struct ChatBenchOptions {
    /// How many clients are connected.
    #[arg(long, alias = "people", value_name = "COUNT", default_value_t = 1000,
        value_parser = clap::value_parser!(u32).range(2..=50_000))]
    clients: u32,
    /// How many of the clients are in the room.
    #[arg(long, value_name = "COUNT", default_value_t = 100,
        value_parser = clap::value_parser!(u32).range(1..=50_000))]
    room: u32,
    /// How many additional clients send messages to the room. A node accepts ten messages per second from each client.
    #[arg(long, alias = "speakers", value_name = "COUNT", default_value_t = 50,
        value_parser = clap::value_parser!(u32).range(1..=1000))]
    publishers: u32,
    /// How long each step takes.
    #[arg(
        long,
        alias = "seconds",
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration::parser(SECOND, 100..=HOUR)
    )]
    duration: Duration,
    /// The IRC addresses of the nodes. The clients connect to the first address, the publishers to the last. Default:
    /// ports 6667 to 6669 of this machine.
    #[arg(long, value_name = "ADDRESS,...", value_delimiter = ',')]
    irc: Vec<String>,
    /// Measure Redis pub/sub at these addresses instead. They may belong to --system redis or to Redis itself.
    #[arg(long, value_name = "ADDRESS,...", value_delimiter = ',', conflicts_with = "irc")]
    redis: Vec<String>,
    /// Print the results as JSON.
    #[arg(long)]
    json: bool,
}

impl ChatBenchOptions {
    async fn targets(&self) -> CommandResult<(ChatProtocol, Vec<SocketAddr>)> {
        let (protocol, names) = match (&self.redis[..], &self.irc[..]) {
            ([], []) => {
                let local = PORTS.map(|port| SocketAddrV4::new(Ipv4Addr::LOCALHOST, port).into());
                return Ok((ChatProtocol::Irc, local.to_vec()));
            }
            ([], irc) => (ChatProtocol::Irc, irc),
            (redis, _) => (ChatProtocol::Redis, redis),
        };
        let mut addresses = Vec::new();
        for name in names {
            let found = lookup_host(name.trim()).await.map(|mut found| found.next());
            let invalid = |reason: String| {
                CommandError::usage(format!("`{name}` is not a valid HOST:PORT: {reason}."))
            };
            let address = found.map_err(|error| invalid(error.to_string()))?;
            addresses.push(address.ok_or_else(|| invalid("the host has no address".into()))?);
        }
        Ok((protocol, addresses))
    }
}

/// Runs the benchmark.
pub(super) async fn run(options: &ChatBenchOptions) -> CommandResult {
    if options.room > options.clients {
        let message = "--room cannot be greater than --clients.";
        return Err(CommandError::usage(message));
    }
    let _ = framework::raise_open_files(options.clients + options.publishers);
    let tasks = LocalSet::new();
    let mut signals = StopSignals::listen()?;
    let report = tokio::select! {
        report = tasks.run_until(measure(options)) => report?,
        _ = signals.next() => return Err(CommandError::new(Exit::Refused, "Stopped.")),
    };
    if options.json {
        println!("{}", report.json());
    } else {
        report.print();
    }
    Ok(Exit::Success)
}

async fn measure(options: &ChatBenchOptions) -> CommandResult<Report> {
    let (protocol, addresses) = options.targets().await?;
    let progress = Progress::new(options.json);
    let unreachable = |address: SocketAddr, error: std::io::Error| {
        let message = format!(
            "{address} does not accept clients: {error}. Start a chat with `archipel up --system chat`, or give the \
             addresses of its nodes with --irc."
        );
        CommandError::new(Exit::Unavailable, message)
    };
    let first = addresses[0];
    let last = *addresses.last().expect("there is an address");
    let room =
        Rc::new(Room::new(&format!("bench-{:06x}", host_io::random_u64() >> 40), options.room));
    let mut bench_clients = BenchClients::new(protocol, addresses.clone(), Rc::clone(&room));

    let before = memory::of_listener(first);
    let started = Instant::now();
    let count = options.clients - options.room;
    let idle_clients = IdleClients::connect(protocol, addresses, count, options.json).await;
    let idle_clients = idle_clients.map_err(|error| unreachable(first, error))?;
    bench_clients
        .connect(options.room, true, &progress)
        .await
        .map_err(|error| unreachable(first, error))?;
    let connect_time = started.elapsed();
    let bytes_per_connection = before.zip(memory::of_listener(first));
    let bytes_per_connection = bytes_per_connection
        .map(|(before, after)| after.saturating_sub(before) / u64::from(options.clients));
    let speakers = bench_clients.connect_speakers(options.publishers).await;
    let mut speakers = speakers.map_err(|error| unreachable(last, error))?;

    let duration = options.duration;
    progress.show("sending at full speed");
    let full_speed = bench_clients.send_messages(&mut speakers, None, duration).await;
    // At this interval, the speakers together send at half of the full-speed rate.
    let interval =
        duration.mul_f64(f64::from(options.publishers) * 2.0 / full_speed.sent.max(1) as f64);
    progress.show("sending at half speed");
    let half_speed = bench_clients.send_messages(&mut speakers, Some(interval), duration).await;
    let mut steps = vec![("full speed", full_speed), ("half of it", half_speed)];
    let mut reconnected = None;
    if count > 0 {
        progress.show("reconnecting all idle clients");
        let sending = bench_clients.send_messages(&mut speakers, Some(interval), duration);
        let (during, reconnected_after) = tokio::join!(sending, idle_clients.reconnect());
        steps.push(("while many return", during));
        reconnected = reconnected_after;
    }
    progress.clear();
    Ok(Report {
        people: options.clients,
        room: options.room,
        speakers: options.publishers,
        connect_time,
        bytes_per_connection,
        steps,
        reconnected: (count > 0).then_some((count, reconnected)),
        disconnected: room.disconnected.get(),
        duration,
    })
}
