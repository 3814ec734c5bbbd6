//! The stages of the pet shop. The same program is started as a shop or as a bank.
//!
//! Each stage first runs a fixed script, whose failures are easy to explain. Then `crowd` sends concurrent requests
//! under the stage's faults, and checks that the books balance.

mod clients;
mod crowd;
mod partner;
mod protocol;
mod races;
mod retries;
mod shared_store;

use std::{env, time::Duration};

use serde_json::{Value, json};

use self::clients::{Client, animal_request, choice_request, is_success};
use crate::stage::{Exchange, Node, Request, StageFn, StageRun, Step};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("catalogue", catalogue),
    ("basket", basket),
    ("bank", bank),
    ("payment", purchase),
    ("lost-response", retries::lost_response),
    ("shared-store", shared_store::shared_store),
    ("other-bank", protocol::other_bank),
];

const SHOP: usize = 0;
const BANK: usize = 1;
const SECOND_SHOP: usize = 2;
const SECOND_BANK: usize = 3;
const STORE: usize = 4;

/// The method and path of a shop's payment request.
const PAYMENT: &str = "POST /payments";

/// Clears an inherited `STORE` variable, so that a check never writes to the learner's own store. PowerShell keeps such
/// variables after a manual start.
fn without_store(node: Node) -> Node {
    if env::var_os("STORE").is_some() { node.env("STORE", "") } else { node }
}

fn role(name: &str) -> Node {
    without_store(Node::new().env("ROLE", name))
}

fn shop() -> Node {
    role("shop").env("BANK", "{n2}")
}

/// Starts a shop and its bank. Returns Ada, and a client of the bank.
fn start_pair<'a>(run: &'a StageRun<'a>, bank: Node) -> Step<(Client<'a>, Client<'a>)> {
    run.start(&[shop(), bank])?;
    run.say(text!("n1 is the shop, and n2 is the bank.", "n1 est la boutique, et n2 la banque."));
    Ok((Client::new(run, SHOP).log_in("Ada")?, Client::new(run, BANK)))
}

fn catalogue(run: &StageRun<'_>) -> Step {
    // A program must default to being a shop, so `ROLE` is left unset unless inherited variables need overriding.
    let is_inherited = ["ROLE", "STORE"].iter().any(|name| env::var_os(name).is_some());
    run.start(&[if is_inherited { role("shop") } else { Node::new() }])?;
    let shop = Client::new(run, SHOP);
    let animals = shop.animals("/animals")?;
    let are_complete = animals.iter().all(|animal| {
        animal["name"].is_string() && animal["species"].is_string() && animal["price"].is_u64()
    });
    run.ensure(
        are_complete && !animals.is_empty(),
        text!(
            "The catalogue is empty or contains an invalid animal. Each animal needs a `name`, a `species`, and a \
             `price` in whole cents.",
            "Le catalogue est vide ou contient un animal invalide. Chaque animal doit avoir les champs `name`, \
             `species` et `price`, ce dernier étant un nombre entier de centimes."
        ),
    )?;
    shop.expect_refusal(Request::get("/unicorns"), 404)
}

fn basket(run: &StageRun<'_>) -> Step {
    run.start(&[role("shop")])?;
    let visitor = Client::new(run, SHOP);
    let own = visitor.animals("/animals")?;
    for (animal, price) in [("Félix II", 299), ("Tom III", 1), ("Tom II", 300)] {
        visitor.add_animal(animal, price)?;
        visitor.expect_for_sale(animal, price)?;
    }

    let twin = json!({"name": "Tom II", "species": "dog", "price": 100});
    visitor.expect_refusal(Request::post("/animals").json(&twin), 409)?;
    visitor.expect_for_sale("Tom II", 300)?;

    let ada = visitor.log_in("Ada")?;
    let bob = visitor.log_in("Bob")?;
    run.say(text!(
        "Ada chooses two animals, each of them twice. Then Bob looks into his own basket, and chooses one.",
        "Ada choisit deux animaux, deux fois chacun. Puis Bob regarde son propre panier, et en choisit un."
    ));
    for animal in ["Félix II", "Tom II", "Tom II", "Félix II"] {
        ada.choose(animal)?;
    }
    bob.expect_basket("Bob", &[])?;
    bob.expect_for_sale("Tom II", 300)?;
    bob.choose("Tom II")?;
    bob.expect_refusal(choice_request("Tom I"), 404)?;
    bob.expect_basket("Bob", &["Tom II"])?;

    expect_token_required(&ada, &[Request::get("/basket"), choice_request("Tom III")])?;
    visitor.log_in("Ada")?.expect_basket("Ada", &["Félix II", "Tom II"])?;

    // The program's built-in animals must behave like those that were added.
    if let Some(name) = own.first().and_then(|animal| animal["name"].as_str()) {
        visitor.expect_refusal(animal_request(name, 100), 409)?;
        bob.choose(name)?;
    }
    crowd::fill_baskets(run, &[SHOP], 6)?;

    // Start a fresh process. If tokens are derived from a counter or from the name, it issues the same token again.
    run.start(&[role("shop")])?;
    run.ensure(
        visitor.log_in("Ada")?.token != ada.token,
        text!(
            "A new shop has given Ada the same token as the previous shop did. A token must be random, or anybody can \
             guess it.",
            "Une nouvelle boutique a remis à Ada le même jeton que la première. Un jeton doit être aléatoire, sinon \
             n'importe qui peut le deviner."
        ),
    )
}

