//! Concurrent clients, spread over several nodes, and the invariants that must hold after their requests.

use super::{
    BANK,
    clients::{Client, animal_request, is_success},
};
use crate::stage::{Response, StageRun, Step};

/// The concurrent customers. More than four could overflow the listen backlog of Python's `http.server`, and macOS
/// would then reset connections.
const NAMES: [&str; 4] = ["Ali", "Bea", "Cyd", "Dan"];
const COUNT: usize = NAMES.len();
const CARDS: [&str; 2] = ["7010", "7011"];
const BALANCE: u64 = 100_000;

fn client<'a>(run: &'a StageRun<'a>, nodes: &[usize], index: usize) -> Client<'a> {
    Client::new(run, nodes[index % nodes.len()])
}

/// Checks that exactly one of the competing requests succeeded and all others got 409. Returns the winner's index.
pub(super) fn winner(
    run: &StageRun<'_>,
    route: &str,
    animal: &str,
    responses: &[Response],
) -> Step<usize> {
    let statuses: Vec<u16> = responses.iter().map(|response| response.status).collect();
    let is_alone = statuses.iter().filter(|status| **status != 409).count() == 1;
    if is_alone && let Some(index) = responses.iter().position(is_success) {
        return Ok(index);
    }
    Err(run.fail(text!(
            "Several `{route}` requests for {animal} came at the same time. Exactly one must succeed, and the others \
             must get 409, but the statuses were {statuses:?}. Can another request change the state between your check \
             and your write?",
            "Plusieurs `{route}` pour {animal} sont arrivés en même temps. Un seul doit réussir, et les autres \
             recevoir 409, mais les statuts étaient {statuses:?}. Une autre requête peut-elle modifier l'état entre \
             votre test et votre écriture ?"
        )))
}

/// Checks that concurrent logins, new animals and basket changes are neither lost nor duplicated.
pub(super) fn fill_baskets(run: &StageRun<'_>, shops: &[usize], rounds: usize) -> Step {
    run.say(text!(
        "Four clients at a time log in, add animals, and put them into Joe's basket. No change may be lost or \
         duplicated.",
        "Quatre clients à la fois se connectent, ajoutent des animaux et les mettent dans le panier de Joe. Aucune \
         modification ne doit être perdue ou dupliquée."
    ));
    let joe = client(run, shops, 0).log_in("Joe")?;
    let mut chosen = Vec::new();
    let window = |index: usize| joe.at(shops[index % shops.len()]);

    for round in 1..=rounds {
        let twin = format!("Pip {round}");
        let own = |index: usize| format!("Pip {round}-{index}");

        // First, all clients add and choose the same animal.
        let added =
            run.in_parallel(COUNT, |index| window(index).send(animal_request(&twin, 10)))?;
        winner(run, "POST /animals", &twin, &added)?;
        run.in_parallel(COUNT, |index| window(index).choose(&twin))?;

        // Then each client works with a different animal.
        run.in_parallel(COUNT, |index| {
            let name = format!("{} {round}", NAMES[index]);
            let customer = window(index).log_in(&name)?;
            customer.choose_new(&own(index), 10)?;
            customer.expect_basket(&name, &[&own(index)])
        })?;

        run.in_parallel(COUNT, |index| window(index).choose(&own(index)))?;
        chosen.extend([twin].into_iter().chain((0..COUNT).map(own)));
        joe.expect_basket("Joe", &chosen.iter().map(String::as_str).collect::<Vec<_>>())?;
    }
    Ok(())
}

/// Checks that concurrent payments with one card succeed exactly as long as its balance covers them.
pub(super) fn share_card(run: &StageRun<'_>, banks: &[usize], rounds: usize) -> Step {
    let bank = |index| client(run, banks, index).with_card("7020");
    for round in 0..rounds {
        let covered = round % COUNT + 1;
        let before = 100 * covered as u64 + 50;
        bank(0).set_balance(before)?;
        let pay =
            |index| bank(index).pay(&bank(index).payment(&format!("shared-{round}-{index}"), 100));
        let paid = run.in_parallel(COUNT, pay)?.iter().filter(|status| *status == "paid").count();
        let after = bank(round).balance()?;

        run.ensure(
            paid == covered && after == 50,
            text!(
                "Four payments of 100 cents came at the same time for a card with {before} cents. The bank should \
                 have accepted {covered} of them and left 50 cents, but it accepted {paid} and left {after}. Can \
                 another request change the balance between your check and your write?",
                "Quatre paiements de 100 centimes sont arrivés en même temps pour un solde de {before}. La banque en a \
                 accepté {paid}, et il reste {after}, au lieu de {covered} et 50. Une autre requête peut-elle modifier \
                 le solde entre votre test et votre écriture ?"
            ),
        )?;
    }
    Ok(())
}

