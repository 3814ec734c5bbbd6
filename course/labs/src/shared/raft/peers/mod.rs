//! [`World`]: the peers and clients of a Raft node in generated scenes.
//!
//! The peers maintain terms, votes and logs by the rules of Raft, so the node only gets what a correct cluster could
//! send. Network faults and campaigns are random. The model judges the node; `moves` and `endurance` contain the steps,
//! and `story` contains the sentences.

mod endurance;
mod moves;
mod story;

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
};
use serde_json::{Value, json};

pub(super) use self::story::describe_received;
use super::{
    cluster::{Leader, Peer},
    messages::{Append, Entry, LogEnd, Op, Sent, appended, request_vote, vote},
    model::{
        Level, View,
        clients::{RequestId, id_of},
    },
};
use crate::registry::raft_snapshots::peers as snapshots;

const NAMES: [&str; 5] = ["n0", "n1", "n2", "n3", "n4"];
/// The faults and their weights. The last fault needs a disk.
const FAULTS: &[(u64, SceneFault)] = &[
    (3, SceneFault::Link),
    (1, SceneFault::Burst),
    (12, SceneFault::Late),
    (5, SceneFault::Copy),
    (1, SceneFault::Restart),
];

/// The labs before `raft-disk` have no power cuts.
pub(crate) type WithoutDisk = World<0>;
pub(crate) type WithDisk = World<2>;

struct Member {
    /// Its term and its log.
    peer: Peer,
    /// The last term in which it has voted, and for whom.
    vote: (u64, usize),
    /// True if the peer rejects a heartbeat with a hint that does not point to an earlier index.
    misleads: bool,
    /// The `prev_index` and the number of entries of the last `append` that the peer received, and whether it matched
    /// the peer's log.
    last_append: (usize, usize, bool),
}

/// A term that a peer has won. That leader's messages may still arrive after the term has ended.
struct Reign {
    node: usize,
    leader: Leader,
    /// For each node, the last index that it has acknowledged.
    matched: Vec<usize>,
    /// The `prev_index` that the leader would try next with the node under test.
    previous: usize,
}

