//! [`Store`]: a client of the Redis-compatible store in Redis' protocol, with an optional client-side cache.

mod cache;
mod reply;

use std::{io, sync::Arc, time::Duration};

use resp::{Connection, Reply};
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, timeout},
};

use crate::{
    address,
    connect_options::{ConnectOptions, Stream, describe_io_error},
    error::Error,
};
use cache::Cache;
pub use cache::CacheCounts;
pub use reply::StoreReply;
use reply::{convert, convert_all};

/// Redis' port.
const PORT: u16 = 6379;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for the setup commands of a connection, which involve no other node. A hung node accepts connections,
/// but does not reply.
const SETUP_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest time that a node may take to reply to `get`, before the next one is tried.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for other commands, which cannot be retried. It is longer than a node's own timeout.
const REPLY_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a command is retried on other nodes after a failure. This is longer than an election takes.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A client of the Redis-compatible store. Clones share one connection, and use it one at a time.
///
/// ```no_run
/// use archipel_client::{Error, Store};
///
/// # async fn example() -> Result<(), Error> {
/// let store = Store::at("127.0.0.1:6379,127.0.0.1:6380,127.0.0.1:6381")?.with_cache();
/// store.set(b"greeting", b"hello").await?;
/// let first = store.get(b"greeting").await?;
/// let second = store.get(b"greeting").await?; // served by the cache
/// println!("{:?}", store.cache_counts().await);
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Store {
    addresses: Arc<[String]>,
    connect_options: ConnectOptions,
    is_caching: bool,
    state: Arc<Mutex<State>>,
}

#[derive(Debug, Default)]
struct State {
    connection: Option<Connection<Stream>>,
    /// The index of the node in the list of addresses.
    node_index: usize,
    cache: Cache,
}

/// Why there is no reply.
enum RequestFailure {
    /// The command was not carried out.
    NotExecuted(String),
    /// The command may have been carried out.
    Uncertain(String),
}

impl Store {
    /// A client for a comma-separated list of nodes. Each is the `host:port` of a node's Redis protocol, a host without
    /// a port, or a port without a host.
    ///
    /// # Errors
    /// [`Error::Invalid`] if one of them is not an address.
    pub fn at(text: &str) -> Result<Self, Error> {
        let address = |text| address::normalize(text, &["redis://"], PORT);
        let addresses = text.split(',').map(address).collect::<Result<_, _>>()?;
        Ok(Self {
            addresses,
            connect_options: ConnectOptions::default(),
            is_caching: false,
            state: Arc::default(),
        })
    }

    /// Returns the store with another TLS configuration and login.
    #[must_use]
    pub fn with_connect_options(self, connect_options: ConnectOptions) -> Self {
        Self { connect_options, state: Arc::default(), ..self }
    }

    /// Returns the store with a client-side cache: [`Store::get`] caches values until a node invalidates them. A cached
    /// value may be stale for as long as the invalidation takes.
    #[must_use]
    pub fn with_cache(self) -> Self {
        Self { is_caching: true, state: Arc::default(), ..self }
    }

    /// Compares one in `count` cache hits with the cluster's value, to count how many are stale.
    pub async fn verify_one_in(&self, count: u64) {
        self.state.lock().await.cache.compare_interval = count;
    }

    /// The counters of the client-side cache.
    pub async fn cache_counts(&self) -> CacheCounts {
        self.state.lock().await.cache.counts
    }

