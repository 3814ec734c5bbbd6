//! Scenes about replication (§5.3).

use node_tester::{fail, scenes::Stop, tell};

use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, Leader, MANY_ENTRIES, cas, read, write},
    messages::Entry,
    rules,
};

scenes! {
    "requests", 3, requests:
        "You lead, and clients send `read`, `write` and `cas`.",
        "Vous êtes leader, et des clients lisent, écrivent et comparent.";
    "lost-append", 3, lost_append:
        "You lead, and for a while no `append` arrives.",
        "Vous êtes leader, et pendant un moment aucun `append` n'arrive.";
    "gap", 3, gap:
        "An `append` overtakes the one before it.",
        "Un `append` double celui qui le précède.";
    "late-append", 3, late_append:
        "A copy of an early `append` arrives after a later one.",
        "La copie d'un ancien `append` arrive après un plus récent.";
    "conflict", 5, conflict:
        "A new leader's entry at `prev_index` differs from yours.",
        "À `prev_index`, un nouveau leader a une autre entrée que vous.";
    "commit-limit", 5, commit_limit:
        "A new leader's `commit` covers an index where your entry is still wrong.",
        "Le `commit` d'un nouveau leader couvre un index où votre entrée est encore fausse.";
    "catch-up", 5, catch_up:
        "You lead, and one follower has a wrong entry while another has an empty log.",
        "Vous êtes leader ; un suiveur a une entrée fausse, un autre n'en a aucune.";
}

fn requests(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.call(&read())?;
    cluster.call(&cas(1, 2))?;
    cluster.commit_write(1)?;
    cluster.call(&cas(3, 4))?;
    cluster.call(&cas(1, 2))?;
    tell!(cluster, "You confirmed a `cas` from 1 to 2.", "Vous avez confirmé un `cas` de 1 à 2.");
    cluster.call(&read())
}

fn lost_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    let client = cluster.stage.request(write(2));
    // The outage is short, because a longer silence would allow the leader to step down.
    tell!(
        cluster,
        "A client sent a write of 2, and for 40 ms all your messages to n1 and n2 were lost.",
        "Un client a demandé d'écrire 2, et pendant 40 ms tous vos messages à n1 et n2 se sont perdus."
    );
    cluster.wait(40)?;
    cluster.connect_only(&["n1"]);
    if !cluster.wait_until(|cluster| cluster.peer("n1").op_of(&client).is_some())? {
        return fail!(
            cluster,
            rules::REPLICATE,
            "Then n1 answered again, but never got an entry whose `client` is {client}.",
            "Puis n1 a de nouveau répondu, mais n'a jamais reçu d'entrée dont le `client` est {client}."
        );
    }
    cluster.wait_until(|cluster| cluster.has_replied(&client)).map(drop)
}

fn gap(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    tell!(
        cluster,
        "You got entry 1 from the leader n1. Entry 2 was lost.",
        "Vous avez reçu l'entrée 1 du leader n1. L'entrée 2 s'est perdue."
    );
    cluster.offer("n1", &leader.append_after(2))?;
    cluster.replicate(&leader, 2)?;
    tell!(
        cluster,
        "Then you got and acknowledged all three entries.",
        "Puis vous avez reçu et acquitté les trois entrées."
    );
    cluster.await_campaign().map(drop)
}

fn late_append(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    let first = leader.append_after(0);
    cluster.replicate(&leader, 0)?;
    cluster.add_writes(&mut leader, &[2, 3]);
    cluster.replicate(&leader, 1)?;
    tell!(
        cluster,
        "The leader n1 sent you entry 1, and then entries 2 and 3. You acknowledged all three.",
        "Le leader n1 vous a envoyé l'entrée 1, puis les entrées 2 et 3. Vous avez acquitté les trois."
    );
    tell!(
        cluster,
        "Then a late copy of the first `append` arrived, with only entry 1.",
        "Puis une copie tardive du premier `append` est arrivée, avec la seule entrée 1."
    );
    cluster.send_append("n1", &first);
    cluster.await_campaign().map(drop)
}

