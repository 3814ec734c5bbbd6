//! [`System`]: which processes run a lab or a project for real, and which page shows them. It is the key `system` of
//! a manifest, which `archipel lab up`, `lab compose` and `lab serve` read.

use std::ops::RangeInclusive;

use crate::{
    FolderError, LabFolder, ProposedRequest,
    document::{Field, Table},
    manifest::{lab_name, manifest_of},
};

/// Its key in a manifest.
pub(crate) const KEY: &str = "system";
/// The number of processes for which a cluster on one machine has ports.
const PROCESSES_MAX: u16 = 9;

/// The processes of a running system, and its page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct System {
    /// The client that its page shows.
    pub page: SystemPage,
    /// Its servers.
    pub nodes: Vec<SystemNode>,
    /// The number of workers that take tasks from the system's only node. If there are workers, there is also a
    /// producer.
    pub worker_count: u16,
    /// The usual port of the first node. The other nodes use the following ports.
    pub port: u16,
    /// The requests that its page proposes. The list is empty if the nodes have no clients, and `None` if it is
    /// unknown which requests they handle.
    pub requests: Option<Vec<ProposedRequest>>,
}

/// A server of a [`System`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SystemNode {
    /// Its name.
    pub name: String,
    /// What it runs in place of the learner's program: the solution of this lab, or this file of a project.
    pub supplied: Option<String>,
    /// The node's additional environment variables. A node name in braces stands for the address of that node.
    pub env: Vec<(String, String)>,
    /// True if only other nodes use it, so that it has no page.
    pub is_internal: bool,
}

/// The client on the page of a [`System`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemPage {
    /// A form for any request.
    Requests,
    /// The tasks of a queue.
    Queue,
    /// Reads and writes.
    Registers,
    /// Reads, writes and compare-and-set.
    Store,
    /// Reads, writes and compare-and-set on a Raft cluster.
    Raft,
    /// A chat room whose first node is the sequencer.
    Chat,
    /// A shop or its bank.
    Shop,
    /// A form that sends a line over TCP.
    Lines,
    /// The page that each node serves.
    Served,
    /// The page that each node serves, for nodes that also report their role at `/status`.
    Replicas,
    /// The learner's `page.html`, for nodes that only accept WebSockets.
    File,
}

impl SystemPage {
    const OF_LABS: [Self; 7] = [
        Self::Requests,
        Self::Queue,
        Self::Registers,
        Self::Store,
        Self::Raft,
        Self::Chat,
        Self::Shop,
    ];
    const OF_PROJECTS: [Self; 4] = [Self::Lines, Self::Served, Self::Replicas, Self::File];

    /// Its name in a manifest and in the page's scripts.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Requests => "requests",
            Self::Queue => "queue",
            Self::Registers => "registers",
            Self::Store => "store",
            Self::Raft => "raft",
            Self::Chat => "chat",
            Self::Shop => "shop",
            Self::Lines => "lines",
            Self::Served => "served",
            Self::Replicas => "replicas",
            Self::File => "file",
        }
    }

    /// True if it is the page of a project.
    #[must_use]
    pub fn is_of_project(self) -> bool {
        Self::OF_PROJECTS.contains(&self)
    }

    /// True if the nodes respond to `GET /status`.
    #[must_use]
    pub const fn has_status(self) -> bool {
        !matches!(self, Self::Lines | Self::Served | Self::File)
    }

    fn read(field: Field<'_>, known: &[Self]) -> Result<Self, FolderError> {
        let name = field.text()?;
        known.iter().copied().find(|page| page.name() == name).ok_or_else(|| {
            let names = known.iter().map(|page| page.name()).collect::<Vec<_>>().join(", ");
            field.error(format!("There is no page `{name}`. The pages are {names}."))
        })
    }
}

/// The system of a lab that describes none, or of a program that belongs to no lab.
impl Default for System {
    fn default() -> Self {
        Self {
            page: SystemPage::Requests,
            nodes: Self::numbered_nodes(3),
            worker_count: 0,
            port: 3001,
            requests: None,
        }
    }
}

impl System {
    /// The nodes n0, n1 and so on, which all run the learner's program.
    #[must_use]
    pub fn numbered_nodes(count: u16) -> Vec<SystemNode> {
        (0..count)
            .map(|index| SystemNode { name: format!("n{index}"), ..SystemNode::default() })
            .collect()
    }

    /// True if a client whose node has died can continue at another one.
    #[must_use]
    pub fn has_failover(&self) -> bool {
        self.nodes.len() > 1 && self.nodes.iter().all(|node| node.supplied.is_none())
    }

    /// The producer and the workers: the name of each process, and that of its program.
    pub fn clients(&self) -> impl Iterator<Item = (String, &'static str)> {
        let producer = (self.worker_count > 0).then(|| ("producer".to_owned(), "producer"));
        let workers = (1..=self.worker_count).map(|number| (format!("worker-{number}"), "worker"));
        producer.into_iter().chain(workers)
    }

