//! Service links: variables that Kubernetes sets in every pod for each Service of its namespace.
//!
//! For a Service `archipel`, one of them is `ARCHIPEL_PORT=tcp://10.96.0.7:3000`, which is not meant as `--port`.

use std::{env, ffi::OsStr};

use clap::{ArgMatches, Command, parser::ValueSource};

const VARIABLE: &str = "ARCHIPEL_PORT";

/// The value of the variable, if it is a service link.
fn link() -> Option<String> {
    let is_link = |value: &String| {
        ["tcp://", "udp://", "sctp://"].iter().any(|scheme| value.starts_with(scheme))
    };
    env::var(VARIABLE).ok().filter(is_link)
}

/// True if this variable is a service link, and so counts as not set.
pub(super) fn is_link(variable: &OsStr) -> bool {
    variable == VARIABLE && link().is_some()
}

/// Keeps `archipel node` from reading its port from a service link.
pub(super) fn ignore(command: Command) -> Command {
    if link().is_none() {
        return command;
    }
    command.mut_subcommand("node", |node| {
        node.mut_args(|option| {
            if option.get_env().is_some_and(|name| name == VARIABLE) {
                option.env(None)
            } else {
                option
            }
        })
    })
}

/// Prints a warning if a node would have taken its port from a service link.
pub(super) fn warn(matches: &ArgMatches) {
    if let Some(link) = link()
        && let Some(node) = matches.subcommand_matches("node")
        && node.value_source("port") != Some(ValueSource::CommandLine)
    {
        eprintln!(
            "archipel: {VARIABLE} is ignored, because {link:?} is not a port. Kubernetes sets it for a Service named \
             archipel. Add `enableServiceLinks: false` to the pod."
        );
    }
}
