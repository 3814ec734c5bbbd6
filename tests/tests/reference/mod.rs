//! Generates the pages in `docs/reference` from the program, and fails if a page differs.
//!
//! `UPDATE_GOLDENFILES=1 cargo test --test end-to-end reference::` writes them again. The text of a page above the line
//! [`MARKER`] is written by hand, and stays.

mod api;
mod errors;
mod examples;
mod metrics;
mod openapi;
mod options;
mod websocket;

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use examples::Examples;
use harness::http::get;

use crate::{operations::access::rights::SYSTEMS, support::steady::start_node};

/// The line below which a page is generated.
const MARKER: &str = "<!-- Generated from here on: UPDATE_GOLDENFILES=1 cargo test --test end-to-end reference:: -->\n";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The code of all Rust files below a folder of the repository, without their unit tests.
fn sources(folder: &Path) -> Vec<String> {
    let mut texts = Vec::new();
    for entry in folder_listing::read_dir(root().join(folder)).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() && !path.ends_with("tests") {
            texts.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(path).unwrap();
            texts.push(text.split("#[cfg(test)]\nmod tests").next().unwrap().to_owned());
        }
    }
    texts
}

/// The names in string literals that directly follow `prefix`, whatever white space the code has.
fn literals_after(code: &str, prefix: &str) -> Vec<String> {
    let code: String = code.split_whitespace().collect();
    let is_name = |name: &&str| {
        !name.is_empty()
            && name.chars().all(|character| character.is_ascii_alphanumeric() || character == '_')
    };
    let prefix = format!("{prefix}\"");
    let literals = code.split(&prefix).skip(1).filter_map(|rest| rest.split('"').next());
    literals.filter(is_name).map(str::to_owned).collect()
}

/// A Markdown table, followed by an empty line.
fn table(head: &[&str], rows: &[Vec<String>]) -> String {
    let mut text = format!("| {} |\n|{}\n", head.join(" | "), "---|".repeat(head.len()));
    for row in rows {
        let cells: Vec<String> = row.iter().map(|cell| cell.replace('|', "\\|")).collect();
        text.push_str(&format!("| {} |\n", cells.join(" | ")));
    }
    text + "\n"
}

/// Compares the generated part of a page with `generated`, or replaces it.
#[track_caller]
fn check_page(name: &str, generated: &str) {
    let path = format!("docs/reference/{name}.md");
    let page = read(&path);
    let (introduction, known) = page.split_once(MARKER).expect("a page has the marker");
    let generated = format!("\n{}\n", generated.trim_end());
    let old = examples::comparable(known);
    let new = examples::comparable(&generated);
    if old == new {
        return;
    }
    let same = old.iter().zip(&new).take_while(|(old, new)| old == new).count();
    assert!(
        env::var_os("UPDATE_GOLDENFILES").is_some(),
        "{path} is out of date; run this test again with UPDATE_GOLDENFILES=1\n   page: {:?}\nprogram: {:?}",
        old.get(same),
        new.get(same)
    );
    fs::write(root().join(path), format!("{introduction}{MARKER}{generated}")).unwrap();
}

#[test]
fn the_pages_of_the_apis_and_the_metrics_are_current() {
    let shared = api::shared_routes();
    let mut metrics = Vec::new();
    // The market is skipped, because its routes are just those of the shop and of the bank.
    for &(system, _) in SYSTEMS.iter().filter(|(system, _)| *system != "market") {
        let (cluster, port) = start_node(system, &[]);
        cluster.wait_for_latest_format();
        let mut examples = Examples::default();
        let bank = (system == "shop").then(|| start_node("bank", &[]));
        if let Some((bank, bank_port)) = &bank {
            examples.run("bank", *bank_port);
            examples.set("bank", &bank.addresses());
        }
        if system == "chat" {
            check_page("websocket", &websocket::page(port));
        }
        if system == "kv" {
            check_page("http", &api::shared_page(&shared, &examples.run("node", port)));
        }
        let page = api::system_page(system, &shared, &examples.run(system, port));
        check_page(&format!("http-{system}"), &page);
        metrics.push((system, get(port, "/metrics").text));
    }
    check_page("metrics", &metrics::page(&metrics));
}

#[test]
fn the_page_of_the_node_options_is_current() {
    check_page("node-options", &options::page());
}

#[test]
fn the_page_of_the_error_codes_is_current() {
    check_page("errors", &errors::page());
}
