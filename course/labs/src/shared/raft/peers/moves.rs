//! The steps of a generated scene.

use node_tester::{
    explain::format_body,
    fail,
    scenes::{Peers, Play, Stop},
    tell, translate,
};
use serde_json::json;

use super::{Link, NAMES, Reign, World, below, pick_late, view};
use crate::shared::raft::{
    cluster::{HEARTBEAT_MS, MANY_ENTRIES},
    messages::{LogEnd, appended, request_vote, vote},
    model::{
        Level, View,
        clients::{RequestId, id_of},
    },
    rules,
};

/// Long enough for any correct node to campaign. The model reports a node that does not.
pub(super) const CAMPAIGN_MS: u64 = 600;
/// A leader that tries nothing new during two waits of this length is stuck.
const PROGRESS_MS: u64 = 1000;
/// A wait for progress ends early after this many messages, in case the leader resends as fast as its peers answer.
const PROGRESS_MESSAGES: usize = 500;
const ANY_LINK: [Link; 4] = [Link::Works, Link::Slow, Link::Slow, Link::Cut];

pub(super) type Moved = Result<(), Stop>;

/// Gives each link one of these states.
fn scatter_links(play: &mut Play<'_, '_>, links: &[Link]) {
    for peer in play.stage.peers() {
        let link = play.pick(links);
        play.stage.set_link(&peer, link);
    }
}

/// Usually true if the node leads. Moves mostly let a leader keep its role, or it would never make much progress.
fn spares_leader(play: &mut Play<'_, '_>) -> bool {
    view(play).is_leader && play.rng.ratio(5, 6)
}

