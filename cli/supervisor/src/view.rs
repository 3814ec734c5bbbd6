//! The output of `archipel up`: a live table on a terminal, otherwise a line for each change.

use std::{
    collections::VecDeque,
    env,
    io::{IsTerminal, Write, stdout},
    path::{Path, PathBuf},
};

use command::{
    live_lines::{LiveLines, wrap_command},
    table::{Table, terminal_width},
};
use framework::doctor::LEADERLESS_ROLE;
use node::system::{ClusterAccess, System};

use crate::{controls::Access, folder::ClusterFolder, health::Health};

const INDENT: &str = "  ";
/// How many of the last events the table shows.
const EVENTS_SHOWN: usize = 6;

/// A row of the table: one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeRow {
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) process_id: Option<u32>,
    /// True if it was stopped with the controls.
    pub(crate) is_held: bool,
    pub(crate) is_paused: bool,
    pub(crate) health: Option<Health>,
}

impl NodeRow {
    /// The status of a node that runs and responds.
    pub(crate) fn running(&self) -> Option<&Health> {
        if self.state() == "running" { self.health.as_ref() } else { None }
    }

    /// The state of the process, for people and programs.
    pub(crate) const fn state(&self) -> &'static str {
        match (self.process_id, &self.health) {
            (None, _) if self.is_held => "stopped",
            (None, _) => "down",
            _ if self.is_held => "stopping",
            _ if self.is_paused => "paused",
            (Some(_), None) => "starting",
            (Some(_), Some(_)) => "running",
        }
    }
}

/// The output and its current state.
#[derive(Debug)]
pub(crate) struct View {
    is_terminal: bool,
    /// The start of each line that is not part of a table.
    prefix: String,
    /// The URL of the cluster's page, including the access token for its controls.
    page: String,
    /// The path of the data.
    folder: String,
    system: System,
    program: String,
    /// The arguments that every command needs if the cluster uses TLS.
    cacert_args: String,
    first_address: String,
    /// The first node's port for the system's native protocol.
    native_port: Option<u16>,
    events: VecDeque<String>,
    live: LiveLines,
    is_ready: bool,
    has_shown_page: bool,
}

impl View {
    /// The output for the cluster in `folder`.
    pub(crate) fn new(folder: &ClusterFolder, authority: Option<&Path>, access: &Access) -> Self {
        let cacert_args = authority.map(|file| format!(" --cacert {}", file.display()));
        let cacert_args = cacert_args.unwrap_or_default();
        let scheme = if cacert_args.is_empty() { "http" } else { "https" };
        let system = folder.system();
        Self {
            is_terminal: stdout().is_terminal(),
            prefix: String::new(),
            page: format!("{scheme}://localhost:{}/cluster/#up={access}", folder.ports().client),
            folder: folder.path().display().to_string(),
            system,
            program: program(),
            cacert_args,
            first_address: format!("127.0.0.1:{}", folder.ports().client),
            native_port: folder.ports().native,
            events: VecDeque::new(),
            live: LiveLines::default(),
            is_ready: false,
            has_shown_page: false,
        }
    }

    /// Prints lines that begin with `name` instead of a table.
    pub(crate) fn with_prefix(self, name: &str) -> Self {
        Self { is_terminal: false, prefix: format!("{name}: "), ..self }
    }

    /// Reports an event.
    pub(crate) fn event(&mut self, sentence: &str) {
        if !self.is_terminal {
            print_line(&format!("{}{sentence}", self.prefix));
            return;
        }
        if self.events.len() == EVENTS_SHOWN {
            self.events.pop_front();
        }
        self.events.push_back(sentence.to_owned());
    }

    /// Shows the current state of the nodes, and which links are cut.
    pub(crate) fn show(&mut self, rows: &[NodeRow], cut_links: &[(&str, &str)]) {
        if !self.is_terminal {
            return self.print_when_ready(rows);
        }
        let lines = self.lines(rows, cut_links, terminal_width());
        // If standard output is closed, the cluster goes on.
        let _ = self.live.show(&lines);
    }

    fn print_when_ready(&mut self, rows: &[NodeRow]) {
        let is_ready =
            self.find_contact(rows).is_some() && rows.iter().all(|row| row.health.is_some());
        if is_ready && !self.is_ready {
            let scheme = if self.cacert_args.is_empty() { "http://" } else { self.scheme() };
            let addresses: Vec<String> =
                rows.iter().map(|row| format!("{scheme}{}", row.address)).collect();
            let addresses = addresses.join(", ");
            if !self.has_shown_page {
                print_line(&format!("{}The page of the cluster is {}", self.prefix, self.page));
                self.has_shown_page = true;
            }
            print_line(&format!(
                "{}All nodes are up. Clients can connect to {addresses}.",
                self.prefix
            ));
        }
        self.is_ready = is_ready;
    }

