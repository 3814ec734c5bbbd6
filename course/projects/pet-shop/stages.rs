//! The stages of the pet shop. The learner's one program is started as a shop or as a bank.

mod clients;
mod relay;

use std::{
    panic,
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use serde_json::json;

use self::{
    clients::{CARD, Client, is_success, payment, purchase_request},
    relay::{Fault, Relay},
};
use crate::stage::{Node, Request, Run, StageFn, Step};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("catalogue", catalogue),
    ("basket", basket),
    ("bank", bank),
    ("payment", purchase),
    ("lost-response", lost_response),
    ("shared-store", shared_store),
    ("other-bank", other_bank),
];

const SHOP: usize = 0;
const BANK: usize = 1;
const SECOND_SHOP: usize = 2;
const SECOND_BANK: usize = 3;
const STORE: usize = 4;

/// A held write is released after this time, since it may be the one that frees a lock in the store.
const HOLD_TIME_MAX: Duration = Duration::from_secs(4);

fn role(name: &str) -> Node {
    Node::new().env("ROLE", name)
}

fn open_relay(run: &Run<'_>, node: usize) -> Step<Arc<Relay>> {
    let relay = Relay::open(run.port(node)).map(Arc::new).map_err(|error| {
        run.undecided(text!(
            "The check cannot open a port: {error}",
            "La vérification ne peut pas ouvrir de port : {error}"
        ))
    })?;
    run.keep(Arc::clone(&relay));
    Ok(relay)
}

/// Starts a shop and its bank, with 1000 cents on the card. Returns Ada, a client of the bank, and the link to it.
fn start_pair<'a>(run: &'a Run<'a>, bank: Node) -> Step<(Client<'a>, Client<'a>, Arc<Relay>)> {
    run.start(&[role("shop").down(), bank])?;
    run.say(text!("n1 is the shop, and n2 is the bank.", "n1 est la boutique, et n2 la banque."));
    let relay = open_relay(run, BANK)?;
    run.set_env(SHOP, "BANK", &relay.address.to_string());
    run.restart(&[SHOP])?;
    let bank = Client::new(run, BANK);
    bank.set_balance(1000)?;
    Ok((Client::new(run, SHOP).log_in("Ada")?, bank, relay))
}

fn catalogue(run: &Run<'_>) -> Step {
    run.start(&[role("shop")])?;
    let shop = Client::new(run, SHOP);
    let animals = shop.animals("/animals")?;
    let are_complete = animals
        .iter()
        .all(|it| it["name"].is_string() && it["species"].is_string() && it["price"].is_u64());
    run.ensure(
        are_complete && !animals.is_empty(),
        text!(
            "The catalogue needs at least one animal. Each has a `name`, a `species`, and a `price` in whole cents.",
            "Il faut au moins un animal au catalogue. Chacun a les champs `name`, `species` et `price`, ce dernier \
             étant un nombre entier de centimes."
        ),
    )?;
    shop.expect_refusal(Request::get("/unicorns"), 404)
}

fn basket(run: &Run<'_>) -> Step {
    run.start(&[role("shop")])?;
    let mut visitor = Client::new(run, SHOP);
    for animal in ["Félix II", "Tom II"] {
        visitor.add_animal(animal, 300)?;
        visitor.expect_for_sale(animal, true)?;
    }
    let twin = json!({"name": "Tom II", "species": "dog", "price": 100});
    visitor.expect_refusal(Request::post("/animals").json(&twin), 409)?;
    let (ada, bob) = (visitor.log_in("Ada")?, visitor.log_in("Bob")?);
    run.say(text!(
        "Ada chooses two animals, one of them twice. Then Bob looks into his own basket, and chooses one.",
        "Ada choisit deux animaux, dont un deux fois. Puis Bob regarde son propre panier, et en choisit un."
    ));
    ["Félix II", "Tom II", "Tom II"].into_iter().try_for_each(|animal| ada.choose(animal))?;
    bob.expect_basket("Bob", &[])?;
    bob.choose("Tom II")?;
    bob.expect_refusal(Request::post("/basket").json(&json!({"animal": "Nessie II"})), 404)?;
    bob.expect_basket("Bob", &["Tom II"])?;
    visitor.log_in("Ada")?.expect_basket("Ada", &["Félix II", "Tom II"])?;
    run.say(text!(
        "A visitor asks for a basket without a token, and then with an invented one.",
        "Un visiteur demande un panier sans jeton, puis avec un jeton inventé."
    ));
    visitor.expect_refusal(Request::get("/basket"), 401)?;
    visitor.token = Some("invented".to_owned());
    visitor.expect_refusal(Request::post("/basket").json(&json!({"animal": "Tom II"})), 401)
}

