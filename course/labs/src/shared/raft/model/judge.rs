//! Whether a [`State`] justifies a message of the node to a peer.

use node_tester::{
    MILLISECOND_NS,
    rulebook::{Rule, RuleViolation},
    translate, violation,
};

use super::{
    clients::RequestId,
    facts::Facts,
    state::{Debt, Permit, Role, State, TIMEOUT_MIN_NS},
};
use crate::shared::raft::{
    messages::{Append, LogEnd},
    rules,
};

/// The error is `None` if the invariants report the violation instead: for a second vote, or for an `append` from a
/// node that has not won its term.
pub(super) type Judged = Result<(), Option<RuleViolation>>;

impl State {
    /// The value that `pick` returns for the latest matching permit, and the event of that permit.
    fn find_permit<T>(&self, pick: impl Fn(&Permit) -> Option<T>) -> Option<(T, usize)> {
        self.permits.iter().rev().find_map(|permit| Some((pick(&permit.item)?, permit.event)))
    }

    fn has_permit(&self, permit: &Permit) -> bool {
        self.permits.iter().any(|other| other.item == *permit)
    }

    /// The violation of a message whose term is not the node's.
    fn check_term(&self, kind: &str, term: u64, facts: &Facts) -> Judged {
        let own = self.term;
        if term == own {
            return Ok(());
        }
        let violation = violation!(
            facts,
            rules::STEP_DOWN,
            "You sent `{kind}` with the term {term}, although the latest term that you had seen was {own}.",
            "Vous avez envoyé `{kind}` avec le mandat {term}, alors que le dernier que vous aviez vu était {own}."
        );
        let violation = violation.expecting("term", own, term);
        Err(Some(if term < own { facts.with_term(own, violation) } else { violation }))
    }

    pub(super) fn send_request_vote(
        &mut self,
        to: usize,
        term: u64,
        end: LogEnd,
        facts: &Facts,
    ) -> Judged {
        // With a disk, a flush or a power cut can hide a campaign. The model must be able to guess that campaign's
        // term, so a term may only grow by one.
        let is_new = if facts.uses_disk { term == self.term + 1 } else { term > self.term };
        if is_new && self.may_campaign(0, facts) {
            self.campaign(term, facts);
        }
        if term != self.term || !matches!(self.role, Role::Candidate(_)) {
            let is_late = self.has_permit(&Permit::RequestVote(term));
            return if is_late { Ok(()) } else { Err(Some(self.explain_campaign(term, facts))) };
        }
        self.confirm_campaign(facts);
        if !self.log.may_end_at(end) {
            return Err(Some(self.explain_end(end, facts)));
        }
        self.log.confirm(end);
        self.log.truncate(end.index);
        self.settle(|debt| *debt == Debt::RequestVote(to));
        Ok(())
    }

    fn explain_end(&self, LogEnd { term, index }: LogEnd, facts: &Facts) -> RuleViolation {
        if self.log.last_end() == LogEnd::default() {
            return violation!(
                facts,
                rules::FORMAT,
                "Your log was empty, but you campaigned with `last_index` {index} and `last_term` {term}. Both must be \
                 0: the first entry has index 1.",
                "Votre journal était vide, mais vous vous êtes présenté avec `last_index` {index} et `last_term` \
                 {term}. Les deux doivent valoir 0 : la première entrée a l'index 1."
            );
        }
        let own @ LogEnd { term: own_term, index: own_index } = self.log.first_end();
        let violation = violation!(
            facts,
            if index < own_index { rules::KEEP_ENTRIES } else { rules::ACKNOWLEDGE },
            "In your next `request_vote`, your log ended at index {index} with term {term}, not at index {own_index} \
             with term {own_term}.",
            "Dans votre `request_vote` suivant, votre journal finissait à l'index {index} avec le mandat {term}, et \
             non à l'index {own_index} avec le mandat {own_term}."
        );
        let violation = if index == own_index {
            violation.expecting("last_term", own_term, term)
        } else {
            violation.expecting("last_index", own_index, index)
        };
        let violation = facts.with_stale_entry(LogEnd { term, index }, &self.log, violation);
        facts.with_entry(own, violation.citing(facts.last_append_event))
    }

