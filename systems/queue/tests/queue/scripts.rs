//! Runs the golden scripts in `scripts/`. Each line goes to the state machine and to the model, which must respond
//! alike, and the responses are compared with the script. After a deliberate change, run the test with
//! `UPDATE_GOLDENFILES=1` and read the difference.

use std::{error::Error, path::Path};

use bytes::Bytes;
use kernel::{EntryKind, Incarnation, NodeId};
use queue::{
    Command, KickSource, LeaseOwner, Model, PRIORITY_HIGH, PRIORITY_LOW, PRIORITY_NORMAL, Put,
    Query, Retry, Schedule, Settings, Take, TaskAttributes, TaskId, WaitingState,
};

use crate::{commands::connection, render::render, store::Store};

/// The lines of a script. Times are in milliseconds. OWNER is a fencing token, or `c7` for connection 7. Lists of
/// queues and types are separated by commas.
#[derive(Debug, goldenscript::Command)]
enum Line {
    /// put QUEUE PAYLOAD, with the fields that differ from the defaults
    Put {
        queue: String,
        payload: String,
        #[arg(key)]
        kind: Option<String>,
        #[arg(key)]
        key: Option<String>,
        /// high, normal, low or a number
        #[arg(key)]
        priority: Option<String>,
        #[arg(key)]
        delay: Option<u64>,
        /// a cluster time
        #[arg(key)]
        at: Option<u64>,
        #[arg(key)]
        lease: Option<u64>,
        #[arg(key)]
        attempts: Option<u32>,
        #[arg(key, optional)]
        backoff: u64,
        #[arg(key, optional)]
        jitter: u8,
        #[arg(key)]
        ttl: Option<u64>,
        /// Puts the task even if a dead or expired one has the same key.
        #[arg(key, optional)]
        ignore_failed: bool,
    },
    /// clock MS: sets the wall clock, as the time since the start of cluster time
    Clock { milliseconds: u64 },
    /// take QUEUES [kinds=KINDS] [count=N] [lease=MS] [connection=N]
    Take {
        queues: String,
        #[arg(key)]
        kinds: Option<String>,
        #[arg(key)]
        count: Option<u32>,
        #[arg(key)]
        lease: Option<u64>,
        #[arg(key)]
        connection: Option<u64>,
    },
    /// take_one TASK [connection=N]
    TakeOne {
        task: u64,
        #[arg(key)]
        connection: Option<u64>,
    },
    /// complete TASK OWNER [RESULT]
    Complete { task: u64, claim: String, result: Option<String> },
    /// fail TASK OWNER [ERROR]
    Fail { task: u64, claim: String, error: Option<String> },
    /// extend TASK OWNER [MS]
    Extend { task: u64, claim: String, lease: Option<u64> },
    /// release TASK OWNER [priority=N] [delay=MS]
    Release {
        task: u64,
        claim: String,
        #[arg(key)]
        priority: Option<u32>,
        #[arg(key, optional)]
        delay: u64,
    },
    /// bury TASK OWNER [priority=N] [error=TEXT]
    Bury {
        task: u64,
        claim: String,
        #[arg(key)]
        priority: Option<u32>,
        #[arg(key)]
        error: Option<String>,
    },
    /// delete TASK [OWNER]
    Delete { task: u64, claim: Option<String> },
    /// kick QUEUE COUNT [buried|delayed]
    Kick { queue: String, count: u32, source: Option<String> },
    /// kick_one TASK
    KickOne { task: u64 },
    /// purge QUEUE COUNT
    Purge { queue: String, count: u32 },
    /// release_connection CONNECTION
    ReleaseConnection { connection: u64 },
    /// release_before INCARNATION: releases the tasks of node 1's earlier incarnations
    ReleaseBefore { incarnation: u64 },
    /// configure QUEUE, with the settings that differ from the defaults; default_settings=true to delete the settings
    Configure {
        queue: String,
        #[arg(key, optional)]
        default_settings: bool,
        #[arg(key, optional)]
        length: u64,
        #[arg(key)]
        lease: Option<u64>,
        #[arg(key)]
        attempts: Option<u32>,
        #[arg(key, optional)]
        backoff: u64,
        #[arg(key)]
        retention: Option<u64>,
    },
    /// pause QUEUE [MS]
    Pause { queue: String, wait: Option<u64> },
    /// resume QUEUE
    Resume { queue: String },
    /// task ID: shows a task
    Task { task: u64 },
    /// peek QUEUE ready|delayed|buried
    Peek { queue: String, state: String },
    /// dead_letters QUEUE [from=POSITION] [limit=N]
    DeadLetters {
        queue: String,
        #[arg(key, optional)]
        from: u64,
        #[arg(key, optional)]
        limit: u32,
    },
    /// queue NAME: shows a queue
    Queue { queue: String },
    /// queues: lists the names of all queues
    Queues,
    /// totals: shows the combined statistics of all queues
    Totals,
    /// held CONNECTION: lists the tasks that are leased to a connection
    Held { connection: u64 },
    /// ready QUEUES [kinds=KINDS]
    Ready {
        queues: String,
        #[arg(key)]
        kinds: Option<String>,
    },
    /// advance MS: advances the time without a tick; due timers fire with the next entry
    Advance { milliseconds: u64 },
    /// wait MS: advances the time and applies ticks, so that all due timers fire
    Wait { milliseconds: u64 },
    /// term: a new leader begins a term
    Term,
    /// deadline: shows when the state machine wants the next tick
    Deadline,
    /// flush: moves all writes to the durable part of the tables
    Flush,
}

