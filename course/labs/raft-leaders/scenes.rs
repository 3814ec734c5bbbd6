//! Scenes about what a change of leaders must preserve (§5.4).

use node_tester::{fail, scenes::Stop, tell, translate};

use crate::shared::raft::{
    cluster::{Cluster, ELECTION_TIMEOUT_MIN_MS, HEARTBEAT_MS, LONG_WAIT_MS, TIMEOUT_MS, write},
    messages::{Entry, LogEnd, Sent, appended, request_vote},
    rules,
};

scenes! {
    "shorter-log", 3, shorter_log:
        "A candidate lacks your last entry.",
        "Il manque à un candidat votre dernière entrée.";
    "longer-log", 3, longer_log:
        "A candidate's log is longer than yours, but ends in an earlier term.",
        "Le journal d'un candidat est plus long que le vôtre, mais plus ancien.";
    "newer-log", 5, newer_log:
        "A candidate's log is shorter than yours, but ends in a later term.",
        "Le journal d'un candidat est plus court que le vôtre, mais plus récent.";
    "stale-candidate", 3, stale_candidate:
        "The leader crashes, and a candidate that cannot win campaigns again and again.",
        "Le leader tombe en panne, et un candidat qui ne peut pas gagner se présente sans cesse.";
    "figure-8", 3, figure_8:
        "You lead again, and an entry of your earlier term reaches a majority.",
        "Vous redevenez leader, et une entrée de votre ancien mandat atteint une majorité.";
    "late-acknowledgement", 5, late_acknowledgement:
        "An `appended` from your earlier term arrives during your new term.",
        "Un `appended` de votre ancien mandat arrive pendant le nouveau.";
}

/// The node may campaign a few times while it ignores a candidate. It must not reach the candidate's term that way.
const TERMS_AHEAD: u64 = 6;

fn shorter_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2]);
    cluster.replicate(&leader, 0)?;
    let leader_term = leader.term;
    tell!(
        cluster,
        "n1 committed two entries of term {leader_term} with your acknowledgement. n2 had only the first one.",
        "n1 a validé deux entrées du mandat {leader_term} grâce à votre acquittement. n2 n'avait que la première."
    );
    let term = cluster.skip_terms(TERMS_AHEAD);
    cluster.ask_for_vote(LONG_WAIT_MS, "n2", term, LogEnd::of(&leader.log[..1]))?;
    cluster.obtain_vote("n1", LogEnd::of(&leader.log)).map(drop)
}

fn longer_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let old_term = cluster.new_term();
    tell!(
        cluster,
        "n2 led term {old_term}, and appended three entries that reached nobody.",
        "Leader du mandat {old_term}, n2 a ajouté trois entrées que personne n'a reçues."
    );
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    let leader_term = leader.term;
    tell!(
        cluster,
        "n1 led term {leader_term}, and committed one entry with your acknowledgement.",
        "Leader du mandat {leader_term}, n1 a validé une entrée grâce à votre acquittement."
    );
    let term = cluster.skip_terms(TERMS_AHEAD);
    tell!(
        cluster,
        "The log of n2 was longer than yours, but lacked the committed entry.",
        "Le journal de n2 était plus long que le vôtre, mais il lui manquait l'entrée validée."
    );
    cluster.ask_for_vote(LONG_WAIT_MS, "n2", term, LogEnd { term: old_term, index: 3 }).map(drop)
}

fn newer_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2, 3]);
    cluster.replicate(&leader, 0)?;
    let term = cluster.new_term();
    let old_term = leader.term;
    tell!(
        cluster,
        "You had three entries of term {old_term}. n2 had one of term {term}.",
        "Vous aviez trois entrées du mandat {old_term}. n2 en avait une du mandat {term}."
    );
    cluster.obtain_vote("n2", LogEnd { term, index: 1 }).map(drop)
}

