//! Plays one round of a [`Script`].

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use super::{Step, Stop, Trial, crossings, faults, service, takeover::Aim};
use crate::{
    Effect, FaultKind, Scenario,
    config::node_name,
    fault_kind::Repair,
    script::{Action, Script, ScriptStep, ScriptedFault, Target},
};

/// The episode of a scripted scenario.
pub(crate) fn play(trial: &mut Trial<'_>) -> Step {
    let Scenario::Scripted(script) = trial.agenda.scenario.clone() else {
        unreachable!("only a scripted scenario has this episode");
    };
    Round { trial, aim: None, roles: BTreeMap::new(), is_read_due: false }.play(&script)
}

struct Round<'t, 'a> {
    trial: &'t mut Trial<'a>,
    /// The latest fault on the leader, until its effect is known.
    aim: Option<Aim>,
    /// The nodes that each target stood for when a fault last named it.
    roles: BTreeMap<Target, Vec<usize>>,
    /// True from a restart until the data has been read. A write before that could hide a lost one.
    is_read_due: bool,
}

impl Round<'_, '_> {
    fn play(&mut self, script: &Script) -> Step {
        for step in &script.steps {
            if self.trial.has_violation() {
                return Ok(());
            }
            self.play_step(step)?;
        }
        self.restart_and_read()
    }

    /// Restarts the nodes that are down. As in `restart-all`, reads then come before the next write.
    fn restart_and_read(&mut self) -> Step {
        let down = self.trial.bed.faults.nodes_awaiting(Repair::Restart);
        if !down.is_empty() {
            self.repair(Repair::Restart, &down)?;
        }
        if std::mem::take(&mut self.is_read_due) {
            self.trial.read_after_restart()?;
        }
        Ok(())
    }

    /// True if the data must be read after a restart, and no fault is in the way.
    fn can_read_after_restart(&self) -> bool {
        self.is_read_due && self.trial.bed.faults.active().next().is_none()
    }

    fn play_step(&mut self, step: &ScriptStep) -> Step {
        let missed = |reason: &str| {
            Err(Stop::Undecided(format!("The step {:?} missed its aim: {reason}.", step.text)))
        };
        match &step.action {
            Action::Inject { fault, targets, duration } => {
                let nodes = self.choose_victims(*fault, targets)?;
                if nodes.is_empty() {
                    return missed("no node was left that it could hit");
                }
                self.inject(*fault, &nodes)?;
                if fault.deposes_leader(targets) {
                    self.aim = self.trial.takeovers.aim_at(&self.trial.bed, nodes[0]);
                }
                let Some(duration) = duration else { return Ok(()) };
                self.wait(*duration)?;
                self.repair(fault.kind().definition().repair, &nodes)
            }
            Action::Repair(repair, targets) => self.repair_targets(*repair, targets),
            Action::Recover => {
                self.restart_and_read()?;
                self.trial.recover()
            }
            Action::Wait(duration) => self.wait(*duration),
            Action::WaitForTakeover => match self.wait_for_takeover()? {
                Some(reason) => missed(&reason),
                None => Ok(()),
            },
            Action::WaitForWrite => {
                if self.can_read_after_restart() {
                    self.restart_and_read()?;
                }
                let bed = &mut self.trial.bed;
                let limit = service::limit(bed);
                if bed.wait_for_write(Instant::now() + limit)? {
                    return Ok(());
                }
                missed(&format!("no write was acknowledged within {} s", limit.as_secs()))
            }
        }
    }

    /// Returns the nodes that the targets stand for now.
    fn resolve(&mut self, targets: &[Target]) -> Step<Vec<usize>> {
        let needs_leader = |target: &Target| !matches!(target, Target::Node(_) | Target::All);
        let leader =
            if targets.iter().any(needs_leader) { vec![self.trial.leader()?] } else { Vec::new() };

        let bed = &mut self.trial.bed;
        let mut nodes = Vec::new();
        for &target in targets {
            let own = match target {
                Target::Node(node) => vec![node],
                Target::Leader => leader.clone(),
                Target::Follower => {
                    let mut candidates = bed.unharmed_nodes();
                    candidates.retain(|node| {
                        !leader.contains(node) && !targets.contains(&Target::Node(*node))
                    });
                    bed.rng.pick(&candidates).copied().into_iter().collect()
                }
                Target::Followers => bed.all_but(&leader),
                Target::All => bed.all_nodes(),
            };
            nodes.extend(&own);
            self.roles.insert(target, own);
        }
        nodes.sort_unstable();
        nodes.dedup();
        Ok(nodes)
    }

    /// Returns those of the targets that the fault can hit.
    fn choose_victims(&mut self, fault: ScriptedFault, targets: &[Target]) -> Step<Vec<usize>> {
        let mut nodes = self.resolve(targets)?;
        // A fault of the network can also be set up around a node that is down.
        if fault.kind().definition().repair != Repair::Heal {
            nodes.retain(|node| self.trial.bed.cluster.is_up(*node));
        }
        if fault == ScriptedFault::Cut && nodes.len() != 2 {
            nodes.clear();
        }
        Ok(nodes)
    }

