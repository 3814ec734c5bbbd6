//! The stages of the replicated store. They use only `/status` and `/kv/`, so learners may choose their own protocol
//! between the nodes.
//!
//! Replication is asynchronous, and a slow machine can cause a failover at any moment. So a write must survive only
//! once the check has read it at every node that the leader reaches.

mod copies;
mod elections;

use chaos::node_name;

use crate::{
    key_value::{
        ALL, TIMEOUT_S, get, leaders, odd_entries, others, put, read_status, status, three_nodes,
        wait_for_leader,
    },
    stage::{Fault, Node, Request, StageFn, StageRun, Step, quote},
};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("status", status),
    ("values", values),
    ("replicas", replicas),
    ("catch-up", catch_up),
    ("failover", elections::failover),
    ("partition", elections::partition),
];

/// How many times a step is attempted if the leader keeps changing during it.
const ATTEMPTS: usize = 4;

fn values(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new()])?;
    // A program that already implements the later stages may need an election before it accepts writes.
    run.wait_until(
        TIMEOUT_S,
        text!(
            "A node without peers must accept writes, but n1 keeps refusing them.",
            "Un nœud sans pairs doit accepter les écritures, mais n1 les refuse toujours."
        ),
        || Ok(run.http(0, &put("table1", "Ada"))?.status != 503),
    )?;

    let writes = [("table1", "Ada"), ("table1", "Ben"), ("dessert", "crème brûlée")];
    for (key, value) in writes {
        run.expect_http(0, &put(key, value), 200)?;
        expect_value(run, key, value)?;
    }
    expect_value(run, "table1", "Ben")?;

    let entries = odd_entries();
    for (key, value) in &entries {
        write(run, 0, key, value)?;
    }
    for (key, value) in &entries {
        expect_value(run, key, value)?;
    }

    run.say(text!(
        "the next body arrives in two pieces",
        "le prochain corps arrive en deux morceaux"
    ));
    run.http_in_pieces(0, &put("drink", "café"))?;
    expect_value(run, "drink", "café")?;

    // Many frameworks refuse a slash in a key. A program that accepts it must keep the whole key.
    for path in ["/kv/table1/a", "/kv/a/table1", "/xy/table1"] {
        run.http(0, &Request::put(path).body("Eve"))?;
    }
    expect_value(run, "table1", "Ben")?;
    ["table9", "table9", "constructor"]
        .iter()
        .try_for_each(|key| run.expect_http(0, &get(key), 404).map(drop))
}

fn replicas(run: &StageRun<'_>) -> Step {
    start_cluster(run)?;
    replicate(run, &ALL, "table1", "Zoé")?;
    let leader = with_leader(run, &ALL, |leader| {
        for follower in others(leader) {
            require_refusal(run, follower)?;
        }
        odd_entries().iter().try_for_each(|(key, value)| {
            write(run, leader, key, value)?;
            wait_for_value(run, &ALL, key, value)
        })
    })?;

    let dead = others(leader)[0];
    run.kill(&[dead]);
    replicate(run, &others(dead), "table3", "Cleo")?;
    let leader = replicate(run, &others(dead), "table3", "Dan")?;
    let follower =
        others(dead).into_iter().find(|node| *node != leader).expect("two nodes are left");
    copies::nobody_waits_for_peers(run, leader, follower)?;

    let own = text!(
        "Every node must answer GET from its own data, even without a leader.",
        "Chaque nœud doit répondre à GET avec ses propres données, même sans leader."
    );
    wait_for_value(run, &[follower], "table3", "Dan").map_err(|stop| stop.advise(&own))
}

/// Checks that a follower refuses a client's write, and does not store it.
fn require_refusal(run: &StageRun<'_>, follower: usize) -> Step {
    // Use a fresh value: in an earlier attempt, this node may have been the leader and accepted the write.
    let value = format!("guest{}", run.elapsed().as_millis());
    let status = run.http(follower, &put("table2", &value))?.status;
    let failure = text!(
        "A follower must refuse a client's write with 503, but the status was {status}.",
        "Un suiveur doit refuser l'écriture d'un client par 503, mais le statut était {status}."
    );
    run.ensure(status == 503, failure)?;

    let failure = text!(
        "A follower has refused a write with 503, and yet it has stored the value.",
        "Un suiveur a refusé une écriture par 503, et pourtant il a stocké la valeur."
    );
    run.ensure(read(run, follower, "table2")? != Some(value), failure)?;

    let failure = text!(
        "A node that does not lead must show \"role\": \"follower\" in /status.",
        "Un nœud qui n'est pas leader doit afficher \"role\": \"follower\" dans /status."
    );
    run.wait_until(TIMEOUT_S, failure, || Ok(read_status(run, follower)?["role"] == "follower"))
}

