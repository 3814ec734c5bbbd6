//! A client for line-based protocols. Each request opens a TCP connection, sends one line and reads one line.

use std::io::{self, BufRead, BufReader, Read, Write};

use serde_json::json;

use super::{
    Call, Client, Context, RESPONSE_BYTES_MAX, Response, TimedReader, escape_for_json,
    responses::Received,
};

pub(super) struct Lines {
    pub(super) context: Context,
}

impl Client for Lines {
    fn call(&self, call: &Call) -> Response {
        self.exchange(call).unwrap_or_else(|failure| failure)
    }
}

impl Lines {
    fn exchange(&self, call: &Call) -> Result<Response, Response> {
        let request = self.context.fill(self.context.template(call), call, escape_for_json)? + "\n";
        let mut stream = self.context.connect(call)?;
        let mut body = String::new();
        stream.write_all(request.as_bytes()).map_err(|error| call.fail(&error))?;
        let reader = TimedReader { stream: &stream, call }.take(RESPONSE_BYTES_MAX as u64);
        BufReader::new(reader).read_line(&mut body).map_err(|error| call.fail(&error))?;

        // A line without a newline was truncated, and could be misread as a different value.
        if !body.ends_with('\n') {
            return Err(call.fail(&io::ErrorKind::UnexpectedEof.into()));
        }

        let mut received = Received { status: None, is_error: false, body };
        let replies = &self.context.config.reply;
        received.is_error =
            !replies.is_empty() && !replies.iter().any(|pattern| received.matches(pattern));
        let words = |line: &str| json!({ "words": line.split_whitespace().collect::<Vec<_>>() });
        Ok(self.context.interpret_with(call, &received, words))
    }
}
