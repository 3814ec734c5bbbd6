//! The model of a node of the lab `failover`.
//!
//! A leader announces each change, so every state of the node is in a heartbeat that it has received or sent. Its
//! state only advances, except at a power cut. The model therefore keeps these states, and three bounds among them:
//!
//! ```text
//!   saved ──────────────▶ reached ─────────────────────────▶ highest
//!   is on its disk        holds once it has read its input   may have survived a power cut
//! ```

use std::collections::BTreeMap;

use node_tester::{
    SECOND_NS,
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    translate, violation,
    workloads::replies::{integer, show},
};
use serde_json::Value;

use super::{
    FOLLOW, HEARTBEAT, KEEP, NEXT_EPOCH, WRITE,
    state::State,
    timers::{Timers, is_timed},
};
use crate::shared::{
    fields::{self, ExpectingField},
    requests::{Request, Requests, answers, error_code},
    store::{FORMAT, SERVE},
};

/// A state, and the heartbeat that announced it. The initial state has no heartbeat.
struct Seen {
    state: State,
    event: Option<usize>,
    at_ns: u64,
    /// The minimum number of records that the node must flush to persist this state.
    records: usize,
}

/// A write that the node has sent to a peer. Its reply is `null` until one comes.
struct Forward {
    event: usize,
    message: Message,
    reply: Value,
}

/// The node's state when a request arrived.
#[derive(Clone, Copy, Default)]
struct Arrival {
    reached: usize,
    records: usize,
}

fn is_same_write(one: &Value, other: &Value) -> bool {
    one["key"] == other["key"] && one["value"] == other["value"]
}

pub(super) struct Replica {
    seen: Vec<Seen>,
    /// The three bounds are indexes of `seen`.
    saved: usize,
    reached: usize,
    highest: usize,
    /// The states before this index are a second old, or older than the last power cut.
    aged_count: usize,
    requests: Requests,
    /// Keyed by the id of each open request.
    arrivals: BTreeMap<usize, Arrival>,
    /// The id of the last write that the node applied as a leader.
    last_applied: Option<usize>,
    forwards: Vec<Forward>,
    /// The writes that the node has received.
    writes: Vec<Value>,
    timers: Timers,
    /// True if the disk seems to lack the state that should be saved. Only a power cut can tell.
    pub(super) seems_unsaved: bool,
}

impl Replica {
    pub(super) fn new(at: &Moment) -> Self {
        Self {
            seen: vec![Seen { state: State::first(), event: None, at_ns: at.now_ns, records: 0 }],
            saved: 0,
            reached: 0,
            highest: 0,
            aged_count: 0,
            requests: Requests::default(),
            arrivals: BTreeMap::new(),
            last_applied: None,
            forwards: Vec::new(),
            writes: Vec::new(),
            timers: Timers::new(at),
            seems_unsaved: false,
        }
    }

    fn state(&self, index: usize) -> &State {
        &self.seen[index].state
    }

    pub(super) fn highest(&self) -> &State {
        self.state(self.highest)
    }

    /// The state at `bound` and the states that can replace it, most recently seen first. A leader that crashes may
    /// announce different values with the same epoch and number, and then the later heartbeat counts.
    fn states_from(&self, bound: usize) -> impl Iterator<Item = &State> {
        let first = self.state(bound);
        let states = self.seen.iter().map(|seen| &seen.state).enumerate().rev();
        states
            .filter(move |(index, state)| {
                first.is_behind(state) || (*index >= bound && !state.is_behind(first))
            })
            .map(|(_, state)| state)
    }

    fn raise(&self, bound: usize, index: usize) -> usize {
        if self.state(index).is_behind(self.state(bound)) { bound } else { index }
    }

