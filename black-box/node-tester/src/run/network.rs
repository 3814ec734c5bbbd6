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

/// The minimum latency in virtual time. Without it, two nodes that answer each other forever would stop the clock.
const NODE_LATENCY_NS_MIN: u64 = MILLISECOND_NS;
const SERVICE_LATENCY_NS_MIN: u64 = MILLISECOND_NS / 10;
/// The additional latency of a link that an action has slowed down.
const SLOW_NS: u64 = 100 * MILLISECOND_NS;

/// How long a message takes to arrive.
pub(super) struct Transit {
    pub(super) latency_ns: u64,
    /// The latency of the duplicate, if the network duplicates the message.
    pub(super) copy_latency_ns: Option<u64>,
}

#[derive(Debug)]
pub(crate) struct Network {
    seed: u64,
    node_count: usize,
    mean_ns: u64,
    distribution: LatencyDistribution,
    is_real_time: bool,
    /// Each link has its own random number generator, so that a run changes little when shrinking removes a request.
    rngs: BTreeMap<(Party, Party), Rng>,
    /// The planned faults that have begun and not ended, by their numbers.
    pub(crate) faults: BTreeMap<u64, Fault>,
    /// The last action on each link. Healing a link overrides the planned faults that are active at that time.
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

    /// Draws the latency of a message, and decides whether it is lost or duplicated. A late duplicate is delayed by at
    /// most `ns_left`, the time until all faults end.
    ///
    /// # Errors
    /// The [`Fate`] of a message that never arrives.
    pub(super) fn send(
        &mut self,
        from: Party,
        to: Party,
        kind: &str,
        ns_left: u64,
    ) -> Result<Transit, Fate> {
        let link = match (from, to) {
            (Party::Client(_), _) | (_, Party::Client(_)) => {
                return Ok(Transit { latency_ns: 0, copy_latency_ns: None });
            }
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

        // Faults only affect messages between two different nodes.
        if link.is_none() {
            return Ok(Transit { latency_ns, copy_latency_ns: None });
        }
        match link_fault {
            Some(LinkAction::Cut) => return Err(Fate::Cut),
            Some(LinkAction::Lossy) if rng.ratio(1, 2) => return Err(Fate::Lost),
            Some(LinkAction::Slow) => latency_ns += SLOW_NS,
            _ => {}
        }

        let mut copy_after_ns = None;
        for fault in self.faults.values() {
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
        let copy_latency_ns = copy_after_ns.map(|after_ns| latency_ns + after_ns);
        Ok(Transit { latency_ns, copy_latency_ns })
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

        // A new fault also cuts the links that an earlier action has healed.
        self.actions
            .retain(|(from, to), action| *action != LinkAction::Heal || !fault.cuts(*from, *to));
        self.faults.insert(number, fault);
    }

    pub(crate) fn perform(&mut self, action: LinkAction, links: Links) {
        self.actions.extend(links.list(self.node_count).into_iter().map(|link| (link, action)));
    }

    /// Undoes all actions on links.
    pub(crate) fn end_actions(&mut self) {
        self.actions.clear();
    }
}

fn draw_latency_ns(mean_ns: u64, distribution: LatencyDistribution, rng: &mut Rng) -> u64 {
    match distribution {
        LatencyDistribution::Constant => mean_ns,
        LatencyDistribution::Uniform => rng.between(0, 2 * mean_ns),
        LatencyDistribution::Exponential => draw_exponential_ns(mean_ns, rng),
    }
}

/// Draws from an exponential distribution by von Neumann's method. The usual method needs a logarithm, whose last bit
/// differs between machines.
fn draw_exponential_ns(mean_ns: u64, rng: &mut Rng) -> u64 {
    let mut rejections = 0;
    loop {
        // Measure the decreasing sequence of random numbers that starts with `fraction`.
        let fraction = rng.next();
        let mut last = fraction;
        let mut length = 1;
        loop {
            let next = rng.next();
            if next >= last {
                break;
            }
            last = next;
            length += 1;
        }

        // An odd length accepts the fraction. Each rejection adds one mean to the result.
        if length % 2 == 1 {
            let part_ns = (u128::from(fraction) * u128::from(mean_ns)) >> 64;
            return rejections * mean_ns
                + u64::try_from(part_ns).expect("a fraction of the mean fits");
        }
        rejections += 1;
    }
}

#[cfg(test)]
mod tests {
    use kernel::Rng;

    use super::{LatencyDistribution, draw_latency_ns};

    #[test]
    fn each_latency_distribution_has_the_expected_mean_and_tail() {
        let rng = &mut Rng::new(1);
        // In an exponential distribution, 13.5 % of the values exceed twice the mean.
        for (distribution, tail) in LatencyDistribution::ALL.iter().zip([0..1, 0..1, 1_250..1_450])
        {
            let latencies: Vec<u64> =
                (0..10_000).map(|_| draw_latency_ns(1_000, *distribution, rng)).collect();
            let mean_ns = latencies.iter().sum::<u64>() / 10_000;
            let slow_count = latencies.iter().filter(|ns| **ns > 2_000).count();
            assert!((970..1_030).contains(&mean_ns), "{distribution:?}");
            assert!(tail.contains(&slow_count), "{distribution:?}");
        }
    }
}
