//! `basket`: a set to which every node adds and from which it removes, also during a partition.
//!
//! A removal cancels the additions that its node has seen. Gossip has no fixed format, so the checker infers what that
//! is from reads, and a client reads right before it removes. Only what is certain counts against a program:
//!
//! | a removal has | if |
//! |---|---|
//! | seen an addition | it was confirmed at its node before, or is the only one that explains an earlier read there |
//! | not seen it | it began later; or it was elsewhere, and a read in the same instant lacked the item |

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    action::ActionKind,
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        general::may_stop_nodes,
        replies::{FieldType, ReplyFields, Status, items, reply, show, status},
    },
};

use crate::shared::store::{check_final_requests, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "basket",
    create: |options| Ok(Box::new(Basket::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Only(&[("read", "items", FieldType::List)]),
    has_refusals: false,
});

/// So many items are in use at a time, and they are replaced after so many requests. With few changes of each item, the
/// final basket still says something about each change.
const ITEM_COUNT: u64 = 8;
const REQUESTS_PER_ITEMS: u64 = 32;

struct Basket {
    options: Options,
    /// The item that each client removes after its read.
    planned_removals: BTreeMap<usize, String>,
    finished_clients: BTreeSet<usize>,
}

/// A read that has succeeded. Items are JSON texts.
struct Read {
    index: usize,
    items: BTreeSet<String>,
}

/// The additions and removals of one item that may have taken effect, by their indexes in the history.
#[derive(Default)]
struct Changes {
    additions: Vec<usize>,
    removals: Vec<usize>,
}

/// A history, sorted for the questions of the checker.
struct Checker<'a> {
    options: &'a Options,
    history: &'a [Operation],
    reads: Vec<Read>,
    changes: BTreeMap<String, Changes>,
}

impl Basket {
    fn new(options: &Options) -> Self {
        let (planned_removals, finished_clients) = Default::default();
        Self { options: options.clone(), planned_removals, finished_clients }
    }
}

impl Workload for Basket {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let item =
            format!("item-{}", number / REQUESTS_PER_ITEMS * ITEM_COUNT + rng.below(ITEM_COUNT));
        if rng.ratio(1, 2) {
            return json!({ "type": "add", "item": item });
        }
        self.planned_removals.insert(client, item);
        json!({ "type": "read" })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let item = self.planned_removals.remove(&operation.client)?;
        Some(json!({ "type": "remove", "item": item }))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.finished_clients.insert(client).then(|| json!({ "type": "read" }))
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let checker = Checker::new(&self.options, history);
        let violation = checker
            .find_refusal()
            .or_else(|| check_final_requests(&self.options, history))
            .or_else(|| checker.find_invented())
            .or_else(|| checker.find_disagreement())
            .or_else(|| checker.check_final_basket());
        Verdict { violation, ..Verdict::default() }
    }
}

impl<'a> Checker<'a> {
    fn new(options: &'a Options, history: &'a [Operation]) -> Self {
        let mut checker = Self { options, history, reads: Vec::new(), changes: BTreeMap::new() };
        for (index, operation) in history.iter().enumerate() {
            match (operation.kind(), status(options.workload, operation)) {
                ("read", Status::Ok(body)) => {
                    let items = items(&body["items"]).iter().map(show).collect();
                    checker.reads.push(Read { index, items });
                }
                ("read", _) | (_, Status::Failed) => {}
                (kind, _) => {
                    let changes =
                        checker.changes.entry(show(&operation.request["item"])).or_default();
                    if kind == "add" { &mut changes.additions } else { &mut changes.removals }
                        .push(index);
                }
            }
        }
        checker
    }

    fn is_confirmed(&self, index: usize) -> bool {
        reply(self.options.workload, &self.history[index]).is_some()
    }

    fn final_reads(&self) -> impl Iterator<Item = &Read> {
        self.reads.iter().filter(|read| self.history[read.index].is_final)
    }

    /// The additions of an item that a read can have seen.
    fn sources(&self, item: &str, read: &Read) -> Vec<usize> {
        let additions = self.changes.get(item).into_iter().flat_map(|changes| &changes.additions);
        let end = self.history[read.index].end;
        additions.copied().filter(|addition| self.history[*addition].start < end).collect()
    }

    /// The reads of the node of a removal that ended before it began, the latest first.
    fn reads_before(&self, removal: usize) -> impl Iterator<Item = &Read> {
        let removal = &self.history[removal];
        self.reads.iter().rev().filter(move |read| {
            let read = &self.history[read.index];
            read.node == removal.node && read.end < removal.start
        })
    }

    /// The operation that proves that a removal has seen an addition, if there is one.
    fn proof_of_seen(&self, item: &str, addition: usize, removal: usize) -> Option<usize> {
        let (added, removed) = (&self.history[addition], &self.history[removal]);
        if added.node == removed.node && added.end < removed.start && self.is_confirmed(addition) {
            return Some(addition);
        }
        let shows_it =
            |read: &&Read| read.items.contains(item) && self.sources(item, read) == [addition];
        self.reads_before(removal).find(shows_it).map(|read| read.index)
    }

    /// The operation that proves that a removal has not seen an addition, or only after another one had cancelled it.
    fn proof_of_unseen(&self, item: &str, addition: usize, removal: usize) -> Option<usize> {
        let (added, removed) = (&self.history[addition], &self.history[removal]);
        if removed.end < added.start && self.is_confirmed(removal) {
            return Some(removal);
        }
        // Gossip takes time, so none that was sent earlier can arrive between two requests of the same instant.
        let read = self.reads_before(removal).next()?;
        let is_same_instant = self.history[read.index].start.ns == removed.end.ns;
        (added.node != removed.node && is_same_instant && !read.items.contains(item))
            .then_some(read.index)
    }

