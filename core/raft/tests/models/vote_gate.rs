//! May a vote request be sent before the candidate's own term, vote and log are durable (B8)?
//!
//! There are three nodes. Node 1 leads term 1, has entry X on its disk, and has sent it. All nodes have the entry
//! before X. Bounds: one crash, two election timeouts, terms up to 3. Messages may be delayed, also beyond a crash and
//! restart of their sender, lost, or duplicated. A disk is a queue of writes that are flushed one by one, and a crash
//! keeps the first few of them.
//!
//! The model is violated if X was acknowledged and a later leader lacks it.
//!
//! In the mild environment, each message arrives at most once and a crash keeps no unflushed write.

use std::{fmt, sync::LazyLock};

use crate::explorer::{Model, Outcome, members, report};

const NODES: usize = 3;
const QUORUM: u32 = 2;
const TERM_MAX: u8 = 3;

/// Which messages are ignored if they are meant for an earlier incarnation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum IncarnationCheck {
    Never,
    /// Responses name the incarnation that sent the request.
    Replies,
    AllMessages,
}

/// What the network and the disks may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Environment {
    /// Each message arrives at most once, and a crash keeps only flushed writes.
    Mild,
    /// Messages may be duplicated, and a crash keeps any number of unflushed writes, in order.
    Harsh,
}

#[derive(Clone, Copy, Debug)]
struct VoteGate {
    /// Vote requests wait for the candidate's disk.
    waits_for_disk: bool,
    incarnation_check: IncarnationCheck,
    environment: Environment,
}

