//! Checks the deadlines of the messages that a [`State`] requires the node to send.

use node_tester::{MILLISECOND_NS, explain::format_body, rulebook::RuleViolation, violation};

use super::{
    facts::Facts,
    judge::Judged,
    state::{Debt, FLUSHES_NS, QUEUE_NS, Role, State, TIMEOUT_MAX_NS},
};
use crate::shared::raft::rules;

impl State {
    pub(super) fn check_time(&mut self, is_flushing: bool, facts: &Facts) -> Judged {
        // A new leader may first write to its disk, so the deadline for its first `append` restarts during a flush.
        for debt in &mut self.debts {
            if is_flushing && matches!(debt.item, Debt::FirstAppend(_)) {
                debt.until_ns = debt.item.due_ns(facts);
            }
        }
        if let Some(debt) = self.debts.iter().find(|debt| debt.until_ns < facts.now_ns) {
            return Err(Some(facts.with_extension(debt.event, self.explain(&debt.item, facts))));
        }
        if facts.is_scene && self.role != Role::Leader { self.check_timer(facts) } else { Ok(()) }
    }

    fn check_timer(&self, facts: &Facts) -> Judged {
        let timer = self.timer;
        let flush_ns = if facts.uses_disk { FLUSHES_NS } else { 0 };
        // A pre-vote that nobody answers may take another timeout.
        let pre_vote_ns = facts.extension_since(timer.event).map_or(0, |_| TIMEOUT_MAX_NS);
        let delay_ns = facts.tolerance_ns() + facts.slack_ns() + QUEUE_NS + flush_ns + pre_vote_ns;
        if facts.now_ns <= timer.latest_ns + delay_ns {
            return Ok(());
        }
        let ms = (facts.now_ns + TIMEOUT_MAX_NS - timer.latest_ns) / MILLISECOND_NS;
        let mut violation = violation!(
            facts,
            rules::CAMPAIGN,
            "For {ms} ms you neither heard from a leader of your term nor granted a vote, but you sent no \
             `request_vote` for a new term.",
            "Pendant {ms} ms, vous n'avez ni entendu un leader de votre mandat ni accordé de voix, mais vous n'avez \
             envoyé aucun `request_vote` pour un nouveau mandat."
        );
        if facts.received_event > timer.event {
            violation.sentence += facts.language.choose([
                " Other messages do not restart a follower's election timer.",
                " Les autres messages ne relancent pas le minuteur d'un suiveur.",
            ]);
            violation = violation.citing([facts.received_event]);
            if timer.follows_lost_election {
                violation.sentence += facts.language.choose([
                    " You had been a candidate until a leader's `append` arrived, and should have been a follower \
                     from then on.",
                    " Vous étiez candidat jusqu'à l'arrivée de l'`append` d'un leader, et deviez être suiveur depuis.",
                ]);
            }
        }
        Err(Some(facts.with_extension(timer.event, violation)))
    }

    fn explain(&self, debt: &Debt, facts: &Facts) -> RuleViolation {
        let term = self.term;
        let (name, request) = match debt {
            Debt::RequestVote(peer)
            | Debt::Grant(peer)
            | Debt::Acknowledgement(peer, _)
            | Debt::Rejection(peer)
            | Debt::FirstAppend(peer)
            | Debt::Heartbeat(peer) => (&*facts.names[*peer], None),
            Debt::Forward(id) | Debt::Reaction(id) | Debt::Result(id, _) => {
                (&*id.0, facts.ledger.requests.get(id))
            }
            Debt::Commit(_) => ("", None),
        };
        let body = request.map(|request| format_body(&request.body)).unwrap_or_default();
        macro_rules! missing {
            ($($debt:pat => $rule:ident: $english:literal, $french:literal;)*) => {
                match debt { $($debt => violation!(facts, rules::$rule, $english, $french),)* }
            };
        }
        let violation = missing! {
            Debt::RequestVote(_) => CAMPAIGN:
                "Your election timeout had expired, but you sent {name} no `request_vote` for term {term}.",
                "Votre délai d'élection était écoulé, mais {name} n'a pas reçu de `request_vote` du mandat {term}.";
            Debt::Grant(_) => GRANT:
                "You should have voted for {name} in term {term}, but you sent no `vote` that granted its request.",
                "Votre voix du mandat {term} revenait à {name}, mais aucun `vote` ne la lui a accordée.";
            Debt::Acknowledgement(_, index) => ACKNOWLEDGE:
                "An `append` from {name} in term {term} matched your log, but you sent no `appended` that \
                 acknowledged its index {index}.",
                "Un `append` de {name} au mandat {term} se raccordait à votre journal, mais aucun `appended` n'a \
                 confirmé son index {index}.";
            Debt::Rejection(_) => REJECT:
                "An `append` from {name} did not match your log, but you sent no `appended` that rejects it.",
                "Un `append` de {name} ne se raccordait pas, mais aucun `appended` ne l'a rejeté.";
            Debt::FirstAppend(_) => WIN:
                "A majority had voted for you in term {term}, but you did not send {name} an `append` at once. \
                 Do you count each `vote`, using only its `term` and `granted`, and become the leader once you have \
                 a majority?",
                "Une majorité vous avait élu au mandat {term}, mais {name} n'a pas reçu aussitôt un `append`. \
                 Comptez-vous chaque `vote`, d'après ses seuls champs `term` et `granted`, et devenez-vous leader \
                 dès que vous avez la majorité ?";
            Debt::Heartbeat(_) => HEARTBEAT:
                "You led term {term}, but {name} got no `append` for more than 100 ms.",
                "Vous étiez leader du mandat {term}, mais {name} est resté plus de 100 ms sans `append`.";
            Debt::Commit(index) => COMMIT_MAJORITY:
                "A majority had your entry {index} of term {term}, but your `commit` stayed below that index.",
                "Une majorité avait votre entrée {index} du mandat {term}, mais votre `commit` est resté en deçà.";
            Debt::Forward(_) => FORWARD:
                "You had a leader when {name} sent you {body}, but you sent that leader no `forward` with this \
                 request.",
                "Vous aviez un leader quand {name} vous a envoyé {body}, mais aucun `forward` n'a transmis cette \
                 requête au leader.";
            Debt::Reaction(_) => SERVE:
                "You had a leader when {name} sent you {body}, but you neither forwarded the request nor sent error \
                 11.",
                "Vous aviez un leader quand {name} vous a envoyé {body}, mais vous n'avez ni transmis cette requête ni \
                 répondu par l'erreur 11.";
            Debt::Result(_, index) => SERVE:
                "Entry {index} holds the request {body} of {name}. You could have committed and applied the entry, \
                 but did not reply.",
                "L'entrée {index} contient la requête {body} de {name}. Vous pouviez la valider et l'appliquer, mais \
                 n'avez pas répondu.";
        };
        let violation = violation.citing(request.map(|request| request.event));
        match debt {
            Debt::Commit(index) | Debt::Result(_, index) if self.role == Role::Leader => {
                self.with_commit(*index, violation, facts)
            }
            _ => violation,
        }
    }
}
