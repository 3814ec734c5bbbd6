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

use crate::{Lab, browser::LIBRARY};

/// The random runs in the page. Without WebAssembly, each turn is a request to the server.
const SEEDS_MAX: u64 = 4;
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
    lab: &'static Lab,
    language: Language,
    /// The scenes that have not ended, the next one last.
    scenes: Vec<&'static Scene>,
    replay: Replay,
    run: Option<Run>,
    seeds_passed: u64,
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
        let scenes = lab.all_scenes().into_iter().rev().collect();
        Self {
            lab,
            language,
            scenes,
            replay: Replay::default(),
            run: None,
            seeds_passed: 0,
            turn: None,
            log_end: Vec::new(),
        }
    }

    /// Goes on until the program must run, or the result is known.
    fn advance(&mut self) -> Result<Value, String> {
        let mut ended = Vec::new();
        let mut step = match self.play_scenes(&mut ended) {
            Some(step) => step,
            None => self.run_seeds()?,
        };
        step["scenes"] = ended.into();
        step["runs"] = self.seeds_passed.into();
        Ok(step)
    }

    fn play_scenes(&mut self, ended: &mut Vec<Value>) -> Option<Value> {
        while let Some(scene) = self.scenes.last() {
            self.replay.position = 0;
            let outcome = scene.play(&mut self.replay, 1, self.language);
            let starts = mem::take(&mut self.replay.starts);
            if let Some(turn) = self.replay.next.take() {
                return Some(self.begin_turn(&starts, turn));
            }
            let summary = self.language.choose(scene.summary);
            ended.push(
                json!({ "name": scene.name, "summary": summary, "passed": outcome.stop.is_none() }),
            );
            if let Some(stop) = &outcome.stop {
                return Some(self.failure(stop.name(), &outcome.explain(self.language)));
            }
            self.scenes.pop();
            self.replay.outputs.clear();
            self.log_end.clear();
        }
        None
    }

    fn run_seeds(&mut self) -> Result<Value, String> {
        let mut starts = Vec::new();
        loop {
            let Some(run) = &mut self.run else {
                let seed = self.seeds_passed + 1;
                let options = self
                    .lab
                    .options(seed, self.language)
                    .filter(|_| seed <= self.lab.seeds.min(SEEDS_MAX));
                let Some(options) = options else {
                    return Ok(json!({ "result": { "passed": true } }));
                };
                self.run = Some(Run::new(&options, seed)?);
                continue;
            };
            match run.next_ns().map(|now_ns| run.poll(now_ns)) {
                Some(Some(Command::Start { node, seed, .. })) => starts.push((node, seed)),
                Some(Some(Command::Turn { node, clock, message })) => {
                    let line = message.map(|message| message.to_line(0));
                    return Ok(self.begin_turn(&starts, Turn { node, clock, line }));
                }
                Some(_) => {}
                None => {
                    let report = self.run.take().expect("it has just ended").into_report();
                    if let Some(failure) = &report.failure {
                        return Ok(self.failure(failure.rule(), &report.explain()));
                    }
                    self.seeds_passed += 1;
                }
            }
        }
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

    fn failure(&self, rule: &str, story: &str) -> Value {
        json!({ "result": { "passed": false, "rule": rule, "story": story, "page": self.lab.page_about(rule) } })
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
        let language = self.language;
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
            })
        })
    }

    fn kill(&mut self, _node: usize) {}
}
