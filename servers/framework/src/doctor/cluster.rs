//! Problems of the cluster as a whole: missing nodes, no leader, no majority, an unfinished membership change.

use std::collections::BTreeSet;

use api::node::KnownMember;
use host_io::FORGOTTEN_ADVICE;

use super::{
    LEADERLESS_ROLE,
    bootstrap::has_fenced_successor,
    finding::{Finding, Severity},
    node_report::NodeReport,
};

/// The rules for a cluster that replicates a log.
#[must_use]
pub fn check_replicated(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let mut findings = unreachable_members(reports, reference);
    let members = reports.iter().flat_map(NodeReport::members);
    findings.extend(refused_nodes(
        &members.filter_map(|member| member.refusal.as_deref()).collect(),
        reports,
        reference,
    ));
    findings.extend(check_leadership(reports, reference));
    findings.extend(other_clusters(reports, reference));
    findings.extend(non_members(reports, reference));
    findings.extend(check_membership(reference));
    findings.extend(check_versions(reports));
    findings
}

/// The report whose view of the cluster is authoritative: the report of the leader with the latest term, or else of the
/// node with the longest log. In a leaderless system, it is the report of a node that serves clients.
pub fn reference<'a>(reports: impl IntoIterator<Item = &'a NodeReport>) -> Option<&'a NodeReport> {
    let responding = reports.into_iter().filter(|report| report.responded());
    responding.max_by_key(|report| {
        let serves = is_leader(report) || report.status.role == LEADERLESS_ROLE;
        (!report.is_outsider(report), serves, report.status.term, report.status.commit)
    })
}

fn is_leader(report: &NodeReport) -> bool {
    report.status.role == "leader" && !report.is_fenced()
}

pub(super) fn no_response(reports: &[NodeReport]) -> Finding {
    let addresses: Vec<&str> = reports.iter().map(|report| report.address.as_str()).collect();
    Finding::problem(
        "no-answer",
        format!("No node responds at {}.", addresses.join(", ")),
        "Start the nodes, or give their addresses with --cluster. If they are running, they cannot be reached from \
         this machine: check names, firewalls and published ports.",
    )
    .with(Severity::Unavailable)
}

/// Members that `reference` knows, but that did not respond.
pub fn unresponsive_members<'a>(
    reports: &[NodeReport],
    reference: &'a NodeReport,
) -> Vec<&'a KnownMember> {
    let is_unresponsive =
        |member: &&KnownMember| !reports.iter().any(|report| is_same_node(member, report));
    reference.members().iter().filter(is_unresponsive).collect()
}

fn unreachable_members(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let members = unresponsive_members(reports, reference).into_iter();
    members
        .filter(|member| !has_fenced_successor(member, reports))
        .map(|member| unreachable_member(member, reports))
        .collect()
}

fn unreachable_member(member: &KnownMember, reports: &[NodeReport]) -> Finding {
    let name = &member.name;
    let address = &member.client_address;
    if member.active == Some(true) {
        return Finding::problem(
            "unreachable-from-here",
            format!("{name} does not respond at {address}, but the leader is in contact with it."),
            "Clients on this machine cannot reach its address: check names, firewalls and published ports.",
        )
        .with(Severity::Hint);
    }
    if let Some(other) = reports.iter().find(|it| it.responded() && it.address == *address) {
        return Finding::problem(
            "unreachable",
            format!(
                "{name} (id {}) does not respond. Its address, {address}, now belongs to {} (id {}).",
                member.id,
                other.name(),
                other.status.node.id
            ),
            "Check that this process was started with the right data folder. If the member's folder is lost for good, \
             finish its replacement: `archipel docs replace-node` lists the commands.",
        );
    }
    Finding::problem(
        "unreachable",
        format!("{name} does not respond at {address}."),
        "Start its process, or restart it if it hangs. If it stops again, its log and `archipel doctor --dir FOLDER` \
         on its machine say why. If the machine is lost for good, replace the node: `archipel docs replace-node` lists \
         the commands.",
    )
}

