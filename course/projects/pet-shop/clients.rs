//! The requests that the check sends to a shop and to a bank, and what it requires of each response.

use chaos::node_name;
use serde_json::{Value, json};

use crate::stage::{Request, Response, StageRun, Step};

/// The card with which a client pays, unless it chooses another.
const CARD: &str = "7001";

/// A client of one shop or bank, with its card and its login token.
#[derive(Clone)]
pub(super) struct Client<'a> {
    pub(super) run: &'a StageRun<'a>,
    pub(super) node: usize,
    pub(super) card: String,
    pub(super) token: Option<String>,
}

/// True for any 2xx status, all of which the protocol allows.
pub(super) fn is_success(response: &Response) -> bool {
    (200..300).contains(&response.status)
}

pub(super) fn animal_request(name: &str, price: u64) -> Request {
    Request::post("/animals").json(&json!({"name": name, "species": "turtle", "price": price}))
}

pub(super) fn choice_request(animal: &str) -> Request {
    Request::post("/basket").json(&json!({"animal": animal}))
}

pub(super) fn payment_request(payment: &Value) -> Request {
    Request::post("/payments").json(payment)
}

impl<'a> Client<'a> {
    pub(super) fn new(run: &'a StageRun<'a>, node: usize) -> Self {
        Self { run, node, card: CARD.to_owned(), token: None }
    }

    /// Returns a copy of this client that talks to another node.
    pub(super) fn at(&self, node: usize) -> Self {
        Self { node, ..self.clone() }
    }

    pub(super) fn with_card(&self, card: &str) -> Self {
        Self { card: card.to_owned(), ..self.clone() }
    }

    pub(super) fn purchase_request(&self) -> Request {
        Request::post("/purchases").json(&json!({"card": self.card}))
    }

    pub(super) fn payment(&self, id: &str, amount: u64) -> Value {
        json!({"id": id, "card": self.card, "amount": amount})
    }

    /// Adds the client's token to a request, if the client has logged in.
    pub(super) fn sign(&self, request: Request) -> Request {
        match &self.token {
            Some(token) => request.header("Authorization", format!("Bearer {token}")),
            None => request,
        }
    }

    pub(super) fn send(&self, request: Request) -> Step<Response> {
        self.run.http(self.node, &self.sign(request))
    }

    pub(super) fn expect_refusal(&self, request: Request, status: u16) -> Step {
        let sent = format!("{} {} {}", request.method, request.path, request.body);
        let name = node_name(self.node);
        let sent = sent.trim_end();
        let found = self.send(request)?.status;
        self.run.ensure(
            found == status,
            text!(
                "{name} should answer `{sent}` with the status {status}, but the status was {found}.",
                "{name} devrait répondre à `{sent}` avec le statut {status}, mais le statut était {found}."
            ),
        )
    }

    /// Returns the JSON body of a response, and fails unless its status is a success.
    fn body(&self, route: &str, response: &Response) -> Step<Value> {
        let name = node_name(self.node);
        let status = response.status;
        let failure = match status {
            401 if self.token.is_some() => text!(
                "{name} has answered `{route}` with 401, although the token comes from a successful login.",
                "{name} a répondu 401 à `{route}`, alors que le jeton provient d'une connexion réussie."
            ),
            _ => text!(
                "`{route}` should succeed with status 200, but {name} has answered {status}.",
                "`{route}` devrait réussir avec le statut 200, mais {name} a répondu {status}."
            ),
        };
        self.run.ensure(is_success(response), failure)?;
        Ok(response.json())
    }

    fn call(&self, request: Request) -> Step<Value> {
        self.body(&format!("{} {}", request.method, request.path), &self.send(request)?)
    }

    /// Extracts a token or an id from a response. The value must be usable in a header or a path.
    fn identifier(&self, body: &Value, field: &str) -> Step<String> {
        let word = body[field].as_str().unwrap_or_default();
        let is_plain = word.chars().all(|character| character.is_ascii_graphic());
        let failure = text!(
            "The response's field `{field}` is missing or invalid. It must be a non-empty string without spaces or \
             accents.",
            "Le champ `{field}` de la réponse est absent ou invalide. Il doit contenir une chaîne non vide, sans \
             espaces ni accents."
        );
        self.run.ensure(is_plain && !word.is_empty(), failure)?;
        Ok(word.to_owned())
    }

    pub(super) fn purchase_id(&self, response: &Response) -> Step<String> {
        self.identifier(&self.body("POST /purchases", response)?, "id")
    }

    /// The list in the response to `GET /animals` or `GET /basket`.
    pub(super) fn animals(&self, path: &str) -> Step<Vec<Value>> {
        self.call(Request::get(path))?["animals"].as_array().cloned().ok_or_else(|| {
            self.run.fail(text!(
                "The response to GET {path} must be a JSON object with a list named `animals`.",
                "La réponse à GET {path} doit être un objet JSON qui contient une liste nommée `animals`."
            ))
        })
    }

    pub(super) fn add_animal(&self, name: &str, price: u64) -> Step {
        self.call(animal_request(name, price)).map(drop)
    }

    /// The entries of the catalogue with this name.
    pub(super) fn offers(&self, name: &str) -> Step<Vec<Value>> {
        Ok(self.animals("/animals")?.into_iter().filter(|animal| animal["name"] == name).collect())
    }

    pub(super) fn expect_for_sale(&self, name: &str, price: u64) -> Step {
        let offers = self.offers(name)?;
        let shop = node_name(self.node);
        let found = json!(offers);
        let reason = match &offers[..] {
            [offer] if offer["price"] == price && offer["species"] == "turtle" => return Ok(()),
            [] => text!(
                "{name} is for sale, but is missing from the catalogue of {shop}.",
                "{name} est à vendre, mais ne figure pas au catalogue de {shop}."
            ),
            _ => text!(
                "The catalogue should list {name} once, as a \"turtle\" for {price} cents, but it lists {found}.",
                "{name} devrait figurer une seule fois au catalogue, comme \"turtle\" à {price} centimes, mais on y \
                 trouve {found}."
            ),
        };
        Err(self.run.fail(reason))
    }

