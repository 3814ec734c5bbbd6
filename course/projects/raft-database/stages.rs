//! The stages of the Raft database. Short scripts show the usual mistakes in a few requests, and trials of `chaos`
//! check that the histories of concurrent clients are linearizable.

use std::{thread, time::Duration};

use chaos::{Scenario, node_name};
use serde_json::Value;

use crate::{
    key_value::{
        ALL, TIMEOUT_S, get, others, put, read_status, status, three_nodes, wait_for_leader,
    },
    stage::{Node, Request, Response, Run, StageFn, Step},
};

pub(crate) const STAGES: &[(&str, StageFn)] = &[
    ("status", status),
    ("timers", timers),
    ("election", election),
    ("operations", operations),
    ("failover", failover),
    ("partition", partition),
    ("restart", restart),
];

/// The rate is low, because each request becomes five more between the nodes.
const CLIENTS: &str = r#"
rate = 3
timeout = "3s"
recovery = "20s"
failover = "20s"

[client]
write = "PUT /kv/{key} {value}"
read = "GET /kv/{key}"
not-done = [503]
"#;
/// Longer than a node of the page's design waits for Raft's reply.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(3);
/// Longer than the page's longest election timeout.
const STABLE_TIME: Duration = Duration::from_millis(1500);

fn timers(run: &Run<'_>) -> Step {
    run.start(&[Node::new(), Node::new().down(), Node::new().down()])?;
    let failure = text!(
        "n1 runs without its two peers, so it must campaign again and again. After {TIMEOUT_S} seconds, /status \
         still does not show a candidate whose term is 2 or more.",
        "n1 tourne sans ses deux pairs : il doit donc se porter candidat encore et encore. Après {TIMEOUT_S} \
         secondes, /status ne montre toujours pas un candidat dont le mandat (term) vaut au moins 2."
    );
    run.wait_until(TIMEOUT_S, failure, || {
        let status = read_status(run, 0)?;
        Ok(status["role"] == "candidate" && status["term"].as_u64() >= Some(2))
    })
}

fn election(run: &Run<'_>) -> Step {
    run.start(&three_nodes())?;
    wait_for_leader(run, &ALL)?;
    let failure = text!(
        "A leader was elected, but the three nodes do not stay in one term. Do heartbeats reach both followers, and \
         does cancelling a timer stop it?",
        "Un leader a été élu, mais les trois nœuds ne restent pas dans un même mandat. Les battements de cœur \
         arrivent-ils aux deux suiveurs, et un minuteur annulé s'arrête-t-il vraiment ?"
    );
    let terms = || -> Step<Vec<Value>> {
        ALL.iter().map(|&node| Ok(read_status(run, node)?["term"].clone())).collect()
    };
    run.wait_until(TIMEOUT_S, failure, || {
        let before = terms()?;
        run.sleep(STABLE_TIME);
        Ok(terms()?.iter().all(|term| *term == before[0]))
    })
}

fn operations(run: &Run<'_>) -> Step {
    run.start(&three_nodes())?;
    for (node, key, value) in [(0, "table1", "Ada"), (1, "table2", "Zoé"), (2, "table3", "Ben")] {
        write(run, node, key, value)?;
        expect_value(run, others(node)[0], key, value)?;
    }
    let status = retry(run, 0, &get("table9"))?.status;
    let failure = text!(
        "Nobody has written table9, so the status must be 404, but it was {status}.",
        "Personne n'a écrit table9 : le statut doit donc être 404, mais il était {status}."
    );
    run.ensure(status == 404, failure)?;
    let follower = others(wait_for_leader(run, &ALL)?.0)[0];
    // The delay makes the two requests overlap.
    run.slow_down(follower, Duration::from_millis(30));
    run.say(text!("two clients read at the same time", "deux clients lisent en même temps"));
    at_once(
        || expect_value(run, follower, "table1", "Ada"),
        || expect_value(run, follower, "table3", "Ben"),
    )
}

/// The trial of a failover is in the last stage, because it restarts a node, which is not safe without the file.
fn failover(run: &Run<'_>) -> Step {
    let first = start_cluster(run)?;
    run.kill(&[first]);
    let (second, _) = wait_for_leader(run, &others(first))?;
    expect_value(run, second, "table1", "Ada")?;
    write(run, second, "table2", "Ben")?;
    run.kill(&others(second));
    run.say(text!(
        "The last node cannot commit anything, but it must still respond to its client.",
        "Le dernier nœud ne peut plus rien valider, mais il doit quand même répondre à son client."
    ));
    expect_no_result(run, second, &put("table3", "Cleo")).map(drop)
}

