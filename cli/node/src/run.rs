//! Runs a node: recover, listen, serve, stop.

use std::{path::Path, sync::Arc, time::Duration};

use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use framework::{CommonServer, PageFile, server};
use host_io::{FolderIdentity, HostConfig, NoticeSink, REPLACE_NODE_ADVICE, StartError};
use kernel::FatalError;
use tokio::{net::TcpListener, sync::watch};

use crate::{
    addresses_file,
    join::Joiner,
    memory::{self, MemoryBudget},
    options::NodeOptions,
    plan::{self, Addresses, StartPlan},
    recording::ClusterReplay,
    removal, restore, root,
    security::{self, Security},
    status_log, stop,
    system::StartedNode,
    traces,
};

/// The files of the pages that a node serves.
#[derive(Clone, Copy)]
pub struct Pages {
    /// The simulated cluster.
    pub play: &'static [PageFile],
    /// The running cluster.
    pub cluster: &'static [PageFile],
    /// The replay of the cluster's recordings.
    pub replay: &'static [PageFile],
}

/// Runs the node until it is asked to stop or stops itself.
pub(crate) async fn run(
    options: &NodeOptions,
    addresses: Addresses,
    identity: Option<FolderIdentity>,
    pages: Pages,
) -> CommandResult {
    let connections_max = framework::raise_open_files(options.max_connections);
    warn_of_wrong_clock();
    memory::warn_of_small_container(options);
    let listeners = Listeners::open(options, addresses.client_listen.as_str())?;
    let security = Security::open(&options.security)?;
    tokio::spawn(security.clone().reload_on_change());
    let joiner = Joiner::new(options, &security);
    let mut stop_signals = None;
    let plan = match &joiner {
        Some(joiner) if identity.is_none() => {
            let signals = stop_signals.insert(StopSignals::listen()?);
            tokio::select! {
                plan = joiner.plan() => plan?,
                _ = stop::requested(signals, options.stop_with_stdin) => return Ok(Exit::Success),
            }
        }
        _ => plan::first_member(options, &addresses, identity.as_ref())?,
    };
    let running = start(options, &addresses, &plan, &security)?;
    let limits = server_limits(options, connections_max);
    let node = running.node.clone();
    let name = options.name.clone();
    let replay = ClusterReplay::new(security.credentials.clone());
    let system = Arc::clone(&running.service);
    let (for_clients, for_peers) = security::addresses_without_certificates(options, &addresses);
    let server = CommonServer::new(node, running.cluster, name, running.api, system, limits)
        .with_credentials(security.credentials.clone())
        .with_root_password(security.root_password_hash.clone())
        .with_required_root(options.security.require_root)
        .with_exposure(for_clients, for_peers)
        .with_data_folder(&plan::folder(options))
        .with_origins(options.security.origins.origins())
        .with_advertised(options.redis_advertised.clone())
        .with_pages(Some(pages.play))
        .with_cluster_page(pages.cluster)
        .with_replay_page(pages.replay, Arc::new(replay));
    let protected = security::address_to_protect(options, &addresses);
    let folder = plan::folder(options);
    let is_closed = protected.is_some() || restore::must_enable_auth(&folder);
    let server = if is_closed { server.closed() } else { server };
    let scheme = if security.credentials.is_some() { "https" } else { "http" };
    // A signal that comes while the process begins to listen is lost, so it listens before anybody hears that it runs.
    let stop_signals = stop_signals.map_or_else(StopSignals::listen, Ok)?;
    status_log::log_start(options, &addresses, scheme, &running.node);
    let server = Arc::new(server);
    tokio::spawn(framework::exposure::watch(Arc::clone(&server)));
    tokio::spawn(framework::cut_off::watch(Arc::clone(&server)));
    tokio::spawn(framework::leader_probe::watch(Arc::clone(&server)));
    tokio::spawn(removal::watch(Arc::clone(&server)));
    if options.security.require_root {
        tokio::spawn(root::create(Arc::clone(&server), security.root_password_hash.is_some()));
    }
    let opening = open_when_authentication_is_on(protected, &folder, Arc::clone(&server));
    let joining = join_cluster(joiner, Arc::clone(&server), addresses);
    let failing = async {
        tokio::select! { it = opening => it, it = joining => it }
    };
    until_stopped(options, running, listeners, server, failing, stop_signals).await
}

