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
            (ActionKind::Start, &[node]) => self.start_node(node)?,
            (_, nodes) => self.change_links(action, nodes)?,
        };
        self.event(&sentence);
        Ok(sentence)
    }

    fn stop_node(&mut self, node: usize, kind: ActionKind) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.is_held() && process.process_id().is_none() {
            return Err(format!("{name} is stopped already."));
        }
        process.hold();
        if process.process_id().is_none() {
            return Ok(format!("{name} is not restarted any more."));
        }
        if kind == ActionKind::Kill {
            process.request_kill();
            return Ok(format!("{name} is killed."));
        }
        process.request_stop();
        Ok(format!("{name} is asked to stop."))
    }

    fn pause_node(&mut self, node: usize) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.process_id().is_none() {
            return Err(format!("{name} is not running. Start it first."));
        }
        if process.is_paused() {
            return Err(format!("{name} is paused already."));
        }
        process.set_paused(true);
        Ok(format!("{name} is paused: it neither responds nor ends."))
    }

    fn start_node(&mut self, node: usize) -> Result<String, String> {
        let process = &mut self.processes[node];
        let name = process.name.clone();
        if process.is_paused() {
            process.set_paused(false);
            return Ok(format!("{name} continues."));
        }
        if !process.is_held() {
            return Err(format!("{name} is running already."));
        }
        process.release();
        Ok(format!("{name} is started again."))
    }

    /// Cuts, resets or restores links.
    fn change_links(&self, action: &Action<usize>, nodes: &[usize]) -> Result<String, String> {
        if self.processes.len() == 1 {
            return Err("A single node has no links.".to_owned());
        }
        let name = |node: usize| &self.processes[node].name;
        let all = 0..self.processes.len();
        let pairs = all.clone().flat_map(|from| all.clone().map(move |to| (from, to)));
        // Without nodes, this is about all links; with one, about all of its links.
        let concerns = |&(from, to): &(usize, usize)| match *nodes {
            [one, two] if action.is_one_way => (from, to) == (one, two),
            [one, two] => (from, to) == (one, two) || (from, to) == (two, one),
            [node] => from == node || to == node,
            _ => true,
        };
        for (from, to) in pairs.filter(|(from, to)| from != to).filter(concerns) {
            match action.kind {
                ActionKind::Reset => self.links.reset(from, to),
                kind => self.links.set_cut(from, to, kind != ActionKind::Heal),
            }
        }
        let link = match *nodes {
            [one, two] if action.is_one_way => {
                format!("The link from {} to {}", name(one), name(two))
            }
            [one, two] => format!("The link between {} and {}", name(one), name(two)),
            [node] => format!("The link between {} and every other node", name(node)),
            _ => "Every link".to_owned(),
        };
        Ok(match action.kind {
            ActionKind::Reset => format!("{link} was reset: its connections are closed."),
            ActionKind::Heal => format!("{link} works."),
            _ => format!("{link} is cut."),
        })
    }
}
