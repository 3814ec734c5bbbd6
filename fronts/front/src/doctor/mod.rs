//! Finds out what is wrong with a cluster from the status of its nodes. `archipel doctor` prints the findings, and the
//! page for the running cluster shows them.
//!
//! ```text
//! the status of each node ─┬▶ cluster: all nodes together ─┬▶ findings
//!                          └▶ node: each node on its own  ─┘
//! ```

mod cluster;
mod finding;
mod leaderless;
mod node;
mod node_report;

pub(crate) use cluster::reference;
pub use finding::{Finding, Severity};
pub use node::{is_slow, slow_disk};
pub use node_report::NodeReport;

/// The role of each node in a system without a leader, once it serves clients.
pub const LEADERLESS_ROLE: &str = "replica";
/// Its role before that.
pub const STARTING_ROLE: &str = "starting";

/// Checks the nodes of a cluster, and the cluster as a whole.
#[must_use]
pub fn check(reports: &[NodeReport]) -> Vec<Finding> {
    let mut findings = cluster::check(reports);
    findings.extend(node::check(reports));
    findings
}
