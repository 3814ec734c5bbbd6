//! One server as a script uses it: its connections, and the ids of the jobs.

use std::{
    io::{BufReader, Write},
    net::{Shutdown, TcpStream},
    time::{Duration, Instant},
};

use harness::{TIMEOUT, wait_until};

use super::{CONNECTIONS, Step, reply::Reply};

/// How much sooner a timer may end, because servers round times.
const ROUNDING: Duration = Duration::from_millis(50);

/// An id that no job has.
const UNKNOWN_JOB: u64 = 999_999;

#[derive(Debug)]
pub(super) struct Endpoint {
    port: u16,
    connections: Vec<BufReader<TcpStream>>,
    /// A separate connection for statistics.
    observer: BufReader<TcpStream>,
    /// The ids of the jobs, in the order in which they were inserted.
    jobs: Vec<u64>,
    /// Whether a [`Step::Within`] has taken too long.
    was_slow: bool,
    /// The longest time by which a [`Step::Lasting`] has ended after its timer.
    pub(super) lateness: Duration,
}

impl Endpoint {
    pub(super) fn new(port: u16) -> Self {
        let connections = (0..CONNECTIONS).map(|_| connect(port)).collect();
        let observer = connect(port);
        let lateness = Duration::ZERO;
        let mut endpoint =
            Self { port, connections, observer, jobs: Vec::new(), was_slow: false, lateness };
        (0..CONNECTIONS).for_each(|connection| endpoint.greet(connection));
        endpoint.wait_until_others_have_left();
        endpoint
    }

    /// Runs a step and returns the comparable replies; nothing if it has missed a time window.
    pub(super) fn perform_in_time(&mut self, step: &Step) -> Option<Vec<String>> {
        let replies = self.perform(step);
        if self.was_slow {
            eprintln!("A time window was missed: {step:?}");
            return None;
        }
        Some(replies)
    }

    fn perform(&mut self, step: &Step) -> Vec<String> {
        match step {
            Step::Send { connection, text, replies } => {
                self.begin(*connection, text);
                (0..*replies).map(|_| self.end(*connection)).collect()
            }
            Step::Begin { connection, text } => {
                self.start_waiting(*connection, text);
                Vec::new()
            }
            Step::End { connection } => vec![self.end(*connection)],
            Step::Close { connection } => {
                self.close(*connection);
                Vec::new()
            }
            Step::UntilReady { connection, job } => {
                self.wait_until_ready(*connection, job);
                Vec::new()
            }
            Step::Lasting { ms, steps } => {
                let (mut replies, took) = self.measure(steps);
                let timer = Duration::from_millis(*ms);
                self.lateness = self.lateness.max(took.saturating_sub(timer));
                replies
                    .extend((took + ROUNDING < timer).then(|| format!("too soon, after {took:?}")));
                replies
            }
            Step::Within { ms, steps } => {
                let (replies, took) = self.measure(steps);
                self.was_slow |= took + ROUNDING > Duration::from_millis(*ms);
                replies
            }
        }
    }

    fn measure(&mut self, steps: &[Step]) -> (Vec<String>, Duration) {
        let begin = Instant::now();
        (steps.iter().flat_map(|step| self.perform(step)).collect(), begin.elapsed())
    }

    fn begin(&mut self, connection: usize, text: &str) {
        let bytes = format!("{}\r\n", self.with_numbers(text));
        self.connections[connection].get_mut().write_all(bytes.as_bytes()).unwrap();
    }

    /// Sends a blocking request, and returns when the server has queued it: the first waiting client gets the first
    /// job.
    fn start_waiting(&mut self, connection: usize, text: &str) {
        let before = self.count("current-waiting");
        self.begin(connection, text);
        // A client that does not have to wait gets its reply instead of being queued.
        wait_until("the client waits", || {
            self.count("current-waiting") > before || self.has_reply(connection)
        });
    }

    /// Polls over the connection that holds the job. beanstalkd 1.12 drops a connection's timer if it fires in the very
    /// microsecond of a job's deadline, and sets it again only at the next request on that connection.
    fn wait_until_ready(&mut self, connection: usize, job: &str) {
        let request = self.with_numbers(&format!("stats-job {job}"));
        wait_until(&format!("job {job} is ready"), || {
            let page = page(&mut self.connections[connection], &request);
            page.lines().any(|line| line == "state: ready")
        });
    }

    fn has_reply(&self, connection: usize) -> bool {
        let stream = self.connections[connection].get_ref();
        stream.set_nonblocking(true).unwrap();
        let has_reply = stream.peek(&mut [0]).is_ok();
        stream.set_nonblocking(false).unwrap();
        has_reply
    }

    fn end(&mut self, connection: usize) -> String {
        let reply = match Reply::read(&mut self.connections[connection]) {
            Ok(reply) => reply,
            Err(error) => return format!("no reply: {:?}", error.kind()),
        };
        if reply.line.starts_with("INSERTED") {
            self.jobs.extend(reply.job());
        }
        let job = reply.job().map(|id| {
            let index = self.jobs.iter().position(|job| *job == id);
            index.map_or_else(|| format!("an unknown job, {id}"), |index| format!("#{}", index + 1))
        });
        reply.comparable(job)
    }

    /// Closes a connection, and waits until the server has noticed.
    fn close(&mut self, connection: usize) {
        let closed = std::mem::replace(&mut self.connections[connection], connect(self.port));
        let _ = closed.get_ref().shutdown(Shutdown::Both);
        drop(closed);
        self.greet(connection);
        self.wait_until_others_have_left();
    }

    /// Sends a first request, after which the server certainly counts the connection.
    fn greet(&mut self, connection: usize) {
        self.begin(connection, "list-tube-used");
        self.end(connection);
    }

    fn wait_until_others_have_left(&mut self) {
        wait_until("the server counts only open connections", || {
            self.count("current-connections") == CONNECTIONS + 1
        });
    }

    /// Returns a number from the server's statistics.
    fn count(&mut self, name: &str) -> usize {
        let page = page(&mut self.observer, "stats");
        let number = page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
        number.unwrap().parse().unwrap()
    }

    /// Replaces `#1`, `#2`, ... by this server's job ids.
    fn with_numbers(&self, text: &str) -> String {
        let mut parts = text.split('#');
        let mut out = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let digits = part.len() - part.trim_start_matches(|c: char| c.is_ascii_digit()).len();
            let index: Option<usize> = part[..digits].parse().ok();
            let job = index.and_then(|index| self.jobs.get(index.checked_sub(1)?));
            out.push_str(&job.copied().unwrap_or(UNKNOWN_JOB).to_string());
            out.push_str(&part[digits..]);
        }
        out
    }
}

/// Returns a page of statistics.
fn page(connection: &mut BufReader<TcpStream>, request: &str) -> String {
    connection.get_mut().write_all(format!("{request}\r\n").as_bytes()).unwrap();
    String::from_utf8(Reply::read(connection).unwrap().body.unwrap_or_default()).unwrap()
}

fn connect(port: u16) -> BufReader<TcpStream> {
    let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_nodelay(true).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    BufReader::new(stream)
}
