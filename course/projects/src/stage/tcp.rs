//! [`Tcp`]: a client that sends bytes, and receives lines.

use std::{
    io::{self, BufRead, BufReader, ErrorKind, Read, Write},
    time::{Duration, Instant},
};

use chaos::node_name;
use node_tester::language::Translated;

use super::{
    StageRun, Step, quote,
    stream::{Limit, RESPONSE_S, Stream},
};

const LINE_BYTES_MAX: u64 = 1 << 20;
const FLOOD_BYTES: usize = 16 << 20;
const STALL: Duration = Duration::from_millis(400);

/// A TCP connection to a node.
pub struct Tcp<'a>(BufReader<Stream<'a>>);

impl StageRun<'_> {
    /// Connects a client with this name.
    pub fn tcp(&self, client: &str, node: usize) -> Step<Tcp<'_>> {
        let stream = Stream::open(self, client, node, Limit::for_response(self))?;
        stream.note_opening("");
        Ok(Tcp(BufReader::new(stream)))
    }
}

impl Tcp<'_> {
    /// Sends `text` immediately, without adding a newline.
    pub fn send(&mut self, text: &str) -> Step {
        self.send_bytes(text.as_bytes())
    }

    /// Sends `bytes` immediately, without adding a newline.
    pub fn send_bytes(&mut self, bytes: &[u8]) -> Step {
        let stream = self.0.get_mut();
        stream.renew_limit();
        stream.record('→', bytes);
        stream.write_all(bytes).map_err(|_| stream.fail_to_send())
    }

    /// Sends `text` repeatedly without reading any answers, until the node stops reading or enough was sent to fill the
    /// socket buffers.
    pub fn flood(&mut self, text: &str) {
        let stream = self.0.get_mut();
        for _ in 0..FLOOD_BYTES / text.len() {
            stream.limit = Limit::Real(Instant::now() + STALL);
            if stream.write_all(text.as_bytes()).is_err() {
                break;
            }
        }
    }

    /// Reads the next line, and returns it without its `\n` or `\r\n`.
    pub fn line(&mut self) -> Step<String> {
        let client = &self.0.get_ref().client;
        let name = node_name(self.0.get_ref().node);
        let silence = text!(
            "{client} has waited at least {RESPONSE_S} seconds, and {name} has not answered.",
            "{client} a attendu au moins {RESPONSE_S} secondes, et {name} n'a pas répondu."
        );
        let guess = text!(
            "Does the server recognize the request, which ends with a newline? Is it waiting for more bytes, or is \
             its answer still in a buffer?",
            "Le serveur reconnaît-il la requête, qui finit par un saut de ligne ? Attend-il d'autres octets, ou sa \
             réponse est-elle restée dans un tampon ?"
        );
        self.read_line(silence, Some(guess))
    }

    /// Like [`Self::line`], but fails with the reason `silence` if no line arrives.
    pub fn line_or(&mut self, silence: Translated) -> Step<String> {
        self.read_line(silence, None)
    }

    fn read_line(&mut self, silence: Translated, guess: Option<Translated>) -> Step<String> {
        self.0.get_mut().renew_limit();
        let mut bytes = Vec::new();
        let result = self.0.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut bytes);

        let stream = self.0.get_ref();
        let client = &stream.client;
        let name = node_name(stream.node);
        if bytes.is_empty() {
            let closed = text!(
                "{name} has closed the connection while {client} was waiting for an answer.",
                "{name} a fermé la connexion alors que {client} attendait une réponse."
            );
            let is_open = result.is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
            return Err(if is_open {
                stream.fail_with_guess(silence, guess)
            } else {
                stream.fail(closed)
            });
        }

        stream.record('←', &bytes);
        let Some(line) = bytes.strip_suffix(b"\n") else {
            let sent = quote(&bytes);
            return Err(stream.fail(text!(
                "{name} has sent `{sent}`, but no newline after it. End each answer with the character `\\n`: that is \
                 how a client knows that the answer is complete.",
                "{name} a envoyé `{sent}`, mais sans saut de ligne. Terminez chaque réponse par le caractère `\\n` : \
                 c'est ainsi qu'un client sait qu'elle est complète."
            )));
        };
        Ok(String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(line)).into_owned())
    }

    /// Sends a request line, and returns the answer line.
    pub fn ask(&mut self, request: &str) -> Step<String> {
        self.send(&format!("{request}\n"))?;
        self.line()
    }

    /// Sends a request line, and fails unless the answer is `expected`.
    pub fn expect_answer(&mut self, request: &str, expected: &str) -> Step {
        let answer = self.ask(request)?;
        if answer == expected {
            return Ok(());
        }

        let [request, expected, answer] =
            [request, expected, &answer].map(|text| quote(text.as_bytes()));
        Err(self.0.get_ref().fail(text!(
            "The answer to `{request}` should be `{expected}`, but it was `{answer}`.",
            "La réponse à `{request}` devrait être `{expected}`, mais c'était `{answer}`."
        )))
    }

    /// Closes the connection gracefully.
    pub fn close(self) {
        self.0.get_ref().note_closing();
    }

    /// Closes the connection gracefully, and fails with `reason` unless the node closes its end too.
    pub fn close_and_wait(mut self, reason: Translated) -> Step {
        let stream = self.0.get_mut();
        stream.note_closing();
        stream.finish_sending();
        stream.renew_limit();
        match io::copy(stream, &mut io::sink()) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => Err(stream.fail(reason)),
            _ => Ok(()),
        }
    }

    /// Breaks the connection, so that the node's next read fails.
    pub fn reset(self) {
        self.0.get_ref().prepare_reset();
    }
}
