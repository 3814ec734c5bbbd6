//! The macros that turn the rows of the [command table](super::table) into two arrays.

/// The flag of a command by its name in a row.
#[rustfmt::skip]
macro_rules! flag {
    // Redis' flags, which `COMMAND INFO` shows.
    (write) => { CommandSpec::WRITE };
    (readonly) => { CommandSpec::READONLY };
    (denyoom) => { CommandSpec::DENY_OOM };
    (admin) => { CommandSpec::ADMIN };
    (pubsub) => { CommandSpec::PUBSUB };
    (noscript) => { CommandSpec::NOSCRIPT };
    (blocking) => { CommandSpec::BLOCKING };
    (fast) => { CommandSpec::FAST };
    (no_auth) => { CommandSpec::NO_AUTH };
    // Two identical calls can have different replies.
    (random) => { CommandSpec::NONDETERMINISTIC };
    // It can read a whole collection or database.
    (long_running) => { CommandSpec::LONG_RUNNING };
    (runs_script) => { CommandSpec::RUNS_SCRIPT };
    // A write that publishes the event `keymiss` for a missing key, as a read does.
    (keymiss) => { CommandSpec::KEY_MISS };
    // What a write does to a nearly full disk. Without `denyoom`, `pubsub` or `runs_script` it needs one of these.
    (removes) => { CommandSpec::REMOVES };
    (adds_little) => { CommandSpec::ADDS_LITTLE };
    (adds) => { CommandSpec::ADDS };
}

macro_rules! or_first {
    () => {
        FormatVersion::FIRST
    };
    ($since:expr) => {
        $since
    };
}

/// Defines the two arrays. They are separate so that a program without a server, such as the simulator in a browser,
/// does not contain the descriptions.
macro_rules! command_table {
    ($(
        $(#[$attribute:meta])*
        $name:literal {
            arity: $arity:literal,
            $(flags: $($flag:ident)+,)?
            $(connection: $($rule:ident)+,)?
            $(keys: $keys:expr,)?
            $(since: $since:expr,)?
            $(run: $run:path,)?
            $(key_use: $key_use:literal,)?
            $(info_flags: $info_flags:literal,)?
            $(categories: $categories:literal,)?
            $(tips: $tips:literal,)?
            docs: $group:literal $redis_version:literal $summary:literal,
            $(syntax: $syntax:literal,)?
        },
    )*) => {
        /// All commands in the order of their names.
        pub static COMMAND_TABLE: &[CommandSpec] = &[$(
            $(#[$attribute])*
            CommandSpec::new($name, $arity, or_first!($($since)?))
                $(.with_flags(0 $(| flag!($flag))+))?
                $(.with_connection_rules(&[$(ConnectionRule::$rule),+]))?
                $(.with_keys($keys))?
                $(.run_by($run))?
        ,)*];

        /// What clients are told about each command, in the order of [`COMMAND_TABLE`].
        pub static COMMAND_DESCRIPTIONS: &[CommandDescription] = &[$(
            $(#[$attribute])*
            CommandDescription {
                $(key_use: Some($key_use),)?
                $(info_flags: $info_flags,)?
                $(categories: Some($categories),)?
                $(tips: $tips,)?
                $(syntax: $syntax,)?
                ..CommandDescription::new($group, $redis_version, $summary)
            }
        ,)*];
    };
}

pub(super) use {command_table, flag, or_first};
