//! The transfer of snapshots: senders, the receiver, and its writes.

use alloc::{collections::VecDeque, format, vec::Vec};

use kernel::{FatalError, Input, NodeId, PeerId};
use replica::{
    Envelope, ReceiverEffect, SenderEffect, SnapshotMessage, SnapshotReceiver, SnapshotSender,
};

use crate::{
    event::{Event, ProcessEvent},
    faults::DISK_FAILURE,
    finding::Finding,
    node_process::ReceivingSnapshot,
    observer_feed::FaultDuration,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
};

impl<C: SimulatedSystem> Simulation<C> {
    pub(crate) fn send_snapshot(&mut self, node: NodeId, to: NodeId) -> Result<(), Finding> {
        let view = self.running_process(node).applier.read_view();
        let Some(view) = self.tolerate_disk_failure(node, view)? else {
            return Ok(());
        };
        let process = self.running_process(node);
        process.streams_begun += 1;
        let mut sender = SnapshotSender::new(to, process.streams_begun, view);
        sender.set_chunk_bytes_max(self.settings.snapshot_chunk_bytes);
        let process = self.running_process(node);
        // This replaces a stream to the same receiver that is still in flight.
        process.senders.insert(to, sender);
        self.run_sender(node, to)
    }

    /// Lets a sender handle its timer, which may have fired.
    pub(crate) fn run_sender(&mut self, node: NodeId, to: NodeId) -> Result<(), Finding> {
        let now = self.local_now(node);
        let mut effects = Vec::new();
        if let Some(sender) = self.running_process(node).senders.get_mut(&to) {
            let done = sender.poll(now, &mut effects);
            self.tolerate_disk_failure(node, done)?;
        }
        if !effects.is_empty() {
            self.plan_sender(node, to);
        }
        self.sender_effects(node, effects)
    }

    /// Plans the sender's next turn at its deadline, if it has one.
    fn plan_sender(&mut self, node: NodeId, to: NodeId) {
        let clock = self.computer(node).clock;
        let process = self.running_process(node);
        let peer = process.me;
        if let Some(deadline) = process.senders.get(&to).and_then(SnapshotSender::deadline) {
            let at_ns = clock.simulation_ns(deadline).max(self.now_ns);
            self.events
                .plan(at_ns, Event::Process { peer, event: ProcessEvent::SnapshotSender(to) });
        }
    }

    pub(crate) fn handle_snapshot_message(
        &mut self,
        node: NodeId,
        from: PeerId,
        message: SnapshotMessage,
    ) -> Result<(), Finding> {
        if let SnapshotMessage::Chunk { sequence, .. } = message {
            self.highest_chunk = self.highest_chunk.max(sequence);
            self.running_process(node).receiver_inbox.push_back((from, message));
            return self.run_receiver(node);
        }
        let now = self.local_now(node);
        let mut effects = Vec::new();
        if let Some(sender) = self.running_process(node).senders.get_mut(&from.node) {
            let done = sender.handle(now, from, &message, &mut effects);
            self.tolerate_disk_failure(node, done)?;
            self.plan_sender(node, from.node);
        }
        self.sender_effects(node, effects)
    }

    fn sender_effects(&mut self, node: NodeId, effects: Vec<SenderEffect>) -> Result<(), Finding> {
        let me = self.running_process(node).me;
        for effect in effects {
            match effect {
                SenderEffect::Send { to, message } => {
                    self.send(me, to, Envelope::Snapshot(message));
                }
                SenderEffect::Done { to, delivered } => {
                    self.running_process(node).senders.remove(&to);
                    self.push_input(node, Input::SnapshotSent { to, delivered })?;
                }
            }
        }
        Ok(())
    }

    /// Lets the receiver handle its messages, unless it waits for its disk.
    fn run_receiver(&mut self, node: NodeId) -> Result<(), Finding> {
        loop {
            let process = self.running_process(node);
            if process.receiving.is_some() {
                return Ok(());
            }
            let Some((from, message)) = process.receiver_inbox.pop_front() else {
                return Ok(());
            };
            let SnapshotMessage::Chunk { stream, .. } = message else {
                unreachable!("only chunks wait for the receiver");
            };
            let mut effects = Vec::new();
            process.receiver.handle(from, &message, &mut effects);
            self.receiver_effects(node, (from, stream), effects.into())?;
        }
    }

    fn receiver_effects(
        &mut self,
        node: NodeId,
        source: (PeerId, u64),
        mut effects: VecDeque<ReceiverEffect>,
    ) -> Result<(), Finding> {
        let me = self.running_process(node).me;
        while let Some(effect) = effects.pop_front() {
            let (process, tables) = self.computer(node).process_and_tables();
            let done = match effect {
                ReceiverEffect::Begin { generation } => {
                    process.receiving_generation = generation;
                    tables.begin(generation)
                }
                ReceiverEffect::Store { pairs } => {
                    tables.store(process.receiving_generation, pairs)
                }
                ReceiverEffect::Finish { meta, generation, lineage } => {
                    process.receiving = Some(ReceivingSnapshot {
                        meta,
                        generation,
                        lineage,
                        source,
                        then: effects,
                    });
                    let wait = self.disk_wait_ns(node);
                    let event = ProcessEvent::SnapshotPersisted;
                    self.events.plan(self.now_ns + wait, Event::Process { peer: me, event });
                    return Ok(());
                }
                ReceiverEffect::Reply { to, message } => {
                    self.send(me, to, Envelope::Snapshot(message));
                    Ok(())
                }
            };
            if let Err(error) = done {
                return self.abort_receiving(node, source, &error);
            }
        }
        Ok(())
    }

    /// Called when a received snapshot has become durable.
    pub(crate) fn snapshot_persisted(&mut self, node: NodeId) -> Result<(), Finding> {
        let (process, tables) = self.computer(node).process_and_tables();
        let received = process.receiving.take().expect("a snapshot was being made durable");
        let ReceivingSnapshot { meta, generation, lineage, source, then } = received;
        if let Err(error) = tables.finish(generation, &meta) {
            self.abort_receiving(node, source, &error)?;
            return self.run_receiver(node);
        }
        self.receiver_effects(node, source, then)?;
        self.push_input(node, Input::SnapshotReady { meta, generation, lineage })?;
        if self.process(node).is_some() { self.run_receiver(node) } else { Ok(()) }
    }

    /// Aborts a snapshot that cannot be stored. As on a host, this is not a fatal error, because the tables are
    /// unchanged. A new receiver acknowledges no part of the stream, so the sender starts again.
    fn abort_receiving(
        &mut self,
        node: NodeId,
        (from, stream): (PeerId, u64),
        error: &FatalError,
    ) -> Result<(), Finding> {
        let (process, tables) = self.computer(node).process_and_tables();
        if !tables.take_injected_failure() {
            return Err(Finding::safety(format!("{node} cannot store a snapshot: {error}")));
        }
        tables.drop_unfinished();
        process.receiver = SnapshotReceiver::new(process.receiving_generation);
        let me = process.me;
        self.counters.real_storage_failures += 1;
        self.trace_fault(DISK_FAILURE, &[node], FaultDuration::Momentary, format_args!("{error}"));
        self.send(me, from.node, Envelope::Snapshot(SnapshotMessage::Refused { stream }));
        Ok(())
    }
}
