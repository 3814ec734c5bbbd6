//! [`Row`]: a load, with the result of each server in each round.

use serde_json::{Value, json};

use crate::{
    speed::{Sample, Speed},
    table::{number, ratio},
};

/// The servers that take turns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Side {
    Peer,
    Valkey,
    Ours,
    /// An earlier build of ours.
    Earlier,
}

#[derive(Debug)]
pub(super) struct Row {
    pub(super) system: &'static str,
    pub(super) peer: &'static str,
    samples: Vec<(Side, Sample)>,
}

/// The lowest and the highest value.
fn range(values: impl Iterator<Item = f64>) -> (f64, f64) {
    values.fold((f64::NAN, f64::NAN), |(low, high), value| (low.min(value), high.max(value)))
}

impl Row {
    pub(super) const fn new((system, peer): (&'static str, &'static str)) -> Self {
        Self { system, peer, samples: Vec::new() }
    }

    pub(super) fn add(&mut self, side: Side, sample: Sample) {
        self.samples.push((side, sample));
    }

    /// The first sample. All samples describe the same load, so any would do.
    pub(super) fn load(&self) -> &Sample {
        &self.samples[0].1
    }

    pub(super) fn rounds(&self, side: Side) -> impl Iterator<Item = &Sample> {
        self.samples.iter().filter(move |(other, _)| *other == side).map(|(_, sample)| sample)
    }

    pub(super) fn has(&self, side: Side) -> bool {
        self.rounds(side).next().is_some()
    }

    fn rates(&self, side: Side) -> impl Iterator<Item = f64> {
        self.rounds(side).map(|sample| sample.speed.per_second)
    }

    pub(super) fn median(&self, side: Side) -> Speed {
        Speed::median(&self.rounds(side).map(|sample| sample.speed).collect::<Vec<_>>())
    }

    /// The median rate, with the lowest and the highest.
    pub(super) fn rate_with_range(&self, side: Side) -> String {
        let (low, high) = range(self.rates(side));
        format!("{} ({}–{})", number(self.median(side).per_second), number(low), number(high))
    }

    /// Our median rate divided by that of another server.
    pub(super) fn ratio_to(&self, side: Side) -> String {
        ratio(self.median(Side::Ours).per_second, self.median(side).per_second)
    }

    /// The ratio to the peer, with the lowest and the highest ratio of any round.
    pub(super) fn ratio_with_range(&self) -> String {
        let rounds = self.rates(Side::Ours).zip(self.rates(Side::Peer));
        let (low, high) = range(rounds.map(|(ours, theirs)| ours / theirs));
        format!("{} ({}–{})", self.ratio_to(Side::Peer), number(low), number(high))
    }

    /// True if our median rate is below that of the earlier build by more than the width of our range.
    pub(super) fn has_fallen(&self) -> bool {
        let (low, high) = range(self.rates(Side::Ours));
        self.median(Side::Earlier).per_second - self.median(Side::Ours).per_second > high - low
    }

    pub(super) fn describe_fall(&self) -> Option<String> {
        self.has_fallen().then(|| {
            let [before, now] = [Side::Earlier, Side::Ours].map(|side| self.rate_with_range(side));
            let system = self.system;
            let load = self.name();
            format!("{system}, {load}: the rate has fallen by more than its range, from {before} to {now}.")
        })
    }

    fn name(&self) -> String {
        let Sample { what, clients, pipeline, .. } = *self.load();
        match (self.system, clients, pipeline) {
            ("chat", ..) => what.to_owned(),
            ("queue", 1, _) => "1 connection".to_owned(),
            ("queue", ..) => format!("{clients} connections"),
            (_, 1, 1) => format!("{what}, 1 client"),
            (_, _, 1) => format!("{what}, {clients} clients"),
            _ => format!("{what}, {clients} x {pipeline}"),
        }
    }

    /// An object for each peer.
    pub(super) fn json(&self) -> Vec<Value> {
        let speed = |side| {
            let Speed { per_second, p99_ms, cpu_us, .. } = self.median(side);
            let rounds: Vec<_> = self.rates(side).collect();
            json!({ "per_second": per_second, "p99_ms": p99_ms, "cpu_us": cpu_us, "rounds": rounds })
        };
        let beside = |(side, peer)| {
            json!({
                "system": self.system, "peer": peer, "load": self.name(), "ours": speed(Side::Ours),
                "theirs": speed(side), "earlier": self.has(Side::Earlier).then(|| speed(Side::Earlier)),
                "has_fallen": self.has_fallen(),
            })
        };
        let peers = [(Side::Peer, self.peer), (Side::Valkey, "Valkey")];
        peers.into_iter().filter(|(side, _)| self.has(*side)).map(beside).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Row, Sample, Side, Speed};
    use crate::summary::tables;

    fn row(earlier: &[f64]) -> Row {
        let mut row = Row::new(("kv", "etcd"));
        for (side, rates, p99_ms, cpu_us) in [
            (Side::Ours, &[330.0, 280.0, 300.0][..], 1.0, 30.0),
            (Side::Peer, &[110.0, 280.0, 150.0], 4.0, 20.0),
            (Side::Earlier, earlier, 1.0, 30.0),
        ] {
            for &per_second in rates {
                row.add(
                    side,
                    Sample::new("put", 64, Speed { per_second, p50_ms: 0.0, p99_ms, cpu_us }),
                );
            }
        }
        row
    }

    #[test]
    fn a_line_has_the_medians_with_their_ranges() {
        let text = tables::of_part("kv", &[row(&[600.0])], 0)[0].to_string().replace(' ', "");
        let expected = "|kv,etcd|put|64|300(280–330)|2.00(1.00–3.00)|0.25|1.50|0.50,fallen|";
        assert_eq!(text.lines().last(), Some(expected));
        assert_eq!(row(&[]).json()[0]["load"], "put, 64 clients");
    }

    #[test]
    fn a_rate_counts_as_fallen_only_if_it_drops_by_more_than_its_range() {
        assert!(!row(&[]).has_fallen() && !row(&[100.0]).has_fallen());
        assert!(!row(&[900.0, 350.0, 340.0]).has_fallen());
        let text = row(&[900.0, 351.0, 100.0]).describe_fall().unwrap();
        assert!(text.ends_with("from 351 (100–900) to 300 (280–330)."), "{text}");
    }
}
