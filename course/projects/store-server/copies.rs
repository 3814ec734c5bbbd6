//! Tests replication when copies (the writes that a leader sends to its followers) are lost, late or concurrent. In
//! every case, the nodes must converge once the writes have stopped.

use std::{collections::BTreeSet, time::Duration};

use chaos::node_name;
use node_tester::language::Translated;

use super::{read, wait_for_value, write};
use crate::{
    key_value::{ALL, TIMEOUT_S, get, others, put, read_status},
    stage::{Fault, StageRun, Step, Trap, quote},
};

/// The number of concurrent clients. It stays below 5, the default listen backlog of Python's servers.
const CLIENTS: usize = 4;
const BURST: usize = 12;
/// How long a client pauses between requests during a fault.
const PACE: Duration = Duration::from_millis(150);
const KEYS_PER_CLIENT: usize = 6;
/// How long to wait for a trap to catch a message. A program with its own protocol may never trigger the trap.
const HIT_TIME: Duration = Duration::from_millis(400);
/// A response that takes this long suggests that the node waited for a request to a peer to time out.
const SLOW: Duration = Duration::from_millis(450);

/// A client's write, and the status of its response if there was one.
struct Write {
    key: String,
    value: String,
    status: Option<u16>,
}

pub(super) fn wait_for_hit(run: &StageRun<'_>, trap: &Trap) -> Step<bool> {
    run.wait_at_most(HIT_TIME, || Ok(trap.hit_count() > 0))
}

pub(super) fn version(run: &StageRun<'_>, node: usize) -> Step<u64> {
    let failure = text!(
        "/status must show the node's \"version\", as a whole number.",
        "/status doit afficher la \"version\" du nœud, sous forme de nombre entier."
    );
    read_status(run, node)?["version"].as_u64().ok_or_else(|| run.fail(failure))
}

/// Waits until all nodes give the same response for a key, and returns its value.
pub(super) fn wait_for_agreement(
    run: &StageRun<'_>,
    key: &str,
    advice: &Translated,
) -> Step<Option<String>> {
    let failure = text!(
        "The writes have stopped, but after at least {TIMEOUT_S} seconds the nodes still disagree about {key}.",
        "Les écritures ont cessé, mais après au moins {TIMEOUT_S} secondes les nœuds restent en désaccord sur {key}."
    );
    let find = || {
        let [one, two, three] = ALL.map(|node| read(run, node, key));
        let one = one?;
        Ok((one == two? && one == three?).then_some(one))
    };
    run.briefly(|| run.wait_for(TIMEOUT_S, failure, find)).map_err(|stop| stop.advise(advice))
}

/// Checks that nodes respond promptly while a peer is unreachable.
pub(super) fn nobody_waits_for_peers(run: &StageRun<'_>, leader: usize, follower: usize) -> Step {
    run.cut_off(&[leader]);
    for (node, request) in [(leader, put("table4", "Dan")), (follower, get("table1"))] {
        let name = node_name(node);
        let mut slow = 0;
        let mut quick = 0;

        // A single slow response can be the machine's fault, so each slow response only adds three more samples.
        while quick < 5 + 3 * slow {
            let began = run.fair_time();
            run.http(node, &request)?;
            if run.fair_time() >= began + SLOW {
                slow += 1;
            } else {
                quick += 1;
            }
            let failure = text!(
                "{name} makes its clients wait while a peer is unreachable. The leader must acknowledge a write \
                 without waiting for the followers, and no node may hold its lock during a request to a peer.",
                "{name} fait attendre ses clients quand un pair est injoignable. Le leader doit confirmer une \
                 écriture sans attendre les suiveurs, et aucun nœud ne doit garder son verrou pendant une requête à un \
                 pair."
            );
            run.ensure(slow < 3, failure)?;
            run.sleep(PACE);
        }
    }
    Ok(())
}

