// A user of the lab `room`. After a lost connection it joins again behind the last message, at whichever node the page
// has moved to, and repeats its posts.

import { currentNode } from "./connection.js";
import { element } from "./elements.js";
import { ask, newTag, noteExchange } from "./exchanges.js";
import { askQuietly, form, nameTag, newId, say, showChildren, toText } from "./parts.js";

const RETRY_MS = 500;
const MESSAGES_MAX = 1000;

/**
 * A message in the list. The lab's messages have no author, so this page begins each text with a name and a colon.
 * @type {(number: unknown, text: string, user: string) => HTMLElement}
 */
function bubble(number, text, user) {
  const [, author, words = text] = /^(.{1,40}?): (.*)$/s.exec(text) ?? [];
  const head = element("div", {}, element("small", {}, `#${toText(number)}`), author ? nameTag(author) : null);
  return element("li", { class: author === user ? "bubble own" : "bubble" }, head,
    element("div", { dir: "auto" }, words));
}

/** @returns {import("./parts.js").Client} */
export function chat() {
  const messages = element("ol", { id: "messages", role: "log", tabindex: 0, "aria-label": "Messages" });
  const [people, unsent] = [element("p", { id: "people", class: "row" }), element("p", { id: "unsent" })];
  /** The posts without a number yet, in order. @type {{ id: string, text: string }[]} */
  const outbox = [];
  let [user, after, hasJoined] = ["", 0, false];

  /** @param {HTMLElement} item */
  function append(item) {
    messages.append(item);
    if (messages.children.length > MESSAGES_MAX) messages.firstChild?.remove();
    messages.scrollTop = messages.scrollHeight;
  }

  function connect() {
    const { origin, signal } = currentNode();
    const socket = new WebSocket(`${origin.replace("http", "ws")}/`);
    const join = { type: "join", user, after };
    const tag = newTag();
    // A frozen node never closes its socket, so the page does not wait for that when it moves.
    const reconnect = () => {
      signal.removeEventListener("abort", reconnect);
      socket.onclose = socket.onmessage = null;
      socket.close();
      setTimeout(connect, RETRY_MS);
    };
    signal.addEventListener("abort", reconnect);
    socket.onclose = reconnect;
    socket.onopen = () => {
      socket.send(JSON.stringify({ ...join, msg_id: tag }));
      const text = say(`Reconnected: continuing after message ${after}`,
        `Connexion rétablie : reprise après le message ${after}`);
      if (hasJoined) append(element("li", { class: "notice" }, text));
      hasJoined = true;
    };
    socket.onmessage = ({ data }) => {
      const body = JSON.parse(data);
      if (body.type !== "message") return noteExchange(join, body, tag);
      // Copies and gaps are shown as they arrive: they are the program's to prevent.
      if (Number.isInteger(body.number)) after = body.number;
      append(bubble(body.number, String(body.text), user));
    };
  }

  function showOutbox() {
    const texts = outbox.map(({ text }) => text.slice(`${user}: `.length)).join(" · ");
    unsent.textContent = texts && say(`Not confirmed yet: ${texts}`, `Pas encore confirmé : ${texts}`);
  }

  async function sendNext() {
    const [post] = outbox;
    showOutbox();
    if (!post) return;
    const reply = await ask("post", post);
    const mayPass = "error" in reply && ["unknown", "unavailable", "busy", undefined].some((it) => it === reply.code);
    if (!mayPass) outbox.shift();
    if (mayPass) setTimeout(sendNext, RETRY_MS);
    else sendNext();
  }

  const post = form("post", [["text", "Message"]], say("Send", "Envoyer"), ([text]) => {
    post.reset();
    if (outbox.push({ id: newId(), text: `${user}: ${text}` }) === 1) sendNext();
    else showOutbox();
  });
  const room = element("div", { hidden: true }, messages, post, unsent);
  const join = form("join", [["user", say("Your name", "Votre nom")]], say("Join", "Entrer"), ([name]) => {
    user = name;
    [join.hidden, room.hidden] = [true, false];
    post.querySelector("input")?.focus();
    connect();
  });

  async function refresh() {
    if (room.hidden) return;
    const { users, error } = await askQuietly("who");
    const names = Array.isArray(users) ? users.map(toText).sort().map(nameTag) : [new Text(toText(error))];
    showChildren(people, [element("span", { class: "soft" }, say("In the room:", "Dans le salon :")), ...names]);
  }
  return { content: [element("h2", {}, say("Chat room", "Salon de discussion")), people, join, room], refresh };
}
