//! The work queue's HTTP routes, besides those that every node has.

use std::time::Duration;

use super::dequeue::wait_time;
use api::node::ReadQuery;
use api::queue::{
    CompleteTask, ConfigureQueue, Configured, ConsumerList, ConsumersQuery, DeadLetters, DeadQuery,
    DeleteTask, DeletedTask, DequeueQuery, Dequeued, Enqueued, ExtendLease, FailTask, PauseQueue,
    Paused, PeekQuery, Purged, PutTask, QueuePage, QueueQuery, QueueState, QueuesQuery,
    ReleaseTask, Retried, RetriedTask, SettledTask, Stats, StatsQuery, StoredTask, TaskPage,
    TasksQuery,
};
use framework::{
    BoxFuture,
    api_request::ApiRequest,
    error::ApiError,
    response,
    route::{self, BodySpec, ResponseSpec, Route, RouteMethod},
};
use system_access::queue::QueueServer;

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

impl route::Action<QueueServer> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a QueueServer,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(super::respond(server, request, *self))
    }

    fn wait_time(&self, request: &ApiRequest) -> Result<Duration, ApiError> {
        match self {
            Self::Dequeue => wait_time(request),
            _ => Ok(Duration::ZERO),
        }
    }

    /// A session stores one response for a retried request. Each take returns a different task, and purging or retrying
    /// all dead letters takes several commands, so these actions use no session.
    fn has_session(&self) -> bool {
        !matches!(self, Self::Dequeue | Self::Purge | Self::RetryAll)
    }
}

/// The routes of the work queue.
pub const ROUTES: &[Route<QueueServer>] = &[
    post("/task", &Action::Put, "Put a task")
        .body::<PutTask>()
        .responses(&[ResponseSpec::json::<Enqueued>(202)]),
    get("/task/{id}", &Action::Get, "Read a task with its attempts and its result")
        .query::<ReadQuery>()
        .returns::<StoredTask>(),
    delete("/task/{id}", &Action::Delete, "Delete a task")
        .body::<DeleteTask>()
        .returns::<DeletedTask>(),
    // `GET` takes tasks here, although it should not change anything. The course defines it this way, and browsers can
    // send it.
    new(RouteMethod::Get, "/dequeue", &Action::Dequeue, DEQUEUE_SUMMARY)
        .query::<DequeueQuery>()
        .responses(&[
            ResponseSpec::json::<Dequeued>(200),
            ResponseSpec::new(204, BodySpec::Nothing),
        ]),
    post("/dequeue", &Action::Dequeue, DEQUEUE_SUMMARY).query::<DequeueQuery>().responses(&[
        ResponseSpec::json::<Dequeued>(200),
        ResponseSpec::new(204, BodySpec::Nothing),
    ]),
    post("/complete/{id}", &Action::Complete, "Acknowledge a task as done")
        .body::<CompleteTask>()
        .returns::<SettledTask>(),
    post("/fail/{id}", &Action::Fail, "Report that an attempt failed")
        .body::<FailTask>()
        .returns::<SettledTask>(),
    post("/extend/{id}", &Action::Extend, "Restart the lease")
        .body::<ExtendLease>()
        .returns::<SettledTask>(),
    post(
        "/release/{id}",
        &Action::Release,
        "Return a task to the queue without counting a failure",
    )
    .body::<ReleaseTask>()
    .returns::<SettledTask>(),
    get("/peek", &Action::Peek, "Read the next task without taking it")
        .query::<PeekQuery>()
        .returns::<StoredTask>()
        .refusals(&[404]),
    get("/stats", &Action::Stats, "Count tasks by state").query::<StatsQuery>().returns::<Stats>(),
    get("/tasks", &Action::Tasks, "List the tasks of a queue that are in one state")
        .query::<TasksQuery>()
        .returns::<TaskPage>(),
    get("/dead", &Action::Dead, "List dead letters, the oldest first")
        .query::<DeadQuery>()
        .returns::<DeadLetters>(),
    delete("/dead", &Action::Purge, "Delete all dead letters of a queue")
        .query::<QueueQuery>()
        .returns::<Purged>(),
    post("/dead/retry", &Action::RetryAll, "Retry all dead letters of a queue")
        .query::<QueueQuery>()
        .returns::<Retried>(),
    post("/dead/{id}/retry", &Action::Retry, "Retry one dead letter").returns::<RetriedTask>(),
    get("/consumers", &Action::Consumers, "List the clients that ask for tasks")
        .query::<ConsumersQuery>()
        .returns::<ConsumerList>(),
    get("/queues", &Action::Queues, "List all queues")
        .query::<QueuesQuery>()
        .returns::<QueuePage>(),
    get("/queues/{name}", &Action::Queue, "Read the counts and the settings of a queue")
        .query::<ReadQuery>()
        .returns::<QueueState>(),
    new(RouteMethod::Put, "/queues/{name}", &Action::Configure, "Change the settings of a queue")
        .body::<ConfigureQueue>()
        .returns::<Configured>(),
    delete("/queues/{name}", &Action::Reset, "Reset the settings of a queue to their defaults")
        .returns::<Configured>(),
    post("/queues/{name}/pause", &Action::Pause, "Pause a queue: workers get no tasks from it")
        .body::<PauseQueue>()
        .returns::<Paused>(),
    post("/queues/{name}/resume", &Action::Resume, "Resume a queue").returns::<Paused>(),
];

const DEQUEUE_SUMMARY: &str = "Take a task, or wait until one is ready";

const fn new(
    method: RouteMethod,
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<QueueServer> {
    Route::new(method, path, action, about)
}

const fn get(
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<QueueServer> {
    Route::get(path, action, about)
}

const fn post(
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<QueueServer> {
    new(RouteMethod::Post, path, action, about)
}

const fn delete(
    path: &'static str,
    action: &'static Action,
    about: &'static str,
) -> Route<QueueServer> {
    new(RouteMethod::Delete, path, action, about)
}
