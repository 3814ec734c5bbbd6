// The labs' library, as the editor shows it: its file, and what it offers for completion.

import { loadLibrary } from "./folder.js";
import { readClasses } from "./members.js";
import { texts } from "./texts.js";

/**
 * @typedef {import("./members.js").Member} Member
 * @typedef {{ file: string, text: string, classes: Map<string, Member[]> }} Library
 */

/** The library documents itself in English. These members have no comment of their own in one of its files. */
const ENGLISH = { "Node.id": "The name of this node.", "Timer.cancel": "Keeps the action from running again." };

/** By the names that they have in Python. */
const FRENCH = {
  "Node.id": "Le nom de ce nœud.",
  "Node.ids": "Les noms de tous les nœuds.",
  "Node.peers": "Les noms des autres nœuds.",
  "Node.on": "Enregistre le gestionnaire des messages de ce type.",
  "Node.on_init": "Enregistre une action qui s'exécute dès que le nœud a répondu à `init`.",
  "Node.send": "Envoie un message, qui peut se perdre.",
  "Node.reply": "Répond à une requête.",
  "Node.error": "Répond à une requête par une erreur.",
  "Node.call": "Envoie une requête, et passe la première réponse à votre fonction.",
  "Node.call_exclusively": "Comme `call`, mais les autres messages attendent que la réponse soit traitée.",
  "Node.after": "Exécute une action une fois, après un délai.",
  "Node.every": "Répète une action, la première fois après un intervalle.",
  "Node.show": "Affiche une valeur JSON comme état de ce nœud.",
  "Node.log": "Écrit des valeurs dans le log, qui est la sortie d'erreur.",
  "Node.run": "Traite les messages et les minuteurs jusqu'à la fin de l'entrée standard.",
  "Disk.append": "Ajoute une valeur JSON à la fin de la liste.",
  "Disk.after_flush": "Exécute une action dès que tous les enregistrements ajoutés jusque-là sont durables.",
  "Disk.mark": "Renvoie un repère : la fin actuelle de la liste.",
  "Disk.drop_before": "Supprime les enregistrements qui précèdent un repère, aussitôt et pour de bon.",
  "Disk.load": "Passe tous les enregistrements à votre fonction, du plus ancien au plus récent.",
  "Timer.cancel": "Empêche l'action de s'exécuter à nouveau.",
};

/** @type {(className: string, member: Member) => Member} */
function translate(className, member) {
  const key = `${className}.${member.name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`)}`;
  return { ...member, summary: Reflect.get(texts.lang === "fr" ? FRENCH : ENGLISH, key) ?? member.summary };
}

/** What a handler calls comes first. A starter has already made the calls that set a node up. @param {Member} member */
function rank({ name, parameters }) {
  if (name === "reply") return 0;
  if (/^(on|on_init|onInit|run)$/.test(name)) return 3;
  return parameters ? 1 : 2;
}

/** Null if the server has not delivered it. @type {(language: string) => Promise<Library | null>} */
export async function readLibrary(language) {
  const [[file, text] = []] = await loadLibrary(language);
  if (!file) return null;
  const declared = new Map(readClasses(text, language).map(({ name, members }) => [name, members]));
  // In TypeScript, a timer is a type and not a class.
  const line = text.split("\n").findIndex((own) => own.includes("cancel()")) + 1;
  const cancel = { name: "cancel", parameters: "()", signature: "", summary: "", line };
  if (!declared.has("Timer")) declared.set("Timer", [cancel]);
  const classes = new Map();
  for (const [className, members] of declared) {
    const own = members.map((member) => translate(className, member))
      .filter(({ name, summary }) => summary && !/^[_#]/.test(name));
    classes.set(className, own.sort((one, other) => rank(one) - rank(other)));
  }
  return { file, text, classes };
}
