//! The controls with which pages and `archipel fault` inject faults: those of `archipel up`, and of the shop's demo.

responses! {
    /// A request to stop a node, to cut a link, or similar.
    struct NamedAction { action: String, nodes: Option<Vec<String>>, one_way: Option<bool> }

    /// A request to start the steady clients, with the header that they send.
    struct StartClients { authorization: Option<String> }

    /// Why a request of a page was refused.
    struct PageError { error: String, code?: String }

    /// The state of the cluster, after the action that `done` describes.
    struct ControlledCluster {
        system: String, nodes: Vec<ControlledNode>, forwards_links: bool, cut_links: Vec<CutLink>,
        events: Vec<ClusterEvent>, done: Option<String>, clients: Option<Vec<SteadyClient>>,
    }

    /// A node. It has a role and a term only while it runs.
    struct ControlledNode {
        name: String, address: String, state: String, role: Option<String>, term: Option<u64>, process_id: Option<u32>,
    }

    /// A direction in which nothing arrives.
    struct CutLink { from: String, to: String }

    /// Something that has happened, as a sentence.
    struct ClusterEvent { number: u64, at_ms: u64, text: String }

    /// A client that sends one node a few requests a second.
    struct SteadyClient { node: String, experience: Experience }

    /// The last requests and interruptions of a client.
    struct Experience { requests: Vec<SentRequest>, interruptions: Vec<Interruption> }

    /// A request whose state is `waiting`, `done`, `refused` or `unknown`.
    struct SentRequest { number: u64, request: String, state: String, reason: Option<String>, lasted_ms: u64 }

    /// A time in which no request was done.
    struct Interruption { started_at_ms: u64, lasted_ms: u64, is_over: bool }

    /// The shop's demo: how it pays, its services, and the injected faults.
    struct DemoState { by: String, services: Vec<DemoService>, deeds: DemoFaults }

    /// A service with the role of each node, or `away`.
    struct DemoService { name: String, nodes: Vec<String> }

    /// The fault for the next order, whether the bank is cut off, and what has happened.
    struct DemoFaults { next: Option<String>, cut: bool, told: Vec<String> }
}

impl PageError {
    /// The JSON of an error without a code.
    #[must_use]
    pub fn json(message: &str) -> String {
        crate::to_json(&Self { error: message.to_owned(), code: None })
    }
}
