//! `work-queue`: workers take tasks for the time of a lease, and some of them die or stall.
//!
//! In the final phase, one worker completes all that is left, and then asks for the dead letters.

use kernel::Rng;
use node_tester::{
    SECOND_NS,
    history::Operation,
    options::Options,
    verdict::Verdict,
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, reply},
        shared_rules::check_all_answered,
    },
};
use serde_json::{Value, json};

use super::invariants::Queue;

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "work-queue",
    create: |options| Ok(Box::new(WorkQueue::new(options))),
    invariants: Some(|_| Some(Box::new(Queue::default()))),
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

struct WorkQueue {
    options: Options,
    /// The `complete` requests of workers that have stalled.
    stalled: Vec<Value>,
    /// The final requests, in reverse order. A `take` is repeated until it returns no task.
    final_kinds: Vec<&'static str>,
}

impl WorkQueue {
    fn new(options: &Options) -> Self {
        Self {
            options: options.clone(),
            stalled: Vec::new(),
            final_kinds: vec!["dead_letters", "take"],
        }
    }
}

impl Workload for WorkQueue {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        match rng.below(10) {
            0..3 => json!({ "type": "put", "task": format!("task-{number}") }),
            3 if !self.stalled.is_empty() => {
                self.stalled.swap_remove(rng.below(self.stalled.len() as u64) as usize)
            }
            _ => json!({ "type": "take" }),
        }
    }

    /// About half of the workers complete their task at once.
    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let taken = reply(KIND, operation)
            .filter(|body| operation.kind() == "take" && body["task"].is_string());
        let Some(taken) = taken else {
            if operation.is_final && operation.kind() != "complete" {
                self.final_kinds.pop();
            }
            return None;
        };
        let complete =
            json!({ "type": "complete", "task": taken["task"], "token": taken["token"] });
        if operation.is_final || Rng::new(operation.start.ns).ratio(2, 5) {
            return Some(complete);
        }
        self.stalled.push(complete);
        None
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        if client != 0 {
            return None;
        }
        self.final_kinds.last().map(|kind| json!({ "type": kind }))
    }

    fn timeout_ns(&self) -> u64 {
        SECOND_NS
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        check_all_answered(history, &self.options)
    }
}
