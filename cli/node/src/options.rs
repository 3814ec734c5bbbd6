//! All options of a node. This struct defines the flags, the environment variables, the configuration file, `--help`
//! and `--print-config`.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use clap::{Args, ValueEnum, builder::RangedI64ValueParser};
use command::{
    cluster::DEFAULT_PORT,
    duration::{self, HOUR, MILLISECOND, MINUTE, SECOND},
    number::mib_parser,
    peer::Peer,
};

use crate::{
    memory::MIB_MIN,
    security::SecurityOptions,
    system::{self, System},
    traces::SampleRate,
};

/// The default token of a cluster.
pub(crate) const CLUSTER_TOKEN: &str = "archipel";

/// clap's description of the options.
pub fn node_command() -> clap::Command {
    NodeOptions::augment_args(clap::Command::new("node"))
}

/// Parses `--replicas`.
pub fn replicas_parser() -> RangedI64ValueParser<u8> {
    clap::value_parser!(u8).range(1..=i64::from(http_dynamo::REPLICAS_MAX))
}

/// Checks that a text is `host:port`.
fn parse_host_and_port(text: &str) -> Result<String, String> {
    let (host, port) = text.rsplit_once(':').ok_or("the port is missing; write host:port")?;
    if host.is_empty() || host.contains(|letter: char| letter.is_whitespace() || letter == '/') {
        return Err(format!("{host:?} is not a host; write host:port"));
    }
    match port.parse::<u16>() {
        Ok(1..) => Ok(text.to_owned()),
        _ => Err(format!("{port:?} is not a port (1 to 65535)")),
    }
}

/// Parses `address=proxy`.
fn parse_route(text: &str) -> Result<(SocketAddr, SocketAddr), &'static str> {
    let route =
        text.split_once('=').and_then(|(to, proxy)| to.parse().ok().zip(proxy.parse().ok()));
    route.ok_or("write ip:port=ip:port")
}

/// Run one node until Ctrl-C or a signal stops it.
///
/// To create a new cluster, start each of its initial members with the names and addresses of the others (--peers). To
/// add a node to a running cluster, start it with --join and the address of any member. Once a node has a data folder,
/// it continues from there.
///
/// The command line overrides environment variables, which override the configuration file.
#[derive(Args, Clone, Debug)]
#[command(after_long_help = EXAMPLES)]
pub struct NodeOptions {
    /// A TOML file with these options, written without the leading dashes.
    #[arg(long, value_name = "FILE", env = "ARCHIPEL_CONFIG")]
    pub(crate) config: Option<PathBuf>,

    /// Print the resulting configuration as a file with comments, and exit.
    #[arg(long)]
    pub(crate) print_config: bool,

    /// Check the configuration, the files that it names and the data folder, and exit without starting the node.
    #[arg(long)]
    pub(crate) check: bool,

