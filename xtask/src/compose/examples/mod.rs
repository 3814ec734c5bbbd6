//! Starts the numbered folders of `examples/` under Compose, and runs the three experiments of each README.

mod chat;
mod queue;
mod replicas;

use std::{
    fs,
    io::{self, Read, Write},
    net::TcpStream,
    path::Path,
};

use harness::{TIMEOUT, sweep};

use super::{course::Learner, projects::move_ports};

/// A folder of `examples/`.
pub(super) struct Example {
    name: &'static str,
    /// The project whose solution it is.
    pub(super) project: &'static str,
    experiments: fn(&RunningExample<'_>),
}

pub(super) const EXAMPLES: [Example; 4] = [
    Example { name: "01-queue", project: "queue-server", experiments: queue::experiments },
    Example { name: "02-store", project: "store-server", experiments: replicas::store_experiments },
    Example { name: "03-chat", project: "chat-server", experiments: chat::experiments },
    Example {
        name: "04-consensus",
        project: "raft-database",
        experiments: replicas::consensus_experiments,
    },
];

/// Tries every example, in both languages if the sweep is exhaustive.
///
/// # Errors
/// If an example cannot be copied.
///
/// # Panics
/// If a system does not start, or does not behave as its README says.
pub(super) fn check(root: &Path, learner: &Learner) -> Result<(), String> {
    for example in &EXAMPLES {
        for language in sweep::sample(example.project, ["python", "typescript"]) {
            let running = RunningExample::start(root, learner, example.name, language)
                .map_err(|error| format!("examples/{}/{language}: {error}", example.name))?;
            (example.experiments)(&running);
            assert_eq!(running.inspect("docker compose ps --quiet --status exited").trim(), "");
            running.type_command("docker compose down --volumes");
            println!("compose: the experiments of examples/{} work in {language}", example.name);
        }
    }
    Ok(())
}

/// A copy of an example in one language, with its containers.
struct RunningExample<'a> {
    learner: &'a Learner,
    name: &'static str,
    /// The copy, below the learner's home folder.
    folder: String,
    readme: String,
    /// The port that replaces 4000. Node `n` listens `n` ports above it.
    first_port: u16,
}

impl<'a> RunningExample<'a> {
    fn start(
        root: &Path,
        learner: &'a Learner,
        name: &'static str,
        language: &str,
    ) -> io::Result<Self> {
        let original = root.join("examples").join(name);
        let folder = format!("{name}-{language}");
        let copy = learner.home().join(&folder);
        fs::create_dir(&copy)?;
        for entry in folder_listing::read_dir(original.join(language))? {
            let entry = entry?;
            // Subfolders are skipped: they hold data or packages left by a run without Docker.
            if entry.path().is_file() {
                fs::copy(entry.path(), copy.join(entry.file_name()))?;
            }
        }
        let readme = fs::read_to_string(original.join("README.md"))?;
        let first_port = move_ports(&copy.join("compose.yaml"));
        let running = Self { learner, name, folder, readme, first_port };
        running.type_command("docker compose up --build --detach");
        Ok(running)
    }

    /// Runs a command of the README.
    fn type_command(&self, command: &str) {
        self.assert_in_readme(command);
        self.learner.run(&self.folder, command);
    }

    /// Runs a command that the README shows for the node n3, with another node in its place.
    fn type_command_for_node(&self, command: &str, node: u16) {
        self.assert_in_readme(command);
        let adapted = command
            .replace("n3", &format!("n{node}"))
            .replace("peer3", &format!("peer{node}"))
            .replace(self.name, &Learner::compose_project(&self.folder));
        self.learner.run(&self.folder, &adapted);
    }

    fn assert_in_readme(&self, command: &str) {
        let is_shown = self.readme.lines().any(|line| line == command)
            || self.readme.contains(&format!("`{command}`"));
        assert!(is_shown, "examples/{}/README.md lacks `{command}`", self.name);
    }

    /// The output of a command that only looks at the containers.
    fn inspect(&self, command: &str) -> String {
        self.learner.run(&self.folder, command)
    }

    /// Connects to a node, or to the queue if `node` is 0.
    fn connect(&self, node: u16) -> Option<TcpStream> {
        let stream = TcpStream::connect(("127.0.0.1", self.first_port + node)).ok()?;
        stream.set_read_timeout(Some(TIMEOUT)).ok()?;
        Some(stream)
    }
}

/// Sends bytes, and returns what arrives until it contains `expected`.
fn ask(stream: &mut TcpStream, request: &[u8], expected: &str) -> Option<String> {
    stream.write_all(request).ok()?;
    let mut text = String::new();
    let mut buffer = [0; 4096];
    while !text.contains(expected) {
        let count = stream.read(&mut buffer).ok().filter(|count| *count > 0)?;
        text += &String::from_utf8_lossy(&buffer[..count]);
    }
    Some(text)
}
