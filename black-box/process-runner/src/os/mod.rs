//! Platform-specific code. The Unix and Windows folders both contain these files, with the same items.
//!
//! | file | concern | Linux and macOS | Windows |
//! |---|---|---|---|
//! | `group` | a node's processes end together | a process group | a job object |
//! | `cleaner` | nothing outlives the lab | a watchdog in `sh` | jobs end with their owner |
//! | `pipes` | streams that never block | `poll` | a thread for each pipe |
//! | `measure` | processor time and memory | `/proc`, or else `ps` | the job's accounting |
//! | `executables` | what a command's name means | execute bits | extensions, and `py` |

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub(crate) use unix::{cleaner, executables, group, measure, pipes};
#[cfg(windows)]
pub(crate) use windows::{cleaner, executables, group, measure, pipes};

/// A signal that the lab sends to all processes of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// Like Ctrl-C: an interpreter dumps its stack and exits.
    Interrupt,
    /// Makes the Python shim dump its stack and exit.
    WriteStack,
    Kill,
}
