//! Counters of this node for `INFO`, `LATENCY HISTOGRAM` and monitoring programs.

use std::{
    collections::{BTreeMap, VecDeque},
    mem::size_of,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use store::{
    Lookups, RespItem,
    commands::{COMMAND_TABLE, CommandSpec},
};

/// The number of samples over which rates are averaged, and the interval between samples.
const SAMPLES: usize = 16;
pub(super) const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);

/// The combined replies of several commands are searched for errors only if they have at most this many bytes.
const SEARCHED_BYTES_MAX: usize = 64 << 10;

/// The maximum number of error kinds that are counted separately.
const ERROR_KINDS_MAX: usize = 128;

/// Bucket `n` of a histogram counts commands that took less than `2^n` microseconds.
const BUCKETS: usize = 32;

/// The counters of a command.
#[derive(Debug, Default)]
pub(super) struct CommandStats {
    pub(super) calls: AtomicU64,
    pub(super) ns: AtomicU64,
    /// The number of calls that were refused before they ran.
    pub(super) rejected: AtomicU64,
    /// The number of calls that returned an error.
    pub(super) failed: AtomicU64,
    histogram: [AtomicU64; BUCKETS],
}

/// Counters of this node since its start.
#[derive(Debug)]
pub(super) struct Stats {
    commands: Vec<CommandStats>,
    errors: Mutex<BTreeMap<String, u64>>,
    pub(super) connections: AtomicU64,
    pub(super) command_count: AtomicU64,
    pub(super) input_bytes: AtomicU64,
    pub(super) output_bytes: AtomicU64,
    pub(super) hits: AtomicU64,
    pub(super) misses: AtomicU64,
    samples: Mutex<VecDeque<Sample>>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    at: Instant,
    commands: u64,
    input_bytes: u64,
    output_bytes: u64,
}

/// Commands and bytes per second.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rates {
    pub(super) commands: u64,
    pub(super) input_bytes: u64,
    pub(super) output_bytes: u64,
}

/// The index of a command in the table.
pub(super) fn index_of(spec: &'static CommandSpec) -> usize {
    let offset = std::ptr::from_ref(spec).addr() - COMMAND_TABLE.as_ptr().addr();
    offset / size_of::<CommandSpec>()
}

/// The index of a command in the table as a `u16`, for lists of commands.
pub(super) fn short_index_of(spec: &'static CommandSpec) -> u16 {
    u16::try_from(index_of(spec)).expect("there are some hundred commands")
}

impl Default for Stats {
    fn default() -> Self {
        Self {
            commands: COMMAND_TABLE.iter().map(|_| CommandStats::default()).collect(),
            errors: Mutex::default(),
            connections: AtomicU64::default(),
            command_count: AtomicU64::default(),
            input_bytes: AtomicU64::default(),
            output_bytes: AtomicU64::default(),
            hits: AtomicU64::default(),
            misses: AtomicU64::default(),
            samples: Mutex::default(),
        }
    }
}

