//! The kinds of items whose number grows, and how their costs are measured. Every case uses a single node, except the
//! case that adds cluster members.

use std::{
    thread,
    time::{Duration, Instant},
};

use tokio::runtime::Runtime;

use crate::{
    contestant::{Contestant, ContestantKind},
    line_connection::LineConnection,
    load::{self, Load, LoadKind, VALUE_BYTES},
    plan::Plan,
    redis_commands::{self, pipeline},
    rounds::terms_after_start,
};

/// A kind of item.
pub(super) struct Case {
    pub(super) name: &'static str,
    /// The smaller of the two item counts that are measured.
    pub(super) size: u64,
    pub(super) measure: fn(&Plan, u64) -> Result<Vec<Cost>, String>,
}

/// A time or an amount of memory.
pub(super) struct Cost {
    /// The unit, and what it is for.
    pub(super) what: &'static str,
    pub(super) value: f64,
}

pub(super) const CASES: [Case; 7] = [
    Case { name: "store-keys", size: 1_000_000, measure: store_keys },
    Case { name: "kv-keys", size: 1_000_000, measure: kv_keys },
    Case { name: "set-members", size: 100_000, measure: set_members },
    Case { name: "cluster-members", size: 3, measure: cluster_members },
    // Many containers allow a process 20,000 open files.
    Case { name: "connections", size: 1_900, measure: connections },
    Case { name: "watchers", size: 1_000, measure: watchers },
    Case { name: "rooms", size: 10_000, measure: rooms },
];

/// Longer than a single node takes to elect itself.
const ELECTION: Duration = Duration::from_secs(1);

/// How many requests are timed to get their mean.
const SAMPLES: u64 = 20_000;

/// The most rooms that a connection can join.
const ROOMS_PER_CONNECTION: u64 = 100;

/// The mean time of `count` operations that `run` carries out.
fn time_each(
    what: &'static str,
    count: u64,
    run: impl FnOnce() -> Result<(), String>,
) -> Result<Cost, String> {
    let start = Instant::now();
    run()?;
    Ok(Cost { what, value: start.elapsed().as_secs_f64() * 1e6 / count as f64 })
}

/// Measures by how much the memory of a cluster grows.
struct MemoryMeter<'a>(&'a Contestant, u64);

impl<'a> MemoryMeter<'a> {
    fn start(cluster: &'a Contestant) -> Self {
        Self(cluster, cluster.resident_bytes().iter().sum())
    }

    fn for_each(&self, count: u64) -> Cost {
        let grown = self.0.resident_bytes().iter().sum::<u64>().saturating_sub(self.1);
        Cost { what: "KB of memory for each", value: grown as f64 / 1e3 / count as f64 }
    }
}

/// Starts a node that serves a system's non-HTTP protocol. Also returns that protocol's port.
fn start_node(plan: &Plan, system: [&str; 2]) -> Result<(Contestant, u16), String> {
    let node = Contestant::start_system(plan, system, &["--connections-max", "1000000"])?;
    thread::sleep(ELECTION);
    let port = node.members[0].client_port;
    Ok((node, port))
}

fn start_store(plan: &Plan) -> Result<(Contestant, u16), String> {
    start_node(plan, ["store", "--redis-address"])
}

fn start_kv(plan: &Plan) -> Result<(Runtime, Contestant), String> {
    let runtime = load::runtime()?;
    let cluster = Contestant::start(plan, ContestantKind::Archipel)?;
    terms_after_start(&runtime, &cluster)?;
    Ok((runtime, cluster))
}

fn store_keys(plan: &Plan, keys: u64) -> Result<Vec<Cost>, String> {
    let (node, port) = start_store(plan)?;
    let memory = MemoryMeter::start(&node);
    let mut client = redis_commands::connect(port)?;
    let value = "x".repeat(VALUE_BYTES);
    let set = |number| format!("set key:{number:012} {value}");
    let strlen = |number| format!("strlen key:{:012}", number * 7919 % keys);
    Ok(vec![
        time_each("us to write one", keys, || pipeline(&mut client, keys, set).map(drop))?,
        time_each("us to read one", SAMPLES, || pipeline(&mut client, SAMPLES, strlen).map(drop))?,
        memory.for_each(keys),
        time_each("us for FLUSHALL", 1, || {
            pipeline(&mut client, 1, |_| "flushall".to_owned()).map(drop)
        })?,
    ])
}

