//! Heartbeats and elections. The node under test is the first leader n0, or its follower n1.

use node_tester::{
    explain::format_body,
    message::Message,
    scenes::{Stage, Stop},
    tell,
};
use serde_json::{Value, json};

use super::state::State;
use crate::shared::store::cluster::{Peers, TIMEOUT_MS, read, write};

type Cluster<'s, 'a> = crate::shared::store::cluster::Cluster<'s, 'a, Listeners>;

/// The peers' interval between heartbeats.
pub(super) const HEARTBEAT_MS: u64 = 400;
/// Enough heartbeats to outlast any election timeout.
pub(super) const HEARTBEAT_COUNT: u64 = 9;
const KEY: &str = "party";

scenes! {
    "steady-leader", 3, steady_leader:
        "A leader shows that it is alive, and takes a write.",
        "Un leader montre qu'il est en vie, et reçoit une écriture.";
    "leader-dies", 3, leader_dies:
        "A follower no longer hears from its leader.", "Un suiveur n'entend plus son leader.";
    "leader-lives", 3, leader_lives:
        "A follower keeps getting heartbeats.", "Un suiveur continue de recevoir des battements de cœur.";
    "old-leader", 3, old_leader:
        "A leader that was replaced comes back.", "Un leader qui a été remplacé revient.";
    "step-down", 3, step_down:
        "A leader hears of a later epoch.", "Un leader apprend qu'une autre époque a commencé.";
    "same-epoch", 3, same_epoch:
        "Two nodes take over at the same time.", "Deux nœuds prennent le relais en même temps.";
    "saved-state", 3, saved_state:
        "A leader and a follower lose power.", "Un leader et un suiveur subissent une coupure de courant.";
}

/// Peers that only listen. The story shows each of the node's messages once.
#[derive(Default)]
struct Listeners(Vec<Message>);

impl Peers for Listeners {
    fn receive(&mut self, stage: &mut Stage<'_>, message: Message) {
        if !self.0.contains(&message) {
            let dest = &message.dest;
            let text = format_body(&message.body);
            tell!(stage, "You sent {text} to {dest}.", "Vous avez envoyé {text} à {dest}.");
            self.0.push(message);
        }
    }
}

pub(super) fn who_leads() -> Value {
    json!({ "type": "who_leads" })
}

/// Adds to the story that a leader keeps sending the heartbeat that was just quoted.
pub(super) fn tell_repetition(stage: &mut Stage<'_>, leader: &str) {
    tell!(
        stage,
        "{leader} began to repeat its heartbeat every {HEARTBEAT_MS} ms.",
        "{leader} s'est mis à répéter son battement de cœur toutes les {HEARTBEAT_MS} ms."
    );
}

fn planned() -> State {
    State::first().after(&write(KEY, "19:00"))
}

fn ask_for_state(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(who_leads())?;
    cluster.ask(read(KEY))
}

fn announce(cluster: &mut Cluster<'_, '_>, state: &State) -> Result<(), Stop> {
    cluster.send_and_tell(&state.leader, state.heartbeat());
    cluster.run_for(2)
}

fn repeat(cluster: &mut Cluster<'_, '_>, state: &State) -> Result<(), Stop> {
    tell_repetition(cluster, &state.leader);
    for _ in 0..HEARTBEAT_COUNT {
        cluster.send(&state.leader, state.heartbeat());
        cluster.run_for(HEARTBEAT_MS)?;
    }
    Ok(())
}

fn crash(cluster: &mut Cluster<'_, '_>, leader: &str) -> Result<(), Stop> {
    tell!(cluster, "Then {leader} crashed.", "Puis {leader} est tombé en panne.");
    cluster.run_for(HEARTBEAT_COUNT * HEARTBEAT_MS)
}

fn steady_leader(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    tell!(
        cluster,
        "You were n0, the leader of epoch 1.",
        "Vous étiez n0, le leader de l'époque 1."
    );
    cluster.run_for(HEARTBEAT_COUNT * HEARTBEAT_MS)?;
    cluster.ask(write(KEY, "19:00"))?;
    ask_for_state(cluster)
}

fn leader_dies(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    announce(cluster, &planned())?;
    crash(cluster, "n0")?;
    ask_for_state(cluster)?;
    cluster.ask(write(KEY, "20:00"))
}

fn leader_lives(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    announce(cluster, &planned())?;
    repeat(cluster, &planned())?;
    ask_for_state(cluster)
}

fn old_leader(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.become_node(1)?;
    announce(cluster, &planned().taken_over_by("n2"))?;
    tell!(
        cluster,
        "Then n2 crashed, and n0 came back. It had been cut off, and had missed the election.",
        "Puis n2 est tombé en panne, et n0 est revenu. Isolé jusque-là, il avait manqué l'élection."
    );
    let old = planned().after(&write(KEY, "20:00"));
    announce(cluster, &old)?;
    ask_for_state(cluster)?;
    repeat(cluster, &old)
}

fn step_down(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(write(KEY, "19:00"))?;
    cluster.run_for(HEARTBEAT_COUNT * HEARTBEAT_MS)?;
    announce(cluster, &State::first().taken_over_by("n1"))?;
    ask_for_state(cluster)?;
    crash(cluster, "n1")
}

fn same_epoch(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    let [of_n1, of_n2] = ["n1", "n2"].map(|name| State::first().taken_over_by(name));
    for state in [&of_n1, &of_n2, &of_n1, &of_n1.after(&write(KEY, "19:00")), &of_n2] {
        announce(cluster, state)?;
        cluster.ask(who_leads())?;
    }
    Ok(())
}

/// Cuts the power. The story then quotes the node's messages again, because they show what it has recovered.
fn cut_power(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.peers.0.clear();
    cluster.cut_power().map(drop)
}

fn saved_state(cluster: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    cluster.ask(write(KEY, "19:00"))?;
    cut_power(cluster)?;
    ask_for_state(cluster)?;
    let next = planned().taken_over_by("n1");
    announce(cluster, &next)?;
    repeat(cluster, &next)?;
    cut_power(cluster)?;
    ask_for_state(cluster)?;
    crash(cluster, "n1")?;
    cluster.run_for(TIMEOUT_MS)?;
    cut_power(cluster)?;
    ask_for_state(cluster)
}
