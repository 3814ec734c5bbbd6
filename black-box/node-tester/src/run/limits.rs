//! Validates the options of a run, and stops programs that send messages endlessly.

use std::collections::BTreeMap;

use kernel::checksum::crc32c;

use super::{Phase, Run};
use crate::{
    MILLISECOND_NS, SECOND_NS,
    flood::{FloodGauge, steady_growth},
    options::{Options, REQUESTS_PER_RACE},
    trace::Party,
    translate,
};

const NODES_MAX: usize = 100;
const CLIENTS_MAX: usize = 10_000;
const RACES_MAX: u64 = 10_000;
const REQUESTS_MAX: f64 = 1e6;
const TIME_NS_MAX: u64 = 3_600 * SECOND_NS;
const IN_FLIGHT_MAX: usize = 100_000;
const IN_FLIGHT_BYTES_MAX: usize = 64 << 20;
/// How many recent messages are examined to find the source of a flood.
const SAMPLE: usize = 10_000;
/// In virtual time, how many times in a row nodes may bounce identical messages back and forth.
const REPETITIONS_MAX: u32 = 1_000;
/// The limit, per node, on messages that end a chain of at least [`CHAIN_LENGTH`] messages, each caused by the one
/// before.
const CHAINED_MAX: u64 = 4_000;
const CHAIN_LENGTH: u32 = 50;
/// How many more turns or messages a run may use after a violation, in addition to an allowance per request.
const WORK_AFTER_VIOLATION: u64 = 10_000;
const WORK_AFTER_VIOLATION_PER_REQUEST: u64 = 30;

const FLOOD_ADVICE: [&str; 2] = [
    "Does a node answer replies, or forward messages that it has already seen? If this traffic is intended, use \
     --real-time.",
    "Un nœud répond-il aux réponses, ou relaie-t-il ce qu'il a déjà vu ? Si c'est voulu, utilisez --real-time.",
];
const GROWTH_ADVICE: [&str; 2] = [
    "Does a node start repeating timers that it never cancels?",
    "Un nœud lance-t-il des minuteurs répétitifs qu'il n'annule jamais ?",
];
const FORWARDING_ADVICE: [&str; 2] = [
    "A client's request is going round in circles: each node passes it on. If a single node should handle the \
     request, the nodes disagree about which node that is. If every node should handle it, they fail to detect \
     duplicates.",
    "La requête d'un client tourne en rond : chaque nœud la transmet. Si un seul nœud doit la traiter, les nœuds ne \
     s'accordent pas sur lequel. Si tous doivent la traiter, ils ne détectent pas les doublons.",
];

/// Checks that options are within the limits, and fit together.
pub(super) fn check_options(options: &Options) -> Result<(), String> {
    let require =
        |holds: bool, sentence: &str| if holds { Ok(()) } else { Err(sentence.to_owned()) };
    require(
        (1..=NODES_MAX).contains(&options.node_count),
        "--node-count must be between 1 and 100.",
    )?;
    require(
        (1..=CLIENTS_MAX).contains(&options.concurrency),
        "--concurrency must be between 1 and 10,000.",
    )?;
    require(options.races <= RACES_MAX, "--races must be at most 10,000.")?;
    require(
        options.races == 0 || !options.nemeses.is_empty(),
        "--races needs --nemesis, which lists the faults to inject during the races, such as reorder and loss.",
    )?;
    require(
        options.rate == 0.0 || (0.001..=REQUESTS_MAX).contains(&options.rate),
        "--rate must be between 0.001 and 1,000,000 requests per second. To run only races, use --rate 0.",
    )?;
    require(options.time_limit_ns <= TIME_NS_MAX, "--time-limit must be at most 3,600 seconds.")?;
    require(options.latency_ns <= 60 * SECOND_NS, "--latency must be at most 60,000 ms.")?;
    require(
        (10 * MILLISECOND_NS..=TIME_NS_MAX).contains(&options.nemesis_interval_ns),
        "--nemesis-interval must be between 0.01 and 3,600 seconds.",
    )?;
    require(
        requests(options) <= REQUESTS_MAX,
        "This run would exceed the limit of a million requests. Lower --rate or --time-limit.",
    )?;
    let names_nodes =
        options.actions.iter().all(|action| action.kind.last_node() < options.node_count);
    require(
        names_nodes,
        "An action names a node that is not in the cluster. Correct --actions, or raise --node-count.",
    )
}

fn requests(options: &Options) -> f64 {
    let of_races = options.races.saturating_mul(REQUESTS_PER_RACE) as f64;
    options.rate * options.time_limit_ns as f64 / SECOND_NS as f64 + of_races
}

/// Detects identical messages that nodes bounce back and forth.
#[derive(Clone, Copy, Debug, Default)]
struct Repetition {
    /// The [`content_hash`] of a message.
    hash: u32,
    /// The number of consecutive repetitions that end with this message.
    count: u32,
}

