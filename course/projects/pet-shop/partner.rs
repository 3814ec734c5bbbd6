//! Tests the learner's shop with a classmate's bank. A failure names the side that is at fault.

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
    // Use a random card, because a running bank remembers earlier checks and may be serving other learners.
    let card = format!("7{:014}", RandomState::new().hash_one(()) % 10_u64.pow(14));
    let ada = ada.with_card(&card);
    let bank = bank.with_card(&card);
    run.blaming(BANK, check_bank(&bank).and_then(|()| bank.set_balance(1000)))?;

    buy(&ada, "Tom II", 300, "paid", || Ok(()))?;
    buy(&ada, "Simba II", 5000, "declined", || Ok(()))?;

    run.say(text!(
        "The bank's next response is lost.",
        "La prochaine réponse de la banque se perd."
    ));
    let trap = run.trap(&[SHOP], BANK, Fault::LoseResponse, PAYMENT);
    buy(&ada, "Félix II", 10, "paid", move || {
        let failure = text!("The payment gets no response.", "Le paiement reste sans réponse.");
        run.wait_until(10, failure, || Ok(trap.hit_count() > 0))
    })?;

    // The shop's payments were all correct, so a wrong balance is the bank's fault.
    run.blaming(BANK, bank.expect_balance(690))
}

fn parse(body: &str) -> Value {
    serde_json::from_str(body).unwrap_or_default()
}

/// Buys an animal, and judges both sides by what they have sent each other.
fn buy(
    ada: &Client<'_>,
    animal: &str,
    price: u64,
    decision: &str,
    meanwhile: impl FnOnce() -> Step,
) -> Step {
    let run = ada.run;
    let began = ada.run.elapsed();
    let id = ada.buy_new(animal, price)?;
    let result = meanwhile().and_then(|()| ada.expect_outcome(&id, decision));

    let mut attempts = run.exchanges(SHOP, BANK);
    // If a bank answers without reading the body, the recorded body may be incomplete. The shop is not blamed for that.
    let is_cut = |attempt: &Exchange| parse(&attempt.body).is_null();
    attempts.retain(|attempt| attempt.time >= began && attempt.request == PAYMENT);
    attempts.retain(|attempt| is_cut(attempt) || parse(&attempt.body)["amount"] == price);

    let expected = ada.payment(&id, price);
    let is_right = |attempt: &Exchange| {
        ["id", "card", "amount"].iter().all(|key| parse(&attempt.body)[key] == expected[key])
    };
    run.ensure(
        !attempts.is_empty() && attempts.iter().all(|attempt| is_cut(attempt) || is_right(attempt)),
        text!(
            "The problem is in your shop: each attempt to pay for {animal} should have sent {expected}.",
            "Le problème vient de votre boutique : chaque tentative de payer {animal} aurait dû envoyer {expected}."
        ),
    )?;

    if !result.as_ref().is_err_and(Stop::is_failure) {
        return result;
    }

    // The shop sent correct requests, so examine the responses, except those that the check dropped.
    attempts.retain(|attempt| attempt.fault.is_none());
    match find_fault_of_bank(&attempts, decision) {
        Some(reason) => run.blaming(BANK, Err(run.fail(reason))),
        None => Err(run.fail(text!(
            "The problem is in your shop. The bank's responses follow the protocol, and yet the purchase of {animal} \
             has not ended as \"{decision}\". Does the shop understand them, and retry until it gets a decision?",
            "Le problème vient de votre boutique. Les réponses de la banque respectent le protocole, et pourtant \
             l'achat de {animal} n'a pas fini dans l'état \"{decision}\". La boutique les comprend-elle, et \
             redemande-t-elle jusqu'à obtenir une décision ?"
        ))),
    }
}

/// Describes the bank's mistake, if it breaks the protocol or never decides although the shop keeps asking.
fn find_fault_of_bank(attempts: &[Exchange], decision: &str) -> Option<Translated> {
    let says = |attempt: &Exchange, status: &str| {
        matches!(attempt.status, Some(200..300)) && parse(&attempt.response)["status"] == status
    };
    let is_allowed = |attempt: &Exchange| {
        matches!(attempt.status, None | Some(500..))
            || says(attempt, "pending")
            || says(attempt, decision)
    };
    let never_decides =
        attempts.len() >= 3 && !attempts.iter().any(|attempt| says(attempt, decision));

    let faulty = match attempts.iter().find(|attempt| !is_allowed(attempt)) {
        Some(attempt) => attempt,
        None if never_decides => &attempts[0],
        None => return None,
    };
    if faulty.headers.iter().any(|header| header.to_lowercase().starts_with("transfer-encoding:")) {
        return Some(text!(
            "The bank fails to process a valid payment that your shop has sent in chunks, without `Content-Length`. \
             HTTP allows that. Stage 1 of the project's page has a server that reads such a body.",
            "La banque ne traite pas un paiement correct que votre boutique a envoyé par morceaux, sans \
             `Content-Length`, ce que HTTP permet. L'étape 1 de la page du projet montre un serveur qui lit un tel \
             corps."
        ));
    }

    let body = shorten(faulty.body.as_bytes(), 200);
    Some(text!(
        "Your shop has sent the correct payment {body}, and the bank has not answered \"{decision}\".",
        "Votre boutique a envoyé le paiement correct {body}, et la banque n'a pas répondu \"{decision}\"."
    ))
}
