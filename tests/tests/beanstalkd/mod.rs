//! Compares our beanstalkd protocol with beanstalkd itself: both get the same requests, and ours is tested with
//! existing client libraries.
//!
//! ```text
//!   servers   Debian's beanstalkd, or a cluster of ours      differential   both, side by side      clients
//! ```
//! Tests that need a third-party program are ignored. `cargo xtask ci --only foreign` runs them.

mod clients;
mod differential;
mod servers;
