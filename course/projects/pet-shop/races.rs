//! Deterministic write conflicts in the store: one write is held back until another has overtaken it.

use std::{
    panic,
    thread::{self, ScopedJoinHandle},
    time::Duration,
};

use chaos::node_name;
use serde_json::json;

use super::{
    BANK, PAYMENT, SECOND_BANK, SECOND_SHOP, SHOP, STORE,
    clients::{Client, animal_request},
    crowd::winner,
};
use crate::stage::{Fault, Request, StageRun, Step, Trap};

const WRITE: &str = "PUT ";
/// The maximum time for which a write is held back. Without a limit, a program that keeps a lock in the store would
/// hang, because the held write may be the one that releases the lock.
const HOLD_TIME_MAX: Duration = Duration::from_millis(1500);
/// How many consecutive conflicts one request must survive, provided that it retries promptly.
const CONFLICT_COUNT: usize = 12;

/// Waits briefly for a condition that a correct program may never meet, and returns whether it was met.
pub(super) fn wait_briefly(run: &StageRun<'_>, holds: impl FnMut() -> Step<bool>) -> Step<bool> {
    run.wait_at_most(HOLD_TIME_MAX, holds)
}

fn join<T>(thread: ScopedJoinHandle<'_, T>) -> T {
    thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause))
}

fn hold_writes(run: &StageRun<'_>, node: usize) -> Trap {
    run.trap(&[node], STORE, Fault::HoldRequest, WRITE)
}

/// Waits until the trap catches something or the request ends. Returns true if the request is still in progress.
fn is_caught<T>(run: &StageRun<'_>, trap: &Trap, request: &ScopedJoinHandle<'_, T>) -> bool {
    while trap.hit_count() == 0 && !request.is_finished() {
        run.sleep(Duration::from_millis(5));
    }
    !request.is_finished()
}

/// Runs `act` while `trap` holds a write, and then releases the write.
fn overtake<T: Send>(
    run: &StageRun<'_>,
    trap: Trap,
    act: impl FnOnce() -> Step<T> + Send,
) -> Step<T> {
    thread::scope(|scope| {
        let acting = scope.spawn(act);
        let waited = wait_briefly(run, || Ok(acting.is_finished()));
        drop(trap);
        waited.and_then(|_| join(acting))
    })
}

/// Runs `act` for both clients. The second client runs after the first client's node has read the store, but before
/// that node's write arrives.
fn race<'a, T: Send>(
    clients: [&Client<'a>; 2],
    act: impl Fn(&Client<'a>, usize) -> Step<T> + Sync,
) -> Step<[T; 2]> {
    let run = clients[0].run;
    let [slow, fast] = clients.map(|client| node_name(client.node));
    run.say(text!(
        "The next write by {slow} is delayed, and a write by {fast} overtakes it. {slow} must not overwrite the \
         change that {fast} made.",
        "La prochaine écriture de {slow} est retardée, et une écriture de {fast} la devance. {slow} ne doit pas \
         écraser la modification de {fast}."
    ));

    let trap = hold_writes(run, clients[0].node);
    thread::scope(|scope| {
        let first = scope.spawn(|| act(clients[0], 0));
        is_caught(run, &trap, &first);
        let second = overtake(run, trap, || act(clients[1], 1));
        Ok([join(first)?, second?])
    })
}

/// Sends a request, and kills the node as soon as its write number `write` (from 1) has reached the store. Returns
/// false if the request makes fewer writes.
pub(super) fn crash_after_write(
    client: &Client<'_>,
    request: &Request,
    write: usize,
) -> Step<bool> {
    let run = client.run;
    let node = client.node;
    let name = node_name(client.node);
    let hold = || run.trap(&[node], STORE, Fault::HoldResponse, WRITE);
    let mut trap = hold();
    thread::scope(|scope| {
        let sending = scope.spawn(|| run.http(node, request));
        for _ in 1..write {
            is_caught(run, &trap, &sending);

            // Replacing the trap releases this write's response, and catches the next.
            trap = hold();
        }
        if !is_caught(run, &trap, &sending) {
            return join(sending).map(|_| false);
        }

        run.say(text!(
            "While {name} handles this request, its write number {write} reaches the store.",
            "L'écriture numéro {write} de {name} pour cette requête a atteint la base."
        ));
        run.kill(&[node]);
        Ok(true)
    })
}

/// Makes each kind of write lose a race. The store must be empty at the start.
pub(super) fn compare_and_set(run: &StageRun<'_>) -> Step {
    let [bank, shop] = [BANK, SHOP].map(|node| Client::new(run, node));
    let advice = text!(
        "Two processes have created the same key at once. After 404, write with `If-None-Match: *`. After 412, \
         read the state again and repeat the whole change.",
        "Deux processus ont créé la même clé en même temps. Après un 404, écrivez avec `If-None-Match: *`. Après \
         un 412, relisez l'état et refaites toute la modification."
    );
    let customers =
        create_cards(&bank, ["7001", "7002"]).and_then(|()| log_in(&shop, ["Ada", "Bob"]));
    let [ada, bob] = customers.map_err(|stop| stop.advise(&advice))?;

    let advice = text!(
        "Two writes conflicted. Each write must send `If-Match` with the version of the state that it was based on. \
         After a 412, read the state again and repeat your checks too.",
        "Deux écritures étaient en concurrence. Chacune doit porter dans `If-Match` la version sur laquelle ses \
         tests ont été faits, et après un 412 il faut aussi refaire ces tests."
    );
    race_requests(&bank, &ada, &bob).map_err(|stop| stop.advise(&advice))?;

    let advice = text!(
        "The state has changed while `settle` was running. `settle` must record a decision with a new `update`, and \
         recording a decision twice must do no harm.",
        "L'état a changé pendant que `settle` travaillait. Elle doit noter une décision par un nouvel `update`, et \
         la noter deux fois doit être sans conséquence."
    );
    record_decision_late(&ada, &bob)
        .and_then(|()| decline_twice(&ada))
        .map_err(|stop| stop.advise(&advice))?;
    bank.expect_balance(290)?;

    let advice = text!(
        "One request received 412 many times in a row. Does `update` give up?",
        "Une requête a reçu 412 de nombreuses fois de suite. `update` abandonne-t-elle ?"
    );
    keep_losing(&bank, &shop).map_err(|stop| stop.advise(&advice))
}

/// Races each kind of client request. Afterwards, both baskets hold an animal for 10 cents, and the card holds 300
/// cents.
fn race_requests<'a>(bank: &Client<'_>, ada: &Client<'a>, bob: &Client<'a>) -> Step {
    spend_twice(bank)?;
    sell_twice(ada, bob)?;
    bank.expect_balance(300)?;
    create_cards(bank, ["7003", "7004"])?;
    log_in(ada, ["Max", "Zoé"])?;
    let added = race([ada, bob], |client, _| client.send(animal_request("Nemo II", 10)))?;
    winner(ada.run, "POST /animals", "Nemo II", &added)?;
    race([ada, bob], |client, _| client.choose("Nemo II"))?;
    ada.expect_basket("Ada", &["Nemo II"])?;
    bob.expect_basket("Bob", &["Nemo II"])
}

