//! Carries out what the controls ask for: stops nodes and cuts links.

use crate::{
    controls::{Action, ActionKind},
    supervisor::Supervisor,
};

impl Supervisor {
    /// Carries out an action, and reports what it has done.
    ///
    /// # Errors
    /// A sentence that says why it is impossible now.
    pub(crate) fn carry_out(&mut self, action: &Action<usize>) -> Result<String, String> {
        let sentence = match (action.kind, &action.nodes[..]) {
            (ActionKind::Stop | ActionKind::Kill, &[node]) => self.stop_node(node, action.kind)?,
            (ActionKind::Pause, &[node]) => self.pause_node(node)?,
            (ActionKind::Resume, &[node]) => self.resume_node(node)?,
            (ActionKind::Start, &[node]) if self.processes[node].is_paused() => {
                self.resume_node(node)?
            }
            (ActionKind::Restart | ActionKind::Start, &[node]) => self.restart_node(node)?,
            _ => self.change_links(action)?,
        };
        self.event(&sentence);
        Ok(sentence)
    }

    fn stop_node(&mut self, node: usize, kind: ActionKind) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.is_held() && process.process_id().is_none() {
            return Err(format!("{name} is already stopped."));
        }
        process.hold();
        if process.process_id().is_none() {
            return Ok(format!("{name} will no longer be restarted."));
        }
        if kind == ActionKind::Kill {
            process.request_kill();
            return Ok(format!("{name} was killed."));
        }
        process.request_stop();
        Ok(format!("{name} was asked to stop."))
    }

    fn pause_node(&mut self, node: usize) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.process_id().is_none() {
            return Err(format!("{name} is not running. Restart it first."));
        }
        if process.is_paused() {
            return Err(format!("{name} is already paused."));
        }
        process.set_paused(true);
        Ok(format!("{name} is paused: it is still alive, but does not respond."))
    }

    fn resume_node(&mut self, node: usize) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.is_paused() {
            process.set_paused(false);
            return Ok(format!("{name} has resumed."));
        }
        if process.is_held() {
            return Err(format!("{name} is stopped, not paused. Restart it."));
        }
        Err(format!("{name} is not paused."))
    }

    fn restart_node(&mut self, node: usize) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.is_paused() {
            return Err(format!("{name} is paused, not stopped. Resume it."));
        }
        if !process.is_held() {
            return Err(format!("{name} is already running. Stop or kill it first."));
        }
        process.release();
        Ok(format!("{name} is restarting."))
    }

    /// Cuts, resets or restores links.
    fn change_links(&self, action: &Action<usize>) -> Result<String, String> {
        if self.processes.len() == 1 {
            return Err("A single node has no links.".to_owned());
        }
        for (from, to) in action.directions(self.processes.len()) {
            match action.kind {
                ActionKind::Reset => self.links.reset(from, to),
                kind => self.links.set_cut(from, to, kind != ActionKind::Heal),
            }
        }
        Ok(action.describe_links(|node| &self.processes[node].name))
    }
}
