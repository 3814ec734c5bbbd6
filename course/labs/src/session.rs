//! [`CheckSession`]: judges a program that runs in the book's page. `course/book/page/lab.js` is the other side.
//!
//! | request | response |
//! |---|---|
//! | `lab-check {lab, lang}` | the `library`, and the first step |
//! | `lab-output {lines, log, wake, error}`: what the last turn has done | the next step |
//!
//! A step has the `scenes` that have ended since the last one, and the number of `runs` that have passed. It also has
//! either the `result`, or the nodes that `start` and a `turn`.
//!
//! A promise of the learner's program settles only after the page has returned to its event loop, so this cannot call
//! the program. A run returns its turns anyway. A scene is a function, and is played again after each turn with the
//! outputs so far.

use std::mem;

use serde_json::{Value, json};
use tester::{
    MILLISECOND_NS,
    language::Language,
    message::{LAB, Message},
    run::Run,
    scenes::Scene,
    translate,
    turn::{Clock, Command, Misbehaviour, Nodes, Output},
};

use crate::{Failure, Grade, Lab, Plan, SCENE_SEED, Seeds, Step, Verdict, browser::LIBRARY};

/// The turns of one scene. Playing it again after each takes time in the square of this.
const SCENE_TURNS_MAX: usize = 3_000;
const LOG_END_LINES: usize = 10;

/// The check of one page.
#[derive(Debug, Default)]
pub struct CheckSession(Option<Check>);

impl CheckSession {
    /// Handles a request and returns the response, both in JSON.
    #[must_use]
    pub fn respond(&mut self, request: &str) -> String {
        let request = serde_json::from_str(request).unwrap_or(Value::Null);
        self.handle(&request).unwrap_or_else(|error| json!({ "error": error })).to_string()
    }

    fn handle(&mut self, request: &Value) -> Result<Value, String> {
        let text = |name: &str| request[name].as_str().unwrap_or_default();
        match text("ask") {
            "lab-check" => {
                let lab = Lab::named(text("lab")).ok_or("there is no such lab")?;
                let mut step =
                    self.0.insert(Check::new(lab, Language::from_tag(text("lang")))).advance()?;
                step["library"] = LIBRARY.into();
                Ok(step)
            }
            "lab-output" => {
                let check = self.0.as_mut().ok_or("no check is running")?;
                check.receive(request)?;
                check.advance()
            }
            _ => Err("the labs have no such request".to_owned()),
        }
    }
}

#[derive(Debug)]
struct Check {
    grade: Grade,
    replay: Replay,
    run: Option<Run>,
    /// The turn that the page is running.
    turn: Option<Turn>,
    log_end: Vec<String>,
}

#[derive(Clone, Debug)]
struct Turn {
    node: usize,
    clock: Clock,
    line: Option<String>,
}

impl Check {
    fn new(lab: &'static Lab, language: Language) -> Self {
        let grade = Grade::new(Plan { stops_at_first_failure: true, ..Plan::whole(lab, language) });
        Self { grade, replay: Replay::default(), run: None, turn: None, log_end: Vec::new() }
    }

    /// Goes on until the program must run, or the result is known.
    fn advance(&mut self) -> Result<Value, String> {
        let (ended_before, language) = (self.grade.scenes.len(), self.grade.plan.language);
        let mut response = loop {
            let turn = match self.grade.next_step() {
                Some(Step::Scene(scene)) => self.continue_scene(scene),
                Some(Step::Runs(seeds)) => self.continue_run(&seeds)?,
                None => break json!({ "result": self.result() }),
            };
            if let Some(turn) = turn {
                break turn;
            }
        };
        let ended = self.grade.scenes[ended_before..].iter().map(|(scene, outcome)| {
            let summary = language.choose(scene.summary);
            json!({ "name": scene.name, "summary": summary, "passed": outcome.stop.is_none() })
        });
        response["scenes"] = ended.collect();
        response["runs"] = self.grade.seeds_passed.into();
        Ok(response)
    }

    /// Returns the next turn of a scene, or records that it has ended.
    fn continue_scene(&mut self, scene: &'static Scene) -> Option<Value> {
        self.replay.position = 0;
        let outcome = scene.play(&mut self.replay, SCENE_SEED, self.grade.plan.language);
        let starts = mem::take(&mut self.replay.starts);
        if let Some(turn) = self.replay.next.take() {
            return Some(self.begin_turn(&starts, turn));
        }
        self.grade.record_scene(scene, outcome);
        self.replay.outputs.clear();
        self.log_end.clear();
        None
    }

