//! Finds out whether this system allows interception, and names the reason if it does not.

use std::{fs, path::Path, sync::LazyLock};

use rustix::{io::Errno, process::geteuid};
use seccompy::SetFilterError;

use super::{Supervisor, call::copy_descriptor};
use crate::socket_table;

/// Returns the reason why this system cannot simulate power cuts, or `None` if it can.
#[must_use]
pub fn power_cut_obstacle() -> Option<&'static str> {
    static OBSTACLE: LazyLock<Option<String>> = LazyLock::new(|| {
        if !Path::new("/proc/self/fdinfo").exists() {
            return Some("/proc is not mounted".to_owned());
        }
        Supervisor::new(0, None, None).err().map(|error| error.to_string())
    });
    OBSTACLE.as_deref()
}

/// Returns the reason why this system cannot redirect connections, or `None` if it can. Redirection needs seccomp and
/// access to the nodes' sockets.
pub(crate) fn redirect_obstacle() -> Option<&'static str> {
    static OBSTACLE: LazyLock<Option<&str>> =
        LazyLock::new(|| power_cut_obstacle().or_else(find_socket_obstacle));
    *OBSTACLE
}

fn find_socket_obstacle() -> Option<&'static str> {
    let scope = fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    if scope.trim() == "3" || (scope.trim() == "2" && !geteuid().is_root()) {
        return Some("the setting kernel.yama.ptrace_scope forbids access to child processes");
    }
    if !matches!(copy_descriptor(std::process::id() as i32, 0), Ok(_) | Err(Errno::BADF)) {
        return Some("a sandbox forbids pidfd_getfd; a container needs --cap-add SYS_PTRACE");
    }
    (!socket_table::is_available()).then_some("the kernel does not answer sock_diag requests")
}

pub(super) fn explain_refusal(error: &SetFilterError) -> String {
    match error {
        SetFilterError::ListenerAlreadySet => {
            "another seccomp listener already supervises this process, as under WSL with \
             networkingMode=mirrored, and Linux allows only one"
                .to_owned()
        }
        SetFilterError::InvalidArguments => {
            "the kernel lacks the seccomp notification features that were added in Linux 5.19"
                .to_owned()
        }
        _ => format!("the system refuses a seccomp filter ({error})"),
    }
}
