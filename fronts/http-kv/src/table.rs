//! The routes of the key/value store. Those that every node has are in `front`.

use std::time::Duration;

use kv::{KEY_BYTES_MAX, LEASE_SECONDS_MAX, PAGE_ITEMS_MAX, VALUE_BYTES_MAX};

use super::{
    history::CHANGES_MAX,
    watch::{REVISION_MAX, WAIT_S_MAX, parse_wait},
};
use front::{
    BoxFuture, Front,
    api_request::ApiRequest,
    consistency::CONSISTENCY,
    error::ApiError,
    response,
    route::{
        self, BodySpec, COUNT, Field, ResponseSpec, Route, RouteMethod,
        Schema::{
            self, AnyOf, Array, Boolean, Enum, Integer, Map, Named, Nullable, Object, Pattern,
            Text, TextWithLength,
        },
    },
};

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

impl route::Action for Action {
    fn respond<'a>(
        &'static self,
        front: &'a Front,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(front, request, *self))
    }

    fn wait_time(&self, request: &ApiRequest) -> Result<Duration, ApiError> {
        match self {
            Self::Watch => parse_wait(request),
            _ => Ok(Duration::ZERO),
        }
    }
}

/// The routes.
pub const ROUTES: &[Route] = &[
    Route::new(RouteMethod::Post, "/kv", &Action::Put, "Write a pair")
        .body(&[
            Field::new("key", KEY, ""),
            Field::optional("value", TextWithLength(0, VALUE_BYTES_MAX as u32), ""),
            Field::optional("valueBase64", Text, "The value in base64, if it is not valid UTF-8."),
            EXPECT,
            Field::optional(
                "ttlSeconds",
                Nullable(&Integer(1, LEASE_SECONDS_MAX)),
                "The pair is deleted after this time, unless it is written again.",
            ),
            Field::optional(
                "keepLease",
                Boolean,
                "Instead of `ttlSeconds`: the pair stays on its lease. The status is 409 if it does not exist.",
            ),
        ])
        .responses(&[ResponseSpec::ok_with_revision(PAIR)]),
    Route::get("/kv/{+key}", &Action::Get, "Read a pair")
        .query(&[CONSISTENCY])
        .responses(&[ResponseSpec::ok_with_revision(PAIR)]),
    Route::new(RouteMethod::Delete, "/kv/{+key}", &Action::Delete, "Delete a pair")
        .body(&[EXPECT])
        .responses(&[ResponseSpec::ok_with_revision(DELETED)]),
    Route::new(
        RouteMethod::Delete,
        "/kv",
        &Action::DeleteAll,
        "Delete all pairs whose keys have a prefix",
    )
    .query(&[Field::new("prefix", Text, "The prefix of the keys; an empty one matches all.")])
    .responses(&[ResponseSpec::ok_with_revision(ALL_DELETED)]),
    Route::get("/kv", &Action::List, "List pairs in the order of their keys")
        .query(LIST_QUERY)
        .responses(&[ResponseSpec::ok(PAGE)]),
    Route::get("/keys", &Action::Keys, "List keys in order")
        .query(LIST_QUERY)
        .responses(&[ResponseSpec::ok(PAGE_OF_KEYS)]),
    Route::get("/history", &Action::History, "List the changes of a key, the latest first")
        .query(&[
            Field::optional("key", Text, "The key."),
            Field::optional("keyBase64", Text, "The key in base64, if it is not valid UTF-8."),
            Field::optional("limit", Integer(0, CHANGES_MAX), "The most changes on a page."),
            Field::optional(
                "before",
                Integer(0, REVISION_MAX),
                "Only changes before this revision: the `before` of the previous page.",
            ),
        ])
        .responses(&[ResponseSpec::ok(HISTORY)]),
    Route::get(
        "/watch",
        &Action::Watch,
        "Read the changes after a revision, or wait for the next one",
    )
    .query(&[
        Field::optional("key", Text, "Changes of this key."),
        Field::optional(
            "prefix",
            Text,
            "Changes of keys with this prefix. Without `key` and `prefix`, changes of all keys.",
        ),
        Field::optional(
            "after",
            Integer(0, REVISION_MAX),
            "Only changes after this revision. The default is the current one.",
        ),
        Field::optional("wait", Integer(0, WAIT_S_MAX), "How many seconds to wait for a change."),
    ])
    .responses(&[ResponseSpec::ok(CHANGES)])
    .refusals(&[410]),
    Route::new(RouteMethod::Post, "/values", &Action::PutValue, "Store an immutable value")
        .body(&[
            Field::optional("value", TextWithLength(0, VALUE_BYTES_MAX as u32), ""),
            Field::optional("valueBase64", Text, "The value in base64, if it is not valid UTF-8."),
        ])
        .responses(&[ResponseSpec::new(
            201,
            BodySpec::Json(Object(&[Field::new("key", DIGEST, "")])),
        )]),
    Route::get("/values/{key}", &Action::GetValue, "Read an immutable value")
        .query(&[CONSISTENCY])
        .responses(&[ResponseSpec::new(200, BodySpec::Bytes)]),
    Route::get("/debug", &Action::Debug, "The state of this node, for learning")
        .responses(&[ResponseSpec::ok(DEBUG)]),
];

