//! [`Fault`]: the faults that the nemeses inject, and the plan that schedules them for a run.
//!
//! As in Maelstrom, each nemesis alternates between a fault and a quiet period. The plan is drawn before the run, so
//! shrinking can remove a fault without changing the others.
//!
//! A swarm run (Groce and others, 2012) disables some nemeses, so that the remaining ones act more often. It also adds
//! rarer faults: losing all messages of one type or on one link, and delivering duplicates much later.

use kernel::Rng;

use crate::{
    MILLISECOND_NS,
    language::Language,
    message::node_name,
    options::{Nemesis, Options},
    translate,
};

/// A temporary fault of the network or of nodes. Nodes are identified by their indexes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No message passes between these nodes and the others.
    Split(Vec<usize>),
    /// The nodes form a ring in this order. Each node reaches only its nearest neighbours, with which it forms a
    /// majority.
    Ring(Vec<usize>),
    /// Messages from the first nodes to the second ones are lost.
    OneWay(Vec<usize>, Vec<usize>),
    /// This percentage of the messages between nodes is lost.
    Loss(u64),
    /// This percentage of the messages between nodes arrives twice.
    Duplicate(u64),
    /// All messages of this type between nodes are lost. The type is empty in the plan: it is chosen when the fault
    /// starts, among the types sent so far.
    TypeLoss(String),
    /// A third of the messages arrives again, up to this many milliseconds later.
    LateCopies(u64),
    /// A third of the messages is delayed by up to this many milliseconds.
    Reorder(u64),
    /// This node is suspended.
    Pause(usize),
    /// The wall clock of a node is ahead by this many milliseconds.
    Skew(usize, i64),
    /// These nodes lose power, and start again at the end of the fault.
    PowerCut(Vec<usize>),
    /// In a race, only messages among these nodes get through.
    Group(Vec<usize>),
    /// In a race, nothing gets through from the moment when a node sends a message of this type.
    Interruption {
        /// The node that sends the message.
        node: usize,
        /// The type of the message.
        kind: String,
        /// True if the triggering message itself still gets through.
        is_after: bool,
    },
}

/// A fault with its times, which count from the moment when all nodes are ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PlannedFault {
    /// The fault's position in the plan, by which `--only-faults` selects it.
    pub(crate) number: u64,
    pub(crate) start_ns: u64,
    pub(crate) end_ns: u64,
    pub(crate) fault: Fault,
}

/// Plans the faults of a run, ordered by start time. All of them start before the time limit.
pub(crate) fn plan(options: &Options, seed: u64, is_swarm: bool) -> Vec<PlannedFault> {
    let mut nemeses = Vec::from_iter(options.nemeses.iter().copied());
    if is_swarm {
        let rng = &mut Rng::new(!seed).fork();

        // At least one nemesis stays enabled.
        let kept = rng.pick(&nemeses).copied();
        nemeses.retain(|nemesis| Some(*nemesis) == kept || rng.ratio(1, 2));
    }

    let mut faults = Vec::new();
    // More nemeses need longer quiet periods. Otherwise the cluster would never make progress, and no bug could show.
    let quiet_factor = nemeses.len().div_ceil(2) as u64;

    // In a run with races, the scheduler injects all faults except pauses and clock skew.
    let is_timed = |nemesis: &&Nemesis| {
        options.races == 0 || matches!(nemesis, Nemesis::Pause | Nemesis::Clock)
    };

    for nemesis in nemeses.iter().filter(is_timed) {
        let rng = &mut Rng::new(seed.wrapping_add(*nemesis as u64)).fork();
        let wait_ns = |rng: &mut Rng| {
            rng.between(MILLISECOND_NS, (2 * options.nemesis_interval_ns).max(MILLISECOND_NS))
        };
        // Network faults may start immediately. Node faults start later, so that the node has some state by then.
        let is_of_node = matches!(nemesis, Nemesis::Pause | Nemesis::Clock | Nemesis::PowerCut);
        let mut start_ns = (quiet_factor - 1 + u64::from(is_of_node)) * wait_ns(rng) / 2;
        while start_ns < options.time_limit_ns {
            let end_ns = start_ns + wait_ns(rng);
            if let Some(fault) = draw(*nemesis, options.node_count, rng) {
                let fault = if is_swarm { vary(fault, options, rng) } else { fault };
                faults.push(PlannedFault { number: 0, start_ns, end_ns, fault });
            }
            start_ns = end_ns + quiet_factor * wait_ns(rng);
        }
    }

    // Faults are numbered before they are filtered, so that shrinking does not change their numbers.
    faults.sort_by_key(|planned| planned.start_ns);
    for (planned, number) in faults.iter_mut().zip(options.races..) {
        planned.number = number;
    }
    faults.retain(|planned| options.faults.contains(planned.number));
    faults
}

