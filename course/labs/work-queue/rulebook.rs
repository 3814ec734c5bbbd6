//! The rulebook of the lab `work-queue`.

mod invariants;
pub(crate) mod peers;
mod scenes;
pub(crate) mod workers;
mod workload;

use node_tester::{rulebook::Rulebook, rules, scenes::Generator};

const LEASE_MS: u64 = 5000;
const ATTEMPTS_MAX: usize = 3;

pub(crate) const RULEBOOK: Rulebook = Rulebook {
    lab: "work-queue",
    rules: &[RULES],
    // A queue has the same rules on any number of nodes, so they are the invariants of its workload.
    model: |_| None,
    workload: Some(workload::KIND),
    mixes_programs: false,
    message_types: &["put", "take", "complete", "dead_letters"],
    scenes: scenes::SCENES,
    group: ("work-queue", "leases"),
    generator: Some(Generator::of::<peers::Users<false>>()),
};

rules! {
    DELIVER = "deliver":
        "`take` hands out a task if one is waiting.",
        "`take` donne une tâche dès qu'il y en a une en attente.";
    LEASE = "lease":
        "For 5 seconds after a delivery, no other worker gets the task. Otherwise two workers would do the same work.",
        "Pendant les 5 secondes qui suivent une livraison, aucun autre worker ne reçoit la tâche. Sinon, deux workers \
         la feraient sans raison.";
    EXPIRY = "expiry":
        "A task whose lease has ended is delivered again, up to three times in all, because its worker may be dead.",
        "Une tâche dont le bail a expiré est relivrée, jusqu'à trois fois en tout, car son worker est peut-être mort.";
    NEW_TOKEN = "new-token":
        "Each delivery of a task gets a token that was never used for that task before.",
        "Chaque livraison d'une tâche a un jeton qu'aucune livraison précédente de cette tâche n'a eu.";
    TOKEN = "token":
        "`complete` succeeds with the token of the last delivery while its lease lasts. Any other token \
         gets error 22.",
        "`complete` réussit avec le jeton de la dernière livraison tant que le bail dure. Tout autre jeton reçoit \
         l'erreur 22.";
    DONE = "done":
        "A task that was completed is never delivered again.",
        "Une tâche terminée n'est plus jamais livrée.";
    ATTEMPTS = "attempts":
        "A task is delivered at most three times. When the third lease ends, it becomes a dead letter.",
        "Une tâche est livrée au plus trois fois. À l'expiration du troisième bail, elle devient une lettre morte.";
    KEEP = "keep":
        "A task that you have confirmed stays in the queue until it is done or dead, even across a power cut.",
        "Une tâche confirmée reste dans la file jusqu'à ce qu'elle soit finie ou morte, même après une coupure.";
}
