//! Lists the tasks of a queue by state, page by page. The cost of a page does not depend on the number of tasks.
//!
//! ```text
//! state                 listed in the order of        which has rows of
//! ready                 delivery                      this queue
//! delayed               the end of the delay          this queue
//! buried                burial                        this queue
//! reserved              the end of the lease          all queues, and of ready tasks that can expire
//! completed, expired    deletion                      all queues, and of delayed tasks
//! ```
//! If an index also contains rows of other tasks, each page scans a limited number of rows, so it may return few tasks
//! or none.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, tables::successor};

use crate::{
    PAGE_BYTES_MAX,
    query::{details, page_limit},
    response::TaskDetails,
    store::{
        last_number, last_task, name_key, prefix_end,
        ready::{self, READY},
        tasks,
        timers::{self, TIMERS, TimerEvent, TimerKind},
        waiting::{self, DELAYED, delayed_key},
    },
    task::{State, TaskId},
};

/// How many rows of an index are searched for a page.
const ROWS_SEARCHED_MAX: usize = 5_000;

/// How many rows are read at a time.
const ROWS_AT_ONCE: usize = 128;

/// The states by which tasks are listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListedState {
    /// A worker can take the task.
    Ready,
    /// The task waits until a time.
    Delayed,
    /// The task is leased to a worker.
    Reserved,
    /// The task is a dead letter.
    Buried,
    /// The task is done. It stays readable for a while.
    Completed,
    /// The task was not done in time. It stays readable for a while.
    Expired,
}

/// Where a page begins. The meaning of the two numbers depends on the listed state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct ListPosition(pub u64, pub u64);

/// A page of tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskPage {
    /// The tasks.
    pub tasks: Vec<TaskDetails>,
    /// Where the next page begins; `None` on the last one.
    pub next: Option<ListPosition>,
}

impl ListedState {
    const fn includes(self, state: &State) -> bool {
        matches!(
            (self, state),
            (Self::Ready, State::Ready)
                | (Self::Delayed, State::Delayed { .. })
                | (Self::Reserved, State::Reserved { .. })
                | (Self::Buried, State::Buried { .. })
                | (Self::Completed, State::Completed { .. })
                | (Self::Expired, State::Expired { .. })
        )
    }
}

impl ListPosition {
    const fn next(self) -> Self {
        match self.1.checked_add(1) {
            Some(next) => Self(self.0, next),
            None => Self(self.0.saturating_add(1), 0),
        }
    }
}

/// The tasks of a queue in this state, from a position on: at most `limit` of them, or [`PAGE_TASKS_MAX`] if it is 0 or
/// larger than that.
///
/// [`PAGE_TASKS_MAX`]: crate::PAGE_TASKS_MAX
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn list_tasks(
    view: &ReadView,
    queue: &Bytes,
    state: ListedState,
    mut from: ListPosition,
    limit: u32,
) -> Result<TaskPage, FatalError> {
    let limit = page_limit(limit);
    let mut searched = 0;
    let mut bytes = 0;
    let mut tasks = Vec::new();
    loop {
        let rows = rows_from(view, queue, state, from)?;
        let is_end = rows.len() < ROWS_AT_ONCE;
        searched += rows.len();
        for (position, id) in rows {
            from = position.next();
            let Some(details) = listed_task(view, id, queue, state)? else {
                continue;
            };
            bytes += details.payload.len();
            if tasks.len() == limit || (bytes > PAGE_BYTES_MAX && !tasks.is_empty()) {
                return Ok(TaskPage { tasks, next: Some(position) });
            }
            tasks.push(details);
        }
        if is_end || searched >= ROWS_SEARCHED_MAX {
            return Ok(TaskPage { tasks, next: (!is_end).then_some(from) });
        }
    }
}

/// The task of a row, if it is in this queue and state.
fn listed_task(
    view: &ReadView,
    id: Option<TaskId>,
    queue: &Bytes,
    state: ListedState,
) -> Result<Option<TaskDetails>, FatalError> {
    let Some(id) = id else {
        return Ok(None);
    };
    let task = tasks::find(view, id)?.expect("a task in an index must exist");
    if task.queue == *queue && state.includes(&task.state) { details(view, id) } else { Ok(None) }
}

type Row = (ListPosition, Option<TaskId>);

/// The next rows of the index for a state. Returns fewer than [`ROWS_AT_ONCE`] only at the end of the index.
fn rows_from(
    view: &ReadView,
    queue: &[u8],
    state: ListedState,
    from: ListPosition,
) -> Result<Vec<Row>, FatalError> {
    match state {
        ListedState::Ready => ready_from(view, queue, from),
        ListedState::Delayed => {
            let start = delayed_key(queue, ClusterTime(from.0), TaskId(from.1));
            let end = prefix_end(&name_key(queue));
            let rows = view.scan(DELAYED, &start, end.as_deref(), ROWS_AT_ONCE)?;
            let position = |key: &Bytes| {
                let id = last_task(key)?;
                Ok((ListPosition(last_number(&key[..key.len() - 8])?, id.0), Some(id)))
            };
            rows.iter().map(|(key, _)| position(key)).collect()
        }
        ListedState::Buried => {
            let rows = waiting::buried_from(view, queue, from.1, ROWS_AT_ONCE)?;
            Ok(rows.into_iter().map(|(place, id)| (ListPosition(0, place), Some(id))).collect())
        }
        ListedState::Reserved => timers_from(view, TimerKind::LikelyCancelled, from),
        ListedState::Completed | ListedState::Expired => {
            timers_from(view, TimerKind::LikelyToFire, from)
        }
    }
}

fn ready_from(view: &ReadView, queue: &[u8], from: ListPosition) -> Result<Vec<Row>, FatalError> {
    let end = prefix_end(&name_key(queue));
    let mut start = Bytes::from(ready::row_key_of(queue, from.0, TaskId(from.1)));
    let mut tasks = Vec::new();
    while tasks.len() < ROWS_AT_ONCE {
        let Some((key, row)) = view.scan(READY, &start, end.as_deref(), 1)?.pop() else {
            break;
        };
        let (priority, block) = ready::decode_key(&key)?;
        let positions =
            ready::tasks_of(block, &row)?.map(|id| (ListPosition(priority.into(), id.0), Some(id)));
        tasks.extend(positions.filter(|(position, _)| *position >= from));
        start = successor(&key);
    }
    Ok(tasks)
}

fn timers_from(
    view: &ReadView,
    kind: TimerKind,
    from: ListPosition,
) -> Result<Vec<Row>, FatalError> {
    // Start at the stored lower bound, because only deleted rows precede it.
    let from = from.max(ListPosition(timers::lower_bound(view, kind)?, 0));
    let start = timers::timer_key(kind, ClusterTime(from.0), &TimerEvent::Task(TaskId(from.1)));
    let rows = view.scan(TIMERS, &start, Some(&[start[0] + 1]), ROWS_AT_ONCE)?;
    let row = |key: &Bytes| match timers::decode(key)? {
        (_, time, TimerEvent::Task(id)) => Ok((ListPosition(time.0, id.0), Some(id))),
        // Task timers sort before other timers with the same time, so any other timer gets the last position of its
        // time.
        (_, time, _) => Ok((ListPosition(time.0, u64::MAX), None)),
    };
    rows.iter().map(|(key, _)| row(key)).collect()
}