fn keep_losing(bank: &Client<'_>, shop: &Client<'_>) -> Step {
    let card = |index| format!("71{index}");
    let animal = |index| format!("Ant {index}");
    let count =
        lose_repeatedly(bank, |client, index| client.with_card(&card(index)).set_balance(5))?;
    for index in [0, count] {
        bank.with_card(&card(index)).expect_balance(5)?;
    }

    let count = lose_repeatedly(shop, |client, index| client.add_animal(&animal(index), 5))?;
    for index in [0, count] {
        shop.expect_for_sale(&animal(index), 5)?;
    }
    Ok(())
}

fn create_cards(bank: &Client<'_>, cards: [&str; 2]) -> Step {
    race([bank, &bank.at(SECOND_BANK)], |client, index| {
        client.with_card(cards[index]).set_balance(1000)?;
        // This catches a response that is sent before its write has succeeded.
        client.at(SECOND_BANK).with_card(cards[index]).expect_balance(1000)
    })?;
    for card in cards {
        bank.with_card(card).expect_balance(1000)?;
    }
    Ok(())
}

fn log_in<'a>(shop: &Client<'a>, names: [&str; 2]) -> Step<[Client<'a>; 2]> {
    let customers = race([shop, &shop.at(SECOND_SHOP)], |client, index| {
        let customer = client.log_in(names[index])?;
        customer.at(SECOND_SHOP).expect_basket(names[index], &[])?;
        Ok(customer)
    })?;
    customers[1].expect_basket(names[1], &[])?;
    Ok(customers)
}

fn spend_twice(bank: &Client<'_>) -> Step {
    let banks = [bank, &bank.at(SECOND_BANK)];
    let decisions =
        race(banks, |client, index| client.pay(&client.payment(&format!("race-{index}"), 550)))?;
    let [first, second] = &decisions;
    bank.run.ensure(
        decisions.contains(&json!("paid")) && decisions.contains(&json!("declined")),
        text!(
            "The card covers exactly one of the two payments, but the banks have answered {first} and {second}.",
            "La carte couvre exactement un des deux paiements, mais les banques ont répondu {first} et {second}."
        ),
    )?;
    bank.expect_balance(450)?;

    race(banks, |client, _| client.expect_decision(&client.payment("race-2", 50), "paid"))?;
    bank.expect_balance(400)
}

