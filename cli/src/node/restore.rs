//! `archipel restore`: creates the data folder of a first member from a backup.
//!
//! The restored cluster is a new one. Members of the old cluster that are still running must not be mistaken for its
//! members. So its token is derived from the backup, and the ids of the cluster and its members follow from that.

use std::path::PathBuf;

use clap::Args;
use front_etcd::{EtcdSnapshot, SnapshotSummary};

use super::{NodeOptions, import};
use crate::exit::{CommandError, CommandResult, Exit};

/// Create a node's data folder from a backup.
///
/// The node is a member of a new cluster, which begins with the data in the backup. Keys keep their revisions and
/// history, leases their remaining time, and users their passwords.
///
/// Run this for every initial member, with the same file and with the options with which the node will be started.
/// Before you start them, make sure that the old cluster is stopped, or at least that no client can reach it.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel restore monday.backup --check
  archipel restore monday.backup -- \\
      --config /etc/archipel/node.toml --dir /var/lib/archipel/node
  archipel restore monday.backup -- --name node1 --port 3001 \\
      --peers node2=127.0.0.1:3002,node3=127.0.0.1:3003")]
pub(crate) struct RestoreOptions {
    /// The backup, as written by `archipel backup`.
    file: PathBuf,

    /// Only check the backup, and show what it contains.
    #[arg(long)]
    check: bool,

    /// The node's options, after two dashes; see `archipel node --help`.
    #[arg(last = true, value_name = "NODE OPTIONS")]
    node_options: Vec<String>,
}

/// Checks the backup, and creates the data folder.
pub(crate) fn run(options: &RestoreOptions) -> CommandResult {
    let snapshot = EtcdSnapshot::open(&options.file).map_err(CommandError::usage)?;
    let summary = snapshot.summary().map_err(CommandError::usage)?;
    println!("The backup is whole: {summary}.");
    if options.check {
        return Ok(Exit::Success);
    }
    let mut node = import::parse_node_options(&options.node_options)?;
    set_new_token(&mut node, snapshot.hash());
    let folder = import::create_first_member(&node, &options.file)?;
    print_next_steps(&node, &folder.display().to_string(), &summary);
    Ok(Exit::Success)
}

/// Gives the new cluster a token of its own, unless the options contain one.
fn set_new_token(node: &mut NodeOptions, hash: &[u8]) {
    if node.cluster_token == super::CLUSTER_TOKEN {
        let short: String = hash.iter().take(4).map(|byte| format!("{byte:02x}")).collect();
        node.cluster_token = format!("restored-{short}");
    }
}

fn print_next_steps(node: &NodeOptions, folder: &str, summary: &SnapshotSummary) {
    println!(
        "The data of {} is in {folder}. Restore the other first members from the same file. Then start all of them \
         with the same options and --cluster-token {}, which distinguishes the new cluster from the old one.",
        node.name, node.cluster_token
    );
    if summary.was_auth_enabled {
        println!(
            "Authentication was on and is off now: everybody who reaches the nodes can read and write. Turn it on \
             with `etcdctl auth enable` before clients connect."
        );
    }
}

#[cfg(test)]
mod tests {
    use super::{import, set_new_token};

    #[test]
    fn a_restored_cluster_has_a_token_of_its_own() {
        let token = |args: &[&str], hash: &[u8]| {
            let args: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
            let mut node = import::parse_node_options(&args).unwrap();
            set_new_token(&mut node, hash);
            node.cluster_token
        };
        assert_eq!(token(&[], &[0xab, 1, 2, 3, 4]), "restored-ab010203");
        assert_ne!(token(&[], &[1; 32]), token(&[], &[2; 32]));
        assert_eq!(token(&["--cluster-token", "mine"], &[1; 32]), "mine");
    }
}
