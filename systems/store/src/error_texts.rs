//! Error texts that are part of the protocol, and must never be reworded.
//!
//! These errors share the generic code `ERR`, so `archipel import` and `archipel export` recognize them by their text.
//! Those commands and the nodes may run different versions.

/// The prefix of the error for a request that was definitely not executed and may be retried.
pub const NOT_DONE: &str = "ERR Not done";

/// Follows the name of a command that the store does not implement.
pub const NOT_SUPPORTED: &str = "is not supported";

/// The reply to `DUMP` for a value that is too large.
pub const PAYLOAD_TOO_LONG: &str =
    "ERR The value is too long for a payload, which has at most 64 MiB.";
