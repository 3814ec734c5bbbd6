//! `kafka`: clients append messages to logs, poll them, and commit the offsets that they have seen.
//!
//! A client polls a few keys, each from the last offset that it saw plus one. Now and then it chooses other keys, or
//! starts again from 0 like a new client. In the final phase, it polls every log from 0 until it has seen all
//! acknowledged messages.

mod checker;

use std::collections::{BTreeMap, VecDeque};

use kernel::Rng;
use serde_json::{Map, Value, json};

use super::{
    Workload, WorkloadKind,
    keys::KeyPool,
    replies::{items, reply},
};
use crate::{history::Operation, options::Options, verdict::Verdict};

/// On average, a client switches to other keys once in this many requests.
const REQUESTS_PER_CHOICE: u64 = 64;
/// The mean time after which a client forgets its offsets and behaves like a new client.
const CLIENT_LIFE_S: f64 = 30.0;
/// The maximum number of keys in a final poll. It is small so that a program that calls a service for each message can
/// answer in time.
const FINAL_POLL_KEYS_MAX: usize = 8;
/// A client gives up on a key after this many final polls that return nothing.
const FRUITLESS_POLLS_MAX: usize = 5;

pub(super) struct Kafka {
    keys: KeyPool,
    /// On average, a client forgets its offsets once in this many requests.
    requests_per_life: u64,
    /// For each client, the keys that it polls, each with the offset of its next poll.
    positions: Vec<BTreeMap<String, i64>>,
    /// For each key, the highest acknowledged offset.
    ends: BTreeMap<String, i64>,
    /// For each client, the logs that remain to be read in the final phase; `None` before its first final request.
    unread: Vec<Option<VecDeque<UnreadLog>>>,
}

struct UnreadLog {
    key: String,
    position: i64,
    fruitless_polls: usize,
}

impl Kafka {
    pub(super) fn new(options: &Options) -> Self {
        Self {
            keys: KeyPool::new(options, 1),
            requests_per_life: ((options.rate * CLIENT_LIFE_S) as u64 / options.concurrency as u64)
                .max(20),
            positions: vec![BTreeMap::new(); options.concurrency],
            ends: BTreeMap::new(),
            unread: (0..options.concurrency).map(|_| None).collect(),
        }
    }

    /// Chooses new keys for a client to poll. The client keeps its offset for any key that it was already polling.
    fn assign(&mut self, number: u64, client: usize, rng: &mut Rng) {
        let keys = (0..rng.between(1, 4)).map(|_| self.keys.choose(number, rng).to_string());
        let positions = &mut self.positions[client];
        *positions =
            keys.map(|key| (key.clone(), positions.get(&key).copied().unwrap_or(0))).collect();
    }

    fn record_final_poll(&mut self, client: usize, last_offsets: &BTreeMap<String, i64>) {
        let Some(unread) = &mut self.unread[client] else { return };
        let polled: Vec<UnreadLog> =
            unread.drain(..unread.len().min(FINAL_POLL_KEYS_MAX)).collect();
        for mut log in polled {
            // A reply may omit some keys, so a poll only counts as fruitless if it returns nothing for any key.
            log.fruitless_polls += usize::from(last_offsets.is_empty());
            let last = last_offsets.get(&log.key);
            log.position = last.map_or(log.position, |last| last.saturating_add(1));
            if log.position <= self.ends[&log.key] && log.fruitless_polls < FRUITLESS_POLLS_MAX {
                unread.push_front(log);
            }
        }
    }
}

impl Workload for Kafka {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        if rng.ratio(1, self.requests_per_life) {
            self.positions[client].clear();
        }
        if rng.ratio(1, REQUESTS_PER_CHOICE) {
            self.assign(number, client, rng);
            let keys: Vec<&String> = self.positions[client].keys().collect();
            return json!({ "type": "list_committed_offsets", "keys": keys });
        }

        let key = self.keys.choose(number, rng);
        if rng.ratio(1, 2) && self.keys.try_write(key) {
            return json!({ "type": "send", "key": key.to_string(), "msg": number });
        }
        if self.positions[client].is_empty() {
            self.assign(number, client, rng);
        }
        json!({ "type": "poll", "offsets": self.positions[client] })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let body = reply(WorkloadKind::Kafka, operation).unwrap_or(&Value::Null);
        if let (Some(key), Some(offset)) =
            (operation.request["key"].as_str(), body["offset"].as_i64())
        {
            let end = self.ends.entry(key.to_owned()).or_insert(offset);
            *end = offset.max(*end);
        }

        let last_offsets = last_offsets(&operation.request, body);
        if operation.is_final {
            self.record_final_poll(operation.client, &last_offsets);
            return None;
        }

        let positions =
            last_offsets.iter().map(|(key, last)| (key.clone(), last.saturating_add(1)));
        self.positions[operation.client].extend(positions);
        if last_offsets.is_empty() {
            return None;
        }
        Some(json!({ "type": "commit_offsets", "offsets": last_offsets }))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        let client_count = self.unread.len();
        let unread = self.unread[client].get_or_insert_with(|| {
            let log =
                |key: &String| UnreadLog { key: key.clone(), position: 0, fruitless_polls: 0 };
            let mut logs: VecDeque<UnreadLog> = self.ends.keys().map(log).collect();
            // Clients begin at different keys, so that together they cover all logs soon.
            logs.rotate_left(logs.len() * client / client_count);
            logs
        });

        let logs = unread.iter().take(FINAL_POLL_KEYS_MAX);
        let offsets: Map<String, Value> =
            logs.map(|log| (log.key.clone(), log.position.into())).collect();
        (!offsets.is_empty()).then(|| json!({ "type": "poll", "offsets": offsets }))
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        checker::check(history)
    }
}

/// The fields of a JSON object; empty for any other value.
fn fields(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// The offsets and messages in a list of a well-formed `poll_ok`.
fn entries(list: &Value) -> impl Iterator<Item = (i64, &Value)> {
    items(list).iter().filter_map(|pair| Some((pair[0].as_i64()?, &pair[1])))
}

/// For each key in which a poll has advanced, the highest offset that it found.
fn last_offsets(request: &Value, reply: &Value) -> BTreeMap<String, i64> {
    let last_offset = |(key, list): (&String, &Value)| {
        let last = entries(list).map(|(offset, _)| offset).max()?;
        (last >= request["offsets"][key].as_i64()?).then(|| (key.clone(), last))
    };
    fields(&reply["msgs"]).filter_map(last_offset).collect()
}