/// Nodes that refuse each other's connections, with the reason that is also in their logs. Both nodes report the same.
pub fn refused_nodes(
    reasons: &BTreeSet<&str>,
    reports: &[NodeReport],
    reference: &NodeReport,
) -> Vec<Finding> {
    let outsiders = reports.iter().filter(|report| report.is_outsider(reference));
    let mentions: Vec<String> =
        outsiders.map(|report| format!("node {}", report.status.node.id)).collect();
    // Drop reasons that mention a fenced node or one that joined the wrong cluster: they blame addresses or options
    // that are in fact correct.
    let is_misleading = |reason: &str| {
        !reason.contains(host_io::ANOTHER_DISK)
            && mentions.iter().any(|mention| reason.contains(mention))
    };
    let reasons = reasons.iter().filter(|reason| !is_misleading(reason));
    // Leave out nodes that are fenced after a rollback, which are reported as a separate finding.
    let reasons = reasons.filter(|reason| {
        !reason.contains(host_io::OLD_COPY) && !reason.contains(host_io::DIVERGED)
    });
    reasons.map(|reason| refused_node(&with_names(reason, reference))).collect()
}

/// Replaces the ids of the members in a text with their names.
pub(super) fn with_names(text: &str, reference: &NodeReport) -> String {
    reference.members().iter().fold(text.to_owned(), |text, member| {
        text.replace(&format!("node {}", member.id), &member.name)
    })
}

fn refused_node(reason: &str) -> Finding {
    let advice = if reason.contains(host_io::ANOTHER_DISK) {
        "The node's data folder was replaced, or deleted and created again. Stop that node, move its data folder away, \
         and let it join as a new member: `archipel docs replace-disk` lists the commands."
    } else if reason.contains(host_io::NOT_AT_ADDRESS) {
        "If that process runs on a copy of a data folder, or has moved to another address, stop it and see `archipel \
         docs copies`. Otherwise the network works in one direction only: let the other nodes reach that address."
    } else {
        "The network works. Correct the options or the certificate of the node named above, and restart that node."
    };
    Finding::problem("refused", format!("Nodes refuse to talk to each other: {reason}"), advice)
}

/// Nodes of this cluster that are not members: they were removed, or have not joined yet.
fn non_members(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let members = reference.members();
    let is_member = |report: &NodeReport| {
        let id = &report.status.node.id;
        members.iter().any(|member| member.id == *id)
    };
    let is_non_member = |report: &&NodeReport| {
        report.responded()
            && report.status.cluster == reference.status.cluster
            && !is_member(report)
    };
    let finding = |report: &NodeReport| {
        Finding::problem(
            "not-a-member",
            format!(
                "{} at {} is not a member of the cluster: it was removed, or has not joined yet.",
                report.name(),
                report.address
            ),
            format!(
                "The node has no vote and receives no data. If the node was removed, stop it. To use its machine \
                 again, move its data folder away and start it with --join: it then joins as a new member. \
                 {FORGOTTEN_ADVICE}"
            ),
        )
    };
    reports.iter().filter(is_non_member).map(finding).collect()
}

/// Checks that there is one leader, that it hears from all members, and that a majority responds.
fn check_leadership(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let leaders: Vec<&NodeReport> = reports.iter().filter(|report| is_leader(report)).collect();
    if leaders.is_empty() {
        return vec![no_leader(reports, reference)];
    }
    let others = leaders.iter().filter(|other| {
        other.name() != reference.name() && other.status.cluster == reference.status.cluster
    });
    let old_leader = |other: &&NodeReport| {
        Finding::problem(
            "old-leader",
            format!(
                "{} still acts as the leader of term {}, but {} leads the later term {}.",
                other.name(),
                other.status.term,
                reference.name(),
                reference.status.term
            ),
            "The old leader is cut off from the other nodes: check the network between their peer ports. No \
             acknowledged write is lost: until the old leader reconnects, it refuses requests or reports their outcome \
             as unknown.",
        )
    };
    let is_cut_off =
        |member: &&KnownMember| member.active == Some(false) && !is_same_node(member, reference);
    // If a member's connection is refused, the known reason is reported instead.
    let is_refused = |member: &&KnownMember| {
        let from_leader = member.refusal.is_some();
        from_leader
            || reports.iter().any(|report| is_same_node(member, report) && has_refusal(report))
    };
    let cut_off =
        reference.members().iter().filter(is_cut_off).filter(|member| !is_refused(member));
    let cut_off = cut_off.filter_map(|member| {
        let responded_here = reports.iter().any(|report| report.status.node.id == member.id);
        responded_here.then(|| cut_off_member(member, reference.name()))
    });
    others.map(old_leader).chain(cut_off).collect()
}

