//! [`Promise`]: a reply that must stay true after a power cut. If it does not, the disk is used to explain why.

use node_tester::{
    explain::format_body,
    rulebook::{Moment, RuleViolation},
    translate,
};
use serde_json::Value;

use crate::shared::requests::Request;

#[derive(Clone)]
pub(crate) struct Promise {
    pub(crate) request: Request,
    reply: Value,
    event: usize,
    /// The number of records when the change arrived and, below, the numbers of written and of flushed records when the
    /// reply was sent.
    records_before: usize,
    appended: usize,
    durable: usize,
    /// The number of records after the first power cut since the node has last shown the change.
    kept: Option<usize>,
    has_survived: bool,
}

impl Promise {
    pub(crate) fn new(
        at: &Moment,
        request: &Request,
        reply: &Value,
        records_before: usize,
    ) -> Self {
        Self {
            request: request.clone(),
            reply: reply.clone(),
            event: at.event,
            records_before,
            appended: at.appended,
            durable: at.durable,
            kept: None,
            has_survived: false,
        }
    }

    pub(crate) fn restart(&mut self, at: &Moment) {
        self.kept.get_or_insert(at.appended);
    }

    /// The node has shown the change again, so no power cut so far explains a later loss.
    pub(crate) const fn renew(&mut self) {
        self.has_survived |= self.kept.take().is_some();
    }

    /// True if the reply left after this request had arrived.
    pub(crate) const fn overlaps(&self, request: &Request) -> bool {
        request.id < self.event
    }

    /// True if the power has failed since the node has last shown the change.
    pub(crate) const fn precedes_power_cut(&self) -> bool {
        self.kept.is_some()
    }

    /// True if a power cut may have erased the record of the change.
    pub(crate) fn may_be_erased(&self) -> bool {
        !self.has_survived && self.kept.is_some_and(|kept| kept < self.appended)
    }

    /// True if the node has restarted, and its recovery loaded a record that may contain the change.
    pub(crate) fn may_be_on_disk(&self) -> bool {
        self.kept.is_some_and(|kept| kept.min(self.appended) > self.records_before)
    }

    /// Prepends this reply to a violation that contradicts it, and appends the possible causes.
    pub(crate) fn explain(&self, at: &Moment, violation: RuleViolation) -> RuleViolation {
        let src = &*self.request.src;
        let request = format_body(&self.request.body);
        let src = if src == at.name {
            at.language.choose(["your own node", "votre propre nœud"])
        } else {
            src
        };
        let reply = format_body(&self.reply);
        let reason = &violation.sentence;
        let mut sentence = translate!(
            at.language,
            "But earlier, you had answered {request} from {src} with {reply}. {reason}",
            "Or, auparavant, vous aviez répondu à {request} de {src} par {reply}. {reason}"
        );
        if self.precedes_power_cut() {
            sentence = format!("{sentence} {}", at.language.choose(self.describe_disk(at)));
        }
        RuleViolation { sentence, ..violation }.citing([self.request.id, self.event])
    }

    /// Describes what the disk shows. The format of the records is up to the program, so only their counts are known.
    fn describe_disk(&self, at: &Moment) -> [&'static str; 2] {
        let deleted = at.power_cuts.last().map_or(0, |cut| cut.deleted);
        match self.may_be_erased() {
            true if self.durable <= self.records_before => [
                "When you sent that earlier reply, your last record had not been flushed, and the power cut erased it.",
                "Lors de cette première réponse, votre dernier enregistrement attendait encore son flush, et la \
                 coupure l'a effacé.",
            ],
            _ if deleted > self.records_before => [
                "Before the power failed, you had deleted records from that time yourself. Did the remaining records \
                 hold this change, were they flushed before you deleted the others, and does your recovery load them?",
                "Avant la coupure, vous aviez vous-même supprimé des enregistrements d'alors. Ceux qui restaient \
                 contenaient-ils cette modification, leur flush a-t-il précédé la suppression, et les rechargez-vous ?",
            ],
            true => [
                "Of the records that you had appended by then, the power cut erased only the last ones. Either your \
                 recovery did not load this change, or its record was one of the erased records.",
                "Parmi vos enregistrements d'alors, la coupure n'a effacé que les derniers. Soit votre reprise n'a pas \
                 rechargé cette modification, soit son enregistrement en faisait partie.",
            ],
            false if self.has_survived => [
                "This change had survived one power cut, but not the next. Does your recovery let a later record \
                 overwrite it?",
                "Cette modification avait survécu à une coupure, mais pas à la suivante. Un enregistrement ultérieur \
                 l'écrase-t-il lors de votre reprise ?",
            ],
            false if self.appended == self.records_before => [
                "The power has failed since then, and you had appended no record between that earlier request and \
                 its reply.",
                "Le courant a été coupé depuis, et vous n'aviez rien enregistré entre cette première requête et sa \
                 réponse.",
            ],
            false => [
                "The power cut erased none of the records that you had appended by then. Either they lack this \
                 change, or your recovery did not load it correctly.",
                "La coupure n'a effacé aucun de vos enregistrements d'alors. Soit cette modification n'y figure pas, \
                 soit votre reprise l'a mal rechargée.",
            ],
        }
    }
}
