//! The stage on partitions: HTTP statuses must stay truthful when a node loses its majority or its leadership.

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

    // Kill one follower. The partitioned leader then has the longest log among the live nodes, so it is reelected and
    // commits its entries once the partition heals.
    let dead = others(wait_for_leader(run, &ALL)?.node)[0];
    run.kill(&[dead]);
    for key in ["table2", "table3", "table4"] {
        let leader = wait_for_leader(run, &others(dead))?.node;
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
        // A 503 is correct if the node lost its leadership just before the partition. In that case, try the next key.
        run.ensure(!is_written, explain_false_refusal(key))?;
    }

    run.trial(&three_nodes(), Scenario::LeaderCutOff, CLIENTS)
}

/// Checks that a node without a majority confirms nothing, not even a missing key or a write of the current value.
fn confirms_nothing(run: &StageRun<'_>, node: usize) -> Step {
    let requests = [get("table1"), get("table9"), put("table1", "Ada")];
    run.in_parallel(requests.len(), |client| expect_no_result(run, node, &requests[client]))
        .map(drop)
}

fn explain_false_refusal(key: &str) -> Translated {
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

/// Partitions a follower after it has forwarded two writes, but before it learns that they were committed.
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
    // In some designs, the result comes in the response to the forwarded request, so block these responses too.
    let faults = [("table5", Fault::LoseResponse), ("table7", Fault::HoldResponse)];
    let responses = faults.map(|(key, fault)| run.trap(&[follower], leader, fault, key));
    let keys = faults.map(|(key, _)| key);

    let send = |key| Ok(run.http(follower, &put(key, "Dan"))?.status);
    let (statuses, ()) = run.at_once(
        || run.at_once(|| send(keys[0]), || send(keys[1])),
        || {
            run.wait_at_most(2 * LAB_TIMEOUT, || {
                Ok(responses.iter().all(|trap| trap.hit_count() > 0))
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

/// Checks that the status of a write of "Dan" was truthful: 200 means that it took effect, and 503 that it did not.
fn require_true_status(run: &StageRun<'_>, node: usize, key: &str, status: u16) -> Step {
    match status {
        200 => expect_value(run, node, key, "Dan"),
        503 => run.ensure(retry(run, node, &get(key))?.status == 404, explain_false_refusal(key)),
        _ => Ok(()),
    }
}

/// Deposes a leader while two clients are waiting. One client's entry gets committed, and the other's is overwritten.
fn depose_leader(run: &StageRun<'_>) -> Step {
    for attempt in 0..3 {
        write(run, 0, "table1", "Ada")?;
        let old = wait_for_leader(run, &ALL)?.node;
        let name = node_name(old);
        let began = Instant::now();
        let [kept, replaced] = ["seat", "room"].map(|prefix| format!("{prefix}{attempt}"));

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
                run.wait_at_most(LAB_TIMEOUT, || {
                    Ok(copies.iter().all(|trap| trap.hit_count() > 0))
                })?;
                run.cut_off(&[old]);
                run.at_once(|| send(&replaced), depose)
            },
        )?;

        require_true_status(run, old, &kept, first)?;
        require_true_status(run, old, &replaced, second)?;
        // After a slow election, the clients may have timed out before the old leader learned of it, so try again.
        if time < STABLE_TIME {
            break;
        }
    }
    Ok(())
}

/// Checks that an unreachable peer does not slow a node down: five consecutive writes must succeed quickly.
fn serve_without_peer(run: &StageRun<'_>, node: usize) -> Step {
    let failure = text!(
        "While one node is unreachable, the other two are slow to confirm writes. `send` must return at once, and a \
         message for one peer must not wait for messages to another peer.",
        "Pendant qu'un nœud est injoignable, les deux autres tardent à confirmer les écritures. `send` doit rendre la \
         main aussitôt, et un message pour un pair ne doit pas attendre ceux destinés à un autre."
    );
    run.wait_until(TIMEOUT_S, failure, || {
        let began = run.fair_time();
        for _ in 0..5 {
            let response = run.try_http(node, &put("table6", "Eve"), RESPONSE_TIMEOUT);
            if response.is_none_or(|response| response.status != 200) {
                return Ok(false);
            }
        }
        Ok(run.fair_time() < began + RESPONSE_TIMEOUT)
    })
}
