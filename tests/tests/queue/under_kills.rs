//! The leader is repeatedly killed while producers and workers run, and the history is checked.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use harness::{Cluster, SHORT_REQUEST_TIMEOUT, http::Client, wait_until};
use kernel::Rng;

use super::{SYSTEM, history::Recorder};
use crate::support::{
    load::{HttpClient, SetOnDrop},
    report::{is_long, report, seed},
};

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn nothing_is_lost_or_held_twice_while_leaders_die() {
    let options = [&SYSTEM[..], &SHORT_REQUEST_TIMEOUT[..]].concat();
    let mut cluster = Cluster::start("queue-kills", 3, &options);
    let seed = seed();
    let kills = if is_long() { 30 } else { 5 };
    let done = during_work::<Client>(&mut cluster, seed, |cluster, recorder| {
        let mut random = Rng::new(seed);
        for _ in 0..kills {
            wait_for_tasks(recorder, 20 + random.below(40));
            let leader = cluster.wait_for_leader();
            cluster.nodes[leader].kill();
            // Sleep: the duration of the fault is a test input.
            thread::sleep(Duration::from_millis(random.below(600)));
            cluster.nodes[leader].start();
        }
        cluster.wait_until_ready();
    });
    report(&format!("queue: {kills} leaders killed from seed {seed}, {done}"));
}

/// Waits until `count` more tasks were accepted.
pub(super) fn wait_for_tasks(recorder: &Recorder, count: u64) {
    let goal = recorder.accepted() + count;
    wait_until("tasks to be accepted", || recorder.accepted() >= goal);
}

/// Runs producers and workers while `disturb` changes the cluster, and until all tasks are completed. Checks the
/// history, and returns a description of its size.
pub(super) fn during_work<C: HttpClient>(
    cluster: &mut Cluster,
    seed: u64,
    disturb: impl FnOnce(&mut Cluster, &Recorder),
) -> String {
    let recorder = Recorder::default();
    let is_over = AtomicBool::new(false);
    let may_end = AtomicBool::new(false);
    let ports = cluster.client_ports();
    thread::scope(|scope| {
        let _stop = [SetOnDrop(&is_over), SetOnDrop(&may_end)];
        for number in 0..3 {
            let recorder = &recorder;
            let is_over = &is_over;
            let ports = &ports;
            scope.spawn(move || produce::<C>(recorder, is_over, ports, number));
        }
        for number in 0..5 {
            let recorder = &recorder;
            let may_end = &may_end;
            let ports = &ports;
            let random = Rng::new(seed ^ (number << 32));
            scope.spawn(move || work::<C>(recorder, may_end, ports, random));
        }
        disturb(cluster, &recorder);
        is_over.store(true, Ordering::Relaxed);
        wait_until("everything to be done", || {
            let Ok(response) = cluster.client(0).get("/stats") else { return false };
            let stats = response.json();
            stats["pending"] == 0 && stats["processing"] == 0
        });
    });
    let operations = recorder.judge();
    format!("{} tasks accepted, {operations} operations judged", recorder.accepted())
}

/// Puts tasks one after the other until the time is over.
fn produce<C: HttpClient>(recorder: &Recorder, is_over: &AtomicBool, ports: &[u16], number: usize) {
    for task in 0.. {
        if is_over.load(Ordering::Relaxed) {
            return;
        }
        recorder.recorded_client(C::of(ports, number + task)).put(&format!("task {number}/{task}"));
    }
}

/// Runs a worker that mostly completes its tasks, and sometimes fails, is slow, or abandons one.
fn work<C: HttpClient>(recorder: &Recorder, may_end: &AtomicBool, ports: &[u16], mut random: Rng) {
    let mut clients: Vec<_> =
        (0..ports.len()).map(|index| recorder.recorded_client(C::of(ports, index))).collect();
    while !may_end.load(Ordering::Relaxed) {
        let index = usize::try_from(random.below(ports.len() as u64)).expect("there are few");
        let recorded_client = &mut clients[index];
        let Some((id, delivery)) = recorded_client.take() else {
            continue;
        };
        match random.below(20) {
            0 => {}
            1 | 2 => drop(recorded_client.fail(&id, &delivery)),
            3 | 4 => {
                if recorded_client.extend(&id, &delivery) {
                    recorded_client.complete(&id, &delivery);
                }
            }
            // The task can also be completed through any other node.
            5..8 => drop(clients[(index + 1) % ports.len()].complete(&id, &delivery)),
            _ => drop(recorded_client.complete(&id, &delivery)),
        }
    }
}