/// The turns and messages that a run has used so far.
#[derive(Debug)]
pub(super) struct Usage {
    turns: u64,
    /// The limit on turns, which also applies to messages. It allows nodes to poll every millisecond, and each node to
    /// send a hundred messages per request.
    budget: u64,
    /// The [`Run::work`] when the referee found a violation.
    work_at_violation: Option<u64>,
    /// True if the run was ended early because the nodes did too much work after a violation.
    pub(super) is_cut_short: bool,
    in_flight: usize,
    in_flight_bytes: usize,
    /// Indexed by message number. Only the entries of messages between nodes are filled in.
    repetitions: Vec<Repetition>,
    /// Limits the message rate. The limit on chains also applies only if there is a gauge. Only the course's runs have
    /// a gauge, because other runs may be load tests.
    gauge: Option<FloodGauge>,
    /// The length of each message's chain of causes, indexed by message number.
    chains: Vec<u32>,
    /// The number of messages whose chain has reached [`CHAIN_LENGTH`].
    chained: u64,
}

impl Usage {
    pub(super) fn new(options: &Options) -> Self {
        let seconds = options.time_limit_ns / SECOND_NS + 15;
        let for_each_node = 1_500 * seconds + 100 * requests(options) as u64;
        let is_of_course = options.first_swarm_seed.is_some();
        Self {
            turns: 0,
            budget: 200_000 + options.node_count as u64 * for_each_node,
            work_at_violation: None,
            is_cut_short: false,
            in_flight: 0,
            in_flight_bytes: 0,
            repetitions: Vec::new(),
            gauge: (is_of_course && !options.is_real_time)
                .then(|| FloodGauge::new(options.node_count)),
            chains: Vec::new(),
            chained: 0,
        }
    }

    pub(super) const fn turns(&self) -> u64 {
        self.turns
    }

    pub(super) const fn add_in_flight(&mut self, bytes: usize) {
        self.in_flight += 1;
        self.in_flight_bytes += bytes;
    }

    pub(super) const fn remove_in_flight(&mut self, bytes: usize) {
        self.in_flight -= 1;
        self.in_flight_bytes -= bytes;
    }
}

impl Run {
    /// The number of turns or of messages so far, whichever is larger.
    #[must_use]
    pub fn work(&self) -> u64 {
        self.usage.turns.max(self.trace.messages.len() as u64)
    }

    /// Ends a run that floods after a violation. Other runs continue, to complete their history and figures.
    fn limit_work_after_violation(&mut self) {
        if self.referee.found().is_none() {
            return;
        }
        let work = self.work();
        let allowed = WORK_AFTER_VIOLATION
            + WORK_AFTER_VIOLATION_PER_REQUEST * requests(&self.options) as u64;
        if work > *self.usage.work_at_violation.get_or_insert(work) + allowed {
            self.phase = Phase::Ended;
            self.usage.is_cut_short = true;
        }
    }

    const fn is_busy_with_timers(&self) -> bool {
        self.usage.turns / 2 > self.trace.messages.len() as u64
    }

    fn is_flooded(&self) -> bool {
        self.usage.gauge.as_ref().is_some_and(|gauge| gauge.overflows(self.now_ns))
    }

    /// Counts the messages of a turn against the flood limits. `input` is `None` in a timer's turn.
    pub(super) fn count_output(&mut self, input: Option<usize>, messages: usize) {
        let Usage { gauge: Some(gauge), chains, chained, .. } = &mut self.usage else { return };
        gauge.add_turn(self.now_ns, input.is_none(), messages);
        for sent in &self.trace.messages[chains.len()..] {
            let length = sent.cause.map_or(1, |cause| chains[cause] + 1);
            *chained += u64::from(length >= CHAIN_LENGTH);
            chains.push(length);
        }
    }

    pub(super) fn count_turn(&mut self, node: usize) {
        self.usage.turns += 1;
        self.limit_work_after_violation();
        if self.is_busy_with_timers() && (self.usage.turns > self.usage.budget || self.is_flooded())
        {
            let turns = self.usage.turns - 1;
            let sentence = translate!(
                self.options.language,
                "The timers of n{node} fire so often that the nodes have had {turns} turns. Use delays of at least a \
                 millisecond, or use --real-time.",
                "Les minuteurs de n{node} se déclenchent si souvent que les nœuds ont eu {turns} tours. Choisissez \
                 des délais d'au moins une milliseconde, ou utilisez --real-time."
            );
            self.blame(node, "flood", sentence);
        }
    }

