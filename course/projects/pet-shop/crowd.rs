//! Clients who send their requests at the same time, spread over some nodes, and what must hold afterwards.

use super::{
    BANK,
    clients::{Client, animal_request, is_success},
};
use crate::stage::{Response, StageRun, Step};

/// More would overflow the backlog of Python's `http.server`, and macOS then resets connections.
const NAMES: [&str; 4] = ["Ali", "Bea", "Cyd", "Dan"];
const COUNT: usize = NAMES.len();
const CARDS: [&str; 2] = ["7010", "7011"];
const BALANCE: u64 = 100_000;

fn client<'a>(run: &'a StageRun<'a>, nodes: &[usize], index: usize) -> Client<'a> {
    Client::new(run, nodes[index % nodes.len()])
}

/// The index of the only request about this animal that has succeeded. All others must have got 409.
pub(super) fn winner(
    run: &StageRun<'_>,
    route: &str,
    animal: &str,
    responses: &[Response],
) -> Step<usize> {
    let statuses: Vec<u16> = responses.iter().map(|it| it.status).collect();
    let is_alone = statuses.iter().filter(|it| **it != 409).count() == 1;
    responses.iter().position(is_success).filter(|_| is_alone).ok_or_else(|| {
        run.fail(text!(
            "Several `{route}` for {animal} came at the same time. Exactly one must succeed, and the others get 409, \
             but the statuses were {statuses:?}. Can another request change the state between your test and your \
             write?",
            "Plusieurs `{route}` pour {animal} sont arrivés en même temps. Un seul doit réussir, et les autres \
             recevoir 409, mais les statuts étaient {statuses:?}. Une autre requête peut-elle modifier l'état entre \
             votre test et votre écriture ?"
        ))
    })
}

/// No login, animal or choice is lost or doubled.
pub(super) fn fill_baskets(run: &StageRun<'_>, shops: &[usize], rounds: usize) -> Step {
    run.say(text!(
        "Four clients at a time log in, add animals, and put them into Joe's basket. No change may be lost or doubled.",
        "Quatre clients à la fois se connectent, ajoutent des animaux et les mettent dans le panier de Joe. Aucune \
         modification ne doit être perdue ou doublée."
    ));
    let joe = client(run, shops, 0).log_in("Joe")?;
    let mut chosen = Vec::new();
    let window = |index: usize| joe.at(shops[index % shops.len()]);
    for round in 1..=rounds {
        let twin = format!("Pip {round}");
        let own = |index: usize| format!("Pip {round}-{index}");
        let added =
            run.in_parallel(COUNT, |index| window(index).send(animal_request(&twin, 10)))?;
        winner(run, "POST /animals", &twin, &added)?;
        run.in_parallel(COUNT, |index| window(index).choose(&twin))?;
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

/// A card pays as much as it holds, and no more.
pub(super) fn share_card(run: &StageRun<'_>, banks: &[usize], rounds: usize) -> Step {
    let bank = |index| client(run, banks, index).with_card("7020");
    for round in 0..rounds {
        let covered = round % COUNT + 1;
        let before = 100 * covered as u64 + 50;
        bank(0).set_balance(before)?;
        let pay =
            |index| bank(index).pay(&bank(index).payment(&format!("shared-{round}-{index}"), 100));
        let paid = run.in_parallel(COUNT, pay)?.iter().filter(|it| *it == "paid").count();
        let after = bank(round).balance()?;
        run.ensure(
            paid == covered && after == 50,
            text!(
                "Four payments of 100 cents came at the same time for a card with {before}. The bank has paid {paid}, \
                 and the balance is {after}; that should be {covered} and 50. Can another request change the balance \
                 between your test and your write?",
                "Quatre paiements de 100 centimes sont arrivés en même temps pour un solde de {before}. La banque en a \
                 accepté {paid}, et il reste {after}, au lieu de {covered} et 50. Une autre requête peut-elle modifier \
                 le solde entre votre test et votre écriture ?"
            ),
        )?;
    }
    Ok(())
}

/// Copies of a payment count once, even if they overlap.
pub(super) fn repeat_payments(run: &StageRun<'_>, banks: &[usize], rounds: u64) -> Step {
    run.say(text!(
        "Each payment of 10 cents now arrives four times at once, with the same id. It must count once.",
        "Chaque paiement de 10 centimes arrive maintenant en quatre exemplaires simultanés, avec le même id. Il ne \
         doit compter qu'une fois."
    ));
    let bank = |index| client(run, banks, index).with_card("7021");
    bank(0).set_balance(10 * rounds)?;
    (1..=rounds).try_for_each(|round| {
        let payment = bank(0).payment(&format!("copy-{round}"), 10);
        run.in_parallel(COUNT, |index| bank(index).expect_decision(&payment, "paid"))?;
        bank(0).expect_balance(10 * (rounds - round))
    })
}

/// An accepted purchase of one animal.
struct Purchase<'a> {
    customer: Client<'a>,
    id: String,
    animal: String,
    price: u64,
}

/// What the customers have been told.
pub(super) struct Books<'a> {
    run: &'a StageRun<'a>,
    purchases: Vec<Purchase<'a>>,
}

