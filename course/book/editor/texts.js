// The texts of the editor in the language of the page, and how elements are created.

const ENGLISH = {
  lang: "en",
  program: "Your program",
  check: "Check", stop: "Stop", run: "Run", edit: "Edit", reset: "Start again", download: "Download", load: "Load",
  dock: "Beside the text", undock: "In the text", close: "Close", watch: "Watch the run", why: "Read why",
  hint: "Hint", scenes: "All scenes", showLine: "Show line",
  keys: "Ctrl+Enter checks. Escape, then Tab leaves the editor.",
  loading: "Starting …",
  passed: "You have solved this lab.",
  failed: "The check has failed.",
  stopped: "You have stopped it.",
  confirmReset: "Replace your code by the starter?",
  confirmLoad: "Replace your code by this file?",
  browser: "this browser",
  saved: "Saved in",
  willBeSaved: "Your changes are saved in",
  notSaved: "Not saved.",
  noStorage: "This browser stores nothing for the page. Download your program before you leave.",
  conflict: "The program was also changed outside this page. Which version do you keep?",
  keepMine: "The one in this page", keepTheirs: "The other one",
  carriedOver: "This is your program from the lab before, with the new TODOs. “Start again” gives you ours instead.",
  oldProgram: "The program that you wrote here in JavaScript is under TypeScript.",
  serverEnded: "`archipel learn` has ended. Start it again, and use the address that it prints.",
  checkEnded: "This check has ended. Check again.",
  cannotRun: "To run programs in this page, open the whole address that `archipel learn` has printed.",
  noPromises: "This browser cannot check a program with `async` or promises. Use callbacks, or a recent Chrome.",
  hangs: "The program has computed for too long without a pause, so it was stopped. Look for an endless loop.",
  floods: "The program does not stop printing or waiting, so it was stopped.",
  unavailable: "This page does not have",
  line: "line",
  noOutput: "The program has printed nothing.",
  tooLarge: "This file is too large: a program has at most 256 KiB.",
  noProgram: "Choose a program in Python or TypeScript, or a ZIP file with one main.py or main.ts.",
  notUtf8: "This file is not text in UTF-8. Save it with that encoding.",
};

/** @type {typeof ENGLISH} */
const FRENCH = {
  lang: "fr",
  program: "Votre programme",
  check: "Vérifier", stop: "Arrêter", run: "Lancer", edit: "Modifier", reset: "Recommencer", download: "Télécharger",
  load: "Charger", dock: "À côté du texte", undock: "Dans le texte", close: "Fermer", watch: "Voir l'exécution",
  why: "Comprendre pourquoi", hint: "Indice", scenes: "Toutes les scènes", showLine: "Voir la ligne",
  keys: "Ctrl+Entrée vérifie. Échap puis Tab quitte l'éditeur.",
  loading: "Démarrage …",
  passed: "Vous avez réussi ce TP.",
  failed: "La vérification a échoué.",
  stopped: "Vous l'avez arrêté.",
  confirmReset: "Remplacer votre code par le programme de départ ?",
  confirmLoad: "Remplacer votre code par ce fichier ?",
  browser: "ce navigateur",
  saved: "Enregistré dans",
  willBeSaved: "Vos modifications sont enregistrées dans",
  notSaved: "Non enregistré.",
  noStorage: "Ce navigateur n'enregistre rien pour la page. Téléchargez votre programme avant de partir.",
  conflict: "Le programme a aussi été modifié hors de cette page. Quelle version gardez-vous ?",
  keepMine: "Celle de cette page", keepTheirs: "L'autre",
  carriedOver: "Voici votre programme du TP précédent, avec les nouveaux TODO. « Recommencer » vous donne le nôtre.",
  oldProgram: "Le programme que vous aviez écrit ici en JavaScript se trouve sous TypeScript.",
  serverEnded: "`archipel learn` s'est arrêté. Relancez-le, et utilisez l'adresse qu'il affiche.",
  checkEnded: "Cette vérification est terminée. Relancez-la.",
  cannotRun: "Pour lancer des programmes dans cette page, ouvrez l'adresse entière affichée par `archipel learn`.",
  noPromises: "Ce navigateur ne peut pas vérifier un programme avec `async` ou des promesses. Utilisez des fonctions "
    + "de rappel, ou une version récente de Chrome.",
  hangs: "Le programme a calculé trop longtemps sans pause : il a été arrêté. Cherchez une boucle infinie.",
  floods: "Le programme n'en finit pas d'afficher ou d'attendre : il a été arrêté.",
  unavailable: "Cette page ne dispose pas de",
  line: "ligne",
  noOutput: "Le programme n'a rien affiché.",
  tooLarge: "Ce fichier est trop gros : un programme fait au plus 256 Kio.",
  noProgram: "Choisissez un programme en Python ou en TypeScript, ou un fichier ZIP avec un seul main.py ou main.ts.",
  notUtf8: "Ce fichier n'est pas du texte en UTF-8. Enregistrez-le avec cet encodage.",
};

export const texts = document.documentElement.lang.startsWith("fr") ? FRENCH : ENGLISH;

/**
 * Strings become text, never HTML.
 * @param {string} tag
 * @param {object} properties
 * @param {(string | Node)[]} children
 */
export function create(tag, properties = {}, ...children) {
  const created = Object.assign(document.createElement(tag), properties);
  created.append(...children);
  return created;
}

/** @type {(label: string, className: string, onclick: () => void) => HTMLButtonElement} */
export const button = (label, className, onclick) =>
  /** @type {HTMLButtonElement} */ (create("button", { type: "button", className, onclick }, label));

/** A text whose parts between backticks are code. @param {string} text */
export const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? create("code", {}, part) : part));

export const messageOf = (/** @type {unknown} */ error) => (error instanceof Error ? error.message : `${error}`);
