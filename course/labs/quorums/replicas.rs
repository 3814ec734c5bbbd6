//! [`Replicas`]: the peers of a node that reads and writes by quorums. They store one key, and do so correctly.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
};

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, abbreviate},
    scenes::{Stage, Stop},
};

use crate::shared::store::cluster::{FORMAT, Peers};

/// How long a `set` travels. A node that does not wait for it has answered its client before it arrives.
const SET_LATENCY_MS: u64 = 20;
/// Versions that come from a clock may have a fraction, of which so many parts are told apart.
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

    fn parse(stage: &mut Stage<'_>, body: &Value) -> Result<Self, Stop> {
        let item = Self { version: body["version"].clone(), value: body["value"].clone() };
        if item.rank().is_some() {
            return Ok(item);
        }
        let found = abbreviate(body, 120);
        Err(fail!(
            stage,
            FORMAT,
            "You sent {found}. Its `version` must be a list of a number and a text, such as [3, \"a\"].",
            "Vous avez envoyé {found}. Sa `version` doit être une liste d'un nombre et d'un texte, comme [3, \"a\"]."
        ))
    }

    /// What orders versions; `None` if the version is malformed.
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
        let (value, version) = (abbreviate(&self.value, 40), abbreviate(&self.version, 60));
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
    /// The number of `get` messages that it has sent.
    pub(crate) get_count: usize,
    /// The `set` messages on their way, with their times of arrival.
    travelling: VecDeque<(u64, Message, Item)>,
    /// The node's own last `get_ok`.
    pub(crate) reported: Option<Item>,
    /// True once it has sent `set_ok`.
    pub(crate) has_acknowledged: bool,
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
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) -> Result<(), Stop> {
        let is_cut = self.link(&message.dest) == Link::Cut;
        match message.kind() {
            "get_ok" => self.reported = Some(Item::parse(stage, &message.body)?),
            "set_ok" => self.has_acknowledged = true,
            "get" => {
                self.get_count += 1;
                if !is_cut {
                    let Item { version, value } = self.item(&message.dest);
                    let body = json!({ "type": "get_ok", "version": version, "value": value });
                    stage.send(&message.dest, message.reply(body).body);
                }
            }
            "set" => {
                let item = Item::parse(stage, &message.body)?;
                self.offered.push(item.clone());
                if !is_cut {
                    self.travelling.push_back((stage.after_ms(SET_LATENCY_MS), message, item));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn wake_ns(&self) -> Option<u64> {
        self.travelling.front().map(|(arrival_ns, ..)| *arrival_ns)
    }

    fn wake(&mut self, stage: &mut Stage<'_>) {
        let Some((_, message, item)) = self.travelling.pop_front() else { return };
        let stored = self.items.entry(message.dest.clone()).or_default();
        if item.rank() > stored.rank() {
            *stored = item;
        }
        if self.link(&message.dest) == Link::Works {
            stage.send(&message.dest, message.reply(json!({ "type": "set_ok" })).body);
        }
    }
}
