// While a server is down, a client retries up to three times, with exponential
// backoff and jitter. After three failures in a row, a circuit breaker lets
// nothing through for a second.

type State = "Closed" | "Open" | "HalfOpen";

class CircuitBreaker {
  failures = 0;
  lastSentMs = 0;

  state(nowMs: number): State {
    if (this.failures < 3) {
      return "Closed";
    }
    // When it is half-open, one request tries whether the server is back.
    return nowMs < this.lastSentMs + 1000 ? "Open" : "HalfOpen";
  }

  send(request: number, nowMs: number): boolean {
    const state = this.state(nowMs);
    const label = `${nowMs} ms, circuit breaker ${state}`;
    if (state === "Open") {
      console.log(`${label}: request ${request} is not sent`);
      return false;
    }
    const isDone = serve(nowMs);
    const outcome = isDone ? "succeeds" : "fails";
    console.log(`${label}: request ${request} ${outcome}`);
    this.failures = isDone ? 0 : this.failures + 1;
    this.lastSentMs = nowMs;
    return isDone;
  }
}

/** The server is down for the first two seconds. */
function serve(nowMs: number): boolean {
  return nowMs >= 2000;
}

const breaker = new CircuitBreaker();
let [nowMs, random] = [0, 20]; // Time is a number here: nobody really waits.
for (let request = 1; request <= 4; request += 1) {
  let retries = 0;
  while (!breaker.send(request, nowMs) && retries < 3) {
    const backoffMs = 100 * 2 ** retries;
    random = (random * 48_271) % 2_147_483_647;
    const jitterMs = random % backoffMs;
    console.log(`  wait ${backoffMs} + ${jitterMs} ms`);
    nowMs += backoffMs + jitterMs;
    retries += 1;
  }
}
