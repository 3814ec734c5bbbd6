//! The stage in which two shops and two banks keep their state in one store.

use std::time::Duration;

use super::{
    BANK, PAYMENT, SECOND_BANK, SECOND_SHOP, SHOP,
    clients::{Client, payment_request},
    crowd,
    races::{self, crash_after_write},
    role,
};
use crate::stage::{Fault, Node, StageRun, Step, Trap};

const SHOPS: [usize; 2] = [SHOP, SECOND_SHOP];
const BANKS: [usize; 2] = [BANK, SECOND_BANK];
/// A crash is injected after each of a request's writes, up to this many.
const WRITES_MAX: usize = 3;

pub(super) fn shared_store(run: &StageRun<'_>) -> Step {
    run.step(1);
    start(run)?;
    let advice = text!(
        "Is the whole state kept in the store? Does each request read the state afresh, and write it back before \
         responding?",
        "Tout l'état est-il dans la base ? Chaque requête le relit-elle, et l'écrit-elle avant de répondre ?"
    );
    let (ada, bank) = share_requests(run).map_err(|stop| stop.advise(&advice))?;

    run.step(2);
    share_purchases(&ada, &bank)?;

    run.step(3);
    start(run)?;
    races::compare_and_set(run)?;

    run.step(4);
    let advice = text!(
        "A bank has crashed in the middle of a payment. Does a payment take more than one write to the store?",
        "Une banque est tombée au milieu d'un paiement. Celui-ci demande-t-il plus d'une écriture ?"
    );
    crash_bank(run).map_err(|stop| stop.advise(&advice))?;
    crash_shop(run)?;
    crowd::fill_baskets(run, &SHOPS, 1)?;
    crowd::share_card(run, &BANKS, 4)?;
    crowd::repeat_payments(run, &BANKS, 4)?;

    // Finally, kill everything but the store while purchases are pending, and erase the local files.
    let traps = lose_responses(run);
    let books = crowd::go_shopping(run, &SHOPS)?;
    run.kill(&[SHOP, BANK, SECOND_SHOP, SECOND_BANK]);
    drop(traps);
    for node in [SHOP, BANK] {
        run.wipe(node)?;
    }
    run.restart(&[SHOP, BANK])?;
    books.expect_balanced(&[SHOP])
}

fn start(run: &StageRun<'_>) -> Step {
    let node = |name, bank| role(name).env("STORE", "{n5}").env("BANK", bank).down();
    // Clear `CLUSTER`: if it were inherited from the learner's shell, the store would write to the class's cluster.
    let store = Node::supplied("store").env("CLUSTER", "");
    let [first, second] = ["{n2}", "{n4}"];
    run.start(&[
        node("shop", first),
        node("bank", first),
        node("shop", second),
        node("bank", second),
        store,
    ])?;
    run.say(text!(
        "n5 is a new, empty store. The shop n1 uses the bank n2, and the shop n3 uses the bank n4.",
        "n5 est une base neuve et vide. La boutique n1 paie à la banque n2, et la boutique n3 à la banque n4."
    ));
    run.restart(&[SHOP, BANK, SECOND_SHOP, SECOND_BANK])
}

fn lose_responses(run: &StageRun<'_>) -> [Trap; 2] {
    run.say(text!(
        "For a while, the banks' responses to the shops are lost.",
        "Pendant un moment, les réponses des banques aux boutiques se perdent."
    ));
    [0, 1].map(|index| run.trap(&[SHOPS[index]], BANKS[index], Fault::LoseResponse, PAYMENT))
}

/// Checks that each process sees the other's changes. Returns Ada, whose basket costs 30 cents, and a client of the
/// bank, whose card holds 900 cents.
fn share_requests<'a>(run: &'a StageRun<'a>) -> Step<(Client<'a>, Client<'a>)> {
    run.say(text!(
        "Once a process has confirmed a change, the other process must see that change on its next request.",
        "Dès qu'un processus a confirmé une modification, l'autre doit la voir à sa requête suivante."
    ));
    let bank = Client::new(run, BANK);
    bank.set_balance(1000)?;
    bank.at(SECOND_BANK).expect_balance(1000)?;
    for (id, amount, decision) in [("check-1", 100, "paid"), ("check-2", 2000, "declined")] {
        bank.expect_decision(&bank.payment(id, amount), decision)?;
        bank.at(SECOND_BANK).expect_balance(900)?;
        bank.at(SECOND_BANK).set_balance(5000)?;
        bank.at(SECOND_BANK).expect_decision(&bank.payment(id, amount), decision)?;
        bank.expect_balance(5000)?;
        bank.set_balance(900)?;
    }

    let ada = Client::new(run, SHOP).log_in("Ada")?;
    let there = ada.at(SECOND_SHOP);
    there.expect_basket("Ada", &[])?;
    there.animals("/animals")?;
    ada.choose_new("Félix II", 10)?;
    there.expect_for_sale("Félix II", 10)?;
    there.expect_basket("Ada", &["Félix II"])?;
    there.choose_new("Tom II", 20)?;
    ada.expect_basket("Ada", &["Félix II", "Tom II"])?;
    Ok((ada, bank))
}

