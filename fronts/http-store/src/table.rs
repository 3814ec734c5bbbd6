//! The store's HTTP routes, besides those that every node has.

use front::{
    BoxFuture, Front,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{
        self, BodySpec, COUNT, Field, ResponseSpec, Route, RouteMethod,
        Schema::{
            self, Any, Array, Boolean, Enum, Integer, IntegerText, Nullable, Object, Pattern, Text,
        },
    },
};

use store::DATABASES;

use super::{edit::POSITION_MAX, entries::PAGE_MAX, part::Cursor};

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

impl route::Action for Action {
    fn respond<'a>(
        &'static self,
        front: &'a Front,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(front, request, *self))
    }
}

/// The longest time to live, in seconds: about a hundred years.
pub(super) const SECONDS_MAX: u64 = 3_200_000_000;

/// The routes of the store.
pub const ROUTES: &[Route] = &[
    Route::get("/key/{+key}", &Action::Get, "Read a value")
        .query(&[CONSISTENCY, FORWARD])
        .responses(&[ResponseSpec::ok_with_revision(PAIR)]),
    Route::new(RouteMethod::Put, "/key/{+key}", &Action::Put, "Write a value, any JSON")
        .query(&[
            Field::optional("ttlSeconds", Integer(1, SECONDS_MAX), "When the key expires."),
            EXPECT,
            ACK,
            FORWARD,
        ])
        .responses(&[ResponseSpec::ok_with_revision(WRITTEN), ACCEPTED])
        .refusals(&[409, 504]),
    Route::new(RouteMethod::Delete, "/key/{+key}", &Action::Delete, "Delete a key")
        .query(&[EXPECT, ACK, FORWARD])
        .responses(&[ResponseSpec::ok(REMOVED), ACCEPTED])
        .refusals(&[409, 504]),
    Route::get("/keys", &Action::Keys, "List keys in the order of their last write")
        .query(&[
            Field::optional(
                "pattern",
                Text,
                "Only keys that match this glob pattern, such as user:*",
            ),
            CONSISTENCY,
            FORWARD,
        ])
        .responses(&[ResponseSpec::ok(NAMES)]),
    Route::get("/entries", &Action::Entries, "List keys with their types and sizes, page by page")
        .query(&[
            Field::optional("pattern", Text, "Only keys that match this glob pattern."),
            Field::optional("type", TYPES, "Only keys with values of this type."),
            DATABASE,
            LIMIT,
            Field::optional("after", IntegerText, "The `after` of the previous page."),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(Object(&[
            Field::new(
                "keys",
                Array(&Object(ENTRY)),
                "Those that you may read. A page may have fewer keys than the limit, even none.",
            ),
            NEXT,
            Field::new(
                "total",
                COUNT,
                "The number of all keys if you may read all of them; otherwise of those on this page.",
            ),
            Field::new("countsAll", Boolean, "True if `total` is the number of all keys."),
            Field::optional("databases", Array(&COUNT), "Keys in each database, if you may read all keys."),
        ]))]),
    Route::get("/entry", &Action::Entry, "Read a part of a value of any type")
        .query(&[
            KEY_PARAMETER,
            KEY_BASE64_PARAMETER,
            DATABASE,
            LIMIT,
            Field::optional("after", Pattern(Cursor::PATTERN), "The `after` of the previous part."),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(VALUE_PART)]),
    Route::new(RouteMethod::Put, "/entry", &Action::WriteItem, "Write a string, or an item of another type")
        .query(CHANGED_KEY)
        .body(&[
            TYPE,
            Field::new("value", Text, "The string, item or member. The key keeps its time to live."),
            FIELD,
            Field::optional("score", Text, "The score in a sorted set."),
            POSITION,
        ])
        .responses(&[ResponseSpec::ok(CHANGED)])
        .refusals(&[409, 504]),
    Route::new(RouteMethod::Delete, "/entry", &Action::RemoveItem, "Remove an item, or without a body the whole key")
        .query(CHANGED_KEY)
        .body(&[
            Field::optional("type", Enum(&["list", "hash", "set", "zset", "stream"]), ""),
            Field::optional("value", Text, "The member of a set or a sorted set."),
            Field::optional("field", Text, "The field of a hash."),
            Field::optional("id", Text, "The id of a stream's entry."),
            POSITION,
        ])
        .responses(&[ResponseSpec::ok(CHANGED)])
        .refusals(&[409, 504]),
    Route::new(RouteMethod::Post, "/entry/expire", &Action::Expire, "Set the time to live of a key")
        .query(CHANGED_KEY)
        .body(&[Field::new("ttlSeconds", Nullable(&Integer(1, SECONDS_MAX)), "Null if the key should not expire.")])
        .responses(&[ResponseSpec::ok(CHANGED)])
        .refusals(&[409, 504]),
];

const KEY_PARAMETER: Field = Field::optional("key", Text, "");
const KEY_BASE64_PARAMETER: Field =
    Field::optional("keyBase64", Text, "The key in base64, if it is not valid UTF-8.");
