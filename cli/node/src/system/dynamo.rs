//! The leaderless store: over HTTP.

use std::sync::{Arc, LazyLock, Weak};

use framework::{HttpApi, NodeKind};
use http_dynamo::LeaderlessStore;

use super::{BackupSpec, ClusterAccess, Servers, StartedNode, SystemSpec, UserLocation};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<LeaderlessStore>) -> HttpApi {
    HttpApi {
        system: "dynamo",
        has_leader: false,
        routes: framework::route::bind(http_dynamo::ROUTES, system),
        metrics: None,
        delivery_paths: &[],
        check_cluster: http_dynamo::check_cluster,
    }
}

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "The leaderless store, in the style of Dynamo",
    cluster_kind: "cluster of dynamo",
    users: UserLocation::File,
    keeps_data_resident: false,
    options,
    start: |config, _, users| {
        let running = http_dynamo::start(config)?;
        let store = Arc::new(LeaderlessStore::new(running.handle(), users));
        Ok(StartedNode::new(
            running,
            NodeKind::Leaderless(Arc::<LeaderlessStore>::clone(&store)),
            store,
            Servers::http(http_api),
        ))
    },
    native_protocol: None,
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, http_dynamo::DynamoMachine),
        count_row: http_dynamo::backup::count_row,
        after_restore: |_, _| Ok(()),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![("--users", options.security.users.is_some()), ("--replicas", options.replicas.is_some())]
}

fn example_commands(
    ClusterAccess { program, cluster_args, .. }: &ClusterAccess<'_>,
) -> Vec<String> {
    vec![
        format!("{program} dynamo put greeting hello{cluster_args}"),
        format!("{program} dynamo get greeting{cluster_args}"),
    ]
}