    pub(super) fn expect_taken(&self, name: &str) -> Step {
        let shop = node_name(self.node);
        self.run.ensure(
            self.offers(name)?.is_empty(),
            text!(
                "{name} is in a paid or pending purchase, but is still in the catalogue of {shop}.",
                "{name} fait partie d'un achat payé ou en attente, mais figure encore au catalogue de {shop}."
            ),
        )
    }

    pub(super) fn log_in(&self, name: &str) -> Step<Self> {
        let visitor = Self { token: None, ..self.clone() };
        let body = visitor.call(Request::post("/login").json(&json!({"name": name})))?;
        Ok(Self { token: Some(self.identifier(&body, "token")?), ..visitor })
    }

    pub(super) fn choose(&self, animal: &str) -> Step {
        self.call(choice_request(animal)).map(drop)
    }

    /// Adds an animal to the catalogue and to the basket.
    pub(super) fn choose_new(&self, animal: &str, price: u64) -> Step {
        self.add_animal(animal, price)?;
        self.choose(animal)
    }

    /// Checks the contents of the basket, in any order. `expected` must be sorted.
    pub(super) fn expect_basket(&self, owner: &str, expected: &[&str]) -> Step {
        let mut animals = self.animals("/basket")?;
        animals.sort_by_key(Value::to_string);
        let found = json!(animals);
        let expected = json!(expected);
        self.run.ensure(
            found == expected,
            text!(
                "{owner}'s basket should hold {expected}, but it holds {found}.",
                "{owner} devrait avoir {expected} dans son panier, mais celui-ci contient {found}."
            ),
        )
    }

    /// Buys the basket, and returns the id of the purchase.
    pub(super) fn buy(&self) -> Step<String> {
        self.purchase_id(&self.send(self.purchase_request())?)
    }

    pub(super) fn buy_new(&self, animal: &str, price: u64) -> Step<String> {
        self.choose_new(animal, price)?;
        self.buy()
    }

    pub(super) fn status(&self, id: &str) -> Step<Value> {
        Ok(self.call(Request::get(format!("/purchases/{id}")))?["status"].clone())
    }

    pub(super) fn expect_pending(&self, id: &str) -> Step {
        let status = self.status(id)?;
        let guess = text!(
            "The shop says {status} without a decision from the bank. It cannot know whether the card was charged, \
             so the purchase must stay \"pending\", however long that takes.",
            "La boutique indique {status} sans décision de la banque. Elle ne peut pas savoir si la carte a été \
             débitée : l'achat doit rester \"pending\", aussi longtemps qu'il le faut."
        );
        self.run.ensure(status == "pending", guess)
    }

    /// Waits until a purchase is no longer pending.
    pub(super) fn outcome(&self, id: &str) -> Step<Value> {
        let failure = text!(
            "The purchase stays pending, although the bank can be reached. Does the shop send every pending purchase \
             to the bank, and record each decision?",
            "L'achat reste en attente, alors que la banque est joignable. La boutique lui envoie-t-elle tous les \
             achats en attente, et note-t-elle chaque décision ?"
        );
        self.run.wait_for(10, failure, || {
            let status = self.status(id)?;
            Ok((status != "pending").then_some(status))
        })
    }

    pub(super) fn expect_outcome(&self, id: &str, expected: &str) -> Step {
        let status = self.outcome(id)?;
        self.run.ensure(
            status == expected,
            text!(
                "The purchase should end as \"{expected}\", but the shop says {status}.",
                "L'achat devrait finir dans l'état \"{expected}\", mais la boutique indique {status}."
            ),
        )
    }

    pub(super) fn set_balance(&self, balance: u64) -> Step {
        self.call(Request::post("/cards").json(&json!({"card": self.card, "balance": balance})))
            .map(drop)
    }

    pub(super) fn balance(&self) -> Step<Value> {
        Ok(self.call(Request::get(format!("/cards/{}", self.card)))?["balance"].clone())
    }

    pub(super) fn expect_balance(&self, expected: u64) -> Step {
        let card = &self.card;
        let balance = self.balance()?;
        self.run.ensure(
            balance == expected,
            text!(
                "The card {card} should have {expected} cents left, but its balance is {balance}.",
                "Il devrait rester {expected} centimes sur la carte {card}, mais son solde vaut {balance}."
            ),
        )
    }

    /// Retries a payment, as a shop does, until the bank returns a decision.
    pub(super) fn pay(&self, payment: &Value) -> Step<Value> {
        let failure = text!(
            "The bank has not returned a decision on this payment, despite repeated attempts.",
            "La banque n'a pas rendu de décision sur ce paiement, malgré plusieurs tentatives."
        );
        self.run.wait_for(10, failure, || {
            let response = self.send(payment_request(payment))?;
            if response.status >= 500 {
                return Ok(None);
            }
            let status = self.body("POST /payments", &response)?["status"].clone();
            Ok((status != "pending").then_some(status))
        })
    }

    pub(super) fn expect_decision(&self, payment: &Value, expected: &str) -> Step {
        let status = self.pay(payment)?;
        self.run.ensure(
            status == expected,
            text!(
                "The `status` of the payment {payment} should be \"{expected}\", but the bank says {status}.",
                "Le champ `status` du paiement {payment} devrait valoir \"{expected}\", \
                 mais la banque répond {status}."
            ),
        )
    }
}
