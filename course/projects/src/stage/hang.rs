//! [`Hang`]: a node that has stopped responding, with the stacks of its threads.

use chaos::node_name;
use node_tester::language::Translated;

use super::{StageRun, Stop, crash::join};
use crate::Stacks;

#[derive(Clone, Debug)]
pub(super) struct Hang {
    pub(super) node: usize,
    pub(super) stacks: Stacks,
}

impl StageRun<'_> {
    /// Blames a node for a timeout. `guess` is the advice to give if neither its stacks nor its traffic show a cause.
    ///
    /// The client must still be connected, or the thread that serves it may have ended.
    pub(super) fn blame_for_timeout(
        &self,
        node: usize,
        mut reason: Translated,
        guess: Option<Translated>,
    ) -> Stop {
        let hang = self.inspect(node);
        let diagnosis = hang.as_ref().and_then(|hang| hang.stacks.diagnosis(&node_name(node)));
        if let Some(cause) = diagnosis.or_else(|| self.find_partial_request(node)).or(guess) {
            reason = join(&reason, &cause);
        }
        Stop { hang, ..self.state().blame(node, reason) }
    }

    /// Adds a node's stack traces to a failure, if that node never answered its latest [`Self::try_http`] request.
    pub(super) fn add_stacks(&self, stop: Stop) -> Stop {
        if !stop.is_failure() || stop.hang.is_some() {
            return stop;
        }
        let silent = self.state().members.iter().position(|member| member.is_silent);

        let Some(hang) = silent.and_then(|node| self.inspect(node)) else { return stop };
        let stop = match hang.stacks.diagnosis(&node_name(hang.node)) {
            Some(diagnosis) => stop.advise(&diagnosis),
            None => stop,
        };
        Stop { hang: Some(hang), ..stop }
    }

    fn inspect(&self, node: usize) -> Option<Box<Hang>> {
        // Keep the state locked while fetching the stacks: concurrent clients time out together, but a node can serve
        // only one such request at a time.
        let state = self.state();
        let cluster = state.cluster.as_ref().filter(|cluster| cluster.is_up(node))?;
        let stacks = state.members[node].server.stacks(&cluster.data_folder(node))?;
        Some(Box::new(Hang { node, stacks }))
    }

    /// Explains a hang that began when a partition separated a request's headers from its body, as can happen on a real
    /// network.
    fn find_partial_request(&self, node: usize) -> Option<Translated> {
        let mut state = self.state();
        let exchanges = state.traffic.exchanges(|recording| recording.to == node);
        let network = &state.cluster().network;
        let partial = exchanges.iter().rfind(|exchange| {
            let announces_body = exchange.headers.iter().any(|header| {
                header
                    .to_lowercase()
                    .strip_prefix("content-length:")
                    .is_some_and(|length| length.trim() != "0")
            });
            announces_body
                && exchange.body.is_empty()
                && exchange.answered_at.is_none()
                && exchange.fault.is_none()
                && network.direction(exchange.from, node).is_cut()
        })?;

        let [sender, name] = [partial.from, node].map(node_name);
        Some(text!(
            "The link from {sender} was cut in the middle of a request: {name} received its headers, but not its \
             body. A server that handles one request at a time then waits forever. Handle each request in its own \
             thread.",
            "La liaison depuis {sender} a été coupée au milieu d'une requête : {name} en a reçu les en-têtes, mais \
             pas le corps. Un serveur qui traite une seule requête à la fois attend alors indéfiniment. Traitez \
             chaque requête dans son propre thread."
        ))
    }
}
