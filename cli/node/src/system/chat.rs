//! The chat: in the browser, over WebSocket with JSON, and for clients of IRC on a port of its own.

use std::sync::{Arc, LazyLock, Weak};

use chat::ChatMachine;
use framework::HttpApi;
use http_chat::ChatEndpoint;
use system_access::chat::Chat;

use super::{BackupSpec, ClusterAccess, NativeProtocol, Servers, SystemSpec, UserLocation, start};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<Chat>) -> HttpApi {
    HttpApi {
        system: "chat",
        has_leader: true,
        routes: framework::route::bind(http_chat::ROUTES, system),
        metrics: Some(framework::bind_metrics(http_chat::write_metrics, system)),
        delivery_paths: &[],
        check_cluster: framework::doctor::check_replicated,
    }
}

const SERVERS: Servers<Chat> = Servers {
    http_api,
    shared_port: Some(|server| Arc::new(ChatEndpoint::new(server, Some(&irc::SUBPROTOCOL)))),
    native: Some(|listener, server, stop| Box::pin(irc::serve(listener, server, stop))),
};

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "The chat, for browsers and IRC clients",
    cluster_kind: "cluster of chat",
    users: UserLocation::Tables { advice: "Start it with --require-root" },
    keeps_data_resident: false,
    options,
    start: |config, raft_config, _| {
        start(config, raft_config, ChatMachine, SERVERS, |node| {
            Arc::new(Chat::start(framework::local_node(&node)))
        })
    },
    native_protocol: Some(NativeProtocol {
        option: "--irc-address",
        address: |options| options.irc_address,
        // The first node of `archipel up` then gets port 6667, which clients of IRC try first.
        offset: 3666,
    }),
    backup: BackupSpec {
        read_stopped: |configs| host_io::read_stopped_nodes(configs, ChatMachine),
        count_row: chat::backup::count_row,
        after_restore: |_, _| Ok(()),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![
        ("--irc-address", options.irc_address.is_some()),
        ("--root-password-file", options.security.root_password_file.is_some()),
        ("--require-root", options.security.require_root),
    ]
}

fn example_commands(
    ClusterAccess { cacert_args, first, last, native_port, .. }: &ClusterAccess<'_>,
) -> Vec<String> {
    let mut lines = vec![
        format!("{}    in a browser", browser_url(first)),
        format!("{}    in another window: the same rooms", browser_url(last)),
        format!("curl{cacert_args} '{last}/rooms/general/messages'"),
    ];
    if let Some(port) = native_port {
        lines.push(format!("irssi -c 127.0.0.1 -p {port} -n me    then /join #general"));
    }
    lines
}

/// The address with a scheme, so that a browser can open it.
fn browser_url(address: &str) -> String {
    if address.contains("://") { address.to_owned() } else { format!("http://{address}") }
}
