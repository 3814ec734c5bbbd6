//! Clients that compare deadlines with the real time: no delay ends early, no key is served after its date, and no
//! change of leader restarts a lease.

use std::{sync::Arc, time::Duration};

use kernel::{Bytes, FormatVersion, Wire, wall_clock::IN_LOG_SINCE};
use queue::{Put, Schedule, State, TaskAttributes};
use raft::{READ_LAG_MAX, Request, WALL_CLOCK_ERROR_MAX};
use service::Freshness;
use store::Reply;

use super::{client::Client, store::batch};

/// The tolerance for rounding clocks to milliseconds.
const ROUNDING: Duration = Duration::from_millis(3);

/// The longest delay or time to live, in milliseconds.
const LENGTH_MS_MAX: u64 = 1500;

/// Checks that a delayed task does not become ready early, allowing for clock error.
pub(super) async fn check_delay(client: Arc<Client>) -> Option<()> {
    require_format(&client).await?;
    let start_ms = client.true_time().now_ms;
    let delay_ms = client.below(LENGTH_MS_MAX);
    let put = queue::Command::Put(Put {
        queue: "delayed".into(),
        attributes: TaskAttributes::default(),
        payload: Bytes::new(),
        priority: 0,
        schedule: Schedule::AfterMs(delay_ms),
        lease_ms: None,
        retry: None,
        ttl_ms: None,
    });
    let Ok(queue::Response::Put { task, .. }) = Wire::from_bytes(submit(&client, &put).await?)
    else {
        return None;
    };
    loop {
        let found = queue::Query::Get { task }.respond(&client.node.wait_for_local_view().await?);
        if matches!(found, Ok(queue::Response::Found(found)) if found.task.state == State::Ready) {
            break;
        }
        client.think().await;
    }
    let time = client.true_time();
    let error_ms = time.skew_ms + time.jumped_ms + delay_ms * time.drift_ppm / 1_000_000;
    let waited_ms = time.now_ms - start_ms;
    let early = Duration::from_millis(delay_ms.saturating_sub(waited_ms + error_ms));
    client.record("checked_delays", format_args!("sees that task {} is ready", task.0));
    // Allow the clock error twice: the log's clock can be behind when the delay begins, and ahead when it ends.
    client.require(
        early <= 2 * WALL_CLOCK_ERROR_MAX + ROUNDING || time.has_absurd_clocks,
        format_args!("a delay of {delay_ms} ms ends after {waited_ms} ms"),
    );
    Some(())
}

/// Checks that neither a read nor a write finds a key after its expiry time.
pub(super) async fn check_expiry(client: Arc<Client>) -> Option<()> {
    require_format(&client).await?;
    let key = format!("token{}", client.next_number());
    let date_ms = client.true_time().now_ms + client.below(LENGTH_MS_MAX);
    let command = |text: String| store::Command::Batch(batch(&text));
    submit(&client, &command(format!("set {key} 1 pxat {date_ms}"))).await?;
    loop {
        client.think().await;
        let late = Duration::from_millis(client.true_time().now_ms.saturating_sub(date_ms));
        let is_read = !client.one_in(4);
        let reply = if is_read {
            read(&client, &format!("get {key}")).await
        } else {
            submit(&client, &command(format!("getex {key}"))).await
        };
        let Some(reply) = reply else { continue };
        if !reply.starts_with(b"$1") {
            client.record("expired_keys", format_args!("sees that {key} has expired"));
            return Some(());
        }
        let time = client.true_time();
        let lag = if is_read { READ_LAG_MAX } else { Duration::ZERO };
        let is_excused = time.has_absurd_clocks || is_read && time.had_full_disk;
        client.require(
            late <= WALL_CLOCK_ERROR_MAX + lag + ROUNDING || is_excused,
            format_args!("{key} is served {} ms after its date", late.as_millis()),
        );
    }
}

/// The remaining time of a lease that nobody renews never grows, except to the grace period.
pub(super) async fn check_lease(client: Arc<Client>) -> Option<()> {
    require_format(&client).await?;
    // Use a negative id, so that it cannot collide with the positive ids of other clients.
    let lease = kv::LeaseId(-client.next_number().cast_signed());
    let mut left_s = 8;
    submit(&client, &kv::Command::Grant { lease, seconds: left_s }).await?;
    loop {
        client.node.sleep(Duration::from_millis(500)).await;
        client.think().await;
        let response = submit(&client, &kv::Command::TimeLeft { lease, with_keys: false }).await;
        if let Some(Ok(kv::Response::TimeLeft { seconds, .. })) = response.map(Wire::from_bytes) {
            let seconds = u64::try_from(seconds).ok()?;
            client.record("checked_leases", format_args!("has a lease with {seconds} s left"));
            client.require(
                seconds <= left_s.max(kernel::lease::GRACE.as_secs()),
                format_args!("a lease grows from {left_s} s to {seconds} s without a renewal"),
            );
            left_s = seconds;
        }
    }
}

/// `None` until the group has the format that makes these guarantees.
async fn require_format(client: &Client) -> Option<()> {
    let view = client.node.local_view().await.ok()?;
    let format = FormatVersion::of_group(&view).ok()?;
    if format < IN_LOG_SINCE {
        return None;
    }
    Some(())
}

async fn submit(client: &Client, command: &(impl Wire + Sync)) -> Option<Bytes> {
    client.node.submit(Request::Command { data: command.to_bytes(), session: None }).await.ok()
}

async fn read(client: &Client, command: &str) -> Option<Bytes> {
    let view = client.node.read(Freshness::Linearizable).await.ok()?;
    let mut reply = Reply::default();
    store::run_read_only(&view, 0, &batch(command).commands, 0, &mut reply).ok()?;
    Some(reply.bytes.into())
}