/// Checks that followers recover from lost and reordered copies. The reordering is repeated, because a well-timed
/// snapshot can hide a bug.
pub(super) fn survive_gaps(run: &StageRun<'_>, leader: usize) -> Step {
    let gap = text!(
        "A copy of a write was lost or arrived out of order. Apply a copy only if its version is exactly one more \
         than your own. Otherwise keep your version, so that a snapshot brings what is missing.",
        "Une copie s'est perdue ou est arrivée dans le désordre. N'appliquez une copie que si sa version dépasse la \
         vôtre d'exactement un. Sinon, gardez votre version, pour qu'un instantané apporte ce qui manque."
    );
    let replaced = text!(
        "A write that replaces a value must get a new version too.",
        "Une écriture qui remplace une valeur doit elle aussi recevoir une nouvelle version."
    );

    for (round, follower) in others(leader).repeat(2).into_iter().enumerate() {
        let name = node_name(follower);
        let key = format!("seat{round}");
        let trap = run.trap(&[leader], follower, Fault::HoldRequest, "");
        run.say(text!(
            "the next copy for {name} is held back",
            "la prochaine copie pour {name} est retenue"
        ));
        write(run, leader, &key, "Ada")?;
        wait_for_hit(run, &trap)?;
        trap.disarm();
        write(run, leader, "last", &key)?;

        // If the leader sends all copies over one connection, the second copy cannot overtake the held copy. So release
        // the held copy if the second does not arrive.
        let has_second_copy = || Ok(read(run, follower, "last")?.as_ref() == Some(&key));
        if !run.wait_at_most(3 * HIT_TIME, has_second_copy)? {
            trap.release();
        }
        wait_for_value(run, &[follower], &key, "Ada").map_err(|stop| stop.advise(&gap))?;

        write(run, leader, &key, "Ben")?;
        wait_for_value(run, &[follower], &key, "Ben").map_err(|stop| stop.advise(&replaced))?;
        run.say(text!("the old copy reaches {name}", "l'ancienne copie arrive à {name}"));
        trap.release();
        require_value_to_stay(run, follower, &key, "Ben").map_err(|stop| stop.advise(&gap))?;
    }

    // Lose the very last copy. No later copy reveals this gap, so the follower must notice it by polling.
    let trap = run.trap(&[leader], others(leader)[0], Fault::RejectRequest, "");
    run.say(text!(
        "a copy of the next write is lost",
        "une copie de la prochaine écriture se perd"
    ));
    write(run, leader, "last", "Cleo")?;
    wait_for_hit(run, &trap)?;
    trap.release();
    wait_for_value(run, &ALL, "last", "Cleo").map_err(|stop| stop.advise(&gap))
}

/// Checks that a follower ignores a snapshot that newer writes have overtaken. A program that does not use the
/// suggested routes passes.
pub(super) fn ignore_late_snapshot(run: &StageRun<'_>, leader: usize) -> Step {
    let follower = others(leader)[0];
    let copy = run.trap(&[leader], follower, Fault::HoldRequest, "POST /replicate");
    let snapshot = run.trap(&[follower], leader, Fault::HoldResponse, "GET /snapshot");
    let has = |value| {
        run.wait_at_most(HIT_TIME, || Ok(read(run, follower, "late")?.as_deref() == Some(value)))
    };

    write(run, leader, "late", "Ada")?;
    if !wait_for_hit(run, &snapshot)? {
        return Ok(());
    }

    copy.release();
    has("Ada")?;
    write(run, leader, "late", "Ben")?;
    if !has("Ben")? {
        return Ok(());
    }

    run.say(text!(
        "a snapshot from before this write arrives late",
        "un instantané antérieur à cette écriture arrive en retard"
    ));
    snapshot.release();
    let advice = text!(
        "Install a snapshot only if it is still newer than the node's own state when it arrives.",
        "N'installez un instantané que s'il est encore plus récent que l'état du nœud à son arrivée."
    );
    require_value_to_stay(run, follower, "late", "Ben").map_err(|stop| stop.advise(&advice))
}

fn require_value_to_stay(run: &StageRun<'_>, node: usize, key: &str, value: &str) -> Step {
    let name = node_name(node);
    let failure = text!(
        "{name} had the latest value of {key}, \"{value}\", and has gone back to an older one.",
        "{name} avait la dernière valeur de {key}, « {value} », et il est revenu à une plus ancienne."
    );
    for _ in 0..3 {
        run.sleep(PACE / 4);
        run.ensure(read(run, node, key)?.as_deref() == Some(value), failure.clone())?;
    }
    Ok(())
}

