//! The harness of every test that starts a process.
//!
//! ```text
//!   wait      until a condition holds           process   any program; ends with the test, however that ends
//!   ports     that no other test has            node      `archipel node`, and a cluster of them
//!   folder    kept if the test fails            up        `archipel up`
//!   program   the binary under test             foreign   third-party programs and libraries
//!   pasted    commands that people copy         os        what differs between systems
//!   sweep     all cases, or a fixed sample      http      requests, also invalid ones
//! ```
//! A test does not depend on the speed of the machine. It waits for a condition, and [`TIMEOUT`] only ends a test that
//! would otherwise hang.
//!
//! The servers do not run on Windows, so nodes, ports and signals exist only on Linux and macOS.

#[cfg(unix)]
mod cluster;
mod folder;
mod foreign;
#[cfg(unix)]
pub mod http;
mod network;
#[cfg(unix)]
mod node;
#[cfg_attr(unix, path = "unix/mod.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod os;
mod pasted;
#[cfg(unix)]
mod ports;
mod process;
mod program;
mod run;
#[cfg(unix)]
mod status;
pub mod sweep;
#[cfg(unix)]
mod up;
mod wait;

pub use folder::Folder;
pub use foreign::{foreign, require_program};
pub use network::{Host, Switch};
pub use pasted::{is_shell_command, paste_problem};
pub use process::{Process, command};
pub use program::{archipel, example, next_program, profile_folder, program};
pub use run::{CommandResult, run, run_with_input, run_within};
pub use wait::{TIMEOUT, holds_for, wait_for, wait_for_within, wait_until, wait_until_within};
#[cfg(unix)]
pub use {
    cluster::{Cluster, LONG_ELECTION_TIMEOUT, SHORT_REQUEST_TIMEOUT},
    node::Node,
    os::{command_line, is_paused, is_running, pause, require_open_files, signal},
    ports::{free_port, free_ports, free_shop_ports},
    rustix::process::Signal,
    status::{is_ready, metric, status},
    up::Up,
};
