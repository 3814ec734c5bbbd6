//! [`Node`]: a program and its environment; and how a stage starts its nodes.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpStream},
    path::{self, PathBuf},
    time::Duration,
};

use chaos::{Cluster, ClusterConfig, FaultKind, node_name, sentences};
use fault_proxy::Link;
use node_tester::language::{CodeLanguage, Language, Translated};
use process_runner::{Toolchain, go};

use super::{StageRun, State, Step, broken};
use crate::{Partner, Server};

/// How long a script may take to listen, and a command that may have to compile its program first.
const START_S: u64 = 6;
const START_WITH_BUILD_S: u64 = 30;
/// Windows takes two seconds to refuse a connection.
const PROBE_TIMEOUT: Duration = Duration::from_millis(100);

/// How a node is started. It gets `PORT`, `HOST`, `NAME`, `PEERS` and `DATA`.
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Node {
    supplied: Option<String>,
    /// Files of the learner that are compiled with the supplied program, with their names.
    companions: Vec<(String, String)>,
    is_partner: bool,
    env: BTreeMap<String, String>,
    is_down: bool,
}

impl Node {
    /// The learner's program.
    pub fn new() -> Self {
        Self::default()
    }

    /// The program `STEM.py`, `.ts` or `.go` of the project's folder, in the learner's language if possible.
    pub fn supplied(stem: &str) -> Self {
        Self { supplied: Some(stem.to_owned()), ..Self::default() }
    }

    /// The classmate's program. The check must [have one](StageRun::has_partner).
    pub fn partner() -> Self {
        Self { is_partner: true, ..Self::default() }
    }

    /// Sets a variable. In its value, `{n2}` is the address at which this node reaches n2, through a proxy.
    pub fn env(mut self, name: &str, value: impl AsRef<str>) -> Self {
        self.env.insert(name.to_owned(), value.as_ref().to_owned());
        self
    }

    /// The node stays down until [`StageRun::restart`].
    pub fn down(self) -> Self {
        Self { is_down: true, ..self }
    }
}

/// Whose program a node runs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Author {
    Learner,
    Partner,
    Course,
}

/// A node of the cluster.
pub(super) struct Member {
    pub(super) server: Server,
    pub(super) author: Author,
    pub(super) has_listened: bool,
    /// True if a client has given up a request to it, and no response has come from it since.
    pub(super) is_silent: bool,
    /// If it runs elsewhere, this leads there from its port.
    pub(super) remote: Option<Link>,
}