/// Messages of leaders and candidates.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    pub(super) fn send_new_entries(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader {
            return play.skip();
        }
        let Some(reign) = self.current_reign(play) else { return Ok(()) };
        let length = self.reigns[reign].leader.log.len();
        self.extend(play, reign);
        let previous =
            play.pick(&[self.reigns[reign].previous, self.reigns[reign].previous, length]);
        let count = play.pick(&[1, usize::MAX, usize::MAX, usize::MAX]);
        self.send_entries(play, reign, previous, count);
        Ok(())
    }

    /// The leader appends some entries, and they reach some of the other peers.
    fn extend(&mut self, play: &mut Play<'_, '_>, reign: usize) {
        let is_long = play.rng.ratio(1, 100) && self.ops.len() < 2 * MANY_ENTRIES;
        let count = if is_long { MANY_ENTRIES } else { play.pick(&[0, 1, 1, 2, 3]) };
        for _ in 0..if self.level == Level::Vote { 0 } else { count } {
            let op = match play.rng.below(8) {
                0 => None,
                1..4 if !self.forwarded.is_empty() => {
                    // The network may have duplicated the request, and a leader will append the duplicate too.
                    let position = pick_late(play, &self.forwarded);
                    let is_copied = self.level == Level::Clients && play.rng.ratio(1, 2);
                    Some(if is_copied {
                        self.forwarded[position].clone()
                    } else {
                        self.forwarded.remove(position)
                    })
                }
                _ => Some(self.peer_op(play, self.reigns[reign].node)),
            };
            self.push(reign, op);
        }
        let length = self.reigns[reign].leader.log.len();
        let reached = play.pick(&[0, 0, 1, 2, 4]);
        for follower in self.shuffled_peers(play).into_iter().take(reached) {
            self.spread(reign, follower, length.saturating_sub(play.pick(&[0, 0, 0, 1, 2])));
        }
    }

    /// An `append` that is early, late, short or empty, and perhaps of a term that is over.
    pub(super) fn send_any_entries(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if self.reigns.is_empty() || spares_leader(play) {
            return play.skip();
        }
        let reign = if play.rng.ratio(2, 3) {
            self.reigns.len() - 1
        } else {
            pick_late(play, &self.reigns)
        };
        let length = self.reigns[reign].leader.log.len();
        let span = play.pick(&[1, 3, 6, length + 1]).min(length + 1);
        let previous = length - below(play, span);
        let count = play.pick(&[0, 0, 1, 2, usize::MAX]);
        self.send_entries(play, reign, previous, count);
        Ok(())
    }

    pub(super) fn change_leader(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let term = view(play).term;
        // Comparing terms as strings goes wrong when a term gains a digit.
        let large = play.pick(&[9, 9, 99, 999_999]).max(term);
        let term_min = play.pick(&[term, term, term + 1, term + 1, term + 2, term + 2, large]);
        let Some(reign) = self.new_reign(play, term_min) else { return Ok(()) };
        let length = self.reigns[reign].leader.log.len();
        self.extend(play, reign);
        let previous = length.saturating_sub(play.pick(&[0, 0, 1, 3]));
        let count = play.pick(&[0, 1, usize::MAX]);
        self.send_entries(play, reign, previous, count);
        Ok(())
    }

    /// One peer campaigns, or two in the same term.
    pub(super) fn ask_for_vote(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let term = (view(play).term + play.pick(&[0, 1, 1, 2, 2, 2, 3])).saturating_sub(1);
        let mut free = self.shuffled_peers(play);
        free.retain(|peer| self.members[*peer].peer.term < term);
        if free.is_empty() || (view(play).is_leader && play.rng.ratio(1, 2)) {
            return play.skip();
        }
        for candidate in free.into_iter().take(play.pick(&[1, 1, 2])) {
            let request = self.campaign(candidate, term);
            self.candidate = Some((candidate, term, false));
            self.deliver(play, candidate, request);
        }
        Ok(())
    }

    /// The node loses leadership while it has unanswered requests. The next leader's log may contain their entries.
    pub(super) fn depose(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if !view(play).is_leader || self.level == Level::Vote {
            return play.skip();
        }
        let links = play.pick(&[[Link::Slow; 2], [Link::Cut; 2], [Link::Slow, Link::Cut]]);
        scatter_links(play, &links);
        for _ in 0..play.rng.between(1, 4) {
            let request = self.new_request(play);
            self.call(play, request);
        }
        let ms = play.pick(&[5, 20, 60]);
        self.wait(play, ms)?;
        self.change_leader(play)?;
        if play.rng.ratio(1, 2) { self.lead_node(play) } else { Ok(()) }
    }

    /// The acknowledgements of a new entry arrive one by one, among those of earlier entries and of an earlier term.
    pub(super) fn acknowledge_late(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let View { term, is_leader, .. } = view(play);
        if !is_leader || self.level == Level::Vote {
            return play.skip();
        }
        play.stage.set_links(Link::Slow);
        let request = self.new_request(play);
        self.call(play, request);
        self.wait_until(play, HEARTBEAT_MS + 10, |_, _| false)?;
        let mut peers = self.shuffled_peers(play);
        peers.truncate(self.members.len() / 2);
        if let Some(earlier) = self.acknowledged.range(..term).next_back().map(|(term, _)| *term) {
            for peer in &peers {
                self.deliver(play, *peer, appended(earlier, true, view(play).end.index));
            }
            self.wait_until(play, 20, |_, _| false)?;
        }
        for peer in peers {
            let index = self.acknowledged.get(&term).map_or(0, |indexes| indexes[peer]);
            if index > 0 {
                self.deliver(play, peer, appended(term, true, index));
                self.deliver(play, peer, appended(term, true, index - 1));
            }
        }
        self.wait(play, 4 * HEARTBEAT_MS)
    }

    /// A leader returns with entries that are older than the entries that the node has received meanwhile (figure 8).
    pub(super) fn bring_back_old_entries(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if self.members.len() < 5 || self.level == Level::Vote || spares_leader(play) {
            return play.skip();
        }
        let Some(first) = self.current_reign(play) else { return Ok(()) };
        let node = self.reigns[first].node;
        let length = self.reigns[first].leader.log.len();
        self.peers().for_each(|peer| self.spread(first, peer, length));
        let term = self.peers().map(|peer| self.members[peer].peer.term).max().unwrap_or_default();
        let rival = self.peers().find(|peer| *peer != node).unwrap_or_default();
        self.push_ops(play, first);
        let Some(second) = self.try_to_win(play, rival, term + 1, false) else { return Ok(()) };
        self.push_ops(play, second);
        self.send_entries(play, second, 0, usize::MAX);
        self.wait(play, 12)?;
        let Some(third) = self.try_to_win(play, node, term + 2, false) else { return Ok(()) };
        let previous = (length + below(play, 2)).min(self.reigns[third].leader.log.len());
        self.send_entries(play, third, previous, usize::MAX);
        if view(play).is_leader { Ok(()) } else { self.answer_campaign(play) }
    }

    fn push_ops(&mut self, play: &mut Play<'_, '_>, reign: usize) {
        for _ in 0..play.rng.between(1, 3) {
            let op = self.peer_op(play, self.reigns[reign].node);
            self.push(reign, Some(op));
        }
    }

    /// A follower's rejection of some early `append` arrives only now.
    pub(super) fn reject_late(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let View { term, is_leader, end, .. } = view(play);
        let from = self.shuffled_peers(play)[0];
        if !is_leader || end.index == 0 || self.members[from].peer.term != term {
            return play.skip();
        }
        let hint = below(play, end.index);
        self.deliver(play, from, appended(term, false, hint));
        Ok(())
    }

    /// A peer that is in a later term answers a message that the node has sent long ago.
    pub(super) fn show_later_term(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if self.campaign_term == 0 {
            return play.skip();
        }
        let from = self.shuffled_peers(play)[0];
        let peer = &mut self.members[from].peer;
        peer.term = peer.term.max(view(play).term + 1);
        let body = if self.acknowledged.is_empty() || play.rng.ratio(1, 2) {
            vote(peer.term, false)
        } else {
            appended(peer.term, false, 0)
        };
        self.deliver(play, from, body);
        Ok(())
    }
}

