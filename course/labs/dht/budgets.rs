//! The budgets for hops and contacts, in rings that are too large to start a program for each node.
//!
//! The nodes are evenly spaced, so the ring looks the same from each of them. The node under test gets one read per
//! owner, which shows the length of its hop for each remaining distance. A whole route is composed of such hops.
//!
//! ```text
//!   … n3 ── n2 ── n1 ── n0        clockwise; the number of a node says how many places before n0 it is
//! ```

use std::collections::BTreeSet;

use node_tester::{
    fail,
    message::node_name,
    scenes::{Link, Stop},
    tell,
};
use serde_json::json;

use super::{
    FEW_CONTACTS, FEW_HOPS,
    cluster::{CLIENT, Mishap, REPLY_MS, Ring},
    ring::{RING_SIZE, before},
    scenes::Cluster,
};

const POSITION: u64 = 200;
const SETTLING_MS: u64 = 10_000;
const CONTACTS_MAX: usize = 20;
/// The maximum number of nodes of a route that the story names.
const TOLD_HOPS: usize = 6;

const fn position_of(node: usize, count: usize) -> u64 {
    before(POSITION, node as u64 * RING_SIZE / count as u64)
}

/// A key that this node owns.
const fn key_of(node: usize, count: usize) -> u64 {
    before(position_of(node, count), 3)
}

fn fill_ring(cluster: &mut Cluster<'_, '_>) {
    let count = cluster.stage.names().len();
    cluster.ring.members.extend((1..count).map(|node| (position_of(node, count), node_name(node))));
    let [first, second] = [1, 2].map(|node| position_of(node, count));
    let last = count - 1;
    tell!(
        cluster.stage,
        "Nodes joined at equal distances: n1 was at {first}, n2 at {second}, and so on around the ring to n{last}.",
        "Des nœuds sont arrivés à intervalles égaux : n1 était en {first}, n2 en {second}, et ainsi de suite jusqu'à \
         n{last}."
    );
}

pub(super) fn sixteen_nodes(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    fill_ring(cluster);
    cluster.join(POSITION, &[])?;
    check_routes(cluster)
}

pub(super) fn growing_ring(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.join(POSITION, &[])?;
    cluster.ask_for_keys("n1", position_of(1, cluster.stage.names().len()))?;
    // The node must go on looking for contacts after lookups that have failed.
    cluster.stage.set_links(Link::Cut);
    cluster.run_for(SETTLING_MS)?;
    cluster.stage.heal();
    cluster.ring.mishaps.push(("find", Mishap::Refusal));
    cluster.run_for(SETTLING_MS)?;
    tell!(
        cluster.stage,
        "For twenty seconds, the ring had two nodes.",
        "Pendant vingt secondes, l'anneau a eu deux nœuds."
    );
    cluster.ring.mishaps.clear();
    fill_ring(cluster);
    check_routes(cluster)
}

/// A node must keep looking for contacts even if the ring has long been stable, and must drop the contacts that it has
/// replaced.
pub(super) fn late_growth(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let count = cluster.stage.names().len();
    cluster.join(POSITION, &[position_of(1, count)])?;
    let seconds = idle(cluster, 200, 1_000)?;
    tell!(
        cluster.stage,
        "For {seconds} s, the ring had two nodes. Then it began to grow.",
        "Pendant {seconds} s, l'anneau a eu deux nœuds. Puis il s'est mis à grandir."
    );
    for node in 2..=CONTACTS_MAX + 4 {
        cluster.ring.members.insert(position_of(node, count), node_name(node));
        idle(cluster, 3, 40)?;
    }
    fill_ring(cluster);
    check_routes(cluster)
}

/// Waits for `seconds`, or until the node has taken `turns` turns. Returns the elapsed seconds.
fn idle(cluster: &mut Cluster<'_, '_>, seconds: u64, turns: usize) -> Result<u64, Stop> {
    let turns_max = cluster.stage.turn_count() + turns;
    let mut tenths = 0;
    while tenths < 10 * seconds && cluster.stage.turn_count() < turns_max {
        cluster.run_for(100)?;
        tenths += 1;
    }
    Ok(tenths / 10)
}

/// For each owner, the node to which a read of its key is forwarded.
fn probe(cluster: &mut Cluster<'_, '_>, count: usize) -> Result<Vec<usize>, Stop> {
    cluster.run_for(SETTLING_MS)?;
    tell!(
        cluster.stage,
        "Ten seconds later, a client sent you a `find` and then a `read` for one key of each other node.",
        "Dix secondes plus tard, un client vous a envoyé un `find` puis un `read` pour une clé de chaque autre nœud."
    );
    cluster.ring.is_quiet = true;
    cluster.ring.values.extend((1..count).map(|owner| (key_of(owner, count), json!("jazz"))));
    // The replies to `find` show the node every contact, of which it may use only a few.
    for kind in ["find", "read"] {
        for owner in 1..count {
            cluster.ring.send(
                cluster.stage,
                CLIENT,
                json!({ "type": kind, "key": key_of(owner, count) }),
            );
        }
        cluster.run_until(REPLY_MS, Ring::is_idle)?;
    }
    let next_hop = |owner| {
        let name = cluster.ring.next_hops.get(&key_of(owner, count));
        cluster.stage.names().iter().position(|other| Some(other) == name).unwrap_or_default()
    };
    Ok((0..count).map(next_hop).collect())
}

/// The nodes that a read visits after n0. The model has checked that each hop leads nearer to the owner.
fn route(next_hops: &[usize], owner: usize) -> Vec<usize> {
    let next = |node: &usize| (*node < owner).then(|| node + next_hops[owner - node]);
    std::iter::successors(next(&0), next).take(next_hops.len()).collect()
}

fn check_routes(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let count = cluster.stage.names().len();
    let next_hops = probe(cluster, count)?;
    let contacts: BTreeSet<usize> = next_hops[1..].iter().copied().collect();
    let contact_count = contacts.len();
    if contact_count > CONTACTS_MAX {
        return Err(fail!(
            cluster.stage,
            FEW_CONTACTS,
            "You forwarded the reads to {contact_count} different nodes.",
            "Vous avez transmis les lectures à {contact_count} nœuds différents."
        ));
    }
    let routes = (1..count).map(|owner| route(&next_hops, owner));
    let longest = routes.max_by_key(Vec::len).unwrap_or_default();
    let hops = longest.len();
    let hops_max = 2 * count.ilog2() as usize;
    if hops <= hops_max {
        return Ok(());
    }
    let list =
        |nodes: &[usize]| nodes.iter().copied().map(node_name).collect::<Vec<_>>().join(", ");
    let contacts = list(&Vec::from_iter(contacts));
    let first = list(&longest[..TOLD_HOPS]);
    let owner = longest[hops - 1];
    let key = key_of(owner, count);
    Err(fail!(
        cluster.stage,
        FEW_HOPS,
        "You forwarded the reads only to {contacts}. If every node chooses its next hop as you do, a read of the key \
         {key} goes through {first}, … to its owner n{owner}. That is {hops} hops, and the limit is {hops_max}.",
        "Vous n'avez transmis les lectures qu'à {contacts}. Si chaque nœud choisit le saut suivant comme vous, une \
         lecture de la clé {key} passe par {first}, … jusqu'à son propriétaire n{owner}. Cela fait {hops} sauts, pour \
         une limite de {hops_max}."
    ))
}
