//! Raft must handle one event at a time. These checks detect a library that calls it from several threads at once.

use std::time::Duration;

use node_tester::blame::quote;
use serde_json::{Value, json};

use super::{RESPONSE_TIMEOUT, STABLE_TIME, expect_value, terms, write};
use crate::{
    key_value::{ALL, get, others, read_status, wait_for_leader},
    stage::{Node, Request, StageRun, Step},
};

const CLIENTS: usize = 6;
const WRITES_PER_CLIENT: usize = 4;
const ATTEMPTS: usize = 3;
/// The longest gap between heartbeats that counts as regular. It is well below the shortest election timeout.
const HEARTBEAT_GAP_MAX: Duration = Duration::from_millis(350);

/// Checks that concurrent clients get their own results and cause no election. A race condition often leaves an
/// election timer running that should have been canceled.
pub(super) fn load_causes_no_election(run: &StageRun<'_>) -> Step {
    for attempt in 0..ATTEMPTS {
        let leader = wait_for_leader(run, &ALL)?.node;
        let before = terms(run)?;
        let began = run.elapsed();
        run.say(text!(
            "{CLIENTS} clients write and read at the same time",
            "{CLIENTS} clients écrivent et lisent en même temps"
        ));
        run.in_parallel(CLIENTS, |client| {
            (0..WRITES_PER_CLIENT).try_for_each(|number| {
                let [key, value] =
                    ["seat", "guest"].map(|prefix| format!("{prefix}{attempt}-{client}-{number}"));
                // All clients begin at the same node, and then spread out.
                write(run, client * number % ALL.len(), &key, &value)?;
                // Request the status too, which makes the node read its Raft log while the other clients are changing
                // it.
                run.briefly(|| read_status(run, client % ALL.len()))?;
                expect_value(run, number % ALL.len(), &key, &value)
            })
        })?;

        run.sleep(STABLE_TIME);
        if terms(run)? == before || !has_campaigned_despite_heartbeats(run, leader, began) {
            return Ok(());
        }
    }
    Err(run.fail(text!(
        "Whenever several clients are active, a follower starts an election, although the heartbeats reach it. Call \
         Raft for one event at a time, inside one lock, and never let a cancelled timer fire.",
        "Dès que plusieurs clients travaillent, un suiveur lance une élection, alors que les battements de cœur lui \
         parviennent. Appelez Raft pour un seul événement à la fois, sous un même verrou, et ne laissez aucun \
         minuteur annulé se déclencher."
    )))
}

/// True if a follower started an election although it was receiving regular heartbeats. If a busy machine had caused
/// the election, a gap in the heartbeats would precede it.
fn has_campaigned_despite_heartbeats(run: &StageRun<'_>, leader: usize, since: Duration) -> bool {
    let sent = others(leader).into_iter().flat_map(|follower| run.exchanges(follower, leader));
    let campaigns =
        sent.filter(|exchange| exchange.time > since && exchange.body.contains("request_vote"));
    let Some(campaign) = campaigns.min_by_key(|exchange| exchange.time) else { return false };

    let period = campaign.time.saturating_sub(STABLE_TIME)..campaign.time;
    let heartbeats = run.exchanges(leader, campaign.from);
    let mut times = Vec::from_iter(heartbeats.iter().filter_map(|exchange| exchange.answered_at));
    times.retain(|time| period.contains(time));
    // A gap at either end of the period counts too.
    times.extend([period.start, period.end]);
    times.sort();
    times.windows(2).all(|pair| pair[1] < pair[0] + HEARTBEAT_GAP_MAX)
}

/// Runs the learner's library with the program `probe`, whose slow handlers make overlapping events likely. A library
/// that cannot run the probe passes, because it is only required to run Raft.
pub(super) fn events_do_not_overlap(run: &StageRun<'_>) -> Step {
    let Some(probe) = run.on_learners_library("probe") else { return Ok(()) };
    let status = run.aside(|| {
        run.start(&[probe, Node::new().down(), Node::new().down()])?;
        run.say(text!(
            "n1 runs your library with slow handlers in place of Raft",
            "n1 exécute votre bibliothèque avec des gestionnaires lents à la place de Raft"
        ));
        let vote = json!({"src": "n2", "dest": "n1", "body": {"type": "vote", "term": 0, "granted": false}});
        let requests = [Request::post("/raft").json(&vote), get("table1")];
        run.in_parallel(4, |client| {
            for _ in 0..3 {
                run.try_http(0, &requests[client % 2], RESPONSE_TIMEOUT);
            }
            Ok(())
        })?;
        run.let_run(Duration::from_millis(100))?;
        read_status(run, 0)
    })?;

    let status: Value = status.unwrap_or_default();
    if let Some(events) = status["overlap"].as_str().map(|events| quote(events.as_bytes())) {
        return Err(run.fail(text!(
            "Your library has called Raft for several events at once: {events}. Call every handler and every timer's \
             action while you hold the lock, with one lock for the whole program.",
            "Votre bibliothèque a appelé Raft pour plusieurs événements à la fois : {events}. Appelez chaque \
             gestionnaire et chaque action de minuteur sous le verrou, avec un seul verrou pour tout le programme."
        )));
    }

    let failure = text!(
        "A timer has fired although Raft had cancelled it while handling an event. `cancel` must set a flag, and the \
         timer must test that flag right before it calls its action. With threads, the timer must take the lock first.",
        "Un minuteur s'est déclenché alors que Raft l'a annulé pendant l'événement en cours. `cancel` doit lever un \
         drapeau, que le minuteur doit tester juste avant d'appeler son action. Avec des threads, il doit d'abord \
         prendre le verrou."
    );
    run.ensure(status["fired_after_cancel"] != true, failure)
}
