//! The routes of the store. Those that every node has are in `framework`.

use api::dynamo::{
    Bucket, BucketChange, CounterChange, CounterReply, Deletion, DeletionReply, JoiningMember,
    LeaveQuery, Listing, ListingQuery, MapChange, MapReply, PartitionHashes, QuorumQuery,
    RegisterChange, RegisterReply, RingQuery, RingState, SetChange, SetReply, StoreMember,
    StoreMembers, StoreStatus,
};
use dynamo::Kind;
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, Route, RouteMethod},
};

use super::{listing, members, requests, ring, status};
use crate::DynamoServer;

/// The handler of a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Get(Kind),
    Change(Kind),
    Delete(Kind),
    List,
    Status,
    Ring,
    Hashes,
    Members,
    AddMember,
    RemoveMember,
    SetBucket,
}

impl route::Action<DynamoServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a DynamoServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(async move {
            match *self {
                Self::Get(kind) => requests::get(server, request, kind).await,
                Self::Change(kind) => requests::change(server, request, kind).await,
                Self::Delete(kind) => requests::delete(server, request, kind).await,
                Self::List => listing::list(server, request).await,
                Self::Status => Ok(status::status(server)),
                Self::Ring => ring::ring(server, request),
                Self::Hashes => ring::hashes(server).await,
                Self::Members => Ok(members::list(server)),
                Self::AddMember => members::add(server, request).await,
                Self::RemoveMember => members::remove(server, request).await,
                Self::SetBucket => members::set_bucket(server, request).await,
            }
        })
    }

    fn is_node_info(&self) -> bool {
        matches!(self, Self::Status | Self::Ring | Self::Members)
    }

    fn requires_root(&self) -> bool {
        matches!(self, Self::Hashes | Self::AddMember | Self::RemoveMember | Self::SetBucket)
    }

    /// No node has seen all earlier requests, so no node can tell whether a request is a retry.
    fn has_session(&self) -> bool {
        false
    }
}

/// The routes.
pub const ROUTES: &[Route<DynamoServer>] = &[
    Route::get("/key/{+key}", &Action::Get(Kind::Register), "Read a value, or its siblings")
        .query::<QuorumQuery>()
        .returns::<RegisterReply>(),
    Route::new(RouteMethod::Put, "/key/{+key}", &Action::Change(Kind::Register), "Write a value")
        .query::<QuorumQuery>()
        .body::<RegisterChange>()
        .returns::<RegisterReply>(),
    delete("/key/{+key}", &Action::Delete(Kind::Register), "Delete a value"),
    Route::get("/counter/{+key}", &Action::Get(Kind::Counter), "Read a counter")
        .query::<QuorumQuery>()
        .returns::<CounterReply>(),
    change("/counter/{+key}", &Action::Change(Kind::Counter), "Add to a counter")
        .body::<CounterChange>()
        .returns::<CounterReply>(),
    delete("/counter/{+key}", &Action::Delete(Kind::Counter), "Delete a counter"),
    Route::get("/set/{+key}", &Action::Get(Kind::Set), "Read a set")
        .query::<QuorumQuery>()
        .returns::<SetReply>(),
    change("/set/{+key}", &Action::Change(Kind::Set), "Insert or remove elements of a set")
        .body::<SetChange>()
        .returns::<SetReply>(),
    delete("/set/{+key}", &Action::Delete(Kind::Set), "Delete a set"),
    Route::get("/map/{+key}", &Action::Get(Kind::Map), "Read a map, such as a shopping cart")
        .query::<QuorumQuery>()
        .returns::<MapReply>(),
    change("/map/{+key}", &Action::Change(Kind::Map), "Change fields of a map")
        .body::<MapChange>()
        .returns::<MapReply>(),
    delete("/map/{+key}", &Action::Delete(Kind::Map), "Delete a map"),
    Route::get("/keys", &Action::List, "List the keys with a prefix, in pages")
        .query::<ListingQuery>()
        .returns::<Listing>(),
    Route::get("/status", &Action::Status, "Show the status of this node and its cluster")
        .returns::<StoreStatus>(),
    Route::get("/ring", &Action::Ring, "Show which node stores what")
        .query::<RingQuery>()
        .returns::<RingState>()
        .refusals(&[404]),
    Route::get("/hashes", &Action::Hashes, "Show the hash of each partition on this node")
        .returns::<PartitionHashes>(),
    Route::get("/members", &Action::Members, "List the members").returns::<StoreMembers>(),
    Route::new(RouteMethod::Post, "/members", &Action::AddMember, "Let a node join")
        .body::<JoiningMember>()
        .returns::<StoreMember>()
        .refusals(&[404]),
    Route::new(RouteMethod::Delete, "/members/{member}", &Action::RemoveMember, "Let a node leave")
        .query::<LeaveQuery>()
        .returns::<StoreMember>()
        .refusals(&[404, 409]),
    Route::new(RouteMethod::Put, "/bucket/{+bucket}", &Action::SetBucket, "Change a bucket")
        .body::<BucketChange>()
        .returns::<Bucket>(),
];

const fn change(
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<DynamoServer> {
    Route::new(RouteMethod::Post, path, action, about).query::<QuorumQuery>()
}

const fn delete(
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<DynamoServer> {
    Route::new(RouteMethod::Delete, path, action, about)
        .query::<QuorumQuery>()
        .body::<Deletion>()
        .returns::<DeletionReply>()
}
