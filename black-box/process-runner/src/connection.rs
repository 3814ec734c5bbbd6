//! [`Connection`]: the pipes of one node. It never blocks, cuts the output into lines, and enforces the limits.

use std::{
    collections::{BTreeMap, VecDeque},
    io::BufRead,
    mem,
    process::{Command, ExitStatus},
    time::{Duration, Instant},
};

pub(crate) use node_tester::blame::quote;
use node_tester::{
    advice,
    blame::{self, LOG_LINE_CHARACTERS_MAX, shorten},
    call_stack::CallStack,
    language::{CodeLanguage, Language},
    message::{LAB, Message},
    traceback::Activity,
    translate,
    turn::{Misbehaviour, Output},
};
use serde_json::Value;

use crate::{
    limits::{Allowance, CHECK_INTERVAL, Limits, PRINTED_BYTE_NS, PRINTED_LINE_NS},
    machine,
    memory::{self, ClusterLimit},
    os::{
        Signal,
        pipes::{self, Interest, Reader, Writer, wait_for_any},
    },
    process::{Process, describe_exit},
    program::Program,
    traceback::{RecentLog, read_beside, resolve_call_stack},
    usage::{Stall, Usage},
};

/// While a log line is unfinished, only this much of it is kept.
const LINE_BYTES_MAX: usize = 64 << 10;
/// If a turn logs more lines than this, only its first and last lines are kept.
const TURN_LINES_MAX: usize = 20_000;
/// How long a program gets to dump its stack, not counting the time in which it waits for a CPU.
const STACK_TIMEOUT: Duration = Duration::from_millis(500);
/// Limits how often the log is read after a node has exited, because one of its children may keep writing.
const EXIT_READS_MAX: usize = 1_000;
/// The Python shim logs this line after the traceback of a main thread that other threads outlive.
const MAIN_THREAD_ENDED: &str = "An exception has ended the main thread.";

/// An output stream of a node.
#[derive(Debug)]
struct Stream {
    /// `None` once the node has closed it.
    pipe: Option<Reader>,
    buffer: Vec<u8>,
    /// The offset of the next line, and how far the buffer has been searched for that line's end.
    line_start: usize,
    searched: usize,
}

impl Stream {
    const fn new(pipe: Reader) -> Self {
        Self { pipe: Some(pipe), buffer: Vec::new(), line_start: 0, searched: 0 }
    }

    /// Reads once, and returns the number of bytes.
    fn read(&mut self) -> usize {
        self.buffer.drain(..self.line_start);
        self.searched -= mem::take(&mut self.line_start);
        let count = self.pipe.as_mut().and_then(|pipe| pipe.read(&mut self.buffer));
        if count.is_none() {
            self.pipe = None;
        }
        count.unwrap_or(0)
    }

    fn next_line(&mut self) -> Option<Vec<u8>> {
        // `skip_until` is precompiled in the standard library, so this search is fast even in a debug build.
        self.searched += (&self.buffer[self.searched..]).skip_until(b'\n').ok()?;
        let line = self.buffer[self.line_start..self.searched].strip_suffix(b"\n")?;
        let line = line.strip_suffix(b"\r").unwrap_or(line).to_vec();
        self.line_start = self.searched;
        Some(line)
    }

    /// The buffered bytes after the last consumed line.
    fn rest(&self) -> &[u8] {
        &self.buffer[self.line_start..]
    }

    fn take_rest(&mut self) -> Vec<u8> {
        self.searched = self.line_start;
        self.buffer.split_off(self.line_start)
    }

    fn truncate_rest(&mut self, bytes_max: usize) {
        self.buffer.truncate(self.line_start + bytes_max);
        self.searched = self.searched.min(self.buffer.len());
    }
}

/// A process with its standard streams.
pub(crate) type Attached = (Process, (Writer, Reader, Reader));

