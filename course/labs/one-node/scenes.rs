//! A store on one node: compare-and-set, and replies that stay true after a power cut.

use node_tester::{message::Message, scenes::Stop};
use serde_json::{Value, json};

use crate::shared::store::cluster::{read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Vec<Message>>;

scenes! {
    "read-and-write", 1, read_and_write:
        "Clients write two keys and read them.", "Des clients écrivent deux clés et les lisent.";
    "compare-and-set", 1, compare_and_set:
        "`cas` meets a missing key, a different value, and the expected value.",
        "Un `cas` trouve une clé absente, une autre valeur, puis la valeur attendue.";
    "last-ticket", 1, last_ticket:
        "Two buyers ask for the last ticket at once.",
        "Deux acheteurs demandent le dernier billet en même temps.";
    "crash-after-write", 1, crash_after_write:
        "The power fails right after a write is confirmed.",
        "Le courant est coupé juste après la confirmation d'une écriture.";
    "crash-after-cas", 1, crash_after_cas:
        "The power fails right after a `cas` is confirmed.",
        "Le courant est coupé juste après la confirmation d'un `cas`.";
    "read-during-flush", 1, read_during_flush:
        "A read arrives while a write waits for the disk.",
        "Une lecture arrive pendant qu'une écriture attend le disque.";
    "refusal-during-flush", 1, refusal_during_flush:
        "A `cas` is refused while a write waits for the disk.",
        "Un `cas` est refusé pendant qu'une écriture attend le disque.";
}

const KEY: &str = "tickets";

fn cas(from: u64, to: u64) -> Value {
    json!({ "type": "cas", "key": KEY, "from": from, "to": to })
}

/// Sends each request when the one before it has been answered.
fn ask_all(cluster: &mut Cluster<'_, '_>, requests: &[Value]) -> Result<(), Stop> {
    requests.iter().try_for_each(|request| cluster.ask(request.clone()))
}

fn read_after_crash(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.cut_power()?;
    cluster.ask(read(KEY))
}

fn read_and_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    ask_all(cluster, &[read(KEY), write(KEY, 1), write("hall", "north"), read(KEY)])?;
    ask_all(cluster, &[write(KEY, 0), read(KEY), read("hall")])
}

fn compare_and_set(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    ask_all(cluster, &[cas(2, 1), write(KEY, 2), cas(5, 4), cas(2, 1), read(KEY)])
}

fn last_ticket(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(write(KEY, 1))?;
    for buyer in [cluster.begin(cas(1, 0)), cluster.begin(cas(1, 0))] {
        cluster.wait(&buyer)?;
    }
    cluster.ask(read(KEY))
}

fn crash_after_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    ask_all(cluster, &[write(KEY, 9), write(KEY, 8)])?;
    read_after_crash(cluster)?;
    cluster.ask(write("hall", "north"))?;
    read_after_crash(cluster)
}

fn crash_after_cas(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    ask_all(cluster, &[write(KEY, 2), cas(2, 1)])?;
    read_after_crash(cluster)?;
    cluster.ask(cas(5, 4))?;
    cluster.run_for(50)?;
    read_after_crash(cluster)
}

fn read_during_flush(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    observe_during_flush(cluster, read(KEY))
}

fn refusal_during_flush(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    observe_during_flush(cluster, cas(1, 1))
}

/// Changes the key from 1 to 0, and sends a request whose reply reveals which of the two values it saw.
fn observe_during_flush(cluster: &mut Cluster<'_, '_>, request: Value) -> Result<(), Stop> {
    cluster.ask(write(KEY, 1))?;
    cluster.begin(write(KEY, 0));
    cluster.run_for(2)?;
    cluster.ask(request)?;
    read_after_crash(cluster)
}
