//! What may a replica do if its last batch is damaged and may have been acknowledged?
//!
//! There are three nodes, each with a log of batches on its disk. A batch contains entries, terms and votes. Votes,
//! vote requests and acknowledgements are sent only after the flush of their batch. The head of a batch contains the
//! term, the vote and the last entry after it. Only the last batch can be ambiguous: the heads of later batches prove
//! that all others were durable.
//!
//! ```text
//! disk      ... | previous | flushed |   unflushed: current
//! crash     the unflushed batch is kept, torn (cut), or garbled;
//!           or the last flushed one is garbled: acknowledged data is damaged
//! ```
//! Bounds: terms up to 2 or 3, logs of one or two entries, and a first leader that is elected in term 1. There is one
//! power cut of all nodes and at most one other crash of a single node, at any moment. At most one disk is faulty, that
//! of the first leader or of a follower, and garbles one or two batches. Messages may be delayed, lost, duplicated, and
//! arrive after their sender has crashed: whatever was sent may arrive at any moment. An append contains the leader's
//! log of some moment.
//!
//! Three simplifications keep the model small without making it weaker:
//! 1. Everything is flushed at once, except what a leader appends, which is sent before. If a node did something else
//!    and crashed before the flush, no other node knew of it, so it might as well not have happened. Only the rule that
//!    treats torn batches like garbled ones needs unflushed batches, and has them.
//! 2. On the faulty disk, a flush writes a new batch or extends the last one. The last batch may then be long, although
//!    its first messages were sent early. This allows more than can really happen.
//! 3. An election or an acknowledgement counts as soon as a quorum has sent its messages, even if nobody has received
//!    them. Messages that cannot matter any more are dropped.
//!
//! The model is violated if a term has two leaders, if a leader lacks an entry that a quorum acknowledged in an earlier
//! term, or if no majority may ever vote again.

use crate::{
    explorer::{Model, Outcome, members, report},
    messages::{EntryId, Log, MESSAGES, Message, MessageBody, TERM_MAX, bit},
    steps::{CrashResult, NODES, Step},
};

const QUORUM: u32 = 2;
const STATES_MAX: usize = 20_000_000;

/// What recovery does with a damaged last batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Rule {
    /// Deletes it and continues.
    CutEveryBadTail,
    /// Treats torn and garbled batches alike: the replica never votes again until it is repaired by hand.
    CannotTellTorn,
    /// No votes until the log is as long as it may have been. The batch's term and vote are lost.
    ForgetVote,
    /// Takes term and vote from the head, but waits only for an index, whatever the term of the entry.
    IndexOnly,
    /// Like the implemented rule, but only the first batch of the next incarnation records the uncertainty.
    UncertaintyInFirstBatchOnly,
    /// The rule that the real code implements.
    Implemented,
}

/// When a replica with an uncertain log may vote again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Uncertainty {
    #[default]
    None,
    UntilIndex(u8),
    Until(EntryId),
    Forever,
}

/// The state of a replica that its log contains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct ReplicaState {
    term: u8,
    vote: Option<u8>,
    log: Log,
    uncertainty: Uncertainty,
}

impl ReplicaState {
    const fn may_vote(&self) -> bool {
        matches!(self.uncertainty, Uncertainty::None)
    }

    fn enter(&mut self, term: u8) {
        if term > self.term {
            self.term = term;
            self.vote = None;
        }
    }

