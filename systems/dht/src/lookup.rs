//! [`Lookup`]: finds the nodes nearest to an id (Kademlia §2.3). It repeatedly queries the nearest nodes it knows for
//! nearer ones, until there are none.
//!
//! A lookup follows several disjoint paths (S/Kademlia, Baumgart and Mies 2007, §4.4): nodes that are found on one path
//! are only queried on that path. So a Byzantine node spoils only the path that it is on.

use alloc::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    vec::Vec,
};

use bytes::Bytes;
use kernel::Endpoint;

use crate::{
    contact::Contact,
    id::{Distance, Id},
    table::K,
};

/// The number of parallel queries on each path: Kademlia's alpha.
const ALPHA: usize = 3;
/// The default number of disjoint paths.
pub const PATHS: usize = 2;
/// The most candidates of one lookup, so that invented nodes cannot fill the memory.
const CANDIDATES_MAX: usize = 256;
/// The most nodes that are taken from one reply.
const NODES_PER_REPLY_MAX: usize = 16;

#[derive(Debug)]
enum State {
    New,
    Queried,
    Replied { token: Option<Bytes> },
    Failed,
}

#[derive(Debug)]
struct Candidate {
    contact: Contact,
    path: usize,
    state: State,
    /// True if a query to this node has failed once, and the node is being queried again.
    is_retried: bool,
}

/// The state of a node in a lookup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContactState {
    /// The node was found, but not queried yet.
    New,
    /// The node was queried.
    Queried,
    /// The node has replied.
    Replied,
    /// The node has not replied.
    Failed,
}

/// A search for the nodes nearest to an id.
#[derive(Debug)]
pub struct Lookup {
    target: Id,
    paths: usize,
    /// The candidates by distance, nearest first. No two ids have the same distance.
    candidates: BTreeMap<Distance, Candidate>,
    endpoints: BTreeSet<Endpoint>,
}

impl Lookup {
    /// Starts a lookup from these nodes, along `paths` disjoint paths (at least one).
    #[must_use]
    pub fn new(target: Id, seeds: &[Contact], paths: usize) -> Self {
        let mut lookup =
            Self { target, paths, candidates: BTreeMap::new(), endpoints: BTreeSet::new() };
        for (number, seed) in seeds.iter().enumerate() {
            lookup.add_candidate(*seed, number % paths);
        }
        lookup
    }

    /// The id that the lookup searches for.
    #[must_use]
    pub const fn target(&self) -> Id {
        self.target
    }

    /// The nodes to query next. They are recorded as queried.
    pub fn next_contacts(&mut self) -> Vec<Contact> {
        (0..self.paths).flat_map(|path| self.next_on_path(path)).collect()
    }

    /// Records the reply of a node: nodes that are nearer to the target, and perhaps a token.
    pub fn record_reply(
        &mut self,
        contact: Contact,
        token: Option<Bytes>,
        nodes: impl Iterator<Item = Contact>,
    ) {
        let Some(candidate) = self.find(contact) else {
            return;
        };
        candidate.state = State::Replied { token };
        let path = candidate.path;
        nodes.take(NODES_PER_REPLY_MAX).for_each(|node| self.add_candidate(node, path));
    }

    /// Replaces a queried node by another one that has replied from its address.
    pub fn replace_contact(&mut self, queried: Contact, replacement: Contact) {
        if self.find(queried).is_none() {
            return;
        }
        let candidate = self.candidates.remove(&queried.id.distance(self.target));
        let slot = self.candidates.entry(replacement.id.distance(self.target));
        if let (Some(candidate), Entry::Vacant(slot)) = (candidate, slot) {
            slot.insert(Candidate { contact: replacement, ..candidate });
        }
    }

    /// Records that a node has not replied, or has replied with another id.
    pub fn record_failure(&mut self, contact: Contact) {
        let mut candidates = self.candidates.values();
        let has_replies = candidates.any(|one| matches!(one.state, State::Replied { .. }));
        if let Some(candidate) = self.find(contact) {
            // A new node may know only one other, and a datagram is easily lost: while nobody has replied, each node is
            // queried twice.
            let is_final = has_replies || candidate.is_retried;
            candidate.is_retried = true;
            candidate.state = if is_final { State::Failed } else { State::New };
        }
    }

    /// True when the nearest nodes of every path have replied.
    #[must_use]
    pub fn is_done(&self) -> bool {
        (0..self.paths).all(|path| {
            self.nearest_on(path).all(|candidate| matches!(candidate.state, State::Replied { .. }))
        })
    }

    /// The nearest nodes that have replied, with their tokens.
    pub fn nearest(&self) -> impl Iterator<Item = (Contact, Option<&Bytes>)> {
        let answered = self.candidates.values().filter_map(|candidate| match &candidate.state {
            State::Replied { token } => Some((candidate.contact, token.as_ref())),
            _ => None,
        });
        answered.take(K)
    }

    /// All nodes that were found, nearest first, to display the lookup.
    pub fn candidates(&self) -> impl Iterator<Item = (Contact, ContactState)> {
        self.candidates.values().map(|candidate| {
            let state = match candidate.state {
                State::New => ContactState::New,
                State::Queried => ContactState::Queried,
                State::Replied { .. } => ContactState::Replied,
                State::Failed => ContactState::Failed,
            };
            (candidate.contact, state)
        })
    }

