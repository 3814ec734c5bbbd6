//! The HTTP client of the stages. Each request uses a new connection.

use std::{
    io::{self, ErrorKind, Write},
    time::{Duration, Instant},
};

use chaos::node_name;
use node_tester::language::Translated;

use super::{
    Request, Response, StageRun, Step, quote,
    stream::{Limit, RESPONSE_S, Stream},
};

const CLIENT: &str = "client";
/// The headers of a response that the transcript shows.
const SHOWN_HEADERS: [&str; 3] = ["Location", "ETag", "Set-Cookie"];
/// The pause that lets the server read one piece of a request before the next piece arrives.
const PAUSE: Duration = Duration::from_millis(100);

/// How the body of a request is sent.
#[derive(Clone, Copy)]
enum Framing {
    Whole,
    Pieces,
    Chunked,
}

impl StageRun<'_> {
    /// Sends a request, and fails if no response arrives. Redirects are not followed.
    pub fn http(&self, node: usize, request: &Request) -> Step<Response> {
        self.exchange(node, request, Limit::for_response(self), Framing::Whole)
    }

    /// Like [`Self::http`], but sends the body with `Transfer-Encoding: chunked`.
    pub fn http_chunked(&self, node: usize, request: &Request) -> Step<Response> {
        let request = request.clone().header("Transfer-Encoding", "chunked");
        self.exchange(node, &request, Limit::for_response(self), Framing::Chunked)
    }

    /// Like [`Self::http`], but pauses before the last byte of the body.
    pub fn http_in_pieces(&self, node: usize, request: &Request) -> Step<Response> {
        self.exchange(node, request, Limit::for_response(self), Framing::Pieces)
    }

    /// Sends a request that may go unanswered. Returns `None` if no response arrives within `time`, in real time.
    pub fn try_http(&self, node: usize, request: &Request, time: Duration) -> Option<Response> {
        let response =
            self.exchange(node, request, Limit::Real(Instant::now() + time), Framing::Whole).ok();
        if response.is_none() {
            let name = node_name(node);
            self.note(&text!("{name} does not respond", "{name} ne répond pas"));
        }
        response
    }

    /// Sends a request, and fails unless the response has this status.
    pub fn expect_http(&self, node: usize, request: &Request, status: u16) -> Step<Response> {
        let response = self.http(node, request)?;
        let name = node_name(node);
        let found = response.status;
        let Request { method, path, .. } = request;
        let reason = text!(
            "{name} should answer `{method} {path}` with the status {status}, but the status was {found}.",
            "{name} devrait répondre à `{method} {path}` avec le statut {status}, mais le statut était {found}."
        );
        self.ensure(found == status, reason)?;
        Ok(response)
    }

    fn exchange(
        &self,
        node: usize,
        request: &Request,
        limit: Limit,
        framing: Framing,
    ) -> Step<Response> {
        let line = format!("{} {}", request.method, request.path);
        self.record(
            CLIENT,
            '→',
            node,
            show(&line, request.headers.iter(), &request.body).as_bytes(),
        );

        let mut stream = Stream::open(self, CLIENT, node, limit)?;
        let sent = send(&mut stream, request, framing);
        let response = sent.and_then(|()| Response::read(&mut stream)).map_err(|error| {
            let reason = explain(&stream, &quote(line.as_bytes()), error.kind());

            // Show the learner the bytes that could not be parsed as a response.
            if !stream.head.is_empty() {
                stream.record('←', &stream.head);
                return stream.fail(reason);
            }
            let guess = text!(
                "Does the program send a response in every case? Is it waiting for something that never comes?",
                "Le programme envoie-t-il une réponse dans tous les cas ? Attend-il quelque chose qui n'arrive jamais ?"
            );
            stream.fail_with_guess(reason, Some(guess))
        })?;

        self.state().members[node].is_silent = false;
        let is_shown =
            |name: &str| SHOWN_HEADERS.iter().any(|header| header.eq_ignore_ascii_case(name));
        let headers = response.headers.iter().filter(|(name, _)| is_shown(name));
        stream.record('←', show(&response.status.to_string(), headers, &response.body).as_bytes());
        Ok(response)
    }
}

fn send(stream: &mut Stream<'_>, request: &Request, framing: Framing) -> io::Result<()> {
    let text = request.encode(stream.run.port(stream.node));
    let body = request.body.as_bytes();
    match framing {
        Framing::Whole => stream.write_all(text.as_bytes()),
        Framing::Pieces => {
            let (first, last) = text.as_bytes().split_at(text.len() - 1);
            stream.write_all(first)?;
            stream.run.sleep(PAUSE);
            // A server that responded too early may have closed the connection. Its response explains more than the
            // write error would.
            stream.write_all(last).or(Ok(()))
        }
        Framing::Chunked => {
            let length = format!("Content-Length: {}\r\n", body.len());
            let mut bytes = text[..text.len() - body.len()].replace(&length, "").into_bytes();

            // Send the body in two chunks, followed by the empty chunk that marks its end.
            for chunk in body.chunks(body.len() / 2 + 1).chain([&[][..]]) {
                bytes
                    .extend([format!("{:x}\r\n", chunk.len()).as_bytes(), chunk, b"\r\n"].concat());
            }
            stream.write_all(&bytes)
        }
    }
}

/// Formats a request or a response as one line of the transcript.
fn show<'a>(
    start: &str,
    headers: impl Iterator<Item = &'a (String, String)>,
    body: &str,
) -> String {
    let headers: Vec<String> = headers.map(|(name, value)| format!(" [{name}: {value}]")).collect();
    format!("{start}{}{}{body}", headers.concat(), if body.is_empty() { "" } else { " " })
}

/// Explains why no valid response could be read.
fn explain(stream: &Stream<'_>, request: &str, error: ErrorKind) -> Translated {
    let name = node_name(stream.node);
    match error {
        ErrorKind::InvalidData => text!(
            "The response of {name} to `{request}` is not valid HTTP. Send the status first, then the headers and an \
             empty line, and only then the body.",
            "La réponse de {name} à `{request}` n'est pas du HTTP valide. Envoyez d'abord le statut, puis les en-têtes \
             et une ligne vide, et seulement ensuite le corps."
        ),
        _ if !stream.head.is_empty() => text!(
            "{name} has begun its response to `{request}`, but has not finished it. Does the program end the \
             response? Is Content-Length the number of bytes in the body?",
            "{name} a commencé sa réponse à `{request}`, mais ne l'a pas finie. Le programme termine-t-il la \
             réponse ? Content-Length est-il bien le nombre d'octets du corps ?"
        ),
        ErrorKind::WouldBlock => text!(
            "{name} has not answered `{request}` within {RESPONSE_S} seconds.",
            "{name} n'a pas répondu à `{request}` en {RESPONSE_S} secondes."
        ),
        _ => text!(
            "{name} has closed the connection without answering `{request}`. The code that handles this request has \
             raised an error, or has ended without sending a response.",
            "{name} a fermé la connexion sans répondre à `{request}`. Le code qui traite cette requête a levé une \
             erreur, ou s'est terminé sans envoyer de réponse."
        ),
    }
}