/// The state on a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct HardState {
    term: u8,
    vote: Option<usize>,
    has_x: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum MessageBody {
    Vote { has_x: bool, incarnation: u8 },
    Grant,
    Append,
    Appended,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Message {
    term: u8,
    from: usize,
    to: usize,
    /// The incarnation of the receiver that the message is meant for.
    to_incarnation: u8,
    body: MessageBody,
}

/// All possible messages. A set of messages is a set of bits.
static MESSAGES: LazyLock<Vec<Message>> = LazyLock::new(|| {
    let mut bodies = vec![MessageBody::Grant, MessageBody::Append, MessageBody::Appended];
    for (has_x, incarnation) in [(false, 0), (false, 1), (true, 0), (true, 1)] {
        bodies.push(MessageBody::Vote { has_x, incarnation });
    }
    let mut all = Vec::new();
    for (from, to, to_incarnation, term) in (0..NODES).flat_map(|from| {
        (0..NODES).flat_map(move |to| {
            (0..2).flat_map(move |to_incarnation| {
                (1..=TERM_MAX).map(move |term| (from, to, to_incarnation, term))
            })
        })
    }) {
        let of_body = |body: &MessageBody| Message { term, from, to, to_incarnation, body: *body };
        all.extend(bodies.iter().map(of_body).filter(Message::is_possible));
    }
    all.sort_by_key(Message::number);
    assert!(all.iter().enumerate().all(|(position, message)| position == message.number()));
    all
});

impl Message {
    /// True if the message can be sent at all: X and its acknowledgement in term 1, votes later.
    fn is_possible(&self) -> bool {
        let is_between_two = self.from != self.to;
        is_between_two
            && match self.body {
                MessageBody::Append => self.from == 0 && self.to_incarnation == 0 && self.term == 1,
                MessageBody::Appended => self.to == 0 && self.term == 1,
                MessageBody::Vote { .. } | MessageBody::Grant => self.term > 1,
            }
    }

    /// The position of the message in [`MESSAGES`], below 128.
    fn number(&self) -> usize {
        let Self { term, from, to, to_incarnation, body } = *self;
        let term = usize::from(term);
        let to_incarnation = usize::from(to_incarnation);
        let kind = match body {
            MessageBody::Append => return to - 1,
            MessageBody::Appended => return 2 + (from - 1) * 2 + to_incarnation,
            MessageBody::Grant => 0,
            MessageBody::Vote { has_x, incarnation } => {
                1 + usize::from(has_x) * 2 + usize::from(incarnation)
            }
        };
        let pair = from * 2 + if to > from { to - 1 } else { to };
        6 + ((pair * 2 + term - 2) * 2 + to_incarnation) * 5 + kind
    }

    fn bit(&self) -> u128 {
        assert!(self.is_possible(), "only what can be said has a number");
        1 << self.number()
    }
}

/// A write, and the messages that are sent once it is flushed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Write {
    hard_state: HardState,
    own_vote: bool,
    unsent: u128,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    incarnation: u8,
    durable: HardState,
    current: HardState,
    role: Role,
    /// The nodes that have voted for this node, as a bit set.
    votes: u8,
    writes: Vec<Write>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct State {
    nodes: [Node; NODES],
    /// The messages in flight.
    network: u128,
    /// The nodes that store X as far as node 1 knows, as a bit set.
    has_x: u8,
    acknowledged: bool,
    timeouts_left: u8,
    crashes_left: u8,
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Flush(usize),
    Timeout(usize, HardState),
    Crash(usize, usize, HardState),
    Deliver(Message),
}

impl Model for VoteGate {
    type State = State;
    type Step = Step;

    fn initial(&self) -> Vec<State> {
        let node = |role, has_x| {
            let hard_state = HardState { term: 1, vote: None, has_x };
            Node {
                incarnation: 0,
                durable: hard_state,
                current: hard_state,
                role,
                votes: 0,
                writes: Vec::new(),
            }
        };
        let append =
            |to| Message { term: 1, from: 0, to, to_incarnation: 0, body: MessageBody::Append };
        vec![State {
            nodes: [
                node(Role::Leader, true),
                node(Role::Follower, false),
                node(Role::Follower, false),
            ],
            network: append(1).bit() | append(2).bit(),
            has_x: 1,
            acknowledged: false,
            timeouts_left: 2,
            crashes_left: 1,
        }]
    }

    fn steps(&self, state: &State) -> Vec<(Step, State)> {
        let mut steps = Vec::new();
        for (node_index, node) in state.nodes.iter().enumerate() {
            if !node.writes.is_empty() {
                steps.push((Step::Flush(node_index), flush(state, node_index)));
            }
            if state.timeouts_left > 0 && node.role != Role::Leader && node.current.term < TERM_MAX
            {
                steps.push((
                    Step::Timeout(node_index, node.current),
                    self.campaign(state, node_index),
                ));
            }
            if state.crashes_left > 0 {
                let kept_max =
                    if self.environment == Environment::Mild { 0 } else { node.writes.len() };
                for kept_writes in 0..=kept_max {
                    let next = crash(state, node_index, kept_writes);
                    steps.push((
                        Step::Crash(node_index, kept_writes, next.nodes[node_index].current),
                        next,
                    ));
                }
            }
        }
        for number in members(state.network) {
            let message = MESSAGES[number];
            steps.push((Step::Deliver(message), self.deliver(state, message)));
        }
        steps
    }

    fn violation(&self, state: &State) -> Option<String> {
        let leads = |node: &Node| node.role == Role::Leader && node.current.term > 1;
        let node_index = state.nodes.iter().position(|node| leads(node) && !node.current.has_x)?;
        let term = state.nodes[node_index].current.term;
        state.acknowledged.then(|| {
            format!("{} leads term {term} without X, which was acknowledged", Name(node_index))
        })
    }
}

fn win_if_quorum(node: &mut Node) {
    if node.role == Role::Candidate && node.votes.count_ones() >= QUORUM {
        node.role = Role::Leader;
    }
}

fn flush(state: &State, node_index: usize) -> State {
    let mut next = state.clone();
    let node = &mut next.nodes[node_index];
    let write = node.writes.remove(0);
    node.durable = write.hard_state;
    if write.own_vote && node.role == Role::Candidate && node.current.term == write.hard_state.term
    {
        node.votes |= 1 << node_index;
    }
    win_if_quorum(node);
    next.network |= write.unsent;
    next
}

fn crash(state: &State, node_index: usize, kept_writes: usize) -> State {
    let mut next = state.clone();
    next.crashes_left -= 1;
    let node = &mut next.nodes[node_index];
    if let Some(last) = kept_writes.checked_sub(1) {
        node.durable = node.writes[last].hard_state;
    }
    let hard_state = node.durable;
    *node = Node {
        incarnation: node.incarnation + 1,
        durable: hard_state,
        current: hard_state,
        role: Role::Follower,
        votes: 0,
        writes: Vec::new(),
    };
    next
}

impl VoteGate {
    fn campaign(&self, state: &State, node_index: usize) -> State {
        let mut next = state.clone();
        next.timeouts_left -= 1;
        let node = &mut next.nodes[node_index];
        let HardState { term, has_x, .. } = node.current;
        node.current = HardState { term: term + 1, vote: Some(node_index), has_x };
        node.role = Role::Candidate;
        node.votes = 0;
        let body = MessageBody::Vote { has_x, incarnation: node.incarnation };
        let term = node.current.term;
        let vote_requests = (0..NODES)
            .filter(|to| *to != node_index)
            .map(|to| {
                Message {
                    term,
                    from: node_index,
                    to,
                    to_incarnation: state.nodes[to].incarnation,
                    body,
                }
                .bit()
            })
            .fold(0, |set, bit| set | bit);
        let unsent = if self.waits_for_disk { vote_requests } else { 0 };
        node.writes.push(Write { hard_state: node.current, own_vote: true, unsent });
        if !self.waits_for_disk {
            next.network |= vote_requests;
        }
        next
    }

    fn deliver(&self, state: &State, message: Message) -> State {
        let mut next = state.clone();
        if self.environment == Environment::Mild {
            next.network &= !message.bit();
        }
        let Message { term, to, to_incarnation, body, .. } = message;
        let is_checked = match self.incarnation_check {
            IncarnationCheck::Never => false,
            IncarnationCheck::Replies => matches!(body, MessageBody::Grant | MessageBody::Appended),
            IncarnationCheck::AllMessages => true,
        };
        let node = &mut next.nodes[to];
        if (is_checked && to_incarnation != node.incarnation) || term < node.current.term {
            return next;
        }
        if term > node.current.term {
            node.current = HardState { term, vote: None, ..node.current };
            node.role = Role::Follower;
            node.votes = 0;
        }
        self.handle_current_term(state, &mut next, message);
        next
    }

    /// Handles a message of the receiver's own term.
    fn handle_current_term(&self, state: &State, next: &mut State, message: Message) {
        let Message { term, from, to, body, .. } = message;
        let incarnation = state.nodes[from].incarnation;
        let response =
            |to_incarnation, body| Message { term, from: to, to: from, to_incarnation, body }.bit();
        let node = &mut next.nodes[to];
        match body {
            MessageBody::Vote { has_x, incarnation: to_incarnation } => {
                let is_free = node.current.vote.is_none_or(|vote| vote == from);
                if is_free && has_x >= node.current.has_x && node.role == Role::Follower {
                    node.current.vote = Some(from);
                    let to_incarnation = if self.incarnation_check == IncarnationCheck::Never {
                        incarnation
                    } else {
                        to_incarnation
                    };
                    node.queue_write(response(to_incarnation, MessageBody::Grant), next.network);
                } else {
                    node.queue_write(0, next.network);
                }
            }
            MessageBody::Grant => {
                if node.role == Role::Candidate {
                    node.votes |= 1 << from;
                    win_if_quorum(node);
                }
            }
            MessageBody::Append => {
                node.current.has_x = true;
                node.role = Role::Follower;
                node.votes = 0;
                node.queue_write(response(incarnation, MessageBody::Appended), next.network);
            }
            MessageBody::Appended => {
                if node.role == Role::Leader && term == 1 {
                    next.has_x |= 1 << from;
                    next.acknowledged |= next.has_x.count_ones() >= QUORUM;
                }
            }
        }
    }
}

impl Node {
    /// Writes the current state. Does nothing if that changes nothing and all messages were sent or will be, so that
    /// duplicated messages do not fill the queue.
    fn queue_write(&mut self, unsent: u128, network: u128) {
        let before = self.writes.last().map_or(self.durable, |write| write.hard_state);
        let sent = self.writes.iter().fold(network, |sent, write| sent | write.unsent);
        if self.current != before || unsent & !sent != 0 {
            self.writes.push(Write { hard_state: self.current, own_vote: false, unsent });
        }
    }
}

struct Name(usize);

impl fmt::Display for Name {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "node{}", self.0 + 1)
    }
}

