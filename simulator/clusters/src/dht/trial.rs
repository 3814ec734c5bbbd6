//! [`Trial`]: simulates the hash table for one seed. While nodes join and leave and datagrams are lost, no false value
//! may be found. Some time after all faults have ended, every value that is republished must be found from any node.
//!
//! ```text
//!   nodes join ─▶ requests and faults ─▶ faults end, 65 min ─▶ checks ─▶ restart of all nodes, one by one ─▶ checks
//!   └──── step by step: steps, actions ────┘
//! ```

use std::collections::BTreeMap;

use dht::{Item, Outcome, Request, contact::Contact};
use engine::{Counters, Finding, Observer, RequestEnd, ScheduledAction, Settings, Tally};
use kernel::{Bytes, Rng, Ticket};

use super::{
    expected_values::{ExpectedValues, Verdict},
    population::{Population, decode_outcome},
    print,
    reporter::TrialReporter,
    settings,
    steps::TrialStep,
};
use crate::{Caption, ClientCaption, Scenario};

const SECOND: u64 = 1_000_000_000;

/// The time by which every value has been republished, and silent nodes have been removed from the routing tables.
const HEALING_NS: u64 = 65 * 60 * SECOND;

/// A simulated hash table.
pub struct Trial {
    pub(super) settings: Settings,
    pub(super) is_fault_free: bool,
    pub(super) population: Population,
    pub(super) reporter: TrialReporter,
    pub(super) expected: ExpectedValues,
    pub(super) request_rng: Rng,
    pub(super) fault_rng: Rng,
    /// Scripted requests have their own generator, so that the other requests stay the same.
    pub(super) action_rng: Rng,
    pub(super) pending: BTreeMap<Ticket, PendingRequest>,
    /// The next step and its time. `None` once all faults have ended.
    pub(super) next: Option<(u64, TrialStep)>,
    pub(super) next_request_ns: u64,
    pub(super) next_fault_ns: u64,
    /// The scripted actions, in reverse order.
    pub(super) actions: Vec<ScheduledAction>,
    pub(super) faults_drawn: u64,
    pub(super) faults_injected: u64,
    gets: u64,
    puts: u64,
    /// How the requests of the clients have ended.
    operations: Counters,
}

impl std::fmt::Debug for Trial {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Trial(seed {}, {} ns)", self.settings.seed, self.now_ns())
    }
}

/// A request in flight.
#[derive(Debug)]
pub(super) struct PendingRequest {
    pub(super) client: usize,
    pub(super) node: Contact,
    started_ns: u64,
    /// The key, if the request is a read.
    read_key: Option<usize>,
}

impl Trial {
    /// Creates the initial state of a scenario, without any nodes.
    #[must_use]
    pub fn new(scenario: &Scenario, observer: Option<Box<dyn Observer>>) -> Self {
        let settings = scenario.settings();
        let is_fault_free = scenario.is_fault_free;
        let mut rng = Rng::new(settings.seed ^ 0x0074_7269_616c);
        let hostile = rng.below(settings.nodes / 8 + 1);
        let hostile = if is_fault_free { 0 } else { hostile };
        let paths = usize::try_from(rng.between(1, 3)).expect("a small number");
        let hostile = usize::try_from(hostile).expect("a small number");
        let nodes = usize::try_from(settings.nodes).expect("few nodes");
        let links = settings.network.clone();
        let mut population = Population::new(rng.next(), links, paths, hostile);
        if is_fault_free {
            population.draw_upcoming_nodes(nodes);
        }
        let mut reporter = TrialReporter::new(observer);
        reporter.report_begin(&settings, &population);
        // A run without random faults is small enough to report each datagram.
        population.network_mut().record_events(is_fault_free && reporter.has_observer());
        let mut actions = settings.actions.clone();
        actions.sort_by_key(|action| action.at_ns);
        actions.reverse();
        let arrivals =
            population.plan_arrivals(nodes, settings::startup_ns(&settings, is_fault_free));
        Self {
            population,
            reporter,
            expected: ExpectedValues::new(settings.clients.keys),
            request_rng: rng.fork(),
            fault_rng: rng.fork(),
            action_rng: rng.fork(),
            pending: BTreeMap::new(),
            next: Some((0, TrialStep::AddNode(arrivals))),
            next_request_ns: 0,
            next_fault_ns: 0,
            actions,
            faults_drawn: 0,
            faults_injected: 0,
            gets: 0,
            puts: 0,
            operations: Counters::default(),
            settings,
            is_fault_free,
        }
    }

    /// Runs the trial to its end.
    ///
    /// # Errors
    /// The first finding.
    pub fn run(&mut self) -> Result<(), Finding> {
        while self.next.is_some() {
            self.step()?;
        }
        self.heal();
        self.run_until(self.now_ns() + HEALING_NS)?;
        self.check_healed()?;
        self.restart_all()?;
        self.check_all_values()
    }

    /// Restarts all nodes one by one, as in an upgrade. No publisher is left after that, so each value that is still
    /// found was handed over.
    fn restart_all(&mut self) -> Result<(), Finding> {
        for node in self.population.honest_nodes().to_vec() {
            self.begin_leave(node);
            // Eight seconds is the longest that a real process is given to shut down.
            self.run_until(self.now_ns() + 8 * SECOND)?;
            self.population.remove_node(node.endpoint);
            self.run_until(self.now_ns() + SECOND)?;
            let restarted = self.population.restart_node(node.endpoint);
            self.reporter.report_start(self.now_ns(), restarted);
            self.run_until(self.now_ns() + 3 * SECOND)?;
        }
        Ok(())
    }

