//! Explains faults and actions, whether the reader or the simulator has caused them.

use engine::{FaultChange, LinkAction, LinkSelection, MessageAction, NodeAction, ScriptedAction};
use kernel::NodeId;

use crate::{
    explanation::{Explanation, Sentence},
    sentences,
    timeline::Timeline,
};

/// The sentence for a change; `None` if there is no special one, so that [`explain_any_fault`] applies. `details` is
/// the simulator's description.
pub(crate) fn explain_change(
    change: &FaultChange,
    details: &str,
    timeline: &Timeline,
) -> Option<Explanation> {
    Some(match *change {
        FaultChange::Action(ScriptedAction::Node(action, node)) => {
            Explanation::new(node_sentence(action), &[&node])
        }
        FaultChange::Action(ScriptedAction::Links(action, selection)) => Explanation::new(
            link_sentence(action),
            &[&describe_links(selection, timeline.nodes.len())],
        ),
        FaultChange::Action(ScriptedAction::Message(action, id)) => {
            explain_message_action(action, id, timeline)
        }
        FaultChange::Replacement(node) => {
            Explanation::new(&sentences::OPERATOR_REPLACES_NODE, &[&node])
        }
        FaultChange::Repair(node) => {
            Explanation::new(&sentences::OPERATOR_CHANGES_MEMBERS, &[&node, &details])
        }
        FaultChange::Action(ScriptedAction::Client(..))
        | FaultChange::StaleRead { .. }
        | FaultChange::Pause(_)
        | FaultChange::Other => return None,
    })
}

/// Tells a fault in the simulator's words.
pub(crate) fn explain_any_fault(kind: &str, nodes: &[NodeId], details: &str) -> Explanation {
    let nodes: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    Explanation::new(&sentences::FAULT_OCCURS, &[&format!("{kind} {} {details}", nodes.join(" "))])
}

fn node_sentence(action: NodeAction) -> &'static Sentence {
    match action {
        NodeAction::Kill => &sentences::ACTION_CUT_POWER,
        NodeAction::Start => &sentences::ACTION_START_NODE,
        NodeAction::Pause => &sentences::ACTION_PAUSE_NODE,
        NodeAction::Resume => &sentences::ACTION_RESUME_NODE,
        NodeAction::JumpClock => &sentences::ACTION_EXPIRE_TIMEOUT,
        NodeAction::DelayTimer => &sentences::ACTION_DELAY_TIMER,
        NodeAction::CrashInWrite => &sentences::ACTION_CRASH_IN_WRITE,
        NodeAction::FailWrite => &sentences::ACTION_FAIL_WRITE,
        NodeAction::DelayWrites => &sentences::ACTION_DELAY_WRITES,
        NodeAction::StallDisk => &sentences::ACTION_STALL_DISK,
        NodeAction::FillDisk => &sentences::ACTION_FILL_DISK,
        NodeAction::RepairDisk => &sentences::ACTION_REPAIR_DISK,
        NodeAction::FlipBit => &sentences::ACTION_FLIP_BIT,
    }
}

fn link_sentence(action: LinkAction) -> &'static Sentence {
    match action {
        LinkAction::Cut => &sentences::ACTION_CUT_LINKS,
        LinkAction::Delay => &sentences::ACTION_DELAY_LINKS,
        LinkAction::Lossy => &sentences::ACTION_MAKE_LINKS_LOSSY,
        LinkAction::Heal => &sentences::ACTION_HEAL_LINKS,
    }
}

/// `1 ↔ 2`, `1 → 2`, `1 ↔ 2 3 4 5`
fn describe_links(selection: LinkSelection, node_count: usize) -> String {
    match selection {
        LinkSelection::From(from, to) => format!("{from} → {to}"),
        LinkSelection::Between(one, other) => format!("{one} ↔ {other}"),
        LinkSelection::Of(node) => {
            let others = (1..).map(NodeId).take(node_count).filter(|other| *other != node);
            let others: Vec<String> = others.map(|other| other.to_string()).collect();
            format!("{node} ↔ {}", others.join(" "))
        }
    }
}

/// Names the message as `Vote 2 → 3`, or by its id if it is not drawn.
fn explain_message_action(action: MessageAction, id: u64, timeline: &Timeline) -> Explanation {
    let sentence = match action {
        MessageAction::Delay => &sentences::ACTION_DELAY_MESSAGE,
        MessageAction::DeliverNow => &sentences::ACTION_DELIVER_MESSAGE,
        MessageAction::Drop => &sentences::ACTION_DROP_MESSAGE,
    };
    let Ok(position) = timeline.messages.binary_search_by_key(&id, |message| message.id) else {
        return Explanation::new(sentence, &[&id]);
    };
    let message = &timeline.messages[position];
    let route = format!("{} → {}", message.from, message.to);
    Explanation::new(sentence, &[&format!("{} {route}", message.kind), &message.kind, &route])
}
