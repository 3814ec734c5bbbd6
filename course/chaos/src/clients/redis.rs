//! Requests in the protocol of Redis, each over a connection of its own.

use std::io::{self, Read, Write};

use resp::Reply;
use serde_json::Value;

use super::{Call, Client, Context, RESPONSE_BYTES_MAX, Response, responses::Received};
use crate::{Outcome, template::split_words};

pub(super) struct Redis(pub(super) Context);

impl Client for Redis {
    fn call(&self, call: &Call) -> Response {
        self.exchange(call).unwrap_or_else(|failure| failure)
    }
}

impl Redis {
    fn exchange(&self, call: &Call) -> Result<Response, Response> {
        let words = split_words(self.0.template(call)).expect("the templates are checked");
        let words = words.iter().map(|word| self.0.fill(word, call, str::to_owned));
        let command = resp::encode(&words.collect::<Result<Vec<_>, _>>()?);
        let mut stream = self.0.connect(call)?;
        let mut exchange = || {
            stream.write_all(&command)?;
            let (mut bytes, mut buffer) = (Vec::new(), [0; 4096]);
            loop {
                if let Ok(reply) = resp::take_reply(&mut &bytes[..])? {
                    return Ok(reply);
                }
                stream.set_read_timeout(Some(call.remaining()?))?;
                match stream.read(&mut buffer)? {
                    count if count > 0 && bytes.len() < RESPONSE_BYTES_MAX => {
                        bytes.extend(&buffer[..count]);
                    }
                    _ => return Err(io::Error::from(io::ErrorKind::UnexpectedEof)),
                }
            }
        };
        let reply = exchange().map_err(|error| call.fail(&error))?;
        if call.kind() == "cas" && matches!(reply, Reply::Nothing | Reply::Integer(0)) {
            return Ok(call.end(
                Outcome::Done(serde_json::json!({ "refused": true })),
                to_json(reply).to_string(),
            ));
        }
        let is_error = reply.error().is_some();
        let body = match to_json(reply) {
            Value::String(text) => text,
            other => other.to_string(),
        };
        Ok(self.0.interpret(call, &Received { status: None, is_error, body }))
    }
}

fn to_json(reply: Reply) -> Value {
    match reply {
        Reply::Nothing => Value::Null,
        Reply::Integer(number) => number.into(),
        Reply::Status(text) | Reply::Error(text) | Reply::Float(text) => text.into(),
        Reply::Bytes(_) => reply.text().into(),
        Reply::List(items) | Reply::Push(items) => items.into_iter().map(to_json).collect(),
        Reply::Pairs(pairs) => {
            pairs.into_iter().map(|(key, value)| (key.text(), to_json(value))).collect()
        }
    }
}
