//! While a server is down, a client retries up to three times, with exponential backoff and jitter.
//! After three failures in a row, a circuit breaker lets nothing through for a second.

#[derive(Debug, PartialEq)]
enum State {
    Closed,
    Open,
    HalfOpen,
}

struct CircuitBreaker {
    failures: u32,
    last_sent_ms: u64,
}

impl CircuitBreaker {
    fn state(&self, now_ms: u64) -> State {
        match self.failures {
            0..3 => State::Closed,
            _ if now_ms < self.last_sent_ms + 1000 => State::Open,
            _ => State::HalfOpen, // One request tries whether the server is back.
        }
    }

    fn send(&mut self, request: u32, now_ms: u64) -> bool {
        let state = self.state(now_ms);
        if state == State::Open {
            println!("{now_ms} ms, circuit breaker {state:?}: request {request} is not sent");
            return false;
        }
        let is_done = serve(now_ms);
        let outcome = if is_done { "succeeds" } else { "fails" };
        println!("{now_ms} ms, circuit breaker {state:?}: request {request} {outcome}");
        self.failures = if is_done { 0 } else { self.failures + 1 };
        self.last_sent_ms = now_ms;
        is_done
    }
}

/// The server is down for the first two seconds.
fn serve(now_ms: u64) -> bool {
    now_ms >= 2000
}

fn main() {
    let mut breaker = CircuitBreaker { failures: 0, last_sent_ms: 0 };
    let mut now_ms = 0;
    let mut random = 20; // Time is a number here: nobody really waits.
    for request in 1..=4 {
        let mut retries = 0;
        while !breaker.send(request, now_ms) && retries < 3 {
            let backoff_ms = 100 * 2_u64.pow(retries);
            random = random * 48_271 % 2_147_483_647;
            let jitter_ms = random % backoff_ms;
            println!("  wait {backoff_ms} + {jitter_ms} ms");
            now_ms += backoff_ms + jitter_ms;
            retries += 1;
        }
    }
}
