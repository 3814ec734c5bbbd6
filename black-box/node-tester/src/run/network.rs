//! [`Network`]: how long messages between nodes and services take, and which of them are lost.

use std::collections::BTreeMap;

use kernel::Rng;

use crate::{
    MILLISECOND_NS,
    action::{LinkAction, Links},
    fault::Fault,
    options::{LatencyDistribution, Options},
    trace::{Fate, Party},
};

/// In virtual time every message takes some time, or two nodes that answer each other forever would stop the clock.
const NODE_LATENCY_NS_MIN: u64 = MILLISECOND_NS;
const SERVICE_LATENCY_NS_MIN: u64 = MILLISECOND_NS / 10;
/// The additional time on a link that a reader has made slow.
const SLOW_NS: u64 = 100 * MILLISECOND_NS;

#[derive(Debug)]
pub(crate) struct Network {
    seed: u64,
    node_count: usize,
    mean_ns: u64,
    distribution: LatencyDistribution,
    is_real_time: bool,
    /// Each link has its own random numbers, so that a run changes little when shrinking removes a request.
    rngs: BTreeMap<(Party, Party), Rng>,
    /// The planned faults that have begun and not ended, by their numbers.
    pub(crate) faults: BTreeMap<u64, Fault>,
    /// What readers have done to links. It overrides the planned cuts of that time.
    actions: BTreeMap<(usize, usize), LinkAction>,
}

impl Network {
    pub(crate) const fn new(options: &Options, seed: u64) -> Self {
        Self {
            seed,
            node_count: options.node_count,
            mean_ns: options.latency_ns,
            distribution: options.latency_distribution,
            is_real_time: options.is_real_time,
            rngs: BTreeMap::new(),
            faults: BTreeMap::new(),
            actions: BTreeMap::new(),
        }
    }

    /// Makes the latencies from now on independent of the messages so far.
    pub(crate) fn reseed(&mut self, seed: u64) {
        self.seed = seed;
        self.rngs.clear();
    }

    /// Draws how long a message takes, and how long its copy takes if there is one. A late copy arrives within
    /// `ns_left`, after which there are no faults.
    ///
    /// # Errors
    /// The [`Fate`] of a message that never arrives.
    pub(crate) fn send(
        &mut self,
        (from, to): (Party, Party),
        kind: &str,
        ns_left: u64,
    ) -> Result<(u64, Option<u64>), Fate> {
        let link = match (from, to) {
            (Party::Client(_), _) | (_, Party::Client(_)) => return Ok((0, None)),
            (Party::Node(from), Party::Node(to)) if from != to => Some((from, to)),
            _ => None,
        };
        let link_fault = link.and_then(|(from, to)| self.link_fault(from, to));
        let seed = self.seed;
        let rng = self.rngs.entry((from, to)).or_insert_with(|| {
            Rng::new(seed ^ u64::from(kernel::checksum::crc32c(format!("{from} {to}").as_bytes())))
                .fork()
        });
        let latency_ns_min =
            if link.is_some() { NODE_LATENCY_NS_MIN } else { SERVICE_LATENCY_NS_MIN };
        let mut latency_ns = draw_latency_ns(self.mean_ns, self.distribution, rng);
        if !self.is_real_time {
            latency_ns = latency_ns.max(latency_ns_min);
        }
        match link_fault {
            Some(LinkAction::Cut) => return Err(Fate::Cut),
            Some(LinkAction::Lossy) if rng.ratio(1, 2) => return Err(Fate::Lost),
            Some(LinkAction::Slow) => latency_ns += SLOW_NS,
            _ => {}
        }
        let mut copy_after_ns = None;
        for fault in self.faults.values().filter(|_| link.is_some()) {
            match *fault {
                Fault::Loss(percent) if rng.ratio(percent, 100) => return Err(Fate::Lost),
                Fault::TypeLoss(ref lost) if lost == kind => return Err(Fate::Lost),
                Fault::LateCopies(ms) if rng.ratio(1, 3) => {
                    copy_after_ns = Some(rng.between(0, ms * MILLISECOND_NS).min(ns_left));
                }
                Fault::Reorder(ms) if rng.ratio(1, 3) => {
                    latency_ns += rng.between(0, ms * MILLISECOND_NS);
                }
                Fault::Duplicate(percent) if rng.ratio(percent, 100) => {
                    let ms_max = 1 << rng.between(0, 9);
                    copy_after_ns = Some(rng.between(0, ms_max * MILLISECOND_NS));
                }
                _ => {}
            }
        }
        Ok((latency_ns, copy_after_ns.map(|after_ns| latency_ns + after_ns)))
    }

    pub(crate) fn link_fault(&self, from: usize, to: usize) -> Option<LinkAction> {
        match self.actions.get(&(from, to)) {
            Some(LinkAction::Heal) => None,
            _ if self.faults.values().any(|fault| fault.cuts(from, to)) => Some(LinkAction::Cut),
            action => action.copied(),
        }
    }

    pub(crate) fn begin(&mut self, number: u64, fault: Fault) {
        self.faults.retain(|_, other| !(fault.is_of_race() && other.is_of_race()));
        self.actions
            .retain(|(from, to), action| *action != LinkAction::Heal || !fault.cuts(*from, *to));
        self.faults.insert(number, fault);
    }

    pub(crate) fn perform(&mut self, action: LinkAction, links: Links) {
        self.actions.extend(links.list(self.node_count).into_iter().map(|link| (link, action)));
    }

    /// Ends what readers have done.
    pub(crate) fn end_actions(&mut self) {
        self.actions.clear();
    }
}

fn draw_latency_ns(mean_ns: u64, distribution: LatencyDistribution, rng: &mut Rng) -> u64 {
    match distribution {
        LatencyDistribution::Constant => mean_ns,
        LatencyDistribution::Uniform => rng.between(0, 2 * mean_ns),
        // Von Neumann's method needs no logarithm, whose last bit differs between machines: a uniform fraction is
        // accepted if the falling sequence that it begins has an odd length, and each rejection adds one mean.
        LatencyDistribution::Exponential => {
            let mut whole = 0;
            loop {
                let fraction = rng.next();
                let mut last = fraction;
                let mut length = 1;
                while let Some(next) = Some(rng.next()).filter(|next| *next < last) {
                    last = next;
                    length += 1;
                }
                if length % 2 == 1 {
                    let part_ns = (u128::from(fraction) * u128::from(mean_ns)) >> 64;
                    return whole * mean_ns + u64::try_from(part_ns).expect("it is below the mean");
                }
                whole += 1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use kernel::Rng;

    use super::{LatencyDistribution, draw_latency_ns};

    #[test]
    fn latencies_have_their_mean_and_their_tail() {
        let rng = &mut Rng::new(1);
        // Of an exponential distribution, 13.5 % are above twice the mean.
        for (distribution, tail) in LatencyDistribution::ALL.iter().zip([0..1, 0..1, 1_250..1_450])
        {
            let latencies: Vec<u64> =
                (0..10_000).map(|_| draw_latency_ns(1_000, *distribution, rng)).collect();
            assert!(
                (970..1_030).contains(&(latencies.iter().sum::<u64>() / 10_000)),
                "{distribution:?}"
            );
            assert!(
                tail.contains(&latencies.iter().filter(|ns| **ns > 2_000).count()),
                "{distribution:?}"
            );
        }
    }
}