/// A running node.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) process: Process,
    pub(crate) limits: Limits,
    pub(crate) language: Language,
    program: Program,
    node: usize,
    stdin: Option<Writer>,
    unsent: VecDeque<u8>,
    sent_bytes: u64,
    stdout: Stream,
    /// Limits standard output. The log has no limit, because only a bounded part of it is kept.
    allowance: Allowance,
    stderr: Stream,
    /// The estimated CPU time that the node has spent on its log since [`Self::take_printing_time`].
    printing_time: Duration,
    output: Output,
    time_ns: u64,
    last_input: Option<String>,
    log: RecentLog,
    activity: Activity,
    has_sent_message: bool,
    /// The call stacks that the shim has reported so far. Resolving one reads the program's files.
    known_stacks: BTreeMap<Vec<u8>, CallStack>,
}

impl Connection {
    /// Starts a node of `program` with this command.
    pub(crate) fn open(
        node: usize,
        program: &Program,
        mut command: Command,
    ) -> Result<Self, Misbehaviour> {
        program.require_compiled(node)?;
        // Many container images set this variable. It would hide a missing flush, which would then show up on another
        // machine.
        command.env_remove("PYTHONUNBUFFERED");
        let started = pipes::attach(&mut command)
            .and_then(|pipes| Ok((Process::spawn(command, program.workspace(), &[])?, pipes)));
        let attached = started.map_err(|error| {
            let name = program.name();
            let sentence = translate!(
                program.explains_in,
                "n{node} cannot be started with `{name}`: {error}.",
                "n{node} ne peut pas être lancé avec `{name}` : {error}."
            );
            Misbehaviour {
                node,
                kind: Misbehaviour::MACHINE,
                sentence,
                last_input: None,
                log_end: Vec::new(),
                traceback: None,
            }
        })?;
        Ok(Self::to(node, program, attached))
    }

    /// Connects to a new node in a process that is already running.
    pub(crate) fn to(node: usize, program: &Program, attached: Attached) -> Self {
        let (process, (stdin, stdout, stderr)) = attached;
        Self {
            process,
            limits: program.limits,
            language: program.explains_in,
            program: program.clone(),
            node,
            stdin: Some(stdin),
            unsent: VecDeque::new(),
            sent_bytes: 0,
            stdout: Stream::new(stdout),
            allowance: Allowance::new(program.limits.burst_bytes),
            stderr: Stream::new(stderr),
            printing_time: Duration::ZERO,
            output: Output::default(),
            time_ns: 0,
            last_input: None,
            log: RecentLog::default(),
            activity: Activity::Unknown,
            has_sent_message: false,
            known_stacks: BTreeMap::new(),
        }
    }

    /// Keeps the process of a finished node as a spare, to be reused by the program's next node with this hash seed.
    pub(crate) fn release(self, hash_seed: Option<u64>) {
        if let (Some(stdin), Some(stdout), Some(stderr)) =
            (self.stdin, self.stdout.pipe, self.stderr.pipe)
            && self.unsent.is_empty()
            && !stderr.has_unread_bytes()
        {
            self.program.spares.put(hash_seed, (self.process, (stdin, stdout, stderr)));
        }
    }

    /// Sets the current time of the run, which refills the node's output allowance.
    pub(crate) fn set_time(&mut self, now_ns: u64) {
        let elapsed_ns = now_ns.saturating_sub(mem::replace(&mut self.time_ns, now_ns));
        self.allowance.add_time(elapsed_ns);
    }

    /// Records the node's activity in the new turn, in case a failure has to be reported.
    pub(crate) const fn begin_turn(&mut self, activity: Activity) {
        self.activity = activity;
        self.log.begin_turn();
    }

    /// Writes a line, or queues it if the pipe is full. `message` is the message that it holds.
    pub(crate) fn send(&mut self, line: &str, message: Option<String>) {
        if let Some(message) = message {
            self.allowance.add_input(message.len());
            self.last_input = Some(message);
        }
        self.unsent.extend(line.as_bytes());
        self.unsent.push_back(b'\n');
        self.write_unsent();
    }

