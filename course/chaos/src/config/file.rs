//! The keys of `cluster.toml`, as they are written. `docs/chaos.md` explains each.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::{Spanned, Value};

pub(super) type Text = Spanned<String>;
/// A value that may be written in several ways, such as one item or a list.
pub(super) type Any = Spanned<Value>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct File {
    pub(super) command: Option<Any>,
    pub(super) nodes: Option<Spanned<i64>>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Any>,
    pub(super) peer: Option<Text>,
    pub(super) separator: Option<String>,
    pub(super) proxy: Option<Text>,
    pub(super) workload: Option<Text>,
    pub(super) model: Option<Text>,
    pub(super) lease: Option<Any>,
    pub(super) timeout: Option<Any>,
    pub(super) recovery: Option<Any>,
    pub(super) rate: Option<Spanned<i64>>,
    pub(super) faults: Option<Vec<Text>>,
    #[serde(default)]
    pub(super) node: BTreeMap<Text, Node>,
    pub(super) client: Option<Spanned<Client>>,
}

/// What differs for one node.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Node {
    pub(super) command: Option<Any>,
    #[serde(default)]
    pub(super) env: BTreeMap<String, Any>,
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
    pub(super) reply: Option<Any>,
    #[serde(default)]
    pub(super) serializable: bool,
    pub(super) command: Option<Any>,
}
