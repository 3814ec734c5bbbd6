//! The requests that the check sends to a shop and to a bank, and what it requires of each response.

use serde_json::{Value, json};

use crate::stage::{Request, Response, Run, Step};

/// The card with which the stages pay.
pub(super) const CARD: &str = "7001";

/// A shop or a bank, as seen by one client.
#[derive(Clone)]
pub(super) struct Client<'a> {
    run: &'a Run<'a>,
    node: usize,
    pub(super) token: Option<String>,
}

/// The protocol allows any status of success.
pub(super) fn is_success(response: &Response) -> bool {
    (200..300).contains(&response.status)
}

pub(super) fn purchase_request() -> Request {
    Request::post("/purchases").json(&json!({"card": CARD}))
}

pub(super) fn payment(id: &str, amount: u64) -> Value {
    json!({"id": id, "card": CARD, "amount": amount})
}

impl<'a> Client<'a> {
    pub(super) fn new(run: &'a Run<'a>, node: usize) -> Self {
        Self { run, node, token: None }
    }

    /// The same client at another node.
    pub(super) fn at(&self, node: usize) -> Self {
        Self { node, ..self.clone() }
    }

    fn sign(&self, request: Request) -> Request {
        match &self.token {
            Some(token) => request.header("Authorization", format!("Bearer {token}")),
            None => request,
        }
    }

    pub(super) fn send(&self, request: Request) -> Step<Response> {
        self.run.http(self.node, &self.sign(request))
    }

    pub(super) fn expect_refusal(&self, request: Request, status: u16) -> Step {
        self.run.expect_http(self.node, &self.sign(request), status).map(drop)
    }

    fn body(&self, response: &Response) -> Step<Value> {
        let status = response.status;
        let failure = text!(
            "The last request should succeed with status 200, but its response has status {status}.",
            "La dernière requête devrait réussir avec le statut 200, mais sa réponse a le statut {status}."
        );
        self.run.ensure(is_success(response), failure).map(|()| response.json())
    }

    fn call(&self, request: Request) -> Step<Value> {
        self.body(&self.send(request)?)
    }

    /// A token or an id, which must fit into a header and into a path.
    pub(super) fn identifier(&self, response: &Response, field: &str) -> Step<String> {
        let body = self.body(response)?;
        let word = body[field].as_str().unwrap_or_default();
        let is_plain = word.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it));
        let failure = text!(
            "The response needs the field `{field}`: a string of letters, digits and hyphens.",
            "La réponse doit avoir le champ `{field}` : une chaîne de lettres, de chiffres et de tirets."
        );
        self.run.ensure(is_plain && !word.is_empty(), failure).map(|()| word.to_owned())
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
        let animal = json!({"name": name, "species": "cat", "price": price});
        self.call(Request::post("/animals").json(&animal)).map(drop)
    }

    pub(super) fn expect_for_sale(&self, name: &str, is_for_sale: bool) -> Step {
        let is_listed = self.animals("/animals")?.iter().any(|animal| animal["name"] == name);
        let failure = if is_for_sale {
            text!(
                "{name} is for sale, but is missing from the catalogue.",
                "{name} est à vendre, mais ne figure pas au catalogue."
            )
        } else {
            text!(
                "{name} is in a paid or pending purchase, but is still in the catalogue.",
                "{name} fait partie d'un achat payé ou en attente, mais figure encore au catalogue."
            )
        };
        self.run.ensure(is_listed == is_for_sale, failure)
    }

    pub(super) fn log_in(&self, name: &str) -> Step<Self> {
        let response = self.send(Request::post("/login").json(&json!({"name": name})))?;
        Ok(Self { token: Some(self.identifier(&response, "token")?), ..self.clone() })
    }

    pub(super) fn choose(&self, animal: &str) -> Step {
        self.call(Request::post("/basket").json(&json!({"animal": animal}))).map(drop)
    }

    /// `expected` is sorted, and the basket may have any order.
    pub(super) fn expect_basket(&self, owner: &str, expected: &[&str]) -> Step {
        let mut animals = self.animals("/basket")?;
        animals.sort_by_key(Value::to_string);
        let (found, expected) = (json!(animals), json!(expected));
        self.run.ensure(
            found == expected,
            text!(
                "{owner}'s basket should hold {expected}, but it holds {found}.",
                "{owner} devrait avoir {expected} dans son panier, mais celui-ci contient {found}."
            ),
        )
    }

    /// Adds an animal to the catalogue and to the basket, and buys the basket. Returns the id of the purchase.
    pub(super) fn buy_new(&self, animal: &str, price: u64) -> Step<String> {
        self.add_animal(animal, price)?;
        self.choose(animal)?;
        self.identifier(&self.send(purchase_request())?, "id")
    }

    pub(super) fn status(&self, id: &str) -> Step<Value> {
        Ok(self.call(Request::get(format!("/purchases/{id}")))?["status"].clone())
    }

    pub(super) fn expect_outcome(&self, id: &str, expected: &str) -> Step {
        let failure = text!(
            "The purchase stays pending, although the bank can be reached.",
            "L'achat reste en attente, alors que la banque est joignable."
        );
        let status = self
            .run
            .wait_for(10, failure, || Ok(Some(self.status(id)?).filter(|it| it != "pending")))?;
        self.run.ensure(
            status == expected,
            text!(
                "The purchase should end as \"{expected}\", but the shop says {status}.",
                "L'achat devrait finir dans l'état \"{expected}\", mais la boutique indique {status}."
            ),
        )
    }

    pub(super) fn set_balance(&self, balance: u64) -> Step {
        self.call(Request::post("/cards").json(&json!({"card": CARD, "balance": balance})))
            .map(drop)
    }

    pub(super) fn expect_balance(&self, expected: u64) -> Step {
        let balance = &self.call(Request::get(format!("/cards/{CARD}")))?["balance"];
        self.run.ensure(
            *balance == expected,
            text!(
                "The card should have {expected} cents left, but its balance is {balance}.",
                "Il devrait rester {expected} centimes sur la carte, mais son solde vaut {balance}."
            ),
        )
    }

    /// Repeats a payment until the bank tells its decision, as a shop does.
    pub(super) fn pay(&self, payment: &Value) -> Step<Value> {
        let failure = text!(
            "The bank does not tell its decision about this payment.",
            "La banque ne donne pas sa décision sur ce paiement."
        );
        self.run.wait_for(10, failure, || {
            let response = self.send(Request::post("/payments").json(payment))?;
            if response.status >= 500 {
                return Ok(None);
            }
            Ok(Some(self.body(&response)?["status"].clone()).filter(|it| it != "pending"))
        })
    }

    pub(super) fn expect_decision(&self, payment: &Value, expected: &str) -> Step {
        let status = self.pay(payment)?;
        self.run.ensure(
            status == expected,
            text!(
                "The `status` of the last payment should be \"{expected}\", but the bank says {status}.",
                "Le champ `status` du dernier paiement devrait valoir \"{expected}\", mais la banque répond {status}."
            ),
        )
    }
}
