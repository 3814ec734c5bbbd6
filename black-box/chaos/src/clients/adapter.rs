//! Sends requests through an adapter: a user-supplied program that reads lab messages on standard input and translates
//! them to the server's protocol.
//!
//! Each node gets its own adapter process. Faults are never injected into adapters.

use std::{
    collections::BTreeMap,
    io::{self, BufRead, BufReader, PipeReader, Read, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

use node_tester::message::code;
use process_runner::Process;
use serde_json::{Value, json};

use super::{Call, Client, Context, RESPONSE_BYTES_MAX, Response, responses};
use crate::{
    Outcome,
    cluster::{self, Log, log_excerpt},
    config::{ClientConfig, node_name},
    template,
};

/// The reply channel of each pending request, by message id.
type Waiting = Arc<Mutex<BTreeMap<u64, mpsc::Sender<Value>>>>;

struct Adapter {
    name: String,
    process: Mutex<(Process, Log)>,
    lines: mpsc::Sender<String>,
}

pub(super) struct Adapters {
    config: ClientConfig,
    adapters: Vec<Adapter>,
    waiting: Waiting,
    logs: PathBuf,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Adapters {
    pub(super) fn start(
        context: &Context,
        folder: &Path,
        logs: &Path,
        began: Instant,
    ) -> Result<Self, String> {
        let ports = &context.addresses.ports;
        let waiting = Waiting::default();
        let mut adapters = Vec::new();
        for (node, port) in ports.iter().enumerate() {
            let value_of =
                |name: &str| cluster::identity(node, name).or_else(|| Some(port.to_string()));
            let fill = |word: &String| {
                template::fill(word, value_of).expect("every placeholder has a value")
            };
            let words: Vec<String> = context.config.adapter.iter().map(fill).collect();
            let mut command = cluster::command(&words, folder)?;
            let name = format!("adapter-{}", node_name(node));

            let start = || {
                let (input, mut stdin) = io::pipe()?;
                let (stdout, output) = io::pipe()?;
                let mut log = Log::create(logs, &name, began)?;
                let (lines, unsent) = mpsc::channel::<String>();
                command.stdin(input).stdout(output).stderr(log.open_pipe()?);
                let process = Process::start_command(command)?;
                // Write on a separate thread, so that an adapter that stops reading cannot block a request beyond its
                // deadline.
                thread::spawn(move || {
                    unsent.into_iter().try_for_each(|line| writeln!(stdin, "{line}"))
                });
                let waiting = Arc::clone(&waiting);
                thread::spawn(move || pass_replies(stdout, &waiting));
                io::Result::Ok(Adapter { name, process: Mutex::new((process, log)), lines })
            };
            let adapter =
                start().map_err(|error| format!("{} cannot be started: {error}.", words[0]))?;

            // The lab protocol starts with an `init` message, which tells the adapter its node.
            let names: Vec<String> = (0..ports.len()).map(node_name).collect();
            adapter.send(
                node,
                &json!({ "type": "init", "msg_id": 0, "node_id": names[node], "node_ids": names }),
            );
            adapters.push(adapter);
        }
        Ok(Self { config: context.config.clone(), adapters, waiting, logs: logs.to_owned() })
    }
}

impl Adapter {
    fn send(&self, node: usize, body: &Value) {
        let _ = self
            .lines
            .send(json!({ "src": "c1", "dest": node_name(node), "body": body }).to_string());
    }
}

/// Reads an adapter's output, and hands each reply to the call that waits for it. Other lines are ignored.
fn pass_replies(stdout: PipeReader, waiting: &Waiting) {
    let mut reader = BufReader::new(stdout);
    let mut line = Vec::new();
    while reader
        .by_ref()
        .take(RESPONSE_BYTES_MAX as u64)
        .read_until(b'\n', &mut line)
        .is_ok_and(|bytes| bytes > 0)
    {
        let message: Value = serde_json::from_slice(&line).unwrap_or_default();
        let body = message["body"].clone();
        if let Some(sender) = body["in_reply_to"].as_u64().and_then(|id| lock(waiting).remove(&id))
        {
            let _ = sender.send(body);
        }
        line.clear();
    }
}

impl Client for Adapters {
    fn call(&self, call: &Call) -> Response {
        let (sender, receiver) = mpsc::channel();

        // Message id 0 belongs to `init`.
        let id = call.number as u64 + 1;
        let mut body = call.request.clone();
        body["msg_id"] = id.into();
        // For an adapter, the key `request` of `[ready]` or `[leader]` gives the type of the message to send.
        if let Some(kind) = self.config.requests.get(call.kind()).filter(|kind| !kind.is_empty()) {
            body["type"] = kind.as_str().into();
        }

        // To complete a task, the adapter needs only the token from its reply to `take`.
        if let Some(taken) = body.as_object_mut().and_then(|fields| fields.shift_remove("taken")) {
            body["token"] = taken["token"].clone();
        }

        // Register before sending, so that a fast reply is not dropped.
        lock(&self.waiting).insert(id, sender);
        self.adapters[call.node].send(call.node, &body);
        let reply = receiver.recv_timeout(call.remaining().unwrap_or_default());
        lock(&self.waiting).remove(&id);
        let Ok(reply) = reply else { return call.fail(&io::ErrorKind::TimedOut.into()) };

        // Some error codes are ordinary results, such as a missing key or a failed comparison.
        let result = match (reply["code"].as_i64(), call.kind()) {
            _ if reply["type"] != "error" => responses::extract(&self.config, call, &reply),
            (Some(code::KEY_DOES_NOT_EXIST), "read") => {
                responses::extract(&self.config, call, &Value::Null)
            }
            (Some(code::KEY_DOES_NOT_EXIST | code::PRECONDITION_FAILED), "cas")
            | (Some(code::PRECONDITION_FAILED), "pay") => Ok(json!({ "refused": true })),
            (Some(code), _) if code::is_definite(code) => {
                return call.end(Outcome::NotDone, reply.to_string());
            }
            _ => return call.end(Outcome::Unknown, reply.to_string()),
        };
        responses::conclude(call, result, &reply.to_string())
    }

    fn problem(&self) -> Option<String> {
        self.adapters.iter().find_map(|Adapter { name, process, .. }| {
            let (process, log) = &mut *lock(process);
            let ended = process_runner::describe_exit(
                process.exit_status()?,
                node_tester::language::Language::English,
            );
            log.wait_for_end();
            let lines = log_excerpt(&self.logs, name, Duration::MAX, 15).join("\n");
            Some(format!(
                "{name} {ended}. An adapter must keep running when its node fails.\n{lines}"
            ))
        })
    }
}