fn has_refusal(report: &NodeReport) -> bool {
    report.members().iter().any(|member| member.refusal.is_some())
}

fn is_same_node(member: &KnownMember, report: &NodeReport) -> bool {
    member.id == report.status.node.id
}

fn cut_off_member(member: &KnownMember, leader: &str) -> Finding {
    Finding::problem(
        "cut-off",
        format!("{} responds here, but {leader}, the leader, has no contact with it.", member.name),
        format!(
            "Check the network between the two nodes. The peer address of the unreachable node is {}.",
            member.peer_address
        ),
    )
}

fn no_leader(reports: &[NodeReport], reference: &NodeReport) -> Finding {
    let voters = reference.members().iter().filter(|member| member.part == "voter").count();
    let unresponsive = unresponsive_members(reports, reference)
        .into_iter()
        .filter(|member| member.part == "voter")
        .count();
    let majority = voters / 2 + 1;
    if voters - unresponsive >= majority {
        let advice = if reports.iter().any(has_refusal) {
            "Nodes refuse to talk to each other, as described above. Solve that first."
        } else {
            "An election takes a few seconds at most. If there is still no leader, the nodes cannot reach each other: \
             check their logs, and the network between their peer ports. If their data folders were copied or moved \
             from other addresses, see `archipel docs copies`."
        };
        return Finding::problem(
            "no-leader",
            format!(
                "{} of {voters} voters respond, but there is no leader.",
                voters - unresponsive
            ),
            advice,
        )
        .with(Severity::Unavailable);
    }
    Finding::problem(
        "no-majority",
        format!(
            "Only {} of {voters} voters respond, but a majority is {majority}: writes are impossible, and reads \
             return only stale data.",
            voters - unresponsive
        ),
        "Restart the missing nodes with their data folders. If the folders are lost, acknowledged writes may be lost \
         too: `archipel docs disaster` lists the commands.",
    )
    .with(Severity::Unavailable)
}

/// Nodes of another cluster at the given addresses.
pub fn other_clusters(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let cluster = &reference.status.cluster;
    let others =
        reports.iter().filter(|report| report.responded() && report.status.cluster != *cluster);
    others
        .filter(|other| !other.is_outsider(reference))
        .map(|other| {
            Finding::problem(
                "another-cluster",
                format!(
                    "{} at {} belongs to another cluster than {}.",
                    other.name(),
                    other.address,
                    reference.name()
                ),
                "Either --cluster contains nodes of two clusters, or this node was started with a different --peers or \
                 --cluster-token. In the second case, stop the node and compare its options with those of the other \
                 nodes.",
            )
        })
        .collect()
}

/// Membership changes that are not finished, and numbers of voters that are not as safe as they seem.
fn check_membership(reference: &NodeReport) -> Vec<Finding> {
    let mut findings = Vec::new();
    let count =
        |part: &str| reference.members().iter().filter(|member| member.part == part).count();
    if reference.status.joint {
        findings.push(Finding::problem(
            "members-change",
            "The voters are being changed.",
            "The change completes by itself when a majority of the old voters and a majority of the new voters can be \
             reached.",
        ));
    }
    if count("learner") > 0 {
        let problem =
            format!("Number of learners, which have the data but no vote: {}.", count("learner"));
        let advice = "If they should vote, promote them once they have caught up: `archipel member promote`.";
        findings.push(Finding::problem("learners", problem, advice).with(Severity::Hint));
    }
    let voters = count("voter");
    if voters > 1 && voters.is_multiple_of(2) {
        let problem =
            format!("{voters} voters tolerate no more failures than {} would.", voters - 1);
        let advice = "Add a voter or remove one: `archipel docs grow` lists the commands.";
        findings.push(Finding::problem("even", problem, advice).with(Severity::Hint));
    }
    findings
}

