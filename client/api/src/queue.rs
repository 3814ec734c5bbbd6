//! Requests and responses of the work queue.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Integer, RawJson, node::Consistency, scalar::DIGITS, scalar::present};

/// The longest name of a queue or of a task type.
pub const NAME_BYTES_MAX: usize = 200;
/// The maximum number of tasks that one request takes.
pub const TASKS_PER_ENTRY_MAX: u64 = 256;
/// The maximum number of items on a page.
pub const PAGE_TASKS_MAX: u64 = 1000;
/// The longest time that a request may wait for a task, in seconds.
pub const WAIT_S_MAX: u64 = 300;

/// A duration in milliseconds, up to a hundred years.
pub type TimeMs = Integer<0, { 100 * 366 * 86_400_000 }>;

requests! {
    /// The body of `POST /task`.
    struct PutTask {
        /// The type of the task, by which workers can choose.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        r#type: String,
        /// The data for the worker.
        payload: Value,
        /// The name of the queue; `default` if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String | null,
        /// The lowest number is served first.
        priority?: Priority | null,
        /// How long to wait before the task is ready.
        delay_ms?: TimeMs | null,
        /// Instead of `delayMs`: when the task is ready, as 2027-01-01T08:00:00+01:00, or in seconds or milliseconds
        /// since 1970.
        execute_at?: Moment | null,
        /// How long a worker's lease lasts.
        lease_ms?: TimeMs | null,
        /// When the task expires if it is not done.
        ttl_ms?: TimeMs | null,
        /// A deduplication key: while a task with the key exists, another one is not added.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        key?: String | null,
        /// The maximum number of attempts per task; null for no limit.
        #[serde(default, deserialize_with = "present")]
        max_retries?: Option<u32> | null,
        /// The delay after the first failure. It doubles with each further failure.
        backoff_ms?: TimeMs | null,
        /// The longest delay.
        backoff_limit_ms?: TimeMs | null,
        /// The jitter: how much the delay varies at random.
        jitter_percent?: Integer<0, 100> | null,
    }

    /// The body of `DELETE /task/{id}`.
    struct DeleteTask {
        /// Required if the task is leased to a worker.
        lease?: SentLease,
    }

    /// The query of `/dequeue`.
    struct DequeueQuery {
        /// The queues to take from.
        #[schemars(inner(length(min = 1, max = NAME_BYTES_MAX)))]
        queue?: Vec<String>,
        /// The task types to take; all if omitted.
        #[schemars(inner(length(min = 1, max = NAME_BYTES_MAX)))]
        r#type?: Vec<String>,
        /// How many seconds to wait for a task.
        wait?: Integer<0, WAIT_S_MAX>,
        /// How long the lease lasts.
        lease_ms?: TimeMs,
        /// The maximum number of tasks to take. The response is then a list.
        count?: Integer<1, TASKS_PER_ENTRY_MAX>,
    }

    /// The body of `POST /complete/{id}`.
    struct CompleteTask {
        /// The lease that came with the task. It proves that the task is leased to you.
        lease: SentLease,
        result?: Value,
    }

    /// The body of `POST /fail/{id}`.
    struct FailTask {
        /// The lease that came with the task. It proves that the task is leased to you.
        lease: SentLease,
        /// The error, preferably a text.
        error?: Value,
    }

    /// The body of `POST /extend/{id}`.
    struct ExtendLease {
        /// The lease that came with the task. It proves that the task is leased to you.
        lease: SentLease,
        /// How long the new lease lasts.
        lease_ms?: TimeMs | null,
    }

    /// The body of `POST /release/{id}`.
    struct ReleaseTask {
        /// The lease that came with the task. It proves that the task is leased to you.
        lease: SentLease,
        /// How long to wait before the task is ready again.
        delay_ms?: TimeMs | null,
        priority?: Priority | null,
    }

    /// The query of `GET /peek`.
    struct PeekQuery {
        /// The name of the queue; `default` if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
        /// The state of the task; `ready` if omitted.
        #[schemars(extend("enum" = ["ready", "delayed", "failed"]))]
        state?: String,
        consistency?: Consistency,
    }

    /// The query of `GET /stats`.
    struct StatsQuery {
        /// All queues if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
        consistency?: Consistency,
    }

    /// The query of `GET /tasks`.
    struct TasksQuery {
        /// The name of the queue; `default` if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
        /// The state of the tasks; `ready` if omitted.
        #[schemars(extend("enum" = ["ready", "delayed", "reserved", "buried", "completed", "expired"]))]
        state?: String,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_TASKS_MAX>,
        /// The `after` of the previous page.
        #[schemars(pattern("^[0-9]{1,20}-[0-9]{1,20}$"))]
        after?: String,
        consistency?: Consistency,
    }

    /// The query of `GET /dead`.
    struct DeadQuery {
        /// The name of the queue; `default` if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_TASKS_MAX>,
        /// The `after` of the previous page.
        after?: Integer<0, { u64::MAX - 1 }>,
        consistency?: Consistency,
    }

    /// The query of a request for all dead letters of a queue.
    struct QueueQuery {
        /// The name of the queue; `default` if omitted.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
    }

    /// The query of `GET /consumers`.
    struct ConsumersQuery {
        /// Only the consumers of this queue.
        #[schemars(length(min = 1, max = NAME_BYTES_MAX))]
        queue?: String,
        /// If true, the other nodes are not asked for theirs.
        local?: bool,
    }

    /// The query of `GET /queues`.
    struct QueuesQuery {
        /// The maximum number of items to return.
        limit?: Integer<0, PAGE_TASKS_MAX>,
        /// The `after` of the previous page.
        after?: String,
        /// Only queues whose names begin with this.
        prefix?: String,
        /// Whether to count the tasks of each queue.
        #[schemars(with = "bool")]
        counts?: Value,
        consistency?: Consistency,
    }

    /// The body of `PUT /queues/{name}`.
    struct ConfigureQueue {
        /// The maximum number of tasks in the queue; null for no limit.
        max_length?: Integer<0, { 1 << 52 }> | null,
        /// How long a worker's lease lasts.
        lease_ms?: TimeMs | null,
        /// The maximum number of attempts per task; null for no limit.
        #[serde(default, deserialize_with = "present")]
        max_retries?: Option<u32> | null,
        /// The delay after the first failure. It doubles with each further failure.
        backoff_ms?: TimeMs | null,
        /// The longest delay.
        backoff_limit_ms?: TimeMs | null,
        /// The jitter: how much the delay varies at random.
        jitter_percent?: Integer<0, 100> | null,
        /// How long a task stays readable after it has ended.
        retention_ms?: TimeMs | null,
    }

    /// The body of `POST /queues/{name}/pause`.
    struct PauseQueue {
        /// How long to pause the queue. By default, it stays paused until it is resumed.
        for_ms?: TimeMs | null,
    }
}