pub(crate) struct World<const POWER_CUTS: u64> {
    level: Level,
    /// The index of the node under test. Its place in `members` is not used.
    own: usize,
    members: Vec<Member>,
    reigns: Vec<Reign>,
    /// The last peer that has asked for a vote, the term, and whether the node has voted for it.
    candidate: Option<(usize, u64, bool)>,
    /// A peer that has campaigned against the node, and its `request_vote`, which arrives after a blackout.
    rival_request: Option<(usize, Value)>,
    /// By term that the node leads: the index that each peer has acknowledged.
    acknowledged: BTreeMap<u64, Vec<usize>>,
    /// The last entry that is stored on a majority. In the labs before `raft-leaders`, every leader's log contains it.
    on_majority: LogEnd,
    /// The highest index that a peer has committed.
    committed: usize,
    /// The latest term in which the node has campaigned.
    campaign_term: u64,
    /// The number of messages that peers have delivered, and the last one with its sender.
    delivered_count: usize,
    last_delivered: Option<(usize, Value)>,
    keys: [Value; 2],
    /// The last `msg_id` of each client.
    clients: [(&'static str, u64); 4],
    /// All operations so far, and those that the node has forwarded and no leader has appended.
    ops: Vec<Op>,
    forwarded: Vec<Op>,
    /// The unanswered requests that the node received as leader, each with the term and whether the node owes the
    /// reply.
    open: BTreeMap<RequestId, (u64, bool)>,
    /// The receiver, `prev_index` and last index of each `append`, since a move has begun to wait for progress.
    attempts: BTreeSet<(usize, usize, usize)>,
    /// The last sentence about each subject, so that the story does not repeat it.
    told: BTreeMap<(&'static str, usize), String>,
    last_told_entry: LogEnd,
}

impl<const POWER_CUTS: u64> Peers for World<POWER_CUTS> {
    const MOVES: &'static [Move<Self>] = &[
        (10, Self::send_new_entries),
        (8, Self::send_any_entries),
        (2, Self::change_leader),
        (5, Self::ask_for_vote),
        (1, Self::show_later_term),
        (12, Self::send_request),
        (4, Self::send_forward),
        (4, Self::pass_time),
        (3, Self::answer_campaign),
        (1, Self::interrupt_campaign),
        (2, Self::lose_election),
        (2, Self::repeat_request),
        (2, Self::pester),
        (3, Self::elect),
        (3, Self::depose),
        (2, Self::reject_late),
        (2, Self::acknowledge_late),
        (1, Self::bring_back_old_entries),
        (2, Self::calm_down),
    ];
    const FAULTS: &'static [(u64, SceneFault)] =
        if POWER_CUTS == 0 { FAULTS.split_at(FAULTS.len() - 1).0 } else { FAULTS };
    const NODE_COUNTS: &'static [usize] = &[3, 5, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = if POWER_CUTS == 0 { 18 } else { 9 };
    const STEPS: u64 = if POWER_CUTS == 0 { 200 } else { 300 };
    const POWER_CUTS: u64 = POWER_CUTS;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let names = play.stage.names().to_vec();
        let own = names.iter().position(|name| name == play.stage.name()).unwrap_or_default();
        let member = |_| Member {
            peer: Peer::default(),
            vote: (0, 0),
            misleads: play.rng.ratio(1, 2),
            last_append: (0, 0, false),
        };
        let members = names.iter().map(member).collect();
        story::tell_beginning(play);
        play.stage.set_links(Link::Slow);
        Self {
            level: snapshots::model(play).level(),
            own,
            members,
            reigns: Vec::new(),
            candidate: None,
            rival_request: None,
            acknowledged: BTreeMap::new(),
            on_majority: LogEnd::default(),
            committed: 0,
            campaign_term: 0,
            delivered_count: 0,
            last_delivered: None,
            // Only the page about snapshots says that keys keep their types.
            keys: play.pick(&[
                [json!(0), if snapshots::are_used(play.stage) { json!("0") } else { json!(1) }],
                [json!("a"), json!("")],
                [json!(1_u64 << 40), json!("a")],
                [Value::Null, json!(0)],
            ]),
            // The request ids of the first and the last client collide if name and number are simply concatenated.
            clients: [("c1", 10), ("c2", 0), ("c3", 0), ("c11", 0)],
            ops: Vec::new(),
            forwarded: Vec::new(),
            open: BTreeMap::new(),
            attempts: BTreeSet::new(),
            told: BTreeMap::new(),
            last_told_entry: LogEnd::default(),
        }
    }

    fn deliver_late(&mut self, play: &mut Play<'_, '_>, message: Message) {
        let from = NAMES.iter().position(|name| *name == message.src).unwrap_or_default();
        self.told.retain(|(subject, _), _| !matches!(*subject, "received" | "answer"));
        self.deliver(play, from, message.body);
    }

    /// A peer keeps its term, its vote and its log, but not its role or its `commit`. It may win the next term.
    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        let node = NAMES.iter().position(|name| *name == peer).unwrap_or_default();
        self.take_down(play, peer)?;
        self.candidate.take_if(|(candidate, ..)| *candidate == node);
        let term = self.members[node].peer.term;
        if self.reign_of(term).is_some_and(|reign| self.reigns[reign].node == node) {
            self.members[node].peer.term = term + 1;
            self.members[node].vote = (term + 1, node);
            if let Some(reign) = self.try_to_win(play, node, term + 1, false) {
                self.reigns[reign].leader.commit = 0;
                self.send_entries(play, reign, self.reigns[reign].previous, 0);
            }
        }
        Ok(())
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        let Ok(sent) = snapshots::parse(play.stage, message) else { return Ok(()) };
        let to = NAMES.iter().position(|name| *name == message.dest).unwrap_or_default();
        match snapshots::describe_sent(play.stage, message) {
            Some(sentence) => play.tell(sentence),
            None => self.tell_sent(play, to, message, &sent),
        }
        match sent {
            Sent::RequestVote { term, end } => {
                self.campaign_term = self.campaign_term.max(term);
                if to != self.own && play.stage.passes(message) {
                    self.answer_request_vote(play, to, term, end);
                }
            }
            Sent::Append(append) => {
                self.attempts.insert((to, append.previous.index, append.last_index()));
                if to != self.own && play.stage.passes(message) {
                    self.answer_append(play, to, &append);
                }
            }
            Sent::Vote { term, is_granted } if self.candidate == Some((to, term, false)) => {
                self.candidate = Some((to, term, is_granted));
            }
            Sent::Acknowledgement { term, index } => {
                if let Some(reign) = self.reign_of(term) {
                    self.reigns[reign].previous = index.min(self.reigns[reign].leader.log.len());
                    self.count_copy(reign, self.own, self.reigns[reign].previous);
                }
            }
            Sent::Rejection { term, hint } => {
                if let Some(reign) = self.reign_of(term).map(|reign| &mut self.reigns[reign]) {
                    reign.previous = hint.min(reign.previous.saturating_sub(1));
                }
            }
            Sent::Forward(op) => self.forwarded.push(op),
            Sent::Reply(_) => {
                self.open
                    .remove(&(message.dest.clone(), message.in_reply_to().unwrap_or_default()));
            }
            Sent::Vote { .. } | Sent::Request | Sent::Other => {}
        }
        Ok(())
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        matches!(message.kind(), "vote" | "appended" | "append" | "write_ok" | "cas_ok")
    }

