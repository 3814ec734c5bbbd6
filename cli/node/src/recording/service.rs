//! [`ClusterReplay`]: replays the recordings of a node's cluster for the page that the node serves.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api::controls::PageError;
use api::node::ReplayRequest;
use client::{Cluster, ConnectOptions};
use command::cluster::node_entry;
use framework::{BoxFuture, NodeServer, ReplayService, api_request::ApiRequest, error::ApiError};
use kernel::NodeId;
use player::PlayResponder;
use tls::Credentials;
use tokio::task::spawn_blocking;

use super::{CollectedRecordings, MemberAddress, members_of};
use responder_thread::ResponderThread;

/// A replay ends after this long without a request, because the browser may have crashed.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);

/// Replays recordings for one viewer at a time, in a thread of low priority.
#[derive(Debug, Default)]
pub(crate) struct ClusterReplay {
    credentials: Option<Arc<Credentials>>,
    viewer: Mutex<Option<Viewer>>,
    /// Held while recordings are collected, so that only one set is in memory at a time.
    turn: tokio::sync::Mutex<()>,
}

#[derive(Debug)]
struct Viewer {
    id: String,
    responder: ResponderThread,
}

impl ClusterReplay {
    /// Uses the node's certificate to ask the other members, if the cluster has certificates.
    pub(crate) fn new(credentials: Option<Arc<Credentials>>) -> Self {
        Self { credentials, ..Self::default() }
    }

    fn viewer(&self) -> MutexGuard<'_, Option<Viewer>> {
        self.viewer.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn responder_of(&self, id: &str) -> Option<ResponderThread> {
        self.viewer()
            .as_ref()
            .filter(|viewer| viewer.id == id)
            .map(|viewer| viewer.responder.clone())
    }

    /// Collects the recordings and begins to replay them.
    async fn open(
        &self,
        server: &NodeServer,
        id: &str,
        request: &ApiRequest,
    ) -> Result<(), String> {
        let _turn = self.turn.lock().await;
        if self.responder_of(id).is_some() {
            return Ok(());
        }
        *self.viewer() = None;
        let collected = self.collect(server, request).await?;
        // Decoding some megabytes here would delay the node's other clients.
        let decoded = spawn_blocking(|| collected.decode()).await.expect("decoding does not panic");
        let recording = decoded.map_err(|error| error.message)?;
        let make_responder = || {
            host_io::lower_priority();
            PlayResponder::with_recording(recording)
        };
        let responder = ResponderThread::start(|| Box::new(make_responder()), IDLE_TIMEOUT);
        *self.viewer() = Some(Viewer { id: id.to_owned(), responder });
        Ok(())
    }

    /// Fetches the recordings of all members, forwarding the viewer's credential to the other members.
    async fn collect(
        &self,
        server: &NodeServer,
        request: &ApiRequest,
    ) -> Result<CollectedRecordings, String> {
        let me: NodeId = server.node.me().node;
        let (own, others): (Vec<MemberAddress>, Vec<MemberAddress>) =
            members_of(&server.node.status().membership)
                .into_iter()
                .partition(|member| member.id == me);
        let entry = self.entry(request)?;
        let request_others = async {
            if others.is_empty() {
                return CollectedRecordings::default();
            }
            let addresses = others.iter().map(|member| member.address.clone()).collect();
            CollectedRecordings::request(
                &Cluster::new(addresses).with_connect_options(entry),
                others,
            )
            .await
        };
        // All recordings must end at about the same time. Under load they cover only seconds, so one that is taken
        // after the others have arrived shares few events with them.
        let (mut collected, bytes) = tokio::join!(request_others, server.node.last_inputs());
        let bytes = bytes
            .map_err(|_| "This node is stopping, so it cannot provide a recording.".to_owned())?;
        let name = server.name.clone();
        let own = own.into_iter().next().unwrap_or(MemberAddress {
            id: me,
            name,
            address: String::new(),
        });
        collected.add(own, bytes);
        Ok(collected)
    }

    fn entry(&self, request: &ApiRequest) -> Result<ConnectOptions, String> {
        let config = self.credentials.as_ref().map(|credentials| credentials.for_dialing());
        let entry = node_entry(config);
        match request.headers.get("authorization").and_then(|value| value.to_str().ok()) {
            Some(value) => entry.with_authorization(value).map_err(|error| error.to_string()),
            None => Ok(entry),
        }
    }
}

impl ReplayService for ClusterReplay {
    fn respond<'a>(
        &'a self,
        server: &'a NodeServer,
        viewer: &'a str,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<String, ApiError>> {
        Box::pin(async move {
            let text = String::from_utf8_lossy(&request.body).into_owned();
            if request.parse::<ReplayRequest>()?.ask == "recording"
                && let Err(error) = self.open(server, viewer, request).await
            {
                return Ok(PageError::json(&error));
            }
            Ok(match self.responder_of(viewer) {
                Some(responder) => responder.respond(text).await,
                None => PageError::json(
                    "this replay has ended, because a node serves only one viewer at a time; reload the page to \
                     see the latest events",
                ),
            })
        })
    }

    fn close(&self, viewer: &str) {
        self.viewer().take_if(|current| current.id == viewer);
    }
}