components! {
    /// A stored task.
    #[schemars(rename = "Task")]
    struct StoredTask {
        #[schemars(pattern(DIGITS))]
        id: String,
        r#type: Option<String>,
        payload: RawJson,
        /// The payload as base64 if it is not valid text; `payload` is then an approximation.
        payload_base64?: String,
        #[schemars(extend("enum" = ["pending", "processing", "failed", "completed", "expired"]))]
        status: String,
        /// In milliseconds since 1970.
        created_at: u64,
        /// How many attempts have failed.
        retries: u64,
        max_retries: Option<u64>,
        queue: String,
        priority: u64,
        #[schemars(extend("enum" = ["ready", "delayed", "reserved", "buried", "completed", "expired"]))]
        state: String,
        deliveries: u64,
        timeouts: u64,
        releases: u64,
        lease_ms: u64,
        key?: String,
        ready_in_ms?: u64,
        lease_left_ms?: u64,
        /// In milliseconds since 1970.
        completed_at?: u64,
        /// The worker's result; null until the task is completed.
        result: RawJson,
        /// The last error.
        error: Option<String>,
        attempts: Vec<EndedAttempt>,
    }

    /// A task as a worker receives it.
    struct TakenTask {
        #[schemars(pattern(DIGITS))]
        id: String,
        r#type: Option<String>,
        payload: RawJson,
        /// The payload as base64 if it is not valid text; `payload` is then an approximation.
        payload_base64?: String,
        #[schemars(extend("enum" = ["processing"]))]
        status: String,
        /// In milliseconds since 1970.
        created_at: Option<u64>,
        /// How many attempts have failed.
        retries: u64,
        max_retries: Option<u64>,
        queue: String,
        priority: u64,
        /// Proves that the task is leased to you. Send it back when you settle the task.
        #[schemars(pattern(r"^[0-9]{1,20}(\.[0-9a-f]{32})?$"))]
        lease: String,
        /// How long the lease lasts.
        lease_ms: u64,
        /// When the task was taken, in cluster time.
        #[schemars(pattern(DIGITS))]
        cluster_time_ns: String,
        /// When the lease expires, in cluster time.
        #[schemars(pattern(DIGITS))]
        due_ns: String,
    }

    /// The state of a task after a worker has settled it or extended its lease.
    #[schemars(rename = "Delivery")]
    struct SettledTask {
        #[schemars(pattern(DIGITS))]
        task_id: String,
        #[schemars(extend("enum" = ["pending", "processing", "failed", "completed", "expired"]))]
        status: String,
        lease_ms?: u64,
        /// When the lease expires, in cluster time.
        #[schemars(pattern(DIGITS))]
        due_ns?: String,
        /// When it is ready again, in cluster time.
        #[schemars(pattern(DIGITS))]
        ready_ns?: String,
        /// When it was completed, in cluster time.
        #[schemars(pattern(DIGITS))]
        cluster_time_ns?: String,
    }

    /// The number of tasks by state, and of events.
    struct Stats {
        /// Ready and delayed.
        pending: u64,
        processing: u64,
        completed: u64,
        /// Dead letters.
        failed: u64,
        ready: u64,
        delayed: u64,
        expired: u64,
        put: u64,
        deliveries: u64,
        failures: u64,
        timeouts: u64,
        deleted: u64,
    }

    /// The settings of a queue.
    #[schemars(rename = "Settings")]
    struct QueueSettings {
        max_length: Option<u64>,
        lease_ms: u64,
        max_retries: Option<u64>,
        backoff_ms: u64,
        backoff_limit_ms: u64,
        jitter_percent: u64,
        retention_ms: u64,
    }
}

