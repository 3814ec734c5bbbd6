//! `archipel lab serve`: runs a program as one node of a real service.

use std::{
    ffi::OsString,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, value_parser};
use command::{
    duration::{self, HOUR, MILLISECOND, MINUTE},
    exit::{CommandError, CommandResult, Exit},
    log_lines,
    number::mib_parser,
    origin_options::OriginOptions,
    peer::{PEER_PORT_OFFSET, Peer},
    stop_signals::StopSignals,
};
use controls::Access;
use folder::LearnerFolder;
use framework::origin::Origins;
use labs::{Lab, Witness};
use node_tester::{language::Language, translate};
use process_runner::Program;
use serve::{Config, Page, Secret, ServeError};

use super::{course::LanguageOption, terminal::command_error};
use crate::play::SYSTEM_PAGE;

/// The port for clients, unless an option names another one.
const DEFAULT_PORT: u16 = 3001;
/// How long the program may take to answer `init`, or to resume reading when its input is full.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(30);
/// A shorter secret could be guessed from a recorded greeting within hours.
const SECRET_CHARACTERS_MIN: usize = 12;

/// Run a program as one node of a real service, with HTTP, WebSocket and a disk.
///
/// This runs the same program that `archipel lab test` tests. `POST /TYPE` sends it a request, and `disk` is a file. A
/// browser gets a page with the nodes and a client. See `archipel docs lab-serve`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab serve -- ./echo.py
  archipel lab serve --peers n1=localhost:3002,n2=localhost:3003 -- ./raft.py
  archipel lab serve --secret \"ten green otters\" --peers n1=bob:3001 main.py")]
pub(crate) struct ServeOptions {
    /// The name of this node.
    #[arg(long, env = "ARCHIPEL_NAME", value_name = "NAME", default_value = "n0")]
    node: String,

    /// The nodes of the cluster, with their client ports; this node may be omitted. A node's peer port is its client
    /// port plus 1000, unless it is given after a slash: n1=host:3001/4001.
    #[arg(long, env = "ARCHIPEL_PEERS", value_name = "NAME=HOST:PORT,...", value_delimiter = ',')]
    peers: Vec<Peer>,

    /// Check the messages between nodes against the rules of this lab: a Raft lab, `bank` or `shop`. The log names any
    /// node that breaks a rule, and a malformed message is dropped.
    #[arg(long, value_name = "LAB", value_parser = judged_lab)]
    lab: Option<&'static Lab>,

    /// The folder for this node's disk. Default: `archipel-lab/NAME`.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,

    /// The port for clients. Default: this node's port in --peers, or 3001.
    #[arg(long, value_name = "PORT", value_parser = value_parser!(u16).range(1..=64_535))]
    port: Option<u16>,

    /// The address to listen on. Default: all addresses if a node in --peers is on another machine, otherwise loopback.
    /// With --secret and without --trust-network, the port for clients stays on loopback.
    #[arg(long, value_name = "ADDRESS")]
    listen: Option<IpAddr>,

