//! TLS, authentication, and the check that a node is not exposed to a network by mistake.

use std::{net::SocketAddr, path::PathBuf, sync::Arc, time::Duration};

use clap::Args;
use command::{
    cluster::key_of,
    duration::{self, DAY, HOUR, SECOND},
    exit::{CommandError, CommandResult},
    origin_options::OriginOptions,
};
use framework::{
    CommonServer,
    access::{Users, hash_password},
};
use kernel::Bytes;
use tls::{CertificateFiles, Credentials};
use tokio::time::sleep;

use crate::{options::NodeOptions, plan::Addresses, root::root_password, system::UserLocation};

/// How often the files are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Options for TLS and authentication.
#[derive(Args, Clone, Debug)]
pub(crate) struct SecurityOptions {
    /// The certificate of the CA that signs the certificates of nodes and clients (PEM). With it, all ports use
    /// TLS. `archipel certs` creates a CA and certificates. If the files change, the node reads them again.
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = "Security")]
    pub(crate) cacert: Option<PathBuf>,

    /// The node's own certificate. It must be valid for the hosts at which the node is reached.
    #[arg(long, value_name = "FILE", requires = "cacert", help_heading = "Security")]
    pub(crate) cert: Option<PathBuf>,

    /// The private key for --cert. Default: the file of the same name that ends with .key.
    #[arg(long, value_name = "FILE", requires = "cert", help_heading = "Security")]
    pub(crate) cert_key: Option<PathBuf>,

    /// Accept only clients with a certificate from the CA.
    #[arg(long, requires = "cacert", help_heading = "Security")]
    pub(crate) require_client_certs: bool,

    /// With --system queue, redis or dynamo: the file with users, passwords and permissions; see `archipel user
    /// --help`. If it changes, the node reads it again. The users of the key/value store are in the store itself: see
    /// `etcdctl auth enable`.
    #[arg(long, value_name = "FILE", help_heading = "Security")]
    pub(crate) users: Option<PathBuf>,

    /// With --system chat, shop or shop+bank: a file whose first line is the password with which the name root may be
    /// registered. Without it, nobody can register that name at this node. It has no effect once root exists.
    #[arg(long, value_name = "FILE", help_heading = "Security")]
    pub(crate) root_password_file: Option<PathBuf>,

    /// With --system chat, shop or shop+bank: let only root administer the cluster, from the first request on. The node
    /// creates root with the password in --root-password-file or ARCHIPEL_ROOT_PASSWORD. Until root has a password,
    /// nobody can administer the cluster.
    #[arg(long, help_heading = "Security")]
    pub(crate) require_root: bool,

    /// How long a token is valid after login. It cannot be extended, and becomes invalid earlier if the user changes.
    #[arg(
        long,
        alias = "token-hours",
        value_name = "DURATION",
        default_value = "30d",
        value_parser = duration::parser(HOUR, SECOND..=30 * DAY),
        help_heading = "Security"
    )]
    pub(crate) token_ttl: Duration,

    #[command(flatten)]
    pub(crate) origins: OriginOptions,

    /// Allow the node to listen on a network without TLS or without authentication. Then everybody who reaches its
    /// ports can read and change all data.
    #[arg(long, env = "ARCHIPEL_TRUST_NETWORK", help_heading = "Security")]
    pub(crate) trust_network: bool,
}

/// The node's certificates, its file of users, and the password for registering root.
#[derive(Clone, Debug, Default)]
pub(crate) struct Security {
    pub(crate) credentials: Option<Arc<Credentials>>,
    pub(crate) users: Option<Arc<Users>>,
    pub(crate) root_password_hash: Option<Bytes>,
}

impl Security {
    /// Reads the files that the options name.
    pub(crate) fn open(options: &SecurityOptions) -> CommandResult<Self> {
        let paths = options.cacert.as_ref().zip(options.cert.as_ref());
        let files = paths.map(|(authority, certificate)| CertificateFiles {
            authority: authority.clone(),
            certificate: certificate.clone(),
            key: key_of(certificate, options.cert_key.as_deref()),
        });
        let credentials = files.map(|files| Credentials::open(files, options.require_client_certs));
        let users = options.users.as_deref().map(Users::open);
        let password = root_password(options.root_password_file.as_deref(), options.require_root)?;
        let root_password_hash = password.as_deref().map(hash_password).transpose();
        Ok(Self {
            root_password_hash: root_password_hash.map_err(|_| {
                CommandError::usage("The password of root is too long. Choose a shorter one.")
            })?,
            credentials: credentials.transpose().map_err(CommandError::usage)?.map(Arc::new),
            users: users.transpose().map_err(CommandError::usage)?.map(Arc::new),
        })
    }

