//! Code shared by the store and the Raft database, which both run three nodes that serve `/status` and `/kv/KEY`.

use chaos::node_name;
use serde_json::Value;

use crate::stage::{Node, Request, StageRun, Step};

pub(crate) const ALL: [usize; 3] = [0, 1, 2];
/// How many seconds an election or the replication of a write may take.
pub(crate) const TIMEOUT_S: u64 = 10;

/// A node's claim, in `/status`, to be the leader.
#[derive(PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) node: usize,
    /// Null if the status shows no epoch.
    pub(crate) epoch: Value,
}

/// The first stage of both projects: a node reports its name at `/status`.
pub(crate) fn status(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new()])?;
    let status = read_status(run, 0)?;
    run.ensure(
        status["name"] == "n1",
        text!(
            "The response must be a JSON object such as {{\"name\": \"n1\"}}, with double quotes.",
            "La réponse doit être un objet JSON comme {{\"name\": \"n1\"}}, avec des guillemets doubles."
        ),
    )?;
    for path in ["/nowhere", "/statuses"] {
        run.expect_http(0, &Request::get(path), 404)?;
    }

    // Running the program as n2 exposes a hard-coded name.
    run.start(&[Node::new().down(), Node::new()])?;
    let failure = text!(
        "This node was started as n2, but /status does not show that name. Read the name from the environment \
         variable NAME.",
        "Ce nœud a été lancé sous le nom n2, mais /status n'affiche pas ce nom. Lisez-le dans la variable \
         d'environnement NAME."
    );
    run.ensure(read_status(run, 1)?["name"] == "n2", failure)
}

/// Returns edge cases: keys that may collide with each other or with a program's internal names, and values that
/// careless parsing would corrupt.
pub(crate) fn odd_entries() -> Vec<(&'static str, String)> {
    let entries = [
        ("note", ""),
        ("Note", " two\r\nlines \u{2028}\t🍕\n"),
        ("version", "{\"a\":  [1.50, \"\\n\"]}"),
        ("status", "007"),
        ("kv", "null"),
        ("vk", "a=b&c+d%20"),
        ("__proto__", "0"),
    ];
    let long = "Crème brûlée for two, please. ".repeat(600);
    entries
        .into_iter()
        .map(|(key, value)| (key, value.to_owned()))
        .chain([("menu", long)])
        .collect()
}

/// Asks each node for its status, and returns the nodes that claim to be the leader.
pub(crate) fn leaders(run: &StageRun<'_>, nodes: &[usize]) -> Step<Vec<Leader>> {
    let mut leaders = Vec::new();
    for &node in nodes {
        let status = read_status(run, node)?;
        if status["role"] == "leader" {
            leaders.push(Leader { node, epoch: status["epoch"].clone() });
        }
    }
    Ok(leaders)
}

/// Waits until exactly one of these nodes claims to be the leader.
pub(crate) fn wait_for_leader(run: &StageRun<'_>, nodes: &[usize]) -> Step<Leader> {
    let names = names(nodes);
    let failure = text!(
        "The check has waited at least {TIMEOUT_S} seconds for exactly one of {names} to show \"role\": \"leader\".",
        "La vérification a attendu au moins {TIMEOUT_S} secondes qu'un nœud, et un seul, parmi {names} affiche \
         \"role\": \"leader\"."
    );
    let find = || {
        let mut leaders = leaders(run, nodes)?;
        if leaders.len() == 1 { Ok(leaders.pop()) } else { Ok(None) }
    };

    // Status polls would crowd the writes out of the story, so they are omitted. After a timeout, one more poll is
    // recorded as evidence.
    let found = run.quietly(|| run.wait_for(TIMEOUT_S, failure, find));
    let leader = found.or_else(|stop| find()?.ok_or(stop))?;
    let name = node_name(leader.node);
    run.say(text!("{name} is the leader", "{name} est le leader"));
    Ok(leader)
}

pub(crate) fn get(key: &str) -> Request {
    Request::get(format!("/kv/{key}"))
}

pub(crate) fn put(key: &str, value: &str) -> Request {
    let request = Request::put(format!("/kv/{key}")).body(value);
    // Without the header, such a value would be labeled as JSON or as a form, and frameworks would parse it.
    if value.contains(['{', '=']) { request.header("Content-Type", "text/plain") } else { request }
}

pub(crate) fn others(node: usize) -> Vec<usize> {
    ALL.into_iter().filter(|other| *other != node).collect()
}

fn names(nodes: &[usize]) -> String {
    nodes.iter().copied().map(node_name).collect::<Vec<_>>().join(", ")
}

/// Reads a node's status, and records any claim to lead an epoch for the story of a later failure.
pub(crate) fn read_status(run: &StageRun<'_>, node: usize) -> Step<Value> {
    let status = run.expect_http(node, &Request::get("/status"), 200)?.json();
    if status["role"] == "leader"
        && let Some(epoch) = status["epoch"].as_u64()
    {
        run.record_leader(node, epoch);
    }
    Ok(status)
}

pub(crate) fn three_nodes() -> [Node; 3] {
    ALL.map(|_| Node::new())
}
