//! [`Fault`]: the kinds of injected faults, each with its name and how often it is drawn.

use alloc::{collections::BTreeSet, string::String};
use core::{fmt, str::FromStr};

use kernel::Rng;

/// Defines the kinds and their weights from one list of `field: Variant, "name", largest weight;`. A name after
/// `|` is an alias, which earlier versions wrote in commands and links.
macro_rules! faults {
    ($($(#[$doc:meta])* $field:ident: $kind:ident, $name:literal $(| $former:literal)?, $most:literal;)*) => {
        /// A kind of injected fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Fault {
            $($(#[$doc])* $kind,)*
        }

        impl Fault {
            /// All kinds, in the order in which their weights are drawn.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$kind),*];

            /// Its name on a command line.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            fn named(name: &str) -> Option<Self> {
                match name {
                    $($name $(| $former)? => Some(Self::$kind),)*
                    _ => None,
                }
            }

            /// The largest weight that a seed draws for it.
            const fn weight_max(self) -> u64 {
                match self {
                    $(Self::$kind => $most,)*
                }
            }
        }

        /// How often each kind of fault is drawn, relative to the others.
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct FaultWeights {
            $($(#[$doc])* pub $field: u64,)*
        }

        impl FaultWeights {
            /// The weight of a kind.
            #[must_use]
            pub const fn of(&self, fault: Fault) -> u64 {
                match fault {
                    $(Fault::$kind => self.$field,)*
                }
            }

            /// A mutable reference to the weight of a kind.
            pub const fn of_mut(&mut self, fault: Fault) -> &mut u64 {
                match fault {
                    $(Fault::$kind => &mut self.$field,)*
                }
            }
        }
    };
}

// New kinds come last, so that the weights of the others are drawn as before.
faults! {
    /// One computer crashes and starts again.
    crash: Crash, "crash", 10;
    /// All computers crash at the same moment.
    power_cut: PowerCut, "power-cut", 3;
    /// One process is paused for a while.
    pause: Pause, "pause", 6;
    /// One node is isolated.
    isolate: Isolate, "isolate", 6;
    /// The nodes are split into two groups.
    split: Split, "split", 6;
    /// The nodes are split into two groups, and only one node can reach both.
    bridge: Bridge, "bridge", 4;
    /// Each node can reach only its two neighbours.
    ring: Ring, "ring", 3;
    /// The leader can reach only a few nodes, and perhaps crashes at its next write or a while later.
    isolate_leader: IsolateLeader, "partition-leader" | "harass", 20;
    /// Random links are cut in one direction.
    one_way: OneWay, "one-way", 6;
    /// One disk stalls for a while.
    disk_stall: DiskStall, "disk-stall" | "stall", 4;
    /// One disk has no room for new files for a while.
    disk_full: DiskFull, "disk-full" | "full", 3;
    /// One write or flush fails; the node must stop.
    disk_failure: DiskFailure, "disk-failure", 3;
    /// The membership changes.
    change: Change, "membership-change" | "change", 10;
    /// A transfer of leadership is requested.
    transfer: Transfer, "transfer", 5;
    /// A state machine's fields are dropped and rebuilt from the tables.
    rebuild: Rebuild, "rebuild", 3;
    /// Messages from or to one node are delayed.
    delay_node: DelayNode, "reorder-node" | "murk", 12;
    /// Each node gets a fault that begins when it becomes a candidate or the leader, writes or commits.
    on_trigger: OnTrigger, "triggered-fault" | "ambush", 20;
    /// For a while, each new leader is isolated at once.
    isolate_new_leaders: IsolateNewLeaders, "partition-every-leader" | "haunt", 15;
    /// Several membership changes are requested at once, from several nodes.
    change_burst: ChangeBurst, "membership-burst" | "burst", 5;
    /// A durable bit of a log flips, or a file vanishes.
    disk_corruption: DiskCorruption, "bit-rot" | "rot", 6;
    /// A disk is replaced by an empty one.
    disk_replacement: DiskReplacement, "disk-wipe" | "wipe", 3;
    /// A clock jumps.
    clock_jump: ClockJump, "clock-jump" | "leap", 4;
    /// The tables are flushed, so that the log can be compacted.
    flush_tables: FlushTables, "compact", 4;
    /// All messages are delayed, and perhaps the leader crashes.
    delay_all: DelayAll, "reorder-all" | "fog", 8;
    /// Leadership is transferred again and again.
    transfer_storm: TransferStorm, "transfer-storm" | "storm", 8;
    /// A follower's disk stalls, and the leader crashes. When the follower becomes a candidate, it crashes too and
    /// loses its unflushed data.
    unflushed_candidate: UnflushedCandidate, "lost-vote" | "amnesia", 8;
    /// A leader's disk stalls. Only one follower receives the leader's entries, and the leader crashes before they are
    /// on its own disk. The follower's acknowledgements arrive late.
    unflushed_leader: UnflushedLeader, "stale-ack" | "ghost", 8;
    /// Leadership is transferred to a node, which is isolated when it becomes a candidate.
    isolate_candidate: IsolateCandidate, "isolate-candidate" | "estrange", 8;
    /// Heartbeats of a leader arrive when it leads again, in a later term. Then another node leads, and the old leader
    /// may not learn of it.
    late_heartbeats: LateHeartbeats, "stale-heartbeat" | "echo", 8;
}

impl FaultWeights {
    /// Draws a mix: half of the time a few kinds that happen often, otherwise all kinds, each left out half of the
    /// time.
    pub(crate) fn draw(rng: &mut Rng) -> Self {
        let mut weights = Self::default();
        if rng.ratio(1, 2) {
            for _ in 0..rng.between(1, 4) {
                let fault = *rng.pick(&Fault::ALL).expect("there are kinds");
                *weights.of_mut(fault) = rng.between(1, 4);
            }
            return weights;
        }
        for fault in Fault::ALL {
            if rng.ratio(1, 2) {
                *weights.of_mut(fault) = rng.between(1, fault.weight_max());
            }
        }
        weights
    }

    /// Draws a kind, unless all weights are 0.
    pub(crate) fn pick(&self, rng: &mut Rng) -> Option<Fault> {
        let total = Fault::ALL.into_iter().map(|fault| self.of(fault)).sum();
        if total == 0 {
            return None;
        }
        let mut drawn = rng.below(total);
        Fault::ALL.into_iter().find(|fault| {
            let weight = self.of(*fault);
            let is_hit = drawn < weight;
            drawn = drawn.saturating_sub(weight);
            is_hit
        })
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}

impl FromStr for Fault {
    type Err = UnknownFault;

    fn from_str(name: &str) -> Result<Self, UnknownFault> {
        Self::named(name).ok_or_else(|| UnknownFault(name.into()))
    }
}

/// The error for an unknown fault name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownFault(String);

impl fmt::Display for UnknownFault {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "`{}` is not a kind of fault; choose from:", self.0)?;
        Fault::ALL.into_iter().try_for_each(|fault| write!(formatter, " {fault}"))
    }
}

impl core::error::Error for UnknownFault {}

/// Faults that are drawn and then skipped. This makes a run smaller while the rest of it stays as it was drawn.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SkippedFaults {
    /// Kinds that are skipped.
    pub kinds: BTreeSet<Fault>,
    /// Single faults that are skipped, by their number in the order in which they are drawn, from 1.
    pub numbers: BTreeSet<u64>,
    /// All faults after this number are skipped.
    pub after: Option<u64>,
}

impl SkippedFaults {
    /// True if the fault with this number and of this kind is skipped.
    #[must_use]
    pub fn contains(&self, number: u64, fault: Fault) -> bool {
        self.kinds.contains(&fault)
            || self.numbers.contains(&number)
            || self.after.is_some_and(|last| number > last)
    }
}

#[cfg(test)]
mod tests {
    use super::{Fault, FaultWeights, SkippedFaults};
    use alloc::string::ToString;
    use kernel::Rng;

    #[test]
    fn every_kind_is_parsed_from_its_name() {
        for fault in Fault::ALL {
            assert_eq!(fault.name().parse(), Ok(fault));
        }
        let unknown = "earthquake".parse::<Fault>().expect_err("there is none");
        assert!(
            unknown
                .to_string()
                .starts_with("`earthquake` is not a kind of fault; choose from: crash power-cut")
        );
    }

    #[test]
    fn only_kinds_with_a_weight_are_picked() {
        let weights = FaultWeights { pause: 1, ring: 3, ..FaultWeights::default() };
        let mut rng = Rng::new(5);
        let mut count = |fault| (0..400).filter(|_| weights.pick(&mut rng) == Some(fault)).count();
        assert!(
            (60..140).contains(&count(Fault::Pause)) && (260..340).contains(&count(Fault::Ring))
        );
        assert_eq!(FaultWeights::default().pick(&mut rng), None);
    }

    #[test]
    fn a_fault_is_skipped_by_kind_by_number_or_after_the_last_one() {
        let kinds = [Fault::Pause].into();
        let skipped = SkippedFaults { kinds, numbers: [3].into(), after: Some(5) };
        let happens = |number| !skipped.contains(number, Fault::Crash);
        assert_eq!([1, 3, 5, 6].map(happens), [true, false, true, false]);
        assert!(skipped.contains(1, Fault::Pause));
    }
}
