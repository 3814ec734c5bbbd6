//! The chat's HTTP routes, besides those common to all nodes. They serve public rooms, and the rooms of the nickname
//! that a request authenticates as, by password or token.

use api::chat::{Messages, MessagesQuery, RoomMembers, RoomMembersQuery, Rooms, RoomsQuery};
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, Route},
};
use system_access::chat::ChatServer;

use crate::history;

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Rooms,
    Messages,
    Members,
}

impl route::Action<ChatServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a ChatServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        match self {
            Self::Rooms => Box::pin(history::rooms(server, request)),
            Self::Messages => Box::pin(history::messages(server, request)),
            Self::Members => Box::pin(history::members(server, request)),
        }
    }
}

/// The routes.
pub const ROUTES: &[Route<ChatServer>] = &[
    Route::get("/rooms", &Action::Rooms, "List the rooms that you may enter")
        .query::<RoomsQuery>()
        .returns::<Rooms>(),
    Route::get("/rooms/{room}/messages", &Action::Messages, "Read the messages of a room")
        .query::<MessagesQuery>()
        .returns::<Messages>(),
    Route::get("/rooms/{room}/members", &Action::Members, "List who is in a room")
        .query::<RoomMembersQuery>()
        .returns::<RoomMembers>(),
];
