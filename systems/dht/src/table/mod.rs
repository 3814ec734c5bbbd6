//! The routing table: the nodes that this one knows, with more of the near ones than of the far ones (Kademlia §2.2,
//! §2.4; BEP 5).
//!
//! ```text
//!   bucket 0     shares no leading bit with our id      half of all nodes, of which 8 are known
//!   bucket 1     shares exactly one bit                 a quarter
//!   ...
//!   last bucket  shares that many bits or more          contains our own id, and splits when it is full
//! ```
//! Only nodes that have replied to a query are added. A full bucket that may not split keeps its old nodes, which tend
//! to stay online, and puts new ones into a replacement cache. But the eight nodes nearest to us are always in the
//! table, even if they all belong to a full bucket (Kademlia §2.4, on unbalanced trees).

mod bucket;

use alloc::{vec, vec::Vec};

use kernel::{Endpoint, Instant};

use self::bucket::Bucket;
use crate::{
    contact::Contact,
    id::{ID_BITS, Id},
};

/// The size of a bucket, the number of copies of a value, and the number of nodes in a reply: Kademlia's `k`, with the
/// value of BEP 5.
pub const K: usize = 8;

/// The routing table of a node.
#[derive(Debug)]
pub struct Table {
    own: Id,
    buckets: Vec<Bucket>,
    /// True to accept only one node from each network of 256 addresses. An attacker can easily create many ids, but
    /// cannot easily get addresses in many networks.
    one_per_network: bool,
}

impl Table {
    /// Creates an empty table.
    #[must_use]
    pub fn new(own: Id, one_per_network: bool) -> Self {
        Self { own, buckets: vec![Bucket::default()], one_per_network }
    }

    /// Records that a node has replied. Returns true if it is new in the table.
    pub fn record_reply(&mut self, now: Instant, contact: Contact) -> bool {
        self.replace_at_endpoint(contact);
        if contact.id == self.own || self.is_network_taken(contact) {
            return false;
        }
        loop {
            let index = self.bucket_index(contact.id);
            let is_last = index + 1 == self.buckets.len();
            if !is_last || !self.buckets[index].must_split(contact.id) || self.is_at_max_depth() {
                let was_present = self.buckets[index].contains(contact);
                let is_new = self.buckets[index].record_reply(now, contact);
                self.promote_nearest();
                return is_new || !was_present && self.buckets[index].contains(contact);
            }
            self.split();
        }
    }

    /// Removes other nodes at the address of `contact`, since a node that restarts gets a new id. Bad nodes of its
    /// network are removed as well, if the table accepts only one node from each network.
    pub fn replace_at_endpoint(&mut self, contact: Contact) {
        let one_per_network = self.one_per_network;
        let should_remove = |other: Contact, is_bad: bool| {
            let is_replaced = other.endpoint == contact.endpoint
                || is_bad && one_per_network && is_same_network(other, contact);
            is_replaced && other.id != contact.id
        };
        self.buckets.iter_mut().for_each(|bucket| bucket.remove_if(should_remove));
    }

    /// Changes the id of this node. The live nodes stay in the table, in other buckets.
    pub fn change_own_id(&mut self, own: Id) {
        let before = core::mem::replace(self, Self::new(own, self.one_per_network));
        for (last_seen, contact) in before.buckets.iter().flat_map(Bucket::contacts_by_time) {
            self.record_reply(last_seen, contact);
        }
    }

    /// Records a query of a node: if it is in the table, it is alive.
    pub fn record_query(&mut self, now: Instant, contact: Contact) {
        let index = self.bucket_index(contact.id);
        self.buckets[index].record_query(now, contact);
    }

    /// Records that a node has not replied.
    pub fn record_failure(&mut self, contact: Contact) {
        let index = self.bucket_index(contact.id);
        self.buckets[index].record_failure(contact);
        self.promote_nearest();
    }