impl Stats {
    /// Counts commands that were executed together, and the errors among their replies.
    pub(super) fn record(&self, commands: &[u16], took: Duration, replies: &[u8]) {
        let count = u64::try_from(commands.len().max(1)).unwrap_or(u64::MAX);
        let ns = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX) / count;
        let bucket = (u64::BITS - (ns / 1000).leading_zeros()) as usize;
        for equal in commands.chunk_by(u16::eq) {
            let stats = &self.commands[usize::from(equal[0])];
            let calls = equal.len() as u64;
            stats.calls.fetch_add(calls, Ordering::Relaxed);
            stats.ns.fetch_add(ns * calls, Ordering::Relaxed);
            stats.histogram[bucket.min(BUCKETS - 1)].fetch_add(calls, Ordering::Relaxed);
        }
        if let [command] = commands {
            if replies.starts_with(b"-") {
                self.record_error(*command, replies);
            }
        } else if replies.len() <= SEARCHED_BYTES_MAX && replies.contains(&b'-') {
            let mut rest = replies;
            for command in commands {
                if rest.starts_with(b"-") {
                    self.record_error(*command, rest);
                } else if rest.is_empty() {
                    break;
                }
                RespItem::skip(&mut rest);
            }
        }
    }

    fn record_error(&self, command: u16, reply: &[u8]) {
        self.commands[usize::from(command)].failed.fetch_add(1, Ordering::Relaxed);
        self.count_error(reply);
    }

    /// Counts an error by its code, which is the first word.
    pub(super) fn count_error(&self, reply: &[u8]) {
        let text = reply.strip_prefix(b"-").unwrap_or(reply);
        let end = text.iter().position(|byte| !byte.is_ascii_uppercase()).unwrap_or(text.len());
        let code = String::from_utf8_lossy(&text[..end]).into_owned();
        let mut errors = self.errors();
        let is_known = errors.contains_key(&code) || errors.len() < ERROR_KINDS_MAX;
        *errors.entry(if is_known { code } else { "ERR".to_owned() }).or_default() += 1;
    }

    /// Counts a command that was refused before it ran.
    pub(super) fn record_rejection(&self, spec: &'static CommandSpec) {
        self.commands[index_of(spec)].rejected.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn record_lookups(&self, lookups: Lookups) {
        self.hits.fetch_add(lookups.hits, Ordering::Relaxed);
        self.misses.fetch_add(lookups.misses, Ordering::Relaxed);
    }

    pub(super) fn errors(&self) -> MutexGuard<'_, BTreeMap<String, u64>> {
        self.errors.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The commands that were used, with their counters.
    pub(super) fn used_commands(
        &self,
    ) -> impl Iterator<Item = (&'static CommandSpec, &CommandStats)> {
        let is_used = |(_, stats): &(&CommandSpec, &CommandStats)| {
            stats.calls.load(Ordering::Relaxed) + stats.rejected.load(Ordering::Relaxed) > 0
        };
        COMMAND_TABLE.iter().zip(&self.commands).filter(is_used)
    }

    /// Sets all counters to zero (`CONFIG RESETSTAT`).
    pub(super) fn reset(&self) {
        for stats in &self.commands {
            let counters = [&stats.calls, &stats.ns, &stats.rejected, &stats.failed];
            counters
                .into_iter()
                .chain(&stats.histogram)
                .for_each(|counter| counter.store(0, Ordering::Relaxed));
        }
        let counters = [
            &self.connections,
            &self.command_count,
            &self.input_bytes,
            &self.output_bytes,
            &self.hits,
            &self.misses,
        ];
        counters.into_iter().for_each(|counter| counter.store(0, Ordering::Relaxed));
        self.errors().clear();
        self.samples.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    /// Takes a sample for the rates. To be called every [`SAMPLE_INTERVAL`].
    pub(super) fn sample(&self) {
        let sample = Sample {
            at: Instant::now(),
            commands: self.command_count.load(Ordering::Relaxed),
            input_bytes: self.input_bytes.load(Ordering::Relaxed),
            output_bytes: self.output_bytes.load(Ordering::Relaxed),
        };
        let mut samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        if samples.len() == SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
    }

    pub(super) fn rates(&self) -> Rates {
        let samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        let (Some(first), Some(last)) = (samples.front(), samples.back()) else {
            return Rates::default();
        };
        let ms = u64::try_from((last.at - first.at).as_millis()).unwrap_or(u64::MAX).max(1);
        let per_second = |first: u64, last: u64| last.saturating_sub(first) * 1000 / ms;
        Rates {
            commands: per_second(first.commands, last.commands),
            input_bytes: per_second(first.input_bytes, last.input_bytes),
            output_bytes: per_second(first.output_bytes, last.output_bytes),
        }
    }
}

impl CommandStats {
    /// For each used bucket its upper limit in microseconds, and how many commands took at most that long.
    pub(super) fn histogram(&self) -> Vec<(u64, u64)> {
        let mut sum = 0;
        let counts = self.histogram.iter().map(|count| count.load(Ordering::Relaxed));
        let buckets = counts.enumerate().filter(|(_, count)| *count > 0);
        let add = |(bucket, count)| {
            sum += count;
            (1_u64 << bucket, sum)
        };
        buckets.map(add).collect()
    }

    /// A latency percentile in microseconds. The percentile is given in thousandths.
    pub(super) fn percentile(&self, thousandths: u64) -> u64 {
        let histogram = self.histogram();
        let all = histogram.last().map_or(0, |(_, count)| *count);
        let found = histogram.iter().find(|(_, count)| count * 1000 >= all * thousandths);
        found.map_or(0, |(us, _)| *us)
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::atomic::Ordering, time::Duration};

    use store::commands::{COMMAND_TABLE, lookup_command};

    use super::{Stats, index_of};

    #[test]
    fn commands_and_their_errors_are_counted() {
        let index =
            |name: &str| u16::try_from(index_of(lookup_command(name.as_bytes()).unwrap())).unwrap();
        assert!(COMMAND_TABLE.iter().enumerate().all(|(index, spec)| index_of(spec) == index));
        let stats = Stats::default();
        let get = index("get");
        let set = index("set");
        let replies = b"*1\r\n$2\r\n-a\r\n-WRONGTYPE no\r\n+OK\r\n";
        stats.record(&[get, get, set], Duration::from_micros(30), replies);
        stats.record(&[set], Duration::from_micros(100), b"-OOM full\r\n");
        let used: Vec<_> = stats
            .used_commands()
            .map(|(spec, stats)| {
                let counts =
                    [&stats.calls, &stats.failed].map(|counter| counter.load(Ordering::Relaxed));
                (spec.name, counts, stats.histogram())
            })
            .collect();
        let expected = [("get", [2, 1], vec![(16, 2)]), ("set", [2, 1], vec![(16, 1), (128, 2)])];
        assert_eq!(used, expected);
        let errors: Vec<_> =
            stats.errors().iter().map(|(code, count)| (code.clone(), *count)).collect();
        assert_eq!(errors, [("OOM".to_owned(), 1), ("WRONGTYPE".to_owned(), 1)]);
    }
}
