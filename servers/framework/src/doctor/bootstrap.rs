//! Problems after data folders were lost: two clusters with the same options, a lost majority, a fenced node.

use api::node::{Founder, KnownMember};
use host_io::{ANOTHER_DISK, FENCED, TWO_CLUSTERS};

use super::{
    ClusterRules,
    cluster::with_names,
    finding::{Finding, Severity},
    node_report::NodeReport,
    old_copy::{self, is_old_copy},
};

/// Checks for lost folders, and applies `rules` unless their advice, such as to replace a node, could destroy data.
pub(super) fn check(
    reports: &[NodeReport],
    reference: &NodeReport,
    rules: ClusterRules,
) -> Vec<Finding> {
    let mut findings = old_copy::check(reports, reference);
    for report in reports {
        if report.is_fenced() && !is_old_copy(reports, &report.status.node.id) {
            findings.push(fenced_node(report, reference));
        }
    }
    if let Some(finding) = two_clusters(reports).or_else(|| lost_majority(reports, reference)) {
        findings.insert(0, finding);
    } else if !reference.is_fenced() {
        findings.extend(rules(reports, reference));
        findings.extend(absent_founders(reports, reference));
    }
    findings
}

fn founders(report: &NodeReport) -> impl Iterator<Item = &Founder> {
    report.status.bootstrap.iter().flat_map(|bootstrap| &bootstrap.founders)
}

/// Why nodes refuse each other, whether they are members or not.
pub(super) fn refusals(reports: &[NodeReport]) -> impl Iterator<Item = &String> {
    let conflicts = reports.iter().flat_map(|it| &it.status.bootstrap).flat_map(|it| &it.conflicts);
    conflicts.chain(reports.iter().flat_map(NodeReport::members).flat_map(|it| &it.refusal))
}

fn fenced_node(report: &NodeReport, reference: &NodeReport) -> Finding {
    let severity = if reference.is_fenced() { Severity::Unavailable } else { Severity::Problem };
    let problem = format!("{} at {} is fenced.", report.name(), report.address);
    Finding::problem("fenced", problem, format!("It {FENCED}")).with(severity)
}

/// The two clusters may have noticed each other, or only this machine may reach both.
fn two_clusters(reports: &[NodeReport]) -> Option<Finding> {
    let noticed = refusals(reports).find(|reason| reason.contains(TWO_CLUSTERS)).cloned();
    let mut pairs = reports.iter().flat_map(|one| reports.iter().map(move |other| (one, other)));
    let reason = noticed.or_else(|| pairs.find_map(|(one, other)| disagreement(one, other)))?;
    let reason = reports.iter().fold(reason, |text, report| with_names(&text, report));
    Some(Finding::problem(
        "two-clusters",
        format!("There are two clusters: {reason}"),
        "Each may have acknowledged writes that the other lacks. Do not remove or replace a node before its folder is \
         backed up: `archipel docs disaster` has the commands.",
    ))
}

fn disagreement(one: &NodeReport, other: &NodeReport) -> Option<String> {
    let known = |report| founders(report).filter(|founder| founder.disk.is_some());
    // A first member that has met none of the others cannot have acknowledged anything.
    let has_served =
        |report| known(report).count() > 1 || known(report).count() == founders(report).count();
    if one.status.cluster != other.status.cluster || !has_served(one) || !has_served(other) {
        return None;
    }
    let founder =
        one.status.bootstrap.as_ref()?.disputed_founder(other.status.bootstrap.as_ref()?)?;
    Some(format!(
        "{} and {} began with different disks of node {}.",
        one.name(),
        other.name(),
        founder.id
    ))
}

/// So many voters have lost their disks, or have never had data, that the others are no majority.
fn lost_majority(reports: &[NodeReport], reference: &NodeReport) -> Option<Finding> {
    let is_erased = |member: &&KnownMember| {
        let text = format!("node {} {ANOTHER_DISK}", member.id);
        refusals(reports).any(|reason| reason.contains(&text)) || is_old_copy(reports, &member.id)
    };
    let voters = || reference.members().iter().filter(|member| member.part == "voter");
    let mut erased: Vec<&str> = voters().filter(is_erased).map(|it| it.name.as_str()).collect();
    let intact = voters().filter(|it| !is_erased(it) && !is_absent(it, reference)).count();
    let has_majority = intact > voters().count() / 2 || reference.status.role == "leader";
    if erased.is_empty() || has_majority || reference.is_fenced() {
        return None;
    }
    erased.sort_unstable();
    let problem = format!(
        "Only {intact} of {} voters still have the cluster's data, so acknowledged writes may be lost. These have \
         an old copy of their folder, or another disk than before: {}.",
        voters().count(),
        erased.join(", ")
    );
    let advice = "If their disks are just not mounted, stop those nodes and mount them. Otherwise keep the remaining \
                  folders, and follow \"A majority is lost for good\" in `archipel docs disaster`.";
    Some(Finding::problem("lost-majority", problem, advice).with(Severity::Unavailable))
}

fn is_absent(member: &KnownMember, reference: &NodeReport) -> bool {
    founders(reference).any(|founder| founder.id == member.id && founder.disk.is_none())
}

/// Nothing in a new cluster shows whether a first member that is down has the data of an earlier one.
fn absent_founders(reports: &[NodeReport], reference: &NodeReport) -> Vec<Finding> {
    let down = super::unresponsive_members(reports, reference).into_iter();
    let finding = |member: &KnownMember| {
        Finding::problem(
            "never-seen",
            format!("{} is a first member, but this cluster has never been in contact with it.", member.name),
            "Start it. If it has run before, the other nodes have lost their data, and its folder may be the only \
             copy: do not delete it.",
        )
        .with(Severity::Hint)
    };
    down.filter(|member| is_absent(member, reference)).map(finding).collect()
}
