//! `archipel import`.

use std::path::{Path, PathBuf};

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    invocation::adapt,
};
use etcd::EtcdSnapshot;
use import::RedisImportOptions;
use node::{plan, restore::Restore};

use crate::restore::NodeOptionsParser;

/// Import the data of Redis, Valkey or etcd.
///
/// With --from, all databases, types, expiry times and functions of a Redis server are copied into a running cluster
/// that was started with --system redis. The server stays in use: changes are copied as they happen, until you press
/// Ctrl-C. Then both sides are compared. A dump.rdb is copied into such a cluster too. Anything that cannot be copied
/// is listed before the import begins.
///
/// Importing a snapshot of etcd creates a node's data folder. The node is a member of a new cluster, which begins with
/// the data in the snapshot. Keys keep their revisions and history, leases their remaining time, and users their
/// passwords. Without --keep-auth, authentication is off until `etcdctl auth enable`.
///
/// Run this for every initial member, with the same file and with the options with which the node will be started. For
/// a whole cluster on this machine, use `archipel up -- --import FILE`.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel import --from redis://192.0.2.7:6379
  archipel import --from rediss://ann:secret@old:6379 --to node1:6379,node2:6379
  archipel import dump.rdb --dry-run
  archipel import --rdb shard1.rdb.gz shard2.rdb.gz --strict
  archipel import backup.db -- --name node1 --port 3001
  archipel import backup.db -- --name node1 --peers node2:3000,node3:3000 \\
      --dir /var/lib/archipel
  archipel up -- --import backup.db")]
pub(crate) struct ImportOptions {
    /// A dump.rdb of Redis or Valkey, or a snapshot as written by `etcdctl snapshot save`.
    #[arg(required_unless_present_any = ["from", "rdb"], conflicts_with = "from")]
    file: Option<PathBuf>,

    /// Keep authentication on if it was on in the snapshot of etcd.
    #[arg(long, conflicts_with_all = ["from", "rdb"])]
    keep_auth: bool,

    #[command(flatten)]
    redis: RedisImportOptions,

    /// The node's options, after two dashes; see `archipel node --help`.
    #[arg(last = true, value_name = "NODE OPTIONS", conflicts_with = "from")]
    node_options: Vec<String>,
}

impl ImportOptions {
    /// The options for importing Redis data; `None` for an etcd snapshot.
    fn of_redis(&self) -> Option<RedisImportOptions> {
        if !self.node_options.is_empty() {
            return None;
        }
        let is_etcd = |path: &Path| path.is_file() && EtcdSnapshot::open(path).is_ok();
        self.redis.with_file(self.file.as_deref(), is_etcd)
    }
}

/// Copies the data of Redis, or creates a data folder from a snapshot of etcd.
pub(crate) fn run(options: &ImportOptions, parse_node_options: NodeOptionsParser) -> CommandResult {
    if let Some(options) = options.of_redis() {
        return import::run(&options);
    }
    let mut node = parse_node_options(&options.node_options)?;
    plan::check(&node)?;
    node.keep_auth |= options.keep_auth;
    let file = options.file.as_ref().expect("a file or --from is required");
    let restored = Restore::of_snapshot(&node, file)?.finish(&node, 0)?;
    println!(
        "{}",
        adapt(&format!(
            "The data of {} is in {}. Start the node with `archipel node` and the same options.",
            node.name,
            restored.folder.display()
        ))
    );
    if let Some(warning) = restored.warning {
        println!("{warning}");
    }
    Ok(Exit::Success)
}
