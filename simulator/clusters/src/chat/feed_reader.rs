//! [`FeedReader`]: follows the feed of new messages from node to node, as a node does for its connected clients.

use std::collections::BTreeMap;

use chat::{
    MessageStep, Query, Response,
    feed::{self, Event},
    query::HistoryRange,
};
use kernel::{Bytes, FatalError, Index, ReadView, Rng};

use super::{
    closed_room,
    room_reader::{HistoryPage, RoomReader},
};

/// How many events and how many messages are read at once.
const EVENTS_AT_ONCE: u64 = 50;
const MESSAGES_AT_ONCE: u32 = 7;

/// The maximum number of views for which a reader stays disconnected.
const VIEWS_AWAY_MAX: u64 = 20;

/// Follows the feed. It is disconnected at times, and continues on another node.
#[derive(Clone, Debug)]
pub(super) struct FeedReader {
    /// The applied index of the last node that was read. Nodes behind this index are ignored.
    applied: Index,
    /// The next event. `None` while disconnected.
    next_event: Option<u64>,
    /// The remaining number of views for which the reader stays disconnected.
    views_away: u64,
    /// The last message that the feed announced in each room since the reader came back.
    last_announced: BTreeMap<Bytes, u64>,
    readers: BTreeMap<Bytes, RoomReader>,
    rng: Rng,
}

/// The violated guarantee, if any, or an error of the tables.
type CheckResult = Result<Result<(), String>, FatalError>;

impl FeedReader {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            applied: Index::default(),
            next_event: None,
            views_away: 0,
            last_announced: BTreeMap::new(),
            readers: BTreeMap::new(),
            rng: Rng::new(seed),
        }
    }

    /// Reads the feed on one node, which may be behind.
    ///
    /// # Errors
    /// The violated guarantee of the feed.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        let applied = view.meta().applied.index;
        if applied <= self.applied {
            return Ok(());
        }
        self.applied = applied;
        if self.views_away > 0 {
            self.views_away -= 1;
            return Ok(());
        }
        // A node stops if it cannot read a table. The reader then continues on another one, so its position must not
        // be ahead of what it has handled.
        let result = match self.next_event {
            Some(next) => self.read_feed(next, view),
            None => self.rejoin(view),
        };
        if self.rng.ratio(1, 30) {
            self.next_event = None;
            self.views_away = self.rng.below(VIEWS_AWAY_MAX);
        }
        result.unwrap_or(Ok(()))
    }

    /// Reconnects and continues in each room. The reader may follow the feed before it has read the older messages.
    fn rejoin(&mut self, view: &ReadView) -> CheckResult {
        let next_event = feed::next_event(view)?;
        for (room, reader) in &mut self.readers {
            let query = Query::Room { room: room.clone(), user: Bytes::new() };
            let Response::Room(details) = query.respond(view)? else {
                continue;
            };
            reader.rejoin(details.epoch, details.first);
            if self.rng.ratio(1, 2)
                && let Err(violation) = read_history(room, reader, view)?
            {
                return Ok(Err(violation));
            }
        }
        self.next_event = Some(next_event);
        self.last_announced.clear();
        Ok(Ok(()))
    }

    fn read_feed(&mut self, mut next: u64, view: &ReadView) -> CheckResult {
        while next < feed::next_event(view)? {
            let Some(events) = feed::since(view, next, EVENTS_AT_ONCE)? else {
                // The reader has missed too many events and must start again.
                return self.rejoin(view);
            };
            for event in events {
                if let Event::Message { room, number } = event
                    && room != closed_room::ROOM
                {
                    if let Err(violation) = self.receive(&room, number, view)? {
                        return Ok(Err(violation));
                    }
                    self.last_announced.insert(room, number);
                }
                next += 1;
                self.next_event = Some(next);
            }
        }
        Ok(Ok(()))
    }

    fn receive(&mut self, room: &Bytes, number: u64, view: &ReadView) -> CheckResult {
        let previous = self.last_announced.get(room).copied();
        // A room that was created again begins with number 1.
        if previous.is_some_and(|previous| number != 1 && number != previous + 1) {
            return Ok(Err(format!(
                "the feed announces message {number} of {room:?} after {previous:?}"
            )));
        }
        // The message may already have been dropped from the room. That is not a violation, because the room reports
        // the gap.
        let Some((epoch, _)) = feed::message(view, room, number)? else {
            return Ok(Ok(()));
        };
        let new_reader = || RoomReader::after(epoch, number - 1);
        let reader = self.readers.entry(room.clone()).or_insert_with(new_reader);
        match reader.receive(epoch, number) {
            Ok(MessageStep::MissingBefore) => read_history(room, reader, view),
            Ok(MessageStep::Show | MessageStep::Duplicate) => Ok(Ok(())),
            Err(error) => Ok(Err(format!("{error}: message {number} of {room:?}"))),
        }
    }
}

/// Reads pages until no message is missing.
fn read_history(room: &Bytes, reader: &mut RoomReader, view: &ReadView) -> CheckResult {
    loop {
        let query = Query::History {
            room: room.clone(),
            user: Bytes::new(),
            range: HistoryRange::After(reader.last_read()),
            limit: MESSAGES_AT_ONCE,
        };
        let Response::Page(page) = query.respond(view)? else {
            return Ok(Ok(()));
        };
        let numbers: Vec<u64> = page.messages.iter().map(|(number, _)| *number).collect();
        let range = (page.first, page.last);
        match reader.read_page(HistoryPage { epoch: page.epoch, range, numbers: &numbers }) {
            Ok(true) => {}
            Ok(false) => return Ok(Ok(())),
            Err(error) => return Ok(Err(format!("{error}: in {room:?}, messages {numbers:?}"))),
        }
    }
}
