//! One watch stream: its requests, and the events of each watch.
//!
//! The first watch on each stream covers all keys. In etcd, the events of a revision reach all synced watches before
//! those of the next revision. So once this watch has delivered a marker write, the others have delivered everything
//! before it.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use bytes::Bytes;
use etcd_messages::{
    etcdserverpb::{
        WatchCancelRequest, WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse,
        watch_client::WatchClient, watch_request::RequestUnion,
    },
    mvccpb::{Event, event::EventType},
};
use harness::TIMEOUT;
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;

use super::{response, text::format_message};

/// The number of streams to each server.
pub(crate) const STREAMS: u64 = 2;
/// The id of the watch for all keys.
const EVERYTHING: i64 = 1_000_000;
/// The id of the watch that shows when watches of past revisions have caught up.
const SENTINEL: i64 = EVERYTHING + 1;
/// The key of the marker writes.
pub(crate) const MARK: &[u8] = b"~mark";

/// A watch stream.
#[derive(Debug)]
pub(crate) struct Stream {
    requests: mpsc::Sender<WatchRequest>,
    responses: mpsc::UnboundedReceiver<Result<WatchResponse, String>>,
    /// The events of each watch, in order.
    pub(crate) delivered: BTreeMap<i64, Vec<String>>,
    /// Violations of the watch protocol.
    pub(crate) violations: Vec<String>,
    live: BTreeSet<i64>,
    /// The revision of the last event of each watch, and whether more events of that revision may follow.
    last: BTreeMap<i64, (i64, bool)>,
    /// Whether a watch of a past revision may not have caught up yet.
    pub(crate) has_past_watch: bool,
}

impl Stream {
    /// Opens a stream with its watch for all keys.
    pub(crate) async fn open(mut client: WatchClient<Channel>) -> Self {
        let (requests, receiver) = mpsc::channel(16);
        let (sender, responses) = mpsc::unbounded_channel();
        // The server responds to the call only after the first request.
        tokio::spawn(async move {
            let opened = client.watch(ReceiverStream::new(receiver)).await;
            let mut stream = match opened {
                Ok(response) => response.into_inner(),
                Err(status) => return drop(sender.send(Err(response::of_status(&status)))),
            };
            while let Some(next) = stream.message().await.transpose() {
                let next = next.map_err(|status| response::of_status(&status));
                let is_end = next.is_err();
                if sender.send(next).is_err() || is_end {
                    return;
                }
            }
        });
        let mut stream = Self {
            requests,
            responses,
            delivered: BTreeMap::new(),
            violations: Vec::new(),
            live: BTreeSet::new(),
            last: BTreeMap::new(),
            has_past_watch: false,
        };
        let key = Bytes::from_static(&[0]);
        let range_end = Bytes::from_static(&[0]);
        let watch_id = EVERYTHING;
        let everything =
            WatchCreateRequest { key, range_end, watch_id, prev_kv: true, ..Default::default() };
        stream.create(everything, 0).await;
        stream
    }

    /// Creates a watch and returns the first response. `compacted` is the compacted revision: a watch from an earlier
    /// revision is cancelled at once.
    pub(crate) async fn create(&mut self, create: WatchCreateRequest, compacted: i64) -> String {
        let start = create.start_revision;
        self.ask(RequestUnion::CreateRequest(create)).await;
        self.has_past_watch |= start != 0;
        let Some(created) = self.wait_for(|response| response.created).await else {
            return String::from("the watch was not made");
        };
        if start != 0 && start < compacted && !created.canceled {
            let ends = |response: &WatchResponse| {
                response.canceled && response.watch_id == created.watch_id
            };
            self.wait_for(ends).await;
        }
        format_message(&created)
    }

    /// Cancels a watch. Servers do not respond for a watch that does not exist.
    pub(crate) async fn cancel(&mut self, watch: i64) -> String {
        let is_live = self.live.contains(&watch);
        self.ask(RequestUnion::CancelRequest(WatchCancelRequest { watch_id: watch })).await;
        if !is_live {
            return String::from("no answer is expected");
        }
        let ends = |response: &WatchResponse| response.canceled && response.watch_id == watch;
        let ended = self.wait_for(ends).await;
        ended.map_or_else(
            || String::from("the watch was not cancelled"),
            |last| format_message(&last),
        )
    }

    /// Requests the progress of the stream.
    pub(crate) async fn progress(&mut self) -> String {
        self.ask(RequestUnion::ProgressRequest(WatchProgressRequest {})).await;
        let is_progress = |response: &WatchResponse| {
            response.events.is_empty() && !response.created && !response.canceled
        };
        let progress = self.wait_for(is_progress).await;
        progress.map_or_else(
            || String::from("there was no progress"),
            |progress| format_message(&progress),
        )
    }

