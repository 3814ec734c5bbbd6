//! Members that were started from an old copy of their data folder, such as a VM snapshot.

use std::collections::BTreeMap;

use host_io::OLD_COPY;

use super::{
    bootstrap::refusals,
    finding::{Finding, Severity},
    node_report::NodeReport,
};

/// One finding for each node that was started from an old copy, even if it no longer runs.
pub(super) fn check(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let members = reference.members().iter().map(|member| (&member.id, &member.name));
    let responding = reports.iter().filter(|report| report.responded());
    let nodes = responding.map(|report| (&report.status.node.id, &report.status.node.name));
    let mut names: BTreeMap<&String, &String> = members.chain(nodes).collect();
    names.retain(|id, _| is_old_copy(reports, id));
    // A fenced node is the reference only if no other node responds.
    let severity = if reference.is_fenced() { Severity::Unavailable } else { Severity::Problem };
    names.into_values().map(|name| old_copy_finding(name).with(severity)).collect()
}

/// True if the node with this id reports that it runs on an old copy, or if another node reports that about it.
pub(super) fn is_old_copy(reports: &[NodeReport], id: &str) -> bool {
    let text = format!("node {id} {OLD_COPY}");
    refusals(reports).any(|reason| reason.contains(&text))
}

/// The finding for the node of this name, whose data folder is an old copy.
#[must_use]
pub fn old_copy_finding(name: &str) -> Finding {
    Finding::problem(
        "old-copy",
        format!(
            "{name} {OLD_COPY}, such as a VM snapshot. It may have forgotten votes and acknowledged writes, so it is \
             fenced: it neither votes nor serves clients."
        ),
        "If its current folder still exists, start the node on that folder. Otherwise stop the node, move the old copy \
         away, and let the node join as a new member, which needs a majority of the other voters: `archipel docs \
         replace-disk` lists the commands.",
    )
}
