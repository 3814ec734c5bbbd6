//! `room`: clients post, retry posts, leave and join, and nodes push numbered messages to them.
//!
//! Each client has one user. The user leaves before joining, so that every push belongs to one `join`. A join may
//! resume after any confirmed number, as if the user had read that far at another node. The invariants judge the
//! replies and the pushes.

use kernel::Rng;
use node_tester::{
    SECOND_NS,
    history::Operation,
    options::Options,
    verdict::Verdict,
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{FieldType, ReplyFields, reply},
    },
};
use serde_json::{Value, json};

use super::invariants::Room;
use crate::shared::store::check_final_requests;

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "room",
    create: |options| Ok(Box::new(Users::new(options))),
    invariants: Some(|_| Some(Box::new(Room::default()))),
    reply_fields: ReplyFields::Only(&[
        ("post", "number", FieldType::Integer),
        ("who", "users", FieldType::List),
    ]),
    has_refusals: false,
});

struct Users {
    options: Options,
    /// Indexed by client.
    users: Vec<User>,
    /// The highest number that was confirmed.
    last_number: u64,
}

#[derive(Clone, Default)]
struct User {
    /// The request that follows the current one.
    planned: Option<Value>,
    final_request_count: usize,
}

fn post(name: &str) -> Value {
    json!({ "type": "post", "id": name, "text": format!("text {name}") })
}

impl Users {
    fn new(options: &Options) -> Self {
        let users = vec![User::default(); options.concurrency];
        Self { options: options.clone(), users, last_number: 0 }
    }
}

impl Workload for Users {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let user = &mut self.users[client];
        let name = format!("user-{}", client + 1);
        if rng.ratio(3, 4) {
            let request = post(&format!("p{number}"));
            user.planned = rng.ratio(1, 3).then(|| request.clone());
            return request;
        }
        let after = self.last_number.saturating_sub(rng.below(5));
        user.planned =
            rng.ratio(4, 5).then(|| json!({ "type": "join", "user": name, "after": after }));
        json!({ "type": "leave", "user": name })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let body = reply(self.options.workload, operation);
        let number = body.and_then(|body| body["number"].as_u64());
        self.last_number = self.last_number.max(number.unwrap_or(0));
        let planned = self.users[operation.client].planned.take();
        if operation.kind() == "leave" && body.is_none() {
            return None;
        }
        planned
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.users[client].final_request_count += 1;
        match self.users[client].final_request_count {
            1 => Some(json!({ "type": "who" })),
            2 => Some(post(&format!("last{client}"))),
            _ => None,
        }
    }

    fn timeout_ns(&self) -> u64 {
        self.options.latency_ns.saturating_mul(10).max(SECOND_NS)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        Verdict { violation: check_final_requests(&self.options, history), ..Verdict::default() }
    }
}
