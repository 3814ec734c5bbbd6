//! What the labs `bank` and `shop` share. Their programs run together, so all rules apply in both labs.

use node_tester::rules;

/// The other service in a scene, and the bank in a run.
pub(crate) const PEER: &str = "n1";
/// The cards, with their initial balances.
pub(crate) const CARDS: [(&str, i64); 3] = [("ada", 500), ("bob", 200), ("eve", 20)];
/// A script waits a little longer for a reply than the models do.
pub(crate) const REPLY_MS: u64 = 1_100;

rules! {
    COVERED = "covered":
        "A new payment is paid and debited if the balance covers it, and declined otherwise.",
        "Un nouveau paiement est accepté et débité si le solde le couvre, et refusé sinon.";
    CHARGE_ONCE = "charge-once":
        "An order is charged at most once. A copy of its payment gets the same answer as the original.",
        "Une commande est débitée au plus une fois. Une copie de son paiement reçoit la même réponse que l'original.";
    DECISION_STANDS = "decision-stands":
        "The first request for an order decides its status for good, whether it is `pay` or `cancel`.",
        "La première requête d'une commande fixe son statut pour de bon, que ce soit `pay` ou `cancel`.";
    DURABLE_DECISION = "durable-decision":
        "A decision must be durable before any reply reports it, because the shop acts on that reply.",
        "Une décision doit être durable avant qu'une réponse l'annonce, car la boutique agit d'après cette réponse.";
    WRONG_BALANCE = "wrong-balance":
        "A card is debited once for each paid order and for nothing else, and is never overdrawn.",
        "Une carte est débitée une fois par commande payée et pour rien d'autre, sans jamais de découvert.";
    BANK_REQUEST = "bank-request":
        "Every attempt carries the customer's order number, so that the bank recognises copies. A payment names the \
         customer's card, and the amount is 10 for each animal.",
        "Chaque tentative porte le numéro de commande du client, pour que la banque reconnaisse les copies. \
         Un paiement indique la carte du client, et un montant de 10 par animal.";
    BANK_DECIDES = "bank-decides":
        "An order stays open until the bank reports its decision, and then takes the matching status. The shop never \
         decides alone.",
        "Une commande reste ouverte jusqu'à ce que la banque annonce sa décision, puis s'y conforme. \
         La boutique ne décide jamais seule.";
    KEEP_ASKING = "keep-asking":
        "While an order is open, the shop sends its request to the bank at least every 5 seconds, even after a crash.",
        "Tant qu'une commande est ouverte, la boutique envoie sa requête à la banque au moins toutes les 5 secondes, \
         même après une panne.";
    DURABLE_ORDER = "durable-order":
        "An order and its status must be durable before a customer or the bank hears of them.",
        "Une commande et son statut doivent être durables avant qu'un client ou la banque en entende parler.";
    ONE_OWNER = "one-owner":
        "An open or paid order holds its animals, and an unpaid one releases them.",
        "Une commande ouverte ou payée retient ses animaux, et une commande impayée les libère.";
    CANCEL_REQUEST = "cancel-request":
        "When a customer has cancelled an open order, the shop sends the bank `cancel` instead of `pay`, even after \
         a crash.",
        "Quand un client a annulé une commande ouverte, la boutique envoie `cancel` à la banque au lieu de `pay`, \
         même après une panne.";
    STATUS_CHANGED = "status-changed":
        "An order that the shop has reported as paid or unpaid keeps that status.",
        "Une commande que la boutique a annoncée comme payée ou impayée garde ce statut.";
    ORDER_STAYS_OPEN = "order-stays-open":
        "Ten seconds after the last fault, no order may be open.",
        "Dix secondes après la dernière panne, aucune commande ne doit rester ouverte.";
    RECORDS_DISAGREE = "records-disagree":
        "An order is paid at the shop if and only if it is paid at the bank.",
        "Une commande est payée à la boutique si et seulement si elle l'est à la banque.";
    FINAL_AUDIT = "no-final-answer":
        "Ten seconds after the last fault, the shop n0 and the bank n1 must answer `audit`.",
        "Dix secondes après la dernière panne, la boutique n0 et la banque n1 doivent répondre à `audit`.";
}
