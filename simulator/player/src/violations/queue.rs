//! Operations of the work queue, as its checker prints them, in words.

use super::{Texts, fill, match_pattern};
use crate::explanation::Language;

#[rustfmt::skip]
const CALLS: Texts = &[
    ["put {} {} {}", "puts task {1} into {0}", "dépose la tâche {1} dans {0}"],
    ["take {} of {}", "asks for tasks", "demande des tâches"],
    ["complete {}#{}", "completes {0} with token {1}", "termine {0} avec le jeton {1}"],
    ["fail {}#{}", "reports a failure of {0} with token {1}", "signale un échec de {0} avec le jeton {1}"],
    ["extend {}#{}", "extends the lease on {0} with token {1}", "prolonge le bail de {0} avec le jeton {1}"],
    ["release {}#{} in {}", "returns {0} with token {1}", "rend {0} avec le jeton {1}"],
    ["bury {}#{}", "gives up on {0} with token {1}", "abandonne {0} avec le jeton {1}"],
    ["delete {}", "deletes {0}", "supprime {0}"],
    ["kick all of {}", "retries the dead letters of {0}", "relance les lettres mortes de {0}"],
    ["kick {}", "retries {0}", "relance {0}"],
    ["let go {}", "disconnects", "se déconnecte"],
    ["pause {} for {}.{}", "pauses {0} for {1} ms", "met {0} en pause pendant {1} ms"],
    ["pause {}", "pauses {0}", "met {0} en pause"],
    ["resume {}", "resumes {0}", "remet {0} en marche"],
    ["configure {}", "configures {0}", "configure {0}"],
    ["dead of {}", "lists the dead letters of {0}", "liste les lettres mortes de {0}"],
    ["look", "counts the tasks", "compte les tâches"],
];

#[rustfmt::skip]
const RESULTS: Texts = &[
    ["task {}", "accepted", "accepté"],
    ["was there as {}", "it is a duplicate", "c'est un doublon"],
    ["at {} nothing", "there are none", "il n'y en a pas"],
    ["at {}.{}ms {}", "at {0} ms on the queue's clock, it gets {2}", "à {0} ms selon la file, il reçoit {2}"],
    ["{}) {}", "{0}, and {1}", "{0}, et {1}"],
    ["{}#{} (task {} failed {} until {}.{}",
        "{0} with token {1} and a lease until {4} ms (failed attempts: {3})",
        "{0} avec le jeton {1} et un bail jusqu'à {4} ms (tentatives échouées : {3})"],
    ["done{}", "accepted", "accepté"],
    ["ready", "the task is ready again", "la tâche est de nouveau prête"],
    ["waits until {}.{}", "the task waits until {0} ms", "la tâche attend jusqu'à {0} ms"],
    ["buried", "the task is a dead letter", "la tâche est une lettre morte"],
    ["expired", "the task has expired", "la tâche a expiré"],
    ["until {}.{}", "the lease lasts until {0} ms", "le bail dure jusqu'à {0} ms"],
    ["not held", "refused, it does not hold the task", "refusé, il ne détient pas la tâche"],
    ["{} ready of {} at {}", "{0} of {1} are ready", "{0} sur {1} sont prêtes"],
    ["{} tasks", "{0} tasks", "{0} tâches"],
    ["unknown", "outcome unknown", "issue inconnue"],
    ["refused", "refused", "refusé"],
];

/// Describes a line of a history, `3 0: complete t1#1: done`, or of a trace, which begins with `client 0:`.
pub(crate) fn describe_operation(line: &str, language: Language) -> Option<String> {
    let [_, client, call, result] = match_pattern("{} {}: {}: {}", line)?[..] else { return None };
    let client: u64 = client.parse().ok()?;
    // A trace also has the client's session.
    let call = fill(CALLS, call.split(" (").next()?, language)?;
    let result = fill(RESULTS, result, language).unwrap_or_else(|| result.to_owned());
    Some(match language {
        Language::English => format!("Client {client} {call}: {result}."),
        Language::French => format!("Le client {client} {call} : {result}."),
    })
}

#[cfg(test)]
mod tests {
    use super::describe_operation;
    use crate::explanation::Language;

    #[test]
    fn each_task_of_a_take_is_described() {
        let line = "4 0: take 10 of q0: at 51.114ms t1#3 (task 1 priority 512 failed 2 until 71.114ms) t2#1 (task 2 \
                    priority 512 failed 0 until 72.114ms)";
        let expected = "Client 0 asks for tasks: at 51 ms on the queue's clock, it gets t1 with token 3 and a lease \
                        until 71 ms (failed attempts: 2), and t2 with token 1 and a lease until 72 ms (failed \
                        attempts: 0).";
        assert_eq!(describe_operation(line, Language::English).as_deref(), Some(expected));
    }
}
