// A shopping basket that every node may change at any time: an observed-remove set.

import { Node } from "../../library/node.ts";

const GOSSIP_INTERVAL_S = 0.2;

// <basket>
//en: A set of items cannot tell "added there" from "removed here". Choose a state that can, and write `merge`.
//fr: Un ensemble d'articles confond « ajouté là-bas » et « retiré ici ». Changez d'état, puis écrivez `merge`.
//:
//: /** What the peers get. It must be JSON, which has arrays but no Set and no Map. */
//: type State = { content: string[] };
//:
//: /** This node's copy of the basket. */
//: class Basket {
//:   content = new Set<string>();
//:
//:   add(item: string): void {
//:     this.content.add(item);
//:   }
//:
//:   remove(item: string): void {
//:     this.content.delete(item);
//:   }
//:
//:   items(): string[] {
//:     return [...this.content];
//:   }
//:
//:   state(): State {
//:     return { content: [...this.content] };
//:   }
//:
//:   /** Takes in the state of a peer. It may be old, and it may arrive many times. */
//:   merge(state: State): void {}
//: }
type State = { additions: [tag: string, item: string][]; tombstones: string[] };

/** This node's copy of the basket. */
class Basket {
  additions = new Map<string, string>(); // The item of each addition, by a tag that no other addition has.
  tombstones = new Set<string>(); // The tags of the additions that were cancelled.

  add(item: string): void {
    this.additions.set(crypto.randomUUID(), item);
  }

  /** Cancels the additions that this node has seen, and no others. */
  remove(item: string): void {
    for (const [tag, added] of this.additions) {
      if (added === item) this.tombstones.add(tag);
    }
  }

  items(): string[] {
    const remaining = [...this.additions].filter(([tag]) => !this.tombstones.has(tag));
    return [...new Set(remaining.map(([, item]) => item))].sort();
  }

  state(): State {
    return { additions: [...this.additions], tombstones: [...this.tombstones] };
  }

  /** Both parts only grow, so neither the order of merges nor their repetition matters. */
  merge(state: State): void {
    for (const [tag, item] of state.additions) this.additions.set(tag, item);
    for (const tag of state.tombstones) this.tombstones.add(tag);
  }
}
// </basket>

const node = new Node();
const basket = new Basket();

node.on("add", (message) => {
  basket.add(message.body.item as string);
  node.reply(message, { type: "add_ok" });
});

node.on("remove", (message) => {
  basket.remove(message.body.item as string);
  node.reply(message, { type: "remove_ok" });
});

node.on("read", (message) => node.reply(message, { type: "read_ok", items: basket.items() }));

node.on("gossip", (message) => basket.merge(message.body.state as State));

node.every(GOSSIP_INTERVAL_S, () => {
  for (const peer of node.peers) node.send(peer, { type: "gossip", state: basket.state() });
});
node.run();
