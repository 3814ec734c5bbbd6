//! The stage on interoperability: what every bank must do, and which responses every shop must handle.

use serde_json::json;

use super::{
    clients::{Client, payment_request},
    partner, role, start_pair,
};
use crate::stage::{Node, StageRun, Step};

pub(super) fn other_bank(run: &StageRun<'_>) -> Step {
    run.start(&[role("bank")])?;
    run.say(text!(
        "n1 is your bank, and the check acts as somebody else's shop.",
        "n1 est votre banque, et la vérification joue la boutique de quelqu'un d'autre."
    ));
    check_bank(&Client::new(run, 0))?;

    let advice = text!(
        "Look at the bank's responses below: the protocol allows them all.",
        "Regardez les réponses de la banque ci-dessous : le protocole les permet toutes."
    );
    check_shop(run).map_err(|stop| stop.advise(&advice))?;
    if run.has_partner() { partner::check(run) } else { Ok(()) }
}

/// Tests the learner's shop against the supplied bank. That bank varies the form of its responses, and keeps a payment
/// pending until its card exists.
fn check_shop(run: &StageRun<'_>) -> Step {
    let (ada, bank) = start_pair(run, Node::supplied("other_bank"))?;
    run.say(text!(
        "This bank is supplied by the course, and varies its responses as far as the protocol allows. Only a status \
         from 200 to 299 with \"paid\" or \"declined\" is a decision.",
        "Cette banque est fournie par le cours, et varie ses réponses autant que le protocole le permet. Seul un \
         statut de 200 à 299 avec \"paid\" ou \"declined\" est une décision."
    ));

    bank.set_balance(1000)?;
    ada.expect_outcome(&ada.buy_new("Tom II", 300)?, "paid")?;
    ada.expect_taken("Tom II")?;

    run.say(text!(
        "The bank keeps answering \"pending\" for Bob's payment. That must not hold up Ada's next purchases.",
        "La banque répond sans cesse \"pending\" au paiement de Bob. Cela ne doit pas bloquer les achats suivants \
         d'Ada."
    ));
    let bob = ada.with_card("7009").log_in("Bob")?;
    let slow = bob.buy_new("Nemo II", 10)?;
    ada.expect_outcome(&ada.buy_new("Simba II", 5000)?, "declined")?;
    ada.expect_for_sale("Simba II", 5000)?;
    ada.expect_outcome(&ada.buy_new("Félix II", 100)?, "paid")?;
    bank.expect_balance(600)?;
    bob.expect_pending(&slow)?;
    bob.expect_taken("Nemo II")?;

    // Creating Bob's card lets the bank decide his payment.
    let bank = bank.with_card(&bob.card);
    bank.set_balance(100)?;
    bob.expect_outcome(&slow, "paid")?;
    bank.expect_balance(90)
}

/// Tests a bank with valid, repeated and malformed payments. All ids and cards are derived from the client's card, so
/// that several checks can share a bank.
pub(super) fn check_bank(bank: &Client<'_>) -> Step {
    let card = &bank.card;
    let other = bank.with_card(&format!("{}9", bank.card));
    let id = |name: &str| format!("Zoé's shop/{card}/{name}");
    let payment = |name, amount| bank.payment(&id(name), amount);
    let changed = |name, amount, field: &str, value| {
        let mut payment = payment(name, amount);
        payment[field] = value;
        payment
    };

    // The bank must ignore extra fields.
    bank.set_balance(1000)?;
    bank.expect_decision(&changed("a", 300, "note", json!("Rex")), "paid")?;
    bank.expect_decision(&payment("a", 300), "paid")?;
    bank.expect_decision(&changed("b", 900, "status", json!("paid")), "declined")?;
    bank.expect_decision(&other.payment(&id("c"), 10), "declined")?;

    // Reusing an id with another amount or card is an error.
    for (name, amount) in [("a", 300), ("b", 900)] {
        for body in [payment(name, 400), payment(name, 200), other.payment(&id(name), amount)] {
            bank.expect_refusal(payment_request(&body), 422)?;
        }
    }

    // Each field is sent with invalid values, and then omitted.
    for (field, values) in [
        ("amount", json!([-500, 0, 2.5, "300", true, null])),
        ("card", json!([7001, null])),
        ("id", json!([17, null])),
    ] {
        for value in values.as_array().into_iter().flatten() {
            bank.expect_refusal(payment_request(&changed("d", 300, field, value.clone())), 400)?;
        }
        let mut incomplete = payment("d", 300);
        if let Some(fields) = incomplete.as_object_mut() {
            fields.remove(field);
        }
        bank.expect_refusal(payment_request(&incomplete), 400)?;
    }
    bank.expect_refusal(payment_request(&other.payment(&id("d"), 0)), 400)?;

    // Ids are case-sensitive, so this is a new payment.
    bank.expect_decision(&payment("A", 1), "paid")?;
    bank.expect_balance(699)?;

    bank.run.say(text!(
        "The cards are topped up, and late copies of the payments arrive. No decision may change.",
        "Les cartes sont rechargées, et des copies tardives des paiements arrivent. Aucune décision ne doit changer."
    ));
    bank.set_balance(2000)?;
    other.set_balance(2000)?;
    bank.expect_decision(&payment("a", 300), "paid")?;
    bank.expect_decision(&payment("b", 900), "declined")?;
    bank.expect_decision(&other.payment(&id("c"), 10), "declined")?;
    bank.expect_refusal(payment_request(&other.payment(&id("a"), 300)), 422)?;
    bank.expect_balance(2000)
}