    /// True if a node that is not in the table could be added, at once or as a replacement.
    #[must_use]
    pub fn has_room_for(&self, contact: Contact) -> bool {
        let index = self.bucket_index(contact.id);
        let can_split = index + 1 == self.buckets.len() && !self.is_at_max_depth();
        // Known nodes are excluded: otherwise two of them would ping each other for ever.
        contact.id != self.own
            && !self.is_network_taken(contact)
            && !self.buckets[index].contains_id(contact.id)
            && (can_split || self.buckets[index].has_room() || self.is_among_nearest(contact))
    }

    /// The nodes nearest to `target`, without bad ones, nearest first.
    #[must_use]
    pub fn nearest(&self, target: Id, count: usize) -> Vec<Contact> {
        let good_contacts = self.buckets.iter().flat_map(Bucket::good_contacts);
        let mut contacts: Vec<_> =
            good_contacts.map(|one| (one.id.distance(target), one)).collect();
        // Distances are unique, so the order is well defined.
        if contacts.len() > count {
            contacts.select_nth_unstable_by_key(count, |(distance, _)| *distance);
            contacts.truncate(count);
        }
        contacts.sort_unstable_by_key(|(distance, _)| *distance);
        contacts.into_iter().map(|(_, contact)| contact).collect()
    }

    /// One questionable node of each bucket: a different one each time.
    pub fn questionable(&mut self, now: Instant) -> impl Iterator<Item = Contact> {
        self.buckets.iter_mut().filter_map(move |bucket| bucket.questionable(now))
    }

    /// For each bucket without a change in 15 minutes, an id to search for: a random one in that bucket, or our own id
    /// for the last bucket, to find the nearest nodes.
    pub fn refresh_targets(&mut self, now: Instant, mut random_id: impl FnMut() -> Id) -> Vec<Id> {
        let mut points = Vec::new();
        let last = self.buckets.len() - 1;
        for (index, bucket) in self.buckets.iter_mut().enumerate() {
            if bucket.is_stale(now) {
                bucket.mark_changed(now);
                let bits = u32::try_from(index).expect("there are at most 160 buckets");
                let point = random_id().in_bucket(self.own, bits);
                points.push(if index == last { self.own } else { point });
            }
        }
        points
    }

    /// The number of nodes in the table, without bad ones.
    #[must_use]
    pub fn len(&self) -> usize {
        self.buckets.iter().map(|bucket| bucket.good_contacts().count()).sum()
    }

    /// True if there are no nodes, or only bad ones.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The number of nodes in each bucket, without bad ones.
    #[must_use]
    pub fn bucket_sizes(&self) -> Vec<usize> {
        self.buckets.iter().map(|bucket| bucket.good_contacts().count()).collect()
    }

    /// Asserts that every node is in the right bucket, that no bucket is too large, and that no id and no address
    /// occurs twice.
    pub fn check(&self) {
        let all_contacts = self.buckets.iter().flat_map(Bucket::all_contacts);
        let mut addresses: Vec<Endpoint> = all_contacts.map(|contact| contact.endpoint).collect();
        let count = addresses.len();
        addresses.sort_unstable();
        addresses.dedup();
        assert_eq!(addresses.len(), count, "no address occurs twice");
        for (index, bucket) in self.buckets.iter().enumerate() {
            bucket.check();
            let is_in_place = |contact: &Contact| self.bucket_index(contact.id) == index;
            assert!(
                bucket.all_contacts().all(|contact| is_in_place(&contact)),
                "a node is in its own bucket"
            );
        }
    }

    fn bucket_index(&self, id: Id) -> usize {
        let shared = usize::try_from(id.shared_bits(self.own)).expect("160 fits");
        shared.min(self.buckets.len() - 1)
    }

    fn is_at_max_depth(&self) -> bool {
        self.buckets.len() >= ID_BITS as usize
    }

    fn split(&mut self) {
        let bits = u32::try_from(self.buckets.len() - 1).expect("there are at most 160 buckets");
        let own = self.own;
        let last = self.buckets.last_mut().expect("there is always a bucket");
        let nearer = last.split_off(|id| id.shared_bits(own) > bits);
        self.buckets.push(nearer);
    }