impl StageRun<'_> {
    /// Starts a new cluster in place of the former one, and waits until its nodes listen.
    pub fn start(&self, nodes: &[Node]) -> Step {
        let config = self.prepare(nodes)?;
        let began = self.state().began;
        let cluster = Cluster::new(config, &self.folder, began).map_err(broken)?;
        self.state().traffic.watch(&cluster.network, began);
        self.state().cluster = Some(cluster);
        if let Some(Partner::Running(address)) = self.check.partner
            && let Some(node) = nodes.iter().position(|node| node.is_partner)
        {
            let name = node_name(node);
            let link = Link::open_at(self.port(node), *address);
            self.state().members[node].remote = Some(link.map_err(broken)?);
            self.say(text!(
                "{name} is the program at {address}",
                "{name} est le programme à l'adresse {address}"
            ));
        }
        self.restart(&(0..nodes.len()).filter(|node| !nodes[*node].is_down).collect::<Vec<_>>())
    }

    /// Starts those of the nodes that are down, and waits until they listen.
    pub fn restart(&self, nodes: &[usize]) -> Step {
        let down: Vec<usize> = nodes.iter().copied().filter(|node| !self.is_up(*node)).collect();
        for &node in &down {
            let name = node_name(node);
            let port = self.port(node);
            let has_listened = self.state().members[node].has_listened;
            self.say(match has_listened {
                true => sentences::repaired(FaultKind::Kill, &[node]),
                false => {
                    text!("{name} is started with PORT={port}", "{name} est lancé avec PORT={port}")
                }
            });
            self.state().cluster().start(node).map_err(broken)?;
        }
        down.into_iter().try_for_each(|node| self.wait_for_port(node))
    }

    pub(super) fn is_up(&self, node: usize) -> bool {
        let mut state = self.state();
        state.members[node].remote.is_some() || state.cluster().is_up(node)
    }

    /// Blames this node for a failure. If its program is not the learner's, the stage is then undecided.
    pub fn blaming<T>(&self, node: usize, result: Step<T>) -> Step<T> {
        result.map_err(
            |stop| if stop.is_failure() { self.state().blame(node, stop.reason) } else { stop },
        )
    }

    /// True if the check has a classmate's program.
    pub const fn has_partner(&self) -> bool {
        self.check.partner.is_some()
    }

    /// Plays with a cluster whose failure or crash says nothing about the learner's program. It ends that cluster.
    pub fn aside<T>(&self, play: impl FnOnce() -> Step<T>) -> Step<Option<T>> {
        self.require_no_crash()?;
        let result = play().ok();
        let mut state = self.state();
        state.cluster = None;
        state.crash = None;
        Ok(result)
    }

    /// A node that runs the supplied program `stem` on the learner's library, whose folder it gets as `LIBRARY`.
    /// Returns `None` unless the learner's `main` uses such a library, and leaves threads and locks to it.
    pub fn on_learners_library(&self, stem: &str) -> Option<Node> {
        let code = self.check.server.code()?;
        let folder = path::absolute(&self.check.server.folder).ok()?;
        let read = |name: &str| fs::read_to_string(folder.join(name)).ok();
        let main_name = format!("main.{}", code.extension());
        let main = read(&main_name)?;
        if main.contains("threading") || !Toolchain::of(code).imports_library(&main) {
            return None;
        }
        let mut node = Node::supplied(stem).env("LIBRARY", folder.to_str()?);
        if Toolchain::of(code).is_compiled {
            for name in go::package_files(&folder.join(&main_name)).into_iter().chain([main_name]) {
                let text = read(&name)?;
                let is_library = name == "node.go" || text.contains("*Timer) Cancel(");
                if !is_library && (text.contains(".Lock()") || text.contains("chan ")) {
                    return None;
                }
                node.companions.push((name, text));
            }
        }
        Some(node)
    }

    /// The port of a node at 127.0.0.1.
    pub fn port(&self, node: usize) -> u16 {
        self.state().cluster().addresses().ports[node]
    }

    /// The folder that a node gets as `DATA`.
    pub fn data(&self, node: usize) -> PathBuf {
        self.state().cluster().data_folder(node)
    }

    /// Sets a variable for the next starts of a node.
    pub fn set_env(&self, node: usize, name: &str, value: &str) {
        self.state().cluster().set_env(node, name, value);
    }

    /// Ends the former cluster, and finds the programs of the next one.
    pub(super) fn prepare(&self, nodes: &[Node]) -> Step<ClusterConfig> {
        self.require_no_crash()?;
        let members = nodes.iter().map(|node| self.member(node)).collect::<Step<Vec<_>>>()?;
        let configure = |(index, Member { server, .. }): (usize, &Member)| {
            let others = (0..nodes.len()).filter(|other| *other != index).map(node_name);
            let peers =
                others.map(|name| format!("{name}={{{name}}}")).collect::<Vec<_>>().join(",");
            let mut config = server.node_config("{name}", &peers);
            config.env.extend(nodes[index].env.clone());
            config
        };
        let config = ClusterConfig::new(members.iter().enumerate().map(configure).collect());
        let rejected = members.iter().enumerate().find_map(|(node, Member { server, .. })| {
            let [english, french] =
                Language::ALL.map(|it| server.program.explain_compiler_errors(it));
            Some((node, Translated { english: english?, french: french? }))
        });
        *self.state() = State::new(members, self.folder.clone());
        rejected.map_or(Ok(config), |(node, errors)| Err(self.state().blame(node, errors)))
    }

    fn member(&self, node: &Node) -> Step<Member> {
        let (server, author) = match (self.check.partner, &node.supplied) {
            (Some(Partner::Program(it)), _) if node.is_partner => {
                (Server::clone(it), Author::Partner)
            }
            // This program is never started.
            _ if node.is_partner => (self.check.server.clone(), Author::Partner),
            (_, Some(stem)) => {
                (self.supplied(stem, &node.companions).map_err(broken)?, Author::Course)
            }
            (_, None) => (self.check.server.clone(), Author::Learner),
        };
        Ok(Member { server, author, has_listened: false, is_silent: false, remote: None })
    }

    fn supplied(&self, stem: &str, companions: &[(String, String)]) -> Result<Server, String> {
        let learner = self.check.server;
        let name_in = |code: CodeLanguage| format!("{stem}.{}", code.extension());
        let write = |code: CodeLanguage| {
            let name = name_in(code);
            let text = self.project.file(&name).ok_or_else(|| format!("{name} is missing."))?;
            let mut files = vec![(name, text.to_owned())];
            if companions.is_empty() {
                files.extend(self.project.solution_files(code, self.check.language));
            }
            files.extend_from_slice(companions);
            let interpreter = (learner.code() == Some(code) && !Toolchain::of(code).is_compiled)
                .then(|| PathBuf::from(&learner.words()[0]));
            Server::from_files(&files, interpreter.as_deref())
        };
        let mut codes = CodeLanguage::ALL;
        codes.sort_by_key(|code| {
            (self.project.file(&name_in(*code)).is_none(), learner.code() != Some(*code))
        });
        write(codes[0]).or_else(|error| write(codes[1]).map_err(|_| error))
    }

    fn wait_for_port(&self, node: usize) -> Step {
        let name = node_name(node);
        let port = self.port(node);
        let listens =
            |host: IpAddr| TcpStream::connect_timeout(&(host, port).into(), PROBE_TIMEOUT).is_ok();
        let is_script = self.state().members[node].server.code().is_some();
        let timeout = self.timeout(if is_script { START_S } else { START_WITH_BUILD_S });
        while !listens(Ipv4Addr::LOCALHOST.into()) {
            self.sleep(Duration::from_millis(20));
            if !self.has_expired(timeout)? {
                continue;
            }
            let reason = if listens(Ipv6Addr::LOCALHOST.into()) {
                text!(
                    "{name} listens only on the IPv6 address ::1, which is what `localhost` can mean. Listen on the \
                     address in the environment variable HOST, which is 127.0.0.1.",
                    "{name} n'écoute que sur l'adresse IPv6 ::1, que `localhost` peut désigner. Écoutez sur l'adresse \
                     donnée par la variable d'environnement HOST, qui vaut 127.0.0.1."
                )
            } else {
                text!(
                    "{name} is running, but nothing listens on 127.0.0.1:{port}. The check chooses a new port each \
                     time. Does the program listen on the port in the environment variable PORT?",
                    "{name} tourne, mais rien n'écoute sur 127.0.0.1:{port}. La vérification choisit un nouveau port à \
                     chaque fois. Le programme écoute-t-il sur le port donné par la variable d'environnement PORT ?"
                )
            };
            return Err(self.blame_for_timeout(node, reason, None));
        }
        self.state().members[node].has_listened = true;
        Ok(())
    }
}
