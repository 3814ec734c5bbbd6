//! [`LiveTraffic`]: reports the traffic between nodes to the live diagram of `archipel lab up`.

use std::{
    mem,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use fault_proxy::{Inspector, Network, Tap};
use message_history::{Event, MessageId, Observation, ProxiedMessage};

use super::{
    exchange::Recording,
    frames::Frames,
    traffic::{Link, Traffic, lock},
};

/// How long after its first byte a message is parsed. The delay lets a body arrive after its headers.
const SETTLING_TIME: Duration = Duration::from_millis(60);
/// How many exchanges may await a response. The oldest are dropped first.
const OPEN_MAX: usize = 1024;

/// Watches all links of a network.
#[derive(Debug)]
pub struct LiveTraffic {
    passed: Arc<Traffic>,
    /// The data that a partition is holding back. Each piece is recorded as a separate request.
    held: Arc<Traffic>,
    began: Instant,
    open: Vec<OpenExchange>,
    last_id: MessageId,
}

#[derive(Debug)]
struct OpenExchange {
    recording: Arc<Mutex<Recording>>,
    is_held: bool,
    /// Set once the request has been reported.
    request_id: Option<MessageId>,
}

#[derive(Debug)]
struct LiveLink {
    link: Link,
    held: Arc<Traffic>,
}

impl LiveTraffic {
    /// Starts recording the traffic on all links of `network`.
    #[must_use]
    pub fn watch(network: &Network) -> Self {
        let passed = Arc::<Traffic>::default();
        let held = Arc::<Traffic>::default();
        let began = Instant::now();
        network.tap(|from, to| {
            let link = Link { traffic: Arc::clone(&passed), from, to, began };
            Box::new(LiveLink { link, held: Arc::clone(&held) })
        });
        Self { passed, held, began, open: Vec::new(), last_id: 0 }
    }

    /// Returns the messages since the last call. `now_us` is the current Unix time in microseconds.
    pub fn take(&mut self, now_us: u64) -> Vec<Observation> {
        for (traffic, is_held) in [(&self.passed, false), (&self.held, true)] {
            let open = |recording| OpenExchange { recording, is_held, request_id: None };
            self.open.extend(traffic.take_recordings().into_iter().map(open));
        }

        let elapsed = self.began.elapsed();
        let has_settled = |time: Duration| time + SETTLING_TIME <= elapsed;
        let mut observations = Vec::new();
        let mut observe = |time: Duration, process: usize, message: ProxiedMessage| {
            let at = now_us - (elapsed - time).as_micros() as u64;
            observations.push(Observation { at, process, event: Event::Proxied(message) });
        };

        for mut open in mem::take(&mut self.open) {
            let recording = lock(&open.recording);
            let is_held = open.is_held;
            if open.request_id.is_none() && has_settled(recording.time) {
                let exchange = recording.parse();
                let id = self.next_id();
                open.request_id = Some(id);
                let request = ProxiedMessage {
                    id,
                    to: exchange.to,
                    head: exchange.request,
                    text: exchange.body,
                    reply_to: None,
                    is_held,
                };
                observe(exchange.time, exchange.from, request);

                // These messages get no response, so there is nothing more to wait for.
                if is_held || exchange.is_one_way {
                    continue;
                }
            }

            if let Some(answered_at) = recording.answered_at.filter(|time| has_settled(*time)) {
                let exchange = recording.parse();
                let head = exchange.status.map(|status| status.to_string()).unwrap_or_default();
                let response = ProxiedMessage {
                    id: self.next_id(),
                    to: exchange.from,
                    head,
                    text: exchange.response,
                    reply_to: open.request_id,
                    is_held,
                };
                observe(answered_at, exchange.to, response);
                continue;
            }

            // The exchange is incomplete, so the next call looks at it again.
            drop(recording);
            self.open.push(open);
        }
        self.open.drain(..self.open.len().saturating_sub(OPEN_MAX));
        observations
    }

    const fn next_id(&mut self) -> MessageId {
        self.last_id += 1;
        self.last_id
    }
}

impl Tap for LiveLink {
    fn open(&self) -> Box<dyn Inspector> {
        self.link.open()
    }

    fn hold(&self, piece: &[u8], is_response: bool) {
        let Link { from, to, began, .. } = self.link;
        let time = began.elapsed();
        let mut recording = if is_response {
            Recording::new(to, from, time)
        } else {
            Recording::new(from, to, time)
        };

        // HTTP begins with an ASCII letter, whereas an unfragmented WebSocket frame has its top bit set.
        if piece.first().is_some_and(u8::is_ascii) {
            recording.add(piece, false, time);
        } else {
            // A compressed frame may refer to earlier frames, so it cannot be decoded on its own.
            let is_compressed = piece.first().is_some_and(|flags| flags & 0x40 != 0);
            let decoded =
                if is_compressed { None } else { Frames::default().push(piece).into_iter().next() };
            recording.add(decoded.as_deref().unwrap_or("WebSocket …".as_bytes()), false, time);
        }
        self.held.add(recording);
    }
}
