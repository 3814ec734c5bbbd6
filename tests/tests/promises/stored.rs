//! This build must read all data in folders that earlier builds wrote. `tests/promises/README.md` explains how to add a
//! folder for a new format.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use client::Value;
use harness::{Folder, Up, free_port};
use kernel::FormatVersion;

use crate::promises::{
    is_promising,
    packed::{pack, unpack},
    requests::request,
    sample_data::{
        Fill, fill_bank, fill_chat, fill_dynamo, fill_kv, fill_market, fill_queue, fill_shop,
        fill_store,
    },
};

/// The kind of cluster in a folder. Members know each other by their ports, so these are fixed.
pub(crate) struct Kind {
    pub(crate) system: &'static str,
    pub(crate) port: u16,
    pub(crate) nodes: u16,
    /// The first format with a stored folder.
    since: u16,
    /// Writes the data of a new folder.
    pub(crate) fill: Fill,
}

const KV: Kind = Kind { system: "kv", port: 28_001, nodes: 3, since: 1, fill: fill_kv };
const QUEUE: Kind = Kind { system: "queue", port: 26_001, nodes: 1, since: 1, fill: fill_queue };
const STORE: Kind = Kind { system: "store", port: 23_001, nodes: 1, since: 3, fill: fill_store };
const CHAT: Kind = Kind { system: "chat", port: 21_001, nodes: 1, since: 3, fill: fill_chat };
const SHOP: Kind = Kind { system: "shop", port: 19_001, nodes: 1, since: 7, fill: fill_shop };
const BANK: Kind = Kind { system: "bank", port: 17_001, nodes: 1, since: 7, fill: fill_bank };
const MARKET: Kind = Kind { system: "market", port: 15_001, nodes: 1, since: 7, fill: fill_market };
const DYNAMO: Kind = Kind { system: "dynamo", port: 13_001, nodes: 3, since: 7, fill: fill_dynamo };

/// All systems.
pub(crate) const KINDS: [Kind; 8] = [KV, QUEUE, STORE, CHAT, SHOP, BANK, MARKET, DYNAMO];

/// The requests and responses from when the folder was written.
pub(crate) type StoredResponses = BTreeMap<String, Value>;

#[test]
fn every_stored_key_value_folder_opens_with_all_its_data() {
    open_all(&KV);
}

#[test]
fn every_stored_queue_folder_opens_with_all_its_data() {
    open_all(&QUEUE);
}

#[test]
fn every_stored_redis_folder_opens_with_all_its_data() {
    open_all(&STORE);
}

#[test]
fn every_stored_chat_folder_opens_with_all_its_data() {
    open_all(&CHAT);
}

#[test]
fn every_stored_shop_and_bank_folder_opens_with_all_its_data() {
    [SHOP, BANK, MARKET].iter().for_each(open_all);
}

#[test]
fn every_stored_leaderless_store_folder_opens_with_all_its_data() {
    open_all(&DYNAMO);
}

fn open_all(kind: &Kind) {
    for format in kind.since..=FormatVersion::LATEST.0 {
        let packed_file = packed_path(format, kind);
        if !packed_file.exists() && is_promising() {
            create(format, kind);
        }
        let packed = fs::read(&packed_file).unwrap_or_else(|error| {
            panic!(
                "{}: {error}; tests/promises/README.md says how it is made",
                packed_file.display()
            )
        });
        let stored = expected_responses(format, kind).expect("the first format has them");
        let stored: StoredResponses = serde_json::from_str(&stored).expect("it is JSON");
        assert!(!stored.is_empty(), "a folder that holds nothing shows nothing");
        let folder = Folder::new(&format!("{}-{format}", kind.system));
        let data = folder.join("data");
        unpack(&packed, &data);
        if kind.system == QUEUE.system {
            move_beanstalkd_port(&data);
        }
        let up = Up::start_on_fixed_ports(&data, kind.port, kind.nodes, &[]);
        for address in &up.addresses() {
            for (line, stored) in &stored {
                let found = request(address, line);
                let missing = first_difference(stored, &found);
                assert_eq!(missing, None, "format {format}, {address}, {line}: {found:#}");
            }
        }
    }
}

/// The stored queues serve beanstalkd clients on port 34300, which Linux may assign to any outgoing connection. This
/// replaces that port with a reserved one. Only `cluster.toml` records it, so the nodes' data stays as it was stored.
fn move_beanstalkd_port(data: &Path) {
    let file = data.join("cluster.toml");
    let stored = fs::read_to_string(&file).expect("`archipel up` wrote it");
    let other_settings = stored.replace("native-port = 34300\n", "");
    fs::write(file, format!("{other_settings}native-port = {}\n", free_port()))
        .expect("there is room");
}

/// The packed folder of a format.
fn packed_path(format: u16, kind: &Kind) -> PathBuf {
    let stored = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("promises/stored");
    stored.join(format!("format-{format}")).join(format!("{}.packed", kind.system))
}

/// The JSON file beside the packed folder. A format omits this file if it would be identical to the previous format's
/// file.
fn expected_responses(format: u16, kind: &Kind) -> Option<String> {
    let read = |format| fs::read_to_string(packed_path(format, kind).with_extension("json")).ok();
    (kind.since..=format).rev().find_map(read)
}

/// Creates the folder for the current format with this build.
fn create(format: u16, kind: &Kind) {
    let folder = Folder::new(&format!("{}-{format}-made", kind.system));
    let data = folder.join("data");
    let port = kind.port.to_string();
    let nodes = kind.nodes.to_string();
    // With a cache this small, the store's keys end up in a sorted run.
    let args =
        ["--system", kind.system, "--port", &port, "--nodes", &nodes, "--", "--cache-mib", "1"];
    let up = Up::start_on_fixed_ports(&data, kind.port, kind.nodes, &args);
    let requests = (kind.fill)(&up.addresses()[0]);
    let stored: StoredResponses = requests
        .into_iter()
        .map(|line| (line.to_owned(), without_varying_fields(request(&up.addresses()[0], line))))
        .collect();
    up.stop();
    let packed_file = packed_path(format, kind);
    fs::create_dir_all(packed_file.parent().expect("it is in a folder")).expect("there is room");
    fs::write(&packed_file, pack(&data)).expect("there is room");
    let stored = serde_json::to_string_pretty(&stored).expect("it is JSON") + "\n";
    if expected_responses(format, kind).as_ref() != Some(&stored) {
        fs::write(packed_file.with_extension("json"), stored).expect("there is room");
    }
}

/// A response without fields that differ between nodes or restarts.
pub(crate) fn without_varying_fields(mut response: Value) -> Value {
    for name in ["header", "leader", "TTL", "nodes"] {
        response.as_object_mut().map(|fields| fields.remove(name));
    }
    response
}

/// The first stored value that is missing or different now. Additional values are ignored, because later builds may add
/// some.
pub(crate) fn first_difference(stored: &Value, found: &Value) -> Option<String> {
    match (stored, found) {
        (Value::Object(stored), Value::Object(_)) => stored.iter().find_map(|(name, stored)| {
            let inner = first_difference(stored, found.get(name).unwrap_or(&Value::Null));
            inner.map(|inner| format!("{name}: {inner}"))
        }),
        (Value::Array(stored), Value::Array(found)) if stored.len() == found.len() => {
            stored.iter().zip(found).find_map(|(stored, found)| first_difference(stored, found))
        }
        _ => (stored != found).then(|| format!("{stored} was held, {found} is found")),
    }
}
