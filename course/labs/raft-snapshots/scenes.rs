//! Scenes about log compaction and snapshots (§7).

use node_tester::{disk::Disk, fail, scenes::Stop, tell, translate};
use serde_json::json;

use super::{
    budgets::{await_catch_up, await_small_disk, long_write},
    peers::{describe_received, snapshot},
    rounds::{passed_on, two_behind},
};
use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, LONG_WAIT_MS, Leader, cas, read, write},
    messages::{LogEnd, Op, Sent},
    rules,
};

/// The number of long writes that arrive together.
const BATCH: usize = 10;
/// Enough long writes to exceed the disk budget.
const MANY_WRITES: usize = 70;
/// Enough long writes to exceed the catch-up budget.
const MISSED_WRITES: usize = 250;

scenes! {
    "long-log", 3, long_log:
        "You follow, and clients overwrite the same three keys again and again.",
        "Vous êtes suiveur, et des clients réécrivent sans cesse les trois mêmes clés.";
    "crash-in-compaction", 3, crash_in_compaction:
        "The power fails while you compact your log.",
        "Le courant est coupé pendant que vous compactez votre journal.";
    "compacted-vote", 3, compacted_vote:
        "You vote, compact your log, and crash.",
        "Vous votez, compactez votre journal, puis tombez en panne.";
    "install-snapshot", 5, install_snapshot:
        "A snapshot contradicts your entries.",
        "Un instantané contredit vos entrées.";
    "crash-after-snapshot", 5, crash_after_snapshot:
        "A snapshot replaces your entries, and then the power fails.",
        "Un instantané remplace vos entrées, puis le courant est coupé.";
    "old-snapshot", 3, old_snapshot:
        "Snapshots and entries arrive when you are already further ahead.",
        "Des instantanés et des entrées arrivent alors que vous êtes déjà plus avancé.";
    "only-snapshots", 3, only_snapshots:
        "For a while, your leader sends you nothing but snapshots.",
        "Pendant un moment, votre leader ne vous envoie que des instantanés.";
    "copy-after-snapshot", 3, copy_after_snapshot:
        "A request is in a snapshot, and its copy is in the log.",
        "Une requête figure dans un instantané, et sa copie dans le journal.";
    "overtaken-request", 3, overtaken_request:
        "You lead, and two requests from one client arrive out of order.",
        "Vous êtes leader, et deux requêtes d'un même client arrivent dans le désordre.";
    "just-behind", 5, just_behind:
        "You lead, and a follower lacks only the last entry of your snapshot.",
        "Vous êtes leader, et il ne manque à un suiveur que la dernière entrée de votre instantané.";
    "far-behind", 3, far_behind:
        "You lead, and a follower returns after a long absence.",
        "Vous êtes leader, et un suiveur revient après une longue absence.";
    "busy-disk", 3, busy_disk:
        "Entries and snapshots arrive while you compact your log.",
        "Des entrées et des instantanés arrivent pendant que vous compactez votre journal.";
    "passed-on", 5, passed_on:
        "You install snapshots and apply further entries. Then you lead, and a follower needs your snapshot.",
        "Vous installez des instantanés et appliquez la suite. Puis vous devenez leader, et un suiveur a besoin de \
         votre instantané.";
    "two-behind", 5, two_behind:
        "You lead, and two followers fall behind again and again.",
        "Vous êtes leader, et deux suiveurs prennent du retard à plusieurs reprises.";
}

/// Returns the length that the log had before.
fn add_long_writes(leader: &mut Leader, count: usize) -> usize {
    let length = leader.log.len();
    (length..length + count).for_each(|number| leader.push(long_write(number, leader.name)));
    length
}

fn tell_load(cluster: &mut Cluster<'_, '_>) {
    tell!(
        cluster,
        "The leader n1 kept sending you entries and committing them. Each wrote 200 characters to one of three keys.",
        "Le leader n1 vous envoyait des entrées et les validait. Chacune écrivait 200 caractères dans l'une des \
         trois clés."
    );
}

pub(super) fn offer_snapshot(cluster: &mut Cluster<'_, '_>, leader: &Leader, index: usize) {
    let body = snapshot(cluster.stage, leader, index);
    let sentence = describe_received(cluster.language(), leader.name, &body).unwrap_or_default();
    cluster.stage.send_told(leader.name, body, sentence);
}

