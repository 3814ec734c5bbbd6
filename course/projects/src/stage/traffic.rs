//! Records what the nodes send each other, and injects faults into single requests.

use std::{
    collections::VecDeque,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    time::Instant,
};

use fault_proxy::{Fate, Inspector, Network, Tap};

use super::{
    StageRun,
    exchange::{Exchange, Recording, split_at},
    frames::Frames,
};

/// How many exchanges are kept. The oldest are dropped first.
const EXCHANGES_MAX: usize = 10_000;

/// What a [`Trap`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The request does not arrive, and the connection closes.
    RejectRequest,
    /// The request does not arrive, and the connection stays open and silent for good.
    LoseRequest,
    /// The request waits until the trap is released.
    HoldRequest,
    /// The request is handled, but the connection closes before the response arrives.
    LoseResponse,
    /// The request is handled, and the response waits until the trap is released.
    HoldResponse,
}

/// Injects a fault into matching requests between nodes. Dropping the trap releases it.
#[must_use]
pub struct Trap {
    traffic: Arc<Traffic>,
    index: usize,
}

/// The state of one [`Trap`], shared with the proxies.
#[derive(Debug)]
struct Rule {
    senders: Vec<usize>,
    receiver: usize,
    fault: Fault,
    text: String,
    hit_count: usize,
    is_armed: bool,
    is_released: bool,
}

/// The exchanges and the traps of one cluster.
#[derive(Debug, Default)]
pub(super) struct Traffic {
    recordings: Mutex<VecDeque<Arc<Mutex<Recording>>>>,
    rules: Mutex<Vec<Rule>>,
    released: Condvar,
}

#[derive(Clone, Debug)]
pub(super) struct Link {
    pub(super) traffic: Arc<Traffic>,
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) began: Instant,
}

struct Connection {
    link: Link,
    latest: Mutex<Option<Arc<Mutex<Recording>>>>,
    /// After an upgrade to WebSocket: the decoders for the client's frames and for the server's frames.
    frames: Mutex<Option<[Frames; 2]>>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl StageRun<'_> {
    /// Returns the requests that one node has sent to another, oldest first. A request is listed as soon as its first
    /// byte is seen, so its body may be incomplete.
    pub fn exchanges(&self, from: usize, to: usize) -> Vec<Exchange> {
        let traffic = Arc::clone(&self.state().traffic);
        traffic.exchanges(|recording| (recording.from, recording.to) == (from, to))
    }

    /// Injects `fault` into each request from `senders` to `receiver` that contains `text`.
    pub fn trap(&self, senders: &[usize], receiver: usize, fault: Fault, text: &str) -> Trap {
        let traffic = Arc::clone(&self.state().traffic);
        let mut rules = lock(&traffic.rules);
        rules.push(Rule {
            senders: senders.to_vec(),
            receiver,
            fault,
            text: text.to_owned(),
            hit_count: 0,
            is_armed: true,
            is_released: false,
        });
        Trap { index: rules.len() - 1, traffic: Arc::clone(&traffic) }
    }
}

impl Trap {
    /// Returns how many requests or responses the trap has caught.
    #[must_use]
    pub fn hit_count(&self) -> usize {
        lock(&self.traffic.rules)[self.index].hit_count
    }

    /// Stops catching new requests, which can then overtake the requests that are still held.
    pub fn disarm(&self) {
        lock(&self.traffic.rules)[self.index].is_armed = false;
    }

    /// Stops catching new requests, and forwards everything that was held.
    pub fn release(&self) {
        self.disarm();
        lock(&self.traffic.rules)[self.index].is_released = true;
        self.traffic.released.notify_all();
    }
}

impl Drop for Trap {
    fn drop(&mut self) {
        self.release();
    }
}

impl Traffic {
    /// Watches all links of a network. Times count from `began`.
    pub(super) fn watch(self: &Arc<Self>, network: &Network, began: Instant) {
        network.tap(|from, to| Box::new(Link { traffic: Arc::clone(self), from, to, began }));
    }

    /// Removes and returns all recordings. Open connections keep appending to their recordings.
    pub(super) fn take_recordings(&self) -> VecDeque<Arc<Mutex<Recording>>> {
        std::mem::take(&mut lock(&self.recordings))
    }

