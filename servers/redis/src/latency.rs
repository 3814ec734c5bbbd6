//! `LATENCY`: how long commands take at this node, and when they were slow.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt::Write as _,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicI64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use store::{Reply, commands::CommandSpec};

use super::{
    Server,
    connection::{equals_ignoring_case, unknown_subcommand},
    stats::CommandStats,
};

/// How many samples are kept of each event.
const SAMPLES_MAX: usize = 160;

/// The height of a graph in lines, its width, and the characters of a line from the lowest value to the highest.
const GRAPH_ROWS: u64 = 4;
const GRAPH_COLUMNS: usize = 80;
const GRAPH_STEPS: [char; 3] = ['_', 'o', '#'];

/// The slow commands of a node, with one sample per event per second.
#[derive(Debug, Default)]
pub(super) struct LatencyMonitor {
    /// `latency-monitor-threshold`, in milliseconds. Nothing is noted if it is 0.
    pub(super) threshold_ms: AtomicI64,
    /// The events by name: `command`, or `fast-command` for commands that should take constant or logarithmic time.
    events: Mutex<BTreeMap<&'static str, LatencyEvent>>,
}

#[derive(Clone, Debug, Default)]
struct LatencyEvent {
    longest_ms: u64,
    samples: VecDeque<Sample>,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    /// In seconds since 1970.
    at_s: u64,
    took_ms: u64,
}

impl LatencyMonitor {
    fn events(&self) -> MutexGuard<'_, BTreeMap<&'static str, LatencyEvent>> {
        self.events.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_slow(&self, took: Duration) -> bool {
        let threshold = u64::try_from(self.threshold_ms.load(Ordering::Relaxed)).unwrap_or(0);
        threshold > 0 && took >= Duration::from_millis(threshold)
    }

    pub(super) fn add(&self, spec: &CommandSpec, took: Duration) {
        let name = if spec.has(CommandSpec::FAST) { "fast-command" } else { "command" };
        let took_ms = u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        self.events()
            .entry(name)
            .or_default()
            .add(Sample { at_s: host_io::wall_ms() / 1000, took_ms });
    }
}

impl LatencyEvent {
    fn add(&mut self, sample: Sample) {
        self.longest_ms = self.longest_ms.max(sample.took_ms);
        match self.samples.back_mut() {
            Some(last) if last.at_s == sample.at_s => {
                last.took_ms = last.took_ms.max(sample.took_ms);
            }
            _ => self.samples.push_back(sample),
        }
        if self.samples.len() > SAMPLES_MAX {
            self.samples.pop_front();
        }
    }

    /// The samples as a bar graph, with each sample's age below its bar.
    fn graph(&self, name: &str, now_s: u64) -> String {
        let values = || self.samples.iter().map(|sample| sample.took_ms);
        let low = values().min().unwrap_or(0);
        let high = values().max().unwrap_or(0);
        let mut graph = format!(
            "{name} - high {high} ms, low {low} ms (all time high {} ms)\n{}\n",
            self.longest_ms,
            "-".repeat(GRAPH_COLUMNS)
        );
        let samples: Vec<Sample> = self.samples.iter().copied().collect();
        let steps = GRAPH_STEPS.len() as u64;
        for samples in samples.chunks(GRAPH_COLUMNS) {
            for below in (0..GRAPH_ROWS).rev().map(|row| row * steps) {
                let bar = |sample: &Sample| {
                    let height = (sample.took_ms - low) * GRAPH_ROWS * steps / (high - low).max(1);
                    match height.min(GRAPH_ROWS * steps - 1).checked_sub(below) {
                        None => ' ',
                        Some(rest) => {
                            let step = usize::try_from(rest).unwrap_or(usize::MAX);
                            GRAPH_STEPS.get(step).copied().unwrap_or('|')
                        }
                    }
                };
                graph.extend(samples.iter().map(bar));
                graph.push('\n');
            }
            let ages: Vec<String> =
                samples.iter().map(|sample| age(now_s.saturating_sub(sample.at_s))).collect();
            for line in 0..ages.iter().map(String::len).max().unwrap_or(0) {
                graph.push('\n');
                graph.extend(ages.iter().map(|age| age.chars().nth(line).unwrap_or(' ')));
            }
            graph.push('\n');
        }
        graph
    }
}

fn age(seconds: u64) -> String {
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3600 => format!("{}m", seconds / 60),
        3600..86_400 => format!("{}h", seconds / 3600),
        _ => format!("{}d", seconds / 86_400),
    }
}

