//! Follows the pages in `docs/deploy`: runs each command as written, on simulated hosts.
//!
//! ```text
//! page          parses a page into blocks of commands, each with the hosts that it is for
//! hosts         runs a block with bash on a simulated host; every command must succeed
//! typed_pages   one test each for the README, the pages about the systems, and the course
//! typed         runs the commands of such a page on one machine, and compares their output with the page
//! files         checks the units, manifests and compose files in `deploy/`
//! ```

mod class;
mod disaster;
mod files;
pub(crate) mod hosts;
mod load;
mod lost_volume;
pub(crate) mod page;
mod repairs;
mod typed;
mod typed_pages;

use harness::next_program;
use harness::program;
use hosts::Hosts;
use kernel::FormatVersion;
use load::Load;
use page::{Step, steps};

/// Runs the steps of a page, after those of the pages that it builds on.
fn follow(pages: &[&str]) {
    let mut hosts = Hosts::new(pages[pages.len() - 1]);
    for page in pages {
        do_steps(&mut hosts, page);
    }
}

fn do_steps(hosts: &mut Hosts, page: &str) {
    for step in steps(page) {
        match step {
            Step::Commands { host, text } => hosts.run(&host, &text),
            Step::Death { host } => hosts.kill(&host),
        }
    }
}

#[test]
fn a_cluster_is_set_up_on_three_hosts() {
    follow(&["hosts.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn nodes_and_clients_have_certificates() {
    follow(&["security.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn a_dead_node_is_replaced() {
    follow(&["hosts.md", "replace-node.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn a_disk_is_replaced() {
    follow(&["hosts.md", "replace-disk.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn a_cluster_grows_and_shrinks() {
    follow(&["grow.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only pages` runs it"]
fn nodes_are_restarted_one_after_the_other() {
    follow(&["hosts.md", "rolling-restart.md"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only upgrade` runs it"]
fn a_new_version_is_installed_without_a_failed_request() {
    let next = next_program();
    let mut hosts = Hosts::new("upgrade.md");
    do_steps(&mut hosts, "hosts.md");
    let load = Load::start(hosts.client_addresses(3));
    hosts.install(&next, "/usr/local/bin/archipel-new");
    do_steps(&mut hosts, "upgrade.md");
    load.end();
    // A downgrade is impossible once the cluster writes data that the old version cannot read.
    hosts.install(program(), "/usr/local/bin/archipel");
    let args = format!("this program reads up to format {}", FormatVersion::LATEST);
    hosts.run(
        "host3",
        &format!("systemctl stop archipel\n! $EXEC_START >said 2>&1\ngrep '{args}' said"),
    );
}

#[test]
fn every_page_with_commands_is_tested() {
    let followed = concat!(include_str!("mod.rs"), include_str!("disaster.rs"));
    for (name, text) in page::all() {
        let mention = format!("\"{name}\"");
        assert!(!text.contains("```sh host") || followed.contains(&mention), "{name}");
    }
}
