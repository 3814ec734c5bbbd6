// No acknowledgements and no queue: every 0.7 s all known posts, also those of others, go to all peers. A read walks
// the tree of threads with the newest sibling first, so a new post can appear above old ones. Posts are answered late.
import { Node } from "../../../library/node.ts";

type Post = { id: string; text: string; parent: string | null };

const node = new Node();
const posts = new Map<string, Post>();

function thread(parent: string | null): { id: string; text: string }[] {
  const children = [...posts.values()].filter((post) => post.parent === parent).reverse();
  return children.flatMap(({ id, text }) => [{ id, text }, ...thread(id)]);
}

node.on("post", (message) => {
  const id = message.body.id as string;
  posts.set(id, { id, text: message.body.text as string, parent: (message.body.reply_to ?? null) as string | null });
  node.after(0.2, () => node.reply(message, { type: "post_ok" }));
});
node.on("read", (message) => node.reply(message, { type: "read_ok", messages: thread(null) }));
node.on("everything", (message) => {
  for (const post of message.body.posts as Post[]) posts.set(post.id, post);
});
node.every(0.7, () => {
  if (posts.size === 0) return;
  for (const peer of node.peers) node.send(peer, { type: "everything", posts: [...posts.values()] });
});
node.run();
