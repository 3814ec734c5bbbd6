//! [`Plan`]: turns the `system` of a manifest into the commands and variables of its processes.
//!
//! The nodes come first, and then the producer and the workers. The placeholders are those of
//! `docs/test/chaos-reference.md`, which calls the processes n1, n2 and so on, whatever their names are here.

use std::{env, fs, path};

use chaos::{NodeConfig, node_name};
use controls::Access;
use folder::{CourseError, CourseResult, LearnerFolder};
use labs::{System, SystemNode};
use node_tester::{language::Language, translate};
use process_runner::{ScratchFolder, Toolchain};
use projects::Server;

/// The maximum number of nodes for which a cluster on one machine has ports.
pub(super) const NODES_MAX: u16 = 9;
/// Identifies a copy of the labs' library. The copies that learners already have contain no version marker, but every
/// release sends this protocol text in its reply to an unknown request.
const LIBRARY_REFUSAL: &str = "this node has no handler for";

/// The settings that stay fixed while a system runs.
pub(super) struct Plan {
    pub(super) folder: LearnerFolder,
    /// The name of the lab or the project.
    pub(super) name: String,
    pub(super) system: System,
    /// The names of all processes.
    pub(super) names: Vec<String>,
    pub(super) language: Language,
    /// Holds the logs, and the temporary files that a killed node cannot remove.
    pub(super) scratch: ScratchFolder,
    is_project: bool,
    /// False if the nodes have different jobs, or the lab is about a single node.
    pub(super) is_resizable: bool,
    page_port: u16,
}

impl Plan {
    pub(super) fn new(
        folder: LearnerFolder,
        page_port: u16,
        node_count: Option<u16>,
        language: Language,
    ) -> CourseResult<Self> {
        if folder.given().exists()
            && !folder.has_lab_file()
            && !LearnerFolder::new(folder.path()).defines_a_lab()
        {
            let file = folder.path().join(folder::LAB_FILE);
            let file = file.display();
            return Err(CourseError::from(translate!(
                language,
                "There is no {file}. Go into the folder of a lab or a project, as in `cd work-queue`.",
                "Il n'y a pas de {file}. Allez dans le dossier d'un TP ou d'un projet, par exemple avec \
                 `cd work-queue`."
            )));
        }
        let project = folder.project(None);
        let (name, mut system) = match project {
            Some(project) => (project.name.clone(), project.system.clone()),
            None => folder.lab(None, language).map(|lab| (lab.name.clone(), lab.system.clone()))?,
        };
        let is_resizable =
            system.has_failover() && system.nodes.iter().all(|node| node.env.is_empty());
        if let Some(count) = node_count.filter(|count| usize::from(*count) != system.nodes.len()) {
            if !is_resizable {
                return Err(CourseError::from(translate!(
                    language,
                    "The system of {name} has a fixed number of nodes. Leave out --nodes.",
                    "Le système de {name} a un nombre fixe de nœuds. Retirez --nodes."
                )));
            }
            // A project counts its nodes from n1, and a lab from n0.
            let first = u16::from(project.is_some());
            let node = |number| SystemNode { name: format!("n{number}"), ..SystemNode::default() };
            system.nodes = (first..first + count).map(node).collect();
        }
        let nodes = system.nodes.iter().map(|node| node.name.clone());
        let names = nodes.chain(system.clients().map(|(name, _)| name)).collect();
        let scratch =
            ScratchFolder::new().map_err(|error| CourseError::of_file(&error, &env::temp_dir()))?;
        Ok(Self {
            folder,
            name,
            system,
            names,
            language,
            scratch,
            is_project: project.is_some(),
            is_resizable,
            page_port,
        })
    }

    /// The same system with another number of nodes.
    pub(super) fn resized(&self, node_count: u16) -> CourseResult<Self> {
        Self::new(
            LearnerFolder::at(self.folder.given()),
            self.page_port,
            Some(node_count),
            self.language,
        )
    }

    /// False for the producer and the workers.
    pub(super) const fn is_node(&self, process: usize) -> bool {
        process < self.system.nodes.len()
    }

    /// True if `archipel lab serve` runs the program of this process.
    pub(super) const fn is_served(&self, process: usize) -> bool {
        self.is_node(process) && !self.is_project
    }

    /// True for a server of ours that the learner's nodes rely on, such as the pet shop's store.
    pub(super) fn is_backend(&self, process: usize) -> bool {
        self.system
            .nodes
            .get(process)
            .is_some_and(|node| node.is_internal && node.supplied.is_some())
    }

    /// Loads the programs as they are saved now, and says how each process is started. A lab's nodes report their
    /// messages to `trace`.
    pub(super) fn load(&self, trace: &Access) -> CourseResult<(Vec<Server>, Vec<NodeConfig>)> {
        let programs = self.folder.load_system(&self.system, self.language)?;
        let configs = programs.iter().enumerate().map(|(process, program)| {
            if self.is_served(process) {
                self.served_node(process, program, trace)
            } else {
                Ok(self.plain_process(process, program))
            }
        });
        let configs = configs.collect::<CourseResult<_>>()?;
        Ok((programs, configs))
    }