    fn find_refusal(&self) -> Option<Violation> {
        let stops_node = |kind| matches!(kind, ActionKind::Node(..));
        if may_stop_nodes(self.options) || self.options.actions.iter().any(|it| stops_node(it.kind))
        {
            return None;
        }
        let index = (0..self.history.len()).find(|index| !self.is_confirmed(*index))?;
        let (language, node) = (self.options.language, self.history[index].node);
        Some(Violation {
            rule: "always-answers",
            guarantee: translate!(
                language,
                "Every request must succeed, even at a node that is cut off.",
                "Toute requête doit réussir, même sur un nœud isolé."
            ),
            summary: translate!(
                language,
                "A request failed at n{node}.",
                "Une requête a échoué sur n{node}."
            ),
            evidence: cite([index]),
            ..Violation::default()
        })
    }

    fn find_invented(&self) -> Option<Violation> {
        let mut found =
            self.reads.iter().flat_map(|read| read.items.iter().map(move |it| (read, it)));
        let (read, item) = found.find(|(read, item)| self.sources(item, read).is_empty())?;
        let (language, node) = (self.options.language, self.history[read.index].node);
        Some(Violation {
            rule: "invented-value",
            guarantee: translate!(
                language,
                "A basket may contain only items that a client has added.",
                "Un panier ne peut contenir que des articles qu'un client a ajoutés."
            ),
            summary: translate!(
                language,
                "A read of n{node} contains {item}, which no client had added.",
                "Une lecture de n{node} contient {item}, qu'aucun client n'avait ajouté."
            ),
            evidence: cite([read.index]),
            ..Violation::default()
        })
    }

    fn find_disagreement(&self) -> Option<Violation> {
        let first = self.final_reads().next()?;
        let other = self.final_reads().find(|read| read.items != first.items)?;
        let item = first.items.symmetric_difference(&other.items).next()?;
        let (with, without) =
            if first.items.contains(item) { (first, other) } else { (other, first) };
        let (one, two) = (self.history[with.index].node, self.history[without.index].node);
        let (language, changes) = (self.options.language, self.changes.get(item)?);
        let changes = changes.additions.iter().chain(&changes.removals).copied();
        Some(Violation {
            rule: "nodes-disagree",
            guarantee: translate!(
                language,
                "When changes and faults have ended, all nodes must reach the same basket.",
                "Quand les modifications et les pannes ont cessé, tous les nœuds doivent finir par avoir le même \
                 panier."
            ),
            summary: translate!(
                language,
                "After ten quiet seconds, n{one} has {item}, and n{two} does not.",
                "Après dix secondes de calme, n{one} a {item}, mais pas n{two}."
            ),
            evidence: cite(changes.chain([with.index, without.index])),
            ..Violation::default()
        })
    }

    fn check_final_basket(&self) -> Option<Violation> {
        let read = self.final_reads().next()?;
        self.changes.iter().find_map(|(item, changes)| {
            if read.items.contains(item) {
                self.find_returned(item, changes, read)
            } else {
                self.find_lost(item, changes, read)
            }
        })
    }

    /// For an item in the final basket: a violation if every addition was certainly cancelled.
    fn find_returned(&self, item: &str, changes: &Changes, read: &Read) -> Option<Violation> {
        let mut cited = vec![read.index];
        for addition in &changes.additions {
            let mut confirmed =
                changes.removals.iter().filter(|removal| self.is_confirmed(**removal));
            cited.extend(confirmed.find_map(|removal| {
                Some([*addition, self.proof_of_seen(item, *addition, *removal)?, *removal])
            })?);
        }
        let language = self.options.language;
        Some(Violation {
            rule: "removed-item-returns",
            guarantee: translate!(
                language,
                "A removal must cancel every addition that its node had seen, for good.",
                "Un retrait doit annuler pour de bon tous les ajouts que son nœud avait vus."
            ),
            summary: translate!(
                language,
                "The final basket contains {item}, although each of its additions was seen and removed.",
                "Le panier final contient {item}, alors que chacun de ses ajouts a été vu, puis retiré."
            ),
            evidence: cite(cited),
            ..Violation::default()
        })
    }

    /// For an item that the final basket lacks: a violation if no removal can have cancelled one of its additions.
    fn find_lost(&self, item: &str, changes: &Changes, read: &Read) -> Option<Violation> {
        let mut confirmed =
            changes.additions.iter().filter(|addition| self.is_confirmed(**addition));
        let (addition, proofs) = confirmed.find_map(|addition| {
            let proofs =
                changes.removals.iter().map(|it| self.proof_of_unseen(item, *addition, *it));
            Some((*addition, proofs.collect::<Option<Vec<_>>>()?))
        })?;
        let (language, node) = (self.options.language, self.history[addition].node);
        let cited = proofs.into_iter().chain(changes.removals.iter().copied());
        Some(Violation {
            rule: "lost-addition",
            guarantee: translate!(
                language,
                "An addition must stay, unless a node that had seen it removes the item.",
                "Un ajout doit rester, sauf si un nœud qui l'avait vu retire l'article."
            ),
            summary: translate!(
                language,
                "n{node} added {item}, and no removal had seen this addition. But the final basket lacks the item.",
                "n{node} a ajouté {item}, et aucun retrait n'avait vu cet ajout. Pourtant, l'article manque dans le \
                 panier final."
            ),
            evidence: cite(cited.chain([addition, read.index])),
            ..Violation::default()
        })
    }
}

/// Operations as evidence, each once and in order.
fn cite(indexes: impl IntoIterator<Item = usize>) -> Vec<(usize, String)> {
    let indexes: BTreeSet<usize> = indexes.into_iter().collect();
    indexes.into_iter().map(|index| (index, String::new())).collect()
}
