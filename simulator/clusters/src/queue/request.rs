//! Builds the command or the query of a call.

use engine::ClientRequest;
use history_checker::queue::{ConnectionId, QueueInput, Task};
use kernel::{Bytes, Incarnation, NodeId, Session, Wire};
use queue::{
    Command, KickSource, LeaseOwner, PAGE_TASKS_MAX, Put, Query, Schedule, Take, TaskAttributes,
};
use raft::Request;

use super::{generator::WorkloadProfile, workers::QueueCall};

pub(super) const MILLISECOND: u64 = 1_000_000;

/// The request of a call, and for a read its query.
pub(super) fn request_for(
    call: &QueueCall,
    profile: &WorkloadProfile,
    session: Option<Session>,
) -> ClientRequest<Request> {
    if let Some(query) = query(&call.input) {
        return ClientRequest { request: Request::Read, query: Some(query.to_bytes()) };
    }
    let data = command(call, profile).to_bytes();
    ClientRequest { request: Request::Command { data, session }, query: None }
}

fn query(input: &QueueInput) -> Option<Query> {
    match input {
        QueueInput::ListDeadLetters(queue) => {
            Some(Query::DeadLetters { queue: bytes(queue), from: 0, limit: PAGE_TASKS_MAX })
        }
        QueueInput::ReadStats => Some(Query::Totals),
        _ => None,
    }
}

fn command(call: &QueueCall, profile: &WorkloadProfile) -> Command {
    match &call.input {
        QueueInput::Put(task) => Command::PutIgnoringFailed(put_command(call, task)),
        QueueInput::Take { queues, count, holder } => Command::Take(Take {
            queues: queues.iter().map(|queue| bytes(queue)).collect(),
            kinds: Vec::new(),
            count: u32::try_from(*count).expect("few at once"),
            lease_ms: call.lease_ms,
            holder: holder.map(connection_id),
        }),
        QueueInput::Delete(_) => Command::Delete { task: call.task, claim: None },
        QueueInput::KickOne(_) => Command::KickTask { task: call.task },
        QueueInput::Kick(queue) => {
            Command::Kick { queue: bytes(queue), source: KickSource::Any, count: u32::MAX }
        }
        QueueInput::ReleaseConnection(holder) => {
            Command::ReleaseConnection { holder: connection_id(*holder) }
        }
        QueueInput::ReleaseConnectionsBefore { node, incarnation } => {
            Command::ReleaseEarlierIncarnations {
                node: NodeId(*node),
                incarnation: Incarnation(*incarnation),
            }
        }
        QueueInput::Pause { queue, for_ns } => Command::Pause {
            queue: bytes(queue),
            for_ms: for_ns.map(|for_ns| for_ns / MILLISECOND),
        },
        QueueInput::Resume(queue) => Command::Resume { queue: bytes(queue) },
        QueueInput::Configure(queue) => {
            Command::Configure { queue: bytes(queue), settings: Some(profile.settings) }
        }
        input => lease_command(call, input),
    }
}

/// The command of a call on a delivery.
fn lease_command(call: &QueueCall, input: &QueueInput) -> Command {
    let delivery = input.delivery().expect("all other calls have a delivery");
    let by_token = LeaseOwner::Token(delivery.token);
    let claim =
        call.holder.map_or(by_token, |holder| LeaseOwner::Connection(connection_id(holder)));
    let task = call.task;
    let message = Bytes::from(call.padding.clone());
    match input {
        QueueInput::Complete(_) => Command::Complete { task, claim, result: message },
        QueueInput::Extend(_) => Command::Extend { task, claim, lease_ms: None },
        QueueInput::Release { delay_ns, .. } => {
            let delay_ms = delay_ns / MILLISECOND;
            Command::Release { task, claim, priority: call.priority, delay_ms }
        }
        QueueInput::Bury(_) => {
            Command::Bury { task, claim, priority: call.priority, error: message }
        }
        _ => Command::Fail { task, claim, error: message },
    }
}

fn put_command(call: &QueueCall, task: &Task) -> Put {
    let ms = |ns: u64| ns / MILLISECOND;
    let payload = [&task.name[..], b".", &call.padding].concat();
    Put {
        queue: bytes(&task.queue),
        attributes: TaskAttributes {
            key: task.key.as_ref().map(|key| bytes(key)),
            ..TaskAttributes::default()
        },
        payload: payload.into(),
        priority: task.priority,
        schedule: match task.delay_ns {
            0 => Schedule::AtOnce,
            delay_ns => Schedule::AfterMs(ms(delay_ns)),
        },
        lease_ms: call.lease_ms,
        retry: Some(queue::Retry {
            attempts_max: u32::try_from(task.retry.attempts_max).expect("few attempts"),
            backoff_ms: ms(task.retry.backoff_ns),
            backoff_limit_ms: ms(task.retry.backoff_limit_ns),
            jitter_percent: u8::try_from(task.retry.jitter_percent).expect("a small share"),
        }),
        ttl_ms: task.time_to_live_ns.map(ms),
    }
}

fn connection_id(holder: ConnectionId) -> queue::ConnectionId {
    queue::ConnectionId {
        node: NodeId(holder.node),
        incarnation: Incarnation(holder.incarnation),
        connection: holder.connection,
    }
}

fn bytes(name: &[u8]) -> Bytes {
    Bytes::copy_from_slice(name)
}
