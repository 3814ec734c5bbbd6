//! Responses as text for the golden scripts.

use std::fmt::Write as _;

use kernel::ClusterTime;
use queue::{AttemptEnd, Counts, Delivery, KickSource, QueueStats, Response, State, TaskDetails};

/// A response, in one or several lines.
pub(crate) fn render(response: &Response) -> String {
    match response {
        Response::Put { task, is_duplicate: false } => format!("task {task}"),
        Response::Put { task, is_duplicate: true } => format!("task {task} exists already"),
        Response::Delivered { tasks, .. } if tasks.is_empty() => "nothing".to_owned(),
        Response::Delivered { tasks, .. } => {
            tasks.iter().map(render_delivery).collect::<Vec<_>>().join("\n")
        }
        Response::NewState(state) => render_state(*state),
        Response::Done => "done".to_owned(),
        Response::Kicked { source, count } => match source {
            KickSource::Delayed => format!("kicked {count} delayed"),
            _ => format!("kicked {count} buried"),
        },
        Response::Count { count, more } => format!("{count}{}", and_more(*more)),
        Response::Invalid(invalid) => format!("invalid: {invalid}"),
        Response::Failed(failure) => format!("failed: {failure}"),
        Response::Found(details) => render_details(details),
        Response::Missing => "missing".to_owned(),
        Response::Page { tasks, more } => {
            let tasks: Vec<String> = tasks.iter().map(render_details).collect();
            format!("{} on the page{}{}", tasks.len(), and_more(*more), lines(&tasks))
        }
        Response::Queue(stats) => render_queue(stats),
        Response::Names { names, more } => {
            let names: Vec<_> = names.iter().map(|name| String::from_utf8_lossy(name)).collect();
            format!("queues: {}{}", names.join(" "), and_more(*more))
        }
        Response::Totals { counts, .. } => render_counts(counts),
        Response::Held { tasks, .. } if tasks.is_empty() => "no tasks".to_owned(),
        Response::Held { tasks, .. } => {
            let tasks =
                tasks.iter().map(|task| format!("task {} until {}", task.task, task.deadline));
            tasks.collect::<Vec<_>>().join(", ")
        }
        Response::Ready(0) => "none ready".to_owned(),
        Response::Ready(count) => format!("{count} ready"),
    }
}

fn render_delivery(delivery: &Delivery) -> String {
    let payload = String::from_utf8_lossy(&delivery.payload);
    let mut text = format!("task {} token {}", delivery.task, delivery.token);
    let _ = write!(text, " of {}", String::from_utf8_lossy(&delivery.queue));
    if !delivery.kind.is_empty() {
        let _ = write!(text, " kind {}", String::from_utf8_lossy(&delivery.kind));
    }
    if delivery.failures > 0 {
        let _ = write!(text, ", failed {} times", delivery.failures);
    }
    let _ = write!(text, ", until {}: {payload}", delivery.deadline);
    text
}

fn render_state(state: State) -> String {
    match state {
        State::Ready => "ready".to_owned(),
        State::Delayed { until } => format!("delayed until {until}"),
        State::Reserved { deadline, holder: None, .. } => format!("reserved until {deadline}"),
        State::Reserved { deadline: due, holder: Some(holder), .. } => {
            format!("reserved until {due} by connection {}", holder.connection)
        }
        State::Buried { position } => format!("buried at position {position}"),
        State::Completed { delete_at, .. } => format!("completed, deleted at {delete_at}"),
        State::Expired { delete_at: gone, .. } => format!("expired, deleted at {gone}"),
    }
}

fn render_details(details: &TaskDetails) -> String {
    let task = &details.task;
    let mut text = format!("task {}: {}", details.id, render_state(task.state));
    let _ = write!(text, ", priority {}, failures {}", task.priority, task.failures);
    for (count, what) in
        [(task.timeouts, "timeouts"), (task.releases, "releases"), (task.kicks, "kicks")]
    {
        if count > 0 {
            let _ = write!(text, ", {what} {count}");
        }
    }
    if !details.result.is_empty() {
        let _ = write!(text, ", result {}", String::from_utf8_lossy(&details.result));
    }
    for attempt in &details.attempts {
        let how = match attempt.outcome {
            AttemptEnd::Failed => "failed",
            AttemptEnd::TimedOut => "timed out",
            AttemptEnd::Lost => "lost",
            AttemptEnd::Released => "released",
            AttemptEnd::Buried => "buried",
        };
        let _ = write!(text, "\n  {}: {} to {}", attempt.delivery, attempt.since, attempt.ended);
        let _ = write!(text, " {how} {}", String::from_utf8_lossy(&attempt.error));
    }
    text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n")
}

fn render_queue(stats: &QueueStats) -> String {
    let pause = match stats.paused_until {
        None => String::new(),
        Some(ClusterTime(u64::MAX)) => "\n  paused until it is resumed".to_owned(),
        Some(until) => format!("\n  paused until {until}"),
    };
    let settings = &stats.settings;
    let counts = render_counts(&stats.counts);
    format!(
        "{counts}\n  length {}, lease {} ms, attempts {}, retention {} ms{pause}",
        settings.length_max, settings.lease_ms, settings.retry.attempts_max, settings.retention_ms
    )
}

/// Renders the nonzero counts.
fn render_counts(counts: &Counts) -> String {
    let fields = [
        ("ready", counts.ready),
        ("urgent", counts.urgent),
        ("delayed", counts.delayed),
        ("reserved", counts.reserved),
        ("buried", counts.buried),
        ("completed", counts.completed),
        ("expired", counts.expired),
        ("puts", counts.puts),
        ("deliveries", counts.deliveries),
        ("completions", counts.completions),
        ("failures", counts.failures),
        ("timeouts", counts.timeouts),
        ("expirations", counts.expirations),
        ("deletions", counts.deletions),
        ("pauses", counts.pauses),
    ];
    let nonzero = fields.iter().filter(|(_, count)| *count > 0);
    let texts: Vec<String> = nonzero.map(|(name, count)| format!("{name} {count}")).collect();
    if texts.is_empty() { "nothing counted".to_owned() } else { texts.join(", ") }
}

fn lines(parts: &[String]) -> String {
    parts.iter().map(|part| format!("\n  {}", part.replace('\n', "\n  "))).collect()
}

const fn and_more(more: bool) -> &'static str {
    if more { ", and more" } else { "" }
}
