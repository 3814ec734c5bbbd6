//! Traces across nodes, as an OpenTelemetry collector receives them.

use std::{
    collections::BTreeSet,
    io::{self, BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use harness::{Cluster, wait_for, wait_until};
use serde_json::Value;

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";

/// Receives the spans of nodes, each with the name of its node.
#[derive(Clone, Default)]
struct Collector(Arc<Mutex<Vec<(String, Value)>>>);

impl Collector {
    fn start() -> (Self, String) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let collector = Self::default();
        let itself = collector.clone();
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let collector = itself.clone();
                thread::spawn(move || while collector.take_one(&stream).is_ok() {});
            }
        });
        (collector, address)
    }

    fn take_one(&self, mut stream: &TcpStream) -> io::Result<()> {
        let mut reader = BufReader::new(stream);
        let mut line = String::new();
        let mut length = 0;
        while reader.read_line(&mut line)? > 2 {
            if let Some(text) = line.strip_prefix("content-length: ") {
                length = text.trim().parse().unwrap();
            }
            line.clear();
        }
        if length == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;
        self.keep(&serde_json::from_slice(&body).unwrap());
        stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}")
    }

    fn keep(&self, document: &Value) {
        let response = &document["resourceSpans"][0];
        let attributes = response["resource"]["attributes"].as_array().unwrap();
        let node =
            attributes.iter().find(|attribute| attribute["key"] == "service.instance.id").unwrap();
        let node = node["value"]["stringValue"].as_str().unwrap();
        let spans = response["scopeSpans"][0]["spans"].as_array().unwrap();
        let spans = spans.iter().map(|span| (node.to_owned(), span.clone()));
        self.0.lock().unwrap().extend(spans);
    }

    /// The nodes that reported a span with this name in this trace.
    fn reporting_nodes(&self, trace: &Value, name: &str) -> BTreeSet<String> {
        let spans = self.0.lock().unwrap();
        let spans =
            spans.iter().filter(|(_, span)| span["traceId"] == *trace && span["name"] == name);
        spans.map(|(node, _)| node.clone()).collect()
    }

    /// The trace of the write that was sent with this span as its parent. For the same write, the server may send its
    /// node other requests that produce no log entry: a read of the cluster's format, and attempts that are refused.
    fn trace_of(&self, span: &str) -> Option<Value> {
        let spans = self.0.lock().unwrap().clone();
        let ours = |(_, child): &&(String, Value)| {
            child["traceId"] == TRACE && child["parentSpanId"] == span
        };
        let mut traces = spans.iter().filter(ours).map(|(_, span)| &span["links"][0]["traceId"]);
        traces.find(|trace| !self.reporting_nodes(trace, "apply").is_empty()).cloned()
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn all_nodes_report_spans_of_a_traced_request() {
    let (collector, address) = Collector::start();
    let options = ["--traces", &address, "--traces-one-in", "1000000000"];
    let cluster = Cluster::start_steady("traces", 3, &options);
    let all = BTreeSet::from(["node1", "node2", "node3"].map(str::to_owned));
    for (index, node) in cluster.nodes.iter().enumerate() {
        let span = format!("{:016x}", index + 1);
        let headers = [("traceparent", format!("00-{TRACE}-{span}-01"))];
        let headers = headers.each_ref().map(|(name, value)| (*name, value.as_str()));
        let body = br#"{"key":"a","value":"b"}"#;
        let mut client = cluster.client(index);
        assert_eq!(client.request("POST", "/kv", &headers, body).unwrap().status, 200);
        let trace = wait_for("our trace to go on in the cluster", || collector.trace_of(&span));
        assert_eq!(
            collector.reporting_nodes(&trace, "request"),
            BTreeSet::from([node.name.clone()])
        );
        for work in ["log", "apply"] {
            let all_tell = || collector.reporting_nodes(&trace, work) == all;
            wait_until("all nodes to tell of it", all_tell);
        }
    }
}
