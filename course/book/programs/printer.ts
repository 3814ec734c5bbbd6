// A server grants a printer to Ada, then to Ben. They must never overlap.

// After a grant, the server refuses others for this long.
const RESERVED_MS = 100;
const JOB_MS = 60;

function run(name: string, arrivalsMs: number[], restartMs = -1): void {
  // The server sends Ada's grant at 0. She prints whenever one arrives.
  let [reservedUntilMs, adaEndsMs] = [RESERVED_MS, 0];
  for (const arrivalMs of arrivalsMs) {
    adaEndsMs = Math.max(adaEndsMs, arrivalMs) + JOB_MS;
  }
  // Ben keeps asking until the server considers the printer free.
  let nowMs = 0;
  while (nowMs < reservedUntilMs) {
    nowMs += 1;
    if (nowMs === restartMs) {
      reservedUntilMs = 0; // It was only in memory.
    }
  }
  const overlap = nowMs < adaEndsMs && arrivalsMs[0] < nowMs + JOB_MS;
  const ada = `Ada ${arrivalsMs[0]}-${adaEndsMs}`;
  const ben = `Ben ${nowMs}-${nowMs + JOB_MS}`;
  console.log(`${name}: ${ada}, ${ben}, ${overlap ? "OVERLAP" : "fine"}`);
}

run("As assumed", [10]);
run("The grant arrives twice", [10, 20]);
run("The server restarts", [10], 30);
run("The grant is late", [80]);
