//! The names of faults and actions as users read and write them. `docs/faults.md` has the table for all commands.
//!
//! The engine's own names appear in traces and old links, so they cannot change. Where they differ from the names that
//! the other commands use, this module translates. Both names are accepted, but only the current name is written.

use std::collections::BTreeSet;

use engine::{
    ClientAction, Fault, LinkAction, MessageAction, NodeAction, ScheduledAction, ScriptedAction,
};

use super::ScenarioError;

/// The actions whose name differs from the engine's. A simulated node that stops loses its unflushed data, which
/// everywhere else is a power cut and not a kill.
const RENAMED_ACTIONS: [(NodeAction, &str); 2] =
    [(NodeAction::Kill, "power-cut"), (NodeAction::Start, "restart")];

/// The random faults whose name differs from the engine's.
const RENAMED_FAULTS: [(Fault, &str); 2] =
    [(Fault::Crash, "power-cut-node"), (Fault::Split, "partition")];

/// The name of a kind of random fault in `--without` and `--weights`.
#[must_use]
pub fn fault_name(fault: Fault) -> &'static str {
    let renamed = RENAMED_FAULTS.iter().find(|(renamed, _)| *renamed == fault);
    renamed.map_or_else(|| fault.name(), |(_, name)| name)
}

/// Parses a kind of random fault. The error suggests the closest valid name.
pub(super) fn parse_fault(name: &str) -> Result<Fault, ScenarioError> {
    let renamed = RENAMED_FAULTS.iter().find(|(_, current)| *current == name);
    if let Some(fault) = renamed.map(|(fault, _)| *fault).or_else(|| name.parse().ok()) {
        return Ok(fault);
    }
    let nearest = match name {
        "kill" => {
            "`power-cut-node`, because a simulated node always loses unflushed data when it stops"
        }
        "restart" => "`power-cut-node`, after which the node restarts by itself",
        "resume" => "`pause`, after which the node resumes by itself",
        "heal" => "`partition`, which heals by itself",
        "cut" => "`one-way`, which cuts random links",
        _ => {
            let names = Fault::ALL.map(fault_name).join(" ");
            let message = format!("`{name}` is not a kind of fault; choose from: {names}");
            return Err(ScenarioError::new(message));
        }
    };
    Err(ScenarioError::new(format!("there is no random fault `{name}`. The nearest is {nearest}")))
}

/// The name of an action in `--actions`.
pub(crate) fn action_name(action: ScriptedAction) -> &'static str {
    match action {
        ScriptedAction::Node(node_action, _) => node_action_name(node_action),
        _ => action.name(),
    }
}

fn node_action_name(action: NodeAction) -> &'static str {
    let renamed = RENAMED_ACTIONS.iter().find(|(renamed, _)| *renamed == action);
    renamed.map_or_else(|| action.name(), |(_, name)| name)
}

/// Writes an action as an item of `--actions`.
#[must_use]
pub fn format_action(scheduled: &ScheduledAction) -> String {
    scheduled.to_string().replacen(scheduled.action.name(), action_name(scheduled.action), 1)
}

/// Parses one item of `--actions`. A partition becomes one action for each link between its sides.
///
/// # Errors
/// If the text is not a valid action.
pub fn parse_actions(text: &str) -> Result<Vec<ScheduledAction>, ScenarioError> {
    let engine_texts = in_words_of_engine(text).ok_or_else(|| unknown_action(text))?;
    engine_texts.iter().map(|action| action.parse().map_err(|_| unknown_action(text))).collect()
}

/// The actions that `text` stands for, as the engine parses them.
fn in_words_of_engine(text: &str) -> Option<Vec<String>> {
    let (time, rest) = text.split_once(':')?;
    let (name, target) = rest.split_once(':')?;
    let cut = |links: &str| format!("{time}:{}:{links}", LinkAction::Cut.name());
    let is_one_node = target.parse::<u64>().is_ok();
    Some(match name {
        "isolate" | "partition" if is_one_node => vec![cut(target)],
        "one-way" if target.contains("to") => vec![cut(target)],
        "partition" => {
            let (left, right) = target.split_once('-')?;
            let right: BTreeSet<&str> = right.split('+').collect();
            let left: BTreeSet<&str> = left.split('+').collect();
            let links =
                left.iter().flat_map(|one| right.iter().map(move |other| format!("{one}-{other}")));
            links.map(|link| cut(&link)).collect()
        }
        _ => {
            let renamed = RENAMED_ACTIONS.iter().find(|(_, current)| *current == name);
            let name = renamed.map_or(name, |(action, _)| action.name());
            vec![format!("{time}:{name}:{target}")]
        }
    })
}

fn unknown_action(text: &str) -> ScenarioError {
    let names = [
        &NodeAction::ALL.map(node_action_name)[..],
        &["partition", "isolate", "one-way"],
        &LinkAction::ALL.map(LinkAction::name),
        &MessageAction::ALL.map(MessageAction::name),
        &ClientAction::ALL.map(ClientAction::name),
    ];
    ScenarioError::new(format!(
        "`{text}` is not an action: try `2500:power-cut:1`, `2500:partition:1+2-3+4+5`, `2500:isolate:1`, \
         `2500:cut:1-2`, `2500:one-way:1to2` or `2500:write:0@2`; the actions are: {}",
        names.concat().join(" ")
    ))
}

#[cfg(test)]
mod tests {
    use engine::Fault;

    use super::{fault_name, format_action, parse_actions, parse_fault};

    #[test]
    fn each_fault_is_parsed_from_its_current_name_and_its_engine_name() {
        for fault in Fault::ALL {
            assert_eq!(parse_fault(fault_name(fault)), Ok(fault));
            assert_eq!(parse_fault(fault.name()), Ok(fault));
        }
    }

    #[test]
    fn an_action_is_written_with_its_current_name() {
        for (text, written) in [
            ("5:power-cut:1", "5:power-cut:1"),
            ("5:kill:1", "5:power-cut:1"),
            ("5.5:start:2", "5.5:restart:2"),
            ("5:isolate:3", "5:cut:3"),
            ("5:one-way:3to1", "5:cut:3to1"),
            ("5:partition:1+2-3+4", "5:cut:1-3,5:cut:1-4,5:cut:2-3,5:cut:2-4"),
        ] {
            let actions: Vec<String> =
                parse_actions(text).expect(text).iter().map(format_action).collect();
            assert_eq!(actions.join(","), written);
        }
    }

    #[test]
    fn a_network_fault_with_the_wrong_kind_of_target_is_refused() {
        for text in [
            "5:isolate:1-2",
            "5:one-way:1-2",
            "5:one-way:1",
            "5:partition:1+2",
            "5:partition:1+2-2+3",
            "5:partition:1-",
            "5:partition:1to2",
        ] {
            let error = parse_actions(text).expect_err(text).to_string();
            assert!(error.starts_with(&format!("`{text}` is not an action")), "{error}");
            assert!(!error.contains("kill"), "{error}");
        }
    }
}
