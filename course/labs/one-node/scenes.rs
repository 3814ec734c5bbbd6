//! A store on one node: compare-and-set, and replies that a power cut cannot make untrue.

use serde_json::{Value, json};
use tester::{fail, message::Message, rules, scenes::Stop, tell};

use crate::shared::store::cluster::{Answer, read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Vec<Message>>;

scenes! {
    "read-and-write", 1, read_and_write:
        "Clients write two keys and read them.", "Des clients écrivent deux clés et les lisent.";
    "compare-and-set", 1, compare_and_set:
        "A `cas` finds no key, another value, and the expected one.",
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

rules! {
    LATEST = "latest-value":
        "A read returns the value that was written last, or error 20 if there is none.",
        "Une lecture renvoie la dernière valeur écrite, ou l'erreur 20 s'il n'y en a pas.";
    CAS = "compare-and-set":
        "`cas` sets the key to `to` if its value is `from`. Otherwise it changes nothing, and gets error 20 or 22.",
        "`cas` donne à la clé la valeur `to` si elle vaut `from`. Sinon, il ne change rien et reçoit l'erreur 20 \
         ou 22.";
    ATOMIC = "atomic-cas":
        "`cas` compares and sets in one step. No other change of the key may come between the two.",
        "`cas` compare et modifie en une seule étape. Aucune autre modification de la clé ne doit s'intercaler.";
    DURABLE_WRITE = "durable-write":
        "A change is flushed to the disk before it is confirmed, and is loaded after a crash.",
        "Une modification est forcée sur le disque (flush) avant d'être confirmée, et rechargée après une panne.";
    DURABLE_READ = "durable-read":
        "No reply may reveal a change that a crash can still undo. That includes reads and refusals.",
        "Aucune réponse ne doit révéler une modification qu'une panne peut encore annuler, pas même une lecture \
         ou un refus.";
}

const KEY: &str = "tickets";

fn cas(from: u64, to: u64) -> Value {
    json!({ "type": "cas", "key": KEY, "from": from, "to": to })
}

fn read_and_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.expect(read(KEY), &Answer::NO_KEY, LATEST)?;
    cluster.write(KEY, 1)?;
    cluster.write("hall", "north")?;
    cluster.expect(read(KEY), &Answer::of(1), LATEST)?;
    cluster.write(KEY, 0)?;
    cluster.expect(read(KEY), &Answer::of(0), LATEST)?;
    cluster.expect(read("hall"), &Answer::of("north"), LATEST)
}

fn compare_and_set(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.expect(cas(2, 1), &Answer::NO_KEY, CAS)?;
    cluster.write(KEY, 2)?;
    cluster.expect(cas(5, 4), &Answer::OTHER_VALUE, CAS)?;
    cluster.expect(cas(2, 1), &Answer::Done, CAS)?;
    cluster.expect(read(KEY), &Answer::of(1), CAS)
}

fn last_ticket(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.write(KEY, 1)?;
    let (ada, bob) = (cluster.begin(cas(1, 0)), cluster.begin(cas(1, 0)));
    tell!(
        cluster,
        "Ada and Bob each sent a `cas` from 1 to 0, at the same moment.",
        "Ada et Bob ont envoyé chacun un `cas` de 1 à 0, au même moment."
    );
    let answers = [cluster.wait(&ada)?, cluster.wait(&bob)?];
    if answers == [Answer::Done, Answer::Done] {
        return Err(fail!(
            cluster,
            ATOMIC,
            "You confirmed both, so the last ticket was sold twice: you compared for the second buyer before you \
             had set the value for the first.",
            "Vous avez confirmé les deux, et le dernier billet est vendu deux fois : vous avez comparé pour le \
             second acheteur avant d'avoir modifié la valeur pour le premier."
        ));
    }
    if !answers.contains(&Answer::Done) || !answers.contains(&Answer::OTHER_VALUE) {
        let [ada, bob] = answers.map(|answer| cluster.describe(&answer));
        return Err(fail!(
            cluster,
            CAS,
            "To Ada, {ada}. To Bob, {bob}. One of them should have got a confirmation, and the other error 22.",
            "À Ada, {ada}. À Bob, {bob}. L'un aurait dû recevoir une confirmation, et l'autre l'erreur 22."
        ));
    }
    cluster.expect(read(KEY), &Answer::of(0), CAS)
}

/// Cuts the power, after which the key must have the value that was confirmed last.
fn expect_after_crash(cluster: &mut Cluster<'_, '_>, value: u64) -> Result<(), Stop> {
    let lost = cluster.cut_power()?;
    let answer = cluster.ask(read(KEY))?;
    if answer == Answer::of(value) {
        return Ok(());
    }
    let clause = cluster.describe(&answer);
    tell!(
        cluster,
        "A client read `{KEY}`, and {clause}, although you had confirmed {value}.",
        "Un client a lu `{KEY}`, et {clause}, alors que vous aviez confirmé {value}."
    );
    Err(if lost > 0 {
        fail!(
            cluster,
            DURABLE_WRITE,
            "Your record had not been flushed when you confirmed the change.",
            "Votre enregistrement n'était pas encore forcé sur le disque (flush) lors de la confirmation."
        )
    } else {
        fail!(
            cluster,
            DURABLE_WRITE,
            "The disk lost nothing: either you did not record this change, or you did not load it.",
            "Le disque n'a rien perdu : soit vous n'avez pas enregistré cette modification, soit vous ne l'avez \
             pas rechargée."
        )
    })
}

fn crash_after_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.write(KEY, 9)?;
    cluster.write(KEY, 8)?;
    expect_after_crash(cluster, 8)?;
    cluster.write("hall", "north")?;
    expect_after_crash(cluster, 8)
}

