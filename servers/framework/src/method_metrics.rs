//! [`MethodMetrics`]: number, result and duration of calls for each method of a protocol such as gRPC.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use host_io::Timing;

/// Number of gRPC status codes.
const STATUS_CODES: usize = 17;

/// Metrics by method. The protocol registers its methods at the start.
#[derive(Debug, Default)]
pub struct MethodMetrics(OnceLock<BTreeMap<&'static str, Arc<MethodCalls>>>);

/// The calls of one method.
#[derive(Debug, Default)]
pub struct MethodCalls {
    /// Number of started calls.
    pub started: AtomicU64,
    /// Number of finished calls by status code.
    pub ended: [AtomicU64; STATUS_CODES],
    /// Durations of the calls.
    pub took: Timing,
}

impl MethodMetrics {
    /// Registers the methods. Only the first call has an effect.
    pub fn register(&self, methods: impl Iterator<Item = &'static str>) {
        self.0.get_or_init(|| methods.map(|method| (method, Arc::default())).collect());
    }

    /// Counts a started call. Returns the method's metrics, for recording the end of the call; `None` if the method is
    /// unknown.
    pub fn begin(&self, method: &str) -> Option<Arc<MethodCalls>> {
        let calls = self.0.get()?.get(method)?;
        calls.started.fetch_add(1, Ordering::Relaxed);
        Some(Arc::clone(calls))
    }

    /// The metrics of all methods by name.
    pub fn all(&self) -> impl Iterator<Item = (&'static str, &MethodCalls)> {
        self.0.get().into_iter().flatten().map(|(name, calls)| (*name, &**calls))
    }
}

impl MethodCalls {
    /// Counts a finished call.
    pub fn end(&self, status: usize, took: Duration) {
        self.ended[status.min(STATUS_CODES - 1)].fetch_add(1, Ordering::Relaxed);
        self.took.add(took);
    }
}

/// Bytes received and sent over connections.
#[derive(Debug, Default)]
pub struct ByteCounters {
    /// From clients.
    pub received: AtomicU64,
    /// To clients.
    pub sent: AtomicU64,
}

impl ByteCounters {
    /// Counts received bytes.
    pub fn add_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    /// Counts sent bytes.
    pub fn add_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}
