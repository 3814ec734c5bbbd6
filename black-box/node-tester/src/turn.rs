//! The contract between the lab and whatever runs the programs.
//!
//! In virtual time the nodes take turns. A node gets the time and at most one message, runs until it has nothing to do,
//! and says when it wants to run again. Computing takes no virtual time.
//!
//! ```text
//!   Run or scene ── Clock, Message ──▶ Nodes ── Output or Misbehaviour ──▶ Run or scene
//! ```

use serde_json::Value;

use crate::{
    message::Message,
    traceback::{Blocked, Traceback},
};

/// The wall clock at the start of a run, in nanoseconds since 1970: the first second of 2025.
pub const EPOCH_NS: u64 = 1_735_689_600 * crate::SECOND_NS;

/// The clocks of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    /// The time since the run began. It never goes back, and timers use it.
    pub monotonic_ns: u64,
    /// The time since 1970. Clock skew lets it jump in both directions.
    pub wall_ns: u64,
}

impl Clock {
    /// The clocks of a node without skew.
    #[must_use]
    pub const fn at(now_ns: u64) -> Self {
        Self { monotonic_ns: now_ns, wall_ns: EPOCH_NS + now_ns }
    }
}

/// What a node has written in one turn, or in real time since its last output.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Output {
    /// The messages in order, without those to `lab`.
    pub messages: Vec<Message>,
    /// The lines of standard error, without line breaks. They are not escaped.
    pub log: Vec<String>,
    /// The `state` of its last `show` message.
    pub shown: Option<Value>,
    /// The monotonic time of its next timer. In real time it is always `None`.
    pub wake_ns: Option<u64>,
}

/// A program has broken the rules of the protocol, so that the run cannot go on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Misbehaviour {
    /// The index of its node.
    pub node: usize,
    /// A short name for programs: `bad-line`, `no-flush`, `exit`, `hang`, `flood`, `memory`, `fork`, `compile`,
    /// `race`.
    pub kind: &'static str,
    /// One sentence that names the node and what it did, and perhaps another with advice. It is not escaped.
    pub sentence: String,
    /// The last line that the node was given.
    pub last_input: Option<String>,
    /// The last lines of its standard error.
    pub log_end: Vec<String>,
    /// Where it has crashed or hangs, if its interpreter has said so.
    pub traceback: Option<Box<Traceback>>,
}

impl Misbehaviour {
    /// The `kind` if the machine or the tester has failed. That ends a run too, but is no verdict on the program.
    pub const MACHINE: &str = "machine";
    /// The `kind` if the compiler has rejected the program, so that no node has run.
    pub const COMPILE: &str = "compile";
}

/// Nodes that take turns in virtual time.
pub trait Nodes {
    /// Starts a node anew, with nothing in its memory. All its random numbers follow from `seed`. This must not wait
    /// for the program, so that several nodes start side by side.
    ///
    /// # Errors
    /// A [`Misbehaviour`] if the program cannot be started.
    fn start(&mut self, node: usize, seed: u64, clock: Clock) -> Result<(), Misbehaviour>;

    /// Lets a node fire the timers that are due and handle `message`, until it has nothing to do. The output of its
    /// first turn includes what it wrote while it started.
    ///
    /// # Errors
    /// A [`Misbehaviour`] if the turn does not end properly.
    fn turn(
        &mut self,
        node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour>;

    /// True if the programs run by the wall clock, and a turn only collects what they have written so far.
    fn is_real_time(&self) -> bool {
        false
    }

    /// Keeps a message for the next turn of a node, which then finds it in its input together with that turn's own.
    /// False if the node takes only one message at a time.
    fn hold(&mut self, _node: usize, _message: &Message) -> bool {
        false
    }

    /// Where the goroutines of a node are blocked; `None` unless it runs a program in Go. Afterwards the node can only
    /// be killed.
    fn find_blocked(&mut self, _node: usize) -> Option<Vec<Blocked>> {
        None
    }

    /// Ends a node at once, as a power cut does.
    fn kill(&mut self, node: usize);
}

/// What a run needs to be done next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// [`Nodes::start`].
    Start {
        /// The index of the node.
        node: usize,
        /// The seed of its random numbers.
        seed: u64,
        /// Its clocks.
        clock: Clock,
    },
    /// [`Nodes::turn`]. In real time, the message is written to the node, and nothing waits for its output.
    Turn {
        /// The index of the node.
        node: usize,
        /// Its clocks.
        clock: Clock,
        /// The message, or `None` if only a timer is due.
        message: Option<Message>,
    },
    /// [`Nodes::kill`].
    Kill(usize),
    /// The node must not run until it is resumed. In virtual time it gets no turns anyway.
    Pause(usize),
    /// The pause of the node has ended.
    Resume(usize),
}