    fn inject(&mut self, fault: ScriptedFault, nodes: &[usize]) -> Step {
        // The worst moment for a crash is right after an acknowledgement, which only a healthy cluster is sure to give.
        let is_crash = fault.kind().definition().repair == Repair::Restart;
        if is_crash && self.trial.bed.faults.active().next().is_none() && !self.has_just_restarted()
        {
            self.trial.wait_for_write()?;
        }

        let bed = &mut self.trial.bed;
        match fault {
            ScriptedFault::Plain(kind) => return self.trial.inject(kind, nodes),
            ScriptedFault::Isolate => nodes.iter().for_each(|node| faults::isolate(bed, *node)),
            ScriptedFault::Cut => faults::cut_link(bed, nodes[0], nodes[1]),
        }
        Ok(())
    }

    /// True if a fault has ended since the cluster last recovered. The script then decides how long to wait.
    fn has_just_restarted(&self) -> bool {
        let recovered_at = Some(self.trial.recovered_at);
        self.trial.bed.faults.all.iter().any(|fault| fault.ended > recovered_at)
    }

    fn repair_targets(&mut self, repair: Repair, targets: &[Target]) -> Step {
        let awaiting = self.trial.bed.faults.nodes_awaiting(repair);
        if targets.is_empty() {
            return self.repair(repair, &awaiting);
        }

        // After "kill leader", "restart leader" means the node that was killed, and not its successor.
        let mut nodes = Vec::new();
        for target in targets {
            match self.roles.get(target) {
                Some(earlier) if earlier.iter().any(|node| awaiting.contains(node)) => {
                    nodes.extend(earlier);
                }
                _ => nodes.extend(self.resolve(&[*target])?),
            }
        }
        nodes.sort_unstable();
        nodes.dedup();

        // To restart a node that is running, kill it first.
        let running: Vec<usize> =
            nodes.iter().copied().filter(|node| !awaiting.contains(node)).collect();
        if repair == Repair::Restart && !running.is_empty() {
            self.inject(ScriptedFault::Plain(FaultKind::Kill), &running)?;
        }
        self.repair(repair, &nodes)
    }

    fn repair(&mut self, repair: Repair, nodes: &[usize]) -> Step {
        match repair {
            Repair::Restart => {
                self.is_read_due = true;
                self.trial.restart(nodes)
            }
            Repair::Resume => {
                self.trial.resume(nodes);
                Ok(())
            }
            Repair::Heal => self.trial.heal(),
        }
    }

    /// Waits, and meanwhile looks for a takeover and for data that crosses a partition.
    fn wait(&mut self, duration: Duration) -> Step {
        let end = Instant::now() + duration;
        if self.can_read_after_restart() {
            self.trial.bed.read_without_writing(end)?;
            self.is_read_due = Instant::now() >= end;
        }
        self.watch_leader(duration)?;

        let bed = &mut self.trial.bed;
        let halfway = end - end.saturating_duration_since(Instant::now()) / 2;
        bed.hold_until(halfway, |_| false)?;
        crossings::read_across_cuts(bed);
        bed.hold_until(end, |_| false).map(drop)
    }

    /// Watches the latest fault on the leader for at most `limit`, if it is still active and its effect is unknown.
    fn watch_leader(&mut self, limit: Duration) -> Step {
        let Trial { bed, takeovers, .. } = &mut *self.trial;
        let Some(mut aim) = self.aim.take().filter(|aim| aim.is_active(bed)) else { return Ok(()) };
        if takeovers.watch(bed, &mut aim, limit)? == Effect::NoTakeover {
            self.aim = Some(aim);
        }
        Ok(())
    }

    /// Returns what happened instead, if no node takes over.
    fn wait_for_takeover(&mut self) -> Step<Option<String>> {
        if self.aim.as_ref().is_some_and(|aim| !aim.is_active(&self.trial.bed)) {
            return Ok(Some("the fault on the leader had already been repaired".to_owned()));
        }
        let limit = self.trial.takeovers.limit(&self.trial.bed);
        self.watch_leader(limit)?;

        let Some(fault) = self.trial.takeovers.faults.last() else { return Ok(None) };
        let name = node_name(fault.node);
        Ok(match fault.effect {
            Effect::NoTakeover => Some(format!(
                "no node took over from {name} within {} s; if that takes longer, raise `failover`",
                limit.as_secs()
            )),
            Effect::Unaffected => Some(format!(
                "the other nodes kept serving, so {name} was not the leader; a table [leader] says how to find it"
            )),
            // The last two get their own verdicts when the scenario ends.
            Effect::Takeover { .. } | Effect::Bypassed | Effect::Interrupted => None,
        })
    }
}