struct Script {
    store: Store,
    model: Model,
}

type Parsed<T> = Result<T, Box<dyn Error>>;

impl goldenscript::Runner for Script {
    type Command = Line;

    fn run(&mut self, line: &Line, _context: &goldenscript::Context) -> Parsed<String> {
        let output = match line {
            Line::Advance { milliseconds } => {
                self.store.wait_ms(*milliseconds);
                self.model.now = self.store.now;
                self.model.wall_ms = self.store.wall_ms();
                return Ok(String::new());
            }
            Line::Wait { milliseconds } => {
                self.store.wait_ms(*milliseconds);
                self.model.now = self.store.now;
                self.model.wall_ms = self.store.wall_ms();
                self.store.apply_entry(EntryKind::Tick, &[])?;
                self.store.run_ticks();
                self.model.tick();
                return Ok(String::new());
            }
            Line::Term => {
                self.store.apply_entry(EntryKind::Noop, &[])?;
                self.model.begin_term();
                return Ok(String::new());
            }
            Line::Flush => {
                self.store.flush();
                return Ok(String::new());
            }
            Line::Deadline => match self.store.deadline() {
                Some(deadline) => format!("tick at {deadline}"),
                None => "no tick".to_owned(),
            },
            line => match query(line)? {
                Some(query) => self.query(&query),
                None => self.apply(&command(line)?),
            },
        };
        self.store.check();
        Ok(output + "\n")
    }
}

impl Script {
    fn apply(&mut self, command: &Command) -> String {
        let response = self.store.apply(command);
        assert_eq!(response, self.model.apply(command), "the model must give the same response");
        render(&response)
    }

    fn query(&self, query: &Query) -> String {
        let response = self.store.query(query);
        assert_eq!(response, self.model.query(query), "the model must give the same response");
        render(&response)
    }
}

fn query(line: &Line) -> Parsed<Option<Query>> {
    Ok(Some(match line {
        Line::Task { task } => Query::Get { task: TaskId(*task) },
        Line::Peek { queue, state } => {
            let standing = match state.as_str() {
                "ready" => WaitingState::Ready,
                "delayed" => WaitingState::Delayed,
                "buried" => WaitingState::Buried,
                _ => return Err("the state must be ready, delayed or buried".into()),
            };
            Query::Peek { queue: bytes(queue), state: standing }
        }
        Line::DeadLetters { queue, from, limit } => {
            Query::DeadLetters { queue: bytes(queue), from: *from, limit: *limit }
        }
        Line::Queue { queue } => Query::Queue { queue: bytes(queue) },
        Line::Queues => Query::Queues { after: None, limit: 0 },
        Line::Totals => Query::Totals,
        Line::Held { connection: number } => Query::Held { holder: connection(*number) },
        Line::Ready { queues, kinds } => {
            Query::Ready { queues: parse_names(Some(queues)), kinds: parse_names(kinds.as_ref()) }
        }
        _ => return Ok(None),
    }))
}

fn command(line: &Line) -> Parsed<Command> {
    Ok(match line {
        Line::Put { ignore_failed: true, .. } => Command::PutIgnoringFailed(put(line)?),
        Line::Put { .. } => Command::Put(put(line)?),
        Line::Clock { milliseconds } => Command::SetClock { wall_ms: *milliseconds },
        Line::Take { queues, kinds, count, lease, connection: number } => Command::Take(Take {
            queues: parse_names(Some(queues)),
            kinds: parse_names(kinds.as_ref()),
            count: count.unwrap_or(1),
            lease_ms: *lease,
            holder: number.map(connection),
        }),
        Line::TakeOne { task, connection: number } => Command::TakeTask {
            task: TaskId(*task),
            lease_ms: None,
            holder: number.map(connection),
        },
        Line::Delete { task, claim: by } => {
            let claim = by.as_deref().map(parse_claim).transpose()?;
            Command::Delete { task: TaskId(*task), claim }
        }
        Line::Kick { queue, count, source } => {
            let sleepers = match source.as_deref() {
                None => KickSource::Any,
                Some("buried") => KickSource::Buried,
                Some("delayed") => KickSource::Delayed,
                Some(_) => return Err("the source must be buried or delayed".into()),
            };
            Command::Kick { queue: bytes(queue), source: sleepers, count: *count }
        }
        Line::KickOne { task } => Command::KickTask { task: TaskId(*task) },
        Line::Purge { queue, count } => Command::Purge { queue: bytes(queue), count: *count },
        Line::ReleaseConnection { connection: number } => {
            Command::ReleaseConnection { holder: connection(*number) }
        }
        Line::ReleaseBefore { incarnation } => Command::ReleaseEarlierIncarnations {
            node: NodeId(1),
            incarnation: Incarnation(*incarnation),
        },
        Line::Configure { queue, .. } => {
            Command::Configure { queue: bytes(queue), settings: settings(line) }
        }
        Line::Pause { queue, wait } => Command::Pause { queue: bytes(queue), for_ms: *wait },
        Line::Resume { queue } => Command::Resume { queue: bytes(queue) },
        other => lease_command(other)?,
    })
}

