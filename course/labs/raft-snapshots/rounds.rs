//! Scenes that consist of rounds. Each round ends when the node sends a snapshot, which reveals all its values and
//! sessions.
//!
//! The rounds differ in where that snapshot comes from, in what the node has applied since, and in their faults.

use node_tester::{scenes::Stop, tell};
use serde_json::{Value, json};

use super::{
    budgets::{long_write, require_length},
    scenes::{offer_snapshot, send_snapshot},
};
use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, Leader},
    messages::Op,
};

/// The length of the cycle of varied requests.
const PERIOD: usize = 9;
/// The page suggests a compaction after at most 40 entries.
const WRITES: usize = 45;

/// One request of a sequence that covers all kinds of results, similar-looking keys, and values that could be mistaken
/// for missing ones.
fn varied_op(number: usize) -> Op {
    let empty = [json!(0), json!(""), Value::Null][number / PERIOD % 3].clone();
    let mut request = match number % PERIOD {
        0 => json!({ "type": "write", "key": 7, "value": number }),
        1 => json!({ "type": "cas", "key": 7, "from": number - 1, "to": number }),
        2 => json!({ "type": "write", "key": "7", "value": empty }),
        3 => json!({ "type": "read", "key": 7 }),
        4 => json!({ "type": "cas", "key": 7, "from": number + 5, "to": "never" }),
        5 => json!({ "type": "write", "key": empty, "value": null }),
        6 => json!({ "type": "read", "key": "missing" }),
        7 => json!({ "type": "write", "key": 0.5, "value": number }),
        _ => json!({ "type": "read", "key": "7" }),
    };
    request["msg_id"] = json!(number + 1);
    Op::new(request, format!("c20{}", number % 7), "n1")
}

/// Returns the length that the log had before.
fn add_varied_ops(leader: &mut Leader, count: usize) -> usize {
    let length = leader.log.len();
    (length..length + count).for_each(|number| leader.push(varied_op(number)));
    length
}

/// Connects these peers, which lose their first snapshots, and demands that they catch up with n1.
fn bring_back(cluster: &mut Cluster<'_, '_>, names: &[&str], losses: usize) -> Result<(), Stop> {
    let length = cluster.peer("n1").log.len();
    for name in names {
        let peer = cluster.peer(name);
        peer.is_cut_off = false;
        peer.snapshots_to_lose = losses;
        let last = peer.log.len();
        tell!(
            cluster,
            "Your messages reached {name} again. Its log ended at index {last}.",
            "Vos messages sont de nouveau parvenus à {name}. Son journal s'arrêtait à l'index {last}."
        );
    }
    for name in names {
        // Each loss gives the node another two seconds.
        for left in (0..losses).rev() {
            cluster.wait_until(|cluster| {
                let peer = cluster.peer(name);
                peer.snapshots_to_lose <= left || peer.log.len() >= length
            })?;
        }
        let lost = losses - std::mem::take(&mut cluster.peer(name).snapshots_to_lose);
        if lost > 0 {
            tell!(
                cluster,
                "The network lost {lost} of your snapshots for {name}, and then worked again.",
                "Le réseau a perdu {lost} de vos instantanés pour {name}, puis s'est rétabli."
            );
        }
        cluster.wait_until(|cluster| cluster.peer(name).log.len() >= length)?;
        require_length(cluster, name, length)?;
    }
    Ok(())
}

fn read_keys(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let keys = [json!(7), json!("7"), json!(0), json!(0.5)];
    keys.iter().try_for_each(|key| cluster.call(&json!({ "type": "read", "key": key })))
}

/// The node installs a snapshot. If that takes several records, the power first fails between them.
fn install(cluster: &mut Cluster<'_, '_>, leader: &Leader, kept: usize) -> Result<(), Stop> {
    cluster.send_append(leader.name, &leader.heartbeat());
    cluster.wait(HEARTBEAT_MS)?;
    offer_snapshot(cluster, leader, leader.commit);
    cluster.wait(2)?;
    if cluster.stage.unflushed() > kept {
        cluster.stage.cut_power_for(0, kept)?;
    }
    send_snapshot(cluster, leader, leader.commit)
}