    /// Tells a node to leave. It begins to hand over its values.
    pub(super) fn begin_leave(&mut self, node: Contact) {
        self.reporter.report_node_fault(self.now_ns(), node, "graceful shutdown");
        self.population.send_request(node.endpoint, Request::Leave);
    }

    /// Reassigns the values of a departed publisher to another publisher.
    pub(super) fn reassign_values(&mut self, old_publisher: Contact) {
        for index in 0..self.expected.values().len() {
            if self.expected.values()[index].publisher == Some(old_publisher) {
                let new_publisher = self.population.any_honest_node();
                let item = self.expected.last_item(index, new_publisher);
                self.put(self.free_client(), new_publisher, index, item);
            }
        }
    }

    pub(super) fn put(&mut self, client: usize, node: Contact, index: usize, item: Item) {
        self.puts += 1;
        let key_value = print::key_value(index, &item);
        self.reporter.report_caption(|| {
            ClientCaption::Call(Caption::new(["stores {0}", "enregistre {0}"], &[&key_value]))
        });
        let description = format!("put {key_value}");
        let request = Request::Put { item, cas: None, republish: true };
        self.send_request(client, node, request, None, &description);
    }

    pub(super) fn get(&mut self, client: usize, node: Contact, index: usize) -> Ticket {
        self.gets += 1;
        let target = self.expected.values()[index].target;
        let request = Request::Get { target, salt: Bytes::new() };
        self.reporter.report_caption(|| {
            ClientCaption::Call(Caption::new(
                ["looks up {0}", "cherche {0}"],
                &[&print::key_name(index)],
            ))
        });
        self.send_request(
            client,
            node,
            request,
            Some(index),
            &format!("get {}", print::key_name(index)),
        )
    }

    fn send_request(
        &mut self,
        client: usize,
        node: Contact,
        request: Request,
        read_key: Option<usize>,
        description: &str,
    ) -> Ticket {
        let started_ns = self.now_ns();
        self.reporter.report_request(started_ns, client, node, description);
        let ticket = self.population.send_request(node.endpoint, request);
        self.pending.insert(ticket, PendingRequest { client, node, started_ns, read_key });
        ticket
    }

    /// The first client without a request in flight.
    pub(super) fn free_client(&self) -> usize {
        let is_free = |client: &usize| self.is_free(*client);
        (0..).find(is_free).expect("there is always a free number")
    }

    fn is_free(&self, client: usize) -> bool {
        self.pending.values().all(|request| request.client != client)
    }

    /// Drops requests whose node or client is gone. Their outcome stays unknown.
    pub(super) fn drop_requests(&mut self, is_match: impl Fn(&PendingRequest) -> bool) {
        let now_ns = self.now_ns();
        for (_, request) in self.pending.extract_if(.., |_, request| is_match(request)) {
            self.operations.unknown += 1;
            self.reporter.report_unknown(now_ns, request.client);
        }
    }

    /// Advances the time, and checks the requests that end.
    pub(super) fn run_until(&mut self, end_ns: u64) -> Result<(), Finding> {
        while let Some(end) = self.population.run_until(end_ns) {
            self.check_result(end)?;
        }
        self.check_timeouts()
    }

    /// Checks that no request takes too long.
    pub(super) fn check_timeouts(&mut self) -> Result<(), Finding> {
        let now_ns = self.now_ns();
        let is_late =
            |request: &&PendingRequest| request.started_ns + self.settings.progress_ns_max < now_ns;
        match self.pending.values().find(is_late) {
            Some(request) => {
                let node = self.reporter.number_of(request.node);
                Err(Finding::liveness(format!("a request to {node} never ends")))
            }
            None => Ok(()),
        }
    }

    /// Checks that a value that was found was once stored.
    pub(super) fn check_result(&mut self, end: RequestEnd) -> Result<Option<Verdict>, Finding> {
        let at_ns = end.at_ns;
        let ticket = end.ticket;
        let Some(request) = self.pending.remove(&ticket) else {
            return Ok(None);
        };
        let outcome = decode_outcome(end);
        match (&outcome, request.read_key) {
            (None, _) => self.operations.refused += 1,
            (Some(_), Some(_)) => self.operations.reads += 1,
            (Some(_), None) => self.operations.writes += 1,
        }
        self.reporter.report_response(at_ns, request.client, outcome.as_ref());
        let (Some(index), Some(Outcome::Found(found))) = (request.read_key, outcome) else {
            return Ok(None);
        };
        match self.expected.values()[index].check(found.as_ref()) {
            Verdict::NeverStored => {
                Err(Finding::safety("a value was found that was never stored".to_owned()))
            }
            verdict => Ok(Some(verdict)),
        }
    }

    /// What clients did.
    pub(super) fn tally(&self) -> Tally {
        vec![("gets", self.gets), ("puts", self.puts)]
    }

    /// The virtual time in nanoseconds.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.population.network().now_ns()
    }

    /// A hash of all events. Equal runs have equal hashes.
    #[must_use]
    pub const fn hash(&self) -> u64 {
        self.population.network().hash()
    }

    /// The event counters.
    #[must_use]
    pub const fn counters(&self) -> Counters {
        let of_network = self.population.network().counters();
        let mut counters = Counters { faults: self.faults_injected, ..of_network };
        counters.add(&self.operations);
        counters
    }
}
