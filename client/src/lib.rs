//! A Rust client for archipel's clusters: producers and workers for the work queue, a client for the Redis-compatible
//! store and one for the chat.
//!
//! ```no_run
//! use archipel_client::{Error, NewTask, Queue, json};
//!
//! # async fn example() -> Result<(), Error> {
//! let queue = Queue::at("127.0.0.1:3001,127.0.0.1:3002,127.0.0.1:3003")?;
//! let id = queue.put(&NewTask::new("email", json!({ "to": "ada" }))).await?;
//!
//! let stop = std::future::pending::<()>();
//! let worker = queue.worker().of_type("email").concurrency(4);
//! worker.run(stop, async |task| Ok::<_, String>(json!({ "sent": task.payload["to"] }))).await?;
//! # Ok(())
//! # }
//! ```
//!
//! Guarantees:
//!
//! - Any node will do. If one does not respond within a second, the next one is tried too, until the timeout.
//! - A request takes effect once, however often it has to be sent.
//! - A worker's lease is extended while it works. A worker that has lost its lease is stopped.
//!
//! [`Store`] is a client of the Redis-compatible store. It can cache what it reads until the value changes.
//!
//! The feature `chat` adds `Chat`, a user in a room of the chat.
//!
//! Clones share a pool of connections. Only the tasks of a worker run in the background.
//!
//! [`ConnectOptions`] add TLS and a login. [`Cluster::send`] sends any other request that a node's `/openapi.json`
//! describes:
//!
//! ```no_run
//! # use archipel_client::{Cluster, ConnectOptions, Error, Queue, Request};
//! # async fn example(ca: &std::path::Path) -> Result<(), Error> {
//! let connect_options = ConnectOptions::default().with_tls(ca, None)?.with_login("ann", "secret")?;
//! let cluster = Cluster::at("node1.example.org,node2.example.org")?.with_connect_options(connect_options);
//! let status = cluster.send(&Request::get("/status")).await?.error_for_status()?.body;
//! let queue = Queue::new(cluster);
//! # Ok(())
//! # }
//! ```

mod address;
mod attempts;
#[cfg(feature = "chat")]
mod chat;
mod cluster;
mod connect_options;
mod connection;
mod error;
mod old_names;
mod queue;
mod request;
mod session;
mod store;
mod task;
mod worker;

pub use address::address;
#[cfg(feature = "chat")]
pub use chat::{Chat, ChatLine};
pub use cluster::{Cluster, SendError};
pub use connect_options::{ConnectOptions, Login, Stream, describe_io_error};
pub use connection::{Connection, Response};
pub use error::Error;
pub use queue::{PutOutcome, Queue, TakeOptions};
pub use request::{Reply, Request, encode};
pub use serde_json::{Value, json};
pub use store::{CacheCounts, Store, StoreReply};
pub use task::{NewTask, Task};
pub use worker::Worker;

#[doc(hidden)]
pub use self::{
    cluster::SendError as NoAnswer,
    connect_options::{ConnectOptions as Entry, describe_io_error as said},
    queue::{PutOutcome as Placed, TakeOptions as Wants},
};
