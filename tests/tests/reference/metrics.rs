//! The page of the metrics, from `GET /metrics` of a node of each system.

use std::{collections::BTreeSet, path::Path};

use super::{literals_after, sources, table};

/// A table for each set of systems that have the same metrics. `scrapes` has the metrics of each system.
pub(super) fn page(scrapes: &[(&str, String)]) -> String {
    let mut groups: Vec<(Vec<&str>, Vec<Vec<String>>)> = Vec::new();
    let mut names = BTreeSet::new();
    let lines = scrapes.iter().flat_map(|(_, text)| text.lines());
    for (name, help) in lines.filter_map(|line| line.strip_prefix("# HELP ")?.split_once(' ')) {
        if !names.insert(name) {
            continue;
        }
        let type_line = format!("# TYPE {name} ");
        let having: Vec<_> = scrapes.iter().filter(|(_, text)| text.contains(&type_line)).collect();
        let lines = || having.iter().flat_map(|(_, text)| text.lines());
        let kind = lines().find_map(|line| line.strip_prefix(&type_line)).unwrap();
        let labels: BTreeSet<String> = lines().flat_map(|line| labels(line, name)).collect();
        let labels = Vec::from_iter(labels).join(", ");
        let row = vec![format!("`{name}`"), kind.to_owned(), labels, help.to_owned()];
        let systems: Vec<&str> = having.iter().map(|(system, _)| *system).collect();
        match groups.iter_mut().find(|(known, _)| *known == systems) {
            Some((_, rows)) => rows.push(row),
            None => groups.push((systems, vec![row])),
        }
    }
    check_complete(&names);
    groups.sort_by_key(|(systems, _)| usize::MAX - systems.len());
    let mut page = String::new();
    for (systems, rows) in groups {
        let names: Vec<String> = systems.iter().map(|system| format!("`{system}`")).collect();
        let title = if systems.len() == scrapes.len() {
            "Every node".to_owned()
        } else {
            format!("Nodes of {}", names.join(", "))
        };
        page.push_str(&format!("## {title}\n\n"));
        page.push_str(&table(&["metric", "type", "labels", "meaning"], &rows));
    }
    page
}

/// The names of the labels, if the line is a sample of this metric.
fn labels(line: &str, metric: &str) -> Vec<String> {
    let rest = line.strip_prefix(metric).unwrap_or_default();
    let Some(pairs) = rest.strip_prefix('{').or_else(|| rest.strip_prefix("_count{")) else {
        return Vec::new();
    };
    let names = pairs.split("\",").filter_map(|pair| pair.split('=').next());
    names.map(|name| format!("`{name}`")).collect()
}

/// Fails if the code defines a metric that no node has shown.
fn check_complete(shown: &BTreeSet<&str>) {
    let mut missing = Vec::new();
    for code in sources(Path::new("servers")) {
        for call in ["page.counter(", "page.gauge(", "page.describe("] {
            missing.extend(literals_after(&code, call));
        }
    }
    missing.retain(|name| !shown.iter().any(|shown| shown.ends_with(name)));
    assert!(missing.is_empty(), "no example makes a node show {missing:?}");
}
