//! JSON schemas of the work queue's requests and responses.

use queue::NAME_BYTES_MAX;

use super::fields::TIME_MS_MAX;
use front::route::{
    COUNT, Field,
    Schema::{
        self, Any, AnyOf, Array, Boolean, Enum, Integer, IntegerText, Named, Nullable, Object,
        Pattern, Text, TextWithLength,
    },
};

/// The name of a queue or of a task type.
pub(super) const NAME: Schema = TextWithLength(1, NAME_BYTES_MAX as u32);
pub(super) const LEASE: Schema = AnyOf(&[LEASE_TEXT, COUNT]);
const LEASE_TEXT: Schema = Pattern(r"^[0-9]{1,20}(\.[0-9a-f]{32})?$");
pub(super) const PRIORITY: Schema =
    Nullable(&AnyOf(&[Enum(&["high", "normal", "low"]), Integer(0, u32::MAX as u64)]));
const TIME_MS: Schema = Nullable(&Integer(0, TIME_MS_MAX));
const STATUS: Schema = Enum(&["pending", "processing", "failed", "completed", "expired"]);

/// The state of a task.
pub(super) const STATE: Schema =
    Enum(&["ready", "delayed", "reserved", "buried", "completed", "expired"]);

/// The fields of a new task.
pub(super) const NEW_TASK: &[Field] = &[
    Field::new("type", NAME, "The type of the task, by which workers can choose."),
    Field::new("payload", Any, "The data for the worker."),
    Field::optional("queue", Nullable(&NAME), "`default` if it is missing."),
    Field::optional("priority", PRIORITY, "The lowest number is served first."),
    Field::optional("delayMs", TIME_MS, "How long to wait before the task is ready."),
    Field::optional(
        "executeAt",
        Nullable(&AnyOf(&[Integer(0, (1 << 52) - 1), Text])),
        "Instead of `delayMs`: when the task is ready, as 2027-01-01T08:00:00+01:00, or in seconds or milliseconds \
         since 1970.",
    ),
    Field::optional("leaseMs", TIME_MS, "How long a worker's lease lasts."),
    Field::optional("ttlMs", TIME_MS, "When the task expires if it is not done."),
    Field::optional(
        "key",
        Nullable(&NAME),
        "A deduplication key: while a task with the key exists, another one is not \
                                        added.",
    ),
    MAX_RETRIES,
    BACKOFF_MS,
    BACKOFF_LIMIT_MS,
    JITTER_PERCENT,
];

/// The settings of a queue.
pub(super) const SETTINGS: &[Field] = &[
    Field::optional(
        "maxLength",
        Nullable(&Integer(0, 1 << 52)),
        "The most tasks in the queue; null for no limit.",
    ),
    Field::optional("leaseMs", TIME_MS, "How long a worker's lease lasts."),
    MAX_RETRIES,
    BACKOFF_MS,
    BACKOFF_LIMIT_MS,
    JITTER_PERCENT,
    Field::optional("retentionMs", TIME_MS, "How long a task stays readable after it has ended."),
];

const MAX_RETRIES: Field = Field::optional(
    "maxRetries",
    Nullable(&Integer(0, u32::MAX as u64)),
    "How many attempts a task has; null for no limit.",
);
const BACKOFF_MS: Field = Field::optional(
    "backoffMs",
    TIME_MS,
    "The delay after the first failure. It doubles with each further one.",
);
const BACKOFF_LIMIT_MS: Field = Field::optional("backoffLimitMs", TIME_MS, "The longest delay.");
const JITTER_PERCENT: Field = Field::optional(
    "jitterPercent",
    Nullable(&Integer(0, 100)),
    "By how much the delay is varied at random.",
);

pub(super) const PUT: Schema = Object(&[
    Field::new("taskId", IntegerText, ""),
    Field::new("message", Text, ""),
    Field::new("duplicate", Boolean, "Whether a task with this key existed already."),
    Field::new(
        "stats",
        Nullable(&Object(&[
            Field::new("pending", COUNT, ""),
            Field::new("processing", COUNT, ""),
            Field::new("completed", COUNT, ""),
            Field::new("failed", COUNT, ""),
        ])),
        "The number of tasks in the queue, by state.",
    ),
]);

const PAYLOAD_BASE64: Field = Field::optional(
    "payloadBase64",
    Text,
    "The payload as base64 if it is not valid text; `payload` is then an approximation.",
);

/// A stored task.
pub(super) const TASK: Schema = Named(
    "Task",
    &Object(&[
        Field::new("id", IntegerText, ""),
        Field::new("type", Nullable(&Text), ""),
        Field::new("payload", Any, ""),
        PAYLOAD_BASE64,
        Field::new("status", STATUS, ""),
        Field::new("createdAt", COUNT, "In milliseconds since 1970."),
        Field::new("retries", COUNT, "How many attempts have failed."),
        Field::new("maxRetries", Nullable(&COUNT), ""),
        Field::new("queue", Text, ""),
        Field::new("priority", COUNT, ""),
        Field::new("state", STATE, ""),
        Field::new("deliveries", COUNT, ""),
        Field::new("timeouts", COUNT, ""),
        Field::new("releases", COUNT, ""),
        Field::new("leaseMs", COUNT, ""),
        Field::optional("key", Text, ""),
        Field::optional("readyInMs", COUNT, ""),
        Field::optional("leaseLeftMs", COUNT, ""),
        Field::optional("completedAt", COUNT, "In milliseconds since 1970."),
        Field::new("result", Any, "The worker's result; null until the task is completed."),
        Field::new("error", Nullable(&Text), "The last error."),
        Field::new("attempts", Array(&ATTEMPT), ""),
    ]),
);

