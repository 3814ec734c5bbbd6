//! The written scenes of the lab `dht`, in the order of the starter's tasks.

use node_tester::{
    scenes::{Link, Stage, Stop},
    tell,
};
use serde_json::{Value, json};

use super::{
    budgets::{growing_ring, late_growth, sixteen_nodes},
    cluster::{CLIENT, JOIN_MS, Mishap, REPLY_MS, Ring},
};

scenes! {
    "around-zero", 3, around_zero:
        "The node's arc wraps around from 1023 to 0.", "L'arc du nœud passe de 1023 à 0.";
    "newcomers", 4, newcomers:
        "The node creates a ring, and newcomers ask for their keys.",
        "Le nœud crée un anneau, et de nouveaux venus demandent leurs clés.";
    "asked-again", 3, asked_again:
        "The reply with a newcomer's keys is lost.", "La réponse qui porte les clés d'un nouveau venu se perd.";
    "early-requests", 3, early_requests:
        "Requests reach the node before its keys do.", "Des requêtes parviennent au nœud avant ses clés.";
    "late-keys", 3, late_keys:
        "The first reply with the node's keys comes much too late.",
        "La première réponse qui porte les clés du nœud arrive bien trop tard.";
    "two-at-once", 4, two_at_once:
        "Another node joins the same arc a moment earlier.", "Un autre nœud arrive sur le même arc juste avant.";
    "unconfirmed-write", 3, unconfirmed_write:
        "The reply to a forwarded write is lost.", "La réponse à une écriture transmise se perd.";
    "sixteen-nodes", 16, sixteen_nodes:
        "The hops of reads are counted in a ring of 16 nodes.",
        "Les sauts des lectures sont comptés dans un anneau de 16 nœuds.";
    "growing-ring", 128, growing_ring:
        "The ring grows from 2 nodes to 128.", "L'anneau passe de 2 nœuds à 128.";
    "late-growth", 128, late_growth:
        "The node joins a small ring, which grows much later.",
        "Le nœud rejoint un petit anneau, qui grandit bien plus tard.";
}

/// The ring of a written scene, on its stage.
pub(super) struct Cluster<'s, 'n> {
    pub(super) stage: &'s mut Stage<'n>,
    pub(super) ring: Ring,
}

impl<'s, 'n> Cluster<'s, 'n> {
    fn new(stage: &'s mut Stage<'n>) -> Self {
        Self { stage, ring: Ring::default() }
    }

    pub(super) fn run_until(
        &mut self,
        milliseconds: u64,
        holds: fn(&Ring) -> bool,
    ) -> Result<(), Stop> {
        let deadline_ns = self.stage.after_ms(milliseconds);
        while !holds(&self.ring)
            && let Some(message) = self.stage.receive(deadline_ns)?
        {
            self.ring.hear(self.stage, &message)?;
        }
        Ok(())
    }

    pub(super) fn run_for(&mut self, milliseconds: u64) -> Result<(), Stop> {
        self.run_until(milliseconds, |_| false)
    }

    fn begin_join(&mut self, position: u64, others: &[u64]) {
        self.ring.position = position;
        for other in others {
            self.ring.add_member(self.stage, *other);
        }
        self.ring.begin_join(self.stage);
    }

    fn finish_join(&mut self) -> Result<(), Stop> {
        self.run_until(JOIN_MS, |ring| ring.has_joined)?;
        self.ring.require_joined(self.stage)?;
        self.run_until(REPLY_MS, Ring::is_idle)
    }

    pub(super) fn join(&mut self, position: u64, others: &[u64]) -> Result<(), Stop> {
        self.begin_join(position, others);
        self.finish_join()
    }

    fn ask(&mut self, src: &str, body: Value) -> Result<(), Stop> {
        self.ring.send(self.stage, src, body);
        self.run_until(REPLY_MS, Ring::is_idle)
    }

    fn read(&mut self, keys: &[u64]) -> Result<(), Stop> {
        keys.iter().try_for_each(|key| self.ask(CLIENT, json!({ "type": "read", "key": key })))
    }

    fn write(&mut self, key: u64, value: &str) -> Result<(), Stop> {
        self.ask(CLIENT, json!({ "type": "write", "key": key, "value": value }))
    }

    pub(super) fn ask_for_keys(&mut self, newcomer: &str, position: u64) -> Result<(), Stop> {
        self.ask(newcomer, json!({ "type": "handover", "position": position }))
    }
}

fn around_zero(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ring.values = [(0, json!("jazz")), (900, json!("folk")), (1000, json!("rock"))].into();
    cluster.join(100, &[500, 900])?;
    cluster.read(&[1000, 0, 100, 900, 101, 901])
}

fn newcomers(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.join(500, &[])?;
    for (key, value) in [(900, "folk"), (100, "jazz"), (300, "rock"), (500, "soul")] {
        cluster.write(key, value)?;
    }
    cluster.ask_for_keys("n1", 100)?;
    cluster.ring.values.insert(100, json!("blues"));
    tell!(
        cluster.stage,
        "At n1, another client wrote \"blues\" to the key 100.",
        "Sur n1, un autre client a écrit \"blues\" dans la clé 100."
    );
    cluster.read(&[100])?;
    cluster.ask_for_keys("n2", 50)?;
    cluster.ask_for_keys("n3", 300)?;
    cluster.write(300, "funk")?;
    cluster.read(&[500])
}

fn asked_again(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.join(500, &[])?;
    cluster.write(80, "jazz")?;
    cluster.ask_for_keys("n1", 100)?;
    tell!(cluster.stage, "The network lost that reply.", "Le réseau a perdu cette réponse.");
    cluster.ask_for_keys("n1", 100)?;
    tell!(
        cluster.stage,
        "The network lost the second reply too.",
        "Le réseau a aussi perdu celle-ci."
    );
    cluster.ask_for_keys("n2", 300)?;
    cluster.ask_for_keys("n1", 100)?;
    cluster.read(&[200, 80])
}

fn early_requests(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ring.values = [(250, json!("jazz")), (300, json!("rock"))].into();
    cluster.stage.disturb_next("handover_ok", Link::Slow);
    cluster.begin_join(300, &[100, 500]);
    cluster.run_until(JOIN_MS, |ring| ring.grant.is_some())?;
    if cluster.ring.grant.is_some() {
        cluster.ring.send(cluster.stage, "n2", json!({ "type": "read", "key": 250 }));
        cluster.ring.send(
            cluster.stage,
            "n2",
            json!({ "type": "write", "key": 300, "value": "funk" }),
        );
    }
    cluster.run_for(50)?;
    cluster.stage.release_all();
    cluster.finish_join()?;
    cluster.read(&[250, 300])
}

fn late_keys(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ring.values.insert(250, json!("jazz"));
    cluster.stage.disturb_next("find", Link::Cut);
    cluster.stage.disturb_next("handover_ok", Link::Slow);
    cluster.join(300, &[100, 500])?;
    cluster.write(250, "blues")?;
    cluster.stage.release_all();
    cluster.run_for(50)?;
    cluster.read(&[250])
}

fn two_at_once(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ring.values.insert(250, json!("jazz"));
    cluster.ring.mishaps.push(("handover", Mishap::Rival(400)));
    cluster.join(300, &[100, 500])?;
    cluster.read(&[250, 350, 100])
}

fn unconfirmed_write(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.join(300, &[100, 500])?;
    cluster.stage.disturb_next("write_ok", Link::Cut);
    cluster.write(80, "jazz")?;
    cluster.write(80, "blues")?;
    cluster.run_for(3_000)?;
    cluster.read(&[80])
}
