// Solves raft-vote. No library. A candidate asks the silent peers again every 60 ms, and keeps its timer when it steps
// down. Timeouts lie in the upper half of the range. Requests of an earlier term are refused.
declare const process: {
  stdin: { setEncoding(encoding: string): void; on(event: string, listener: (text: string) => void): void };
  exit(code: number): never;
};

export type Role = "follower" | "candidate" | "leader";
type Body = { type: string; msg_id: number; node_id: string; node_ids: string[]; term: number; granted: boolean };

const answers = new Map<string, boolean>();
let me = "";
let peers: string[] = [];
let term = 0;
let vote = "";
let role: Role = "follower";
let timer: ReturnType<typeof setTimeout> | undefined;

function send(dest: string, body: object): void {
  console.log(JSON.stringify({ src: me, dest, body }));
}

function restartTimer(): void {
  clearTimeout(timer);
  timer = setTimeout(campaign, 215 + Math.random() * 80);
}

async function repeatWhile(wanted: Role, milliseconds: number, action: () => void): Promise<void> {
  const began = term;
  while (role === wanted && term === began) {
    action();
    await new Promise((resolve) => setTimeout(resolve, milliseconds));
  }
}

function campaign(): void {
  term += 1;
  vote = me;
  role = "candidate";
  answers.clear();
  restartTimer();
  void repeatWhile("candidate", 60, () => {
    for (const peer of peers) {
      if (!answers.has(peer)) send(peer, { type: "request_vote", term, last_index: 0, last_term: 0 });
    }
  });
  count(me, true);
}

function count(voter: string, granted: boolean): void {
  answers.set(voter, granted || answers.get(voter) === true);
  if ([...answers.values()].filter(Boolean).length * 2 <= peers.length + 1) return;
  role = "leader";
  clearTimeout(timer);
  void repeatWhile("leader", 50, () => {
    for (const peer of peers) send(peer, { type: "append", term, prev_index: 0, prev_term: 0, entries: [], commit: 0 });
  });
}

function handle({ src, body }: { src: string; body: Body }): void {
  if (body.type === "init") {
    me = body.node_id;
    peers = body.node_ids.filter((name) => name !== me);
    send(src, { type: "init_ok", in_reply_to: body.msg_id });
    restartTimer();
    return;
  }
  if (body.term > term) {
    if (role === "leader") restartTimer();
    term = body.term;
    vote = "";
    role = "follower";
  }
  const isCurrent = body.term === term;
  if (body.type === "request_vote") {
    const granted = isCurrent && (vote === "" || vote === src);
    if (granted) {
      vote = src;
      restartTimer();
    }
    send(src, { type: "vote", term, granted });
  } else if (body.type === "append") {
    if (isCurrent) {
      role = "follower";
      restartTimer();
    }
    send(src, { type: "appended", term, success: isCurrent, index: 0 });
  } else if (body.type === "vote" && isCurrent && role === "candidate") {
    count(src, body.granted);
  }
}

let unfinished = "";
process.stdin.setEncoding("utf8");
process.stdin.on("data", (text) => {
  const lines = (unfinished + text).split("\n");
  unfinished = lines.pop() ?? "";
  for (const line of lines) handle(JSON.parse(line));
});
process.stdin.on("end", () => process.exit(0));
