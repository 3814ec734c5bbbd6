//! Whether a [`State`] justifies a message of the node.

use serde_json::Value;
use tester::{
    MILLISECOND_NS,
    explain::format_body,
    message::code,
    rulebook::{Rule, RuleViolation},
    violation,
};

use super::{
    Facts, Level,
    clients::{RequestId, id_of},
    state::{Debt, HEARTBEAT_GAP_NS, Permit, Role, State, TIMEOUT_MIN_NS},
};
use crate::shared::raft::{
    cluster::has_fields,
    messages::{Append, LogEnd, Op},
    rules,
};

type Judged = Result<(), RuleViolation>;

/// Messages to peers.
impl State {
    fn find_permit<T>(&self, pick: impl Fn(&Permit) -> Option<T>) -> Option<T> {
        self.permits.iter().rev().find_map(|(permit, _)| pick(permit))
    }

    fn has_permit(&self, permit: &Permit) -> bool {
        self.permits.iter().any(|(other, _)| other == permit)
    }

    /// The violation of a message whose term is not the node's.
    fn check_term(&self, kind: &str, term: u64, facts: &Facts) -> Judged {
        let own = self.term;
        if term == own {
            return Ok(());
        }
        Err(violation!(
            facts,
            rules::STEP_DOWN,
            "You sent `{kind}` with the term {term}, although your term was {own}.",
            "Vous avez envoyé `{kind}` avec le mandat {term}, alors que votre mandat était {own}."
        ))
    }

    pub(super) fn send_request_vote(
        &mut self,
        (to, term, end): (usize, u64, LogEnd),
        facts: &Facts,
    ) -> Judged {
        if term == self.term + 1 && self.may_campaign(facts) {
            self.campaign(facts);
        }
        if term != self.term || !matches!(self.role, Role::Candidate(_)) {
            let is_late = self.has_permit(&Permit::RequestVote(term));
            return if is_late { Ok(()) } else { Err(self.explain_campaign(term, facts)) };
        }
        if !self.log.may_end_at(end) {
            let (LogEnd { term: last_term, index }, own) = (end, self.log.first_end());
            let (own_index, own_term) = (own.index, own.term);
            return Err(violation!(
                facts,
                if index < own_index { rules::KEEP_ENTRIES } else { rules::ACKNOWLEDGE },
                "You campaigned with `last_index` {index} and `last_term` {last_term}, although your log had to end \
                 at index {own_index} with term {own_term}.",
                "Vous vous êtes présenté avec `last_index` {index} et `last_term` {last_term}, alors que votre \
                 journal devait finir à l'index {own_index} avec le mandat {own_term}."
            ));
        }
        self.log.confirm(end);
        self.log.truncate(end.index);
        self.settle(|debt| *debt == Debt::RequestVote(to));
        Ok(())
    }

    fn explain_campaign(&self, term: u64, facts: &Facts) -> RuleViolation {
        let own = self.term;
        if term != own + 1 {
            return violation!(
                facts,
                if term > own { rules::CAMPAIGN } else { rules::STEP_DOWN },
                "You asked for votes in term {term}, although you had reached term {own}. A campaign begins the next \
                 term.",
                "Vous avez demandé des voix pour le mandat {term}, alors que vous en étiez au mandat {own}. Une \
                 candidature ouvre le mandat suivant."
            );
        }
        if self.role == Role::Leader {
            return violation!(
                facts,
                rules::HEARTBEAT,
                "You led term {own} and a majority answered you, but you campaigned for term {term}.",
                "Vous étiez leader du mandat {own} et une majorité vous répondait, mais vous vous êtes présenté au \
                 mandat {term}."
            );
        }
        let ms = (facts.now_ns + TIMEOUT_MIN_NS - self.timer.earliest_ns) / MILLISECOND_NS;
        violation!(
            facts,
            self.timer.cause.unwrap_or(rules::CAMPAIGN),
            "You campaigned for term {term} only {ms} ms after your election timer had to restart.",
            "Vous vous êtes présenté au mandat {term} seulement {ms} ms après le moment où votre minuteur \
             d'élection devait repartir."
        )
    }

