//! Receives a snapshot over the API of etcd, from a node of the key/value store or from etcd itself.

use std::{io::Write, time::Duration};

use client::Login;
use command::exit::{CommandError, CommandResult, Exit};
use etcd_messages::etcdserverpb::{
    AuthenticateRequest, RangeRequest, SnapshotRequest, auth_client::AuthClient,
    kv_client::KvClient, maintenance_client::MaintenanceClient,
};
use tokio::time::timeout;
use tonic::{
    Code, Request, Status,
    metadata::{Ascii, MetadataValue},
    transport::Channel,
};

use super::{grpc, live::Node, output::Output};

/// How long a chunk may take, provided that the node still responds to other requests. The node reads the whole store
/// before it sends the first chunk.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(3600);

/// Writes the node's snapshot to `output`.
pub(super) async fn receive(
    node: Node<'_>,
    is_stale: bool,
    output: &mut Output,
) -> CommandResult<()> {
    let to_error = |status: Status| node_error(node, &status);
    let entry = node.cluster.connect_options();
    let wait = node.cluster.timeout();
    let channel = grpc::channel(node.address, entry, wait).await;
    let channel = channel.map_err(|error| node.unreachable(&error.to_string()))?;
    let token = match entry.login() {
        Some(login) => Some(token(&channel, login).await.map_err(to_error)?),
        None => None,
    };
    if !is_stale {
        let mut kv = KvClient::new(channel.clone());
        let read = timeout(wait, kv.range(with_token(&token, cheap_read()))).await;
        read.map_err(|_| node.unavailable("the request timed out"))?.map_err(to_error)?;
    }
    let mut maintenance = MaintenanceClient::new(channel);
    let response = maintenance.snapshot(with_token(&token, SnapshotRequest::default())).await;
    let mut chunks = response.map_err(to_error)?.into_inner();
    let mut extra_time = CHUNK_TIMEOUT;
    loop {
        match timeout(wait, chunks.message()).await {
            Ok(chunk) => {
                let Some(chunk) = chunk.map_err(to_error)? else { return Ok(()) };
                extra_time = CHUNK_TIMEOUT;
                output.meter.total_bytes = output.meter.total_bytes.max(chunk.remaining_bytes);
                output.write_all(&chunk.blob).map_err(|error| output.error(&error))?;
            }
            Err(_) if extra_time >= wait && node.probe(wait).await.is_some() => extra_time -= wait,
            Err(_) => return Err(node.unavailable("the transfer of the snapshot stalled")),
        }
    }
}

type Token = MetadataValue<Ascii>;

async fn token(channel: &Channel, login: &Login) -> Result<Token, Status> {
    let name = login.user.clone();
    let password = login.password.clone();
    let request = AuthenticateRequest { name, password };
    let response = AuthClient::new(channel.clone()).authenticate(request).await?;
    response.into_inner().token.parse().map_err(|_| Status::internal("the token is not text"))
}

fn with_token<T>(token: &Option<Token>, message: T) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(token) = token {
        request.metadata_mut().insert("authorization", token.clone());
    }
    request
}

/// A small linearizable read. Once it returns, the node has applied every write that was acknowledged before the read.
fn cheap_read() -> RangeRequest {
    RangeRequest { key: vec![0].into(), count_only: true, ..RangeRequest::default() }
}

fn node_error(node: Node<'_>, status: &Status) -> CommandError {
    let address = node.address;
    let reason = status.message();
    match status.code() {
        Code::Unavailable | Code::DeadlineExceeded => node.unavailable(reason),
        Code::PermissionDenied | Code::InvalidArgument | Code::Unauthenticated => {
            node.refused(reason)
        }
        Code::Unimplemented => CommandError::usage(format!(
            "The server at {address} is not a node of the key/value store."
        )),
        _ => CommandError::new(
            Exit::InternalError,
            format!("{address} cannot deliver a backup: {reason}."),
        ),
    }
}