    fn is_before_flush(&self, play: &Play<'_, '_>) -> bool {
        snapshots::model(play).is_before_flush()
    }

    /// A rival finds out whether the term and the vote have survived, and the next campaign shows the end of the log.
    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.open.clear();
        self.told.clear();
        let term = view(play).term;
        for term in [term.saturating_sub(1), term] {
            // The node would refuse a rival whose log is behind, whether or not it remembers its vote.
            let free = self.peers().filter(|peer| self.members[*peer].peer.term < term);
            if let Some(rival) = free.max_by_key(|peer| LogEnd::of(&self.members[*peer].peer.log)) {
                let request = self.campaign(rival, term);
                self.deliver(play, rival, request);
            }
        }
        self.campaign_term = 0;
        self.wait_until(play, moves::CAMPAIGN_MS, |world, _| world.campaign_term > 0).map(drop)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.level > Level::Vote {
            let request = self.new_request(play);
            self.call(play, request);
        }
        Ok(())
    }

    fn prepare_blackout(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.rng.ratio(2, 3) { self.elect_against_rival(play) } else { Ok(()) }
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.deliver_rival_request(play)?;
        self.calm_down(play)
    }

    /// The node follows and then leads a healthy cluster, and shows its log and its data in both roles.
    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.calm_down(play)?;
        self.elect(play)?;
        self.calm_down(play)?;
        if play.is_long {
            self.endure_outages(play)?;
        }
        self.repeat_chosen_request(play, |_, _| 0)
    }
}

fn view(play: &Play<'_, '_>) -> View {
    snapshots::model(play).view()
}

