//! The learner's shop with a classmate's bank. A failure names the side that is at fault.

use std::hash::{BuildHasher, RandomState};

use node_tester::{blame::shorten, language::Translated};
use serde_json::Value;

use super::{
    BANK, PAYMENT, SHOP, clients::Client, protocol::check_bank, start_pair, without_store,
};
use crate::stage::{Exchange, Fault, Node, StageRun, Step, Stop};

pub(super) fn check(run: &StageRun<'_>) -> Step {
    let (ada, bank) = start_pair(run, without_store(Node::partner().env("ROLE", "bank")))?;
    run.say(text!("This bank is your classmate's.", "Cette banque est celle de votre camarade."));
    // A running bank has seen earlier checks, and may serve others right now.
    let card = format!("7{:014}", RandomState::new().hash_one(()) % 10_u64.pow(14));
    let ada = ada.with_card(&card);
    let bank = bank.with_card(&card);
    run.blaming(BANK, check_bank(&bank).and_then(|()| bank.set_balance(1000)))?;
    buy(&ada, ("Tom II", 300), "paid", || Ok(()))?;
    buy(&ada, ("Simba II", 5000), "declined", || Ok(()))?;
    run.say(text!(
        "The bank's next response is lost.",
        "La prochaine réponse de la banque se perd."
    ));
    let trap = run.trap(&[SHOP], BANK, Fault::LoseResponse, PAYMENT);
    buy(&ada, ("Félix II", 10), "paid", move || {
        let failure = text!("The payment gets no response.", "Le paiement reste sans réponse.");
        run.wait_until(10, failure, || Ok(trap.hit_count() > 0))
    })?;
    // All payments were right, so only the bank can have miscounted.
    run.blaming(BANK, bank.expect_balance(690))
}

fn parse(body: &str) -> Value {
    serde_json::from_str(body).unwrap_or_default()
}

/// Buys an animal, and judges both sides by what they have sent each other.
fn buy(
    ada: &Client<'_>,
    (animal, price): (&str, u64),
    decision: &str,
    meanwhile: impl FnOnce() -> Step,
) -> Step {
    let run = ada.run;
    let began = ada.run.elapsed();
    let id = ada.buy_new(animal, price)?;
    let result = meanwhile().and_then(|()| ada.expect_outcome(&id, decision));
    let mut attempts = run.exchanges(SHOP, BANK);
    // A bank that answers without reading the body cuts the recording short.
    let is_cut = |it: &Exchange| parse(&it.body).is_null();
    attempts.retain(|it| it.time >= began && it.request == PAYMENT);
    attempts.retain(|it| is_cut(it) || parse(&it.body)["amount"] == price);
    let expected = ada.payment(&id, price);
    let is_right = |it: &Exchange| {
        ["id", "card", "amount"].iter().all(|key| parse(&it.body)[key] == expected[key])
    };
    run.ensure(
        !attempts.is_empty() && attempts.iter().all(|it| is_cut(it) || is_right(it)),
        text!(
            "The problem is in your shop: each attempt to pay for {animal} should have sent {expected}.",
            "Le problème vient de votre boutique : chaque tentative de payer {animal} aurait dû envoyer {expected}."
        ),
    )?;
    if !result.as_ref().is_err_and(Stop::is_failure) {
        return result;
    }
    attempts.retain(|it| it.fault.is_none());
    match find_fault_of_bank(&attempts, decision) {
        Some(reason) => run.blaming(BANK, Err(run.fail(reason))),
        None => Err(run.fail(text!(
            "The problem is in your shop. The bank's responses keep the protocol, and yet the purchase of {animal} \
             has not ended as \"{decision}\". Does the shop understand them, and ask until it has a decision?",
            "Le problème vient de votre boutique. Les réponses de la banque respectent le protocole, et pourtant \
             l'achat de {animal} n'a pas fini dans l'état \"{decision}\". La boutique les comprend-elle, et \
             redemande-t-elle jusqu'à obtenir une décision ?"
        ))),
    }
}

/// The bank is at fault if it breaks the protocol, or never decides although the shop keeps asking.
fn find_fault_of_bank(attempts: &[Exchange], decision: &str) -> Option<Translated> {
    let says = |it: &Exchange, status: &str| {
        matches!(it.status, Some(200..300)) && parse(&it.response)["status"] == status
    };
    let is_allowed = |it: &Exchange| {
        matches!(it.status, None | Some(500..)) || says(it, "pending") || says(it, decision)
    };
    let never_decides = attempts.len() >= 3 && !attempts.iter().any(|it| says(it, decision));
    let faulty = attempts
        .iter()
        .find(|it| !is_allowed(it))
        .or_else(|| attempts.first().filter(|_| never_decides))?;
    if faulty.headers.iter().any(|it| it.to_lowercase().starts_with("transfer-encoding:")) {
        return Some(text!(
            "It does not decide a correct payment that your shop has sent in chunks, without `Content-Length`. HTTP \
             allows that. Stage 1 of the project's page has a server that reads such a body.",
            "Il ne traite pas un paiement correct que votre boutique a envoyé par morceaux, sans `Content-Length`, ce \
             que HTTP permet. L'étape 1 de la page du projet montre un serveur qui lit un tel corps."
        ));
    }
    let body = shorten(faulty.body.as_bytes(), 200);
    Some(text!(
        "Your shop has sent the correct payment {body}, and the bank has not answered \"{decision}\".",
        "Votre boutique a envoyé le paiement correct {body}, et la banque n'a pas répondu \"{decision}\"."
    ))
}