/// The network, the clients, and time.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    pub(super) fn send_request(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let is_useful =
            view(play).is_leader || self.level == Level::Clients || play.rng.ratio(1, 4);
        if self.level == Level::Vote || !is_useful {
            return play.skip();
        }
        let request = self.new_request(play);
        self.call(play, request);
        // Send another request too late for its entry to be part of this entry's flush.
        if view(play).is_leader && self.level >= Level::Disk && play.rng.ratio(1, 3) {
            self.wait(play, 3)?;
            let request = self.new_request(play);
            self.call(play, request);
        }
        Ok(())
    }

    pub(super) fn send_forward(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if self.level < Level::Clients || self.acknowledged.is_empty() {
            return play.skip();
        }
        let from = self.shuffled_peers(play)[0];
        let op = self.peer_op(play, from);
        self.expect_entry(play, &op);
        self.deliver(play, from, json!({ "type": "forward", "op": op.to_json() }));
        Ok(())
    }

    /// A bare majority, or more, answers at once.
    fn connect_majority(&self, play: &mut Play<'_, '_>) {
        play.stage.end_bursts();
        let count = play.pick(&[self.members.len() / 2, self.members.len()]);
        for (rank, peer) in self.shuffled_peers(play).into_iter().enumerate() {
            let other = play.pick(&[Link::Slow, Link::Cut]);
            play.stage.set_link(NAMES[peer], if rank < count { Link::Works } else { other });
        }
    }

    pub(super) fn pass_time(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let ms = play.pick(&[30, 60, 60, 120, 140, 200, 320]);
        self.tell_and_wait(play, ms)
    }

    /// Adds a wait to the story, and waits. The sentence names no duration, because the scene may end during the wait.
    fn tell_and_wait(&mut self, play: &mut Play<'_, '_>, milliseconds: u64) -> Moved {
        tell!(play, "Some time passed.", "Un moment s'est écoulé.");
        self.wait(play, milliseconds)
    }

    /// The node campaigns, and gets answers from this term and from earlier terms, some of them duplicated.
    pub(super) fn answer_campaign(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let View { term, is_leader, .. } = view(play);
        if is_leader {
            return play.skip();
        }
        play.stage.set_links(Link::Slow);
        self.wait_until(play, CAMPAIGN_MS, |world, _| world.campaign_term > term)?;
        let votes = play.stage.held().iter().filter(|message| message.kind() == "vote");
        let votes: Vec<_> = votes.rev().take(2 * self.members.len()).cloned().collect();
        for _ in 0..play.rng.below(5).min(votes.len() as u64) {
            let vote = play.pick(&votes);
            self.deliver_late(play, vote);
        }
        scatter_links(play, &ANY_LINK);
        Ok(())
    }

    /// Another term begins while the node flushes the vote for itself.
    pub(super) fn interrupt_campaign(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let View { term, is_leader, .. } = view(play);
        if is_leader || self.level < Level::Disk {
            return play.skip();
        }
        self.wait_until(play, HEARTBEAT_MS, |_, _| false)?;
        for _ in 0..CAMPAIGN_MS / 4 {
            if self.wait_until(play, 4, |world, play| {
                world.campaign_term > term || play.stage.unflushed() > 0
            })? {
                break;
            }
        }
        let term_min = term + play.pick(&[1, 2, 2]);
        if let Some(reign) = self.new_reign(play, term_min) {
            self.send_entries(play, reign, self.reigns[reign].previous, 0);
        }
        Ok(())
    }

    /// A peer wins the term for which the node campaigns. The node must keep its vote, and must run a follower's
    /// election timer.
    pub(super) fn lose_election(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let View { term, is_leader, .. } = view(play);
        if is_leader {
            return play.skip();
        }
        play.stage.set_links(Link::Cut);
        self.wait_until(play, CAMPAIGN_MS, |world, _| world.campaign_term > term)?;
        let term = self.campaign_term;
        if let Some(reign) = self.new_reign(play, term) {
            self.send_entries(play, reign, self.reigns[reign].previous, 0);
            self.wait(play, 140)?;
            tell!(play, "140 ms passed.", "140 ms se sont écoulées.");
            let Reign { node, leader, .. } = &self.reigns[reign];
            if play.rng.ratio(1, 3) {
                self.deliver(play, *node, request_vote(leader.term, LogEnd::of(&leader.log)));
            } else {
                self.show_later_term(play)?;
                self.wait_until(play, CAMPAIGN_MS, |world, _| world.campaign_term > term)?;
            }
        }
        scatter_links(play, &ANY_LINK);
        Ok(())
    }

    /// One message comes again and again. That shows whether it restarts the election timer.
    pub(super) fn pester(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader {
            return play.skip();
        }
        let ms = play.pick(&[0, 140, 140]);
        if ms > 0 {
            self.tell_and_wait(play, ms)?;
        }
        self.last_delivered = None;
        match play.rng.below(6) {
            0..3 => self.ask_for_vote(play)?,
            3 => self.show_later_term(play)?,
            _ => self.send_any_entries(play)?,
        }
        let Some((from, body)) = self.last_delivered.take() else { return Ok(()) };
        let campaign_term = self.campaign_term;
        for _ in 0..5 {
            if self.wait_until(play, 90, |world, _| world.campaign_term > campaign_term)? {
                break;
            }
            let peer = NAMES[from];
            let text = format_body(&body);
            let sentence = translate!(
                play.language(),
                "90 ms later, a copy of a message from {peer} arrived: {text}.",
                "90 ms plus tard, une copie d'un message de {peer} est arrivée : {text}."
            );
            play.stage.send_told(peer, body.clone(), sentence);
        }
        Ok(())
    }
}