pub(super) fn execute(server: &Server, reply: &mut Reply, args: &[Bytes]) {
    match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
        (b"latest", []) => {
            let events = server.latency.events().clone();
            reply.list(events.len() as u64);
            for (name, LatencyEvent { longest_ms, samples }) in events {
                let last = samples.back().expect("an event has a sample");
                reply.list(4);
                reply.bulk(name.as_bytes());
                [last.at_s, last.took_ms, longest_ms]
                    .into_iter()
                    .for_each(|number| reply.length(number));
            }
        }
        (b"history", [event]) => {
            let samples = latency_event(server, event).unwrap_or_default().samples;
            reply.list(samples.len() as u64);
            for Sample { at_s, took_ms } in samples {
                reply.list(2);
                reply.length(at_s);
                reply.length(took_ms);
            }
        }
        (b"reset", names) => {
            let is_kept = |name: &str| {
                !names.is_empty() && !names.iter().any(|given| &given[..] == name.as_bytes())
            };
            let mut events = server.latency.events();
            let before = events.len();
            events.retain(|name, _| is_kept(name));
            let removed = before - events.len();
            drop(events);
            reply.length(removed as u64);
        }
        (b"doctor", []) => diagnose_latency(server, reply),
        (b"graph", [name]) => {
            let text = String::from_utf8_lossy(name).into_owned();
            match latency_event(server, name) {
                Some(event) => {
                    reply.verbatim(&event.graph(&text, host_io::wall_ms() / 1000));
                }
                None => {
                    let text = format!("ERR No samples available for event '{text}'");
                    reply.error(text.as_bytes());
                }
            }
        }
        (b"histogram", names) => write_histograms(server, reply, names),
        _ => unknown_subcommand(reply, "LATENCY", &args[1]),
    }
}

fn latency_event(server: &Server, name: &[u8]) -> Option<LatencyEvent> {
    server.latency.events().get(std::str::from_utf8(name).ok()?).cloned()
}

/// `LATENCY DOCTOR`
fn diagnose_latency(server: &Server, reply: &mut Reply) {
    let events = server.latency.events().clone();
    let threshold_ms = server.latency.threshold_ms.load(Ordering::Relaxed);
    let mut text = match (threshold_ms, events.is_empty()) {
        (0, true) => "This node does not record slow commands. To change this, send CONFIG SET \
                      latency-monitor-threshold with a number of milliseconds.\n"
            .to_owned(),
        (_, true) => format!("No command has taken {threshold_ms} ms or more.\n"),
        _ => String::new(),
    };
    for (name, LatencyEvent { longest_ms, samples }) in events {
        let sum: u64 = samples.iter().map(|sample| sample.took_ms).sum();
        let count = samples.len();
        let average = sum / samples.len().max(1) as u64;
        let _ = writeln!(
            text,
            "{name}: slow in {count} different seconds, for {average} ms on average and {longest_ms} ms at most."
        );
    }
    text += "SLOWLOG GET shows single commands. `archipel doctor` examines the cluster.\n";
    reply.verbatim(&text);
}

/// Writes the histograms of these commands, or of all that were used.
fn write_histograms(server: &Server, reply: &mut Reply, names: &[Bytes]) {
    let is_wanted = |name: &str| {
        names.is_empty() || names.iter().any(|wanted| equals_ignoring_case(wanted, name))
    };
    let histograms: Vec<_> = server
        .stats
        .used_commands()
        .filter(|(spec, _)| is_wanted(spec.name))
        .map(|(spec, stats)| (spec.name, CommandStats::histogram(stats)))
        .filter(|(_, histogram)| !histogram.is_empty())
        .collect();
    reply.map(histograms.len() as u64);
    for (name, histogram) in histograms {
        reply.bulk(name.as_bytes());
        reply.map(2);
        reply.bulk(b"calls");
        reply.length(histogram.last().map_or(0, |(_, count)| *count));
        reply.bulk(b"histogram_usec");
        reply.map(histogram.len() as u64);
        for (us, count) in histogram {
            reply.length(us);
            reply.length(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{LatencyEvent, Sample};

    #[test]
    fn a_graph_shows_the_samples_and_their_ages() {
        let mut event = LatencyEvent::default();
        for (at_s, took_ms) in [(100, 10), (100, 5), (150, 130), (190, 70)] {
            event.add(Sample { at_s, took_ms });
        }
        let graph = event.graph("command", 200);
        let lines: Vec<&str> = graph.lines().collect();
        assert_eq!(lines[0], "command - high 130 ms, low 10 ms (all time high 130 ms)");
        assert_eq!(lines[2..], [" # ", " |_", " ||", "_||", "", "151", "m00", " ss"]);
    }
}