fn bank(run: &Run<'_>) -> Step {
    run.start(&[role("bank")])?;
    let bank = Client::new(run, 0);
    bank.set_balance(1000)?;
    bank.expect_balance(1000)?;
    for (id, amount, decision, balance) in
        [("p1", 300, "paid", 700), ("p2", 701, "declined", 700), ("p3", 700, "paid", 0)]
    {
        bank.expect_decision(&payment(id, amount), decision)?;
        bank.expect_balance(balance)?;
    }
    bank.expect_decision(&json!({"id": "p4", "card": "7009", "amount": 1}), "declined")?;
    bank.expect_refusal(Request::get("/cards/7009"), 404)
}

fn purchase(run: &Run<'_>) -> Step {
    let (ada, bank, _) = start_pair(run, role("bank"))?;
    let bob = Client::new(run, SHOP).log_in("Bob")?;
    ada.add_animal("Tom II", 100)?;
    run.say(text!(
        "Bob and Ada both choose Tom II. Ada adds a second animal, and buys first.",
        "Bob et Ada choisissent tous deux Tom II. Ada ajoute un second animal, et achète la première."
    ));
    bob.choose("Tom II")?;
    ada.choose("Tom II")?;
    ada.expect_outcome(&ada.buy_new("Félix II", 200)?, "paid")?;
    bank.expect_balance(700)?;
    ada.expect_for_sale("Tom II", false)?;
    ada.expect_basket("Ada", &[])?;
    ada.expect_refusal(purchase_request(), 409)?;
    run.say(text!(
        "Bob tries to buy Tom II, who is sold.",
        "Bob essaie d'acheter Tom II, qui est vendu."
    ));
    bob.expect_refusal(purchase_request(), 409)?;
    bob.expect_basket("Bob", &[])?;
    bob.expect_outcome(&bob.buy_new("Simba II", 5000)?, "declined")?;
    bob.expect_for_sale("Simba II", true)?;
    bank.expect_balance(700)
}

fn lost_response(run: &Run<'_>) -> Step {
    let (ada, bank, relay) = start_pair(run, role("bank"))?;
    run.say(text!(
        "The bank receives one payment twice, and then another one of the same amount.",
        "La banque reçoit deux fois le même paiement, puis un autre du même montant."
    ));
    for (id, balance) in [("check-1", 950), ("check-1", 950), ("check-2", 900)] {
        bank.expect_decision(&payment(id, 50), "paid")?;
        bank.expect_balance(balance)?;
    }
    run.say(text!(
        "The bank receives the shop's requests, but each connection breaks before the response gets back.",
        "La banque reçoit les requêtes de la boutique, mais chaque connexion se coupe avant le retour de la réponse."
    ));
    relay.set_fault(Fault::LoseResponses);
    buy_during_fault(run, &ada, &relay, "Tom II", 4)?;
    bank.expect_balance(890)?;
    run.say(text!(
        "The shop's next request to the bank vanishes. Its connection stays open, and no response will ever come.",
        "La prochaine requête de la boutique à la banque se perd. Sa connexion reste ouverte, et aucune réponse \
         n'arrivera jamais."
    ));
    relay.set_fault(Fault::LoseRequests);
    buy_during_fault(run, &ada, &relay, "Félix II", 1)?;
    bank.expect_balance(880)
}

/// Buys an animal for 10 cents. The relay's fault ends after it has hit this many attempts.
fn buy_during_fault(
    run: &Run<'_>,
    ada: &Client<'_>,
    relay: &Relay,
    animal: &str,
    attempts: usize,
) -> Step {
    let id = ada.buy_new(animal, 10)?;
    let failure = text!(
        "The shop has no answer from the bank, but does not keep asking.",
        "La boutique n'a pas de réponse de la banque, mais ne continue pas à l'interroger."
    );
    run.wait_until(10, failure, || {
        let status = ada.status(&id)?;
        let guess = text!(
            "The shop says {status} without an answer from the bank. It cannot know whether the card was charged, \
             so the purchase must stay \"pending\".",
            "La boutique indique {status} sans réponse de la banque. Elle ne peut pas savoir si la carte a été \
             débitée : l'achat doit rester \"pending\"."
        );
        run.ensure(status == "pending", guess).map(|()| relay.hit_count() >= attempts)
    })?;
    ada.expect_for_sale(animal, false)?;
    relay.set_fault(Fault::None);
    run.say(text!(
        "From now on, the shop's new requests are answered.",
        "Désormais, les nouvelles requêtes de la boutique reçoivent leur réponse."
    ));
    ada.expect_outcome(&id, "paid")
}