const DATABASE: Field = Field::optional(
    "database",
    Integer(0, DATABASES as u64 - 1),
    "The database, as for SELECT; 0 by default.",
);
const CHANGED_KEY: &[Field] = &[KEY_PARAMETER, KEY_BASE64_PARAMETER, DATABASE, EXPECT];
const POSITION: Field = Field::optional(
    "position",
    Integer(0, POSITION_MAX),
    "The position in a list, from 0. A write without it appends.",
);
const CHANGED: Schema = Object(&[Field::new("revision", COUNT, "The log entry of the change.")]);

const LIMIT: Field = Field::optional("limit", Integer(0, PAGE_MAX), "The most items to return.");
const NEXT: Field =
    Field::new("after", Nullable(&Text), "Send it to get the next page; null on the last page.");

const KEY: Field = Field::new("key", Text, "");
const KEY_BASE64: Field = Field::optional(
    "keyBase64",
    Text,
    "The key in base64, if it is not valid UTF-8; `key` is then an approximation.",
);
const TYPES: Schema = Enum(&["string", "list", "hash", "set", "zset", "stream"]);
const TYPE: Field = Field::new("type", TYPES, "");
const LENGTH: Field =
    Field::new("length", COUNT, "The length of a string in bytes, or the number of items.");
const EXPIRES_IN_MS: Field = Field::new("expiresInMs", Nullable(&COUNT), "Null if it does not.");

/// A key in a list.
const ENTRY: &[Field] = &[KEY, KEY_BASE64, TYPE, LENGTH, EXPIRES_IN_MS];

const FIELD: Field = Field::optional("field", Text, "The field of a hash or of a stream's entry.");
const FIELD_BASE64: Field = Field::optional("fieldBase64", Text, "");
const FIELD_BYTES: Field = Field::optional("fieldBytes", COUNT, "");
const VALUE: Field = Field::optional("value", Text, "The value, item or member.");
const VALUE_BASE64: Field = Field::optional("valueBase64", Text, "The same, if it is not UTF-8.");
const VALUE_BYTES: Field =
    Field::optional("valueBytes", COUNT, "The whole length, if only the beginning is returned.");

/// A part of a value.
const VALUE_PART: Schema = Object(&[
    KEY,
    KEY_BASE64,
    TYPE,
    LENGTH,
    EXPIRES_IN_MS,
    Field::new("revision", COUNT, "The log entry that wrote the key last, for `expect`."),
    Field::new(
        "items",
        Array(&Object(&[
            FIELD,
            FIELD_BASE64,
            FIELD_BYTES,
            VALUE,
            VALUE_BASE64,
            VALUE_BYTES,
            Field::optional("score", Text, "The score in a sorted set."),
            Field::optional("id", Text, "The id of a stream's entry."),
            Field::optional(
                "fields",
                Array(&Object(&[
                    FIELD,
                    FIELD_BASE64,
                    FIELD_BYTES,
                    VALUE,
                    VALUE_BASE64,
                    VALUE_BYTES,
                ])),
                "The fields of a stream's entry.",
            ),
        ])),
        "A string is one item.",
    ),
    NEXT,
]);

const CONSISTENCY: Field = Field::optional(
    "consistency",
    Pattern("^(strong|session|bounded=[0-9]+m?s|eventual|read_your_writes|linearizable|stale)$"),
    "The consistency of the read. `session` includes everything that the client has seen, as its header X-Seen says.",
);
const FORWARD: Field = Field::optional(
    "forward",
    Boolean,
    "If false, a node that is not the leader responds with 503 and the leader's address.",
);
const EXPECT: Field = Field::optional(
    "expect",
    Pattern("^(absent|[0-9]{1,20})$"),
    "Write only if the key is absent, or if its X-Revision is still this.",
);
const ACK: Field = Field::optional(
    "ack",
    Enum(&["majority", "all", "leader"]),
    "When the response is sent: after the write is on a majority of disks, which is the default, or on all. With \
     `leader` it is sent at once, and the write may be lost.",
);
const ACCEPTED: ResponseSpec = ResponseSpec::new(202, BodySpec::Json(ON_ITS_WAY));

const ON_ITS_WAY: Schema = Object(&[
    Field::new("success", Boolean, ""),
    Field::new("key", Text, ""),
    Field::optional("value", Any, ""),
    Field::new("accepted", Boolean, "The write was sent to the leader, and may still be lost."),
]);
const PAIR: Schema = Object(&[
    Field::new("key", Text, ""),
    Field::new("value", Any, ""),
    Field::optional(
        "nodeRole",
        Text,
        "The role of the node that responded, if the request sets a consistency or the default is not strong.",
    ),
    Field::optional("consistency", Text, "The consistency of the read."),
]);
const WRITTEN: Schema = Object(&[
    Field::new("success", Boolean, ""),
    Field::new("key", Text, ""),
    Field::new("value", Any, ""),
]);
const REMOVED: Schema = Object(&[Field::new("success", Boolean, ""), Field::new("key", Text, "")]);
const NAMES: Schema =
    Object(&[Field::new("totalKeys", COUNT, ""), Field::new("keys", Array(&Text), "")]);