    pub(super) fn send_grant(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        if self.has_permit(&Permit::Grant { to, term }) {
            self.stored.promise_ballot((term, Some(to)));
            let is_current = term == self.term;
            self.settle(|debt| is_current && *debt == Debt::Grant(to));
            return Ok(());
        }
        let rule = self.find_permit(|permit| match permit {
            Permit::Refusal { to: peer, rule, .. } if *peer == to => Some(*rule),
            _ => None,
        });
        let (peer, own) = (&facts.names[to], self.term);
        let LogEnd { term: last_term, index } = self.log.first_end();
        let voted = &facts.names[self.vote.unwrap_or(facts.own)];
        Err(match rule {
            Some(rule @ rules::OLD_TERM) => violation!(
                facts,
                rule,
                "You granted your vote to {peer}, whose request was of an earlier term than your term {own}.",
                "Vous avez accordé votre voix à {peer}, dont la demande précédait votre mandat {own}."
            ),
            Some(rule @ rules::UP_TO_DATE) => violation!(
                facts,
                rule,
                "You granted your vote to {peer}, although your own log ended later: at index {index} with term \
                 {last_term}.",
                "Vous avez accordé votre voix à {peer}, alors que votre journal était plus à jour : il finissait à \
                 l'index {index} avec le mandat {last_term}."
            ),
            Some(rule) if term == own => violation!(
                facts,
                rule,
                "You granted your vote to {peer}, although your vote in term {own} had gone to {voted}.",
                "Vous avez accordé votre voix à {peer}, alors que votre voix du mandat {own} était allée à {voted}."
            ),
            _ => violation!(
                facts,
                rules::ONE_VOTE,
                "You granted {peer} your vote in term {term}, which answers none of its requests.",
                "Vous avez accordé à {peer} votre voix du mandat {term}, ce qui ne répond à aucune de ses demandes."
            ),
        })
    }

    /// A node whose term has changed during a flush may turn a yes into a no.
    pub(super) fn send_refusal(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        let permit = self.find_permit(|permit| match *permit {
            Permit::Refusal { to: peer, term: of, .. } => (peer == to && of <= term).then_some(()),
            Permit::Grant { to: peer, term: of } => {
                (peer == to && of <= term && of < self.term).then_some(())
            }
            _ => None,
        });
        if permit.is_some() && term <= self.term {
            self.stored.promise_ballot((term, None));
            return Ok(());
        }
        self.check_term("vote", term, facts)?;
        let peer = &facts.names[to];
        Err(violation!(
            facts,
            rules::GRANT,
            "You refused your vote to {peer} in term {term}, although no rule was against it.",
            "Vous avez refusé votre voix à {peer} pour le mandat {term}, alors qu'aucune règle ne s'y opposait."
        ))
    }

