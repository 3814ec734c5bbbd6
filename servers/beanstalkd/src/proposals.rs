//! Pipelined commands. Those that change one job (put, delete, release, bury, touch and kick-job) go through the log
//! and can be in flight together. Those that only concern the connection (use, watch, ignore) are answered at once.
//!
//! Commands are submitted in the order in which they were received, so they appear in the log in that order, unless
//! they are retried after a leader change. Two commands for the same job are never in flight together, so that the
//! second cannot overtake the first.

use std::{pin::Pin, time::Duration};

use host_io::RequestError;
use kernel::Refusal;
use queue::{
    Command, Failure, LeaseOwner, PAYLOAD_BYTES_MAX, Put, Response, Retry, Schedule, State,
    TaskAttributes, TaskId,
    protocol::{Job, ParseError, Reply, Request, list},
};
use tokio::time::Instant;

use super::client::Client;
use service::{AttemptError, PooledSession, RequestFailure, RetryBudget};

type ResponseFuture = Pin<Box<dyn Future<Output = Result<Response, RequestFailure>> + Send + Sync>>;

/// A command that was submitted to the log.
pub(super) struct SubmittedCommand {
    /// The idempotency key that makes it safe to retry the command.
    pub(super) key: Option<PooledSession>,
    /// When to stop trying. Commands that were submitted together have the same deadline.
    pub(super) deadline: Instant,
    pub(super) response: ResponseFuture,
}

/// A request without a reply yet.
pub(super) enum Pending {
    /// The reply is ready, and waits for earlier replies.
    Ready(Reply),
    /// The command is in flight.
    InFlight(Box<Proposal>),
}

/// A command in flight, with what its reply depends on.
pub(super) struct Proposal {
    kind: JobCommand,
    command: Command,
    submitted: SubmittedCommand,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum JobCommand {
    Put,
    Delete(u64),
    Release(u64),
    Bury(u64),
    Touch(u64),
    KickJob(u64),
}

impl JobCommand {
    fn job(self) -> Option<u64> {
        match self {
            Self::Put => None,
            Self::Delete(job)
            | Self::Release(job)
            | Self::Bury(job)
            | Self::Touch(job)
            | Self::KickJob(job) => Some(job),
        }
    }
}

impl Client {
    /// Starts a request. Hands the request back if it must run alone, after all others have finished.
    pub(super) async fn start_request(&mut self, request: Request) -> Option<Request> {
        self.server.stats.totals().count(request.command_name());
        let claim = LeaseOwner::Connection(self.connection_id);
        let (kind, command) = match request {
            Request::Put(job) => (JobCommand::Put, self.put_command(job)),
            Request::Delete(job) => {
                (JobCommand::Delete(job), Command::Delete { task: TaskId(job), claim: Some(claim) })
            }
            Request::Release { job, priority, delay_s } => {
                let task = TaskId(job);
                let priority = Some(priority);
                let delay_ms = to_ms(delay_s);
                (JobCommand::Release(job), Command::Release { task, claim, priority, delay_ms })
            }
            Request::Bury { job, priority } => {
                let task = TaskId(job);
                let priority = Some(priority);
                (
                    JobCommand::Bury(job),
                    Command::Bury { task, claim, priority, error: Default::default() },
                )
            }
            Request::Touch(job) => (
                JobCommand::Touch(job),
                Command::Extend { task: TaskId(job), claim, lease_ms: None },
            ),
            Request::KickJob(job) => {
                (JobCommand::KickJob(job), Command::KickTask { task: TaskId(job) })
            }
            other => return self.reply_locally(other),
        };
        // Two commands for the same job run one after the other.
        if kind.job().is_some() && self.is_in_flight(kind.job()) {
            let reply = self.execute_after_all(kind, command).await;
            self.in_flight.push_back(Pending::Ready(reply));
            return None;
        }
        let submitted = self.submit_once(&command);
        self.in_flight.push_back(Pending::InFlight(Box::new(Proposal {
            kind,
            command,
            submitted,
        })));
        None
    }

