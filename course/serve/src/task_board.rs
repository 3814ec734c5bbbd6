//! [`TaskBoard`]: the tasks of a served queue, for `GET /tasks` and the page.
//!
//! The protocol of the lab `work-queue` has no request that lists tasks, so the board is built from the program's
//! replies.
//!
//! ```text
//!   put_ok ─▶ waiting ── take_ok ─▶ leased ── complete_ok ─▶ done
//!                ▲                    │
//!                └── the lease ends ──┴─▶ dead, after the third delivery
//! ```
//! Each event is also a line of JSON in the file `tasks`, from which the board is rebuilt after a restart. The file is
//! never flushed: only the page depends on it.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, BufRead, BufReader, Write},
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use serde_json::{Value, json};

/// The length of a lease, by the rules of the lab.
const LEASE_MS: u64 = 5000;
/// The maximum number of deliveries of a task, by the rules of the lab.
const DELIVERIES_MAX: usize = 3;
/// Beyond this number, the task with the oldest event is forgotten.
const TASKS_MAX: usize = 10_000;
/// The maximum number of tasks in one list of the response.
const LISTED_MAX: usize = 12;
/// The longest name of a task or a worker that is shown, in bytes.
const NAME_BYTES_MAX: usize = 256;

/// What the replies of a queue have said about its tasks.
#[derive(Debug, Default)]
pub(crate) struct TaskBoard {
    path: PathBuf,
    /// The tasks, by the number of their last event.
    tasks: BTreeMap<u64, Task>,
    /// The number of each task's last event, keyed by task name.
    numbers: BTreeMap<String, u64>,
    event_count: u64,
}

#[derive(Debug, Default)]
struct Task {
    name: String,
    /// The workers of the task's last deliveries; null for a worker that did not send its name.
    workers: Vec<Value>,
    leased_until_ms: u64,
    is_done: bool,
}

impl Task {
    const fn state(&self, now_ms: u64) -> &'static str {
        if self.is_done {
            "done"
        } else if now_ms < self.leased_until_ms {
            "leased"
        } else if self.workers.len() < DELIVERIES_MAX {
            "waiting"
        } else {
            "dead"
        }
    }
}

/// The milliseconds since 1970. A lease outlasts a restart, so a monotonic clock would not do.
pub(crate) fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis() as u64)
}

/// The fields of a request that [`event_of`] needs; `None` if it is not for a queue.
pub(crate) fn queue_fields(request: &Value) -> Option<Value> {
    matches!(request["type"].as_str()?, "put" | "take" | "complete").then(
        || json!({ "task": name_in(&request["task"]), "worker": name_in(&request["worker"]) }),
    )
}

/// The event that a reply confirms, if there is one.
pub(crate) fn event_of(request: &Value, reply: &Value, now_ms: u64) -> Option<Value> {
    let task = match reply["type"].as_str()? {
        "put_ok" | "complete_ok" => name_in(&request["task"])?,
        "take_ok" => name_in(&reply["task"])?,
        _ => return None,
    };
    let worker = &request["worker"];
    Some(json!({ "type": reply["type"], "task": task, "worker": worker, "at_ms": now_ms }))
}

fn name_in(value: &Value) -> Option<&str> {
    value.as_str().filter(|name| name.len() <= NAME_BYTES_MAX)
}

impl TaskBoard {
    /// The board of the node with this data folder. Lines that a crash has truncated are skipped.
    pub(crate) fn load(folder: &Path) -> Self {
        let mut board = Self { path: folder.join("tasks"), ..Self::default() };
        if let Ok(file) = File::open(&board.path) {
            for line in BufReader::new(file).split(b'\n').map_while(Result::ok) {
                board.apply(&serde_json::from_slice(&line).unwrap_or_default());
            }
        }
        board
    }

    /// Applies an event, and appends it to the file.
    pub(crate) fn record(&mut self, event: &Value) -> io::Result<()> {
        self.apply(event);
        let mut file = host_io::private_options().append(true).create(true).open(&self.path)?;
        // The line break comes first, so that it also terminates a line that a crash has truncated.
        file.write_all(format!("\n{event}").as_bytes())
    }

