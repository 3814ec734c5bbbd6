//! The pages in a real browser, with a folder for each large page. `cargo xtask ci --only play` installs the browsers
//! and runs these tests.

mod accessibility;
mod book;
mod chat;
mod class_board;
mod cluster_page;
mod dns_rebinding;
pub(crate) mod drivers;
pub(crate) mod editor;
mod lab_serve;
mod lab_up;
mod other_origins;
mod player;
mod readme_picture;
mod shop;
mod sim_and_check_reports;
mod upgrade;

use harness::{Process, archipel};

use drivers::chromium::Browser;

/// A running `archipel play` or `archipel learn`, on its own port.
struct PlayServer {
    _process: Process,
    address: String,
}

impl PlayServer {
    fn start() -> Self {
        Self::with(&[])
    }

    /// Starts a server whose clusters run in the program, not in the page.
    fn native() -> Self {
        Self::with(&["--native"])
    }

    fn with(options: &[&str]) -> Self {
        Self::run(&[&["play"], options].concat(), "The cluster is at ")
    }

    /// Runs a command that serves a page. It prints the address after `announcement`.
    fn run(args: &[&str], announcement: &str) -> Self {
        let mut command = archipel();
        // The pages are those of an installed program, wherever the tests are built.
        command.env("ARCHIPEL_COMMAND", "archipel");
        let process = Process::watch(command.args(args).args(["--no-open", "--port", "0"]));
        let address = process.wait_for_line(announcement).replace(announcement, "");
        Self { _process: process, address }
    }
}

/// Opens the page with this fragment in its address, and waits for a cluster. Animations are turned off to save time.
fn open(server: &PlayServer, browser: &mut Browser, hash: &str, preferences: &[(&str, &str)]) {
    browser.prefer(&[&[("prefers-reduced-motion", "reduce")], preferences].concat());
    browser.open(&format!("{}{hash}", server.address));
    browser.wait_for("!!document.body?.classList.contains('ready')");
}

fn click(browser: &mut Browser, selector: &str) {
    browser.wait_for(&format!("document.querySelector({selector:?}) !== null"));
    browser.evaluate(&format!("document.querySelector({selector:?}).click()"));
}
