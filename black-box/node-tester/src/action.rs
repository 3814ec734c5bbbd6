//! [`Action`]: a fault or a repair that a user adds to a run. Actions are part of the options, so the run is
//! reproducible.
//!
//! ```text
//!   2500:power-cut:n1         at 2.5 seconds n1 loses power; also restart, pause and resume
//!   2500:cut:n0-n1            both directions; `n0ton1` is one, `n0` all links of n0; also slow, lossy and heal
//!   2500:partition:n0+n1-n2   short for a cut of each link between the sides; also `isolate:n0`, `one-way:n0ton1`
//!   2500.125:drop:77          message 77 is lost
//! ```

use std::{collections::BTreeSet, fmt, str::FromStr};

use crate::{MILLISECOND_NS, fault::Fault, language::Language, options::named_enum, translate};

/// A fault or a repair that is scheduled for a given time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Action {
    /// The time since the run began.
    pub at_ns: u64,
    /// The fault or the repair.
    pub kind: ActionKind,
}

/// The faults and repairs that a user can add to a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionKind {
    /// Stops or starts the node with this index.
    Node(NodeAction, usize),
    /// Degrades or repairs network links.
    Links(LinkAction, Links),
    /// The message with this number is lost, if it is in flight.
    Drop(usize),
}

named_enum! {
    /// What can happen to a node.
    NodeAction {
        /// The node loses power.
        PowerCut = "power-cut" | "kill",
        /// The node starts, if it is down.
        Restart = "restart" | "start",
        /// The node is suspended, and keeps its memory.
        Pause = "pause",
        /// The node continues after a pause.
        Resume = "resume",
    }
}

named_enum! {
    /// What can happen to a link.
    LinkAction {
        /// The link loses all messages.
        Cut = "cut",
        /// Messages take 100 ms longer.
        Slow = "slow",
        /// The link loses half of the messages.
        Lossy = "lossy",
        /// The link works normally again.
        Heal = "heal",
    }
}

/// The links to which an action applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Links {
    /// All links of a node, in both directions.
    Of(usize),
    /// Both directions between two nodes.
    Between(usize, usize),
    /// From the first node to the second.
    From(usize, usize),
}

impl Links {
    /// Lists the selected links as pairs of a sender and a receiver.
    #[must_use]
    pub fn list(self, node_count: usize) -> Vec<(usize, usize)> {
        let all = (0..node_count).flat_map(|from| (0..node_count).map(move |to| (from, to)));
        let is_selected = |&(from, to): &(usize, usize)| match self {
            Self::Of(node) => from == node || to == node,
            Self::Between(one, other) => (from, to) == (one, other) || (to, from) == (one, other),
            Self::From(one, other) => (from, to) == (one, other),
        };
        all.filter(|(from, to)| from != to).filter(is_selected).collect()
    }
}

impl ActionKind {
    /// The highest node index that the action refers to, or 0 if it refers to no node.
    #[must_use]
    pub fn last_node(self) -> usize {
        match self {
            Self::Node(_, node) | Self::Links(_, Links::Of(node)) => node,
            Self::Links(_, Links::Between(one, other) | Links::From(one, other)) => one.max(other),
            Self::Drop(_) => 0,
        }
    }

    /// Describes the action like a planned fault. The sentence does not mention the user, because labs also plan
    /// actions.
    #[must_use]
    pub fn describe_as_fault(self, language: Language) -> String {
        match self {
            Self::Node(NodeAction::PowerCut, node) => {
                Fault::PowerCut(vec![node]).describe_start(language)
            }
            Self::Node(NodeAction::Restart, node) => {
                Fault::PowerCut(vec![node]).describe_end(language)
            }
            Self::Node(NodeAction::Pause, node) => Fault::Pause(node).describe_start(language),
            Self::Node(NodeAction::Resume, node) => Fault::Pause(node).describe_end(language),
            Self::Links(action, links) => {
                let links = match links {
                    Links::Of(node) => {
                        translate!(language, "Every link of n{node}", "Chaque lien de n{node}")
                    }
                    Links::Between(one, other) => translate!(
                        language,
                        "The link between n{one} and n{other}",
                        "Le lien entre n{one} et n{other}"
                    ),
                    Links::From(one, other) => translate!(
                        language,
                        "The link from n{one} to n{other}",
                        "Le lien de n{one} vers n{other}"
                    ),
                };
                let change = language.choose(match action {
                    LinkAction::Cut => ["is cut", "est coupé"],
                    LinkAction::Slow => ["becomes slow", "devient lent"],
                    LinkAction::Lossy => {
                        ["begins to lose messages", "se met à perdre des messages"]
                    }
                    LinkAction::Heal => ["works again", "fonctionne de nouveau"],
                });
                format!("{links} {change}.")
            }
            Self::Drop(message) => {
                translate!(
                    language,
                    "Message {message} is lost.",
                    "Le message {message} est perdu."
                )
            }
        }
    }
}