/// Checks that each write increments the version exactly once, while clients write concurrently to private and shared
/// keys.
pub(super) fn count_concurrent_writes(run: &StageRun<'_>, leader: usize) -> Step {
    let before = version(run, leader)?;
    let count = 2 * CLIENTS * BURST;
    run.say(text!(
        "{CLIENTS} clients send {count} writes at the same time; some repeat a value",
        "{CLIENTS} clients envoient {count} écritures en même temps ; certaines répètent une valeur"
    ));
    let writes = run.in_parallel(CLIENTS, |client| {
        let keys = (0..BURST)
            .flat_map(|index| [format!("own{client}-{index}"), format!("shared{}", index / 2)]);
        let send = |key: String| {
            let value = format!("{key}-by-{client}");
            write(run, leader, &key, &value)?;
            Ok(Write { key, value, status: Some(200) })
        };
        keys.map(send).collect::<Step<Vec<_>>>()
    })?;

    let after = version(run, leader)?;
    let failure = text!(
        "The leader acknowledged {count} writes, but its version went from {before} to {after}. Add 1 to the version \
         for each write. If you use threads, do so while holding the lock.",
        "Le leader a confirmé {count} écritures, mais sa version est passée de {before} à {after}. Ajoutez 1 à la \
         version à chaque écriture. Avec des threads, faites-le sous le verrou."
    );
    run.ensure(after.checked_sub(before) == Some(count as u64), failure)?;
    review(run, &Vec::from_iter(writes.into_iter().flatten()), false)?;

    let failure = text!(
        "The nodes have the same values, but not the same version. A follower must adopt the version of each copy and \
         snapshot that it applies.",
        "Les nœuds ont les mêmes valeurs, mais pas la même version. Un suiveur doit adopter la version de chaque \
         copie et de chaque instantané qu'il applique."
    );
    for node in ALL {
        run.wait_until(TIMEOUT_S, failure.clone(), || Ok(version(run, node)? == after))?;
    }
    Ok(())
}

/// Forces snapshots while clients write and read. This exposes code that creates or installs a snapshot without the
/// lock.
pub(super) fn catch_up_under_load(run: &StageRun<'_>, leader: usize) -> Step {
    run.say(text!(
        "some copies are lost, and the followers catch up while clients keep writing and reading",
        "des copies se perdent, et les suiveurs rattrapent leur retard pendant que des clients écrivent et lisent"
    ));
    let followers = others(leader);
    let send = |client: usize, round: usize| {
        let key = format!("busy{client}-{round}");
        let value = format!("guest-{client}-{round}");
        write(run, leader, &key, &value)?;
        read(run, followers[client], &key)?;
        run.sleep(PACE / 10);
        Ok(Write { key, value, status: Some(200) })
    };

    let lose_copies = || {
        for follower in followers.repeat(2) {
            let trap = run.trap(&[leader], follower, Fault::RejectRequest, "busy");
            wait_for_hit(run, &trap)?;
            trap.release();
            run.sleep(2 * PACE);
        }
        Ok(())
    };
    review(run, &run.under_load(followers.len(), send, lose_copies)?, false)
}

/// Runs `script` while one client writes to each node, and then checks that the nodes converge. The script must leave
/// all nodes running and connected.
pub(super) fn agree_after(run: &StageRun<'_>, script: impl FnOnce() -> Step) -> Step {
    run.say(text!(
        "from now on, more clients write at all nodes; their requests are not shown",
        "désormais, d'autres clients écrivent sur tous les nœuds ; leurs requêtes ne sont pas affichées"
    ));
    let send = |node, round: usize| {
        // The clients' key ranges overlap, so that some writes conflict.
        let key = format!("room{}", 4 * node + round % KEYS_PER_CLIENT);
        let value = format!("guest-{node}-{round}");
        let status = run
            .try_http(node, &put(&key, &value), Duration::from_secs(2))
            .map(|response| response.status);
        run.sleep(PACE);
        Ok(Write { key, value, status })
    };
    review(run, &run.under_load(ALL.len(), send, script)?, true)
}

/// Checks that all nodes converge, for each key, on the value of a write that was not refused. With `may_lose`, a key
/// may also be missing.
fn review(run: &StageRun<'_>, writes: &[Write], may_lose: bool) -> Step {
    let advice = text!(
        "Nodes with the same version must hold the same data. Always read or change the data and the version in one \
         atomic step, including for copies and snapshots. A snapshot must replace all keys.",
        "Des nœuds de même version doivent avoir les mêmes données. Lisez et modifiez les données et la version d'un \
         seul coup, y compris pour une copie ou un instantané, lequel remplace toutes les clés."
    );
    for key in BTreeSet::from_iter(writes.iter().map(|write| &write.key)) {
        let found = wait_for_agreement(run, key, &advice)?;
        let mut accepted =
            writes.iter().filter(|write| write.key == *key && write.status != Some(503));
        let shown = quote(found.as_deref().unwrap_or("404").as_bytes());
        let failure = text!(
            "Reading {key} gives `{shown}`, which is none of the values that were accepted for this key. Do \
             concurrent requests share a variable, or change the data outside the lock?",
            "La lecture de {key} donne `{shown}`, qui n'est aucune des valeurs acceptées pour cette clé. Des \
             requêtes simultanées partagent-elles une variable, ou modifient-elles les données hors du verrou ?"
        );
        let is_valid = match found {
            Some(value) => accepted.any(|write| write.value == value),
            None => may_lose,
        };
        run.ensure(is_valid, failure)?;
    }
    Ok(())
}
