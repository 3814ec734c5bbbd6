//! Tests with whole files: golden bytes, random contents, damage of all kinds, and a real etcd.
//!
//! ```text
//!   model    the contents of a file as a map, written and read through the crate
//!   image    files built by hand, page by page, without the crate
//!   audit    the checks that bbolt makes beyond those of a reader
//! ```
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod audit;
mod image;
mod model;

mod damage;
mod etcd;
mod golden;
mod shapes;