/// The network.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    fn peers(&self) -> impl Iterator<Item = usize> + use<POWER_CUTS> {
        let own = self.own;
        (0..self.members.len()).filter(move |node| *node != own)
    }

    fn shuffled_peers(&self, play: &mut Play<'_, '_>) -> Vec<usize> {
        let mut peers: Vec<usize> = self.peers().collect();
        peers.sort_by_cached_key(|_| play.rng.next());
        peers
    }

    fn deliver(&mut self, play: &mut Play<'_, '_>, from: usize, body: Value) {
        // In the labs before `raft-leaders`, a leader may count answers of any term, so stale answers are not
        // delivered.
        let is_stale =
            body["type"] == "appended" && body["term"].as_u64() < Some(self.campaign_term);
        if is_stale && self.level < Level::Leaders {
            return;
        }
        let sentence = snapshots::describe_received(play.language(), NAMES[from], &body)
            .unwrap_or_else(|| describe_received(play.stage, NAMES[from], &body));
        match self.unless_told(("received", from), sentence) {
            Some(sentence) => play.stage.send_told(NAMES[from], body.clone(), sentence),
            None => play.stage.send(NAMES[from], body.clone()),
        }
        self.delivered_count += 1;
        self.last_delivered = Some((from, body));
    }

    fn answer(&mut self, play: &mut Play<'_, '_>, from: usize, body: Value) {
        let message = Message::new(NAMES[from], NAMES[self.own], body);
        if play.stage.passes(&message) {
            self.deliver(play, from, message.body);
        }
    }
}

/// The peers as candidates, and as voters and followers of the node.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    /// Makes a peer a candidate in a term that it has not reached, and returns its `request_vote`.
    fn campaign(&mut self, candidate: usize, term: u64) -> Value {
        let Member { peer, vote, .. } = &mut self.members[candidate];
        assert!(peer.term < term, "a correct peer campaigns only in a new term");
        peer.term = term;
        *vote = (term, candidate);
        request_vote(term, LogEnd::of(&peer.log))
    }

    fn may_vote(&self, voter: usize, candidate: usize, term: u64, end: LogEnd) -> bool {
        let Member { peer, vote, .. } = &self.members[voter];
        peer.term <= term
            && (vote.0 < term || *vote == (term, candidate))
            && end >= LogEnd::of(&peer.log)
    }

    fn answer_request_vote(
        &mut self,
        play: &mut Play<'_, '_>,
        voter: usize,
        term: u64,
        end: LogEnd,
    ) {
        // Sometimes the voter has timed out at the same moment, and voted for itself.
        let member = &mut self.members[voter];
        if member.peer.term < term
            && play.stage.link(NAMES[voter]) == Link::Slow
            && play.rng.ratio(1, 3)
        {
            member.peer.term = term;
            member.vote = (term, voter);
        }
        let is_granted = self.may_vote(voter, self.own, term, end);
        let member = &mut self.members[voter];
        member.peer.term = member.peer.term.max(term);
        if is_granted {
            member.vote = (term, self.own);
        }
        let body = vote(member.peer.term, is_granted);
        self.answer(play, voter, body);
    }

    fn answer_append(&mut self, play: &mut Play<'_, '_>, follower: usize, append: &Append) {
        let previous = append.previous.index;
        let node_count = self.members.len();
        let Member { peer, misleads, last_append, .. } = &mut self.members[follower];
        let (success, mut index) = peer.append(append);
        *last_append = (previous, append.entries.len(), success);
        if success {
            let indexes =
                self.acknowledged.entry(append.term).or_insert_with(|| vec![0; node_count]);
            indexes[follower] = indexes[follower].max(index);
            indexes[self.own] = usize::MAX;
            if let Some(log) = peer.log.get(..on_majority(indexes)) {
                self.on_majority = self.on_majority.max(LogEnd::of(log));
            }
        } else if *misleads && append.entries.is_empty() {
            index = previous + play.pick(&[0, 0, 3]);
        } else if play.rng.ratio(1, 4) {
            index = below(play, index + 1);
        }
        let body = appended(peer.term, success, index);
        self.answer(play, follower, body);
    }
}

