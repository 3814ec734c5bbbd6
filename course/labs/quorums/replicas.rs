//! [`Replicas`]: the peers of a node that reads and writes by quorums. They store one key, and do so correctly.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
};

use node_tester::{
    explain::format_body,
    fail,
    message::{Message, abbreviate, code},
    scenes::{Stage, Stop},
};
use serde_json::{Value, json};

use crate::shared::{
    requests::error_code,
    store::{
        SERVE,
        cluster::{Peers, tell_reply},
    },
};

/// The latency of a `set`. A node that does not wait for the acknowledgement answers its client before the `set`
/// arrives.
const SET_LATENCY_MS: u64 = 20;
/// Versions that come from a clock may have a fraction, which is compared at a resolution of `1 / PARTS`.
const PARTS: i128 = 1_000_000;

/// A version and its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    pub(crate) version: Value,
    pub(crate) value: Value,
}

impl Default for Item {
    fn default() -> Self {
        Self { version: json!([0, ""]), value: Value::Null }
    }
}

impl Item {
    pub(crate) fn new(number: u64, text: &str, value: &str) -> Self {
        Self { version: json!([number, text]), value: json!(value) }
    }

    pub(crate) fn of(body: &Value) -> Self {
        Self { version: body["version"].clone(), value: body["value"].clone() }
    }

    /// Takes the other item if its version is higher.
    pub(crate) fn merge(&mut self, other: &Self) {
        if other.rank() > self.rank() {
            self.clone_from(other);
        }
    }

    pub(crate) fn to_set(&self, key: &Value) -> Value {
        json!({ "type": "set", "key": key, "version": self.version, "value": self.value })
    }

    pub(crate) fn to_get_ok(&self) -> Value {
        json!({ "type": "get_ok", "version": self.version, "value": self.value })
    }

    /// The sort key of the version; `None` if the version is malformed.
    pub(crate) fn rank(&self) -> Option<(i128, &str)> {
        let [number, text] = self.version.as_array()?.as_slice() else { return None };
        let whole = number.as_u64().map(|number| i128::from(number) * PARTS);
        let parts = whole.or_else(|| Some((number.as_f64()? * PARTS as f64) as i128))?;
        Some((parts, text.as_str()?))
    }

    /// A number that is far above that of this version, whatever its unit.
    pub(crate) fn number_far_ahead(&self) -> u64 {
        let number = self.rank().map_or(0, |(parts, _)| parts / PARTS).max(0);
        u64::try_from(number + (number / 1_000_000).max(1000)).unwrap_or(u64::MAX)
    }
}

impl fmt::Display for Item {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = abbreviate(&self.value, 40);
        let version = abbreviate(&self.version, 60);
        write!(formatter, "{value} (version {version})")
    }
}

/// What the network does to the messages of a peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Link {
    #[default]
    Works,
    /// The peer stores what it is sent, but its `set_ok` is lost.
    LosesSetOk,
    Cut,
}

#[derive(Default)]
pub(crate) struct Replicas {
    pub(crate) items: BTreeMap<String, Item>,
    pub(crate) links: BTreeMap<&'static str, Link>,
    /// Every item that the node has sent in a `set`.
    pub(crate) offered: Vec<Item>,
    /// The `set` messages on their way, with their times of arrival.
    travelling: VecDeque<(u64, Message)>,
    /// The number of `get` and `set` messages that the node has answered.
    pub(crate) reply_count: usize,
}

impl Replicas {
    pub(crate) fn item(&self, name: &str) -> Item {
        self.items.get(name).cloned().unwrap_or_default()
    }

    fn link(&self, name: &str) -> Link {
        self.links.get(name).copied().unwrap_or_default()
    }
}

impl Peers for Replicas {
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) {
        let peer = &message.dest;
        let is_cut = self.link(&message.dest) == Link::Cut;
        match message.kind() {
            kind @ ("get_ok" | "set_ok") => {
                self.reply_count += 1;
                tell_reply(stage, kind.trim_end_matches("_ok"), peer, &message.body);
            }
            "get" if !is_cut => stage.send(peer, message.reply(self.item(peer).to_get_ok()).body),
            "set" => {
                self.offered.push(Item::of(&message.body));
                self.travelling
                    .extend((!is_cut).then(|| (stage.after_ms(SET_LATENCY_MS), message)));
            }
            _ => {}
        }
    }

    fn wake_ns(&self) -> Option<u64> {
        self.travelling.front().map(|(arrival_ns, _)| *arrival_ns)
    }

    fn wake(&mut self, stage: &mut Stage<'_>) {
        let Some((_, message)) = self.travelling.pop_front() else { return };
        self.items.entry(message.dest.clone()).or_default().merge(&Item::of(&message.body));
        if self.link(&message.dest) == Link::Works {
            stage.send(&message.dest, message.reply(json!({ "type": "set_ok" })).body);
        }
    }
}

/// Ends a scene in which a request has failed although the links to a majority work. A model cannot judge that: it does
/// not see whether a peer would have answered if it had been asked. `reply` is `null` if none has come.
pub(crate) fn require_result(
    stage: &mut Stage<'_>,
    request: &Value,
    reply: &Value,
) -> Result<(), Stop> {
    if !reply.is_null() && error_code(reply).is_none_or(|error| error == code::KEY_DOES_NOT_EXIST) {
        return Ok(());
    }
    let request = format_body(request);
    Err(fail!(
        stage,
        SERVE,
        "You could reach a majority, but the request {request} did not succeed within a second.",
        "Vous pouviez joindre une majorité, mais la requête {request} n'a pas réussi en une seconde."
    ))
}
