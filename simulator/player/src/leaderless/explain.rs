//! Explains what a node of the leaderless store does with an input.

use dynamo::{Key, Message, OperationId, Request, Response};
use engine::HandledInput;
use kernel::{Effect, Input, NodeId, Wire};

use super::StoreNodeState;
use crate::{
    explanation::{Explanation, Sentence},
    sentences::leaderless as sentences,
};

/// An input that a node has handled, with the node's state before and after it.
struct Change<'a> {
    handled: &'a HandledInput<Message, Request>,
    before: &'a StoreNodeState,
    after: &'a StoreNodeState,
}

/// Explains an input, its effects, and the resulting changes to what the node stores and which nodes it suspects.
pub(super) fn explain(
    handled: &HandledInput<Message, Request>,
    before: &StoreNodeState,
    after: &StoreNodeState,
) -> Vec<Explanation> {
    let change = Change { handled, before, after };
    let mut explanations = Vec::new();
    match &handled.input {
        Input::Request { request, .. } => explanations.extend(change.explain_request(request)),
        Input::Message { from, message: Message::Store(_, objects) } => {
            let keys = objects.iter().map(|(key, _)| key);
            explanations.extend(keys.filter_map(|key| change.explain_received(from.node, key)));
        }
        _ => {}
    }
    explanations.extend(change.explain_sent());
    explanations.extend(change.explain_removed());
    explanations.extend(change.explain_response());
    explanations.extend(change.explain_suspicion());
    explanations
}

