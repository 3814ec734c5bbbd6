//! [`Experiment`]: measures lookups in a large hash table, in virtual time.
//!
//! ```text
//!   nodes join, 10 min ─▶ tables fill, 20 min ─▶ values are stored ─▶ nodes join and leave, and gets are measured
//! ```

use std::collections::BTreeMap;

use dht::{Id, Item, Outcome, Request, bencode, contact::Contact};
use engine::{NetworkSettings, RequestEnd};
use kernel::{Bytes, Rng, Ticket};

use super::{
    distribution::Distribution,
    population::{Population, decode_outcome},
};

const MILLISECOND: u64 = 1_000_000;
const MINUTE: u64 = 60_000 * MILLISECOND;

const STARTUP_NS: u64 = 10 * MINUTE;
/// The time by which each node has refreshed every bucket once.
const SETTLED_NS: u64 = 30 * MINUTE;
const VALUES: u64 = 200;
/// Longer than any get takes.
const GET_TIMEOUT_NS: u64 = 2 * MINUTE;

/// What is measured, and under which conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Experiment {
    /// The seed.
    pub seed: u64,
    /// The number of nodes, including hostile ones.
    pub nodes: u64,
    /// The percentage of nodes that are replaced per hour. They leave without notice.
    pub churn_percent: u64,
    /// The percentage of datagrams that are lost.
    pub loss_percent: u64,
    /// The percentage of nodes that are hostile.
    pub hostile_percent: u64,
    /// The number of disjoint paths of a lookup.
    pub paths: u64,
    /// How long gets are measured, in minutes of virtual time.
    pub minutes: u64,
    /// The number of gets.
    pub gets: u64,
}

/// The results of an experiment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExperimentResult {
    /// The number of gets whose node stayed online until they finished.
    pub gets: u64,
    /// Gets that found the value.
    pub found: u64,
    /// The length of the shortest path to a node that stores the value; 0 if the querying node stores the value itself.
    pub hops: Distribution,
    /// Datagrams sent and received for a get.
    pub datagrams: Distribution,
    /// The duration of a get, in milliseconds.
    pub latency_ms: Distribution,
    /// Datagrams that a node sent per hour, including maintenance.
    pub datagrams_per_node_hour: u64,
    /// A hash of all events. Equal runs have equal hashes.
    pub hash: u64,
}

impl Experiment {
    /// Runs the experiment. `watch` gets the progress in percent.
    #[must_use]
    pub fn run(&self, watch: impl FnMut(u64)) -> ExperimentResult {
        let mut experiment = RunningExperiment::new(self);
        experiment.start_nodes();
        experiment.put_all();
        experiment.measure(watch);
        experiment.into_result()
    }

    const fn hostile(&self) -> u64 {
        self.nodes * self.hostile_percent / 100
    }

    /// Links like residential internet connections: a delay of at least 10 ms, 50 ms on average, and sometimes much
    /// longer.
    const fn links(&self) -> NetworkSettings {
        NetworkSettings {
            delay_minimum_ns: 10 * MILLISECOND,
            delay_mean_ns: 40 * MILLISECOND,
            loss_per_mille: self.loss_percent * 10,
            copy_per_mille: 0,
            hold_per_mille: 0,
            keeps_order: false,
            far_ns: 0,
        }
    }
}

/// The state of a running experiment.
struct RunningExperiment<'a> {
    plan: &'a Experiment,
    population: Population,
    rng: Rng,
    /// The nodes that republish the values. They stay online.
    publishers: Vec<Contact>,
    values: Vec<Id>,
    pending_gets: BTreeMap<Ticket, PendingGet>,
    finished_gets: Vec<FinishedGet>,
    /// When the measurement began, in nanoseconds, and how many datagrams had been sent before.
    measured_from: (u64, u64),
}

/// A get in flight.
struct PendingGet {
    node: Contact,
    target: Id,
    started_ns: u64,
}

/// A get that has ended.
struct FinishedGet {
    hops: u64,
    datagrams: u64,
    latency_ms: u64,
    is_found: bool,
}

impl<'a> RunningExperiment<'a> {
    fn new(plan: &'a Experiment) -> Self {
        let population = Population::new(
            plan.seed,
            plan.links(),
            to_usize(plan.paths),
            to_usize(plan.hostile()),
        );
        Self {
            plan,
            population,
            rng: Rng::new(plan.seed),
            publishers: Vec::new(),
            values: Vec::new(),
            pending_gets: BTreeMap::new(),
            finished_gets: Vec::new(),
            measured_from: (0, 0),
        }
    }

    fn start_nodes(&mut self) {
        self.population.add_all(to_usize(self.plan.nodes - self.plan.hostile()), STARTUP_NS);
        self.population.run_to(SETTLED_NS);
        let publishers = to_usize(self.plan.nodes / 100).max(2);
        self.publishers = self.population.honest_nodes().iter().take(publishers).copied().collect();
    }

