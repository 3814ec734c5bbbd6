//! [`ScriptedAction`]: what a reader of the page or the author of a scenario does in a run. Actions are part of the
//! settings, each with its time, so that a run with actions can be repeated.
//!
//! ```text
//!   2500:kill:1               at 2.5 seconds node 1 crashes
//!   2500:cut:1-2              the link between 1 and 2; `1to2` is one direction, `1` all links of node 1
//!   2500:write:0@2            client 0 writes through node 2
//!   2500.125:delay:77         message 77 is delayed
//! ```

use alloc::{format, string::String, vec::Vec};
use core::{fmt, str::FromStr};

use kernel::NodeId;

use crate::{network::between, workload::ClientAction};

const MILLISECOND: u64 = 1_000_000;

/// An action with its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScheduledAction {
    /// When it is performed, in nanoseconds of virtual time, before all other events of that time.
    pub at_ns: u64,
    /// The action.
    pub action: ScriptedAction,
}

/// Something that the author of a scenario does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScriptedAction {
    /// An action on a node, its process or its disk.
    Node(NodeAction, NodeId),
    /// An action on links.
    Links(LinkAction, LinkSelection),
    /// An action on the message with this id, while it is in flight.
    Message(MessageAction, u64),
    /// A client calls a node, if it has no other operation in flight.
    Client(ClientAction, usize, NodeId),
}

/// The links of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkSelection {
    /// All links of a node, in both directions.
    Of(NodeId),
    /// Both directions between two nodes.
    Between(NodeId, NodeId),
    /// One direction.
    From(NodeId, NodeId),
}

/// Defines an enum of actions with their names. A name after `|` is an alias, which earlier versions wrote in links.
macro_rules! named_actions {
    ($(#[$about:meta])* $type:ident { $($(#[$doc:meta])* $kind:ident, $name:literal $(| $former:literal)?;)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $type {
            $($(#[$doc])* $kind,)*
        }

        impl $type {
            /// All actions.
            pub const ALL: [Self; [$($name),*].len()] = [$(Self::$kind),*];

            /// Its name in a scenario.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$kind => $name,)*
                }
            }

            fn named(name: &str) -> Option<Self> {
                match name {
                    $($name $(| $former)? => Some(Self::$kind),)*
                    _ => None,
                }
            }
        }
    };
}

named_actions! {
    /// An action on a node.
    NodeAction {
        /// The node's process crashes and stays down.
        Kill, "kill" | "stop";
        /// Its process starts.
        Start, "start";
        /// Its process is paused.
        Pause, "pause";
        /// Its process continues.
        Resume, "resume";
        /// The node's clock jumps ahead by more than its election timeout.
        JumpClock, "expire-timer" | "rush";
        /// Its timer fires a second later, unless it is set again before.
        DelayTimer, "delay-timer" | "doze";
        /// The power fails during the node's next write. The node then restarts.
        CrashInWrite, "torn-write" | "tear";
        /// The node's next write fails. The node then restarts.
        FailWrite, "fail-write" | "fail";
        /// The node's writes in flight complete a second later.
        DelayWrites, "delay-writes" | "lag";
        /// The node's disk stalls.
        StallDisk, "stall-disk" | "stall";
        /// Its disk has no room for new files.
        FillDisk, "fill-disk" | "fill";
        /// Its disk works again and has room.
        RepairDisk, "repair-disk" | "free";
        /// A bit flips in the last data written to its log.
        FlipBit, "flip-bit" | "flip";
    }
}

named_actions! {
    /// An action on links.
    LinkAction {
        /// They are cut.
        Cut, "cut";
        /// Messages take a tenth of a second longer.
        Delay, "slow";
        /// Every second message is lost.
        Lossy, "lossy";
        /// All faults on the links end.
        Heal, "heal" | "mend";
    }
}

named_actions! {
    /// An action on a message in flight.
    MessageAction {
        /// The message arrives a second later.
        Delay, "delay" | "hold";
        /// The message arrives now.
        DeliverNow, "deliver" | "hurry";
        /// The message is lost.
        Drop, "drop" | "lose";
    }
}

impl LinkSelection {
    /// The selected links among these nodes, one for each direction.
    #[must_use]
    pub fn links(self, nodes: &[NodeId]) -> Vec<(NodeId, NodeId)> {
        match self {
            Self::Of(node) => between(&[node], nodes),
            Self::Between(one, other) => between(&[one], &[other]),
            Self::From(from, to) => [(from, to)].into(),
        }
    }

    /// The nodes that it names.
    fn nodes(self) -> Vec<NodeId> {
        match self {
            Self::Of(node) => [node].into(),
            Self::Between(one, other) | Self::From(one, other) => [one, other].into(),
        }
    }
}

impl ScriptedAction {
    /// The nodes that it names.
    #[must_use]
    pub fn nodes(self) -> Vec<NodeId> {
        match self {
            Self::Node(_, node) | Self::Client(_, _, node) => [node].into(),
            Self::Links(_, selection) => selection.nodes(),
            Self::Message(..) => Vec::new(),
        }
    }

    /// What a trace shows of the action besides its name and its nodes.
    #[must_use]
    pub fn details(self) -> String {
        match self {
            Self::Links(_, selection) => format!("{selection}"),
            Self::Message(_, message) => format!("message {message}"),
            Self::Node(..) | Self::Client(..) => String::new(),
        }
    }