    fn apply(&mut self, event: &Value) {
        let Some(name) = event["task"].as_str() else { return };
        if event["type"] == "put_ok" && self.numbers.contains_key(name) {
            return;
        }
        self.event_count += 1;
        let previous = self.numbers.insert(name.to_owned(), self.event_count);
        let known = previous.and_then(|number| self.tasks.remove(&number));
        let mut task = known.unwrap_or_else(|| Task { name: name.to_owned(), ..Task::default() });
        task.is_done = event["type"] == "complete_ok";
        if event["type"] == "take_ok" {
            if task.workers.len() == DELIVERIES_MAX {
                task.workers.remove(0);
            }
            task.workers.push(event["worker"].clone());
            task.leased_until_ms = event["at_ms"].as_u64().unwrap_or(0).saturating_add(LEASE_MS);
        }
        self.tasks.insert(self.event_count, task);
        if self.tasks.len() > TASKS_MAX
            && let Some((_, oldest)) = self.tasks.pop_first()
        {
            self.numbers.remove(&oldest.name);
        }
    }

    /// The body of `GET /tasks`.
    pub(crate) fn describe(&self, now_ms: u64) -> Value {
        let in_state = |state: &'static str| {
            self.tasks.values().filter(move |task| task.state(now_ms) == state)
        };
        let mut waiting: Vec<&Task> = in_state("waiting").collect();
        // A task whose lease has ended is listed first, however long the queue is.
        waiting.sort_by_key(|task| task.workers.is_empty());
        let list = |tasks: Vec<&Task>| {
            let listed = tasks.iter().take(LISTED_MAX).map(|task| {
                let left_ms = task.leased_until_ms.saturating_sub(now_ms);
                let left_ms = if task.is_done { 0 } else { left_ms };
                json!({ "task": task.name, "workers": task.workers, "lease_ms": left_ms })
            });
            json!({ "count": tasks.len(), "tasks": listed.collect::<Vec<_>>() })
        };
        json!({
            "waiting": list(waiting),
            "leased": list(in_state("leased").collect()),
            "done": list(in_state("done").rev().collect()),
            "rescued": list(in_state("done").rev().filter(|task| task.workers.len() > 1).collect()),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use harness::Folder;

    use super::{LEASE_MS, TASKS_MAX, TaskBoard, event_of, json};

    fn record(board: &mut TaskBoard, reply: &str, worker: &str, at_ms: u64) {
        let request = json!({ "task": "a", "worker": worker });
        let event = event_of(&request, &json!({ "type": reply, "task": "a" }), at_ms);
        board.record(&event.unwrap()).unwrap();
    }

    fn counts(board: &TaskBoard, now_ms: u64) -> [u64; 4] {
        let lists = board.describe(now_ms);
        ["waiting", "leased", "done", "rescued"]
            .map(|state| lists[state]["count"].as_u64().unwrap())
    }

    #[test]
    fn a_task_is_tracked_through_an_expired_lease_and_a_crash() {
        let folder = Folder::new("task-board");
        let mut board = TaskBoard::load(&folder);
        record(&mut board, "put_ok", "", 0);
        assert_eq!(counts(&board, 0), [1, 0, 0, 0]);
        record(&mut board, "take_ok", "w1", 0);
        assert_eq!(counts(&board, LEASE_MS - 1), [0, 1, 0, 0]);
        assert_eq!(counts(&board, LEASE_MS), [1, 0, 0, 0]);

        fs::write(&board.path, fs::read_to_string(&board.path).unwrap() + "\n{\"ty").unwrap();
        for reply in ["take_ok", "complete_ok", "put_ok"] {
            record(&mut board, reply, "w2", LEASE_MS);
        }
        let board = TaskBoard::load(&folder);
        assert_eq!(counts(&board, LEASE_MS), [0, 0, 1, 1]);
        assert_eq!(board.describe(0)["rescued"]["tasks"][0]["workers"], json!(["w1", "w2"]));
    }

    #[test]
    fn the_oldest_tasks_are_forgotten() {
        let mut board = TaskBoard::default();
        for number in 0..=TASKS_MAX {
            board.apply(&json!({ "type": "put_ok", "task": number.to_string() }));
        }
        assert_eq!(board.numbers.len(), TASKS_MAX);
        assert_eq!(board.describe(0)["waiting"]["tasks"][0]["task"], "1");
    }
}
