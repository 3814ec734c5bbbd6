//! Requests over HTTP/1.1. Each has a connection of its own, so that a refused connection means "not done".

use std::{
    io::{self, Read, Write},
    net::TcpStream,
};

use super::{
    Call, Client, Context, RESPONSE_BYTES_MAX, Response, escape_for_json, responses::Received,
};
use crate::Outcome;

const REDIRECTS_MAX: usize = 3;
/// The most responses with a status below 200 before the final one.
const INTERIM_RESPONSES_MAX: usize = 8;

pub(super) struct Http(pub(super) Context);

/// What is sent, apart from the configured headers.
pub(super) struct Request {
    pub(super) method: String,
    pub(super) path: String,
    pub(super) body: String,
}

impl Client for Http {
    fn call(&self, call: &Call) -> Response {
        let respond = || {
            let (method, rest) = first_word(self.0.template(call));
            let (path, body) = first_word(rest);
            let (path, body) = (
                self.0.fill(path, call, escape_for_url)?,
                self.0.fill(body, call, escape_for_json)?,
            );
            let (call, received) =
                exchange(&self.0, call, Request { method: method.to_owned(), path, body })?;
            Ok(self.0.interpret(&call, &received))
        };
        respond().unwrap_or_else(|failure| failure)
    }
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) =
        text.trim().split_once(char::is_whitespace).unwrap_or_else(|| (text.trim(), ""));
    (word, rest.trim())
}

pub(super) fn escape_for_url(text: &str) -> String {
    let escape = |byte: u8| match byte {
        b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' | b'-' | b'_' | b'.' | b'~' => {
            char::from(byte).to_string()
        }
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(escape).collect()
}

/// Sends a request, and follows redirects to other nodes. Returns the call as the last node has got it.
pub(super) fn exchange(
    context: &Context,
    call: &Call,
    mut request: Request,
) -> Result<(Call, Received), Response> {
    let (mut call, mut outcome) = (call.clone(), Outcome::NotDone);
    for _ in 0..=REDIRECTS_MAX {
        let mut stream = context.connect(&call)?;
        let sent = stream.write_all(encode(context, &call, &request).as_bytes());
        let (received, location) =
            sent.and_then(|()| receive(&stream, &call)).map_err(|it| call.fail(&it))?;
        let Some(location) =
            location.filter(|_| matches!(received.status, Some(301 | 302 | 307 | 308)))
        else {
            return Ok((call, received));
        };
        // Some servers send 301 or 302 after they have done the request. 307 and 308 ask for it to be repeated.
        if matches!(received.status, Some(301 | 302)) {
            outcome = Outcome::Unknown;
        }
        (call.node, request.path) = find_node(context, call.node, &location).ok_or_else(|| {
            call.end(
                outcome.clone(),
                format!("a redirect to {location}, which is no node of this cluster"),
            )
        })?;
    }
    Err(call.end(outcome, "too many redirects"))
}

/// The node and the path that a redirect names.
fn find_node(context: &Context, from: usize, location: &str) -> Option<(usize, String)> {
    if location.starts_with('/') {
        return Some((from, location.to_owned()));
    }
    let rest = location.trim_start_matches("http://");
    let (address, path) = rest.split_once('/').unwrap_or((rest, ""));
    let (host, port) = address.rsplit_once(':')?;
    let (_, node) =
        context.addresses.aliases.iter().find(|(known, _)| port.parse() == Ok(*known))?;
    ["127.0.0.1", "localhost", "0.0.0.0", ""].contains(&host).then(|| (*node, format!("/{path}")))
}

fn encode(context: &Context, call: &Call, Request { method, path, body }: &Request) -> String {
    let port = context.addresses.ports[call.node];
    let mut head =
        format!("{method} {path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n");
    for (name, text) in &context.config.headers {
        if let Ok(value) = context.fill(text, call, escape_for_json) {
            head += &format!("{name}: {value}\r\n");
        }
    }
    let has_type =
        context.config.headers.keys().any(|name| name.eq_ignore_ascii_case("content-type"));
    if !has_type && !body.is_empty() {
        head += match body.as_bytes()[0] {
            b'{' | b'[' | b'"' => "Content-Type: application/json\r\n",
            _ if body.contains('=') => "Content-Type: application/x-www-form-urlencoded\r\n",
            _ => "Content-Type: text/plain\r\n",
        };
    }
    if method != "GET" || !body.is_empty() {
        head += &format!("Content-Length: {}\r\n", body.len());
    }
    format!("{head}\r\n{body}")
}

