//! A connection that puts a task, takes one, completes it, and repeats this.

use std::time::Duration;

use load::ClosedLoop;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    time::timeout,
};

use super::{beanstalk, engine::EngineKind, nats, redis};

/// How long a response may take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The size of a task.
pub(crate) const TASK_BYTES: usize = 256;

/// A connection to a queue, read line by line.
#[derive(Debug)]
pub(crate) struct Connection {
    stream: BufReader<TcpStream>,
}

impl Connection {
    /// Connects to a queue.
    ///
    /// # Errors
    /// If the connection fails.
    pub(crate) async fn connect(address: &str) -> Result<Self, String> {
        let stream =
            TcpStream::connect(address).await.map_err(|error| format!("{address}: {error}"))?;
        stream.set_nodelay(true).map_err(|error| error.to_string())?;
        Ok(Self { stream: BufReader::with_capacity(64 << 10, stream) })
    }

    pub(crate) async fn send(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.stream.write_all(bytes).await.map_err(|error| error.to_string())
    }

    /// Reads a line and returns it without its line ending.
    pub(crate) async fn line(&mut self) -> Result<String, String> {
        let mut line = String::new();
        let read = timeout(RESPONSE_TIMEOUT, self.stream.read_line(&mut line)).await;
        match read.map_err(|_| format!("no response in {RESPONSE_TIMEOUT:?}"))? {
            Ok(0) => Err("the connection was closed".to_owned()),
            Ok(_) => Ok(line.trim_end().to_owned()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Reads a body of `bytes` bytes and the line end after it.
    pub(crate) async fn body(&mut self, bytes: usize) -> Result<Vec<u8>, String> {
        let mut body = vec![0; bytes + 2];
        self.stream.read_exact(&mut body).await.map_err(|error| error.to_string())?;
        body.truncate(bytes);
        Ok(body)
    }
}

/// A client of one of the queues.
#[derive(Debug)]
pub(crate) enum Client {
    Beanstalk(beanstalk::Client),
    Redis(redis::Client),
    Nats(nats::Client),
}

impl Client {
    /// Connects to a queue of this kind.
    ///
    /// # Errors
    /// If the queue cannot be reached.
    pub(crate) async fn connect(
        kind: EngineKind,
        address: &str,
        number: usize,
    ) -> Result<Self, String> {
        let connection = Connection::connect(address).await?;
        Ok(match kind {
            EngineKind::Redis => {
                let connection =
                    resp::Connection::new(connection.stream.into_inner(), Some(RESPONSE_TIMEOUT));
                Self::Redis(redis::Client::new(connection, number).await?)
            }
            EngineKind::Nats => Self::Nats(nats::Client::new(connection, number).await?),
            EngineKind::Beanstalkd | EngineKind::One | EngineKind::Three => {
                Self::Beanstalk(beanstalk::Client::new(connection))
            }
        })
    }

    /// Puts `tasks` tasks at once, and then waits for the responses.
    ///
    /// # Errors
    /// If the queue does not accept one.
    pub(crate) async fn put_many(&mut self, tasks: usize) -> Result<(), String> {
        match self {
            Self::Beanstalk(client) => client.put_many(tasks).await,
            Self::Redis(client) => client.put_many(tasks).await,
            Self::Nats(client) => client.put_many(tasks).await,
        }
    }

    /// Puts a task, takes one and completes it.
    async fn run_task(&mut self) -> Result<(), String> {
        self.put_many(1).await?;
        match self {
            Self::Beanstalk(client) => {
                let job = client.take().await?;
                client.complete(&job).await
            }
            Self::Redis(client) => {
                let task = client.take().await?;
                client.complete(&task).await
            }
            Self::Nats(client) => {
                let task = client.take().await?;
                client.complete(&task).await
            }
        }
    }

    /// Works until the load ends.
    ///
    /// # Errors
    /// If an operation fails.
    pub(crate) async fn work(mut self, load: ClosedLoop) -> Result<(), String> {
        while let Some(started) = load.next_request() {
            self.run_task().await?;
            load.record(started, true);
        }
        Ok(())
    }
}