/// Query parameters that select a page of a list.
const LIST_QUERY: &[Field] = &[
    Field::optional("prefix", Text, "The prefix of the keys."),
    Field::optional(
        "limit",
        Integer(1, PAGE_ITEMS_MAX as u64),
        "The most pairs on a page. The default is 100.",
    ),
    Field::optional("after", Text, "The page begins after this key."),
    Field::optional("afterBase64", Text, "The same in base64, if that key is not valid UTF-8."),
    CONSISTENCY,
];

/// The SHA-256 of a value.
const DIGEST: Schema = Pattern("^[0-9a-f]{64}$");

const KEY: Schema = TextWithLength(1, KEY_BYTES_MAX as u32);

const EXPECT: Field = Field::optional(
    "expect",
    Nullable(&AnyOf(&[Text, Object(&[Field::new("revision", COUNT, "")])])),
    "The condition for the write: null if the key must not exist, a string if its value must be equal, or the revision \
     that must have written it last.",
);

const KEY_BASE64: Field = Field::optional(
    "keyBase64",
    Text,
    "The key in base64, if it is not valid UTF-8; `key` is then an approximation.",
);
const VALUE_BASE64: Field = Field::optional(
    "valueBase64",
    Text,
    "The value in base64, if it is not valid UTF-8; `value` is then an approximation.",
);

const PAIR: Schema = Named(
    "Pair",
    &Object(&[
        Field::new("key", Text, ""),
        KEY_BASE64,
        Field::new("value", Text, ""),
        VALUE_BASE64,
    ]),
);

const DELETED: Schema = Object(&[
    Field::new("key", Text, ""),
    Field::new("deleted", Boolean, "Whether the key existed."),
]);

const ALL_DELETED: Schema = Object(&[
    Field::new("prefix", Text, ""),
    Field::new("deleted", COUNT, "How many pairs were deleted."),
]);

const CHANGES: Schema = Object(&[
    Field::new(
        "events",
        Array(&Object(&[
            Field::new("type", Enum(&["put", "delete"]), ""),
            Field::new("key", Text, ""),
            KEY_BASE64,
            Field::optional("value", Text, "The new value."),
            VALUE_BASE64,
            Field::new("revision", COUNT, "The revision of the change."),
        ])),
        "In order; empty if nothing changed in time.",
    ),
    Field::new("after", COUNT, "The `after` for the next request."),
]);

const HISTORY: Schema = Object(&[
    Field::new("key", Text, ""),
    KEY_BASE64,
    Field::new(
        "changes",
        Array(&Object(&[
            Field::new("type", Enum(&["put", "delete"]), ""),
            Field::new("revision", COUNT, "The revision of the change."),
            Field::optional("value", Text, "The new value."),
            VALUE_BASE64,
            Field::optional(
                "version",
                COUNT,
                "How often the pair was written since it was created.",
            ),
            Field::optional(
                "ttlSeconds",
                COUNT,
                "The pair is deleted after this time, unless it is written again or its lease is kept alive.",
            ),
        ])),
        "The first one has the present value, unless the pair was deleted.",
    ),
    Field::new(
        "before",
        Nullable(&COUNT),
        "The `before` for the next page; null on the last page.",
    ),
    Field::new(
        "compacted",
        Nullable(&COUNT),
        "Changes up to this revision may be missing, because they were compacted.",
    ),
]);

const PAGE: Schema = Object(&[
    Field::new(
        "items",
        Array(&Object(&[
            Field::new("key", Text, ""),
            KEY_BASE64,
            Field::new("value", Text, ""),
            VALUE_BASE64,
            Field::new("revision", COUNT, "The revision that wrote it last."),
            Field::new("version", COUNT, "How often it was written since it was created."),
            Field::new("valueBytes", COUNT, "The length of the value."),
        ])),
        "",
    ),
    NEXT_PAGE,
    NEXT_PAGE_BASE64,
]);

const PAGE_OF_KEYS: Schema = Object(&[
    Field::new(
        "items",
        Array(&Object(&[
            Field::new("key", Text, ""),
            KEY_BASE64,
            Field::new("revision", COUNT, "The revision that wrote it last."),
            Field::new("version", COUNT, "How often it was written since it was created."),
            Field::new("valueBytes", COUNT, "The length of the value."),
        ])),
        "",
    ),
    NEXT_PAGE,
    NEXT_PAGE_BASE64,
]);

const NEXT_PAGE: Field =
    Field::new("after", Nullable(&Text), "The `after` for the next page; null on the last page.");
const NEXT_PAGE_BASE64: Field =
    Field::optional("afterBase64", Text, "The same in base64, if that key is not valid UTF-8.");

const DEBUG: Schema = Object(&[
    Field::new("nodeId", Text, ""),
    Field::new("state", Enum(&["follower", "candidate", "leader"]), ""),
    Field::new("term", COUNT, ""),
    Field::new("leaderId", Nullable(&Text), ""),
    Field::new("logLength", COUNT, ""),
    Field::new("commitIndex", COUNT, ""),
    Field::new("stateMachine", Map(&Text), "The first pairs in this node's tables."),
]);