const fn with_x(has_x: bool) -> &'static str {
    if has_x { "with X" } else { "without X" }
}

impl fmt::Display for Step {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Flush(node_index) => {
                write!(formatter, "{}: its oldest write is durable", Name(node_index))
            }
            Self::Timeout(node_index, HardState { term, has_x, .. }) => {
                let log = with_x(has_x);
                write!(
                    formatter,
                    "{} starts an election in term {}, {log}",
                    Name(node_index),
                    term + 1
                )
            }
            Self::Crash(node_index, kept_writes, HardState { term, has_x, .. }) => write!(
                formatter,
                "{} crashes, keeps {kept_writes} writes, and is back in term {term}, {}",
                Name(node_index),
                with_x(has_x)
            ),
            Self::Deliver(Message { term, from, to, body, .. }) => {
                write!(formatter, "{} receives from {}, term {term}: ", Name(to), Name(from))?;
                match body {
                    MessageBody::Vote { has_x, incarnation } => {
                        let log = with_x(has_x);
                        write!(formatter, "vote request of incarnation {incarnation}, {log}")
                    }
                    MessageBody::Grant => write!(formatter, "vote granted"),
                    MessageBody::Append => write!(formatter, "append X"),
                    MessageBody::Appended => write!(formatter, "X is durable"),
                }
            }
        }
    }
}

