//! Third-party clients, in common use cases.

mod etcdctl;
mod gateway;
mod history;
mod kube_apiserver;
mod kubernetes;
mod leader;
mod libraries;
mod outages;
mod patroni;
mod watch_stream;
mod watches;
mod workers;

use std::{ffi::OsStr, process::Command};

use harness::{TIMEOUT, command};

/// An `etcdctl` command for these endpoints. Its default timeouts of a few seconds are too short for a busy machine.
fn etcdctl_command(program: impl AsRef<OsStr>, endpoints: &str) -> Command {
    let mut etcdctl = command(program);
    etcdctl.env("ETCDCTL_API", "3").args(["--endpoints", endpoints]);
    for kind in ["dial", "command", "keepalive"] {
        etcdctl.arg(format!("--{kind}-timeout={}s", TIMEOUT.as_secs() / 2));
    }
    etcdctl
}

/// Adds the header that makes a request fail if there is no leader.
fn with_leader<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("hasleader", "true".parse().unwrap());
    request
}