fn catch_up(run: &StageRun<'_>) -> Step {
    let follower = others(start_cluster(run)?)[0];
    run.kill(&[follower]);
    replicate(run, &others(follower), "table2", "Ben")?;
    run.restart(&[follower])?;
    wait_for_value(run, &ALL, "table1", "Ada")?;
    wait_for_value(run, &ALL, "table2", "Ben")?;

    with_leader(run, &ALL, |leader| copies::survive_gaps(run, leader))?;
    with_leader(run, &ALL, |leader| copies::ignore_late_snapshot(run, leader))?;
    with_leader(run, &ALL, |leader| copies::count_concurrent_writes(run, leader))?;
    with_leader(run, &ALL, |leader| copies::catch_up_under_load(run, leader))?;

    let entries = odd_entries();
    let has_entries =
        || entries.iter().try_for_each(|(key, value)| wait_for_value(run, &ALL, key, value));
    let leader = with_leader(run, &ALL, |leader| {
        for (key, value) in &entries {
            write(run, leader, key, value)?;
        }
        has_entries()
    })?;

    copies::agree_after(run, || {
        run.kill(&[follower]);
        let trap = run.trap(&[follower], leader, Fault::LoseResponse, "GET /snapshot");
        run.restart(&[follower])?;
        if copies::wait_for_hit(run, &trap)? {
            run.say(text!(
                "the follower's first request for a snapshot fails",
                "la première demande d'instantané du suiveur échoue"
            ));
        }
        trap.release();
        has_entries()
    })?;
    large_snapshot(run, follower)
}

/// Checks that a follower can catch up on more than 1 MiB of data, which is a common size limit in frameworks.
fn large_snapshot(run: &StageRun<'_>, follower: usize) -> Step {
    let value = "Pizza for everybody!".repeat(1000);
    let keys = (0..55).map(|index| format!("menu{index}"));
    let advice = text!(
        "The store now holds 1.1 MB. Does something limit the size of a message between the nodes?",
        "La base contient maintenant 1,1 Mo. Quelque chose limite-t-il la taille d'un message entre les nœuds ?"
    );

    run.kill(&[follower]);
    with_leader(run, &others(follower), |leader| {
        run.briefly(|| keys.clone().try_for_each(|key| write(run, leader, &key, &value)))?;
        wait_for_value(run, &others(follower), "menu54", &value)
            .map_err(|stop| stop.advise(&advice))
    })?;

    run.restart(&[follower])?;
    let mut sample = keys.step_by(27);
    sample
        .try_for_each(|key| wait_for_value(run, &[follower], &key, &value))
        .map_err(|stop| stop.advise(&advice))
}

/// Starts three nodes, replicates `table1 = Ada` to all of them, and returns their leader.
fn start_cluster(run: &StageRun<'_>) -> Step<usize> {
    run.start(&three_nodes())?;
    replicate(run, &ALL, "table1", "Ada")
}

/// Writes a value to the leader of `nodes`, waits until they all store it, and returns the leader.
fn replicate(run: &StageRun<'_>, nodes: &[usize], key: &str, value: &str) -> Step<usize> {
    with_leader(run, nodes, |leader| {
        write(run, leader, key, value)?;
        wait_for_value(run, nodes, key, value)
    })
}

/// Runs `step` with the current leader, and returns that leader. A failed step is retried if the leader has changed.
fn with_leader(run: &StageRun<'_>, nodes: &[usize], step: impl Fn(usize) -> Step) -> Step<usize> {
    for _ in 0..ATTEMPTS {
        let leader = wait_for_leader(run, nodes)?;
        let node = leader.node;
        let Err(stop) = step(node) else { return Ok(node) };
        if run.quietly(|| leaders(run, nodes))? == [leader] {
            return Err(stop);
        }
    }
    Err(elections::judge_leader_changes(run, nodes)?)
}

fn wait_for_value(run: &StageRun<'_>, nodes: &[usize], key: &str, value: &str) -> Step {
    for &node in nodes {
        let name = node_name(node);
        let shown = quote(value.as_bytes());
        let failure = text!(
            "After at least {TIMEOUT_S} seconds, {name} still does not return \"{shown}\" for {key}.",
            "Après au moins {TIMEOUT_S} secondes, {name} ne renvoie toujours pas « {shown} » pour {key}."
        );
        run.wait_until(TIMEOUT_S, failure, || Ok(read(run, node, key)?.as_deref() == Some(value)))?;
    }
    Ok(())
}

fn expect_value(run: &StageRun<'_>, key: &str, value: &str) -> Step {
    let shown = quote(value.as_bytes());
    let response = run.http(0, &get(key))?;
    let status = response.status;
    let received = quote(response.body.as_bytes());
    let failure = text!(
        "Reading `{key}` must give the status 200 and exactly the text that was written: \"{shown}\". It gave \
         {status} and \"{received}\".",
        "La lecture de `{key}` doit donner le statut 200 et exactement le texte écrit : « {shown} ». Elle a donné \
         {status} et « {received} »."
    );
    run.ensure(status == 200 && response.body == value, failure)
}

fn write(run: &StageRun<'_>, node: usize, key: &str, value: &str) -> Step {
    run.expect_http(node, &put(key, value), 200).map(drop)
}

fn read(run: &StageRun<'_>, node: usize, key: &str) -> Step<Option<String>> {
    let response = run.http(node, &get(key))?;
    Ok((response.status == 200).then_some(response.body))
}
