//! Parses the text that people pass to commands: the histories of `archipel check` and the transactions of
//! `archipel kv txn`. The parsers are a library so that they can be fuzzed.

mod exact;
pub mod history_line;
pub mod txn_format;
