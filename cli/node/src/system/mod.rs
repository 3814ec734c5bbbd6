//! The systems that a node can run. Each has a [`SystemSpec`] with everything in this program that depends on the
//! system, so a new system needs only a new file here. `cli/src/layers.rs` lists where other crates need an entry for
//! it.

mod chat;
mod dynamo;
mod kv;
mod market;
mod queue;
mod store;

use std::{
    fmt,
    net::SocketAddr,
    str::FromStr,
    sync::{Arc, LazyLock, Weak},
};

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use command::exit::{CommandError, CommandResult};
use framework::{
    BoxFuture, CommonServer, HttpApi, NodeHandle, NodeKind, SharedPortProtocol, SystemServer,
    SystemService, access::Users,
};
use host_io::{HostConfig, Hosted, InitialTables, Running, StartError, StoppedNode, backup::Row};
use kernel::{ClusterId, FatalError, StateMachine};
use raft::Raft;
use tokio::{net::TcpListener, sync::watch};

use crate::NodeOptions;

/// All systems. The first one is the default.
pub const ALL: [&SystemSpec; 8] = [
    &kv::SPEC,
    &queue::SPEC,
    &store::SPEC,
    &chat::SPEC,
    &market::SHOP,
    &market::BANK,
    &market::MARKET,
    &dynamo::SPEC,
];

/// The systems whose name in data folders and in JSON differs from the one that users see. `--system` accepts both.
const DISPLAY_NAMES: [(&str, &str); 2] = [("store", "redis"), ("market", "shop+bank")];

