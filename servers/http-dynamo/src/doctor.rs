//! Problems of a leaderless cluster: missing nodes, cut links, a network partition, a node that waits for others, a
//! node that was removed or runs on an old copy of its folder.

use std::collections::{BTreeMap, BTreeSet};

use api::dynamo::{RingMember, StoreStatus};
use framework::{
    Exclusion,
    doctor::{Finding, NodeReport, Severity, other_clusters, refused_nodes, unresponsive_members},
};

use super::status::STARTING_ROLE;

/// The names of some nodes.
type Names = BTreeSet<String>;

/// The sender and the receiver of messages, by their names.
type Link = (String, String);

/// The reason for exclusion that the node itself reports.
fn exclusion(report: &StoreStatus) -> Option<Exclusion> {
    Exclusion::of_role(&report.role)
}

/// Checks all reports together.
#[must_use]
pub fn check_cluster(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let all: Vec<StoreStatus> = reports.iter().map(|report| api::read(&report.json)).collect();
    let own =
        Vec::from_iter(all.iter().filter(|status| status.cluster == reference.status.cluster));
    let included = own.iter().copied().filter(|report| exclusion(report).is_none());
    let (starting, serving): (Vec<_>, Vec<_>) = included.partition(|report| is_starting(report));
    let mut findings = Vec::from_iter(missing_nodes(reports, reference));
    findings.extend(excluded_nodes(&own, serving.is_empty()));
    findings.extend(starting.into_iter().map(|report| starting_node(report, reference)));
    let cut = cut_links(&serving);
    findings.extend(partitions(&serving, &cut));
    findings.extend(cut.iter().filter_map(|link| cut_link(link, &cut)));
    // Leave out nodes that run on an old copy, which are reported as a separate finding.
    let members =
        all.iter().filter(|status| exclusion(status).is_none()).flat_map(|status| &status.members);
    let reasons =
        members.filter(|member| !member.old_copy).filter_map(|member| member.refusal.as_deref());
    findings.extend(refused_nodes(&reasons.collect(), reports, reference));
    findings.extend(other_clusters(reports, reference));
    findings
}

fn is_starting(report: &StoreStatus) -> bool {
    report.role == STARTING_ROLE
}

/// Reports members that do not respond. The cluster counts as unavailable only if fewer than two are left, because the
/// default quorums need two nodes, not a majority.
fn missing_nodes(reports: &[NodeReport], reference: &NodeReport) -> Option<Finding> {
    let down: Names = unresponsive_members(reports, reference)
        .into_iter()
        .map(|member| member.name.clone())
        .collect();
    if down.is_empty() {
        return None;
    }
    let members = reference.members().len();
    let left = members - down.len();
    let (severity, consequence) = if left < 2 {
        (Severity::Unavailable, "Only requests with r=1 or w=1 succeed.")
    } else {
        (
            Severity::Problem,
            "The other nodes act as fallback nodes, and hand off the missed writes later.",
        )
    };
    let finding = Finding::problem(
        "unreachable",
        format!(
            "{left} of {members} nodes respond. No response from {}. {consequence}",
            list(&down)
        ),
        "Start the missing processes again, with their data. If they stop, their logs say why.",
    );
    Some(finding.with(severity))
}

/// Findings for nodes that report their own exclusion, and for nodes that others have detected running on an old copy.
fn excluded_nodes(reports: &[&StoreStatus], is_unavailable: bool) -> Vec<Finding> {
    let members = reports.iter().flat_map(|report| &report.members);
    let responds = |member: &RingMember| reports.iter().any(|report| report.node.id == member.id);
    let noticed = members.filter(|member| member.old_copy && !responds(member));
    let mut excluded: BTreeMap<String, Exclusion> =
        noticed.map(|member| (member.name.clone(), Exclusion::OldCopy)).collect();
    excluded.extend(
        reports.iter().filter_map(|report| Some((report.node.name.clone(), exclusion(report)?))),
    );
    let severity = if is_unavailable { Severity::Unavailable } else { Severity::Problem };
    let finding = |(name, exclusion): (String, Exclusion)| {
        Finding::problem(exclusion.role(), exclusion.problem(&name), exclusion.advice())
            .with(severity)
    };
    excluded.into_iter().map(finding).collect()
}

