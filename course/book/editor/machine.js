// The reader's machine, if this page was opened with the secret of a running `archipel learn`.
// `course/editor-server/src/lib.rs` lists the requests.

import { readStored } from "./stored.js";
import { texts } from "./texts.js";

/** Another site could put this page in a frame, and have the reader click on it. */
const secret = window === window.top ? readStored("archipel-secret") : null;

/**
 * @param {string} action
 * @param {object} fields
 * @returns {Promise<any>}
 */
export async function askMachine(action, fields = {}) {
  const headers = { Authorization: `Bearer ${secret}`, "Content-Type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify(fields), keepalive: action === "stop" };
  const response = await fetch(new URL(`../../learn/${action}`, import.meta.url), request).catch(() => null);
  if (!response || response.status === 401) throw new Error(texts.serverEnded);
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/**
 * The labs that are solved on this machine, or null if the page cannot use it.
 * @type {{ solved: string[] } | null}
 */
export const machine = secret ? await askMachine("progress").catch(() => null) : null;

/** @returns {import("./sandbox.js").Session} */
export function openMachine() {
  const id = crypto.getRandomValues(new Uint32Array(4)).join("-");
  let [action, isStopped] = ["start", false];
  function stop() {
    isStopped = true;
    removeEventListener("pagehide", stop);
    askMachine("stop", { id }).catch(() => {});
  }
  addEventListener("pagehide", stop);
  return {
    async ask(request, onProgress) {
      let answer = await askMachine(action, { id, request });
      action = "continue";
      while (answer.progress && !isStopped) {
        onProgress?.(answer.progress);
        answer = await askMachine(action, { id });
      }
      if (!isStopped) return answer.hasEnded ? { error: texts.checkEnded } : answer;
      // The first request to stop may have overtaken the start.
      stop();
      throw new Error(texts.stopped);
    },
    stop,
  };
}
