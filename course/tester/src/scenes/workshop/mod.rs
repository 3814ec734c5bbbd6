//! The scenes of the workshop. The lab plays the shop for a bank, and the bank and the customers for a shop.

mod bank;
mod shop;

use serde_json::Value;

use super::{Group, Stage, Stop};
use crate::message::{Message, abbreviate};

pub(super) const GROUPS: &[Group] =
    &[Group { name: "bank", scenes: bank::SCENES }, Group { name: "shop", scenes: shop::SCENES }];

/// The other service.
const PEER: &str = "n1";
const REPLY_MS: u64 = 1_000;

rules! {
    REPLY = "reply":
        "Every request gets a reply of the stated form within one second.",
        "Toute requête reçoit en une seconde au plus une réponse de la forme indiquée.";
}

fn fail_unanswered(stage: &mut Stage<'_>, kind: &str) -> Stop {
    fail!(
        stage,
        REPLY,
        "You did not answer `{kind}` within one second.",
        "Vous n'avez pas répondu à `{kind}` en une seconde."
    )
}

/// The status in the reply to a request of this kind, which must be one of the allowed ones.
fn status_of(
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

fn show(value: &Value) -> String {
    abbreviate(value, 140)
}
