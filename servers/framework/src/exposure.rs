//! Whether other machines can administer the cluster without credentials. The log and the doctor warn about that.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::time::sleep;

use crate::{
    access,
    doctor::{Finding, Severity},
    error::ApiError,
    node_server::CommonServer,
};

/// How often to check whether authentication was turned on or off.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The addresses of a node at which other machines need no certificate.
#[derive(Debug, Default)]
pub(crate) struct Exposure {
    clients: Option<String>,
    pub(crate) peers: Option<String>,
    /// True while clients need no login.
    is_open: AtomicBool,
}

impl Exposure {
    pub(crate) const fn new(clients: Option<String>, peers: Option<String>) -> Self {
        Self { clients, peers, is_open: AtomicBool::new(false) }
    }

    /// The address at which anybody can administer the cluster.
    pub(crate) fn open_address(&self) -> Option<String> {
        if self.is_open.load(Ordering::Relaxed) { self.clients.clone() } else { None }
    }
}

/// Logs a warning whenever the node becomes open to other machines, and keeps its status current.
pub async fn watch(server: Arc<CommonServer>) {
    let warn = |finding: Finding| tracing::warn!("{} {}", finding.problem, finding.advice);
    let exposure = &server.exposure;
    if let Some(address) = &exposure.peers {
        warn(open_peer_port(&format!("this node at {address}")));
    }
    let Some(address) = &exposure.clients else {
        return;
    };
    loop {
        let was_open = exposure.is_open.load(Ordering::Relaxed);
        let is_open = admits_anybody(&server, was_open).await.unwrap_or(was_open);
        exposure.is_open.store(is_open, Ordering::Relaxed);
        if is_open && !was_open {
            warn(open_administration(&format!("this node at {address}"), server.api.system));
        }
        sleep(POLL_INTERVAL).await;
    }
}

async fn admits_anybody(server: &CommonServer, was_open: bool) -> Result<bool, ApiError> {
    // A node that is starting or joining may not have received the users yet, so a new warning is first confirmed with
    // a majority.
    Ok(server.is_open()
        && access::has_root_access(server, None).await?
        && (was_open || !server.requires_login().await?))
}

/// The finding for nodes whose clients need neither a certificate nor a login.
pub(crate) fn open_administration(nodes: &str, system: &str) -> Finding {
    let remedy = match system {
        "kv" => "Turn authentication on with `etcdctl auth enable`",
        "chat" | "shop" | "market" => "Start the nodes with --require-root",
        "bank" => "Start the nodes with certificates and --require-client-certs",
        _ => "Give the nodes a users file with --users",
    };
    Finding::problem(
        "open-administration",
        format!(
            "Other machines can administer the cluster without credentials: whoever reaches {nodes} can change the \
             members and get all data."
        ),
        format!(
            "{remedy}, as `archipel docs security` describes. Otherwise make sure that only trusted machines can \
             connect: publish a container's ports only on 127.0.0.1."
        ),
    )
    .with(Severity::Warning)
}

/// The finding for nodes that accept other nodes without a certificate.
pub(crate) fn open_peer_port(nodes: &str) -> Finding {
    Finding::problem(
        "open-peer-port",
        format!("The port for other nodes has no TLS: whoever reaches {nodes} can act as a member."),
        "Keep that port in a network that only the nodes can reach, as the Compose files do, or give the nodes \
         certificates.",
    )
    .with(Severity::Hint)
}
