//! Sends requests over HTTP/1.1. Each request opens its own connection, so a refused connection is a definite failure.

use std::io::Write;

use notation::percent;

use super::{
    Call, Client, Context, REDIRECTS_MAX, Response, TimedReader, escape_for_json,
    responses::Received,
};
use crate::{
    Outcome,
    config::{Meaning, node_name},
    http::{self, Request},
};

pub(super) struct Http {
    pub(super) context: Context,
}

impl Client for Http {
    fn call(&self, call: &Call) -> Response {
        let respond = || {
            let (method, rest) = first_word(self.context.template(call));
            let (path, body) = first_word(rest);
            let path = self.context.fill(path, call, percent::encode)?;
            let body = self.context.fill(body, call, escape_for_json)?;
            let (call, received) =
                exchange(&self.context, call, Request::new(method, path).body(body))?;
            Ok(self.context.interpret(&call, &received))
        };
        respond().unwrap_or_else(|failure| failure)
    }
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) =
        text.trim().split_once(char::is_whitespace).unwrap_or_else(|| (text.trim(), ""));
    (word, rest.trim())
}

/// Sends a request, and follows redirects to other nodes. The returned call names the node that finally responded.
pub(super) fn exchange(
    context: &Context,
    call: &Call,
    mut request: Request,
) -> Result<(Call, Received), Response> {
    let mut call = call.clone();
    // The node that redirected a write which may already have taken effect. A node may forward a write, lose its
    // leader, and then redirect the client to that leader, as Vault does. So if connecting fails after such a redirect,
    // the outcome is unknown.
    let mut forwarder: Option<usize> = None;
    for _ in 0..=REDIRECTS_MAX {
        let mut stream = context.connect(&call).map_err(|failure| match forwarder {
            Some(node) => {
                let text = format!("{} after a redirect by {}", failure.text, node_name(node));
                Response { outcome: Outcome::Unknown, text, ..failure }
            }
            None => failure,
        })?;
        let sent = stream.write_all(encode(context, &call, request.clone()).as_bytes());
        let response =
            sent.and_then(|()| http::Response::read(TimedReader { stream: &stream, call: &call }));
        let response = response.map_err(|error| call.fail(&error))?;

        let status = response.status;
        let location = response.header("location").map(str::to_owned);
        let is_error = !(200..300).contains(&status);
        let received = Received { status: Some(status), is_error, body: response.body };
        if !matches!(status, 301 | 302 | 307 | 308) {
            return Ok((call, received));
        }
        let Some(location) = location else {
            return Ok((call, received));
        };
        // Some servers send 301 or 302 after executing the request. Only 307 and 308 ask the client to resend it.
        let had_no_effect = matches!(call.kind(), "read" | "setup" | "ready" | "leader")
            || received.meaning(&context.config, call.kind()) == Some(Meaning::NotDone);
        if !had_no_effect && !matches!(status, 307 | 308) {
            let text = format!(
                "a {status} redirect to {location}, which is followed only if `not-done` lists {status}"
            );
            return Err(call.end(Outcome::Unknown, text));
        }
        if !had_no_effect {
            forwarder = Some(call.node);
        }
        (call.node, request.path) =
            context.addresses.resolve(call.node, &location).ok_or_else(|| {
                let text = format!("a redirect to {location}, which is not a node of this cluster");
                call.end(Outcome::NotDone, text)
            })?;
    }
    Err(call.end(Outcome::NotDone, "too many redirects"))
}

/// Encodes the request with the configured headers. A header is omitted if one of its placeholders has no value.
fn encode(context: &Context, call: &Call, mut request: Request) -> String {
    for (name, text) in &context.config.headers {
        if let Ok(value) = context.fill(text, call, escape_for_json) {
            request = request.header(name, value);
        }
    }
    request.encode(context.addresses.ports[call.node])
}
