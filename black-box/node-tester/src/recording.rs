//! [`Recording`]: the turns of the node that has failed, from its start to the failure, for `archipel lab debug`.
//!
//! Scenes and runs in virtual time are deterministic, so the recording is made by replaying the failed test.

use serde_json::Value;

use crate::{
    disk,
    explain::{format_body, format_time},
    language::Language,
    message::Message,
    report::{Failure, Report},
    run::Run,
    scenes::{Scene, Stop},
    translate,
    turn::{Clock, Misbehaviour, Nodes, Output},
    verdict::Violation,
};

/// The turns of one process, from the node's last start to the failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Recording {
    /// The seed of the node's random numbers.
    pub seed: u64,
    /// The node's clocks when it started.
    pub clock: Clock,
    /// The node's turns, of which there is at least one.
    pub turns: Vec<Turn>,
    /// The index of the turn that has broken the rule.
    pub stop: usize,
}

/// What a node got in one turn, and what it did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The node's clocks during the turn.
    pub clock: Clock,
    /// The message, or `None` if only a timer was due.
    pub message: Option<Message>,
    /// The messages that the node sent, or `None` if it misbehaved.
    pub sent: Option<Vec<Message>>,
}

impl Turn {
    /// Describes the turn in one line, such as "Turn 2, at 0.001 s: pay {...} from c1".
    #[must_use]
    pub fn describe(&self, number: usize, language: Language) -> String {
        let time = format_time(self.clock.monotonic_ns);
        match self.message.as_ref().map(|message| (format_body(&message.body), &message.src)) {
            Some((body, src)) => translate!(
                language,
                "Turn {number}, at {time}: {body} from {src}",
                "Tour {number}, à {time} : {body} de {src}"
            ),
            None => translate!(
                language,
                "Turn {number}, at {time}: timers",
                "Tour {number}, à {time} : minuteurs"
            ),
        }
    }

    fn has_sent(&self, is_wanted: impl Fn(&Message) -> bool) -> bool {
        self.sent.iter().flatten().any(is_wanted)
    }

    /// True if the turn may contain the bug. That excludes a timer that sent nothing, and a `flush_ok`, after which a
    /// node only sends what it had decided earlier.
    fn may_decide(&self) -> bool {
        match (&self.message, &self.sent) {
            (_, None) => true,
            (Some(message), _) => message.src != disk::NAME || message.kind() != "flush_ok",
            (None, Some(sent)) => !sent.is_empty(),
        }
    }
}

impl Recording {
    /// Plays a scene, and records it up to its end. `None` if the program cannot be started.
    pub fn of_scene(scene: &Scene, nodes: &mut dyn Nodes, seed: u64) -> Option<Self> {
        let mut recorder = Recorder { nodes, starts: Vec::new(), turns: Vec::new() };
        let outcome = scene.play(&mut recorder, seed, Language::English);
        if let (Some(Stop::Broken(_)), Some((end_ns, _))) =
            (outcome.stop, outcome.transcript.last())
        {
            // Drop any turns that come after the violation.
            recorder.turns.retain(|(_, turn)| turn.clock.monotonic_ns <= *end_ns);
        }
        let last = recorder.turns.len().checked_sub(1)?;
        Some(recorder.into_recording(last))
    }

    /// Replays a run and records the node that failed. If `is_wanted` rejects that node, records the accepted node that
    /// ran last before the failure. Returns `None` if no accepted node had a turn.
    pub fn of_run(
        report: &Report,
        nodes: &mut dyn Nodes,
        is_wanted: impl Fn(usize) -> bool,
    ) -> Option<Self> {
        let mut recorder = Recorder { nodes, starts: Vec::new(), turns: Vec::new() };
        let mut run = Run::new(&report.options, report.seed).ok()?;

        // A violation that cites no request was found in the messages between the nodes, so replay only until these
        // messages show it.
        let mut invariant = match &report.failure {
            Some(Failure::Violation(violation)) if violation.evidence.is_empty() => Some(violation),
            _ => None,
        };
        let mut observed = None;
        while observed.is_none() && run.step_with(&mut recorder) {
            if invariant.take_if(|violation| run.has_observed(violation)).is_some() {
                // A violation such as "no leader is ever elected" is present from the start, so no turn is to blame.
                let is_start = |index: &usize| {
                    let (_, turn) = &recorder.turns[*index];
                    turn.has_sent(|sent| sent.kind() == "init_ok")
                };
                observed = recorder.turns.len().checked_sub(1).filter(|index| !is_start(index));
            }
        }
        (0..report.options.node_count).for_each(|node| recorder.kill(node));

        let failed = observed.or_else(|| match &report.failure {
            Some(Failure::Violation(violation)) => recorder.turn_of_evidence(report, violation),
            Some(Failure::Misbehaviour(misbehaviour)) => {
                recorder.last_turn(usize::MAX, |node| node == misbehaviour.node)
            }
            None => None,
        });
        let last = recorder.last_turn(failed.unwrap_or(usize::MAX), is_wanted)?;
        Some(recorder.into_recording(last))
    }

