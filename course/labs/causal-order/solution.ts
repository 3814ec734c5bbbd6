// The solution of the lab `causal-order`: no node shows an answer before its question.

import { type Message, Node } from "../../library/node.ts";

/** A message of the chat. `reply_to` is the id of the post that it answers, if it answers one. */
type Post = { id: string; text: string; reply_to: string | null };

const node = new Node();
/** The posts that `read` returns, by their ids. A Map keeps the order of insertion. */
const shown = new Map<string, Post>();
// <causal-order>
//en: Keep the posts that have arrived too early.
//fr: Conservez les messages arrivés trop tôt.
/** The answers that have arrived too early, by the id of their question. */
const held = new Map<string, Post[]>();
// </causal-order>

/** Handles a post from a client or from another node. The same post may arrive several times. */
function receive(post: Post): void {
  // <causal-order>
  //en: This shows each post as it arrives. Show an answer only after its question.
  //fr: Ce code affiche chaque message dès son arrivée. N'affichez une réponse qu'après sa question.
  //: shown.set(post.id, post);
  const question = post.reply_to;
  if (question !== null && !shown.has(question)) {
    held.set(question, [...(held.get(question) ?? []), post]);
    return;
  }
  const ready = [post];
  for (const next of ready) {
    shown.set(next.id, next);
    // An answer may have answers of its own. The loop visits them too.
    ready.push(...(held.get(next.id) ?? []));
    held.delete(next.id);
  }
  // </causal-order>
}

function sendUntilConfirmed(peer: string, post: Post): void {
  const check = (reply: Message) => {
    if (reply.body.type !== "gossip_ok") node.after(0.25, () => sendUntilConfirmed(peer, post));
  };
  node.call(peer, { type: "gossip", post }, check, 0.5);
}

node.on("post", (request) => {
  const { id, text, reply_to = null } = request.body;
  const post = { id, text, reply_to } as Post;
  receive(post);
  for (const peer of node.peers) sendUntilConfirmed(peer, post);
  node.reply(request, { type: "post_ok" });
});

node.on("gossip", (request) => {
  receive(request.body.post as Post);
  node.reply(request, { type: "gossip_ok" });
});

node.on("read", (request) => node.reply(request, { type: "read_ok", messages: [...shown.values()] }));

node.run();