/// Gives the node two entries. Returns a later leader whose log contains the first entry, but a different entry at
/// index 2.
pub(crate) fn diverge(cluster: &mut Cluster<'_, '_>) -> Result<Leader, Stop> {
    let mut old = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut old, &[1, 2]);
    cluster.replicate(&old, 0)?;
    let old_term = old.term;
    tell!(
        cluster,
        "n1 led term {old_term}, and sent you two entries: a write of 1 and a write of 2.",
        "Leader du mandat {old_term}, n1 vous a envoyé deux entrées : une écriture de 1 et une écriture \
             de 2."
    );
    let mut new = cluster.new_leader("n2", &old.log[..1]);
    cluster.add_writes(&mut new, &[3]);
    let new_term = new.term;
    tell!(
        cluster,
        "n2 had only the first entry, won term {new_term}, and put a write of 3 at index 2.",
        "n2 n'avait que la première ; il a gagné le mandat {new_term}, et mis une écriture de 3 à l'index \
             2."
    );
    cluster.connect_only(&["n2", "n3", "n4"]);
    Ok(new)
}

fn conflict(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = diverge(cluster)?;
    leader.log.push(Entry { term: leader.term, op: None });
    cluster.offer("n2", &leader.append_after(2))?;
    cluster.replicate(&leader, 2)?;
    tell!(
        cluster,
        "After your rejection, n2 sent its entry 2 as well, and you acknowledged both entries.",
        "Après votre rejet, il a aussi envoyé son entrée 2, et vous avez acquitté les deux."
    );
    cluster.spread(&leader, &["n3", "n4"]);
    cluster.elect(&["n3", "n4"])?;
    cluster.call(&read())
}

fn commit_limit(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = diverge(cluster)?;
    cluster.spread(&leader, &["n3", "n4"]);
    leader.commit = 2;
    let mut heartbeat = leader.append_after(1);
    heartbeat.entries.clear();
    tell!(cluster, "n2 committed that entry with n3 and n4.", "Il l'a validée avec n3 et n4.");
    cluster.offer("n2", &heartbeat)?;
    tell!(
        cluster,
        "Your entry 2 was not replaced until the next `append` from n2.",
        "Votre entrée 2 n'a été remplacée que par son `append` suivant."
    );
    cluster.replicate(&leader, 1)?;
    cluster.elect(&["n3", "n4"])?;
    cluster.call(&read())
}

fn catch_up(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut old = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut old, &[1, 2, 3, 4, 5]);
    cluster.spread(&old, &[]);
    let mut new = cluster.new_leader("n2", &old.log[..1]);
    cluster.add_writes(&mut new, &[6, 7, 8]);
    cluster.replicate(&new, 0)?;
    cluster.spread(&new, &["n3"]);
    tell!(
        cluster,
        "You got four entries from the leader n2. n1 had only the first of them, followed by different entries.",
        "Vous avez reçu quatre entrées du leader n2. n1 n'avait que la première, suivie d'entrées \
             différentes."
    );
    tell!(cluster, "The log of n4 was empty.", "Le journal de n4 était vide.");
    cluster.elect(&["n2", "n3"])?;
    cluster.commit_write(9)?;
    let has_write = |entry: &Entry| entry.op.as_ref().is_some_and(|op| op.request["value"] == 9);
    for name in ["n1", "n4"] {
        if !cluster.wait_until(|cluster| cluster.peer(name).log.iter().any(has_write))? {
            return fail!(
                cluster,
                rules::REPLICATE,
                "{name} answered every `append`, but two seconds later it did not have your log.",
                "{name} a répondu à chaque `append`, mais deux secondes plus tard il n'avait toujours pas votre \
             journal."
            );
        }
    }
    keep_up(cluster)
}

/// One term gets more entries than an `append` is likely to hold.
fn keep_up(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    tell!(
        cluster,
        "n1 and n4 caught up. Then clients wrote 10, 11, 12 and so on.",
        "Les deux ont rattrapé leur retard. Puis des clients ont écrit 10, 11, 12, et ainsi de suite."
    );
    for value in (10..).take(MANY_ENTRIES) {
        let client = cluster.stage.request(write(value));
        if cluster.wait_until(|cluster| cluster.has_replied(&client))? {
            continue;
        }
        if cluster.peer("n2").op_of(&client).is_some() {
            return cluster.fail_to_reply(&write(value));
        }
        let last = cluster.peer("n2").log.len();
        return fail!(
            cluster,
            rules::REPLICATE,
            "n2 answered every `append`, but its log ended at index {last}, without the write of {value}. Does \
             `prev_index` advance after a success?",
            "n2 a répondu à chaque `append`, mais son journal s'arrêtait à l'index {last}, sans l'écriture de \
             {value}. `prev_index` avance-t-il après un succès ?"
        );
    }
    Ok(())
}