/// Returns at the moment when the node acknowledges the snapshot. The model reports an answer that does not come.
pub(super) fn send_snapshot(
    cluster: &mut Cluster<'_, '_>,
    leader: &Leader,
    index: usize,
) -> Result<(), Stop> {
    offer_snapshot(cluster, leader, index);
    let answer = cluster.watch(2 * LONG_WAIT_MS, |_, sent| match sent {
        Sent::Acknowledgement { term, index: last } if term == leader.term && last >= index => {
            Some(last)
        }
        _ => None,
    })?;
    if let Some(last) = answer {
        tell!(cluster, "You acknowledged index {last}.", "Vous avez acquitté l'index {last}.");
        return Ok(());
    }
    fail!(
        cluster,
        rules::ACKNOWLEDGE,
        "You sent no `appended` that acknowledged the snapshot's `last_index`.",
        "Aucun `appended` n'a confirmé son `last_index`."
    )
}

/// The node takes over from the leader, which reveals the end of the node's log and its data.
fn elect_and_read(
    cluster: &mut Cluster<'_, '_>,
    leader: &Leader,
    voters: &[&str],
) -> Result<(), Stop> {
    cluster.spread(leader, voters);
    cluster.connect_only(voters);
    cluster.elect(voters)?;
    cluster.call(&read())
}

fn long_log(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    tell_load(cluster);
    while leader.log.len() < MISSED_WRITES {
        let previous = add_long_writes(&mut leader, BATCH);
        leader.commit = leader.log.len();
        cluster.replicate(&leader, previous)?;
        await_small_disk(cluster, Some(&leader), leader.commit)?;
    }
    tell!(
        cluster,
        "You acknowledged {MISSED_WRITES} entries, and kept your disk small.",
        "Vous avez acquitté {MISSED_WRITES} entrées, et votre disque est resté petit."
    );
    cluster.offer("n1", &leader.heartbeat())?;
    // An index that is wrong in memory must be detected before the power cut, or it would look like data loss.
    cluster.await_campaign()?;
    tell!(
        cluster,
        "n1 fell silent, and you campaigned.",
        "n1 s'est tu, et vous vous êtes présenté."
    );
    cluster.stage.cut_power()?;
    elect_and_read(cluster, &leader, &["n1"])?;
    tell!(cluster, "n2 came back, with an empty log.", "n2 est revenu, avec un journal vide.");
    await_catch_up(cluster, "n2", MISSED_WRITES)
}