    /// Ensures that the eight nodes nearest to us are in the buckets and not in a replacement cache. Each bucket is
    /// nearer than those before it.
    fn promote_nearest(&mut self) {
        let mut remaining = K;
        for bucket in self.buckets.iter_mut().rev() {
            bucket.promote_nearest(self.own, remaining);
            remaining = remaining.saturating_sub(bucket.good_contacts().count());
            if remaining == 0 {
                return;
            }
        }
    }

    /// True if the node would be one of the eight nearest to us.
    fn is_among_nearest(&self, contact: Contact) -> bool {
        let distance = contact.id.distance(self.own);
        let good_contacts = self.buckets.iter().flat_map(Bucket::good_contacts);
        good_contacts.filter(|known| known.id.distance(self.own) < distance).count() < K
    }

    /// True if there is a live node from the same network, and the table accepts only one.
    fn is_network_taken(&self, contact: Contact) -> bool {
        let is_other = |other: Contact| {
            other.id != contact.id
                && other.endpoint != contact.endpoint
                && is_same_network(other, contact)
        };
        self.one_per_network && self.buckets.iter().flat_map(Bucket::live_contacts).any(is_other)
    }
}

/// True if both addresses are in the same network of 256 addresses.
fn is_same_network(one: Contact, other: Contact) -> bool {
    one.endpoint.ip[..3] == other.endpoint.ip[..3]
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use kernel::{Endpoint, Instant, Rng};

    use super::{Contact, Id, K, Table};

    #[test]
    fn the_table_knows_all_near_nodes_and_eight_of_each_far_bucket() {
        let own = Id::hash(&[b"own"]);
        let mut table = Table::new(own, false);
        let all: Vec<Contact> = (0..2000).map(Contact::numbered).collect();
        for contact in &all {
            table.record_reply(Instant(0), *contact);
        }
        table.check();
        assert_eq!(table.bucket_sizes()[..5], [K; 5]);
        let mut nearest = all;
        nearest.sort_by_key(|contact| contact.id.distance(own));
        assert_eq!(table.nearest(own, K), nearest[..K]);
    }

    #[test]
    fn the_eight_nearest_are_known_even_in_an_unbalanced_tree() {
        let own = Id([0; 20]);
        for seed in 0..200 {
            let mut rng = Rng::new(seed);
            let mut table = Table::new(own, false);
            // No node shares our first three bits, so all near nodes are in one bucket.
            let far = (0..).map(Contact::numbered).filter(|one| one.id.0[0] >= 32);
            let mut all: Vec<Contact> = far.skip(seed as usize).take(40).collect();
            for step in 0..100 {
                let contact = *rng.pick(&all).unwrap();
                if rng.ratio(1, 8) && all.len() > 20 {
                    (0..2).for_each(|_| table.record_failure(contact));
                    all.retain(|one| *one != contact);
                } else if table.has_room_for(contact) {
                    table.record_reply(Instant(step), contact);
                }
            }
            all.iter()
                .filter(|one| table.has_room_for(**one))
                .copied()
                .collect::<Vec<_>>()
                .into_iter()
                .for_each(|one| {
                    table.record_reply(Instant(100), one);
                });
            table.check();
            all.sort_by_key(|contact| contact.id.distance(own));
            assert_eq!(table.nearest(own, K), all[..K], "seed {seed}");
        }
    }

    #[test]
    fn the_newest_replacement_takes_the_place_of_a_dead_node() {
        let own = Id([0; 20]);
        let mut table = Table::new(own, false);
        let (far, near): (Vec<Contact>, Vec<Contact>) =
            (0..200).map(Contact::numbered).partition(|contact| contact.id.0[0] >= 128);
        for contact in near.iter().chain(&far) {
            table.record_reply(Instant(0), *contact);
        }
        let dead = far[0];
        assert!(table.nearest(dead.id, K).contains(&dead));
        (0..5).for_each(|_| table.record_failure(dead));
        let left = table.nearest(dead.id, K);
        assert!(!left.contains(&dead) && left.contains(far.last().unwrap()), "{left:?}");
    }

    #[test]
    fn silent_nodes_are_pinged_in_turn_and_may_come_back() {
        let mut table = Table::new(Id([0; 20]), false);
        let one = Contact::numbered(1);
        let other = Contact::numbered(2);
        table.record_reply(Instant(0), one);
        table.record_reply(Instant(1), other);
        let later = |seconds: u64| Instant((3600 + seconds) * 1_000_000_000);
        let mut doubted = Vec::new();
        for seconds in 0..4 {
            let silent: Vec<Contact> = table.questionable(later(seconds)).collect();
            silent.iter().for_each(|contact| table.record_failure(*contact));
            doubted.extend(silent);
        }
        assert_eq!(doubted, [one, other, one, other]);
        assert!(table.nearest(one.id, K).is_empty() && table.has_room_for(one));
        table.record_reply(later(5), one);
        assert!(table.nearest(one.id, K) == [one] && !table.has_room_for(one));
    }

    #[test]
    fn stale_buckets_are_refreshed() {
        let own = Id([0; 20]);
        let mut table = Table::new(own, false);
        for number in 0..100 {
            table.record_reply(Instant(0), Contact::numbered(number));
        }
        let random_id = || Id::hash(&[b"chance"]);
        assert!(table.refresh_targets(Instant(899_000_000_000), random_id).is_empty());
        let points = table.refresh_targets(Instant(900_000_000_000), random_id);
        assert_eq!(points.len(), table.bucket_sizes().len());
        assert_eq!(points.last(), Some(&own));
        assert!(
            (0..).zip(&points[..points.len() - 1]).all(|(bits, id)| id.shared_bits(own) == bits)
        );
    }

    #[test]
    fn no_node_replaces_another_by_claiming_its_id_or_network() {
        let mut table = Table::new(Id([0; 20]), true);
        let old = Contact::numbered(1);
        table.record_reply(Instant(0), old);
        let thief = Contact { endpoint: Contact::numbered(99_999).endpoint, ..old };
        table.record_reply(Instant(1), thief);
        assert_eq!(table.nearest(old.id, K), [old]);
        let crowd =
            Contact { endpoint: Endpoint { port: 9, ..old.endpoint }, ..Contact::numbered(2) };
        assert!(!table.record_reply(Instant(1), crowd));
    }

    #[test]
    fn a_restarted_node_replaces_its_old_entry_and_bad_ones_of_its_network() {
        for one_per_network in [false, true] {
            let mut table = Table::new(Id([0; 20]), one_per_network);
            let before = Contact::numbered(1);
            table.record_reply(Instant(0), before);
            let back = Contact { endpoint: before.endpoint, ..Contact::numbered(2) };
            assert!(table.has_room_for(back), "the node is pinged");
            assert!(table.record_reply(Instant(1), back));
            assert_eq!(table.nearest(before.id, K), [back]);
            let endpoint = Endpoint { port: 9, ..before.endpoint };
            let heir = Contact { endpoint, ..Contact::numbered(3) };
            assert_eq!(table.has_room_for(heir), !one_per_network);
            (0..2).for_each(|_| table.record_failure(back));
            assert!(table.has_room_for(heir) && table.record_reply(Instant(2), heir));
            assert_eq!(table.nearest(heir.id, K), [heir]);
            table.check();
        }
    }

    #[test]
    fn the_invariants_hold_under_random_operations() {
        for seed in 0..50 {
            let mut rng = Rng::new(seed);
            let mut table = Table::new(Id::hash(&[&seed.to_be_bytes()]), false);
            for step in 0..2000 {
                let now = Instant(step * 1_000_000_000);
                let mut contact = Contact::numbered(rng.below(300));
                if rng.ratio(1, 10) {
                    contact.endpoint = Contact::numbered(rng.below(300)).endpoint;
                }
                match rng.below(3) {
                    0 => table.record_query(now, contact),
                    1 => drop(table.record_reply(now, contact)),
                    _ => table.record_failure(contact),
                }
            }
            table.check();
            assert!(table.len() <= 300);
        }
    }
}
