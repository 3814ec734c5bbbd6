//! [`Verdict`]: what a checker says about a history.

use serde_json::Value;

/// The result of a check. A history without a violation is valid, unless the check is undecided.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Verdict {
    /// The guarantee that broke. If several did, it is the one that is easiest to understand.
    pub violation: Option<Violation>,
    /// Why the checker could not decide, as a sentence.
    pub undecided: Option<String>,
    /// Measurements. They do not affect the verdict.
    pub figures: Vec<Figure>,
    /// Sentences about oddities that do not make the run invalid.
    pub notes: Vec<String>,
}

/// A broken guarantee, explained for a beginner.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Violation {
    /// A short name for programs, such as `lost-value`. Shrinking keeps it the same.
    pub rule: &'static str,
    /// The guarantee, as a sentence: "Every node must get every acknowledged value."
    pub guarantee: String,
    /// What happened, in one to three sentences.
    pub summary: String,
    /// The few operations that show it, in the order of the argument. Each has its index in the history, and a remark
    /// such as "it lacks 7", which may be empty. The report adds time, client, node, request and reply.
    pub evidence: Vec<(usize, String)>,
    /// What nodes did that shows it, if it was found in their messages. The last one breaks the rule.
    pub facts: Vec<Fact>,
    /// The operations whose requests are among those facts, as indexes into the history.
    pub operations: Vec<usize>,
    /// A value that should have travelled between the nodes. The report shows what happened to messages that contain
    /// it.
    pub traced: Option<Value>,
    /// A sentence that says why Maelstrom accepts this history, if it does.
    pub stricter: Option<String>,
}

/// Something that a node did in a turn, and that contradicts a rule or another fact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fact {
    /// The index of the node.
    pub node: usize,
    /// The number of the turn's step in the trace.
    pub step: usize,
    /// A sentence with the values that matter, and without the time: "n1 votes for n0 in term 2." If it is empty,
    /// the story has the messages of the turn instead.
    pub text: String,
}

/// A measurement, such as the messages for each operation.
#[derive(Clone, Debug, PartialEq)]
pub struct Figure {
    /// Its name for people: "median stable latency".
    pub name: &'static str,
    /// Its name in JSON: `medianStableLatencyMs`.
    pub key: &'static str,
    /// The number.
    pub value: f64,
    /// "ms", or the empty string.
    pub unit: &'static str,
    /// The challenges of Gossip Glomers whose options the run has, such as "3d", and the bound that each sets.
    pub targets: Vec<(&'static str, f64)>,
}