    fn next_on_path(&mut self, path: usize) -> Vec<Contact> {
        let in_flight =
            self.nearest_on(path).filter(|candidate| matches!(candidate.state, State::Queried));
        let slots = ALPHA.saturating_sub(in_flight.count());
        let unqueried =
            self.nearest_on(path).filter(|candidate| matches!(candidate.state, State::New));
        let chosen: Vec<Contact> =
            unqueried.take(slots).map(|candidate| candidate.contact).collect();
        for contact in &chosen {
            self.find(*contact).expect("the candidate exists").state = State::Queried;
        }
        chosen
    }

    fn nearest_on(&self, path: usize) -> impl Iterator<Item = &Candidate> {
        let on_path = self.candidates.values().filter(move |candidate| candidate.path == path);
        on_path.filter(|candidate| !matches!(candidate.state, State::Failed)).take(K)
    }

    fn add_candidate(&mut self, contact: Contact, path: usize) {
        let distance = contact.id.distance(self.target);
        if self.candidates.contains_key(&distance) || !self.endpoints.insert(contact.endpoint) {
            return;
        }
        self.candidates
            .insert(distance, Candidate { contact, path, state: State::New, is_retried: false });
        if self.candidates.len() > CANDIDATES_MAX {
            let (_, farthest) = self.candidates.pop_last().expect("there are candidates");
            self.endpoints.remove(&farthest.contact.endpoint);
        }
    }

    fn find(&mut self, contact: Contact) -> Option<&mut Candidate> {
        let candidate = self.candidates.get_mut(&contact.id.distance(self.target));
        candidate.filter(|candidate| candidate.contact == contact)
    }
}

#[cfg(test)]
mod tests {
    use alloc::{vec, vec::Vec};

    use kernel::Rng;

    use super::{CANDIDATES_MAX, Contact, Id, K, Lookup, PATHS};

    fn nearest(mut contacts: Vec<Contact>, target: Id, count: usize) -> Vec<Contact> {
        contacts.sort_by_key(|contact| contact.id.distance(target));
        contacts.truncate(count);
        contacts
    }

    /// Compares the result with that of sorting all nodes.
    #[test]
    fn a_lookup_finds_the_same_nodes_as_sorting_all() {
        for seed in 0..100 {
            let mut rng = Rng::new(seed);
            let target = Id::hash(&[&seed.to_be_bytes()]);
            let all: Vec<Contact> = (0..500).map(Contact::numbered).collect();
            let seeds: Vec<Contact> = (0..3).map(|_| *rng.pick(&all).unwrap()).collect();
            let mut lookup = Lookup::new(target, &seeds, PATHS);
            let mut queried = 0;
            while !lookup.is_done() {
                let contacts = lookup.next_contacts();
                queried += contacts.len();
                assert!(!contacts.is_empty(), "an unfinished lookup has nodes to query");
                for contact in contacts {
                    // Each node knows a different half of all nodes.
                    let known = all.iter().copied().filter(|_| rng.ratio(1, 2)).collect();
                    lookup.record_reply(contact, None, nearest(known, target, K).into_iter());
                }
            }
            let found: Vec<Contact> = lookup.nearest().map(|(contact, _)| contact).collect();
            assert_eq!(found, nearest(all, target, K));
            assert!(queried < 60, "{queried} of 500 were queried");
        }
    }

    #[test]
    fn the_only_known_node_is_queried_twice() {
        let only = Contact::numbered(1);
        let mut lookup = Lookup::new(Id([0; 20]), &[only], PATHS);
        for _ in 0..2 {
            assert!(!lookup.is_done());
            assert_eq!(lookup.next_contacts(), [only]);
            lookup.record_failure(only);
        }
        assert!(lookup.is_done() && lookup.next_contacts().is_empty());
    }

    #[test]
    fn a_node_that_replies_with_another_id_replaces_the_queried_one() {
        let queried = Contact::numbered(1);
        let other = Contact::numbered(2);
        let replacement = Contact { endpoint: queried.endpoint, ..Contact::numbered(3) };
        let mut lookup = Lookup::new(Id([0; 20]), &[queried, other], 1);
        assert_eq!(lookup.next_contacts().len(), 2);
        lookup.replace_contact(queried, replacement);
        lookup.record_reply(replacement, None, core::iter::empty());
        // An id can occur only once, so a node that claims the id of another one is ignored.
        lookup.replace_contact(other, Contact { endpoint: other.endpoint, ..replacement });
        assert!(lookup.is_done());
        assert_eq!(lookup.nearest().map(|(contact, _)| contact).collect::<Vec<_>>(), [replacement]);
    }

    #[test]
    fn a_byzantine_node_spoils_only_one_path_and_cannot_exhaust_memory() {
        let target = Id([0; 20]);
        let mut lookup = Lookup::new(target, &[1, 2].map(Contact::numbered), 2);
        let [byzantine, honest] = lookup.next_contacts()[..] else {
            panic!("both seeds are queried, one on each path");
        };
        let invented = |number: u64| {
            let mut invented = Contact::numbered(1000 + number);
            invented.id.0[..12].fill(0);
            invented
        };
        lookup.record_reply(byzantine, None, (0..1000).map(invented));
        lookup.record_reply(honest, None, vec![Contact::numbered(3)].into_iter());
        for _ in 0..50 {
            lookup
                .next_contacts()
                .into_iter()
                .filter(|asked| *asked != Contact::numbered(3))
                .for_each(|asked| lookup.record_failure(asked));
        }
        lookup.record_reply(Contact::numbered(3), None, core::iter::empty());
        assert!(lookup.is_done() && lookup.candidates.len() <= CANDIDATES_MAX);
        assert!(lookup.nearest().any(|(contact, _)| contact == Contact::numbered(3)));
    }
}