    /// How long a request waits for the program's reply. After that its outcome is unknown.
    #[arg(
        long,
        alias = "request-timeout-ms",
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration::parser(MILLISECOND, 10..=10 * MINUTE)
    )]
    request_timeout: Duration,

    /// How long a client may take to send a request or to read a response.
    #[arg(
        long,
        alias = "client-timeout-ms",
        value_name = "DURATION",
        default_value = "30s",
        value_parser = duration::parser(MILLISECOND, 10..=HOUR)
    )]
    client_timeout: Duration,

    /// The maximum number of client connections.
    #[arg(
        long,
        alias = "connections-max",
        value_name = "COUNT",
        default_value_t = 16_384,
        value_parser = value_parser!(u32).range(16..=1_000_000)
    )]
    max_connections: u32,

    /// The maximum number of requests per second from one IP address. Default: no limit.
    #[arg(long, value_name = "COUNT", value_parser = value_parser!(u32).range(1..=1_000_000))]
    requests_per_second: Option<u32>,

    /// The memory that the program may use, in MiB. If the program uses more, the node stops.
    #[arg(long, value_name = "MIB", default_value_t = 1024, value_parser = mib_parser(16..=1 << 20))]
    memory_mib: u64,

    /// The only types of requests that clients may send, such as read,write,cas. Default: all, including the types that
    /// the program expects from its peers.
    #[arg(long, env = "ARCHIPEL_REQUEST_TYPES", value_name = "TYPE,...", value_delimiter = ',')]
    request_types: Vec<String>,

    /// The ports at which the browser reaches the nodes on its own machine. A page at localhost fails over to another
    /// of these ports if its node is down. Pages served at these ports may therefore send requests to this node.
    /// Default: the ports of the nodes at localhost in --peers.
    #[arg(long, env = "ARCHIPEL_PAGE_PORTS", value_name = "PORT,...", value_delimiter = ',')]
    page_ports: Vec<u16>,

    /// For `archipel lab up`: the port and the token with which the node reports its messages.
    #[arg(long, env = "ARCHIPEL_LAB_TRACE", hide = true, value_parser = trace_access)]
    trace: Option<Access>,

    /// For `archipel lab up`: the program uses the labs' library, which answers probes.
    #[arg(long, hide = true)]
    probes: bool,

    #[command(flatten)]
    language: LanguageOption,

    /// The program and its arguments.
    #[arg(value_name = "COMMAND", required = true)]
    command: Vec<OsString>,

    #[command(flatten)]
    origins: OriginOptions,

    /// Allow the node to use a network. It has neither TLS nor users, so everybody who reaches its ports can send any
    /// message to the program.
    #[arg(long, env = "ARCHIPEL_TRUST_NETWORK", help_heading = "Security")]
    trust_network: bool,

    /// Accept only peers that know this secret, such as three random words. The node may then have peers on other
    /// machines, while only this machine can reach its client port. Messages are not encrypted.
    #[arg(long, env = "ARCHIPEL_LAB_SECRET", hide_env_values = true, value_name = "WORDS", value_parser = secret,
        help_heading = "Security")]
    secret: Option<Secret>,
}

fn trace_access(text: &str) -> Result<Access, &'static str> {
    text.parse().map_err(|()| "only `archipel lab up` may set this option")
}

fn secret(text: &str) -> Result<Secret, String> {
    let secret = Secret::new(text);
    if secret.character_count() < SECRET_CHARACTERS_MIN {
        return Err(format!(
            "the secret is too short: use at least {SECRET_CHARACTERS_MIN} characters, and put several words in \
             quotes"
        ));
    }
    Ok(secret)
}

fn judged_lab(name: &str) -> Result<&'static Lab, String> {
    let is_judged = |lab: &&Lab| Witness::of(lab, &[], Language::English).is_some();
    Lab::named(name).or_else(|| Lab::numbered(name.parse().ok()?)).filter(is_judged).ok_or_else(
        || {
            let names: Vec<&str> =
                labs::labs().filter(is_judged).map(|lab| lab.name.as_str()).collect();
            format!("messages can be checked only for these labs: {}", names.join(", "))
        },
    )
}

/// The folder of the program, whose `lab.toml` names the lab.
fn folder_of(command: &[OsString]) -> Option<LearnerFolder> {
    command.iter().map(Path::new).rfind(|word| word.is_file()).map(LearnerFolder::at)
}

