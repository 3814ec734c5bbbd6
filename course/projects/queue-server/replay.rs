//! Restarts the server after each kind of change, and compares it with a model.

use std::collections::BTreeSet;

use self::Change::{Done, Expire, Put, Take};
use super::{LEASE, RETURN_S, expect, reconnect, with_lease};
use crate::stage::{StageRun, Step, Tcp};

#[derive(Clone, Copy)]
enum Change {
    Put,
    Take,
    Done(usize),
    /// Waits until all leases have expired.
    Expire,
}

/// The changes between restarts. They finish waiting, taken and expired tasks, and vary which task the log's last
/// record refers to.
const ROUNDS: [&[Change]; 4] = [
    &[Put, Put, Put, Put, Take, Take, Expire, Done(2), Take, Done(1)],
    &[Put, Put, Done(4), Done(2), Done(6)],
    &[Put, Done(3), Take],
    &[Done(5), Put, Done(7)],
];

pub(super) fn every_change_survives(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(LEASE.as_secs())])?;
    let mut ada = run.tcp("Ada", 0)?;
    let mut count = 0;
    let mut done = BTreeSet::new();
    let ids = text!(
        "After a restart, every task must keep its id, and new ids must continue after the highest id so far.",
        "Après un redémarrage, chaque tâche doit garder son identifiant, et les nouveaux doivent reprendre après le \
         plus grand."
    );

    for round in ROUNDS {
        for change in round {
            match *change {
                Put => {
                    count += 1;
                    expect(&mut ada, &format!("PUT pizza {count}"), &format!("OK {count}"), &ids)?;
                }
                Take => drop(ada.ask("TAKE")?),
                Done(id) => {
                    done.insert(id);
                    expect(&mut ada, &format!("DONE {id}"), "OK", &ids)?;
                }
                Expire => wait_for_stats(run, &mut ada, count, done.len())?,
            }
        }

        ada = reconnect(run)?;
        wait_for_stats(run, &mut ada, count, done.len())?;
    }
    expect(&mut ada, "TAKE", &format!("TASK {count} pizza {count}"), &ids)
}

fn wait_for_stats(run: &StageRun<'_>, ada: &mut Tcp<'_>, count: usize, done: usize) -> Step {
    let stats = format!("waiting={} taken=0 done={done}", count - done);
    let failure = text!(
        "Once the leases have expired, `STATS` should answer `{stats}`. Every `PUT` and `DONE` that got `OK` must \
         survive a restart, whatever the state of its task was.",
        "Une fois les baux expirés, `STATS` devrait répondre `{stats}`. Tout `PUT` ou `DONE` qui a reçu `OK` doit \
         survivre à un redémarrage, quel qu'ait été l'état de sa tâche."
    );
    run.wait_until(RETURN_S, failure, || Ok(ada.ask("STATS")? == stats))
}
