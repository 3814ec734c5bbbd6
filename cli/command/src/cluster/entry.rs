//! How a client connects: with or without TLS, and as which user.

use std::{
    env,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::Args;
use client::ConnectOptions;
use tls::ClientConfig;

use crate::exit::{CommandError, CommandResult};

/// TLS and login options of client commands.
#[derive(Args, Clone, Debug)]
pub struct EntryOptions {
    /// The certificate of the cluster's certificate authority (CA). Needed if the cluster uses TLS.
    #[arg(long, value_name = "FILE", env = "ARCHIPEL_CACERT", help_heading = "Cluster")]
    cacert: Option<PathBuf>,

    /// The client's own certificate, if the cluster requires one or identifies users by their certificates.
    #[arg(
        long,
        value_name = "FILE",
        env = "ARCHIPEL_CERT",
        requires = "cacert",
        help_heading = "Cluster"
    )]
    cert: Option<PathBuf>,

    /// The private key for --cert. Default: the file with the same name and the extension .key.
    #[arg(
        long,
        value_name = "FILE",
        env = "ARCHIPEL_CERT_KEY",
        requires = "cert",
        help_heading = "Cluster"
    )]
    cert_key: Option<PathBuf>,

    /// The user to log in as, if the cluster uses authentication. The password is read from the environment variable
    /// ARCHIPEL_PASSWORD, because everybody on this machine can see command lines.
    #[arg(long, value_name = "NAME", env = "ARCHIPEL_USER", help_heading = "Cluster")]
    user: Option<String>,
}

impl EntryOptions {
    /// Options with the files of an authority, a certificate and its key.
    pub fn from_files(cacert: PathBuf, cert: PathBuf, key: PathBuf) -> Self {
        Self { cacert: Some(cacert), cert: Some(cert), cert_key: Some(key), user: None }
    }

    /// The client library's [`ConnectOptions`] for these options.
    pub fn entry(&self) -> CommandResult<ConnectOptions> {
        let mut entry = ConnectOptions::default();
        if let Some(cacert) = &self.cacert {
            let client_certificate = self.cert.as_deref();
            let client_certificate =
                client_certificate.map(|cert| (cert, key_of(cert, self.cert_key.as_deref())));
            let client_certificate =
                client_certificate.as_ref().map(|(cert, key)| (*cert, key.as_path()));
            entry = entry.with_tls(cacert, client_certificate)?;
        }
        match &self.user {
            Some(user) => log_in(entry, user),
            None => Ok(entry),
        }
    }
}

/// Adds a login with the password from the environment.
fn log_in(entry: ConnectOptions, user: &str) -> CommandResult<ConnectOptions> {
    if user.contains(':') {
        return Err(CommandError::usage(
            "--user takes only a user name, because everybody on this machine can see command lines. Put the \
             password in the environment variable ARCHIPEL_PASSWORD. If you typed a real password here, change it.",
        ));
    }
    let password = env::var("ARCHIPEL_PASSWORD").map_err(|_| {
        CommandError::usage(format!(
            "The password of {user} is missing. Put it in the environment variable ARCHIPEL_PASSWORD."
        ))
    })?;
    Ok(entry.with_login(user, &password)?)
}

/// How a node connects to other nodes of its cluster: with its certificate, or as the user in the environment.
pub fn node_entry(config: Option<Arc<ClientConfig>>) -> ConnectOptions {
    let entry = config.map_or_else(ConnectOptions::default, |config| {
        ConnectOptions::default().with_config(config)
    });
    let user = env::var("ARCHIPEL_USER").ok();
    user.and_then(|user| log_in(entry.clone(), &user).ok()).unwrap_or(entry)
}

/// The file with the certificate's key. Default: the file beside it that ends with .key.
pub fn key_of(cert: &Path, key: Option<&Path>) -> PathBuf {
    key.map_or_else(|| cert.with_extension("key"), Path::to_owned)
}
