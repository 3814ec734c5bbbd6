//! Responses of the controls of `archipel up`, for its page and for `archipel fault`.

responses! {
    /// The state of the cluster, after the action that `done` describes.
    struct ControlledCluster {
        system: String, nodes: Vec<ControlledNode>, forwards_links: bool, cut_links: Vec<CutLink>,
        events: Vec<ClusterEvent>, done: Option<String>, clients: serde_json::Value,
    }

    /// A node. It has a role and a term only while it runs.
    struct ControlledNode {
        name: String, address: String, state: String, role: Option<String>, term: Option<u64>, process_id: Option<u32>,
    }

    /// A direction in which nothing arrives.
    struct CutLink { from: String, to: String }

    /// Something that has happened, as a sentence.
    struct ClusterEvent { number: u64, at_ms: u64, text: String }
}
