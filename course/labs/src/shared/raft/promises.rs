//! [`Promise`]: a message that must still hold after a power cut, and what [`PowerCuts`] have done to its records.

use node_tester::{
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

/// What a power cut has done to the disk.
struct PowerCut {
    /// The last event before it.
    event: usize,
    /// The number of records that survived the power cut, including deleted records.
    records: usize,
    has_erased: bool,
    /// True if the node had deleted records before it.
    has_deleted: bool,
}

/// The power cuts of one node.
#[derive(Default)]
pub(super) struct PowerCuts(Vec<PowerCut>);

impl PowerCuts {
    pub(super) fn add(&mut self, at: &Moment) {
        self.0.push(PowerCut {
            event: at.event,
            records: at.appended,
            has_erased: at.power_cuts.last().is_some_and(|cut| cut.erased_since_ns.is_some()),
            has_deleted: at.deleted > 0,
        });
    }

    fn since(&self, event: usize) -> impl Iterator<Item = &PowerCut> {
        self.0.iter().filter(move |cut| cut.event >= event)
    }

    /// True if the power has failed since this event.
    pub(super) fn has_any_since(&self, event: usize) -> bool {
        self.since(event).next().is_some()
    }

    /// Cites the promise that a violation breaks. The broken rule is `durable` only if the disk shows why: a power
    /// cut has erased a record that the promise may need, or the node had written none.
    pub(super) fn explain(
        &self,
        promise: Promise,
        durable: Rule,
        violation: RuleViolation,
        language: Language,
    ) -> RuleViolation {
        let violation = violation.citing([promise.event]);
        let Some(loss) = self.describe_loss(promise, durable, language) else { return violation };
        let sentence = format!("{} {loss}", violation.sentence);
        let has_lost =
            |cut: &PowerCut| cut.records < promise.records || (cut.has_deleted && cut.has_erased);
        let is_of_disk = promise.records == 0 || self.since(promise.event).any(has_lost);
        RuleViolation {
            rule: if is_of_disk { durable } else { violation.rule },
            sentence,
            ..violation
        }
    }

    /// Describes what the disk has lost since a promise, if the power has failed. The text suggests a missing flush
    /// only if a record was erased.
    fn describe_loss(&self, promise: Promise, durable: Rule, language: Language) -> Option<String> {
        let cuts = || self.since(promise.event);
        let records = cuts().next()?.records;
        let has_lost_replacement = cuts().any(|cut| cut.has_deleted && cut.has_erased);
        let kind = promise.kind;
        let loss = if records >= promise.records && has_lost_replacement {
            translate!(
                language,
                "Before a power cut, your `{kind}` had promised that this state was durable. You had deleted old \
                 records, and the cut erased new records that were not flushed. Do the records that were left hold \
                 all of this state, and do you load them all?",
                "Avant une coupure, votre `{kind}` avait promis que cet état était durable. Vous aviez supprimé \
                 d'anciens enregistrements, et la coupure en a effacé de nouveaux, qui attendaient un `flush`. Ceux \
                 qui restent contiennent-ils tout ce qui était promis, et les rechargez-vous tous ?"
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
                "Before a power cut, your `{kind}` had promised that this state was durable, and had waited for a \
                 flush. Does the flushed record hold all of this state, and do you load it?",
                "Avant une coupure, votre `{kind}` avait promis que cet état était durable, après avoir attendu un \
                 `flush`. L'enregistrement contient-il tout ce qui était promis, et le rechargez-vous ?"
            )
        } else if records < promise.records {
            translate!(
                language,
                "When your `{kind}` promised that this state was durable, some of your records were not flushed, and \
                 a power cut erased them. There are three possible causes: the message did not wait for the flush of \
                 its record, the record lacks a part of the state, or you load it wrongly.",
                "Quand votre `{kind}` a promis que cet état était durable, certains de vos enregistrements \
                 attendaient un `flush`, et une coupure les a effacés. Trois causes sont possibles : le message n'a \
                 pas attendu le `flush` de son enregistrement, celui-ci ne contient pas tout ce qui était promis, ou \
                 vous le rechargez mal."
            )
        } else if cuts().any(|cut| cut.has_deleted) {
            translate!(
                language,
                "Your `{kind}` had promised that this state was durable. The power cut erased no record from that \
                 time, but you had deleted old records yourself. If you lost the state in the restart, either the \
                 remaining records do not hold it, or you loaded them wrongly.",
                "Votre `{kind}` avait promis que cet état était durable. La coupure n'a effacé aucun enregistrement \
                 de ce moment-là, mais vous en aviez vous-même supprimé d'anciens. Si vous avez perdu cet état au \
                 redémarrage, soit les enregistrements restants ne le contiennent pas, soit vous les avez mal \
                 rechargés."
            )
        } else {
            translate!(
                language,
                "Your `{kind}` had promised that this state was durable. The power cut kept all records that you had \
                 written by then. If you lost the state in the restart, either these records do not hold it, or you \
                 loaded them wrongly.",
                "Votre `{kind}` avait promis que cet état était durable. La coupure a épargné tous les \
                 enregistrements écrits jusque-là. Si vous avez perdu cet état au redémarrage, soit ils ne le \
                 contiennent pas, soit vous les avez mal rechargés."
            )
        };
        Some(loss)
    }
}