/// Checks that a payment is charged once, even if its duplicates arrive concurrently.
pub(super) fn repeat_payments(run: &StageRun<'_>, banks: &[usize], rounds: u64) -> Step {
    run.say(text!(
        "Each payment of 10 cents now arrives four times at once, with the same id. It must be charged only once.",
        "Chaque paiement de 10 centimes arrive maintenant en quatre exemplaires simultanés, avec le même id. Il ne \
         doit compter qu'une fois."
    ));
    let bank = |index| client(run, banks, index).with_card("7021");
    bank(0).set_balance(10 * rounds)?;
    for round in 1..=rounds {
        let payment = bank(0).payment(&format!("copy-{round}"), 10);
        run.in_parallel(COUNT, |index| bank(index).expect_decision(&payment, "paid"))?;
        bank(0).expect_balance(10 * (rounds - round))?;
    }
    Ok(())
}

/// An accepted purchase of one animal.
struct Purchase<'a> {
    customer: Client<'a>,
    id: String,
    animal: String,
    price: u64,
}

/// The purchases that the shops have accepted, for comparison with the final state.
pub(super) struct Books<'a> {
    run: &'a StageRun<'a>,
    purchases: Vec<Purchase<'a>>,
}

/// Lets customers compete for animals, submit duplicate purchases and overspend. The purchases may still be pending
/// when this returns.
pub(super) fn go_shopping<'a>(run: &'a StageRun<'a>, shops: &[usize]) -> Step<Books<'a>> {
    run.say(text!(
        "Four customers shop at the same time: they compete for animals, and send some purchases several times.",
        "Quatre clients font leurs achats en même temps : ils se disputent des animaux, et envoient certains achats \
         plusieurs fois."
    ));
    for card in CARDS {
        Client::new(run, BANK).with_card(card).set_balance(BALANCE)?;
    }
    let customers = run.in_parallel(COUNT, |index| {
        client(run, shops, index).with_card(CARDS[index / 2]).log_in(NAMES[index])
    })?;

    let mut purchases = run.in_parallel(COUNT, |index| {
        let customer = customers[index].clone();
        let animal = format!("Solo {index}");

        // One customer overspends. The other prices are powers of two, so a card's balance shows which purchases were
        // charged.
        let price = if index == 1 { BALANCE + 1 } else { 1 << index };
        Ok(Purchase { id: customer.buy_new(&animal, price)?, customer, animal, price })
    })?;

    // Run fewer rounds with two shops, because each request then makes several calls to the store.
    for round in 0..6 / shops.len() {
        let animal = format!("Star {round}");
        let price = 16 << round;
        // In every third round, all requests come from one customer.
        let buyer = |index: usize| {
            customers[if round % 3 == 2 { 0 } else { index }].at(customers[index].node)
        };
        buyer(0).add_animal(&animal, price)?;
        run.in_parallel(COUNT, |index| buyer(index).choose(&animal))?;
        let responses =
            run.in_parallel(COUNT, |index| buyer(index).send(buyer(index).purchase_request()))?;

        let index = winner(run, "POST /purchases", &animal, &responses)?;
        let customer = buyer(index);
        purchases.push(Purchase {
            id: customer.purchase_id(&responses[index])?,
            customer,
            animal,
            price,
        });
    }
    Ok(Books { run, purchases })
}

impl Books<'_> {
    /// Checks the final state: the shops agree on each purchase, declined animals are for sale again, and each card was
    /// charged for exactly its paid purchases.
    pub(super) fn expect_balanced(&self, shops: &[usize]) -> Step {
        let run = self.run;
        for (index, Purchase { customer, id, animal, price }) in self.purchases.iter().enumerate() {
            run.ensure(
                self.purchases[..index].iter().all(|other| other.id != *id),
                text!(
                    "Two purchases have the id {id}. Generate ids at random, like tokens.",
                    "Deux achats ont l'id {id}. Tirez-le au hasard, comme un jeton."
                ),
            )?;
            for customer in shops.iter().map(|shop| customer.at(*shop)) {
                if *price > BALANCE {
                    customer.expect_outcome(id, "declined")?;
                    customer.expect_for_sale(animal, *price)?;
                } else {
                    customer.expect_outcome(id, "paid")?;
                    customer.expect_taken(animal)?;
                }
            }
        }

        for card in CARDS {
            let paid = self
                .purchases
                .iter()
                .filter(|purchase| purchase.customer.card == card && purchase.price <= BALANCE);
            let prices: Vec<u64> = paid.map(|purchase| purchase.price).collect();
            run.say(text!(
                "The card {card} began with {BALANCE} cents, and its paid purchases have cost {prices:?}.",
                "La carte {card} avait {BALANCE} centimes, et ses achats payés ont coûté {prices:?}."
            ));
            Client::new(run, BANK)
                .with_card(card)
                .expect_balance(BALANCE - prices.iter().sum::<u64>())?;
        }
        Ok(())
    }
}