/// Customers compete for animals, click several times, and overspend. The purchases may still be pending afterwards.
pub(super) fn go_shopping<'a>(run: &'a StageRun<'a>, shops: &[usize]) -> Step<Books<'a>> {
    run.say(text!(
        "Four customers shop at the same time: they compete for animals, and send some purchases several times.",
        "Quatre clients font leurs achats en même temps : ils se disputent des animaux, et envoient certains achats \
         plusieurs fois."
    ));
    CARDS.iter().try_for_each(|it| Client::new(run, BANK).with_card(it).set_balance(BALANCE))?;
    let customers = run.in_parallel(COUNT, |index| {
        client(run, shops, index).with_card(CARDS[index / 2]).log_in(NAMES[index])
    })?;
    let mut purchases = run.in_parallel(COUNT, |index| {
        let customer = customers[index].clone();
        let animal = format!("Solo {index}");
        let price = if index == 1 { BALANCE + 1 } else { 1 << index };
        Ok(Purchase { id: customer.buy_new(&animal, price)?, customer, animal, price })
    })?;
    // With two shops, each request costs several calls to the store.
    for round in 0..6 / shops.len() {
        let animal = format!("Star {round}");
        let price = 16 << round;
        // In each third round, all requests come from one customer.
        let buyer = |index: usize| {
            customers[if round % 3 == 2 { 0 } else { index }].at(customers[index].node)
        };
        buyer(0).add_animal(&animal, price)?;
        run.in_parallel(COUNT, |index| buyer(index).choose(&animal))?;
        let responses =
            run.in_parallel(COUNT, |it| buyer(it).send(buyer(it).purchase_request()))?;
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
    /// At rest, the shops agree on each purchase, sell just the unpaid animals, and each card has paid for the others.
    pub(super) fn expect_balanced(&self, shops: &[usize]) -> Step {
        let run = self.run;
        for (index, Purchase { customer, id, animal, price }) in self.purchases.iter().enumerate() {
            run.ensure(
                self.purchases[..index].iter().all(|other| other.id != *id),
                text!(
                    "Two purchases have the id {id}. Make it random, like a token.",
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
        CARDS.into_iter().try_for_each(|card| {
            let paid = self.purchases.iter().filter(|it| it.customer.card == card && it.price <= BALANCE);
            let prices: Vec<u64> = paid.map(|it| it.price).collect();
            run.say(text!(
                "The card {card} began with {BALANCE} cents, and its paid purchases have cost {prices:?}.",
                "La carte {card} avait {BALANCE} centimes, et ses achats payés ont coûté {prices:?}."
            ));
            Client::new(run, BANK).with_card(card).expect_balance(BALANCE - prices.iter().sum::<u64>())
        })
    }
}