    /// Counts an invalid `put` like a valid one, as beanstalkd does.
    pub(super) fn count_parse_error(&mut self, error: ParseError) {
        if matches!(
            error,
            ParseError::ExpectedCrlf | ParseError::JobTooBig | ParseError::OutOfMemory
        ) {
            self.server.stats.totals().count(queue::protocol::CommandName::Put);
        }
        if error == ParseError::ExpectedCrlf {
            self.mark_producer();
        }
    }

    fn mark_producer(&mut self) {
        if !self.is_producer {
            self.is_producer = true;
            self.server.stats.totals().producers += 1;
        }
    }

    fn put_command(&mut self, job: Job) -> Command {
        self.mark_producer();
        assert!(job.body.len() <= PAYLOAD_BYTES_MAX, "the decoder lets no longer job through");
        let schedule = match job.delay_s {
            0 => Schedule::AtOnce,
            delay_s => Schedule::AfterMs(to_ms(delay_s)),
        };
        Command::Put(Put {
            queue: self.used_tube.clone(),
            attributes: TaskAttributes::default(),
            payload: job.body,
            priority: job.priority,
            schedule,
            lease_ms: Some(to_ms(job.lease_s)),
            retry: Some(Retry::UNLIMITED),
            ttl_ms: None,
        })
    }

    fn is_in_flight(&self, job: Option<u64>) -> bool {
        let is_same = |pending: &Pending| match pending {
            Pending::InFlight(proposal) => proposal.kind.job() == job,
            Pending::Ready(_) => false,
        };
        self.in_flight.iter().any(is_same)
    }

    /// Replies to a request that needs no log entry. Any other request is handed back.
    fn reply_locally(&mut self, request: Request) -> Option<Request> {
        let reply = match request {
            Request::Use(tube) => {
                let mut totals = self.server.stats.totals();
                totals.change(&self.used_tube, |stats| stats.using -= 1);
                totals.change(&tube, |stats| stats.using += 1);
                self.used_tube = tube;
                Reply::Using(self.used_tube.clone())
            }
            Request::Watch(tube) => {
                if !self.watched_tubes.contains(&tube) {
                    self.server.stats.totals().change(&tube, |stats| stats.watching += 1);
                    self.watched_tubes.push(tube);
                }
                Reply::Watching(self.watched_tubes.len())
            }
            Request::Ignore(tube) => {
                match self.watched_tubes.iter().position(|other| *other == tube) {
                    Some(_) if self.watched_tubes.len() == 1 => Reply::NotIgnored,
                    Some(index) => {
                        self.server.stats.totals().change(&tube, |stats| stats.watching -= 1);
                        self.watched_tubes.remove(index);
                        Reply::Watching(self.watched_tubes.len())
                    }
                    None => Reply::Watching(self.watched_tubes.len()),
                }
            }
            Request::ListTubeUsed => Reply::Using(self.used_tube.clone()),
            Request::ListTubesWatched => Reply::Page(list(&self.watched_tubes)),
            other => return Some(other),
        };
        self.in_flight.push_back(Pending::Ready(reply));
        None
    }

    /// Waits for all requests in flight, and writes their replies in order.
    pub(super) async fn finish_all(&mut self, replies: &mut Vec<u8>) {
        while let Some(pending) = self.in_flight.pop_front() {
            match pending {
                Pending::Ready(reply) => reply.encode(replies),
                Pending::InFlight(proposal) => self.finish(*proposal).await.encode(replies),
            }
        }
    }

    /// Waits for all requests in flight, but keeps their replies; then executes one more.
    async fn execute_after_all(&mut self, kind: JobCommand, command: Command) -> Reply {
        for _ in 0..self.in_flight.len() {
            let pending = self.in_flight.pop_front().expect("the loop runs once for each");
            let reply = match pending {
                Pending::Ready(reply) => reply,
                Pending::InFlight(proposal) => self.finish(*proposal).await,
            };
            self.in_flight.push_back(Pending::Ready(reply));
        }
        let submitted = self.submit_once(&command);
        self.finish(Proposal { kind, command, submitted }).await
    }

