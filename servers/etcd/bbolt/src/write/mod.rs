//! Writes a file as a stream in two passes: the first one only measures it.
//!
//! ```text
//!   bucket, pair ─▶ Writer ─▶ Tree ─▶ Pending, one a level ─▶ Pages ─▶ Sink
//! ```

mod error;
mod pages;
mod pending;
mod sink;
mod tree;
mod writer;

pub use error::WriteError;
pub use pages::Layout;
pub use sink::{Nowhere, Sink};
pub use writer::Writer;
