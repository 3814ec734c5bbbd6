//! [`Oracle`]: checks the invariants of the cluster from outside, independently of the nodes' own assertions.
//!
//! 1. Each term has at most one leader (figure 3 of the paper: Election Safety), and the votes for it are on the disks
//!    of a majority.
//! 2. Entries with the same id are equal, and so are the logs before them (Log Matching).
//! 3. A new leader has all entries that any node has applied (Leader Completeness).
//! 4. Entries are applied in the same order everywhere (State Machine Safety), with the same result.
//! 5. An entry that a leader applies is durable on a majority of the voters in its configuration.
//! 6. A log recovers as it was written: with all durable entries, and perhaps some of the ones after them. Term and
//!    vote may be later ones.
//! 7. Terms never decrease, and a durable vote never changes.
//! 8. A request ends at most once, and is never executed after it was refused.
//! 9. A read sees at least all entries that were committed when it was requested.
//! 10. A node with an empty log never becomes a voter.
//! 11. A node makes a new configuration only when the one before and an entry of its own term are durable on a majority
//!     (thesis §4.1, and the correction of July 2015 to it). Otherwise two majorities need not overlap.

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    format,
    vec::Vec,
};

use core::iter;

use kernel::{
    ClusterTime, Entry, EntryId, EntryKind, HardState, Index, Membership, NodeId, Origin, PeerId,
    PersistNumber, Record, Refusal, Term, Ticket, Wire as _,
};
use log::{LogIntegrity, Recovered};

use crate::{
    expected_log::{ExpectedLog, LogChange},
    finding::Finding,
    violation::Violation,
};

#[derive(Debug)]
pub(crate) struct Oracle {
    leaders: BTreeMap<Term, PeerId>,
    /// The durable votes of each replica.
    votes: BTreeMap<(Term, NodeId), NodeId>,
    /// For each entry, the id of the preceding entry and the entry's checksum.
    entries: BTreeMap<EntryId, (EntryId, u32)>,
    /// The entries that are configurations.
    configurations: BTreeMap<EntryId, Membership>,
    /// By index from 1: each entry that some node has applied, and a term in which it was committed.
    committed: Vec<(EntryId, Term)>,
    committed_origins: BTreeSet<Origin>,
    /// The cluster time at which each term began, taken from the term's first entry.
    terms: Vec<ClusterTime>,
    digests: BTreeMap<Index, u128>,
    replicas: BTreeMap<NodeId, Replica>,
    outcomes: BTreeMap<Origin, RequestOutcome>,
}

/// What one replica's log should contain.
#[derive(Debug, Default)]
struct Replica {
    /// The log including every write that the node has issued.
    issued: ExpectedLog,
    /// The log including only durable writes.
    durable: ExpectedLog,
    /// The writes that are not durable yet.
    pending: VecDeque<(PersistNumber, Vec<LogChange>)>,
    /// What was durable before the disk was damaged. The node has acknowledged it, and may have lost it.
    acknowledged: Option<ExpectedLog>,
}

/// How a request has ended.
#[derive(Clone, Copy, Debug, Default)]
struct RequestOutcome {
    by_node: bool,
    by_applier: bool,
    refused: bool,
}

fn violation<T>(reason: alloc::string::String) -> Result<T, Finding> {
    Err(Finding::safety(reason))
}

impl Oracle {
    /// An oracle that knows only the first configuration.
    pub(crate) fn new(founders: Membership) -> Self {
        Self {
            leaders: BTreeMap::new(),
            votes: BTreeMap::new(),
            entries: BTreeMap::new(),
            configurations: BTreeMap::from([(EntryId::default(), founders)]),
            committed: Vec::new(),
            committed_origins: BTreeSet::new(),
            terms: Vec::new(),
            digests: BTreeMap::new(),
            replicas: BTreeMap::new(),
            outcomes: BTreeMap::new(),
        }
    }

    /// The last index that any node has applied.
    pub(crate) const fn committed_len(&self) -> u64 {
        self.committed.len() as u64
    }

    /// The cluster time at which each term with a committed entry began.
    pub(crate) fn terms(&self) -> &[ClusterTime] {
        &self.terms
    }

    /// True if the node has led a term after `term`.
    pub(crate) fn has_led_after(&self, node: NodeId, term: Term) -> bool {
        self.leaders.range(term.next()..).any(|(_, leader)| leader.node == node)
    }

    /// A node has become the leader.
    pub(crate) fn check_leader(
        &mut self,
        peer: PeerId,
        term: Term,
        membership: &Membership,
    ) -> Result<(), Finding> {
        let first = *self.leaders.entry(term).or_insert(peer);
        if first != peer {
            return Err(Violation::TwoLeaders(first, peer, term).into());
        }
        let has_voted = |voter: &&NodeId| self.votes.get(&(term, **voter)) == Some(&peer.node);
        for voters in [&membership.voters, &membership.outgoing] {
            let votes = voters.iter().filter(has_voted).count();
            if !voters.is_empty() && votes * 2 <= voters.len() {
                return Err(Violation::TooFewVotes(peer, term, votes, voters.len()).into());
            }
        }
        let log = &self.replicas.entry(peer.node).or_default().issued;
        // A leader that is elected late for an earlier term need not have the entries that later terms have committed.
        match self.committed.iter().rev().find(|(_, committed_in)| *committed_in < term) {
            Some((last, committed_in)) if !log.covers(*last) => {
                Err(Violation::IncompleteLeader(peer, term, *last, *committed_in).into())
            }
            _ => Ok(()),
        }
    }

