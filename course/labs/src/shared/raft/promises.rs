//! [`Promise`]: a message that must still hold after a power cut, and what [`PowerCuts`] have done to its records.

use tester::{
    language::Language,
    rulebook::{Moment, Rule, RuleViolation},
    translate,
};

use super::rules::DURABLE_VOTE;

/// A message by which a node has vouched for its term, its vote or its log.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Promise {
    pub event: usize,
    /// The type of the message.
    kind: &'static str,
    /// The records that the node had written by then, flushed or not.
    records: usize,
    /// True if a record that is newer than the request was flushed before this answer.
    pub has_waited: bool,
}

impl Promise {
    pub(super) fn new(at: &Moment, kind: &str) -> Self {
        let kinds = ["vote", "append", "appended", "read_ok", "write_ok", "cas_ok"];
        let kind = kinds.into_iter().find(|known| *known == kind).unwrap_or("error");
        Self { event: at.event, kind, records: at.appended, has_waited: false }
    }
}

/// The power cuts of one node.
#[derive(Default)]
pub(super) struct PowerCuts {
    /// For each: the last event before it, and the number of records that it has left.
    cuts: Vec<(usize, usize)>,
    /// True if the node had deleted records before the last one.
    has_deleted: bool,
}

impl PowerCuts {
    pub(super) fn add(&mut self, at: &Moment) {
        self.cuts.push((at.event, at.appended));
        self.has_deleted = at.deleted > 0;
    }

    /// The records that the first power cut after this promise has left, if there was one.
    pub(super) fn records_after(&self, promise: Promise) -> Option<usize> {
        self.cuts.iter().find(|(event, _)| *event >= promise.event).map(|(_, records)| *records)
    }

    /// Cites the promise that a violation breaks. If the power has failed since, the broken rule is `durable`.
    pub(super) fn explain(
        &self,
        (promise, durable): (Promise, Rule),
        violation: RuleViolation,
        language: Language,
    ) -> RuleViolation {
        let violation = violation.citing([promise.event]);
        let Some(records) = self.records_after(promise) else { return violation };
        let kind = promise.kind;
        let cause = if self.has_deleted {
            translate!(
                language,
                "Your `{kind}` promised that before a power cut, and you had deleted old records. Do the remaining \
                 ones hold all that was promised? Were they flushed before you answered, and before you deleted the \
                 others? Do you load them all?",
                "Votre `{kind}` l'avait promis avant une coupure, et vous aviez supprimé d'anciens enregistrements. \
                 Ceux qui restent contiennent-ils tout ce qui était promis ? Étaient-ils durables avant votre réponse, \
                 et avant la suppression des autres ? Les rechargez-vous tous ?"
            )
        } else if records < promise.records && kind == "append" && durable == DURABLE_VOTE {
            translate!(
                language,
                "You had begun to lead while some of your records were not flushed, and a power cut erased them. Your \
                 own vote counts only once it is on the disk. Does `request_vote` wait for the flush, does the record \
                 hold the vote, and do you load it?",
                "Vous étiez devenu leader alors que certains de vos enregistrements attendaient un `flush`, et une \
                 coupure les a effacés. Votre propre voix ne compte qu'une fois sur le disque. `request_vote` \
                 attend-il le `flush`, l'enregistrement contient-il le vote, et le rechargez-vous ?"
            )
        } else if records < promise.records && promise.has_waited {
            translate!(
                language,
                "Your `{kind}` promised that before a power cut, and had waited for a flush. Does the flushed record \
                 hold all that was promised, and do you load it?",
                "Votre `{kind}` l'avait promis avant une coupure, après avoir attendu un `flush`. L'enregistrement \
                 contient-il tout ce qui était promis, et le rechargez-vous ?"
            )
        } else if records < promise.records {
            translate!(
                language,
                "When your `{kind}` promised that, some of your records were not flushed, and a power cut erased them. \
                 There are three possible causes: the message did not wait for the flush of its record, the record \
                 lacks a part of what was promised, or you load it wrongly.",
                "Quand votre `{kind}` l'a promis, certains de vos enregistrements attendaient un `flush`, et une \
                 coupure les a effacés. Trois causes sont possibles : le message n'a pas attendu le `flush` de son \
                 enregistrement, celui-ci ne contient pas tout ce qui était promis, ou vous le rechargez mal."
            )
        } else {
            translate!(
                language,
                "Your `{kind}` promised that before a power cut, which kept all records that you had written by then. \
                 If you have forgotten it, it was not among them, or you loaded it wrongly.",
                "Votre `{kind}` l'avait promis avant une coupure, qui a gardé tous les enregistrements écrits \
                 jusque-là. Si vous l'avez oublié, cela n'en faisait pas partie, ou vous l'avez mal rechargé."
            )
        };
        let sentence = format!("{} {cause}", violation.sentence);
        RuleViolation { rule: durable, sentence, ..violation }
    }
}