    pub(super) fn send_acknowledgement(
        &mut self,
        (to, term, index): (usize, u64, usize),
        facts: &Facts,
    ) -> Judged {
        let permit = self.find_permit(|permit| match permit {
            Permit::Acknowledgement { to: peer, term: of, index: highest, log } => {
                (*peer == to && *of == term).then(|| (*highest, log.at(index)))
            }
            _ => None,
        });
        if let Some((_, Some(entry))) = permit.filter(|(highest, _)| index <= *highest) {
            self.stored.promise_ballot((term, None));
            self.stored.promise_entry(entry);
            let is_current = term == self.term;
            self.settle(|debt| match *debt {
                Debt::Acknowledgement(peer, owed) => is_current && peer == to && owed <= index,
                _ => is_current && *debt == Debt::Rejection(to),
            });
            return Ok(());
        }
        let rule = self.find_permit(|permit| match permit {
            Permit::Rejection { to: peer, rule, .. } if *peer == to => Some(*rule),
            _ => None,
        });
        let (peer, own) = (&facts.names[to], self.term);
        Err(match (rule, permit) {
            (Some(rule @ rules::OLD_TERM), None) => violation!(
                facts,
                rule,
                "You accepted an `append` of {peer} that was of an earlier term than your term {own}.",
                "Vous avez accepté de {peer} un `append` qui précédait votre mandat {own}."
            ),
            (Some(rule), _) if self.owes(&Debt::Rejection(to)) => violation!(
                facts,
                rule,
                "You acknowledged index {index} to {peer}, although your log had no entry with its `prev_index` and \
                 `prev_term`.",
                "Vous avez acquitté l'index {index} auprès de {peer}, alors que votre journal n'avait aucune entrée \
                 conforme à son `prev_index` et à son `prev_term`."
            ),
            (_, Some((highest, _))) => violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You acknowledged index {index} to {peer}, although its `append` only reached index {highest}.",
                "Vous avez acquitté l'index {index} auprès de {peer}, alors que son `append` s'arrêtait à l'index \
                 {highest}."
            ),
            _ => violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You sent {peer} a success with the term {term}, but had accepted no `append` of that term from it. \
                 An answer has the term in which it was decided.",
                "Vous avez envoyé à {peer} un succès avec le mandat {term}, sans avoir accepté de lui un `append` de \
                 ce mandat. Une réponse porte le mandat dans lequel elle a été décidée."
            ),
        })
    }

    pub(super) fn send_rejection(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        let permit = self.find_permit(|permit| match *permit {
            Permit::Rejection { to: peer, term: of, .. } => {
                (peer == to && of <= term).then_some(())
            }
            Permit::Acknowledgement { to: peer, term: of, .. } => {
                (peer == to && of <= term && of < self.term).then_some(())
            }
            _ => None,
        });
        if permit.is_some() && term <= self.term {
            self.stored.promise_ballot((term, None));
            self.settle(|debt| *debt == Debt::Rejection(to));
            return Ok(());
        }
        self.check_term("appended", term, facts)?;
        let peer = &facts.names[to];
        Err(violation!(
            facts,
            rules::ACKNOWLEDGE,
            "You rejected an `append` of {peer} that had your term and fitted your log.",
            "Vous avez rejeté un `append` de {peer} qui portait votre mandat et se raccordait à votre journal."
        ))
    }

    pub(super) fn send_append(&mut self, to: usize, append: &Append, facts: &Facts) -> Judged {
        let Append { term, commit, previous, .. } = *append;
        let is_leading = self.role == Role::Leader && term == self.term;
        if !is_leading && !self.has_permit(&Permit::Append(term)) {
            self.check_term("append", term, facts)?;
            return Err(violation!(
                facts,
                rules::MAJORITY,
                "You sent `append` in term {term}, although you had not won that term, or no longer led it.",
                "Vous avez envoyé `append` dans le mandat {term}, alors que vous ne l'aviez pas gagné, ou n'en étiez \
                 plus le leader."
            ));
        }
        self.stored.promise_ballot((term, Some(facts.own)));
        if !is_leading {
            return Ok(());
        }
        for entry in [previous].into_iter().chain(append.places().map(|(place, _)| place)) {
            if !self.log.may_have(entry) {
                let LogEnd { term, index } = entry;
                return Err(violation!(
                    facts,
                    rules::LOG_MATCHING,
                    "By your `append`, entry {index} has the term {term}. Your log can have no such entry.",
                    "D'après votre `append`, l'entrée {index} est du mandat {term}. Votre journal ne peut pas avoir \
                     une telle entrée."
                ));
            }
            self.log.confirm(entry);
        }
        self.stored.write_log(&self.log);
        if commit > self.commit {
            return Err(violation!(
                facts,
                self.rule_against_commit(commit, facts),
                "You announced `commit` {commit}, although no majority had acknowledged that entry or a later one of \
                 your own term {term}.",
                "Vous avez annoncé `commit` {commit}, alors qu'aucune majorité n'avait acquitté cette entrée ou une \
                 suivante de votre propre mandat {term}."
            ));
        }
        self.count_own_copy(commit, facts);
        self.settle(|debt| match *debt {
            Debt::FirstAppend(peer) | Debt::Heartbeat(peer) => peer == to,
            Debt::Commit(index) => index <= commit,
            _ => false,
        });
        if facts.is_scene {
            self.owe(Debt::Heartbeat(to), facts.now_ns + HEARTBEAT_GAP_NS);
        }
        Ok(())
    }

    fn rule_against_commit(&self, index: usize, facts: &Facts) -> Rule {
        match self.role {
            Role::Leader if index <= facts.acknowledged_by(self.term, facts.names.len() / 2) => {
                rules::COMMIT_OWN_TERM
            }
            Role::Follower(Some(_)) => rules::COMMIT_LIMIT,
            _ => rules::COMMIT_MAJORITY,
        }
    }

    /// True if the node leads, and its own copy of this entry is needed for a majority.
    pub(super) fn needs_own_copy(&self, index: usize, facts: &Facts) -> bool {
        self.role == Role::Leader
            && self.log.at(index).is_some_and(|entry| entry.term == self.term)
            && index > facts.acknowledged_by(self.term, facts.names.len() / 2 + 1)
    }

    fn count_own_copy(&mut self, index: usize, facts: &Facts) {
        if self.needs_own_copy(index, facts) {
            self.stored.promise_entry(LogEnd { term: self.term, index });
        }
    }

    pub(super) fn send_forward(&mut self, to: usize, op: &Op, facts: &Facts) -> Judged {
        let is_leader =
            self.role == Role::Follower(Some(to)) || self.has_permit(&Permit::Forward(to));
        if !is_leader && facts.level == Level::Clients {
            let (peer, term) = (&facts.names[to], self.term);
            return Err(violation!(
                facts,
                rules::FORWARD,
                "You forwarded a request to {peer}, although no `append` of your term {term} had come from it.",
                "Vous avez transmis une requête à {peer}, alors qu'aucun `append` de votre mandat {term} n'était \
                 venu de lui."
            ));
        }
        let id = id_of(op);
        self.settle(|debt| matches!(debt, Debt::Forward(of) | Debt::Reaction(of) if *of == id));
        Ok(())
    }
}