    pub(super) fn add(&self, recording: Recording) -> Arc<Mutex<Recording>> {
        let new = Arc::new(Mutex::new(recording));
        let mut recordings = lock(&self.recordings);
        if recordings.len() == EXCHANGES_MAX {
            recordings.pop_front();
        }
        recordings.push_back(Arc::clone(&new));
        new
    }

    pub(super) fn exchanges(&self, is_wanted: impl Fn(&Recording) -> bool) -> Vec<Exchange> {
        // Copy the list, so that the proxies can keep recording while it is parsed.
        let recordings = lock(&self.recordings).clone();
        recordings
            .iter()
            .map(|recording| lock(recording))
            .filter(|recording| is_wanted(recording))
            .map(|recording| recording.parse())
            .collect()
    }
}

impl Tap for Link {
    fn open(&self) -> Box<dyn Inspector> {
        Box::new(Connection {
            link: self.clone(),
            latest: Mutex::default(),
            frames: Mutex::default(),
        })
    }
}

impl Connection {
    /// Returns the recording to which the next bytes belong. Request bytes after a response begin a new recording.
    fn recording(&self, is_response: bool) -> Arc<Mutex<Recording>> {
        let Link { traffic, from, to, began } = &self.link;
        let mut latest = lock(&self.latest);
        latest.take_if(|recording| !is_response && !lock(recording).response.is_empty());
        Arc::clone(
            latest.get_or_insert_with(|| traffic.add(Recording::new(*from, *to, began.elapsed()))),
        )
    }

    /// Records the WebSocket messages in `piece`. Returns false if the connection is not a WebSocket.
    fn record_frames(&self, piece: &[u8], is_response: bool) -> bool {
        let Some(ways) = &mut *lock(&self.frames) else { return false };
        let Link { ref traffic, from, to, began } = self.link;
        let (from, to) = if is_response { (to, from) } else { (from, to) };
        for message in ways[usize::from(is_response)].push(piece) {
            let mut recording = Recording::new(from, to, began.elapsed());
            recording.is_one_way = true;
            recording.add(&message, false, began.elapsed());
            traffic.add(recording);
        }
        true
    }
}

impl Inspector for Connection {
    fn inspect(&self, piece: &[u8], is_response: bool) -> Fate {
        if self.record_frames(piece, is_response) {
            return Fate::Pass;
        }

        // `100 Continue` is an interim response, and does not end the exchange.
        if is_response && piece.starts_with(b"HTTP/1.1 100") && piece.ends_with(b"\r\n\r\n") {
            return Fate::Pass;
        }

        let Link { traffic, from, to, began } = &self.link;
        let shared = self.recording(is_response);
        let mut recording = lock(&shared);
        let earlier = recording.add(piece, is_response, began.elapsed());

        // After `101 Switching Protocols`, all further bytes are WebSocket frames.
        if is_response
            && recording.response.starts_with(b"HTTP/1.1 101")
            && let Some((_, rest)) = split_at(&recording.response, b"\r\n\r\n")
        {
            let head_length = recording.response.len() - rest.len();
            recording.response.truncate(head_length);
            *lock(&self.frames) = Some(Default::default());
            self.record_frames(&piece[head_length - earlier..], true);
        }

        // A trap that is set in the middle of a message must not cut that message in two, so it only catches the first
        // matching piece.
        let is_hit = |rule: &Rule| {
            let has_text = |bytes: &[u8]| {
                !bytes.is_empty() && String::from_utf8_lossy(bytes).contains(&rule.text)
            };
            let is_first_match = || {
                if is_response { earlier == 0 } else { !has_text(&recording.request[..earlier]) }
            };
            rule.is_armed
                && rule.receiver == *to
                && rule.senders.contains(from)
                && is_response == matches!(rule.fault, Fault::LoseResponse | Fault::HoldResponse)
                && has_text(&recording.request)
                && is_first_match()
        };

        let mut rules = lock(&traffic.rules);
        let Some(index) = rules.iter().position(is_hit) else { return Fate::Pass };
        rules[index].hit_count += 1;
        recording.fault = Some(rules[index].fault);

        // Unlock the recording, so that the stage can read it while the message is held.
        drop(recording);
        match rules[index].fault {
            Fault::RejectRequest | Fault::LoseResponse => Fate::Break,
            Fault::LoseRequest => Fate::Silence,
            Fault::HoldRequest | Fault::HoldResponse => {
                drop(traffic.released.wait_while(rules, |rules| !rules[index].is_released));
                Fate::Pass
            }
        }
    }
}
