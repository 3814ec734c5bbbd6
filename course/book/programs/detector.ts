// Three failure detectors watch a node that pauses twice, then crashes.

// When its heartbeats arrive. The node crashes after the last one.
const HEARTBEATS_MS = [0, 50, 100, 350, 400, 450, 700, 750, 800];

function isTrusted(nowMs: number, lastHeardMs: number, timeoutMs: number) {
  return nowMs - lastHeardMs < timeoutMs;
}

function watch(name: string, timeoutMs: number, growth: number): void {
  console.log(name);
  let [lastHeardMs, suspects] = [0, false];
  for (let nowMs = 0; nowMs < 5000; nowMs += 1) {
    if (HEARTBEATS_MS.includes(nowMs)) {
      if (suspects) {
        console.log(`  ${nowMs} ms: wrong, it is alive`);
        timeoutMs *= growth;
      }
      [lastHeardMs, suspects] = [nowMs, false];
    }
    if (!suspects && !isTrusted(nowMs, lastHeardMs, timeoutMs)) {
      suspects = true;
      console.log(`  ${nowMs} ms: suspects the node`);
    }
  }
}

watch("Short timeout", 150, 1);
watch("Long timeout", 2000, 1);
watch("Timeout that doubles after each mistake", 150, 2);
