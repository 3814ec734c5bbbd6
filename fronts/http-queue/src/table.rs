//! The work queue's HTTP routes, besides those that every node has.

use std::time::Duration;

use queue::{PAGE_TASKS_MAX, TASKS_PER_ENTRY_MAX};

use super::{
    dequeue::{WAIT_S_MAX, wait_time},
    fields::TIME_MS_MAX,
    schemas::{
        CONSUMERS, DELETED, LEASE, NAME, NEW_TASK, PAUSED, PRIORITY, PUT, QUEUE, QUEUE_COUNTS,
        RETRIED, SETTINGS, SETTINGS_RESPONSE, SETTLED_TASK, STATE, STATS, TAKEN_TASK, TASK,
    },
};
use front::{
    BoxFuture, Front,
    api_request::ApiRequest,
    consistency::CONSISTENCY,
    error::ApiError,
    response,
    route::{
        self, BodySpec, COUNT, Field, ResponseSpec, Route, RouteMethod,
        Schema::{self, Any, Array, Boolean, Enum, Integer, Nullable, Object, Pattern, Text},
    },
};

/// What a request does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Put,
    Get,
    Delete,
    Dequeue,
    Complete,
    Fail,
    Extend,
    Release,
    Peek,
    Stats,
    Tasks,
    Dead,
    Purge,
    RetryAll,
    Retry,
    Consumers,
    Queues,
    Queue,
    Configure,
    Reset,
    Pause,
    Resume,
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
            Self::Dequeue => wait_time(request),
            _ => Ok(Duration::ZERO),
        }
    }

    /// A session stores one response for a repeated request. Each take returns another task, and purging or retrying
    /// all dead letters takes several commands, so these have none.
    fn has_session(&self) -> bool {
        !matches!(self, Self::Dequeue | Self::Purge | Self::RetryAll)
    }
}

/// The routes of the work queue.
pub const ROUTES: &[Route] = &[
    post("/task", &Action::Put, "Put a task")
        .body(NEW_TASK)
        .responses(&[ResponseSpec::new(202, BodySpec::Json(PUT))]),
    get("/task/{id}", &Action::Get, "Read a task with its attempts and its result")
        .query(&[CONSISTENCY])
        .responses(&[ResponseSpec::ok(TASK)]),
    delete("/task/{id}", &Action::Delete, "Delete a task")
        .body(&[Field::optional("lease", LEASE, "Required if the task is leased to a worker.")])
        .responses(&[ResponseSpec::ok(DELETED)]),
    // `GET` takes tasks here, although it should not change anything. The course has it so, and browsers can send it.
    new(RouteMethod::Get, "/dequeue", &Action::Dequeue, DEQUEUE_SUMMARY)
        .query(DEQUEUE)
        .responses(DEQUEUE_RESPONSES),
    post("/dequeue", &Action::Dequeue, DEQUEUE_SUMMARY).query(DEQUEUE).responses(DEQUEUE_RESPONSES),
    post("/complete/{id}", &Action::Complete, "Acknowledge a task as done")
        .body(&[LEASE_FIELD, Field::optional("result", Any, "")])
        .responses(&[ResponseSpec::ok(SETTLED_TASK)]),
    post("/fail/{id}", &Action::Fail, "Report that an attempt failed")
        .body(&[LEASE_FIELD, Field::optional("error", Any, "The error, preferably a text.")])
        .responses(&[ResponseSpec::ok(SETTLED_TASK)]),
    post("/extend/{id}", &Action::Extend, "Restart the lease")
        .body(&[LEASE_FIELD, Field::optional("leaseMs", TIME_MS, "How long the new lease lasts.")])
        .responses(&[ResponseSpec::ok(SETTLED_TASK)]),
    post(
        "/release/{id}",
        &Action::Release,
        "Return a task to the queue without counting a failure",
    )
    .body(&[
        LEASE_FIELD,
        Field::optional("delayMs", TIME_MS, "How long to wait before the task is ready again."),
        Field::optional("priority", PRIORITY, ""),
    ])
    .responses(&[ResponseSpec::ok(SETTLED_TASK)]),
    get("/peek", &Action::Peek, "Read the next task without taking it")
        .query(&[
            QUEUE_FIELD,
            Field::optional(
                "state",
                Enum(&["ready", "delayed", "failed"]),
                "The state of the task; `ready` if it is missing.",
            ),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(TASK)])
        .refusals(&[404]),
    get("/stats", &Action::Stats, "Count tasks by state")
        .query(&[Field::optional("queue", NAME, "All queues if it is missing."), CONSISTENCY])
        .responses(&[ResponseSpec::ok(STATS)]),
    get("/tasks", &Action::Tasks, "List the tasks of a queue that are in one state")
        .query(&[
            QUEUE_FIELD,
            Field::optional("state", STATE, "The state of the tasks; `ready` if it is missing."),
            LIMIT,
            Field::optional("after", Pattern("^[0-9]{1,20}-[0-9]{1,20}$"), AFTER_HELP),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(Object(&[
            Field::new(
                "tasks",
                Array(&TASK),
                "The next one to leave the state comes first. A page may have fewer tasks than the limit, even none.",
            ),
            Field::new(
                "after",
                Nullable(&Text),
                "Send it to get the next page; null on the last page.",
            ),
        ]))]),
    get("/dead", &Action::Dead, "List dead letters, the oldest first")
        .query(&[
            QUEUE_FIELD,
            LIMIT,
            Field::optional("after", Integer(0, u64::MAX - 1), AFTER_HELP),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(Object(&[
            Field::new("tasks", Array(&TASK), ""),
            Field::new(
                "after",
                Nullable(&Text),
                "Send it to get the next page; null on the last page.",
            ),
        ]))]),
    delete("/dead", &Action::Purge, "Delete all dead letters of a queue")
        .query(&[QUEUE_FIELD])
        .responses(&[ResponseSpec::ok(Object(&[Field::new("purged", COUNT, "")]))]),
    post("/dead/retry", &Action::RetryAll, "Retry all dead letters of a queue")
        .query(&[QUEUE_FIELD])
        .responses(&[ResponseSpec::ok(Object(&[Field::new("retried", COUNT, "")]))]),
    post("/dead/{id}/retry", &Action::Retry, "Retry one dead letter")
        .responses(&[ResponseSpec::ok(RETRIED)]),
    get("/consumers", &Action::Consumers, "List the clients that ask for tasks")
        .query(&[
            Field::optional("queue", NAME, "Only the consumers of this queue."),
            Field::optional("local", Boolean, "If true, the other nodes are not asked for theirs."),
        ])
        .responses(&[ResponseSpec::ok(CONSUMERS)]),
    get("/queues", &Action::Queues, "List all queues")
        .query(&[
            LIMIT,
            Field::optional("after", Text, AFTER_HELP),
            Field::optional("prefix", Text, "Only queues whose names begin with this."),
            Field::optional("counts", Boolean, "Whether to count the tasks of each queue."),
            CONSISTENCY,
        ])
        .responses(&[ResponseSpec::ok(Object(&[
            Field::new("queues", Array(&Text), ""),
            Field::optional(
                "counts",
                Array(&QUEUE_COUNTS),
                "The counts of the queues on this page that you may read.",
            ),
            Field::new(
                "after",
                Nullable(&Text),
                "Send it to get the next page; null on the last page.",
            ),
        ]))]),
    get("/queues/{name}", &Action::Queue, "Read the counts and the settings of a queue")
        .query(&[CONSISTENCY])
        .responses(&[ResponseSpec::ok(QUEUE)]),
    new(RouteMethod::Put, "/queues/{name}", &Action::Configure, "Change the settings of a queue")
        .body(SETTINGS)
        .responses(&[ResponseSpec::ok(SETTINGS_RESPONSE)]),
    delete("/queues/{name}", &Action::Reset, "Reset the settings of a queue to their defaults")
        .responses(&[ResponseSpec::ok(SETTINGS_RESPONSE)]),
    post("/queues/{name}/pause", &Action::Pause, "Pause a queue: workers get no tasks from it")
        .body(&[Field::optional(
            "forMs",
            TIME_MS,
            "How long; until the queue is resumed if it is missing.",
        )])
        .responses(&[ResponseSpec::ok(PAUSED)]),
    post("/queues/{name}/resume", &Action::Resume, "Resume a queue")
        .responses(&[ResponseSpec::ok(PAUSED)]),
];

