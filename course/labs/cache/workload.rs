//! `cache`: clients write at the store, and read at every node. No read may miss a write that was confirmed before it.

use kernel::Rng;
use node_tester::{
    history::Operation,
    options::Options,
    scenes::request::show,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, reply},
    },
};
use serde_json::{Value, json};

use super::{
    FRESH,
    messages::{KEYS, request},
};
use crate::shared::{
    requests::text,
    store::{broken, check_final_requests, cluster::write},
};

pub(super) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "cache",
    create: |options| Ok(Box::new(CachedStore::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

struct CachedStore {
    options: Options,
    /// For each node, the final requests of its first client.
    final_requests: Vec<Vec<Value>>,
}

impl CachedStore {
    fn new(options: &Options) -> Self {
        let requests = |node| {
            KEYS.map(|key| if node == 0 { write(key, json!("last")) } else { request("read", key) })
                .to_vec()
        };
        Self {
            options: options.clone(),
            final_requests: (0..options.node_count).map(requests).collect(),
        }
    }

    /// Requests reach the store at once, so the history has the writes in the order of their arrival.
    fn check_read(
        &self,
        history: &[Operation],
        writes: &[usize],
        index: usize,
    ) -> Option<Violation> {
        let read = &history[index];
        let Options { workload, language, .. } = &self.options;
        let value = &reply(*workload, read)?["value"];
        let begun = &writes[..writes.partition_point(|write| history[*write].start < read.end)];
        let of_key = || {
            begun
                .iter()
                .copied()
                .filter(|write| history[*write].request["key"] == read.request["key"])
        };
        let source = of_key().rfind(|write| text(&history[*write].request["value"]) == text(value));
        let confirmed = of_key().rfind(|write| {
            history[*write].end < read.start && reply(*workload, &history[*write]).is_some()
        });
        let node = read.node;
        let shown = show(value);
        let summary = if source.is_none() && !value.is_null() {
            translate!(
                *language,
                "n{node} returned {shown}, which nobody had written to this key.",
                "n{node} a renvoyé {shown}, que personne n'avait écrit sous cette clé."
            )
        } else if source < confirmed {
            translate!(
                *language,
                "n{node} returned {shown}, although a later write was confirmed before this read began.",
                "n{node} a renvoyé {shown}, alors qu'une écriture ultérieure était confirmée avant cette lecture."
            )
        } else {
            return None;
        };
        Some(broken(
            &self.options,
            FRESH,
            summary,
            source.into_iter().chain(confirmed).chain([index]),
        ))
    }
}

impl Workload for CachedStore {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let key = KEYS[usize::from(rng.ratio(1, 4))];
        let node = client % self.options.node_count;
        if node == 0 && rng.ratio(1, 4) { write(key, json!(number)) } else { request("read", key) }
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.final_requests.get_mut(client)?.pop()
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let (writes, reads): (Vec<_>, Vec<_>) =
            (0..history.len()).partition(|index| history[*index].kind() == "write");
        let stale = reads.into_iter().find_map(|index| self.check_read(history, &writes, index));
        let violation = stale.or_else(|| check_final_requests(&self.options, history));
        Verdict { violation, ..Verdict::default() }
    }
}