/// The peers as leaders.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    /// The reign with this term, if its leader has seen no later one.
    fn reign_of(&self, term: u64) -> Option<usize> {
        self.reigns.iter().rposition(|reign| {
            reign.leader.term == term && self.members[reign.node].peer.term == term
        })
    }

    /// Lets a peer win this term, if enough other peers may vote for it.
    fn try_to_win(
        &mut self,
        play: &mut Play<'_, '_>,
        node: usize,
        term: u64,
        has_own_vote: bool,
    ) -> Option<usize> {
        let log = self.members[node].peer.log.clone();
        let end = LogEnd::of(&log);
        let needed = self.members.len() / 2 - usize::from(has_own_vote);
        let others = self.shuffled_peers(play).into_iter().filter(|voter| *voter != node);
        let voters: Vec<usize> =
            others.filter(|voter| self.may_vote(*voter, node, term, end)).take(needed).collect();
        let is_complete =
            log.get(..self.on_majority.index).map(LogEnd::of) == Some(self.on_majority);
        let may_win = voters.len() == needed && self.may_vote(node, node, term, end);
        if !may_win
            || (self.level < Level::Leaders && !is_complete)
            || self.reign_of(term).is_some()
        {
            return None;
        }
        for voter in voters.into_iter().chain([node]) {
            self.members[voter].peer.term = term;
            self.members[voter].vote = (term, node);
        }
        // A new leader may know less about what is committed than its followers do.
        let commit = play.pick(&[0, self.committed.min(log.len())]);
        let matched = vec![0; self.members.len()];
        let previous = log.len();
        self.reigns.push(Reign {
            node,
            leader: Leader { name: NAMES[node], term, log, commit },
            matched,
            previous,
        });
        Some(self.reigns.len() - 1)
    }

    /// Lets some peer win a term from `term_min` on. The network hides that election from the node.
    fn new_reign(&mut self, play: &mut Play<'_, '_>, term_min: u64) -> Option<usize> {
        if let Some((node, term, true)) = self.candidate.take()
            && term >= term_min
            && let Some(reign) = self.try_to_win(play, node, term, true)
        {
            return Some(reign);
        }
        let latest =
            self.peers().map(|peer| self.members[peer].peer.term).max().unwrap_or_default();
        let term = term_min.max(latest + 1);
        self.shuffled_peers(play)
            .into_iter()
            .find_map(|node| self.try_to_win(play, node, term, false))
    }

    /// A reign that the node must follow. Starts a new reign if there is none.
    fn current_reign(&mut self, play: &mut Play<'_, '_>) -> Option<usize> {
        let term = view(play).term;
        let last = self.reigns.last().map(|reign| reign.leader.term).filter(|last| *last >= term);
        last.and_then(|last| self.reign_of(last)).or_else(|| self.new_reign(play, term))
    }

    /// Records that a node stores the leader's log up to this index.
    fn count_copy(&mut self, reign: usize, node: usize, index: usize) {
        let Reign { leader, matched, node: leading, .. } = &mut self.reigns[reign];
        matched[node] = matched[node].max(index);
        matched[*leading] = leader.log.len();
        let end = LogEnd::of(&leader.log[..on_majority(matched)]);
        if end.term == leader.term {
            leader.commit = leader.commit.max(end.index);
            self.committed = self.committed.max(end.index);
            self.on_majority = self.on_majority.max(end);
        }
    }

    /// The leader copies its log up to this index to another peer.
    fn spread(&mut self, reign: usize, follower: usize, length: usize) {
        let Reign { leader, matched, node, .. } = &self.reigns[reign];
        let mut append = leader.append_after(matched[follower].min(length));
        append.entries.truncate(length - append.previous.index);
        if follower != *node && self.members[follower].peer.append(&append).0 {
            self.count_copy(reign, follower, length);
        }
    }

    fn push(&mut self, reign: usize, op: Option<Op>) {
        let Reign { leader, node, .. } = &mut self.reigns[reign];
        let entry = Entry { term: leader.term, op };
        leader.log.push(entry.clone());
        self.members[*node].peer.log.push(entry);
    }

    /// The leader sends the node at most `count` entries after this index.
    fn send_entries(
        &mut self,
        play: &mut Play<'_, '_>,
        reign: usize,
        previous: usize,
        count: usize,
    ) {
        if let Some(snapshot) = snapshots::draw_snapshot(play, &self.reigns[reign].leader, previous)
        {
            self.deliver(play, self.reigns[reign].node, snapshot);
            if count < usize::MAX {
                return;
            }
        }
        let mut append = self.reigns[reign].leader.append_after(previous);
        append.entries.truncate(count);
        self.deliver(play, self.reigns[reign].node, append.to_json());
    }
}