/// Fault-free periods, in which the node must make progress.
impl<const POWER_CUTS: u64> World<POWER_CUTS> {
    /// Lets the node win an election. It needs an up-to-date log for that, so a leader may first send it the missing
    /// entries.
    pub(super) fn elect(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader {
            return Ok(());
        }
        let end = view(play).end;
        if self.peers().any(|peer| LogEnd::of(&self.members[peer].peer.log) > end)
            && let Some(reign) = self.current_reign(play)
        {
            self.send_entries(play, reign, self.reigns[reign].matched[self.own], usize::MAX);
        }
        self.connect_majority(play);
        self.wait_until(play, 2 * CAMPAIGN_MS, |_, play| view(play).is_leader)?;
        // The model considers the node the leader as soon as the votes arrive, and its first `append` is a promise.
        self.wait(play, 2)?;
        if play.rng.ratio(1, 2) {
            scatter_links(play, &ANY_LINK);
        }
        Ok(())
    }

    pub(super) fn calm_down(&mut self, play: &mut Play<'_, '_>) -> Moved {
        if view(play).is_leader { self.follow_node(play) } else { self.lead_node(play) }
    }

    /// A peer leads. It brings the node up to date, and commits what the node has forwarded.
    pub(super) fn lead_node(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let Some(reign) = self.current_reign(play) else { return Ok(()) };
        for beat in 0..6 {
            if self.reign_of(self.reigns[reign].leader.term).is_none() {
                break;
            }
            if let Some(op) = self.forwarded.pop() {
                self.push(reign, Some(op));
            } else if beat == 0 && self.level > Level::Vote {
                self.push(reign, None);
            }
            self.send_entries(play, reign, self.reigns[reign].matched[self.own], usize::MAX);
            for follower in self.peers() {
                self.spread(reign, follower, self.reigns[reign].leader.log.len());
            }
            if beat == 1 && self.level > Level::Vote {
                self.call(play, json!({ "type": "read", "key": self.keys[0] }));
            }
            self.wait_until(play, HEARTBEAT_MS, |_, _| false)?;
        }
        Ok(())
    }

    /// A majority answers the node. It must bring those peers up to date, and serve its clients.
    pub(super) fn follow_node(&mut self, play: &mut Play<'_, '_>) -> Moved {
        let term = view(play).term;
        self.connect_majority(play);
        self.await_progress(play, term)?;
        if self.level > Level::Vote && view(play).is_leader {
            for key in self.keys.clone() {
                self.call(play, json!({ "type": "read", "key": key }));
            }
            self.await_progress(play, term)?;
        }
        self.wait_until(play, 4 * HEARTBEAT_MS, |_, _| false).map(drop)
    }