    fn note(&mut self, at: &Moment, state: State) {
        if state != *self.state(self.reached) {
            let index = self.seen.len();
            let is_new = state.leader != at.name
                && !state.is_behind(self.state(self.highest))
                && state != *self.state(self.highest);
            let before = &self.seen[self.reached];
            let is_takeover = state.leader == at.name && self.highest().epoch < state.epoch;
            let records = (at.appended + usize::from(is_new)).max(if is_takeover {
                before.records + 1
            } else {
                0
            });
            self.seen.push(Seen { state, event: Some(at.event), at_ns: at.now_ns, records });
            self.reached = self.raise(self.reached, index);
            self.highest = self.raise(self.highest, index);
        }
    }

    /// The violation of a node that does not act on this state. `detail` ends the sentence.
    fn lacks(&self, at: &Moment, index: usize, detail: &str) -> RuleViolation {
        let Seen { state, event, at_ns, .. } = &self.seen[index];
        let state = state.describe(at.language);
        // If there has been no heartbeat since the power cut, a different state can only have come from the node's
        // disk.
        let last_ns = self.seen.last().map_or(*at_ns, |seen| seen.at_ns);
        if at.power_cut_since(last_ns).is_some() {
            let violation = violation!(
                at,
                KEEP,
                "But you should have had the state {state}{detail}. If your disk returned that state after the \
                 restart, the mistake is in your recovery or in what follows it. Otherwise, the state was not saved \
                 in time, or was deleted.",
                "Or vous auriez dû avoir l'état {state}{detail}. Si votre disque a renvoyé cet état après le \
                 redémarrage, l'erreur se trouve dans votre reprise ou dans ce qui la suit. Sinon, cet état n'a pas \
                 été enregistré à temps, ou a été supprimé."
            );
            return violation.citing(*event);
        }
        violation!(
            at,
            FOLLOW,
            "But you should have had the state {state}{detail}.",
            "Or vous auriez dû avoir l'état {state}{detail}."
        )
        .citing(*event)
    }

    /// True if `state` has the data of `base`, after at most one of the open writes.
    fn has_data_of(&self, state: &State, base: &State) -> bool {
        base.has_same_data(state)
            || self.requests.of_kind("write").any(|write| base.leads_to(&write.body, state))
    }

    fn judge_heartbeat(&self, at: &Moment, state: &State) -> Result<(), RuleViolation> {
        if state.leader != at.name {
            return Err(violation!(
                at,
                HEARTBEAT,
                "But this state does not name you as its `leader`.",
                "Or cet état ne vous désigne pas comme `leader`."
            ));
        }
        let is_continued = |base: &State| base.leader == at.name && base.epoch == state.epoch;
        let is_taken_over = |base: &State| base.leader != at.name && base.epoch == state.epoch - 1;
        let bases = || self.states_from(self.saved);
        if bases().any(|base| is_continued(base) && self.has_data_of(state, base)) {
            return Ok(());
        }
        if bases().any(|base| is_taken_over(base) && self.has_data_of(state, base)) {
            return self.timers.check_takeover(at);
        }
        if self.seen.iter().any(|seen| seen.state == *state) {
            return Err(self.lacks(at, self.reached, ""));
        }
        let is_first_since_cut =
            self.seen.last().is_some_and(|last| at.power_cut_since(last.at_ns).is_some());
        let has_same_rank =
            |seen: &Seen| !seen.state.is_behind(state) && !state.is_behind(&seen.state);
        if let Some(index) = self
            .seen
            .iter()
            .rposition(has_same_rank)
            .filter(|index| is_first_since_cut && *index >= self.saved)
        {
            let values = show(&self.state(index).values.clone().into());
            return Err(self.lacks(
                at,
                index,
                &translate!(at.language, " with the values {values}", " avec les valeurs {values}"),
            ));
        }
        Err(self.explain_change(at, state))
    }

