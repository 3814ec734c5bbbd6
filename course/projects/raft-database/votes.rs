//! A vote must survive a restart. Clients rarely see a forgotten one, so the check plays two candidates itself.

use serde_json::Value;

use super::{LAB_TIMEOUT, RESPONSE_TIMEOUT};
use crate::stage::{Fault, Node, Request, StageRun, Step};

const VOTER: usize = 0;
/// Later than any term that the nodes reach by themselves.
const TERM: u64 = 1000;

/// It copies a request of n2, and so needs only the page's fields `term` and `granted`. Without them, it passes.
pub(super) fn a_vote_survives(run: &StageRun<'_>) -> Step {
    run.start(&[Node::new().down(), Node::new().down(), Node::new().down()])?;
    // No election succeeds, so all logs stay empty.
    let _traps = [0, 1, 2].map(|to| run.trap(&[0, 1, 2], to, Fault::HoldRequest, "term"));
    run.restart(&[0, 1, 2])?;
    let mut campaign = None;
    run.wait_at_most(RESPONSE_TIMEOUT, || {
        campaign = run.exchanges(1, VOTER).into_iter().find_map(|it| {
            let mut message: Value = serde_json::from_str(&it.body).ok()?;
            let place = if message.get("body").is_some() { "/body/term" } else { "/term" };
            *message.pointer_mut(place)? = TERM.into();
            Some((it.request.strip_prefix("POST ")?.to_owned(), message.to_string()))
        });
        Ok(campaign.is_some())
    })?;
    let Some((path, message)) = campaign.filter(|it| it.1.contains("\"n2\"")) else {
        return Ok(());
    };
    let is_granted = |candidate: usize, message: &str| {
        let response = run.try_http(VOTER, &Request::post(&path).body(message), RESPONSE_TIMEOUT);
        let is_sent = || Ok(run.exchanges(VOTER, candidate).iter().any(|it| is_vote(&it.body)));
        Ok(response.is_some_and(|it| is_vote(&it.body))
            || run.wait_at_most(LAB_TIMEOUT, is_sent)?)
    };
    // A pre-vote, which binds nobody, leaves the term as it is.
    if !is_granted(1, &message)? || super::term(run, VOTER)? < TERM {
        return Ok(());
    }
    run.kill(&[VOTER]);
    run.restart(&[VOTER])?;
    let failure = text!(
        "n1 has voted for n2 in term {TERM}, and after a restart for n3 in the same term. A vote must be in the file \
         before it is sent, and be loaded at the start.",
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
