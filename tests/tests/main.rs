//! The end-to-end tests. `tests/README.md` is the map of these folders, and says where a new test goes.
//!
//! They form one program, which is built once, and in which simulations can use the CPU while real clusters wait.

mod beanstalkd;
mod browser;
mod chaos;
mod chat;
mod commands;
mod course;
mod deploy;
mod dht;
mod dynamo;
mod etcd;
mod kv;
mod operations;
mod promises;
mod queue;
mod redis;
mod reference;
mod shop;
mod simulator;
mod store;
mod support;

/// The simulator makes many small allocations, for which this allocator is faster than the system's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
