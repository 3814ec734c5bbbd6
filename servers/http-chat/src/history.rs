//! `GET /rooms`, and the members and the history of a room. Authenticated clients also see their private rooms.

use api::chat::{Messages, MessagesQuery, RoomMembers, RoomMembersQuery, Rooms, RoomsQuery};
use bytes::Bytes;
use chat::{Query, Response, names::casefold, query::HistoryRange};
use framework::{
    access, api_request::ApiRequest, consistency::read_view, error::ApiError, response,
};
use system_access::chat::ChatServer;
use system_access::chat::errors::unexpected_response;
use system_access::chat::{epoch_id, secret_rooms, text};

use crate::json::{message_json, room_summary};

use crate::websocket::user_json;

/// The default limit on the number of members in a response.
const MEMBERS: usize = 100;

/// The nickname of a client that sends a password or a token; empty for others.
async fn nickname(server: &ChatServer, request: &ApiRequest) -> Result<Bytes, ApiError> {
    let caller = access::authenticate(server, request).await?;
    Ok(caller.map_or_else(Bytes::new, |caller| Bytes::from(caller.user)))
}

/// Runs a query on a blocking thread.
async fn run_query(
    server: &ChatServer,
    request: &ApiRequest,
    query: Query,
) -> Result<Response, ApiError> {
    let view = read_view(server, request).await?;
    let service = server.system.service.clone();
    let read = move || match &query {
        Query::History { room, user, .. } | Query::Users { room, user } => {
            service.query_room(&view, &query, secret_rooms::check_caller(&view, room, user))
        }
        _ => system_access::chat::run_query(&view, &query),
    };
    server.response_memory.read_page(read).await
}

pub(crate) async fn rooms(
    server: &ChatServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let RoomsQuery { after, limit, .. } = request.query.read()?;
    let after = casefold(after.unwrap_or_default().as_bytes());
    let user = nickname(server, request).await?;
    let query = Query::Rooms { user, after, limit: limit.unwrap_or_default().0 as u32 };
    match run_query(server, request, query).await? {
        Response::Rooms { rooms, more } => {
            let rooms = rooms.iter().map(room_summary).collect();
            Ok(response::ApiResponse::ok(&Rooms { rooms, more }))
        }
        response => Err(unexpected_response(&response)),
    }
}

pub(crate) async fn messages(
    server: &ChatServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let room = casefold(request.path_parameter.as_bytes());
    let MessagesQuery { after, before, limit, .. } = request.query.read()?;
    let range = match (after, before) {
        (Some(_), Some(_)) => {
            return Err(ApiError::bad_request(
                "bad_query",
                "Give \"after\" or \"before\", not both.",
            ));
        }
        (Some(after), None) => HistoryRange::After(after),
        (None, before) => HistoryRange::Before(before.unwrap_or(u64::MAX)),
    };
    let user = nickname(server, request).await?;
    let query = Query::History {
        room: room.clone(),
        user: user.clone(),
        range,
        limit: limit.unwrap_or_default().0 as u32,
    };
    match run_query(server, request, query).await? {
        Response::Page(page) => {
            let lines = page.messages.iter();
            let messages = lines
                .map(|(number, line)| {
                    message_json(server.cluster, &room, page.epoch, *number, line, &user)
                })
                .collect();
            Ok(response::ApiResponse::ok(&Messages {
                room: text(&room),
                epoch: epoch_id(server.cluster, page.epoch),
                first: page.first,
                last: page.last,
                messages,
            }))
        }
        response => Err(unexpected_response(&response)),
    }
}

/// `GET /rooms/{room}/members`: who is in a room.
pub(crate) async fn members(
    server: &ChatServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let room = casefold(request.path_parameter.as_bytes());
    let user = nickname(server, request).await?;
    let limit = request.query.read::<RoomMembersQuery>()?.limit.unwrap_or_default().0 as usize;
    let limit = if limit == 0 { MEMBERS } else { limit };
    match run_query(server, request, Query::Users { room: room.clone(), user }).await? {
        Response::Users(users) => {
            let members = users.iter().take(limit);
            let members = members
                .map(|member| user_json(&member.user, Some(member.status), member.since_ms))
                .collect();
            Ok(response::ApiResponse::ok(&RoomMembers {
                room: text(&room),
                members,
                total: users.len() as u64,
            }))
        }
        response => Err(unexpected_response(&response)),
    }
}
