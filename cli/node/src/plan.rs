//! Derives from the options which node this is, where it listens and how it starts.

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf};

use command::{
    exit::{CommandError, CommandResult},
    peer::{PEER_PORT_OFFSET, Peer, host_in_address},
};
use host_io::{StartMode, founder_id};
use kernel::{ClusterId, DiskId, Member, Membership, NodeId};
use xxhash_rust::xxh3::xxh3_128;

use crate::{
    leaderless,
    options::{CLUSTER_TOKEN, NodeOptions},
    system,
};

/// This many low bits of a cluster id are derived from the options alone. The remaining bits also depend on the
/// restored backup, if any.
const ORIGIN_SHIFT: u32 = 96;

/// The addresses of a node: those it listens on, and those at which others reach it.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    /// The address to listen on for clients, `host:port`.
    pub(crate) client_listen: String,
    /// The address at which clients reach the node, `host:port`.
    pub(crate) client: String,
    /// The address to listen on for other nodes, `host:port`.
    pub(crate) peer_listen: String,
    /// The address at which other nodes reach this one, `host:port`.
    pub(crate) peer: String,
}

/// The id of a node, and how it starts.
#[derive(Clone, Debug)]
pub(crate) struct StartPlan {
    /// The node's id.
    pub(crate) node: NodeId,
    /// Whether it resumes, bootstraps a cluster or joins one.
    pub(crate) start_mode: StartMode,
    /// See [`host_io::HostConfig::varying_cluster_bits`].
    pub(crate) varying_cluster_bits: u128,
}

/// The path of the data folder.
pub(crate) fn folder(options: &NodeOptions) -> PathBuf {
    options.dir.clone().unwrap_or_else(|| PathBuf::from(format!("archipel-{}", options.name)))
}

/// The path of the data folder, which must not contain a node yet.
pub(crate) fn unused_folder(options: &NodeOptions) -> CommandResult<PathBuf> {
    let folder = folder(options);
    match host_io::read_identity(&folder).map_err(|error| super::folder_error(&error))? {
        Some(identity) => Err(CommandError::usage(format!(
            "The data folder {} already contains the data of {}. Choose another one with --dir.",
            folder.display(),
            identity.name
        ))),
        None => Ok(folder),
    }
}

/// The addresses that follow from the options and their defaults.
pub(crate) fn addresses(options: &NodeOptions) -> CommandResult<Addresses> {
    let peer_port = match options.peer_port {
        Some(port) => port,
        None => options.port.checked_add(PEER_PORT_OFFSET).ok_or_else(|| {
            CommandError::usage(format!(
                "The port for other nodes would be {} + {PEER_PORT_OFFSET}, which is above 65535. Choose one with \
                 --peer-port.",
                options.port
            ))
        })?,
    };
    let is_course_style = options.peers.iter().any(|peer| peer.name_is_host);
    let default_host = match own_entry(options) {
        Some(own) => own.host.as_str(),
        None if is_course_style => options.name.as_str(),
        None => "127.0.0.1",
    };
    let host = &host_in_address(options.host.as_deref().unwrap_or(default_host));
    let listen = options.listen.unwrap_or_else(|| default_listen_address(host));
    let listen = if listen.is_ipv6() { format!("[{listen}]") } else { listen.to_string() };
    Ok(Addresses {
        client_listen: format!("{listen}:{}", options.port),
        client: format!("{host}:{}", options.port),
        peer_listen: format!("{listen}:{peer_port}"),
        peer: options.peer_advertised.clone().unwrap_or_else(|| format!("{host}:{peer_port}")),
    })
}

/// The entry for the node itself, if `--peers` contains one.
fn own_entry(options: &NodeOptions) -> Option<&Peer> {
    options.peers.iter().find(|peer| peer.name == options.name)
}

/// The entries of `--peers` for other nodes.
fn other_peers(options: &NodeOptions) -> impl Iterator<Item = &Peer> {
    options.peers.iter().filter(|peer| peer.name != options.name)
}

fn default_listen_address(host: &str) -> IpAddr {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    match address {
        Ok(address) if address.is_loopback() => address,
        _ if host == "localhost" => IpAddr::from([127, 0, 0, 1]),
        Ok(address) if address.is_ipv6() => IpAddr::from([0u16; 8]),
        _ => IpAddr::from([0, 0, 0, 0]),
    }
}