fn run(
    name: &str,
    waits_for_disk: bool,
    incarnation_check: IncarnationCheck,
    environment: Environment,
) -> Outcome {
    report(name, &VoteGate { waits_for_disk, incarnation_check, environment }, 8_000_000)
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_vote_request_that_does_not_wait_for_the_disk_loses_an_acknowledged_entry() {
    for environment in [Environment::Mild, Environment::Harsh] {
        let outcome =
            run("neither gate nor incarnations", false, IncarnationCheck::Never, environment);
        let Outcome::Broken { trace, .. } = outcome else { panic!("B8 is not found") };
        assert!(trace.len() <= 15, "{} steps", trace.len());
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn in_the_mild_environment_either_rule_is_enough() {
    let waits_for_disk = run("gate, mild", true, IncarnationCheck::Never, Environment::Mild);
    let incarnation_check =
        run("incarnations, mild", false, IncarnationCheck::AllMessages, Environment::Mild);
    let both = run("both, mild", true, IncarnationCheck::AllMessages, Environment::Mild);
    assert!(waits_for_disk.is_safe() && incarnation_check.is_safe() && both.is_safe());
}

#[test]
fn waiting_for_the_disk_alone_is_safe() {
    assert!(run("gate", true, IncarnationCheck::Never, Environment::Harsh).is_safe());
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn naming_the_incarnation_in_responses_alone_is_safe() {
    assert!(run("incarnations", false, IncarnationCheck::Replies, Environment::Harsh).is_safe());
}

#[test]
fn both_rules_together_are_safe() {
    assert!(
        run("gate and incarnations", true, IncarnationCheck::Replies, Environment::Harsh).is_safe()
    );
}
