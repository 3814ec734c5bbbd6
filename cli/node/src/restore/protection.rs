//! Keeps the protection of the old cluster, or warns that a restored node lacks it.
//!
//! A snapshot of etcd has users and roles, but not the secret that signs tokens. All members need the same secret, and
//! one that is derived from the file could be guessed. So the tables are restored with authentication off, and the
//! nodes turn it on through the log, with a random secret, before they admit clients.

use std::{path::Path, time::Duration};

use command::exit::{CommandError, CommandResult};
use framework::{NodeHandle, access::random_key};
use kernel::Wire;
use kv::{AuthFailure, Command, Failure, Response, auth::AuthChange};
use raft::Request;
use tokio::time::sleep;

use super::marker::ENABLE_AUTH;
use crate::{
    NodeOptions,
    backup::{input::Input, summary::enumerate},
    plan::Addresses,
    run::fatal_error,
    security::address_to_protect,
};

/// The pause between two attempts to turn authentication on.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

const AUTH_WARNING: &str = "Authentication was on and is off now: everybody who reaches the nodes can read and write. \
                            Turn it on with `etcdctl auth enable` before clients connect, or begin again in an empty \
                            folder with --keep-auth.";

/// What a restore does about the protection of the old cluster.
pub(super) struct Protection {
    /// True if the node turns authentication on at its first start.
    pub(super) enables_auth: bool,
    /// A warning about protection that the node lacks, or may lack.
    pub(super) warning: Option<String>,
}

impl Protection {
    pub(super) fn of(node: &NodeOptions, addresses: &Addresses, input: &Input) -> Self {
        let had_auth = matches!(input, Input::Etcd(_, summary) if summary.was_auth_enabled);
        // With such options, a node stops if authentication is off.
        let needs_auth =
            node.security.cacert.is_some() && address_to_protect(node, addresses).is_some();
        let enables_auth = had_auth && (node.keep_auth || needs_auth);
        let auth_warning = (had_auth && !enables_auth).then(|| AUTH_WARNING.to_owned());
        let warnings: Vec<_> = auth_warning.into_iter().chain(options_warning(node)).collect();
        Self { enables_auth, warning: (!warnings.is_empty()).then(|| warnings.join(" ")) }
    }
}

/// A backup does not record its cluster's options, so this warning lists every option that may have protected the old
/// cluster. Without `--trust-network`, a node without certificates is reachable only from its own machine.
fn options_warning(node: &NodeOptions) -> Option<String> {
    let security = &node.security;
    let lacks_users = (node.system.spec().options)(node).contains(&("--users", false));
    let admits_all = !security.require_client_certs && security.users.is_none();
    let options = [
        ("--users", lacks_users),
        ("--cacert", security.trust_network && security.cacert.is_none()),
        ("--require-client-certs", security.trust_network && admits_all),
    ];
    let missing = options.iter().filter(|(_, is_missing)| *is_missing);
    let missing: Vec<_> = missing.map(|(name, _)| (*name).to_owned()).collect();
    (!missing.is_empty()).then(|| {
        format!(
            "The node's options lack {}. If the old cluster was protected in this way, start all nodes with the old \
             cluster's security options: a backup does not contain them, so that protection is lost otherwise.",
            enumerate(&missing)
        )
    })
}

/// True if the node in this folder must not admit clients before [`enable_auth`] has returned.
pub(crate) fn must_enable_auth(folder: &Path) -> bool {
    ENABLE_AUTH.is_in(folder)
}

/// Turns authentication on, unless another member has done that. Waits for a majority.
pub(crate) async fn enable_auth(node: &NodeHandle, folder: &Path) -> CommandResult<()> {
    while !has_had_auth(node).await? {
        let data = Command::Auth(AuthChange::Enable { key: random_key() }).to_bytes();
        let response = node.request(Request::Command { data, session: None }).await;
        if let Ok(Ok(Response::Failed(Failure::Auth(
            AuthFailure::RootMissing | AuthFailure::RootWithoutRole,
        )))) = response.map(Response::from_bytes)
        {
            return Err(CommandError::usage(
                "Authentication cannot be turned on: the restored data has no user root with the role root. Restore \
                 it into an empty folder without --keep-auth, and create that user.",
            ));
        }
        sleep(RETRY_PAUSE).await;
    }
    // If the marker stays, the next start only repeats the check.
    let _ = ENABLE_AUTH.remove(folder);
    Ok(())
}

/// Waits until a majority confirms whether the secret exists. The secret is kept when an operator turns authentication
/// off, so a member that starts late does not turn it back on.
async fn has_had_auth(node: &NodeHandle) -> CommandResult<bool> {
    let view = loop {
        match node.read(Request::Read).await {
            Ok(view) => break view,
            Err(_) => sleep(RETRY_PAUSE).await,
        }
    };
    let status = kv::auth::auth_status(&view).map_err(|error| fatal_error(&error))?;
    Ok(!status.key.is_empty())
}