fn starting_node(report: &StoreStatus, reference: &NodeReport) -> Finding {
    let is_listed = reference.members().iter().any(|member| member.id == report.node.id);
    if !is_listed {
        let name = &report.node.name;
        return Finding::problem(
            "not-a-member",
            format!(
                "{name} is not a member of the cluster: it was removed, or has not joined yet."
            ),
            "If the node was removed, stop it. If it should join, its log says what it waits for.",
        );
    }
    Finding::problem(
        "starting",
        format!("{} has started, but does not serve requests yet.", report.node.name),
        "The node reads its tables, and then waits for a message from another member. If this persists, start another \
         member, or check the network between their peer ports.",
    )
}

/// The links that lose messages, although neither of their two nodes considers the other silent.
fn cut_links(serving: &[&StoreStatus]) -> BTreeSet<Link> {
    let contact = |from: &StoreStatus, to: &StoreStatus| {
        let member = from.members.iter().find(|member| member.id == to.node.id);
        member.map(|member| member.contact.clone()).unwrap_or_default()
    };
    let pairs = serving.iter().flat_map(|from| serving.iter().map(move |to| (*from, *to)));
    let cut = pairs.filter(|(from, to)| {
        let there = contact(from, to);
        let back = contact(to, from);
        there != "silent" && back != "silent" && (there == "incoming" || back == "relayed")
    });
    cut.map(|(from, to)| (from.node.name.clone(), to.node.name.clone())).collect()
}

/// A link that is cut in both directions is reported once.
fn cut_link((from, to): &Link, cut: &BTreeSet<Link>) -> Option<Finding> {
    let problem = match cut.contains(&(to.clone(), from.clone())) {
        true if from > to => return None,
        true => format!("The link between {from} and {to} is cut."),
        false => format!("The link from {from} to {to} is cut in this direction."),
    };
    Some(Finding::problem(
        "cut-off",
        problem,
        "Check the network between their peer ports. Meanwhile both nodes use fallback nodes, so only strict requests \
         that need this link fail.",
    ))
}

/// Nodes that respond here but suspect each other. Those that suspect the same nodes are one side of a partition.
fn partitions(serving: &[&StoreStatus], cut: &BTreeSet<Link>) -> Vec<Finding> {
    let is_serving =
        |member: &&RingMember| serving.iter().any(|report| report.node.id == member.id);
    let mut sides: BTreeMap<Names, Names> = BTreeMap::new();
    for report in serving {
        let suspected = report.members.iter().filter(|member| member.suspected);
        let is_explained = |name: &String| {
            let own = report.node.name.clone();
            cut.contains(&(own.clone(), name.clone())) || cut.contains(&(name.clone(), own))
        };
        let suspected = suspected.filter(is_serving).map(|member| member.name.clone());
        let suspected: Names = suspected.filter(|name| !is_explained(name)).collect();
        if !suspected.is_empty() {
            sides.entry(suspected).or_default().insert(report.node.name.clone());
        }
    }
    // Usually both sides report the same partition.
    let pairs: BTreeSet<_> = sides.iter().map(|(a, b)| (a.min(b), a.max(b))).collect();
    pairs.into_iter().map(|(one, other)| partition(one, other)).collect()
}

fn partition(one: &Names, other: &Names) -> Finding {
    Finding::problem(
        "cut-off",
        format!(
            "The network is partitioned between {} on one side and {} on the other.",
            list(one),
            list(other)
        ),
        "Check the network between their peer ports. Meanwhile each side with at least two nodes accepts writes, which \
         reads on the other side may miss. The writes are merged once the sides are connected again.",
    )
}

