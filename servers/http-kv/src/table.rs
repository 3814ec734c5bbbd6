//! The routes of the key/value store. Those that every node has are in `framework`.

use std::time::Duration;

use super::watch::parse_wait;
use api::kv::{
    DebugState, DeletePair, DeletedPair, DeletedPairs, Events, HistoryQuery, KeyHistory, KeyPage,
    Pair, PairPage, PairsQuery, PrefixQuery, PutPair, PutValue, ValueKey, WatchQuery,
};
use api::node::ReadQuery;
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, BodySpec, ResponseSpec, Route, RouteMethod},
};
use system_access::kv::KvServer;

/// The handler of a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Put,
    Get,
    Delete,
    DeleteAll,
    List,
    Keys,
    History,
    Watch,
    PutValue,
    GetValue,
    Debug,
}

impl route::Action<KvServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a KvServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(server, request, *self))
    }

    fn wait_time(&self, request: &ApiRequest) -> Result<Duration, ApiError> {
        match self {
            Self::Watch => parse_wait(request),
            _ => Ok(Duration::ZERO),
        }
    }
}

/// The routes.
pub const ROUTES: &[Route<KvServer>] = &[
    Route::new(RouteMethod::Post, "/kv", &Action::Put, "Write a pair")
        .body::<PutPair>()
        .responses(&[ResponseSpec::with_revision::<Pair>()]),
    Route::get("/kv/{+key}", &Action::Get, "Read a pair")
        .query::<ReadQuery>()
        .responses(&[ResponseSpec::with_revision::<Pair>()]),
    Route::new(RouteMethod::Delete, "/kv/{+key}", &Action::Delete, "Delete a pair")
        .body::<DeletePair>()
        .responses(&[ResponseSpec::with_revision::<DeletedPair>()]),
    Route::new(
        RouteMethod::Delete,
        "/kv",
        &Action::DeleteAll,
        "Delete all pairs whose keys have a prefix",
    )
    .query::<PrefixQuery>()
    .responses(&[ResponseSpec::with_revision::<DeletedPairs>()]),
    Route::get("/kv", &Action::List, "List pairs in the order of their keys")
        .query::<PairsQuery>()
        .returns::<PairPage>(),
    Route::get("/keys", &Action::Keys, "List keys in order")
        .query::<PairsQuery>()
        .returns::<KeyPage>(),
    Route::get("/history", &Action::History, "List the changes of a key, the latest first")
        .query::<HistoryQuery>()
        .returns::<KeyHistory>(),
    Route::get(
        "/watch",
        &Action::Watch,
        "Read the changes after a revision, or wait for the next one",
    )
    .query::<WatchQuery>()
    .returns::<Events>()
    .refusals(&[410]),
    Route::new(RouteMethod::Post, "/values", &Action::PutValue, "Store an immutable value")
        .body::<PutValue>()
        .responses(&[ResponseSpec::json::<ValueKey>(201)]),
    Route::get("/values/{key}", &Action::GetValue, "Read an immutable value")
        .query::<ReadQuery>()
        .responses(&[ResponseSpec::new(200, BodySpec::Bytes)]),
    Route::get("/debug", &Action::Debug, "The state of this node, for learning")
        .returns::<DebugState>(),
];
