//! Longer captions for the operations of the clients, with the tokens, attempts and times that show a bug.

use history_checker::queue::{QueueInput, QueueOutput, TakenTask};

use super::{WorkQueue, request::MILLISECOND};
use crate::caption::{Caption, join_names, value_text};

impl WorkQueue {
    /// For example `completes t1 with token 3`.
    #[must_use]
    pub fn detail_call(input: &QueueInput) -> Caption {
        let (held, mut number) =
            input.delivery().map_or((&[][..], 0), |delivery| (&delivery.task, delivery.token));
        let (name, texts): (&[u8], _) = match input {
            QueueInput::Put(task) => {
                let texts = ["puts task {0} into {1}", "dépose la tâche {0} dans {1}"];
                return Caption::new(texts, &[&value_text(&task.name), &value_text(&task.queue)]);
            }
            QueueInput::Take { .. } => (&[], &["asks for tasks", "demande des tâches"]),
            QueueInput::Complete(_) => {
                (held, &["completes {0} with token {1}", "termine {0} avec le jeton {1}"])
            }
            QueueInput::Fail(_) => (
                held,
                &[
                    "reports a failure of {0} with token {1}",
                    "signale un échec de {0} avec le jeton {1}",
                ],
            ),
            QueueInput::Extend(_) => (
                held,
                &[
                    "extends the lease on {0} with token {1}",
                    "prolonge le bail de {0} avec le jeton {1}",
                ],
            ),
            QueueInput::Release { .. } => {
                (held, &["returns {0} with token {1}", "rend {0} avec le jeton {1}"])
            }
            QueueInput::Bury(_) => {
                (held, &["gives up on {0} with token {1}", "abandonne {0} avec le jeton {1}"])
            }
            QueueInput::Delete(task) => (task, &["deletes {0}", "supprime {0}"]),
            QueueInput::KickOne(task) => (task, &["retries {0}", "relance {0}"]),
            QueueInput::Kick(queue) => {
                (queue, &["retries the dead letters of {0}", "relance les lettres mortes de {0}"])
            }
            QueueInput::ReleaseConnection(_) | QueueInput::ReleaseConnectionsBefore { .. } => {
                (&[], &["disconnects", "se déconnecte"])
            }
            QueueInput::Pause { queue, for_ns: Some(for_ns) } => {
                number = for_ns / MILLISECOND;
                (queue, &["pauses {0} for {1} ms", "met {0} en pause pendant {1} ms"])
            }
            QueueInput::Pause { queue, .. } => (queue, &["pauses {0}", "met {0} en pause"]),
            QueueInput::Resume(queue) => (queue, &["resumes {0}", "remet {0} en marche"]),
            QueueInput::Configure(queue) => (queue, &["configures {0}", "configure {0}"]),
            QueueInput::ListDeadLetters(queue) => {
                (queue, &["lists the dead letters of {0}", "liste les lettres mortes de {0}"])
            }
            QueueInput::ReadStats => (&[], &["counts the tasks", "compte les tâches"]),
        };
        Caption::new(*texts, &[&value_text(name), &number])
    }

    /// For example `the lease lasts until 71 ms`.
    #[must_use]
    pub fn detail_response(output: &QueueOutput) -> Caption {
        let words = |texts| Caption::new(texts, &[]);
        let until = |texts, ns: &u64| Caption::new(texts, &[&(ns / MILLISECOND)]);
        match output {
            QueueOutput::Accepted { is_duplicate: true, .. } => {
                words(["it is a duplicate", "c'est un doublon"])
            }
            QueueOutput::Accepted { .. } | QueueOutput::Completed { .. } | QueueOutput::Done => {
                words(["accepted", "accepté"])
            }
            QueueOutput::Taken { tasks, .. } if tasks.is_empty() => {
                words(["there are none", "il n'y en a pas"])
            }
            QueueOutput::Taken { cluster_time_ns, tasks } => detail_tasks(*cluster_time_ns, tasks),
            QueueOutput::WaitsForRetry { until_ns: None } => {
                words(["the task is ready again", "la tâche est de nouveau prête"])
            }
            QueueOutput::WaitsForRetry { until_ns: Some(ns) } => {
                until(["the task waits until {0} ms", "la tâche attend jusqu'à {0} ms"], ns)
            }
            QueueOutput::Buried => {
                words(["the task is a dead letter", "la tâche est une lettre morte"])
            }
            QueueOutput::Expired => words(["the task has expired", "la tâche a expiré"]),
            QueueOutput::Extended { lease_end_ns: ns } => {
                until(["the lease lasts until {0} ms", "le bail dure jusqu'à {0} ms"], ns)
            }
            QueueOutput::Refused => {
                words(["refused, it does not hold the task", "refusé, il ne détient pas la tâche"])
            }
            QueueOutput::Count(count) => Caption::new(["{0} tasks", "{0} tâches"], &[count]),
            QueueOutput::DeadLetters(names) => {
                Caption::new(["[{0}]"; 2], &[&join_names(names.iter().map(Vec::as_slice))])
            }
            QueueOutput::Stats { ready, open, .. } => {
                Caption::new(["{0} of {1} are ready", "{0} sur {1} sont prêtes"], &[ready, open])
            }
        }
    }
}

fn detail_tasks(cluster_time_ns: u64, tasks: &[TakenTask]) -> Caption {
    let time = ["at {0} ms on the queue's clock", "à {0} ms selon la file"];
    let mut caption = Caption::new(time, &[&(cluster_time_ns / MILLISECOND)]);
    for (index, TakenTask { delivery, failures, lease_end_ns, .. }) in tasks.iter().enumerate() {
        let [english, french] = if index == 0 { ["it gets", "il reçoit"] } else { ["and", "et"] };
        let task = value_text(&delivery.task);
        let end_ms = lease_end_ns / MILLISECOND;
        caption = caption.join(&Caption::new(
            [
                "{0} {2} with token {3} and a lease until {4} ms (failed attempts: {5})",
                "{1} {2} avec le jeton {3} et un bail jusqu'à {4} ms (tentatives échouées : {5})",
            ],
            &[&english, &french, &task, &delivery.token, &end_ms, failures],
        ));
    }
    caption
}