    fn explain_campaign(&self, term: u64, facts: &Facts) -> RuleViolation {
        let own = self.term;
        if term > own + 1 && facts.uses_disk {
            return violation!(
                facts,
                rules::CAMPAIGN,
                "You asked for votes in term {term}, although you had only reached term {own}. Skipping terms is safe, \
                 but the check cannot allow it in a node with a disk: it could not tell which term you have after a \
                 power cut. Add exactly 1.",
                "Vous avez demandé des voix pour le mandat {term}, alors que vous n'en étiez qu'au mandat {own}. \
                 Sauter des mandats est sans danger, mais la vérification ne peut pas l'autoriser avec un disque : \
                 elle ne saurait pas quel est votre mandat après une coupure de courant. Ajoutez exactement 1."
            );
        }
        if term <= own {
            let violation = violation!(
                facts,
                rules::STEP_DOWN,
                "You asked for votes in term {term}, although you had reached term {own}. A campaign must use the \
                 next term.",
                "Vous avez demandé des voix pour le mandat {term}, alors que vous en étiez au mandat {own}. Une \
                 candidature ouvre le mandat suivant."
            );
            return facts.with_term(own, violation);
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
        let (rule, event) = self.timer.cause.unwrap_or((rules::CAMPAIGN, self.timer.event));
        let cause = facts.language.choose(match rule {
            rules::FOLLOW => ["an `append` from your leader", "un `append` de votre leader"],
            _ => ["your last campaign", "votre dernière candidature"],
        });
        violation!(
            facts,
            rule,
            "You campaigned for term {term} only {ms} ms after {cause}, which restarts the election timer.",
            "Vous vous êtes présenté au mandat {term} seulement {ms} ms après {cause}, qui relance le minuteur \
             d'élection."
        )
        .citing([event])
    }

    pub(super) fn send_grant(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        if self.has_permit(&Permit::Grant { to, term }) {
            self.stored.promise_ballot((term, Some(to)));
            let is_current = term == self.term;
            self.settle(|debt| is_current && *debt == Debt::Grant(to));
            return Ok(());
        }
        let refusal = self.find_permit(|permit| match *permit {
            Permit::Refusal { to: peer, rule, term: of } if peer == to => Some((rule, of)),
            _ => None,
        });
        let peer = &facts.names[to];
        let end @ LogEnd { term: last_term, index } = self.log.first_end();
        Err(Some(match refusal {
            Some(((rules::ONE_VOTE, of), _)) if of == term => return Err(None),
            Some(((rule @ rules::OLD_TERM, own), event)) => {
                let violation = violation!(
                    facts,
                    rule,
                    "You granted your vote to {peer}, whose request came from an earlier term than your term {own}.",
                    "Vous avez accordé votre voix à {peer}, dont la demande précédait votre mandat {own}."
                );
                facts.with_term(own, violation.expecting("granted", false, true).citing([event]))
            }
            Some(((rule @ rules::UP_TO_DATE, _), event)) => {
                let violation = violation!(
                    facts,
                    rule,
                    "You granted your vote to {peer}, although your own log was more up to date: it ended at index \
                     {index} with term {last_term}.",
                    "Vous avez accordé votre voix à {peer}, alors que votre journal était plus à jour : il finissait à \
                     l'index {index} avec le mandat {last_term}."
                );
                facts.with_entry(end, violation.citing([event]))
            }
            _ => {
                self.check_term("vote", term, facts)?;
                violation!(
                    facts,
                    rules::GRANT,
                    "You granted {peer} your vote in term {term}, which answers none of its recent requests.",
                    "Vous avez accordé à {peer} votre voix du mandat {term}, ce qui ne répond à aucune de ses demandes \
                     récentes."
                )
            }
        }))
    }

    /// A node whose term changed during a flush may refuse a vote that it was about to grant.
    pub(super) fn send_refusal(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        let is_permitted = self.permits.iter().any(|permit| match permit.item {
            Permit::Refusal { to: peer, term: of, .. } => peer == to && of <= term,
            Permit::Grant { to: peer, term: of } => peer == to && of <= term && of < self.term,
            _ => false,
        });
        if is_permitted && term <= self.term {
            self.stored.promise_ballot((term, None));
            return Ok(());
        }
        self.check_term("vote", term, facts)?;
        let peer = &facts.names[to];
        let end @ LogEnd { term: last_term, index } = self.log.first_end();
        let request = self.permits.iter().rfind(|permit| permit.item == Permit::Grant { to, term });
        let Some(event) = request.map(|permit| permit.event) else {
            return Err(Some(violation!(
                facts,
                rules::GRANT,
                "You sent {peer} a `vote` of term {term} that answers none of its recent requests.",
                "Vous avez envoyé à {peer} un `vote` du mandat {term} qui ne répond à aucune de ses demandes récentes."
            )));
        };
        let violation = violation!(
            facts,
            rules::GRANT,
            "You refused to vote for {peer} in term {term}, although you had voted for nobody else in that term. The \
             candidate's log was at least as up to date as yours, which ended at index {index} with term {last_term}.",
            "Vous avez refusé votre voix à {peer} pour le mandat {term}, alors que vous n'y aviez voté pour personne \
             d'autre, et que son journal était au moins aussi à jour que le vôtre, qui finissait à l'index {index} \
             avec le mandat {last_term}."
        );
        Err(Some(violation.citing([event]).citing(facts.ledger.event_of(end))))
    }

    pub(super) fn send_acknowledgement(
        &mut self,
        to: usize,
        term: u64,
        index: usize,
        facts: &Facts,
    ) -> Judged {
        let accepted = |index_min| {
            self.find_permit(|permit| match permit {
                Permit::Acknowledgement { to: peer, term: of, index: highest, log, .. } => {
                    let fits = (*peer, *of) == (to, term) && *highest >= index_min;
                    fits.then(|| (*highest, log.at(index)))
                }
                _ => None,
            })
        };
        if let Some(((_, Some(entry)), _)) = accepted(index) {
            self.stored.promise_ballot((term, None));
            self.stored.promise_entry(entry);
            let is_current = term == self.term;
            self.settle(|debt| match *debt {
                Debt::Acknowledgement(peer, owed) => is_current && peer == to && owed <= index,
                _ => is_current && *debt == Debt::Rejection(to),
            });
            return Ok(());
        }
        let highest = accepted(0).map(|((highest, _), event)| (highest, event));
        Err(Some(self.explain_acknowledgement(to, term, index, highest, facts)))
    }

    /// `highest` is the last index of this term's recent `append` messages that matched the node's log, with an event.
    fn explain_acknowledgement(
        &self,
        to: usize,
        term: u64,
        index: usize,
        highest: Option<(usize, usize)>,
        facts: &Facts,
    ) -> RuleViolation {
        let rejection = self.find_permit(|permit| match *permit {
            Permit::Rejection { to: peer, rule, term: own, previous } if peer == to => {
                Some((rule, own, previous))
            }
            _ => None,
        });
        let peer = &facts.names[to];
        match (rejection, highest) {
            (Some(((rule @ rules::OLD_TERM, own, _), event)), None) => {
                let violation = violation!(
                    facts,
                    rule,
                    "You accepted an `append` from {peer} that carried an earlier term than your term {own}.",
                    "Vous avez accepté de {peer} un `append` qui précédait votre mandat {own}."
                );
                facts.with_term(own, violation.expecting("success", false, true).citing([event]))
            }
            (Some(((rule @ rules::MATCH, _, previous), event)), _)
                if self.owes(&Debt::Rejection(to)) =>
            {
                let LogEnd { term: previous_term, index: previous } = previous;
                let own = self.log.at(previous).unwrap_or_else(|| self.log.shown_end());
                let mut violation = violation!(
                    facts,
                    rule,
                    "You acknowledged index {index} to {peer}, whose `append` had `prev_index` {previous} and \
                     `prev_term` {previous_term}. ",
                    "Vous avez acquitté l'index {index} auprès de {peer}, dont l'`append` avait `prev_index` \
                     {previous} et `prev_term` {previous_term}. "
                );
                violation.sentence += &describe_mismatch(own, previous, facts);
                let claimed = LogEnd { term: previous_term, index: previous };
                let violation = violation.citing(facts.ledger.event_of(claimed));
                facts.with_entry(own, violation.expecting("success", false, true).citing([event]))
            }
            (_, Some((highest, event))) => violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You acknowledged index {index} to {peer}, although its `append` only reached index {highest}. No \
                 later entry is known to match.",
                "Vous avez acquitté l'index {index} auprès de {peer}, alors que son `append` s'arrêtait à l'index \
                 {highest}. Aucune entrée suivante ne concorde à coup sûr."
            )
            .expecting("index", format!("≤ {highest}"), index)
            .citing([event]),
            _ => violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You sent {peer} a successful `appended` with the term {term}, although you had not recently accepted \
                 an `append` from {peer} in that term. A reply must carry the term in which you handled the request.",
                "Vous avez envoyé à {peer} un succès avec le mandat {term}, sans avoir récemment accepté de lui un \
                 `append` de ce mandat. Une réponse porte le mandat dans lequel elle a été décidée."
            ),
        }
    }

    pub(super) fn send_rejection(&mut self, to: usize, term: u64, facts: &Facts) -> Judged {
        let is_permitted = self.permits.iter().any(|permit| match permit.item {
            Permit::Rejection { to: peer, term: of, .. } => peer == to && of <= term,
            Permit::Acknowledgement { to: peer, term: of, .. } => {
                peer == to && of <= term && of < self.term
            }
            _ => false,
        });
        if is_permitted && term <= self.term {
            self.stored.promise_ballot((term, None));
            self.settle(|debt| *debt == Debt::Rejection(to));
            return Ok(());
        }
        self.check_term("appended", term, facts)?;
        let peer = &facts.names[to];
        let accepted = self.find_permit(|permit| match *permit {
            Permit::Acknowledgement { to: peer, previous, .. } if peer == to => Some(previous),
            _ => None,
        });
        let Some((previous @ LogEnd { term: previous_term, index }, event)) = accepted else {
            return Err(Some(violation!(
                facts,
                rules::REJECT,
                "You sent {peer} a rejection, although {peer} had not sent you an `append` recently.",
                "Vous avez envoyé un rejet à {peer}, alors qu'aucun `append` n'était venu de lui récemment."
            )));
        };
        let violation = if index == 0 {
            violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You rejected an `append` from {peer} that had your term and `prev_index` 0, which matches every \
                 log. The message and its entries had only the fields that the lab's page lists.",
                "Vous avez rejeté un `append` de {peer} qui portait votre mandat et `prev_index` 0, ce qui se \
                 raccorde à tout journal. Ce message et ses entrées n'avaient que les champs cités par la page du TP."
            )
        } else {
            violation!(
                facts,
                rules::ACKNOWLEDGE,
                "You rejected an `append` from {peer} that had your term, `prev_index` {index} and `prev_term` \
                 {previous_term}. You had accepted that entry earlier, and no leader had replaced it, so it must be \
                 in your log.",
                "Vous avez rejeté un `append` de {peer} qui portait votre mandat, `prev_index` {index} et `prev_term` \
                 {previous_term}. Vous aviez accepté cette entrée, et aucun leader ne l'avait remplacée : elle doit \
                 donc figurer dans votre journal."
            )
        };
        let violation = violation.citing(facts.ledger.events_of_rivals(previous));
        Err(Some(facts.with_entry(previous, violation.citing([event]))))
    }

    pub(super) fn send_append(&mut self, to: usize, append: &Append, facts: &Facts) -> Judged {
        let Append { term, commit, .. } = *append;
        let is_leading = self.role == Role::Leader && term == self.term;
        if !is_leading && !self.has_permit(&Permit::Append(term)) {
            return if term < self.term {
                self.check_term("append", term, facts)
            } else {
                Err(None)
            };
        }
        self.stored.promise_ballot((term, Some(facts.own)));
        if term == self.term {
            self.show_entries(append, facts)?;
        }
        if commit > self.commit {
            let violation = violation!(
                facts,
                self.rule_against_commit(commit, facts),
                "You announced `commit` {commit}, although no majority had acknowledged an entry of your own term \
                 {term} at or after that index.",
                "Vous avez annoncé `commit` {commit}, alors qu'aucune majorité n'avait acquitté, à cet index ou plus \
                 loin, une entrée de votre propre mandat {term}."
            );
            return Err(Some(self.with_commit(commit, violation, facts)));
        }
        if !is_leading {
            return Ok(());
        }
        self.count_own_copy(commit, facts);
        self.settle(|debt| match *debt {
            Debt::FirstAppend(peer) | Debt::Heartbeat(peer) => peer == to,
            Debt::Commit(index) => index <= commit,
            _ => false,
        });
        if facts.is_scene {
            self.owe(Debt::Heartbeat(to), facts);
        }
        Ok(())
    }

    /// Checks that the entries in an `append` are the entries of the node's log.
    fn show_entries(&mut self, append: &Append, facts: &Facts) -> Judged {
        for entry in [append.previous].into_iter().chain(append.places().map(|(place, _)| place)) {
            if !self.log.may_have(entry) {
                let LogEnd { term, index } = entry;
                let violation = violation!(
                    facts,
                    rules::REPLICATE,
                    "According to your `append`, entry {index} has the term {term}, but your log should not contain \
                     such an entry. Either the fields of that message are wrong, or you had stored entries wrongly.",
                    "D'après votre `append`, l'entrée {index} est du mandat {term}, mais votre journal ne peut pas \
                     avoir une telle entrée. Soit les champs de ce message sont faux, soit vous aviez mal enregistré \
                     des entrées."
                );
                let own = self.log.at(index).unwrap_or_else(|| self.log.shown_end());
                let violation = facts.with_stale_entry(entry, &self.log, violation);
                return Err(Some(facts.with_entry(own, violation)));
            }
            self.log.confirm(entry);
        }
        self.stored.write_log(&self.log);
        Ok(())
    }

    pub(super) fn rule_against_commit(&self, index: usize, facts: &Facts) -> Rule {
        match self.role {
            Role::Leader if index <= facts.acknowledged_by(self.term, facts.names.len() / 2) => {
                rules::COMMIT_OWN_TERM
            }
            Role::Follower(Some(_)) => rules::COMMIT_LIMIT,
            _ => rules::COMMIT_MAJORITY,
        }
    }

    /// Adds to a violation what the node had heard about the entry at this index.
    pub(super) fn with_commit(
        &self,
        index: usize,
        violation: RuleViolation,
        facts: &Facts,
    ) -> RuleViolation {
        let violation =
            violation.citing(self.log.at(index).and_then(|entry| facts.ledger.event_of(entry)));
        match self.role {
            Role::Leader => {
                let violation = facts.with_acknowledgements(self.term, violation);
                facts.with_earlier_acknowledgements(self.term, index, violation)
            }
            _ => violation.citing(facts.last_append_event),
        }
    }

    /// True if the node leads, and its own copy of this entry is needed for a majority.
    pub(super) fn needs_own_copy(&self, index: usize, facts: &Facts) -> bool {
        self.role == Role::Leader
            && self.log.at(index).is_some_and(|entry| entry.term == self.term)
            && index > facts.acknowledged_by(self.term, facts.names.len() / 2 + 1)
    }

    pub(super) fn count_own_copy(&mut self, index: usize, facts: &Facts) {
        if self.needs_own_copy(index, facts) {
            self.stored.promise_entry(LogEnd { term: self.term, index });
        }
    }

    /// The node forwards a request. It may try any peer, but only its leader can serve the request.
    pub(super) fn pass_on(&mut self, to: usize, debts: &[fn(RequestId) -> Debt], id: &RequestId) {
        if self.role == Role::Follower(Some(to)) {
            self.settle(|owed| debts.iter().any(|debt| debt(id.clone()) == *owed));
        }
    }
}

/// Explains why an `append` whose `prev_index` is `previous` does not match the log. `own` is the node's entry at that
/// index, or its last entry.
fn describe_mismatch(own: LogEnd, previous: usize, facts: &Facts) -> String {
    let LogEnd { term, index } = own;
    if index < previous {
        return translate!(
            facts.language,
            "But by your own messages, your log ended at index {index}.",
            "Or, d'après vos messages, votre journal finissait à l'index {index}."
        );
    }
    translate!(
        facts.language,
        "But your entry {index} had the term {term}.",
        "Or votre entrée {index} était du mandat {term}."
    )
}
