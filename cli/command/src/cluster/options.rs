//! The options that all client commands share: the cluster's addresses, the timeout and `--json`.

use std::{
    io::{Write, stderr},
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use clap::Args;
use client::Cluster;

use super::{
    entry::EntryOptions,
    single_node::{self, AddressSource},
};
use crate::{
    duration::{self, HOUR, SECOND},
    exit::{CommandError, CommandResult},
    survey::Survey,
    table::escape_line,
};

/// The port for clients of a node that is started without options.
pub const DEFAULT_PORT: u16 = 3000;

/// The scheme of an address with TLS.
const HTTPS: &str = "https://";

/// The cluster to use, and how to print results.
#[derive(Args, Clone, Debug)]
pub struct ClusterOptions {
    #[command(flatten)]
    source: AddressSource,

    /// Addresses of nodes, separated by commas. If one does not respond, the next one is tried. A port without a host
    /// refers to this machine. The default is the cluster of `archipel up` or, if that cluster is not running, a single
    /// node on port 3000.
    #[arg(
        long,
        visible_alias = "endpoints",
        value_name = "HOST:PORT,...",
        env = "ARCHIPEL_CLUSTER",
        value_delimiter = ',',
        default_value = "127.0.0.1:3001,127.0.0.1:3002,127.0.0.1:3003",
        help_heading = "Cluster"
    )]
    cluster: Vec<String>,

    /// How long to keep trying before giving up.
    #[arg(
        long,
        value_name = "DURATION",
        default_value = "10s",
        value_parser = duration::parser(SECOND, 1..=HOUR),
        help_heading = "Cluster"
    )]
    timeout: Duration,

    /// Print the result as JSON.
    #[arg(long, help_heading = "Cluster")]
    pub json: bool,

    #[command(flatten)]
    entry: EntryOptions,
}

impl ClusterOptions {
    /// True if `--cluster` or `--user` is on the command line. A clap conflict rule would also count values from the
    /// environment.
    pub const fn is_on_command_line(&self) -> bool {
        self.source.is_on_command_line
    }

    /// The client for this cluster.
    pub fn cluster(&self) -> CommandResult<Cluster> {
        let cluster = self.cluster_at(&self.cluster)?;
        let single = SocketAddr::from((Ipv4Addr::LOCALHOST, DEFAULT_PORT));
        let uses_tls = cluster.connect_options().is_secure();
        if self.source.is_default && single_node::replaces(cluster.addresses(), single, uses_tls) {
            return self.cluster_at(&[single.to_string()]);
        }
        Ok(cluster)
    }

    /// The client for requests that depend on a current list of members: see [`Survey::client`].
    pub async fn current_cluster(&self) -> CommandResult<Cluster> {
        let cluster = self.cluster()?;
        Ok(Survey::of(&cluster).await?.client(cluster))
    }

    /// The client for the cluster at these addresses.
    pub fn cluster_at(&self, addresses: &[String]) -> CommandResult<Cluster> {
        let addresses = addresses.iter().map(|text| client::address(text));
        let addresses = addresses.collect::<Result<Vec<_>, _>>()?;
        if addresses.is_empty() {
            return Err(CommandError::usage(
                "Give the address of at least one node: --cluster HOST:PORT.",
            ));
        }
        let entry = self.entry.entry()?;
        if !entry.is_secure() && self.cluster.iter().any(|text| text.trim().starts_with(HTTPS)) {
            return Err(CommandError::usage(
                "The cluster uses TLS. Give the certificate of its authority with --cacert or in ARCHIPEL_CACERT.",
            ));
        }
        Ok(Cluster::new(addresses)
            .with_connect_options(entry)
            .with_timeout(self.timeout)
            .on_slow_request(print_notice))
    }
}

/// Prints a notice while a request is still being retried.
fn print_notice(sentence: &str) {
    let _ = writeln!(stderr(), "archipel: {}", escape_line(sentence));
}