    pub(crate) fn of_lab(field: Field<'_>) -> Result<Self, FolderError> {
        let keys = field.table(&["page", "nodes", "workers", "supplied"])?;
        let usual = Self::default();
        let count = keys.read("nodes", |field| read_number(field, 1..=PROCESSES_MAX))?;
        let mut nodes = count.map_or(usual.nodes, Self::numbered_nodes);
        for member in keys.read("supplied", Field::members)?.unwrap_or_default() {
            let Some(node) = nodes.iter_mut().find(|node| node.name == member.key) else {
                let name = member.key;
                return Err(member.error(format!(
                    "The system has no node `{name}`. Nodes are called n0, n1, ..."
                )));
            };
            node.supplied = Some(lab_name(member)?);
        }
        let page = keys.read("page", |field| SystemPage::read(field, &SystemPage::OF_LABS))?;
        let worker_count = read_worker_count(&keys, &nodes)?;
        Ok(Self {
            page: page.unwrap_or(usual.page),
            nodes,
            worker_count,
            port: usual.port,
            requests: None,
        })
    }

    /// Reads the system in the manifest of a project, whose nodes have names and variables.
    ///
    /// # Errors
    /// If it is missing or has a mistake.
    pub fn of_project(folder: &LabFolder) -> Result<Self, FolderError> {
        manifest_of(folder)?.read(|whole| {
            let field = Table { field: whole, members: whole.members()? }.require(KEY)?;
            let keys = field.table(&["page", "port", "nodes", "workers"])?;
            let nodes = keys.read_each("nodes", read_named_node)?.unwrap_or_default();
            if !(1..=PROCESSES_MAX.into()).contains(&nodes.len()) {
                return Err(field.error(format!("`nodes` must list 1 to {PROCESSES_MAX} nodes.")));
            }
            Ok(Self {
                page: SystemPage::read(keys.require("page")?, &SystemPage::OF_PROJECTS)?,
                port: read_number(keys.require("port")?, 1024..=65_000)?,
                worker_count: read_worker_count(&keys, &nodes)?,
                nodes,
                requests: None,
            })
        })
    }
}

fn read_named_node(field: Field<'_>) -> Result<SystemNode, FolderError> {
    let keys = field.table(&["name", "supplied", "env", "internal"])?;
    let variable = |member: Field<'_>| Ok((member.key.to_owned(), member.argument()?));
    let env = keys.read("env", |field| field.members()?.into_iter().map(variable).collect())?;
    Ok(SystemNode {
        name: keys.require("name")?.text()?.to_owned(),
        supplied: keys.read("supplied", Field::text)?.map(str::to_owned),
        env: env.unwrap_or_default(),
        is_internal: keys.read("internal", Field::boolean)?.unwrap_or_default(),
    })
}

fn read_worker_count(keys: &Table<'_>, nodes: &[SystemNode]) -> Result<u16, FolderError> {
    let Some(field) = keys.get("workers") else { return Ok(0) };
    // The queue and the producer are processes too.
    let count = read_number(field, 0..=PROCESSES_MAX - 2)?;
    if count > 0 && nodes.len() > 1 {
        return Err(field.error(
            "A system with `workers` must have exactly one node, which serves as their queue. List only one in \
             `nodes`.",
        ));
    }
    Ok(count)
}

fn read_number(field: Field<'_>, range: RangeInclusive<u16>) -> Result<u16, FolderError> {
    field.argument()?.parse().ok().filter(|number| range.contains(number)).ok_or_else(|| {
        let key = field.key;
        let (min, max) = range.into_inner();
        field.error(format!("`{key}` must be a whole number from {min} to {max}."))
    })
}

#[cfg(test)]
mod tests {
    use super::{FolderError, LabFolder, System, SystemPage};
    use crate::{Lab, MANIFEST};

    fn of_variant(line: &str) -> Result<System, FolderError> {
        let files = vec![(MANIFEST.to_owned(), format!("variant-of = 'raft-log'\n{line}").into())];
        Lab::read(&LabFolder { name: "own".into(), path: "own".into(), files })
            .map(|lab| lab.system)
    }

    #[test]
    fn a_variant_inherits_the_system_of_its_original_unless_it_defines_its_own() {
        assert_eq!(of_variant("").unwrap().page, SystemPage::Raft);
        assert_eq!(of_variant("system = { page = 'raft', nodes = 5 }").unwrap().nodes.len(), 5);
    }

    #[test]
    fn a_mistake_in_a_system_is_reported_with_its_line() {
        for (line, expected) in [
            ("system.nodes = 10", "from 1 to 9"),
            ("system.page = 'lines'", "no page `lines`"),
            ("system.workers = 2", "exactly one node"),
            ("system.supplied.n3 = 'bank'", "no node `n3`"),
        ] {
            let error = of_variant(line).unwrap_err();
            assert!(error.message.contains(expected) && error.line == Some(2), "{error}");
        }
    }
}
