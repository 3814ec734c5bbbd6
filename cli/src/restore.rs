//! `archipel restore`.

use std::path::PathBuf;

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    table::{escape_line, print_json},
};
use node::{
    NodeOptions,
    backup::input::Input,
    plan,
    restore::{Restore, Restored, bump_of, bump_parser, set_new_token},
};
use serde_json::json;

/// Parses the node options that follow `--`. The parser is passed in because it depends on all commands.
pub(crate) type NodeOptionsParser = fn(&[String]) -> CommandResult<NodeOptions>;

/// The warning for a restore that reuses revision numbers.
const BUMP_WARNING: &str = "Revision numbers that were issued after this backup will be used again. If clients of the \
                            old cluster hold watches or locks, restore into an empty folder with --bump 1000000000 \
                            instead.";

/// Create a node's data folder from a backup.
///
/// The node is a member of a new cluster of any size, which begins with the data in the backup. A file that is damaged
/// or truncated is refused. If the command is interrupted, the node does not start until you have run the command
/// again.
///
/// Run this for every initial member, with the same file and with the options with which the node will be started.
/// Before you start them, make sure that the old cluster is stopped, or at least that no client can reach it. A backup
/// contains no certificates and no file of users, so give the node the security options of the old cluster.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel restore monday.backup --check
  archipel restore monday.backup --bump 1000000000 --keep-auth -- \\
      --config /etc/archipel/node.toml --dir /var/lib/archipel/node
  archipel restore monday.backup -- --name node1 --port 3001 \\
      --peers node2=127.0.0.1:3002,node3=127.0.0.1:3003
  gunzip < monday.backup.gz | archipel restore - -- --system redis
  archipel up --system queue --dir restored -- --restore monday.backup")]
pub(crate) struct RestoreOptions {
    /// The backup, as written by `archipel backup`, or - for standard input.
    file: PathBuf,

    /// Only check the backup, and show what it contains.
    #[arg(long)]
    check: bool,

    /// How many revisions, task ids, fencing tokens and order numbers to skip, because the old cluster may have used
    /// them after the backup. The key/value store also compacts its history, so that watchers read their keys again; 0
    /// keeps the history. All members need the same value. Default: one billion. With --cluster-token, the default is
    /// derived from the token and lies between 2 and 1000 billion. For a snapshot of etcd, the format in which the
    /// key/value store is backed up to a file, the default is 0.
    #[arg(long, value_name = "COUNT", value_parser = bump_parser())]
    bump: Option<u64>,

    /// Keep authentication on if it was on in a snapshot of etcd. Other backups always keep it.
    #[arg(long)]
    keep_auth: bool,

    /// Print the result as JSON.
    #[arg(long)]
    json: bool,

    /// The node's options, after two dashes; see `archipel node --help`.
    #[arg(last = true, value_name = "NODE OPTIONS")]
    node_options: Vec<String>,
}

/// Checks the backup, and creates the data folder.
pub(crate) fn run(
    options: &RestoreOptions,
    parse_node_options: NodeOptionsParser,
) -> CommandResult {
    if options.check {
        let summary = Input::open(&options.file, "Checking")?.summary()?;
        if options.json {
            print_json(&summary.to_json());
        } else {
            println!("The backup is intact: {summary}.");
        }
        return Ok(Exit::Success);
    }
    let mut node = parse_node_options(&options.node_options)?;
    plan::check(&node)?;
    node.keep_auth |= options.keep_auth;
    let restore = Restore::of_backup(&node, &options.file)?;
    let given_bump = options.bump.or(node.restore_bump);
    // An etcd snapshot gets no revision bump by default, because scripts rely on this command to keep its revisions and
    // history.
    let lacks_bump = given_bump.is_none() && matches!(restore.input, Input::Etcd(..));
    let bump = if lacks_bump { 0 } else { given_bump.unwrap_or_else(|| bump_of(&node)) };
    let mut start_options = String::from("the same options");
    if let Input::Etcd(snapshot, _) = &restore.input {
        set_new_token(&mut node, snapshot.hash());
        start_options += &format!(
            " and --cluster-token {}, which distinguishes the new cluster from the old one",
            node.cluster_token
        );
    }
    let Restored { folder, summary, warning } = restore.finish(&node, bump)?;
    let folder = folder.display().to_string();
    if lacks_bump {
        eprintln!("{BUMP_WARNING}");
    }
    if options.json {
        let mut json = summary.to_json();
        json["dir"] = json!(folder);
        json["bump"] = json!(bump);
        json["clusterToken"] = json!(node.cluster_token);
        json["warning"] = json!(warning);
        print_json(&json);
        return Ok(Exit::Success);
    }
    println!("The backup is intact: {summary}.");
    let next_steps = format!(
        "The data of {} is in {folder}. Restore the other initial members from the same file. Then start all of \
         them with {start_options}.",
        node.name
    );
    println!("{}", escape_line(&next_steps));
    if bump > 0 && node.system.has_leader() {
        println!(
            "The new cluster skips {bump} revisions and ids. If you restore this file again later, use a higher \
             --bump."
        );
    }
    if let Some(warning) = warning {
        println!("{warning}");
    }
    Ok(Exit::Success)
}