    /// Ends the uncertainty if the log has reached the entry that it waits for.
    fn without_ended_uncertainty(mut self) -> Self {
        let has_ended = match self.uncertainty {
            Uncertainty::None | Uncertainty::Forever => false,
            Uncertainty::UntilIndex(index) => self.log.len() >= index,
            Uncertainty::Until(id) => self.log.last() >= id,
        };
        if has_ended {
            self.uncertainty = Uncertainty::None;
        }
        self
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Role {
    Follower,
    Candidate,
    Leader,
    /// The log is damaged, so the replica is down until it is replaced.
    Failed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Node {
    role: Role,
    current: ReplicaState,
    /// The state on the disk.
    flushed: ReplicaState,
    /// The state on the disk before the last batch, for the faulty disk only.
    previous: ReplicaState,
    /// True if the last batch started an incarnation with an uncertain log.
    starts_uncertain: bool,
    /// Messages that are sent after the next flush.
    unsent: u128,
}

/// The leader of a term, and its log when it was elected.
type Elected = Option<(u8, Log)>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    nodes: [Node; NODES],
    /// All messages ever sent.
    sent: u128,
    elected: [Elected; TERM_MAX as usize],
    has_two_leaders: bool,
    faulty: Option<u8>,
    site_cuts_left: u8,
    crashes_left: u8,
    garbles_left: u8,
}

#[derive(Clone, Copy, Debug)]
struct AmbiguousTail {
    rule: Rule,
    terms: u8,
    entries: u8,
    garbles: u8,
    crashes: u8,
}

impl Model for AmbiguousTail {
    type State = State;
    type Step = Step;

    fn initial(&self) -> Vec<State> {
        let start = ReplicaState { term: 1, vote: Some(0), ..ReplicaState::default() };
        let node = |role| Node {
            role,
            current: start,
            flushed: start,
            previous: ReplicaState::default(),
            starts_uncertain: false,
            unsent: 0,
        };
        let healthy = State {
            nodes: [node(Role::Leader), node(Role::Follower), node(Role::Follower)],
            sent: 0,
            elected: [Some((0, Log::default())), None, None],
            has_two_leaders: false,
            faulty: None,
            site_cuts_left: 1,
            crashes_left: self.crashes,
            garbles_left: self.garbles,
        };
        let with_faulty = |node: u8| {
            let mut state = State { faulty: Some(node), ..healthy.clone() };
            state.nodes[usize::from(node)].previous = start;
            state
        };
        // The two followers are interchangeable.
        if self.garbles == 0 { vec![healthy] } else { vec![with_faulty(0), with_faulty(1)] }
    }

    fn steps(&self, state: &State) -> Vec<(Step, State)> {
        let mut steps = Vec::new();
        let mut add = |step, next: Option<State>| {
            for next in next.into_iter().flat_map(|next| self.after_automatic_flushes(next)) {
                steps.extend((next != *state).then_some((step, next)));
            }
        };
        for node_index in 0..NODES {
            if state.nodes[node_index].role == Role::Failed {
                continue;
            }
            add(Step::Flush(node_index), flush(state, node_index, false));
            add(
                Step::Flush(node_index),
                if may_extend_last_batch(state, node_index) {
                    flush(state, node_index, true)
                } else {
                    None
                },
            );
            add(Step::Propose(node_index), self.propose(state, node_index));
            add(Step::Campaign(node_index), self.campaign(state, node_index));
            add(Step::Win(node_index), self.win(state, node_index));
            for number in members(state.sent) {
                let message = MESSAGES[number];
                add(Step::Deliver(node_index, message), deliver(state, node_index, message));
            }
            for result in self.crash_results(state, node_index) {
                add(Step::Crash(node_index, result), self.crash(state, node_index, result));
            }
        }
        for results in self.site_cut_results(state) {
            add(Step::SiteCut(results), self.site_cut(state, results));
        }
        steps
    }

    fn violation(&self, state: &State) -> Option<String> {
        if state.has_two_leaders {
            return Some("a term has two leaders".into());
        }
        let may_vote = |node: &&Node| {
            node.role != Role::Failed && node.current.may_vote() && node.flushed.may_vote()
        };
        if (state.nodes.iter().filter(may_vote).count() as u32) < QUORUM {
            return Some("no majority may ever vote again".into());
        }
        find_lost_entry(state)
    }
}

/// Finds an entry that a quorum has acknowledged and a later leader lacks.
fn find_lost_entry(state: &State) -> Option<String> {
    for term in 1..TERM_MAX {
        for index in 1..=2 {
            let Some((_, log)) = state.elected[usize::from(term) - 1] else { continue };
            // Only entries of the leader's own term are acknowledged to clients, and earlier ones with them.
            if index <= log.len() || !is_acknowledged(state.sent, term, index) {
                continue;
            }
            for later in term + 1..=TERM_MAX {
                let Some((_, elected)) = state.elected[usize::from(later) - 1] else { continue };
                if elected.terms().get(usize::from(index) - 1) != Some(&term) {
                    return Some(format!(
                        "the leader of term {later} lacks entry {index} of term {term}, which was acknowledged"
                    ));
                }
            }
        }
    }
    None
}

/// Flushes everything that a node has not flushed, as a new batch or as part of the last one.
fn flush(state: &State, node_index: usize, extends_last_batch: bool) -> Option<State> {
    let mut next = state.clone();
    let node = &mut next.nodes[node_index];
    if !node.is_unflushed() {
        return None;
    }
    node.current = node.current.without_ended_uncertainty();
    if state.faulty == Some(node_index as u8) && !extends_last_batch {
        node.previous = node.flushed;
    }
    node.flushed = node.current;
    node.starts_uncertain = false;
    next.sent |= core::mem::take(&mut node.unsent);
    Some(next)
}

impl Node {
    fn is_unflushed(&self) -> bool {
        self.current != self.flushed || self.unsent != 0
    }

    /// A leader sends its entries before they are flushed.
    fn is_ahead_of_disk(&self) -> bool {
        self.role == Role::Leader && self.current.log != self.flushed.log
    }
}

impl State {
    /// Sends a message after the next flush, unless it was sent before.
    fn send_after_flush(&mut self, node_index: usize, term: u8, body: MessageBody) {
        self.nodes[node_index].unsent |= bit(term, body) & !self.sent;
    }

    fn append_as_leader(&mut self, node_index: usize, entries_max: u8) {
        let node = &mut self.nodes[node_index];
        let term = node.current.term;
        let Some(log) = node.current.log.push(term).filter(|log| log.len() <= entries_max) else {
            return;
        };
        node.current.log = log;
        // A leader's entries are sent while its own disk still writes them.
        self.sent |= bit(term, MessageBody::Append { log });
        self.send_after_flush(
            node_index,
            term,
            MessageBody::Appended { node: node_index as u8, through: log.len() },
        );
    }
}

fn deliver(state: &State, node_index: usize, message: Message) -> Option<State> {
    let Message { term, body } = message;
    let me = node_index as u8;
    let mut next = state.clone();
    let node = &mut next.nodes[node_index];
    if term < node.current.term
        || matches!(body, MessageBody::Grant { .. } | MessageBody::Appended { .. })
    {
        return None;
    }
    if term > node.current.term {
        node.current.enter(term);
        node.role = Role::Follower;
    }
    match body {
        MessageBody::Vote { candidate, log } => {
            let is_free = node.current.vote.is_none_or(|vote| vote == candidate);
            let is_up_to_date = log.last() >= node.current.log.last();
            if is_free && is_up_to_date && node.current.may_vote() && candidate != me {
                node.current.vote = Some(candidate);
                next.send_after_flush(
                    node_index,
                    term,
                    MessageBody::Grant { voter: me, candidate },
                );
            }
        }
        MessageBody::Append { log } if node.role != Role::Leader => {
            node.role = Role::Follower;
            node.current.log = node.current.log.replicate_from(log);
            next.send_after_flush(
                node_index,
                term,
                MessageBody::Appended { node: me, through: log.len() },
            );
        }
        _ => {}
    }
    Some(next)
}

/// True if the next flush may extend the last batch. This matters only for the faulty disk.
fn may_extend_last_batch(state: &State, node_index: usize) -> bool {
    state.faulty == Some(node_index as u8) && !state.nodes[node_index].starts_uncertain
}

/// Drops messages that cannot matter any more: those of a term that no node can return to, and votes for nodes that are
/// no longer candidates.
fn drop_obsolete_messages(mut state: State) -> State {
    let has_left = |term: u8, node: &Node, is_faulty: bool| {
        let back_to =
            if is_faulty { node.previous.term.min(node.flushed.term) } else { node.flushed.term };
        term < back_to || node.role == Role::Failed
    };
    let is_faulty = |node_index: usize| state.faulty == Some(node_index as u8);
    let is_obsolete = |Message { term, body }: Message| match body {
        MessageBody::Vote { .. } | MessageBody::Append { .. } => (0..NODES)
            .all(|node_index| has_left(term, &state.nodes[node_index], is_faulty(node_index))),
        MessageBody::Grant { candidate, .. } => {
            let Node { role, current, .. } = state.nodes[usize::from(candidate)];
            let is_candidate = role == Role::Candidate && current.term == term;
            !is_candidate && !is_faulty(usize::from(candidate))
        }
        // Once a quorum has acknowledged an entry, it does not matter which nodes did. Until then, an acknowledgement
        // matters as long as other nodes can still add theirs.
        MessageBody::Appended { through, .. } => {
            !is_acknowledged(state.sent, term, through)
                && (0..NODES).all(|node_index| {
                    has_left(term, &state.nodes[node_index], is_faulty(node_index))
                })
        }
    };
    let obsolete = members(state.sent).filter(|number| is_obsolete(MESSAGES[*number]));
    let obsolete = obsolete.fold(0, |set, number| set | 1 << number);
    state.sent &= !obsolete;
    for (term, index) in (1..=TERM_MAX).flat_map(|term| [(term, 1), (term, 2)]) {
        if is_acknowledged(state.sent, term, index) {
            let all =
                (0..NODES as u8).flat_map(|node| (1..=index).map(move |through| (node, through)));
            for (node, through) in all {
                state.sent |= bit(term, MessageBody::Appended { node, through });
            }
        }
    }
    state
}

/// True if a quorum has the entry at `index` on its disks, in the leader's term.
fn is_acknowledged(sent: u128, term: u8, index: u8) -> bool {
    let has = |node: &u8| {
        (index..=2)
            .any(|through| sent & bit(term, MessageBody::Appended { node: *node, through }) != 0)
    };
    (0..NODES as u8).filter(has).count() as u32 >= QUORUM
}

impl AmbiguousTail {
    fn propose(&self, state: &State, node_index: usize) -> Option<State> {
        let mut next = state.clone();
        if state.nodes[node_index].role != Role::Leader {
            return None;
        }
        next.append_as_leader(node_index, self.entries);
        Some(next)
    }

    fn campaign(&self, state: &State, node_index: usize) -> Option<State> {
        let mut next = state.clone();
        let node = &mut next.nodes[node_index];
        if node.role == Role::Leader || node.current.term == self.terms || !node.current.may_vote()
        {
            return None;
        }
        node.role = Role::Candidate;
        node.current.enter(node.current.term + 1);
        let me = node_index as u8;
        node.current.vote = Some(me);
        let ReplicaState { term, log, .. } = node.current;
        next.send_after_flush(node_index, term, MessageBody::Vote { candidate: me, log });
        next.send_after_flush(node_index, term, MessageBody::Grant { voter: me, candidate: me });
        Some(next)
    }

    fn win(&self, state: &State, node_index: usize) -> Option<State> {
        let Node { role, current, .. } = state.nodes[node_index];
        let me = node_index as u8;
        let has_voted = |voter: &u8| {
            state.sent & bit(current.term, MessageBody::Grant { voter: *voter, candidate: me }) != 0
        };
        if role != Role::Candidate || ((0..NODES as u8).filter(has_voted).count() as u32) < QUORUM {
            return None;
        }
        let mut next = state.clone();
        next.nodes[node_index].role = Role::Leader;
        let elected = &mut next.elected[usize::from(current.term) - 1];
        next.has_two_leaders |= elected.is_some_and(|(leader, _)| leader != me);
        *elected = Some((me, current.log));
        if current.log.len() > 0 {
            next.sent |= bit(current.term, MessageBody::Append { log: current.log });
        }
        next.append_as_leader(node_index, self.entries);
        Some(next)
    }

    /// The states after everything is flushed, except what a leader appends. The module's description says why that is
    /// enough.
    fn after_automatic_flushes(&self, mut state: State) -> Vec<State> {
        if self.rule == Rule::CannotTellTorn {
            return vec![state];
        }
        let mut extended = None;
        for node_index in 0..NODES {
            if !state.nodes[node_index].is_unflushed() || state.nodes[node_index].is_ahead_of_disk()
            {
                continue;
            }
            if may_extend_last_batch(&state, node_index) {
                extended = flush(&state, node_index, true);
            }
            state = flush(&state, node_index, false).expect("it has something to flush");
        }
        extended.into_iter().chain([state]).map(drop_obsolete_messages).collect()
    }

    /// What a crash may leave of a node's last batch.
    fn crash_results(&self, state: &State, node_index: usize) -> Vec<CrashResult> {
        if state.crashes_left == 0 { Vec::new() } else { Self::possible_results(state, node_index) }
    }

    fn possible_results(state: &State, node_index: usize) -> Vec<CrashResult> {
        let node = &state.nodes[node_index];
        let is_unflushed = node.is_unflushed();
        let mut possible_results = vec![CrashResult::Torn];
        if is_unflushed {
            possible_results.push(CrashResult::Kept);
        }
        if state.faulty == Some(node_index as u8)
            && state.garbles_left > 0
            && node.role != Role::Failed
        {
            for head in [true, false] {
                possible_results.push(CrashResult::Flushed { head });
                if is_unflushed {
                    possible_results.push(CrashResult::Unflushed { head });
                }
            }
        }
        possible_results
    }

    fn site_cut_results(&self, state: &State) -> Vec<[CrashResult; NODES]> {
        if state.site_cuts_left == 0 {
            return Vec::new();
        }
        let [first, second, third] =
            [0, 1, 2].map(|node_index| Self::possible_results(state, node_index));
        let mut results = Vec::new();
        for a in &first {
            for b in &second {
                results.extend(third.iter().map(|c| [*a, *b, *c]));
            }
        }
        results
    }

    fn crash(&self, state: &State, node_index: usize, result: CrashResult) -> Option<State> {
        let mut next = state.clone();
        next.crashes_left -= 1;
        self.restart(&mut next, node_index, result);
        Some(next)
    }

    fn site_cut(&self, state: &State, all: [CrashResult; NODES]) -> Option<State> {
        let mut next = state.clone();
        next.site_cuts_left -= 1;
        for (node_index, result) in all.into_iter().enumerate() {
            if next.nodes[node_index].role != Role::Failed {
                self.restart(&mut next, node_index, result);
            }
        }
        Some(next)
    }

    fn restart(&self, state: &mut State, node_index: usize, result: CrashResult) {
        let Node { current, flushed, previous, starts_uncertain, unsent, .. } =
            state.nodes[node_index];
        let is_unflushed = current != flushed || unsent != 0;
        let (intact, recovered) = match result {
            CrashResult::Kept => (current, Some(current.without_ended_uncertainty())),
            CrashResult::Torn if self.rule == Rule::CannotTellTorn && is_unflushed => {
                (flushed, Some(ReplicaState { uncertainty: Uncertainty::Forever, ..flushed }))
            }
            CrashResult::Torn => (flushed, Some(flushed)),
            CrashResult::Unflushed { head } => {
                (flushed, self.recover_garbled(flushed, current, head, false))
            }
            CrashResult::Flushed { head } => {
                (previous, self.recover_garbled(previous, flushed, head, starts_uncertain))
            }
        };
        let is_garbled =
            matches!(result, CrashResult::Unflushed { .. } | CrashResult::Flushed { .. });
        state.garbles_left -= u8::from(is_garbled);
        let is_faulty = state.faulty == Some(node_index as u8);
        let node = &mut state.nodes[node_index];
        let role = if recovered.is_some() { Role::Follower } else { Role::Failed };
        let recovered = recovered.unwrap_or_default();
        let starts_uncertain = is_faulty && recovered.uncertainty != intact.uncertainty;
        // The new incarnation starts with a batch that contains the state of the log.
        let previous = if starts_uncertain {
            intact
        } else if is_faulty {
            recovered
        } else {
            ReplicaState::default()
        };
        *node = Node {
            role,
            current: recovered,
            flushed: recovered,
            previous,
            starts_uncertain,
            unsent: 0,
        };
    }

    /// What recovery makes of a garbled batch between the states `intact` and `garbled`. `None` if the disk cannot be
    /// used.
    fn recover_garbled(
        &self,
        intact: ReplicaState,
        garbled: ReplicaState,
        head: bool,
        starts_uncertain: bool,
    ) -> Option<ReplicaState> {
        let uncertain = |uncertainty| ReplicaState {
            term: garbled.term,
            vote: garbled.vote,
            log: intact.log,
            uncertainty,
        };
        let until = Uncertainty::Until(garbled.log.last());
        let recovered = match self.rule {
            Rule::CutEveryBadTail => intact,
            Rule::CannotTellTorn => ReplicaState { uncertainty: Uncertainty::Forever, ..intact },
            Rule::ForgetVote if head => {
                ReplicaState { uncertainty: Uncertainty::UntilIndex(garbled.log.len()), ..intact }
            }
            Rule::IndexOnly if head => uncertain(Uncertainty::UntilIndex(garbled.log.len())),
            Rule::UncertaintyInFirstBatchOnly if head => uncertain(intact.uncertainty.max(until)),
            Rule::Implemented if head && !starts_uncertain => {
                uncertain(intact.uncertainty.max(until))
            }
            _ => return None,
        };
        Some(recovered.without_ended_uncertainty())
    }
}

/// Runs the model within bounds: terms, entries, batches that the faulty disk garbles, and crashes of a single node.
fn run(name: &str, rule: Rule, [terms, entries, garbles, crashes]: [u8; 4]) -> Outcome {
    report(name, &AmbiguousTail { rule, terms, entries, garbles, crashes }, STATES_MAX)
}

/// The violation that a wrong rule must lead to.
fn violation(outcome: Outcome) -> String {
    match outcome {
        Outcome::Broken { violation, .. } => violation,
        Outcome::Safe { .. } => panic!("this rule is wrong"),
    }
}

#[test]
fn cutting_every_bad_tail_loses_acknowledged_data() {
    let violation = violation(run("cut any bad tail", Rule::CutEveryBadTail, [2, 1, 1, 0]));
    assert!(violation.contains("acknowledged") || violation.contains("two leaders"), "{violation}");
}

#[test]
fn treating_torn_and_garbled_batches_alike_leaves_no_majority() {
    let violation = violation(run("cannot tell torn", Rule::CannotTellTorn, [2, 1, 0, 0]));
    assert!(violation.contains("no majority"), "{violation}");
}

#[test]
fn forgetting_the_vote_of_the_lost_batch_is_unsafe() {
    let violation = violation(run("as first written", Rule::ForgetVote, [2, 1, 1, 0]));
    assert!(violation.contains("acknowledged") || violation.contains("two leaders"), "{violation}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn waiting_for_an_index_without_its_term_is_unsafe() {
    let violation = violation(run("by index alone", Rule::IndexOnly, [3, 1, 1, 0]));
    assert!(violation.contains("acknowledged"), "{violation}");
}

#[test]
fn uncertainty_recorded_only_in_the_first_batch_can_be_forgotten() {
    let violation =
        violation(run("forgetful start", Rule::UncertaintyInFirstBatchOnly, [2, 1, 2, 1]));
    assert!(violation.contains("acknowledged"), "{violation}");
}

#[test]
fn the_implemented_rule_is_safe_on_healthy_disks() {
    for bounds in [[2, 2, 0, 1], [3, 1, 0, 1]] {
        assert!(
            run(&format!("ours, healthy disks, {bounds:?}"), Rule::Implemented, bounds).is_safe()
        );
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn the_implemented_rule_is_safe_with_a_faulty_disk() {
    for bounds in [[2, 1, 2, 1], [2, 2, 1, 0], [3, 1, 1, 0]] {
        assert!(
            run(&format!("ours, a faulty disk, {bounds:?}"), Rule::Implemented, bounds).is_safe()
        );
    }
}

/// Takes minutes, and some GiB of memory: `cargo test --test models -- --ignored`.
#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_the_implemented_rule_is_safe_within_wider_bounds() {
    for bounds in [[2, 2, 2, 1], [3, 1, 2, 1]] {
        assert!(
            run(&format!("ours, a faulty disk, {bounds:?}"), Rule::Implemented, bounds).is_safe()
        );
    }
}
