//! `--copy-folders`: data folders are copied while their nodes run, and the copies are started later.
//!
//! ```text
//!   faults     one, several or all nodes go back to a copy, and some return to their own folder;
//!              a copy starts at another address, beside its original; starts, kills and cuts
//!   healing    the links work again and all nodes start, while the copies at other addresses keep running
//! ```
//! A third of the runs have no rollback, so the copies at other addresses must have no effect at all. The guarantees
//! are those of [`bootstrap::Starts`].

mod oracle;

use std::collections::BTreeMap;

use engine::{Counters, Fault, FaultChange, Finding, Observer, Settings, TraceEvent};
use kernel::{NodeId, Rng};

use crate::{
    RunOutcome, Scenario,
    bare_cluster::{self, Folder, MILLISECOND, Machines, SETTLE_NS, STEP_NS},
    panics,
};
use oracle::Oracle;

/// How long it takes to replace the folder of a stopped node.
const RESTORE_NS: u64 = 300 * MILLISECOND;

/// Changes drawn settings for a run with copies.
pub(crate) fn adjust(settings: &mut Settings) {
    let mut rng = Rng::new(!settings.seed);
    settings.nodes = *rng.pick(&[2, 3, 3, 3, 3, 5]).expect("the list is not empty");
    settings.spares = u64::from(rng.ratio(1, 4));
    bare_cluster::draw_timing(settings, &mut rng);
}

/// Runs a scenario to its end or to the first bug.
pub(crate) fn run(scenario: &Scenario, observer: Option<Box<dyn Observer>>) -> RunOutcome {
    let settings = scenario.settings();
    let mut trial = Trial {
        machines: Machines::new(&settings, observer),
        settings,
        oracle: Oracle::default(),
        counters: Counters::default(),
        drawn_faults: 0,
        copies: BTreeMap::new(),
        originals: BTreeMap::new(),
    };
    let finding = panics::catch_panic(|| trial.run().err())
        .unwrap_or_else(|what| Some(Finding::Assertion(what)));
    let Trial { machines, oracle, mut counters, drawn_faults, .. } = trial;
    counters.writes = oracle.acknowledged_writes();
    bare_cluster::finish(machines, finding, counters, drawn_faults, oracle.counters())
}

struct Trial {
    settings: Settings,
    machines: Machines,
    oracle: Oracle,
    counters: Counters,
    drawn_faults: u64,
    /// The copies of each machine's folder, oldest first.
    copies: BTreeMap<NodeId, Vec<Folder>>,
    /// The folders that were moved aside for a copy.
    originals: BTreeMap<NodeId, Folder>,
}

impl Trial {
    fn run(&mut self) -> Result<(), Finding> {
        let has_rollbacks = self.machines.rng.ratio(2, 3);
        self.machines.has_dead_clocks = self.machines.rng.ratio(1, 8);
        self.start_all();
        self.pass(SETTLE_NS / 2)?;
        let end_ns = self.machines.network.now_ns() + self.settings.chaos_ns;
        while self.machines.network.now_ns() < end_ns {
            let wait_ns = self.machines.rng.between(1, self.settings.fault_every_ns);
            self.pass(wait_ns)?;
            self.inject_fault(has_rollbacks)?;
        }
        self.machines.network.heal();
        self.machines.report(&TraceEvent::Healed);
        self.start_all();
        self.pass(2 * SETTLE_NS)?;
        let last_value = self.machines.last_value;
        self.pass(10 * STEP_NS)?;
        self.oracle.check_end(&self.machines, last_value)
    }

    /// Lets time pass, while clients write through every process.
    fn pass(&mut self, time_ns: u64) -> Result<(), Finding> {
        let end_ns = self.machines.network.now_ns() + time_ns;
        while self.machines.network.now_ns() < end_ns {
            self.machines.send_requests();
            self.machines.write_through_followers();
            let network = &mut self.machines.network;
            network.run_until(end_ns.min(network.now_ns() + STEP_NS));
            self.oracle.check(&self.machines)?;
        }
        Ok(())
    }