    /// Says why a new state of the node does not follow from the one that it has reached.
    fn explain_change(&self, at: &Moment, state: &State) -> RuleViolation {
        let Seen { state: before, event, .. } = &self.seen[self.reached];
        let State { epoch, leader, number, .. } = before;
        let next = before.epoch + 1;
        let was_leader = *leader == at.name;
        let values = show(&before.values.clone().into());
        let violation = if was_leader && state.epoch != *epoch {
            violation!(
                at,
                NEXT_EPOCH,
                "But you were already the leader of epoch {epoch}.",
                "Or vous étiez déjà le leader de l'époque {epoch}."
            )
        } else if !was_leader && state.epoch != next {
            violation!(
                at,
                NEXT_EPOCH,
                "But {leader} led epoch {epoch}, so you could only take over with epoch {next}.",
                "Or {leader} dirigeait l'époque {epoch} : vous ne pouviez prendre le relais qu'avec l'époque {next}."
            )
        } else if at.power_cut_since(self.seen[self.reached].at_ns).is_some() {
            violation!(
                at,
                KEEP,
                "But you should have kept the `number` {number} and the `values` {values} through the power cut, and \
                 no write explains the difference. Do you save and load them correctly, and keep them when you \
                 become the leader?",
                "Or vous deviez garder le `number` {number} et les `values` {values} malgré la coupure, et aucune \
                 écriture n'explique l'écart. Sont-ils bien enregistrés, rechargés, puis gardés en tant que leader ?"
            )
        } else {
            violation!(
                at,
                if was_leader { WRITE } else { NEXT_EPOCH },
                "Your previous state should have had `number` {number} and `values` {values}. Only a write changes \
                 them: it sets its key, and adds 1 to `number`.",
                "Juste avant, `number` devait valoir {number} et `values` {values}. Seule une écriture les change : \
                 elle modifie sa clé, et ajoute 1 à `number`."
            )
        };
        violation.citing(*event)
    }

    fn send_heartbeat(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let Some(state) = State::parse(&message.body) else {
            return Err(violation!(
                at,
                FORMAT,
                "A heartbeat needs a `state` with `epoch`, `leader`, `number` and `values`.",
                "Un battement de cœur doit avoir un `state` avec `epoch`, `leader`, `number` et `values`."
            )
            .expecting_fields(
                at.language,
                &message.body,
                &[
                    ("state", fields::OBJECT),
                    ("state.epoch", fields::COUNT),
                    ("state.leader", fields::STRING),
                    ("state.number", fields::COUNT),
                    ("state.values", fields::OBJECT),
                ],
            ));
        };
        self.judge_heartbeat(at, &state)?;
        let is_change = self.states_from(self.saved).all(|known| *known != state);
        if is_change {
            self.judge_application(at, &state)?;
        }
        let before = self.state(self.reached);
        let was_leader = before.leader == at.name && before.epoch >= state.epoch;
        self.timers.send(at, &message.dest, was_leader, is_change);
        self.note(at, state);
        Ok(())
    }

    fn arrival_count(&self, write: &Value) -> usize {
        self.writes.iter().filter(|other| is_same_write(other, write)).count()
    }

    /// The events in which this write was forwarded and not refused; `None` if there are none, or fewer than the
    /// write's arrivals.
    fn forwards_in_effect(&self, write: &Value) -> Option<Vec<usize>> {
        let forwards = self.forwards.iter().filter(|forward| {
            is_same_write(&forward.message.body, write)
                && !error_code(&forward.reply).is_some_and(code::is_definite)
        });
        let events: Vec<usize> = forwards.map(|forward| forward.event).collect();
        (events.len() >= self.arrival_count(write).max(1)).then_some(events)
    }

