//! The leaderless store over HTTP. Any node serves any key.
//!
//! ```text
//! PUT    /key/{key}      {value, context?}        200 {key, value, context, nodes}
//! POST   /counter/{key}  {add}                    200 {key, value, ...}
//! POST   /set/{key}      {insert} or {remove}     200 {key, elements, ...}
//! POST   /map/{key}      {fields}                 200 {key, fields, ...}: a shopping cart, for example
//! GET    /key/{key}                               200 the same            404 if there is no such key
//! DELETE /key/{key}      {context?}               200 {key, deleted, ...}
//!        ?n=&w=&r=&strict=                        503 if fewer nodes respond, with their number
//! GET    /keys           ?prefix=&cursor=         200 {keys, cursor}: a page of keys, with ?values=true of values
//! GET    /ring           ?key=&kind=              200 which node stores what, and what moves
//!                        ?add=&remove=            200 also what would move
//! GET    /hashes                                  200 the hash of each partition on this node
//! POST   /members        {name, ...}              200 a node joins, or replaces one
//! DELETE /members/{name} ?lost=                   200 a node leaves
//! PUT    /bucket/{name}  {lastWriteWins}          200 concurrent writes there leave no siblings
//! ```
//! A response names the nodes that took part, and says how old their versions were. Its `context` says which updates
//! the client has seen. The next write passes the context back, and replaces exactly these updates: concurrent values
//! remain as siblings.

pub mod backup;
mod change;
mod context;
mod doctor;
mod exclusion;
mod histogram;
mod listing;
mod members;
mod metrics;
mod node;
mod quorum;
mod replicas;
mod requests;
mod ring;
mod service;
mod status;
mod table;
mod value;

pub use doctor::check_cluster;
pub use dynamo::DynamoMachine;
pub use node::{StoreNode, start};
pub use replicas::{REPLICAS_DEFAULT, REPLICAS_MAX, replicas_of, with_replicas};
pub use service::LeaderlessStore;
pub use table::ROUTES;

/// The server of a node of the store.
pub type DynamoServer =
    framework::SystemServer<LeaderlessStore, std::sync::Arc<framework::CommonServer>>;

const _: () = assert!(
    api::dynamo::REPLICAS_MAX == REPLICAS_MAX as u64,
    "the API has the limits of the system"
);

/// The longest key in bytes.
const KEY_BYTES_MAX: usize = 4 << 10;

/// The longest value of a register, and the longest body of a change, in bytes.
const VALUE_BYTES_MAX: usize = 256 << 10;
