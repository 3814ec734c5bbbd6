//! Runs one scenario, and retries it if the first trial shows that the cluster needs different ports or proxies.

use std::path::Path;

use kernel::Rng;

use crate::{
    Config, Scenario, ScenarioReport, ScenarioVerdict,
    config::{Proxy, node_name},
    trial::{Schedule, Trial, TrialError},
};

const SECOND_PORT_NOTE: &str = "The nodes tried to listen on their {port} twice, so they were restarted with a \
    second port for their peers. Add ports = [\"peer\"] to give them that port from the start.";
const PROXIES_NOTE: &str = "Interception did not work for these nodes, so they were restarted with proxy \
    addresses. Add intercept = false to give them proxy addresses from the start.";
/// Part of the error that `sudo` prints under a seccomp filter. It shows that interception broke the node's command.
const SUDO_REFUSAL: &str = "no new privileges";

pub(crate) struct Attempts<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) rng: &'a mut Rng,
    pub(crate) schedule: &'a mut Schedule,
    pub(crate) on_step: &'a mut dyn FnMut(&str),
}

impl Attempts<'_> {
    /// Runs the scenario. If a retry succeeds with different settings, `config` keeps them for later scenarios.
    pub(crate) fn run(
        &mut self,
        config: &mut Config,
        folder: &Path,
    ) -> Result<ScenarioReport, String> {
        let first = self.run_with_enough_ports(config, folder);
        // Interception misses 32-bit programs and io_uring, and breaks `sudo`. Giving the nodes proxy addresses works
        // in all three cases, but proxies do not carry UDP.
        let may_need_proxies = match &first {
            Ok(report) => {
                report.has_missed_connections
                    && matches!(report.verdict, ScenarioVerdict::Undecided(_))
            }
            Err(message) => message.contains(SUDO_REFUSAL),
        };
        if !may_need_proxies || config.cluster.layout() != Proxy::Redirected {
            return first;
        }
        let mut with_proxies = config.clone();
        with_proxies.cluster.intercepts = false;
        // The retry logs to a subfolder, because the first trial's logs are still needed if the retry fails.
        match self.run_with_enough_ports(&mut with_proxies, &folder.join("with-proxies")) {
            Ok(mut report)
                if matches!(
                    report.verdict,
                    ScenarioVerdict::Passed | ScenarioVerdict::Violated(_)
                ) =>
            {
                report.notes.push(PROXIES_NOTE.to_owned());
                *config = with_proxies;
                Ok(report)
            }
            _ => first,
        }
    }

    /// Runs a trial, and retries with a separate peer port if the nodes bind their client port twice.
    fn run_with_enough_ports(
        &mut self,
        config: &mut Config,
        folder: &Path,
    ) -> Result<ScenarioReport, String> {
        let mut notes = Vec::new();
        loop {
            match Trial::run(
                config,
                self.scenario,
                self.rng.fork(),
                self.schedule,
                folder,
                self.on_step,
            ) {
                Ok(mut report) => {
                    report.notes.extend(notes);
                    return Ok(report);
                }
                Err(TrialError::Misconfigured(message)) => return Err(message),
                Err(TrialError::PortBoundTwice { crashed }) => {
                    config.cluster.has_peer_port = true;
                    notes.push(SECOND_PORT_NOTE.to_owned());
                    notes.extend(crashed.map(describe_excused_crash));
                }
            }
        }
    }
}

/// The log only suggests why the node exited, so the report mentions the exit that the retry has excused.
fn describe_excused_crash(node: usize) -> String {
    format!(
        "With one port, {} exited right after it logged that an address was in use. That exit was not counted as a \
         crash.",
        node_name(node)
    )
}
