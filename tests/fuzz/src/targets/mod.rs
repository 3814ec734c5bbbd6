//! [`TARGETS`]: the table of all fuzz targets. Each has a module here, and a folder of inputs in `corpus`.

mod bbolt;
mod beanstalkd;
mod chat;
mod commands;
mod dynamo;
mod entry;
mod header;
mod history;
mod krpc;
mod log;
mod lua;
mod message;
mod rdb;
mod recording;
mod resp;
mod snapshot;
mod store;
mod text;
mod torrent;

/// The default memory limit. Inputs are at most a few KiB, so no correct decoder comes close to it. A decoder that
/// trusts an unchecked length will exceed it.
const MEMORY_BYTES_MAX: usize = 256 << 20;

/// A function that tests decoders with arbitrary bytes.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// Its name, which is also that of its folder in the corpus.
    pub name: &'static str,
    /// Runs one input, and panics if that shows a bug.
    pub run: fn(&[u8]),
    /// Under the fuzzer, an input that needs more memory than this is a finding too.
    pub memory_bytes_max: usize,
}

const fn target(name: &'static str, run: fn(&[u8])) -> Target {
    Target { name, run, memory_bytes_max: MEMORY_BYTES_MAX }
}

/// All targets, in the order of their names.
pub static TARGETS: &[Target] = &[
    target("bbolt", bbolt::run),
    target("beanstalkd", beanstalkd::run),
    target("chat", chat::run),
    target("commands", commands::run),
    target("config", node::fuzzing::run),
    target("dynamo", dynamo::run),
    target("entry", entry::run),
    target("frame", host_io::fuzzing::run),
    target("header", header::run),
    target("history", history::run),
    target("irc", irc::fuzzing::run),
    target("krpc", krpc::run),
    target("log", log::run),
    target("lua", lua::run),
    target("message", message::run),
    target("rdb", rdb::run),
    target("recording", recording::run),
    target("resp", resp::run),
    target("snapshot", snapshot::run),
    // This target needs a higher limit, because a script alone may use 256 MiB.
    Target { memory_bytes_max: 1 << 30, ..target("store", store::run) },
    target("text", text::run),
    target("torrent", torrent::run),
];
