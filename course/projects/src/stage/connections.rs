//! Fails a node that leaks or multiplies its connections to other nodes.

use std::time::Duration;

use chaos::node_name;
use fault_proxy::ExcessConnections;
use node_tester::language::CodeLanguage;

use super::{State, Stop};

/// How long the proxies may stay at their connection limit, on the fair clock. A correct node can reach that limit
/// briefly with a burst of requests.
const BURST_MAX: Duration = Duration::from_secs(3);

/// A period during which the proxies are at their connection limit.
#[derive(Clone, Copy)]
pub(super) struct Overload {
    excess: ExcessConnections,
    began: Duration,
    is_lasting: bool,
}

impl State {
    /// Records whether the proxies are at their connection limit, and since when.
    pub(super) fn observe_connections(&mut self) {
        let Some(cluster) = &self.cluster else { return };
        if self.has_lasting_overload() {
            return;
        }

        let now = cluster.fair_time();
        let began = self.overload.map_or(now, |overload| overload.began);
        let is_lasting = now >= began + BURST_MAX;
        self.overload = cluster.network.excess_connections().map(|excess| Overload {
            excess,
            began,
            is_lasting,
        });
    }

    pub(super) fn has_lasting_overload(&self) -> bool {
        self.overload.is_some_and(|overload| overload.is_lasting)
    }

    pub(super) fn explain_overload(&self) -> Option<Stop> {
        let ExcessConnections { node, count } = self.overload?.excess;
        let name = node_name(node);
        let reason = text!(
            "{name} has opened {count} connections to other servers, and has not closed them. Close each connection \
             after use, and start only one new attempt after a failed attempt.",
            "{name} a ouvert {count} connexions vers d'autres serveurs, sans les refermer. Fermez chaque connexion \
             après usage, et ne lancez qu'une seule nouvelle tentative après un échec."
        );

        let stop = self.blame(node, reason);
        if self.members[node].server.code() != Some(CodeLanguage::TypeScript) {
            return Some(stop);
        }
        Some(stop.advise(&text!(
            "A failed connection emits both `error` and `close`, so reconnect only on `close`.",
            "Une connexion qui échoue émet à la fois `error` et `close` : ne vous reconnectez donc que sur `close`."
        )))
    }
}