/// Messages to clients.
impl State {
    pub(super) fn send_reply(&mut self, id: &RequestId, reply: &Value, facts: &Facts) -> Judged {
        match reply["code"].as_i64().filter(|_| reply["type"] == "error") {
            None | Some(code::KEY_DOES_NOT_EXIST | code::PRECONDITION_FAILED) => {
                self.check_result(id, reply, facts)?;
            }
            Some(code) => self.check_error(id, code, facts)?,
        }
        self.settle(|debt| {
            matches!(debt, Debt::Forward(of) | Debt::Reaction(of) | Debt::Result(of) if of == id)
        });
        Ok(())
    }

    fn check_error(&self, id: &RequestId, code: i64, facts: &Facts) -> Judged {
        let (client, request) = (&id.0, facts.ledger.requests.get(id));
        if self.owes(&Debt::Forward(id.clone())) {
            return Err(violation!(
                facts,
                rules::FORWARD,
                "You answered {client} with error {code}, although you had a leader.",
                "Vous avez répondu à {client} par l'erreur {code}, alors que vous aviez un leader."
            ));
        }
        // An entry is lost for good when one of a later term is committed in its place, or before it.
        let is_lost = |entry: &LogEnd| {
            self.log.at(entry.index.min(self.commit)).is_some_and(|committed| {
                committed.term > entry.term
                    || (committed.index == entry.index && committed.term != entry.term)
            })
        };
        let may_take_effect = request.is_none_or(|request| request.is_forwarded)
            || !facts.ledger.places(id).iter().all(is_lost);
        let is_binding = code::is_definite(code) && request.is_none_or(|it| !it.is_repeated);
        if is_binding && may_take_effect && facts.level >= Level::Leaders {
            return Err(violation!(
                facts,
                rules::REFUSAL,
                "You answered {client} with error {code}, although its request had been passed on in an `append` or \
                 a `forward`, and could still take effect.",
                "Vous avez répondu à {client} par l'erreur {code}, alors que sa requête avait circulé dans un \
                 `append` ou un `forward`, et pouvait encore prendre effet."
            ));
        }
        Ok(())
    }