    fn inject_fault(&mut self, has_rollbacks: bool) -> Result<(), Finding> {
        let kind = self.machines.rng.below(20);
        let machines = self.draw_machines();
        self.drawn_faults += 1;
        let fault = if kind < 18 { Fault::Crash } else { Fault::Split };
        if self.settings.skipped_faults.contains(self.drawn_faults, fault) {
            return Ok(());
        }
        self.counters.faults += 1;
        match kind {
            0..=2 => self.counters.crashes += u64::from(self.machines.kill(machines[0])),
            3..=6 => self.copy_folders(&machines)?,
            7..=8 => machines.iter().for_each(|machine| self.start_beside(*machine)),
            9 => self.machines.kill_outsiders(),
            10..=11 if has_rollbacks => self.roll_back(&machines)?,
            12..=13 if has_rollbacks => self.put_back_originals()?,
            18 => self.machines.split(&machines, self.drawn_faults),
            19 => self.machines.split(&[], self.drawn_faults),
            _ => self.start_all(),
        }
        Ok(())
    }

    /// One, several or all machines, in a random order.
    fn draw_machines(&mut self) -> Vec<NodeId> {
        let mut machines = Vec::from_iter(self.machines.all());
        let rng = &mut self.machines.rng;
        machines.sort_by_cached_key(|_| rng.next());
        let count = *rng.pick(&[1, 1, 2, machines.len()]).expect("the list is not empty");
        machines.truncate(count);
        machines
    }

    fn start_all(&mut self) {
        self.machines.all().for_each(|machine| self.start(machine));
    }

    fn start(&mut self, machine: NodeId) {
        if self.machines.network.node(machine).is_none() {
            self.machines.start(machine, false);
            self.oracle.note_start(&self.machines, machine);
        }
    }

    /// Copies folders one after the other, while writes go on.
    fn copy_folders(&mut self, machines: &[NodeId]) -> Result<(), Finding> {
        let pause_ns = self.machines.rng.between(0, 10) * STEP_NS;
        for machine in machines {
            let folder = self.machines.folder(*machine).cloned();
            self.copies.entry(*machine).or_default().extend(folder);
            self.report("copy of a folder", *machine, String::new());
            self.pass(pause_ns)?;
        }
        Ok(())
    }

    /// The latest copy of a machine's folder, or sometimes an older one.
    fn draw_copy(&mut self, machine: NodeId) -> Option<Folder> {
        let copies = self.copies.get(&machine)?;
        let rng = &mut self.machines.rng;
        if rng.ratio(2, 3) { copies.last().cloned() } else { rng.pick(copies).cloned() }
    }

    fn start_beside(&mut self, machine: NodeId) {
        if let Some(copy) = self.draw_copy(machine) {
            let outsider = self.machines.start_outsider(machine, copy);
            self.oracle.outsiders += 1;
            self.report("copy beside its original", machine, format!("it runs as {outsider}"));
        }
    }

    fn roll_back(&mut self, machines: &[NodeId]) -> Result<(), Finding> {
        for machine in machines.iter().copied() {
            let Some(copy) = self.draw_copy(machine) else { continue };
            self.report("old copy of a disk", machine, String::new());
            let replaced = self.machines.replace_folder(machine, copy);
            self.originals.entry(machine).or_insert(replaced);
            self.oracle.note_rollback(machine);
        }
        self.pass(RESTORE_NS)?;
        machines.iter().for_each(|machine| self.start(*machine));
        Ok(())
    }

    /// Corrects the mistake of mounting copies.
    fn put_back_originals(&mut self) -> Result<(), Finding> {
        for (machine, original) in std::mem::take(&mut self.originals) {
            self.report("original folder", machine, "it is put back".into());
            self.machines.replace_folder(machine, original);
            self.oracle.note_original(machine);
        }
        self.pass(RESTORE_NS)?;
        self.start_all();
        Ok(())
    }

    fn report(&mut self, kind: &'static str, machine: NodeId, text: String) {
        let fault = self.drawn_faults;
        self.machines.report(&TraceEvent::FaultBegins {
            fault,
            kind,
            nodes: vec![machine],
            change: FaultChange::Other,
            details: text.into(),
        });
    }
}