/// Clients.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    fn new_request(&self, play: &mut Play<'_, '_>) -> Value {
        let key = self.keys[play.pick(&[0, 0, 0, 1])].clone();
        let values =
            [json!(0), json!(1), json!(2), json!(""), json!("x"), json!(1_u64 << 40), Value::Null];
        let written = self.ops.iter().rev().take(4).filter_map(|op| op.request.get("value"));
        let expected: Vec<Value> = written.cloned().chain([play.pick(&values)]).collect();
        match play.rng.below(5) {
            0 | 1 => json!({ "type": "read", "key": key }),
            2 | 3 => json!({ "type": "write", "key": key, "value": play.pick(&values) }),
            _ => {
                json!({ "type": "cas", "key": key, "from": play.pick(&expected), "to": play.pick(&values) })
            }
        }
    }

    /// Gives a request to one of the clients, which sends it to this node.
    fn new_op(&mut self, play: &mut Play<'_, '_>, node: usize, mut request: Value) -> Op {
        let (client, msg_id) = &mut self.clients[below(play, 4)];
        *msg_id += 1;
        request["msg_id"] = json!(*msg_id);
        let op = Op::new(request, (*client).to_owned(), NAMES[node]);
        if snapshots::are_used(play.stage) {
            // If this request overtakes an earlier request of the same client, the earlier request gets no reply.
            self.open.retain(|(client, _), _| *client != op.client);
        }
        self.ops.push(op.clone());
        op
    }

    /// The request of a peer's client. In the lab about clients it may be a retry of an earlier request.
    fn peer_op(&mut self, play: &mut Play<'_, '_>, node: usize) -> Op {
        let of_peers: Vec<&Op> = self.ops.iter().filter(|op| op.node != NAMES[self.own]).collect();
        if self.level == Level::Clients && !of_peers.is_empty() && play.rng.ratio(1, 4) {
            let op = pick_late(play, &of_peers);
            return Op::new(of_peers[op].request.clone(), of_peers[op].client.clone(), NAMES[node]);
        }
        let request = self.new_request(play);
        self.new_op(play, node, request)
    }

    fn call(&mut self, play: &mut Play<'_, '_>, request: Value) {
        let op = self.new_op(play, self.own, request);
        self.expect_entry(play, &op);
        let sentence = story::describe_request(&op, play.language());
        play.stage.send_told(&op.client, op.request, sentence);
    }

    /// If the node has shown that it leads, it must put this operation into its log.
    fn expect_entry(&mut self, play: &Play<'_, '_>, op: &Op) {
        let View { term, is_leader, .. } = view(play);
        if is_leader && self.acknowledged.contains_key(&term) {
            self.open.insert(id_of(op), (term, op.node == NAMES[self.own]));
        }
    }
}

/// The highest index that is stored on a majority, given the last index of each node.
fn on_majority(indexes: &[usize]) -> usize {
    let mut sorted = indexes.to_vec();
    sorted.sort_unstable();
    sorted[(sorted.len() - 1) / 2]
}

fn below(play: &mut Play<'_, '_>, bound: usize) -> usize {
    usize::try_from(play.rng.below(bound as u64)).expect("it is below a usize")
}

/// A random index into `items`, biased towards the last items.
fn pick_late<T>(play: &mut Play<'_, '_>, items: &[T]) -> usize {
    let span = play.pick(&[1, 4, 16, usize::MAX]).min(items.len());
    items.len() - 1 - below(play, span)
}
