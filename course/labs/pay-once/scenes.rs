//! Scenes in which a payment arrives more than once.

use std::collections::BTreeMap;

use node_tester::{
    scenes::{
        Stage, Stop,
        request::{Request, wait_until},
    },
    tell,
};
use serde_json::{Value, json};

use super::INITIAL_BALANCE;

scenes! {
    on Stage;
    "two-payments", 1, two_payments:
        "A client pays the same amount twice.", "Un client paie deux fois le même montant.";
    "lost-reply", 1, lost_reply:
        "A reply is lost, and the client asks again.", "Une réponse se perd, et le client redemande.";
    "late-copy", 1, late_copy:
        "A copy arrives after another payment.", "Une copie arrive après un autre paiement.";
    "new-connection", 1, new_connection:
        "A client reconnects under another name, and asks again.",
        "Un client se reconnecte sous un autre nom, et redemande.";
    "zero-balance", 1, zero_balance:
        "The payment that empties the account is repeated.", "Le paiement qui vide le compte est répété.";
    "much-later", 1, much_later:
        "A copy arrives after 200 other payments.", "Une copie arrive après 200 autres paiements.";
}

fn two_payments(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", 30)?;
    payers.pay("c1", "p2", 30)
}

fn lost_reply(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", 30)?;
    tell!(payers.stage, "The network lost your reply.", "Le réseau a perdu votre réponse.");
    payers.repeat("c1", "p1", 30)?;
    payers.pay("c1", "p2", 5)
}

fn late_copy(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", 30)?;
    payers.pay("c1", "p2", 20)?;
    payers.repeat("c1", "p1", 30)?;
    payers.pay("c1", "p3", 5)
}

fn new_connection(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", 30)?;
    tell!(
        payers.stage,
        "The connection broke before your reply arrived. The client came back under the name c2.",
        "La connexion a été coupée avant l'arrivée de votre réponse. Le client est revenu sous le nom c2."
    );
    payers.repeat("c2", "p1", 30)?;
    payers.pay("c3", "p2", 5)
}

fn zero_balance(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", INITIAL_BALANCE)?;
    payers.repeat("c1", "p1", INITIAL_BALANCE)
}

fn much_later(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut payers = Payers::new(stage);
    payers.pay("c1", "p1", 30)?;
    tell!(
        payers.stage,
        "c2 began to make 200 payments of 1.",
        "c2 a entamé une série de 200 paiements de 1."
    );
    for number in 2..202 {
        payers.ask("c2", &format!("p{number}"), 1)?;
    }
    let deadline_ns = payers.stage.after_ms(10_000);
    wait_until(payers.stage, deadline_ns)?;
    tell!(
        payers.stage,
        "Ten seconds passed after the last payment.",
        "Dix secondes ont passé après le dernier."
    );
    payers.repeat("c1", "p1", 30)
}

/// The clients of the node.
struct Payers<'s, 'n> {
    stage: &'s mut Stage<'n>,
    /// The last `msg_id` of each client.
    msg_ids: BTreeMap<&'static str, u64>,
}

impl<'s, 'n> Payers<'s, 'n> {
    const fn new(stage: &'s mut Stage<'n>) -> Self {
        Self { stage, msg_ids: BTreeMap::new() }
    }

    fn next_msg_id(&self, client: &str) -> u64 {
        self.msg_ids.get(client).map_or(1, |last| last + 1)
    }

    fn ask(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<Value, Stop> {
        let msg_id = self.next_msg_id(client);
        self.msg_ids.insert(client, msg_id);
        let body = json!({ "type": "pay", "payment": payment, "amount": amount });
        Ok(Request::send(self.stage, client, msg_id, body).reply(self.stage)?.body["balance"]
            .take())
    }

    fn pay(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<(), Stop> {
        let msg_id = self.next_msg_id(client);
        tell!(
            self.stage,
            "{client} sent the new payment {payment} of {amount}, with the `msg_id` {msg_id}.",
            "{client} a envoyé le nouveau paiement {payment}, de {amount}, avec le `msg_id` {msg_id}."
        );
        let answer = self.ask(client, payment, amount)?;
        tell!(
            self.stage,
            "You answered with the balance {answer}.",
            "Vous avez répondu avec le solde {answer}."
        );
        Ok(())
    }

    fn repeat(&mut self, client: &'static str, payment: &str, amount: i64) -> Result<(), Stop> {
        let msg_id = self.next_msg_id(client);
        tell!(
            self.stage,
            "{client} sent the payment {payment} again, with the `msg_id` {msg_id}.",
            "{client} a renvoyé le paiement {payment}, avec le `msg_id` {msg_id}."
        );
        let answer = self.ask(client, payment, amount)?;
        tell!(self.stage, "You answered {answer} again.", "Vous avez de nouveau répondu {answer}.");
        Ok(())
    }
}
