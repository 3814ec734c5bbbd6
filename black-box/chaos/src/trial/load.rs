//! [`Load`]: when the next request is due, and what the traffic looked like recently. The load is open-loop: requests
//! are sent at a set rate, whether or not earlier requests have completed, so a hung node still receives new requests.

use std::{
    collections::VecDeque,
    time::{Duration, Instant},
};

use fault_proxy::Network;

use super::{Step, Stop};
use crate::config::node_name;

/// How many traffic samples are kept for guessing the leader.
const RECENT_TICKS: usize = 40;
/// How long a node may saturate the proxies. Even a correct node may do so briefly, with a burst of requests.
const EXCESS_TIME_MAX: Duration = Duration::from_secs(3);

/// Which requests are sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mix {
    Usual,
    ReadsOnly,
    /// Writes at a high rate, to fill the server's files before a power cut.
    Bulk,
}

pub(super) struct Load {
    pub(super) is_on: bool,
    pub(super) mix: Mix,
    pub(super) next_request: Instant,
    pub(super) next_tick: Instant,
    /// The total bytes that each node had sent and received, sampled at each recent tick.
    pub(super) traffic: VecDeque<Vec<u64>>,
    /// The last time that the trial's thread woke up far too late.
    pub(super) late_at: Option<Instant>,
    /// When a node began to exceed the connection limit of the proxies.
    excess_since: Option<Instant>,
    /// A note for the report, set if a node saturated the proxies with its connections.
    pub(super) excess_note: Option<String>,
}

impl Load {
    pub(super) const fn new(now: Instant) -> Self {
        Self {
            is_on: false,
            mix: Mix::Usual,
            next_request: now,
            next_tick: now,
            traffic: VecDeque::new(),
            late_at: None,
            excess_since: None,
            excess_note: None,
        }
    }

    pub(super) fn sample_traffic(&mut self, network: &Network, node_count: usize) {
        self.traffic.push_back((0..node_count).map(|node| network.passed_bytes(node)).collect());
        if self.traffic.len() > RECENT_TICKS {
            self.traffic.pop_front();
        }
    }

    /// Ends the trial if a node keeps the proxies saturated, because blocked connections act as an unplanned fault.
    /// During an injected fault even a correct node may pile up connections, so saturation then only adds a note.
    pub(super) fn watch_connections(
        &mut self,
        network: &Network,
        has_fault: bool,
        now: Instant,
    ) -> Step {
        let Some(excess) = network.excess_connections() else {
            self.excess_since = None;
            return Ok(());
        };
        let text = format!(
            "{} has opened {} connections to other nodes, and the proxies cannot carry any more. Close or reuse \
             connections.",
            node_name(excess.node),
            excess.count
        );
        self.excess_note.get_or_insert_with(|| text.clone());
        if has_fault {
            self.excess_since = None;
        } else if now - *self.excess_since.get_or_insert(now) > EXCESS_TIME_MAX {
            self.excess_note = None;
            return Err(Stop::Undecided(text));
        }
        Ok(())
    }
}