/// Checks conditions between options, which clap cannot express.
pub fn check(options: &NodeOptions) -> CommandResult<()> {
    if options.min_election_timeout > options.max_election_timeout {
        return Err(CommandError::usage("--min-election-timeout is above --max-election-timeout."));
    }
    if options.heartbeat_interval >= options.min_election_timeout {
        return Err(CommandError::usage(
            "--heartbeat-interval must be below --min-election-timeout, ideally a third of it or less. Otherwise \
             followers start elections although the leader is healthy.",
        ));
    }
    check_line_breaks(options)?;
    check_names(options)?;
    check_system(options)?;
    if options.name.is_empty() {
        return Err(CommandError::usage("The node's name is empty. Set it with --name."));
    }
    Ok(())
}

/// The data folder has one line for the address of each member, so a host with a line break would not read back.
fn check_line_breaks(options: &NodeOptions) -> CommandResult<()> {
    let mut hosts = options.peers.iter().map(|peer| &peer.host).chain(&options.host);
    match hosts.find(|host| host.contains(['\n', '\r'])) {
        Some(host) => Err(CommandError::usage(format!(
            "{host:?} cannot be the host of a node: it contains a line break."
        ))),
        None => Ok(()),
    }
}

/// Names must be unique. An entry with the node's own name must have the node's own ports, or else it means another
/// node.
fn check_names(options: &NodeOptions) -> CommandResult<()> {
    let mut names: Vec<&str> = options.peers.iter().map(|peer| peer.name.as_str()).collect();
    names.sort_unstable();
    let duplicate = names.windows(2).find(|pair| pair[0] == pair[1]).map(|pair| pair[0]);
    let other_node = own_entry(options).filter(|own| own.client_port != options.port);
    if let Some(name) = duplicate.or_else(|| other_node.map(|own| own.name.as_str())) {
        return Err(CommandError::usage(format!(
            "Two members are called {name:?}. Give each member a unique name: name=host:port. If --peers contains the \
             node itself, that entry must use the node's own port."
        )));
    }
    let advertised =
        options.peer_advertised.as_deref().and_then(|address| address.rsplit_once(':'));
    let peer_port = advertised
        .and_then(|(_, port)| port.parse().ok())
        .or(options.peer_port)
        .unwrap_or_else(|| options.port.saturating_add(PEER_PORT_OFFSET));
    if own_entry(options).is_some_and(|own| own.peer_port != peer_port) {
        return Err(CommandError::usage(format!(
            "--peers contains the node itself, but with a peer port other than {peer_port}. Add \
             /{peer_port} after its port, or change the port with --peer-port."
        )));
    }
    Ok(())
}

/// Rejects options that belong to other systems.
fn check_system(options: &NodeOptions) -> CommandResult<()> {
    if !options.system.has_leader() {
        leaderless::check(options)?;
    }
    let Some(option) = options.system.foreign_option(options) else {
        return Ok(());
    };
    let system = options.system;
    Err(CommandError::usage(format!(
        "The system {system} has no option {option}. Leave it out, or choose another --system."
    )))
}

/// Checks that a node without data may start.
pub(crate) fn check_bootstrap(options: &NodeOptions) -> CommandResult<()> {
    if !options.no_bootstrap || !options.join.is_empty() {
        return Ok(());
    }
    Err(CommandError::usage(format!(
        "There is no node in the data folder {}, and --no-bootstrap forbids creating a cluster. Check that the disk \
         is mounted. If the data is lost, start the node with --join, as `archipel docs replace-disk` describes. If \
         most members have lost theirs, see `archipel docs disaster`.",
        folder(options).display()
    )))
}

/// Plans a node's start: it resumes if `identity` was found in its folder, and otherwise becomes a first member of a
/// new cluster.
pub(crate) fn first_member(
    options: &NodeOptions,
    addresses: &Addresses,
    identity: Option<&host_io::FolderIdentity>,
) -> CommandResult<StartPlan> {
    let stored = identity.map(|identity| http_dynamo::replicas_of(identity.cluster));
    let replicas = options.replicas.or(stored).unwrap_or(http_dynamo::REPLICAS_DEFAULT);
    let cluster = http_dynamo::with_replicas(cluster_id(options), replicas);
    if let Some(identity) = identity {
        return resume(options, identity, cluster);
    }
    // A chat's room and message ids depend on the cluster id, and must not be reused after a start on an empty folder.
    // The cluster id can be random if no other node has to derive it.
    let own = if draws_cluster_id(options) { host_io::random_cluster_id() } else { cluster };
    let varying_cluster_bits = varying_cluster_bits(options, cluster, own);
    Ok(StartPlan { varying_cluster_bits, ..bootstrap(options, addresses, own) })
}

fn draws_cluster_id(options: &NodeOptions) -> bool {
    options.system.name() == "chat" && !names_cluster(options)
}

