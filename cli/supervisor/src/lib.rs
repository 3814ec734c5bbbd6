//! `archipel up`: runs a whole cluster on this machine, with one process for each node.
//!
//! ```text
//!   certificates  issues the nodes' certificates, with --tls
//!   controls      stop nodes and cut links, for the page and for `archipel fault`
//!   faults        carries out what the controls ask for
//!   folder        describes the cluster, and locks out a second `archipel up`
//!   links         forwards the connections between the nodes, and can cut them
//!   links_switch  restarts the nodes, so that their connections are forwarded
//!   own_nodes     the temporary clusters of benchmarks
//!   process       one node's process: start, stop, restart
//!   supervisor    all processes, and the status of each node
//!   view          a live table on a terminal, otherwise a line for each change
//! ```
//! [`descendants`] and [`parent`] are for other commands that supervise processes.

mod certificates;
mod controls;
pub mod descendants;
mod faults;
mod folder;
mod health;
mod links;
mod links_switch;
mod options;
pub mod own_nodes;
pub mod parent;
mod ports;
mod process;
mod supervisor;
mod view;

pub use options::UpOptions;
pub use process::{own_path, spawn_node};

use std::pin::Pin;

use command::{
    block_on,
    exit::{CommandResult, Exit},
    invocation::adapt,
};

use certificates::Certificates;

/// Runs a cluster while it is awaited. It is boxed, so that its code is generated in this crate.
pub type ClusterFuture<'a> = Pin<Box<dyn Future<Output = CommandResult<()>> + 'a>>;

/// Starts a cluster and keeps it running until Ctrl-C.
pub fn run(options: &UpOptions) -> CommandResult {
    block_on(run_alone(options))
}

async fn run_alone(options: &UpOptions) -> CommandResult {
    let folder = folder::ClusterFolder::open(options)?;
    ports::check(&folder).await?;
    folder.save()?;
    let path = folder.path().display().to_string();
    let certificates = options.tls.then(|| Certificates::of(&folder)).transpose()?;
    let mut supervisor = supervisor::Supervisor::new(folder, certificates, options)?;
    let result = supervisor.run().await;
    supervisor.stop().await;
    result?;
    println!(
        "{}",
        adapt(&format!("Stopped. The data stays in {path}; `archipel up` continues from there."))
    );
    Ok(Exit::Success)
}

/// Runs a cluster next to others until Ctrl-C. Prints a line for each change, which begins with `name`.
pub fn run_with_prefix<'a>(name: &'a str, options: &'a UpOptions) -> ClusterFuture<'a> {
    Box::pin(run_among_others(name, options))
}

async fn run_among_others(name: &str, options: &UpOptions) -> CommandResult<()> {
    let folder = folder::ClusterFolder::open(options)?;
    ports::check(&folder).await?;
    folder.save()?;
    let mut supervisor = supervisor::Supervisor::new(folder, None, options)?.with_prefix(name);
    let result = supervisor.run().await;
    supervisor.stop().await;
    result
}
