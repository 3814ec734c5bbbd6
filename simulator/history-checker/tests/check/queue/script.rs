//! Reads histories from text, with one operation a line.
//!
//! ```text
//! put TASK [q=QUEUE] [p=PRIORITY] [key=KEY] [delay=N] [live=N] [tries=N] [wait=N] [keep=N]
//! dup TASK NUMBER key=KEY                        a put that is a duplicate of task NUMBER
//! take TIME [q=QUEUE+QUEUE] [count=N] [as=NODE.INCARNATION.CONNECTION] [TASK.TOKEN@DUE[/FAILURES] ...]
//! done TASK.TOKEN TIME | extend TASK.TOKEN DUE | late TASK.TOKEN (a completion that is refused)
//! fail TASK.TOKEN ready|dead|expired|UNTIL | release TASK.TOKEN DELAY UNTIL|ready | bury TASK.TOKEN
//! delete TASK | kick TASK | kickall QUEUE COUNT
//! letgo NODE.INCARNATION.CONNECTION COUNT | letgobefore NODE.INCARNATION COUNT
//! pause QUEUE [for=N] | resume QUEUE | dead QUEUE [TASK ...] | look TIME
//! ```
//! One operation follows the other. A line that begins with `(` and a process begins an operation that ends at the line
//! with `)` and that process. `?` at the end leaves the outcome unknown.

use std::collections::BTreeMap;

use archipel_history_checker::{
    Process,
    queue::{
        ConnectionId, Delivery, Event, QueueHistory, QueueInput, QueueOutput, Retry, TakenTask,
        Task,
    },
};

/// Reads a history.
pub(crate) fn history(script: &str) -> QueueHistory {
    let mut reader = Script::default();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        reader.line(&line.split_whitespace().collect::<Vec<_>>());
    }
    reader.history
}

/// Adds an event to a well-formed history.
pub(crate) fn push(history: &mut QueueHistory, process: u64, event: Event) {
    history.push(Process(process), event).expect("the test makes well-formed histories");
}

#[derive(Default)]
struct Script {
    history: QueueHistory,
    open: BTreeMap<u64, QueueOutput>,
    processes: u64,
    /// Each task's number and priority.
    tasks: BTreeMap<String, (u64, u32)>,
}

impl Script {
    fn line(&mut self, args: &[&str]) {
        if let [")", process] = args {
            let response = self.open.remove(&number(process)).expect("it is open");
            push(&mut self.history, number(process), Event::Ok(response));
            return;
        }
        self.processes += 1;
        let (is_left_open, process, args) = match args {
            ["(", process, rest @ ..] => (true, number(process), rest),
            _ => (false, 100 + self.processes, args),
        };
        let is_unknown = args.last() == Some(&"?");
        let args = if is_unknown { &args[..args.len() - 1] } else { args };
        let (call, response) = self.operation(args);
        push(&mut self.history, process, Event::Invoke(call));
        if is_unknown {
            push(&mut self.history, process, Event::Info);
        } else if is_left_open {
            self.open.insert(process, response);
        } else {
            push(&mut self.history, process, Event::Ok(response));
        }
    }

    fn operation(&mut self, args: &[&str]) -> (QueueInput, QueueOutput) {
        let (plain, options): (Vec<&str>, Vec<&str>) =
            args.iter().partition(|arg| !arg.contains('='));
        let option =
            |name: &str| options.iter().find_map(|arg| arg.strip_prefix(name)?.strip_prefix('='));
        match plain[..] {
            ["put", name] => {
                let task = task(name, &option);
                self.tasks.insert(name.into(), (self.tasks.len() as u64 + 1, task.priority));
                let response =
                    QueueOutput::Accepted { number: self.tasks.len() as u64, is_duplicate: false };
                (QueueInput::Put(task), response)
            }
            ["dup", name, other] => {
                let response = QueueOutput::Accepted { number: number(other), is_duplicate: true };
                (QueueInput::Put(task(name, &option)), response)
            }
            ["take", cluster_time, ref taken @ ..] => {
                let tasks: Vec<TakenTask> = taken.iter().map(|arg| self.taken(arg)).collect();
                let queues = option("q").unwrap_or("q").split('+').map(Into::into).collect();
                let count = option("count").map_or(tasks.len() as u64, number);
                let holder = option("as").map(holder);
                let response = QueueOutput::Taken { cluster_time_ns: number(cluster_time), tasks };
                (QueueInput::Take { queues, count, holder }, response)
            }
            ["dead", queue, ref names @ ..] => {
                let names = names.iter().map(|name| (*name).into()).collect();
                (QueueInput::ListDeadLetters(queue.into()), QueueOutput::DeadLetters(names))
            }
            ["pause", queue] => {
                let for_ns = option("for").map(number);
                (QueueInput::Pause { queue: queue.into(), for_ns }, QueueOutput::Done)
            }
            _ => delivery_operation(&plain)
                .or_else(|| task_operation(&plain))
                .expect("a known operation"),
        }
    }

