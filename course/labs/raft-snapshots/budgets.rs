//! The limits on bytes, and the load for which they hold: three clients overwrite three keys with long values.
//!
//! The state then takes about 1,000 bytes, and each entry about 320.

use node_tester::{fail, scenes::Stop};
use serde_json::json;

use super::{CATCH_UP_BUDGET, DISK_BUDGET};
use crate::shared::raft::{
    cluster::{Cluster, HEARTBEAT_MS, Leader, TIMEOUT_MS},
    messages::Op,
    rules,
};

const DISK_BYTES_MAX: usize = 20_000;
const CATCH_UP_BYTES_MAX: usize = 60_000;
const VALUE_CHARACTERS: usize = 200;

/// The write with this number, from a client of `node`. The client's name differs from all names that the stage gives
/// to other clients.
pub(super) fn long_write(number: usize, node: &str) -> Op {
    let key = number % 3;
    let value = format!("{number:.<VALUE_CHARACTERS$}");
    let request = json!({ "type": "write", "msg_id": number / 3 + 1, "key": key, "value": value });
    Op::new(request, format!("c10{key}"), node)
}

/// Waits until the disk is within its budget after the given number of writes. `leader` sends heartbeats, unless the
/// node leads.
pub(super) fn await_small_disk(
    cluster: &mut Cluster<'_, '_>,
    leader: Option<&Leader>,
    writes: usize,
) -> Result<(), Stop> {
    for _ in 0..=TIMEOUT_MS / HEARTBEAT_MS {
        if cluster.stage.disk().bytes() <= DISK_BYTES_MAX {
            return Ok(());
        }
        if let Some(leader) = leader {
            cluster.send_append(leader.name, &leader.heartbeat());
        }
        cluster.wait(HEARTBEAT_MS)?;
    }
    let disk = cluster.stage.disk();
    let bytes = disk.bytes();
    let records = disk.record_count();
    let deleted = disk.deleted();
    fail!(
        cluster,
        DISK_BUDGET,
        "Two seconds after {writes} writes were committed, your disk held {bytes} bytes. The budget is \
         {DISK_BYTES_MAX}. You had appended {records} records, and deleted {deleted}.",
        "Deux secondes après la validation de {writes} écritures, votre disque contenait {bytes} octets. Le budget est \
         de {DISK_BYTES_MAX}. Vous aviez ajouté {records} enregistrements, et en aviez supprimé {deleted}."
    )
}

/// Connects a peer, and waits until the node has brought its log to this length.
pub(super) fn await_catch_up(
    cluster: &mut Cluster<'_, '_>,
    name: &str,
    length: usize,
) -> Result<(), Stop> {
    let peer = cluster.peer(name);
    peer.is_cut_off = false;
    peer.received_bytes = Some(0);
    // Waiting beyond the budget distinguishes a wasteful leader from a stuck one.
    let is_in_time = cluster.wait_until(|cluster| {
        let peer = cluster.peer(name);
        peer.log.len() >= length || peer.received_bytes > Some(10 * CATCH_UP_BYTES_MAX)
    })?;
    let peer = cluster.peer(name);
    let bytes = peer.received_bytes.take().unwrap_or_default();
    let reached = peer.log.len();
    if is_in_time && bytes > CATCH_UP_BYTES_MAX {
        return fail!(
            cluster,
            CATCH_UP_BUDGET,
            "You sent {name} {bytes} bytes, which brought it to index {reached} of {length}. The budget for catching \
             up is {CATCH_UP_BYTES_MAX}.",
            "Vous avez envoyé {bytes} octets à {name}, ce qui l'a amené à l'index {reached} sur {length}. Le budget du \
             rattrapage est de {CATCH_UP_BYTES_MAX}."
        );
    }
    require_length(cluster, name, length)
}

/// Ends the scene if a peer that has answered for two seconds has a shorter log.
pub(super) fn require_length(
    cluster: &mut Cluster<'_, '_>,
    name: &str,
    length: usize,
) -> Result<(), Stop> {
    let reached = cluster.peer(name).log.len();
    if reached < length {
        return fail!(
            cluster,
            rules::REPLICATE,
            "For two seconds {name} answered every `append` and `snapshot`, but you only brought it to index {reached} \
             of {length}.",
            "Pendant deux secondes, {name} a répondu à chaque `append` et `snapshot`, mais vous ne l'avez amené qu'à \
             l'index {reached} sur {length}."
        );
    }
    Ok(())
}
