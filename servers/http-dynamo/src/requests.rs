//! Reads, changes and deletions.

use api::dynamo::{
    Content, CounterReply, Deletion, DeletionReply, MapReply, RegisterReply, RespondingNode,
    SetReply,
};
use bytes::Bytes;
use dynamo::{Change, Context, Key, Kind, Object, Participant, Quorum, Request, Response, Status};
use framework::{access::Access, api_request::ApiRequest, error::ApiError, response::ApiResponse};
use hyper::{StatusCode, header::HeaderValue};

use super::{
    KEY_BYTES_MAX, VALUE_BYTES_MAX, change, context,
    quorum::Quorums,
    service::{LeaderlessStore, MAY_APPEAR_LATER, check_access},
    value,
};
use crate::DynamoServer;

/// The nodes that took part in a request, and the data that they hold.
struct Outcome {
    object: Option<Object>,
    nodes: Vec<RespondingNode>,
}

/// `GET /key/{key}`, and the corresponding routes for the other kinds of values.
pub(super) async fn get(
    server: &DynamoServer,
    request: &ApiRequest,
    kind: Kind,
) -> Result<ApiResponse, ApiError> {
    let key = key_of(request, kind)?;
    check_access(server, request, &key, Access::Read).await?;
    let store = &*server.system;
    let quorum = Quorums::of(&request.query, &store.node.status())?.read;
    let outcome = execute(store, Request::Read { key: key.clone(), quorum }, quorum).await?;
    let context = outcome.object.as_ref().map(|object| context::encode(&key, &object.context()));
    let found = outcome.object.as_ref().filter(|object| !object.is_tombstone());
    let Some(found) = found else {
        let message = format!("There is no {kind} {:?}.", request.path_parameter);
        let error = ApiError::new(StatusCode::NOT_FOUND, "not_found", message).with(|body| {
            body.key = Some(request.path_parameter.clone());
            body.context = Some(context.clone());
            body.nodes = Some(outcome.nodes);
        });
        return Ok(with_context(error.into_api_response(), context));
    };
    Ok(respond(&key, value::describe(&found.value), context, outcome.nodes))
}

/// `PUT /key/{key}`, and `POST` for the other kinds.
pub(super) async fn change(
    server: &DynamoServer,
    request: &ApiRequest,
    kind: Kind,
) -> Result<ApiResponse, ApiError> {
    let body = request.object();
    // The context does not count towards the size limit: however long it is, the client must be able to replace what it
    // has read.
    let context = body.as_ref().ok().and_then(|body| body.get("context")?.as_str());
    if request.body.len() > VALUE_BYTES_MAX + context.map_or(0, str::len) {
        let message = "The change is larger than 256 KiB. Divide the value among several keys.";
        return Err(ApiError::too_large("value_too_large", message).with_limit(VALUE_BYTES_MAX));
    }
    let (change, context) = change::parse(kind, body?)?;
    let (key, _, outcome) = make(server, request, context, kind, change).await?;
    let object = if may_read(server, request, &key).await { outcome.object.as_ref() } else { None };
    let value = object.map(|object| value::describe(&object.value));
    let context = object.map(|object| context::encode(&key, &object.context()));
    Ok(respond(&key, value.unwrap_or_default(), context, outcome.nodes))
}

/// `DELETE /key/{key}`, and the corresponding routes for the other kinds of values.
pub(super) async fn delete(
    server: &DynamoServer,
    request: &ApiRequest,
    kind: Kind,
) -> Result<ApiResponse, ApiError> {
    let Deletion { context } = request.parse_or(|_| context::invalid_context())?;
    let (key, seen, outcome) = make(server, request, context, kind, Change::Delete).await?;
    // Updates that the client has not seen survive the deletion.
    let is_deleted = outcome.object.as_ref().is_none_or(Object::is_tombstone);
    // The response does not show the surviving updates, so its context must not cover them, or the next write would
    // replace them.
    let seen = if is_deleted { outcome.object.as_ref().map(Object::context) } else { seen };
    let may_read = may_read(server, request, &key).await;
    let context = if may_read { seen.map(|seen| context::encode(&key, &seen)) } else { None };
    let reply = DeletionReply {
        key: api::text(&key.name),
        deleted: is_deleted,
        context,
        nodes: outcome.nodes,
    };
    Ok(with_context(ApiResponse::ok(&reply), reply.context))
}

/// True if the response to a change may reveal the key's content. The causal context counts as content, because it
/// contains the totals of counters.
async fn may_read(server: &DynamoServer, request: &ApiRequest, key: &Key) -> bool {
    check_access(server, request, key, Access::Read).await.is_ok()
}

