//! [`Process`]: runs the tasks of one node, and carries out their effects in the simulation.

use std::{
    collections::BTreeMap,
    sync::{Arc, mpsc},
};

use engine::{ExternalResult, Finding, ProcessStatus, Simulation};
use kernel::{FormatVersion, Instant, PeerId, Refusal, Rng};
use raft::Request;
use service::{RequestError, Runtime};
use tokio::sync::oneshot;

use super::{
    busy_loop::BusyLoopCheck,
    client::{Client, Shared},
    executor::Executor,
    lock,
    runtime::{ReadPosition, SimulatedRuntime, TaskEffect},
};
use crate::{RaftCluster, System};

/// The service and the clients in one process of a node.
pub(super) struct Process {
    runtime: Arc<SimulatedRuntime>,
    shared: Arc<Shared>,
    executor: Executor,
    effects: mpsc::Receiver<TaskEffect>,
    in_flight: BTreeMap<u64, oneshot::Sender<ExternalResult>>,
    submitted: u64,
    /// True once a linearizable read has succeeded. Before that, the tables may be older than before a crash.
    has_read: bool,
    /// The timer for which the simulation wakes the process.
    planned_timer: Option<Instant>,
    busy_loop_check: BusyLoopCheck,
    read_position: ReadPosition,
    rng: Rng,
}

impl Process {
    pub(super) fn new(status: &ProcessStatus<'_>, shared: &Arc<Shared>, mut rng: Rng) -> Self {
        let (sender, effects) = mpsc::channel();
        let capacity_max = *rng.pick(&[1, 2, 4, usize::MAX]).expect("some sizes");
        let runtime = Arc::new(SimulatedRuntime::new(status.me, capacity_max, sender));
        runtime.publish(status);
        let client = Client::new(&runtime, shared);
        runtime.spawn_task(Box::pin(async move {
            while client.node.submit(Request::AnnounceFormat(FormatVersion::LATEST)).await.is_err()
            {
                client.pause().await;
            }
        }));
        Self {
            runtime,
            shared: Arc::clone(shared),
            executor: Executor::new(rng.fork()),
            effects,
            in_flight: BTreeMap::new(),
            submitted: 0,
            has_read: false,
            planned_timer: None,
            busy_loop_check: BusyLoopCheck::default(),
            read_position: Box::new(|| None),
            rng,
        }
    }

    pub(super) fn me(&self) -> PeerId {
        self.runtime.me()
    }

    pub(super) fn client(&self) -> Client {
        Client::new(&self.runtime, &self.shared)
    }

    /// True if no request is in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// Runs tasks until all of them wait.
    pub(super) fn run<S: System>(
        &mut self,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Result<(), Finding> {
        let node = self.me().node;
        while let Some(status) = simulation.process_status(node).filter(|status| status.can_run) {
            self.runtime.publish(&status);
            let now = status.now;
            if status.leader.is_none() {
                lock(&self.shared.state).is_undisturbed = false;
            }
            for (id, result) in simulation.take_external_results(node) {
                let sender = self.in_flight.remove(&id).expect("a request ends once");
                self.count_operation(&result);
                self.respond(sender, result);
            }
            if let Ok(effect) = self.effects.try_recv() {
                self.carry_out(effect, simulation)?;
            } else if !self.executor.run_one(now) {
                break;
            }
        }
        if let Some(timer) = self.executor.next_timer()
            && self.planned_timer.replace(timer) != Some(timer)
        {
            simulation.wake_at(node, timer);
        }
        Ok(())
    }

    fn carry_out<S: System>(
        &mut self,
        effect: TaskEffect,
        simulation: &mut Simulation<RaftCluster<S>>,
    ) -> Result<(), Finding> {
        let me = self.me();
        match effect {
            // Simulate overload: a real host refuses requests while its queues are full.
            TaskEffect::Submit(_, sender) | TaskEffect::ReadLocal(sender)
                if self.is_overloaded() =>
            {
                self.respond(sender, ExternalResult::Failed(RequestError::Refused(Refusal::Busy)));
            }
            TaskEffect::Submit(request, sender) => {
                self.submitted += 1;
                self.in_flight.insert(self.submitted, sender);
                simulation.submit_external(me.node, self.submitted, request)?;
            }
            TaskEffect::ReadLocal(sender) => match simulation.read_view(me.node) {
                Some(view) if self.has_read => {
                    self.count_view(simulation.now_ns(), view.meta().applied.index.0)?;
                    self.respond(sender, ExternalResult::View(view));
                }
                _ => self.runtime.emit(TaskEffect::Submit(Request::Read, sender)),
            },
            TaskEffect::Spawn(task) => self.executor.spawn(task),
            TaskEffect::WakeAt(deadline, waker) => self.executor.wake_at(deadline, waker),
            TaskEffect::TrackPosition(position) => self.read_position = position,
            TaskEffect::Trace(text) => simulation.trace_external(me, format!("{} {text}", me.node)),
            TaskEffect::Violation(what) => return Err(Finding::safety(format!("at {me}, {what}"))),
        }
        Ok(())
    }

    fn count_operation(&self, result: &ExternalResult) {
        let operations = &mut lock(&self.shared.state).operations;
        match result {
            ExternalResult::View(_) => operations.reads += 1,
            ExternalResult::Response(_) => operations.writes += 1,
            ExternalResult::Failed(RequestError::Unknown) => operations.unknown += 1,
            ExternalResult::Failed(_) => operations.refused += 1,
        }
    }

    fn is_overloaded(&mut self) -> bool {
        self.rng.ratio(1, 64)
    }

    fn count_view(&mut self, now_ns: u64, applied: u64) -> Result<(), Finding> {
        if self.busy_loop_check.count_view(now_ns, applied, (self.read_position)()) {
            return Err(Finding::liveness(format!("a task of {} is in a busy loop", self.me())));
        }
        Ok(())
    }

    fn respond(&mut self, sender: oneshot::Sender<ExternalResult>, result: ExternalResult) {
        match result {
            ExternalResult::View(_) => self.has_read = true,
            ExternalResult::Response(_)
            | ExternalResult::Failed(
                RequestError::Refused(Refusal::Busy | Refusal::TooManySessions)
                | RequestError::Forgotten,
            ) => {}
            ExternalResult::Failed(_) => lock(&self.shared.state).is_undisturbed = false,
        }
        // The task may have stopped waiting.
        let _ = sender.send(result);
    }
}