/// A system that a node can run.
#[derive(Clone, Copy)]
pub struct System(&'static SystemSpec);

/// Everything that this program knows about a system.
pub struct SystemSpec {
    /// The system's name, and the description of its routes.
    pub api: &'static LazyLock<HttpApi>,
    /// The system's description in the help of `--system`.
    pub(crate) summary: &'static str,
    /// Part of the cluster id, so that nodes of different systems never form a cluster, even if their names are the
    /// same.
    pub(crate) cluster_kind: &'static str,
    /// Where the users are stored.
    pub(crate) users: UserLocation,
    /// True if `--memory-mib` also keeps the data in memory. That pays off where clients read random keys; the other
    /// systems mostly read what was written last.
    pub(crate) keeps_data_resident: bool,
    /// The options that only some systems have, and whether they were given.
    pub(crate) options: fn(&NodeOptions) -> Vec<(&'static str, bool)>,
    /// Starts a node's consensus and storage, and the system's service for clients.
    pub(crate) start: StartNode,
    /// The protocol on a port of its own, if there is one.
    pub native_protocol: Option<NativeProtocol>,
    /// What backups need.
    pub backup: BackupSpec,
    /// Commands to try, which `archipel up` shows.
    pub example_commands: fn(&ClusterAccess<'_>) -> Vec<String>,
}

/// The part of backups that depends on the system.
#[derive(Clone, Copy)]
pub struct BackupSpec {
    /// Reads the data folders of stopped nodes.
    pub read_stopped: fn(&[HostConfig]) -> Result<StoppedNode, StartError>,
    /// What a row adds to the summary of a backup: a noun in the plural, and a number.
    pub(crate) count_row: fn(&Row) -> Option<(&'static str, u64)>,
    /// Adds a bump to the counters in restored tables, so that the new cluster never reuses a number of the old
    /// cluster.
    pub(crate) after_restore: fn(&mut InitialTables, u64) -> Result<(), FatalError>,
}

/// A running node of any system.
pub(crate) struct StartedNode {
    /// Sends requests to the node.
    pub(crate) node: NodeKind,
    /// The system's service for clients.
    pub(crate) service: Arc<dyn SystemService>,
    /// Its routes and metrics, bound to that service.
    pub(crate) api: &'static HttpApi,
    pub(crate) start_protocols: StartProtocols,
    /// The node's cluster.
    pub(crate) cluster: ClusterId,
    stop: Box<dyn FnOnce() -> Option<FatalError> + Send>,
}

impl StartedNode {
    fn new<N: Hosted, S: SystemService>(
        running: Running<N>,
        node: NodeKind,
        service: Arc<S>,
        servers: Servers<S>,
    ) -> Self {
        let api = Box::leak(Box::new((servers.http_api)(&Arc::downgrade(&service))));
        let system = Arc::clone(&service);
        let start_protocols: StartProtocols = Box::new(move |server, listener, stop| {
            let Some(server) = server.of_replica() else { return (None, None) };
            let server = Arc::new(SystemServer { system: Arc::clone(&system), server });
            let shared_port = servers.shared_port.map(|set_up| set_up(&server));
            let native = servers.native.zip(listener);
            (shared_port, native.map(|(serve, listener)| serve(listener, server, stop)))
        });
        let cluster = running.cluster();
        let stop = Box::new(move || running.stop());
        Self { node, service, api, start_protocols, cluster, stop }
    }

    /// Stops the node cleanly and waits for that. Returns the error if there was one.
    pub(crate) fn stop(self) -> Option<FatalError> {
        (self.stop)()
    }
}

/// Starts a node, with the users of `--users`.
pub(crate) type StartNode =
    fn(HostConfig, raft::Config, Option<Arc<Users>>) -> Result<StartedNode, StartError>;

/// The servers of a system whose service for clients is `S`.
struct Servers<S> {
    http_api: fn(&Weak<S>) -> HttpApi,
    shared_port: Option<SharedPortSetup<S>>,
    native: Option<ServeNative<S>>,
}

impl<S> Servers<S> {
    const fn http(http_api: fn(&Weak<S>) -> HttpApi) -> Self {
        Self { http_api, shared_port: None, native: None }
    }
}

/// Creates the protocol that shares the port with HTTP.
type SharedPortSetup<S> = fn(&Arc<SystemServer<S>>) -> Arc<dyn SharedPortProtocol>;

/// Serves the clients of a [`NativeProtocol`] until the node stops.
type ServeNative<S> = fn(TcpListener, Arc<SystemServer<S>>, watch::Receiver<bool>) -> Server;
type Server = BoxFuture<'static, ()>;

/// Creates the protocol that shares the HTTP port and the server for the native protocol, if the node uses them.
type StartProtocols =
    Box<dyn Fn(&Arc<CommonServer>, Option<TcpListener>, watch::Receiver<bool>) -> Protocols + Send>;
type Protocols = (Option<Arc<dyn SharedPortProtocol>>, Option<Server>);

/// Where the users of a system are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UserLocation {
    /// In its replicated tables, which can only be read while the node runs.
    Tables {
        /// How to turn authentication on.
        advice: &'static str,
    },
    /// In the file that `--users` names.
    File,
}

/// The protocol of existing clients (beanstalkd, Redis, IRC), on a port of its own.
#[derive(Clone, Copy)]
pub struct NativeProtocol {
    /// The option that sets the address to listen on.
    pub option: &'static str,
    /// Reads the value of `option`.
    pub(crate) address: fn(&NodeOptions) -> Option<SocketAddr>,
    /// The difference between this port and the HTTP port in `archipel up`.
    pub(crate) offset: u16,
}

/// How to reach a cluster on this machine from a shell.
pub struct ClusterAccess<'a> {
    /// The arguments for `curl` to trust the cluster, after a space; empty without TLS.
    pub cacert_args: &'a str,
    /// The address of the first node, with `https://` if it uses TLS.
    pub first: String,
    /// The address of the last node.
    pub last: String,
    /// How to call this program.
    pub program: &'a str,
    /// The arguments for this program to find the cluster, after a space; empty if it is at the default addresses.
    pub cluster_args: &'a str,
    /// The first node's port for the native protocol, if there is one.
    pub native_port: Option<u16>,
}

impl System {
    /// The system's name, as in data folders and in JSON. `Display` gives the name for people.
    pub fn name(self) -> &'static str {
        self.0.api.system
    }

    /// True if a leader replicates the log of the system.
    pub fn has_leader(self) -> bool {
        self.0.api.has_leader
    }

    /// The port of the native protocol, if there is one, for a node of `archipel up` with the HTTP port `port`.
    pub fn native_port_for(self, port: u16) -> Option<u16> {
        port.checked_add(self.0.native_protocol?.offset)
    }

    /// The first given option that this system does not support.
    pub(crate) fn foreign_option(self, options: &NodeOptions) -> Option<&'static str> {
        let own: Vec<_> = (self.0.options)(options).into_iter().map(|(name, _)| name).collect();
        let mut given = ALL.iter().flat_map(|spec| (spec.options)(options));
        given.find_map(|(name, is_given)| (is_given && !own.contains(&name)).then_some(name))
    }

    /// The system's specification.
    pub const fn spec(self) -> &'static SystemSpec {
        self.0
    }
}

