//! The requests of a steady client, for each system.

use api::dynamo::CounterChange;
use api::kv::PutPair;
use api::queue::{Enqueued, PutTask, StoredTask};
use api::to_json;
use client::Request;
use serde_json::Value;

/// A request of a client.
#[derive(Clone, Debug)]
pub(super) struct ClientRequest {
    /// What it does, for people: "write" or "read".
    pub(super) name: &'static str,
    method: &'static str,
    path: String,
    body: String,
}

impl ClientRequest {
    fn new(
        name: &'static str,
        method: &'static str,
        path: impl Into<String>,
        body: String,
    ) -> Self {
        Self { name, method, path: path.into(), body }
    }

    fn read(path: impl Into<String>) -> Self {
        Self::new("read", "GET", path, String::new())
    }

    pub(super) fn as_request(&self) -> Request<'_> {
        Request { method: self.method, path: &self.path, body: &self.body }
    }

    /// True if this unsuccessful status is still a valid answer, because the item being read may not exist.
    pub(super) fn accepts(&self, status: u16) -> bool {
        status == 404 && self.method != "POST"
    }
}

/// How clients of a system write and read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Style {
    /// Keys that are written with `POST /kv`.
    KeyValueStore,
    /// Keys that are written with `PUT /key/...`.
    Store,
    /// Counters, which never have siblings.
    Dynamo,
    /// Tasks in a queue of its own.
    Queue,
    /// A chat or shop keeps everything that is written, so its clients only read this path.
    ReadOnly(&'static str),
}

/// The requests of one client. It writes and reads in turn.
#[derive(Debug)]
pub(super) struct Workload {
    style: Style,
    key: String,
    count: u64,
    /// The tasks of a queue that are still there.
    tasks: Vec<String>,
    is_removed: bool,
}

impl Workload {
    /// The workload for a client of the node called `name`.
    pub(super) fn new(system: &str, name: &str) -> Self {
        let style = match system {
            "store" => Style::Store,
            "dynamo" => Style::Dynamo,
            "queue" => Style::Queue,
            "chat" => Style::ReadOnly("/rooms"),
            "shop" => Style::ReadOnly("/animals"),
            "bank" => Style::ReadOnly("/payments"),
            "market" => Style::ReadOnly("/status"),
            _ => Style::KeyValueStore,
        };
        let key = format!("steady-client-{name}");
        Self { style, key, count: 0, tasks: Vec::new(), is_removed: false }
    }

    /// The next request.
    pub(super) fn next(&mut self) -> ClientRequest {
        self.count += 1;
        let key = &self.key;
        let count = self.count;
        if count.is_multiple_of(2) {
            return ClientRequest::read(match self.style {
                Style::KeyValueStore => format!("/kv/{key}"),
                Style::Store => format!("/key/{key}"),
                Style::Dynamo => format!("/counter/{key}"),
                Style::Queue => format!("/peek?queue={key}"),
                Style::ReadOnly(path) => path.to_owned(),
            });
        }
        let write = |method, path: String, body| ClientRequest::new("write", method, path, body);
        match self.style {
            Style::KeyValueStore => {
                let key = key.clone();
                let value = Some(count.to_string());
                write("POST", "/kv".into(), to_json(&PutPair { key, value, ..PutPair::default() }))
            }
            Style::Store => write("PUT", format!("/key/{key}"), count.to_string()),
            Style::Dynamo => write(
                "POST",
                format!("/counter/{key}"),
                to_json(&CounterChange { add: 1, context: None }),
            ),
            // The queue must not grow, so every second write removes the task that the previous write added.
            Style::Queue => match self.tasks.last() {
                Some(task) => write("DELETE", format!("/task/{task}"), String::new()),
                None => {
                    let r#type = "steady-client".into();
                    let queue = Some(key.clone());
                    let task =
                        PutTask { r#type, queue, payload: count.into(), ..PutTask::default() };
                    write("POST", "/task".into(), to_json(&task))
                }
            },
            Style::ReadOnly(path) => ClientRequest::read(path),
        }
    }

    /// Records what a successful request has changed.
    pub(super) fn record(&mut self, request: &ClientRequest, body: &Value) {
        if self.style != Style::Queue {
            return;
        }
        match request.method {
            "POST" => self.tasks.push(api::read::<Enqueued>(body).task_id),
            "DELETE" => drop(self.tasks.pop()),
            _ => {}
        }
    }

    /// The next request that removes what this client has written; `None` if nothing is left.
    pub(super) fn next_removal(&self) -> Option<ClientRequest> {
        let remove = |path| Some(ClientRequest::new("remove", "DELETE", path, String::new()));
        let key = &self.key;
        match self.style {
            _ if self.is_removed => None,
            Style::ReadOnly(_) => None,
            Style::KeyValueStore => remove(format!("/kv/{key}")),
            Style::Store => remove(format!("/key/{key}")),
            Style::Dynamo => remove(format!("/counter/{key}")),
            // A write without a response may have added a task, so the queue is asked which tasks remain.
            Style::Queue => match self.tasks.last() {
                Some(task) => remove(format!("/task/{task}")),
                None => Some(ClientRequest::read(format!("/peek?queue={key}"))),
            },
        }
    }

    /// Records what a removal has found or done.
    pub(super) fn record_removal(&mut self, request: &ClientRequest, body: &Value) {
        let found = Some(api::read::<StoredTask>(body).id).filter(|id| !id.is_empty());
        let is_queue = self.style == Style::Queue;
        self.is_removed = found.is_none() && (!is_queue || request.method == "GET");
        self.tasks = found.into_iter().collect();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::Workload;

    /// Runs `count` requests of a workload and then its removals, and lists the requests.
    fn paths(system: &str, count: usize) -> Vec<String> {
        let mut workload = Workload::new(system, "node1");
        let requests = (0..count).map(|_| {
            let request = workload.next();
            workload.record(&request, &json!({ "taskId": "7" }));
            format!("{} {}", request.method, request.path)
        });
        let mut paths: Vec<String> = requests.collect();
        while let Some(request) = workload.next_removal() {
            workload.record_removal(&request, &Value::Null);
            paths.push(format!("{} {}", request.method, request.path));
        }
        paths
    }

    #[test]
    fn a_client_removes_what_it_has_written() {
        let key = "steady-client-node1";
        let kv = ["POST /kv".to_owned(), format!("GET /kv/{key}"), format!("DELETE /kv/{key}")];
        assert_eq!(paths("kv", 2), kv);
        let peek = format!("GET /peek?queue={key}");
        assert_eq!(paths("queue", 1), ["POST /task", "DELETE /task/7", &peek]);
        assert_eq!(paths("queue", 3), ["POST /task", &peek, "DELETE /task/7", &peek]);
        assert_eq!(paths("chat", 2), ["GET /rooms", "GET /rooms"]);
    }
}
