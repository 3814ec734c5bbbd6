//! [`Paced`]: runs a scene against a program that cannot run in virtual time.
//!
//! The program runs by the wall clock. It is polled every millisecond of the scene, and each poll waits until that much
//! time has really passed. A busy machine delays the program but not the scene, which can fail a correct program.

use std::time::{Duration, Instant};

use node_tester::{
    MILLISECOND_NS,
    message::Message,
    turn::{Clock, Misbehaviour, Nodes, Output},
};

use crate::{connection::Connection, limits::CHECK_INTERVAL, program::Program, usage::Usage};

/// One node in real time. Its index is 0.
#[derive(Debug)]
pub struct Paced {
    program: Program,
    node: Option<Node>,
}

#[derive(Debug)]
struct Node {
    connection: Connection,
    /// When the node started, in wall-clock time and in scene time.
    started_at: Instant,
    started_ns: u64,
    checked_at: Instant,
    message_count: u64,
}

impl Paced {
    /// The program is started by [`Nodes::start`].
    #[must_use]
    pub const fn new(program: Program) -> Self {
        Self { program, node: None }
    }
}

impl Nodes for Paced {
    fn start(&mut self, node: usize, _seed: u64, clock: Clock) -> Result<(), Misbehaviour> {
        self.kill(node);
        let connection =
            Connection::open(node, &self.program, self.program.command_in_real_time())?;
        let now = Instant::now();
        let started_ns = clock.monotonic_ns;
        self.node = Some(Node {
            connection,
            started_at: now,
            started_ns,
            checked_at: now,
            message_count: 0,
        });
        Ok(())
    }

    fn turn(
        &mut self,
        _node: usize,
        clock: Clock,
        message: Option<&Message>,
    ) -> Result<Output, Misbehaviour> {
        let node = self.node.as_mut().expect("only a node that was started gets a turn");
        node.connection.set_time(clock.monotonic_ns);
        node.read_until(
            node.started_at + Duration::from_nanos(clock.monotonic_ns - node.started_ns),
        )?;
        if let Some(message) = message {
            let line = message.to_line(node.message_count);
            node.message_count += 1;
            node.connection.send(&line, Some(line.clone()));
        }
        Ok(Output {
            wake_ns: Some(clock.monotonic_ns + MILLISECOND_NS),
            ..node.connection.take_output()
        })
    }

    fn is_real_time(&self) -> bool {
        true
    }

    fn kill(&mut self, _node: usize) {
        self.node = None;
    }
}

impl Node {
    fn read_until(&mut self, deadline: Instant) -> Result<(), Misbehaviour> {
        loop {
            self.connection.wait(deadline.saturating_duration_since(Instant::now()));
            self.connection.write_unsent();
            for line in self.connection.read_lines()? {
                self.connection.accept(&line)?;
            }
            self.connection.read_log()?;
            if self.connection.is_stdout_closed() {
                self.connection.check_exit()?;
            }
            if self.checked_at.elapsed() >= CHECK_INTERVAL {
                let usage = Usage::of(&self.connection.process);
                self.checked_at = Instant::now();
                self.connection.check(&usage)?;
            }
            if Instant::now() >= deadline {
                return Ok(());
            }
        }
    }
}