/// Only the node can win, so there is never a leader again if each later term restarts its election timer.
fn stale_candidate(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    tell!(
        cluster,
        "n1 committed an entry with your acknowledgement, and crashed. The log of n2 was empty, so only you could win.",
        "n1 a validé une entrée grâce à votre acquittement, puis est tombé en panne. Le journal de n2 était vide : \
         vous seul pouviez gagner."
    );
    tell!(
        cluster,
        "n2 asked for your vote every {ELECTION_TIMEOUT_MIN_MS} ms, each time in a later term.",
        "n2 a demandé votre voix toutes les {ELECTION_TIMEOUT_MIN_MS} ms, chaque fois dans un mandat plus récent."
    );
    for _ in 0..TIMEOUT_MS.div_ceil(ELECTION_TIMEOUT_MIN_MS) {
        // No term is skipped, so that the request does not end a campaign whose vote the node is still flushing.
        let term = cluster.skip_terms(1);
        cluster.stage.send("n2", request_vote(term, LogEnd::default()));
        // A message outside the protocol may ask for pre-votes, and the next term may end that round.
        let campaign = cluster.watch(ELECTION_TIMEOUT_MIN_MS, |_, sent| {
            matches!(sent, Sent::RequestVote { .. } | Sent::Other).then_some(())
        })?;
        if campaign.is_some() {
            return Ok(());
        }
    }
    // The model cannot always report this, because each later term may have ended a campaign that it has not seen.
    fail!(
        cluster,
        rules::CAMPAIGN,
        "For two seconds you neither heard from a leader nor granted a vote, but you sent no `request_vote`. A \
         follower that adopts a later term and refuses its vote must keep its election timer running.",
        "Pendant deux secondes, vous n'avez ni entendu un leader ni accordé de voix, mais vous n'avez envoyé aucun \
         `request_vote`. Un suiveur qui adopte un mandat plus récent et refuse sa voix doit laisser courir son \
         minuteur d'élection."
    )
}

fn figure_8(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    cluster.stage.request(write(2));
    cluster.wait(HEARTBEAT_MS)?;
    tell!(
        cluster,
        "You appended a write of 2, which reached nobody.",
        "Vous avez ajouté une écriture de 2, que personne n'a reçue."
    );
    let rival = cluster.new_term();
    tell!(
        cluster,
        "n2 won term {rival}, put another entry at the same index, and crashed.",
        "n2 a gagné le mandat {rival}, a mis une autre entrée au même index, et est tombé en panne."
    );
    cluster.peer("n1").term = rival;
    cluster.stage.send("n1", appended(rival, false, 0));
    // n1 stays cut off until the new term is known, because it must not acknowledge entries of that term.
    let second = cluster.elect(&["n1"])?;
    cluster.peer("n1").withheld_term = Some(second);
    cluster.connect_only(&["n1"]);
    tell!(
        cluster,
        "From then on, n1 acknowledged your entries of term {first}, but none of term {second}.",
        "Dès lors, n1 acquittait vos entrées du mandat {first}, mais aucune du mandat {second}."
    );
    tell!(
        cluster,
        "So n2 could still have won with the vote of n1, and replaced the write of 2.",
        "n2 pouvait donc encore gagner avec la voix de n1, et remplacer l'écriture de 2."
    );
    cluster.wait(LONG_WAIT_MS)
}

fn late_acknowledgement(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = cluster.elect(&["n1", "n2"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    let shared = cluster.peer("n4").log.clone();
    cluster.connect_only(&["n1"]);
    for value in 2..6 {
        cluster.stage.request(write(value));
    }
    cluster.wait(2 * HEARTBEAT_MS)?;
    let acknowledged = cluster.peer("n1").log.len();
    tell!(
        cluster,
        "Four more writes reached only n1, which acknowledged them.",
        "Quatre autres écritures n'ont atteint que n1, qui les a acquittées."
    );

    cluster.connect_only(&[]);
    let mut rival = cluster.new_leader("n4", &shared);
    rival.log.push(Entry { term: rival.term, op: None });
    cluster.replicate(&rival, shared.len())?;
    cluster.spread(&rival, &["n2", "n3"]);
    let rival_term = rival.term;
    tell!(
        cluster,
        "n4 won term {rival_term}, and replaced those entries in your log.",
        "n4 a gagné le mandat {rival_term}, et a remplacé ces entrées dans votre journal."
    );

    cluster.connect_only(&["n2"]);
    let second = cluster.elect(&["n2", "n3"])?;
    cluster.stage.request(write(6));
    cluster.wait(HEARTBEAT_MS + HEARTBEAT_MS / 2)?;
    let index = acknowledged.min(cluster.peer("n2").log.len());
    tell!(
        cluster,
        "Of your four peers, only n2 acknowledged your entries of term {second}.",
        "De vos quatre pairs, seul n2 a acquitté vos entrées du mandat {second}."
    );
    let sentence = translate!(
        cluster.language(),
        "Then a late `appended` from n1 arrived, for index {index} in term {first}.",
        "Puis un `appended` tardif de n1 est arrivé, pour l'index {index} du mandat {first}."
    );
    cluster.stage.send_told("n1", appended(first, true, index), sentence);
    cluster.wait(2 * HEARTBEAT_MS)
}
