//! HTTP requests and their responses.

pub use notation::percent::encode;
use serde_json::Value;

use crate::error::Error;

/// An HTTP request.
#[derive(Clone, Copy, Debug)]
pub struct Request<'a> {
    /// The HTTP method.
    pub method: &'a str,
    /// The path and the query string.
    pub path: &'a str,
    /// The JSON body; empty for none.
    pub body: &'a str,
}

impl<'a> Request<'a> {
    /// A `GET` request, which changes nothing.
    #[must_use]
    pub const fn get(path: &'a str) -> Self {
        Self { method: "GET", path, body: "" }
    }

    /// A `POST` request.
    #[must_use]
    pub const fn post(path: &'a str, body: &'a str) -> Self {
        Self { method: "POST", path, body }
    }

    pub(crate) fn is_read(&self) -> bool {
        self.method == "GET"
    }

    /// Replaces the contents of `bytes` with the encoded request. `headers` are complete header lines. The `host`
    /// header is `archipel`, which all nodes accept; for other servers there is [`Request::write_to`].
    pub fn write(&self, headers: &str, bytes: &mut Vec<u8>) {
        self.write_to("archipel", headers, bytes);
    }

    /// As [`Request::write`], with `address` in the `host` header: a proxy may serve several hosts.
    pub fn write_to(&self, address: &str, headers: &str, bytes: &mut Vec<u8>) {
        bytes.clear();
        let mut append = |text: &str| bytes.extend_from_slice(text.as_bytes());
        for part in [self.method, " ", self.path, " HTTP/1.1\r\nhost: ", address, "\r\n", headers] {
            append(part);
        }
        if !self.body.is_empty() {
            append("content-type: application/json\r\ncontent-length: ");
            append(&self.body.len().to_string());
            append("\r\n");
        }
        append("\r\n");
        append(self.body);
    }
}

/// A definite response: success or refusal.
#[derive(Clone, Debug)]
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The revision at which the requested key was last written, or that of this write; `None` if the request was not
    /// about a key.
    pub revision: Option<u64>,
    /// The body; null if it is not JSON.
    pub body: Value,
}

impl Reply {
    /// The node's error message.
    #[must_use]
    pub fn error(&self) -> &str {
        self.body["error"].as_str().unwrap_or("The node gave no reason.")
    }

    /// The code of the node's error; empty if there is none.
    #[must_use]
    pub fn code(&self) -> &str {
        self.body["code"].as_str().unwrap_or_default()
    }

    /// Returns the reply if its status means success.
    ///
    /// # Errors
    /// [`Error::Refused`] with the node's code and message, or [`Error::KeyReused`].
    pub fn error_for_status(self) -> Result<Self, Error> {
        if (200..300).contains(&self.status) {
            return Ok(self);
        }
        Err(Error::refused(self.status, self.code(), self.error().to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::{Request, encode};

    #[test]
    fn a_request_with_a_body_has_a_content_length() {
        let mut bytes = Vec::new();
        Request::get("/task/1").write("", &mut bytes);
        assert_eq!(bytes, b"GET /task/1 HTTP/1.1\r\nhost: archipel\r\n\r\n");
        Request::post("/task", "{}").write_to("node1:3001", "x-serial: 7\r\n", &mut bytes);
        let text = String::from_utf8(bytes).unwrap();
        assert!(
            text.starts_with("POST /task HTTP/1.1\r\nhost: node1:3001\r\nx-serial: 7\r\n"),
            "{text}"
        );
        assert!(text.ends_with("content-length: 2\r\n\r\n{}"), "{text}");
    }

    #[test]
    fn reserved_characters_are_percent_encoded() {
        assert_eq!(encode("a/b é&~"), "a%2Fb%20%C3%A9%26~");
    }
}
