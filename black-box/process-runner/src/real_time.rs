//! [`run_in_real_time`]: one thread that waits for the pipes of all nodes, and for the run's next event.

use std::time::{Duration, Instant};

use node_tester::{
    message::Message,
    report::{Failure, Report},
    run::Run,
    turn::{Command, Misbehaviour, Output},
};

use crate::{
    connection::Connection,
    limits::CHECK_INTERVAL,
    os::{
        Signal,
        group::CAN_PAUSE,
        measure::measure,
        pipes::{is_ready, wait_for_any},
    },
    program::Program,
    usage::{Stall, Usage},
};

/// How long a node gets to write out its buffer, after its standard input was closed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(1);
/// If a run is invalid, the lab examines each node that has been silent for this long since a client's request.
const SILENCE_MIN: Duration = Duration::from_millis(900);

/// Runs a test by the wall clock, with one program for each node.
#[must_use]
pub fn run_in_real_time(run: Run, programs: &[Program]) -> Report {
    let nodes = programs.iter().map(|_| None).collect();
    let mut cluster =
        Cluster { run, programs, nodes, began_at: Instant::now(), checked_at: Instant::now() };
    let result = cluster.run_to_end();
    let Cluster { mut run, mut nodes, .. } = cluster;
    // Pause the nodes first: judging can take a long time, and they must not fill the memory meanwhile.
    nodes.iter_mut().flatten().for_each(|node| node.connection.process.set_paused(true));
    result.unwrap_or_else(|misbehaviour| run.fail(misbehaviour));
    let mut report = run.into_report();
    if matches!(report.failure, Some(Failure::Violation(_))) || report.undecided.is_some() {
        let cause = nodes
            .iter_mut()
            .flatten()
            .filter(|node| node.is_silent())
            .take(3)
            .find_map(Node::explain_silence);
        if let Some(misbehaviour) = cause {
            report.failure = Some(Failure::Misbehaviour(misbehaviour));
            report.undecided = None;
        }
    }
    report
}

struct Cluster<'a> {
    run: Run,
    programs: &'a [Program],
    nodes: Vec<Option<Node>>,
    began_at: Instant,
    checked_at: Instant,
}

impl Cluster<'_> {
    fn run_to_end(&mut self) -> Result<(), Misbehaviour> {
        loop {
            // The time is read once, so that a backlog of events cannot keep the pipes from being read.
            let now_ns = self.now_ns();
            while let Some(command) = self.run.poll(now_ns) {
                self.execute(command)?;
            }
            let Some(next_ns) = self.run.next_ns() else { return Ok(()) };
            let until_event = Duration::from_nanos(next_ns.saturating_sub(self.now_ns()));
            let until_check = CHECK_INTERVAL.saturating_sub(self.checked_at.elapsed());
            for node in self.wait(until_event.min(until_check)) {
                self.serve(node)?;
            }
            if self.checked_at.elapsed() >= CHECK_INTERVAL {
                self.check()?;
            }
        }
    }

    fn now_ns(&self) -> u64 {
        self.began_at.elapsed().as_nanos().try_into().unwrap_or(u64::MAX)
    }

    fn execute(&mut self, command: Command) -> Result<(), Misbehaviour> {
        match command {
            Command::Start { node, .. } => {
                let program = &self.programs[node];
                let connection = Connection::open(node, program, program.command_in_real_time())?;
                self.nodes[node] = Some(Node::new(connection));
            }
            Command::Turn { node, message, .. } => {
                if let (Some(node), Some(message)) = (&mut self.nodes[node], message) {
                    node.send(&message);
                }
            }
            Command::Kill(node) => self.nodes[node] = None,
            Command::Pause(node) => {
                self.nodes[node].iter_mut().for_each(|node| node.set_paused(true));
            }
            Command::Resume(node) => {
                self.nodes[node].iter_mut().for_each(|node| node.set_paused(false));
            }
        }
        Ok(())
    }

    /// Returns the nodes that have a pipe that is ready.
    fn wait(&self, timeout: Duration) -> Vec<usize> {
        let mut owners = Vec::new();
        let mut pipes = Vec::new();
        for (index, node) in self.nodes.iter().enumerate() {
            // Where processes cannot be paused, simulate the pause by not serving the node's pipes until it is resumed.
            let served = node.iter().filter(|node| CAN_PAUSE || !node.is_paused);
            pipes.extend(served.flat_map(|node| node.connection.interests()));
            owners.resize(pipes.len(), index);
        }
        wait_for_any(&mut pipes, timeout);
        let ready = owners.into_iter().zip(&pipes).filter(|(_, pipe)| is_ready(pipe));
        let mut ready: Vec<usize> = ready.map(|(owner, _)| owner).collect();
        ready.dedup();
        ready
    }

    fn serve(&mut self, index: usize) -> Result<(), Misbehaviour> {
        let now_ns = self.now_ns();
        let Some(node) = &mut self.nodes[index] else { return Ok(()) };
        node.connection.set_time(now_ns);
        let output = node.exchange()?;
        self.run.receive(index, now_ns, output);
        Ok(())
    }

    fn check(&mut self) -> Result<(), Misbehaviour> {
        let processes: Vec<_> =
            self.nodes.iter().flatten().map(|node| &node.connection.process).collect();
        let usages = measure(&processes);
        self.checked_at = Instant::now();
        self.nodes.iter_mut().flatten().zip(&usages).try_for_each(|(node, usage)| node.check(usage))
    }
}

