//! A primary and its backups. The node under test is the primary n0, or the backup n1.
//!
//! A backup may hold a copy that is early, drop it, or apply it if nothing newer of its key has arrived. The scenes'
//! own backups acknowledge copies in order, so a primary may take an acknowledgement to cover all earlier ones.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, abbreviate},
    rules,
    scenes::{Stage, Stop},
    tell,
};

use crate::shared::store::cluster::{Answer, FORMAT, Peers, SERVE, TIMEOUT_MS, read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Others>;

scenes! {
    "overtaken-copy", 3, overtaken_copy:
        "A backup gets copy 3 before copy 2.", "Un secondaire reçoit la copie 3 avant la copie 2.";
    "repeated-copy", 3, repeated_copy:
        "A backup gets an old copy again.", "Un secondaire reçoit de nouveau une ancienne copie.";
    "lost-copy", 3, lost_copy:
        "The network loses copies for a while.", "Le réseau perd les copies pendant un moment.";
    "slow-backup", 3, slow_backup:
        "Only one of two backups acknowledges a write.",
        "Un seul des deux secondaires acquitte une écriture.";
    "two-writes", 3, two_writes:
        "The primary copies two writes to its backups.",
        "Le primaire copie deux écritures vers ses secondaires.";
    "promotion", 3, promotion:
        "A backup that has missed a copy becomes the primary.",
        "Un secondaire qui a manqué une copie devient le primaire.";
}

rules! {
    COPY = "copy":
        "The primary numbers its writes from 1, and sends a `copy` of each to every backup.",
        "Le primaire numérote ses écritures à partir de 1, et envoie une `copy` de chacune à chaque secondaire.";
    ORDER = "copy-order":
        "The numbers decide which write of a key is the last, whatever the order in which the copies arrive.",
        "Les numéros décident quelle écriture d'une clé est la dernière, quel que soit l'ordre d'arrivée des copies.";
    ACKNOWLEDGE = "acknowledge-copy":
        "A backup that has all earlier copies answers `copy` with `copy_ok`, also if it has seen that copy before.",
        "Un secondaire qui a toutes les copies précédentes répond à `copy` par `copy_ok`, même s'il l'a déjà reçue.";
    RESEND = "resend-copy":
        "The primary repeats a copy at least once a second, until the backup has acknowledged it.",
        "Le primaire renvoie une copie au moins une fois par seconde, jusqu'à ce que le secondaire l'acquitte.";
    CONFIRM = "confirm-after-copies":
        "A write is confirmed only when every backup has acknowledged it, because any of them may be promoted.",
        "Une écriture n'est confirmée qu'une fois acquittée par tous les secondaires, car chacun peut être promu.";
    APPLIED = "acknowledged-is-applied":
        "A backup acknowledges only what it has applied. The primary confirms writes on that basis.",
        "Un secondaire n'acquitte que ce qu'il a appliqué. Le primaire s'y fie pour confirmer les écritures.";
}

/// The backups of a primary under test, or the primary of a backup under test.
#[derive(Default)]
struct Others {
    /// The copies that each backup has applied, in order.
    applied: BTreeMap<String, Vec<Value>>,
    /// The nodes that no copy reaches.
    unreachable: &'static [&'static str],
    lost_count: usize,
    /// The last acknowledgement of each backup.
    last_replies: BTreeMap<String, Value>,
    /// The numbers that the node under test has acknowledged.
    acknowledged: BTreeSet<u64>,
    sent_count: u64,
}

impl Others {
    fn applied_count(&self, backup: &str) -> usize {
        self.applied.get(backup).map_or(0, Vec::len)
    }
}

impl Peers for Others {
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) -> Result<(), Stop> {
        let (kind, body) = (message.kind(), &message.body);
        let has_fields = match kind {
            "copy" => body.get("key").is_some() && body.get("value").is_some(),
            "copy_ok" => true,
            _ => return Ok(()),
        };
        let Some(number) = body["number"].as_u64().filter(|number| *number > 0 && has_fields)
        else {
            let found = abbreviate(body, 120);
            return Err(fail!(
                stage,
                FORMAT,
                "You sent {found}. `copy` needs `number`, `key` and `value`, and `copy_ok` needs `number`. Numbers \
                 begin at 1.",
                "Vous avez envoyé {found}. `copy` demande `number`, `key` et `value`, et `copy_ok` demande \
                 `number`. Les numéros commencent à 1."
            ));
        };
        if kind == "copy_ok" {
            self.acknowledged.insert(number);
        } else if self.unreachable.contains(&message.dest.as_str()) {
            self.lost_count += 1;
        } else {
            let applied = self.applied.entry(message.dest.clone()).or_default();
            if number == applied.len() as u64 + 1 {
                applied.push(json!({ "key": body["key"], "value": body["value"] }));
            }
            if number <= applied.len() as u64 {
                let reply = message.reply(json!({ "type": "copy_ok", "number": number })).body;
                stage.send(&message.dest, reply.clone());
                self.last_replies.insert(message.dest, reply);
            }
        }
        Ok(())
    }
}

