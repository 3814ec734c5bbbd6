// What the reader of a figure can do. `offer=power-cut,heal,read:1,cut:1-3` offers to cut the power of any node, to
// heal all links of any node, a read by client 1, and to cut one link. `state` offers the variables of a node.

/** @import { Place } from "./places.js" */

/** The actions that are not those of a node, by what has to be clicked for them. */
const ACTIONS = { client: ["write", "read", "stale-read", "complete"], message: ["deliver", "delay", "drop"] };
/** The faults that have a button below the figure. */
const BUTTONS = /** @type {Record<string, string>} */ ({
  crashLeader: "power-cut-leader", partition: "partition", splitVote: "split-vote", repairAll: "repair-all",
});
/** The current names for those in the links of earlier versions. */
const CURRENT_NAMES = new Map([["kill", "power-cut"], ["start", "restart"], ["crash-leader", "power-cut-leader"]]);

/** @param {string} item Such as `heal` or `cut:1-3`. */
function parseItem(item) {
  const [name, ...target] = item.split(":");
  return [CURRENT_NAMES.get(name) ?? name, ...target];
}

export class Offer {
  /**
   * @param {string | undefined} list Without it, everything is offered.
   * @param {Place[]} places A client reaches only the nodes of its own place.
   */
  constructor(list, places) {
    this.items = list ? list.split(",").map(parseItem) : null;
    this.places = places;
  }

  /** @param {string} action Such as `power-cut:1`, `cut:1-2` or `read:0@2`. */
  has(action) {
    const [name, target = ""] = action.split(":");
    const [subject, node] = target.split("@");
    const home = node ? this.places.find(({ clients }) => clients.includes(Number(subject))) : undefined;
    if (home && !home.nodes.includes(Number(node))) return false;
    const isOneLink = /-|to/.test(subject);
    return this.items?.some(([one, only]) => one === name && (only ? only === subject : !isOneLink)) ?? true;
  }

  /** @param {string} name A key of `FAULTS`. */
  hasButton(name) {
    return this.has(BUTTONS[name]);
  }

  /**
   * True if the dialog of a target has anything to offer.
   * @param {[kind: string, ...ids: unknown[]]} target
   */
  opens([kind, first, second]) {
    if (!this.items) return true;
    if (kind === "gap") return this.has("heal");
    if (kind === "link") return this.items.some(([, only]) => only === `${first}-${second}`);
    if (kind === "message") return ACTIONS.message.some((name) => this.has(name));
    if (kind === "client") return ACTIONS.client.some((name) => this.has(`${name}:${first}`));
    const others = [...ACTIONS.client, ...ACTIONS.message, ...Object.values(BUTTONS)];
    return this.items.some(([name]) => !others.includes(name) && this.has(`${name}:${first}`));
  }
}
