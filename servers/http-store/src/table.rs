//! The store's HTTP routes, besides those that every node has.

use api::store::{
    Accepted, ChangeQuery, Changed, DeleteQuery, Entries, EntriesQuery, EntryQuery, Expiry,
    GetQuery, KeyNames, NamesQuery, PutQuery, RemoveItem, Removed, StoredValue, ValuePart,
    WriteItem, Written,
};
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, ResponseSpec, Route, RouteMethod},
};
use system_access::store::StoreServer;

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Get,
    Put,
    Delete,
    Keys,
    Entries,
    Entry,
    WriteItem,
    RemoveItem,
    Expire,
}

impl route::Action<StoreServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a StoreServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(server, request, *self))
    }
}

/// The routes of the store.
pub const ROUTES: &[Route<StoreServer>] = &[
    Route::get("/key/{+key}", &Action::Get, "Read a value")
        .query::<GetQuery>()
        .responses(&[ResponseSpec::with_revision::<StoredValue>()]),
    Route::new(RouteMethod::Put, "/key/{+key}", &Action::Put, "Write any JSON value")
        .query::<PutQuery>()
        .responses(&[ResponseSpec::with_revision::<Written>(), ResponseSpec::json::<Accepted>(202)])
        .refusals(&[409, 504]),
    Route::new(RouteMethod::Delete, "/key/{+key}", &Action::Delete, "Delete a key")
        .query::<DeleteQuery>()
        .responses(&[ResponseSpec::json::<Removed>(200), ResponseSpec::json::<Accepted>(202)])
        .refusals(&[409, 504]),
    Route::get("/keys", &Action::Keys, "List keys in the order of their last write")
        .query::<NamesQuery>()
        .returns::<KeyNames>(),
    Route::get("/entries", &Action::Entries, "List keys with their types and sizes, page by page")
        .query::<EntriesQuery>()
        .returns::<Entries>(),
    Route::get("/entry", &Action::Entry, "Read a part of a value of any type")
        .query::<EntryQuery>()
        .returns::<ValuePart>(),
    Route::new(
        RouteMethod::Put,
        "/entry",
        &Action::WriteItem,
        "Write a string, or an item of another type",
    )
    .query::<ChangeQuery>()
    .body::<WriteItem>()
    .returns::<Changed>()
    .refusals(&[409, 504]),
    Route::new(
        RouteMethod::Delete,
        "/entry",
        &Action::RemoveItem,
        "Remove an item, or the whole key if the request has no body",
    )
    .query::<ChangeQuery>()
    .body::<RemoveItem>()
    .returns::<Changed>()
    .refusals(&[409, 504]),
    Route::new(
        RouteMethod::Post,
        "/entry/expire",
        &Action::Expire,
        "Set the time to live of a key",
    )
    .query::<ChangeQuery>()
    .body::<Expiry>()
    .returns::<Changed>()
    .refusals(&[409, 504]),
];