impl Default for System {
    fn default() -> Self {
        Self(ALL[0])
    }
}

impl PartialEq for System {
    fn eq(&self, other: &Self) -> bool {
        self.name() == other.name()
    }
}

impl fmt::Debug for System {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl fmt::Display for System {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(display_name(self.name()))
    }
}

impl FromStr for System {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let found = ALL
            .into_iter()
            .map(Self)
            .find(|system| display_name(system.name()) == display_name(name));
        found.ok_or_else(|| {
            let names = ALL.map(|spec| display_name(spec.api.system)).join(", ");
            format!("this build has no system {name:?}; the available systems are {names}")
        })
    }
}

/// The name that users see for a system's name in a data folder or in JSON.
pub fn display_name(name: &str) -> &str {
    DISPLAY_NAMES.iter().find(|(stored, _)| *stored == name).map_or(name, |(_, shown)| shown)
}

/// Parses `--system`.
pub fn parser() -> impl TypedValueParser<Value = System> {
    let value = |spec: &SystemSpec| {
        let stored = spec.api.system;
        let shown = display_name(spec.api.system);
        PossibleValue::new(shown).aliases((stored != shown).then_some(stored)).help(spec.summary)
    };
    PossibleValuesParser::new(ALL.map(value))
        .map(|name| name.parse().expect("only names of systems are possible"))
}

/// The system of the node in a data folder.
pub fn of_folder(identity: &host_io::FolderIdentity) -> CommandResult<System> {
    by_name(&identity.system).map_err(|reason| {
        CommandError::usage(format!(
            "The data folder of {} cannot be used: {reason}. Use the build that created it.",
            identity.name
        ))
    })
}

/// The system with this name. Folders from before there were several systems have no name, and belong to the key/value
/// store.
pub fn by_name(name: &str) -> Result<System, String> {
    if name.is_empty() { Ok(System::default()) } else { name.parse() }
}

/// Starts a node that runs `machine`.
fn start<S: SystemService>(
    config: HostConfig,
    raft_config: raft::Config,
    machine: impl StateMachine,
    servers: Servers<S>,
    start_service: impl FnOnce(NodeHandle) -> Arc<S>,
) -> Result<StartedNode, StartError> {
    let config = HostConfig { fences_old_copies: true, ..config };
    let running = host_io::start(config, move |boot: host_io::Boot| {
        let now = boot.now;
        let boot = raft::Boot {
            me: boot.me,
            seed: boot.seed,
            hard_state: boot.hard,
            base: boot.base,
            base_cluster_time: boot.base_cluster_time,
            membership: boot.membership,
            entries: boot.entries,
            applied: boot.applied,
            lineage: boot.lineage,
            uncertain_until: boot.uncertain_until,
        };
        (Raft::new(raft_config, boot, now), machine)
    })?;
    let node = NodeKind::Replica(running.handle());
    let service = start_service(running.handle());
    Ok(StartedNode::new(running, node, service, servers))
}

#[cfg(test)]
mod tests {
    use super::{ALL, System, by_name};

    #[test]
    fn an_empty_system_name_means_the_key_value_store() {
        assert_eq!(by_name("").unwrap().name(), "kv");
        assert_eq!(by_name("queue").unwrap().name(), "queue");
        assert!(by_name("chess").is_err());
    }

    #[test]
    fn a_renamed_system_keeps_its_stored_name() {
        for name in ["redis", "store"] {
            let system = by_name(name).unwrap();
            assert_eq!((system.name(), system.to_string().as_str()), ("store", "redis"));
        }
    }

    #[test]
    fn every_route_is_reachable_and_described() {
        for system in ALL.map(System) {
            assert_eq!(framework::route::unreachable_route(system.spec().api), None, "{system}");
            let document = framework::route::document(system.spec().api);
            let text = document.to_string();
            for reference in text.split("\"$ref\":\"#").skip(1) {
                let pointer = reference.split('"').next().unwrap();
                assert!(document.pointer(pointer).is_some(), "{pointer}");
            }
        }
    }
}
