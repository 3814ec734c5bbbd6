//! Advice: a failure that is told, although the stage passes.

use chaos::Scenario;
use node_tester::language::Translated;

use super::{Node, StageRun, Step, Stop, crash::join};
use crate::StageVerdict;

impl StageRun<'_> {
    /// Plays a part whose failure only becomes advice, with this introduction. It ends the cluster.
    pub fn as_advice(&self, introduction: &Translated, play: impl FnOnce() -> Step) -> Step {
        if !self.check.gives_advice {
            return Ok(());
        }
        self.require_no_crash()?;
        let stop = play().err();
        let ended = self.elapsed();
        let mut state = self.state();
        state.cluster = None;
        if let Some(stop) =
            state.explain_crash().or(stop).filter(|it| it.verdict == StageVerdict::Failed)
        {
            let stop = Stop { reason: join(introduction, &stop.reason), ..stop };
            let story = state.story(&stop, ended, self.check.language);
            self.advice.get_or_init(|| story);
        }
        state.crash = None;
        Ok(())
    }

    /// Plays a trial with power cuts where that is possible. A grade must not depend on the operating system, so a
    /// loss is only advice.
    pub fn advise_on_power_cuts(&self, nodes: &[Node], settings: &str) -> Step {
        self.as_advice_on_power_cuts(|| self.trial(nodes, Scenario::PowerCut, settings))
    }

    /// The same for a script that calls [`Self::cut_power`].
    pub fn as_advice_on_power_cuts(&self, play: impl FnOnce() -> Step) -> Step {
        if chaos::power_cut_obstacle().is_some() {
            return Ok(());
        }
        let introduction = text!(
            "Your server does not survive a simulated power cut. Call fsync after writing and before confirming.",
            "Votre serveur ne survit pas à une coupure de courant simulée. Appelez fsync après avoir écrit, et avant \
             de confirmer."
        );
        self.as_advice(&introduction, play)
    }
}