responses! {
    /// The response to `POST /task`.
    struct Enqueued {
        #[schemars(pattern(DIGITS))]
        task_id: String,
        message: String,
        /// Whether a task with this key existed already.
        duplicate: bool,
        /// The number of tasks in the queue, by state.
        stats: Option<Summary>,
    }

    /// The four task counts that the course's queue API reports.
    struct Summary { pending: u64, processing: u64, completed: u64, failed: u64 }

    /// A delivery that has ended.
    struct EndedAttempt {
        delivery: u64,
        /// In milliseconds since 1970.
        started_at: u64,
        ended_at: u64,
        #[schemars(extend("enum" = ["failed", "timed out", "connection lost", "released", "buried"]))]
        end: String,
        error: String,
    }

    /// Several taken tasks.
    struct TakenTasks { tasks: Vec<TakenTask> }

    /// The response to `DELETE /task/{id}`.
    struct DeletedTask {
        #[schemars(pattern(DIGITS))]
        task_id: String,
        deleted: bool,
    }

    /// The response to `POST /dead/{id}/retry`.
    struct RetriedTask {
        #[schemars(pattern(DIGITS))]
        task_id: String,
        #[schemars(extend("enum" = ["pending", "processing", "failed", "completed", "expired"]))]
        status: String,
    }

    /// The response to `GET /tasks`.
    struct TaskPage {
        /// The tasks, in the order in which they will leave this state. A page may be shorter than the limit, or empty.
        tasks: Vec<StoredTask>,
        /// The cursor for the next page; null on the last page.
        after: Option<String>,
    }

    /// The response to `GET /dead`.
    struct DeadLetters {
        tasks: Vec<StoredTask>,
        /// The cursor for the next page; null on the last page.
        after: Option<String>,
    }

    /// The response to `DELETE /dead`.
    struct Purged { purged: u64 }

    /// The response to `POST /dead/retry`.
    struct Retried { retried: u64 }

    /// The response to `GET /consumers`.
    struct ConsumerList {
        /// Workers with the same node, protocol, address, user, queues and types are one consumer. It stays listed for
        /// a minute after its last request, plus the length of its last lease.
        consumers: Vec<ListedConsumer>,
        /// The nodes whose consumers are missing.
        unreachable: Vec<String>,
    }

    /// A client that asks for tasks.
    struct ListedConsumer {
        /// The node that it asks.
        node: String,
        #[schemars(extend("enum" = ["http", "beanstalkd"]))]
        protocol: String,
        /// Its IP address.
        address: Option<String>,
        user: Option<String>,
        /// The consumer's queues that you may read.
        queues: Vec<String>,
        /// The task types that it takes; empty for all.
        types: Vec<String>,
        /// How many of its requests wait for a task now.
        waiting: u64,
        /// How many tasks the consumer has received since it was first listed.
        delivered: u64,
        /// How long ago its last request ended; 0 while one waits.
        idle_ms: u64,
    }

    /// The response to `GET /queues`.
    struct QueuePage {
        queues: Vec<String>,
        /// The cursor for the next page; null on the last page.
        after: Option<String>,
        /// The counts of the queues on this page that you may read.
        counts?: Vec<QueueCounts>,
    }

    /// A queue in a list.
    struct QueueCounts { queue: String, paused: bool, stats: Stats }

    /// The response to `GET /queues/{name}`.
    struct QueueState {
        queue: String,
        paused: bool,
        stats: Stats,
        settings: QueueSettings,
        /// How long the next task has been ready, taking the maximum over all priorities. Null if no task is ready.
        oldest_ready_ms: Option<u64>,
    }

    /// A queue with its new settings.
    struct Configured { queue: String, settings: QueueSettings }

    /// A queue that was paused or resumed.
    struct Paused { queue: String, paused: bool, for_ms?: Option<u64> | null }
}

/// A lease as a worker sends it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[schemars(inline, description = "")]
pub enum SentLease {
    /// As it came with the task.
    Token(#[schemars(pattern(r"^[0-9]{1,20}(\.[0-9a-f]{32})?$"))] String),
    /// The number of the delivery.
    Number(u64),
}

impl Default for SentLease {
    fn default() -> Self {
        Self::Number(0)
    }
}

/// The priority of a task.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[schemars(inline, description = "")]
pub enum Priority {
    /// By name.
    Name(#[schemars(extend("enum" = ["high", "normal", "low"]))] String),
    /// The lowest is served first.
    Number(u32),
}

/// A time of the wall clock.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[schemars(inline, description = "")]
pub enum Moment {
    /// Seconds or milliseconds since 1970.
    Number(#[schemars(range(max = (1_u64 << 52) - 1))] u64),
    /// A date and a time.
    Date(String),
}

/// The response to `/dequeue`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, deny_unknown_fields)]
#[schemars(inline, description = "")]
pub enum Dequeued {
    /// Without `count`.
    One(Box<TakenTask>),
    /// With `count`.
    Several(TakenTasks),
}
