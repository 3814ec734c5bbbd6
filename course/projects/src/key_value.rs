//! What the stages of the store and of the Raft database share: three nodes that serve `/status` and `/kv/KEY`.

use chaos::node_name;
use serde_json::Value;

use crate::stage::{Node, Request, Run, Step};

pub(crate) const ALL: [usize; 3] = [0, 1, 2];
/// How long an election or a copy may take.
pub(crate) const TIMEOUT_S: u64 = 10;

/// The first stage of both projects.
pub(crate) fn status(run: &Run<'_>) -> Step {
    run.start(&[Node::new()])?;
    let status = read_status(run, 0)?;
    run.ensure(
        status["name"] == "n1",
        text!(
            "The response must be a JSON object such as {{\"name\": \"n1\"}}, with double quotes.",
            "La réponse doit être un objet JSON comme {{\"name\": \"n1\"}}, avec des guillemets doubles."
        ),
    )?;
    run.expect_http(0, &Request::get("/nowhere"), 404).map(drop)
}

/// The nodes that say that they lead, each with its epoch if it has one.
pub(crate) fn leaders(run: &Run<'_>, nodes: &[usize]) -> Step<Vec<(usize, Value)>> {
    let mut leaders = Vec::new();
    for &node in nodes {
        let status = read_status(run, node)?;
        if status["role"] == "leader" {
            leaders.push((node, status["epoch"].clone()));
        }
    }
    Ok(leaders)
}

pub(crate) fn wait_for_leader(run: &Run<'_>, nodes: &[usize]) -> Step<(usize, Value)> {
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
    Request::put(format!("/kv/{key}")).body(value)
}

pub(crate) fn others(node: usize) -> Vec<usize> {
    ALL.into_iter().filter(|other| *other != node).collect()
}

fn names(nodes: &[usize]) -> String {
    nodes.iter().copied().map(node_name).collect::<Vec<_>>().join(", ")
}

pub(crate) fn read_status(run: &Run<'_>, node: usize) -> Step<Value> {
    Ok(run.expect_http(node, &Request::get("/status"), 200)?.json())
}

pub(crate) fn three_nodes() -> [Node; 3] {
    ALL.map(|_| Node::new())
}