    pub(crate) fn write_unsent(&mut self) {
        if self.unsent.is_empty() {
            return;
        }
        let Some(stdin) = &mut self.stdin else { return };
        match stdin.write(self.unsent.make_contiguous()) {
            Some(count) => {
                self.unsent.drain(..count);
                self.sent_bytes += count as u64;
            }
            None => self.stdin = None,
        }
    }

    pub(crate) fn close_stdin(&mut self) {
        self.stdin = None;
    }

    /// How many bytes the node has read, and whether more input is pending.
    pub(crate) fn input_progress(&self) -> (u64, bool) {
        let in_pipe = self.stdin.as_ref().map_or(0, Writer::unread_bytes);
        (self.sent_bytes.saturating_sub(in_pipe), in_pipe > 0 || !self.unsent.is_empty())
    }

    /// The pipes to poll.
    pub(crate) fn interests(&self) -> impl Iterator<Item = Interest<'_>> {
        let stdin = if self.unsent.is_empty() { None } else { self.stdin.as_ref() };
        let readable = [&self.stdout.pipe, &self.stderr.pipe].into_iter().flatten();
        readable.map(Reader::interest).chain(stdin.map(Writer::interest))
    }

    /// Waits until a pipe is ready, or for `timeout`.
    pub(crate) fn wait(&self, timeout: Duration) {
        wait_for_any(&mut self.interests().collect::<Vec<_>>(), timeout);
    }

    /// Lets a failed node keep running for `limit`, not counting waits for a CPU, or until it exits or writes a line to
    /// standard output. Returns that line.
    pub(crate) fn await_line(&mut self, limit: Duration) -> Option<Vec<u8>> {
        let mut stall = Stall::default();
        let mut checked_at = Instant::now();
        while !self.is_stdout_closed() && stall.beyond(limit).is_none() {
            self.wait(CHECK_INTERVAL);
            self.read_log().ok()?;
            if let Some(line) = self.read_lines().ok()?.into_iter().next() {
                return Some(line);
            }
            if checked_at.elapsed() >= CHECK_INTERVAL {
                let usage = Usage::of(&self.process);
                self.check(&usage).ok()?;
                stall.extend(&usage);
                checked_at = Instant::now();
            }
        }
        None
    }

    /// Reads once from standard output, and returns its complete lines.
    pub(crate) fn read_lines(&mut self) -> Result<Vec<Vec<u8>>, Misbehaviour> {
        let bytes = self.stdout.read() as u64;
        let lines: Vec<_> = std::iter::from_fn(|| self.stdout.next_line()).collect();
        if self.stdout.rest().len() as u64 > self.limits.burst_bytes / 2 {
            let size = size_text(self.limits.burst_bytes / 2);
            let text = translate!(
                self.language,
                "has written more than {size} to standard output without a line break.",
                "a écrit plus de {size} sur la sortie standard sans retour à la ligne."
            );
            return Err(self.blame("flood", &text));
        }
        if !self.allowance.spend(bytes + Allowance::LINE_BYTES * lines.len() as u64) {
            return Err(self.blame("flood", &blame::floods(self.language)));
        }
        Ok(lines)
    }

    /// Reads what standard error holds now.
    pub(crate) fn read_log(&mut self) -> Result<(), Misbehaviour> {
        self.collect_log();
        self.check_race()
    }

    /// A generous estimate of the CPU time that the node has spent on its log since the last call.
    pub(crate) fn take_printing_time(&mut self) -> Duration {
        mem::take(&mut self.printing_time)
    }

    /// Fails if Go's race detector has logged a data race. The detector itself lets the program continue.
    fn check_race(&mut self) -> Result<(), Misbehaviour> {
        let traceback @ Some(_) = self.log.race(&self.program) else { return Ok(()) };
        let text = self.language.choose([
            "has a data race: two goroutines use the same memory, and no lock or channel orders them.",
            "a un accès concurrent (data race) : deux goroutines utilisent la même mémoire, sans verrou ni canal \
             pour les ordonner.",
        ]);
        Err(Misbehaviour { traceback, ..self.blame("race", text) })
    }

    /// Collects new log output, and returns the number of its bytes.
    fn collect_log(&mut self) -> usize {
        let bytes = self.stderr.read();
        self.printing_time += Duration::from_nanos(PRINTED_BYTE_NS * bytes as u64);
        while let Some(line) = self.stderr.next_line() {
            self.printing_time += Duration::from_nanos(PRINTED_LINE_NS);
            self.add_log_line(&line);
        }
        self.stderr.truncate_rest(LINE_BYTES_MAX);
        bytes
    }

    /// Treats an unterminated line on standard error as complete.
    pub(crate) fn finish_log_line(&mut self) {
        if !self.stderr.rest().is_empty() {
            let line = self.stderr.take_rest();
            self.add_log_line(&line);
        }
    }

    fn add_log_line(&mut self, line: &[u8]) {
        if line == MAIN_THREAD_ENDED.as_bytes() {
            self.note_main_thread_crash();
        }
        let line = shorten(line, LOG_LINE_CHARACTERS_MAX);
        let read = |name: &str| read_beside(&self.program, name);
        let notes = advice::annotate(&line, read, self.last_input.as_deref(), self.language);
        self.log.push(line.clone());
        if self.output.log.len() >= TURN_LINES_MAX {
            self.output.log.splice(TURN_LINES_MAX / 4..TURN_LINES_MAX * 3 / 4, ["…".to_owned()]);
        }
        self.output.log.push(line);
        self.output.log.extend(notes.into_iter().flatten());
    }

    fn note_main_thread_crash(&mut self) {
        let node = self.node;
        self.output.main_thread_crash = Some(Box::new(Misbehaviour {
            node,
            kind: "exit",
            sentence: format!("n{node} {}", blame::main_thread_crashed(self.language)),
            last_input: self.last_input.clone(),
            log_end: self.log.end(),
            traceback: self.log.traceback(&self.program, self.activity()),
        }));
    }

    /// Records the shim's report of the call stack that sends the next message.
    pub(crate) fn accept_call_stack(&mut self, report: &[u8]) {
        let resolve = || resolve_call_stack(&self.program, &String::from_utf8_lossy(report));
        let stack = self.known_stacks.entry(report.to_vec()).or_insert_with(resolve);
        self.output.stacks.insert(self.output.messages.len(), stack.clone());
    }

    /// Adds a line of standard output to the node's output. Returns the body if it is an `idle` message.
    pub(crate) fn accept(&mut self, line: &[u8]) -> Result<Option<Value>, Misbehaviour> {
        let mut message = Message::parse(line)
            .map_err(|error| self.blame_printed(line, &error.blame(&quote(line), self.language)))?;
        self.has_sent_message = true;
        match (message.dest == LAB, message.kind()) {
            (false, _) => self.output.messages.push(message),
            (true, "show") => {
                self.output.stacks.remove(&self.output.messages.len());
                self.output.shown = Some(message.body["state"].take());
            }
            (true, "idle") => return Ok(Some(message.body)),
            (true, _) => {
                let text = blame::unknown_message_to_lab(line, self.language);
                return Err(self.blame("bad-line", &text));
            }
        }
        Ok(None)
    }

    pub(crate) fn take_output(&mut self) -> Output {
        mem::take(&mut self.output)
    }

    /// What the node has written to standard output after its last line break.
    pub(crate) fn unfinished_line(&self) -> &[u8] {
        self.stdout.rest()
    }

    pub(crate) const fn is_stdout_closed(&self) -> bool {
        self.stdout.pipe.is_none()
    }

    /// Fails if the node has exited or exceeds a resource limit.
    pub(crate) fn check(&mut self, usage: &Usage) -> Result<(), Misbehaviour> {
        if let Some((kind, text)) = usage.excess(&self.limits) {
            return Err(self.blame(kind, &text));
        }
        let has_unread_output = self.stdout.pipe.as_ref().is_some_and(Reader::has_unread_bytes);
        match self.process.exit_status() {
            Some(status) if !has_unread_output => Err(self.blame_exit(status)),
            _ => Ok(()),
        }
    }

    /// Describes a cluster that uses more memory than this machine has for it.
    pub(crate) fn blame_cluster_memory(&mut self, limit: ClusterLimit) -> Misbehaviour {
        let size = size_text(limit.bytes);
        let text = translate!(
            self.language,
            "brings the memory of the nodes to more than {size}, which is all that this machine has for them. Does a \
             list grow forever?",
            "porte la mémoire des nœuds à plus de {size}, soit tout ce que cette machine peut leur donner. Une liste \
             grandit-elle sans fin ?"
        );
        self.blame(if limit.is_fair { "memory" } else { Misbehaviour::MACHINE }, &text)
    }

    /// Fails if the node has exited. A process closes its pipes shortly before it exits.
    pub(crate) fn check_exit(&mut self) -> Result<(), Misbehaviour> {
        self.process.exit_status().map_or(Ok(()), |status| Err(self.blame_exit(status)))
    }

    fn blame_exit(&mut self, status: ExitStatus) -> Misbehaviour {
        let language = self.language;
        for _ in 0..EXIT_READS_MAX {
            if self.collect_log() == 0 {
                break;
            }
        }
        if let Err(race) = self.check_race() {
            return race;
        }
        if let Some(signal) = machine::outside_signal(status) {
            let text = translate!(
                language,
                "was ended by signal {signal}, which the lab did not send.",
                "a été arrêté par le signal {signal}, que le TP n'a pas envoyé."
            );
            let cause = memory::explain_kill(status, language);
            let text = cause.iter().fold(text, |text, cause| format!("{text} {cause}"));
            return self.blame(Misbehaviour::MACHINE, &text);
        }
        let text = blame::ended(&describe_exit(status, language), language);
        let mut misbehaviour = self.blame("exit", &text);
        if misbehaviour.kind == Misbehaviour::MACHINE {
            return misbehaviour;
        }
        if !status.success() {
            misbehaviour.traceback = self.log.traceback(&self.program, self.activity());
        }
        if misbehaviour.traceback.is_some() {
            misbehaviour.sentence = format!("n{} {}", self.node, blame::crashed(language));
        } else if status.success() && !self.has_sent_message {
            let advice = language.choose(advice::RUN_IS_MISSING);
            let renamed =
                self.program.toolchain().map(|toolchain| toolchain.language.rename(advice));
            misbehaviour.sentence += &format!(" {}", renamed.as_deref().unwrap_or(advice));
        }
        misbehaviour
    }

    const fn activity(&self) -> Activity {
        match self.activity {
            Activity::Handling if !self.has_sent_message => Activity::Starting,
            activity => activity,
        }
    }

    /// Adds the node's current source location to `misbehaviour`. `signal` makes the interpreter dump its stack and
    /// exit.
    pub(crate) fn locate(&mut self, misbehaviour: Misbehaviour, signal: Signal) -> Misbehaviour {
        self.process.signal(signal);
        let mut stall = Stall::default();
        let mut checked_at = Instant::now();
        let mut has_ended = false;
        while !has_ended && self.stderr.pipe.is_some() && stall.beyond(STACK_TIMEOUT).is_none() {
            has_ended = self.is_stdout_closed() && self.process.exit_status().is_some();
            self.wait(CHECK_INTERVAL);
            // The node may be blocked in a write. Its output is discarded, because no output limit applies at this
            // point.
            self.stdout.read();
            self.stdout.take_rest();
            self.collect_log();
            self.finish_long_log_line();
            self.output.log.clear();
            if checked_at.elapsed() >= CHECK_INTERVAL {
                stall.extend(&Usage::of(&self.process));
                checked_at = Instant::now();
            }
        }
        let traceback = self.log.traceback(&self.program, self.activity());
        let log_end = if traceback.is_some() { self.log.end() } else { misbehaviour.log_end };
        Misbehaviour { log_end, traceback, ..misbehaviour }
    }

    fn finish_long_log_line(&mut self) {
        if self.stderr.rest().len() >= LINE_BYTES_MAX {
            self.finish_log_line();
        }
    }

    pub(crate) fn blame_missing_flush(&mut self, line: &[u8]) -> Misbehaviour {
        self.blame("no-flush", &blame::missing_flush(line, self.language))
    }

    pub(crate) fn blame_missing_line_break(&mut self, text: &[u8]) -> Misbehaviour {
        self.blame_printed(text, &blame::missing_line_break(text, self.language))
    }

    /// Describes output that is no message. With an outdated library, it may be a print that was meant for the log.
    fn blame_printed(&mut self, text: &[u8], predicate: &str) -> Misbehaviour {
        if self.imported_node_ts().is_some_and(|library| is_leaked_print(text, &library)) {
            return self.blame("bad-line", &blame::leaked_print(text, self.language));
        }
        self.blame("bad-line", predicate)
    }

    /// The text of the learner's `node.ts`, if the program imports it.
    fn imported_node_ts(&self) -> Option<String> {
        let toolchain = self.program.toolchain()?;
        let (_, main) = self.program.main_file()?;
        if toolchain.language != CodeLanguage::TypeScript || !toolchain.imports_library(&main) {
            return None;
        }
        read_beside(&self.program, "node.ts")
    }

    /// Describes a misbehaviour. The node's name is put before `predicate`. If the log shows that the machine has
    /// failed, that is described instead.
    pub(crate) fn blame(&mut self, kind: &'static str, predicate: &str) -> Misbehaviour {
        self.collect_log();
        self.finish_log_line();
        let node = self.node;
        let log_end = self.log.end();
        let symptom = self.output.log.iter().chain(&log_end).find(|line| machine::is_symptom(line));
        let (kind, sentence) = match symptom.map(|line| line.trim()) {
            Some(line) => (
                Misbehaviour::MACHINE,
                translate!(self.language, "n{node} reports `{line}`.", "n{node} signale `{line}`."),
            ),
            None => (kind, format!("n{node} {predicate}")),
        };
        Misbehaviour {
            node,
            kind,
            sentence,
            last_input: self.last_input.clone(),
            log_end,
            traceback: None,
        }
    }
}

/// True if `text` is on standard output only because `library` is the `node.ts` of version 0.5.0 or earlier, which
/// redirects `console.log` but not `console.dir` or `process.stdout.write`.
fn is_leaked_print(text: &[u8], library: &str) -> bool {
    library.contains("Object.assign(console, { log: printLine") && !text.starts_with(br#"{"src":"#)
}

pub(crate) fn size_text(bytes: u64) -> String {
    if bytes >= 1 << 20 { format!("{} MiB", bytes >> 20) } else { format!("{} KiB", bytes >> 10) }
}

#[cfg(test)]
mod tests {
    use super::{CodeLanguage, is_leaked_print};

    #[test]
    fn a_print_is_blamed_on_the_library_only_if_that_is_outdated() {
        let outdated =
            "Object.assign(console, { log: printLine, info: printLine, debug: printLine });";
        let (_, current) = CodeLanguage::TypeScript.companions()[0];
        assert!(is_leaked_print(b"{ src: 'c1', dest: 'n0' }", outdated));
        assert!(!is_leaked_print(b"{ src: 'c1', dest: 'n0' }", current));
        assert!(!is_leaked_print(br#"{"src":"n0","dest":7,"body":{}}"#, outdated));
    }
}
