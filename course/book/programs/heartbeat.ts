// A server sends heartbeats every 10 seconds, and closes a connection after 25
// seconds of silence. So it can tell a dead client from a quiet one: neither
// writes, but the quiet one answers.

const HEARTBEAT_INTERVAL_S = 10;
const TIMEOUT_S = 25;

/** Ada writes now and then. Ben and Cleo only read. */
function writes(client: string, nowS: number): boolean {
  return client === "Ada" && [4, 18, 33].includes(nowS);
}

/** Cleo's battery dies after 12 seconds, and nothing tells the server. */
function answers(client: string, nowS: number): boolean {
  return client !== "Cleo" || nowS < 12;
}

// When the server last received something on each open connection.
const lastReceivedS = new Map([
  ["Ada", 0],
  ["Ben", 0],
  ["Cleo", 0],
]);
// Time is a number here: nobody really waits.
for (let nowS = 1; nowS <= 40; nowS += 1) {
  for (let [client, lastS] of lastReceivedS) {
    if (writes(client, nowS)) {
      console.log(`${nowS} s: ${client} writes a message`);
      lastS = nowS;
    }
    if (nowS % HEARTBEAT_INTERVAL_S === 0) {
      if (answers(client, nowS)) {
        console.log(`${nowS} s: ${client} answers a heartbeat`);
        lastS = nowS;
      } else {
        console.log(`${nowS} s: ${client} does not answer a heartbeat`);
      }
    }
    lastReceivedS.set(client, lastS);
    if (nowS - lastS >= TIMEOUT_S) {
      console.log(
        `${nowS} s: ${client} was silent for ${TIMEOUT_S} s:`,
        "connection closed",
      );
      lastReceivedS.delete(client);
    }
  }
}
