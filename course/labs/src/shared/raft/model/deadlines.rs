//! Whether a message that a [`State`] makes due is overdue.

use tester::{MILLISECOND_NS, rulebook::RuleViolation, violation};

use super::{
    Facts, Level,
    state::{ANSWER_NS, Debt, FLUSHES_NS, Role, State, TIMEOUT_MAX_NS},
};
use crate::shared::raft::rules;

impl State {
    pub(super) fn check_time(
        &mut self,
        is_flushing: bool,
        facts: &Facts,
    ) -> Result<(), RuleViolation> {
        let now_ns = facts.now_ns;
        // A node may keep a request until it has a leader, and a new leader may first write to its disk.
        let may_keep = facts.level == Level::Clients && !facts.has_steady_leader(self.term);
        for (debt, due_ns) in &mut self.debts {
            match debt {
                Debt::Reaction(_) if may_keep => *due_ns = now_ns + ANSWER_NS,
                Debt::FirstAppend(_) if is_flushing => {
                    *due_ns = now_ns + FLUSHES_NS + facts.poll_ns;
                }
                _ => {}
            }
        }
        if let Some((debt, _)) = self.debts.iter().find(|(_, due_ns)| *due_ns < now_ns) {
            return Err(explain(debt, self.term, facts));
        }
        let delay_ns = facts.tolerance_ns() + if facts.uses_disk { FLUSHES_NS } else { 0 };
        if facts.is_scene && self.role != Role::Leader && now_ns > self.timer.latest_ns + delay_ns {
            let ms = (now_ns + TIMEOUT_MAX_NS - self.timer.latest_ns) / MILLISECOND_NS;
            return Err(violation!(
                facts,
                rules::CAMPAIGN,
                "For {ms} ms you neither heard from a leader of your term nor granted a vote, but you did not \
                 campaign. Other messages do not restart a follower's election timer.",
                "Pendant {ms} ms, vous n'avez ni entendu un leader de votre mandat ni accordé de voix, mais vous ne \
                 vous êtes pas présenté. Les autres messages ne relancent pas le minuteur d'un suiveur."
            ));
        }
        Ok(())
    }
}

fn explain(debt: &Debt, term: u64, facts: &Facts) -> RuleViolation {
    let name = match debt {
        Debt::RequestVote(peer)
        | Debt::Grant(peer)
        | Debt::Acknowledgement(peer, _)
        | Debt::Rejection(peer)
        | Debt::FirstAppend(peer)
        | Debt::Heartbeat(peer) => &facts.names[*peer],
        Debt::Forward(id) | Debt::Reaction(id) | Debt::Result(id) => &id.0,
        Debt::Commit(_) => "",
    };
    macro_rules! missing {
        ($($debt:pat => $rule:ident: $english:literal, $french:literal;)*) => {
            match debt { $($debt => violation!(facts, rules::$rule, $english, $french),)* }
        };
    }
    missing! {
        Debt::RequestVote(_) => CAMPAIGN:
            "Your election timeout had ended, but you sent {name} no `request_vote` for term {term}.",
            "Votre délai d'élection était écoulé, mais {name} n'a pas reçu de `request_vote` du mandat {term}.";
        Debt::Grant(_) => GRANT:
            "Your vote in term {term} was due to {name}, but you sent it no `vote` that grants it.",
            "Votre voix du mandat {term} revenait à {name}, mais aucun `vote` ne la lui a accordée.";
        Debt::Acknowledgement(_, index) => ACKNOWLEDGE:
            "An `append` of {name} fitted your log, but no `appended` confirmed its index {index}.",
            "Un `append` de {name} se raccordait, mais aucun `appended` n'a confirmé son index {index}.";
        Debt::Rejection(_) => REJECT:
            "An `append` of {name} did not fit your log, but you sent no `appended` that rejects it.",
            "Un `append` de {name} ne se raccordait pas, mais aucun `appended` ne l'a rejeté.";
        Debt::FirstAppend(_) => WIN:
            "A majority had voted for you in term {term}, but you did not send {name} an `append` at once.",
            "Une majorité vous avait élu au mandat {term}, mais {name} n'a pas reçu aussitôt un `append`.";
        Debt::Heartbeat(_) => HEARTBEAT:
            "You led term {term}, but {name} got no `append` for more than 100 ms.",
            "Vous étiez leader du mandat {term}, mais {name} est resté plus de 100 ms sans `append`.";
        Debt::Commit(index) => COMMIT_MAJORITY:
            "A majority had your entry {index} of term {term}, but your `commit` stayed below it.",
            "Une majorité avait votre entrée {index} du mandat {term}, mais votre `commit` est resté en deçà.";
        Debt::Forward(_) => FORWARD:
            "You had a leader, but sent it no `forward` with the request of {name}.",
            "Vous aviez un leader, mais ne lui avez envoyé aucun `forward` avec la requête de {name}.";
        Debt::Reaction(_) => SERVE:
            "You did not lead when the request of {name} came, but did not answer it with error 11.",
            "Vous n'étiez pas leader à l'arrivée de la requête de {name}, mais n'avez pas répondu par l'erreur 11.";
        Debt::Result(_) => SERVE:
            "The entry with the request of {name} was committed, but you did not reply.",
            "L'entrée qui contient la requête de {name} était validée, mais vous n'avez pas répondu.";
    }
}
