//! [`Cluster`]: the peers and clients of a Raft node, and the steps from which the scenes are made.
//!
//! No step expects a particular next message. Each step retries its request as a real peer would, and waits until the
//! node has done what every correct node eventually does. So a node may batch, pipeline, begin a term with an empty
//! entry, ignore candidates while it has a leader, or step down when no majority answers. The rulebook judges what the
//! node sends; a step fails only if its wait times out.

use std::collections::BTreeMap;

use node_tester::{
    fail,
    language::Language,
    message::{abbreviate, code},
    rulebook::Rule,
    scenes::{Stage, Stop},
    tell,
};
use serde_json::{Value, json};

use super::{
    messages::{Append, Entry, LogEnd, Op, Sent, appended, request_vote, vote},
    peers::describe_received,
    rules,
};
use crate::registry::raft_snapshots;

pub(crate) const HEARTBEAT_MS: u64 = 50;
pub(crate) const ELECTION_TIMEOUT_MIN_MS: u64 = 150;
/// Long enough for any node's election timeout to expire.
pub(crate) const LONG_WAIT_MS: u64 = 400;
/// How long a step waits for a required action of the node before it fails.
pub(crate) const TIMEOUT_MS: u64 = 2000;
/// More than the solution sends in one `append`.
pub(crate) const MANY_ENTRIES: usize = 70;
/// The one key that the clients use.
const KEY: u64 = 0;

pub(crate) fn write(value: u64) -> Value {
    json!({ "type": "write", "key": KEY, "value": value })
}

pub(crate) fn read() -> Value {
    json!({ "type": "read", "key": KEY })
}

pub(crate) fn cas(from: u64, to: u64) -> Value {
    json!({ "type": "cas", "key": KEY, "from": from, "to": to })
}

/// A node that the lab plays. While it is connected, it answers `append` like a correct follower.
#[derive(Default)]
pub(crate) struct Peer {
    pub term: u64,
    pub log: Vec<Entry>,
    pub is_cut_off: bool,
    /// The peer neither stores nor acknowledges entries of this term, as if they were still waiting for its disk.
    pub withheld_term: Option<u64>,
    /// The number of bytes that the node has sent to this peer, if a script counts them.
    pub received_bytes: Option<usize>,
    /// How many more snapshots to this peer the network drops.
    pub snapshots_to_lose: usize,
}

impl Peer {
    /// Returns whether the entries match the peer's log, and the index for the answer.
    pub(crate) fn append(&mut self, append: &Append) -> (bool, usize) {
        let previous = append.previous;
        self.term = self.term.max(append.term);
        let fits = self.log.get(..previous.index).is_some_and(|log| LogEnd::of(log) == previous);
        if append.term < self.term || !fits {
            return (false, self.log.len().min(previous.index.saturating_sub(1)));
        }
        let mut index = previous.index;
        for entry in
            append.entries.iter().take_while(|entry| Some(entry.term) != self.withheld_term)
        {
            if self.log.get(index).is_none_or(|present| present.term != entry.term) {
                self.log.truncate(index);
                self.log.push(entry.clone());
            }
            index += 1;
        }
        (true, index)
    }

    /// The operation of this client in the log.
    pub(crate) fn op_of(&self, client: &str) -> Option<&Op> {
        self.log.iter().filter_map(|entry| entry.op.as_ref()).find(|op| op.client == client)
    }
}

/// A peer that the lab makes the leader.
#[derive(Clone)]
pub(crate) struct Leader {
    pub name: &'static str,
    pub term: u64,
    pub log: Vec<Entry>,
    pub commit: usize,
}

impl Leader {
    /// The `append` with all entries after this index.
    pub(crate) fn append_after(&self, index: usize) -> Append {
        let (before, entries) = self.log.split_at(index);
        let term = self.term;
        let commit = self.commit;
        Append { term, previous: LogEnd::of(before), entries: entries.to_vec(), commit }
    }

    pub(crate) fn heartbeat(&self) -> Append {
        self.append_after(self.log.len())
    }

    pub(crate) fn push(&mut self, op: Op) {
        self.log.push(Entry { term: self.term, op: Some(op) });
    }
}

/// Everything around the node under test.
pub(crate) struct Cluster<'s, 'n> {
    pub stage: &'s mut Stage<'n>,
    peers: BTreeMap<String, Peer>,
    /// The latest term that the node or a peer has used.
    term: u64,
    /// The first reply to each client.
    replies: BTreeMap<String, Value>,
}

