//! The peers of torrents, as they have announced themselves.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use kernel::{Endpoint, Instant, Rng};

use crate::id::Id;

/// The maximum number of torrents. Beyond it, the torrent farthest from this node's id is evicted.
pub const TORRENTS_MAX: usize = 2048;
/// The maximum number of peers per torrent. Beyond it, the peer with the oldest announcement is evicted.
const PEERS_MAX: usize = 256;
/// The most peers in a reply, so that it stays below one kilobyte.
const REPLY_PEERS_MAX: usize = 50;
/// How long an announcement is valid. Clients repeat it at least every half hour.
const PEER_LIFETIME: Duration = Duration::from_secs(45 * 60);

/// The peers of each torrent.
#[derive(Debug, Default)]
pub struct Peers {
    torrents: BTreeMap<Id, BTreeMap<Endpoint, Instant>>,
}

impl Peers {
    /// Stores the announcement that a peer has a torrent.
    pub fn announce(&mut self, now: Instant, own: Id, info_hash: Id, peer: Endpoint) {
        if !self.torrents.contains_key(&info_hash) && self.torrents.len() >= TORRENTS_MAX {
            self.evict_farthest(own);
        }
        let peers = self.torrents.entry(info_hash).or_default();
        if !peers.contains_key(&peer) && peers.len() >= PEERS_MAX {
            let oldest = peers.iter().min_by_key(|(_, end)| **end).map(|(peer, _)| *peer);
            oldest.map(|oldest| peers.remove(&oldest));
        }
        peers.insert(peer, now.after(PEER_LIFETIME));
    }

    /// Peers of a torrent, at most as many as fit into a reply. If there are more, `seed` selects a random subset.
    #[must_use]
    pub fn get(&self, info_hash: Id, seed: u64) -> Vec<Endpoint> {
        let Some(all) = self.torrents.get(&info_hash) else {
            return Vec::new();
        };
        let mut peers: Vec<Endpoint> = all.keys().copied().collect();
        let mut rng = Rng::new(seed);
        while peers.len() > REPLY_PEERS_MAX {
            let position = rng.below(peers.len() as u64);
            peers.swap_remove(usize::try_from(position).expect("an index into the list"));
        }
        peers
    }

    /// Deletes announcements that have expired.
    pub fn expire(&mut self, now: Instant) {
        self.torrents.retain(|_, peers| {
            peers.retain(|_, end| *end > now);
            !peers.is_empty()
        });
    }

    /// The number of torrents.
    #[must_use]
    pub fn len(&self) -> usize {
        self.torrents.len()
    }

    /// True if there are no torrents.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.torrents.is_empty()
    }

    fn evict_farthest(&mut self, own: Id) {
        let farthest = self.torrents.keys().copied().max_by_key(|torrent| torrent.distance(own));
        farthest.map(|farthest| self.torrents.remove(&farthest));
    }
}
