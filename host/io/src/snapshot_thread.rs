//! The snapshot thread sends and receives snapshots of the tables. Both use the disk heavily, so the applier does not
//! do it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use kernel::{
    FatalError, Generation, Lineage, Node, NodeId, PeerId, ReadView, SnapshotMeta, TablesMeta,
};
use replica::{ReceiverEffect, SenderEffect, SnapshotMessage, SnapshotReceiver, SnapshotSender};

use crate::{
    database::{self, BulkLoad, FileDatabase},
    inbox::Event,
    running::lower_priority,
    shared::Shared,
};

/// Work for the snapshot thread.
#[derive(Debug)]
pub(crate) enum SnapshotWork {
    /// Send this view to a node.
    Send { to: NodeId, view: ReadView },
    /// A message about a snapshot has arrived.
    Message { from: PeerId, message: SnapshotMessage },
}

/// How long the thread sleeps if no transfer has an earlier deadline.
const IDLE: Duration = Duration::from_secs(3600);

/// The state of the snapshot thread.
pub(crate) struct SnapshotThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
    pub(crate) receiver: SnapshotReceiver,
    pub(crate) streams: Streams,
}

/// The transfers in flight.
#[derive(Debug, Default)]
pub(crate) struct Streams {
    senders: BTreeMap<NodeId, SnapshotSender>,
    last_stream: u64,
    /// The last generation that was started.
    last_generation: Generation,
    /// The generation that is being received.
    receiving: Option<(Generation, Arc<FileDatabase>, Option<BulkLoad>)>,
}

impl<N: Node> SnapshotThread<N> {
    pub(crate) fn run(&mut self) {
        lower_priority();
        let mut work = Vec::new();
        while self.shared.queues.snapshots.take_within(&mut work, self.wait_time()) {
            for item in work.drain(..) {
                self.execute(item);
            }
            self.poll();
        }
    }

    fn wait_time(&self) -> Duration {
        let now = self.shared.clock.now();
        let deadlines = self.streams.senders.values().filter_map(SnapshotSender::deadline);
        deadlines.map(|deadline| deadline.since(now)).min().unwrap_or(IDLE)
    }

    fn execute(&mut self, work: SnapshotWork) {
        match work {
            SnapshotWork::Send { to, view } => {
                self.streams.last_stream += 1;
                let sender = SnapshotSender::new(to, self.streams.last_stream, view);
                self.streams.senders.insert(to, sender);
            }
            SnapshotWork::Message { from, message } => {
                self.handle_response(from, &message);
                let mut effects = Vec::new();
                self.receiver.handle(from, &message, &mut effects);
                if let Err(error) = self.receive(effects) {
                    self.abort_receiving(&error);
                    self.refuse(&from, &message);
                }
            }
        }
    }

    /// Passes a response to the sender of that snapshot.
    fn handle_response(&mut self, from: PeerId, message: &SnapshotMessage) {
        let now = self.shared.clock.now();
        let mut effects = Vec::new();
        if let Some(sender) = self.streams.senders.get_mut(&from.node) {
            let result = sender.handle(now, from, message, &mut effects);
            self.send(from.node, result, effects);
        }
    }

    /// Lets every sender check its timeouts.
    fn poll(&mut self) {
        let now = self.shared.clock.now();
        let nodes: Vec<NodeId> = self.streams.senders.keys().copied().collect();
        for node in nodes {
            let mut effects = Vec::new();
            if let Some(sender) = self.streams.senders.get_mut(&node) {
                let result = sender.poll(now, &mut effects);
                self.send(node, result, effects);
            }
        }
    }

