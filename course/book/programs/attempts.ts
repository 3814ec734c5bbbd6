// The life of a task whose attempts all fail: tokens, backoff, dead letter.

const ATTEMPTS_MAX = 3;

class Task {
  id = 1;
  state = "ready";
  deliveries = 0;
  failures = 0;
  delayMs = 0;
}

/** True if the token is that of the current lease. */
function isLeasedTo(task: Task, token: number): boolean {
  return task.state === "reserved" && task.deliveries === token;
}

/** Waits 1 s, 2 s, 4 s and so on up to a minute, plus up to a quarter. */
function nextDelayMs(taskId: number, failures: number): number {
  const backoffMs = Math.min(1000 * 2 ** (failures - 1), 60_000);
  const scrambled = (taskId * 7919 + failures) * 48_271;
  const jitterMs = scrambled % (backoffMs / 4 + 1);
  return backoffMs + jitterMs;
}

/** The task is retried later, or becomes a dead letter. */
function failAttempt(task: Task): void {
  task.failures += 1;
  if (task.failures >= ATTEMPTS_MAX) {
    task.state = "dead";
  } else {
    task.delayMs = nextDelayMs(task.id, task.failures);
    task.state = "delayed";
  }
}

const task = new Task();
while (task.state !== "dead") {
  task.state = "reserved";
  task.deliveries += 1;
  console.log(`Delivery ${task.deliveries}, after ${task.delayMs} ms`);
  for (let token = 1; token <= task.deliveries; token += 1) {
    const verdict = isLeasedTo(task, token) ? "valid" : "refused";
    console.log(`  token ${token} is ${verdict}`);
  }
  failAttempt(task);
  console.log(`  the attempt fails: the task is ${task.state}`);
}