    /// Returns the next turn of the run with the first of these seeds, or records that it has ended.
    fn continue_run(&mut self, seeds: &Seeds) -> Result<Option<Value>, String> {
        let mut run = self.run.take().map_or_else(|| Run::new(&seeds.options, seeds.first), Ok)?;
        let mut starts = Vec::new();
        while let Some(now_ns) = run.next_ns() {
            match run.poll(now_ns) {
                Some(Command::Start { node, seed, .. }) => starts.push((node, seed)),
                Some(Command::Turn { node, clock, message }) => {
                    let line = message.map(|message| message.to_line(0));
                    self.run = Some(run);
                    return Ok(Some(self.begin_turn(&starts, Turn { node, clock, line })));
                }
                _ => {}
            }
        }
        self.grade.record_runs(1, run.into_report());
        Ok(None)
    }

    fn begin_turn(&mut self, starts: &[(usize, u64)], turn: Turn) -> Value {
        let Turn { node, clock, line } = self.turn.insert(turn);
        let start =
            |(node, seed): &(usize, u64)| json!({ "node": node, "seed": seed & 0xffff_ffff });
        let wall_ms = clock.wall_ns / MILLISECOND_NS;
        json!({
            "start": starts.iter().map(start).collect::<Vec<_>>(),
            "turn": { "node": node, "nowNs": clock.monotonic_ns, "wallMs": wall_ms, "line": line },
        })
    }

    fn result(&self) -> Value {
        let Plan { lab, language, .. } = self.grade.plan;
        match (self.grade.verdict(), self.grade.first_failure()) {
            (Verdict::Passed, _) => json!({ "passed": true }),
            (_, Some(Failure { rule, story, .. })) => {
                let page = lab.page_about(rule, language).location();
                json!({ "passed": false, "rule": rule, "story": story, "page": page })
            }
            (_, None) => json!({ "passed": false, "story": self.grade.undecided() }),
        }
    }

    /// Takes what the program has done in its turn.
    fn receive(&mut self, request: &Value) -> Result<(), String> {
        let turn = self.turn.take().ok_or("no turn is running")?;
        let output = self.read_output(request).map_err(|(kind, predicate)| Misbehaviour {
            node: turn.node,
            kind,
            sentence: format!("n{} {predicate}", turn.node),
            last_input: turn.line.clone(),
            log_end: self.log_end.clone(),
            traceback: None,
        });
        match (&mut self.run, output) {
            (None, output) => self.replay.outputs.push(output),
            (Some(run), Ok(output)) => run.receive(turn.node, turn.clock.monotonic_ns, output),
            (Some(run), Err(misbehaviour)) => run.fail(misbehaviour),
        }
        Ok(())
    }

    fn read_output(&mut self, request: &Value) -> Result<Output, (&'static str, String)> {
        let texts =
            |name: &str| request[name].as_array().into_iter().flatten().filter_map(Value::as_str);
        let language = self.grade.plan.language;
        let mut output = Output { wake_ns: request["wake"].as_u64(), ..Output::default() };
        output.log = texts("log").map(str::to_owned).collect();
        self.log_end.extend_from_slice(&output.log);
        self.log_end.drain(..self.log_end.len().saturating_sub(LOG_END_LINES));
        if let Some(error) = request["error"].as_str() {
            return Err((
                "exit",
                translate!(
                    language,
                    "has stopped with an error: {error}",
                    "s'est arrêté sur une erreur : {error}"
                ),
            ));
        }
        if self.replay.outputs.len() > SCENE_TURNS_MAX {
            let text = translate!(
                language,
                "does not come to rest. Does a timer fire every few milliseconds?",
                "ne s'arrête jamais. Un minuteur se déclenche-t-il toutes les quelques millisecondes ?"
            );
            return Err(("flood", text));
        }
        for line in texts("lines") {
            let quoted: String = line.chars().take(200).collect();
            let message = Message::parse(line.as_bytes())
                .map_err(|error| ("bad-line", error.blame(&quoted, language)))?;
            if message.dest != LAB {
                output.messages.push(message);
            }
        }
        Ok(output)
    }
}

/// Repeats the outputs of a scene's turns so far, and stops the scene at the next turn.
#[derive(Debug, Default)]
struct Replay {
    outputs: Vec<Result<Output, Misbehaviour>>,
    position: usize,
    /// The starts after the last known turn, and the turn that follows them.
    starts: Vec<(usize, u64)>,
    next: Option<Turn>,
}

impl Nodes for Replay {
    fn start(&mut self, node: usize, seed: u64, _clock: Clock) -> Result<(), Misbehaviour> {
        if self.position == self.outputs.len() {
            self.starts.push((node, seed));
        }
        Ok(())
    }

    fn turn(
        &mut self,
        node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        self.position += 1;
        self.outputs.get(self.position - 1).cloned().unwrap_or_else(|| {
            self.next.get_or_insert_with(|| Turn {
                node,
                clock,
                line: message.map(|message| message.to_line(0)),
            });
            Err(Misbehaviour {
                node,
                kind: "pending",
                sentence: String::new(),
                last_input: None,
                log_end: Vec::new(),
                traceback: None,
            })
        })
    }

    fn kill(&mut self, _node: usize) {}
}