    fn check_result(&mut self, id: &RequestId, reply: &Value, facts: &Facts) -> Judged {
        let (client, said, ledger) = (&id.0, format_body(reply), &facts.ledger);
        let in_log =
            ledger.places(id).iter().filter(|entry| self.log.at(entry.index) == Some(**entry));
        let mut indexes: Vec<usize> = in_log.map(|entry| entry.index).collect();
        indexes.sort_unstable();
        let Some((&first, op)) =
            indexes.first().and_then(|index| Some((index, ledger.op_at(&self.log, *index)?)))
        else {
            let is_read = ledger.requests.get(id).is_some_and(|it| it.body["type"] == "read");
            return Err(violation!(
                facts,
                if is_read && facts.level == Level::Clients {
                    rules::FRESH_READ
                } else {
                    rules::SERVE
                },
                "You answered {client} with {said}, although no replicated entry of your log held that request.",
                "Vous avez répondu à {client} par {said}, alors qu'aucune entrée répliquée de votre journal ne \
                 contenait cette requête."
            ));
        };
        indexes.retain(|index| *index <= self.commit);
        if indexes.is_empty() {
            return Err(violation!(
                facts,
                self.rule_against_commit(first, facts),
                "You answered {client} with {said}, although you could not yet take its entry {first} for committed.",
                "Vous avez répondu à {client} par {said}, alors que vous ne pouviez pas encore tenir son entrée \
                 {first} pour validée."
            ));
        }
        let is_named = |index: &usize| {
            ledger.op_at(&self.log, *index).is_some_and(|op| op.node == facts.name())
        };
        if !ledger.requests.contains_key(id) && !indexes.iter().any(is_named) {
            let node = &op.node;
            return Err(violation!(
                facts,
                rules::SERVE,
                "You answered {client}, although the `op` of entry {first} names {node} as the node that replies.",
                "Vous avez répondu à {client}, alors que l'`op` de l'entrée {first} désigne {node} pour répondre."
            ));
        }
        self.check_value(op, &indexes, reply, facts)?;
        self.count_own_copy(first, facts);
        Ok(())
    }

    /// The entries at these indexes are committed, and hold the `op` or a copy of it.
    fn check_value(&self, op: &Op, indexes: &[usize], reply: &Value, facts: &Facts) -> Judged {
        let (client, said, ledger, first) =
            (&op.client, format_body(reply), &facts.ledger, indexes[0]);
        let request = ledger.requests.get(&id_of(op));
        if request.is_some_and(|request| request.results >= indexes.len() && !request.is_repeated) {
            return Err(violation!(
                facts,
                rules::SERVE,
                "You answered {client} again, with {said}. Have you applied entry {first} twice?",
                "Vous avez répondu une seconde fois à {client}, par {said}. Avez-vous appliqué deux fois l'entrée \
                 {first} ?"
            ));
        }
        // A read has no effect, so its copy may read again.
        let counted = if op.request["type"] == "read" { indexes } else { &indexes[..1] };
        let gives = |indexes: &[usize], skips_copies| {
            indexes
                .iter()
                .any(|index| has_fields(reply, &ledger.result(&self.log, *index, skips_copies)))
        };
        if !gives(counted, true) {
            let (request, due) =
                (format_body(&op.request), format_body(&ledger.result(&self.log, first, true)));
            return Err(violation!(
                facts,
                if gives(indexes, false) { rules::ONCE } else { rules::SERVE },
                "You answered {client} with {said}. Its request {request} is entry {first}, and applying the log in \
                 order gives {due}.",
                "Vous avez répondu à {client} par {said}. Sa requête {request} est l'entrée {first}, et appliquer le \
                 journal dans l'ordre donne {due}."
            ));
        }
        Ok(())
    }
}
