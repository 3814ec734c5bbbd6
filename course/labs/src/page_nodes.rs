//! [`PageNodes`]: programs that run in the book's page. `course/book/editor/` has a runtime for each language.
//!
//! | request | meaning |
//! |---|---|
//! | `sources {library, programs, coverage, callStacks}` | their texts; the last two are files of the shims |
//! | `start NODE PROGRAM SEED MONOTONIC_NS WALL_NS` | the program with this index becomes that node |
//! | `turn NODE MONOTONIC_NS WALL_NS [MESSAGE]` | one turn; the response is `{out, unflushed, log, wake, end}` |
//! | `kill NODE` | the node ends |
//! | `call-stacks on`, `call-stacks off` | whether `out` has the lines of [`call_stack`] |
//! | `missed` | the response lists the lines of the first program that no node has run |
//!
//! A process that has ended has an `end`. Its `kind` is `crash` with an `error`, `exit` with a `code`, `flood`,
//! `hang`, or `unavailable` with the `name` of a module. Its `lines` are the stack, the innermost line first.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    MILLISECOND_NS, advice, blame, call_stack,
    language::Language,
    message::{LAB, Message},
    traceback::{Activity, Frame, Traceback},
    translate,
    turn::{Clock, Misbehaviour, Nodes, Output},
};
use serde_json::{Value, json};

use crate::CodeLanguage;

/// How long an output line may remain unterminated or unflushed, in virtual time.
const UNFINISHED_NS_MAX: u64 = 900 * MILLISECOND_NS;
const LOG_END_LINES: usize = 10;
const TURN_LINES_MAX: usize = 30;
const ERROR_LINES_MAX: usize = 5;
const FRAMES_MAX: usize = 4;
const PYTHON_COVERAGE: &str =
    include_str!("../../../black-box/process-runner/shims/python/archipel_shim/coverage.py");
const NODE_CALL_STACKS: &str =
    include_str!("../../../black-box/process-runner/shims/node/call-stacks.cjs");

/// Sends a request to the page, and waits for its response.
pub type CallPage = fn(&str) -> String;

/// The nodes of a check in the page.
#[derive(Clone, Debug)]
pub(crate) struct PageNodes {
    call: CallPage,
    language: Language,
    code_language: CodeLanguage,
    /// The learner's program comes first.
    programs: Vec<String>,
    /// The index of the program of each node that does not run the learner's.
    pub(crate) supplied: BTreeMap<usize, usize>,
    processes: BTreeMap<usize, Process>,
}

#[derive(Clone, Debug, Default)]
struct Process {
    program: usize,
    turn_count: u64,
    message_count: u64,
    has_sent_message: bool,
    last_input: Option<String>,
    log_end: Vec<String>,
    /// What follows the last line break on standard output.
    unfinished: String,
    /// The deadline by which the unfinished text, or the text in the program's buffer, must become a complete line.
    due_ns: Option<u64>,
}