/// Draws one fault of a nemesis. Returns `None` for a network fault in a single-node cluster.
fn draw(nemesis: Nemesis, node_count: usize, rng: &mut Rng) -> Option<Fault> {
    let mut nodes: Vec<usize> = (0..node_count).collect();
    nodes.sort_by_cached_key(|_| rng.next());
    let sorted = |nodes: &[usize]| {
        let mut nodes = nodes.to_vec();
        nodes.sort_unstable();
        nodes
    };
    let half = (node_count / 2).max(1);

    Some(match (nemesis, rng.below(4)) {
        (Nemesis::Pause, _) => Fault::Pause(nodes[0]),
        (Nemesis::Clock, _) => {
            let offset_ms = 1_i64 << rng.between(4, 17);
            Fault::Skew(nodes[0], if rng.ratio(1, 2) { offset_ms } else { -offset_ms })
        }
        (Nemesis::PowerCut, 0) => Fault::PowerCut(sorted(&nodes)),
        (Nemesis::PowerCut, 1) => Fault::PowerCut(sorted(&nodes[..half])),
        (Nemesis::PowerCut, _) => Fault::PowerCut(vec![nodes[0]]),
        _ if node_count == 1 => return None,
        (Nemesis::Partition, 0) => Fault::Split(vec![nodes[0]]),
        (Nemesis::Partition, 1) => Fault::Split(sorted(&nodes[..((node_count - 1) / 3).max(1)])),
        (Nemesis::Partition, 2) if node_count >= 4 => Fault::Ring(nodes),
        (Nemesis::Partition, _) => Fault::Split(sorted(&nodes[..half])),
        (Nemesis::OneWay, 0) => Fault::OneWay(vec![nodes[0]], sorted(&nodes[1..])),
        (Nemesis::OneWay, 1) => Fault::OneWay(sorted(&nodes[1..]), vec![nodes[0]]),
        (Nemesis::OneWay, 2) => Fault::OneWay(vec![nodes[0]], vec![nodes[1]]),
        (Nemesis::OneWay, _) => Fault::OneWay(sorted(&nodes[..half]), sorted(&nodes[half..])),
        (Nemesis::Loss, step) => Fault::Loss(5 << step),
        (Nemesis::Duplicate, step) => Fault::Duplicate(5 << step),
        (Nemesis::Reorder, step) => Fault::Reorder(10 << (2 * step)),
    })
}

/// In a swarm run, sometimes replaces a fault by a rarer fault of the same nemesis.
fn vary(fault: Fault, options: &Options, rng: &mut Rng) -> Fault {
    let count = options.node_count as u64;
    match fault {
        Fault::Loss(_) if rng.ratio(1, 2) => Fault::TypeLoss(String::new()),
        Fault::Loss(_) if rng.ratio(1, 2) => {
            let from = rng.below(count);
            let to = (from + rng.between(1, count - 1)) % count;
            Fault::OneWay(vec![from as usize], vec![to as usize])
        }
        Fault::Duplicate(_) if rng.ratio(2, 3) => {
            Fault::LateCopies(options.nemesis_interval_ns / MILLISECOND_NS * 4)
        }
        fault => fault,
    }
}

impl Fault {
    /// True if the fault is injected by the race scheduler. Each such fault replaces the previous one.
    pub(crate) const fn is_of_race(&self) -> bool {
        matches!(self, Self::Group(_) | Self::Interruption { .. })
    }

    /// True if the fault drops every message from node `from` to node `to`.
    #[must_use]
    pub fn cuts(&self, from: usize, to: usize) -> bool {
        match self {
            Self::Split(side) => side.contains(&from) != side.contains(&to),
            Self::Ring(order) => {
                let position =
                    |node| order.iter().position(|other| *other == node).unwrap_or_default();
                let distance = position(from).abs_diff(position(to));
                distance.min(order.len() - distance) > (order.len() / 2).div_ceil(2)
            }
            Self::OneWay(senders, receivers) => senders.contains(&from) && receivers.contains(&to),
            Self::Group(nodes) => from != to && !(nodes.contains(&from) && nodes.contains(&to)),
            Self::Interruption { .. } => from != to,
            _ => false,
        }
    }

