//! Scenes in which a payment arrives more than once.

use std::collections::BTreeMap;

use serde_json::json;
use tester::{
    fail, rules,
    scenes::{
        Scene, Stage, Stop,
        request::{Request, scene, wait_until},
    },
    tell,
    workloads::replies::integer,
};

use super::workload::{CHARGE_ONCE, INITIAL_BALANCE, SAME_ANSWER};

rules! {
    CHARGE = "charge":
        "A new payment is subtracted from the balance. Only the field `payment` says whether it is new.",
        "Un nouveau paiement est déduit du solde. Seul le champ `payment` dit s'il est nouveau.";
}

pub(crate) const SCENES: &[Scene] = &[
    scene(
        "two-payments",
        two_payments,
        ["A client pays the same amount twice.", "Un client paie deux fois le même montant."],
    ),
    scene(
        "lost-reply",
        lost_reply,
        [
            "A reply is lost, and the client asks again.",
            "Une réponse se perd, et le client redemande.",
        ],
    ),
    scene(
        "late-copy",
        late_copy,
        ["A copy arrives after another payment.", "Une copie arrive après un autre paiement."],
    ),
    scene(
        "new-connection",
        new_connection,
        [
            "A client reconnects under another name, and asks again.",
            "Un client se reconnecte sous un autre nom, et redemande.",
        ],
    ),
    scene(
        "zero-balance",
        zero_balance,
        [
            "The payment that empties the account is repeated.",
            "Le paiement qui vide le compte est répété.",
        ],
    ),
    scene(
        "much-later",
        much_later,
        [
            "A copy arrives after 200 other payments.",
            "Une copie arrive après 200 autres paiements.",
        ],
    ),
];

fn two_payments(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", 30)?;
    account.pay("c1", "p2", 30)
}

fn lost_reply(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", 30)?;
    tell!(account.stage, "The network lost your reply.", "Le réseau a perdu votre réponse.");
    account.repeat("c1", "p1", 30)?;
    account.pay("c1", "p2", 5)
}

fn late_copy(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", 30)?;
    account.pay("c1", "p2", 20)?;
    account.repeat("c1", "p1", 30)?;
    account.pay("c1", "p3", 5)
}

fn new_connection(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", 30)?;
    tell!(
        account.stage,
        "The connection broke before your reply arrived. The client came back under the name c2.",
        "La connexion a été coupée avant l'arrivée de votre réponse. Le client est revenu sous le nom c2."
    );
    account.repeat("c2", "p1", 30)?;
    account.pay("c3", "p2", 5)
}

fn zero_balance(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", INITIAL_BALANCE)?;
    account.repeat("c1", "p1", INITIAL_BALANCE)
}

fn much_later(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut account = Account::new(stage);
    account.pay("c1", "p1", 30)?;
    tell!(
        account.stage,
        "c2 made 200 payments of 1, and ten seconds passed.",
        "c2 a fait 200 paiements de 1, et dix secondes ont passé."
    );
    for number in 2..202 {
        let payment = format!("p{number}");
        let answer = account.ask("c2", &payment, 1)?;
        account.expect_charge(&payment, 1, answer)?;
    }
    let deadline_ns = account.stage.after_ms(10_000);
    wait_until(account.stage, deadline_ns)?;
    account.repeat("c1", "p1", 30)
}

/// The clients of the node, and what it must answer.
struct Account<'s, 'n> {
    stage: &'s mut Stage<'n>,
    balance: i64,
    answers: BTreeMap<String, i64>,
    /// The last one of each client.
    msg_ids: BTreeMap<&'static str, u64>,
    /// The amount of the last request, if that was a copy.
    repeated_amount: Option<i64>,
}

impl<'s, 'n> Account<'s, 'n> {
    fn new(stage: &'s mut Stage<'n>) -> Self {
        let (answers, msg_ids) = (BTreeMap::new(), BTreeMap::new());
        Self { stage, balance: INITIAL_BALANCE, answers, msg_ids, repeated_amount: None }
    }

    fn next_msg_id(&self, client: &str) -> u64 {
        self.msg_ids.get(client).map_or(1, |last| last + 1)
    }

    fn ask(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<i64, Stop> {
        let msg_id = self.next_msg_id(client);
        self.msg_ids.insert(client, msg_id);
        let body = json!({ "type": "pay", "payment": payment, "amount": amount });
        let reply = Request::send(self.stage, client, msg_id, body).reply(self.stage)?;
        reply.field(self.stage, "balance", ["an integer", "un entier"], integer)
    }

    fn pay(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<(), Stop> {
        let msg_id = self.next_msg_id(client);
        tell!(
            self.stage,
            "{client} sent the new payment {payment} of {amount}, with the `msg_id` {msg_id}.",
            "{client} a envoyé le nouveau paiement {payment}, de {amount}, avec le `msg_id` {msg_id}."
        );
        let answer = self.ask(client, payment, amount)?;
        self.expect_charge(payment, amount, answer)?;
        tell!(
            self.stage,
            "You answered with the balance {answer}.",
            "Vous avez répondu avec le solde {answer}."
        );
        Ok(())
    }

    fn expect_charge(&mut self, payment: &str, amount: i64, answer: i64) -> Result<(), Stop> {
        let (before, expected) = (self.balance, self.balance - amount);
        if self.repeated_amount.take().is_some_and(|repeated| answer == expected - repeated) {
            return Err(fail!(
                self.stage,
                CHARGE_ONCE,
                "You answered with the balance {answer} instead of {expected}: you had charged the copy too.",
                "Vous avez répondu avec le solde {answer} au lieu de {expected} : vous aviez aussi débité la copie."
            ));
        }
        if answer != expected {
            return Err(fail!(
                self.stage,
                CHARGE,
                "You answered with the balance {answer}. But {payment} is no copy, so it is {before} - {amount} = \
                 {expected}.",
                "Vous avez répondu avec le solde {answer}. Or {payment} n'est pas une copie : il vaut donc {before} - \
                 {amount} = {expected}."
            ));
        }
        self.balance = expected;
        self.answers.insert(payment.to_owned(), answer);
        Ok(())
    }

    fn repeat(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<(), Stop> {
        let (msg_id, first) = (self.next_msg_id(client), self.answers[payment]);
        tell!(
            self.stage,
            "{client} sent the payment {payment} again, with the `msg_id` {msg_id}.",
            "{client} a renvoyé le paiement {payment}, avec le `msg_id` {msg_id}."
        );
        let answer = self.ask(client, payment, amount)?;
        self.repeated_amount = Some(amount);
        if answer == first {
            tell!(
                self.stage,
                "You answered {first} again.",
                "Vous avez de nouveau répondu {first}."
            );
            Ok(())
        } else if answer == self.balance - amount {
            Err(fail!(
                self.stage,
                CHARGE_ONCE,
                "You answered with the balance {answer}: you did not recognise {payment}, and charged it twice.",
                "Vous avez répondu avec le solde {answer} : vous n'avez pas reconnu {payment}, et l'avez \
                 débité deux fois."
            ))
        } else if answer == self.balance {
            Err(fail!(
                self.stage,
                SAME_ANSWER,
                "You answered {answer}, which is the current balance. The first answer to {payment} was {first}.",
                "Vous avez répondu {answer}, c'est-à-dire le solde actuel. La première réponse à \
                 {payment} était {first}."
            ))
        } else {
            Err(fail!(
                self.stage,
                SAME_ANSWER,
                "You answered {answer}, but the first answer to {payment} was {first}.",
                "Vous avez répondu {answer}, alors que la première réponse à {payment} était {first}."
            ))
        }
    }
}
