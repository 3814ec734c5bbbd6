// Answers with what it finds out about its world.

const crypto = require("node:crypto");
const fs = require("node:fs");
const { performance } = require("node:perf_hooks");

process.stdin.on("data", () => {
  const web = crypto.webcrypto ? crypto.webcrypto.getRandomValues(new Uint32Array(2)) : [Math.random()];
  const state = {
    wall_ms: [Date.now(), Date.parse(new Date().toISOString()), Date.parse(Date())],
    monotonic_ms: [Math.floor(performance.now()), Number(process.hrtime.bigint() / 1000000n)],
    random: [Math.random(), crypto.randomUUID(), crypto.randomBytes(8), crypto.randomInt(1e12), web, process.pid],
    files: fs.readdirSync("."),
  };
  fs.writeFileSync("left-behind", "");
  console.log(JSON.stringify({ src: "n0", dest: "lab", body: { type: "show", state } }));
});
