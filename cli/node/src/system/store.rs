//! The Redis-compatible store: over HTTP, and for clients of Redis on a port of its own.

use std::sync::{Arc, LazyLock, Weak};

use framework::HttpApi;
use store::StoreMachine;
use system_access::store::{ReplicatedStore, Waiters};

use super::{BackupSpec, ClusterAccess, NativeProtocol, Servers, SystemSpec, UserLocation, start};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<ReplicatedStore>) -> HttpApi {
    HttpApi {
        system: "store",
        has_leader: true,
        routes: framework::route::bind(http_store::ROUTES, system),
        metrics: Some(framework::bind_metrics(http_store::write_metrics, system)),
        delivery_paths: &[],
        check_cluster: framework::doctor::check_replicated,
    }
}

const SERVERS: Servers<ReplicatedStore> =
    Servers { http_api, shared_port: None, native: Some(redis::serve) };

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "The Redis-compatible store",
    cluster_kind: "cluster of store",
    users: UserLocation::File,
    keeps_data_resident: true,
    options,
    start: |config, raft_config, users| {
        let machine = StoreMachine::default();
        let waiters = Arc::<Waiters>::default();
        machine.listen(Arc::<Waiters>::clone(&waiters));
        start(config, raft_config, machine, SERVERS, |node| {
            Arc::new(ReplicatedStore::start(framework::local_node(&node), waiters, users))
        })
    },
    native_protocol: Some(NativeProtocol {
        option: "--redis-address",
        address: |options| options.redis_address,
        // The first node of `archipel up` then gets Redis' default port, 6379.
        offset: 3378,
    }),
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, StoreMachine::default()),
        count_row: store::backup::count_row,
        after_restore: |initial, _| store::backup::after_restore(initial.tables()?),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![
        ("--redis-address", options.redis_address.is_some()),
        ("--redis-advertised", options.redis_advertised.is_some()),
        ("--users", options.security.users.is_some()),
    ]
}

fn example_commands(access: &ClusterAccess<'_>) -> Vec<String> {
    let ClusterAccess { cacert_args, first, last, native_port, .. } = access;
    let mut lines = vec![
        format!("curl -X PUT{cacert_args} {first}/key/user:1 -d '{{\"name\":\"Ada\"}}'"),
        format!("curl{cacert_args} {last}/key/user:1"),
    ];
    if let Some(port) = native_port {
        lines.push(format!("redis-cli -p {port} get user:1    as with Redis"));
    }
    lines
}
