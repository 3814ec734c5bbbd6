//! Clients that write and read while the cluster changes. None of their requests may fail.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle, sleep},
    time::Duration,
};

use harness::{
    TIMEOUT,
    http::{exchange, text_of},
    wait_for, wait_until,
};

const CLIENTS: usize = 3;
const PAUSE: Duration = Duration::from_millis(5);

/// Running clients.
pub(crate) struct Load {
    is_over: Arc<AtomicBool>,
    /// The number of values that were written and read back.
    rounds: Arc<AtomicU64>,
    clients: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts clients that know these nodes, and waits until they work.
    pub(crate) fn start(addresses: Vec<String>) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let rounds = Arc::new(AtomicU64::new(0));
        let start = |number| {
            let rounds = Arc::clone(&rounds);
            let addresses = addresses.clone();
            let is_over = Arc::clone(&is_over);
            let client = Client { number, addresses, current: number, serial: 0 };
            thread::spawn(move || client.work(&is_over, &rounds))
        };
        let clients = (0..CLIENTS).map(start).collect();
        let load = Self { is_over, rounds, clients };
        load.wait_for_progress();
        load
    }

    /// Checks that the clients still work, and stops them. All their requests must have succeeded.
    pub(crate) fn end(mut self) {
        self.wait_for_progress();
        self.is_over.store(true, Ordering::Relaxed);
        self.clients.drain(..).for_each(|client| client.join().expect("no request fails"));
    }

    fn wait_for_progress(&self) {
        let goal = self.rounds.load(Ordering::Relaxed) + 50;
        wait_until("the clients make progress", || {
            assert!(!self.clients.iter().any(JoinHandle::is_finished), "no request fails");
            self.rounds.load(Ordering::Relaxed) >= goal
        });
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.is_over.store(true, Ordering::Relaxed);
    }
}

struct Client {
    number: usize,
    addresses: Vec<String>,
    /// The index of the current node.
    current: usize,
    serial: u64,
}

impl Client {
    fn work(mut self, is_over: &AtomicBool, rounds: &AtomicU64) {
        while !is_over.load(Ordering::Relaxed) {
            let pair =
                format!("{{\"key\":\"client{}\",\"value\":\"{}\"}}", self.number, self.serial);
            self.request("POST /kv", &pair);
            let read = self.request(&format!("GET /kv/client{}", self.number), "");
            let output: serde_json::Value = serde_json::from_str(&read).expect("an answer is JSON");
            let written = serde_json::from_str::<serde_json::Value>(&pair).expect("it is JSON");
            assert_eq!(output, written, "a client reads what it has written");
            rounds.fetch_add(1, Ordering::Relaxed);
            // Sleep: it paces the load.
            sleep(PAUSE);
        }
    }

    /// Returns the body of the response. If a node is down, retries on the next node; a retried request takes effect
    /// only once.
    fn request(&mut self, what: &str, body: &str) -> String {
        self.serial += 1;
        let (method, path) = what.split_once(' ').expect("a method and a path");
        let headers = format!("x-client-id: load{}\r\nx-serial: {}\r\n", self.number, self.serial);
        let request = text_of(method, path, &headers, body);
        let response = wait_for("a node responds", || {
            let address = &self.addresses[self.current % self.addresses.len()];
            let response = exchange(address, request.as_bytes(), TIMEOUT);
            self.current += usize::from(response.is_none());
            response
        });
        assert_eq!(response.status, 200, "{what}: {response:?}");
        response.text
    }
}
