//! Copies of data folders: members that run on an old one, members that have diverged because the others do, and
//! copies that run beside their originals.

use std::collections::BTreeMap;

use host_io::{ADDRESS_TAKEN, DIVERGED, Fence, OLD_COPY, fence_advice, fence_reason};

use super::{
    bootstrap::refusals,
    finding::{Finding, Severity},
    node_report::NodeReport,
};

/// One finding for each node that is fenced because of a copy, even if it no longer runs. Divergence comes first,
/// because the remedy for an old copy would then keep the older data.
pub(super) fn check(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let members = reference.members().iter().map(|member| (&member.id, &member.name));
    let responding = reports.iter().filter(|report| report.responded());
    let nodes = responding.map(|report| (&report.status.node.id, &report.status.node.name));
    let names: BTreeMap<&String, &String> = members.chain(nodes).collect();
    // A fenced node is the reference only if no other node responds.
    let severity = if reference.is_fenced() { Severity::Unavailable } else { Severity::Problem };
    let mut findings = Vec::new();
    for fence in [Fence::Diverged, Fence::OldCopy] {
        let fenced = names.iter().filter(|(id, _)| is_reported(reports, id, fence_reason(fence)));
        findings.extend(fenced.map(|(_, name)| fence_finding(name, fence).with(severity)));
    }
    findings
}

/// True if the report is from a copy that runs beside its original.
pub(super) fn is_stray(report: &NodeReport, reports: &[NodeReport]) -> bool {
    is_reported(std::slice::from_ref(report), &report.status.node.id, ADDRESS_TAKEN)
        || has_original(report, reports)
}

/// True if another process responds as the same member, at the member's own address. A copy that was started while its
/// original was down does not find that out by itself.
fn has_original(report: &NodeReport, reports: &[NodeReport]) -> bool {
    let own = &report.status.node;
    let Some(member) = report.members().iter().find(|member| member.id == own.id) else {
        return false;
    };
    let at_member_address = reports.iter().filter(|other| other.address == member.client_address);
    at_member_address.map(|other| &other.status.node).any(|other| {
        other.id == own.id
            && (other.incarnation, other.process_id) != (own.incarnation, own.process_id)
    })
}

/// True if the node with this id is fenced because of a copy of a data folder, according to itself or to another node.
pub(super) fn has_fence(reports: &[NodeReport], id: &str) -> bool {
    is_old_copy(reports, id) || is_reported(reports, id, DIVERGED)
}

/// True if the node with this id runs on an old copy, according to itself or to another node.
pub(super) fn is_old_copy(reports: &[NodeReport], id: &str) -> bool {
    is_reported(reports, id, OLD_COPY)
}

fn is_reported(reports: &[NodeReport], id: &str, reason: &str) -> bool {
    let text = format!("node {id} {reason}");
    refusals(reports).any(|refusal| refusal.contains(&text))
}

/// The finding for the node of this name, whose data folder has this fence.
#[must_use]
pub fn fence_finding(name: &str, fence: Fence) -> Finding {
    match fence {
        Fence::OldCopy => Finding::problem(
            "old-copy",
            format!(
                "{name} {OLD_COPY}, such as a VM snapshot. It may have forgotten votes and acknowledged writes, so it \
                 is fenced: it neither votes nor serves clients."
            ),
            "If its current folder still exists, start the node on that folder. Otherwise stop the node, move the old \
             copy away, and let the node join as a new member, which needs a majority of the other voters: `archipel \
             docs replace-disk` lists the commands. If other members have run on copies too, this folder may be the \
             only one with some writes: keep it, and see `archipel docs copies`.",
        ),
        Fence::Diverged => Finding::problem(
            "diverged",
            format!("{name} {DIVERGED}, so it is fenced: it neither votes nor serves clients."),
            fence_advice(fence),
        ),
    }
}

pub(super) fn stray_copy(report: &NodeReport) -> Finding {
    Finding::problem(
        "stray-copy",
        format!(
            "{} at {} {ADDRESS_TAKEN}. The copy cannot take part in that cluster.",
            report.name(),
            report.address
        ),
        "Stop the copy. To make a second cluster from the same data, see `archipel docs copies`.",
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{NodeReport, OLD_COPY};
    use crate::doctor::check;

    fn report(address: &str, process_id: u64) -> NodeReport {
        let status = json!({
            "node": { "id": "7", "name": "node1", "incarnation": 2, "processId": process_id },
            "members": [{ "id": "7", "name": "node1", "clientAddress": "host1:3000" }],
        });
        NodeReport { address: address.to_owned(), ..NodeReport::of(status) }
    }

    #[test]
    fn a_second_process_of_a_member_is_a_stray_copy_but_a_second_address_is_not() {
        let original = report("host1:3000", 100);
        let findings_beside = |other| check(&[original.clone(), other], |_, _| Vec::new());
        let findings = findings_beside(report("host1:4000", 200));
        assert_eq!(findings.len(), 1);
        assert!(format!("{findings:?}").contains("node1 at host1:4000 runs on a copy"));
        assert!(findings_beside(report("localhost:3000", 100)).is_empty());
    }

    #[test]
    fn the_fence_of_a_stray_copy_is_not_blamed_on_its_original() {
        let fenced = |address| {
            let mut json = report(address, 200).json;
            json["bootstrap"] =
                json!({ "state": "fenced", "conflicts": [format!("node 7 {OLD_COPY}")] });
            NodeReport { address: address.to_owned(), ..NodeReport::of(json) }
        };
        let findings = |reports: &[NodeReport]| format!("{:?}", check(reports, |_, _| Vec::new()));
        let beside = findings(&[fenced("host1:4000"), report("host1:3000", 100)]);
        assert!(beside.contains("stray-copy") && !beside.contains("fenced"), "{beside}");
        assert!(findings(&[fenced("host1:3000")]).contains("old-copy"));
    }
}
