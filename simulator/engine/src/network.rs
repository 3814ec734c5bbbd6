//! [`Network`]: the links between computers, with their delays, losses and cuts.

use alloc::{collections::BTreeMap, vec::Vec};

use kernel::{NodeId, Rng};

use crate::{
    counters::Counters, rng_streams::wait_ns, scripted_action::LinkAction,
    settings::NetworkSettings, trace_event,
};

/// The longest delays of messages on a delayed link: less than an election timeout, a few of them, or many.
const LINK_DELAY_NS_MAX: [u64; 3] = [100_000_000, 700_000_000, 2_500_000_000];

/// The most cuts at a time.
const CUTS_MAX: usize = 2;

/// The additional time of a message on a slow link, in nanoseconds.
const SLOW_NS: u64 = 100_000_000;

/// The number of lost messages in a thousand on a lossy link.
const LOSSY_PER_MILLE: u64 = 500;

/// One direction of a link.
pub(crate) type Link = (NodeId, NodeId);

#[derive(Debug)]
pub(crate) struct Network {
    settings: NetworkSettings,
    /// The node that is far away, if there is one.
    far: Option<NodeId>,
    /// The number of cuts on each link.
    cuts: BTreeMap<Link, u32>,
    /// The number of cuts that have not ended.
    active_cuts: usize,
    /// The number of active delay faults on each link. On such a link, some messages take much longer.
    delays: BTreeMap<Link, u32>,
    /// For each held link, `(before_ns, at_ns)`: messages sent before `before_ns` arrive at `at_ns`, or soon after.
    held_links: BTreeMap<Link, (u64, u64)>,
    /// The faults that scripted actions put on each link.
    link_faults: BTreeMap<Link, LinkFault>,
    /// When the last message of each link arrives, if messages keep their order.
    last_arrivals_ns: BTreeMap<Link, u64>,
}

/// The faults that scripted actions put on one link.
#[derive(Clone, Copy, Debug, Default)]
struct LinkFault {
    is_cut: bool,
    is_slow: bool,
    is_lossy: bool,
}

/// What the network does with a message.
#[derive(Debug)]
pub(crate) enum Transit {
    /// The link is cut.
    Cut,
    /// The message arrives at these times: once, twice, or not at all.
    Arrives([Option<u64>; 2]),
}

impl Transit {
    /// The outcome as observers see it.
    pub(crate) const fn for_observer(&self) -> trace_event::SendOutcome {
        match self {
            Self::Cut => trace_event::SendOutcome::Cut,
            Self::Arrives([None, None]) => trace_event::SendOutcome::Lost,
            Self::Arrives(_) => trace_event::SendOutcome::InFlight,
        }
    }
}

impl Network {
    pub(crate) const fn new(settings: NetworkSettings, far: Option<NodeId>) -> Self {
        Self {
            settings,
            far,
            cuts: BTreeMap::new(),
            active_cuts: 0,
            delays: BTreeMap::new(),
            held_links: BTreeMap::new(),
            link_faults: BTreeMap::new(),
            last_arrivals_ns: BTreeMap::new(),
        }
    }

    /// Sends a message now, and draws when it arrives.
    pub(crate) fn send(
        &mut self,
        link: Link,
        now_ns: u64,
        rng: &mut Rng,
        counters: &mut Counters,
    ) -> Transit {
        counters.messages += 1;
        let link_fault = self.link_faults.get(&link).copied().unwrap_or_default();
        if self.cuts.contains_key(&link) || link_fault.is_cut {
            return Transit::Cut;
        }
        let loss = self.settings.loss_per_mille;
        let loss = if link_fault.is_lossy { loss.max(LOSSY_PER_MILLE) } else { loss };
        if rng.ratio(loss, 1_000) {
            counters.lost += 1;
            return Transit::Arrives([None, None]);
        }
        let extra_ns = self.far_ns(link) + if link_fault.is_slow { SLOW_NS } else { 0 };
        let first = self.arrival_ns(link, now_ns, rng, counters) + extra_ns;
        let second = rng.ratio(self.settings.copy_per_mille, 1_000).then(|| {
            counters.copied += 1;
            first + wait_ns(rng, 0, self.settings.delay_mean_ns * 4)
        });
        Transit::Arrives([Some(first), second])
    }

    /// The additional time of messages to and from the far node.
    fn far_ns(&self, link: Link) -> u64 {
        let is_far = self.far.is_some_and(|far| link.0 == far || link.1 == far);
        if is_far { self.settings.far_ns } else { 0 }
    }