    /// The name that the node was given.
    #[must_use]
    pub fn node_name(&self) -> &str {
        self.turns
            .iter()
            .find_map(|turn| turn.message.as_ref())
            .map_or("n0", |message| &message.dest)
    }
}

/// The arguments of one call of [`Nodes::start`].
#[derive(Clone, Copy)]
struct Start {
    node: usize,
    seed: u64,
    clock: Clock,
}

/// Forwards all calls to the real nodes, and records their starts and turns.
struct Recorder<'a> {
    nodes: &'a mut dyn Nodes,
    starts: Vec<Start>,
    /// The turns of all nodes, each with the index of its start.
    turns: Vec<(usize, Turn)>,
}

impl Recorder<'_> {
    /// The index of the last turn of a wanted node, up to `index_max`.
    fn last_turn(&self, index_max: usize, is_wanted: impl Fn(usize) -> bool) -> Option<usize> {
        let turns = &self.turns[..self.turns.len().min(index_max.saturating_add(1))];
        turns.iter().rposition(|(start, _)| is_wanted(self.starts[*start].node))
    }

    /// The turn that answered the last cited request. If there was no answer, the turn that received the request.
    fn turn_of_evidence(&self, report: &Report, violation: &Violation) -> Option<usize> {
        let cited = violation.evidence.iter().map(|(index, _)| *index);
        let operation = cited.max_by_key(|index| report.history[*index].end)?;
        let request = &report.trace.messages[report.requests[operation].message];
        let client = request.from.to_string();
        let body = serde_json::from_str::<Value>(&request.body).ok()?;

        let is_reply = |message: &Message| {
            message.dest == client && message.body["in_reply_to"] == body["msg_id"]
        };
        let is_request =
            |message: &Message| message.src == client && message.body["msg_id"] == body["msg_id"];
        let turns = || self.turns.iter().map(|(_, turn)| turn);
        let answered = turns().position(|turn| turn.has_sent(is_reply));
        answered.or_else(|| turns().position(|turn| turn.message.as_ref().is_some_and(is_request)))
    }

    /// Extracts the turns of the process that ran turn `last`, up to and including that turn.
    fn into_recording(self, last: usize) -> Recording {
        let (life, _) = self.turns[last];
        let Start { seed, clock, .. } = self.starts[life];
        let turns = self.turns.into_iter().take(last + 1).filter(|(start, _)| *start == life);
        let turns: Vec<Turn> = turns.map(|(_, turn)| turn).collect();
        Recording {
            seed,
            clock,
            stop: turns.iter().rposition(Turn::may_decide).unwrap_or(0),
            turns,
        }
    }
}

impl Nodes for Recorder<'_> {
    fn start(&mut self, node: usize, seed: u64, clock: Clock) -> Result<(), Misbehaviour> {
        self.starts.push(Start { node, seed, clock });
        self.nodes.start(node, seed, clock)
    }

    fn turn(
        &mut self,
        node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        let output = self.nodes.turn(node, clock, message);
        let start = self.starts.iter().rposition(|start| start.node == node);
        let sent = output.as_ref().ok().map(|output| output.messages.clone());
        let turn = Turn { clock, message: message.cloned(), sent };
        self.turns.push((start.expect("only a node that was started gets a turn"), turn));
        output
    }

    fn kill(&mut self, node: usize) {
        self.nodes.kill(node);
    }
}
