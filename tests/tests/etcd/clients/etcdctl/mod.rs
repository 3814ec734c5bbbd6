//! Every command of Debian's `etcdctl`, with a cluster of three members.

mod alarms;
mod auth;
mod background;
mod endpoints;
mod failover;
mod keys;
mod leases;
mod members;
mod perf;
mod recipes;
mod secure;
mod side_by_side;
mod snapshots;
mod transactions;
mod version_3_5_0;
mod watches;

use std::process::Command;

use harness::{CommandResult, require_program, run, run_with_input};

use super::etcdctl_command;
use crate::etcd::servers::{Cluster, Program};

/// A cluster, and `etcdctl` commands for it.
struct Etcdctl {
    cluster: Cluster,
}

impl Etcdctl {
    /// Starts a new cluster of three members.
    fn start() -> Self {
        Self::start_program(Program::under_test(), 3)
    }

    fn start_program(program: Program, members: usize) -> Self {
        Self { cluster: Cluster::start(program, members) }
    }

    /// A command with these arguments for all endpoints.
    fn command(&self, args: &[&str]) -> Command {
        command_at(&self.cluster.addresses(), args)
    }

    /// Runs a command.
    #[track_caller]
    fn run(&self, args: &[&str]) -> CommandResult {
        run(&mut self.command(args))
    }

    /// Runs a command with this standard input.
    #[track_caller]
    fn run_with_input(&self, args: &[&str], input: &str) -> CommandResult {
        run_with_input(&mut self.command(args), input)
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    fn ok(&self, args: &[&str]) -> String {
        self.run(args).success()
    }

    /// Runs a command that must fail, and returns its error message.
    #[track_caller]
    fn run_failing(&self, args: &[&str]) -> String {
        failure(self.run(args))
    }

    /// Runs a command that must succeed at one endpoint, and returns its output.
    #[track_caller]
    fn ok_at(&self, index: usize, args: &[&str]) -> String {
        run_at(&self.cluster.nodes[index].address(), args).success()
    }
}

fn command_at(endpoints: &str, args: &[&str]) -> Command {
    require_program("etcdctl");
    let mut command = etcdctl_command("etcdctl", endpoints);
    command.args(args);
    command
}

#[track_caller]
fn run_at(endpoints: &str, args: &[&str]) -> CommandResult {
    run(&mut command_at(endpoints, args))
}

/// Returns the error message of a command that must have failed.
#[track_caller]
fn failure(result: CommandResult) -> String {
    assert!(!result.status.success(), "{result:?}");
    result.stderr
}
