//! The key/value store: over HTTP, and for clients of etcd on the same port.

use std::sync::{Arc, LazyLock, Weak};

use etcd::EtcdService;
use framework::HttpApi;
use kv::KvMachine;
use system_access::kv::KeyValueStore;

use super::{BackupSpec, ClusterAccess, Servers, SystemSpec, UserLocation, start};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<KeyValueStore>) -> HttpApi {
    HttpApi {
        system: "kv",
        has_leader: true,
        routes: [&framework::route::bind(http_kv::ROUTES, system), etcd::ROUTES].concat(),
        metrics: Some(framework::bind_metrics(
            |server, page| etcd::write_metrics(server, page),
            system,
        )),
        delivery_paths: &[],
        check_cluster: framework::doctor::check_replicated,
    }
}

const SERVERS: Servers<KeyValueStore> = Servers {
    http_api,
    shared_port: Some(|server| Arc::new(EtcdService::new(server))),
    native: None,
};

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "The key/value store, with the API of etcd",
    cluster_kind: "cluster",
    users: UserLocation::Tables {
        advice: "Turn authentication on (`etcdctl auth enable`) while only clients with certificates can connect",
    },
    keeps_data_resident: false,
    options,
    start: |config, raft_config, _| {
        start(config, raft_config, KvMachine::default(), SERVERS, |node| {
            Arc::new(KeyValueStore::new(node))
        })
    },
    native_protocol: None,
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, KvMachine::default()),
        count_row: kv::backup::count_row,
        after_restore: |initial, bump| kv::backup::after_restore(initial.tables()?, bump),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![("--import", options.import.is_some()), ("--quota-mib", options.quota_mib.is_some())]
}

fn example_commands(
    ClusterAccess { program, cluster_args, .. }: &ClusterAccess<'_>,
) -> Vec<String> {
    vec![
        format!("{program} kv put greeting hello{cluster_args}"),
        format!("{program} kv get greeting{cluster_args}"),
    ]
}
