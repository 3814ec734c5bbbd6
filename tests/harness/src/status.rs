//! Queries the status of a node on this machine.

use std::{net::Ipv4Addr, time::Duration};

use serde_json::Value;

use crate::{
    TIMEOUT,
    http::{Response, exchange, text_of},
};

/// The timeout for a status request. It is needed because a paused node accepts connections and never responds.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The status of the node with this HTTP port; nothing if it does not respond.
#[must_use]
pub fn status(port: u16) -> Option<Value> {
    Some(get(port, "/status", RESPONSE_TIMEOUT)?.body).filter(|status| !status.is_null())
}

/// Whether the node with this HTTP port serves linearizable reads.
#[must_use]
pub fn is_ready(port: u16) -> bool {
    get(port, "/ready", RESPONSE_TIMEOUT).is_some_and(|response| response.status == 200)
}

/// The value of a metric, by its name with any labels; nothing if the node does not respond or has no such metric.
#[must_use]
pub fn metric(port: u16, name: &str) -> Option<f64> {
    let page = get(port, "/metrics", TIMEOUT)?.text;
    page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

fn get(port: u16, path: &str, timeout: Duration) -> Option<Response> {
    let request = text_of("GET", path, "host: localhost\r\n", "");
    exchange((Ipv4Addr::LOCALHOST, port), request.as_bytes(), timeout)
}
