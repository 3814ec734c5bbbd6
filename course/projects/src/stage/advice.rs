//! Advice: a failure that is reported to the learner, but does not fail the stage.

use chaos::Scenario;
use node_tester::language::Translated;

use super::{Node, StageRun, Step, Stop, crash::join};

impl StageRun<'_> {
    /// Runs `play` and then stops the cluster. A failure is reported as advice that begins with `introduction`, and
    /// does not fail the stage.
    pub fn as_advice(&self, introduction: &Translated, play: impl FnOnce() -> Step) -> Step {
        if !self.check.gives_advice {
            return Ok(());
        }

        // A crash from before this call must still fail the stage.
        self.require_no_crash()?;

        let stop = play().err();
        let ended = self.elapsed();

        // Dropping the cluster ends its processes, after which their logs are complete.
        let mut state = self.state();
        state.cluster = None;
        if let Some(stop) = state.explain_crash().or(stop)
            && stop.is_failure()
        {
            let stop = Stop { reason: join(introduction, &stop.reason), ..stop };
            let story = state.story(&stop, ended, self.check.language);
            self.advice.get_or_init(|| story);
        }
        state.crash = None;
        Ok(())
    }

    /// Runs a trial with simulated power cuts, if this machine supports them. A grade must not depend on the operating
    /// system, so lost data only leads to advice.
    pub fn advise_on_power_cuts(&self, nodes: &[Node], settings: &str) -> Step {
        self.as_advice_on_power_cuts(|| self.trial(nodes, Scenario::PowerCut, settings))
    }

    /// Runs a script that calls [`Self::cut_power`], if this machine supports power cuts. A failure becomes advice.
    pub fn as_advice_on_power_cuts(&self, play: impl FnOnce() -> Step) -> Step {
        if chaos::power_cut_obstacle().is_some() {
            return Ok(());
        }
        let introduction = text!(
            "Your server does not survive a simulated power cut. Call fsync after each write, before you acknowledge \
             it.",
            "Votre serveur ne survit pas à une coupure de courant simulée. Appelez fsync après avoir écrit, et avant \
             de confirmer."
        );
        self.as_advice(&introduction, play)
    }
}