pub(super) fn passed_on(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    for round in 0..4 {
        let log = cluster.peer("n1").log.clone();
        let mut leader = cluster.new_leader("n1", &log);
        let first = add_varied_ops(&mut leader, PERIOD + 2);
        leader.commit = leader.log.len();
        tell!(
            cluster,
            "n1 was elected, and committed requests of several clients without you and n4.",
            "n1 a été élu, et a validé les requêtes de plusieurs clients sans vous ni n4."
        );
        install(cluster, &leader, 1 + round / 2)?;
        if round == 1 {
            cluster.stage.cut_power()?;
        }
        let installed = add_varied_ops(&mut leader, PERIOD);
        cluster.offer("n1", &leader.append_after(installed))?;
        if round >= 2 {
            // One snapshot ends among entries that the node has not applied, and one is old.
            leader.commit += 4;
            send_snapshot(cluster, &leader, leader.commit)?;
            send_snapshot(cluster, &leader, first + 1)?;
        }
        // The next leader replaces the last entries with duplicates of requests that are in the snapshot.
        let kept = leader.log.len() - 2;
        let mut leader = cluster.new_leader("n2", &leader.log[..kept]);
        (first..installed).for_each(|number| leader.push(varied_op(number)));
        leader.log.truncate(kept + if round < 2 { 1 } else { PERIOD });
        leader.commit = leader.log.len();
        cluster.offer("n2", &leader.append_after(kept))?;
        if round == 3 {
            cluster.stage.cut_power()?;
            cluster.wait(HEARTBEAT_MS)?;
            cluster.stage.cut_power()?;
        }
        cluster.spread(&leader, &["n1", "n3"]);
        cluster.connect_only(&["n1", "n2", "n3"]);
        cluster.elect(&["n1", "n2"])?;
        bring_back(cluster, &["n4"], 0)?;
        read_keys(cluster)?;
    }
    Ok(())
}

/// n1 forwards these requests, and acknowledges their entries.
fn forward(cluster: &mut Cluster<'_, '_>, ops: &[Op]) -> Result<(), Stop> {
    for batch in ops.chunks(3) {
        let length = cluster.peer("n1").log.len() + batch.len();
        for op in batch {
            cluster.stage.send("n1", json!({ "type": "forward", "op": op.to_json() }));
        }
        cluster.wait_until(|cluster| cluster.peer("n1").log.len() >= length)?;
        require_length(cluster, "n1", length)?;
    }
    cluster.wait(2 * HEARTBEAT_MS)
}

pub(super) fn two_behind(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let voters = ["n1", "n2"];
    cluster.elect(&voters)?;
    for round in 0..3 {
        cluster.connect_only(&voters);
        tell!(
            cluster,
            "n3 and n4 were cut off, and n1 began to forward many requests.",
            "n3 et n4 ont été isolés, et n1 s'est mis à vous transmettre de nombreuses requêtes."
        );
        let numbers = round * WRITES..(round + 1) * WRITES;
        let op = |number| {
            if number % WRITES < PERIOD { varied_op(number) } else { long_write(number, "n1") }
        };
        forward(cluster, &numbers.map(op).collect::<Vec<_>>())?;
        if round == 2 {
            cluster.stage.cut_power()?;
            cluster.elect(&voters)?;
        }
        read_keys(cluster)?;
        match round {
            0 => bring_back(cluster, &["n3", "n4"], 0)?,
            1 => ["n4", "n3"].iter().try_for_each(|name| bring_back(cluster, &[name], 1))?,
            _ => ["n3", "n4"].iter().try_for_each(|name| bring_back(cluster, &[name], 6))?,
        }
    }
    Ok(())
}