    fn put_all(&mut self) {
        for number in 0..VALUES {
            let mut value = Vec::new();
            bencode::string(&mut value, format!("value {number}").as_bytes());
            let item = Item::immutable(Bytes::from(value));
            self.values.push(item.target());
            let publisher = self.rng.pick(&self.publishers).expect("there are some").endpoint;
            self.population
                .send_request(publisher, Request::Put { item, cas: None, republish: true });
            let now_ns = self.population.network().now_ns();
            self.population.run_to(now_ns + 300 * MILLISECOND);
        }
        let now_ns = self.population.network().now_ns();
        self.population.run_to(now_ns + GET_TIMEOUT_NS);
    }

    fn measure(&mut self, mut watch: impl FnMut(u64)) {
        let start_ns = self.population.network().now_ns();
        self.measured_from = (start_ns, self.population.network().counters().messages);
        let duration_ns = self.plan.minutes * MINUTE;
        let get_every_ns = duration_ns / self.plan.gets.max(1);
        let replacements_per_hour = self.plan.nodes * self.plan.churn_percent / 100;
        let replace_every_ns = (60 * MINUTE).checked_div(replacements_per_hour);
        let mut next_get_ns = start_ns;
        let mut next_replacement_ns = self.next_ns(start_ns, replace_every_ns);
        while next_get_ns.min(next_replacement_ns) < start_ns + duration_ns {
            self.run_until(next_get_ns.min(next_replacement_ns));
            if next_replacement_ns < next_get_ns {
                self.replace_node();
                next_replacement_ns = self.next_ns(next_replacement_ns, replace_every_ns);
            } else {
                self.start_get();
                next_get_ns = self.next_ns(next_get_ns, Some(get_every_ns));
                watch((next_get_ns - start_ns) * 100 / duration_ns);
            }
        }
        self.run_until(start_ns + duration_ns + GET_TIMEOUT_NS);
    }

    /// Draws the next time of an event that happens every `every_ns` on average.
    fn next_ns(&mut self, now_ns: u64, every_ns: Option<u64>) -> u64 {
        every_ns.map_or(u64::MAX, |every_ns| now_ns + self.rng.between(1, 2 * every_ns))
    }

    fn replace_node(&mut self) {
        let node = self.population.any_honest_node();
        if self.publishers.contains(&node) {
            return;
        }
        self.pending_gets.retain(|_, get| get.node != node);
        self.population.remove_node(node.endpoint);
        self.population.add_honest_node();
    }

    fn start_get(&mut self) {
        let node = self.population.any_honest_node();
        let target = *self.rng.pick(&self.values).expect("values were put");
        let started_ns = self.population.network().now_ns();
        self.population.trace_lookup(node.endpoint, target);
        let ticket = self
            .population
            .send_request(node.endpoint, Request::Get { target, salt: Bytes::new() });
        self.pending_gets.insert(ticket, PendingGet { node, target, started_ns });
    }

    fn run_until(&mut self, end_ns: u64) {
        while let Some(end) = self.population.run_until(end_ns) {
            self.finish_get(end);
        }
    }

    fn finish_get(&mut self, end: RequestEnd) {
        let Some(get) = self.pending_gets.remove(&end.ticket) else {
            return;
        };
        let trace = self.population.take_lookup_trace(end.node, get.target);
        self.finished_gets.push(FinishedGet {
            // A node that has the value itself sends no queries.
            hops: trace.as_ref().and_then(|trace| trace.hops()).unwrap_or_default(),
            datagrams: trace.map_or(0, |trace| trace.datagrams()),
            latency_ms: (end.at_ns - get.started_ns) / MILLISECOND,
            is_found: matches!(decode_outcome(end), Some(Outcome::Found(Some(_)))),
        });
    }

    fn into_result(self) -> ExperimentResult {
        let network = self.population.network();
        let (start_ns, sent_before) = self.measured_from;
        let sent = network.counters().messages - sent_before;
        let node_minutes = self.plan.nodes * ((network.now_ns() - start_ns) / MINUTE);
        let found = self.finished_gets.iter().filter(|get| get.is_found);
        ExperimentResult {
            // A get that never ended counts as one that found nothing.
            gets: (self.finished_gets.len() + self.pending_gets.len()) as u64,
            found: found.clone().count() as u64,
            hops: found.map(|get| get.hops).collect(),
            datagrams: self.finished_gets.iter().map(|get| get.datagrams).collect(),
            latency_ms: self.finished_gets.iter().map(|get| get.latency_ms).collect(),
            datagrams_per_node_hour: sent * 60 / node_minutes.max(1),
            hash: network.hash(),
        }
    }
}

fn to_usize(number: u64) -> usize {
    usize::try_from(number).expect("a number that fits into memory")
}
