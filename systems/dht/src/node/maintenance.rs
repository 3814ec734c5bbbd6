//! Maintenance: joining the network, pinging questionable nodes, refreshing buckets, republishing and expiring values,
//! and handing them over.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Datagram, Effect, Effects, Instant, Ticket, Wire};

use super::{
    Dht,
    queries::Purpose,
    tasks::{Task, TaskKind, put_query},
};
use crate::{
    contact::Contact,
    id::Id,
    item::Item,
    krpc::{Method, Reply, Want},
    request::Outcome,
    table::K,
};

/// The interval between two rounds of maintenance.
const INTERVAL: Duration = Duration::from_secs(5);
/// How often values of this process are put again (BEP 44).
const REPUBLISH_INTERVAL: Duration = Duration::from_secs(3600);
/// How many times a new node contacts its bootstrap addresses before it handles requests without them.
const BOOTSTRAPS_MAX: u32 = 3;
/// The most values that are offered to one new node.
const OFFERS_MAX: usize = 64;
/// The most values that the node republishes for this process.
const REPUBLISHED_MAX: usize = 1024;

/// The state of the maintenance.
#[derive(Debug, Default)]
pub(super) struct Maintenance {
    pub(super) next: Instant,
    bootstraps: u32,
    next_search: Instant,
    search_pause: Duration,
    republished: BTreeMap<Id, (Instant, Item)>,
    leaving: Option<Leaving>,
}

#[derive(Debug)]
struct Leaving {
    ticket: Option<Ticket>,
    items: u32,
    handed_over: u32,
    remaining: VecDeque<Item>,
    first_task: u64,
}

impl Maintenance {
    pub(super) fn republish_later(&mut self, now: Instant, item: Item) {
        if self.republished.len() < REPUBLISHED_MAX {
            self.republished.insert(item.target(), (now.after(REPUBLISH_INTERVAL), item));
        }
    }

    pub(super) const fn is_leaving(&self) -> bool {
        self.leaving.is_some()
    }

    /// While this node is leaving, counts a finished task towards the values that were handed over.
    pub(super) fn record_finished_task(&mut self, task_id: u64, task: &Task) {
        if let Some(leaving) = self.leaving.as_mut().filter(|leaving| task_id >= leaving.first_task)
        {
            leaving.handed_over += u32::from(task.is_stored_elsewhere());
        }
    }
}

impl Dht {
    /// True while the node still tries to join through its bootstrap addresses.
    pub(super) fn is_joining(&self) -> bool {
        let may_join = !self.settings.bootstrap.is_empty() && self.table.is_empty();
        may_join
            && (self.maintenance.bootstraps < BOOTSTRAPS_MAX || self.queries.is_bootstrapping())
    }

    /// Runs a round of maintenance if it is due.
    pub(super) fn run_maintenance(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        if now < self.maintenance.next {
            return;
        }
        self.maintenance.next = now.after(INTERVAL);
        self.items.expire(now);
        self.peers.expire(now);
        if self.table.is_empty() {
            self.bootstrap(now, effects);
        }
        self.ping_questionable(now, effects);
        self.refresh(now);
        self.republish(now);
    }

    fn bootstrap(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        self.maintenance.bootstraps = self.maintenance.bootstraps.saturating_add(1);
        self.maintenance.next_search = now;
        self.maintenance.search_pause = Duration::ZERO;
        for endpoint in self.settings.bootstrap.clone() {
            let method =
                Method::FindNode { target: self.settings.id, want: Want { n4: true, n6: false } };
            self.send_query(now, endpoint, Purpose::Bootstrap, &method, effects);
        }
    }

    fn ping_questionable(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        let silent: Vec<Contact> = self.table.questionable(now).collect();
        for contact in silent {
            if self.queries.may_ping(contact.endpoint) {
                self.send_query(
                    now,
                    contact.endpoint,
                    Purpose::Ping(contact),
                    &Method::Ping,
                    effects,
                );
            }
        }
    }

    fn refresh(&mut self, now: Instant) {
        if self.table.is_empty() || !self.has_room() {
            return;
        }
        self.find_neighbours(now);
        let secret = &mut self.secret;
        for target in self.table.refresh_targets(now, || secret.random_id()) {
            if self.has_room() {
                self.start_task(None, target, TaskKind::Nodes);
            }
        }
    }

