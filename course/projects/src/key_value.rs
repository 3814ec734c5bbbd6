//! What the stages of the store and of the Raft database share: three nodes that serve `/status` and `/kv/KEY`.

use chaos::node_name;
use serde_json::Value;

use crate::stage::{Node, Request, StageRun, Step};

pub(crate) const ALL: [usize; 3] = [0, 1, 2];
/// How long an election or a copy may take.
pub(crate) const TIMEOUT_S: u64 = 10;

/// The first stage of both projects.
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
    run.start(&[Node::new().down(), Node::new()])?;
    let failure = text!(
        "This node is n2. Take its name from the environment variable NAME.",
        "Ce nœud est n2. Prenez son nom dans la variable d'environnement NAME."
    );
    run.ensure(read_status(run, 1)?["name"] == "n2", failure)
}

/// Keys that are easily confused with each other or with a program's own names, and values that are easily changed.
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

/// The nodes that say that they lead, each with its epoch if it has one.
pub(crate) fn leaders(run: &StageRun<'_>, nodes: &[usize]) -> Step<Vec<(usize, Value)>> {
    let mut leaders = Vec::new();
    for &node in nodes {
        let status = read_status(run, node)?;
        if status["role"] == "leader" {
            leaders.push((node, status["epoch"].clone()));
        }
    }
    Ok(leaders)
}

pub(crate) fn wait_for_leader(run: &StageRun<'_>, nodes: &[usize]) -> Step<(usize, Value)> {
    let names = names(nodes);
    let failure = text!(
        "The check has waited {TIMEOUT_S} seconds for exactly one of {names} to show \"role\": \"leader\".",
        "La vérification a attendu {TIMEOUT_S} secondes qu'un nœud, et un seul, parmi {names} affiche \
         \"role\": \"leader\"."
    );
    let find = || {
        let mut leaders = leaders(run, nodes)?;
        Ok(leaders.pop().filter(|_| leaders.is_empty()))
    };
    // The statuses would crowd out the writes, so a story has them only if they are the failure.
    let found = run.quietly(|| run.wait_for(TIMEOUT_S, failure, find));
    let (leader, epoch) = found.or_else(|stop| find()?.ok_or(stop))?;
    let name = node_name(leader);
    run.say(text!("{name} is the leader", "{name} est le leader"));
    Ok((leader, epoch))
}

pub(crate) fn get(key: &str) -> Request {
    Request::get(format!("/kv/{key}"))
}

pub(crate) fn put(key: &str, value: &str) -> Request {
    let request = Request::put(format!("/kv/{key}")).body(value);
    // Otherwise it would be sent as JSON or as a form, which frameworks parse.
    if value.contains(['{', '=']) { request.header("Content-Type", "text/plain") } else { request }
}

pub(crate) fn others(node: usize) -> Vec<usize> {
    ALL.into_iter().filter(|other| *other != node).collect()
}

fn names(nodes: &[usize]) -> String {
    nodes.iter().copied().map(node_name).collect::<Vec<_>>().join(", ")
}

pub(crate) fn read_status(run: &StageRun<'_>, node: usize) -> Step<Value> {
    Ok(run.expect_http(node, &Request::get("/status"), 200)?.json())
}

pub(crate) fn three_nodes() -> [Node; 3] {
    ALL.map(|_| Node::new())
}
