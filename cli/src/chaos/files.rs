//! The files of a scenario, beside the logs of its nodes.

use std::{
    fs::{self, File},
    io::{self, BufWriter, Write},
    path::Path,
};

use ::chaos::{BrokenRule, Scenario, ScenarioReport, ScenarioVerdict};
use ::history_checker::History;

use super::{json, origin::Origin, page};
use crate::check::{self, history_file};

pub(super) const TIMELINE: &str = "timeline.html";
pub(super) const HISTORY: &str = "history.jsonl";
/// The page of `archipel check`.
pub(super) const HISTORY_PAGE: &str = "history.html";
const REQUESTS: &str = "requests.jsonl";

/// Removes the results of an earlier run, which could be taken for those of this one.
pub(super) fn remove_earlier(folder: &Path, scenarios: &[Scenario]) {
    let follow_up = scenarios.contains(&Scenario::PowerCut).then_some(Scenario::PowerCutLater);
    for scenario in scenarios.iter().chain(&follow_up) {
        for name in [TIMELINE, HISTORY, HISTORY_PAGE, REQUESTS] {
            let _ = fs::remove_file(folder.join(scenario.name()).join(name));
        }
    }
}

/// The `archipel check` page for the reported violation: for the violated model, or else for the affected key.
fn history_page(report: &ScenarioReport, history: History) -> Option<String> {
    let ScenarioVerdict::Violated(violation) = &report.verdict else { return None };
    if let BrokenRule::Model(model) = violation.rule {
        return check::page_of_model(HISTORY, history, model);
    }
    let key = report.operations[*violation.evidence.first()?].request["key"].as_str()?;
    check::page_of_key(HISTORY, &history, key)
}

pub(super) fn save(report: &mut ScenarioReport, origin: &Origin<'_>) -> io::Result<()> {
    if report.operations.is_empty() {
        return Ok(());
    }
    let create = |name| File::create(report.folder.join(name)).map(BufWriter::new);
    let mut requests = create(REQUESTS)?;
    for operation in &report.operations {
        writeln!(requests, "{}", json::of_operation(report, operation))?;
    }
    requests.flush()?;
    let mut has_history_page = false;
    if let Some(history) = report.history.take() {
        history_file::write(&history, create(HISTORY)?)?;
        if let Some(page) = history_page(report, history) {
            fs::write(report.folder.join(HISTORY_PAGE), page)?;
            has_history_page = true;
        }
    }
    fs::write(report.folder.join(TIMELINE), page::draw(report, origin, has_history_page))
}
