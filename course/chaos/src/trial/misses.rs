//! Finds faults that have missed. A scenario with one does not pass, because its situation has not arisen.

use std::{collections::BTreeMap, time::Duration};

use super::{Step, Stop, Trial, service::Health};
use crate::{
    Effect, FaultKind, LeaderFault, Operation, Scenario,
    cluster::DirectConnection,
    config::{Protocol, Proxy, node_name},
    workloads::WorkloadKind,
};

const ADAPTER_ADVICE: &str = " An adapter must send each request only to its own node.";

impl Trial<'_> {
    pub(super) fn require_effects(&mut self) -> Step {
        let mut cuts =
            self.leader_faults.iter().enumerate().filter(|(_, it)| it.kind == FaultKind::Partition);
        if let Some((index, reason)) =
            cuts.find_map(|(index, cut)| Some((index, self.find_bypass(cut)?)))
        {
            self.leader_faults[index].effect = Effect::Bypassed;
            return Err(Stop::Undecided(reason));
        }
        let miss = self
            .find_missed_pause()
            .or_else(|| self.find_idle_follower())
            .or_else(|| self.find_missing_takeover());
        miss.map_or(Ok(()), |reason| Err(Stop::Undecided(reason)))
    }

    /// True if a write has passed from the node that is cut off to the others, so that waiting longer is of no use.
    pub(super) fn has_write_left_cut(&self) -> bool {
        let cut = self
            .leader_faults
            .last()
            .filter(|it| it.kind == FaultKind::Partition && !self.is_adapter());
        cut.is_some_and(|cut| self.find_crossing_of(cut, |write| write.node == cut.node).is_some())
    }

    /// Before a cut ends, looks for connections around it. That can take seconds on a busy machine, so a random episode
    /// does it only if the cut seems to have missed.
    pub(super) fn inspect_cut(&mut self) {
        let is_due = |cut: &LeaderFault| {
            self.scenario != Scenario::Random
                || cut.effect == Effect::NoTakeover
                || self.find_crossing(cut).is_some()
        };
        if self.leader_faults.last().is_some_and(|it| it.ended.is_none() && is_due(it)) {
            self.note_direct_connections();
        }
    }

    /// Adds to the latest cut the connections that pass it at this moment.
    pub(super) fn note_direct_connections(&mut self) {
        if let Some(cut) =
            self.leader_faults.last_mut().filter(|it| it.kind == FaultKind::Partition)
        {
            let (node, direct) = (cut.node, self.cluster.direct_connections());
            cut.direct.extend(direct.into_iter().filter(|it| it.from == node || it.to == node));
        }
    }

    fn is_adapter(&self) -> bool {
        self.config.client.protocol == Protocol::Adapter
    }

    /// Says what has passed a cut.
    fn find_bypass(&self, cut: &LeaderFault) -> Option<String> {
        let crossing = self.find_crossing(cut);
        let addresses = self.cluster.addresses();
        let is_bypassed = match cut.effect {
            // Only a node's port for clients may be in use for something else than the cluster's own protocol.
            _ if cut.direct.iter().any(|it| it.port != addresses.ports[it.to]) => true,
            // An adapter that finds the leader by itself makes data seem to cross.
            Effect::Takeover { .. } => {
                crossing.is_some() && !(self.is_adapter() && cut.direct.is_empty())
            }
            // A follower may forward requests to the leader's port for clients.
            Effect::Unaffected => crossing.is_some() && !self.has_takeover_after_cut(),
            Effect::NoTakeover | Effect::Bypassed | Effect::Interrupted => {
                crossing.is_some() || !cut.direct.is_empty()
            }
        };
        let mut text =
            format!("The cut has not isolated {}, so it shows nothing.", node_name(cut.node));
        if crossing.is_some() {
            text += " These requests were on different sides of it:";
        }
        for operation in crossing.into_iter().flatten() {
            let (time, node) = (operation.began.as_secs_f64(), node_name(operation.node));
            text += &format!("\n  {time:7.3}    at {node}, {}", operation.describe());
        }
        for &DirectConnection { from, to, port } in &cut.direct {
            let port = self
                .cluster
                .placeholder_of_port(to, port)
                .unwrap_or_else(|| format!("port {port}"));
            text += &format!(
                "\n{} is connected to the {port} of {} without a proxy.",
                node_name(from),
                node_name(to)
            );
        }
        text += "\nThe nodes must reach each other only at the addresses that they are given. ";
        if self.config.cluster.proxy == Proxy::PerLink {
            text += "If they pass their addresses on, use proxy = \"node\". ";
        }
        text += "Let each announce its {address}, and list further ports under `ports`. If the server cannot announce \
                 another port than its own, leave \"partition\" and \"delay\" out of `faults`.";
        is_bypassed.then(|| text + if self.is_adapter() { ADAPTER_ADVICE } else { "" })
    }

    fn has_takeover_after_cut(&self) -> bool {
        let is_takeover = |it: &LeaderFault| matches!(it.effect, Effect::Takeover { .. });
        self.leader_faults.iter().any(|it| it.kind == FaultKind::Partition && is_takeover(it))
    }

    /// The operations that have begun and ended within a time.
    fn between(
        &self,
        began: Duration,
        ended: Option<Duration>,
    ) -> impl Iterator<Item = &Operation> {
        let (operations, ended) = (&self.recorder.operations, ended.unwrap_or(Duration::MAX));
        let later = operations[operations.partition_point(|it| it.began <= began)..].iter();
        later
            .take_while(move |it| it.began < ended)
            .filter(move |it| it.ended.is_some_and(|end| end < ended))
    }

    /// A write that one side of a cut has acknowledged, and a read that has found it on the other side.
    fn find_crossing(&self, cut: &LeaderFault) -> Option<[&Operation; 2]> {
        self.find_crossing_of(cut, |write| match cut.effect {
            // After a takeover, the old leader may forward requests to its successor's port for clients.
            Effect::Takeover { after, .. } => {
                write.node == cut.node && write.ended < Some(cut.began + after)
            }
            _ => true,
        })
    }

    fn find_crossing_of(
        &self,
        cut: &LeaderFault,
        is_chosen: impl Fn(&Operation) -> bool,
    ) -> Option<[&Operation; 2]> {
        let writes = self
            .between(cut.began, cut.ended)
            .filter(|it| it.is_acknowledged_write() && is_chosen(it));
        let writes: BTreeMap<&str, &Operation> =
            writes.filter_map(|it| Some((it.stored()?, it))).collect();
        self.between(cut.began, cut.ended).find_map(|read| {
            let mut sources = read.observed().filter_map(|value| writes.get(value));
            sources
                .find(|write| (write.node == cut.node) != (read.node == cut.node))
                .map(|write| [*write, read])
        })
    }

    fn find_missed_pause(&self) -> Option<String> {
        // A signal takes a moment to stop all threads.
        let grace = Duration::from_millis(100);
        // The reader of a room may only collect what the node has pushed before the pause.
        let needs_node =
            |it: &&Operation| self.config.workload != WorkloadKind::Room || it.is_write();
        self.faults.iter().filter(|it| it.kind == FaultKind::Pause).find_map(|pause| {
            let mut during = self.between(pause.began + grace, pause.ended).filter(needs_node);
            let served = during.find(|it| pause.nodes.contains(&it.node) && it.result().is_some())?;
            Some(format!(
                "{} has served a request while it was paused ({}), so the pause shows nothing. Its server must be the \
                 process of its `command`, or a descendant of that.{}",
                node_name(served.node),
                served.describe(),
                if self.is_adapter() { ADAPTER_ADVICE } else { "" }
            ))
        })
    }

    /// A cluster that has failed over before does not lack failover by design, so this scenario has missed its aim.
    fn find_missing_takeover(&self) -> Option<String> {
        let is_expected = self.pace.has_takeover()
            && self.config.failover.is_some()
            && self.scenario != Scenario::Random;
        let fault = self
            .leader_faults
            .last()
            .filter(|it| is_expected && it.effect == Effect::NoTakeover)?;
        Some(format!(
            "No node has taken over from {}, although one did in an earlier scenario. If this takes longer, raise \
             `failover`. If the nodes notice only a closed connection, or watch each other over UDP, leave \
             \"partition\" out of `faults`.",
            node_name(fault.node)
        ))
    }

    /// A follower whose requests all fail has shown that it works only if a node has taken over.
    fn find_idle_follower(&self) -> Option<String> {
        let has_waited = self.leader_faults.iter().any(|it| it.effect == Effect::NoTakeover);
        if !has_waited || self.pace.has_takeover() || self.config.is_trusted {
            return None;
        }
        let operations = &self.recorder.operations;
        let has_served =
            |node| operations.iter().any(|it| it.node == node && it.result().is_some());
        let node = self
            .all_but(&[])
            .into_iter()
            .find(|it| !has_served(*it) && self.health(*it, 0) == Health::Fails)?;
        let last = operations.iter().rfind(|it| it.asked == node && it.is_answered)?;
        Some(format!(
            "{} has served no request and has not taken over, so nothing shows that it works. If this response is a \
             refusal, list it under `not-done`:\n  {}",
            node_name(node),
            last.response
        ))
    }
}