    /// The name of the action.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Node(action, _) => action.name(),
            Self::Links(action, _) => action.name(),
            Self::Message(action, _) => action.name(),
            Self::Client(action, ..) => action.name(),
        }
    }
}

impl fmt::Display for LinkSelection {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Of(node) => write!(formatter, "{node}"),
            Self::Between(one, other) => write!(formatter, "{one}-{other}"),
            Self::From(from, to) => write!(formatter, "{from}to{to}"),
        }
    }
}

impl fmt::Display for ScriptedAction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:", self.name())?;
        match self {
            Self::Node(_, node) => write!(formatter, "{node}"),
            Self::Links(_, selection) => write!(formatter, "{selection}"),
            Self::Message(_, message) => write!(formatter, "{message}"),
            Self::Client(_, client, node) => write!(formatter, "{client}@{node}"),
        }
    }
}

/// Writes the time in milliseconds, with as many digits as it needs.
impl fmt::Display for ScheduledAction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.at_ns / MILLISECOND)?;
        let fraction = self.at_ns % MILLISECOND;
        if fraction > 0 {
            write!(formatter, ".{}", format!("{fraction:06}").trim_end_matches('0'))?;
        }
        write!(formatter, ":{}", self.action)
    }
}

/// The error for a text that is not a valid action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownAction(String);

impl fmt::Display for UnknownAction {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "`{}` is not an action: try `2500:kill:1`, `2500:cut:1-2`, `2500:write:0@2`; ",
            self.0
        )?;
        formatter.write_str("the actions are:")?;
        let names = NodeAction::ALL
            .map(NodeAction::name)
            .into_iter()
            .chain(LinkAction::ALL.map(LinkAction::name));
        let names = names
            .chain(MessageAction::ALL.map(MessageAction::name))
            .chain(ClientAction::ALL.map(ClientAction::name));
        names.into_iter().try_for_each(|name| write!(formatter, " {name}"))
    }
}

impl core::error::Error for UnknownAction {}

impl FromStr for ScheduledAction {
    type Err = UnknownAction;

    fn from_str(text: &str) -> Result<Self, UnknownAction> {
        parse_action(text).ok_or_else(|| UnknownAction(text.into()))
    }
}

fn parse_action(text: &str) -> Option<ScheduledAction> {
    let (time, rest) = text.split_once(':')?;
    let (name, target) = rest.split_once(':')?;
    let (whole_ms, fraction) = time.split_once('.').unwrap_or((time, ""));
    if fraction.len() > 6 || !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let fraction: u64 = format!("{fraction:0<6}").parse().ok()?;
    let at_ns = whole_ms.parse::<u64>().ok()?.checked_mul(MILLISECOND)?.checked_add(fraction)?;
    let action = if let Some(action) = NodeAction::named(name) {
        ScriptedAction::Node(action, parse_node(target)?)
    } else if let Some(action) = LinkAction::named(name) {
        ScriptedAction::Links(action, parse_links(target)?)
    } else if let Some(action) = MessageAction::named(name) {
        ScriptedAction::Message(action, target.parse().ok()?)
    } else {
        let action = ClientAction::named(name)?;
        let (client, at) = target.split_once('@')?;
        ScriptedAction::Client(action, client.parse().ok()?, parse_node(at)?)
    };
    Some(ScheduledAction { at_ns, action })
}

fn parse_node(text: &str) -> Option<NodeId> {
    text.parse().ok().filter(|number| *number > 0).map(NodeId)
}

fn parse_links(text: &str) -> Option<LinkSelection> {
    let pair = |pair: (&str, &str)| {
        Some((parse_node(pair.0)?, parse_node(pair.1)?)).filter(|(one, other)| one != other)
    };
    if let Some(ends) = text.split_once('-') {
        return pair(ends).map(|(one, other)| LinkSelection::Between(one, other));
    }
    match text.split_once("to") {
        Some(ends) => pair(ends).map(|(from, to)| LinkSelection::From(from, to)),
        None => parse_node(text).map(LinkSelection::Of),
    }
}

#[cfg(test)]
mod tests {
    use super::{NodeAction, ScheduledAction, ScriptedAction};
    use alloc::string::ToString;
    use kernel::NodeId;

    #[test]
    fn an_action_is_parsed_from_its_own_text() {
        for text in [
            "2500:kill:1",
            "0.000001:flip-bit:3",
            "17.25:cut:1-2",
            "17.25:slow:2to1",
            "17:heal:3",
            "9:delay:77",
            "9:write:0@2",
            "9:stale-read:11@3",
        ] {
            let scheduled: ScheduledAction = text.parse().expect("the text is an action");
            assert_eq!(scheduled.to_string(), text);
        }
        let scheduled: ScheduledAction = "17.250:kill:1".parse().expect("the text is an action");
        assert_eq!(
            scheduled,
            ScheduledAction {
                at_ns: 17_250_000,
                action: ScriptedAction::Node(NodeAction::Kill, NodeId(1))
            }
        );
    }

    #[test]
    fn an_error_quotes_the_invalid_action() {
        for text in [
            "",
            "kill:1",
            "1:kill",
            "1:kill:0",
            "1:kill:x",
            "1:cut:1-1",
            "1:jump:1",
            "1.1234567:kill:1",
            "1:write:0",
            "99999999999999:kill:1",
            "1.-1:kill:1",
        ] {
            let unknown = text.parse::<ScheduledAction>().expect_err(text);
            assert!(
                unknown.to_string().starts_with(&alloc::format!("`{text}` is not an action")),
                "{unknown}"
            );
        }
    }
}
