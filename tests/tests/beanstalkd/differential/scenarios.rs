//! Handwritten scripts that involve time: expired leases, delays, pauses and waiting clients.

use super::{Step, send};

fn begin(connection: usize, text: &str) -> Step {
    Step::Begin { connection, text: text.to_owned() }
}

const fn end(connection: usize) -> Step {
    Step::End { connection }
}

const fn until_ready(connection: usize, job: &'static str) -> Step {
    Step::UntilReady { connection, job }
}

const fn lasting(ms: u64, steps: Vec<Step>) -> Step {
    Step::Lasting { ms, steps }
}

const fn within(ms: u64, steps: Vec<Step>) -> Step {
    Step::Within { ms, steps }
}

/// The scripts, each with a description.
pub(super) fn scenarios() -> Vec<(&'static str, Vec<Step>)> {
    vec![
        ("a delayed job becomes ready after its delay", delayed()),
        ("a job is ready again after its time to run, and its client has lost it", timed_out()),
        (
            "a client with a job in its last second gets DEADLINE_SOON instead of waiting",
            deadline_soon(),
        ),
        ("a waiting client is woken when one of its jobs is in its last second", woken()),
        ("a waiting client gets a new job, or times out", waiting()),
        ("a touched job stays reserved", touched()),
        ("a paused tube delivers no job until the pause is over", paused()),
        ("a closed connection releases its jobs", closed()),
        ("a client that watches several tubes gets the most urgent job", urgent()),
    ]
}

fn delayed() -> Vec<Step> {
    vec![
        send(0, "put 1 1000 1000 1\r\na"),
        send(0, "reserve-with-timeout 0"),
        send(0, "peek-delayed"),
        send(0, "delete #1"),
        lasting(1000, vec![send(0, "put 1 1 1000 1\r\nb"), until_ready(0, "#2")]),
        send(0, "peek-delayed"),
        send(0, "stats-job #2"),
        send(0, "reserve-with-timeout 0"),
        send(0, "delete #2"),
    ]
}

fn timed_out() -> Vec<Step> {
    vec![
        send(0, "put 1 0 1 1\r\na"),
        lasting(1000, vec![send(0, "reserve-with-timeout 0"), until_ready(0, "#1")]),
        send(0, "delete #9"),
        send(1, "stats-job #1"),
        send(0, "touch #1"),
        send(0, "release #1 1 0"),
        within(1000, vec![send(1, "reserve-with-timeout 0"), send(1, "stats-job #1")]),
        send(1, "delete #1"),
    ]
}

fn deadline_soon() -> Vec<Step> {
    let last_second = vec![
        send(0, "reserve"),
        // Jobs that are ready are still delivered.
        send(0, "reserve"),
        send(0, "reserve"),
        send(0, "reserve-with-timeout 1000"),
        send(0, "delete #1"),
    ];
    vec![
        send(0, "put 5 0 1 1\r\na"),
        send(0, "put 5 0 1000 1\r\nb"),
        within(1000, last_second),
        send(0, "reserve-with-timeout 0"),
        send(0, "delete #2"),
    ]
}

fn woken() -> Vec<Step> {
    let wait = lasting(1000, vec![send(0, "reserve"), send(0, "reserve-with-timeout 1000")]);
    vec![
        send(0, "put 5 0 2 1\r\na"),
        within(2000, vec![wait, send(0, "touch #1")]),
        send(0, "delete #1"),
    ]
}

fn waiting() -> Vec<Step> {
    vec![
        begin(0, "reserve-with-timeout 1000"),
        begin(1, "reserve-with-timeout 1"),
        send(2, "put 1 0 1000 1\r\na"),
        end(0),
        end(1),
        begin(1, "reserve"),
        send(2, "put 1 0 1000 1\r\nb"),
        end(1),
        send(2, "stats-tube default"),
        send(0, "delete #1"),
        send(1, "delete #2"),
    ]
}

fn touched() -> Vec<Step> {
    vec![
        send(0, "put 1 0 2 1\r\na"),
        // The second `reserve` returns in the last second of the job's lease. Half of that second is left for the
        // `touch`.
        within(1500, vec![send(0, "reserve"), send(0, "reserve")]),
        lasting(2000, vec![within(500, vec![send(0, "touch #1")]), until_ready(0, "#1")]),
        send(0, "delete #1"),
    ]
}

fn paused() -> Vec<Step> {
    vec![
        send(0, "put 1 0 1000 1\r\na"),
        send(0, "pause-tube default 1000"),
        send(1, "reserve-with-timeout 0"),
        send(1, "peek-ready"),
        lasting(1000, vec![send(0, "pause-tube default 1"), send(1, "reserve-with-timeout 1000")]),
        send(1, "delete #1"),
    ]
}

fn closed() -> Vec<Step> {
    vec![
        send(0, "put 1 0 1000 1\r\na"),
        send(0, "put 1 0 1000 1\r\nb"),
        send(0, "reserve"),
        send(0, "reserve"),
        send(0, "bury #2 3"),
        Step::Close { connection: 0 },
        send(1, "stats-job #1"),
        send(1, "stats-job #2"),
        send(1, "reserve-with-timeout 0"),
        send(1, "delete #1"),
        send(1, "delete #2"),
    ]
}

fn urgent() -> Vec<Step> {
    vec![
        send(0, "use a"),
        send(0, "put 7 0 1000 1\r\na"),
        send(0, "use b"),
        send(0, "put 3 0 1000 1\r\nb"),
        send(0, "put 3 0 1000 1\r\nc"),
        send(1, "watch a"),
        send(1, "watch b"),
        send(1, "reserve"),
        send(1, "reserve"),
        send(1, "reserve"),
    ]
}