    /// A node writes records.
    pub(crate) fn persisted(
        &mut self,
        node: NodeId,
        number: PersistNumber,
        records: &[Record],
    ) -> Result<(), Finding> {
        let replica = self.replicas.entry(node).or_default();
        let mut new_configurations = Vec::new();
        let mut changes = Vec::with_capacity(records.len());
        for record in records {
            if let Record::Entries(entries) = record {
                let mut before = replica.issued.last();
                for entry in entries {
                    let entry_link = (before, checksum(entry));
                    let first = *self.entries.entry(entry.id()).or_insert_with(|| {
                        if entry.kind() == EntryKind::Configuration {
                            new_configurations.push((before, entry));
                        }
                        entry_link
                    });
                    if first != entry_link {
                        return Err(
                            Violation::LogMismatch(node, entry.id(), before, first.0).into()
                        );
                    }
                    before = entry.id();
                }
            }
            let change = LogChange::of(record);
            if let Err(reason) = replica.issued.apply(&change) {
                return violation(format!("{node}: {reason}: {change:?}"));
            }
            changes.push(change);
        }
        replica.pending.push_back((number, changes));
        // The first node that writes a configuration is the node that created it.
        new_configurations
            .into_iter()
            .try_for_each(|(before, entry)| self.check_configuration(node, before, entry))
    }

    /// Checks a configuration that a node creates right after entry `before`.
    fn check_configuration(
        &mut self,
        node: NodeId,
        before: EntryId,
        entry: &Entry,
    ) -> Result<(), Finding> {
        let id = entry.id();
        let Ok(membership) = Membership::from_bytes(entry.data().clone()) else {
            return violation(format!("{node} made configuration {id}, which is malformed"));
        };
        let log =
            iter::successors(Some(before), |id| self.entries.get(id).map(|(before, _)| *before));
        let Some(first) = log.clone().take_while(|other| other.term == id.term).last() else {
            return violation(format!(
                "{node} made configuration {id} the first entry of its term"
            ));
        };
        let earlier =
            log.filter_map(|other| Some((other, self.configurations.get(&other)?))).next();
        if let Some((earlier, configuration)) = earlier {
            self.check_quorum(node, earlier, configuration)?;
            self.check_quorum(node, first, configuration)?;
        }
        self.configurations.insert(id, membership);
        Ok(())
    }

    /// All writes of a node up to a number are durable.
    pub(crate) fn durable(&mut self, node: NodeId, through: PersistNumber) -> Result<(), Finding> {
        let replica = self.replicas.entry(node).or_default();
        while replica.pending.front().is_some_and(|(number, _)| *number <= through) {
            let (_, changes) = replica.pending.pop_front().expect("just seen");
            for change in &changes {
                if let LogChange::Hard(HardState { term, vote: Some(vote), .. }) = change {
                    self.votes.insert((*term, node), *vote);
                }
                if let Err(reason) = replica.durable.apply(change) {
                    return violation(format!("{node}: {reason}: {change:?}"));
                }
            }
        }
        Ok(())
    }

    /// A log was recovered.
    pub(crate) fn recovered(&mut self, node: NodeId, recovered: &Recovered) -> Result<(), Finding> {
        let replica = self.replicas.entry(node).or_default();
        let expected = ExpectedLog::of(recovered);
        if let Some(vote) = recovered.hard_state.vote {
            self.votes.insert((recovered.hard_state.term, node), vote);
        }
        let pending = core::mem::take(&mut replica.pending);
        if matches!(recovered.integrity, LogIntegrity::Uncertain { .. }) {
            replica.acknowledged = Some(replica.durable.clone());
        } else {
            let changes = pending.iter().flat_map(|(_, changes)| changes);
            if !replica.durable.may_recover_as(&expected, changes) {
                return Err(Violation::WrongRecovery(
                    node,
                    expected.last(),
                    replica.durable.last(),
                )
                .into());
            }
        }
        replica.issued = expected.clone();
        replica.durable = expected;
        Ok(())
    }

