//! Encodes spans as OTLP 1 in JSON, the protocol of OpenTelemetry.
//!
//! All nodes derive the same trace id and the same root span id from the request, so their spans form one trace.

use std::time::{SystemTime, UNIX_EPOCH};

use host_io::{Span, TraceContext, TracedWork};
use kernel::Origin;
use serde_json::{Value, json};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// Span kinds, as numbered by OTLP.
const INTERNAL: u8 = 1;
const SERVER: u8 = 2;

/// The request body that exports the `spans` of `node`.
pub(super) fn document(node: &str, spans: &[Span]) -> Value {
    let spans: Vec<Value> = spans.iter().flat_map(|span| otlp_spans(node, span)).collect();
    json!({ "resourceSpans": [{
        "resource": { "attributes": [
            text("service.name", "archipel"),
            text("service.version", env!("CARGO_PKG_VERSION")),
            text("service.instance.id", node),
        ] },
        "scopeSpans": [{ "scope": { "name": "archipel" }, "spans": spans }],
    }] })
}

fn otlp_spans(node: &str, span: &Span) -> Vec<Value> {
    let trace = trace_id(span.request);
    let root = TraceContext { trace, span: span_id(trace, "", "request") };
    let part = |name, index: u64| {
        let context = TraceContext { trace, span: span_id(trace, node, name) };
        let mut part = otlp_span(name, INTERNAL, context, span);
        part["parentSpanId"] = format!("{:016x}", root.span).into();
        part["attributes"] =
            json!([{ "key": "archipel.index", "value": { "intValue": index.to_string() } }]);
        vec![part]
    };
    match span.kind {
        TracedWork::Log(index) => part("log", index.0),
        TracedWork::Apply(index) => part("apply", index.0),
        TracedWork::Request(None) => vec![otlp_span("request", SERVER, root, span)],
        // The request appears in two traces, the caller's and our own, with links between them: the other nodes do not
        // know the caller's trace.
        TracedWork::Request(Some(caller)) => {
            let mut request_span = otlp_span("request", SERVER, root, span);
            request_span["links"] = link(caller);
            let context = TraceContext { span: span_id(trace, "", "caller"), ..caller };
            let mut caller_span = otlp_span("archipel", SERVER, context, span);
            caller_span["parentSpanId"] = format!("{:016x}", caller.span).into();
            caller_span["links"] = link(root);
            vec![request_span, caller_span]
        }
    }
}

fn otlp_span(name: &str, kind: u8, context: TraceContext, span: &Span) -> Value {
    json!({
        "traceId": format!("{:032x}", context.trace),
        "spanId": format!("{:016x}", context.span),
        "name": name,
        "kind": kind,
        "startTimeUnixNano": nanoseconds(span.started_at),
        "endTimeUnixNano": nanoseconds(span.ended_at),
    })
}

fn link(to: TraceContext) -> Value {
    let trace = format!("{:032x}", to.trace);
    let span = format!("{:016x}", to.span);
    json!([{ "traceId": trace, "spanId": span }])
}

fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

/// OTLP writes 64-bit numbers as strings in JSON.
fn nanoseconds(time: SystemTime) -> String {
    time.duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos().to_string()
}

/// The trace id of a request.
fn trace_id(request: Origin) -> u128 {
    let Origin { peer, ticket } = request;
    let numbers = [peer.node.0, peer.incarnation.0, ticket.0].map(u64::to_be_bytes);
    xxh3_128(numbers.as_flattened()).max(1)
}

/// The span id for the work `name` on the node `node`.
fn span_id(trace: u128, node: &str, name: &str) -> u64 {
    xxh3_64(format!("{trace:x}\0{node}\0{name}").as_bytes()).max(1)
}

#[cfg(test)]
mod tests {
    use std::time::UNIX_EPOCH;

    use host_io::{Span, TraceContext, TracedWork};
    use kernel::{Incarnation, Index, NodeId, Origin, PeerId, Ticket};

    use super::document;

    fn spans(node: &str, kind: TracedWork) -> Vec<serde_json::Value> {
        let peer = PeerId { node: NodeId(1), incarnation: Incarnation(1) };
        let request = Origin { peer, ticket: Ticket(7) };
        let span = Span { request, kind, started_at: UNIX_EPOCH, ended_at: UNIX_EPOCH };
        let document = document(node, &[span]);
        document["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap().clone()
    }

    #[test]
    fn the_work_of_all_nodes_for_a_request_is_one_trace() {
        let root = &spans("a", TracedWork::Request(None))[0];
        let here = &spans("a", TracedWork::Log(Index(3)))[0];
        let there = &spans("b", TracedWork::Log(Index(3)))[0];
        for part in [here, there] {
            assert_eq!(part["traceId"], root["traceId"]);
            assert_eq!(part["parentSpanId"], root["spanId"]);
        }
        assert_ne!(here["spanId"], there["spanId"]);
    }

    #[test]
    fn a_request_gets_a_linked_span_in_the_trace_of_its_caller() {
        let spans = spans("a", TracedWork::Request(Some(TraceContext { trace: 0xab, span: 0xcd })));
        let [request_span, caller_span] = &spans[..] else { panic!("{spans:?}") };
        assert_eq!(caller_span["traceId"], format!("{:032x}", 0xab));
        assert_eq!(caller_span["parentSpanId"], "00000000000000cd");
        assert_eq!(caller_span["links"][0]["traceId"], request_span["traceId"]);
        assert_eq!(request_span["links"][0]["spanId"], "00000000000000cd");
    }
}
