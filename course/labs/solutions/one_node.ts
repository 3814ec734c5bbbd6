// A key/value store on one node. It answers only with what a crash can no longer undo.

import { type Body, Disk, KEY_DOES_NOT_EXIST, type Message, Node, PRECONDITION_FAILED } from "./node.ts";

type Change = { key: unknown; value: unknown };

const node = new Node();
const disk = new Disk<Change>(node);
const values = new Map<unknown, unknown>();

function put(key: unknown, value: unknown): void {
  values.set(key, value);
  // <one-node>
  //en: Record the change on the disk.
  //fr: Enregistrez la modification sur le disque.
  disk.append({ key, value });
  // </one-node>
}

/** Runs after each start, before the first request. */
function recover(records: Change[]): void {
  // <one-node>
  //en: Rebuild `values` from your records.
  //fr: Reconstruisez `values` à partir de vos enregistrements.
  for (const { key, value } of records) values.set(key, value);
  // </one-node>
}

/** Carries out a request in one step, and returns the reply. */
function execute(request: Body): Body {
  const { type, key } = request;
  if (type === "write") {
    put(key, request.value);
    return { type: "write_ok" };
  }
  if (!values.has(key)) return { type: "error", code: KEY_DOES_NOT_EXIST, text: "the key does not exist" };
  if (type === "read") return { type: "read_ok", value: values.get(key) };
  // <one-node>
  //en: This is a `cas`. Set the key to request.to, but only if its value is request.from.
  //fr: C'est un `cas`. Donnez à la clé la valeur request.to, seulement si elle vaut request.from.
  //: return { type: "error", code: PRECONDITION_FAILED, text: "the key has another value" };
  if (values.get(key) !== request.from) {
    return { type: "error", code: PRECONDITION_FAILED, text: "the key has another value" };
  }
  put(key, request.to);
  return { type: "cas_ok" };
  // </one-node>
}

function serve(message: Message): void {
  const reply = execute(message.body);
  // <one-node>
  //en: Send the reply only when no crash can make it untrue.
  //fr: N'envoyez la réponse que lorsqu'aucune panne ne peut plus la contredire.
  //: node.reply(message, reply);
  // A read or a refusal waits too: it may reveal a change that is not durable yet.
  disk.afterFlush(() => node.reply(message, reply));
  // </one-node>
}

for (const type of ["read", "write", "cas"]) node.on(type, serve);
disk.load(recover);
node.run();
