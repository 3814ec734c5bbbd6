//! A primary and its backups. The node under test is the primary n0, or the backup n1.
//!
//! A backup may buffer an out-of-order copy, drop it, or apply it if no newer write of its key has arrived. The scenes'
//! own backups acknowledge copies in order, so a primary may treat acknowledgements as cumulative.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

use crate::shared::store::cluster::{Peers, TIMEOUT_MS, read, tell_reply, write};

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

/// The backups of a primary under test, or the primary of a backup under test.
#[derive(Default)]
struct Others {
    /// The number of the last copy that each backup has applied.
    applied: BTreeMap<String, u64>,
    /// True while no copy reaches n2.
    is_n2_cut_off: bool,
    /// The copies that the story has reported as lost.
    lost: BTreeSet<u64>,
    /// The last acknowledgement of each backup.
    last_replies: BTreeMap<String, Value>,
    /// The numbers that the node under test has acknowledged.
    acknowledged: BTreeSet<u64>,
    sent_count: u64,
}

impl Peers for Others {
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) {
        let backup = &message.dest;
        let number = message.body["number"].as_u64().unwrap_or(0);
        let applied = self.applied.entry(backup.clone()).or_default();
        let is_lost = self.is_n2_cut_off && backup == "n2";
        match message.kind() {
            "copy_ok" => {
                self.acknowledged.insert(number);
                tell_reply(stage, "copy", backup, &message.body);
            }
            "copy" if stage.name() != "n0" => {}
            "copy" if is_lost && self.lost.insert(number) => tell!(
                stage,
                "You sent copy {number} to n2, and the network lost it.",
                "Vous avez envoyé la copie {number} à n2, et le réseau l'a perdue."
            ),
            "copy" if !is_lost && number <= *applied + 1 => {
                *applied = number.max(*applied);
                let reply = message.reply(json!({ "type": "copy_ok", "number": number })).body;
                let sentence = translate!(
                    stage.language(),
                    "{backup} sent you `copy_ok` for your copy {number}.",
                    "{backup} vous a envoyé `copy_ok` pour votre copie {number}."
                );
                stage.send_told(backup, reply.clone(), sentence);
                self.last_replies.insert(message.dest, reply);
            }
            _ => {}
        }
    }
}

const KEY: &str = "table";

fn two_writes(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(write(KEY, "free"))?;
    cluster.ask(write(KEY, "Ada"))?;
    cluster.run_for(TIMEOUT_MS)?;
    cluster.ask(read(KEY))
}

/// Sends a copy to the backup under test, and waits up to the given number of milliseconds for its acknowledgement.
fn send_copy(
    cluster: &mut Cluster<'_, '_>,
    number: u64,
    key: &str,
    value: &str,
    milliseconds: u64,
) -> Result<(), Stop> {
    cluster.peers.acknowledged.remove(&number);
    cluster.peers.sent_count += 1;
    let msg_id = cluster.peers.sent_count;
    let copy =
        json!({ "type": "copy", "msg_id": msg_id, "number": number, "key": key, "value": value });
    cluster.send_and_tell("n0", copy);
    cluster.run_until(milliseconds, |cluster| cluster.peers.acknowledged.contains(&number))?;
    // Adds the remaining messages of that turn to the story before the scene continues.
    cluster.run_for(0)
}

fn overtaken_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    send_copy(cluster, 1, KEY, "free", TIMEOUT_MS)?;
    send_copy(cluster, 3, KEY, "Bob", 50)?;
    send_copy(cluster, 2, KEY, "Ada", TIMEOUT_MS)?;
    cluster.run_for(50)?;
    if !cluster.peers.acknowledged.contains(&3) {
        send_copy(cluster, 3, KEY, "Bob", TIMEOUT_MS)?;
    }
    cluster.ask(read(KEY))?;
    // A backup that skips every copy below its highest number loses the writes of other keys.
    send_copy(cluster, 5, KEY, "Cleo", 50)?;
    send_copy(cluster, 4, "terrace", "Dan", TIMEOUT_MS)?;
    cluster.ask(read("terrace"))
}

fn repeated_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    send_copy(cluster, 1, KEY, "free", TIMEOUT_MS)?;
    send_copy(cluster, 2, KEY, "Ada", TIMEOUT_MS)?;
    tell!(
        cluster,
        "The network lost both of your acknowledgements.",
        "Le réseau a perdu vos deux acquittements."
    );
    send_copy(cluster, 2, KEY, "Ada", TIMEOUT_MS)?;
    send_copy(cluster, 1, KEY, "free", TIMEOUT_MS)?;
    cluster.ask(read(KEY))
}

fn lost_copy(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.peers.is_n2_cut_off = true;
    let client = cluster.begin(write(KEY, "Ada"));
    cluster.run_for(3000)?;
    cluster.peers.is_n2_cut_off = false;
    tell!(
        cluster,
        "For three seconds, the network lost all copies for n2. Then it worked again.",
        "Pendant trois secondes, le réseau a perdu toutes les copies pour n2. Puis il a été rétabli."
    );
    cluster.run_for(2000)?;
    cluster.wait(&client).map(drop)
}

fn slow_backup(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(write(KEY, "free"))?;
    cluster.peers.is_n2_cut_off = true;
    let client = cluster.begin(write(KEY, "Ada"));
    cluster.run_for(300)?;
    tell!(
        cluster,
        "The network duplicated the last acknowledgement of each backup.",
        "Le réseau a dupliqué le dernier acquittement de chaque secondaire."
    );
    for (backup, reply) in cluster.peers.last_replies.clone() {
        cluster.send_and_tell(&backup, reply);
    }
    cluster.wait(&client).map(drop)
}

fn promotion(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    send_copy(cluster, 1, KEY, "free", TIMEOUT_MS)?;
    tell!(cluster, "The network lost copy 2.", "Le réseau a perdu la copie 2.");
    send_copy(cluster, 3, "terrace", "Bob", 300)?;
    tell!(
        cluster,
        "Then the primary failed for good.",
        "Puis le primaire est tombé définitivement en panne."
    );
    cluster.ask(json!({ "type": "promote" }))?;
    cluster.ask(read("terrace"))?;
    cluster.ask(read(KEY))?;
    tell!(
        cluster,
        "You were now the primary, without any backup to wait for.",
        "Vous étiez désormais le primaire, sans aucun secondaire à attendre."
    );
    cluster.ask(write(KEY, "Cleo"))?;
    cluster.ask(read(KEY))
}