/// Serves the program until a signal arrives.
pub(crate) async fn run(options: &ServeOptions) -> CommandResult {
    if let Some(folder) = folder_of(&options.command) {
        folder.refuse_project(options.language.get()).map_err(command_error)?;
    }
    let config = configure(options)?;
    let language = config.program.explains_in;
    let mut signals = StopSignals::listen()?;
    log_lines::init(tracing::Level::INFO, false);
    let stop = async {
        let signal = signals.next().await.name();
        let sentence = translate!(
            language,
            "The node is stopping because it received {signal}.",
            "Le nœud s'arrête après avoir reçu {signal}."
        );
        tracing::info!("{sentence}");
    };
    serve::serve(config, stop).await.map_err(|error| match &error {
        ServeError::Listen { error: cause, .. } | ServeError::Folder { error: cause, .. } => {
            CommandError::from_io_error(cause, error.explain(language))
        }
        ServeError::Names(_) | ServeError::OtherDisk { .. } => {
            CommandError::usage(error.explain(language))
        }
        ServeError::FolderInUse(_) => {
            CommandError::new(Exit::TemporaryFailure, error.explain(language))
        }
        ServeError::Damaged { .. } => CommandError::new(Exit::Damaged, error.explain(language)),
        ServeError::Disk { .. } | ServeError::Program(_) => {
            CommandError::new(Exit::InternalError, error.explain(language))
        }
    })?;
    Ok(Exit::Success)
}

fn configure(options: &ServeOptions) -> CommandResult<Config> {
    let mut others = options.peers.clone();
    let own = others.iter().position(|peer| peer.name == options.node).map(|at| others.remove(at));
    let (client_port, peer_port) = match (options.port, &own) {
        (None, Some(own)) => (own.client_port, own.peer_port),
        (Some(port), Some(own)) if port == own.client_port => (port, own.peer_port),
        (port, _) => {
            let port = port.unwrap_or(DEFAULT_PORT);
            (port, port + PEER_PORT_OFFSET)
        }
    };
    let address = listen_address(options, own.as_ref())?;
    let is_private = options.secret.is_some() && !options.trust_network && !address.is_loopback();
    let client_address = if is_private { Ipv4Addr::LOCALHOST.into() } else { address };
    let lab =
        options.lab.map(|lab| lab.name.clone()).or_else(|| folder_of(&options.command)?.lab_name());
    let as_peer = |Peer { name, host, peer_port, .. }| serve::Peer {
        name,
        address: format!("{host}:{peer_port}"),
    };
    let mut allowed = options.origins.allow_origins.clone();
    allowed.extend(options.peers.iter().filter_map(|peer| peer.host.parse().ok()));
    let system = options.lab.map(|lab| lab.system.clone());
    let system =
        system.or_else(|| Some(folder_of(&options.command)?.lab_system())).unwrap_or_default();
    let page = Page {
        lab,
        system,
        has_controls: false,
        ports: page_ports(options),
        shared_files: &SYSTEM_PAGE,
    };
    allowed.extend(page.origins("http").filter_map(|origin| origin.parse().ok()));
    let default_folder = || PathBuf::from("archipel-lab").join(&options.node);
    let mut program = Program::native(&options.command).map_err(CommandError::usage)?;
    if let Some(errors) = program.explain_compiler_errors(options.language.get()) {
        return Err(CommandError::usage(errors));
    }
    program.limits.memory_bytes = options.memory_mib << 20;
    Ok(Config {
        program: program.explained_in(options.language.get()),
        name: options.node.clone(),
        peers: others.into_iter().map(as_peer).collect(),
        folder: options.dir.clone().unwrap_or_else(default_folder),
        client_address: SocketAddr::new(client_address, client_port),
        peer_address: SocketAddr::new(address, peer_port),
        secret: options.secret.clone(),
        rules_of: options.lab,
        page,
        request_types: options.request_types.clone(),
        limits: framework::Limits {
            connections_max: framework::raise_open_files(options.max_connections),
            client_timeout: options.client_timeout,
            request_timeout: options.request_timeout,
            requests_per_second_max: options.requests_per_second,
            ..framework::Limits::default()
        },
        origins: Origins::new(&allowed),
        program_timeout: PROGRAM_TIMEOUT,
        trace: options.trace.as_ref().map(|access| serve::TraceConfig {
            port: access.port,
            greeting: access.to_string(),
            sends_probes: options.probes,
        }),
    })
}

fn page_ports(options: &ServeOptions) -> Vec<u16> {
    if !options.page_ports.is_empty() {
        return options.page_ports.clone();
    }
    let is_local = |peer: &&Peer| loopback_address(peer) == Some(Ipv4Addr::LOCALHOST.into());
    options.peers.iter().filter(is_local).map(|peer| peer.client_port).collect()
}