fn expect_token_required(ada: &Client<'_>, requests: &[Request]) -> Step {
    ada.run.say(text!(
        "A visitor sends requests without a token, and then with invented ones.",
        "Un visiteur envoie des requêtes sans jeton, puis avec des jetons inventés."
    ));
    let half = ada.token.as_deref().map(|token| &token[..token.len() / 2]);
    for token in [None, Some("7d9c2f0e-51b3-4a68-9e47-c03a8b6d1f25"), Some("Ada"), half] {
        let visitor = Client { token: token.map(str::to_owned), ..ada.clone() };
        for request in requests {
            visitor.expect_refusal(request.clone(), 401)?;
        }
    }
    Ok(())
}

fn bank(run: &StageRun<'_>) -> Step {
    run.start(&[role("bank")])?;
    let bank = Client::new(run, 0);

    // This card collides with the default card if the program parses cards as numbers.
    let other = bank.with_card("07001");
    bank.set_balance(1000)?;
    other.set_balance(5000)?;
    bank.expect_balance(1000)?;
    for (id, amount, decision, balance) in [
        ("p1", 300, "paid", 700),
        ("p2", 701, "declined", 700),
        ("p3", 700, "paid", 0),
        ("p4", 1, "declined", 0),
    ] {
        bank.expect_decision(&bank.payment(id, amount), decision)?;
        bank.expect_balance(balance)?;
    }
    other.expect_balance(5000)?;

    bank.expect_decision(&bank.with_card("7009").payment("p5", 1), "declined")?;
    bank.expect_refusal(Request::get("/cards/7009"), 404)?;

    run.say(text!(
        "`POST /cards` replaces the balance of a card that exists.",
        "`POST /cards` remplace le solde d'une carte qui existe déjà."
    ));
    for balance in [200, 900, 0] {
        other.set_balance(balance)?;
        other.expect_balance(balance)?;
    }
    crowd::share_card(run, &[0], 30)
}

fn purchase(run: &StageRun<'_>) -> Step {
    let (ada, bank) = start_pair(run, role("bank"))?;
    bank.set_balance(1000)?;
    let bob = ada.log_in("Bob")?;
    let eve = ada.log_in("Eve")?;

    run.say(text!(
        "Ada, Bob and Eve all choose Tom II. Ada and Eve add other animals, and Ada buys first.",
        "Ada, Bob et Eve choisissent tous Tom II. Ada et Eve ajoutent d'autres animaux, et Ada achète la première."
    ));
    eve.choose_new("Bulle II", 40)?;
    bob.choose_new("Tom II", 101)?;
    eve.choose("Tom II")?;
    eve.choose_new("Zaza II", 40)?;
    ada.choose("Tom II")?;

    let id = ada.buy_new("Félix II", 199)?;
    expect_payment(run, &ada.payment(&id, 300))?;
    ada.expect_outcome(&id, "paid")?;
    bank.expect_balance(700)?;
    for animal in ["Tom II", "Félix II"] {
        ada.expect_taken(animal)?;
    }
    ada.expect_basket("Ada", &[])?;
    ada.expect_refusal(ada.purchase_request(), 409)?;
    ada.expect_refusal(choice_request("Tom II"), 404)?;

    for (name, late) in [("Bob", &bob), ("Eve", &eve)] {
        run.say(text!(
            "{name} tries to buy a basket that contains Tom II, who is already sold.",
            "{name} essaie d'acheter un panier qui contient Tom II, déjà vendu."
        ));
        late.expect_refusal(late.purchase_request(), 409)?;
        late.expect_basket(name, &[])?;
    }
    for animal in ["Bulle II", "Zaza II"] {
        eve.expect_for_sale(animal, 40)?;
    }

    decline(&bob, &bank)?;
    reuse_name(&ada)?;
    expect_token_required(
        &ada,
        &[ada.purchase_request(), Request::get(format!("/purchases/{id}"))],
    )?;
    let newcomer = ada.log_in("Max")?;
    newcomer.expect_refusal(newcomer.purchase_request(), 409)?;
    ada.log_in("Ada")?.expect_outcome(&id, "paid")?;

    run.slow_down(BANK, Duration::from_millis(10));
    crowd::go_shopping(run, &[SHOP])?.expect_balanced(&[SHOP])?;
    bank.expect_balance(700)?;

    run.kill(&[SHOP]);
    run.restart(&[SHOP])?;
    run.ensure(
        ada.log_in("Ada")?.buy_new("Nemo II", 10)? != id,
        text!(
            "After a restart, the shop reuses the id of an earlier purchase. Generate ids at random, like tokens.",
            "Après un redémarrage, la boutique réutilise l'id d'un achat précédent. Tirez-le au hasard, comme un jeton."
        ),
    )
}

