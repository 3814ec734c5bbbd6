// The solution of the lab `broadcast`: every node gets every value, although messages are lost.

import { Node } from "../../library/node.ts";

const node = new Node();
const values = new Set<number>();
let neighbours: string[] = [];
// <broadcast>
//en: Keep track of the values that each neighbour has not confirmed yet.
//fr: Retenez les valeurs que chaque voisin n'a pas encore confirmées.
const unconfirmed = new Map<string, Set<number>>();
// </broadcast>

/** Handles values that a client or another node has sent. */
function learn(received: number[], sender: string): void {
  // <broadcast>
  //en: This tells the neighbours once, and only about values from clients. Pass on every
  //en: value that is new to this node, and send it again until it is confirmed.
  //fr: Ce code ne prévient les voisins qu'une fois, et seulement des valeurs des clients. Faites
  //fr: suivre toute valeur nouvelle pour ce nœud, et renvoyez-la jusqu'à sa confirmation.
  //: for (const value of received) values.add(value);
  //: if (!node.ids.includes(sender)) {
  //:   for (const neighbour of neighbours) node.send(neighbour, { type: "gossip", messages: received });
  //: }
  for (const value of received) {
    if (values.has(value)) continue;
    values.add(value);
    for (const neighbour of neighbours) {
      const waiting = unconfirmed.get(neighbour) ?? new Set<number>();
      if (neighbour !== sender) unconfirmed.set(neighbour, waiting.add(value));
    }
  }
  // </broadcast>
  node.show({ values: values.size });
}

// <broadcast>
/** Sends one batch to each neighbour. The first attempt and the retries are the same code. */
function sendUnconfirmed(): void {
  for (const [neighbour, waiting] of unconfirmed) {
    if (waiting.size > 0) node.send(neighbour, { type: "gossip", messages: [...waiting] });
  }
}

// </broadcast>
node.on("gossip_ok", (reply) => {
  // <broadcast>
  //en: The node reply.src confirms the values reply.body.messages.
  //fr: Le nœud reply.src confirme les valeurs reply.body.messages.
  for (const value of reply.body.messages as number[]) unconfirmed.get(reply.src)?.delete(value);
  // </broadcast>
});

node.on("gossip", (request) => {
  const received = request.body.messages as number[];
  learn(received, request.src);
  node.reply(request, { type: "gossip_ok", messages: received });
});

node.on("broadcast", (request) => {
  learn([request.body.message as number], request.src);
  node.reply(request, { type: "broadcast_ok" });
});

node.on("read", (request) => node.reply(request, { type: "read_ok", messages: [...values] }));

node.on("topology", (request) => {
  neighbours = (request.body.topology as Record<string, string[]>)[node.id] ?? [];
  node.reply(request, { type: "topology_ok" });
});

node.onInit(() => {
  // Until `topology` arrives, all other nodes are neighbours.
  neighbours = node.peers;
  // <broadcast>
  node.every(0.2, sendUnconfirmed);
  // </broadcast>
});

node.run();
