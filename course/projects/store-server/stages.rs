//! The stages of the replicated store. They use only `/status` and `/kv/`, so the messages between nodes are free.
//!
//! Replication is asynchronous, and a slow machine can cause a failover at any moment. So a write must survive only
//! once the check has read it at every node that the leader reaches.

use std::time::Duration;

use chaos::node_name;

use crate::{
    key_value::{ALL, TIMEOUT_S, get, leaders, others, put, status, three_nodes, wait_for_leader},
    stage::{Node, Run, StageFn, Step},
};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("status", status),
    ("values", values),
    ("replicas", replicas),
    ("catch-up", catch_up),
    ("failover", failover),
    ("partition", partition),
];

/// How often a step is tried, if the leader changes during it.
const ATTEMPTS: usize = 4;
/// Longer than a follower of the page's design waits for its leader, with its requests to two silent peers.
const ISOLATION: Duration = Duration::from_secs(4);

fn values(run: &Run<'_>) -> Step {
    run.start(&[Node::new()])?;
    // A finished program may need an election first.
    run.wait_until(
        TIMEOUT_S,
        text!(
            "A node without peers must accept writes, but n1 keeps refusing them.",
            "Un nœud sans pairs doit accepter les écritures, mais n1 les refuse toujours."
        ),
        || Ok(run.http(0, &put("table1", "Ada"))?.status != 503),
    )?;
    let writes = [("table1", "Ada"), ("table1", "Ben"), ("dessert", "crème brûlée"), ("note", "")];
    for (key, value) in writes {
        run.expect_http(0, &put(key, value), 200)?;
        expect_value(run, key, value)?;
    }
    expect_value(run, "table1", "Ben")?;
    run.expect_http(0, &get("table9"), 404).map(drop)
}

fn replicas(run: &Run<'_>) -> Step {
    start_cluster(run)?;
    replicate(run, &ALL, "table1", "Zoé")?;
    let leader = with_leader(run, &ALL, |leader| {
        let status = run.http(others(leader)[0], &put("table2", "Ben"))?.status;
        let failure = text!(
            "A follower must refuse a client's write with 503, but the status was {status}.",
            "Un suiveur doit refuser l'écriture d'un client par 503, mais le statut était {status}."
        );
        run.ensure(status == 503, failure)
    })?;
    let follower = others(leader)[0];
    run.kill(&[follower]);
    replicate(run, &others(follower), "table3", "Cleo").map(drop)
}

fn catch_up(run: &Run<'_>) -> Step {
    let follower = others(start_cluster(run)?)[0];
    run.kill(&[follower]);
    replicate(run, &others(follower), "table2", "Ben")?;
    run.restart(&[follower])?;
    wait_for_value(run, &ALL, "table1", "Ada")?;
    wait_for_value(run, &ALL, "table2", "Ben")?;
    replicate(run, &ALL, "table3", "Cleo").map(drop)
}

fn failover(run: &Run<'_>) -> Step {
    let first = start_cluster(run)?;
    run.kill(&[first]);
    let second = replicate(run, &others(first), "table2", "Ben")?;
    wait_for_value(run, &others(first), "table1", "Ada")?;
    run.kill(&[second]);
    run.restart(&[first])?;
    run.say(text!(
        "One of the two running nodes has just restarted. The other has the data, which must survive the election.",
        "L'un des deux nœuds en marche vient de redémarrer. L'autre a les données, qui doivent survivre à l'élection."
    ));
    wait_for_leader(run, &others(second))?;
    wait_for_value(run, &others(second), "table1", "Ada")?;
    wait_for_value(run, &others(second), "table2", "Ben")?;
    replicate(run, &others(second), "table3", "Cleo").map(drop)
}