impl Action {
    /// Parses one item of `--actions`. A partition becomes one action for each link between its sides.
    ///
    /// # Errors
    /// If the item is malformed. The message explains the syntax.
    pub fn parse_item(text: &str) -> Result<Vec<Self>, String> {
        let Some((time, target)) = text.split_once(":partition:") else {
            return text.parse().map(|action| vec![action]);
        };
        let Some((left, right)) = target.split_once('-') else {
            return format!("{time}:isolate:{target}").parse().map(|action| vec![action]);
        };

        let left: BTreeSet<&str> = left.split('+').collect();
        let right: BTreeSet<&str> = right.split('+').collect();
        if !left.is_disjoint(&right) {
            return Err("the same node is on both sides of the partition; remove it from one side"
                .to_owned());
        }

        let cuts = left
            .iter()
            .flat_map(|one| right.iter().map(move |other| format!("{time}:cut:{one}-{other}")));
        cuts.map(|cut| cut.parse()).collect()
    }
}

impl FromStr for Action {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        parse(text).ok_or_else(|| {
            "this is not a valid action; write it like 2500:power-cut:n1, 2500:partition:n0+n1-n2, 2500:isolate:n0, \
             2500:cut:n0-n1 or 2500:one-way:n0ton1; the other actions are restart, pause, resume, heal, slow, lossy \
             and drop"
                .to_owned()
        })
    }
}

fn parse(text: &str) -> Option<Action> {
    let [time, verb, target] = <[&str; 3]>::try_from(text.split(':').collect::<Vec<_>>()).ok()?;
    let (whole, fraction) = time.split_once('.').unwrap_or((time, ""));
    // The time is in milliseconds, so six decimals reach the clock's resolution.
    if fraction.len() > 6 {
        return None;
    }
    let fraction_ns: u64 = format!("{fraction:0<6}").parse().ok()?;
    let at_ns = u64::from(whole.parse::<u32>().ok()?) * MILLISECOND_NS + fraction_ns;

    let node = |name: &str| name.strip_prefix('n')?.parse().ok();
    let kind = if verb == "drop" {
        ActionKind::Drop(target.parse().ok()?)
    } else if let Ok(action) = verb.parse() {
        ActionKind::Node(action, node(target)?)
    } else {
        let links = match (target.split_once('-'), target.split_once("to")) {
            (Some((one, other)), _) => Links::Between(node(one)?, node(other)?),
            (_, Some((from, to))) => Links::From(node(from)?, node(to)?),
            _ => Links::Of(node(target)?),
        };
        let action = match (verb, links) {
            ("isolate", Links::Of(_)) | ("one-way", Links::From(..)) => LinkAction::Cut,
            _ => verb.parse().ok()?,
        };
        ActionKind::Links(action, links)
    };
    Some(Action { at_ns, kind })
}

impl fmt::Display for Action {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = format!("{}.{:06}", self.at_ns / MILLISECOND_NS, self.at_ns % MILLISECOND_NS);
        let (verb, target) = match self.kind {
            ActionKind::Node(action, node) => (action.name(), format!("n{node}")),
            ActionKind::Links(action, Links::Of(node)) => (action.name(), format!("n{node}")),
            ActionKind::Links(action, Links::Between(one, other)) => {
                (action.name(), format!("n{one}-n{other}"))
            }
            ActionKind::Links(action, Links::From(from, to)) => {
                (action.name(), format!("n{from}ton{to}"))
            }
            ActionKind::Drop(message) => ("drop", message.to_string()),
        };
        write!(formatter, "{}:{verb}:{target}", time.trim_end_matches('0').trim_end_matches('.'))
    }
}

#[cfg(test)]
mod tests {
    use super::{Action, Language};

    #[test]
    fn an_action_is_described_in_the_same_words_as_a_fault() {
        let kind = "1:power-cut:n2".parse::<Action>().unwrap().kind;
        assert_eq!(kind.describe_as_fault(Language::English), "The power of n2 fails.");
        assert_eq!(kind.describe_as_fault(Language::French), "Le courant de n2 est coupé.");
    }

    #[test]
    fn aliases_and_shorthands_are_printed_in_canonical_form() {
        for (text, printed) in [
            ("5:kill:n1", "5:power-cut:n1"),
            ("5:start:n1", "5:restart:n1"),
            ("5:isolate:n1", "5:cut:n1"),
            ("5:one-way:n1ton0", "5:cut:n1ton0"),
            ("5:partition:n1", "5:cut:n1"),
            ("5:partition:n0+n1-n2", "5:cut:n0-n2,5:cut:n1-n2"),
        ] {
            let actions = Action::parse_item(text).unwrap();
            let actions: Vec<String> = actions.iter().map(Action::to_string).collect();
            assert_eq!(actions.join(","), printed);
        }
        for text in [
            "5:isolate:n0-n1",
            "5:one-way:n0-n1",
            "5:partition:n0+n1",
            "5:partition:n0+n1-n1",
            "5:partition:n0-",
        ] {
            assert!(Action::parse_item(text).is_err(), "{text}");
        }
    }

    #[test]
    fn valid_actions_round_trip_through_text_and_malformed_ones_are_rejected() {
        for text in [
            "2500:power-cut:n1",
            "0:cut:n0-n12",
            "10.000001:slow:n1ton0",
            "7.5:heal:n2",
            "100:drop:77",
        ] {
            assert_eq!(text.parse::<Action>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "1:power-cut",
            "1:power-cut:1",
            "1:power-cut:n0-n1",
            "1.0000001:power-cut:n0",
            "-1:cut:n0",
            "1:burn:n0",
        ] {
            assert!(text.parse::<Action>().is_err(), "{text}");
        }
    }
}