fn partition(run: &Run<'_>) -> Step {
    // With one follower dead, the leader has the longest log, and so commits its entries after the partition.
    let dead = others(start_cluster(run)?)[0];
    run.kill(&[dead]);
    for key in ["table2", "table3", "table4"] {
        let (leader, _) = wait_for_leader(run, &others(dead))?;
        expect_value(run, leader, "table1", "Ada")?;
        run.cut_off(&[leader]);
        let status = at_once(
            || expect_no_result(run, leader, &put(key, "Ben")),
            || expect_no_result(run, leader, &get("table1")).map(drop),
        )?;
        run.heal();
        let is_written = retry(run, leader, &get(key))?.status == 200;
        if status == 504 {
            break;
        }
        // A 503 is true if the node has lost its lead just before the cut. Then the next key is tried.
        let failure = text!(
            "The write of {key} got 503, which promises that it has no effect, and yet it has taken effect. After a \
             timeout the outcome is unknown: respond with 504.",
            "L'écriture de {key} a reçu 503, ce qui promet qu'elle est sans effet, et pourtant elle a eu lieu. Quand \
             le délai expire, le résultat est inconnu : répondez 504."
        );
        run.ensure(!is_written, failure)?;
    }
    run.trial(&three_nodes(), Scenario::LeaderCutOff, CLIENTS)
}

fn restart(run: &Run<'_>) -> Step {
    start_cluster(run)?;
    // The second restart shows a file that is read, and then overwritten.
    for _ in 0..2 {
        run.kill(&ALL);
        run.restart(&ALL)?;
        expect_value(run, 0, "table1", "Ada")?;
    }
    run.trial(&three_nodes(), Scenario::Failover, CLIENTS)?;
    run.trial(&three_nodes(), Scenario::RestartAll, CLIENTS)
}

/// Takes two steps concurrently, and returns the result of the first.
fn at_once<T>(first: impl FnOnce() -> Step<T>, second: impl FnOnce() -> Step + Send) -> Step<T> {
    thread::scope(|scope| {
        let second = scope.spawn(second);
        let result = first();
        second.join().expect("a step does not panic").and(result)
    })
}

/// Starts three nodes, writes Ada to table1, and returns the leader.
fn start_cluster(run: &Run<'_>) -> Step<usize> {
    run.start(&three_nodes())?;
    write(run, 0, "table1", "Ada")?;
    Ok(wait_for_leader(run, &ALL)?.0)
}

/// Sends a request until it has a result. An earlier copy may take effect later, so a script gives a key one value.
fn retry(run: &Run<'_>, node: usize, request: &Request) -> Step<Response> {
    let (name, seconds) = (node_name(node), 2 * TIMEOUT_S);
    let failure = text!(
        "{name} can reach a majority, but for {seconds} seconds it has responded with 503, with 504 or not at all.",
        "{name} peut joindre une majorité, mais depuis {seconds} secondes il répond 503, 504, ou pas du tout."
    );
    run.wait_for(seconds, failure, || {
        let response = run.try_http(node, request, RESPONSE_TIMEOUT);
        Ok(response.filter(|response| !matches!(response.status, 503 | 504)))
    })
}

fn write(run: &Run<'_>, node: usize, key: &str, value: &str) -> Step {
    let status = retry(run, node, &put(key, value))?.status;
    let failure = text!(
        "Writing {key} must give the status 200, but it gave {status}.",
        "L'écriture de {key} doit donner le statut 200, mais elle a donné {status}."
    );
    run.ensure(status == 200, failure)
}

fn expect_value(run: &Run<'_>, node: usize, key: &str, value: &str) -> Step {
    let response = retry(run, node, &get(key))?;
    let failure = text!(
        "The write of {key} was confirmed, so reading it must give the status 200 and exactly \"{value}\".",
        "L'écriture de {key} a été confirmée : sa lecture doit donc donner le statut 200 et exactement « {value} »."
    );
    run.ensure(response.status == 200 && response.body == value, failure)
}

/// Sends a request to a node without a majority, and returns the status.
fn expect_no_result(run: &Run<'_>, node: usize, request: &Request) -> Step<u16> {
    let (name, status) = (node_name(node), run.http(node, request)?.status);
    let failure = text!(
        "{name} cannot reach a majority, so it can confirm neither a write nor a read. It has responded with \
         {status} instead of 504 or 503.",
        "{name} ne peut pas joindre de majorité : il ne peut donc confirmer ni écriture ni lecture. Il a répondu \
         {status} au lieu de 504 ou 503."
    );
    run.ensure(matches!(status, 503 | 504), failure).map(|()| status)
}
