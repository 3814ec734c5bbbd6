//! The leaderless store: shopping carts that are filled while nodes are killed, paused and cut off.

use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use harness::{
    Cluster,
    http::{Client, RequestError},
    wait_for, wait_until,
};
use kernel::Rng;
use serde_json::{Value, json};

use crate::{
    operations::cluster::members::joiner,
    support::{
        load::Load,
        report::{number, report, seed},
    },
};

const NODES: usize = 5;
/// How many carts are filled at the same time.
const CARTS: u64 = 8;

/// Customers switch to new carts after this many items, so that no cart grows too large in a long test.
const ITEMS_BEFORE_NEW_CARTS: u64 = 5_000;

/// Adds an item to a cart and increments the cart's item count. Both happen in one change, so the count is always
/// correct.
fn add(client: &mut Client, cart: &str, item: &str) -> Result<u16, RequestError> {
    let fields =
        json!({ "items": { "set": { "insert": [item] } }, "count": { "counter": { "add": 1 } } });
    client
        .post(&format!("/map/{cart}"), &json!({ "fields": fields }))
        .map(|response| response.status)
}

/// The items of a cart according to all of its replicas; nothing if one of them does not respond.
fn items(client: &mut Client, cart: &str) -> Option<BTreeSet<String>> {
    let response = client.get(&format!("/map/{cart}?r=3&strict=true")).ok()?;
    if response.status == 404 {
        return Some(BTreeSet::new());
    }
    let fields = (response.status == 200).then(|| response.json()["fields"].clone())?;
    let items = fields["items"]["set"]["elements"].as_array().expect("a cart has items");
    let count = fields["count"]["counter"]["value"].as_u64();
    assert_eq!(count, u64::try_from(items.len()).ok(), "each item is counted once: {fields}");
    Some(items.iter().filter_map(Value::as_str).map(str::to_owned).collect())
}

/// Clients that fill carts at all nodes, and remember what was acknowledged.
pub(crate) struct Customers {
    acknowledged: Arc<Mutex<BTreeSet<(u64, String)>>>,
    load: Load,
}

impl Customers {
    /// `name` is the prefix of the customers' item names. `ARCHIPEL_PAUSE_MS` is the time between two items of a
    /// customer.
    pub(crate) fn start(name: &'static str, ports: &[u16], count: u64) -> Self {
        let pause = Duration::from_millis(number("ARCHIPEL_PAUSE_MS", 5));
        let acknowledged = Arc::new(Mutex::new(BTreeSet::new()));
        let numbers = Arc::new(AtomicU64::new(0));
        let customer = |seed| {
            let acknowledged = Arc::clone(&acknowledged);
            let numbers = Arc::clone(&numbers);
            let ports = ports.to_vec();
            let mut random = Rng::new(seed);
            move || {
                let port = *random.pick(&ports).expect("there are nodes");
                let number = numbers.fetch_add(1, Ordering::Relaxed);
                let cart = number / ITEMS_BEFORE_NEW_CARTS * CARTS + random.below(CARTS);
                let item = format!("{name}-{number}");
                if matches!(add(&mut Client::new(port), &format!("cart-{cart}"), &item), Ok(200)) {
                    acknowledged.lock().unwrap().insert((cart, item));
                }
            }
        };
        let load = Load::repeat(pause, (0..count).map(customer));
        Self { acknowledged, load }
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged.lock().unwrap().len()
    }

    /// Waits until this many more items are acknowledged.
    pub(crate) fn wait_for(&self, more: usize) {
        let before = self.acknowledged();
        wait_until("acknowledged items", || self.acknowledged() >= before + more);
    }

    pub(crate) fn stop(self) -> BTreeSet<(u64, String)> {
        self.load.stop();
        std::mem::take(&mut self.acknowledged.lock().unwrap())
    }
}

