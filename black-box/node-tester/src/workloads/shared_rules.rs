//! Rules that scenes and random runs share, so that a learner reads the same name and text in both.

use super::general::may_stop_nodes;
use crate::{
    history::{Operation, Outcome},
    language::Language,
    options::Options,
    rulebook::Rule,
    translate,
    verdict::{Verdict, Violation},
};

/// The rule for the replies of a node that has no peers.
pub const REPLY: Rule = Rule {
    name: "reply",
    text: [
        "Every request gets a reply within a second. It goes to the request's `src`, repeats its `msg_id` as \
         `in_reply_to`, and has the documented type and fields.",
        "Toute requête reçoit une réponse en moins d'une seconde. Celle-ci va au `src` de la requête, reprend son \
         `msg_id` dans `in_reply_to`, et a le type et les champs documentés.",
    ],
};

/// A broken rule, which the operations with these indexes show.
#[must_use]
pub fn violation(
    rule: Rule,
    language: Language,
    summary: String,
    evidence: &[usize],
) -> Box<Violation> {
    Box::new(Violation {
        rule: rule.name,
        guarantee: language.choose(rule.text).to_owned(),
        summary,
        evidence: evidence.iter().map(|index| (*index, String::new())).collect(),
        ..Violation::default()
    })
}

/// The verdict of a workload whose invariants judge the replies: every request must get one, unless a fault excuses it.
#[must_use]
pub fn check_all_answered(history: &[Operation], options: &Options) -> Verdict {
    let is_owed = |operation: &Operation| operation.is_final || !may_stop_nodes(options);
    let unanswered = history.iter().position(|it| it.outcome == Outcome::Timeout && is_owed(it));
    let violation = unanswered.map(|index| {
        let summary = translate!(
            options.language,
            "This request got no reply.",
            "Cette requête n'a reçu aucune réponse."
        );
        *violation(REPLY, options.language, summary, &[index])
    });
    Verdict { violation, ..Verdict::default() }
}
