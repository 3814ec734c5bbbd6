//! [`Supervisor`]: intercepts a node's system calls, so that faults can be injected into an unmodified server.
//!
//! ```text
//!                                   ┌─ listen, connect, sendto ─▶ Router ─▶ the proxy of the link
//!   a node's processes ─▶ Supervisor┤
//!                                   └─ write, fsync, rename ────▶ Disk ───▶ the undo log of a power cut
//! ```

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
#[path = "linux/mod.rs"]
pub(crate) mod os;
#[cfg(not(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))))]
#[path = "unsupported.rs"]
mod os;

pub use self::os::power_cut_obstacle;
pub(crate) use self::os::{Router, Supervisor, redirect_obstacle};