fn check_versions(reports: &[NodeReport]) -> Vec<Finding> {
    let versions = reports.iter().map(|report| report.status.node.version.clone());
    let versions: BTreeSet<String> = versions.filter(|version| !version.is_empty()).collect();
    if versions.len() < 2 {
        return vec![];
    }
    let versions: Vec<String> = versions.into_iter().collect();
    let problem = format!("The nodes run different versions: {}.", versions.join(", "));
    let advice = "If you are upgrading, continue with the next host: `archipel docs upgrade` lists the commands.";
    vec![Finding::problem("versions", problem, advice).with(Severity::Hint)]
}

#[cfg(test)]
mod tests {
    use super::{Finding, check_replicated};
    use crate::doctor::{
        Severity::{self, Hint, Problem, Unavailable},
        node_report::NodeReport,
    };
    use serde_json::{Value, json};

    fn check(reports: &[NodeReport]) -> Vec<Finding> {
        crate::doctor::check(reports, check_replicated)
    }

    fn member(id: &str, active: Option<bool>) -> Value {
        let mut member = json!({
            "id": id, "name": format!("node{id}"), "part": "voter",
            "clientAddress": format!("host{id}:3000"), "peerAddress": format!("host{id}:4000"),
        });
        if let Some(active) = active {
            member["active"] = active.into();
        }
        member
    }

    /// A node's report. `active` is whether this node, as the leader, hears from each member.
    fn node(id: &str, role: &str, active: Option<[bool; 3]>) -> NodeReport {
        let members: Vec<Value> = (0..3)
            .map(|index| {
                let own = (index + 1).to_string();
                let is_active = if own == id { None } else { active.map(|active| active[index]) };
                member(&own, is_active)
            })
            .collect();
        let status = json!({
            "node": { "id": id, "name": format!("node{id}"), "version": "1" }, "cluster": "c",
            "role": role, "term": 3, "commit": 9, "joint": false, "members": members,
        });
        NodeReport { address: format!("host{id}:3000"), ..NodeReport::of(status) }
    }

    fn no_response(id: &str) -> NodeReport {
        NodeReport { address: format!("host{id}:3000"), ..NodeReport::default() }
    }

    fn codes(reports: &[NodeReport]) -> Vec<(&'static str, Severity)> {
        check(reports).into_iter().map(|finding| (finding.code, finding.severity)).collect()
    }

    #[test]
    fn a_healthy_cluster_has_no_findings() {
        let all = [
            node("1", "leader", Some([true; 3])),
            node("2", "follower", None),
            node("3", "follower", None),
        ];
        assert_eq!(codes(&all), []);
    }

    #[test]
    fn a_member_that_only_this_machine_cannot_reach_is_not_a_problem() {
        let leader = |is_active| node("1", "leader", Some([true, true, is_active]));
        let reports =
            |is_active| [leader(is_active), node("2", "follower", None), no_response("3")];
        assert_eq!(codes(&reports(false)), [("unreachable", Problem)]);
        assert_eq!(codes(&reports(true)), [("unreachable-from-here", Hint)]);
    }

    #[test]
    fn a_member_whose_address_another_node_has_taken_is_told_apart_from_that_node() {
        let problem = |third| {
            let leader = node("1", "leader", Some([true, true, false]));
            let findings = check(&[leader, node("2", "follower", None), third]);
            findings.into_iter().find(|finding| finding.code == "unreachable").unwrap().problem
        };
        assert_eq!(problem(no_response("3")), "node3 does not respond at host3:3000.");
        let successor = NodeReport { address: "host3:3000".into(), ..node("4", "follower", None) };
        assert_eq!(
            problem(successor),
            "node3 (id 3) does not respond. Its address, host3:3000, now belongs to node4 (id 4)."
        );
    }

    #[test]
    fn a_lost_majority_is_reported_instead_of_a_missing_leader() {
        let minority = [node("1", "candidate", None), no_response("2"), no_response("3")];
        let expected =
            [("unreachable", Problem), ("unreachable", Problem), ("no-majority", Unavailable)];
        assert_eq!(codes(&minority), expected);
        let majority =
            [node("1", "candidate", None), node("2", "follower", None), no_response("3")];
        assert_eq!(codes(&majority), [("unreachable", Problem), ("no-leader", Unavailable)]);
        assert_eq!(codes(&[no_response("1")]), [("no-answer", Unavailable)]);
    }