fn sell_twice(ada: &Client<'_>, bob: &Client<'_>) -> Step {
    ada.choose_new("Tom II", 100)?;
    bob.choose("Tom II")?;
    let responses = race([ada, bob], |client, _| client.send(client.purchase_request()))?;
    let index = winner(ada.run, "POST /purchases", "Tom II", &responses)?;
    let buyer = [ada, bob][index];
    buyer.expect_outcome(&buyer.purchase_id(&responses[index])?, "paid")
}

/// Lets Ada buy her basket, and changes the state twice: while `settle` waits for the bank, and while its write is in
/// flight. Neither change may be lost.
fn record_decision_late(ada: &Client<'_>, bob: &Client<'_>) -> Step {
    let run = ada.run;
    run.say(text!(
        "n3 adds one animal while n1 waits for the bank, and another while n1 writes the decision. `settle` must not \
         overwrite them.",
        "n3 ajoute un animal pendant que n1 attend la banque, et un autre pendant que n1 écrit la décision. `settle` \
         ne doit pas les écraser."
    ));

    // Keep the second shop from settling the purchase first.
    let other = run.trap(&[SECOND_SHOP], SECOND_BANK, Fault::LoseResponse, PAYMENT);
    let decision = run.trap(&[SHOP], BANK, Fault::HoldResponse, PAYMENT);
    let id = ada.buy()?;
    wait_briefly(run, || Ok(decision.hit_count() > 0))?;
    let write = hold_writes(run, SHOP);

    thread::scope(|scope| {
        let adding = scope.spawn(|| overtake(run, decision, || bob.add_animal("Bulle II", 10)));
        wait_briefly(run, || Ok(adding.is_finished() && write.hit_count() > 0))?;
        overtake(run, write, || join(adding).and_then(|()| bob.add_animal("Zaza II", 10)))
    })?;

    wait_briefly(run, || Ok(ada.status(&id)? != "pending"))?;
    drop(other);
    ada.expect_outcome(&id, "paid")?;
    for animal in ["Bulle II", "Zaza II"] {
        bob.expect_for_sale(animal, 10)?;
    }
    Ok(())
}

/// Makes both shops record the same declined payment. The animal is resold in between, and must stay sold.
fn decline_twice(ada: &Client<'_>) -> Step {
    let run = ada.run;
    let there = ada.at(SECOND_SHOP);
    run.say(text!(
        "Both shops send the same payment, which is declined. By the time n1 gets the response, n3 has sold the \
         animal again.",
        "Les deux boutiques envoient le même paiement, qui est refusé. Quand n1 l'apprend, n3 a déjà revendu l'animal."
    ));
    let [late, early] = [(SHOP, BANK), (SECOND_SHOP, SECOND_BANK)]
        .map(|(shop, bank)| run.trap(&[shop], bank, Fault::HoldResponse, PAYMENT));
    let id = ada.buy_new("Simba II", 900)?;
    wait_briefly(run, || Ok(late.hit_count() > 0))?;
    drop(early);

    let id = overtake(run, late, || {
        there.expect_outcome(&id, "declined")?;
        there.choose("Simba II")?;
        there.with_card("7002").buy()
    })?;
    there.expect_outcome(&id, "paid")?;
    run.let_run(Duration::from_millis(200))?;
    ada.expect_taken("Simba II")
}

/// Makes `write(client, 0)` conflict repeatedly with writes at the second shop or bank, which win each time. Returns
/// the number of conflicts.
fn lose_repeatedly<'a>(
    client: &Client<'a>,
    write: impl Fn(&Client<'a>, usize) -> Step + Sync,
) -> Step<usize> {
    let run = client.run;
    let rival = client.at(client.node + SECOND_SHOP);
    let name = node_name(client.node);
    run.say(text!(
        "The next write by {name} is overtaken up to {CONFLICT_COUNT} times in a row. {name} must read the state \
         again after each 412.",
        "La prochaine écriture de {name} est devancée jusqu'à {CONFLICT_COUNT} fois de suite. Il doit tout relire \
         après chaque 412."
    ));

    let mut trap = hold_writes(run, client.node);
    let end = run.fair_time() + HOLD_TIME_MAX;
    let mut count = 0;
    thread::scope(|scope| {
        let write = &write;
        let rival = &rival;
        let first = scope.spawn(|| write(client, 0));
        let mut rivals = Vec::new();
        while count < CONFLICT_COUNT && is_caught(run, &trap, &first) && run.fair_time() < end {
            count += 1;
            let second = scope.spawn(move || run.quietly(|| write(rival, count)));
            wait_briefly(run, || Ok(second.is_finished()))?;
            rivals.push(second);
            trap = hold_writes(run, client.node);
        }

        drop(trap);
        join(first)?;
        rivals.into_iter().try_for_each(join)
    })?;
    Ok(count)
}