async fn make(
    server: &DynamoServer,
    request: &ApiRequest,
    context: Option<String>,
    kind: Kind,
    change: Change,
) -> Result<(Key, Option<Context>, Outcome), ApiError> {
    let key = key_of(request, kind)?;
    check_access(server, request, &key, Access::Write).await?;
    let store = &*server.system;
    let seen = context::of_request(request, context.as_deref(), &key)?;
    let quorum = Quorums::of(&request.query, &store.node.status())?.write;
    let request = Request::Change { key: key.clone(), change, seen: seen.clone(), quorum };
    let outcome = execute(store, request, quorum).await?;
    Ok((key, seen, outcome))
}

fn key_of(request: &ApiRequest, kind: Kind) -> Result<Key, ApiError> {
    let name = request.path_parameter.as_bytes();
    match name.len() {
        0 => Err(ApiError::bad_request("bad_key", "The key is empty. Add it to the path.")),
        1..=KEY_BYTES_MAX => Ok(Key { kind, name: Bytes::copy_from_slice(name) }),
        _ => Err(ApiError::too_large("key_too_large", "The key is longer than 4 KiB.")
            .with_limit(KEY_BYTES_MAX)),
    }
}

async fn execute(
    store: &LeaderlessStore,
    request: Request,
    quorum: Quorum,
) -> Result<Outcome, ApiError> {
    let is_read = matches!(request, Request::Read { .. });
    let response = store.request(request).await?;
    let status = store.node.status();
    match response {
        Response::Done { object, nodes } => {
            object.iter().for_each(|object| store.objects.record(object));
            Ok(Outcome { object, nodes: describe_nodes(&status, &nodes) })
        }
        Response::TooFewNodes { needed, nodes } => {
            let answered = nodes.iter().filter(|node| node.is_replica || !quorum.is_strict).count();
            let advice = if is_read {
                "Try again, or read from fewer nodes with a smaller r.".to_owned()
            } else {
                format!("{MAY_APPEAR_LATER} With a smaller w, fewer nodes are enough.")
            };
            let message = format!("{answered} of the {needed} needed nodes responded. {advice}");
            Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, "too_few_nodes", message).with(
                |body| {
                    body.answered = Some(answered);
                    body.needed = Some(needed);
                    body.nodes = Some(describe_nodes(&status, &nodes));
                },
            ))
        }
        Response::Listed(_) => panic!("only a listing ends with a page"),
        Response::TooLarge(bytes_max) => {
            let message = format!(
                "Not done: the key would hold more than {} KiB. If it has siblings, read them, and replace them by \
                 writing one value with the context of that read. Otherwise remove something, or use several keys.",
                bytes_max / 1024
            );
            Err(ApiError::too_large("object_too_large", message).with_limit(bytes_max as usize))
        }
    }
}

/// The nodes that took part, and how old the version of each one was.
fn describe_nodes(status: &Status, nodes: &[Participant]) -> Vec<RespondingNode> {
    let now_ms = host_io::wall_ms();
    let describe = |participant: &Participant| {
        let member = status.members.iter().find(|member| member.node == participant.node);
        let name =
            member.map_or_else(|| participant.node.to_string(), |member| member.name.clone());
        // 0 stands for a node without a version.
        let changed_ms = Some(participant.changed_ms).filter(|changed_ms| *changed_ms > 0);
        let version_age_ms = changed_ms.map(|changed_ms| now_ms.saturating_sub(changed_ms));
        RespondingNode { name, replica: participant.is_replica, version_age_ms }
    };
    nodes.iter().map(describe).collect()
}

fn respond(
    key: &Key,
    content: Content,
    context: Option<String>,
    nodes: Vec<RespondingNode>,
) -> ApiResponse {
    let Content { value, value_base64, siblings, elements, fields } = content;
    let kind = key.kind;
    let key = api::text(&key.name);
    let header = context.clone();
    let response = match kind {
        Kind::Register => {
            ApiResponse::ok(&RegisterReply { key, value, value_base64, siblings, context, nodes })
        }
        Kind::Counter => ApiResponse::ok(&CounterReply { key, value, context, nodes }),
        Kind::Set => ApiResponse::ok(&SetReply { key, elements, context, nodes }),
        Kind::Map => ApiResponse::ok(&MapReply { key, fields, context, nodes }),
    };
    with_context(response, header)
}

/// Adds the header with the context.
fn with_context(response: ApiResponse, context: Option<String>) -> ApiResponse {
    let Some(context) = context.filter(|context| context.len() <= context::HEADER_BYTES_MAX) else {
        return response;
    };
    let context = HeaderValue::try_from(context).expect("base64 is a valid header value");
    response.header(context::CONTEXT_HEADER, context)
}
