//! Captions for the operations of the clients.

use history_checker::queue::{QueueInput, QueueOutput, TakenTask};

use super::{request::MILLISECOND, workers::QueueCall};
use crate::caption::{Caption, CaptionData, REFUSED, join_names, value_text};

/// How many tasks are listed by name. More are only counted.
const NAMED_TASKS_MAX: usize = 3;

/// For example `puts task t17 into q0`.
pub(super) fn caption_call(call: &QueueCall) -> Caption {
    let about = |texts, name: &[u8]| Caption::new(texts, &[&value_text(name)]);
    match &call.input {
        QueueInput::Put(task) => Caption::new(
            ["puts task {0} into {1}", "dépose la tâche {0} dans {1}"],
            &[&value_text(&task.name), &value_text(&task.queue)],
        ),
        QueueInput::Take { queues, count, .. } => caption_take(queues, *count),
        QueueInput::Complete(delivery) => {
            about(["completes task {0}", "termine la tâche {0}"], &delivery.task)
        }
        QueueInput::Fail(delivery) => {
            about(["fails at task {0}", "échoue à la tâche {0}"], &delivery.task)
        }
        QueueInput::Extend(delivery) => {
            about(["extends the lease of {0}", "prolonge le bail de {0}"], &delivery.task)
        }
        QueueInput::Release { delivery, .. } => {
            about(["gives task {0} back", "rend la tâche {0}"], &delivery.task)
        }
        QueueInput::Bury(delivery) => {
            about(["gives up on task {0}", "abandonne la tâche {0}"], &delivery.task)
        }
        QueueInput::Delete(task) => about(["deletes task {0}", "supprime la tâche {0}"], task),
        QueueInput::KickOne(task) => about(["retries task {0}", "relance la tâche {0}"], task),
        QueueInput::Kick(queue) => {
            about(["retries tasks of {0}", "relance des tâches de {0}"], queue)
        }
        QueueInput::ReleaseConnection(_) | QueueInput::ReleaseConnectionsBefore { .. } => {
            Caption::new(["ends old connections", "ferme d'anciennes connexions"], &[])
        }
        QueueInput::Pause { queue, .. } => about(["pauses {0}", "met {0} en pause"], queue),
        QueueInput::Resume(queue) => about(["resumes {0}", "remet {0} en marche"], queue),
        QueueInput::Configure(queue) => about(["configures {0}", "configure {0}"], queue),
        QueueInput::ListDeadLetters(queue) => {
            about(["reads dead letters of {0}", "lit les lettres mortes de {0}"], queue)
        }
        QueueInput::ReadStats => Caption::new(["counts the tasks", "compte les tâches"], &[]),
    }
}

/// The queue is named if the client takes from a single one.
fn caption_take(queues: &[Vec<u8>], count: u64) -> Caption {
    match (queues, count) {
        ([queue], 1) => Caption::new(
            ["takes a task from {0}", "prend une tâche dans {0}"],
            &[&value_text(queue)],
        ),
        ([queue], _) => Caption::new(
            ["takes tasks from {0}", "prend des tâches dans {0}"],
            &[&value_text(queue)],
        ),
        (_, 1) => Caption::new(["takes a task", "prend une tâche"], &[]),
        _ => Caption::new(["takes tasks", "prend des tâches"], &[]),
    }
}

/// For example `done`, `task t17` or `refused, the lease has ended`.
pub(super) fn caption_response(call: &QueueCall, response: &QueueOutput) -> Caption {
    let words = |texts| Caption::new(texts, &[]);
    match response {
        QueueOutput::Accepted { is_duplicate: true, .. } => {
            words(["not added, a duplicate", "pas ajoutée, un doublon"])
        }
        QueueOutput::Accepted { .. } => caption_accepted(&call.input),
        QueueOutput::Taken { tasks, .. } => {
            let name = |task: &TakenTask| task.delivery.task.clone();
            caption_tasks(&tasks.iter().map(name).collect::<Vec<_>>())
                .unwrap_or_else(|| words(["nothing to do", "rien à faire"]))
                .with_data(CaptionData::Taken(tasks.clone()))
        }
        QueueOutput::WaitsForRetry { until_ns: None } => {
            words(["it is ready again", "elle est de nouveau prête"])
        }
        QueueOutput::WaitsForRetry { .. } => {
            words(["it is ready again later", "elle sera prête plus tard"])
        }
        QueueOutput::Buried => words(["now a dead letter", "c'est une lettre morte"]),
        QueueOutput::Expired => words(["it has expired", "elle a expiré"]),
        QueueOutput::Refused => caption_refusal(&call.input),
        QueueOutput::Completed { .. } | QueueOutput::Extended { .. } | QueueOutput::Done => {
            Caption::done()
        }
        QueueOutput::Count(count) => count_tasks(usize::try_from(*count).unwrap_or(usize::MAX)),
        QueueOutput::DeadLetters(names) => {
            caption_tasks(names).unwrap_or_else(|| words(["none", "aucune"]))
        }
        QueueOutput::Stats { ready, open, .. } => {
            Caption::new(["{0} of {1} are ready", "{0} sur {1} à prendre"], &[ready, open])
        }
    }
}

/// A task that waits before it can be taken is not ready at once.
fn caption_accepted(input: &QueueInput) -> Caption {
    match input {
        QueueInput::Put(task) if task.delay_ns > 0 => {
            let delay_ms = task.delay_ns / MILLISECOND;
            Caption::new(["done, ready in {0} ms", "fait, prête dans {0} ms"], &[&delay_ms])
        }
        _ => Caption::done(),
    }
}

fn caption_refusal(input: &QueueInput) -> Caption {
    let texts = match input {
        QueueInput::Put(_) => ["refused, the queue is full", "refusé, la file est pleine"],
        _ if input.delivery().is_some() => {
            ["refused, the lease has ended", "refusé, le bail est terminé"]
        }
        _ => REFUSED,
    };
    Caption::new(texts, &[])
}

/// The tasks by name, or only their number if there are many; nothing if there are none.
fn caption_tasks(names: &[Vec<u8>]) -> Option<Caption> {
    let text = join_names(names.iter().map(Vec::as_slice));
    match names.len() {
        0 => None,
        1 => Some(Caption::new(["task {0}", "tâche {0}"], &[&text])),
        2..=NAMED_TASKS_MAX => Some(Caption::new(["tasks {0}", "tâches {0}"], &[&text])),
        count => Some(count_tasks(count)),
    }
}

fn count_tasks(count: usize) -> Caption {
    Caption::count(count, ["{0} task", "{0} tâche"], ["{0} tasks", "{0} tâches"])
}
