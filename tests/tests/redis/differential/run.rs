//! Runs requests on two servers until their end or the first difference, and shrinks a list of requests that shows one.

use std::{collections::BTreeSet, fmt, io, time::Instant};

use harness::wait_for;

use super::{
    Request, draw,
    normalize::{are_equal, comparable},
};
use crate::{
    redis::{
        resp::{Connection, Reply},
        side_effects::{Observer, SideEffects},
    },
    support::shrink::shrink,
};

/// The ports of two servers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    pub(super) redis: u16,
    pub(super) archipel: u16,
    /// True if keyspace events and the outcome of `WATCH` are compared too.
    pub(super) compares_side_effects: bool,
}

/// A difference between two servers.
#[derive(Debug)]
pub(super) struct Difference {
    /// The requests up to and including the one that shows it.
    pub(super) requests: Vec<Request>,
    redis: String,
    archipel: String,
}

/// Returns a connection to a server after deleting all its data.
fn connect_to_empty(port: u16) -> Connection {
    let is_empty = |connection: &mut Connection| -> io::Result<bool> {
        let replies =
            [connection.execute(&["flushall"])?, connection.execute(&["script", "flush"])?];
        Ok(replies.iter().all(|reply| *reply == Reply::Status("OK".into())))
    };
    wait_for("the server is empty", || {
        let mut connection = Connection::open(port).unwrap();
        is_empty(&mut connection).ok()?.then_some(connection)
    })
}

/// Scans from the first to the last cursor. Returns everything that was found, each item once.
fn scan_all(connection: &mut Connection, request: &Request, cursor: usize) -> io::Result<Reply> {
    let mut request = request.clone();
    let mut found = BTreeSet::new();
    request[cursor] = "0".to_owned();
    let has_pairs = ["hscan", "zscan"].contains(&request[0].as_str());
    loop {
        match connection.execute(&request)? {
            Reply::List(reply) => match <[Reply; 2]>::try_from(reply) {
                Ok([Reply::Bulk(next), Reply::List(items)]) => {
                    found
                        .extend(items.chunks(if has_pairs { 2 } else { 1 }).map(<[Reply]>::to_vec));
                    if next == "0" {
                        let items = found.into_iter().flatten().collect();
                        return Ok(Reply::List(vec![Reply::Bulk(next), Reply::List(items)]));
                    }
                    request[cursor] = next;
                }
                other => return Ok(Reply::Error(format!("no cursor and items: {other:?}"))),
            },
            reply => return Ok(reply),
        }
    }
}

impl Pair {
    /// Two servers whose replies are compared.
    pub(super) const fn new(redis: u16, archipel: u16) -> Self {
        Self { redis, archipel, compares_side_effects: false }
    }

    /// Runs requests on both servers, each over one connection.
    pub(super) fn run(self, requests: &[Request]) -> Result<(), Difference> {
        self.run_with_faults(requests, |_, _| {})
    }

    /// Like [`Pair::run`]. Before each request, `inject` gets its index and the connection to archipel, which `inject`
    /// must replace if it restarts the server.
    pub(super) fn run_with_faults(
        self,
        requests: &[Request],
        mut inject: impl FnMut(usize, &mut Connection),
    ) -> Result<(), Difference> {
        let mut redis = connect_to_empty(self.redis);
        let mut archipel = connect_to_empty(self.archipel);
        let mut observers = self.compares_side_effects.then(|| {
            [self.redis, self.archipel].map(|port| Observer::start(port, &draw::keys(), ["0", "1"]))
        });
        let begin = Instant::now();
        for (index, request) in requests.iter().enumerate() {
            inject(index, &mut archipel);
            let execute = |connection: &mut Connection| {
                let reply = match request.iter().position(|arg| arg == "every") {
                    Some(cursor) => scan_all(connection, request, cursor),
                    None => connection.execute(request),
                };
                // A server that does not know the outcome of a write closes the connection.
                let none = |error: io::Error| Reply::Error(format!("no reply: {error}"));
                comparable(request, reply.unwrap_or_else(none))
            };
            let difference = |redis: &dyn fmt::Debug, archipel: &dyn fmt::Debug| Difference {
                requests: requests[..=index].to_vec(),
                redis: format!("{redis:?}"),
                archipel: format!("{archipel:?}"),
            };
            let (redis, archipel) = match &mut observers {
                None => (execute(&mut redis), execute(&mut archipel)),
                Some([of_redis, of_archipel]) => {
                    let redis = of_redis.observe(request, || execute(&mut redis));
                    let archipel = of_archipel.observe(request, || execute(&mut archipel));
                    if !SideEffects::are_equal(request, &redis.1, &archipel.1) {
                        return Err(difference(&redis, &archipel));
                    }
                    (redis.0, archipel.0)
                }
            };
            if !are_equal(request, &redis, &archipel, begin.elapsed()) {
                return Err(difference(&redis, &archipel));
            }
        }
        Ok(())
    }

    /// Returns fewer requests that still show a difference.
    pub(super) fn shrink(self, found: Difference) -> Difference {
        let requests = found.requests.clone();
        shrink(&requests, found, |found| found.requests.len(), |fewer| self.run(fewer).err())
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(formatter, "Redis     {}", self.redis)?;
        writeln!(formatter, "archipel  {}", self.archipel)?;
        write!(formatter, "to the last of these requests:")?;
        for request in &self.requests {
            let args: Vec<String> = request.iter().map(|arg| format!("{arg:?}")).collect();
            write!(formatter, "\n  {}", args.join(" "))?;
        }
        Ok(())
    }
}
