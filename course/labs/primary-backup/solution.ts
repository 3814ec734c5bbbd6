// A store with one primary and its backups. A write is confirmed when every backup has applied it.

import { KEY_DOES_NOT_EXIST, type Message, Node, TEMPORARILY_UNAVAILABLE } from "../../library/node.ts";

type Copy = { type: "copy"; number: number; key: unknown; value: unknown };

const RESEND_AFTER_S = 0.1;

const node = new Node();
const values = new Map<unknown, unknown>();
let applied = 0; // The number of the last write that `values` contains.
let isPrimary = false;
let backups: string[] = [];
// <primary-backup>
const early = new Map<number, Message>(); // Copies that wait for one with a lower number.
// </primary-backup>

/** The first node begins as the primary. */
function start(): void {
  isPrimary = node.id === node.ids[0];
  backups = isPrimary ? node.peers : [];
}

/** The other nodes have been stopped for good, and this one continues alone. */
function promote(message: Message): void {
  isPrimary = true;
  node.reply(message, { type: "promote_ok" });
}

function read(message: Message): void {
  const { key } = message.body;
  if (values.has(key)) node.reply(message, { type: "read_ok", value: values.get(key) });
  else node.error(message, KEY_DOES_NOT_EXIST, "the key does not exist");
}

function apply(copy: Copy): void {
  values.set(copy.key, copy.value);
  applied = copy.number;
}

function write(message: Message): void {
  if (!isPrimary) {
    node.error(message, TEMPORARILY_UNAVAILABLE, "only the primary accepts writes");
    return;
  }
  const copy: Copy = { type: "copy", number: applied + 1, key: message.body.key, value: message.body.value };
  apply(copy);
  replicate(copy, () => node.reply(message, { type: "write_ok" }));
}

/** Runs on the primary. It brings a write to the backups, and calls `confirm` to answer the client. */
function replicate(copy: Copy, confirm: () => void): void {
  // <primary-backup>
  //en: A copy or its acknowledgement may get lost. Confirm only a write that survives the loss of this node.
  //fr: Une copie ou son acquittement peut se perdre. Ne confirmez que ce qui survit à la perte de ce nœud.
  //: for (const backup of backups) node.send(backup, copy);
  //: confirm();
  // <short primary-backup>
  //en: onReply gets a `copy_ok`, or else an error after the timeout: then send that copy again. Remember
  //en: which backups are missing. Call `confirm` when none is, which is at once if there are no backups.
  //en: Each write needs its own set of the missing ones.
  //fr: onReply reçoit un `copy_ok`, ou une erreur après le délai : renvoyez alors la copie. Retenez quels
  //fr: secondaires manquent. Appelez `confirm` quand aucun ne manque, donc aussitôt s'il n'y en a pas.
  //fr: Chaque écriture a besoin de son propre ensemble de manquants.
  //: const onReply = (reply: Message): void => {};
  //: for (const backup of backups) node.call(backup, copy, onReply, RESEND_AFTER_S);
  //: confirm();
  const missing = new Set(backups);
  const onReply = (reply: Message): void => {
    if (reply.body.type !== "copy_ok") {
      node.call(reply.src, copy, onReply, RESEND_AFTER_S);
      return;
    }
    missing.delete(reply.src);
    if (missing.size === 0) confirm();
  };
  for (const backup of backups) node.call(backup, copy, onReply, RESEND_AFTER_S);
  if (missing.size === 0) confirm();
  // </short primary-backup>
  // </primary-backup>
}

/** Runs on a backup. */
function receiveCopy(message: Message): void {
  const copy = message.body as Copy;
  // <primary-backup>
  //en: Copies arrive in any order, and some of them twice. Never let an older write replace a newer one.
  //fr: Les copies arrivent dans le désordre, parfois en double. Ne remplacez jamais une écriture plus récente.
  //: apply(copy);
  //: acknowledge(message);
  if (copy.number <= applied) {
    acknowledge(message); // The first acknowledgement may have been lost.
    return;
  }
  early.set(copy.number, message);
  for (let following = early.get(applied + 1); following; following = early.get(applied + 1)) {
    early.delete(applied + 1);
    apply(following.body as Copy);
    acknowledge(following);
  }
  // </primary-backup>
}

function acknowledge(message: Message): void {
  node.reply(message, { type: "copy_ok", number: message.body.number });
}

node.onInit(start);
node.on("read", read);
node.on("write", write);
node.on("copy", receiveCopy);
node.on("promote", promote);
node.run();
