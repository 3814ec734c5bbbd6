//! The stage of partitions: a status must be true whenever a node loses its majority or its lead.

use std::time::Instant;

use chaos::{Scenario, node_name};
use node_tester::language::Translated;

use super::{
    CLIENTS, LAB_TIMEOUT, RESPONSE_TIMEOUT, STABLE_TIME, expect_no_result, expect_value, retry,
    start_cluster, write,
};
use crate::{
    key_value::{ALL, TIMEOUT_S, get, others, put, three_nodes, wait_for_leader},
    stage::{Fault, StageRun, Step, Trap},
};

pub(super) fn partition(run: &StageRun<'_>) -> Step {
    isolate_follower(run)?;
    depose_leader(run)?;
    // With one follower dead, the leader has the longest log, and so commits its entries after the partition.
    let dead = others(wait_for_leader(run, &ALL)?.0)[0];
    run.kill(&[dead]);
    for key in ["table2", "table3", "table4"] {
        let (leader, _) = wait_for_leader(run, &others(dead))?;
        expect_value(run, leader, "table1", "Ada")?;
        run.cut_off(&[leader]);
        let (status, ()) = run.at_once(
            || expect_no_result(run, leader, &put(key, "Ben")),
            || confirms_nothing(run, leader),
        )?;
        run.heal();
        let is_written = retry(run, leader, &get(key))?.status == 200;
        require_no_error_in_reply(run, leader)?;
        if status == 504 {
            break;
        }
        // A 503 is true if the node has lost its lead just before the cut. Then the next key is tried.
        run.ensure(!is_written, refused_in_vain(key))?;
    }
    run.trial(&three_nodes(), Scenario::LeaderCutOff, CLIENTS)
}

/// Without a majority, a node cannot even tell that a key is missing, or that it has a value already.
fn confirms_nothing(run: &StageRun<'_>, node: usize) -> Step {
    let requests = [get("table1"), get("table9"), put("table1", "Ada")];
    run.in_parallel(requests.len(), |client| expect_no_result(run, node, &requests[client]))
        .map(drop)
}

fn refused_in_vain(key: &str) -> Translated {
    text!(
        "The write of {key} got 503, which promises that it has no effect, and yet it has taken effect. After a \
         timeout or a change of leader, the outcome is unknown: respond with 504, and \
         do not deliver the request again.",
        "L'écriture de {key} a reçu 503, ce qui promet qu'elle est sans effet, et pourtant elle a eu lieu. Quand \
         le délai expire ou que le leader change, le résultat est inconnu : répondez 504, et \
         ne remettez pas la requête une seconde fois."
    )
}

fn require_no_error_in_reply(run: &StageRun<'_>, node: usize) -> Step {
    let failure = text!(
        "`reply` has raised an error. Raft also calls it for clients that have left, and it must then do nothing.",
        "`reply` a levé une erreur. Raft l'appelle aussi pour des clients déjà partis, et elle ne doit \
         alors rien faire."
    );
    run.ensure(!run.has_logged_error_in(node, "reply"), failure)
}

/// A follower forwards two writes, and is cut off before it hears of their commit. The others go on without it.
fn isolate_follower(run: &StageRun<'_>) -> Step {
    let leader = start_cluster(run)?;
    let follower = others(leader)[0];
    expect_value(run, follower, "table1", "Ada")?;
    let trap = run.trap(&[leader], follower, Fault::RejectRequest, "");
    let name = node_name(follower);
    run.say(text!(
        "the leader's messages to {name} are lost",
        "les messages du leader à {name} se perdent"
    ));
    // In some designs, the result comes in the response to the forwarded request.
    let faults = [("table5", Fault::LoseResponse), ("table7", Fault::HoldResponse)];
    let responses = faults.map(|(key, fault)| run.trap(&[follower], leader, fault, key));
    let keys = faults.map(|(key, _)| key);
    let send = |key| Ok(run.http(follower, &put(key, "Dan"))?.status);
    let (statuses, ()) = run.at_once(
        || run.at_once(|| send(keys[0]), || send(keys[1])),
        || {
            run.wait_at_most(2 * LAB_TIMEOUT, || {
                Ok(responses.iter().all(|it| it.hit_count() > 0))
            })?;
            run.cut_off(&[follower]);
            trap.release();
            run.at_once(|| confirms_nothing(run, follower), || serve_without_peer(run, leader))?;
            Ok(())
        },
    )?;
    drop(responses);
    run.heal();
    for (key, status) in keys.into_iter().zip(<[u16; 2]>::from(statuses)) {
        require_true_status(run, leader, key, status)?;
    }
    expect_value(run, follower, "table1", "Ada")?;
    require_no_error_in_reply(run, follower)
}

/// A write of Dan got this status.
fn require_true_status(run: &StageRun<'_>, node: usize, key: &str, status: u16) -> Step {
    match status {
        200 => expect_value(run, node, key, "Dan"),
        503 => run.ensure(retry(run, node, &get(key))?.status == 404, refused_in_vain(key)),
        _ => Ok(()),
    }
}

/// A leader hears of its successor while two clients still wait. One of their entries is committed, and one replaced.
fn depose_leader(run: &StageRun<'_>) -> Step {
    for attempt in 0..3 {
        write(run, 0, "table1", "Ada")?;
        let (old, _) = wait_for_leader(run, &ALL)?;
        let name = node_name(old);
        let began = Instant::now();
        let [kept, replaced] = ["seat", "room"].map(|it| format!("{it}{attempt}"));
        run.say(text!(
            "the answers to {name} are lost",
            "les réponses destinées à {name} se perdent"
        ));
        let answers = run.trap(&others(old), old, Fault::RejectRequest, "");
        let copies =
            others(old).into_iter().map(|to| run.trap(&[old], to, Fault::LoseResponse, &kept));
        let copies = Vec::from_iter(copies);
        let send = |key| Ok(run.http(old, &put(key, "Dan"))?.status);
        let depose = || {
            let elected = wait_for_leader(run, &others(old));
            copies.iter().chain([&answers]).for_each(Trap::release);
            run.heal();
            elected.map(|_| began.elapsed())
        };
        let (first, (second, time)) = run.at_once(
            || send(&kept),
            || {
                run.wait_at_most(LAB_TIMEOUT, || Ok(copies.iter().all(|it| it.hit_count() > 0)))?;
                run.cut_off(&[old]);
                run.at_once(|| send(&replaced), depose)
            },
        )?;
        require_true_status(run, old, &kept, first)?;
        require_true_status(run, old, &replaced, second)?;
        // Otherwise the clients may have timed out before.
        if time < STABLE_TIME {
            break;
        }
    }
    Ok(())
}

/// A node with a silent peer is as quick as before: it needs several quick writes in a row.
fn serve_without_peer(run: &StageRun<'_>, node: usize) -> Step {
    let failure = text!(
        "While one node is silent, the other two are slow to confirm writes. `send` must return at once, and a \
         message for one peer must not wait for those to another.",
        "Pendant qu'un nœud se tait, les deux autres tardent à confirmer les écritures. `send` doit rendre la main \
         aussitôt, et un message pour un pair ne doit pas attendre ceux destinés à un autre."
    );
    run.wait_until(TIMEOUT_S, failure, || {
        let began = run.fair_time();
        for _ in 0..5 {
            if run
                .try_http(node, &put("table6", "Eve"), RESPONSE_TIMEOUT)
                .is_none_or(|it| it.status != 200)
            {
                return Ok(false);
            }
        }
        Ok(run.fair_time() < began + RESPONSE_TIMEOUT)
    })
}
