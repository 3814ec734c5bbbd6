//! The user's desktop environment: the language, the state folder, the browser and the console.

use std::{env, path::PathBuf};

pub use system::{open_in_browser, open_in_browser_before_exit, prepare_console};

/// The user's language as a tag such as `fr_FR.UTF-8` or `fr-FR`, if it is known.
pub fn language_tag() -> Option<String> {
    let of_terminal =
        ["LC_ALL", "LC_MESSAGES", "LANG"].into_iter().find_map(|name| env::var(name).ok());
    of_terminal.or_else(system::language_tag)
}

/// The folder in which programs keep the state of this user.
pub fn state_folder() -> Option<PathBuf> {
    let variable = |name| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    variable("XDG_STATE_HOME").or_else(|| {
        if cfg!(windows) {
            variable("LOCALAPPDATA")
        } else {
            Some(variable("HOME")?.join(".local/state"))
        }
    })
}

#[cfg(unix)]
mod system {
    use std::process::{Command, Stdio};

    /// Opens an address in the default browser, if there is one.
    pub fn open_in_browser(address: &str) {
        let mut opener = Command::new(if cfg!(target_os = "macos") { "open" } else { "xdg-open" });
        let _ = opener
            .arg(address)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }

    /// Opens the browser for a command that exits right afterwards. The opener is a separate process that outlives the
    /// command.
    pub fn open_in_browser_before_exit(address: &str) {
        open_in_browser(address);
    }

    /// Enables escape codes in the terminal. They are always enabled on this platform.
    pub const fn prepare_console() {}

    /// Always `None`: on these systems, including macOS, the terminal's locale variables already give the language.
    pub(super) const fn language_tag() -> Option<String> {
        None
    }
}

#[cfg(windows)]
mod system {
    use console::Term;

    /// Opens an address in the default browser, if there is one.
    pub fn open_in_browser(address: &str) {
        // The call can block on a dialog while the page's server has to start, so it runs on another thread.
        let address = address.to_owned();
        std::thread::spawn(|| open::that_detached(address));
    }

    /// Opens the browser for a command that exits right afterwards. A background thread would be killed before it had
    /// opened anything.
    pub fn open_in_browser_before_exit(address: &str) {
        let _ = open::that_detached(address);
    }

    /// Lets the console interpret escape codes.
    pub fn prepare_console() {
        for stream in [Term::stdout(), Term::stderr()] {
            // Querying colour support enables escape codes as a side effect.
            stream.features().colors_supported();
        }
    }

    /// The language in which Windows is displayed.
    pub(super) fn language_tag() -> Option<String> {
        sys_locale::get_locale()
    }
}
