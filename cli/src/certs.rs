//! `archipel certs`: a small certificate authority that issues certificates for nodes and users.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use command::{
    authority::AuthorityFolder,
    duration::{self, DAY},
    exit::{CommandResult, Exit},
};
use serde_json::json;

/// Create TLS certificates for nodes and clients.
///
/// The first call also creates a certificate authority (CA) of your own, which signs all certificates.
#[derive(Debug, Subcommand)]
#[command(after_help = "\
Examples:
  archipel certs node host1 192.0.2.1 host1.example
  archipel certs user ann
  archipel node --host 192.0.2.1 --require-client-certs \\
      --cacert certs/ca.crt --cert certs/host1.crt
  archipel kv list --cluster 192.0.2.1:3000 \\
      --cacert certs/ca.crt --cert certs/ann.crt

Keep ca.key secret: whoever has it can create valid certificates. Nodes and clients need ca.crt and their \
own two files.")]
pub(crate) enum CertsCommand {
    Node(NodeCertOptions),
    User(UserCertOptions),
}

/// Create a certificate for a node.
///
/// Writes NAME.crt and NAME.key. Existing files are replaced, and a running node reloads them automatically.
#[derive(Args, Debug)]
pub(crate) struct NodeCertOptions {
    /// The node's name.
    name: String,
    /// The host names and addresses at which clients and other nodes reach the node.
    #[arg(required = true)]
    hosts: Vec<String>,
    #[command(flatten)]
    output: OutputOptions,
}

/// Create a certificate for a client.
///
/// Writes NAME.crt and NAME.key. If the cluster uses authentication, a client with this certificate is authenticated as
/// the user NAME.
#[derive(Args, Debug)]
pub(crate) struct UserCertOptions {
    /// The user's name.
    name: String,
    #[command(flatten)]
    output: OutputOptions,
}

/// Where to write the certificate, and how long it is valid.
#[derive(Args, Debug)]
struct OutputOptions {
    /// The folder for the CA and its certificates.
    #[arg(long, value_name = "FOLDER", default_value = "certs")]
    dir: PathBuf,
    /// How long the certificate is valid; rounded up to whole days.
    #[arg(
        long,
        alias = "days",
        value_name = "DURATION",
        default_value = "365d",
        value_parser = duration::parser(DAY, 0..=3650 * DAY)
    )]
    valid_for: Duration,
    /// Print the file names as JSON.
    #[arg(long)]
    json: bool,
}

impl OutputOptions {
    fn days(&self) -> u32 {
        u32::try_from(duration::to_ms(self.valid_for).div_ceil(DAY))
            .expect("checked to be ten years at most")
    }
}

/// Creates a certificate.
pub(crate) fn run(command: &CertsCommand) -> CommandResult {
    let (name, hosts, output) = match command {
        CertsCommand::Node(options) => (&options.name, Some(&options.hosts), &options.output),
        CertsCommand::User(options) => (&options.name, None, &options.output),
    };
    let authority_folder = AuthorityFolder::open(&output.dir)?;
    let (certificate, key) = match hosts {
        Some(hosts) => authority_folder.for_node(name, hosts, output.days())?,
        None => authority_folder.for_user(name, output.days())?,
    };
    let authority_file = authority_folder.authority_file();
    if output.json {
        println!("{}", json!({ "cacert": authority_file, "cert": certificate, "key": key }));
    } else {
        println!("Created {} and {}.", certificate.display(), key.display());
        println!("To trust this certificate, others need {} too.", authority_file.display());
    }
    Ok(Exit::Success)
}