    /// The system to run. It is the same on all members of a cluster, and is stored in the data folder. With `dht`,
    /// this command is `archipel dht node`.
    #[arg(
        long,
        value_name = "SYSTEM",
        default_value_t,
        value_parser = system::parser(),
        help_heading = "Identity"
    )]
    pub system: System,

    /// The node's name, which must be unique in the cluster.
    #[arg(
        long,
        env = "ARCHIPEL_NAME",
        value_name = "NAME",
        default_value = "node1",
        help_heading = "Identity"
    )]
    pub name: String,

    /// The other initial members of a new cluster, each as name=host:port with its port for clients. If the name is
    /// also the host, name:port is enough. If the port for other nodes is not the client port plus 1000, add it:
    /// name=host:port/peer-port. The list may contain the node itself, so all initial members can use the same one.
    #[arg(
        long,
        env = "ARCHIPEL_PEERS",
        value_name = "NAME=HOST:PORT,...",
        value_delimiter = ',',
        help_heading = "Identity"
    )]
    pub(crate) peers: Vec<Peer>,

    /// A string that all initial members of a cluster share. Two clusters whose members have the same names need
    /// different tokens. It is not a secret.
    #[arg(
        long,
        env = "ARCHIPEL_CLUSTER_TOKEN",
        value_name = "TEXT",
        default_value = CLUSTER_TOKEN,
        help_heading = "Identity"
    )]
    pub cluster_token: String,

    /// Never create a cluster: with an empty data folder, the node starts only with --join. Set this once the cluster
    /// exists, so that nodes that have lost their folders cannot form a new, empty one.
    #[arg(long, env = "ARCHIPEL_NO_BOOTSTRAP", help_heading = "Identity")]
    pub(crate) no_bootstrap: bool,

    /// With an empty data folder, wait until all initial members have responded, instead of a majority. Nodes that
    /// have lost their folders then cannot form a new cluster while a node that still has its data is down.
    #[arg(long, env = "ARCHIPEL_BOOTSTRAP_WITH_ALL", help_heading = "Identity")]
    pub(crate) bootstrap_with_all: bool,

    /// With --system dynamo: N, the number of nodes that store each key, from 1 to 7. All initial members need the same
    /// value, and it cannot be changed later. Default: as in the data folder or in the cluster to join, otherwise 3.
    #[arg(long, value_name = "COUNT", value_parser = replicas_parser(), help_heading = "Identity")]
    pub(crate) replicas: Option<u8>,

    /// Join a running cluster: the client addresses of one or more members. In a system with a leader, the node
    /// receives the data as a learner, and becomes a voter once it has caught up. It replaces a member of the same
    /// name. If the cluster uses authentication but not TLS, set ARCHIPEL_USER and ARCHIPEL_PASSWORD to a user with the
    /// role root.
    #[arg(long, value_name = "HOST:PORT,...", value_delimiter = ',', help_heading = "Identity")]
    pub(crate) join: Vec<String>,

    /// With --join: replace this member, given by name or id.
    #[arg(long, value_name = "MEMBER", requires = "join", help_heading = "Identity")]
    pub(crate) replace: Option<String>,

    /// With --join: stay a learner, which has all the data but no vote.
    #[arg(long, requires = "join", help_heading = "Identity")]
    pub(crate) learner: bool,

    /// Start a new cluster with the keys, leases, users and roles from a snapshot of etcd, as written by `etcdctl
    /// snapshot save`. Use the same file for all initial members. Ignored with --join, and if the node already has
    /// data.
    #[arg(long, value_name = "FILE", help_heading = "Identity")]
    pub(crate) import: Option<PathBuf>,

    /// Start a new cluster from this backup, as `archipel restore` does. Use the same file for all initial members.
    /// Ignored with --join, and if the node already has data.
    #[arg(long, value_name = "FILE", conflicts_with = "import", help_heading = "Identity")]
    pub(crate) restore: Option<PathBuf>,

    /// With --restore: how many revisions, task ids and other numbers to skip; see --bump of `archipel restore`.
    #[arg(long, value_name = "COUNT", value_parser = super::restore::bump_parser(), help_heading = "Identity")]
    pub restore_bump: Option<u64>,

    /// With --restore or --import: keep authentication on if it was on in an etcd snapshot. Other backups always keep
    /// this setting.
    #[arg(long, help_heading = "Identity")]
    pub keep_auth: bool,

    /// The port for clients (HTTP). Commands such as `archipel kv` find a single node on the default port by
    /// themselves; otherwise they need --cluster.
    #[arg(
        long,
        env = "ARCHIPEL_PORT",
        value_name = "PORT",
        default_value_t = DEFAULT_PORT,
        value_parser = clap::value_parser!(u16).range(1..),
        help_heading = "Addresses"
    )]
    pub(crate) port: u16,

    /// With --system queue: the address to listen on for beanstalkd clients. They see the same tasks as HTTP clients.
    /// Default: none.
    #[arg(long, value_name = "ADDRESS:PORT", help_heading = "Addresses")]
    pub(crate) beanstalkd_address: Option<SocketAddr>,

    /// With --system redis: the address to listen on for Redis clients. They see the same keys as HTTP clients.
    /// Default: none.
    #[arg(long, value_name = "ADDRESS:PORT", help_heading = "Addresses")]
    pub(crate) redis_address: Option<SocketAddr>,

    /// With --redis-address: the address at which Redis clients reach that port. Set it if ports are forwarded, as
    /// by Docker. Default: the host of the node's address for clients, with the port of --redis-address.
    #[arg(
        long,
        env = "ARCHIPEL_REDIS_ADVERTISED",
        value_name = "HOST:PORT",
        value_parser = parse_host_and_port,
        help_heading = "Addresses"
    )]
    pub(crate) redis_advertised: Option<String>,

    /// With --system chat: the address to listen on for IRC clients. They see the same rooms as users in a browser.
    /// Default: none.
    #[arg(long, value_name = "ADDRESS:PORT", help_heading = "Addresses")]
    pub(crate) irc_address: Option<SocketAddr>,

    /// The port for other nodes. Default: the port for clients plus 1000.
    #[arg(
        long,
        value_name = "PORT",
        value_parser = clap::value_parser!(u16).range(1..),
        help_heading = "Addresses"
    )]
    pub(crate) peer_port: Option<u16>,

    /// The address at which other nodes reach this one. Set it if that port is forwarded, as by Docker. Default: --host
    /// with --peer-port.
    #[arg(
        long,
        value_name = "HOST:PORT",
        value_parser = parse_host_and_port,
        help_heading = "Addresses"
    )]
    pub(crate) peer_advertised: Option<String>,

    /// The host name or address at which clients and other nodes reach this node. Default: the node's name if --peers
    /// has names without a host, otherwise 127.0.0.1.
    #[arg(long, value_name = "HOST", help_heading = "Addresses")]
    pub(crate) host: Option<String>,

    /// The IP address to listen on. Default: 127.0.0.1 if --host is this machine, otherwise all addresses (0.0.0.0). If
    /// other machines can reach it, the node requires TLS and authentication.
    #[arg(long, value_name = "ADDRESS", help_heading = "Addresses")]
    pub(crate) listen: Option<IpAddr>,

    /// The data folder. Default: archipel-NAME in the current folder.
    #[arg(long, value_name = "FOLDER", help_heading = "Data")]
    pub(crate) dir: Option<PathBuf>,

    /// The size of a log file, in MiB. The largest write takes up to a quarter of a file, so the minimum is 8.
    #[arg(
        long,
        value_name = "MIB",
        default_value_t = 16,
        value_parser = mib_parser(8..=1024),
        help_heading = "Data"
    )]
    pub(crate) segment_mib: u64,

    /// The maximum memory of the node, in MiB. It is divided among caches, queues, requests and responses, and replaces
    /// --cache-mib. When a part is used up, requests are refused as `busy`. The Redis-compatible store also keeps its
    /// data in this memory, and is fastest if all of it fits. Default: each part has its own limit, together 540 MiB.
    #[arg(
        long,
        value_name = "MIB",
        value_parser = mib_parser(MIB_MIN..=host_io::MemoryLimit::MIB_MAX),
        help_heading = "Data"
    )]
    pub(crate) memory_mib: Option<u64>,

    /// Memory for caching pages of the tables, in MiB. Other buffers can add up to three times as much.
    #[arg(
        long,
        value_name = "MIB",
        default_value_t = 64,
        value_parser = mib_parser(1..=1 << 20),
        help_heading = "Data"
    )]
    pub(crate) cache_mib: u64,

    /// How much of the log to keep for members that are behind, in MiB. A member that is further behind gets a
    /// snapshot.
    #[arg(
        long,
        value_name = "MIB",
        default_value_t = 64,
        value_parser = mib_parser(1..=1 << 20),
        help_heading = "Data"
    )]
    pub(crate) retain_mib: u64,

    /// The maximum size of all keys and values with their history, in MiB. Beyond it an alarm is raised, and writes
    /// that need space are refused. Then delete keys, compact the history and clear the alarm (`etcdctl compact`,
    /// `etcdctl alarm disarm`). Default: no limit but the disk.
    #[arg(
        long,
        value_name = "MIB",
        value_parser = mib_parser(1..=1 << 30),
        help_heading = "Data"
    )]
    pub(crate) quota_mib: Option<u64>,

    /// The minimum time for which earlier revisions of keys can be read and watched. After that, the leader compacts
    /// them to free space. With 0 they stay until a client compacts them, as in etcd.
    #[arg(
        long,
        value_name = "DURATION",
        default_value = "1h",
        value_parser = duration::parser(SECOND, 0..=(1 << 32) * SECOND),
        help_heading = "Data"
    )]
    pub(crate) history: Duration,

    /// The time between a leader's heartbeats.
    #[arg(
        long,
        alias = "heartbeat-ms",
        value_name = "DURATION",
        default_value = "50ms",
        value_parser = duration::parser(MILLISECOND, 1..=MINUTE),
        help_heading = "Timing"
    )]
    pub(crate) heartbeat_interval: Duration,

    /// The shortest election timeout: how long a follower waits for a leader before it starts an election.
    #[arg(
        long,
        alias = "election-min-ms",
        value_name = "DURATION",
        default_value = "150ms",
        value_parser = duration::parser(MILLISECOND, 2..=10 * MINUTE),
        help_heading = "Timing"
    )]
    pub(crate) min_election_timeout: Duration,

    /// The longest election timeout. Each timeout is chosen at random between the two, so that split votes are rare.
    #[arg(
        long,
        alias = "election-max-ms",
        value_name = "DURATION",
        default_value = "300ms",
        value_parser = duration::parser(MILLISECOND, 2..=10 * MINUTE),
        help_heading = "Timing"
    )]
    pub(crate) max_election_timeout: Duration,

    /// Simulate a wide-area network: delay every message from other nodes by this time.
    #[arg(
        long,
        alias = "distance-ms",
        value_name = "DURATION",
        default_value = "0ms",
        value_parser = duration::parser(MILLISECOND, 0..=10 * SECOND),
        help_heading = "Timing"
    )]
    pub(crate) simulated_latency: Duration,

    /// The timeout of a request. When it expires, the request is refused, or its outcome is reported as unknown.
    #[arg(
        long,
        alias = "request-timeout-ms",
        value_name = "DURATION",
        default_value = "3s",
        value_parser = duration::parser(MILLISECOND, 10..=10 * MINUTE),
        help_heading = "Timing"
    )]
    pub(crate) request_timeout: Duration,

    /// How long a request may take to arrive, and a response to be read. A connection that is idle between requests
    /// stays open.
    #[arg(
        long,
        alias = "client-timeout-ms",
        value_name = "DURATION",
        default_value = "30s",
        value_parser = duration::parser(MILLISECOND, 10..=HOUR),
        help_heading = "Clients"
    )]
    pub(crate) client_timeout: Duration,

    /// The maximum number of client connections. The limit of open files is raised if necessary.
    #[arg(
        long,
        alias = "connections-max",
        value_name = "COUNT",
        default_value_t = 16_384,
        value_parser = clap::value_parser!(u32).range(16..=1_000_000),
        help_heading = "Clients"
    )]
    pub(crate) max_connections: u32,

    /// The maximum number of requests per second from one IP address, over all its connections. Further requests are
    /// told to retry later. Default: no limit.
    #[arg(
        long,
        value_name = "COUNT",
        value_parser = clap::value_parser!(u32).range(1..=1_000_000),
        help_heading = "Clients"
    )]
    pub(crate) requests_per_second: Option<u32>,

    /// The number of threads that serve clients. One is fastest if several nodes share the CPUs; more help if CPUs are
    /// idle.
    #[arg(
        long,
        value_name = "COUNT",
        default_value_t = 1,
        value_parser = clap::value_parser!(u64).range(1..=256),
        help_heading = "Clients"
    )]
    pub(crate) client_threads: u64,

    #[command(flatten)]
    pub(crate) security: SecurityOptions,

    /// The format of the log lines, which go to standard error.
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = LogFormat::Human, help_heading = "Logging")]
    pub(crate) log: LogFormat,

    /// The least severe level to log.
    #[arg(long, value_enum, value_name = "LEVEL", default_value_t = LogLevel::Info, help_heading = "Logging")]
    pub(crate) log_level: LogLevel,

    /// Send traces to this OpenTelemetry collector (OTLP over HTTP), for example http://127.0.0.1:4318. Default: no
    /// traces.
    #[arg(long, value_name = "URL", help_heading = "Tracing")]
    pub(crate) traces: Option<String>,

    /// The share of requests to trace, as 0.01 or 1%; it is rounded to one request in N. Requests with a `traceparent`
    /// header are always traced.
    #[arg(
        long,
        alias = "traces-one-in",
        value_name = "RATE",
        default_value = "0.01",
        help_heading = "Tracing"
    )]
    pub(crate) trace_sample_rate: SampleRate,

    /// Stop when standard input is closed, so that the node does not outlive the process that started it.
    #[arg(long, hide = true)]
    pub(crate) stop_with_stdin: bool,

    /// Connect to the node with the first address through a proxy with the second, so that `archipel up` can cut the
    /// link.
    #[arg(long, hide = true, value_name = "ADDRESS=PROXY", value_parser = parse_route)]
    pub(crate) peer_route: Vec<(SocketAddr, SocketAddr)>,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Text for people.
    Human,
    /// One JSON object per line.
    Json,
}

