//! Tests of the key/value store through its public interface: golden scripts, comparison with the model, and encodings.

extern crate archipel_kv as kv;

mod encoding;
mod generator;
mod key_history;
mod leases;
mod memory;
mod random;
mod render;
mod scripts;
mod store;
mod syntax;
mod work;
