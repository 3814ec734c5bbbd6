//! Creates the data folder of a first member from a backup: `archipel restore`, `archipel import` with a snapshot of
//! etcd, and the options `--restore` and `--import` of a node. An import is a restore without a bump.
//!
//! ```text
//! mark the folder as unfinished ─▶ check the file ─▶ load the tables ─▶ the host completes the folder ─▶ unmark it
//! ```
//! The restored cluster is a new cluster. Its first members are restored separately and must start with identical
//! tables. So the result depends only on the file and the options, not on a clock or on randomness.

mod load;
mod marker;
mod protection;

use std::path::Path;

use clap::builder::RangedU64ValueParser;
use command::exit::{CommandError, CommandResult};
use xxhash_rust::xxh3::xxh3_64;

use crate::{CLUSTER_TOKEN, NodeOptions, backup::input::Input, plan};

pub use load::{Restore, Restored};
use marker::{ENABLE_AUTH, UNFINISHED};
pub(crate) use protection::{enable_auth, must_enable_auth};

/// Advice for a folder in which [`unfinished_problem`] has found a problem.
pub const UNFINISHED_ADVICE: &str = "If that command is no longer running, repeat it: it starts over. To start the \
    node without that data, empty the folder.";

/// Precedes the warning of a restore in a node's log.
const WARNING_PREFIX: &str = "The restored node may be unprotected. ";

/// The default bump is a multiple of this.
const BUMP_STEP: u64 = 1_000_000_000;

/// The maximum bump. It keeps all numbers small enough for JSON parsers to read exactly, even after many restores.
const BUMP_MAX: u64 = 100_000 * BUMP_STEP;

/// Parses a bump.
pub fn bump_parser() -> RangedU64ValueParser {
    (0..=BUMP_MAX).into()
}

/// Describes the problem if this folder, which contains no node, holds an unfinished restore or import.
pub fn unfinished_problem(folder: &Path) -> Option<String> {
    UNFINISHED.is_in(folder).then(|| {
        format!("A restore or an import into the data folder {} is unfinished.", folder.display())
    })
}

/// Refuses to start an empty cluster in a folder that was meant to get data.
pub(crate) fn check_finished(node: &NodeOptions) -> CommandResult<()> {
    let gets_data = node.restore.is_some() || node.import.is_some() || !node.join.is_empty();
    if gets_data {
        return Ok(());
    }
    match unfinished_problem(&plan::folder(node)) {
        Some(problem) => Err(CommandError::usage(format!("{problem} {UNFINISHED_ADVICE}"))),
        None => Ok(()),
    }
}

/// Creates the data of a node that has none yet, if it is started with `--restore` or `--import`.
pub(crate) fn before_start(node: &NodeOptions) -> CommandResult<()> {
    let (file, restore, bump) = match (&node.restore, &node.import, node.join.is_empty()) {
        (Some(file), _, true) => (file, Restore::of_backup(node, file)?, bump_of(node)),
        (_, Some(file), true) => (file, Restore::of_snapshot(node, file)?, 0),
        _ => {
            // An unfinished restore may have left this marker. If the folder is not writable, the node's startup
            // reports that.
            let _ = ENABLE_AUTH.remove(&plan::folder(node));
            return Ok(());
        }
    };
    let Restored { summary, warning, .. } = restore.finish(node, bump)?;
    tracing::info!("Restored {} with a bump of {bump}: {summary}.", file.display());
    if let Some(warning) = warning {
        tracing::warn!("{WARNING_PREFIX}{warning}");
    }
    Ok(())
}

/// Finds the warning of `--restore` or `--import` in a node's log, which may be text or JSON.
pub fn warning_in_log(log: &str) -> Option<&str> {
    log[log.rfind(WARNING_PREFIX)?..].split(['\n', '"']).next()
}

/// `node --check`: checks the file of `--restore` or `--import`.
pub(crate) fn check_file(node: &NodeOptions) -> CommandResult<()> {
    match (&node.restore, &node.import) {
        (Some(file), _) => load::open_checked(node, file).map(drop),
        (_, Some(file)) => Input::open_etcd(file).map(drop).map_err(CommandError::usage),
        _ => Ok(()),
    }
}

/// The bump derived from a node's options. Clusters with different tokens almost always get different number ranges,
/// even if they are restored from the same file.
pub fn bump_of(node: &NodeOptions) -> u64 {
    let steps = match node.cluster_token.as_str() {
        CLUSTER_TOKEN => 1,
        token => 2 + xxh3_64(token.as_bytes()) % 999,
    };
    node.restore_bump.unwrap_or(steps * BUMP_STEP)
}

/// Gives a cluster created from an etcd snapshot its own token, unless the options specify a token.
pub fn set_new_token(node: &mut NodeOptions, hash: &[u8]) {
    if node.cluster_token == CLUSTER_TOKEN {
        let short = data_encoding::HEXLOWER.encode(&hash[..hash.len().min(4)]);
        node.cluster_token = format!("restored-{short}");
    }
}

#[cfg(test)]
mod tests {
    use super::{NodeOptions, set_new_token};

    #[test]
    fn a_restored_cluster_has_a_token_of_its_own() {
        let token = |args: &[&str], hash: &[u8]| {
            let mut node = NodeOptions::parse(args.iter().copied());
            set_new_token(&mut node, hash);
            node.cluster_token
        };
        assert_eq!(token(&[], &[0xab, 1, 2, 3, 4]), "restored-ab010203");
        assert_ne!(token(&[], &[1; 32]), token(&[], &[2; 32]));
        assert_eq!(token(&["--cluster-token", "mine"], &[1; 32]), "mine");
    }
}
