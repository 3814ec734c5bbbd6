//! Reads files that may be damaged or hostile.
//!
//! ```text
//!   Source ─▶ Reader: metas ─▶ Cursor over a tree: Page by Page, in order ─▶ buckets, pairs
//! ```
//! Nothing is trusted before it is checked: a page must carry its own page number, lie within the file and have space
//! for its elements, and keys must ascend in the whole tree. So each leaf is visited at most once, and the traversal
//! ends even if pages refer to each other in a cycle.

mod cursor;
mod error;
mod order;
mod page;
mod reader;
mod source;

pub use error::{ElementFlaw, MetaFlaw, PageFlaw, ReadError};
pub use reader::{Bucket, Buckets, Pair, Pairs, Reader};
pub use source::Source;