fn list(names: &Names) -> String {
    Vec::from_iter(names.iter().map(String::as_str)).join(", ")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use framework::doctor::{LEADERLESS_ROLE, NodeReport, check};

    use super::{STARTING_ROLE, check_cluster};

    /// The report of one of five nodes, which suspects the nodes in `suspected`.
    fn node(id: u8, suspected: &[u8]) -> NodeReport {
        let member = |id: u8| {
            let name = format!("n{id}");
            json!({ "id": id.to_string(), "name": name, "suspected": suspected.contains(&id) })
        };
        let members = Vec::from_iter((1..=5).map(member));
        let status = json!({ "node": member(id), "cluster": "c", "role": LEADERLESS_ROLE, "members": members });
        NodeReport::of(status)
    }

    fn problems(reports: &[NodeReport]) -> Vec<String> {
        let reports =
            Vec::from_iter(reports.iter().map(|report| NodeReport::of(report.json.clone())));
        check(&reports, check_cluster).into_iter().map(|finding| finding.problem).collect()
    }

    #[test]
    fn a_healthy_cluster_has_no_findings() {
        assert_eq!(problems(&[1, 2, 3, 4, 5].map(|id| node(id, &[]))), [""; 0]);
    }

    #[test]
    fn a_partition_is_reported_once_and_in_addition_to_a_node_that_is_down() {
        let reports = [
            node(1, &[2, 3, 4, 5]),
            node(2, &[1, 5]),
            node(3, &[1, 5]),
            node(4, &[1, 5]),
            NodeReport::default(),
        ];
        let expected = [
            "4 of 5 nodes respond. No response from n5. The other nodes act as fallback nodes, and hand off the \
             missed writes later.",
            "The network is partitioned between n1 on one side and n2, n3, n4 on the other.",
        ];
        assert_eq!(problems(&reports), expected);
    }

    #[test]
    fn a_link_that_fails_in_one_direction_is_reported() {
        let reports = [1, 2, 3, 4, 5].map(|id| node(id, if id == 4 { &[2] } else { &[] }));
        let expected = "The network is partitioned between n2 on one side and n4 on the other.";
        assert_eq!(problems(&reports), [expected]);
    }

    #[test]
    fn a_cut_link_is_named_with_its_direction() {
        let mut reports = [&[2][..], &[1], &[4], &[3], &[]]
            .into_iter()
            .zip(1..)
            .map(|(suspected, id)| node(id, suspected))
            .collect::<Vec<_>>();
        for (at, member, contact) in
            [(0, 1, "relayed"), (1, 0, "relayed"), (2, 3, "relayed"), (3, 2, "incoming")]
        {
            reports[at].json["members"][member]["contact"] = contact.into();
        }
        let expected = [
            "The link between n1 and n2 is cut.",
            "The link from n4 to n3 is cut in this direction.",
        ];
        assert_eq!(problems(&reports), expected);
    }

    #[test]
    fn a_removed_node_that_still_runs_is_named_and_the_network_is_not_blamed() {
        let mut reports = [1, 2, 3, 4, 5].map(|id| node(id, &[]));
        for report in &mut reports {
            report.json["members"].as_array_mut().unwrap().pop();
        }
        reports[4].json["role"] = "removed".into();
        assert_eq!(problems(&reports), ["n5 was removed from the cluster, but still runs."]);
        reports[4].json["role"] = STARTING_ROLE.into();
        let expected = "n5 is not a member of the cluster: it was removed, or has not joined yet.";
        assert_eq!(problems(&reports), [expected]);
    }

    #[test]
    fn an_old_copy_is_named_once_even_if_only_the_others_report_it() {
        let mut reports = [1, 2, 3, 4, 5].map(|id| node(id, if id == 5 { &[] } else { &[5] }));
        reports[0].json["members"][4]["oldCopy"] = true.into();
        reports[4].json["role"] = "old-copy".into();
        let expected = framework::Exclusion::OldCopy.problem("n5");
        assert_eq!(problems(&reports), [expected.as_str()]);
        assert!(problems(&reports[..4]).contains(&expected));
    }

    #[test]
    fn a_starting_node_is_not_mistaken_for_a_node_that_needs_a_leader() {
        let mut reports = [1, 2, 3, 4, 5].map(|id| node(id, if id == 5 { &[] } else { &[5] }));
        reports[4].json["role"] = STARTING_ROLE.into();
        assert_eq!(problems(&reports), ["n5 has started, but does not serve requests yet."]);
    }
}