impl<'s, 'n> Cluster<'s, 'n> {
    pub(crate) fn new(stage: &'s mut Stage<'n>) -> Self {
        let others = stage.names().iter().filter(|name| *name != stage.name());
        let peers = others.map(|name| (name.clone(), Peer::default())).collect();
        Self { stage, peers, term: 0, replies: BTreeMap::new() }
    }

    pub(crate) const fn language(&self) -> Language {
        self.stage.language()
    }

    pub(crate) fn tell(&mut self, sentence: impl Into<String>) {
        self.stage.tell(sentence);
    }

    pub(crate) fn fail<T>(&mut self, rule: Rule, sentence: impl Into<String>) -> Result<T, Stop> {
        Err(self.stage.fail(rule, sentence))
    }

    pub(crate) fn peer(&mut self, name: &str) -> &mut Peer {
        self.peers.get_mut(name).expect("scripts and the stage name only peers of the cluster")
    }

    /// Connects these peers to the node, and cuts the others off.
    pub(crate) fn connect_only(&mut self, names: &[&str]) {
        for (name, peer) in &mut self.peers {
            peer.is_cut_off = !names.contains(&name.as_str());
        }
    }

    /// A term later than all terms so far, even if the node has begun a term and is still flushing it.
    pub(crate) const fn new_term(&mut self) -> u64 {
        self.skip_terms(2)
    }

    pub(crate) const fn skip_terms(&mut self, count: u64) -> u64 {
        self.term += count;
        self.term
    }

    /// Takes the node's next message and its receiver, and lets a connected follower answer it.
    fn next(&mut self, deadline_ns: u64) -> Result<Option<(String, Sent)>, Stop> {
        let Some(message) = self.stage.receive(deadline_ns)? else { return Ok(None) };
        let sent = raft_snapshots::peers::parse(self.stage, &message).unwrap_or(Sent::Other);
        if let Some(Peer { received_bytes: Some(bytes), .. }) = self.peers.get_mut(&message.dest) {
            *bytes += message.body.to_string().len();
        }
        self.term = self.term.max(sent.term().unwrap_or(0));
        if let Some(Peer { snapshots_to_lose: left @ 1.., is_cut_off: false, .. }) =
            self.peers.get_mut(&message.dest)
            && message.kind() == "snapshot"
        {
            *left -= 1;
            return Ok(Some((message.dest, sent)));
        }
        match &sent {
            Sent::Append(append) if !self.peer(&message.dest).is_cut_off => {
                let peer = self.peer(&message.dest);
                let (success, index) = peer.append(append);
                let term = peer.term;
                self.stage.send(&message.dest, appended(term, success, index));
            }
            Sent::Reply(body) if message.in_reply_to() == Some(1) => {
                self.replies.entry(message.dest.clone()).or_insert_with(|| body.clone());
            }
            _ => {}
        }
        Ok(Some((message.dest, sent)))
    }

