//! Finds out what is wrong with a cluster from the status of its nodes. `archipel doctor` prints the findings, and the
//! page for the running cluster shows them.
//!
//! ```text
//! the status of each node ─┬▶ cluster: all nodes together ─┬▶ findings
//!                          ├▶ bootstrap: lost folders     ─┤
//!                          └▶ node: each node on its own  ─┘
//! ```

mod bootstrap;
mod cluster;
mod copies;
mod finding;
mod node;
mod node_report;

pub use cluster::{
    check_replicated, other_clusters, reference, refused_nodes, unresponsive_members,
};
pub use copies::fence_finding;
pub use finding::{Finding, Severity};
pub use node::{is_slow, slow_disk};
pub use node_report::NodeReport;

/// The role of each node in a system without a leader, once it serves clients.
pub const LEADERLESS_ROLE: &str = "replica";

/// Finds the problems of a cluster as a whole, from all reports and the one that is the [`reference()`].
pub type ClusterRules = fn(&[NodeReport], &NodeReport) -> Vec<Finding>;

/// Checks the nodes of a cluster, and the cluster as a whole.
#[must_use]
pub fn check(reports: &[NodeReport], rules: ClusterRules) -> Vec<Finding> {
    // A stray copy has the name and id of a member, so whatever it reports would be blamed on that member.
    let (strays, reports): (Vec<NodeReport>, Vec<NodeReport>) =
        reports.iter().cloned().partition(|report| copies::is_stray(report, reports));
    let mut findings = Vec::from_iter(strays.iter().map(copies::stray_copy));
    match reference(&reports) {
        Some(reference) => findings.extend(bootstrap::check(&reports, reference, rules)),
        None if strays.is_empty() => findings.push(cluster::no_response(&reports)),
        None => {}
    }
    findings.extend(node::check(&reports));
    findings
}
