//! What the controls can do with nodes and links, and its JSON: `{"action": "cut", "nodes": ["node1", "node2"]}`.

use api::controls::NamedAction;

/// The kinds of actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionKind {
    /// Stops a node in an orderly way. It is not restarted.
    Stop,
    /// Kills a node's process. What it has written survives, even without a flush. It is not restarted.
    Kill,
    /// Pauses a node: it neither responds nor ends.
    Pause,
    /// Lets a paused node continue.
    Resume,
    /// Starts a stopped node again.
    Restart,
    /// [`Self::Resume`] or [`Self::Restart`], whichever the node needs. Earlier versions support only this combined
    /// action.
    Start,
    /// Cuts the link between two nodes.
    Cut,
    /// Cuts all links of a node.
    Isolate,
    /// Closes the connections between two nodes.
    Reset,
    /// Restores the link between two nodes, all links of one node, or every link.
    Heal,
}

impl ActionKind {
    /// True if this action requires `archipel up` to forward the connections between the nodes.
    pub const fn needs_forwarding(self) -> bool {
        matches!(self, Self::Cut | Self::Isolate | Self::Reset)
    }
}

/// Each kind with its name, and the minimum and maximum number of nodes that it takes.
const KINDS: [(ActionKind, &str, usize, usize); 10] = [
    (ActionKind::Stop, "stop", 1, 1),
    (ActionKind::Kill, "kill", 1, 1),
    (ActionKind::Pause, "pause", 1, 1),
    (ActionKind::Resume, "resume", 1, 1),
    (ActionKind::Restart, "restart", 1, 1),
    (ActionKind::Start, "start", 1, 1),
    (ActionKind::Cut, "cut", 2, 2),
    (ActionKind::Isolate, "isolate", 1, 1),
    (ActionKind::Reset, "reset", 2, 2),
    (ActionKind::Heal, "heal", 0, 2),
];

/// An action on a cluster. The type `Node` identifies a node, either by name or by index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Action<Node> {
    /// What is done.
    pub kind: ActionKind,
    /// The nodes that the action applies to.
    pub nodes: Vec<Node>,
    /// For links: only from the first node to the second.
    pub is_one_way: bool,
}

impl Action<String> {
    /// The JSON that the controls read.
    pub fn to_json(&self) -> String {
        let name =
            KINDS.iter().find(|(kind, ..)| *kind == self.kind).map_or("", |(_, name, ..)| name);
        api::to_json(&NamedAction {
            action: name.into(),
            nodes: Some(self.nodes.clone()),
            one_way: Some(self.is_one_way),
        })
    }
}

impl Action<usize> {
    /// Parses an action on the nodes with these names.
    ///
    /// # Errors
    /// A sentence that says what is wrong.
    pub fn parse(body: &[u8], names: &[String]) -> Result<Self, String> {
        let NamedAction { action: name, nodes, one_way } = serde_json::from_slice(body)
            .map_err(|error| format!("The request is not a valid action: {error}."))?;
        let known = KINDS.iter().find(|(_, known, ..)| *known == name);
        let &(kind, _, min, max) = known.ok_or_else(|| {
            let current = KINDS.iter().filter(|(kind, ..)| *kind != ActionKind::Start);
            let names: Vec<&str> = current.map(|(_, name, ..)| *name).collect();
            format!("There is no action {name:?}. Choose one of {}.", names.join(", "))
        })?;
        let given = nodes.unwrap_or_default();
        if given.len() < min || given.len() > max {
            let count = if min == 1 { "one node" } else { "two nodes" };
            return Err(format!("The action {name} needs {count}, not {}.", given.len()));
        }
        let nodes =
            given.iter().map(|node| position(node, names)).collect::<Result<Vec<_>, _>>()?;
        if let [one, two] = nodes[..]
            && one == two
        {
            return Err(format!(
                "Both ends of the link are {}. Name two different nodes.",
                names[one]
            ));
        }
        Ok(Self { kind, nodes, is_one_way: one_way == Some(true) })
    }

    /// The (sender, receiver) pairs that the action applies to, among `count` nodes. With no nodes, it applies to all
    /// links; with one node, to all links of that node.
    pub fn directions(&self, count: usize) -> impl Iterator<Item = (usize, usize)> {
        let pairs = (0..count).flat_map(move |from| (0..count).map(move |to| (from, to)));
        pairs.filter(|(from, to)| from != to).filter(|&(from, to)| match self.nodes[..] {
            [one, two] if self.is_one_way => (from, to) == (one, two),
            [one, two] => (from, to) == (one, two) || (from, to) == (two, one),
            [node] => from == node || to == node,
            _ => true,
        })
    }

    /// Says what an action on links has done.
    pub fn describe_links<'a>(&self, name: impl Fn(usize) -> &'a str) -> String {
        let link = match self.nodes[..] {
            [one, two] if self.is_one_way => {
                format!("The link from {} to {}", name(one), name(two))
            }
            [one, two] => format!("The link between {} and {}", name(one), name(two)),
            [node] => format!("The link between {} and every other node", name(node)),
            _ => "Every link".to_owned(),
        };
        match self.kind {
            ActionKind::Reset => format!("{link} was reset: its connections are closed."),
            ActionKind::Heal => format!("{link} works."),
            _ => format!("{link} is cut."),
        }
    }
}

fn position(node: &str, names: &[String]) -> Result<usize, String> {
    let found = names.iter().position(|name| node == name.as_str());
    found.ok_or_else(|| format!("There is no node {node:?}. Choose one of {}.", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Action, ActionKind, KINDS};

    fn names() -> Vec<String> {
        (1..=3).map(|number| format!("node{number}")).collect()
    }

    #[test]
    fn every_action_is_parsed_from_its_json() {
        for (kind, _, min, max) in KINDS {
            for count in min..=max {
                let nodes = names()[..count].to_vec();
                let action = Action { kind, nodes, is_one_way: count == 2 };
                let parsed = Action::parse(action.to_json().as_bytes(), &names()).unwrap();
                assert_eq!(parsed.nodes, (0..count).collect::<Vec<_>>());
                assert_eq!((parsed.kind, parsed.is_one_way), (kind, count == 2));
            }
        }
    }

    #[test]
    fn an_invalid_action_is_explained() {
        let error =
            |value: Value| Action::parse(value.to_string().as_bytes(), &names()).unwrap_err();
        let cut = |nodes: Value| error(json!({ "action": "cut", "nodes": nodes }));
        assert!(error(json!([])).contains("Choose one of stop, kill"));
        assert!(cut(json!(["node1"])).contains("two nodes, not 1"));
        assert!(cut(json!(["node1", "node9"])).contains("no node \"node9\""));
        assert!(cut(json!(["node1", "node1"])).contains("two different nodes"));
        assert!(cut(json!("node1")).contains("expected a sequence"));
        let heal = br#"{ "action": "heal" }"#;
        let all = Action { kind: ActionKind::Heal, nodes: vec![], is_one_way: false };
        assert_eq!(Action::parse(heal, &names()), Ok(all));
    }
}
