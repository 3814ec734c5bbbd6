//! `failover`: clients read and write at every node. In the end, the nodes must agree and accept writes.
//!
//! A failover may lose confirmed writes, so only writes after the last fault must survive.

use kernel::Rng;
use node_tester::{
    action::{ActionKind, NodeAction},
    explain::format_body,
    history::Operation,
    message::Message,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, reply},
    },
};
use serde_json::{Value, json};

use super::{DISAGREE, scenes::who_leads};
use crate::shared::store::{
    broken, check_final_requests,
    cluster::{read, write},
    timeout_ns,
};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "failover",
    create: |options| Ok(Box::new(Failover::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Any,
    has_refusals: true,
});

struct Failover {
    options: Options,
    /// For each node, the final requests of its first client, in reverse order.
    final_requests: Vec<Vec<Value>>,
}

/// True if the last action on this node has stopped it.
fn stays_down(options: &Options, node: usize) -> bool {
    let own = options
        .actions
        .iter()
        .filter(|action| matches!(action.kind, ActionKind::Node(_, target) if target == node));
    own.max_by_key(|action| action.at_ns).is_some_and(|last| {
        matches!(last.kind, ActionKind::Node(NodeAction::PowerCut | NodeAction::Pause, _))
    })
}

impl Failover {
    fn new(options: &Options) -> Self {
        let requests = |node| {
            if stays_down(options, node) {
                return Vec::new();
            }
            let key = format!("last{node}");
            vec![read(&key), write(&key, json!(node)), read("b"), read("a"), who_leads()]
        };
        Self {
            options: options.clone(),
            final_requests: (0..options.node_count).map(requests).collect(),
        }
    }

    fn find_disagreement(&self, history: &[Operation]) -> Option<Violation> {
        let finals = || history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let answer = |operation| {
            reply(self.options.workload, operation)
                .map(|body| [&body["epoch"], &body["leader"], &body["value"]])
        };
        finals().find_map(|(index, one)| {
            let (other_index, other) =
                finals().find(|(_, other)| other.request == one.request && answer(other) != answer(one))?;
            let request = format_body(&one.request);
            let one = one.node;
            let other = other.node;
            let summary = translate!(
                self.options.language,
                "After ten seconds without faults, n{one} and n{other} give different answers to {request}.",
                "Après dix secondes de calme, n{one} et n{other} répondent différemment à {request}."
            );
            Some(broken(&self.options, DISAGREE, summary, [index, other_index]))
        })
    }

    /// The node that all name as their leader must read its own last write. A follower may lag behind.
    fn find_missing_leader(&self, history: &[Operation]) -> Option<Violation> {
        let finals = || history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let answer = |operation| reply(self.options.workload, operation);
        let (asked, question) =
            finals().find(|(_, operation)| operation.request["type"] == "who_leads")?;
        let leader = answer(question).and_then(|body| body["leader"].as_str());
        let last = finals().rfind(|(_, operation)| leader == Some(&format!("n{}", operation.node)));
        let summary = match last {
            Some((_, read)) if answer(read).is_some_and(|body| body["value"] == read.node) => {
                return None;
            }
            Some(_) => [
                "After ten seconds without faults, the leader does not return the value that it has just confirmed.",
                "Après dix secondes de calme, le leader ne renvoie pas la valeur qu'il vient de confirmer.",
            ],
            None => [
                "After ten seconds without faults, the nodes do not name a running node as their leader.",
                "Après dix secondes de calme, les nœuds ne désignent aucun leader en marche.",
            ],
        };
        let evidence = [asked].into_iter().chain(last.map(|(index, _)| index));
        Some(broken(
            &self.options,
            DISAGREE,
            self.options.language.choose(summary).to_owned(),
            evidence,
        ))
    }
}

impl Workload for Failover {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let key = if rng.ratio(1, 2) { "a" } else { "b" };
        match rng.below(4) {
            0 => who_leads(),
            1 => read(key),
            _ => write(key, json!(format!("v{number}"))),
        }
    }

    /// Forwarded writes are never duplicated, because a leader could not tell a duplicate from a new write.
    fn may_copy(&self, message: &Message) -> bool {
        message.kind() != "write"
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.final_requests.get_mut(client)?.pop()
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let violation = check_final_requests(&self.options, history)
            .or_else(|| self.find_disagreement(history))
            .or_else(|| self.find_missing_leader(history));
        Verdict { violation, ..Verdict::default() }
    }
}
