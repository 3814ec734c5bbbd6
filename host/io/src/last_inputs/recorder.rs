//! [`FlightRecorder`]: records the inputs of a node on the thread that handles them.

use std::{
    mem,
    sync::mpsc::{self, Sender},
};

use kernel::{Bytes, Image, Input, Instant, Node, Wire, Writer};

use super::file::{self, RecordedNode};
use crate::threads;

/// The size of one half of the recording, in bytes of inputs. Inputs are stored encoded, so they keep no network
/// buffers alive, cost one copy of their data, and are freed all at once.
///
/// An idle node has about 60 inputs of 50 bytes per second, so a half covers minutes. With 20,000 small writes per
/// second it covers one second.
const HALF_BYTES: usize = 4 << 20;

/// Size of a chunk in bytes. Full chunks are never changed again, so copies of a recording share them.
const CHUNK_BYTES: usize = 64 << 10;

/// Extra space for the input that fills a chunk, unless that is a large one.
const SLACK_BYTES: usize = 16 << 10;

/// Records the last inputs of a node from its start.
#[derive(Debug)]
pub struct FlightRecorder<N> {
    recorded_node: RecordedNode,
    older: Option<Half<N>>,
    newer: Half<N>,
    /// Number of inputs since the start.
    count: u64,
    /// Sends old halves to a thread that frees them. `None` until that thread is started.
    to_free: Option<Sender<Half<N>>>,
}

/// A copy of the node, and all inputs since then.
#[derive(Debug)]
struct Half<N> {
    node: N,
    /// Number of inputs before the copy was made.
    before: u64,
    /// The inputs with their times, encoded as in [`mod@file`].
    full_chunks: Vec<Bytes>,
    full_bytes: usize,
    last_chunk: Writer,
}

/// A copy of a recording, to encode it on another thread. It shares the memory of the inputs.
#[derive(Debug)]
pub(crate) struct RecordingCopy<N> {
    recorded_node: RecordedNode,
    node: N,
    before: u64,
    count: u64,
    inputs: Vec<Bytes>,
}

impl<N: Node<Request: Wire> + Clone + Send + 'static> FlightRecorder<N> {
    /// Starts with a node that has not handled any input.
    #[must_use]
    pub fn new(node: &N, recorded_node: RecordedNode) -> Self {
        Self { recorded_node, older: None, newer: Half::new(node, 0), count: 0, to_free: None }
    }

    /// Records an input. Must be called before `node` handles it, so that an input that breaks an invariant is the last
    /// one recorded.
    pub fn record(&mut self, node: &N, now: Instant, input: &Input<N::Message, N::Request>) {
        if self.newer.len() >= HALF_BYTES {
            self.begin_half(node);
        }
        self.count += 1;
        self.newer.record(now, input);
    }

    /// Encodes the recording as a file. `broken` describes the broken invariant.
    #[must_use]
    pub fn to_file(&self, broken: &str) -> Bytes
    where
        N: Image,
    {
        self.copy().to_file(N::image, broken)
    }

    /// Copies the recording. This takes microseconds, so the consensus thread can do it.
    pub(crate) fn copy(&self) -> RecordingCopy<N> {
        let first = self.older.as_ref().unwrap_or(&self.newer);
        let halves = self.older.iter().chain([&self.newer]);
        RecordingCopy {
            recorded_node: self.recorded_node.clone(),
            node: first.node.clone(),
            before: first.before,
            count: self.count - first.before,
            inputs: halves.flat_map(Half::chunks).collect(),
        }
    }

    fn begin_half(&mut self, node: &N) {
        let half = Half::new(node, self.count);
        let oldest = self.older.replace(mem::replace(&mut self.newer, half));
        if let Some(oldest) = oldest {
            self.free_later(oldest);
        }
    }

    /// Frees a half on another thread, because its copy of the node can consist of megabytes of small allocations.
    fn free_later(&mut self, half: Half<N>) {
        if self.to_free.is_none() {
            let (to_free, halves) = mpsc::channel::<Half<N>>();
            let body = move || halves.into_iter().for_each(drop);
            // If the thread cannot be started, the half is freed here, which only takes longer.
            let started = threads::spawn("images", Box::new(body)).is_ok();
            self.to_free = started.then_some(to_free);
        }
        if let Some(to_free) = &self.to_free {
            // If the thread has ended, `send` returns the half and it is freed here.
            let _ = to_free.send(half);
        }
    }
}

impl<N: Node<Request: Wire> + Clone> Half<N> {
    fn new(node: &N, before: u64) -> Self {
        let last_chunk = empty_chunk();
        Self { node: node.clone(), before, full_chunks: Vec::new(), full_bytes: 0, last_chunk }
    }

    fn len(&self) -> usize {
        self.full_bytes + self.last_chunk.len()
    }

    fn record(&mut self, now: Instant, input: &Input<N::Message, N::Request>) {
        file::put_input(now, input, &mut self.last_chunk);
        if self.last_chunk.len() >= CHUNK_BYTES {
            self.full_bytes += self.last_chunk.len();
            let full_chunk = mem::replace(&mut self.last_chunk, empty_chunk());
            self.full_chunks.push(full_chunk.into_bytes());
        }
    }

    /// The inputs. Only those in the last chunk are copied.
    fn chunks(&self) -> impl Iterator<Item = Bytes> {
        let last_chunk = Bytes::copy_from_slice(self.last_chunk.as_slice());
        self.full_chunks.iter().cloned().chain([last_chunk])
    }
}

impl<N> RecordingCopy<N> {
    /// Encodes the recording as a file, with the function that makes the node's image. `broken` describes the broken
    /// invariant; it is empty if the node runs.
    pub(crate) fn to_file(&self, image: fn(&N) -> Bytes, broken: &str) -> Bytes {
        file::encode(&file::Recording {
            recorded_node: &self.recorded_node,
            broken,
            image: image(&self.node),
            before: self.before,
            count: self.count,
            inputs: &self.inputs,
        })
    }
}

fn empty_chunk() -> Writer {
    Writer::with_capacity(CHUNK_BYTES + SLACK_BYTES)
}
