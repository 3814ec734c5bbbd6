//! The I/O of BitTorrent: sockets and disks around the protocols in `systems/dht`.
//!
//! ```text
//!   join    starts a node of the hash table
//!   share   hashes and announces files, and handles the requests of each peer in a thread
//!   fetch   one thread decides and writes, one reads from each peer, and one queries the hash table for more peers
//! ```

mod connection;
mod fetch;
mod file_id;
mod hashing;
pub mod join;
pub mod key;
mod share;
mod shared_file;

pub use fetch::{FetchReport, fetch};
pub use file_id::magnet_link;
pub use share::Seeder;