fn shared_store(run: &Run<'_>) -> Step {
    let (shop, bank) = (role("shop").down(), role("bank").down());
    run.start(&[shop.clone(), bank.clone(), shop, bank, Node::supplied("store")])?;
    run.say(text!(
        "n1 and n3 are shops, n2 and n4 are banks, and n5 is the store.",
        "n1 et n3 sont des boutiques, n2 et n4 des banques, et n5 est la base."
    ));
    let (to_store, to_bank) = (open_relay(run, STORE)?, open_relay(run, BANK)?);
    let all = [SHOP, BANK, SECOND_SHOP, SECOND_BANK];
    for node in all {
        let port =
            if [SHOP, BANK].contains(&node) { to_store.address.port() } else { run.port(STORE) };
        run.set_env(node, "STORE", &format!("127.0.0.1:{port}"));
        run.set_env(node, "BANK", &to_bank.address.to_string());
    }
    run.restart(&all)?;
    let bank = Client::new(run, BANK);
    bank.set_balance(1000)?;
    bank.at(SECOND_BANK).expect_balance(1000)?;
    spend_twice(run, &bank, &to_store)?;
    let ada = Client::new(run, SHOP).log_in("Ada")?;
    sell_twice(run, &ada, &to_store)?;
    bank.expect_balance(300)?;

    run.say(text!(
        "The bank's response to the next payment is lost. Then all four processes crash.",
        "La réponse de la banque au prochain paiement se perd. Puis les quatre processus tombent en panne."
    ));
    to_bank.set_fault(Fault::LoseResponses);
    let id = ada.buy_new("Félix II", 10)?;
    let failure = text!("The shop does not call the bank.", "La boutique n'appelle pas la banque.");
    run.wait_until(10, failure, || Ok(to_bank.hit_count() > 0))?;
    run.kill(&all);
    to_bank.set_fault(Fault::None);
    run.wipe(BANK)?;
    run.restart(&[BANK, SECOND_SHOP])?;
    ada.at(SECOND_SHOP).expect_outcome(&id, "paid")?;
    bank.expect_balance(290)
}

fn spend_twice(run: &Run<'_>, bank: &Client<'_>, to_store: &Relay) -> Step {
    run.say(text!(
        "Each bank receives a payment of 600 cents. The write of n2 is delayed on its way to the store.",
        "Chaque banque reçoit un paiement de 600 centimes. L'écriture de n2 met du temps à atteindre la base."
    ));
    let first = || bank.pay(&payment("check-1", 600));
    let decisions =
        race(run, to_store, first, || bank.at(SECOND_BANK).pay(&payment("check-2", 600)))?;
    let [first, second] = &decisions;
    run.ensure(
        decisions.contains(&json!("paid")) && decisions.contains(&json!("declined")),
        text!(
            "The card covers exactly one of the two payments, but the banks have answered {first} and {second}.",
            "La carte couvre exactement un des deux paiements, mais les banques ont répondu {first} et {second}."
        ),
    )?;
    bank.expect_balance(400)
}

fn sell_twice(run: &Run<'_>, ada: &Client<'_>, to_store: &Relay) -> Step {
    let bob = Client::new(run, SECOND_SHOP).log_in("Bob")?;
    ada.add_animal("Tom II", 100)?;
    bob.expect_for_sale("Tom II", true)?;
    ada.choose("Tom II")?;
    ada.at(SECOND_SHOP).expect_basket("Ada", &["Tom II"])?;
    bob.choose("Tom II")?;
    run.say(text!(
        "Ada buys Tom II at n1, and Bob at n3. The write of n1 is delayed on its way to the store.",
        "Ada achète Tom II sur n1, et Bob sur n3. L'écriture de n1 met du temps à atteindre la base."
    ));
    let [first, second] =
        race(run, to_store, || ada.send(purchase_request()), || bob.send(purchase_request()))?;
    let (buyer, won, lost) =
        if is_success(&first) { (ada, first, second) } else { (&bob, second, first) };
    let (one, other) = (won.status, lost.status);
    run.ensure(
        is_success(&won) && other == 409,
        text!(
            "Only one customer can buy Tom II, and the other must get 409. The shops have answered {one} and {other}.",
            "Un seul client peut acheter Tom II, et l'autre doit recevoir 409. Les boutiques ont répondu {one} et \
             {other}."
        ),
    )?;
    buyer.expect_outcome(&buyer.identifier(&won, "id")?, "paid")
}

