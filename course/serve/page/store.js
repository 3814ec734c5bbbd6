// A client for the labs whose programs answer `read`, `write` and `cas`. Keys and values are strings.

import { element } from "./elements.js";
import { ask, form, say } from "./parts.js";

/** @returns {import("./parts.js").Client} */
export function store() {
  const key = ["key", say("Key", "Clé"), say("colour", "couleur")];
  const value = ["value", say("Value", "Valeur"), say("blue", "bleu")];
  const change = [["from", say("Expected", "Attendue")], ["to", say("New value", "Nouvelle valeur")]];
  const content = [
    element("h2", {}, say("Key/value store", "Base clé-valeur")),
    form("write", [key, value], say("Write", "Écrire"), ([key, value]) => ask("write", { key, value })),
    form("read", [key], say("Read", "Lire"), ([key]) => ask("read", { key })),
    form("cas", [key, ...change], "Compare-and-set", ([key, from, to]) => ask("cas", { key, from, to })),
  ];
  return { content };
}