    fn lines(&self, rows: &[NodeRow], cut_links: &[(&str, &str)], width: usize) -> Vec<String> {
        let mut table =
            Table::new(&["node", "role", "term", "commit", "applied", "address", "process"]);
        for row in rows {
            table.add_row(cells(row));
        }
        let state = match self.find_contact(rows) {
            Some(_) => "Open this page to use the cluster, and to break it.",
            None if self.system.has_leader() => "The nodes are electing a leader.",
            None => "The nodes are starting.",
        };
        let mut lines = vec![self.page.clone(), state.to_owned(), String::new()];
        // A leaderless system has neither terms nor a shared log, so a width of 0 drops those columns.
        let fitting = if self.system.has_leader() { width } else { 0 };
        let table = table.without_columns_to_fit(fitting, &["applied", "commit", "term"]);
        lines.extend(table.lines(width));
        if !cut_links.is_empty() {
            lines.push(format!("Cut: {}", describe_links(cut_links)));
        }
        lines.extend([String::new(), "In another terminal:".to_owned()]);
        lines.extend(self.examples(rows, width));
        lines.push(format!("Ctrl-C stops the nodes; their data stays in {}.", self.folder));
        lines.push(String::new());
        lines.extend(self.events.iter().cloned());
        lines
    }

    /// Commands for another terminal.
    fn examples(&self, rows: &[NodeRow], width: usize) -> Vec<String> {
        let port = |row: &NodeRow| row.address.rsplit(':').next().unwrap_or_default().to_owned();
        let ports: Vec<String> = rows.iter().map(port).collect();
        let is_usual = self.first_address == "127.0.0.1:3001" && rows.len() == 3;
        let mut cluster_args = self.cacert_args.clone();
        if !is_usual {
            cluster_args.push_str(&format!(" --cluster {}", ports.join(",")));
        }
        let last = rows.last().map_or(&self.first_address, |row| &row.address);
        let access = ClusterAccess {
            cacert_args: &self.cacert_args,
            first: format!("{}{}", self.scheme(), self.first_address),
            last: format!("{}{last}", self.scheme()),
            program: &self.program,
            cluster_args: &cluster_args,
            native_port: self.native_port,
        };
        let examples = (self.system.spec().example_commands)(&access);
        examples.iter().flat_map(|line| wrap_example(line, width)).collect()
    }

    /// The leader or, in a leaderless system, any node that serves clients.
    fn find_contact<'a>(&self, rows: &'a [NodeRow]) -> Option<&'a NodeRow> {
        let role = if self.system.has_leader() { "leader" } else { LEADERLESS_ROLE };
        rows.iter().find(|row| row.health.as_ref().is_some_and(|health| health.role == role))
    }

    /// The scheme in front of an address if the cluster uses TLS.
    const fn scheme(&self) -> &'static str {
        if self.cacert_args.is_empty() { "" } else { "https://" }
    }
}

/// Wraps an example to `width` characters: a command, and optionally four spaces and an explanation.
fn wrap_example(line: &str, width: usize) -> Vec<String> {
    let inner = width.saturating_sub(INDENT.len());
    let mut lines = match line.split_once("    ") {
        Some((command, about)) if line.chars().count() > inner => {
            let mut lines = wrap_command(command, inner);
            lines.push(format!("    ({about})"));
            lines
        }
        Some(_) => vec![line.to_owned()],
        None => wrap_command(line, inner),
    };
    lines.iter_mut().for_each(|line| line.insert_str(0, INDENT));
    lines
}

fn cells(row: &NodeRow) -> Vec<String> {
    let dash = || "-".to_owned();
    let process = row.process_id.map_or_else(dash, |id| id.to_string());
    let Some(health) = row.running() else {
        let role = row.state();
        let name = row.name.clone();
        let address = row.address.clone();
        return vec![name, role.to_owned(), dash(), dash(), dash(), address, process];
    };
    vec![
        row.name.clone(),
        health.role.clone(),
        health.term.to_string(),
        health.commit.to_string(),
        health.applied.to_string(),
        row.address.clone(),
        process,
    ]
}

/// "node1 ⇄ node2" for a link that is cut in both directions, "node1 → node2" for one direction.
fn describe_links(cut: &[(&str, &str)]) -> String {
    let is_cut = |from: &str, to: &str| cut.contains(&(from, to));
    let links = cut.iter().filter_map(|&(from, to)| match is_cut(to, from) {
        true if from > to => None,
        true => Some(format!("{from} ⇄ {to}")),
        false => Some(format!("{from} → {to}")),
    });
    links.collect::<Vec<_>>().join(", ")
}

/// How the user can call this program: as it was started, by its name if it is on the PATH, or by a relative path if it
/// is below the current folder.
fn program() -> String {
    if let Some(invocation) = command::invocation::current() {
        return invocation.words.clone();
    }
    let path = env::current_exe().unwrap_or_else(|_| "archipel".into());
    let same =
        |folder: PathBuf| folder.join("archipel").canonicalize().is_ok_and(|found| found == path);
    if env::split_paths(&env::var_os("PATH").unwrap_or_default()).any(same) {
        return "archipel".to_owned();
    }
    let here = env::current_dir().unwrap_or_default();
    let below = path.strip_prefix(&here).ok().map(|below| Path::new(".").join(below));
    below.unwrap_or(path).display().to_string()
}

fn print_line(sentence: &str) {
    print_raw(&format!("{sentence}\n"));
}

/// If standard output is closed, the cluster goes on.
fn print_raw(text: &str) {
    let mut out = stdout().lock();
    let _ = out.write_all(text.as_bytes());
    let _ = out.flush();
}

#[cfg(test)]
mod tests {
    use super::describe_links;

    #[test]
    fn a_link_is_listed_once() {
        let cut = [("node1", "node2"), ("node2", "node1"), ("node3", "node1")];
        assert_eq!(describe_links(&cut), "node1 ⇄ node2, node3 → node1");
    }
}
