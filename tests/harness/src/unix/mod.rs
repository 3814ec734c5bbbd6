//! The parts of the harness that are specific to Linux and macOS.

mod group;
mod open_files;
mod process_state;
mod signals;
mod temporary;

pub(crate) use group::{Group, without_starts};
pub(crate) use open_files::raise_open_files;
pub use open_files::require_open_files;
pub use process_state::{command_line, is_paused, is_running};
pub(crate) use signals::launcher;
pub use signals::{pause, signal};
pub(crate) use temporary::{is_in_memory, temporary_folder};