    /// What is valid in the files, but probably a mistake.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.users.as_deref().map(Users::warnings).unwrap_or_default()
    }

    /// Reloads the files whenever they change, for as long as the node runs, and logs each of their warnings once.
    pub(crate) async fn reload_on_change(self) {
        let mut last_warning = String::new();
        let mut logged = Vec::new();
        loop {
            let warnings = self.warnings();
            for warning in warnings.iter().filter(|warning| !logged.contains(*warning)) {
                tracing::warn!("{warning}");
            }
            logged = warnings;
            sleep(POLL_INTERVAL).await;
            let credentials =
                self.credentials.as_ref().map_or(Ok(false), |credentials| credentials.reload());
            let users = self.users.as_ref().map_or(Ok(false), |users| users.reload());
            for (what, renewed) in [("certificates", credentials), ("users", users)] {
                match renewed {
                    Ok(false) => {}
                    Ok(true) => tracing::info!("The {what} have changed and were read again."),
                    Err(error) if error == last_warning => {}
                    Err(error) => {
                        tracing::warn!("{error} The previous {what} stay in use.");
                        last_warning = error;
                    }
                }
            }
        }
    }
}

/// A node that other machines can reach must use TLS and authentication, unless `--trust-network` is given.
pub(crate) fn check(options: &NodeOptions, addresses: &Addresses) -> CommandResult<()> {
    let security = &options.security;
    let Some(address) = exposed_address(options, addresses) else {
        return Ok(());
    };
    if security.cacert.is_none() {
        return Err(CommandError::usage(format!(
            "The node would listen on {address} without TLS. Give it a certificate with --cacert and --cert (see \
             `archipel certs --help`). If everybody who reaches that address may read and change all data, use \
             --trust-network instead."
        )));
    }
    let has_authentication = security.require_client_certs || security.users.is_some();
    // It is not yet known whether the tables contain users. The node admits no clients until it is.
    if has_authentication || matches!(options.system.spec().users, UserLocation::Tables { .. }) {
        return Ok(());
    }
    Err(no_authentication(&address, "Give a file of users with --users"))
}

/// If the node must not serve clients until authentication is known to be on: its exposed address, and the advice to
/// show if authentication is off. Reading the users in the tables needs a majority, and a joining node has no tables
/// yet.
pub(crate) fn address_to_protect(
    options: &NodeOptions,
    addresses: &Addresses,
) -> Option<(String, &'static str)> {
    match options.system.spec().users {
        UserLocation::Tables { advice } if !options.security.require_client_certs => {
            Some((exposed_address(options, addresses)?, advice))
        }
        _ => None,
    }
}

/// Admits clients once authentication is known to be on. Returns only if it is off.
pub(crate) async fn open_when_authentication_is_on(
    address: &str,
    advice: &str,
    server: &CommonServer,
) -> CommandError {
    loop {
        match server.requires_login().await {
            Ok(true) => {
                server.open();
                return std::future::pending().await;
            }
            Ok(false) => break,
            // There is no majority yet, or this node is not a member yet.
            Err(_) => sleep(POLL_INTERVAL).await,
        }
    }
    no_authentication(address, advice)
}

fn no_authentication(address: &str, advice: &str) -> CommandError {
    CommandError::usage(format!(
        "The node would listen on {address} without authentication. {advice}, or accept only clients with \
         certificates (--require-client-certs). If everybody who reaches that address may read and change all data, \
         use --trust-network instead."
    ))
}

/// The first address that other machines can reach, unless `--trust-network` is given.
fn exposed_address(options: &NodeOptions, addresses: &Addresses) -> Option<String> {
    if options.security.trust_network {
        return None;
    }
    let is_public = |address: &SocketAddr| !address.ip().is_loopback();
    let clients = addresses.client_listen.parse().ok();
    let native = [options.beanstalkd_address, options.redis_address, options.irc_address];
    let all = clients.into_iter().chain(native.into_iter().flatten());
    all.into_iter().find(is_public).map(|address| address.to_string())
}

/// The client address and the peer address that other machines can use without a certificate. IRC is left out, because
/// it offers no administration.
pub(crate) fn addresses_without_certificates(
    options: &NodeOptions,
    addresses: &Addresses,
) -> (Option<String>, Option<String>) {
    let first_public = |all: &[Option<SocketAddr>]| {
        all.iter().flatten().find(|address| !address.ip().is_loopback()).map(ToString::to_string)
    };
    let http = addresses.client_listen.parse().ok();
    let clients = first_public(&[http, options.redis_address, options.beanstalkd_address]);
    let peers = first_public(&[addresses.peer_listen.parse().ok()]);
    let security = &options.security;
    (
        if security.require_client_certs { None } else { clients },
        if security.cacert.is_some() { None } else { peers },
    )
}
