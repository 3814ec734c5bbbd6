//! `archipel doctor`: finds out what is wrong with a cluster, and says what to do.
//!
//! ```text
//! node_report: status and clock of each node ─▶ framework::doctor: the checks of them ─┬▶ findings ─▶ exit code
//!                          folder, entry: the data of a node on this machine ──────┘
//! ```

mod entry;
mod folder;
mod node_report;

use std::{path::PathBuf, time::Duration};

use clap::{ArgMatches, Args, parser::ValueSource};
use client::Cluster;
use command::{
    cluster::ClusterOptions,
    exit::{CommandResult, Exit},
    invocation::adapt,
    table::{escape_lines, print_json},
};
use framework::doctor::{Finding, NodeReport, Severity, check, check_replicated, reference};
use node::addresses_file;
use serde_json::json;
use tokio::time::sleep;

/// The pause between two checks, which is longer than an election.
const CHECK_PAUSE: Duration = Duration::from_secs(1);
/// If the findings change with every check, the last ones are reported.
const CHECKS_MAX: u32 = 5;

/// Find out what is wrong with a cluster, and what to do.
///
/// Checks for nodes that do not respond, a lost majority, a missing leader, members that are far behind, full and slow
/// disks, replaced disks, removed nodes, certificates that expire soon, clocks and versions that differ, and unfinished
/// membership changes. Warns if other machines can administer the cluster without credentials.
#[derive(Args, Debug)]
#[command(after_help = "\
Exit codes:
  0  no problems, or only a warning
  3  the cluster cannot serve clients: no response, no majority or no leader
  6  the data in --dir is damaged
  7  there is a problem, but the cluster serves clients

Examples:
  archipel doctor
  archipel doctor --cluster 192.0.2.1:3000 --json
  archipel doctor --dir /var/lib/archipel/node
  archipel doctor --dir /var/lib/archipel/node --refuse-entry 4711")]
pub(crate) struct DoctorOptions {
    /// Also check the data folder of a node on this machine, and measure its disk. Without --cluster, the cluster is
    /// the one that this node belongs to.
    #[arg(long, value_name = "FOLDER")]
    dir: Option<PathBuf>,
    /// Make the node in --dir refuse the log entry at which it stopped. This is the last resort if all members stop
    /// there: stop all of them, and have each refuse the entry.
    #[arg(long, value_name = "INDEX", requires = "dir")]
    refuse_entry: Option<u64>,
    /// Confirm that the running members have refused this entry too. Needed only for a member that was down when the
    /// others refused the entry.
    #[arg(long, requires = "refuse_entry")]
    others_refused: bool,
    #[command(flatten)]
    cluster: ClusterOptions,
}

/// Runs the checks and prints the findings.
pub(crate) async fn run(options: &DoctorOptions, matches: &ArgMatches) -> CommandResult {
    let own_matches = matches.subcommand_matches("doctor").expect("the command is doctor");
    let is_given = own_matches.value_source("cluster") != Some(ValueSource::DefaultValue);
    let addresses = if is_given { None } else { options.dir.as_deref().map(addresses_file::read) };
    let is_unknown = addresses.as_ref().is_some_and(Vec::is_empty);
    let cluster = match addresses.filter(|addresses| !addresses.is_empty()) {
        Some(addresses) => options.cluster.cluster_at(&addresses)?,
        None => options.cluster.cluster()?,
    };
    if let (Some(dir), Some(index)) = (&options.dir, options.refuse_entry) {
        let running =
            if options.others_refused { vec![] } else { node_report::request_all(&cluster).await };
        return entry::refuse(dir, index, &running);
    }
    // The cluster at the default addresses may not be the folder's cluster, so it is not checked if the folder's
    // addresses are unknown.
    let (reports, mut findings) =
        if is_unknown { Default::default() } else { check_until_stable(&cluster).await };
    if let Some(dir) = &options.dir {
        findings.extend(folder::check(dir, &reports, is_unknown)?);
    }
    findings.sort_by_key(|finding| finding.severity == Severity::Hint);
    let exit = worst_exit(&findings);
    if options.cluster.json {
        let items: Vec<_> = findings.iter().map(Finding::json).collect();
        print_json(&json!({ "healthy": exit == Exit::Success, "findings": items }));
    } else {
        print(&findings, reports.iter().filter(|report| report.responded()).count(), exit);
    }
    Ok(exit)
}

/// Repeats the checks until two consecutive rounds agree, because an election or a briefly busy node is not a problem.
async fn check_until_stable(cluster: &Cluster) -> (Vec<NodeReport>, Vec<Finding>) {
    let (mut reports, mut findings) = check_once(cluster).await;
    for _ in 1..CHECKS_MAX {
        if findings.is_empty() {
            break;
        }
        sleep(CHECK_PAUSE).await;
        let previous: Vec<&str> = findings.iter().map(|finding| finding.code).collect();
        let (new_reports, new_findings) = check_once(cluster).await;
        let is_stable = new_findings.iter().map(|finding| finding.code).eq(previous);
        reports = new_reports;
        findings = new_findings;
        if is_stable {
            break;
        }
    }
    (reports, findings)
}

async fn check_once(cluster: &Cluster) -> (Vec<NodeReport>, Vec<Finding>) {
    let reports = node_report::request_all(cluster).await;
    let system =
        reference(&reports).and_then(|report| node::system::by_name(&report.status.system).ok());
    let findings =
        check(&reports, system.map_or(check_replicated, |system| system.spec().api.check_cluster));
    (reports, findings)
}

fn print(findings: &[Finding], responding: usize, exit: Exit) {
    for finding in findings {
        println!("{}\n", escape_lines(&adapt(&finding.to_string())));
    }
    if exit == Exit::Success {
        let has_warning = findings.iter().any(|finding| finding.severity == Severity::Warning);
        let verdict = if has_warning {
            "The cluster works, but see the warning above"
        } else {
            "No problems found"
        };
        println!("{verdict}. Responding nodes: {responding}.");
    }
}

/// The exit code of the most severe finding: a cluster that serves nobody, then damaged data, then the rest.
fn worst_exit(findings: &[Finding]) -> Exit {
    let has = |severity| findings.iter().any(|finding| finding.severity == severity);
    let exits = [
        (Severity::Unavailable, Exit::Unavailable),
        (Severity::Damaged, Exit::Damaged),
        (Severity::Problem, Exit::ProblemsFound),
    ];
    let worst = exits.into_iter().find(|(severity, _)| has(*severity));
    worst.map_or(Exit::Success, |(_, exit)| exit)
}