    /// Adds to a violation what has become of a write, if the node has forwarded it.
    fn with_forward(
        &self,
        at: &Moment,
        request: &Request,
        mut violation: RuleViolation,
    ) -> RuleViolation {
        if request.kind() != "write" {
            return violation;
        }
        let is_of_request = |forward: &&Forward| {
            forward.event > request.id && is_same_write(&forward.message.body, &request.body)
        };
        let forwards: Vec<&Forward> = self.forwards.iter().filter(is_of_request).collect();
        // Equal writes cannot be told apart, so the story then only quotes all their forwards.
        let ([forward], 1) = (&forwards[..], self.arrival_count(&request.body)) else {
            return violation.citing(forwards.iter().map(|forward| forward.event));
        };

        let dest = &forward.message.dest;
        violation.sentence += &if forward.reply.is_null() {
            translate!(
                at.language,
                " You had forwarded this write to {dest}, and no reply had reached you.",
                " Vous aviez transmis cette écriture à {dest}, et aucune réponse ne vous était parvenue."
            )
        } else {
            let reply = format_body(&forward.reply);
            translate!(
                at.language,
                " You had forwarded this write to {dest}, which had answered {reply}.",
                " Vous aviez transmis cette écriture à {dest}, qui avait répondu {reply}."
            )
        };
        violation.citing([forward.event])
    }

    /// A write must be forwarded to the leader, and must not be forwarded again if a leader may have applied it.
    fn judge_forward(&self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        if let Some(earlier) = self.forwards_in_effect(&message.body) {
            return Err(violation!(at, WRITE,
                "But you had already forwarded this write, and it had not been refused. A leader may apply both \
                 copies, and so undo another write that came between them.",
                "Or vous l'aviez déjà transmise, et elle n'avait pas été refusée. Un leader peut appliquer les deux, \
                 et annuler ainsi une écriture faite entre-temps.").citing(earlier));
        }
        let request =
            self.requests.of_kind("write").find(|open| is_same_write(&open.body, &message.body));
        match request.map(|request| self.arrivals[&request.id].reached) {
            Some(bound) if self.states_from(bound).all(|state| state.leader != message.dest) => {
                let Seen { state: State { leader, .. }, event, .. } = &self.seen[bound];
                Err(violation!(
                    at,
                    WRITE,
                    "But the leader was {leader}.",
                    "Or le leader était {leader}."
                )
                .citing(*event))
            }
            _ => Ok(()),
        }
    }

    /// Judges the write, if any, that led to the leader's new state.
    fn judge_application(&mut self, at: &Moment, state: &State) -> Result<(), RuleViolation> {
        if self.states_from(self.saved).any(|base| base.has_same_data(state)) {
            return Ok(());
        }
        let is_cause = |write: &&Request| {
            self.states_from(self.saved).any(|base| base.leads_to(&write.body, state))
        };
        let causes: Vec<&Request> = self.requests.of_kind("write").filter(is_cause).collect();
        let forwards: Option<Vec<_>> =
            causes.iter().map(|write| self.forwards_in_effect(&write.body)).collect();
        if let Some(forwards) = forwards {
            return Err(violation!(at, WRITE,
                "This state applies a write that you had already forwarded without getting a refusal. So the write may \
                 take effect twice.",
                "Cela applique une écriture que vous aviez transmise, et qui n'avait pas été refusée. Elle peut donc \
                 prendre effet deux fois.").citing(forwards.concat()));
        }
        // A write that arrived at a follower may come back from its leader after later writes, so its order is not
        // checked.
        let may_be_late = |write: &&Request| {
            self.states_from(self.arrivals[&write.id].reached).any(|state| state.leader != at.name)
        };
        if causes.iter().any(may_be_late) {
            return Ok(());
        }
        let Some(next) = causes.iter().find(|write| Some(write.id) > self.last_applied) else {
            let violation = violation!(
                at,
                SERVE,
                "But you had already applied that write, or one that had arrived after it.",
                "Or vous aviez déjà appliqué cette écriture, ou une autre arrivée après elle."
            );
            return Err(violation
                .citing(causes.iter().map(|write| write.id))
                .citing(self.last_applied));
        };
        self.last_applied = Some(next.id);
        Ok(())
    }