    /// Lets time pass until `pick` returns something for a message of the node, for at most this long.
    pub(crate) fn watch<T>(
        &mut self,
        milliseconds: u64,
        mut pick: impl FnMut(&str, Sent) -> Option<T>,
    ) -> Result<Option<T>, Stop> {
        let deadline_ns = self.stage.after_ms(milliseconds);
        while let Some((dest, sent)) = self.next(deadline_ns)? {
            if let Some(found) = pick(&dest, sent) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    pub(crate) fn wait(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.watch(milliseconds, |_, _| None::<()>).map(drop)
    }

    /// Lets time pass until the condition holds, and returns false if it does not within the timeout.
    pub(crate) fn wait_until(
        &mut self,
        mut holds: impl FnMut(&mut Self) -> bool,
    ) -> Result<bool, Stop> {
        let deadline_ns = self.stage.after_ms(TIMEOUT_MS);
        while !holds(self) {
            if self.next(deadline_ns)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(crate) fn send_append(&mut self, leader: &str, append: &Append) {
        self.stage.send(leader, append.to_json());
    }

    /// Sends a peer's message, and adds it to the story when it arrives.
    pub(crate) fn send_and_tell(&mut self, peer: &str, body: Value) {
        let sentence = describe_received(self.stage, peer, &body);
        self.stage.send_told(peer, body, sentence);
    }
}

/// Elections.
impl Cluster<'_, '_> {
    /// Waits until the node campaigns in a new term, and returns that term.
    pub(crate) fn await_campaign(&mut self) -> Result<u64, Stop> {
        let before = self.term;
        let campaign = self.watch(TIMEOUT_MS, |_, sent| match sent {
            Sent::RequestVote { term, .. } if term > before => Some(term),
            _ => None,
        })?;
        campaign.map_or_else(|| self.fail_to_campaign(), Ok)
    }

    /// Ends the scene because the node has not campaigned. In real time the model cannot report this, because it cannot
    /// tell when the program started, and hence when its first timeout expires.
    fn fail_to_campaign(&mut self) -> Result<u64, Stop> {
        fail!(
            self,
            rules::CAMPAIGN,
            "For two seconds you heard from no leader, but sent no `request_vote` for a new term.",
            "Pendant deux secondes, aucun leader ne vous a écrit, mais vous n'avez envoyé aucun `request_vote` pour \
             un nouveau mandat."
        )
    }

    /// Lets the node win an election with the votes of these peers, and returns its term.
    pub(crate) fn elect(&mut self, voters: &[&str]) -> Result<u64, Stop> {
        let before = self.term;
        let deadline_ns = self.stage.after_ms(TIMEOUT_MS);
        while let Some((dest, sent)) = self.next(deadline_ns)? {
            match sent {
                Sent::RequestVote { term, .. } if term > before && voters.contains(&&*dest) => {
                    self.peer(&dest).term = term;
                    self.send_and_tell(&dest, vote(term, true));
                }
                Sent::Append(Append { term, .. }) if term > before => {
                    tell!(
                        self,
                        "You became the leader of term {term}.",
                        "Vous êtes devenu le leader du mandat {term}."
                    );
                    return Ok(term);
                }
                _ => {}
            }
        }
        if self.term == before {
            return self.fail_to_campaign();
        }
        let voters = voters.join(self.language().choose([" and ", " et "]));
        fail!(
            self,
            rules::WIN,
            "For two seconds {voters} granted every vote that you asked for, but you sent no `append`.",
            "Pendant deux secondes, toutes vos demandes de vote à {voters} ont été acceptées, mais vous n'avez \
             envoyé aucun `append`."
        )
    }

    /// Asks for a vote again and again for this time, and returns as soon as it is granted. A node may ignore
    /// candidates for less than [`LONG_WAIT_MS`] after it had a leader.
    pub(crate) fn ask_for_vote(
        &mut self,
        milliseconds: u64,
        candidate: &str,
        term: u64,
        end: LogEnd,
    ) -> Result<bool, Stop> {
        self.term = self.term.max(term);
        let pick_grant = |dest: &str, sent| {
            (dest == candidate && matches!(sent, Sent::Vote { is_granted: true, .. }))
                .then_some(sent)
        };
        self.send_and_tell(candidate, request_vote(term, end));
        for _ in 1..milliseconds / HEARTBEAT_MS {
            if self.watch(HEARTBEAT_MS, pick_grant)?.is_some() {
                return Ok(true);
            }
            self.stage.send(candidate, request_vote(term, end));
        }
        Ok(self.watch(HEARTBEAT_MS, pick_grant)?.is_some())
    }

    /// Campaigns with a log that is up to date until the node grants its vote, and returns the term.
    pub(crate) fn obtain_vote(&mut self, candidate: &str, end: LogEnd) -> Result<u64, Stop> {
        for _ in 0..4 {
            let term = self.skip_terms(5);
            if self.ask_for_vote(LONG_WAIT_MS, candidate, term, end)? {
                tell!(
                    self,
                    "You gave {candidate} your vote in term {term}.",
                    "Vous avez donné votre voix à {candidate} pour le mandat {term}."
                );
                return Ok(term);
            }
        }
        fail!(
            self,
            rules::GRANT,
            "{candidate} asked for your vote in four new terms, with a log that was up to date. You never granted it.",
            "{candidate} a demandé votre voix dans quatre nouveaux mandats, avec un journal à jour. Vous ne l'avez \
             jamais accordée."
        )
    }
}

/// Replication from a leader that the lab plays.
impl Cluster<'_, '_> {
    /// Lets a peer win a new term with the votes of other peers. It begins with this log.
    pub(crate) fn new_leader(&mut self, name: &'static str, log: &[Entry]) -> Leader {
        Leader { name, term: self.new_term(), log: log.to_vec(), commit: 0 }
    }

    /// The request of a new client of this peer.
    pub(crate) fn new_op(&mut self, peer: &str, mut request: Value) -> Op {
        request["msg_id"] = json!(1);
        Op::new(request, self.stage.new_client(), peer)
    }

    /// Adds a write of each value to the leader's log.
    pub(crate) fn add_writes(&mut self, leader: &mut Leader, values: &[u64]) {
        for value in values {
            leader.push(self.new_op(leader.name, write(*value)));
        }
    }

    /// Installs a leader's log on the leader itself and on these peers.
    pub(crate) fn spread(&mut self, leader: &Leader, peers: &[&str]) {
        for name in peers.iter().chain([&leader.name]) {
            let peer = self.peer(name);
            peer.term = leader.term;
            peer.log = leader.log.clone();
        }
    }

    /// Sends the entries after `previous`, and earlier entries after a rejection. Returns as soon as the node has
    /// acknowledged the whole log.
    pub(crate) fn replicate(&mut self, leader: &Leader, mut previous: usize) -> Result<(), Stop> {
        let name = leader.name;
        let term = leader.term;
        let length = leader.log.len();
        let deadline_ns = self.stage.after_ms(TIMEOUT_MS);
        while self.stage.now_ns() < deadline_ns {
            self.send_append(name, &leader.append_after(previous));
            let answer = self.watch(HEARTBEAT_MS, |dest, sent| {
                let is_answer =
                    matches!(sent, Sent::Acknowledgement { .. } | Sent::Rejection { .. });
                (dest == name && is_answer).then_some(sent)
            })?;
            match answer {
                Some(Sent::Acknowledgement { term: of, index })
                    if of == term && index == length =>
                {
                    return Ok(());
                }
                Some(Sent::Rejection { hint, .. }) => {
                    previous = hint.min(previous.saturating_sub(1));
                }
                _ => {}
            }
        }
        fail!(
            self,
            rules::ACKNOWLEDGE,
            "For two seconds {name}, the leader of term {term}, sent you its log, but no `appended` confirmed its last \
             index {length}.",
            "Pendant deux secondes, {name}, le leader du mandat {term}, vous a envoyé son journal, mais aucun \
             `appended` n'en a confirmé le dernier index, {length}."
        )
    }

    /// Sends an `append` once, and leaves time for its answer. The story has both, because a later verdict may rest on
    /// the answer.
    pub(crate) fn offer(&mut self, leader: &str, append: &Append) -> Result<(), Stop> {
        self.send_and_tell(leader, append.to_json());
        let deadline_ns = self.stage.after_ms(HEARTBEAT_MS + HEARTBEAT_MS / 2);
        while let Some((dest, sent)) = self.next(deadline_ns)? {
            match sent {
                Sent::Acknowledgement { index, .. } if dest == leader => {
                    tell!(
                        self,
                        "You acknowledged index {index}.",
                        "Vous avez acquitté l'index {index}."
                    );
                }
                Sent::Rejection { .. } if dest == leader => {
                    tell!(
                        self,
                        "You sent {leader} a rejection.",
                        "Vous avez envoyé un rejet à {leader}."
                    );
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// Clients.
impl Cluster<'_, '_> {
    pub(crate) fn has_replied(&self, client: &str) -> bool {
        self.replies.contains_key(client)
    }

    /// Sends a request to the node as leader, and returns as soon as it sends the result. A new leader may refuse
    /// requests for a while, so the request is retried after a definite error.
    pub(crate) fn call(&mut self, request: &Value) -> Result<(), Stop> {
        let deadline_ns = self.stage.after_ms(TIMEOUT_MS);
        loop {
            let client = self.stage.request(request.clone());
            if !self.wait_until(|cluster| cluster.has_replied(&client))? {
                return self.fail_to_reply(request);
            }
            let reply = &self.replies[&client];
            let error_code = code::of(reply);
            if let None | Some(code::KEY_DOES_NOT_EXIST | code::PRECONDITION_FAILED) = error_code {
                return Ok(());
            }
            if !error_code.is_some_and(code::is_definite) || self.stage.now_ns() > deadline_ns {
                let error = abbreviate(reply, 160);
                return fail!(
                    self,
                    rules::SERVE,
                    "A client sent you {request}. A majority answered every `append`, but the client only got {error}.",
                    "Un client vous a envoyé {request}. Une majorité a répondu à chaque `append`, mais le client n'a \
                     obtenu que {error}."
                );
            }
            self.wait(HEARTBEAT_MS)?;
        }
    }

    pub(crate) fn fail_to_reply(&mut self, request: &Value) -> Result<(), Stop> {
        fail!(
            self,
            rules::SERVE,
            "A client sent you {request}. A majority answered every `append`, but the client got no reply.",
            "Un client vous a envoyé {request}. Une majorité a répondu à chaque `append`, mais le client n'a \
             reçu aucune réponse."
        )
    }

    pub(crate) fn commit_write(&mut self, value: u64) -> Result<(), Stop> {
        self.call(&write(value))?;
        tell!(
            self,
            "You confirmed a client's write of {value}.",
            "Vous avez confirmé à un client l'écriture de {value}."
        );
        Ok(())
    }
}
