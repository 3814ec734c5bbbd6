//! Turns a panic during a run into a finding: keeps its message and location, and prints nothing.

use std::{
    cell::RefCell,
    panic::{AssertUnwindSafe, PanicHookInfo, catch_unwind},
    sync::Once,
};

static HOOK: Once = Once::new();

thread_local! {
    /// The message of a panic on this thread. `None` if [`catch_panic`] is not running.
    static PANIC_MESSAGE: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Calls `run` and catches a panic. Panics are not caught in programs that abort on panic, such as the browser build of
/// the cluster.
///
/// # Errors
/// The message and location of a panic.
pub fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, String> {
    if cfg!(panic = "abort") {
        return Ok(run());
    }
    HOOK.call_once(install_hook);
    let outer_message = PANIC_MESSAGE.replace(Some(String::new()));
    // After a panic, only histories, counters and hashes are read, and those are consistent.
    let result = catch_unwind(AssertUnwindSafe(run));
    let message = PANIC_MESSAGE.replace(outer_message).unwrap_or_default();
    result.map_err(|_| message)
}

/// The message and location of a panic. In the code of a mutant, the location is the file from which it was copied.
#[must_use]
pub fn describe_panic(panic: &PanicHookInfo<'_>) -> String {
    let text = panic.payload_as_str().unwrap_or("a panic without a message");
    let location = panic.location().map(|at| {
        mutants::original_path(at.file()).unwrap_or_else(|| format!("{}:{}", at.file(), at.line()))
    });
    format!("{text} ({})", location.unwrap_or_default())
}

/// Installs a hook that stores the message of panics that are caught. Other panics go to the previous hook.
fn install_hook() {
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let is_caught = PANIC_MESSAGE.with_borrow_mut(|message| {
            let Some(message) = message else {
                return false;
            };
            *message = describe_panic(panic);
            true
        });
        if !is_caught {
            previous_hook(panic);
        }
    }));
}

#[cfg(test)]
mod tests {
    use super::catch_panic;

    #[test]
    fn a_panic_is_caught_with_its_message_and_location() {
        assert_eq!(catch_panic(|| 7), Ok(7));
        let message =
            catch_panic(|| panic!("what is committed {}", "stays")).expect_err("it panics");
        assert!(
            message.starts_with("what is committed stays (simulator/clusters/src/panics.rs:"),
            "{message}"
        );
    }
}