struct Node {
    connection: Connection,
    is_paused: bool,
    message_count: u64,
    has_written: bool,
    /// When the node received the first client request since its last output, and how it has spent its time since then.
    silence: Option<(Instant, Stall)>,
    /// How much input the node had read at the last check, and for how long it has left pending input unread.
    read_bytes: u64,
    unread: Stall,
}

impl Node {
    fn new(connection: Connection) -> Self {
        Self {
            connection,
            is_paused: false,
            message_count: 0,
            has_written: false,
            silence: None,
            read_bytes: 0,
            unread: Stall::default(),
        }
    }

    fn send(&mut self, message: &Message) {
        let line = message.to_line(self.message_count);
        self.message_count += 1;
        if message.src.starts_with('c') {
            self.silence.get_or_insert_with(|| (Instant::now(), Stall::default()));
        }
        self.connection.send(&line, Some(line.clone()));
    }

    fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
        self.connection.process.set_paused(is_paused);
    }

    fn exchange(&mut self) -> Result<Output, Misbehaviour> {
        self.connection.write_unsent();
        for line in self.connection.read_lines()? {
            self.connection.accept(&line)?;
            self.has_written = true;
            self.silence = None;
            self.unread = Stall::default();
        }
        self.connection.read_log()?;
        Ok(self.connection.take_output())
    }

    fn check(&mut self, usage: &Usage) -> Result<(), Misbehaviour> {
        self.connection.check(usage)?;
        if self.is_paused {
            return Ok(());
        }
        let (read_bytes, has_unread) = self.connection.input_progress();
        if has_unread && read_bytes == self.read_bytes {
            self.unread.extend(usage);
        } else {
            self.read_bytes = read_bytes;
            self.unread = Stall::default();
        }
        let limit = self.connection.limits.stall * if self.has_written { 1 } else { 2 };
        if let Some(what) = self.unread.beyond(limit) {
            return Err(self.blame_hang(&format!("{what} without reading its input")));
        }
        let Some((_, stall)) = &mut self.silence else { return Ok(()) };
        stall.extend(usage);
        // Later requests may go unanswered, for example during a partition, but `init` must be answered.
        if self.has_written {
            return Ok(());
        }
        let Some(what) = stall.beyond(limit) else { return Ok(()) };
        Err(self.explain_silence().unwrap_or_else(|| {
            let advice = "It must answer `init`, and flush standard output after each message.";
            self.connection.blame("no-init", &format!("{what} without writing a message. {advice}"))
        }))
    }

    fn is_silent(&self) -> bool {
        self.silence.as_ref().is_some_and(|(since, _)| since.elapsed() >= SILENCE_MIN)
    }

    /// Finds out why the node does not answer. This closes its input, so most programs exit and flush their buffered
    /// output.
    fn explain_silence(&mut self) -> Option<Misbehaviour> {
        self.set_paused(false);
        self.connection.close_stdin();
        if let Some(line) = self.connection.await_line(EXIT_TIMEOUT) {
            let is_reply =
                |message: Message| message.dest.starts_with('c') && message.kind().ends_with("_ok");
            return Message::parse(&line)
                .is_ok_and(is_reply)
                .then(|| self.connection.blame_missing_flush(&line));
        }
        let unfinished = self.connection.unfinished_line().to_vec();
        if !unfinished.is_empty() {
            return Some(self.connection.blame_missing_line_break(&unfinished));
        }
        if self.connection.is_stdout_closed() {
            return None;
        }
        let (_, stall) = self.silence.as_ref()?;
        if stall.computing >= SILENCE_MIN && stall.computing > stall.blocked {
            return Some(self.blame_hang("computes without answering"));
        }
        self.unread.beyond(SILENCE_MIN).map(|_| self.blame_hang("has stopped reading its input"))
    }

    fn blame_hang(&mut self, what: &str) -> Misbehaviour {
        let text = format!("hangs: it {what}. Look for an endless loop or a deadlock.");
        let misbehaviour = self.connection.blame("hang", &text);
        self.connection.locate(misbehaviour, Signal::Interrupt)
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use harness::{is_paused, wait_until};
    use node_tester::{options::Options, workloads::WorkloadKind};

    use super::{Cluster, Command, Connection, Instant, Node, Program, Run};

    #[test]
    fn a_paused_node_does_not_run_until_it_is_resumed() {
        let program = Program::new(vec!["cat".into()]).unwrap();
        let connection = Connection::open(0, &program, program.command_in_real_time()).unwrap();
        let id = connection.process.id();
        let is_stopped = || is_paused(id);
        let mut cluster = Cluster {
            run: Run::new(&Options::new(WorkloadKind::Echo, 1), 1).unwrap(),
            programs: &[],
            nodes: vec![Some(Node::new(connection))],
            began_at: Instant::now(),
            checked_at: Instant::now(),
        };
        assert!(!is_stopped());
        cluster.execute(Command::Pause(0)).unwrap();
        wait_until("the node has stopped", is_stopped);
        cluster.execute(Command::Resume(0)).unwrap();
        wait_until("the node runs again", || !is_stopped());
    }
}