    fn arrival_ns(
        &mut self,
        link: Link,
        now_ns: u64,
        rng: &mut Rng,
        counters: &mut Counters,
    ) -> u64 {
        if rng.ratio(self.settings.hold_per_mille, 1_000) {
            counters.delayed += 1;
            return now_ns + rng.between(100_000_000, 4_000_000_000);
        }
        if self.delays.contains_key(&link) && rng.ratio(1, 4) {
            counters.delayed += 1;
            let most_ns = *rng.pick(&LINK_DELAY_NS_MAX).expect("some times");
            return now_ns + rng.between(1_000_000, most_ns);
        }
        let wait = wait_ns(rng, self.settings.delay_minimum_ns, self.settings.delay_mean_ns);
        let held_links = self.held_links.get(&link);
        if let Some((_, at_ns)) = held_links.filter(|(before_ns, _)| now_ns < *before_ns) {
            counters.delayed += 1;
            return at_ns + wait;
        }
        let arrival = now_ns + wait;
        // A link to the far node always keeps order: it has so many messages in flight that hardly any two would arrive
        // in order by chance.
        if !self.settings.keeps_order && self.far_ns(link) == 0 {
            return arrival;
        }
        let last = self.last_arrivals_ns.entry(link).or_default();
        *last = arrival.max(*last);
        *last
    }

    pub(crate) fn cut(&mut self, links: &[Link]) {
        self.active_cuts += 1;
        add_to(&mut self.cuts, links);
    }

    pub(crate) fn end_cut(&mut self, links: &[Link]) {
        // [`Self::heal`] may already have removed the cut.
        self.active_cuts = self.active_cuts.saturating_sub(1);
        remove_from(&mut self.cuts, links);
    }

    /// True if there are so many cuts that one more might isolate every node.
    pub(crate) const fn has_most_cuts(&self) -> bool {
        self.active_cuts >= CUTS_MAX
    }

    /// Delays messages on these links.
    pub(crate) fn delay(&mut self, links: &[Link]) {
        add_to(&mut self.delays, links);
    }

    pub(crate) fn end_delay(&mut self, links: &[Link]) {
        remove_from(&mut self.delays, links);
    }

    /// Performs a scripted action on links.
    pub(crate) fn perform_action(&mut self, action: LinkAction, links: &[Link]) {
        match action {
            LinkAction::Cut => self.set_link_fault(links, |link_fault| link_fault.is_cut = true),
            LinkAction::Delay => self.set_link_fault(links, |link_fault| link_fault.is_slow = true),
            LinkAction::Lossy => {
                self.set_link_fault(links, |link_fault| link_fault.is_lossy = true);
            }
            LinkAction::Heal => self.restore(links),
        }
    }

    fn set_link_fault(&mut self, links: &[Link], change: impl Fn(&mut LinkFault)) {
        links.iter().for_each(|link| change(self.link_faults.entry(*link).or_default()));
    }

    /// Ends all faults of these links.
    fn restore(&mut self, links: &[Link]) {
        for link in links {
            self.link_faults.remove(link);
            self.cuts.remove(link);
            self.delays.remove(link);
        }
    }

    /// The links with a fault, and the worst fault of each.
    pub(crate) fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        let scripted = self.link_faults.iter().map(|(link, link_fault)| {
            let name = match link_fault {
                LinkFault { is_cut: true, .. } => "cut",
                LinkFault { is_lossy: true, .. } => "lossy",
                _ => "slow",
            };
            (link.0, link.1, name)
        });
        let cut = self.cuts.keys().map(|(from, to)| (*from, *to, "cut"));
        scripted.chain(cut).chain(self.delays.keys().map(|(from, to)| (*from, *to, "slow")))
    }

    /// Holds messages that leave on this link before `before_ns` until `at_ns`.
    pub(crate) fn hold_until(&mut self, link: Link, before_ns: u64, at_ns: u64) {
        self.held_links.insert(link, (before_ns, at_ns));
    }

    /// Ends all faults: from now on every message arrives soon and in order.
    pub(crate) fn heal(&mut self) {
        self.cuts.clear();
        self.active_cuts = 0;
        self.delays.clear();
        self.held_links.clear();
        self.link_faults.clear();
        self.settings.loss_per_mille = 0;
        self.settings.hold_per_mille = 0;
        self.settings.delay_mean_ns = self.settings.delay_mean_ns.min(2_000_000);
        self.settings.delay_minimum_ns = self.settings.delay_minimum_ns.min(1_000_000);
    }
}

fn add_to(on: &mut BTreeMap<Link, u32>, links: &[Link]) {
    for link in links {
        *on.entry(*link).or_default() += 1;
    }
}

/// Decreases the counts of these links. [`Network::heal`] may already have removed them.
fn remove_from(from: &mut BTreeMap<Link, u32>, links: &[Link]) {
    for link in links {
        if let Some(count) = from.get_mut(link) {
            *count -= 1;
            if *count == 0 {
                from.remove(link);
            }
        }
    }
}

/// The links between two groups, in both directions.
pub(crate) fn between(left: &[NodeId], right: &[NodeId]) -> Vec<Link> {
    let pairs = left.iter().flat_map(|a| right.iter().map(move |b| (*a, *b)));
    pairs.filter(|(a, b)| a != b).flat_map(|(a, b)| [(a, b), (b, a)]).collect()
}
