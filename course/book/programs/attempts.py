"""The life of a task whose attempts all fail: tokens, backoff, dead letter."""

from dataclasses import dataclass

ATTEMPTS_MAX = 3


@dataclass
class Task:
    id: int
    state: str = "ready"
    deliveries: int = 0
    failures: int = 0
    delay_ms: int = 0


def is_leased_to(task: Task, token: int) -> bool:
    """True if the token is that of the current lease."""
    return task.state == "reserved" and task.deliveries == token


def next_delay_ms(task_id: int, failures: int) -> int:
    """Waits 1 s, 2 s, 4 s and so on up to a minute, plus up to a quarter."""
    backoff_ms: int = min(1000 * 2 ** (failures - 1), 60_000)
    scrambled = (task_id * 7919 + failures) * 48_271
    jitter_ms = scrambled % (backoff_ms // 4 + 1)
    return backoff_ms + jitter_ms


def fail_attempt(task: Task) -> None:
    """The task is retried later, or becomes a dead letter."""
    task.failures += 1
    if task.failures >= ATTEMPTS_MAX:
        task.state = "dead"
    else:
        task.delay_ms = next_delay_ms(task.id, task.failures)
        task.state = "delayed"


task = Task(id=1)
while task.state != "dead":
    task.state = "reserved"
    task.deliveries += 1
    print(f"Delivery {task.deliveries}, after {task.delay_ms} ms")
    for token in range(1, task.deliveries + 1):
        verdict = "valid" if is_leased_to(task, token) else "refused"
        print(f"  token {token} is {verdict}")
    fail_attempt(task)
    print(f"  the attempt fails: the task is {task.state}")
