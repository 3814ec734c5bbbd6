//! Tests that a vote survives a restart. A forgotten vote is rarely visible to clients, so the check itself acts as two
//! candidates.

use serde_json::Value;

use super::{LAB_TIMEOUT, RESPONSE_TIMEOUT};
use crate::stage::{Fault, Node, Request, StageRun, Step};

const VOTER: usize = 0;
/// A term that is higher than any that the nodes reach by themselves.
const TERM: u64 = 1000;

/// Asks n1 for its vote before and after a restart, with a modified copy of a real request from n2. A program whose
/// messages lack the suggested fields `term` and `granted` passes.
pub(super) fn a_vote_survives(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new().down(), Node::new().down(), Node::new().down()])?;
    // Hold all Raft messages, so that no election succeeds and all logs stay empty.
    let _traps = [0, 1, 2].map(|to| run.trap(&[0, 1, 2], to, Fault::HoldRequest, "term"));
    run.restart(&[0, 1, 2])?;

    let mut campaign = None;
    run.wait_at_most(RESPONSE_TIMEOUT, || {
        campaign = run.exchanges(1, VOTER).into_iter().find_map(|exchange| {
            let mut message: Value = serde_json::from_str(&exchange.body).ok()?;
            let place = if message.get("body").is_some() { "/body/term" } else { "/term" };
            *message.pointer_mut(place)? = TERM.into();
            Some((exchange.request.strip_prefix("POST ")?.to_owned(), message.to_string()))
        });
        Ok(campaign.is_some())
    })?;
    let Some((path, message)) = campaign.filter(|(_, message)| message.contains("\"n2\"")) else {
        return Ok(());
    };

    // The vote may arrive in the HTTP response, or as a separate request.
    let is_granted = |candidate: usize, message: &str| {
        let response = run.try_http(VOTER, &Request::post(&path).body(message), RESPONSE_TIMEOUT);
        let is_sent =
            || Ok(run.exchanges(VOTER, candidate).iter().any(|exchange| is_vote(&exchange.body)));
        Ok(response.is_some_and(|response| is_vote(&response.body))
            || run.wait_at_most(LAB_TIMEOUT, is_sent)?)
    };

    // If the term has not changed, the copied request was a pre-vote, which is not binding.
    if !is_granted(1, &message)? || super::term(run, VOTER)? < TERM {
        return Ok(());
    }

    run.kill(&[VOTER]);
    run.restart(&[VOTER])?;
    let failure = text!(
        "n1 has voted for n2 in term {TERM}, and after a restart for n3 in the same term. A vote must be in the file \
         before it is sent, and must be loaded at startup.",
        "n1 a voté pour n2 au mandat {TERM} puis, après un redémarrage, pour n3 au même mandat. Une voix doit être \
         dans le fichier avant d'être envoyée, et être rechargée au démarrage."
    );
    run.ensure(!is_granted(2, &message.replace("\"n2\"", "\"n3\""))?, failure)
}

fn is_vote(message: &str) -> bool {
    let message: Value = serde_json::from_str(message).unwrap_or_default();
    let body = message.get("body").unwrap_or(&message);
    body["term"] == TERM && body["granted"] == true
}
