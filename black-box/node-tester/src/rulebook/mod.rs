//! [`Rulebook`]: the tests and rules of one lab. Scenes and a workload drive the program, and models judge its
//! messages.
//!
//! ```text
//!   written scenes ───┐                         ┌─▶ the node's own Model     what it may say, after what it has heard
//!   generated scenes ─┼─ each turn ─▶ Referee ──┼─▶ the invariants           what the nodes may say together
//!   random runs ──────┘                         └─▶ Replies                  no request gets contradictory replies
//! ```
//! Each rule is thus implemented once, and applies in every kind of test.

/// A [`RuleViolation`]: `violation!(at, ONE_VOTE, "You voted twice.", "Vous avez voté deux fois.")`.
#[macro_export]
macro_rules! violation {
    ($at:expr, $rule:expr, $english:literal, $french:literal $(,)?) => {
        $crate::rulebook::RuleViolation::new(
            $rule,
            $crate::translate!($at.language, $english, $french),
        )
    };
}

/// Declares rules as `CONSTANT = "name": "English", "French";`, and `RULES`, which lists them.
#[macro_export]
macro_rules! rules {
    ($($constant:ident = $name:literal: $english:literal, $french:literal;)*) => {
        $(pub(crate) const $constant: $crate::rulebook::Rule =
            $crate::rulebook::Rule { name: $name, text: [$english, $french] };)*
        pub(crate) const RULES: &[$crate::rulebook::Rule] = &[$($constant),*];
    };
}

mod model;
mod referee;
mod replies;

use std::fmt;

pub use model::{Citations, CreateModel, Model, Moment, PowerCut, RuleViolation, Setting};
pub(crate) use referee::{FIRST_CLIENT, Referee, Turn};
pub(crate) use replies::ONE_REPLY;

use crate::{
    scenes::{self, Generator, Scene},
    workloads::{WorkloadKind, shared_rules::REPLY},
};

/// The rules of one lab, and the tests in which they are judged.
pub struct Rulebook {
    /// The name of the lab.
    pub lab: &'static str,
    /// The lab's rules, in addition to the rules common to all labs. Several labs may share a list.
    pub rules: &'static [&'static [Rule]],
    /// Creates the model of a node. Returns `None` if the node runs another lab's program, or if the lab prescribes no
    /// protocol.
    pub model: CreateModel,
    /// The lab's own workload, if any. The workload also defines the invariants of the cluster.
    pub workload: Option<WorkloadKind>,
    /// True if the programs of different authors can form a cluster. `lab serve` then checks the invariants too.
    pub mixes_programs: bool,
    /// The message types of the lab's protocol, without the replies that only add `_ok`. A story never calls them
    /// misspellings, although some differ in one letter, such as `get` and `set`.
    pub message_types: &'static [&'static str],
    /// The lab's written scenes. They only test features from this lab and earlier labs.
    pub scenes: &'static [Scene],
    /// The suite and the group under which `lab scenes` lists the scenes.
    pub group: (&'static str, &'static str),
    /// Plays the peers and clients of a node with random steps.
    pub generator: Option<Generator>,
}

impl Rulebook {
    /// Creates the model that all nodes of a cluster share, if there is one.
    #[must_use]
    pub fn invariants(&self) -> Option<CreateModel> {
        self.workload?.invariants()
    }

    /// The rules common to all labs, followed by this lab's rules.
    pub fn all_rules(&self) -> impl Iterator<Item = &'static Rule> + use<> {
        let common: [&[Rule]; 3] = [scenes::RULES, &[REPLY], replies::RULES];
        common.into_iter().chain(self.rules.iter().copied()).flatten()
    }

    /// Returns a copy of `scene` that is judged by this rulebook. The copy is leaked, like the lab that it belongs to.
    #[must_use]
    pub fn judging(&'static self, scene: &Scene) -> &'static Scene {
        Box::leak(Box::new(Scene { rulebook: Some(self), ..*scene }))
    }
}

impl fmt::Debug for Rulebook {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Rulebook({})", self.lab)
    }
}

impl PartialEq for Rulebook {
    fn eq(&self, other: &Self) -> bool {
        self.lab == other.lab
    }
}

impl Eq for Rulebook {}

/// Something that every correct program does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rule {
    /// A machine-readable name, such as `one-vote`.
    pub name: &'static str,
    /// The rule and its reason, in one or two sentences, in English and in French.
    pub text: [&'static str; 2],
}
