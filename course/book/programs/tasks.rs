//! Three workers take jobs from a bounded channel, and send their results back over another channel.
//! The program ends only after all workers have finished, so that no result is lost.

use std::{
    sync::{Mutex, mpsc},
    thread,
};

fn count_divisors(number: u32) -> usize {
    (1..=number).filter(|&divisor| number.is_multiple_of(divisor)).count()
}

fn work(jobs: &Mutex<mpsc::Receiver<u32>>, results: &mpsc::Sender<(u32, usize)>) {
    // Only one worker receives at a time, but all can work at once.
    let receive = || jobs.lock().expect("no worker panics while it receives").recv();
    while let Ok(number) = receive() {
        results.send((number, count_divisors(number))).expect("the results are read at the end");
    }
}

fn main() {
    // When two jobs wait in this channel, the sender waits as well. That is backpressure.
    let (job_sender, jobs) = mpsc::sync_channel(2);
    let (result_sender, results) = mpsc::channel();
    let jobs = Mutex::new(jobs);
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| work(&jobs, &result_sender));
        }
        for number in 91..=100 {
            job_sender.send(number).expect("the workers receive until the channel is closed");
        }
        drop(job_sender); // Without a sender, the channel is closed, and the workers finish.
    });
    drop(result_sender);
    // The workers finish their jobs in any order.
    let mut results: Vec<_> = results.iter().collect();
    results.sort_unstable();
    for (number, divisors) in results {
        println!("{number} has {divisors} divisors");
    }
}