    /// Searches for the nodes nearest to our own id. Nodes that join at the same time as this one cannot be found at
    /// first, so the search is repeated while few nodes are known, with a growing pause.
    fn find_neighbours(&mut self, now: Instant) {
        if self.table.len() >= K || now < self.maintenance.next_search {
            return;
        }
        self.maintenance.search_pause =
            self.maintenance.search_pause.saturating_mul(2).max(INTERVAL);
        self.maintenance.next_search = now.after(self.maintenance.search_pause);
        self.start_task(None, self.settings.id, TaskKind::Nodes);
    }

    fn republish(&mut self, now: Instant) {
        if self.maintenance.is_leaving() {
            return;
        }
        let items =
            self.maintenance.republished.iter().filter(|(_, (deadline, _))| *deadline <= now);
        let items: Vec<Item> = items.map(|(_, (_, item))| item.clone()).collect();
        for item in items {
            if self.has_room() {
                self.maintenance.republish_later(now, item.clone());
                self.start_store(None, item, None);
            }
        }
    }

    /// Offers values to a node that is new in the routing table and may be nearer to them than we are.
    pub(super) fn offer_values(
        &mut self,
        now: Instant,
        newcomer: Contact,
        effects: &mut Effects<Datagram>,
    ) {
        self.find_neighbours(now);
        let is_nearest = |target: &Id| self.should_hand_over(*target, newcomer);
        let targets: Vec<Id> = self
            .items
            .iter()
            .map(|(target, _)| target)
            .filter(is_nearest)
            .take(OFFERS_MAX)
            .collect();
        for target in targets {
            let method =
                Method::Get { target, newer_than: None, want: Want { n4: false, n6: false } };
            self.send_query(
                now,
                newcomer.endpoint,
                Purpose::Offer { contact: newcomer, target },
                &method,
                effects,
            );
        }
    }

    /// True if this node should hand the value over. Among the nodes that store a value, only the nearest hands it
    /// over, so that a new node receives it once.
    fn should_hand_over(&self, target: Id, newcomer: Contact) -> bool {
        let own = self.settings.id.distance(target);
        let nearest = self.table.nearest(target, K);
        let others = nearest.iter().filter(|contact| contact.id != newcomer.id);
        nearest.contains(&newcomer)
            && others.into_iter().all(|contact| own < contact.id.distance(target))
    }

    /// Sends a value to a new node, unless its reply shows that it has the value.
    pub(super) fn hand_over(
        &mut self,
        now: Instant,
        newcomer: Contact,
        target: Id,
        reply: &Reply<'_>,
        effects: &mut Effects<Datagram>,
    ) {
        let (Some(item), Some(token)) = (self.items.get(target).cloned(), reply.token) else {
            return;
        };
        let has_it = match &item.signature {
            None => reply.value.is_some(),
            Some(signature) => {
                reply.sequence.is_some_and(|sequence| sequence >= signature.sequence)
            }
        };
        if !has_it {
            let method = Method::Put(put_query(&item, token, None));
            self.send_query(now, newcomer.endpoint, Purpose::HandOver(newcomer), &method, effects);
        }
    }

    /// Starts to leave the network: each value is stored on the nodes nearest to it. Announcements are not handed over,
    /// because a peer can only announce itself.
    pub(super) fn leave(&mut self, ticket: Option<Ticket>) {
        let remaining: VecDeque<Item> = self.items.iter().map(|(_, item)| item.clone()).collect();
        let items = u32::try_from(remaining.len()).expect("the number of values is bounded");
        let first_task = self.last_task + 1;
        self.maintenance.leaving =
            Some(Leaving { ticket, items, handed_over: 0, remaining, first_task });
    }

    /// Continues to leave. The request gets its response when the last value has been offered.
    pub(super) fn finish_leaving(&mut self, effects: &mut Effects<Datagram>) {
        while self.has_room()
            && let Some(item) =
                self.maintenance.leaving.as_mut().and_then(|leaving| leaving.remaining.pop_front())
        {
            self.start_store(None, item, None);
            // The next round is due at once, because the first queries of the new task are sent then.
            self.maintenance.next = Instant(0);
        }
        let Some(leaving) = &mut self.maintenance.leaving else {
            return;
        };
        let is_finished =
            leaving.remaining.is_empty() && self.tasks.range(leaving.first_task..).next().is_none();
        if let Some(ticket) = leaving.ticket
            && is_finished
        {
            leaving.ticket = None;
            effects.push(Effect::Response {
                ticket,
                response: Outcome::Left { items: leaving.items, handed_over: leaving.handed_over }
                    .to_bytes(),
            });
        }
    }
}
