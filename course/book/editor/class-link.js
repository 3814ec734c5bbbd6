// Requests to the class, and the texts that the book shows about it.

import { askMachine } from "./machine.js";
import { texts } from "./texts.js";

const ENGLISH = {
  class: "Class",
  joinTitle: "Join your teacher's class",
  joined: "You are in the class at",
  whatIsSent: "Your teacher receives your name, the lab that you are on, the rule or stage at which its check fails, "
    + "whether you have finished, and your votes. Your code is sent only when you press Hand in. You can leave at "
    + "any time, and the course works without a class.",
  address: "The address on the projector",
  newAddress: "The address on the projector, if it has changed",
  name: "Your first and last name",
  join: "Join",
  leave: "Leave the class",
  stillListed: "Nothing more is sent. The class did not respond, so ask your teacher to remove your name.",
  close: "Close",
  sending: "Sending…",
  question: "Your teacher asks",
  answer: "Your answer",
  vote: "Vote",
  voted: "Your vote is counted. You can still change it.",
  handIn: "Hand in",
  handInFiles: "These files will be sent to your teacher. They replace what you have handed in for this lab before.",
  pair: "If you work in a pair, name both of you in a comment: `Authors: Ann Lee, Bob Ray`.",
  received: "Your teacher has received your program.",
};
/** @type {typeof ENGLISH} */
const FRENCH = {
  class: "Classe",
  joinTitle: "Rejoindre la classe",
  joined: "Vous êtes dans la classe",
  whatIsSent: "L'enseignant reçoit votre nom, votre TP en cours, la règle ou l'étape où sa vérification échoue, "
    + "vos réussites et vos votes. Votre code n'est envoyé que si vous cliquez sur Rendre. Vous pouvez partir à "
    + "tout moment, et le cours fonctionne sans classe.",
  address: "L'adresse projetée",
  newAddress: "L'adresse projetée, si elle a changé",
  name: "Votre prénom et votre nom",
  join: "Rejoindre",
  leave: "Quitter la classe",
  stillListed: "Plus rien n'est envoyé. La classe n'a pas répondu : demandez à l'enseignant de retirer votre nom.",
  close: "Fermer",
  sending: "Envoi…",
  question: "Question de l'enseignant",
  answer: "Votre réponse",
  vote: "Voter",
  voted: "Votre vote est compté. Vous pouvez encore le changer.",
  handIn: "Rendre",
  handInFiles: "Ces fichiers seront envoyés à l'enseignant. Ils remplacent votre précédent rendu de ce TP.",
  pair: "En binôme, mettez vos deux noms dans un commentaire : `Auteurs : Anne Roy, Luc Petit`.",
  received: "L'enseignant a reçu votre programme.",
};

export const words = texts.lang === "fr" ? FRENCH : ENGLISH;

/** `server` is null outside a class. @type {{ name: string, server: string | null }} */
export const membership = { name: "", server: null };

/** @type {(action: string, fields?: object) => Promise<any>} */
export async function askClass(action, fields = {}) {
  const { name, server, error, result } = await askMachine("class", { ...fields, action, lang: texts.lang });
  Object.assign(membership, { name, server });
  document.body.classList.toggle("in-class", server !== null);
  if (error) throw new Error(error);
  return result;
}
