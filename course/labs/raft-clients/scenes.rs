//! Scenes about clients: forwarding, reads and duplicate requests (§8).

use node_tester::{fail, scenes::Stop, tell};
use serde_json::json;

use crate::shared::raft::{
    cluster::{
        Cluster, ELECTION_TIMEOUT_MIN_MS, HEARTBEAT_MS, LONG_WAIT_MS, TIMEOUT_MS, read, write,
    },
    messages::{Append, Sent, appended},
    rules,
};

scenes! {
    "forward", 3, forward:
        "You follow, and a client asks you for a value that has just changed.",
        "Vous êtes suiveur, et un client vous demande une valeur qui vient de changer.";
    "replaced-leader", 3, replaced_leader:
        "A client reads from you after another leader has been elected.",
        "Un client vous envoie une lecture alors qu'un autre leader a été élu.";
    "copied-request", 3, copied_request:
        "You lead, and a `forward` arrives twice.",
        "Vous êtes leader, et un `forward` arrive deux fois.";
    "copied-entry", 3, copied_entry:
        "Another leader has put one request into the log twice.",
        "Un autre leader a mis deux fois la même requête dans le journal.";
}

fn forward(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1]);
    leader.commit = 1;
    cluster.replicate(&leader, 0)?;
    cluster.wait(HEARTBEAT_MS)?;
    let heartbeat = leader.heartbeat();
    cluster.send_append("n1", &heartbeat);
    cluster.add_writes(&mut leader, &[2]);
    leader.commit = 2;
    tell!(
        cluster,
        "You followed n1 and applied a write of 1. Then n1 and n2 committed a write of 2 without you.",
        "Vous suiviez n1 et avez appliqué une écriture de 1. Puis n1 et n2 ont validé sans vous une \
             écriture de 2."
    );
    let client = cluster.stage.request(read());
    tell!(
        cluster,
        "After that, the client {client} sent you a read.",
        "Après cela, le client {client} vous a envoyé une lecture."
    );
    // The model reports a `forward` or a reply that does not come.
    let forwarded = follow_until(cluster, &heartbeat, |dest, sent| match sent {
        Sent::Forward(op) if dest == "n1" => Some(op),
        _ => None,
    })?;
    let Some(op) = forwarded else { return Ok(()) };
    leader.push(op);
    cluster.replicate(&leader, 1)?;
    leader.commit = 3;
    tell!(
        cluster,
        "You forwarded it. n1 sent you both entries, and then committed them.",
        "Vous l'avez transmise. n1 vous a envoyé les deux entrées, puis les a validées."
    );
    if !cluster.has_replied(&client) {
        follow_until(cluster, &leader.heartbeat(), |dest, sent| (dest == client).then_some(sent))?;
    }
    Ok(())
}

/// n1 repeats its heartbeat until `pick` returns something for a message of the node.
fn follow_until<T>(
    cluster: &mut Cluster<'_, '_>,
    heartbeat: &Append,
    pick: impl Fn(&str, Sent) -> Option<T>,
) -> Result<Option<T>, Stop> {
    for _ in 0..TIMEOUT_MS / HEARTBEAT_MS {
        cluster.send_append("n1", heartbeat);
        if let Some(found) = cluster.watch(HEARTBEAT_MS, &pick)? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

fn replaced_leader(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let term = cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.connect_only(&[]);
    // Every safe lease has ended by now, but a leader that steps down without a majority may not have done so yet.
    cluster.wait(ELECTION_TIMEOUT_MIN_MS + 10)?;
    tell!(
        cluster,
        "Then you were cut off. The others elected n1, which confirmed a write of 2.",
        "Puis vous avez été isolé. Les autres ont élu n1, qui a confirmé une écriture de 2."
    );
    let client = cluster.stage.request(read());
    tell!(
        cluster,
        "After that, the client {client} sent you a read.",
        "Après cela, le client {client} vous a envoyé une lecture."
    );
    cluster.wait(10)?;
    let late = appended(term, true, cluster.peer("n2").log.len());
    let sentence = [
        "Then a late copy of an `appended` arrived, which n2 had sent before the election.",
        "Puis est arrivée la copie tardive d'un `appended` que n2 avait envoyé avant l'élection.",
    ];
    cluster.stage.send_told("n2", late, cluster.language().choose(sentence).into());
    cluster.wait(LONG_WAIT_MS)
}

fn copied_request(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.call(&write(0))?;
    let op = cluster.new_op("n1", write(1));
    let forward = json!({ "type": "forward", "op": op.to_json() });
    cluster.stage.send("n1", forward.clone());
    tell!(cluster, "n1 forwarded a write of 1.", "n1 vous a transmis une écriture de 1.");
    if !cluster.wait_until(|cluster| cluster.peer("n1").op_of(&op.client).is_some())? {
        return fail!(
            cluster,
            rules::FORWARD,
            "You sent n1 no entry with that `op`.",
            "Vous n'avez envoyé à n1 aucune entrée avec cette `op`."
        );
    }
    cluster.call(&read())?;
    cluster.commit_write(2)?;
    cluster.stage.send("n1", forward);
    tell!(
        cluster,
        "Then a late copy of the `forward` arrived.",
        "Puis une copie tardive du `forward` est arrivée."
    );
    cluster.wait(2 * HEARTBEAT_MS)?;
    cluster.call(&read())
}

/// A leader need not detect duplicate requests, so in a mixed cluster every node has to skip them when it applies its
/// log.
fn copied_entry(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    let op = cluster.new_op("n2", write(1));
    leader.push(op.clone());
    cluster.add_writes(&mut leader, &[2]);
    leader.push(op);
    leader.commit = 3;
    cluster.spread(&leader, &["n2"]);
    cluster.replicate(&leader, 0)?;
    tell!(
        cluster,
        "The leader n1 sent you three entries: a write of 1, a write of 2, and a copy of the first \
             request.",
        "Le leader n1 vous a envoyé trois entrées : une écriture de 1, une écriture de 2, et une copie de \
             la première requête."
    );
    cluster.elect(&["n2"])?;
    cluster.call(&read())
}