/// Waits for at most one heartbeat interval, and returns true as soon as `holds` is true of the disk.
fn watch_disk(cluster: &mut Cluster<'_, '_>, holds: fn(&Disk) -> bool) -> Result<bool, Stop> {
    for _ in 0..HEARTBEAT_MS {
        cluster.wait(1)?;
        if holds(cluster.stage.disk()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Cuts the power once the first `kept` unflushed records have reached the disk.
fn interrupt_write(
    cluster: &mut Cluster<'_, '_>,
    leader: &Leader,
    kept: usize,
) -> Result<(), Stop> {
    let disk = cluster.stage.disk();
    let commit = leader.commit;
    let length = leader.log.len();
    let new = disk.unflushed();
    let kept = kept.min(disk.unflushed());
    let old = disk.record_count() - disk.deleted() - new;
    tell!(
        cluster,
        "You were writing to your disk, with {commit} of {length} entries committed. Flushed records that you had \
         not deleted: {old}. New records: {new}, of which {kept} had reached the disk.",
        "Vous écriviez sur votre disque, avec {commit} entrées validées sur {length}. Enregistrements durables non \
         supprimés : {old}. Nouveaux enregistrements : {new}, dont {kept} déjà sur le disque."
    );
    cluster.stage.cut_power_for(0, kept)?;
    cluster.replicate(leader, length)
}

/// Entries and their `commit` arrive separately. What a node writes after the `commit` is probably a snapshot.
fn crash_in_compaction(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    tell_load(cluster);
    let mut kept = 0;
    while leader.log.len() < 2 * MISSED_WRITES {
        let previous = add_long_writes(&mut leader, 2 * BATCH);
        cluster.send_append("n1", &leader.append_after(previous));
        if watch_disk(cluster, Disk::has_deleted_all)? {
            interrupt_write(cluster, &leader, 0)?;
        }
        leader.commit = leader.log.len() - 2;
        cluster.send_append("n1", &leader.heartbeat());
        if watch_disk(cluster, |disk| disk.unflushed() > 0)? {
            // Each power cut keeps one more record than the previous cut, and the last cut keeps all records.
            let count = cluster.stage.unflushed();
            let is_last = kept >= count.min(3);
            interrupt_write(cluster, &leader, if is_last { count } else { kept })?;
            if is_last {
                break;
            }
            kept += 1;
        }
    }
    // The records that follow an interrupted compaction must be loaded correctly too.
    let previous = add_long_writes(&mut leader, 1);
    cluster.replicate(&leader, previous)?;
    tell!(cluster, "You acknowledged one more entry.", "Vous avez acquitté une entrée de plus.");
    cluster.stage.cut_power()?;
    elect_and_read(cluster, &leader, &["n2"])
}

/// Each message arrives during the flush of the one before, so compactions overlap each other and other writes.
fn busy_disk(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    tell_load(cluster);
    // Each pair is a number of writes, and whether they arrive in a snapshot.
    let rounds = [
        [(43, false), (43, false), (1, false)],
        [(3, true), (3, true), (1, false)],
        [(MANY_WRITES + 1, false), (2, true), (1, false)],
    ];
    for round in rounds {
        let first_end = leader.log.len() + round[0].0;
        for (count, is_snapshot) in round {
            let previous = add_long_writes(&mut leader, count);
            leader.commit = leader.log.len();
            if is_snapshot {
                offer_snapshot(cluster, &leader, leader.commit);
            } else {
                let first = previous + 1;
                let last = leader.commit;
                let sentence = translate!(
                    cluster.language(),
                    "n1 sent you its log from index {first} to {last}, all committed.",
                    "n1 vous a envoyé son journal de l'index {first} à {last}, entièrement validé."
                );
                cluster.stage.send_told("n1", leader.append_after(previous).to_json(), sentence);
            }
            cluster.wait(3)?;
        }
        if watch_disk(cluster, Disk::has_deleted_all)? {
            cluster.stage.cut_power()?;
            cluster.offer("n1", &leader.append_after(first_end))?;
        }
        cluster.replicate(&leader, leader.commit)?;
        await_small_disk(cluster, Some(&leader), leader.commit)?;
        cluster.stage.cut_power()?;
        cluster.offer("n1", &leader.heartbeat())?;
    }
    // The records from before a restart count towards the disk budget too.
    for _ in 0..MANY_WRITES / 7 {
        let previous = add_long_writes(&mut leader, 7);
        leader.commit = leader.log.len();
        cluster.replicate(&leader, previous)?;
        await_small_disk(cluster, Some(&leader), leader.commit)?;
    }
    compact_before_later_term(cluster, leader)
}

/// The node compacts while its log ends with an entry of another term, and then shows its snapshot.
fn compact_before_later_term(
    cluster: &mut Cluster<'_, '_>,
    mut leader: Leader,
) -> Result<(), Stop> {
    let previous = add_long_writes(&mut leader, MANY_WRITES);
    leader.term = cluster.new_term();
    leader.commit = leader.log.len();
    add_long_writes(&mut leader, 1);
    cluster.offer("n1", &leader.append_after(previous))?;
    await_small_disk(cluster, Some(&leader), leader.commit)?;
    elect_and_read(cluster, &leader, &["n1"])?;
    tell!(cluster, "n2 came back, with an empty log.", "n2 est revenu, avec un journal vide.");
    await_catch_up(cluster, "n2", leader.log.len())
}

fn compacted_vote(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    add_long_writes(&mut leader, MANY_WRITES);
    cluster.replicate(&leader, 0)?;
    let end = LogEnd::of(&leader.log);
    leader.term = cluster.obtain_vote("n1", end)?;
    leader.commit = end.index;
    cluster.offer("n1", &leader.heartbeat())?;
    await_small_disk(cluster, Some(&leader), MANY_WRITES)?;
    if cluster.stage.disk().deleted() > 0 {
        tell!(cluster, "You deleted old records.", "Vous avez supprimé d'anciens enregistrements.");
    }
    cluster.stage.cut_power()?;
    cluster.ask_for_vote(LONG_WAIT_MS, "n2", leader.term, end).map(drop)
}

/// Returns the leader whose snapshot the node has just acknowledged.
fn replace_entries(cluster: &mut Cluster<'_, '_>) -> Result<Leader, Stop> {
    let mut first = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut first, &[1, 2, 3]);
    cluster.offer("n1", &first.append_after(0))?;
    let mut second = cluster.new_leader("n2", &[]);
    cluster.add_writes(&mut second, &[4, 5]);
    second.commit = 2;
    tell!(
        cluster,
        "No other node received those entries. The others elected n2, and committed writes of 4 and 5 in their place.",
        "Aucun autre nœud ne les a reçues. Les autres ont élu n2, et validé à leur place les écritures de 4 et de 5."
    );
    send_snapshot(cluster, &second, 2)?;
    Ok(second)
}

fn install_snapshot(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let leader = replace_entries(cluster)?;
    elect_and_read(cluster, &leader, &["n3", "n4"])
}

fn crash_after_snapshot(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let leader = replace_entries(cluster)?;
    cluster.stage.cut_power()?;
    elect_and_read(cluster, &leader, &["n3", "n4"])
}

fn old_snapshot(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2, 3, 4]);
    leader.commit = 4;
    tell!(
        cluster,
        "The leader n1 committed writes of 1, 2, 3 and 4 without you. Its messages then arrived out of order.",
        "Le leader n1 a validé sans vous les écritures de 1, 2, 3 et 4. Ses messages sont arrivés dans le désordre."
    );
    send_snapshot(cluster, &leader, 4)?;
    send_snapshot(cluster, &leader, 2)?;
    cluster.offer("n1", &leader.heartbeat())?;
    // These reads do not change the data, so the final read still shows which snapshot won.
    for _ in 0..2 {
        leader.push(cluster.new_op("n1", read()));
    }
    cluster.offer("n1", &leader.append_after(2))?;
    leader.commit = 5;
    send_snapshot(cluster, &leader, 5)?;
    cluster.offer("n1", &leader.heartbeat())?;
    send_snapshot(cluster, &leader, 3)?;
    elect_and_read(cluster, &leader, &["n2"])
}