/// The bits in which the id of an earlier cluster with these options may differ from `own`. A restored cluster
/// deliberately replaces the earlier cluster, so it does not look for that cluster's members.
fn varying_cluster_bits(options: &NodeOptions, derived: ClusterId, own: ClusterId) -> u128 {
    if own == derived {
        u128::MAX << ORIGIN_SHIFT
    } else if draws_cluster_id(options) && !has_same_options(own, derived) {
        u128::MAX
    } else {
        0
    }
}

/// True if two cluster ids are equal except for the bits that depend on a restored backup.
const fn has_same_options(one: ClusterId, other: ClusterId) -> bool {
    (one.0 ^ other.0).trailing_zeros() >= ORIGIN_SHIFT
}

/// How a first member of a restored cluster starts. `origin` identifies the restored data, and is part of the cluster's
/// id. So the node accepts neither the members of the old cluster nor nodes with other data, whatever their options
/// are.
pub(crate) fn restored_member(
    options: &NodeOptions,
    addresses: &Addresses,
    origin: u32,
) -> StartPlan {
    let cluster = ClusterId(cluster_id(options).0 ^ (u128::from(origin) << ORIGIN_SHIFT));
    let replicas = options.replicas.unwrap_or(http_dynamo::REPLICAS_DEFAULT);
    bootstrap(options, addresses, http_dynamo::with_replicas(cluster, replicas))
}

fn bootstrap(options: &NodeOptions, addresses: &Addresses, cluster: ClusterId) -> StartPlan {
    let mut members = BTreeMap::new();
    let own = member(&options.name, &addresses.peer, &addresses.client);
    members.insert(founder_id(cluster, &options.name), own);
    for peer in other_peers(options) {
        let peer_address = format!("{}:{}", peer.host, peer.peer_port);
        let client_address = format!("{}:{}", peer.host, peer.client_port);
        let id = founder_id(cluster, &peer.name);
        members.insert(id, member(&peer.name, &peer_address, &client_address));
    }
    let membership = Membership::of_voters(members);
    let start_mode = StartMode::Bootstrap { cluster, membership };
    StartPlan { node: founder_id(cluster, &options.name), start_mode, varying_cluster_bits: 0 }
}

/// True if the options say which cluster the node belongs to.
fn names_cluster(options: &NodeOptions) -> bool {
    !options.peers.is_empty() || options.cluster_token != CLUSTER_TOKEN
}

/// Checks that the options do not contradict the identity in the data folder.
fn resume(
    options: &NodeOptions,
    identity: &host_io::FolderIdentity,
    cluster: ClusterId,
) -> CommandResult<StartPlan> {
    let folder = folder(options);
    if identity.name != options.name {
        return Err(CommandError::usage(format!(
            "The data folder {} belongs to {}, not to {}. Choose another folder with --dir, or start the node with \
             --name {}.",
            folder.display(),
            identity.name,
            options.name,
            identity.name
        )));
    }
    let system = system::of_folder(identity)?;
    if system != options.system {
        return Err(CommandError::usage(format!(
            "The data folder {} contains a node of the system {system}, not {}. Start it with --system {system}, or \
             choose another folder with --dir.",
            folder.display(),
            options.system
        )));
    }
    leaderless::check_replicas(options.replicas, identity.cluster)?;
    let fits_options = has_same_options(identity.cluster, cluster);
    if names_cluster(options) && options.join.is_empty() && !fits_options {
        return Err(CommandError::usage(format!(
            "The data folder {} belongs to another cluster, not to the one that these options describe. Choose another \
             folder with --dir. If the folder is right, start the node with the same --peers and --cluster-token as \
             the first time, or without them. To change the members of a running cluster, use `archipel member`.",
            folder.display()
        )));
    }
    let varying_cluster_bits = varying_cluster_bits(options, cluster, identity.cluster);
    Ok(StartPlan { node: identity.node, start_mode: StartMode::Resume, varying_cluster_bits })
}

/// The start plan of a node without data that joins the running cluster `cluster`. In a leaderless system, the node
/// needs the member list from the start.
pub(crate) fn joiner(cluster: ClusterId, members: Option<Membership>) -> StartPlan {
    let start_mode = match members {
        Some(membership) => StartMode::Bootstrap { cluster, membership },
        None => StartMode::Join { cluster },
    };
    // The id is random and not derived from the name: a node that has lost its data must count as another node.
    StartPlan { node: NodeId(host_io::random_u64().max(1)), start_mode, varying_cluster_bits: 0 }
}

/// The cluster's id, derived from the system, the token and all names, so that all first members get the same.
fn cluster_id(options: &NodeOptions) -> ClusterId {
    let mut names: Vec<&str> = other_peers(options).map(|peer| peer.name.as_str()).collect();
    names.push(&options.name);
    names.sort_unstable();
    let kind = options.system.spec().cluster_kind;
    let text = format!("{kind}\0{}\0{}", options.cluster_token, names.join("\0"));
    ClusterId(xxh3_128(text.as_bytes()))
}