    /// Error 11 promises that a write has no effect.
    fn judge_refusal(&self, at: &Moment, write: &Value) -> Result<(), RuleViolation> {
        let Some(forwards) = self.forwards_in_effect(write) else { return Ok(()) };
        let violation = violation!(
            at,
            WRITE,
            "That error promises that nothing has changed. But you had forwarded the write, and that attempt had not \
             been refused.",
            "Cette erreur promet que rien n'a changé. Or vous aviez transmis l'écriture, et cette tentative n'avait \
             pas été refusée."
        );
        Err(violation.citing(forwards))
    }

    fn check_timers(&self, at: &Moment) -> Result<(), RuleViolation> {
        if !is_timed(at) {
            return Ok(());
        }
        let Seen { state, event, .. } = &self.seen[self.reached];
        let is_surely_leader = state.leader == at.name && !state.is_behind(self.highest());
        let result = if is_surely_leader {
            self.timers.check_leader(at)
        } else {
            self.timers.check_follower(at)
        };
        result.map_err(|violation| violation.citing(*event))
    }

    fn judge_write(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
        Arrival { reached: bound, records }: Arrival,
    ) -> Result<(), RuleViolation> {
        let write = &request.body;
        let error = error_code(reply);
        let is_passed_on = self.forwards.iter().any(|forward| {
            forward.event > request.id
                && is_same_write(&forward.message.body, write)
                && (error == Some(code::TIMEOUT)
                    || forward.reply["type"] == reply["type"]
                        && error_code(&forward.reply) == error)
        });
        let is_refused = error == Some(code::TEMPORARILY_UNAVAILABLE)
            && at.names.contains(&request.src)
            && self.states_from(bound).any(|state| state.leader != at.name);
        if is_passed_on || is_refused {
            return if error.is_some_and(code::is_definite) {
                self.judge_refusal(at, write)
            } else {
                Ok(())
            };
        }
        let applied = self.seen.iter().position(|Seen { state, event, .. }| {
            *event > Some(request.id)
                && state.leader == at.name
                && self.state(bound).is_behind(state)
                && state.value_for(write) == write.get("value")
        });
        if let Some(index) = applied {
            self.saved = self.raise(self.saved, index);
            self.seen[index].records = self.seen[index].records.max(records + 1);
            return request.expect_ok(at, reply, WRITE);
        }
        let Seen { state: State { leader, .. }, event, .. } = &self.seen[bound];
        if *leader != at.name {
            return Err(violation!(
                at,
                WRITE,
                "But {leader} was your leader, and had not given you this reply.",
                "Or {leader} était votre leader, et ne vous avait pas donné cette réponse."
            )
            .citing(*event));
        }
        request.expect_ok(at, reply, WRITE)?;
        Err(violation!(
            at,
            HEARTBEAT,
            "But you had sent no heartbeat with this write.",
            "Or vous n'aviez envoyé aucun battement de cœur contenant cette écriture."
        ))
    }

