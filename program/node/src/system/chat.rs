//! The chat: in the browser, over WebSocket with JSON, and for clients of IRC on a port of its own.

use std::sync::{Arc, LazyLock, Weak};

use bindings::chat::Chat;
use chat::ChatMachine;
use front::HttpApi;
use http_chat::ChatEndpoint;

use super::{BackupSpec, ClusterAccess, Fronts, NativeProtocol, SystemSpec, UserLocation, start};
use crate::NodeOptions;

static HTTP_API: LazyLock<HttpApi> = LazyLock::new(|| http_api(&Weak::new()));

fn http_api(system: &Weak<Chat>) -> HttpApi {
    HttpApi {
        system: "chat",
        has_leader: true,
        routes: front::route::bind(http_chat::ROUTES, system),
        metrics: Some(front::bind_metrics(http_chat::write_metrics, system)),
        may_half_close: false,
        check_cluster: front::doctor::check_replicated,
    }
}

const FRONTS: Fronts<Chat> = Fronts {
    http_api,
    shared_port: Some(|front| Arc::new(ChatEndpoint::new(front, Some(&irc::SUBPROTOCOL)))),
    native: Some(|listener, front, stop| Box::pin(irc::serve(listener, front, stop))),
};

pub(super) static SPEC: SystemSpec = SystemSpec {
    api: &HTTP_API,
    summary: "A chat for browsers and IRC clients",
    cluster_kind: "cluster of chat",
    users: UserLocation::Tables {
        advice: "Register the name root while only this machine can reach the node: start it with \
         --root-password-file, take the name on the web page, and set that password there",
    },
    options,
    start: |config, raft_config, _| {
        start(config, raft_config, ChatMachine, FRONTS, |node| {
            Arc::new(Chat::start(front::local_node(&node)))
        })
    },
    native_protocol: Some(NativeProtocol {
        option: "--irc-address",
        address: |options| options.irc_address,
        // The first node of `archipel up` then gets port 6667, which clients of IRC try first.
        offset: 3666,
    }),
    backup: BackupSpec {
        read_stopped: |configs| host::read_stopped_nodes(configs, ChatMachine),
        count_row: chat::backup::count_row,
        after_restore: |_, _| Ok(()),
    },
    example_commands,
};

fn options(options: &NodeOptions) -> Vec<(&'static str, bool)> {
    vec![
        ("--irc-address", options.irc_address.is_some()),
        ("--root-password-file", options.security.root_password_file.is_some()),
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