fn kv_keys(plan: &Plan, keys: u64) -> Result<Vec<Cost>, String> {
    let (runtime, node) = start_kv(plan)?;
    let memory = MemoryMeter::start(&node);
    let fill = || runtime.block_on(load::fill(&node.addresses(), keys));
    Ok(vec![time_each("us to write one", keys, fill)?, memory.for_each(keys)])
}

fn set_members(plan: &Plan, members: u64) -> Result<Vec<Cost>, String> {
    let (node, port) = start_store(plan)?;
    let memory = MemoryMeter::start(&node);
    let mut client = redis_commands::connect(port)?;
    let add = |number| format!("sadd set member:{number:012}");
    let find = |number| format!("sismember set member:{:012}", number * 7919 % members);
    Ok(vec![
        time_each("us to add one", members, || pipeline(&mut client, members, add).map(drop))?,
        time_each("us to find one", SAMPLES, || pipeline(&mut client, SAMPLES, find).map(drop))?,
        memory.for_each(members),
    ])
}

fn cluster_members(plan: &Plan, members: u64) -> Result<Vec<Cost>, String> {
    let count = u16::try_from(members).expect("a cluster is small");
    let plan = Plan { members: count, duration: Duration::from_secs(4), ..plan.clone() };
    let (runtime, cluster) = start_kv(&plan)?;
    let idle_bytes: u64 = cluster.resident_bytes().iter().sum();
    let cpu_time = || cluster.cpu_times().iter().sum::<Duration>();
    let before = cpu_time();
    let puts = Load::new(LoadKind::Puts, 256);
    let measured = runtime.block_on(load::run(&cluster.addresses()[..1], puts, &plan))?;
    let cpu_us = (cpu_time() - before).as_secs_f64() * 1e6 / measured.all_requests as f64;
    Ok(vec![
        Cost { what: "us of CPU of each, per put", value: cpu_us / members as f64 },
        Cost { what: "KB of memory for each", value: idle_bytes as f64 / 1e3 / members as f64 },
    ])
}

fn connections(plan: &Plan, count: u64) -> Result<Vec<Cost>, String> {
    let (node, port) = start_store(plan)?;
    let memory = MemoryMeter::start(&node);
    let request = |client: &mut _| pipeline(client, 1, |_| "exists key".to_owned()).map(drop);
    let mut clients = Vec::new();
    let connect = time_each("us to open one", count, || {
        (0..count).try_for_each(|_| {
            clients.push(redis_commands::connect(port)?);
            request(clients.last_mut().expect("one was just added"))
        })
    })?;
    let mut in_turn = (0..clients.len()).cycle().zip(0..SAMPLES);
    let requests = || in_turn.try_for_each(|(index, _)| request(&mut clients[index]));
    Ok(vec![connect, time_each("us for a request", SAMPLES, requests)?, memory.for_each(count)])
}

fn watchers(plan: &Plan, count: u64) -> Result<Vec<Cost>, String> {
    let (runtime, node) = start_kv(plan)?;
    let memory = MemoryMeter::start(&node);
    let watchers = usize::try_from(count).expect("they fit into memory");
    let result = runtime.block_on(load::measure_watchers(&node.addresses(), watchers))?;
    let value = result.duration.as_secs_f64() * 1e6 / result.events as f64;
    Ok(vec![Cost { what: "us to deliver an event", value }, memory.for_each(count)])
}

fn rooms(plan: &Plan, count: u64) -> Result<Vec<Cost>, String> {
    let (node, port) = start_node(plan, ["chat", "--irc-address"])?;
    let memory = MemoryMeter::start(&node);
    let mut users = Vec::new();
    let create = time_each("us to create and join one", count, || {
        for user in 0..count.div_ceil(ROOMS_PER_CONNECTION) {
            users.push(join_new_rooms(port, user)?);
        }
        Ok(())
    })?;
    Ok(vec![create, memory.for_each(count)])
}

/// Connects a user who joins the maximum number of rooms, none of them shared with another user.
fn join_new_rooms(port: u16, user: u64) -> Result<LineConnection, String> {
    const END_OF_NAMES: &str = " 366 ";
    let mut client = LineConnection::open(port)?;
    client.send(&format!("NICK user{user}\r\nUSER user 0 * :user\r\n"))?;
    for room in 0..ROOMS_PER_CONNECTION {
        client.send(&format!("JOIN #room-{user}-{room}\r\n"))?;
        while !client.read()?.contains(END_OF_NAMES) {}
    }
    Ok(client)
}