fn warn_of_wrong_clock() {
    let wall_ms = host_io::wall_ms();
    if !kernel::wall_clock::is_plausible(wall_ms) {
        tracing::warn!(
            "The clock of this host shows {}. The node ignores it until it is set to a time from 2020 to 2099.",
            irc::server_time::format(wall_ms)
        );
    }
}

/// The limits for clients.
fn server_limits(options: &NodeOptions, connections_max: u32) -> framework::Limits {
    let request_timeout = options.request_timeout;
    let mut limits = framework::Limits {
        requests_per_second_max: options.requests_per_second,
        connections_max,
        client_timeout: options.client_timeout,
        token_lifetime: options.security.token_ttl,
        tables_bytes_max: options.quota_mib.map(|mib| mib << 20),
        history_retention: Some(options.history).filter(|kept| !kept.is_zero()),
        request_timeout,
        response_timeout: request_timeout + Duration::from_secs(2),
        ..framework::Limits::default()
    };
    // A split vote costs another election timeout.
    limits.election_time = limits.election_time.max(options.max_election_timeout * 3);
    if let Some(budget) = MemoryBudget::of(options) {
        budget.limit_server(&mut limits);
    }
    limits
}

/// The sockets on which clients connect.
struct Listeners {
    http: TcpListener,
    /// The socket of the system's native protocol, if it is enabled.
    native: Option<TcpListener>,
}

impl Listeners {
    fn open(options: &NodeOptions, http: &str) -> CommandResult<Self> {
        let native = options.system.spec().native_protocol;
        let address = native.and_then(|native| Some((native.option, (native.address)(options)?)));
        let native = address.map(|(option, address)| listen(&address.to_string(), option));
        Ok(Self { http: listen(http, "--port and --listen")?, native: native.transpose()? })
    }
}

fn listen(address: &str, option: &str) -> CommandResult<TcpListener> {
    server::listen(address).map_err(|error| {
        let message = format!(
            "The node cannot listen for clients on {address}, set by {option}: {error}. {}",
            host_io::listen_advice(&error)
        );
        CommandError::from_io_error(&error, message)
    })
}

async fn until_stopped(
    options: &NodeOptions,
    running: StartedNode,
    listeners: Listeners,
    server: Arc<CommonServer>,
    failing: impl Future<Output = CommandError>,
    mut stop_signals: StopSignals,
) -> CommandResult {
    let node = running.node.clone();
    let (stop, stop_signal) = watch::channel(false);
    let (shared_port, native) =
        (running.start_protocols)(&server, listeners.native, stop_signal.clone());
    let mut native = native.map(tokio::spawn);
    let native_ended = async {
        match &mut native {
            Some(native) => drop(native.await),
            None => std::future::pending().await,
        }
    };
    let mut serving = tokio::spawn(server::serve(listeners.http, server, shared_port, stop_signal));
    tokio::spawn(status_log::log_changes(node.clone()));
    if options.join.is_empty() && !options.no_bootstrap {
        tokio::spawn(status_log::log_bootstrap(node.clone(), running.cluster));
    }
    let own_address = plan::addresses(options)?.client;
    tokio::spawn(addresses_file::keep_current(node.clone(), plan::folder(options), own_address));
    let ended = tokio::select! {
        signal = stop::requested(&mut stop_signals, options.stop_with_stdin) => Ok(Some(signal)),
        _ = node.stopped() => Ok(None),
        error = failing => Err(error),
        // Before it is asked to stop, the server ends only after a failure. A node that no client can reach must not
        // look healthy.
        _ = &mut serving => Err(listener_failed()),
        () = native_ended => Err(listener_failed()),
    };
    if let Ok(Some(signal)) = &ended {
        tracing::info!("Stopping because of {signal}.");
    }
    let _ = stop.send(true);
    if !serving.is_finished() {
        let _ = serving.await;
    }
    if let Some(native) = native.filter(|native| !native.is_finished()) {
        let _ = native.await;
    }
    let error = tokio::task::spawn_blocking(|| running.stop());
    let error = error.await.expect("stopping a node does not panic");
    if let Some(error) = error {
        return Err(fatal_error(&error));
    }
    ended?;
    tracing::info!("Stopped; the data is on disk.");
    Ok(Exit::Success)
}

fn listener_failed() -> CommandError {
    CommandError::new(
        Exit::InternalError,
        "The node stopped listening for clients. The message above says why.",
    )
}

