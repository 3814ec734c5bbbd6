//! [`Counters`]: how often things happened in a run. They show what it has tested.

use core::fmt;

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident: $label:literal,)*) => {
        /// How often things happened in a run.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Counters {
            $($(#[$doc])* pub $name: u64,)*
        }

        impl Counters {
            /// Each counter's name and value.
            #[must_use]
            pub const fn each(&self) -> [(&'static str, u64); [$($label),*].len()] {
                [$(($label, self.$name)),*]
            }

            /// Adds the counters of another run.
            pub const fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)*
            }
        }
    };
}

counters! {
    /// Events handled.
    events: "events",
    /// Milliseconds of virtual time.
    virtual_ms: "virtual milliseconds",
    /// Times that a node became a candidate.
    elections: "elections",
    /// Times that a node became the leader.
    leaders: "leaders elected",
    /// Entries committed.
    committed: "entries committed",
    /// Times that the end of a log was truncated.
    truncations: "log truncations",
    /// Times that a log was compacted.
    compactions: "compactions",
    /// Snapshots installed.
    snapshots: "snapshots installed",
    /// Entries read back from a log.
    fetches: "log reads",
    /// Flushes of tables to disk.
    flushes: "table flushes",
    /// Runs whose tables are in a real storage engine over simulated files.
    real_storage: "runs on redb",
    /// Flushes into a real storage engine.
    real_storage_flushes: "redb flushes",
    /// Crashes while a real storage engine made something durable.
    crashes_in_flush: "crashes during a redb flush",
    /// Processes that ended because a file of a real storage engine failed.
    real_storage_failures: "redb I/O errors",
    /// Batches that logs wrote.
    batches: "log batches",
    /// Faults of all kinds.
    faults: "random faults",
    /// Processes that crashed.
    crashes: "crashes",
    /// Crashes of all computers at once.
    power_cuts: "power cuts",
    /// Processes that ended because a write failed.
    disk_failures: "disk failures",
    /// Disks that were full for a while.
    full_disks: "full disks",
    /// Disks that stalled for a while.
    disk_stalls: "disk stalls",
    /// Batches that a crash cut short and recovery removed.
    torn_tails: "torn writes",
    /// Recoveries that could not tell whether acknowledged data was lost.
    uncertain_tails: "uncertain log tails",
    /// Replicas whose log was damaged beyond repair.
    lost_disks: "replicas lost",
    /// Processes that were paused.
    pauses: "pauses",
    /// Links cut.
    cuts: "partitions",
    /// Messages sent.
    messages: "messages",
    /// Messages lost at random.
    lost: "messages lost",
    /// Messages that arrived twice.
    copied: "messages duplicated",
    /// Messages that were delayed for a long time.
    delayed: "messages delayed",
    /// Messages that arrived after their sender's process had ended.
    from_ended_processes: "messages of crashed nodes",
    /// Membership changes that were done.
    changes: "membership changes",
    /// Leadership transfers requested.
    transfers: "leadership transfers",
    /// Times that messages on some links began to be delayed.
    delayed_links: "reorderings",
    /// Times that leadership was transferred again and again.
    transfer_storms: "transfer storms",
    /// Times that a follower was set up to crash as a candidate, with unflushed data.
    unflushed_candidates: "lost votes",
    /// Leaders that crashed when a follower had entries that their own disk lacked.
    unflushed_leaders: "stale acks",
    /// Members that were isolated as candidates, in a later term than the leader.
    isolated_candidates: "isolated candidates",
    /// Leaders whose heartbeats were delayed until they led again.
    late_heartbeats: "stale heartbeats",
    /// Faults that were triggered.
    triggered_faults: "triggered faults",
    /// Times that several membership changes were requested at once.
    change_bursts: "membership bursts",
    /// Logs that lost a durable bit or file.
    corrupted_disks: "logs with bit rot",
    /// Disks replaced by empty ones.
    replaced_disks: "disks wiped",
    /// Steps by which lost replicas were replaced.
    repairs: "repair steps",
    /// Entries with a bit that flipped in memory.
    memory_flips: "bits flipped in memory",
    /// Clocks that jumped.
    clock_jumps: "clock jumps",
    /// Flushes of tables at a random time.
    forced_flushes: "forced flushes",
    /// Trials in which a majority had to work without the other nodes.
    minority_trials: "majority checks",
    /// State machines whose fields were dropped and rebuilt.
    rebuilds: "state machines rebuilt",
    /// Commands that exceeded their work limit and were rolled back.
    rolled_back: "commands rolled back",
    /// Reads with a response.
    reads: "reads",
    /// Writes of all kinds that were done.
    writes: "writes",
    /// Compare-and-sets that found another value.
    mismatches: "compare-and-set failures",
    /// Operations refused.
    refused: "operations refused",
    /// Operations of unknown outcome.
    unknown: "unknown outcomes",
    /// Operations retried in a session.
    repeats: "retries in a session",
}

impl fmt::Display for Counters {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (name, count) in self.each() {
            writeln!(formatter, "{count:>12}  {name}")?;
        }
        Ok(())
    }
}