/// Runs `second` after `first` has read the store, and before its write arrives there.
fn race<T: Send>(
    run: &Run<'_>,
    to_store: &Relay,
    first: impl FnOnce() -> Step<T> + Send,
    second: impl FnOnce() -> Step<T>,
) -> Step<[T; 2]> {
    to_store.set_fault(Fault::HoldWrites);
    thread::scope(|scope| {
        let first = scope.spawn(first);
        while to_store.hit_count() == 0 && !first.is_finished() {
            run.sleep(Duration::from_millis(10));
        }
        let (hold, released) = mpsc::channel::<()>();
        scope.spawn(move || {
            let _ = released.recv_timeout(HOLD_TIME_MAX);
            to_store.set_fault(Fault::None);
        });
        let second = second();
        drop(hold);
        Ok([first.join().unwrap_or_else(|cause| panic::resume_unwind(cause))?, second?])
    })
}

fn other_bank(run: &Run<'_>) -> Step {
    run.start(&[role("bank")])?;
    run.say(text!(
        "n1 is your bank, and the check plays somebody else's shop.",
        "n1 est votre banque, et la vérification joue la boutique de quelqu'un d'autre."
    ));
    keeps_protocol(run, &Client::new(run, 0))?;
    let (ada, bank, _) = start_pair(run, Node::supplied("other_bank"))?;
    run.say(text!(
        "This bank is ours, and uses all the freedoms of the protocol.",
        "Cette banque est la nôtre, et prend toutes les libertés du protocole."
    ));
    ada.expect_outcome(&ada.buy_new("Tom II", 300)?, "paid")?;
    ada.expect_outcome(&ada.buy_new("Simba II", 5000)?, "declined")?;
    bank.expect_balance(700)?;
    if run.has_partner() { classmates_bank(run) } else { Ok(()) }
}

fn classmates_bank(run: &Run<'_>) -> Step {
    let (ada, bank, relay) = start_pair(run, Node::partner_or("other_bank").env("ROLE", "bank"))?;
    run.say(text!("This bank is your classmate's.", "Cette banque est celle de votre camarade."));
    keeps_protocol(run, &bank).map_err(|_| {
        run.undecided(text!(
            "Your classmate's bank does not keep the protocol yet. `archipel lab check` in their folder shows why.",
            "La banque de votre camarade ne respecte pas encore le protocole. Pour savoir pourquoi, lancez \
             `archipel lab check` dans son dossier."
        ))
    })?;
    bank.set_balance(1000)?;
    run.say(text!(
        "The bank's next response is lost.",
        "La prochaine réponse de la banque se perd."
    ));
    relay.set_fault(Fault::LoseResponses);
    buy_during_fault(run, &ada, &relay, "Tom II", 1)?;
    ada.expect_outcome(&ada.buy_new("Simba II", 5000)?, "declined")?;
    bank.expect_balance(990)
}

/// What any shop may rely on, and what a faulty one may send.
fn keeps_protocol(run: &Run<'_>, bank: &Client<'_>) -> Step {
    let id = "Zoé's shop/1";
    bank.set_balance(1000)?;
    bank.expect_decision(&json!({"id": id, "card": CARD, "amount": 300, "note": "Rex"}), "paid")?;
    bank.expect_decision(&payment(id, 300), "paid")?;
    for (body, status) in [
        (payment(id, 400), 422),
        (json!({"id": id, "card": "7009", "amount": 300}), 422),
        (json!({"id": "check-1", "card": CARD, "amount": -500}), 400),
        (json!({"id": "check-2", "card": CARD, "amount": 2.5}), 400),
        (json!({"id": "check-3", "card": CARD, "amount": "300"}), 400),
        (payment("check-4", 0), 400),
        (json!({"id": "check-5", "amount": 300}), 400),
        (json!({"card": CARD, "amount": 300}), 400),
    ] {
        bank.expect_refusal(Request::post("/payments").json(&body), status)?;
    }
    bank.expect_balance(700)?;
    bank.expect_decision(&payment("check-6", 900), "declined")?;
    run.say(text!(
        "The card is topped up, and a late copy of the declined payment arrives. The decision must not change.",
        "La carte est rechargée, et une copie tardive du paiement refusé arrive. La décision ne doit pas changer."
    ));
    bank.set_balance(2000)?;
    bank.expect_decision(&payment("check-6", 900), "declined")?;
    bank.expect_balance(2000)
}