/// Snapshots, without any `append`, must keep a follower from campaigning and tell it where to forward requests.
fn only_snapshots(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    for value in 1..=5 {
        cluster.add_writes(&mut leader, &[value]);
        leader.commit += 1;
        send_snapshot(cluster, &leader, leader.commit)?;
        cluster.wait(HEARTBEAT_MS + 20)?;
    }
    // The leader resends its snapshot until an acknowledgement gets through.
    for _ in 0..6 {
        send_snapshot(cluster, &leader, leader.commit)?;
        cluster.wait(HEARTBEAT_MS + 20)?;
    }
    let client = cluster.stage.request(read());
    tell!(
        cluster,
        "The client {client} sent you a read.",
        "Le client {client} vous a envoyé une lecture."
    );
    cluster.wait(HEARTBEAT_MS)?;
    tell!(
        cluster,
        "n1 went on to commit writes of 200 characters to three keys, and sent you a snapshot after every ten writes.",
        "n1 a ensuite validé des écritures de 200 caractères dans trois clés, avec un instantané toutes les dix \
         écritures."
    );
    for _ in 0..MISSED_WRITES / BATCH {
        add_long_writes(&mut leader, BATCH);
        leader.commit = leader.log.len();
        let body = snapshot(cluster.stage, &leader, leader.commit);
        cluster.stage.send("n1", body);
        cluster.wait(HEARTBEAT_MS)?;
    }
    await_small_disk(cluster, Some(&leader), MISSED_WRITES)
}

