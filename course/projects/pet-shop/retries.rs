//! The stage in which the bank's responses are lost, and the shop must retry.

use std::time::Duration;

use chaos::Scenario;

use super::{
    BANK, PAYMENT, SECOND_BANK, SECOND_SHOP, SHOP,
    clients::{Client, choice_request},
    crowd, role, shop,
};
use crate::stage::{Fault, StageRun, Step};

/// How many consecutive responses to one payment are lost.
const LOST_COUNT: usize = 12;
/// How many seconds two retries may take: twice the pause that the instructions allow, plus a margin.
const TWO_PAUSES_S: u64 = 3;
/// How many seconds a request's timeout and the following pause may take, including a margin.
const TIMEOUT_AND_PAUSE_S: u64 = 4;

const PAYMENTS: &str = r#"
workload = "payments"
timeout = "5s"
[client]
setup = 'POST /cards {"card": "7001", "balance": 10000000}'
pay = 'POST /payments {"id": "{payment}", "card": "7001", "amount": {amount}}'
read = "GET /cards/7001"
declined = '"declined"'
unknown = '"pending"'
"#;

pub(super) fn lost_response(run: &StageRun<'_>) -> Step {
    run.start(&[shop(), role("bank"), role("shop").down(), role("bank").down()])?;
    run.say(text!("n1 is the shop, and n2 is the bank.", "n1 est la boutique, et n2 la banque."));
    let ada = Client::new(run, SHOP).log_in("Ada")?;
    let bank = Client::new(run, BANK);

    let advice = text!(
        "Does the bank remember every `id` permanently, and look it up before anything else?",
        "La banque retient-elle chaque `id` pour toujours, et le cherche-t-elle avant toute chose ?"
    );
    decide_once(&bank).map_err(|stop| stop.advise(&advice))?;

    let (eve, waiting) = buy_without_bank(run)?;
    let settled = lose_responses(&ada)?;
    bank.expect_balance(890)?;

    // Allow one more attempt, which may already be in flight. Two attempts mean that the shop has not stopped.
    let repeated = run.trap(&[SHOP], BANK, Fault::LoseResponse, &settled);
    run.let_run(Duration::from_millis(1200))?;
    run.ensure(
        repeated.hit_count() < 2,
        text!(
            "The shop keeps sending a purchase that is already paid. Send only pending purchases to the bank.",
            "La boutique continue d'envoyer un achat déjà payé. Seuls les achats en attente vont à la banque."
        ),
    )?;
    drop(repeated);

    lose_requests(&ada)?;
    bank.expect_balance(880)?;

    crowd::repeat_payments(run, &[BANK], 20)?;
    run.say(text!(
        "The bank's responses are lost again.",
        "Les réponses de la banque se perdent de nouveau."
    ));
    let trap = run.trap(&[SHOP], BANK, Fault::LoseResponse, "");
    let books = crowd::go_shopping(run, &[SHOP])?;
    drop(trap);
    say_answered(run);
    books.expect_balanced(&[SHOP])?;
    crowd::share_card(run, &[BANK], 60)?;

    run.say(text!(
        "A late copy of the very first payment arrives. The bank must still remember it.",
        "Une copie tardive du tout premier paiement arrive. La banque doit encore s'en souvenir."
    ));
    bank.expect_decision(&bank.payment("check-1", 50), "paid")?;
    bank.expect_balance(880).map_err(|stop| stop.advise(&advice))?;

    start_bank_late(&eve, &waiting)?;
    run.trial(&[role("bank")], Scenario::NoFault, PAYMENTS)
}

fn say_answered(run: &StageRun<'_>) {
    run.say(text!(
        "From now on, the shop's new requests are answered.",
        "Désormais, les nouvelles requêtes de la boutique reçoivent leur réponse."
    ));
}

/// Checks that the bank repeats its first decision for a repeated payment. Leaves 900 cents on the card.
fn decide_once(bank: &Client<'_>) -> Step {
    bank.run.say(text!(
        "The bank receives some payments several times. It must repeat its first decision, whatever the balance is \
         now.",
        "La banque reçoit certains paiements plusieurs fois. Elle doit répéter sa première décision, quel que soit le \
         solde actuel."
    ));
    bank.set_balance(100)?;
    for (id, decision, balance) in [
        ("check-1", "paid", 50),
        ("check-1", "paid", 50),
        ("check-2", "paid", 0),
        ("check-1", "paid", 0),
        ("check-3", "declined", 0),
        ("check-3", "declined", 0),
    ] {
        bank.expect_decision(&bank.payment(id, 50), decision)?;
        bank.expect_balance(balance)?;
    }

    bank.set_balance(900)?;
    bank.expect_decision(&bank.payment("check-2", 50), "paid")?;
    bank.expect_decision(&bank.payment("check-3", 50), "declined")?;
    bank.expect_balance(900)
}

/// Starts a purchase at a shop whose bank is down, and returns the customer and the purchase's id. The rest of the
/// stage runs during this outage, so testing a long outage takes no extra time.
fn buy_without_bank<'a>(run: &'a StageRun<'a>) -> Step<(Client<'a>, String)> {
    // Bypass the proxy, so that connections to the dead bank are refused. The proxy would accept them.
    run.set_env(SECOND_SHOP, "BANK", &format!("127.0.0.1:{}", run.port(SECOND_BANK)));
    run.say(text!(
        "n3 is another shop. Its bank, n4, is down, so connections to it are refused.",
        "n3 est une autre boutique. Sa banque, n4, est arrêtée : les connexions sont donc refusées."
    ));
    run.restart(&[SECOND_SHOP])?;
    let eve = Client::new(run, SECOND_SHOP).with_card("4242").log_in("Eve")?;
    let id = eve.buy_new("Nemo II", 10)?;
    run.let_run(Duration::from_millis(600))?;
    eve.expect_pending(&id)?;
    Ok((eve, id))
}

