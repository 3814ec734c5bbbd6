//! Scenes about what a change of leaders must preserve (§5.4).

use tester::{fail, scenes::Stop, tell};

use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, LONG_WAIT_MS, write},
    messages::{Entry, LogEnd},
    rules,
};

scenes! {
    "shorter-log", 3, shorter_log:
        "A candidate lacks your last entry.",
        "Il manque à un candidat votre dernière entrée.";
    "longer-log", 3, longer_log:
        "A candidate has a longer log than you, but an older one.",
        "Le journal d'un candidat est plus long que le vôtre, mais plus ancien.";
    "newer-log", 5, newer_log:
        "A candidate has a shorter log than you, but a newer one.",
        "Le journal d'un candidat est plus court que le vôtre, mais plus récent.";
    "figure-8", 3, figure_8:
        "You lead again, and an entry of your earlier term reaches a majority.",
        "Vous redevenez leader, et une entrée de votre ancien mandat atteint une majorité.";
    "late-acknowledgement", 5, late_acknowledgement:
        "An `appended` of your earlier term arrives in your new one.",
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
        "n1 committed two entries of term {leader_term} with your acknowledgement.",
        "n1 a validé deux entrées du mandat {leader_term} grâce à votre acquittement."
    );
    let term = cluster.skip_terms(TERMS_AHEAD);
    if cluster.ask_for_vote("n2", term, LogEnd::of(&leader.log[..1]))? {
        return fail!(
            cluster,
            rules::UP_TO_DATE,
            "n2 had only the first one, and you voted for it. As leader it would replace the second.",
            "n2 n'avait que la première, et vous avez voté pour lui. Une fois leader, il remplacerait la \
             seconde."
        );
    }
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
    if cluster.ask_for_vote("n2", term, LogEnd { term: old_term, index: 3 })? {
        return fail!(
            cluster,
            rules::UP_TO_DATE,
            "n2 campaigned with `last_index` 3 and `last_term` {old_term}, and you voted for it. Its log is \
             longer than yours, but lacks the committed entry.",
            "n2 s'est présenté avec `last_index` 3 et `last_term` {old_term}, et vous avez voté pour lui. Son \
             journal est plus long que le vôtre, mais il lui manque l'entrée validée."
        );
    }
    Ok(())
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

fn figure_8(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let first = cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    let client = cluster.stage.request(write(2));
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
    cluster.send_appended("n1", rival, false, 0);
    // n1 stays cut off until the term is known whose entries it must not acknowledge.
    let second = cluster.elect(&["n1"])?;
    cluster.peer("n1").withheld_term = Some(second);
    cluster.connect_only(&["n1"]);
    tell!(
        cluster,
        "n1 acknowledged your entries of term {first}, but none of term {second}.",
        "n1 a acquitté vos entrées du mandat {first}, mais aucune du mandat {second}."
    );
    tell!(
        cluster,
        "So n2 could still have won with the vote of n1, and replaced the write of 2.",
        "n2 pouvait donc encore gagner avec la voix de n1, et remplacer l'écriture de 2."
    );
    cluster.wait(LONG_WAIT_MS)?;
    if cluster.result(&client).is_some() {
        return fail!(
            cluster,
            rules::COMMIT_OWN_TERM,
            "You confirmed that write nevertheless.",
            "Vous avez pourtant confirmé cette écriture."
        );
    }
    Ok(())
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
    let client = cluster.stage.request(write(6));
    cluster.wait(HEARTBEAT_MS + HEARTBEAT_MS / 2)?;
    let index = acknowledged.min(cluster.peer("n2").log.len());
    tell!(
        cluster,
        "Of your four peers, only n2 acknowledged your entries of term {second}.",
        "De vos quatre pairs, seul n2 a acquitté vos entrées du mandat {second}."
    );
    tell!(
        cluster,
        "Then a late `appended` of n1 arrived, for index {index} in term {first}.",
        "Puis un `appended` tardif de n1 est arrivé, pour l'index {index} du mandat {first}."
    );
    cluster.send_appended("n1", first, true, index);
    cluster.wait(2 * HEARTBEAT_MS)?;
    if cluster.result(&client).is_some() {
        return fail!(
            cluster,
            rules::COMMIT_MAJORITY,
            "You confirmed a write that only you and n2 had.",
            "Vous avez confirmé une écriture que seuls vous et n2 aviez."
        );
    }
    Ok(())
}