/// Admits clients once authentication is known to be on, if the address or a restore requires that. Returns only if it
/// is off.
async fn open_when_authentication_is_on(
    protected: Option<(String, &str)>,
    folder: &Path,
    server: Arc<CommonServer>,
) -> CommandError {
    if let Some(node) = server.node.replica()
        && restore::must_enable_auth(folder)
        && let Err(error) = restore::enable_auth(node, folder).await
    {
        return error;
    }
    if let Some((protected, advice)) = protected {
        return security::open_when_authentication_is_on(&protected, advice, &server).await;
    }
    server.open();
    std::future::pending().await
}

/// Makes the node a member of the cluster to join. Returns only if that is impossible.
async fn join_cluster(
    joiner: Option<Joiner>,
    server: Arc<CommonServer>,
    addresses: Addresses,
) -> CommandError {
    if let Some(joiner) = joiner
        && let Err(error) = joiner.join(&server, &addresses).await
    {
        return error;
    }
    std::future::pending().await
}

fn start(
    options: &NodeOptions,
    addresses: &Addresses,
    plan: &StartPlan,
    security: &Security,
) -> CommandResult<StartedNode> {
    let mut config = host_config(options, addresses, plan);
    config.credentials.clone_from(&security.credentials);
    config.traces = traces::start(options)?;
    let started =
        (options.system.spec().start)(config, raft_config(options), security.users.clone());
    started.map_err(|error| start_error(&error))
}

/// The configuration of the host.
pub(crate) fn host_config(
    options: &NodeOptions,
    addresses: &Addresses,
    plan: &StartPlan,
) -> HostConfig {
    const MIB: u64 = 1 << 20;
    let mut config = HostConfig::new(plan::folder(options), plan.node, plan.start_mode.clone());
    config.name.clone_from(&options.name);
    config.system = options.system.name().to_owned();
    config.waits_for_all_founders = options.bootstrap_with_all;
    config.varying_cluster_bits = plan.varying_cluster_bits;
    config.peer_listen.clone_from(&addresses.peer_listen);
    config.peer_advertised.clone_from(&addresses.peer);
    config.peer_routes = options.peer_route.iter().copied().collect();
    config.limits.segment_bytes = options.segment_mib * MIB;
    config.limits.tables_cache_bytes = memory::cache_bytes(options);
    if let Some(budget) = MemoryBudget::of(options) {
        budget.limit_host(&mut config.limits);
        if options.memory_mib.is_some() && options.system.spec().keeps_data_resident {
            budget.keep_data_resident(&mut config.limits);
        }
    }
    config.added_latency = options.simulated_latency;
    config.notices = NoticeSink::new(|sentence| tracing::warn!("{sentence}"));
    config
}

fn raft_config(options: &NodeOptions) -> raft::Config {
    let mut config = raft::Config {
        heartbeat_interval: options.heartbeat_interval,
        election_timeout_min: options.min_election_timeout,
        election_timeout_max: options.max_election_timeout,
        request_timeout: options.request_timeout,
        retain_bytes: options.retain_mib << 20,
        detects_divergence: true,
        ..raft::Config::default()
    };
    if let Some(budget) = MemoryBudget::of(options) {
        budget.limit_consensus(&mut config);
    }
    config
}

/// The error of a node that could not start.
pub(crate) fn start_error(error: &StartError) -> CommandError {
    let exit = match error {
        error if error.is_damage() => Exit::Damaged,
        error if error.may_pass() => Exit::TemporaryFailure,
        _ => Exit::Usage,
    };
    CommandError::new(exit, error.to_string())
}

/// The error of a command that could not read a data folder. If a node uses the folder, a retry does not help.
pub fn folder_error(error: &StartError) -> CommandError {
    let error = start_error(error);
    if error.exit == Exit::TemporaryFailure { CommandError::usage(error.message) } else { error }
}

/// The error of a node that has stopped itself.
pub(crate) fn fatal_error(error: &FatalError) -> CommandError {
    if matches!(error, FatalError::Diverged(_)) {
        let advice = host_io::fence_advice(host_io::Fence::Diverged);
        return CommandError::new(
            Exit::Damaged,
            format!("The node stopped itself: {error}. {advice}"),
        );
    }
    if matches!(error, FatalError::Corrupt(_) | FatalError::LostAcknowledged { .. }) {
        let message = format!("The node stopped itself: {error}. {REPLACE_NODE_ADVICE}");
        return CommandError::new(Exit::Damaged, message);
    }
    let message = format!(
        "The node stopped itself: {error}. The other nodes continue without it. Start it again. If its data is \
         damaged, the node will report the damage and explain what to do."
    );
    CommandError::new(Exit::InternalError, message)
}
