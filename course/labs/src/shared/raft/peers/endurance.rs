//! The steps that reveal what a node forgets or gives up: outages that last minutes, long logs, and duplicates of old
//! requests.

use node_tester::{
    SECOND_NS,
    scenes::{Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::json;

use super::{
    Link, NAMES, World,
    moves::{CAMPAIGN_MS, Moved},
    pick_late, snapshots, view,
};
use crate::shared::raft::{
    cluster::{HEARTBEAT_MS, MANY_ENTRIES},
    messages::{LogEnd, Op, appended},
    model::Level,
};

/// How long a leader's peer stays silent and, below, how long the node stays isolated.
const SILENT_PEER_MS: u64 = 12_000;
const ISOLATION_MS: u64 = 130_000;
/// An outage ends after this many turns, so that a program that polls is checked as fast as others.
const OUTAGE_TURNS_MAX: usize = 1_500;
/// More clients than a program is likely to remember, if it has a limit.
const CROWD: usize = 110;

impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    /// A leader must keep sending to a silent peer, and an isolated node must keep campaigning.
    pub(super) fn endure_outages(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader {
            play.stage.set_links(Link::Works);
            let silent = self.shuffled_peers(play)[0];
            if self.level > Level::Vote {
                self.reject_far_back(play, silent)?;
            }
            play.stage.set_link(NAMES[silent], Link::Cut);
            if self.level > Level::Vote {
                let request = self.new_request(play);
                self.call(play, request);
            }
            if snapshots::are_used(play.stage) {
                let other = self.peers().find(|peer| *peer != silent).unwrap_or_default();
                self.forward_crowd(play, other)?;
            }

            let peer = NAMES[silent];
            let seconds = self.sit_out(play, SILENT_PEER_MS)?;
            tell!(
                play,
                "After {seconds} seconds, the link to {peer} came back.",
                "Au bout de {seconds} secondes, la liaison avec {peer} est revenue."
            );
            play.stage.set_link(NAMES[silent], Link::Works);
            self.await_progress(play, view(play).term)?;
        }
        self.lead_node(play)?;
        play.stage.set_links(Link::Cut);
        tell!(play, "From then on, you were cut off.", "Dès lors, vous étiez isolé.");
        let seconds = self.sit_out(play, ISOLATION_MS)?;
        tell!(
            play,
            "You had been cut off for {seconds} seconds.",
            "Vous étiez resté isolé pendant {seconds} secondes."
        );
        self.lead_node(play)?;
        for _ in 0..10 {
            SceneFault::Late.strike(self, play)?;
            SceneFault::Copy.strike(self, play)?;
            self.wait(play, 5)?;
        }
        self.lead_node(play)
    }

    /// The node wins a term in which a peer campaigns too. That peer's `request_vote` stays in the network.
    pub(super) fn elect_against_rival(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader {
            self.change_leader(play)?;
            self.wait(play, 20)?;
        }
        self.lead_node(play)?;
        let term = view(play).term + 1;
        let rival = self.shuffled_peers(play)[0];
        if self.members[rival].peer.term < term {
            self.rival_request = Some((rival, self.campaign(rival, term)));
        }
        play.stage.heal();
        self.wait_until(play, CAMPAIGN_MS, |_, play| view(play).is_leader)?;
        self.wait(play, 3 * HEARTBEAT_MS)
    }

    /// Reveals whether the node has kept its vote, even if it has stepped down meanwhile.
    pub(super) fn deliver_rival_request(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let Some((rival, request)) = self.rival_request.take() else { return Ok(()) };
        self.deliver(play, rival, request);
        self.wait(play, 20)
    }

    /// A late rejection points further back than a single `append` can cover. The leader must still replicate its whole
    /// log.
    fn reject_far_back(&mut self, play: &mut Play<'_, '_>, peer: usize) -> Moved {
        let term = view(play).term;
        let write = json!({ "type": "write", "key": self.keys[1], "value": 0 });
        for _ in view(play).end.index..MANY_ENTRIES {
            self.call(play, write.clone());
            self.wait(play, 10)?;
        }
        self.await_progress(play, term)?;
        self.wait(play, 10)?;
        self.deliver(play, peer, appended(term, false, 0));
        self.call(play, write);
        self.await_progress(play, term)
    }

    /// Many clients write a key each, so the silent peer will need a snapshot with all their sessions.
    fn forward_crowd(&mut self, play: &mut Play<'_, '_>, peer: usize) -> Moved {
        for number in 0..CROWD {
            let request = json!({ "type": "write", "key": format!("\"é{number}\""), "value": 0, "msg_id": 1 });
            let op = Op::new(request, format!("c{}", 1000 + number), NAMES[peer]);
            self.deliver(play, peer, json!({ "type": "forward", "op": op.to_json() }));
            self.wait(play, 3)?;
        }
        Ok(())
    }

    /// Waits out an outage, and returns the seconds that have passed.
    fn sit_out(&mut self, play: &mut Play<'_, '_>, milliseconds: u64) -> Result<u64, Stop> {
        let began_ns = play.stage.now_ns();
        let turns_max = play.stage.turn_count() + OUTAGE_TURNS_MAX;
        self.wait_until(play, milliseconds, |_, play| {
            play.stage.turn_count() > turns_max || play.stage.is_nearly_full()
        })?;
        Ok((play.stage.now_ns() - began_ns) / SECOND_NS)
    }

    pub(super) fn repeat_request(&mut self, play: &mut Play<'_, '_>) -> Moved {
        self.repeat_chosen_request(play, pick_late)
    }

    /// A peer's client retries a request at a moment when re-executing it would change its key, whatever its first
    /// result was. A read then reveals whether it was re-executed.
    pub(super) fn repeat_chosen_request(
        &mut self,
        play: &mut Play<'_, '_>,
        choose: fn(&mut Play<'_, '_>, &[Op]) -> usize,
    ) -> Moved {
        let kind = play.pick(&["write", "cas", "cas"]);
        let is_suitable = |op: &&Op| {
            let request = &op.request;
            op.node != NAMES[self.own]
                && (request["type"] == kind && request["key"] == self.keys[0])
                && (kind == "write" || request["from"] != request["to"])
        };
        let logs = self.members.iter().map(|member| &member.peer.log);
        let entries = logs.max_by_key(|log| LogEnd::of(log)).into_iter().flatten();
        let ops: Vec<Op> =
            entries.filter_map(|entry| entry.op.as_ref()).filter(is_suitable).cloned().collect();
        if self.level < Level::Clients || ops.is_empty() {
            return play.skip();
        }
        let Op { request, client, .. } = &ops[choose(play, &ops)];
        let from = self.shuffled_peers(play)[0];
        let value = request.get("from").cloned().unwrap_or_else(|| json!("newer"));
        let write = json!({ "type": "write", "key": self.keys[0], "value": value });
        let ops =
            [self.new_op(play, from, write), Op::new(request.clone(), client.clone(), NAMES[from])];
        if view(play).is_leader {
            for op in ops {
                self.deliver(play, from, json!({ "type": "forward", "op": op.to_json() }));
            }
            return self.follow_node(play);
        }
        let Some(reign) = self.current_reign(play) else { return Ok(()) };
        ops.into_iter().for_each(|op| self.push(reign, Some(op)));
        self.lead_node(play)
    }
}