    /// A peer that answers at once, and lacks a part of the log that the node has shown.
    fn lagging_peer(&self, play: &Play<'_, '_>) -> Option<usize> {
        let end = view(play).end;
        self.peers().find(|peer| {
            let member = &self.members[*peer];
            play.stage.link(NAMES[*peer]) == Link::Works
                && member.peer.log.get(..end.index).map(LogEnd::of) != Some(end)
        })
    }

    /// A request that the leader of this term has not answered, or a `forward` that it has not replicated.
    fn unserved(&self, term: u64) -> Option<(&RequestId, bool)> {
        let is_replicated = |id: &RequestId| {
            let entries = self.members.iter().flat_map(|member| &member.peer.log);
            entries
                .filter_map(|entry| entry.op.as_ref())
                .any(|op| op.client == id.0 && id_of(op) == *id)
        };
        let of_term = self.open.iter().filter(|(_, (asked, _))| *asked == term);
        of_term
            .map(|(id, (_, is_own))| (id, *is_own))
            .find(|(id, is_own)| *is_own || !is_replicated(id))
    }

    fn fail_to_replicate(&self, play: &mut Play<'_, '_>, peer: usize) -> Stop {
        let (previous, count, has_fitted) = self.members[peer].last_append;
        let peer = NAMES[peer];
        let last = view(play).end.index;
        let advice = play.language().choose(if has_fitted {
            [
                "The peer accepted it. After every success, continue with the entry after the acknowledged `index`.",
                "Le pair l'a accepté. Après chaque succès, reprenez à l'entrée qui suit l'`index` acquitté.",
            ]
        } else {
            [
                "It was rejected. After a rejection, go back by at least one entry, whatever the hint says.",
                "Il a été rejeté. Après un rejet, reculez d'au moins une entrée, quelle que soit l'indication.",
            ]
        });
        fail!(
            play,
            rules::REPLICATE,
            "For a long time {peer} answered every `append`, but you did not bring its log up to index {last}. Your \
             last `append` to it had `prev_index` {previous} and {count} entries. {advice}",
            "Pendant longtemps, {peer} a répondu à chaque `append`, mais vous n'avez pas amené son journal jusqu'à \
             l'index {last}. Votre dernier `append` pour lui avait `prev_index` {previous} et {count} entrées. {advice}"
        )
    }

    /// A node may send one entry at a time, so it fails only if it keeps resending the same messages.
    pub(super) fn await_progress(&mut self, play: &mut Play<'_, '_>, term: u64) -> Moved {
        let is_done = |world: &Self, play: &Play<'_, '_>| {
            let now = view(play);
            !now.is_leader
                || now.term != term
                || (world.lagging_peer(play).is_none() && world.unserved(term).is_none())
        };
        // Whatever a peer needs in order to catch up may be lost at first.
        if self.lagging_peer(play).is_some() && play.begin_bursts() {
            self.wait_until(play, 6 * HEARTBEAT_MS, is_done)?;
        }
        play.stage.end_bursts();
        self.attempts.clear();
        let mut counts = Vec::new();
        while counts.len() < 3 || counts[counts.len() - 3] != counts[counts.len() - 1] {
            let limit = self.delivered_count + PROGRESS_MESSAGES;
            self.wait_until(play, PROGRESS_MS, |world, play| {
                world.delivered_count > limit || is_done(world, play)
            })?;
            if is_done(self, play) || counts.len() == 4 {
                return Ok(());
            }
            counts.push((self.attempts.len(), self.open.len()));
        }
        if let Some(peer) = self.lagging_peer(play) {
            return Err(self.fail_to_replicate(play, peer));
        }
        match self.unserved(term) {
            Some(((client, msg_id), true)) => Err(fail!(
                play,
                rules::SERVE,
                "For a long time a majority answered every `append`, but request {msg_id} of {client} got no reply.",
                "Pendant longtemps, une majorité a répondu à chaque `append`, mais la requête {msg_id} de \
                 {client} est restée sans réponse."
            )),
            Some(((client, msg_id), false)) => Err(fail!(
                play,
                rules::FORWARD,
                "For a long time a majority answered every `append`, but no entry held the forwarded request \
                 {msg_id} of {client}.",
                "Pendant longtemps, une majorité a répondu à chaque `append`, mais aucune entrée ne \
                 contenait la requête transmise {msg_id} de {client}."
            )),
            None => Ok(()),
        }
    }
}