/// Adds an animal with the name of a sold animal. The shop may refuse it, but must offer it for sale if it accepts.
fn reuse_name(ada: &Client<'_>) -> Step {
    if !is_success(&ada.send(animal_request("Tom II", 55))?) {
        return Ok(());
    }
    let advice = text!(
        "`POST /animals` has accepted the name of an animal that is sold. Answer 409 for those names too.",
        "`POST /animals` a accepté le nom d'un animal déjà vendu. Répondez aussi 409 pour ces noms-là."
    );
    ada.expect_for_sale("Tom II", 55).map_err(|stop| stop.advise(&advice))
}

/// Waits for the shop's first payment, and checks its id, card and amount.
fn expect_payment(run: &StageRun<'_>, expected: &Value) -> Step {
    let failure = text!(
        "The shop does not send `{PAYMENT}`, with a JSON body, to the address in the variable BANK.",
        "La boutique n'envoie pas `{PAYMENT}`, avec un corps JSON, à l'adresse donnée par la variable BANK."
    );
    let is_payment = |exchange: &Exchange| {
        let has_arrived =
            exchange.status.is_some() || serde_json::from_str::<Value>(&exchange.body).is_ok();
        exchange.request == PAYMENT && has_arrived
    };
    let find = || Ok(run.exchanges(SHOP, BANK).into_iter().find(is_payment));
    let body = run.wait_for(10, failure, find)?.body;

    let sent: Value = serde_json::from_str(&body).unwrap_or_default();
    run.ensure(
        sent.is_object(),
        text!(
            "A payment must be a JSON object, but the shop has sent `{body}` to the bank.",
            "Un paiement doit être un objet JSON, mais la boutique a envoyé `{body}` à la banque."
        ),
    )?;

    for field in ["id", "card", "amount"] {
        let value = &expected[field];
        run.ensure(
            sent[field] == *value,
            text!(
                "The payment for this purchase needs the field `{field}` with the value {value}, but the shop has \
                 sent `{body}` to the bank.",
                "Le paiement de cet achat doit avoir le champ `{field}` avec la valeur {value}, mais la boutique a \
                 envoyé `{body}` à la banque."
            ),
        )?;
    }
    Ok(())
}

/// Checks that a declined purchase puts its animals back on sale.
fn decline(bob: &Client<'_>, bank: &Client<'_>) -> Step {
    bob.run.say(text!(
        "Bob tries to buy three animals with a card that holds too little, with an unknown card, and finally with a \
         valid card.",
        "Bob essaie d'acheter trois animaux avec une carte au solde trop faible, une carte inconnue, puis une bonne."
    ));
    let animals = [("Bulle II", 40), ("Simba II", 5000), ("Zaza II", 40)];
    bob.add_animal("Simba II", 5000)?;
    bank.with_card("7002").set_balance(6000)?;

    let mut purchases = Vec::new();
    for (card, outcome) in [("7001", "declined"), ("7009", "declined"), ("7002", "paid")] {
        for (name, price) in &animals {
            bob.expect_for_sale(name, *price)?;
        }
        for (name, _) in &animals {
            bob.choose(name)?;
        }
        let id = bob.with_card(card).buy()?;
        bob.expect_outcome(&id, outcome)?;
        bob.expect_basket("Bob", &[])?;
        purchases.push((id, outcome));
    }

    for (name, _) in &animals {
        bob.expect_taken(name)?;
    }
    for (id, outcome) in &purchases {
        bob.expect_outcome(id, outcome)?;
    }
    bank.with_card("7002").expect_balance(920)?;
    bank.expect_balance(700)
}