const KEY: &str = "table";

/// Writes a value, which both backups must get as the copy with this number.
fn write_everywhere(cluster: &mut Cluster<'_, '_>, number: usize, value: &str) -> Result<(), Stop> {
    cluster.write(KEY, value)?;
    for backup in ["n1", "n2"] {
        cluster.run_until(TIMEOUT_MS, |cluster| cluster.peers.applied_count(backup) >= number)?;
        let copy = cluster.peers.applied.get(backup).and_then(|applied| applied.get(number - 1));
        if copy != Some(&json!({ "key": KEY, "value": value })) {
            return Err(fail!(
                cluster,
                COPY,
                "{backup} did not get this write as copy {number}.",
                "{backup} n'a pas reçu cette écriture comme copie {number}."
            ));
        }
    }
    Ok(())
}

fn two_writes(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    write_everywhere(cluster, 1, "free")?;
    write_everywhere(cluster, 2, "Ada")?;
    cluster.run_for(50)?;
    cluster.expect(read(KEY), &Answer::of("Ada"), SERVE)
}

/// Sends a copy to the backup under test. True if it is acknowledged within so many milliseconds.
fn offer(
    cluster: &mut Cluster<'_, '_>,
    (number, key, value): (u64, &str, &str),
    milliseconds: u64,
) -> Result<bool, Stop> {
    cluster.peers.acknowledged.remove(&number);
    cluster.peers.sent_count += 1;
    let msg_id = cluster.peers.sent_count;
    let copy =
        json!({ "type": "copy", "msg_id": msg_id, "number": number, "key": key, "value": value });
    cluster.send("n0", copy);
    tell!(
        cluster,
        "The primary sent you copy {number}, which sets `{key}` to \"{value}\".",
        "Le primaire vous a envoyé la copie {number}, qui donne à `{key}` la valeur \"{value}\"."
    );
    let is_acknowledged = |cluster: &Cluster<'_, '_>| cluster.peers.acknowledged.contains(&number);
    cluster.run_until(milliseconds, is_acknowledged)
}

/// Sends a copy that the backup must acknowledge.
fn deliver(cluster: &mut Cluster<'_, '_>, copy: (u64, &str, &str)) -> Result<(), Stop> {
    if offer(cluster, copy, TIMEOUT_MS)? {
        return Ok(());
    }
    let number = copy.0;
    Err(fail!(
        cluster,
        ACKNOWLEDGE,
        "You did not answer with `copy_ok` and the number {number}, so the primary would repeat it forever.",
        "Vous n'avez pas répondu par `copy_ok` avec le numéro {number} : le primaire la renverrait sans fin."
    ))
}

/// Reads the key, whose last write has the value `last`. `stale` is the write that arrived after it.
fn expect_last(cluster: &mut Cluster<'_, '_>, last: &str, stale: &str) -> Result<(), Stop> {
    let answer = cluster.ask(read(KEY))?;
    if answer == Answer::of(last) {
        return Ok(());
    }
    let clause = cluster.describe(&answer);
    tell!(
        cluster,
        "A client read `{KEY}`, and {clause}. The primary has \"{last}\".",
        "Un client a lu `{KEY}`, et {clause}. Le primaire a \"{last}\"."
    );
    Err(if answer == Answer::of(stale) {
        fail!(
            cluster,
            ORDER,
            "You kept the copy that arrived late, instead of the one with the highest number.",
            "Vous avez gardé la copie arrivée en retard, au lieu de celle qui a le plus grand numéro."
        )
    } else {
        fail!(
            cluster,
            APPLIED,
            "You acknowledged that write, but did not apply it.",
            "Vous avez acquitté cette écriture sans l'appliquer."
        )
    })
}