/// Checks that a shop finishes the pending purchase of another shop that has crashed.
fn share_purchases(ada: &Client<'_>, bank: &Client<'_>) -> Step {
    let run = ada.run;
    let there = ada.at(SECOND_SHOP);
    let bob = ada.log_in("Bob")?;
    bob.choose("Tom II")?;
    let traps = lose_responses(run);
    let id = ada.buy()?;
    there.expect_pending(&id)?;
    there.expect_taken("Tom II")?;
    bob.expect_refusal(bob.purchase_request(), 409)?;
    bob.at(SECOND_SHOP).expect_basket("Bob", &[])?;

    let failure = text!(
        "No shop calls its bank. Does `settle` read the pending purchases from the store?",
        "Aucune boutique n'appelle sa banque. `settle` lit-elle les achats en attente dans la base ?"
    );
    run.wait_until(10, failure, || Ok(traps.iter().any(|trap| trap.hit_count() > 0)))?;

    // Kill n1 during its call to the bank, when it may have marked the purchase as in progress.
    let held = run.trap(&[SHOP], BANK, Fault::HoldResponse, PAYMENT);
    traps[0].release();
    races::wait_briefly(run, || Ok(held.hit_count() > 0))?;
    run.kill(&[SHOP]);
    drop((traps, held));

    run.say(text!(
        "The banks answer again. n3 must finish the purchase that n1 has recorded.",
        "Les banques répondent de nouveau. n3 doit terminer l'achat que n1 a enregistré."
    ));
    let advice = text!(
        "A shop must also finish the purchases of another shop that has crashed.",
        "Une boutique doit aussi terminer les achats d'une autre boutique tombée en panne."
    );
    there.expect_outcome(&id, "paid").map_err(|stop| stop.advise(&advice))?;
    bank.expect_balance(870)?;

    run.wipe(SHOP)?;
    let _unanswered = run.trap(&[SHOP], BANK, Fault::LoseResponse, PAYMENT);
    run.restart(&[SHOP])?;
    run.say(text!(
        "n1 gets no response from its bank, so it can only find the decision in the store.",
        "n1 ne reçoit aucune réponse de sa banque : il ne peut trouver la décision que dans la base."
    ));
    ada.expect_outcome(&id, "paid")?;
    ada.expect_taken("Tom II")
}

/// Crashes a bank after each write of a payment, and checks that a retry leaves the card charged exactly once.
fn crash_bank(run: &StageRun<'_>) -> Step {
    let bank = Client::new(run, BANK);
    for write in 1..=WRITES_MAX {
        bank.set_balance(1000)?;
        let payment = bank.payment(&format!("crash-{write}"), 100);
        if !crash_after_write(&bank, &payment_request(&payment), write)? {
            break;
        }

        run.say(text!(
            "The payment is repeated at n4. The new balance and the decision must have been written together.",
            "Le paiement est répété sur n4. Le nouveau solde et la décision doivent avoir été écrits ensemble."
        ));
        bank.at(SECOND_BANK).expect_decision(&payment, "paid")?;
        bank.at(SECOND_BANK).expect_balance(900)?;
        run.restart(&[BANK])?;
    }
    Ok(())
}

/// Crashes a shop after each write of a purchase, and checks that the animal ends up either for sale or paid for.
fn crash_shop(run: &StageRun<'_>) -> Step {
    for write in 1..=WRITES_MAX {
        let animal = format!("Lucky {write}");
        let card = format!("703{write}");
        let bank = Client::new(run, BANK).with_card(&card);
        let eve = bank.at(SHOP).log_in(&format!("Eve {write}"))?;
        bank.set_balance(1000)?;
        eve.choose_new(&animal, 100)?;
        if !crash_after_write(&eve, &eve.sign(eve.purchase_request()), write)? {
            break;
        }
        run.restart(&[SHOP])?;
        run.let_run(Duration::from_millis(600))?;

        let failure = text!(
            "After the crash, {animal} must either be for sale with nothing charged, or be sold with exactly one \
             charge. Reserve the animals and record the purchase in one write, and call the bank only afterwards.",
            "Après la panne, {animal} doit être soit en vente et non payé, soit vendu et payé une fois. Réservez les \
             animaux et enregistrez l'achat en une seule écriture, et n'appelez la banque qu'ensuite."
        );
        run.wait_until(10, failure, || {
            let is_sold = eve.offers(&animal)?.is_empty();
            let expected_balance = if is_sold { 900 } else { 1000 };
            Ok(bank.balance()? == expected_balance)
        })?;
    }
    Ok(())
}
