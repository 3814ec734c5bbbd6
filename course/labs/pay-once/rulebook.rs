//! The rulebook of the lab `pay-once`.

mod invariants;
mod peers;
mod scenes;
mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

/// The balance before the first payment. It may become negative.
const INITIAL_BALANCE: i64 = 1000;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "pay-once",
    rules: &[RULES],
    // An account has the same rules on any number of nodes, so they are the invariants of its workload.
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["pay"],
    scenes: scenes::SCENES,
    group: ("pay-once", "copies"),
    generator: Some(Generator::of::<peers::Payers>()),
};

rules! {
    CHARGE = "charge":
        "A new payment is subtracted from the balance. Only the field `payment` says whether it is new.",
        "Un nouveau paiement est déduit du solde. Seul le champ `payment` dit s'il est nouveau.";
    CHARGE_ONCE = "charge-once":
        "A payment is charged once, however often it arrives. A client that gets no reply can only ask again.",
        "Un paiement n'est débité qu'une fois, même s'il arrive plusieurs fois. Un client sans réponse ne peut que \
         redemander.";
    SAME_ANSWER = "same-answer":
        "Every copy of a payment gets the same answer as the original, because the client may see any of these \
         answers.",
        "Chaque copie d'un paiement reçoit la même réponse que la première, car le client peut voir \
         n'importe laquelle.";
}