    fn judge_read(
        &self,
        at: &Moment,
        request: &Request,
        reply: &Value,
        bound: usize,
    ) -> Result<(), RuleViolation> {
        let found = match error_code(reply) {
            Some(code::KEY_DOES_NOT_EXIST) => None,
            _ => Some(request.any_field(at, reply, "value", FORMAT)?),
        };
        if self.states_from(bound).any(|state| state.value_for(&request.body) == found) {
            return Ok(());
        }
        let detail = self.state(bound).value_for(&request.body).map(show).map_or_else(
            || translate!(at.language, ", which lacks this key", ", où cette clé n'existe pas"),
            |value| {
                translate!(
                    at.language,
                    ", in which this key is {value}",
                    ", où cette clé vaut {value}"
                )
            },
        );
        let expected = self.state(bound).value_for(&request.body).map(show).map_or_else(
            || format!(r#"error {{"code":{}}}"#, code::KEY_DOES_NOT_EXIST),
            |value| format!(r#"read_ok {{"value":{value}}}"#),
        );
        Err(self.lacks(at, bound, &detail).expecting_message(expected))
    }

    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let arrival = self.arrivals.remove(&request.id).unwrap_or_default();
        let bound = arrival.reached;
        match request.kind() {
            "write" => self.judge_write(at, request, reply, arrival),
            "read" => self.judge_read(at, request, reply, bound),
            _ => {
                let epoch =
                    request.field(at, reply, "epoch", fields::INTEGER.0, FORMAT, integer)?;
                let leader =
                    request.field(at, reply, "leader", fields::STRING.0, FORMAT, Value::as_str)?;
                let is_right = self
                    .states_from(bound)
                    .any(|state| state.epoch == epoch && state.leader == leader);
                if is_right {
                    return Ok(());
                }
                let own = self.state(bound);
                let violation = self.lacks(at, bound, "");
                Err(if epoch == own.epoch {
                    violation.expecting("leader", &own.leader, leader)
                } else {
                    violation.expecting("epoch", own.epoch, epoch)
                })
            }
        }
    }
}

impl Model for Replica {
    fn receive(&mut self, at: &Moment, message: &Message) {
        match message.kind() {
            "heartbeat" => {
                // A leader may send its heartbeats to itself too.
                if message.src == at.name {
                    return;
                }
                let Some(state) = State::parse(&message.body) else {
                    return;
                };
                if !state.is_behind(self.state(self.reached)) {
                    self.timers.hear(at, !state.is_behind(self.state(self.highest)));
                }
                self.note(at, state);
            }
            "read" | "write" | "who_leads" => {
                self.writes.extend((message.kind() == "write").then(|| message.body.clone()));
                let arrival = Arrival { reached: self.reached, records: at.appended };
                self.arrivals.insert(self.requests.receive(at, message).id, arrival);
            }
            _ => {
                let mut forwards = self.forwards.iter_mut();
                if let Some(forward) =
                    forwards.rfind(|forward| answers(message, &at.name, &forward.message.body))
                {
                    forward.reply = message.body.clone();
                }
            }
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let body = &message.body;
        if let Some(request) = self.requests.close(message) {
            return self.judge_reply(at, &request, body).map_err(|violation| {
                self.with_forward(at, &request, request.blame(at, body, violation))
            });
        }
        match message.kind() {
            "heartbeat" => {
                self.check_timers(at).map_err(RuleViolation::caused_earlier)?;
                self.send_heartbeat(at, message)
                    .map_err(|violation| violation.about_sent(at, message))
            }
            "write" => {
                self.judge_forward(at, message)
                    .map_err(|violation| violation.about_sent(at, message))?;
                self.forwards.push(Forward {
                    event: at.event,
                    message: message.clone(),
                    reply: Value::Null,
                });
                Ok(())
            }
            _ => Ok(()),
        }
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        if let Err(violation) = self.requests.check_delays(at, SERVE, |_| true) {
            let is_cited = |request: &&Request| violation.citations.contains_key(&request.id);
            return Err(match self.requests.open.iter().find(is_cited) {
                Some(late) => self.with_forward(at, late, violation),
                None => violation,
            });
        }
        if !is_timed(at) {
            return Ok(());
        }
        while self.seen.get(self.aged_count).is_some_and(|seen| seen.at_ns + SECOND_NS < at.now_ns)
        {
            self.saved = self.raise(self.saved, self.aged_count);
            self.aged_count += 1;
        }
        self.seems_unsaved = at.durable < self.seen[self.saved].records;
        self.check_timers(at)
    }

    fn restart(&mut self, at: &Moment) {
        self.reached = self.saved;
        self.aged_count = self.seen.len();
        self.requests.open.clear();
        self.arrivals.clear();
        self.forwards.clear();
        self.writes.clear();
        self.seen[self.saved].records = 0;
        self.timers = Timers::new(at);
    }
}