fn crash_after_cas(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.write(KEY, 2)?;
    cluster.expect(cas(2, 1), &Answer::Done, CAS)?;
    expect_after_crash(cluster, 1)?;
    cluster.expect(cas(5, 4), &Answer::OTHER_VALUE, CAS)?;
    cluster.run_for(50)?;
    expect_after_crash(cluster, 1)
}

fn read_during_flush(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    observe_during_flush(cluster, read(KEY), &Answer::of(1), &Answer::of(0))
}

fn refusal_during_flush(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    observe_during_flush(cluster, cas(1, 1), &Answer::Done, &Answer::OTHER_VALUE)
}

/// Changes the key from 1 to 0, and sends a request whose answer says which of the two it has found.
fn observe_during_flush(
    cluster: &mut Cluster<'_, '_>,
    request: Value,
    if_old: &Answer,
    if_new: &Answer,
) -> Result<(), Stop> {
    cluster.write(KEY, 1)?;
    cluster.begin(write(KEY, 0));
    cluster.run_for(2)?;
    let text = tester::explain::format_body(&request);
    let answer = cluster.ask(request)?;
    let clause = cluster.describe(&answer);
    tell!(
        cluster,
        "Ada wrote 0. While the disk was still busy, Bob sent {text}, and {clause}.",
        "Ada a écrit 0. Pendant que le disque travaillait encore, Bob a envoyé {text}, et {clause}."
    );
    if answer == *if_old {
        return Ok(());
    }
    if answer != *if_new {
        return Err(fail!(
            cluster,
            LATEST,
            "That fits neither the old value nor the new one.",
            "Cela ne correspond ni à l'ancienne valeur ni à la nouvelle."
        ));
    }
    cluster.cut_power()?;
    let answer = cluster.ask(read(KEY))?;
    if answer == Answer::of(0) {
        return Ok(());
    }
    let clause = cluster.describe(&answer);
    Err(fail!(
        cluster,
        DURABLE_READ,
        "Bob read the key, and {clause}. Your earlier answer to him relied on Ada's write before it was flushed.",
        "Bob a lu la clé, et {clause}. Votre réponse précédente reposait sur l'écriture d'Ada, qui n'était pas \
         encore forcée sur le disque."
    ))
}
