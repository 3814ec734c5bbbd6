//! What the scenes of the workshop share. They play the shop for a bank, and the bank and the customers for a shop.

use serde_json::Value;
use tester::{
    fail,
    message::{Message, abbreviate},
    rules,
    scenes::{Stage, Stop},
};

/// The other service.
pub(crate) const PEER: &str = "n1";
pub(crate) const REPLY_MS: u64 = 1_000;

rules! {
    REPLY = "reply":
        "Every request gets a reply of the stated form within one second.",
        "Toute requête reçoit en une seconde au plus une réponse de la forme indiquée.";
}

pub(crate) fn fail_unanswered(stage: &mut Stage<'_>, kind: &str) -> Stop {
    fail!(
        stage,
        REPLY,
        "You did not answer `{kind}` within one second.",
        "Vous n'avez pas répondu à `{kind}` en une seconde."
    )
}

/// The status in the reply to a request of this kind, which must be one of the allowed ones.
pub(crate) fn status_of(
    stage: &mut Stage<'_>,
    kind: &str,
    reply: &Message,
    allowed: [&'static str; 3],
) -> Result<&'static str, Stop> {
    let status = allowed.into_iter().find(|status| reply.body["status"] == *status);
    status.filter(|_| reply.kind() == format!("{kind}_ok")).ok_or_else(|| {
        let (body, [one, two, three]) = (show(&reply.body), allowed);
        fail!(
            stage,
            REPLY,
            "You answered {body} instead of `{kind}_ok` with the `status` \"{one}\", \"{two}\" or \"{three}\".",
            "Vous avez répondu {body} au lieu de `{kind}_ok` avec le `status` \"{one}\", \"{two}\" ou \"{three}\"."
        )
    })
}

pub(crate) fn show(value: &Value) -> String {
    abbreviate(value, 140)
}
