//! The mixes: what applications send for one job or request, replayed by clients that cost little CPU time.
//!
//! A mix is a file in `mixes/`, whose notation `template.rs` describes. One pass through it is a step. Each client has
//! a connection for each role in the file, and repeats the step.

use std::{io, time::Duration};

use ::load::{ClosedLoop, Measurement};
use bytes::{Buf as _, BytesMut};
use resp::{Token, take_token};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    task::JoinSet,
    time::timeout,
};

use super::template::{Step, Template};
use crate::redis_commands::connect;

/// Connections and caches warm up before the measurement.
const WARM_UP: Duration = Duration::from_millis(300);

/// How long after the end of the load a step may still take.
const STEP_TIMEOUT: Duration = Duration::from_secs(120);

/// The commands of an application.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Mix {
    pub(super) name: &'static str,
    pub(super) clients: usize,
    /// The steps that a client sends at a time.
    pub(super) pipeline: usize,
    text: &'static str,
}

macro_rules! mix {
    ($name:literal, $clients:literal, $pipeline:literal) => {
        Mix {
            name: $name,
            clients: $clients,
            pipeline: $pipeline,
            text: include_str!(concat!("../../mixes/", $name, ".txt")),
        }
    };
}

pub(super) static MIXES: [Mix; 11] = [
    mix!("celery", 16, 1),
    mix!("rq", 16, 1),
    mix!("sidekiq", 16, 1),
    mix!("django", 16, 1),
    mix!("limits", 16, 1),
    mix!("window", 16, 1),
    mix!("hset-hgetall", 1, 200),
    mix!("zadd-zrange", 1, 200),
    mix!("multi-incr", 1, 200),
    mix!("set-publish", 1, 200),
    mix!("set-publish-receive", 1, 200),
];

impl Mix {
    /// Sends the mix to a server. Each pipeline counts as one request.
    ///
    /// # Errors
    /// If a connection fails, or a reply is an error.
    pub(super) fn run(&self, port: u16, duration: Duration) -> Result<Measurement, String> {
        let load_script = |script: &str| {
            let reply = connect(port)?.call(&["script", "load", script]);
            reply.map(|digest| digest.text()).map_err(|error| error.to_string())
        };
        let template = Template::parse(self.text, load_script)?;
        let result = crate::load::runtime()?.block_on(async {
            let mut clients = Vec::new();
            for number in 0..self.clients as u64 {
                clients.push(Client::connect(port, &template, number).await?);
            }
            let load = ClosedLoop::start(WARM_UP, duration);
            let run = |client: Client| client.run(self.pipeline as u64, load.clone());
            let mut running: JoinSet<_> = clients.into_iter().map(run).collect();
            while let Some(result) = timeout(duration + STEP_TIMEOUT, running.join_next()).await? {
                result??;
            }
            Ok(load.measurement())
        });
        result.map_err(|error: io::Error| format!("{}: {error}", self.name))
    }
}

struct Client {
    number: u64,
    template: Template,
    connections: Vec<Connection>,
}

struct Connection {
    stream: TcpStream,
    received: BytesMut,
    /// The number of values still expected: whole replies, and the remaining items of partly received replies.
    missing: u64,
}

impl Client {
    async fn connect(port: u16, template: &Template, number: u64) -> io::Result<Self> {
        let mut connections = Vec::new();
        for _ in &template.roles {
            let stream = TcpStream::connect(("127.0.0.1", port)).await?;
            stream.set_nodelay(true)?;
            connections.push(Connection { stream, received: BytesMut::new(), missing: 0 });
        }
        for (role, channel) in &template.subscriptions {
            let connection = &mut connections[*role];
            connection.stream.write_all(format!("SUBSCRIBE {channel}\r\n").as_bytes()).await?;
            connection.missing += 1;
            connection.skip_replies().await?;
        }
        Ok(Self { number, template: template.clone(), connections })
    }

    async fn run(mut self, pipeline: u64, load: ClosedLoop) -> io::Result<()> {
        let mut request = Vec::new();
        let mut steps = 0..pipeline;
        while let Some(sent_at) = load.next_request() {
            let now_ms = Step::now_ms();
            for packet in &self.template.packets {
                request.clear();
                for number in steps.clone() {
                    packet.write(Step { client: self.number, number, now_ms }, &mut request);
                }
                let connection = &mut self.connections[packet.role];
                connection.stream.write_all(&request).await?;
                connection.missing += pipeline * packet.replies;
                if packet.waits {
                    connection.skip_replies().await?;
                }
            }
            steps = steps.end..steps.end + pipeline;
            load.record(sent_at, true);
        }
        Ok(())
    }
}

impl Connection {
    /// Reads all replies that are due, without decoding them. None may contain an error.
    async fn skip_replies(&mut self) -> io::Result<()> {
        while self.missing > 0 {
            let mut rest = &self.received[..];
            match take_token(&mut rest)? {
                Ok(Token::Scalar(b'-', text)) => {
                    return Err(io::Error::other(String::from_utf8_lossy(text)));
                }
                Ok(Token::Aggregate(_, items)) => self.missing = self.missing - 1 + items,
                Ok(_) => self.missing -= 1,
                Err(_) => {
                    self.received.reserve(64 << 10);
                    if self.stream.read_buf(&mut self.received).await? == 0 {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                    continue;
                }
            }
            self.received.advance(self.received.len() - rest.len());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{MIXES, Template};

    #[test]
    fn each_mix_ends_with_all_its_replies() {
        for mix in &MIXES {
            let template = Template::parse(mix.text, |_| Ok("0".repeat(40))).unwrap();
            for role in 0..template.roles.len() {
                let last = template.packets.iter().rfind(|packet| packet.role == role);
                assert!(last.unwrap().waits, "{}", mix.name);
            }
        }
    }
}
