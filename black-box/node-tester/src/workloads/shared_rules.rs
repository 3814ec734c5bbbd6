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

/// Creates a violation of `rule`. `evidence` holds the indexes of the operations that prove it.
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

/// Checks that every request got a reply, unless a fault excuses it. For workloads whose invariants already judge the
/// replies' contents.
#[must_use]
pub fn check_all_answered(history: &[Operation], options: &Options) -> Verdict {
    let is_owed = |operation: &Operation| operation.is_final || !may_stop_nodes(options);
    let unanswered = history
        .iter()
        .position(|operation| operation.outcome == Outcome::Timeout && is_owed(operation));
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
