//! The work queue: over HTTP, and for clients of beanstalkd on a port of its own.

use std::sync::{Arc, LazyLock, Weak};

use framework::HttpApi;
use queue::QueueMachine;
use system_access::queue::WorkQueue;

use super::{BackupSpec, ClusterAccess, NativeProtocol, Servers, SystemSpec, UserLocation, start};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<WorkQueue>) -> HttpApi {
    HttpApi {
        system: "queue",
        has_leader: true,
        routes: framework::route::bind(http_queue::ROUTES, system),
        metrics: Some(framework::bind_metrics(http_queue::write_metrics, system)),
        delivery_paths: &["/dequeue"],
        check_cluster: framework::doctor::check_replicated,
    }
}

const SERVERS: Servers<WorkQueue> = Servers {
    http_api,
    shared_port: None,
    native: Some(|listener, server, stop| Box::pin(beanstalkd::serve(listener, server, stop))),
};

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "The work queue, with the protocol of beanstalkd",
    cluster_kind: "cluster of queue",
    users: UserLocation::File,
    keeps_data_resident: false,
    options,
    start: |config, raft_config, users| {
        start(config, raft_config, QueueMachine, SERVERS, |node| {
            Arc::new(WorkQueue::start(framework::local_node(&node), users))
        })
    },
    native_protocol: Some(NativeProtocol {
        option: "--beanstalkd-address",
        address: |options| options.beanstalkd_address,
        // The first node of `archipel up` then gets beanstalkd's default port, 11300.
        offset: 8299,
    }),
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, QueueMachine),
        count_row: queue::backup::count_row,
        after_restore: |initial, bump| queue::backup::after_restore(initial.tables()?, bump),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![
        ("--beanstalkd-address", options.beanstalkd_address.is_some()),
        ("--users", options.security.users.is_some()),
    ]
}

fn example_commands(access: &ClusterAccess<'_>) -> Vec<String> {
    let ClusterAccess { cacert_args, first, last, program, cluster_args, native_port } = access;
    let mut lines = vec![
        format!(
            "curl{cacert_args} {first}/task -d '{{\"type\":\"email\",\"payload\":{{\"to\":\"ada\"}}}}'"
        ),
        format!("curl{cacert_args} {last}/dequeue?wait=10"),
        format!("{program} queue work --exec cat{cluster_args}"),
    ];
    if let Some(port) = native_port {
        let put = r"put 0 0 60 5\r\nhello\r\n";
        lines.push(format!("printf '{put}' | nc -q 1 127.0.0.1 {port}    as with beanstalkd"));
    }
    lines
}
