//! The harness of every test that starts a process.
//!
//! ```text
//!   wait      until a condition holds           process   any program; ends with the test, however that ends
//!   ports     that no other test has            node      `archipel node`, and a cluster of them
//!   folder    kept if the test fails            up        `archipel up`
//!   program   the binary under test             foreign   third-party programs and libraries
//! ```
//! A test does not depend on the speed of the machine. It waits for a condition, and [`TIMEOUT`] only ends a test that
//! would otherwise hang.

mod cluster;
mod folder;
mod foreign;
mod node;
mod ports;
mod process;
mod program;
mod run;
mod status;
mod up;
mod wait;

pub use cluster::Cluster;
pub use folder::Folder;
pub use foreign::{foreign, require_program};
pub use node::Node;
pub use ports::{free_port, free_ports};
pub use process::{Process, command, is_running, pause, signal};
pub use program::{archipel, example, next_program, program};
pub use run::{CommandResult, run, run_with_input, run_within};
pub use rustix::process::Signal;
pub use status::{is_ready, metric, status};
pub use up::Up;
pub use wait::{TIMEOUT, holds_for, wait_for, wait_for_within, wait_until};
