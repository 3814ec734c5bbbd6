"""While a server is down, a client retries up to three times, with exponential
backoff and jitter. After three failures in a row, a circuit breaker lets
nothing through for a second."""

from enum import Enum


class State(Enum):
    CLOSED = "Closed"
    OPEN = "Open"
    HALF_OPEN = "HalfOpen"


class CircuitBreaker:
    def __init__(self):
        self.failures = 0
        self.last_sent_ms = 0

    def state(self, now_ms):
        if self.failures < 3:
            return State.CLOSED
        if now_ms < self.last_sent_ms + 1000:
            return State.OPEN
        return State.HALF_OPEN  # One request tries whether the server is back.

    def send(self, request, now_ms):
        state = self.state(now_ms)
        label = f"{now_ms} ms, circuit breaker {state.value}"
        if state == State.OPEN:
            print(f"{label}: request {request} is not sent")
            return False
        is_done = serve(now_ms)
        outcome = "succeeds" if is_done else "fails"
        print(f"{label}: request {request} {outcome}")
        self.failures = 0 if is_done else self.failures + 1
        self.last_sent_ms = now_ms
        return is_done


def serve(now_ms):
    """The server is down for the first two seconds."""
    return now_ms >= 2000


breaker = CircuitBreaker()
now_ms, random = 0, 20  # Time is a number here: nobody really waits.
for request in range(1, 5):
    retries = 0
    while not breaker.send(request, now_ms) and retries < 3:
        backoff_ms = 100 * 2**retries
        random = random * 48_271 % 2_147_483_647
        jitter_ms = random % backoff_ms
        print(f"  wait {backoff_ms} + {jitter_ms} ms")
        now_ms += backoff_ms + jitter_ms
        retries += 1