/// A response, and its header `Location`.
type Parsed = (Received, Option<String>);

fn receive(mut stream: &TcpStream, call: &Call) -> io::Result<Parsed> {
    let (mut bytes, mut buffer) = (Vec::new(), [0; 16 << 10]);
    while bytes.len() <= RESPONSE_BYTES_MAX {
        stream.set_read_timeout(Some(call.remaining()?))?;
        let count = stream.read(&mut buffer)?;
        bytes.extend(&buffer[..count]);
        if let Some(parsed) = parse(&bytes, count == 0, INTERIM_RESPONSES_MAX)? {
            return Ok(parsed);
        }
        if count == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Err(io::Error::other("the response has more than 4 MiB"))
}

/// `None` if more must follow.
fn parse(bytes: &[u8], is_closed: bool, interim_max: usize) -> io::Result<Option<Parsed>> {
    let invalid = || {
        let start = String::from_utf8_lossy(&bytes[..bytes.len().min(60)]);
        io::Error::other(format!("the response is not HTTP: {start}"))
    };
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(bytes).map_err(|_| invalid())? else {
        return Ok(None);
    };
    let header = |name: &str| {
        let found = response.headers.iter().find(|it| it.name.eq_ignore_ascii_case(name));
        found.map(|it| String::from_utf8_lossy(it.value).trim().to_owned())
    };
    let (status, rest) = (response.code.unwrap_or_default(), &bytes[length..]);
    let body = match (status, header("content-length")) {
        (100..200, _) if interim_max > 0 => return parse(rest, is_closed, interim_max - 1),
        (100..200, _) => return Err(invalid()),
        (204 | 304, _) => Some(Vec::new()),
        _ if header("transfer-encoding").is_some() => join_chunks(rest).map_err(|_| invalid())?,
        (_, Some(length)) => rest.get(..length.parse().map_err(|_| invalid())?).map(<[u8]>::to_vec),
        (_, None) => is_closed.then(|| rest.to_vec()),
    };
    Ok(body.map(|body| {
        let body = String::from_utf8_lossy(&body).into_owned();
        (
            Received { status: Some(status), is_error: !(200..300).contains(&status), body },
            header("location"),
        )
    }))
}

fn join_chunks(mut rest: &[u8]) -> Result<Option<Vec<u8>>, httparse::InvalidChunkSize> {
    let mut body = Vec::new();
    while let httparse::Status::Complete((start, size)) = httparse::parse_chunk_size(rest)? {
        if size == 0 {
            return Ok(Some(body));
        }
        let end = usize::try_from(size).unwrap_or(usize::MAX).saturating_add(start);
        let Some(after) = rest.get(end.saturating_add(2)..) else { break };
        body.extend(&rest[start..end]);
        rest = after;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn a_response_counts_only_when_it_is_complete() {
        for (text, is_closed) in [
            ("HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\n700", false),
            (
                "HTTP/1.1 100 \r\n\r\nHTTP/1.1 200 \r\nTransfer-Encoding: chunked\r\n\r\n1\r\n7\r\n2\r\n00\r\n0\r\n",
                false,
            ),
            ("HTTP/1.0 200 OK\n\n700", true),
        ] {
            let bytes = text.as_bytes();
            assert!(
                (0..bytes.len()).all(|end| parse(&bytes[..end], !is_closed, 1).unwrap().is_none()),
                "{text}"
            );
            assert_eq!(parse(bytes, is_closed, 1).unwrap().unwrap().0.body, "700");
        }
        assert!(
            parse(b"-ERR unknown command\r\n", true, 1)
                .unwrap_err()
                .to_string()
                .contains("not HTTP: -ERR")
        );
    }
}
