//! [`Usage`]: what a node uses; and [`Stall`]: for how long it has made no progress.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use crate::{
    connection::size_text,
    limits::{CHECK_INTERVAL, Limits},
    os::measure::{is_runnable, measure},
    process::Process,
};

/// If it is unknown whether a node is waiting for a CPU, its time limit is multiplied by this factor.
const MARGIN: u32 = 4;

/// The resource usage of a node and all its descendants. The list of processes is empty if the system cannot measure
/// them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    /// The ids of its processes.
    pub(crate) processes: Vec<u32>,
    pub(crate) memory_bytes: u64,
    pub(crate) cpu: Duration,
}

impl Usage {
    pub(crate) fn of(node: &Process) -> Self {
        measure(&[node]).remove(0)
    }

    /// The kind of misbehaviour and what the node does, if it has too many processes or uses too much memory.
    pub(crate) fn excess(&self, limits: &Limits) -> Option<(&'static str, String)> {
        let Limits { processes, memory_bytes, .. } = *limits;
        if self.processes.len() > processes {
            let text = format!(
                "has more than {processes} processes. Use threads or timers instead of forking."
            );
            return Some(("fork", text));
        }
        (self.memory_bytes > memory_bytes).then(|| {
            let size = size_text(memory_bytes);
            ("memory", format!("uses more than {size} of memory. Does a list grow forever?"))
        })
    }
}

/// How long a node has made no progress through its own fault.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stall {
    cpu_before: Option<Duration>,
    /// The time in which it has computed.
    pub(crate) computing: Duration,
    /// The time in which all of the node's threads were blocked. It is measured by counting checks, so it does not
    /// advance while the lab is stopped.
    pub(crate) blocked: Duration,
    /// The time in which it could not be measured.
    unmeasured: Duration,
}

impl Stall {
    /// Adds the interval since the last check.
    pub(crate) fn extend(&mut self, usage: &Usage) {
        let Some(before) = self.cpu_before.replace(usage.cpu) else { return };
        self.computing += usage.cpu.saturating_sub(before);
        if usage.processes.is_empty() {
            self.unmeasured += CHECK_INTERVAL;
            return;
        }
        self.blocked += match is_runnable(&usage.processes) {
            Some(false) => CHECK_INTERVAL,
            None if usage.cpu <= before => CHECK_INTERVAL / MARGIN,
            _ => Duration::ZERO,
        };
    }

    /// True if the node is known to have been blocked for longer than `limit`, and has not computed for that long.
    pub(crate) fn is_blocked(&self, limit: Duration) -> bool {
        self.blocked >= limit && self.computing < limit
    }

    /// Says what the node has done, if it has stalled for longer than `limit`.
    pub(crate) fn beyond(&self, limit: Duration) -> Option<String> {
        let times = [
            ("has computed", self.computing, limit),
            ("has been blocked", self.blocked, limit),
            ("has run", self.unmeasured, limit.saturating_mul(MARGIN)),
        ];
        let (what, _, limit) = times.into_iter().find(|(_, time, limit)| time >= limit)?;
        Some(format!("{what} for {} s", limit.as_secs_f64()))
    }
}

/// The processor time that a node has used beyond what its turns allow. Quick turns reduce it, but not below zero.
#[derive(Clone, Debug, Default)]
pub(crate) struct Overrun {
    /// The node's CPU time at the last measurement, and the CPU time allowed for its turns since then.
    measured: Option<Duration>,
    pub(crate) allowed: Duration,
    pub(crate) time: Duration,
}

impl Overrun {
    /// Adds the interval since the last check.
    pub(crate) fn extend(&mut self, cpu: Duration) {
        let allowed = std::mem::take(&mut self.allowed);
        if let Some(before) = self.measured.replace(cpu) {
            self.time = (self.time + cpu.saturating_sub(before)).saturating_sub(allowed);
        }
    }
}

/// The processor time of timer turns that took much longer than all earlier ones of their node, as when timers double.
///
/// An [`Overrun`] detects this too late: the message turns in between compensate for it, and it is lost when the
/// process ends. So all nodes of a program share this total. A single slow turn, or slow turns of constant length, add
/// nothing to it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Growth {
    total_ms: Arc<AtomicU64>,
    longest: Duration,
}

impl Growth {
    /// Adds the [`Stall::computing`] of a timer turn, which may be up to one check interval too low. Returns the total
    /// if it grew.
    pub(crate) fn extend(&mut self, computing: Duration) -> Option<Duration> {
        let has_grown =
            self.longest >= CHECK_INTERVAL / 2 && computing > self.longest * 3 / 2 + CHECK_INTERVAL;
        self.longest = self.longest.max(computing);
        let ms = has_grown.then_some(computing.as_millis() as u64)?;
        Some(Duration::from_millis(self.total_ms.fetch_add(ms, Ordering::Relaxed) + ms))
    }
}

#[cfg(test)]
mod tests {
    use super::{CHECK_INTERVAL, Duration, Growth, Overrun, Stall, Usage};

    const LIMIT: Duration = Duration::from_secs(1);

    /// The stall report for a node whose CPU time grows by `step` between checks, and whether the node counts as
    /// blocked.
    fn blame(processes: &[u32], step: Duration) -> (String, bool) {
        let mut stall = Stall::default();
        let mut checks = (0..100).map(|check| {
            stall.extend(&Usage {
                processes: processes.to_vec(),
                memory_bytes: 0,
                cpu: step * check,
            });
            Some((stall.beyond(LIMIT)?, stall.is_blocked(LIMIT)))
        });
        checks.find_map(|blame| blame).unwrap()
    }

    #[test]
    fn quick_turns_offset_earlier_slow_turns_but_earn_no_credit_for_later_ones() {
        let mut overrun = Overrun::default();
        let ms = Duration::from_millis;
        let times =
            [(9000, 1), (9500, 1), (9600, 20), (9700, 978), (10_000, 1)].map(|(cpu, turns)| {
                overrun.allowed += ms(10) * turns;
                overrun.extend(ms(cpu));
                overrun.time
            });
        assert_eq!(times, [0, 490, 390, 0, 290].map(ms));
    }

    #[test]
    fn only_turns_that_keep_getting_longer_count_towards_the_total_of_all_nodes() {
        let of_program = Growth::default();
        let totals = |turns_ms: &[u64]| -> Vec<u128> {
            let mut node = of_program.clone();
            let totals = turns_ms.iter().filter_map(|ms| node.extend(Duration::from_millis(*ms)));
            totals.map(|total| total.as_millis()).collect()
        };
        assert_eq!(totals(&[0, 10, 900, 0, 800, 1100, 20]), []);
        assert_eq!(totals(&[100, 0, 300, 0, 700]), [300, 1000]);
        assert_eq!(totals(&[100, 300]), [1300]);
    }

    #[test]
    fn a_node_is_reported_as_blocked_only_if_its_cpu_time_was_measured() {
        let unknown_to_the_system = [u32::MAX];
        assert_eq!(blame(&[], Duration::ZERO), ("has run for 4 s".into(), false));
        assert_eq!(
            blame(&unknown_to_the_system, CHECK_INTERVAL),
            ("has computed for 1 s".into(), false)
        );
        assert_eq!(
            blame(&unknown_to_the_system, Duration::ZERO),
            ("has been blocked for 1 s".into(), true)
        );
    }
}