    /// A node reports in `term` that entries are committed. A leader also names the configuration that decided it.
    /// Returns the number of entries that were not known to be committed.
    pub(crate) fn committed(
        &mut self,
        node: NodeId,
        term: Term,
        configuration: Option<&Membership>,
        entries: &[Entry],
    ) -> Result<u64, Finding> {
        let before = self.committed_len();
        for entry in entries {
            let id = entry.id();
            let position = usize::try_from(id.index.0 - 1).expect("a short log");
            if let Some((first, _)) = self.committed.get(position) {
                if *first != id {
                    return Err(Violation::OtherEntryApplied(node, id, *first).into());
                }
                continue;
            }
            if position > self.committed.len() {
                return violation(format!(
                    "{node} applies {id}, but no node has applied the entry before it"
                ));
            }
            self.committed.push((id, term));
            if entry.kind() == EntryKind::Noop {
                self.terms.push(entry.cluster_time());
            }
            if let Some(membership) = configuration {
                self.check_quorum(node, id, membership)?;
            }
            let Some(origin) = entry.origin() else {
                continue;
            };
            if self.outcomes.get(&origin).is_some_and(|outcome| outcome.refused) {
                return Err(Violation::CommittedAfterRefusal(id, origin).into());
            }
            if !self.committed_origins.insert(origin) {
                return Err(Violation::CommittedTwice(id, origin).into());
            }
        }
        Ok(self.committed_len() - before)
    }

    fn check_quorum(
        &self,
        node: NodeId,
        id: EntryId,
        membership: &Membership,
    ) -> Result<(), Finding> {
        for voters in [&membership.voters, &membership.outgoing] {
            let holder_count =
                voters.iter().filter(|voter| self.has_persisted(**voter, id)).count();
            if !voters.is_empty() && holder_count * 2 <= voters.len() {
                return Err(Violation::TooFewCopies(node, id, holder_count, voters.len()).into());
            }
        }
        Ok(())
    }

    /// True if the entry is durable on `node`, or was durable before that node's disk was damaged.
    fn has_persisted(&self, node: NodeId, id: EntryId) -> bool {
        self.replicas.get(&node).is_some_and(|replica| {
            let before = replica.acknowledged.as_ref();
            replica.durable.covers(id) || before.is_some_and(|before| before.covers(id))
        })
    }

    /// True if `node` has later entries on its disk than `other`.
    pub(crate) fn has_later_entries(&self, node: NodeId, other: NodeId) -> bool {
        let last = |node| self.replicas.get(&node).map(|replica| replica.durable.last());
        last(node) > last(other)
    }

    /// True if the replica has on its disk everything that it ever acknowledged, or something later.
    pub(crate) fn is_repaired(&self, node: NodeId) -> bool {
        self.replicas.get(&node).is_none_or(|replica| {
            let before = replica.acknowledged.as_ref().map(ExpectedLog::last);
            before.is_none_or(|before| before <= replica.durable.last())
        })
    }

    /// A leader replaces the configuration `before` by `membership`.
    pub(crate) fn reconfigured(
        &self,
        node: NodeId,
        before: &Membership,
        membership: &Membership,
    ) -> Result<(), Finding> {
        let has_empty_log = |voter: &&NodeId| {
            let log = self.replicas.get(voter).map(|replica| &replica.durable);
            !before.is_voter(**voter) && log.is_none_or(|log| log.last() == EntryId::default())
        };
        match membership.voters.iter().find(has_empty_log) {
            Some(voter) => Err(Violation::EmptyVoter(node, *voter).into()),
            None => Ok(()),
        }
    }

    /// A replica has applied everything through `index`.
    pub(crate) fn applied(
        &mut self,
        node: NodeId,
        index: Index,
        digest: u128,
    ) -> Result<(), Finding> {
        let first = *self.digests.entry(index).or_insert(digest);
        if first == digest {
            return Ok(());
        }
        Err(Violation::TablesDiffer(node, index).into())
    }

    /// The node has ended a request, perhaps with a refusal.
    pub(crate) fn node_ended(
        &mut self,
        peer: PeerId,
        ticket: Ticket,
        refusal: Option<&Refusal>,
    ) -> Result<(), Finding> {
        let origin = Origin { peer, ticket };
        let outcome = self.outcomes.entry(origin).or_default();
        if outcome.by_node {
            return violation(format!("the node ends {origin:?} a second time"));
        }
        outcome.by_node = true;
        outcome.refused = refusal.is_some();
        let is_done = outcome.by_applier || self.committed_origins.contains(&origin);
        match refusal {
            Some(refusal) if is_done => {
                Err(Violation::RefusedAfterExecution(origin, refusal.clone()).into())
            }
            _ => Ok(()),
        }
    }

    /// The applier has ended a request.
    pub(crate) fn applier_ended(&mut self, peer: PeerId, ticket: Ticket) -> Result<(), Finding> {
        let origin = Origin { peer, ticket };
        let outcome = self.outcomes.entry(origin).or_default();
        if outcome.by_applier || outcome.refused {
            return violation(format!(
                "the applier answers {origin:?}, which had ended: {outcome:?}"
            ));
        }
        outcome.by_applier = true;
        Ok(())
    }
}

fn checksum(entry: &Entry) -> u32 {
    let bytes = entry.frame()[..4].try_into().expect("a frame begins with four bytes");
    u32::from_le_bytes(bytes)
}