fn partition(run: &Run<'_>) -> Step {
    start_cluster(run)?;
    // Once can be chance: the follower may have reached a majority just before the cut.
    if does_isolated_follower_lead(run)? && does_isolated_follower_lead(run)? {
        return Err(run.fail(text!(
            "A follower that was cut off has made itself leader. It may only do so if it reaches a majority.",
            "Un suiveur isolé s'est proclamé leader. Il ne peut le faire que s'il joint une majorité."
        )));
    }
    let (old, _) = wait_for_leader(run, &ALL)?;
    run.cut_off(&[old]);
    // The old leader may accept or refuse these. If it accepts them, it has more writes than its successor.
    run.http(old, &put("table7", "Dan"))?;
    run.http(old, &put("table8", "Dan"))?;
    replicate(run, &others(old), "table7", "Eve")?;
    run.heal();
    wait_for_leader(run, &ALL)?;
    wait_for_value(run, &ALL, "table7", "Eve")?;
    let failure = text!(
        "The nodes still disagree about table8, which was written at the old leader while it was cut off. That write \
         may be lost, but then on every node.",
        "Les nœuds restent en désaccord sur table8, écrite sur l'ancien leader pendant son isolement. Cette écriture \
         peut être perdue, mais alors sur tous les nœuds."
    );
    run.wait_until(TIMEOUT_S, failure, || {
        let [one, two, three] = ALL.map(|node| read(run, node, "table8"));
        let one = one?;
        Ok(one == two? && one == three?)
    })
}

/// Cuts a follower off during a write. If it stays a follower, it must catch up afterwards.
fn does_isolated_follower_lead(run: &Run<'_>) -> Step<bool> {
    let follower = others(wait_for_leader(run, &ALL)?.0)[0];
    run.cut_off(&[follower]);
    replicate(run, &others(follower), "table2", "Ben")?;
    run.sleep(ISOLATION);
    let leads = !leaders(run, &[follower])?.is_empty();
    run.heal();
    if !leads {
        wait_for_value(run, &ALL, "table2", "Ben")?;
    }
    Ok(leads)
}

/// Starts three nodes that all have Ada at table1, and returns their leader.
fn start_cluster(run: &Run<'_>) -> Step<usize> {
    run.start(&three_nodes())?;
    replicate(run, &ALL, "table1", "Ada")
}

/// Writes at the leader of these nodes, and returns it when they all have the value.
fn replicate(run: &Run<'_>, nodes: &[usize], key: &str, value: &str) -> Step<usize> {
    with_leader(run, nodes, |leader| {
        run.expect_http(leader, &put(key, value), 200)?;
        wait_for_value(run, nodes, key, value)
    })
}

/// Takes a step whose failure counts only if the leader has stayed the same, and returns that leader.
fn with_leader(run: &Run<'_>, nodes: &[usize], step: impl Fn(usize) -> Step) -> Step<usize> {
    for _ in 0..ATTEMPTS {
        let (leader, epoch) = wait_for_leader(run, nodes)?;
        let result = step(leader);
        if result.is_ok() || run.quietly(|| leaders(run, nodes))? == [(leader, epoch)] {
            return result.map(|()| leader);
        }
    }
    Err(run.undecided(text!(
        "The leader keeps changing. Either this computer is very busy, or your followers give up on it too soon.",
        "Le leader change sans cesse. Soit cet ordinateur est très occupé, soit vos suiveurs le remplacent trop tôt."
    )))
}

fn wait_for_value(run: &Run<'_>, nodes: &[usize], key: &str, value: &str) -> Step {
    nodes.iter().try_for_each(|&node| {
        let name = node_name(node);
        let failure = text!(
            "After {TIMEOUT_S} seconds, {name} still does not return \"{value}\" for {key}.",
            "Après {TIMEOUT_S} secondes, {name} ne renvoie toujours pas « {value} » pour {key}."
        );
        run.wait_until(TIMEOUT_S, failure, || Ok(read(run, node, key)?.as_deref() == Some(value)))
    })
}

fn expect_value(run: &Run<'_>, key: &str, value: &str) -> Step {
    let failure = text!(
        "Reading `{key}` must give the status 200 and exactly the text that was written: \"{value}\".",
        "La lecture de `{key}` doit donner le statut 200 et exactement le texte écrit : « {value} »."
    );
    run.ensure(read(run, 0, key)?.as_deref() == Some(value), failure)
}

fn read(run: &Run<'_>, node: usize, key: &str) -> Step<Option<String>> {
    let response = run.http(node, &get(key))?;
    Ok((response.status == 200).then_some(response.body))
}