pub(super) const CONSUMERS: Schema = Object(&[
    Field::new(
        "consumers",
        Array(&CONSUMER),
        "Workers with the same node, protocol, address, user, queues and types are one consumer. It stays listed for \
         a minute after its last request, plus the length of its last lease.",
    ),
    Field::new("unreachable", Array(&Text), "The nodes whose consumers are missing."),
]);

const CONSUMER: Schema = Object(&[
    Field::new("node", Text, "The node that it asks."),
    Field::new("protocol", Enum(&["http", "beanstalkd"]), ""),
    Field::new("address", Nullable(&Text), "Its IP address."),
    Field::new("user", Nullable(&Text), ""),
    Field::new("queues", Array(&Text), "Those of its queues that you may read."),
    Field::new("types", Array(&Text), "The task types that it takes; empty for all."),
    Field::new("waiting", COUNT, "How many of its requests wait for a task now."),
    Field::new("delivered", COUNT, "How many tasks it got since it is listed."),
    Field::new("idleMs", COUNT, "How long ago its last request ended; 0 while one waits."),
]);

const ATTEMPT: Schema = Object(&[
    Field::new("delivery", COUNT, ""),
    Field::new("startedAt", COUNT, "In milliseconds since 1970."),
    Field::new("endedAt", COUNT, ""),
    Field::new("end", Enum(&["failed", "timed out", "connection lost", "released", "buried"]), ""),
    Field::new("error", Text, ""),
]);

/// A task as a worker receives it.
pub(super) const TAKEN_TASK: Schema = Named(
    "TakenTask",
    &Object(&[
        Field::new("id", IntegerText, ""),
        Field::new("type", Nullable(&Text), ""),
        Field::new("payload", Any, ""),
        PAYLOAD_BASE64,
        Field::new("status", Enum(&["processing"]), ""),
        Field::new("createdAt", Nullable(&COUNT), "In milliseconds since 1970."),
        Field::new("retries", COUNT, "How many attempts have failed."),
        Field::new("maxRetries", Nullable(&COUNT), ""),
        Field::new("queue", Text, ""),
        Field::new("priority", COUNT, ""),
        Field::new(
            "lease",
            LEASE_TEXT,
            "Proves that the task is leased to you. Send it back when you settle the task.",
        ),
        Field::new("leaseMs", COUNT, "How long the lease lasts."),
        Field::new("clusterTimeNs", IntegerText, "When the task was taken, in cluster time."),
        Field::new("dueNs", IntegerText, "When the lease expires, in cluster time."),
    ]),
);

/// The state of a task after a worker has settled it or extended its lease.
pub(super) const SETTLED_TASK: Schema = Named(
    "Delivery",
    &Object(&[
        Field::new("taskId", IntegerText, ""),
        Field::new("status", STATUS, ""),
        Field::optional("leaseMs", COUNT, ""),
        Field::optional("dueNs", IntegerText, "When the lease expires, in cluster time."),
        Field::optional("readyNs", IntegerText, "When it is ready again, in cluster time."),
        Field::optional("clusterTimeNs", IntegerText, "When it was completed, in cluster time."),
    ]),
);

pub(super) const DELETED: Schema =
    Object(&[Field::new("taskId", IntegerText, ""), Field::new("deleted", Boolean, "")]);

pub(super) const RETRIED: Schema =
    Object(&[Field::new("taskId", IntegerText, ""), Field::new("status", STATUS, "")]);

pub(super) const STATS: Schema = Named(
    "Stats",
    &Object(&[
        Field::new("pending", COUNT, "Ready and delayed."),
        Field::new("processing", COUNT, ""),
        Field::new("completed", COUNT, ""),
        Field::new("failed", COUNT, "Dead letters."),
        Field::new("ready", COUNT, ""),
        Field::new("delayed", COUNT, ""),
        Field::new("expired", COUNT, ""),
        Field::new("put", COUNT, ""),
        Field::new("deliveries", COUNT, ""),
        Field::new("failures", COUNT, ""),
        Field::new("timeouts", COUNT, ""),
        Field::new("deleted", COUNT, ""),
    ]),
);

pub(super) const QUEUE_COUNTS: Schema = Object(&[
    Field::new("queue", Text, ""),
    Field::new("paused", Boolean, ""),
    Field::new("stats", STATS, ""),
]);

const ALL_SETTINGS: Schema = Named(
    "Settings",
    &Object(&[
        Field::new("maxLength", Nullable(&COUNT), ""),
        Field::new("leaseMs", COUNT, ""),
        Field::new("maxRetries", Nullable(&COUNT), ""),
        Field::new("backoffMs", COUNT, ""),
        Field::new("backoffLimitMs", COUNT, ""),
        Field::new("jitterPercent", COUNT, ""),
        Field::new("retentionMs", COUNT, ""),
    ]),
);

pub(super) const QUEUE: Schema = Object(&[
    Field::new("queue", Text, ""),
    Field::new("paused", Boolean, ""),
    Field::new("stats", STATS, ""),
    Field::new(
        "oldestReadyMs",
        Nullable(&COUNT),
        "How long the next task has been ready; of several priorities, the longest time. Null if no task is ready.",
    ),
    Field::new("settings", ALL_SETTINGS, ""),
]);

pub(super) const SETTINGS_RESPONSE: Schema =
    Object(&[Field::new("queue", Text, ""), Field::new("settings", ALL_SETTINGS, "")]);

pub(super) const PAUSED: Schema = Object(&[
    Field::new("queue", Text, ""),
    Field::new("paused", Boolean, ""),
    Field::optional("forMs", Nullable(&COUNT), ""),
]);