    /// Detects an endless exchange of identical messages early. Waiting for the budget to run out could take minutes.
    pub(super) fn check_repetition(&mut self, node: usize, number: usize) {
        let messages = &self.trace.messages;
        let repetitions = &mut self.usage.repetitions;
        let message = &messages[number];
        let hash = content_hash(&message.body);
        repetitions.resize(number, Repetition::default());

        // A message is a repetition if it equals its cause (an echo) or its cause's cause (a ping-pong).
        let count = message.cause.map_or(0, |cause| {
            let is_same = |earlier: usize| repetitions[earlier].hash == hash;
            let repeats = is_same(cause) || messages[cause].cause.is_some_and(is_same);
            if repeats { repetitions[cause].count + 1 } else { 0 }
        });
        repetitions.push(Repetition { hash, count });

        if count == REPETITIONS_MAX {
            let mut requests = messages.iter().filter(|sent| matches!(sent.from, Party::Client(_)));
            let is_forwarded = requests.any(|request| request.kind == message.kind);
            let advice = if is_forwarded { FORWARDING_ADVICE } else { FLOOD_ADVICE };
            let text = message.text();
            let to = message.to;
            let advice = self.options.language.choose(advice);
            let sentence = translate!(
                self.options.language,
                "n{node} keeps sending {text} to {to}: the nodes have answered each other with the same messages \
                 {REPETITIONS_MAX} times in a row. {advice}",
                "n{node} ne cesse d'envoyer {text} à {to} : les nœuds se sont répondu par les mêmes messages \
                 {REPETITIONS_MAX} fois de suite. {advice}"
            );
            self.blame(node, "flood", sentence);
        }
    }

    /// Ends the run if its messages exceed any of the limits.
    pub(super) fn check_messages(&mut self) {
        if self.phase == Phase::Ended {
            return;
        }

        let Usage { budget, in_flight, in_flight_bytes, chained, .. } = self.usage;
        let language = self.options.language;
        let megabytes = in_flight_bytes >> 20;
        let excess = if in_flight > IN_FLIGHT_MAX || in_flight_bytes > IN_FLIGHT_BYTES_MAX {
            translate!(
                language,
                "{in_flight} messages totalling {megabytes} MB are in flight",
                "{in_flight} messages, soit {megabytes} Mo, sont en transit"
            )
        } else if self.trace.messages.len() as u64 > budget {
            translate!(language, "{budget} messages were sent", "{budget} messages ont été envoyés")
        } else if chained > CHAINED_MAX * self.nodes.len() as u64 {
            translate!(
                language,
                "{chained} messages were sent in chains of {CHAIN_LENGTH} or more, each caused by the one before",
                "{chained} messages se sont enchaînés par suites d'au moins {CHAIN_LENGTH}, chacun causant le suivant"
            )
        } else if self.is_flooded() && !self.is_busy_with_timers() {
            let count = self.trace.messages.len();
            let ms = self.now_ns / MILLISECOND_NS;
            translate!(
                language,
                "{count} messages were sent in {ms} ms",
                "{count} messages ont été envoyés en {ms} ms"
            )
        } else {
            return;
        };
        self.blame_busiest_sender(&excess, FLOOD_ADVICE);
    }

    /// Ends the run if traffic kept growing during the quiet period before the final phase. Such growth would make the
    /// lab's long runs take minutes.
    pub(super) fn check_growth_at_rest(&mut self) {
        if self.usage.gauge.is_none() || self.referee.found().is_some() {
            return;
        }
        let rest_ns = self.now_ns - self.workload.settling_ns()..self.now_ns;
        let sent_before = |ns| self.trace.messages.partition_point(|sent| sent.sent_ns < ns) as u64;
        if let Some((first, last)) = steady_growth(rest_ns, self.nodes.len(), sent_before) {
            let excess = translate!(
                self.options.language,
                "the traffic has grown steadily from {first} to {last} messages per second since the last request",
                "le trafic n'a fait que croître depuis la dernière requête, de {first} à {last} messages par seconde"
            );
            self.blame_busiest_sender(&excess, GROWTH_ADVICE);
        }
    }

    fn blame_busiest_sender(&mut self, excess: &str, advice: [&'static str; 2]) {
        let language = self.options.language;
        let mut counts = BTreeMap::<_, usize>::new();
        for message in self.trace.messages.iter().rev().take(SAMPLE) {
            if let Party::Node(node) = message.from {
                *counts.entry((node, message.to, &message.kind)).or_default() += 1;
            }
        }
        let Some(((node, to, kind), _)) = counts.into_iter().max_by_key(|(_, count)| *count) else {
            return;
        };

        let advice = language.choose(advice);
        let sentence = translate!(
            language,
            "n{node} keeps sending `{kind}` to {to}, and {excess}. {advice}",
            "n{node} ne cesse d'envoyer `{kind}` à {to}, et {excess}. {advice}"
        );
        self.blame(node, "flood", sentence);
    }
}

/// A hash of a body without its `msg_id` and `in_reply_to`.
fn content_hash(body: &str) -> u32 {
    let is_id = |field: &str| field.contains("\"msg_id\":") || field.contains("\"in_reply_to\":");
    crc32c(body.split(',').filter(|field| !is_id(field)).collect::<String>().as_bytes())
}