    /// Returns the value of a key, if it has one.
    ///
    /// # Errors
    /// As [`Store::send`].
    pub async fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let mut state = self.state.lock().await;
        let args = [&b"get"[..], key];
        if !self.is_caching {
            return Ok(bytes(self.exchange(&mut state, &args).await?));
        }
        state.receive_pushes().await;
        if let Some(value) = state.cache.get(key) {
            if state.cache.is_comparison_due() {
                let current = bytes(self.exchange(&mut state, &args).await?);
                state.cache.counts.compared += 1;
                state.cache.counts.stale += u64::from(current != value);
                state.cache.insert(key, current);
            }
            return Ok(value);
        }
        let value = bytes(self.exchange(&mut state, &args).await?);
        state.cache.insert(key, value.clone());
        Ok(value)
    }

    /// Sets the value of a key.
    ///
    /// # Errors
    /// As [`Store::send`].
    pub async fn set(&self, key: &[u8], value: &[u8]) -> Result<(), Error> {
        self.send(&[b"set", key, value]).await.map(drop)
    }

    /// Runs any command of the store: its name, then its arguments.
    ///
    /// # Errors
    /// [`Error::Refused`] with the node's error, [`Error::Unavailable`] if no node could run the command, and
    /// [`Error::Unknown`] if the connection broke before the reply.
    pub async fn send(&self, args: &[&[u8]]) -> Result<StoreReply, Error> {
        let mut state = self.state.lock().await;
        self.exchange(&mut state, args).await
    }

    /// Sends a command to one node after the other until one replies.
    async fn exchange(&self, state: &mut State, args: &[&[u8]]) -> Result<StoreReply, Error> {
        let deadline = Instant::now() + REQUEST_TIMEOUT;
        loop {
            let failure = match self.try_once(state, args).await {
                // The node is loading its data or has no majority. Both may be temporary.
                Ok(Err(text)) if text.starts_with("LOADING") => RequestFailure::NotExecuted(text),
                Ok(reply) => return reply.map_err(to_error),
                Err(failure) => failure,
            };
            state.connection = None;
            state.node_index += 1;
            match failure {
                RequestFailure::Uncertain(reason) if !is_read(args) => {
                    let message =
                        format!("It is unknown whether the command was carried out: {reason}.");
                    return Err(Error::Unknown(message));
                }
                RequestFailure::NotExecuted(reason) | RequestFailure::Uncertain(reason)
                    if Instant::now() > deadline =>
                {
                    return Err(Error::Unavailable(format!(
                        "No node could run the command: {reason}."
                    )));
                }
                RequestFailure::NotExecuted(_) | RequestFailure::Uncertain(_) => {
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    async fn try_once(
        &self,
        state: &mut State,
        args: &[&[u8]],
    ) -> Result<Result<StoreReply, String>, RequestFailure> {
        if state.connection.is_none() {
            self.connect(state).await?;
        }
        let reply_timeout = if is_read(args) { READ_TIMEOUT } else { REPLY_TIMEOUT };
        let reply = state.exchange(args, reply_timeout).await;
        reply.map_err(|error| RequestFailure::Uncertain(describe_io_error(&error)))
    }

    async fn connect(&self, state: &mut State) -> Result<(), RequestFailure> {
        // The new node does not know which keys this client has cached, so it cannot invalidate them.
        state.cache.invalidate_all();
        let address = &self.addresses[state.node_index % self.addresses.len()];
        let not_executed = |error: &io::Error| {
            RequestFailure::NotExecuted(format!("{address}: {}", describe_io_error(error)))
        };
        let stream = timeout(CONNECT_TIMEOUT, self.connect_options.connect(address, None)).await;
        let stream = stream.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
        let stream = stream.map_err(|error| not_executed(&error))?;
        state.connection = Some(Connection::new(stream, None));
        let mut setup_commands: Vec<Vec<&[u8]>> = vec![vec![b"hello", b"3"]];
        if let Some(login) = self.connect_options.login() {
            setup_commands[0].extend([b"auth", login.user.as_bytes(), login.password.as_bytes()]);
        }
        if self.is_caching {
            setup_commands.push(vec![b"client", b"tracking", b"on"]);
        }
        for args in setup_commands {
            let reply = state.exchange(&args, SETUP_TIMEOUT).await;
            let reply = reply.map_err(|error| not_executed(&error))?;
            if let Err(text) = reply {
                state.connection = None;
                return Err(RequestFailure::NotExecuted(text));
            }
        }
        Ok(())
    }
}

impl State {
    /// Sends a command and returns its reply, or the error message of the node.
    async fn exchange(
        &mut self,
        args: &[&[u8]],
        reply_timeout: Duration,
    ) -> io::Result<Result<StoreReply, String>> {
        let connection = self.connection.as_mut().expect("a connection is open");
        let exchange = async {
            connection.add(args);
            connection.send().await?;
            loop {
                match connection.reply().await? {
                    Reply::Push(push) => self.cache.handle_push(&convert_all(push)?),
                    Reply::Error(text) => return Ok(Err(text)),
                    reply => return convert(reply).map(Ok),
                }
            }
        };
        timeout(reply_timeout, exchange)
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
    }

    /// Handles the push messages that have arrived, without waiting for more.
    async fn receive_pushes(&mut self) {
        while let Some(connection) = &mut self.connection {
            let reply = tokio::select! {
                biased;
                reply = connection.reply() => reply,
                () = std::future::ready(()) => return,
            };
            match reply {
                Ok(Reply::Push(push)) => {
                    self.cache.handle_push(&convert_all(push).unwrap_or_default());
                }
                Ok(_) => {}
                Err(_) => self.connection = None,
            }
        }
        // Without a connection no invalidations arrive.
        self.cache.invalidate_all();
    }
}

/// True for a command that is safe to retry.
fn is_read(args: &[&[u8]]) -> bool {
    args[0].eq_ignore_ascii_case(b"get")
}

fn bytes(reply: StoreReply) -> Option<Vec<u8>> {
    match reply {
        StoreReply::Bytes(bytes) => Some(bytes),
        _ => None,
    }
}

/// The first word of a Redis error is its code.
fn to_error(text: String) -> Error {
    let code = text.split(' ').next().unwrap_or_default().to_lowercase();
    Error::Refused { status: 400, code, message: text }
}