const DEQUEUE_SUMMARY: &str = "Take a task, or wait until one is ready";

/// The query parameters of `/dequeue`.
const DEQUEUE: &[Field] = &[
    Field::optional("queue", Array(&NAME), "The queues to take from."),
    Field::optional("type", Array(&NAME), "The task types to take; all if it is missing."),
    Field::optional("wait", Integer(0, WAIT_S_MAX), "How many seconds to wait for a task."),
    Field::optional("leaseMs", Integer(0, TIME_MS_MAX), "How long the lease lasts."),
    Field::optional(
        "count",
        Integer(1, TASKS_PER_ENTRY_MAX as u64),
        "The most tasks to take. The response is then a list.",
    ),
];

const DEQUEUE_RESPONSES: &[ResponseSpec] = &[
    ResponseSpec::ok(Schema::AnyOf(&[
        TAKEN_TASK,
        Object(&[Field::new("tasks", Array(&TAKEN_TASK), "")]),
    ])),
    ResponseSpec::new(204, BodySpec::Nothing),
];

const LEASE_FIELD: Field = Field::new(
    "lease",
    LEASE,
    "The lease that came with the task. It proves that the task is leased to you.",
);
const TIME_MS: Schema = Nullable(&Integer(0, TIME_MS_MAX));
const QUEUE_FIELD: Field = Field::optional("queue", NAME, "`default` if it is missing.");
const LIMIT: Field =
    Field::optional("limit", Integer(0, PAGE_TASKS_MAX as u64), "The most items to return.");
const AFTER_HELP: &str = "The `after` of the previous page.";

const fn new(
    method: RouteMethod,
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route {
    Route::new(method, path, action, about)
}

const fn get(path: &'static str, action: &'static Action, about: &'static str) -> Route {
    Route::get(path, action, about)
}

const fn post(path: &'static str, action: &'static Action, about: &'static str) -> Route {
    new(RouteMethod::Post, path, action, about)
}

const fn delete(path: &'static str, action: &'static Action, about: &'static str) -> Route {
    new(RouteMethod::Delete, path, action, about)
}