fn member(name: &str, peer_address: &str, client_address: &str) -> Member {
    Member {
        name: name.to_owned(),
        peer_address: peer_address.to_owned(),
        client_address: client_address.to_owned(),
        disk: DiskId(0),
    }
}

#[cfg(test)]
mod tests {
    use host_io::StartMode;

    use super::{addresses, check, first_member};
    use crate::NodeOptions;

    fn options(args: &str) -> NodeOptions {
        NodeOptions::parse(args.split_whitespace())
    }

    fn bootstrap(args: &str) -> StartMode {
        let options = options(args);
        first_member(&options, &addresses(&options).unwrap(), None).unwrap().start_mode
    }

    #[test]
    fn all_initial_members_derive_the_same_cluster_id_and_membership() {
        let one = bootstrap("--name node1 --port 3000 --peers node2:3000,node3:3000");
        let two = bootstrap("--name node2 --port 3000 --peers node3:3000,node1:3000");
        let (
            StartMode::Bootstrap { cluster, membership },
            StartMode::Bootstrap { cluster: c, membership: m },
        ) = (one, two)
        else {
            panic!("both bootstrap");
        };
        assert_eq!((cluster, membership), (c, m));
    }

    #[test]
    fn the_cluster_id_depends_on_token_members_and_system() {
        let cluster = |args| bootstrap(args).cluster();
        let default = cluster("--name a --peers b:1");
        assert_ne!(default, cluster("--name a --peers b:1 --cluster-token mine"));
        assert_ne!(default, cluster("--name a --peers b:1,c:1"));
        assert_ne!(default, cluster("--name a --peers b:1 --system queue"));
        let dynamo = cluster("--name a --peers b:1 --system dynamo");
        assert_eq!(dynamo, cluster("--name a --peers b:1 --system dynamo --replicas 3"));
        assert_ne!(dynamo, cluster("--name a --peers b:1 --system dynamo --replicas 2"));
    }

    #[test]
    fn the_peer_port_is_the_client_port_plus_1000() {
        let addresses = addresses(&options("--port 3001")).unwrap();
        assert_eq!(addresses.client_listen, "127.0.0.1:3001");
        assert_eq!(addresses.peer, "127.0.0.1:4001");
    }

    #[test]
    fn an_ipv6_address_has_brackets_before_the_port() {
        for host in ["::1", "[::1]"] {
            let addresses = addresses(&options(&format!("--host {host} --port 3000"))).unwrap();
            assert_eq!((&*addresses.client, &*addresses.peer), ("[::1]:3000", "[::1]:4000"));
            assert_eq!(addresses.client_listen, "[::1]:3000");
        }
    }

    #[test]
    fn a_node_with_a_host_name_listens_on_all_addresses() {
        let addresses = addresses(&options("--name node1 --peers node2:3000")).unwrap();
        assert_eq!(addresses.client_listen, "0.0.0.0:3000");
        assert_eq!(addresses.client, "node1:3000");
    }

    #[test]
    fn all_initial_members_can_use_the_same_list_of_peers() {
        let list = "--peers a=one:3000,b=two:3000,c=three:3000";
        let start_mode_of = |name: &str| bootstrap(&format!("--name {name} {list}"));
        let (
            StartMode::Bootstrap { membership: a, .. },
            StartMode::Bootstrap { membership: b, .. },
        ) = (start_mode_of("a"), start_mode_of("b"))
        else {
            panic!("both bootstrap");
        };
        assert_eq!((&a, a.members.len()), (&b, 3));
        let own = bootstrap("--name a --host one --peers b=two:3000,c=three:3000");
        assert_eq!(own.cluster(), start_mode_of("a").cluster());
        assert_eq!(addresses(&options(&format!("--name b {list}"))).unwrap().peer, "two:4000");
    }

    #[test]
    fn options_that_contradict_each_other_are_refused() {
        for args in [
            "--heartbeat-ms 200",
            "--election-min-ms 400",
            "--name a --peers a:1",
            "--peers localhost:3002,localhost:3003",
            "--name a --peers a:3000/9,b:3000",
            "--beanstalkd-address 127.0.0.1:11300",
            "--system queue --import backup.db",
            "--system queue --quota-mib 8",
            "--system dynamo --join 127.0.0.1:1 --learner",
            "--system dynamo --heartbeat-ms 20",
            "--system dynamo --history 60",
        ] {
            assert!(check(&options(args)).is_err(), "{args}");
        }
    }
}