    /// Waits until the watches of past revisions are synced. `revision` is that of a marker write.
    ///
    /// etcd syncs all such watches in one pass, every 100 ms. So the pass that serves a new watch also serves the
    /// others.
    pub(crate) async fn catch_up(&mut self, revision: i64) {
        if !mem::take(&mut self.has_past_watch) {
            return;
        }
        let sentinel = WatchCreateRequest {
            key: MARK.into(),
            start_revision: revision,
            watch_id: SENTINEL,
            ..Default::default()
        };
        self.ask(RequestUnion::CreateRequest(sentinel)).await;
        self.wait_for_revision(SENTINEL, revision).await;
        self.cancel(SENTINEL).await;
    }

    /// Waits until each watch has delivered all events before the marker write at `revision`.
    pub(crate) async fn wait_until_synced(&mut self, revision: i64) {
        self.wait_for_revision(EVERYTHING, revision).await;
        // Our server sends several revisions to one watch at once, and reports progress only after all earlier events.
        self.progress().await;
    }

    async fn wait_for_revision(&mut self, watch: i64, revision: i64) {
        while self.last.get(&watch).is_none_or(|(last, _)| *last < revision) {
            if self.next().await.is_none() {
                self.violations.push(format!("revision {revision} was not delivered"));
                return;
            }
        }
    }

    async fn ask(&self, request: RequestUnion) {
        let request = WatchRequest { request_union: Some(request) };
        // If the stream has ended, reading its responses reveals that.
        let _ = self.requests.send(request).await;
    }

    /// Records responses up to one that satisfies this condition.
    async fn wait_for(&mut self, is_it: impl Fn(&WatchResponse) -> bool) -> Option<WatchResponse> {
        loop {
            let response = self.next().await?;
            if is_it(&response) {
                return Some(response);
            }
        }
    }

    /// Records the next response, and returns it without the parts that differ between servers.
    async fn next(&mut self) -> Option<WatchResponse> {
        match timeout(TIMEOUT, self.responses.recv()).await.ok()?? {
            Ok(mut response) => {
                response::normalize(response.header.as_mut());
                self.record(response.clone());
                Some(response)
            }
            Err(status) => {
                self.violations.push(format!("the stream ended: {status}"));
                None
            }
        }
    }

    fn record(&mut self, mut response: WatchResponse) {
        let watch = response.watch_id;
        // Markers are dropped from ordinary watches: there is no way to tell when a marker has reached them, so a
        // comparison or a cancellation may come first.
        if watch < EVERYTHING {
            response.events.retain(|event| !is_marker(event));
        }
        let lines = self.delivered.entry(watch).or_default();
        if response.created {
            lines.push(String::from("created"));
            self.last.remove(&watch);
            self.live.insert(watch);
        }
        lines.extend(response.events.iter().map(format_message));
        if response.fragment {
            lines.push(String::from("the rest follows"));
        }
        if response.canceled {
            let mut end = response.clone();
            // The caller that created or cancelled the watch compares the header.
            end.header = None;
            lines.push(format_message(&end));
            self.live.remove(&watch);
        }
        self.check_order(&response);
    }

    /// Checks the order of events: revisions ascend, events of one revision are together, and none is newer than the
    /// header's revision.
    fn check_order(&mut self, response: &WatchResponse) {
        let watch = response.watch_id;
        let newest = response.header.as_ref().map_or(0, |header| header.revision);
        let mut last = self.last.get(&watch).copied();
        for (index, event) in response.events.iter().enumerate() {
            let revision = revision_of(event);
            let goes_on = index > 0 || last.is_some_and(|(_, is_open)| is_open);
            if let Some((before, _)) = last
                && (revision < before || revision == before && !goes_on)
            {
                self.violations.push(format!("watch {watch}: revision {revision} after {before}"));
            }
            if revision > newest {
                self.violations
                    .push(format!("watch {watch}: {revision} is after the header's {newest}"));
            }
            last = Some((revision, response.fragment));
        }
        if let Some(last) = last {
            self.last.insert(watch, last);
        }
    }
}

fn is_marker(event: &Event) -> bool {
    event.r#type == EventType::Put as i32 && event.kv.as_ref().is_some_and(|kv| kv.key == MARK)
}

fn revision_of(event: &Event) -> i64 {
    event.kv.as_ref().map_or(0, |kv| kv.mod_revision)
}
