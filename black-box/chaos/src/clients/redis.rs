//! A client for the Redis protocol. Each request opens its own connection, and follows `MOVED` and `ASK` redirects.

use std::{
    io::{self, Read, Write},
    net::TcpStream,
};

use resp::Reply;
use serde_json::{Value, json};

use super::{
    Call, Client, Context, REDIRECTS_MAX, RESPONSE_BYTES_MAX, Response, responses::Received,
};
use crate::{Outcome, template::split_words};

pub(super) struct Redis {
    pub(super) context: Context,
}

impl Client for Redis {
    fn call(&self, call: &Call) -> Response {
        self.exchange(call.clone()).unwrap_or_else(|failure| failure)
    }
}

impl Redis {
    fn exchange(&self, mut call: Call) -> Result<Response, Response> {
        let mut follows_ask = false;
        for _ in 0..=REDIRECTS_MAX {
            let command = self.fill(self.context.template(&call), &call)?;
            let mut stream = self.open(&call, follows_ask)?;
            let reply = ask(&mut stream, &command, &call).map_err(|error| call.fail(&error))?;

            let error = reply.error().unwrap_or_default();
            let [kind @ ("MOVED" | "ASK"), _, address] = error.split(' ').collect::<Vec<_>>()[..]
            else {
                return Ok(self.confirm(&mut stream, &call, self.interpret(&call, reply)));
            };
            let elsewhere = || {
                call.end(Outcome::NotDone, format!("{error}, which is not a node of this cluster"))
            };
            call.node = self.context.addresses.node_at(address).ok_or_else(elsewhere)?;
            follows_ask = kind == "ASK";
        }
        Err(call.end(Outcome::NotDone, "too many redirects"))
    }

    fn fill(&self, template: &str, call: &Call) -> Result<Vec<String>, Response> {
        let words = split_words(template).expect("the templates are checked");
        words.iter().map(|word| self.context.fill(word, call, str::to_owned)).collect()
    }

    /// Connects, and sends the setup commands that the key `hello` lists. If one of them fails, the request is not
    /// sent.
    fn open(&self, call: &Call, follows_ask: bool) -> Result<TcpStream, Response> {
        let mut stream = self.context.connect(call)?;
        for template in self
            .context
            .config
            .hello
            .iter()
            .map(String::as_str)
            .chain(follows_ask.then_some("ASKING"))
        {
            let command = self.fill(template, call)?;
            let reply = ask(&mut stream, &command, call);
            let reply = reply
                .map_err(|error| Response { outcome: Outcome::NotDone, ..call.fail(&error) })?;
            if let Some(error) = reply.error() {
                return Err(call.end(Outcome::NotDone, format!("{} failed: {error}", command[0])));
            }
        }
        Ok(stream)
    }

    fn interpret(&self, call: &Call, reply: Reply) -> Response {
        if call.kind() == "cas" && matches!(reply, Reply::Nothing | Reply::Integer(0)) {
            return call.end(Outcome::Done(json!({ "refused": true })), to_text(reply));
        }
        let is_error = reply.error().is_some();
        self.context.interpret(call, &Received { status: None, is_error, body: to_text(reply) })
    }

    /// Sends the `confirm` command after a write. The write's outcome becomes unknown if too few replicas confirm it.
    fn confirm(&self, stream: &mut TcpStream, call: &Call, response: Response) -> Response {
        let command = &self.context.config.confirm;
        let is_change =
            matches!(call.kind(), "write" | "cas" | "put" | "complete" | "post" | "pay");
        let is_done =
            matches!(&response.outcome, Outcome::Done(result) if result["refused"] != true);
        if !is_change || !is_done {
            return response;
        }
        let [name, wanted @ .., _timeout] = &command[..] else {
            return response;
        };

        // `WAIT` replies with one count, and `WAITAOF` with two.
        let counts = match ask(stream, command, call) {
            Ok(Reply::List(counts)) => counts,
            Ok(count) => vec![count],
            Err(error) => return Response { is_unconfirmed: true, ..call.fail(&error) },
        };
        let is_enough = |(count, wanted): (&Reply, &String)| {
            let wanted = wanted.parse().unwrap_or(i64::MAX);
            matches!(count, Reply::Integer(count) if *count >= wanted)
        };
        let is_confirmed = counts.len() == wanted.len() && counts.iter().zip(wanted).all(is_enough);
        let counts: Vec<String> = counts.into_iter().map(to_text).collect();
        let outcome = if is_confirmed { response.outcome } else { Outcome::Unknown };
        let text = format!("{}, {name}: {}", response.text, counts.join(" "));
        Response { is_unconfirmed: !is_confirmed, ..call.end(outcome, text) }
    }
}

fn ask(stream: &mut TcpStream, command: &[String], call: &Call) -> io::Result<Reply> {
    stream.write_all(&resp::encode(command))?;
    let mut bytes = Vec::new();
    let mut buffer = [0; 4096];
    loop {
        if let Ok(reply) = resp::take_reply(&mut &bytes[..])? {
            return Ok(reply);
        }
        stream.set_read_timeout(Some(call.remaining()?))?;
        match stream.read(&mut buffer)? {
            count if count > 0 && bytes.len() < RESPONSE_BYTES_MAX => {
                bytes.extend(&buffer[..count]);
            }
            _ => return Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }
}

fn to_text(reply: Reply) -> String {
    match to_json(reply) {
        Value::String(text) => text,
        other => other.to_string(),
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
