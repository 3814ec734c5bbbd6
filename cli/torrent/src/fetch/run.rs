//! [`FileFetch`]: the thread that gives events to the protocol in `systems/dht` and carries out its effects.

use std::{
    path::Path,
    sync::mpsc::{Receiver, SyncSender},
    time::{Duration, Instant as SystemInstant},
};

use command::exit::{CommandError, CommandResult, Exit};
use dht::swarm::{Effect, Fetch, FileId, InfoError, Input, Message};
use kernel::{Endpoint, Instant};

use super::{
    part_file::PartFile,
    peer_connections::{Event, PeerConnections},
    report::FetchReport,
};
use crate::join::no_node_error;

/// The longest wait for an event, so that the displayed progress stays current.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// How many consecutive queries may fail to find a responsive peer.
const EMPTY_SEARCHES_MAX: u32 = 3;
/// How long the connected peers may go without sending any needed data.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A running download.
#[derive(Debug)]
pub(super) struct FileFetch<'a> {
    id: FileId,
    fetch: Fetch,
    connections: PeerConnections,
    output: &'a Path,
    part: Option<PartFile>,
    report: FetchReport,
    started: SystemInstant,
    /// When a peer last sent data that was needed.
    last_progress: SystemInstant,
    empty_searches: u32,
    /// True if no peer was given, so that the hash table must find them.
    needs_hash_table: bool,
    is_finished: bool,
}

impl<'a> FileFetch<'a> {
    pub(super) fn new(id: FileId, output: &'a Path, events: SyncSender<Event>) -> Self {
        let now = SystemInstant::now();
        Self {
            id,
            fetch: Fetch::new(id),
            connections: PeerConnections::new(id.target(), events),
            output,
            part: None,
            report: FetchReport::new(),
            started: now,
            last_progress: now,
            empty_searches: 0,
            needs_hash_table: true,
            is_finished: false,
        }
    }

    /// Downloads until the file is complete or no peer is left. `known_peers` need not be found through the hash table.
    pub(super) fn run(
        mut self,
        known_peers: Vec<Endpoint>,
        events: &Receiver<Event>,
    ) -> CommandResult<FetchReport> {
        self.needs_hash_table = known_peers.is_empty();
        self.handle_input(Input::PeersFound(known_peers))?;
        while !self.is_finished {
            let deadline = self.fetch.deadline().map(|at| at.since(self.now()));
            let event = events.recv_timeout(deadline.unwrap_or(WAIT_MAX).min(WAIT_MAX));
            if let Ok(event) = event {
                self.handle_event(event)?;
            }
            if self.fetch.deadline().is_some_and(|deadline| deadline <= self.now()) {
                self.handle_input(Input::Timeout)?;
            }
            if self.last_progress.elapsed() > STALL_TIMEOUT {
                return Err(self.no_peer_error());
            }
            self.report.show_progress(&self.fetch);
        }
        Ok(self.report)
    }

    fn handle_event(&mut self, event: Event) -> CommandResult<()> {
        if let Event::PeersFound { nodes, .. } = event {
            let is_alone = self.fetch.peers() == 0;
            self.empty_searches = if is_alone { self.empty_searches + 1 } else { 0 };
            if is_alone && nodes == 0 && self.needs_hash_table {
                return Err(no_node_error());
            }
            if self.empty_searches > EMPTY_SEARCHES_MAX {
                return Err(self.no_peer_error());
            }
        }
        match self.connections.input(event) {
            Some(input) => self.handle_input(input),
            None => Ok(()),
        }
    }

    fn handle_input(&mut self, input: Input) -> CommandResult<()> {
        if let Input::Received(from, Message::Block { bytes, .. }) = &input {
            self.report.count(*from, bytes.len());
        }
        let mut effects = Vec::new();
        self.fetch.handle(self.now(), input, &mut effects);
        effects.into_iter().try_for_each(|effect| self.execute(effect))
    }

    fn execute(&mut self, effect: Effect) -> CommandResult<()> {
        // A request for more hashes also means progress: the previous ones have arrived.
        if let Effect::Write(..) | Effect::Send(_, Message::HashRequest(_)) = effect {
            self.last_progress = SystemInstant::now();
        }
        match effect {
            Effect::Connect(peer) => self.connections.connect(peer),
            Effect::Send(to, message) => self.connections.send(to, &message),
            Effect::Disconnect(peer) => self.connections.disconnect(peer),
            Effect::FindExistingPieces => return self.open_part_file(),
            Effect::Write(offset, bytes) => return self.part().write(offset, &bytes),
            Effect::PeerBanned(from, data) => self.report.report_bad_data(from, data),
            Effect::Unsupported(reason) => return Err(unsupported_file_error(reason)),
            Effect::Finished => {
                let info =
                    self.fetch.info().expect("the description of a finished file is complete");
                self.part().finish(self.output, info)?;
                self.is_finished = true;
            }
        }
        Ok(())
    }

    /// Opens the file and reports the pieces of an earlier run.
    fn open_part_file(&mut self) -> CommandResult<()> {
        let info = self.fetch.info().expect("the description of the file is complete");
        let part = PartFile::open(self.output, self.id, info)?;
        let existing = part.existing_pieces(&self.fetch, &self.report.progress)?;
        self.report.begin(existing.len());
        self.part = Some(part);
        self.last_progress = SystemInstant::now();
        self.handle_input(Input::ExistingPieces(existing))
    }

    fn part(&self) -> &PartFile {
        self.part.as_ref().expect("the part file is opened before the first write")
    }

    fn no_peer_error(&self) -> CommandError {
        self.report.progress.clear();
        let Some((info, done)) = self.fetch.info().zip(self.fetch.pieces_done()) else {
            return CommandError::new(
                Exit::Missing,
                "No peer shares a file with this id at the moment.",
            );
        };
        let all = info.pieces();
        let is_refused = !self.report.bad_data.is_empty();
        let exit = if is_refused { Exit::Refused } else { Exit::Unavailable };
        let message = format!(
            "All peers that shared the file have left. {done} of {all} pieces are complete. Run the same command \
             again later to resume the download."
        );
        CommandError::new(exit, message)
    }

    fn now(&self) -> Instant {
        let elapsed = self.started.elapsed().as_nanos();
        Instant(u64::try_from(elapsed).expect("no process runs for 584 years"))
    }
}

fn unsupported_file_error(reason: InfoError) -> CommandError {
    CommandError::usage(match reason {
        InfoError::Malformed => "The data with this id does not describe a file.",
        InfoError::SeveralFiles => {
            "This id refers to several files. Only single files can be downloaded."
        }
        InfoError::Version1 => {
            "This id refers to a file without a hash tree (BitTorrent v1). Use a BitTorrent client for it."
        }
    })
}
