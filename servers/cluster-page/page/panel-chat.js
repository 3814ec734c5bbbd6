// The chat: the rooms that the user may enter, who is in them, and their last messages.

import { markedValue } from "./marks.js";
import {
  PagedTable, button, count, detailHead, detailPane, element, link, plural, problemOf, repeat, time, toolbar,
  twoColumns,
} from "./panel-parts.js";
import { onSelection } from "./route.js";

const PAGE_ROOMS = 50;
const MESSAGES = 30;
const MEMBERS = 100;
const REFRESH_MS = 2000;

export async function open(section, context) {
  const detail = detailPane("Select a room to see its members and messages.");
  let room = null;
  const rooms = new PagedTable({
    columns: ["Room", "#Members", "Topic"], empty: "There are no rooms that you may enter.",
    load: async (after) => {
      const next = after === null ? "" : `&after=${encodeURIComponent(after)}`;
      const page = await context.request("GET", `/rooms?limit=${PAGE_ROOMS}${next}`);
      return { items: page.rooms, after: page.more ? page.rooms.at(-1).room : null };
    },
    row: (item) => [link(item.room, { room: item.room }), count(item.people), item.topic],
  });
  const who = element("p", { class: "note" },
    context.user ? `You see the rooms of ${context.user}.` : "You see public rooms. ");
  if (!context.user) {
    who.append(button("Sign in", () => context.logIn()), " to see your private rooms.");
  }
  const controls = toolbar("Rooms", button("Refresh", () => rooms.reload()));
  section.replaceChildren(twoColumns([controls, rooms.element, who], detail));
  onSelection(detail, (parameters) => {
    detail.replaceChildren();
    room = parameters.has("room") ? new Room(detail, context, parameters.get("room")) : null;
    room?.refresh();
  });
  await rooms.reload();
  repeat(detail, REFRESH_MS, () => room?.refresh());
}

/** A room with its members and messages. */
class Room {
  #context;
  #path;
  #members = element("p");
  #messages = element("ol", { class: "messages" });
  #earlier;
  #problem = element("p", { class: "note", role: "status" });
  /** The last message that is shown, or null. */
  #last = null;
  #first = null;

  constructor(detail, context, name) {
    [this.#context, this.#path] = [context, `/rooms/${encodeURIComponent(name)}`];
    this.#earlier = button("Earlier messages", () => this.#readEarlier(), { hidden: true });
    detail.replaceChildren(detailHead(name, {}), this.#problem, this.#members, this.#earlier, this.#messages);
  }

  async refresh() {
    if (!this.#messages.isConnected) return;
    try {
      const [{ members, total }, page] = await Promise.all([this.#read(`members?limit=${MEMBERS}`), this.#readNew()]);
      const names = members.flatMap(({ user, status }, index) =>
        [index === 0 ? "" : ", ", element("bdi", {}, user), status === "online" ? "" : ` (${status})`]);
      const others = total > members.length ? ` and ${plural(total - members.length, "other")}` : "";
      this.#members.replaceChildren(total === 0 ? "Nobody is here now." : "Here now: ", ...names, others);
      this.#messages.append(...page.messages.map(messageRow));
      this.#first ??= page.messages[0]?.sequence ?? null;
      this.#last = page.messages.at(-1) ?? this.#last;
      this.#earlier.hidden = this.#first === null || this.#first <= page.first;
      this.#problem.textContent = this.#last === null ? "No message was written here yet." : "";
    } catch (error) {
      this.#problem.textContent = problemOf(error);
    }
  }

  /** The messages after those that are shown. If those are outdated, it removes them and reads the last ones. */
  async #readNew() {
    if (this.#last !== null) {
      const page = await this.#read(`messages?limit=${MESSAGES}&after=${this.#last.sequence - 1}`);
      const [known, ...messages] = page.messages;
      // A cluster that was started again on empty folders can repeat the ids of messages.
      const isSame = known?.id === this.#last.id && known.timestamp === this.#last.timestamp;
      if (isSame && !messages.some((message) => message.edits)) return { ...page, messages };
    }
    const page = await this.#read(`messages?limit=${MESSAGES}`);
    [this.#first, this.#last] = [null, null];
    this.#messages.replaceChildren();
    return page;
  }

  /** Reads a part of the room. It never asks for a login, because it is called again and again. */
  #read(part) {
    return this.#context.request("GET", `${this.#path}/${part}`, undefined, { quiet: true });
  }

  async #readEarlier() {
    try {
      const page = await this.#read(`messages?limit=${MESSAGES}&before=${this.#first}`);
      this.#messages.prepend(...page.messages.map(messageRow));
      this.#first = page.messages[0]?.sequence ?? page.first;
      this.#earlier.hidden = this.#first <= page.first;
    } catch (error) {
      this.#problem.textContent = problemOf(error);
    }
  }
}

function messageRow(message) {
  const kinds = { topic: "changed the topic: ", kick: "removed ", edit: "edited a message: ",
    delete: "deleted a message" };
  // A text that is written from right to left must not move the parts around it.
  const isolated = (text) => element("bdi", {}, markedValue(text));
  const subject = message.subject ? [isolated(message.subject), message.content ? ": " : ""] : [];
  return element("li", { value: message.sequence }, element("strong", {}, isolated(message.user)), " ",
    kinds[message.kind] ?? "", ...subject, message.deleted ? element("em", {}, "deleted") : isolated(message.content),
    " ", element("small", {}, time(message.timestamp)));
}
