//! Finds this machine's Docker engine and its Compose.

use std::{
    ffi::OsStr,
    process::{Command, Output},
};

/// The first engine version that can replace a build stage by a folder.
const NAMED_CONTEXTS_SINCE: u32 = 23;

/// The installed engine.
#[derive(Debug)]
pub(super) struct Engine {
    /// The command for Compose: the plugin, or the older program.
    compose: Vec<&'static str>,
    /// Whether a folder can replace a stage of a Dockerfile.
    pub(super) has_named_contexts: bool,
}

impl Engine {
    /// Looks for an engine that responds.
    ///
    /// # Errors
    /// The missing program, and how to install it.
    pub(super) fn find() -> Result<Self, String> {
        let version = run_program("docker", ["version", "--format", "{{.Server.Version}}"])
            .map_err(|error| {
                format!("No Docker engine responds ({error}). Start it, or install Docker.")
            })?;
        let plugin = vec!["docker", "compose"];
        let program = vec!["docker-compose"];
        let found = [plugin, program].into_iter().find(|arguments| {
            let result = Command::new(arguments[0]).args(&arguments[1..]).arg("version").output();
            result.is_ok_and(|output| output.status.success())
        });
        let compose = found.ok_or(
            "There is a Docker engine, but no Compose: install Docker's plugin `compose` or Debian's \
             docker-compose.",
        )?;
        let has_buildx = run_program("docker", ["buildx", "version"]).is_ok();
        let has_named_contexts = has_buildx && major(&version) >= NAMED_CONTEXTS_SINCE;
        Ok(Self { compose, has_named_contexts })
    }

    /// A Compose command with these arguments.
    pub(super) fn compose(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.compose[0]);
        command.args(&self.compose[1..]).args(arguments);
        // The exercises test the compose files with their defaults, so overriding variables are removed.
        for variable in [
            "ARCHIPEL_PUBLISH",
            "ARCHIPEL_ROOT_PASSWORD",
            "ARCHIPEL_NO_BOOTSTRAP",
            "ARCHIPEL_BOOTSTRAP_WITH_ALL",
        ] {
            command.env_remove(variable);
        }
        command
    }

    /// Makes sure that no other cluster uses the container names.
    ///
    /// # Errors
    /// If another cluster uses the names.
    pub(super) fn require_free(&self) -> Result<(), String> {
        let mut args = vec!["ps", "--all", "--format", "{{.Names}}"];
        for name in [
            "name=raft-node",
            "name=queue-node",
            "name=store-node",
            "name=chat-",
            "name=dht-node",
            "name=^/shop$",
            "name=^/worker-[1-3]$",
            "name=^/producer$",
        ] {
            args.extend(["--filter", name]);
        }
        let names = run_program("docker", args)?;
        if names.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = names.lines().collect();
        Err(format!(
            "Containers with these names exist already: {}. Remove their cluster first.",
            names.join(", ")
        ))
    }
}

fn major(version: &str) -> u32 {
    version.split('.').next().and_then(|number| number.parse().ok()).unwrap_or(0)
}

/// Runs a program and returns its trimmed output.
///
/// # Errors
/// Its error output, if it fails.
pub(super) fn run_program<W: AsRef<OsStr>>(
    program: &str,
    arguments: impl IntoIterator<Item = W>,
) -> Result<String, String> {
    output_of(Command::new(program).args(arguments))
}

/// Like [`run_program`], with a prepared command.
pub(super) fn output_of(command: &mut Command) -> Result<String, String> {
    let text = format!("{command:?}");
    let Output { status, stdout, stderr } =
        command.output().map_err(|error| format!("{text} did not start: {error}"))?;
    if status.success() {
        return Ok(String::from_utf8_lossy(&stdout).trim().to_owned());
    }
    Err(format!("{text} ended with {status}: {}", String::from_utf8_lossy(&stderr).trim()))
}

#[cfg(test)]
mod tests {
    use super::major;

    #[test]
    fn the_major_version_of_an_engine_is_parsed() {
        assert_eq!((major("20.10.24+dfsg1"), major("28.2.2"), major("")), (20, 28, 0));
    }
}
