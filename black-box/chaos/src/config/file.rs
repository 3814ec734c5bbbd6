//! The unvalidated contents of `cluster.toml`. `docs/test/chaos-reference.md` explains each key.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::{Spanned, Value};

pub(super) type Text = Spanned<String>;
/// A value that may be written in several ways, such as one item or a list.
pub(super) type Any = Spanned<Value>;

/// The top-level keys that are not tables. Used to warn about a key that ended up in the wrong table.
pub(super) const KEYS_OF_FILE: [&str; 20] = [
    "command",
    "nodes",
    "peer",
    "separator",
    "proxy",
    "ports",
    "working-folder",
    "sidecars",
    "prepare",
    "init",
    "failover",
    "workload",
    "model",
    "lease",
    "timeout",
    "recovery",
    "rate",
    "faults",
    "disk-faults",
    "intercept",
];
pub(super) const KEYS_OF_CLIENT: [&str; 22] = [
    "protocol",
    "setup",
    "read",
    "write",
    "cas",
    "put",
    "take",
    "complete",
    "post",
    "join",
    "pay",
    "not-done",
    "unknown",
    "done",
    "missing",
    "mismatch",
    "declined",
    "path",
    "hello",
    "confirm",
    "reply",
    "serializable",
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct File {
    pub(super) command: Option<Any>,
    pub(super) nodes: Option<Spanned<i64>>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Any>,
    pub(super) peer: Option<Text>,
    pub(super) separator: Option<Text>,
    pub(super) proxy: Option<Text>,
    #[serde(default)]
    pub(super) ports: Vec<Text>,
    pub(super) working_folder: Option<Text>,
    #[serde(default)]
    pub(super) files: BTreeMap<String, Any>,
    pub(super) sidecars: Option<Any>,
    pub(super) prepare: Option<Any>,
    pub(super) init: Option<Any>,
    pub(super) ready: Option<Spanned<Question>>,
    pub(super) leader: Option<Spanned<Question>>,
    pub(super) failover: Option<Any>,
    pub(super) workload: Option<Text>,
    pub(super) model: Option<Text>,
    pub(super) lease: Option<Any>,
    pub(super) timeout: Option<Any>,
    pub(super) recovery: Option<Any>,
    pub(super) rate: Option<Spanned<i64>>,
    pub(super) faults: Option<Vec<Text>>,
    #[serde(default)]
    pub(super) disk_faults: Vec<Text>,
    pub(super) intercept: Option<bool>,
    #[serde(default)]
    pub(super) node: BTreeMap<Text, Node>,
    pub(super) client: Option<Spanned<Client>>,
    #[serde(default)]
    pub(super) scenario: BTreeMap<Text, Script>,
}

/// A table such as `[scenario.long-cut]`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table [scenario.NAME]")]
pub(super) struct Script {
    pub(super) steps: Vec<Text>,
    pub(super) repeat: Option<Spanned<i64>>,
    pub(super) failover: Option<bool>,
}

/// The overrides for one node, from a table such as `[node.n1]`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Node {
    pub(super) command: Option<Any>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Any>,
    #[serde(default)]
    pub(super) files: BTreeMap<String, Any>,
    pub(super) sidecars: Option<Any>,
    pub(super) prepare: Option<Any>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Question {
    pub(super) request: Option<Text>,
    pub(super) command: Option<Any>,
    #[serde(rename = "match")]
    pub(super) matches: Option<Any>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Client {
    pub(super) protocol: Option<Text>,
    pub(super) setup: Option<Text>,
    pub(super) read: Option<Text>,
    pub(super) write: Option<Text>,
    pub(super) cas: Option<Any>,
    pub(super) put: Option<Text>,
    pub(super) take: Option<Text>,
    pub(super) complete: Option<Text>,
    pub(super) post: Option<Text>,
    pub(super) join: Option<Text>,
    pub(super) pay: Option<Text>,
    pub(super) not_done: Option<Any>,
    pub(super) unknown: Option<Any>,
    pub(super) done: Option<Any>,
    pub(super) missing: Option<Any>,
    pub(super) mismatch: Option<Any>,
    pub(super) declined: Option<Any>,
    #[serde(default)]
    pub(super) fields: BTreeMap<Text, String>,
    #[serde(default)]
    pub(super) headers: BTreeMap<String, Text>,
    pub(super) path: Option<Text>,
    #[serde(default)]
    pub(super) hello: Vec<Text>,
    pub(super) confirm: Option<Text>,
    pub(super) reply: Option<Any>,
    pub(super) serializable: Option<Spanned<bool>>,
    pub(super) command: Option<Any>,
}
