//! Distributed tracing: every node that works on a traced request reports spans for it.
//!
//! ```text
//!   first node    request ├───────────────────────────────────────┤
//!   the leader            log ├────┤                apply ├──┤
//!   a follower                   log ├────┤              apply ├──┤
//! ```
//! A bit of the ticket marks traced requests. The ticket is part of the request's entry, so all replicas see it and no
//! extra data is sent.

use std::{collections::VecDeque, fmt, num::NonZeroU64, sync::Arc, time::SystemTime};

use kernel::{Entry, Index, Origin, PersistNumber, Record, Ticket};
use tokio::task_local;

/// The bit of a ticket that marks a traced request.
const TRACED: u64 = 1 << 63;

task_local! {
    static CURRENT: TraceContext;
}

/// A span of the caller's trace, to which a request belongs (W3C Trace Context).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    /// The trace id.
    pub trace: u128,
    /// The span id.
    pub span: u64,
}

/// Work of this node for a request, with its start and end.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    /// The request.
    pub request: Origin,
    /// The kind of work.
    pub kind: TracedWork,
    /// The start time.
    pub started_at: SystemTime,
    /// The end time.
    pub ended_at: SystemTime,
}

/// A kind of work for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TracedWork {
    /// The node received the request and waits for its response.
    Request(Option<TraceContext>),
    /// The node writes the request's entry to its log, until it is durable.
    Log(Index),
    /// The node applies the entry, together with others of the same batch.
    Apply(Index),
}

/// Decides which requests are traced, and receives their spans.
#[derive(Clone)]
pub struct Traces {
    one_in: NonZeroU64,
    listener: Arc<dyn Fn(Span) + Send + Sync>,
}

impl Traces {
    /// Traces every `one_in`th request, and all requests made within [`with_trace_context`]. `listener` must not block.
    pub fn new(one_in: NonZeroU64, listener: impl Fn(Span) + Send + Sync + 'static) -> Self {
        Self { one_in, listener: Arc::new(listener) }
    }

    /// Creates a ticket, marked if its request is traced.
    pub(crate) fn ticket(&self, number: u64) -> Ticket {
        let is_traced =
            number.is_multiple_of(self.one_in.get()) || current_trace_context().is_some();
        Ticket(if is_traced { number | TRACED } else { number })
    }

    /// Starts the span of a request at this node. It ends when the value is dropped. `None` if the request is not
    /// traced.
    pub(crate) fn start_request(&self, request: Origin) -> Option<TracedRequest> {
        is_traced(request).then(|| {
            let started_at = SystemTime::now();
            let span = Span {
                request,
                kind: TracedWork::Request(current_trace_context()),
                started_at,
                ended_at: started_at,
            };
            TracedRequest { traces: self.clone(), span }
        })
    }

    /// Reports spans for entries that were applied since `begun`.
    pub(crate) fn report_applied(&self, entries: &[Entry], started_at: SystemTime) {
        let ended_at = SystemTime::now();
        for (index, request) in traced(entries) {
            (self.listener)(Span { request, kind: TracedWork::Apply(index), started_at, ended_at });
        }
    }
}

impl fmt::Debug for Traces {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Traces of 1 in {}", self.one_in)
    }
}

/// Traces all requests that `work` makes, as children of `context`.
pub async fn with_trace_context<T>(context: TraceContext, work: impl Future<Output = T>) -> T {
    CURRENT.scope(context, work).await
}

/// The context that [`with_trace_context`] has set for this task.
#[must_use]
pub fn current_trace_context() -> Option<TraceContext> {
    CURRENT.try_with(|context| *context).ok()
}

/// Reports the span of a request when it is dropped.
pub(crate) struct TracedRequest {
    traces: Traces,
    span: Span,
}

impl Drop for TracedRequest {
    fn drop(&mut self) {
        (self.traces.listener)(Span { ended_at: SystemTime::now(), ..self.span });
    }
}

/// Spans of traced entries until they are durable.
#[derive(Debug, Default)]
pub(crate) struct UnflushedSpans(VecDeque<(PersistNumber, Span)>);

impl UnflushedSpans {
    /// Starts spans for records that will be written.
    pub(crate) fn begin(&mut self, number: PersistNumber, records: &[Record]) {
        let started_at = SystemTime::now();
        for record in records {
            if let Record::Entries(entries) = record {
                let span = |(index, request)| {
                    (
                        number,
                        Span {
                            request,
                            kind: TracedWork::Log(index),
                            started_at,
                            ended_at: started_at,
                        },
                    )
                };
                self.0.extend(traced(entries).map(span));
            }
        }
    }

    /// Ends the spans of all writes up to `through`, which are now durable.
    pub(crate) fn end(&mut self, through: PersistNumber, traces: &Traces) {
        let ended_at = SystemTime::now();
        while let Some((_, span)) = self.0.pop_front_if(|(number, _)| *number <= through) {
            (traces.listener)(Span { ended_at, ..span });
        }
    }
}

fn traced(entries: &[Entry]) -> impl Iterator<Item = (Index, Origin)> {
    let request = |entry: &Entry| entry.origin().filter(|request| is_traced(*request));
    entries.iter().filter_map(move |entry| Some((entry.index(), request(entry)?)))
}

const fn is_traced(request: Origin) -> bool {
    request.ticket.0 & TRACED != 0
}