/// The level of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogLevel {
    /// Something is broken.
    Error,
    /// Something needs attention.
    Warn,
    /// What an operator wants to know.
    Info,
    /// What a developer wants to know.
    Debug,
}

impl From<LogLevel> for tracing::Level {
    fn from(level: LogLevel) -> Self {
        match level {
            LogLevel::Error => Self::ERROR,
            LogLevel::Warn => Self::WARN,
            LogLevel::Info => Self::INFO,
            LogLevel::Debug => Self::DEBUG,
        }
    }
}

const EXAMPLES: &str = "\
Examples:
  One of three nodes of a new cluster, all on this machine:
    archipel node --name node1 --port 3001 \\
        --peers node2=127.0.0.1:3002,node3=127.0.0.1:3003

  The same with environment variables, in a container:
    export ARCHIPEL_NAME=node1 ARCHIPEL_PEERS=node2:3000,node3:3000
    archipel node --trust-network

  A node of a work queue, for HTTP and beanstalkd clients:
    archipel node --system queue --beanstalkd-address 127.0.0.1:11300

  A node of a chat, for browsers and IRC clients:
    archipel node --system chat --irc-address 127.0.0.1:6667

  A fourth node that joins the cluster:
    archipel node --name node4 --port 3004 --join 127.0.0.1:3001

  A node that accepts only clients with certificates:
    archipel node --host 192.0.2.1 --require-client-certs \\
        --cacert certs/ca.crt --cert certs/host1.crt

  Write a configuration file to start from:
    archipel node --print-config > node1.toml";

#[cfg(test)]
impl NodeOptions {
    pub(crate) fn parse<'a>(args: impl IntoIterator<Item = &'a str>) -> Self {
        let matches = node_command().no_binary_name(true).get_matches_from(args);
        clap::FromArgMatches::from_arg_matches(&matches).expect("the options are valid")
    }
}