/// Waits until the ring has exactly these nodes, and no keys move any more.
fn wait_for_ring(client: &mut Client, expected: &[&str]) {
    wait_until(&format!("a ring of {expected:?}"), || {
        let Ok(response) = client.get("/ring") else { return false };
        let ring = response.json();
        let Some(members) = ring["members"].as_array() else { return false };
        let names: BTreeSet<&str> =
            members.iter().filter_map(|member| member["name"].as_str()).collect();
        let is_settled = ring.get("movement").is_none() && ring["waitsFor"] == json!([]);
        is_settled && names == BTreeSet::from_iter(expected.iter().copied())
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn nodes_join_leave_and_are_replaced_while_carts_are_filled() {
    let system = &["--system", "dynamo"];
    let mut cluster = Cluster::start("dynamo-members", NODES, system);
    let names: Vec<String> = cluster.nodes.iter().map(|node| node.name.clone()).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut client = cluster.client_without_retries(0);
    let customers = Customers::start("item", &cluster.client_ports()[..2], 2);
    customers.wait_for(100);

    let mut new = joiner(&cluster, "new", system);
    new.start();
    wait_for_ring(&mut client, &[&names[..], &["new"]].concat());
    customers.wait_for(100);

    let plan = client.get(&format!("/ring?remove={}", names[2])).unwrap().json();
    let response = client.delete(&format!("/members/{}", names[2])).unwrap();
    assert_eq!((response.status, &response.json()["part"]), (200, &json!("leaving")));
    let stay = [names[0], names[1], names[3], names[4], "new"];
    wait_for_ring(&mut client, &stay);
    let ring = client.get("/ring").unwrap().json();
    assert_eq!(replicas(&plan, &plan["plan"]), replicas(&ring, &ring), "the plan was exact");
    cluster.nodes[2].kill();

    // This node loses its disk. A new node with the same name replaces it.
    let id_of = |client: &mut Client| {
        let members = client.get("/members").ok()?.json();
        let member =
            members["members"].as_array()?.iter().find(|member| member["name"] == names[3])?;
        Some(member["id"].clone())
    };
    let lost = id_of(&mut client).expect("it is a member");
    cluster.nodes[3].kill();
    std::fs::remove_dir_all(&cluster.nodes[3].folder).unwrap();
    let addresses = cluster.nodes[0].address();
    cluster.nodes[3].options.extend(["--join".to_owned(), addresses]);
    cluster.nodes[3].start();
    wait_until("the new member", || id_of(&mut client).is_some_and(|id| id != lost));
    wait_for_ring(&mut client, &stay);
    customers.wait_for(100);

    let acknowledged = customers.stop();
    let mut found = BTreeSet::new();
    for cart in carts(&acknowledged) {
        let items = wait_for("all replicas", || items(&mut client, &format!("cart-{cart}")));
        found.extend(items.into_iter().map(|item| (cart, item)));
    }
    let lost: Vec<_> = acknowledged.difference(&found).collect();
    assert!(lost.is_empty(), "{} of {} items are lost: {lost:?}", lost.len(), acknowledged.len());
}

#[test]
fn a_replacement_waits_until_the_old_member_is_silent() {
    let mut cluster = Cluster::start("dynamo-replacement", 2, &["--system", "dynamo"]);
    // The node to be replaced is asked first and never considers itself silent, so the replacement is refused while
    // that node runs.
    let mut new = joiner(&cluster, "new", &["--system", "dynamo", "--replace", "node1"]);
    new.start();
    wait_until("a refusal", || new.lines().contains("node1 still responds"));
    cluster.nodes[0].kill();
    wait_for_ring(&mut cluster.client_without_retries(1), &["node2", "new"]);
}

/// The names of the replicas of all partitions in `ring`, which is `response` or a part of it.
fn replicas<'a>(response: &'a Value, ring: &Value) -> Vec<&'a Value> {
    let partitions = ring["partitions"].as_array().unwrap().iter();
    let positions = partitions.flat_map(|nodes| nodes.as_array().unwrap());
    let positions = positions.map(|position| usize::try_from(position.as_u64().unwrap()).unwrap());
    positions.map(|position| &response["members"][position]["name"]).collect()
}

/// The carts with these items.
fn carts(items: &BTreeSet<(u64, String)>) -> BTreeSet<u64> {
    items.iter().map(|(cart, _)| *cart).collect()
}

/// Checks that every node returns every acknowledged item.
pub(crate) fn total(cluster: &Cluster, acknowledged: &BTreeSet<(u64, String)>) -> usize {
    let mut found = BTreeSet::new();
    for cart in carts(acknowledged) {
        let mut expected = None;
        for index in 0..cluster.nodes.len() {
            let mut client = cluster.client_without_retries(index);
            let items = wait_for("all replicas", || items(&mut client, &format!("cart-{cart}")));
            assert_eq!(*expected.get_or_insert_with(|| items.clone()), items, "cart {cart}");
            found.extend(items.into_iter().map(|item| (cart, item)));
        }
    }
    let lost: Vec<_> = acknowledged.difference(&found).collect();
    assert!(lost.is_empty(), "{} of {} items are lost: {lost:?}", lost.len(), acknowledged.len());
    found.len()
}

/// What happened to the nodes in a test.
#[derive(Debug, Default)]
struct Faults {
    kills: u64,
    cuts: u64,
    pauses: u64,
}

impl Faults {
    /// Cuts off, pauses, stops or kills one node or two for up to a few seconds. A node can be killed while it or
    /// another one is cut off.
    fn inject(&mut self, cluster: &mut Cluster, random: &mut Rng) {
        let mut pick = || {
            let first = usize::try_from(random.below(5)).expect("below 5");
            let both = [first, (first + 2) % NODES];
            both[..if random.ratio(1, 3) { 2 } else { 1 }].to_vec()
        };
        let cut_off = pick();
        let victims = pick();
        let fault = random.below(5);
        if fault == 2 {
            // The node must be ready first, because a signal can be lost if it arrives while the process installs its
            // signal handlers.
            cluster.wait_until_nodes_are_ready(&victims[..1]);
        }
        if random.ratio(1, 3) {
            cluster.network().cut_off(&cut_off);
            self.cuts += 1;
        }
        let duration = Duration::from_millis(random.below(4000));
        let paused = if fault == 0 { &victims[..] } else { &[] };
        match fault {
            0 => paused.iter().for_each(|victim| cluster.nodes[*victim].pause()),
            1 => {}
            2 => drop(cluster.nodes[victims[0]].stop()),
            _ => victims.iter().for_each(|victim| cluster.nodes[*victim].kill()),
        }
        // Sleep: the duration of the fault is a test input.
        thread::sleep(duration);
        paused.iter().for_each(|victim| cluster.nodes[*victim].resume());
        self.pauses += u64::from(fault == 0);
        for node in cluster.nodes.iter_mut().filter(|node| !node.is_started()) {
            node.start();
            self.kills += 1;
        }
    }
}

/// The test runs until it has done `ARCHIPEL_KILLS` kills and `ARCHIPEL_SECONDS` have passed.
#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn no_acknowledged_item_is_lost_from_a_cart_after_kills() {
    let kills = number("ARCHIPEL_KILLS", 12);
    let seconds = number("ARCHIPEL_SECONDS", 0);
    let seed = seed();
    let mut random = Rng::new(seed);
    let options = &["--system", "dynamo", "--segment-mib", "8"];
    let mut cluster = Cluster::start_with_network("dynamo-kills", NODES, options);
    let customers = Customers::start("item", &cluster.client_ports(), 4);
    let start = Instant::now();
    let mut faults = Faults::default();
    while faults.kills < kills || start.elapsed().as_secs() < seconds {
        customers.wait_for(20);
        faults.inject(&mut cluster, &mut random);
        cluster.network().heal();
    }
    cluster.wait_until_ready();
    customers.wait_for(20);
    let acknowledged = customers.stop();
    let found = total(&cluster, &acknowledged);
    report(&format!(
        "{faults:?} in {} s from seed {seed}: {} items were acknowledged, and the carts have {found}",
        start.elapsed().as_secs(),
        acknowledged.len()
    ));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn both_sides_of_a_partition_accept_writes_and_later_converge() {
    let cluster = Cluster::start_with_network("dynamo-cut", NODES, &["--system", "dynamo"]);
    cluster.network().cut_off(&[0, 1]);
    let ports = cluster.client_ports();
    let small = Customers::start("small", &ports[..2], 1);
    let large = Customers::start("large", &ports[2..], 1);
    small.wait_for(50);
    large.wait_for(50);
    for (index, color) in [(0, "red"), (4, "blue")] {
        let body = json!({ "value": color }).to_string();
        let mut client = cluster.client_without_retries(index);
        let response = client.request("PUT", "/key/color", &[], body.as_bytes()).unwrap();
        assert_eq!((response.status, &response.json()["value"]), (200, &color.into()));
    }
    // Only replicas count for a strict quorum, and this side has too few of them for some carts.
    let mut client = cluster.client_without_retries(0);
    let refused = (0..CARTS).filter_map(|cart| {
        let response = client.get(&format!("/map/cart-{cart}?r=3&strict=true")).unwrap();
        (response.status == 503).then(|| response.json())
    });
    let refused: Vec<Value> = refused.collect();
    assert!(!refused.is_empty());
    assert!(refused.iter().all(|body| body["code"] == "too_few_nodes" && body["needed"] == 3));

    cluster.network().heal();
    let mut one = small.stop();
    let other = large.stop();
    let counts = (one.len(), other.len());
    one.extend(other);
    let found = total(&cluster, &one);
    let mut client = cluster.client_without_retries(3);
    let siblings = wait_for("both colors", || {
        let body = client.get("/key/color?r=3").ok()?.json();
        body["siblings"].as_array().map(|siblings| siblings.len()).filter(|count| *count == 2)
    });
    report(&format!(
        "{} and {} items were accepted on the two sides, the carts have {found}, and the color {siblings} siblings",
        counts.0, counts.1
    ));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_metrics_count_writes_discarded_by_last_write_wins() {
    let cluster = Cluster::start("dynamo-discarded", 1, &["--system", "dynamo"]);
    let mut client = cluster.client_without_retries(0);
    let mut put = |path: &str, body: Value| {
        let response = client.request("PUT", path, &[], body.to_string().as_bytes()).unwrap();
        assert_eq!(response.status, 200, "{}", response.text);
        response.json()
    };
    put("/bucket/sessions", json!({ "lastWriteWins": true }));
    for value in ["first", "second", "third"] {
        assert_eq!(put("/key/sessions/ann", json!({ "value": value }))["value"], value);
    }
    let metrics = client.get("/metrics").unwrap().text;
    assert!(metrics.contains("\narchipel_dynamo_writes_discarded_total 2\n"), "{metrics}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_that_was_away_gets_what_it_missed() {
    const KEYS: usize = 200;
    const AWAY: usize = 4;
    let mut cluster = Cluster::start("dynamo-away", NODES, &["--system", "dynamo"]);
    cluster.nodes[AWAY].kill();
    let mut client = cluster.client_without_retries(0);
    let body = json!({ "value": "missed" }).to_string();
    for key in 0..KEYS {
        // The first requests may still wait for the node that is gone.
        wait_until("a write", || {
            let path = format!("/key/{key}");
            client
                .request("PUT", &path, &[], body.as_bytes())
                .is_ok_and(|response| response.status == 200)
        });
    }
    let ring = client.get("/ring").unwrap().json();
    let has_key = |key: &usize| {
        let place = Client::new(cluster.nodes[0].client_port).get(&format!("/ring?key={key}"));
        let partition = place.unwrap().json()["partition"].as_u64().expect("a key has one");
        let nodes = ring["partitions"][usize::try_from(partition).unwrap()].as_array().unwrap();
        nodes.iter().any(|node| *node == json!(AWAY))
    };
    let own: Vec<usize> = (0..KEYS).filter(has_key).collect();
    assert!(own.len() > KEYS / 3, "a node stores three keys of five: {}", own.len());
    cluster.nodes[AWAY].start();
    // Nobody has read the keys, so only the background exchange between the nodes can deliver them.
    let hashes = |index: usize| {
        let response = cluster.client_without_retries(index).get("/hashes").ok()?;
        (response.status == 200).then(|| response.json()["hashes"].clone())
    };
    wait_until("equal hashes on all replicas", || {
        let Some(hashes) = (0..NODES).map(hashes).collect::<Option<Vec<Value>>>() else {
            return false;
        };
        let is_equal = |(partition, nodes): (usize, &Value)| {
            let has = |index: &usize| nodes.as_array().unwrap().contains(&json!(index));
            let replicas = (0..NODES).filter(has).map(|index| hashes[index][partition].as_str());
            replicas.collect::<BTreeSet<_>>().len() == 1
        };
        let Some(partitions) = ring["partitions"].as_array() else { return false };
        partitions.iter().enumerate().all(is_equal)
    });
    (0..AWAY).for_each(|index| cluster.nodes[index].kill());
    let mut alone = cluster.client_without_retries(AWAY);
    let missing = |key: &&usize| alone.get(&format!("/key/{key}?r=1")).unwrap().status != 200;
    let missing: Vec<&usize> = own.iter().filter(missing).collect();
    assert!(missing.is_empty(), "{} of {} keys are missing: {missing:?}", missing.len(), own.len());
}