fn copy_after_snapshot(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    let first = cluster.new_op("n2", write(1));
    let mut request = write(2);
    request["msg_id"] = json!(2);
    let copied = [first.clone(), Op::new(request, first.client, "n2")];
    copied.iter().for_each(|op| leader.push(op.clone()));
    cluster.add_writes(&mut leader, &[3]);
    leader.commit = 3;
    tell!(
        cluster,
        "Without you, n1 committed three entries: the client c1 wrote 1 and then 2, and c2 wrote 3.",
        "Sans vous, n1 a validé trois entrées : le client c1 a écrit 1 puis 2, et c2 a écrit 3."
    );
    send_snapshot(cluster, &leader, 3)?;
    cluster.stage.cut_power()?;
    copied.into_iter().for_each(|op| leader.push(op));
    cluster.offer("n1", &leader.append_after(3))?;
    elect_and_read(cluster, &leader, &["n2"])
}

fn overtaken_request(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.commit_write(0)?;
    let client = cluster.stage.new_client();
    for number in [2, 1, 2] {
        let mut request = write(number);
        request["msg_id"] = json!(number);
        cluster.stage.send(&client, request);
        tell!(
            cluster,
            "The request of {client} with `msg_id` {number} arrived: a write of {number}.",
            "La requête de {client} au `msg_id` {number} est arrivée : une écriture de {number}."
        );
        cluster.wait(LONG_WAIT_MS)?;
        cluster.call(&read())?;
        cluster.commit_write(0)?;
    }
    Ok(())
}

fn just_behind(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let mut leader = cluster.new_leader("n1", &[]);
    cluster.add_writes(&mut leader, &[1, 2]);
    cluster.spread(&leader, &["n2"]);
    cluster.add_writes(&mut leader, &[3]);
    cluster.spread(&leader, &["n3", "n4"]);
    leader.commit = 3;
    send_snapshot(cluster, &leader, 3)?;
    cluster.connect_only(&["n2", "n3"]);
    tell!(
        cluster,
        "Then n1 and n4 were cut off. n2 had only two entries.",
        "Puis n1 et n4 ont été isolés. n2 n'avait que deux entrées."
    );
    cluster.elect(&["n2", "n3"])?;
    await_catch_up(cluster, "n2", 3)?;
    // This duplicate snapshot is from an old term, so the node must remain the leader.
    offer_snapshot(cluster, &leader, 3);
    cluster.wait(LONG_WAIT_MS)?;
    cluster.call(&read())
}

fn far_behind(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.elect(&["n1"])?;
    cluster.commit_write(1)?;
    cluster.call(&cas(2, 3))?;
    cluster.connect_only(&["n1"]);
    tell!(
        cluster,
        "Then n2 was cut off. n1 kept forwarding writes of 200 characters to three keys, and acknowledged your \
         entries.",
        "Puis n2 a été isolé. n1 vous transmettait des écritures de 200 caractères dans trois clés, et acquittait vos \
         entrées."
    );
    for count in 1..=MISSED_WRITES {
        let op = long_write(count - 1, "n1");
        cluster.stage.send("n1", json!({ "type": "forward", "op": op.to_json() }));
        let is_replicated = |cluster: &mut Cluster<'_, '_>| {
            let last = cluster.peer("n1").log.iter().rev().find_map(|entry| entry.op.as_ref());
            last.is_some_and(|last| last.request["value"] == op.request["value"])
        };
        if !cluster.wait_until(is_replicated)? {
            return fail!(
                cluster,
                rules::REPLICATE,
                "You sent n1 no entry with write number {count}.",
                "Vous n'avez envoyé à n1 aucune entrée avec l'écriture numéro {count}."
            );
        }
        if count % BATCH == 0 {
            await_small_disk(cluster, None, count)?;
        }
    }
    cluster.wait(2 * HEARTBEAT_MS)?;
    tell!(
        cluster,
        "After {MISSED_WRITES} writes, your messages reached n2 again.",
        "Après {MISSED_WRITES} écritures, vos messages sont de nouveau parvenus à n2."
    );
    let length = cluster.peer("n1").log.len();
    await_catch_up(cluster, "n2", length)?;
    cluster.connect_only(&["n2"]);
    tell!(
        cluster,
        "n2 caught up, and n1 was cut off.",
        "n2 a rattrapé son retard, et n1 a été isolé."
    );
    cluster.call(&read())
}
