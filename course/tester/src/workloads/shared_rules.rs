//! Rules that scenes and random runs share, so that a learner reads the same name and text in both.

use crate::{language::Language, rulebook::Rule, translate, verdict::Violation};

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

/// The operation with this index has not got a reply of the expected form, and no fault excuses that.
#[must_use]
pub fn unusable_reply(language: Language, index: usize, expected: &str) -> Box<Violation> {
    let summary = translate!(
        language,
        "This request should have been answered with `{expected}`.",
        "Cette requête aurait dû recevoir la réponse `{expected}`."
    );
    violation(REPLY, language, summary, &[index])
}