fn lease_command(line: &Line) -> Parsed<Command> {
    let optional = |argument: &Option<String>| bytes(argument.as_deref().unwrap_or_default());
    Ok(match line {
        Line::Complete { task, claim: by, result } => Command::Complete {
            task: TaskId(*task),
            claim: parse_claim(by)?,
            result: optional(result),
        },
        Line::Fail { task, claim: by, error } => {
            Command::Fail { task: TaskId(*task), claim: parse_claim(by)?, error: optional(error) }
        }
        Line::Extend { task, claim: by, lease } => {
            Command::Extend { task: TaskId(*task), claim: parse_claim(by)?, lease_ms: *lease }
        }
        Line::Release { task, claim: by, priority, delay } => Command::Release {
            task: TaskId(*task),
            claim: parse_claim(by)?,
            priority: *priority,
            delay_ms: *delay,
        },
        Line::Bury { task, claim: by, priority, error } => Command::Bury {
            task: TaskId(*task),
            claim: parse_claim(by)?,
            priority: *priority,
            error: optional(error),
        },
        other => panic!("a command of a lease's owner: {other:?}"),
    })
}

fn put(line: &Line) -> Parsed<Put> {
    let Line::Put {
        queue,
        payload,
        kind,
        key,
        priority,
        delay,
        at,
        lease,
        attempts,
        backoff,
        jitter,
        ttl,
        ..
    } = line
    else {
        panic!("a put: {line:?}");
    };
    let schedule = match (delay, at) {
        (None, None) => Schedule::AtOnce,
        (Some(delay_ms), None) => Schedule::AfterMs(*delay_ms),
        (None, Some(at)) => Schedule::At(kernel::ClusterTime(at * 1_000_000)),
        _ => return Err("there can only be a delay or a time".into()),
    };
    let priority = match priority.as_deref() {
        None | Some("normal") => PRIORITY_NORMAL,
        Some("high") => PRIORITY_HIGH,
        Some("low") => PRIORITY_LOW,
        Some(number) => number.parse()?,
    };
    Ok(Put {
        queue: bytes(queue),
        attributes: TaskAttributes {
            kind: bytes(kind.as_deref().unwrap_or_default()),
            key: key.as_deref().map(bytes),
        },
        payload: bytes(payload),
        priority,
        schedule,
        lease_ms: *lease,
        retry: attempts.map(|attempts| retry(attempts, *backoff, *jitter)),
        ttl_ms: *ttl,
    })
}

fn settings(line: &Line) -> Option<Settings> {
    let Line::Configure { default_settings, length, lease, attempts, backoff, retention, .. } =
        line
    else {
        panic!("settings: {line:?}");
    };
    let default = Settings::default();
    (!default_settings).then(|| Settings {
        length_max: *length,
        lease_ms: lease.unwrap_or(default.lease_ms),
        retry: attempts.map_or(default.retry, |attempts| retry(attempts, *backoff, 0)),
        retention_ms: retention.unwrap_or(default.retention_ms),
    })
}

const fn retry(attempts_max: u32, backoff_ms: u64, jitter_percent: u8) -> Retry {
    Retry { attempts_max, backoff_ms, backoff_limit_ms: 1000, jitter_percent }
}

fn parse_claim(text: &str) -> Parsed<LeaseOwner> {
    match text.strip_prefix('c') {
        Some(number) => Ok(LeaseOwner::Connection(connection(number.parse()?))),
        None => Ok(LeaseOwner::Token(text.parse()?)),
    }
}

fn parse_names(list: Option<&String>) -> Vec<Bytes> {
    list.map_or_else(Vec::new, |list| list.split(',').map(bytes).collect())
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

#[test]
fn every_script_gives_its_golden_output() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("scripts");
    let scripts = folder_listing::sorted_paths(folder).expect("the folder of scripts");
    assert!(!scripts.is_empty(), "there are scripts");
    for script in scripts {
        println!("{}", script.display());
        let store = Store::new();
        let model = Model { wall_ms: store.wall_ms(), ..Model::default() };
        let mut runner = Script { store, model };
        goldenscript::run(&mut runner, &script).expect("a script can be run");
    }
}