    #[test]
    fn a_member_that_is_cut_off_from_the_leader_is_reported() {
        let mut old_leader = node("3", "leader", Some([false; 3]));
        old_leader.status.term = 2;
        let all = [
            node("1", "leader", Some([true, true, false])),
            node("2", "follower", None),
            old_leader,
        ];
        assert_eq!(codes(&all), [("old-leader", Problem), ("cut-off", Problem)]);
    }

    #[test]
    fn a_replaced_disk_is_not_blamed_on_the_network() {
        let reason = "node 3 has another disk than before, so it may have lost data.";
        let mut leader = node("1", "leader", Some([true, true, false]));
        leader.status.members[2].refusal = Some(reason.into());
        // The node with the new disk gets the same reason from each of the others.
        let mut wiped = node("3", "pre-candidate", None);
        wiped.status.members[0].refusal = Some(reason.into());
        wiped.status.members[1].refusal = Some(reason.into());
        let all = [leader, node("2", "follower", None), wiped.clone()];
        let findings = check(&all);
        assert_eq!(codes(&all), [("refused", Problem)]);
        assert!(findings[0].problem.contains("node3 has another disk"), "{}", findings[0].problem);
        assert!(findings[0].advice.contains("replace-disk"), "{}", findings[0].advice);
        // Without the third voter, the replaced disk also explains why there is no leader.
        let rest = [node("1", "pre-candidate", None), no_response("2"), wiped];
        let findings = check(&rest);
        let no_leader = findings.iter().find(|finding| finding.code == "no-leader").unwrap();
        assert!(!no_leader.advice.contains("network"), "{}", no_leader.advice);
    }

    #[test]
    fn a_learner_of_an_earlier_version_that_has_joined_the_wrong_cluster_is_named() {
        let mut leader = node("1", "leader", Some([true, true, false]));
        leader.status.members[2].refusal = Some("node 3 belongs to cluster d.".into());
        let mut joiner = node("3", "follower", None);
        joiner.status.cluster = "d".into();
        joiner.status.members.clear();
        let mut all = [leader, node("2", "follower", None), joiner];
        assert_eq!(codes(&all), [("wrong-cluster", Problem)]);
        // The advice is to discard the node's folder, so it is never given for a node with data.
        all[2].status.log.last = 1;
        assert_eq!(codes(&all), [("refused", Problem), ("another-cluster", Problem)]);
    }

    #[test]
    fn an_empty_cluster_beside_a_restored_node_is_not_blamed_on_the_options() {
        let member_of = |id, role, cluster: &str| {
            let mut report = node(id, role, None);
            let founders = json!([{ "id": "1", "disk": cluster }, { "id": "2", "disk": cluster }]);
            report.status.bootstrap =
                Some(api::read(&json!({ "founders": founders, "state": "serving" })));
            report.status.cluster = cluster.into();
            report.status.log.last = 1;
            report
        };
        let empty = "3a47846b71a40a420cfb7c59bc7a28d2";
        let beside = |cluster| {
            codes(&[
                member_of("1", "leader", empty),
                member_of("2", "follower", empty),
                member_of("3", "follower", cluster),
            ])
        };
        assert_eq!(beside("44ad344e71a40a420cfb7c59bc7a28d2"), [("two-clusters", Problem)]);
        assert_eq!(beside("44ad344e000000000000000000000000"), [("another-cluster", Problem)]);
    }

    #[test]
    fn a_removed_node_is_reported() {
        let mut leader = node("1", "leader", Some([true; 3]));
        leader.status.members.pop();
        let all = [leader, node("2", "follower", None), node("3", "follower", None)];
        assert_eq!(codes(&all), [("not-a-member", Problem), ("even", Hint)]);
    }

    #[test]
    fn other_clusters_and_different_versions_are_reported() {
        let mut newer = node("3", "follower", None);
        newer.status.node.version = "2".into();
        let mut foreign = node("4", "follower", None);
        foreign.status.cluster = "d".into();
        let all =
            [node("1", "leader", Some([true; 3])), node("2", "follower", None), newer, foreign];
        assert_eq!(codes(&all), [("another-cluster", Problem), ("versions", Hint)]);
    }
}