fn start_bank_late(eve: &Client<'_>, id: &str) -> Step {
    let run = eve.run;
    run.say(text!(
        "All this time, Eve's purchase at n3 has been waiting for the bank n4, which refuses connections.",
        "Pendant tout ce temps, l'achat d'Eve sur n3 a attendu la banque n4, qui refuse les connexions."
    ));
    eve.expect_pending(id)?;
    eve.expect_taken("Nemo II")?;

    run.restart(&[SECOND_BANK])?;
    // A new bank may not know the card, so either outcome is valid as long as the shop and the bank agree.
    eve.outcome(id)?;
    let decision = Client::new(run, SECOND_BANK).pay(&eve.payment(id, 10))?;
    eve.expect_outcome(id, decision.as_str().unwrap_or_default())
}

/// Checks that the shop retries while the bank's responses are lost. Returns the id of the purchase, which costs 10
/// cents.
fn lose_responses(ada: &Client<'_>) -> Step<String> {
    let run = ada.run;
    let bob = ada.log_in("Bob")?;
    run.say(text!(
        "n2 receives the requests of n1, but each connection breaks before the response gets back.",
        "n2 reçoit les requêtes de n1, mais chaque connexion se coupe avant le retour de la réponse."
    ));
    let trap = run.trap(&[SHOP], BANK, Fault::LoseResponse, PAYMENT);
    bob.choose_new("Tom II", 10)?;
    ada.choose("Tom II")?;
    let id = ada.buy()?;

    while let count @ ..LOST_COUNT = trap.hit_count() {
        let failure = text!(
            "The shop has received no answer from the bank, but does not keep asking at least once a second. Its \
             retries have stopped or slowed down.",
            "La boutique n'a pas de réponse de la banque, mais ne redemande pas au moins une fois par seconde. Ses \
             tentatives ont cessé ou se sont espacées."
        );
        // Allow more time for the first call, which may have to load an HTTP client.
        let seconds = if count == 0 { 10 } else { TWO_PAUSES_S };
        let asked = run.wait_until(seconds, failure, || Ok(trap.hit_count() >= count + 2));
        let total = trap.hit_count();
        let attempts =
            text!("Total number of attempts: {total}.", "Nombre total de tentatives : {total}.");

        // If the shop has guessed an outcome, report that rather than the missing retries.
        ada.expect_pending(&id)?;
        asked.map_err(|stop| stop.advise(&attempts))?;
    }
    ada.expect_taken("Tom II")?;
    ada.expect_basket("Ada", &[])?;

    run.say(text!(
        "Bob wants Tom II too, who is reserved by Ada's pending purchase. Ada chooses her next animal.",
        "Bob veut lui aussi Tom II, que l'achat en attente d'Ada a réservé. Ada choisit son prochain animal."
    ));
    bob.expect_refusal(bob.purchase_request(), 409)?;
    bob.expect_refusal(choice_request("Tom II"), 404)?;
    ada.choose_new("Félix II", 10)?;

    drop(trap);
    say_answered(run);
    ada.expect_outcome(&id, "paid")?;
    ada.expect_basket("Ada", &["Félix II"])?;
    Ok(id)
}

/// Lets Ada buy her basket while requests to the bank go unanswered. The shop must time out and retry.
fn lose_requests(ada: &Client<'_>) -> Step {
    let run = ada.run;
    run.say(text!(
        "The shop's requests to the bank vanish. Their connections stay open, and no response will ever come.",
        "Les requêtes de la boutique à la banque se perdent. Leurs connexions restent ouvertes, et aucune réponse \
         n'arrivera jamais."
    ));
    let trap = run.trap(&[SHOP], BANK, Fault::LoseRequest, PAYMENT);
    let id = promptly(run, || ada.buy())?;

    let failure = text!(
        "The purchase stays pending, and the shop does not retry in time. It must wait at most 2 seconds for a \
         response, and try again within a second. Does the call have that timeout, and does the loop continue after a \
         timeout?",
        "L'achat reste en attente, et la boutique ne redemande pas à temps. Elle doit attendre une réponse 2 secondes \
         au plus, puis réessayer dans la seconde. L'appel a-t-il ce délai, et la boucle y survit-elle ?"
    );
    run.wait_until(TIMEOUT_AND_PAUSE_S, failure.clone(), || Ok(trap.hit_count() > 0))?;
    promptly(run, || ada.expect_pending(&id))?;
    promptly(run, || ada.add_animal("Zaza II", 10))?;
    let asked = run.wait_until(TIMEOUT_AND_PAUSE_S, failure, || Ok(trap.hit_count() > 1));
    ada.expect_pending(&id).and(asked)?;

    drop(trap);
    say_answered(run);
    ada.expect_outcome(&id, "paid")
}

/// Runs a customer's request, and fails if it takes so long that the shop must have waited for the bank.
fn promptly<T>(run: &StageRun<'_>, act: impl FnOnce() -> Step<T>) -> Step<T> {
    let began = run.fair_time();
    let result = act()?;
    let failure = text!(
        "While the bank is not responding, the shop has kept a customer waiting for over a second. Call the bank only \
         in the background, and outside any lock.",
        "Pendant que la banque ne répond pas, la boutique a fait attendre un client plus d'une seconde. N'appelez la \
         banque qu'en arrière-plan, et hors de tout verrou."
    );
    run.ensure(run.fair_time() < began + Duration::from_millis(1100), failure)?;
    Ok(result)
}
