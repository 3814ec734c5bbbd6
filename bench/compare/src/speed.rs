//! [`Speed`]: the figures that every comparison has for a load.

use crate::table::median;

/// One measurement of one server.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    /// What the clients do.
    pub(crate) what: &'static str,
    pub(crate) clients: usize,
    /// The pipeline depth: how many requests each client sends at a time.
    pub(crate) pipeline: usize,
    pub(crate) speed: Speed,
    /// The server's memory use, disk usage and bytes written, in MiB, if they were measured.
    pub(crate) usage_mib: Option<[f64; 3]>,
}

impl Sample {
    /// A measurement of clients that send one request at a time.
    pub(crate) const fn new(what: &'static str, clients: usize, speed: Speed) -> Self {
        Self { what, clients, pipeline: 1, speed, usage_mib: None }
    }
}

/// How a server handles a load.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Speed {
    pub(crate) per_second: f64,
    pub(crate) p50_ms: f64,
    pub(crate) p99_ms: f64,
    /// CPU time of all processes of the server per request, in microseconds.
    pub(crate) cpu_us: f64,
}

impl Speed {
    /// The result of a closed loop, during which the server has used this CPU time.
    pub(crate) fn of(measured: &::load::Measurement, cpu_time: std::time::Duration) -> Self {
        Self {
            per_second: measured.per_second(),
            p50_ms: measured.latency_ms(0.5),
            p99_ms: measured.latency_ms(0.99),
            cpu_us: cpu_time.as_secs_f64() * 1e6 / measured.all_requests.max(1) as f64,
        }
    }

    /// The median of each figure.
    pub(crate) fn median(rounds: &[Self]) -> Self {
        let of = |figure: fn(&Self) -> f64| median(rounds.iter().map(figure));
        Self {
            per_second: of(|speed| speed.per_second),
            p50_ms: of(|speed| speed.p50_ms),
            p99_ms: of(|speed| speed.p99_ms),
            cpu_us: of(|speed| speed.cpu_us),
        }
    }
}