/// The kind of a misbehaviour, and what the node has done.
type Fault = (&'static str, String);

impl PageNodes {
    pub(crate) fn new(
        call: CallPage,
        programs: Vec<String>,
        code_language: CodeLanguage,
        language: Language,
    ) -> Self {
        let (_, library) = code_language.companions()[0];
        let sources = json!({
            "library": library,
            "programs": programs,
            "coverage": PYTHON_COVERAGE,
            "callStacks": NODE_CALL_STACKS,
        });
        call(&format!("sources {sources}"));
        Self {
            call,
            language,
            code_language,
            programs,
            supplied: BTreeMap::new(),
            processes: BTreeMap::new(),
        }
    }

    /// The learner's program, and the numbers of its lines that have not run.
    pub(crate) fn missed_lines(&self) -> (&str, BTreeSet<usize>) {
        (&self.programs[0], serde_json::from_str(&(self.call)("missed")).unwrap_or_default())
    }

    /// The name and the text of the learner's main file.
    pub(crate) fn main_file(&self) -> (String, String) {
        (self.file_name(), self.programs[0].clone())
    }

    fn file_name(&self) -> String {
        format!("main.{}", self.code_language.extension())
    }

    /// Lets the programs report where they send each message, while `replay` runs.
    pub(crate) fn with_call_stacks(&mut self, replay: impl FnOnce(&mut Self)) {
        (self.call)("call-stacks on");
        replay(self);
        (self.call)("call-stacks off");
    }

    fn traceback(
        &self,
        node: usize,
        end: &Value,
        activity: Activity,
        log: &[String],
    ) -> Option<Box<Traceback>> {
        let program = &self.programs[self.processes[&node].program];
        let mut frames: Vec<Frame> = Vec::new();
        let lines = end["lines"].as_array().into_iter().flatten();
        for line in lines.filter_map(|line| usize::try_from(line.as_u64()?).ok()) {
            let frame = frame_at(&self.file_name(), program, line);
            // Skip the frames that a recursion repeats.
            if frames.len() < FRAMES_MAX && !is_run(&frame) && !frames.contains(&frame) {
                frames.push(frame);
            }
        }
        let error = end["error"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let error: Vec<String> = error.take(ERROR_LINES_MAX).map(log_line).collect();
        let cut = log.len().saturating_sub(TURN_LINES_MAX);
        let log =
            (cut > 0).then(|| "…".to_owned()).into_iter().chain(log[cut..].to_vec()).collect();
        (!error.is_empty() || !frames.is_empty())
            .then(|| Box::new(Traceback { error, frames, activity, log }))
    }
}

impl Nodes for PageNodes {
    fn start(&mut self, node: usize, seed: u64, clock: Clock) -> Result<(), Misbehaviour> {
        let Clock { monotonic_ns, wall_ns } = clock;
        let program = self.supplied.get(&node).copied().unwrap_or_default();
        (self.call)(&format!("start {node} {program} {seed} {monotonic_ns} {wall_ns}"));
        self.processes.insert(node, Process { program, ..Process::default() });
        Ok(())
    }

    fn turn(
        &mut self,
        node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        let Clock { monotonic_ns, wall_ns } = clock;
        let file = self.file_name();
        let process =
            self.processes.get_mut(&node).expect("only a node that was started gets a turn");
        let line = message.map(|message| message.to_line(process.message_count));
        let input = line.as_deref().unwrap_or_default();
        let response = (self.call)(&format!("turn {node} {monotonic_ns} {wall_ns} {input}"));
        let response: Value = serde_json::from_str(&response).expect("a runtime responds in JSON");
        process.turn_count += 1;
        process.message_count += u64::from(line.is_some());
        process.last_input = line.or_else(|| process.last_input.take());

        let mut output = Output { wake_ns: response["wake"].as_u64(), ..Output::default() };
        for line in response["log"].as_str().unwrap_or_default().lines().map(log_line) {
            let read = |file: &str| {
                file.starts_with("main.").then(|| self.programs[process.program].clone())
            };
            let notes = advice::annotate(&line, read, process.last_input.as_deref(), self.language);
            process.log_end.push(line.clone());
            output.log.extend([line].into_iter().chain(notes.into_iter().flatten()));
        }
        process.log_end.drain(..process.log_end.len().saturating_sub(LOG_END_LINES));
        // Only the learner's program is quoted.
        let own_source = (process.program == 0).then(|| self.programs[0].as_str());
        let resolve = |report: &str| {
            let places =
                call_stack::parse(report).filter(|(path, _)| path.trim_start_matches('/') == file);
            let frames = places.filter_map(|(_, line)| Some(frame_at(&file, own_source?, line)));
            frames.take_while(|frame| !is_run(frame)).collect()
        };
        let Err((kind, predicate)) =
            process.read(&response, monotonic_ns, &mut output, resolve, self.language)
        else {
            return Ok(output);
        };
        let activity = match message {
            Some(_) if process.has_sent_message => Activity::Handling,
            Some(_) => Activity::Starting,
            None => Activity::Timer(monotonic_ns),
        };
        let last_input = process.last_input.clone();
        let log_end = process.log_end.clone();
        let end = if kind == "bad-line" { &Value::Null } else { &response["end"] };
        let log: Vec<String> =
            response["log"].as_str().unwrap_or_default().lines().map(log_line).collect();
        let traceback = self.traceback(node, end, activity, &log);
        let sentence = format!("n{node} {predicate}");
        Err(Misbehaviour { node, kind, sentence, last_input, log_end, traceback })
    }

    fn kill(&mut self, node: usize) {
        (self.call)(&format!("kill {node}"));
        self.processes.remove(&node);
    }
}

impl Process {
    /// Adds the messages of a turn to its output. `resolve` finds the frames in the report of a call stack.
    fn read(
        &mut self,
        response: &Value,
        now_ns: u64,
        output: &mut Output,
        resolve: impl Fn(&str) -> call_stack::CallStack,
        language: Language,
    ) -> Result<(), Fault> {
        let written = self.unfinished.clone() + response["out"].as_str().unwrap_or_default();
        let (lines, unfinished) = written.split_at(written.rfind('\n').map_or(0, |end| end + 1));
        unfinished.clone_into(&mut self.unfinished);
        for line in lines.split_terminator('\n') {
            if let Some(report) = line.strip_prefix(call_stack::MARK) {
                output.stacks.insert(output.messages.len(), resolve(report));
                continue;
            }
            let line = line.as_bytes();
            let mut message = Message::parse(line)
                .map_err(|error| ("bad-line", error.blame(&blame::quote(line), language)))?;
            self.has_sent_message = true;
            self.due_ns = None;
            match (message.dest == LAB, message.kind()) {
                (false, _) => output.messages.push(message),
                (true, "show") => output.shown = Some(message.body["state"].take()),
                (true, "idle") => {}
                (true, _) => {
                    return Err(("bad-line", blame::unknown_message_to_lab(line, language)));
                }
            }
        }
        if !response["end"].is_null() {
            return Err(self.describe_end(&response["end"], language));
        }
        let unflushed = response["unflushed"].as_str().unwrap_or_default();
        if unfinished.is_empty() && unflushed.is_empty() {
            return Ok(());
        }
        // No further message comes before the reply to `init`, so only a timer could still end the line.
        let is_stuck = self.turn_count == 1 && output.wake_ns.is_none();
        let due_ns = *self.due_ns.get_or_insert(now_ns + UNFINISHED_NS_MAX);
        output.wake_ns = Some(output.wake_ns.map_or(due_ns, |wake_ns| wake_ns.min(due_ns)));
        match unflushed.lines().next() {
            _ if now_ns < due_ns && !is_stuck => Ok(()),
            Some(rest) => Err((
                "no-flush",
                blame::missing_flush([unfinished, rest].concat().as_bytes(), language),
            )),
            None => Err(("bad-line", blame::missing_line_break(unfinished.as_bytes(), language))),
        }
    }

    fn describe_end(&self, end: &Value, language: Language) -> Fault {
        let text = |field: &str| end[field].as_str().unwrap_or_default();
        match text("kind") {
            "crash" => ("exit", blame::crashed(language)),
            "flood" => ("flood", blame::floods(language)),
            "hang" => (
                "hang",
                translate!(
                    language,
                    "hangs: it has computed for 5 s without ending its turn. Look for an endless loop.",
                    "est bloqué : il ne finit pas son tour. Cherchez une boucle infinie."
                ),
            ),
            "unavailable" => {
                let name = text("name");
                (
                    "unavailable",
                    translate!(
                        language,
                        "uses `{name}`, which this page does not have. Do without it, or download the lab and check it \
                     in a terminal.",
                        "utilise `{name}`, dont cette page ne dispose pas. Passez-vous-en, ou téléchargez le TP et \
                     vérifiez-le dans un terminal."
                    ),
                )
            }
            _ => {
                let code = end["code"].as_i64().and_then(|code| code.try_into().ok()).unwrap_or(1);
                let ended = blame::ended(&blame::how_ended(code, None, language), language);
                if code == 0 && !self.has_sent_message {
                    return (
                        "exit",
                        format!("{ended} {}", language.choose(advice::RUN_IS_MISSING)),
                    );
                }
                ("exit", ended)
            }
        }
    }
}

fn frame_at(file: &str, program: &str, line: usize) -> Frame {
    let source = program.lines().nth(line.wrapping_sub(1)).unwrap_or_default().trim().to_owned();
    Frame { file: file.to_owned(), line, source, function: advice::lines_down_to(program, line) }
}

/// True for the frame of `node.run()`, which calls every handler.
fn is_run(frame: &Frame) -> bool {
    frame.source == "node.run()"
}

fn log_line(line: &str) -> String {
    blame::shorten(line.as_bytes(), blame::LOG_LINE_CHARACTERS_MAX)
}