/// `2, 4, 5`
fn join_nodes(nodes: &[NodeId]) -> String {
    nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

fn name(key: &Key) -> String {
    String::from_utf8_lossy(&key.name).into_owned()
}

impl Change<'_> {
    /// A sentence about this node, whose number is the first value.
    fn explanation(&self, sentence: &'static Sentence, values: &[&dyn ToString]) -> Explanation {
        let node: &dyn ToString = &self.handled.node;
        Explanation::new(sentence, &[&[node], values].concat())
    }

    /// The messages that the node sends, with their receivers.
    fn sent(&self) -> impl Iterator<Item = (NodeId, &Message)> {
        self.handled.effects.iter().filter_map(|effect| match effect {
            Effect::Send { to, message, .. } => Some((*to, message)),
            _ => None,
        })
    }

    fn receivers(&self, is_wanted: impl Fn(&Message) -> bool) -> Vec<NodeId> {
        self.sent().filter(|(_, message)| is_wanted(message)).map(|(to, _)| to).collect()
    }

    fn explain_request(&self, request: &Request) -> Option<Explanation> {
        let key = request.key()?;
        let name = name(key);
        let replicas = join_nodes(&self.after.key(&key.name)?.replicas);
        let forwarded = self.receivers(|message| matches!(message, Message::Forward(..)));
        let asked = self.receivers(|message| matches!(message, Message::Fetch(..)));
        Some(match request {
            Request::Read { .. } => self.explanation(&sentences::READS, &[&name, &replicas]),
            _ if !forwarded.is_empty() => {
                self.explanation(&sentences::FORWARDS, &[&name, &join_nodes(&forwarded)])
            }
            _ if !asked.is_empty() => {
                self.explanation(&sentences::LOOKS_FOR_REPLICA, &[&name, &join_nodes(&asked)])
            }
            _ => self.explanation(&sentences::WRITES, &[&name]),
        })
    }

    /// Explains what the node stored after receiving an object from another node.
    fn explain_received(&self, from: NodeId, key: &Key) -> Option<Explanation> {
        let before = self.before.key(&key.name);
        let after = self.after.key(&key.name)?;
        if before.is_some_and(|before| before.values == after.values) {
            return None;
        }
        let name = name(key);
        let had_siblings = before.is_some_and(|before| before.values.len() > 1);
        if after.is_hint {
            let nodes = join_nodes(&after.kept_for);
            return Some(self.explanation(&sentences::KEEPS_HINT, &[&name, &nodes]));
        }
        if after.values.len() > 1 && !had_siblings {
            let values: Vec<String> = after.values.iter().map(ToString::to_string).collect();
            let values = values.join(", ");
            return Some(self.explanation(&sentences::HAS_SIBLINGS, &[&name, &values]));
        }
        Some(self.explanation(&sentences::STORES, &[&name, &from]))
    }

    /// Explains the objects that the node sends to others.
    fn explain_sent(&self) -> Vec<Explanation> {
        let mut explanations = Vec::new();
        let mut names = self.sent().filter_map(|(_, message)| match message {
            Message::Store(_, objects) => objects.first().map(|(key, _)| name(key)),
            _ => None,
        });
        let name = names.next().unwrap_or_default();
        let is_repair = |message: &Message| matches!(message, Message::Store(id, _) if *id == OperationId::default());
        let is_store = |message: &Message| matches!(message, Message::Store(..));
        let repaired = self.receivers(is_repair);
        if !repaired.is_empty() {
            let is_after_read = matches!(
                self.handled.input,
                Input::Message { message: Message::Fetched(..), .. } | Input::Timeout
            );
            let sentence =
                if is_after_read { &sentences::REPAIRS } else { &sentences::SENDS_DIFFERENCE };
            explanations.push(self.explanation(sentence, &[&name, &join_nodes(&repaired)]));
        }
        let receivers = self.receivers(|message| is_store(message) && !is_repair(message));
        if !receivers.is_empty() {
            let sentence = match self.handled.input {
                Input::Message { message: Message::Lacking(..), .. } => &sentences::RETURNS_HINT,
                Input::Timeout => &sentences::ASKS_OTHERS,
                _ => &sentences::SENDS_WRITE,
            };
            explanations.push(self.explanation(sentence, &[&name, &join_nodes(&receivers)]));
        }
        let compared = self.receivers(|message| matches!(message, Message::Leaves(..)));
        if !compared.is_empty() {
            explanations
                .push(self.explanation(&sentences::FINDS_DIFFERENCE, &[&join_nodes(&compared)]));
        }
        explanations
    }

    /// Explains which objects the node no longer keeps for others.
    fn explain_removed(&self) -> Vec<Explanation> {
        let kept = self.before.keys.iter().filter(|key| key.is_hint);
        let removed = kept.filter(|before| {
            self.after.key(before.name.as_bytes()).is_some_and(|after| after.values.is_empty())
        });
        removed.map(|key| self.explanation(&sentences::REMOVES_HINT, &[&key.name])).collect()
    }

    fn explain_response(&self) -> Vec<Explanation> {
        let responses = self.handled.effects.iter().filter_map(|effect| match effect {
            Effect::Response { response, .. } => Response::from_bytes(response.clone()).ok(),
            _ => None,
        });
        let explain = |response| match response {
            Response::Done { nodes, .. } if !nodes.is_empty() => {
                let nodes: Vec<NodeId> = nodes.iter().map(|participant| participant.node).collect();
                Some(self.explanation(&sentences::RESPONDS, &[&join_nodes(&nodes)]))
            }
            Response::TooFewNodes { needed, nodes } => {
                Some(self.explanation(&sentences::HAS_TOO_FEW, &[&nodes.len(), &needed]))
            }
            _ => None,
        };
        responses.filter_map(explain).collect()
    }

    /// Explains which nodes this node has not heard from for a while, and which it hears from again.
    fn explain_suspicion(&self) -> Vec<Explanation> {
        let difference = |from: &StoreNodeState, other: &StoreNodeState| {
            let nodes = from.suspects.iter().filter(|node| !other.suspects.contains(node));
            nodes.copied().collect::<Vec<NodeId>>()
        };
        let changes = [
            (&sentences::SUSPECTS, difference(self.after, self.before)),
            (&sentences::HEARS_AGAIN, difference(self.before, self.after)),
        ];
        let changes = changes.into_iter().filter(|(_, nodes)| !nodes.is_empty());
        changes
            .map(|(sentence, nodes)| self.explanation(sentence, &[&join_nodes(&nodes)]))
            .collect()
    }
}
