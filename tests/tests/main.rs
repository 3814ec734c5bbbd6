//! Tests with whole clusters. They form one program, so that simulations can use the CPU while real clusters wait.
//!
//! ```text
//!   simulated   seeds  bugs  images
//!   real        real  promises  deploy  chaos   etcd  redis  beanstalkd  dht: beside the originals and their clients
//! ```

mod beanstalkd;
mod bugs;
mod chaos;
mod deploy;
mod dht;
mod etcd;
mod images;
mod promises;
mod real;
mod redis;
mod seeds;
mod shrink;

/// The simulator makes many small allocations, for which this allocator is faster than the system's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
