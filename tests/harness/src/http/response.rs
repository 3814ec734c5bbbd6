//! Parses responses.

use std::{
    collections::BTreeMap,
    io::{self, BufRead},
};

use serde_json::Value;

/// A response.
#[derive(Clone, Debug)]
pub struct Response {
    /// The status code.
    pub status: u16,
    headers: BTreeMap<String, String>,
    /// The body as text.
    pub text: String,
    /// The body as JSON; null if it is something else.
    pub body: Value,
}

impl Response {
    /// Parses all that a server has sent before it closed the connection.
    pub fn parse(mut bytes: &[u8]) -> Option<Self> {
        let head = Self::read_head(&mut bytes).ok()?;
        let body = if head.is_chunked() { join_chunks(bytes)? } else { bytes.to_vec() };
        Some(head.with_body(&body))
    }

    /// Reads the status line and the headers, and leaves the body in the stream.
    ///
    /// # Errors
    /// If the stream fails, ends early, or does not contain HTTP.
    pub fn read_head(stream: &mut impl BufRead) -> io::Result<Self> {
        let mut next_line = || {
            let mut line = String::new();
            stream.read_line(&mut line)?;
            if line.ends_with('\n') {
                Ok(line)
            } else {
                Err(io::Error::from(io::ErrorKind::UnexpectedEof))
            }
        };
        let line = next_line()?;
        let status = line.split(' ').nth(1).and_then(|status| status.parse().ok());
        let status = status.ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, line))?;
        let mut headers = BTreeMap::new();
        while let Some((name, value)) = next_line()?.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
        Ok(Self { status, headers, text: String::new(), body: Value::Null })
    }

    /// Reads one response from a connection that stays open. A chunked body is left in the stream: it may be endless.
    ///
    /// # Errors
    /// As for [`Response::read_head`].
    pub fn read(stream: &mut impl BufRead) -> io::Result<Self> {
        let head = Self::read_head(stream)?;
        let length = head.header("content-length").and_then(|length| length.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body)?;
        Ok(head.with_body(&body))
    }

    fn with_body(self, body: &[u8]) -> Self {
        let text = String::from_utf8_lossy(body).into_owned();
        Self { text, body: serde_json::from_slice(body).unwrap_or_default(), ..self }
    }

    /// True if the body comes in chunks.
    pub fn is_chunked(&self) -> bool {
        self.header("transfer-encoding") == Some("chunked")
    }

    /// The body, which must be JSON.
    #[track_caller]
    pub fn json(&self) -> Value {
        assert!(!self.body.is_null() || self.text.trim() == "null", "no JSON in {self:?}");
        self.body.clone()
    }

    /// The error code; empty if there is none.
    pub fn code(&self) -> &str {
        self.body["code"].as_str().unwrap_or_default()
    }

    /// The status and the JSON body, for comparisons.
    #[track_caller]
    pub fn status_and_body(&self) -> (u16, Value) {
        (self.status, self.json())
    }

    /// The status and the error code.
    #[track_caller]
    pub fn error(&self) -> (u16, String) {
        let json = self.json();
        let message = json["error"].as_str().unwrap_or_default();
        assert!(message.ends_with(['.', ';', '?']), "an error is a sentence: {json}");
        (self.status, self.code().to_owned())
    }

    /// The value of a header, by its name in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name).map(String::as_str)
    }
}

/// `None` if the last chunk is missing.
fn join_chunks(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let mut line = String::new();
        rest.read_line(&mut line).ok()?;
        let length = usize::from_str_radix(line.trim_end(), 16).ok()?;
        if length == 0 {
            return Some(body);
        }
        body.extend_from_slice(rest.split_off(..length)?);
        rest = rest.strip_prefix(b"\r\n")?;
    }
}

#[cfg(test)]
mod tests {
    use super::Response;

    #[test]
    fn chunks_are_joined_and_a_truncated_response_does_not_parse() {
        let bytes =
            b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n4\r\n1\r\n2\r\n0\r\n\r\n";
        assert_eq!(Response::parse(bytes).unwrap().body, 42);
        assert!((0..bytes.len() - 4).all(|end| Response::parse(&bytes[..end]).is_none()));
    }
}