    /// A sentence that announces the start of the fault.
    #[must_use]
    pub fn describe_start(&self, language: Language) -> String {
        let nodes = self.list_nodes(language);
        match self {
            Self::Split(_) => translate!(
                language,
                "A partition cuts {nodes} off from the other nodes.",
                "Une partition isole {nodes} des autres nœuds."
            ),
            Self::Ring(_) => translate!(
                language,
                "A partition puts {nodes} into a ring: each reaches only its nearest neighbours.",
                "Une partition dispose {nodes} en anneau : chacun ne joint que ses plus proches voisins."
            ),
            Self::OneWay(_, to) => {
                let to = list(to, language);
                translate!(
                    language,
                    "Messages from {nodes} to {to} are lost, but not those in the other direction.",
                    "Les messages de {nodes} vers {to} sont perdus, mais pas ceux de l'autre sens."
                )
            }
            Self::Loss(percent) => translate!(
                language,
                "The network begins to lose {percent} % of the messages.",
                "Le réseau se met à perdre {percent} % des messages."
            ),
            Self::Duplicate(percent) => translate!(
                language,
                "The network begins to deliver {percent} % of the messages twice.",
                "Le réseau se met à livrer deux fois {percent} % des messages."
            ),
            Self::TypeLoss(kind) => translate!(
                language,
                "The network begins to lose every `{kind:.40}` between nodes.",
                "Le réseau se met à perdre tous les `{kind:.40}` entre nœuds."
            ),
            Self::LateCopies(ms) => translate!(
                language,
                "The network begins to make copies of messages, which arrive up to {ms} ms later.",
                "Le réseau se met à faire des copies de messages, qui arrivent jusqu'à {ms} ms plus tard."
            ),
            Self::Reorder(ms) => translate!(
                language,
                "The network begins to delay some messages by up to {ms} ms.",
                "Le réseau se met à retarder certains messages, de {ms} ms au plus."
            ),
            Self::Pause(node) => {
                translate!(language, "n{node} is paused.", "n{node} est suspendu.")
            }
            Self::Skew(node, ms) => describe_skew(*node, *ms, language),
            Self::PowerCut(_) => translate!(
                language,
                "The power of {nodes} fails.",
                "Le courant de {nodes} est coupé."
            ),
            Self::Group(_) => translate!(
                language,
                "Only messages between {nodes} get through. All other messages are delayed or lost.",
                "Seuls passent les messages entre {nodes}. Les autres sont retardés ou perdus."
            ),
            Self::Interruption { node, kind, is_after } => {
                describe_interruption(*node, kind, *is_after, language)
            }
        }
    }

    /// A sentence that announces the end of the fault.
    #[must_use]
    pub fn describe_end(&self, language: Language) -> String {
        let nodes = self.list_nodes(language);
        match self {
            Self::Split(_) | Self::Ring(_) => {
                translate!(language, "The partition ends.", "La partition prend fin.")
            }
            Self::OneWay(..) => {
                translate!(
                    language,
                    "The one-way partition ends.",
                    "La coupure à sens unique prend fin."
                )
            }
            Self::Loss(_) | Self::TypeLoss(_) => translate!(
                language,
                "The network stops losing messages.",
                "Le réseau cesse de perdre des messages."
            ),
            Self::Duplicate(_) | Self::LateCopies(_) => translate!(
                language,
                "The network stops duplicating messages.",
                "Le réseau cesse de dupliquer des messages."
            ),
            Self::Reorder(_) => translate!(
                language,
                "The network stops delaying messages.",
                "Le réseau cesse de retarder des messages."
            ),
            Self::Pause(node) => translate!(language, "n{node} continues.", "n{node} reprend."),
            Self::Skew(node, _) => translate!(
                language,
                "The wall clock of n{node} is right again.",
                "L'horloge de n{node} est de nouveau à l'heure."
            ),
            Self::PowerCut(_) => translate!(
                language,
                "The power of {nodes} returns.",
                "Le courant de {nodes} revient."
            ),
            Self::Group(_) | Self::Interruption { .. } => translate!(
                language,
                "All messages get through again.",
                "Tous les messages passent de nouveau."
            ),
        }
    }

    fn list_nodes(&self, language: Language) -> String {
        match self {
            Self::Split(nodes)
            | Self::Ring(nodes)
            | Self::OneWay(nodes, _)
            | Self::PowerCut(nodes)
            | Self::Group(nodes) => list(nodes, language),
            _ => String::new(),
        }
    }
}

fn describe_skew(node: usize, ms: i64, language: Language) -> String {
    let directions = if ms > 0 { ["forward", "avance"] } else { ["back", "recule"] };
    let direction = language.choose(directions);
    let ms = ms.unsigned_abs();
    translate!(
        language,
        "The wall clock of n{node} jumps {direction} by {ms} ms.",
        "L'horloge de n{node} {direction} de {ms} ms."
    )
}

fn describe_interruption(node: usize, kind: &str, is_after: bool, language: Language) -> String {
    if is_after {
        translate!(
            language,
            "n{node} sends `{kind}`. All later messages, including the replies, are delayed or lost.",
            "n{node} envoie `{kind}`. Tout ce qui suit est retardé ou perdu, y compris les réponses."
        )
    } else {
        translate!(
            language,
            "n{node} sends `{kind}`, but from now on all messages between nodes are delayed or lost.",
            "n{node} envoie `{kind}`, mais tous les messages entre nœuds sont désormais retardés ou perdus."
        )
    }
}

/// Formats a list of nodes, such as "n0, n1 and n2".
fn list(nodes: &[usize], language: Language) -> String {
    let mut names: Vec<String> = nodes.iter().copied().map(node_name).collect();
    let last = names.pop().unwrap_or_default();
    let first = names.join(", ");
    if names.is_empty() {
        last
    } else {
        translate!(language, "{first} and {last}", "{first} et {last}")
    }
}

#[cfg(test)]
mod tests {
    use super::Fault;

    #[test]
    fn in_a_ring_every_node_reaches_a_majority_but_not_all() {
        for count in [4, 5, 7, 8, 9, 25] {
            let ring = Fault::Ring((0..count).rev().collect());
            for from in 0..count {
                let reached = (0..count).filter(|to| !ring.cuts(from, *to)).count();
                assert!(count / 2 < reached && reached < count, "{reached} of {count}");
            }
        }
    }
}
