//! Sends traces to an OpenTelemetry collector.
//!
//! ```text
//!   host ──span──▶ queue ──▶ batch ──▶ otlp ──▶ POST /v1/traces
//! ```
//! Requests never wait for the collector. While it does not respond, spans are dropped.

mod otlp;
mod sample_rate;

use std::time::Duration;

use client::{Cluster, Request};
use host_io::{Span, Traces};
use tokio::{
    sync::mpsc::{Receiver, channel},
    time::sleep,
};

pub(crate) use self::sample_rate::SampleRate;
use command::exit::{CommandError, CommandResult};

use crate::options::NodeOptions;

/// The default port of OTLP over HTTP.
const PORT: u16 = 4318;
/// How many spans may wait to be sent.
const QUEUED_SPANS_MAX: usize = 16_384;
/// How many spans are sent in one request.
const BATCH_SPANS_MAX: usize = 1024;
/// How long to wait between two requests, while more spans arrive.
const BATCH_PAUSE: Duration = Duration::from_millis(500);
/// The timeout of a request to the collector.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// Starts sending traces, if the options name a collector.
pub(crate) fn start(options: &NodeOptions) -> CommandResult<Option<Traces>> {
    let Some(text) = &options.traces else {
        return Ok(None);
    };
    let collector = address(text)?;
    let (spans, queue) = channel(QUEUED_SPANS_MAX);
    tokio::spawn(deliver(collector, options.name.clone(), queue));
    let send = move |span| {
        // If the queue is full, the span is dropped.
        let _ = spans.try_send(span);
    };
    Ok(Some(Traces::new(options.trace_sample_rate.0, send)))
}

/// The collector's `host:port`, from a URL or an address.
pub(crate) fn address(text: &str) -> CommandResult<String> {
    let bare = text.strip_prefix("http://").unwrap_or(text);
    let bare = bare.trim_end_matches('/').trim_end_matches("/v1/traces");
    if bare.is_empty() || bare.contains('/') {
        return Err(CommandError::usage(format!(
            "{text:?} is not the address of a trace collector. Write http://HOST:PORT. If the collector needs TLS, \
             send the traces through another collector on this machine."
        )));
    }
    Ok(if bare.contains(':') { bare.to_owned() } else { format!("{bare}:{PORT}") })
}

async fn deliver(collector: String, node: String, mut queue: Receiver<Span>) {
    let cluster = Cluster::new(vec![collector.clone()]);
    let mut is_reachable = true;
    let mut spans = Vec::new();
    while queue.recv_many(&mut spans, BATCH_SPANS_MAX).await > 0 {
        let body = otlp::document(&node, &spans).to_string();
        spans.clear();
        let request = Request::post("/v1/traces", &body);
        let result = cluster.send_idempotent_to(&collector, &request, REQUEST_TIMEOUT).await;
        let error = match result {
            Ok(reply) if reply.status < 300 => None,
            Ok(reply) => Some(format!("it responds with status {}", reply.status)),
            Err(error) => Some(error.to_string()),
        };
        if let Some(reason) = error.as_ref()
            && is_reachable
        {
            tracing::warn!(
                "The trace collector at {collector} does not accept traces: {reason}. They are dropped until it does."
            );
        }
        is_reachable = error.is_none();
        sleep(BATCH_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::address;

    #[test]
    fn a_collector_may_be_written_in_several_ways() {
        for text in ["http://here:4318/", "here:4318", "here", "http://here:4318/v1/traces"] {
            assert_eq!(address(text).unwrap(), "here:4318", "{text}");
        }
        assert!(address("https://here").is_err() && address("").is_err());
    }
}