    fn plain_process(&self, process: usize, program: &Server) -> NodeConfig {
        let address = |node: usize| format!("{{{}}}", node_name(node));
        let others = || {
            self.names
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != process && self.is_node(*other))
        };
        let peers: Vec<_> =
            others().map(|(node, name)| format!("{name}={}", address(node))).collect();
        let mut config = program.node_config(&self.names[process], &peers.join(","));
        let fill = |value: &String| {
            let named = others().find(|(_, name)| *value == format!("{{{name}}}"));
            named.map_or_else(|| value.clone(), |(node, _)| address(node))
        };
        config.env.extend(match self.system.nodes.get(process) {
            Some(node) => {
                node.env.iter().map(|(name, value)| (name.clone(), fill(value))).collect()
            }
            None if self.is_project => {
                vec![("QUEUE".into(), "127.0.0.1".into()), ("PORT".into(), "{n1.port}".into())]
            }
            None => vec![("QUEUE".into(), address(0))],
        });
        config
    }

    fn served_node(
        &self,
        node: usize,
        program: &Server,
        trace: &Access,
    ) -> CourseResult<NodeConfig> {
        let mut config = program.node_config(&self.names[node], "");
        let is_compiled =
            program.program().toolchain().is_some_and(|toolchain| toolchain.is_compiled);
        if is_compiled && self.system.nodes[node].supplied.is_none() {
            // `lab serve` needs the source to show the line of a panic.
            let main = self.folder.main(self.language)?;
            config.command = vec![path::absolute(&main).unwrap_or(main).display().to_string()];
        }
        let count = self.system.nodes.len();
        let peer = |peer: usize| match (&self.names[peer], node_name(peer)) {
            // Without a peer port, the proxies forward to the client port, which is what the workers need.
            (name, _) if count == 1 => format!("{name}=127.0.0.1:{{port}}"),
            (name, _) if peer == node => format!("{name}=127.0.0.1:{{port}}/{{peer_port}}"),
            (name, id) => format!("{name}=127.0.0.1:{{{id}.client_port}}/{{{id}.port}}"),
        };
        let peers = (0..count).map(peer).collect::<Vec<_>>().join(",");
        let name = &self.names[node];
        let port = self.page_port;
        let lang = self.language.tag();
        let probes = if self.uses_library() { " --probes" } else { "" };
        config.env.insert("ARCHIPEL_LAB_TRACE".to_owned(), trace.to_string());
        let serve = format!(
            "archipel lab serve{probes} --node {name} --peers {peers} --dir {{folder}} --lang {lang} \
             --allow-origins http://127.0.0.1:{port},http://localhost:{port} --"
        );
        config.command.splice(..0, serve.split(' ').map(str::to_owned));
        let temporary = if cfg!(windows) { "TMP" } else { "TMPDIR" };
        config.env.insert(temporary.to_owned(), self.scratch.path().display().to_string());
        Ok(config)
    }

    /// True if the learner's program imports the labs' library, and not merely a file of the same name.
    fn uses_library(&self) -> bool {
        let Ok(main) = self.folder.main(self.language) else { return false };
        let Some(toolchain) = Toolchain::of_file(&main) else { return false };
        let read = |file| folder::text::decode(&fs::read(file).unwrap_or_default());
        let (library, _) = toolchain.language.companions()[0];
        toolchain.imports_library(&read(main))
            && read(self.folder.file(library)).contains(LIBRARY_REFUSAL)
    }

    /// A warning if the learner's copy of the library can make the page name a wrong cause.
    pub(super) fn library_warning(&self) -> Option<&'static str> {
        let library = fs::read_to_string(self.folder.file("node.go")).ok()?;
        (self.uses_library() && runs_timers_between_probes(&library)).then(|| {
            self.language.choose([
                "Your node.go is from an earlier release, so the page may blame a message for what a timer did. \
                 Copy the node.go that `archipel lab new pay-once --go --dir fresh` writes.",
                "Votre node.go date d'une version antérieure : la page peut attribuer à un message ce qu'a fait un \
                 minuteur. Copiez le node.go qu'écrit `archipel lab new pay-once --go --dir fresh`.",
            ])
        })
    }
}

/// True for the `node.go` of version 0.5.0 or earlier, which releases its lock after each line of input.
fn runs_timers_between_probes(library: &str) -> bool {
    library.contains("n.Do(func() { n.handle(parseMessage(line)) })")
}

#[cfg(test)]
mod tests {
    use node_tester::language::CodeLanguage;

    use super::{LIBRARY_REFUSAL, runs_timers_between_probes};

    #[test]
    fn only_an_earlier_go_library_is_said_to_run_timers_between_probes() {
        assert!(runs_timers_between_probes("\t\tn.Do(func() { n.handle(parseMessage(line)) })\n"));
        assert!(!runs_timers_between_probes(CodeLanguage::Go.companions()[0].1));
    }

    #[test]
    fn the_current_library_is_recognized_in_every_language() {
        for language in CodeLanguage::ALL {
            let (name, source) = language.companions()[0];
            assert!(source.contains(LIBRARY_REFUSAL), "{name}");
        }
    }
}