    async fn finish(&mut self, proposal: Proposal) -> Reply {
        let Proposal { kind, command, submitted } = proposal;
        let response = match self.retry_until_deadline(&command, submitted).await {
            Ok(response) => response,
            Err(reply) => return reply,
        };
        self.last_response_at = Instant::now();
        self.update_reserved_jobs(kind, &response);
        match (kind, response) {
            (JobCommand::Put, Response::Put { task, .. }) => Reply::Inserted(task.0),
            (JobCommand::Delete(_), Response::Done) => Reply::Deleted,
            (JobCommand::Release(_), Response::NewState(_)) => Reply::Released,
            (JobCommand::Bury(_), Response::NewState(_)) => Reply::Buried,
            (JobCommand::Touch(_), Response::NewState(_)) => Reply::Touched,
            (JobCommand::KickJob(_), Response::NewState(_)) => Reply::KickedJob,
            (_, Response::Failed(Failure::QueueFull)) => Reply::OutOfMemory,
            (_, Response::Failed(_)) => Reply::NotFound,
            _ => Reply::InternalError,
        }
    }

    /// Updates the jobs that the client has reserved after a response.
    fn update_reserved_jobs(&mut self, kind: JobCommand, response: &Response) {
        match (kind, response) {
            (JobCommand::Touch(job), Response::NewState(State::Reserved { lease_ms, .. })) => {
                self.reserved_jobs.insert(job, Instant::now() + Duration::from_millis(*lease_ms));
            }
            (JobCommand::Put | JobCommand::KickJob(_), _) => {}
            (
                JobCommand::Delete(job)
                | JobCommand::Release(job)
                | JobCommand::Bury(job)
                | JobCommand::Touch(job),
                _,
            ) => {
                self.reserved_jobs.remove(&job);
            }
        }
    }

    /// Submits a command that takes effect once, however often it is retried.
    pub(super) fn submit_once(&self, command: &Command) -> SubmittedCommand {
        // In a cluster of one node, a response is lost only if the node fails, which also ends the connection. Nothing
        // is retried then, so no idempotency key is needed.
        let has_others = self.server.service.has_others();
        self.submit(command, has_others.then(|| self.server.sessions.take()))
    }

    /// Submits a command to the log.
    pub(super) fn submit(&self, command: &Command, key: Option<PooledSession>) -> SubmittedCommand {
        let deadline = Instant::now() + self.server.node_server.limits.request_timeout;
        let session = key.as_ref().map(PooledSession::session);
        SubmittedCommand {
            key,
            deadline,
            response: Box::pin(self.server.service.submit(command, session)),
        }
    }

    /// Waits for the response. If the outcome is unknown or there is no leader, it retries until the deadline.
    pub(super) async fn retry_until_deadline(
        &self,
        command: &Command,
        SubmittedCommand { key, deadline, response }: SubmittedCommand,
    ) -> Result<Response, Reply> {
        let mut error = match response.await {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };
        // Each response to an earlier command extends this command's deadline.
        let deadline =
            deadline.max(self.last_response_at + self.server.node_server.limits.request_timeout);
        let time_left = deadline.saturating_duration_since(Instant::now());
        let session = key.as_ref().map(PooledSession::session);
        let budget = RetryBudget::from(time_left).idempotent(session.is_some());
        // Until all nodes are upgraded, an idempotency key from the pool can be refused. A deletion is then retried
        // without a key.
        if (budget.covers(&error) || error.is_key_refused()) && !time_left.is_zero() {
            // The first retry is immediate: if a leader dies with many commands in flight, their backoff delays would
            // add up.
            match self.server.service.execute(command, session, budget).await {
                Ok(response) => return Ok(response),
                // An attempt whose outcome is unknown may still take effect, whatever the result of later attempts.
                Err(_) if error.is_unknown() => {}
                Err(later) => error = later,
            }
        }
        self.server.service.note_uncertain_take(&error);
        Err(error_reply(&error))
    }
}

/// The reply to a request that failed.
pub(super) fn error_reply(error: &RequestFailure) -> Reply {
    match error {
        RequestFailure::Request(RequestError::Refused(
            Refusal::DiskFull | Refusal::TooManySessions,
        )) => Reply::OutOfMemory,
        RequestFailure::Request(_) => Reply::InternalError,
        RequestFailure::Fatal(error) => {
            tracing::error!("A request failed: {error}.");
            Reply::InternalError
        }
    }
}

/// Converts seconds to milliseconds.
pub(super) fn to_ms(seconds: u32) -> u64 {
    u64::from(seconds) * 1000
}