    fn send(&mut self, node: NodeId, result: Result<(), FatalError>, effects: Vec<SenderEffect>) {
        if let Err(error) = result {
            return self.shared.inbox.push(Event::Fail(error));
        }
        for effect in effects {
            match effect {
                SenderEffect::Send { to, message } => {
                    self.shared.inbox.push(Event::SendSnapshot { to, message });
                }
                SenderEffect::Done { to, delivered } => {
                    self.streams.senders.remove(&node);
                    self.shared.metrics.snapshots_sent.add(u64::from(delivered.is_some()));
                    self.shared.inbox.push(Event::SnapshotSent { to, delivered });
                }
            }
        }
    }

    fn receive(&mut self, effects: Vec<ReceiverEffect>) -> Result<(), FatalError> {
        for effect in effects {
            match effect {
                ReceiverEffect::Begin { generation } => self.begin(generation)?,
                ReceiverEffect::Store { pairs } => self.bulk_load()?.store(&pairs)?,
                ReceiverEffect::Finish { meta, generation, lineage } => {
                    self.finish(meta, generation, lineage)?;
                }
                ReceiverEffect::Reply { to, message } => {
                    self.shared.inbox.push(Event::SendSnapshot { to, message });
                }
            }
        }
        Ok(())
    }

    fn begin(&mut self, generation: Generation) -> Result<(), FatalError> {
        self.drop_unfinished();
        self.streams.last_generation = generation;
        let path = self.shared.layout.generation(generation);
        let database =
            database::create(&path, self.shared.limits.tables_cache_bytes, &TablesMeta::default())?;
        let bulk_load = database.begin_bulk_load()?;
        self.streams.receiving = Some((generation, database, Some(bulk_load)));
        Ok(())
    }

    fn bulk_load(&mut self) -> Result<&BulkLoad, FatalError> {
        let receiving = self.streams.receiving.as_ref();
        let bulk_load = receiving.and_then(|(_, _, bulk_load)| bulk_load.as_ref());
        bulk_load.ok_or_else(|| {
            FatalError::Storage(String::from("the file for the snapshot could not be created"))
        })
    }

    fn finish(
        &mut self,
        meta: SnapshotMeta,
        generation: Generation,
        lineage: Lineage,
    ) -> Result<(), FatalError> {
        self.bulk_load()?;
        let Some((started, database, Some(bulk_load))) = self.streams.receiving.take() else {
            return Ok(());
        };
        assert_eq!(started, generation, "only the latest snapshot is finished");
        let result = bulk_load.commit(&TablesMeta {
            applied: meta.last,
            cluster_time: meta.cluster_time,
            membership: Arc::new(meta.membership.clone()),
            digest: meta.digest,
        });
        if result.is_err() {
            // If the snapshot did not fit on the disk, its partial file must not keep occupying space.
            database.file().retire();
        }
        result?;
        self.shared.generations.insert(generation, database);
        self.shared.metrics.snapshots_received.add(1);
        self.shared.inbox.push(Event::SnapshotReady { meta, generation, lineage });
        Ok(())
    }

    /// Gives up a snapshot that cannot be stored. That does not stop the node: the tables are unchanged, and the sender
    /// will try again.
    fn abort_receiving(&mut self, error: &FatalError) {
        self.drop_unfinished();
        // A new receiver refuses the rest of the transfer, so it cannot acknowledge data that was not stored.
        self.receiver = SnapshotReceiver::new(self.streams.last_generation);
        self.shared.notices.send(&format!(
            "A snapshot could not be stored: {error}. It will be sent again. Check the free disk space of this node."
        ));
    }

    /// Tells the sender that its snapshot could not be stored. Otherwise it would wait for a response.
    fn refuse(&self, from: &PeerId, message: &SnapshotMessage) {
        if let SnapshotMessage::Chunk { stream, .. } = message {
            let message = SnapshotMessage::Refused { stream: *stream };
            self.shared.inbox.push(Event::SendSnapshot { to: from.node, message });
        }
    }

    fn drop_unfinished(&mut self) {
        if let Some((_, database, bulk_load)) = self.streams.receiving.take() {
            drop(bulk_load);
            database.file().retire();
        }
    }
}