/// The address to listen on. Without --trust-network or --secret, the node and all its peers must be on loopback.
fn listen_address(options: &ServeOptions, own: Option<&Peer>) -> CommandResult<IpAddr> {
    let remote = options.peers.iter().find(|peer| loopback_address(peer).is_none());
    let exposed = options.listen.filter(|address| !address.is_loopback());
    let language = options.language.get();
    let cause = exposed
        .map(|address| translate!(language, "With --listen {address}", "Avec --listen {address}"));
    let cause = cause.or_else(|| {
        remote.map(|Peer { host, .. }| {
            translate!(language, "With a node at {host}", "Avec un nœud sur {host}")
        })
    });
    if let Some(cause) = cause
        && !options.trust_network
        && options.secret.is_none()
    {
        return Err(CommandError::usage(translate!(
            language,
            "{cause}, everybody on the network could send any message to the program. \
             Add --trust-network if that is intended, or else give all nodes the same \
             --secret.",
            "{cause}, tout le réseau pourrait envoyer n'importe quel message au \
             programme. Ajoutez --trust-network si c'est voulu, ou donnez le même \
             --secret à tous les nœuds."
        )));
    }
    Ok(options.listen.unwrap_or_else(|| match remote {
        Some(peer) if peer.host.starts_with('[') => Ipv6Addr::UNSPECIFIED.into(),
        Some(_) => Ipv4Addr::UNSPECIFIED.into(),
        None => own.and_then(loopback_address).unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
    }))
}

fn loopback_address(peer: &Peer) -> Option<IpAddr> {
    if peer.host.eq_ignore_ascii_case("localhost") {
        return Some(Ipv4Addr::LOCALHOST.into());
    }
    peer.host.trim_matches(['[', ']']).parse().ok().filter(IpAddr::is_loopback)
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::{ServeOptions, configure, secret};

    /// The two addresses to listen on and those of the peers, or the error.
    fn addresses(line: &str) -> String {
        let command = ServeOptions::augment_args(Command::new("serve").no_binary_name(true));
        let matches =
            command.get_matches_from(line.split_whitespace().chain(["--lang=en", "--", "cat"]));
        match configure(&ServeOptions::from_arg_matches(&matches).unwrap()) {
            Ok(config) => {
                let peers: Vec<_> = config.peers.iter().map(|peer| &peer.address).collect();
                format!("{} {} {peers:?}", config.client_address, config.peer_address)
            }
            Err(error) => error.message,
        }
    }

    #[test]
    fn a_node_listens_where_its_peers_look_for_it() {
        assert_eq!(addresses(""), "127.0.0.1:3001 127.0.0.1:4001 []");
        assert_eq!(
            addresses("--node b --peers a=localhost:3001,b=[::1]:3002/9"),
            r#"[::1]:3002 [::1]:9 ["localhost:4001"]"#
        );
        assert_eq!(
            addresses("--port 80 --peers n1=192.0.2.1:3001 --trust-network"),
            r#"0.0.0.0:80 0.0.0.0:1080 ["192.0.2.1:4001"]"#
        );
    }

    #[test]
    fn with_a_secret_only_peers_reach_the_node_from_other_machines() {
        let line = "--peers n1=192.0.2.1:3001 --secret seven-green-otters";
        assert_eq!(addresses(line), r#"127.0.0.1:3001 0.0.0.0:4001 ["192.0.2.1:4001"]"#);
        assert!(addresses(&format!("{line} --trust-network")).starts_with("0.0.0.0:3001"));
    }

    #[test]
    fn spaces_do_not_make_a_secret_longer() {
        assert!(secret("a           b").is_err());
        assert!(secret("ten green otters").is_ok());
    }

    #[test]
    fn using_a_network_requires_the_trust_network_option() {
        for line in
            ["--listen 0.0.0.0", "--peers n0=192.0.2.1:3001", "--listen ::1 --peers n1=host1:3001"]
        {
            assert!(addresses(line).contains("Add --trust-network"), "{line}");
        }
    }
}
