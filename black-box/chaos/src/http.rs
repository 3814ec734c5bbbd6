//! HTTP/1.1 requests and responses, for a client that opens a connection for each request.

use std::io::{self, Read};

use serde_json::Value;

use crate::clients::RESPONSE_BYTES_MAX;

/// The maximum number of 1xx responses before the final response.
const INTERIM_RESPONSES_MAX: usize = 8;

/// An HTTP request.
#[derive(Clone, Debug)]
#[must_use]
pub struct Request {
    /// The method, such as `GET`.
    pub method: String,
    /// The path, with its query.
    pub path: String,
    /// The headers besides those that [`Self::encode`] adds.
    pub headers: Vec<(String, String)>,
    /// The body, which may be empty.
    pub body: String,
}

impl Request {
    /// A request without headers and body.
    pub fn new(method: &str, path: impl AsRef<str>) -> Self {
        let method = method.to_owned();
        let path = path.as_ref().to_owned();
        Self { method, path, headers: Vec::new(), body: String::new() }
    }

    /// A `GET` request.
    pub fn get(path: impl AsRef<str>) -> Self {
        Self::new("GET", path)
    }

    /// A `PUT` request.
    pub fn put(path: impl AsRef<str>) -> Self {
        Self::new("PUT", path)
    }

    /// A `POST` request.
    pub fn post(path: impl AsRef<str>) -> Self {
        Self::new("POST", path)
    }

    /// A `DELETE` request.
    pub fn delete(path: impl AsRef<str>) -> Self {
        Self::new("DELETE", path)
    }

    /// Adds a header.
    pub fn header(mut self, name: &str, value: impl AsRef<str>) -> Self {
        self.headers.push((name.to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Sets the body.
    pub fn body(self, body: impl AsRef<str>) -> Self {
        Self { body: body.as_ref().to_owned(), ..self }
    }

    /// Sets a JSON body.
    pub fn json(self, body: &Value) -> Self {
        Self { body: body.to_string(), ..self }
    }

    /// Encodes the request for a server on a local port. `Content-Type` is guessed from the body unless a header sets
    /// it.
    #[must_use]
    pub fn encode(&self, port: u16) -> String {
        let Self { method, path, headers, body } = self;
        let mut head = format!("{method} {path} HTTP/1.1\r\n");
        for (name, value) in
            [("Host", format!("127.0.0.1:{port}").as_str()), ("Connection", "close")]
        {
            if find_header(headers, name).is_none() {
                head += &format!("{name}: {value}\r\n");
            }
        }
        for (name, value) in headers {
            head += &format!("{name}: {value}\r\n");
        }

        if find_header(headers, "content-type").is_none() && !body.is_empty() {
            head += match body.as_bytes()[0] {
                b'{' | b'[' | b'"' => "Content-Type: application/json\r\n",
                _ if body.contains('=') => "Content-Type: application/x-www-form-urlencoded\r\n",
                _ => "Content-Type: text/plain\r\n",
            };
        }
        if (method != "GET" || !body.is_empty()) && find_header(headers, "content-length").is_none()
        {
            head += &format!("Content-Length: {}\r\n", body.len());
        }
        format!("{head}\r\n{body}")
    }
}

/// An HTTP response.
#[derive(Clone, Debug)]
pub struct Response {
    /// The status code, such as 200.
    pub status: u16,
    /// The headers, as pairs of name and value.
    pub headers: Vec<(String, String)>,
    /// The body, with invalid UTF-8 replaced.
    pub body: String,
}

impl Response {
    /// Reads a whole response.
    ///
    /// # Errors
    /// Any error from the stream, `UnexpectedEof` if the response is incomplete, or `InvalidData` if the response is
    /// too long or is not HTTP.
    pub fn read(mut stream: impl Read) -> io::Result<Self> {
        let mut bytes = Vec::new();
        let mut buffer = [0; 16 << 10];
        while bytes.len() <= RESPONSE_BYTES_MAX {
            let count = stream.read(&mut buffer)?;
            bytes.extend(&buffer[..count]);
            if let Some(response) = parse(&bytes, count == 0, INTERIM_RESPONSES_MAX)? {
                return Ok(response);
            }
            if count == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Err(io::Error::new(io::ErrorKind::InvalidData, "the response is larger than 4 MiB"))
    }

    /// Returns the first header with this name, ignoring case.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        find_header(&self.headers, name)
    }

    /// Parses the body as JSON. Returns null if the body is not valid JSON.
    #[must_use]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_default()
    }
}

fn find_header<'a>(headers: &'a [(String, String)], name: &str) -> Option<&'a str> {
    headers.iter().find(|(own, _)| own.eq_ignore_ascii_case(name)).map(|(_, value)| value.as_str())
}

/// Parses a response. Returns `None` if the response is not complete yet.
fn parse(bytes: &[u8], is_closed: bool, interim_max: usize) -> io::Result<Option<Response>> {
    let invalid = || {
        let start = String::from_utf8_lossy(&bytes[..bytes.len().min(60)]);
        io::Error::new(io::ErrorKind::InvalidData, format!("the response is not HTTP: {start}"))
    };
    let mut headers = [httparse::EMPTY_HEADER; 100];
    let mut response = httparse::Response::new(&mut headers);
    let httparse::Status::Complete(length) = response.parse(bytes).map_err(|_| invalid())? else {
        return Ok(None);
    };

    let text = |bytes| String::from_utf8_lossy(bytes).trim().to_owned();
    let headers: Vec<_> = response
        .headers
        .iter()
        .map(|header| (header.name.to_owned(), text(header.value)))
        .collect();
    let header = |name: &str| find_header(&headers, name);
    let status = response.code.unwrap_or_default();
    let rest = &bytes[length..];

    // Without chunks or a content length, the body ends when the server closes the connection.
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
        Response { status, headers, body }
    }))
}

/// Decodes a chunked body. Returns `None` until the last chunk has arrived.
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
    use super::{Request, parse};

    #[test]
    fn an_explicit_header_replaces_the_default_header() {
        let request = Request::get("/").header("host", "store.example").encode(80);
        assert_eq!(request, "GET / HTTP/1.1\r\nConnection: close\r\nhost: store.example\r\n\r\n");
    }

    #[test]
    fn a_response_is_returned_only_when_it_is_complete() {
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
            assert_eq!(parse(bytes, is_closed, 1).unwrap().unwrap().body, "700");
        }
        assert!(
            parse(b"-ERR unknown command\r\n", true, 1)
                .unwrap_err()
                .to_string()
                .contains("not HTTP: -ERR")
        );
    }
}
