//! What has happened up to a step, for figures that draw more than one moment: the clients' requests and responses, and
//! the nodes' crashes, roles and votes.

use clusters::{Caption, CaptionData};
use history_checker::queue::TakenTask;
use kernel::NodeId;
use serde_json::{Value, json};

use crate::{
    client_view::{ClientView, outcome_name, read_values},
    contents::display_text,
    explanation::Language,
    responder::to_us,
    timeline::Timeline,
};

/// How many of the latest requests are listed.
const REQUESTS_MAX: usize = 40;

/// The requests of all clients, in the order in which they were sent. A retry is a request of its own.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    sent: Vec<Request>,
    /// The detailed captions of the operation that is about to end.
    next_details: Option<[Caption; 2]>,
    /// The detailed captions of finished operations, each with its step and its client.
    details: Vec<(usize, u64, [Caption; 2])>,
}

#[derive(Debug)]
struct Request {
    step: usize,
    client: usize,
    node: Option<NodeId>,
    call: Caption,
    /// The step at which the operation ended, and the client's state afterwards.
    end: Option<(usize, ClientView)>,
}

impl Requests {
    /// Adds the request that a client has just sent.
    pub(crate) fn begin(&mut self, step: usize, client: usize, view: &ClientView) {
        if let Some(caption) = &view.caption {
            self.sent.push(Request {
                step,
                client,
                node: view.node,
                call: caption.call.clone(),
                end: None,
            });
        }
    }

    /// Adds the detailed captions of the operation that ends next.
    pub(crate) fn add_details(&mut self, details: [Caption; 2]) {
        self.next_details = Some(details);
    }

    /// The clients whose operations end at a step and have detailed captions.
    pub(crate) fn details_at(&self, step: usize) -> impl Iterator<Item = (u64, &[Caption; 2])> {
        let later = &self.details[self.details.partition_point(|detail| detail.0 < step)..];
        later
            .iter()
            .take_while(move |detail| detail.0 == step)
            .map(|(_, client, details)| (*client, details))
    }

    /// Ends the latest open request of a client.
    pub(crate) fn end(&mut self, step: usize, client: usize, view: &ClientView) {
        if let Some(details) = self.next_details.take() {
            self.details.push((step, client as u64, details));
        }
        let is_open = |request: &&mut Request| request.client == client && request.end.is_none();
        if let Some(request) = self.sent.iter_mut().rfind(is_open) {
            request.end = Some((step, view.clone()));
        }
    }
}

/// The latest requests up to a step. Responses that come later are left out.
pub(crate) fn list_requests(timeline: &Timeline, step: usize, language: Language) -> Value {
    let requests = &timeline.requests.sent;
    let count = requests.partition_point(|request| request.step <= step);
    let describe = |request: &Request| {
        let end = request.end.as_ref().filter(|(ended, _)| *ended <= step);
        let end = end.and_then(|(ended, view)| {
            let result = &view.caption.as_ref()?.result;
            Some(json!({
                "at": to_us(timeline.steps[*ended].at_ns),
                "outcome": outcome_name(view.outcome()?),
                "result": language.choose(result.texts()),
                "read": read_values(result),
                "taken": list_taken_tasks(result),
            }))
        });
        json!({
            "at": to_us(timeline.steps[request.step].at_ns),
            "client": request.client,
            "node": request.node.map(|node| node.0),
            "call": language.choose(request.call.texts()),
            "end": end,
        })
    };
    requests[count.saturating_sub(REQUESTS_MAX)..count].iter().map(describe).collect()
}

/// The tasks that a response has given to a worker.
fn list_taken_tasks(response: &Caption) -> Vec<Value> {
    let CaptionData::Taken(tasks) = response.data() else { return Vec::new() };
    let describe = |TakenTask { number, delivery, .. }: &TakenTask| {
        let name = display_text(&delivery.task);
        json!({ "id": number, "name": name, "token": delivery.token })
    };
    tasks.iter().map(describe).collect()
}

/// Each change of a node's process, role, term or vote up to a step, node by node.
pub(crate) fn list_changes(timeline: &Timeline, step: usize) -> Value {
    let mut changes = Vec::new();
    for (track, node) in timeline.nodes.iter().zip(1_u64..) {
        let mut previous = None;
        for (since, view) in track.up_to(step) {
            let current = (view.state, view.role, view.term, view.vote);
            if previous.replace(current) != Some(current) {
                changes.push(json!({
                    "at": to_us(timeline.steps[*since].at_ns),
                    "node": node,
                    "state": view.state.name(),
                    "role": view.role.name(),
                    "term": view.term.0,
                    "vote": view.vote.map(|vote| vote.0),
                }));
            }
        }
    }
    changes.into()
}
