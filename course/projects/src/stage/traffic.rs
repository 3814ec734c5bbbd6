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

/// Older exchanges are dropped.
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
    /// The request is handled, and the connection closes in place of the response.
    LoseResponse,
    /// The request is handled, and the response waits until the trap is released.
    HoldResponse,
}

/// A fault for certain requests between nodes. It is released when it is dropped.
#[must_use]
pub struct Trap {
    traffic: Arc<Traffic>,
    index: usize,
}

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
    /// Once it has become a WebSocket: what its sender sends, and what its receiver does.
    frames: Mutex<Option<[Frames; 2]>>,
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl StageRun<'_> {
    /// What one node has asked another, the oldest first. A request is listed from its first byte on, so its body may
    /// still be on its way.
    pub fn exchanges(&self, from: usize, to: usize) -> Vec<Exchange> {
        let traffic = Arc::clone(&self.state().traffic);
        traffic.exchanges(|it| (it.from, it.to) == (from, to))
    }

    /// Injects a fault into each request of these senders that contains `text`.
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
    /// How many requests or responses it has hit.
    #[must_use]
    pub fn hit_count(&self) -> usize {
        lock(&self.traffic.rules)[self.index].hit_count
    }

    /// Lets later requests pass, and so overtake those that it holds.
    pub fn disarm(&self) {
        lock(&self.traffic.rules)[self.index].is_armed = false;
    }

    /// Ends the fault, and forwards what it holds.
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

    /// Removes the recordings so far. Those of open connections keep growing.
    pub(super) fn take_recordings(&self) -> VecDeque<Arc<Mutex<Recording>>> {
        std::mem::take(&mut lock(&self.recordings))
    }

    pub(super) fn add(&self, recording: Recording) -> Arc<Mutex<Recording>> {
        let (new, mut recordings) = (Arc::new(Mutex::new(recording)), lock(&self.recordings));
        if recordings.len() == EXCHANGES_MAX {
            recordings.pop_front();
        }
        recordings.push_back(Arc::clone(&new));
        new
    }

    pub(super) fn exchanges(&self, is_wanted: impl Fn(&Recording) -> bool) -> Vec<Exchange> {
        let recordings = lock(&self.recordings).clone();
        recordings
            .iter()
            .map(|it| lock(it))
            .filter(|it| is_wanted(it))
            .map(|it| it.parse())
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
    /// The exchange to which a piece belongs. A request after a response begins a new one.
    fn recording(&self, is_response: bool) -> Arc<Mutex<Recording>> {
        let (Link { traffic, from, to, began }, mut latest) = (&self.link, lock(&self.latest));
        latest.take_if(|it| !is_response && !lock(it).response.is_empty());
        Arc::clone(
            latest.get_or_insert_with(|| traffic.add(Recording::new(*from, *to, began.elapsed()))),
        )
    }

    /// False if the connection is no WebSocket.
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
        if is_response && piece.starts_with(b"HTTP/1.1 100") && piece.ends_with(b"\r\n\r\n") {
            return Fate::Pass;
        }
        let Link { traffic, from, to, began } = &self.link;
        let shared = self.recording(is_response);
        let mut recording = lock(&shared);
        let earlier = recording.add(piece, is_response, began.elapsed());
        if is_response
            && recording.response.starts_with(b"HTTP/1.1 101")
            && let Some((_, rest)) = split_at(&recording.response, b"\r\n\r\n")
        {
            let head_length = recording.response.len() - rest.len();
            recording.response.truncate(head_length);
            *lock(&self.frames) = Some(Default::default());
            self.record_frames(&piece[head_length - earlier..], true);
        }
        // A trap that is set in the middle of a message must not cut that message in two.
        let is_hit = |rule: &Rule| {
            let has_text = |bytes: &[u8]| {
                !bytes.is_empty() && String::from_utf8_lossy(bytes).contains(&rule.text)
            };
            rule.is_armed
                && rule.receiver == *to
                && rule.senders.contains(from)
                && is_response == matches!(rule.fault, Fault::LoseResponse | Fault::HoldResponse)
                && has_text(&recording.request)
                && if is_response { earlier == 0 } else { !has_text(&recording.request[..earlier]) }
        };
        let mut rules = lock(&traffic.rules);
        let Some(index) = rules.iter().position(is_hit) else { return Fate::Pass };
        rules[index].hit_count += 1;
        recording.fault = Some(rules[index].fault);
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