fn overtaken_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    deliver(cluster, (1, KEY, "free"))?;
    offer(cluster, (3, KEY, "Bob"), 50)?;
    deliver(cluster, (2, KEY, "Ada"))?;
    cluster.run_for(50)?;
    if !cluster.peers.acknowledged.contains(&3) {
        deliver(cluster, (3, KEY, "Bob"))?;
    }
    expect_last(cluster, "Bob", "Ada")?;
    // A backup that skips every copy below its highest number loses the writes of other keys.
    offer(cluster, (5, KEY, "Cleo"), 50)?;
    deliver(cluster, (4, "terrace", "Dan"))?;
    cluster.expect(read("terrace"), &Answer::of("Dan"), APPLIED)
}

fn repeated_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    deliver(cluster, (1, KEY, "free"))?;
    deliver(cluster, (2, KEY, "Ada"))?;
    tell!(
        cluster,
        "The network had lost both of your acknowledgements.",
        "Le réseau avait perdu vos deux acquittements."
    );
    deliver(cluster, (2, KEY, "Ada"))?;
    deliver(cluster, (1, KEY, "free"))?;
    expect_last(cluster, "Ada", "free")
}

fn lost_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.peers.unreachable = &["n2"];
    cluster.begin(write(KEY, "Ada"));
    cluster.run_for(3 * TIMEOUT_MS)?;
    cluster.peers.unreachable = &[];
    let lost = cluster.peers.lost_count;
    tell!(
        cluster,
        "A client wrote \"Ada\". For three seconds, the network lost the copies that you sent to n2: {lost} in all.",
        "Un client a écrit \"Ada\". Pendant trois secondes, le réseau a perdu vos copies pour n2 : {lost} en tout."
    );
    if cluster.run_until(2 * TIMEOUT_MS, |cluster| cluster.peers.applied_count("n2") > 0)? {
        return Ok(());
    }
    Err(fail!(
        cluster,
        RESEND,
        "Then the network worked again, but you did not send the copy again. n2 will never have this write.",
        "Puis le réseau a été rétabli, mais vous n'avez pas renvoyé la copie. n2 n'aura jamais cette écriture."
    ))
}

fn slow_backup(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    write_everywhere(cluster, 1, "free")?;
    cluster.peers.unreachable = &["n2"];
    let request = cluster.begin(write(KEY, "Ada"));
    tell!(
        cluster,
        "Then Ada wrote \"Ada\". The network let copies through to n1, but not to n2.",
        "Puis Ada a écrit \"Ada\". Le réseau a laissé passer les copies vers n1, mais pas vers n2."
    );
    if !cluster.run_until(300, |cluster| cluster.is_answered(&request))? {
        for (backup, reply) in cluster.peers.last_replies.clone() {
            cluster.send(&backup, reply);
        }
        tell!(
            cluster,
            "The network delivered the last acknowledgement of each backup a second time.",
            "Le réseau a livré une seconde fois le dernier acquittement de chaque secondaire."
        );
    }
    if cluster.wait(&request)? != Answer::Done {
        return Ok(());
    }
    Err(fail!(
        cluster,
        CONFIRM,
        "You confirmed the write, although n2 had not acknowledged it. If you fail now and n2 is promoted, the \
         write is lost.",
        "Vous avez confirmé l'écriture, alors que n2 ne l'avait pas acquittée. Si vous tombez en panne et que n2 \
         est promu, elle est perdue."
    ))
}

fn promotion(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    deliver(cluster, (1, KEY, "free"))?;
    tell!(cluster, "The network lost copy 2.", "Le réseau a perdu la copie 2.");
    let is_acknowledged = offer(cluster, (3, "terrace", "Bob"), 300)?;
    if is_acknowledged {
        tell!(
            cluster,
            "You acknowledged copy 3, so the primary may have confirmed that write.",
            "Vous avez acquitté la copie 3 : le primaire a donc pu confirmer cette écriture."
        );
    }
    tell!(
        cluster,
        "Then the primary failed for good.",
        "Puis le primaire est tombé définitivement en panne."
    );
    cluster.expect(json!({ "type": "promote" }), &Answer::Done, SERVE)?;
    if is_acknowledged {
        cluster.expect(read("terrace"), &Answer::of("Bob"), APPLIED)?;
    }
    cluster.expect(read(KEY), &Answer::of("free"), APPLIED)?;
    cluster.peers.unreachable = &["n0", "n2"];
    tell!(
        cluster,
        "You were now the primary, without any backup to wait for.",
        "Vous étiez désormais le primaire, sans aucun secondaire à attendre."
    );
    cluster.write(KEY, "Cleo")?;
    cluster.expect(read(KEY), &Answer::of("Cleo"), SERVE)
}