    /// `TASK.TOKEN@DUE/FAILURES`
    fn taken(&self, arg: &str) -> TakenTask {
        let (target, rest) = arg.split_once('@').expect("a delivery and the end of its lease");
        let (due, failures) = rest.split_once('/').unwrap_or((rest, ""));
        let delivery = delivery(target);
        let name = String::from_utf8_lossy(&delivery.task).into_owned();
        let (task_number, priority) = self.tasks.get(&name).copied().unwrap_or((1, 0));
        let failures =
            if failures.is_empty() { delivery.token.saturating_sub(1) } else { number(failures) };
        TakenTask { delivery, number: task_number, priority, failures, lease_end_ns: number(due) }
    }
}

fn delivery_operation(args: &[&str]) -> Option<(QueueInput, QueueOutput)> {
    Some(match *args {
        ["done", target, cluster_time] => (
            QueueInput::Complete(delivery(target)),
            QueueOutput::Completed { cluster_time_ns: number(cluster_time) },
        ),
        ["late", target] => (QueueInput::Complete(delivery(target)), QueueOutput::Refused),
        ["extend", target, due] => (
            QueueInput::Extend(delivery(target)),
            QueueOutput::Extended { lease_end_ns: number(due) },
        ),
        ["fail", target, next] => (QueueInput::Fail(delivery(target)), retry_output(next)),
        ["release", target, delay, next] => {
            let delivery = delivery(target);
            let delay_ns = number(delay);
            (QueueInput::Release { delivery, delay_ns }, retry_output(next))
        }
        ["bury", target] => (QueueInput::Bury(delivery(target)), QueueOutput::Buried),
        _ => return None,
    })
}

fn task_operation(args: &[&str]) -> Option<(QueueInput, QueueOutput)> {
    Some(match *args {
        ["delete", task] => (QueueInput::Delete(task.into()), QueueOutput::Done),
        ["kick", task] => (QueueInput::KickOne(task.into()), QueueOutput::Done),
        ["kickall", queue, count] => {
            (QueueInput::Kick(queue.into()), QueueOutput::Count(number(count)))
        }
        ["letgo", target, count] => {
            (QueueInput::ReleaseConnection(holder(target)), QueueOutput::Count(number(count)))
        }
        ["letgobefore", target, count] => {
            let (node, life) = target.split_once('.').expect("a node and a life");
            let call = QueueInput::ReleaseConnectionsBefore {
                node: number(node),
                incarnation: number(life),
            };
            (call, QueueOutput::Count(number(count)))
        }
        ["resume", queue] => (QueueInput::Resume(queue.into()), QueueOutput::Done),
        ["look", cluster_time] => {
            let response = QueueOutput::Stats {
                cluster_time_ns: number(cluster_time),
                ready: 0,
                open: 0,
                timeouts: 0,
                expired: 0,
            };
            (QueueInput::ReadStats, response)
        }
        _ => return None,
    })
}

fn task<'a>(name: &str, option: &impl Fn(&str) -> Option<&'a str>) -> Task {
    let numbered = |name: &str| option(name).map_or(0, number);
    Task {
        name: name.into(),
        queue: option("q").unwrap_or("q").into(),
        priority: u32::try_from(numbered("p")).expect("a small priority"),
        key: option("key").map(Into::into),
        delay_ns: numbered("delay"),
        time_to_live_ns: option("live").map(number),
        retry: Retry {
            attempts_max: numbered("tries"),
            backoff_ns: numbered("wait"),
            backoff_limit_ns: 1_000,
            jitter_percent: 50,
        },
        retention_ns: numbered("keep"),
    }
}

fn retry_output(arg: &str) -> QueueOutput {
    match arg {
        "ready" => QueueOutput::WaitsForRetry { until_ns: None },
        "dead" => QueueOutput::Buried,
        "expired" => QueueOutput::Expired,
        until => QueueOutput::WaitsForRetry { until_ns: Some(number(until)) },
    }
}

fn delivery(arg: &str) -> Delivery {
    let (task, token) = arg.split_once('.').expect("a task and a token");
    Delivery { task: task.into(), token: number(token) }
}

fn holder(arg: &str) -> ConnectionId {
    let numbers: Vec<u64> = arg.split('.').map(number).collect();
    let &[node, incarnation, connection] = &numbers[..] else {
        panic!("a node, a life and a connection: {arg}");
    };
    ConnectionId { node, incarnation, connection }
}

fn number(arg: &str) -> u64 {
    arg.parse().unwrap_or_else(|_| panic!("a number: {arg}"))
}
