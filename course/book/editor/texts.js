// The texts of the editor in the language of the page, and how elements are created.

const ENGLISH = {
  lang: "en",
  program: "Your program",
  runSystem: "Run my system", openSystem: "Open the page of your system",
  systemNeedsMachine: "This button works only at the address that `archipel learn` prints. Here, download your "
    + "program, and use the command below.",
  noSavedProgram: "You have not saved a program for this lab yet. Write one first, or use our solution as described "
    + "below.",
  check: "Check", stop: "Stop", run: "Run", edit: "Edit", reset: "Start again", download: "Download", load: "Load",
  dock: "Two columns", undock: "One column", close: "Close", watch: "Watch the run", why: "Read why",
  hint: "Hint", showLine: "Show line", undo: "Undo", redo: "Redo", redoKeys: "Ctrl+Shift+Z", checkKeys: "Ctrl+Enter",
  file: "File", library: "Library", readOnly: "read-only",
  findAndReplace: "Find and replace", find: "Find", replaceWith: "Replace with", replace: "Replace",
  replaceAll: "Replace all", previousMatch: "Previous match", nextMatch: "Next match", noMatch: "No match",
  replaced: (/** @type {number} */ count) => `${count} replaced`,
  completions: "Completions", tabInserts: "Tab inserts it", openIn: "Open in",
  result: "Result", output: "Output", attempts: "Attempts", panelHeight: "Height of the result",
  editedSince: "Edited since this check",
  scenesPassed: (/** @type {number} */ passed, /** @type {number} */ count) => `${passed} of ${count} scenes passed`,
  runNotPassed: "A random run did not pass", harderKind: "harder check",
  expected: "Expected", actual: "Your program", rule: "The rule", clues: "Clues", endOfLog: "The end of your log",
  tellMore: "Tell me more", brokenRule: "Broken in your last check", lookHere: "Look around here: this line",
  inWords: "Read it in words", inParts: "Back to the overview", diagram: "What happened",
  scene: "Scene", randomRun: "Random run with seed",
  yourNode: "Your node", you: "you", client: "Client", disk: "Disk", losesPower: "loses power",
  startsAgain: "starts again", failsHere: "The check fails here.", stopsHere: "Your program stops here.",
  again: "again",
  omittedMessages: (/** @type {number} */ count) => `⋮ ${count} more ${count === 1 ? "message" : "messages"}`,
  sentInstead: (/** @type {string} */ actual, /** @type {string} */ expected) => `sent ${actual}, expected ${expected}`,
  outputAfterCheck: "After a check, this tab shows what your program has printed.",
  howToPrint: (/** @type {string} */ call) => `To look at a value, add \`${call}\` and check again.`,
  printedIn: "What your program printed in", time: "Time", node: "Node", during: "While it handled",
  itPrinted: "It printed", from: "from",
  causes: { start: "its start", timer: "a timer", stop: "its last step, which failed" },
  lineCount: (/** @type {number} */ count) => `${count} ${count === 1 ? "line" : "lines"}`,
  omittedLines: (/** @type {number} */ count) => `⋮ ${count} more ${count === 1 ? "line" : "lines"}`,
  sameLines: (/** @type {number} */ count) => `⋮ ${count} identical lines`,
  noDifference: "The two programs are identical.", onlyInYours: "only in your program",
  onlyInSolution: "only in our solution", solutionAlone: "Our solution by itself",
  onlyThen: "only in this version", onlyNow: "only in the editor", wholeText: "The whole text",
  invisible: "no-break space or invisible character",
  nextTodo: "Next TODO", noTodo: "No TODO is left", nextSession: "Finish this session, then go on to",
  session: "session",
  nextLab: "Next lab", nextProgram: "Next program:", goToNextSession: "Next session",
  backToSyllabus: "Back to the syllabus",
  troubleshooting: "Troubleshooting",
  programElsewhere: "This is the blank starter. Your program for this lab is in another folder:",
  labsElsewhere: "This folder has no labs yet. Your earlier labs are in another folder:",
  useFolder: "Use that folder",
  programMissing: "You have solved this lab before, but its program is not in this folder. Stop `archipel learn`, and "
    + "start it in the folder where you worked.",
  checkHere: "Check tests your program, and explains what goes wrong.",
  passedBefore: "✓ This program has passed the check.", failedBefore: "✗ This program has failed the check.",
  harderCheck: "Run the harder check", passedHarder: "Your program has passed the harder check.",
  explainSystem: "Starts your program as real processes, on a page where you can send it requests and break it",
  keys: "Ctrl+Enter checks. F8 goes to the next TODO.", leaveEditor: "Escape, then Tab leaves the editor.",
  loading: "Starting …",
  passed: "You have solved this lab.",
  passedShort: "You have solved the short version of this lab.",
  failed: "The check has failed.", undecided: "The checker could not decide whether your program is correct.",
  stopped: "You have stopped the program.",
  restore: "Go back to this version",
  aboutAttempts: "Open a row to see what you have changed since then.",
  noAttempts: "Nothing yet. Your text is kept here at each check of a lab, whenever it is replaced, and now and then "
    + "as you type.",
  reasons: {
    unsaved: "not saved", reset: "before “Start again”", load: "before “Load”", restore: "before you went back",
    conflict: "one side of a conflict", outside: "before a change outside this page",
    deleted: "before a large deletion", solved: "passed the check", routine: "as you typed", undo: "before “Undo”",
    browser: "written without the folder", backup: "from a backup", modules: "with files that could not be saved",
    checked: "checked",
  },
  keptAsVersion: "Your previous text is under “Attempts”.",
  keptFromBrowser: "This browser's copy of this lab differed from the folder's. You can find it under “Attempts”.",
  keptInBrowser: "This browser keeps your text in the meantime.",
  keptInTab: "Only this tab has your text: download or copy it before you leave.",
  discard: "This browser's storage is full or turned off, so the text that you replace lasts only as long as this tab. "
    + "Replace it?",
  downloadAll: "Download all my work",
  browserMayDelete: "Your programs are only in this browser, which may delete them; Safari does so after a week away.",
  backup: "One file contains all your programs and your progress. “Load” reads it, here or on another computer.",
  backupLoaded: "Your progress is loaded. Programs loaded:",
  backupDiffers: "These programs differ from yours, which were not replaced. Open each to choose a version:",
  withoutModules: "The file contains only the text in the editor, without your other files.",
  modulesNotSaved: "The program is saved without its other files, which are under “Attempts”.",
  modulesNotCarried: "Its other files were not copied.",
  leftOut: "These were left out:",
  modulesTooLarge: "The other files of this program are too large: together, they exceed 512 KiB.",
  browser: "this browser",
  saved: "Saved in",
  willBeSaved: "Your changes are saved in",
  notSaved: "Not saved.",
  noStorage: "This browser's storage is full or turned off.",
  conflict: "Another version of this program was saved outside this page. Which one do you want to use? Both "
    + "stay under “Attempts”.",
  keepMine: "The one in this page", keepTheirs: "The other one",
  carriedOver: "This is your program from the previous lab, with the new TODOs. “Start again” loads our starter.",
  oldProgram: "The program that you wrote here in JavaScript is under TypeScript.",
  serverEnded: "`archipel learn` has ended, or does not respond. Start it again, and use the address that it prints.",
  newAddress: "`archipel learn` was started again. Open the address that it has printed.",
  checkEnded: "This check has ended. Check again.",
  cannotRun: "To run programs in this page, open the whole address that `archipel learn` has printed.",
  noPromises: "This browser cannot check a program with `async` or promises. Use callbacks, or a recent Chrome.",
  hangs: "The program has computed for too long without a pause, so it was stopped. Look for an endless loop.",
  floods: "The program does not stop printing or waiting, so it was stopped.",
  unavailable: "This page does not have",
  line: "line",
  noOutput: "The program has printed nothing.",
  tooLarge: "This file is too large: a program may be at most 256 KiB long.",
  noProgram: "Choose a program in Python or TypeScript, or a ZIP file with one main.py or main.ts.",
  notUtf8: "This file is not text in UTF-8. Save it with that encoding.",
};

/** @type {typeof ENGLISH} */
const FRENCH = {
  lang: "fr",
  program: "Votre programme",
  runSystem: "Lancer mon système", openSystem: "Ouvrir la page de votre système",
  systemNeedsMachine: "Ce bouton ne fonctionne qu'à l'adresse affichée par `archipel learn`. Ici, téléchargez votre "
    + "programme, et utilisez la commande ci-dessous.",
  noSavedProgram: "Vous n'avez pas encore enregistré de programme pour ce TP. Écrivez-en un, ou prenez notre solution "
    + "comme indiqué ci-dessous.",
  check: "Vérifier", stop: "Arrêter", run: "Lancer", edit: "Modifier", reset: "Recommencer", download: "Télécharger",
  load: "Charger", dock: "Deux colonnes", undock: "Une colonne", close: "Fermer", watch: "Voir l'exécution",
  why: "Comprendre pourquoi", hint: "Indice", showLine: "Voir la ligne",
  redoKeys: "Ctrl+Maj+Z", checkKeys: "Ctrl+Entrée", file: "Fichier", library: "Bibliothèque", readOnly: "lecture seule",
  findAndReplace: "Rechercher et remplacer", find: "Rechercher", replaceWith: "Remplacer par", replace: "Remplacer",
  replaceAll: "Tout remplacer", previousMatch: "Occurrence précédente", nextMatch: "Occurrence suivante",
  noMatch: "Introuvable", replaced: (count) => `${count} ${count === 1 ? "remplacée" : "remplacées"}`,
  completions: "Suggestions", tabInserts: "Tab l'insère", openIn: "Ouvrir dans",
  result: "Résultat", output: "Sortie", attempts: "Essais", panelHeight: "Hauteur du résultat",
  editedSince: "Modifié depuis cette vérification",
  scenesPassed: (passed, count) => `${passed} ${passed < 2 ? "scène réussie" : "scènes réussies"} sur ${count}`,
  runNotPassed: "Une exécution aléatoire n'a pas réussi", harderKind: "vérification plus sévère",
  expected: "Attendu", actual: "Votre programme", rule: "La règle", clues: "Pistes",
  endOfLog: "La fin de votre sortie d'erreur", tellMore: "En savoir plus",
  brokenRule: "Violée lors de votre dernière vérification", lookHere: "Cherchez par ici : cette ligne",
  inWords: "Lire le récit", inParts: "Revenir à la vue d'ensemble", diagram: "Ce qui s'est passé",
  scene: "Scène", randomRun: "Exécution aléatoire de graine",
  yourNode: "Votre nœud", you: "vous", client: "Client", disk: "Disque", losesPower: "subit une coupure de courant",
  startsAgain: "redémarre", failsHere: "La vérification échoue ici.", stopsHere: "Votre programme s'arrête ici.",
  again: "de nouveau",
  omittedMessages: (count) => `⋮ ${count} ${count === 1 ? "autre message" : "autres messages"}`,
  sentInstead: (actual, expected) => `a envoyé ${actual} au lieu de ${expected}`,
  outputAfterCheck: "Après une vérification, cet onglet montre ce que votre programme a affiché.",
  howToPrint: (call) => `Pour voir une valeur, ajoutez \`${call}\` et relancez la vérification.`,
  printedIn: "Ce que votre programme a affiché :", time: "Instant", node: "Nœud", during: "En traitant",
  itPrinted: "Il a affiché", from: "de",
  causes: { start: "son démarrage", timer: "un minuteur", stop: "sa dernière étape, qui a échoué" },
  lineCount: (count) => `${count} ${count < 2 ? "ligne" : "lignes"}`,
  omittedLines: (count) => `⋮ ${count} ${count === 1 ? "autre ligne" : "autres lignes"}`,
  sameLines: (count) => `⋮ ${count} lignes identiques`,
  noDifference: "Les deux programmes sont identiques.", onlyInYours: "seulement dans votre programme",
  onlyInSolution: "seulement dans notre solution", solutionAlone: "Notre solution seule",
  onlyThen: "seulement dans cette version", onlyNow: "seulement dans l'éditeur", wholeText: "Le texte entier",
  undo: "Annuler", redo: "Rétablir", invisible: "espace insécable ou caractère invisible",
  nextTodo: "TODO suivant", noTodo: "Plus aucun TODO", nextSession: "Terminez cette séance, puis passez à la",
  session: "séance",
  nextLab: "TP suivant", nextProgram: "Programme suivant :", goToNextSession: "Séance suivante",
  backToSyllabus: "Retour au programme du cours",
  troubleshooting: "Dépannage",
  programElsewhere: "Ceci est le code de départ. Votre programme pour ce TP se trouve dans un autre dossier :",
  labsElsewhere: "Ce dossier ne contient encore aucun TP. Vos TP précédents se trouvent dans un autre dossier :",
  useFolder: "Utiliser ce dossier",
  programMissing: "Vous avez déjà réussi ce TP, mais son programme n'est pas dans ce dossier. Arrêtez "
    + "`archipel learn`, et relancez-le dans le dossier où vous avez travaillé.",
  checkHere: "Vérifier teste votre programme, et explique ce qui ne va pas.",
  passedBefore: "✓ Ce programme a réussi la vérification.", failedBefore: "✗ Ce programme a échoué à la vérification.",
  harderCheck: "Lancer la vérification plus sévère",
  passedHarder: "Votre programme a réussi la vérification plus sévère.",
  explainSystem: "Lance votre programme en vrais processus, sur une page où vous pouvez l'interroger et le casser",
  keys: "Ctrl+Entrée vérifie. F8 passe au TODO suivant.", leaveEditor: "Échap puis Tab quitte l'éditeur.",
  loading: "Démarrage …",
  passed: "Vous avez réussi ce TP.",
  passedShort: "Vous avez réussi la version courte de ce TP.",
  failed: "La vérification a échoué.", undecided: "Le vérificateur n'a pas pu décider si votre programme est correct.",
  stopped: "Vous avez arrêté le programme.",
  restore: "Revenir à cette version",
  aboutAttempts: "Ouvrez une ligne pour voir ce que vous avez changé depuis.",
  noAttempts: "Rien pour l'instant. Votre texte est conservé ici à chaque vérification d'un TP, chaque fois qu'il est "
    + "remplacé, et de temps en temps pendant la saisie.",
  reasons: {
    unsaved: "non enregistrée", reset: "avant « Recommencer »", load: "avant « Charger »",
    restore: "avant un retour en arrière", conflict: "l'une de deux versions différentes",
    outside: "avant une modification hors de cette page", deleted: "avant une grande suppression",
    solved: "a réussi la vérification", routine: "pendant la saisie", browser: "écrite sans le dossier",
    undo: "avant « Annuler »",
    backup: "issue d'une sauvegarde", modules: "avec des fichiers qui n'ont pas pu être enregistrés",
    checked: "vérifiée",
  },
  keptAsVersion: "Votre texte précédent se trouve sous « Essais ».",
  keptFromBrowser: "La copie de ce navigateur différait de celle du dossier. Elle se trouve sous « Essais ».",
  keptInBrowser: "Ce navigateur conserve votre texte en attendant.",
  keptInTab: "Seul cet onglet contient votre texte : téléchargez-le ou copiez-le avant de partir.",
  discard: "Le stockage de ce navigateur est plein ou désactivé : le texte remplacé disparaîtra avec cet onglet. "
    + "Le remplacer ?",
  downloadAll: "Télécharger tout mon travail",
  browserMayDelete: "Vos programmes ne sont que dans ce navigateur, qui peut les effacer ; Safari le fait après une "
    + "semaine sans visite.",
  backup: "Un seul fichier contient tous vos programmes et votre progression. « Charger » le relit, ici ou sur un "
    + "autre ordinateur.",
  backupLoaded: "Votre progression est chargée. Programmes chargés :",
  backupDiffers: "Ces programmes diffèrent des vôtres, qui n'ont pas été remplacés. Ouvrez-les pour choisir :",
  withoutModules: "Le fichier ne contient que le texte de l'éditeur, sans vos autres fichiers.",
  modulesNotSaved: "Le programme est enregistré sans ses autres fichiers, qui se trouvent sous « Essais ».",
  modulesNotCarried: "Ses autres fichiers n'ont pas été copiés.",
  leftOut: "Ceux-ci ont été laissés de côté :",
  modulesTooLarge: "Les autres fichiers de ce programme sont trop gros : ensemble, ils dépassent 512 Kio.",
  browser: "ce navigateur",
  saved: "Enregistré dans",
  willBeSaved: "Vos modifications sont enregistrées dans",
  notSaved: "Non enregistré.",
  noStorage: "Le stockage de ce navigateur est plein ou désactivé.",
  conflict: "Une autre version de ce programme a été enregistrée hors de cette page. Avec laquelle continuez-vous ? "
    + "Les deux restent sous « Essais ».",
  keepMine: "Celle de cette page", keepTheirs: "L'autre",
  carriedOver: "Voici votre programme du TP précédent, avec les nouveaux TODO. « Recommencer » vous donne le nôtre.",
  oldProgram: "Le programme que vous aviez écrit ici en JavaScript se trouve sous TypeScript.",
  serverEnded: "`archipel learn` s'est arrêté, ou ne répond pas. Relancez-le, et utilisez l'adresse qu'il affiche.",
  newAddress: "`archipel learn` a été relancé. Ouvrez l'adresse qu'il a affichée.",
  checkEnded: "Cette vérification est terminée. Relancez-la.",
  cannotRun: "Pour lancer des programmes dans cette page, ouvrez l'adresse entière affichée par `archipel learn`.",
  noPromises: "Ce navigateur ne peut pas vérifier un programme avec `async` ou des promesses. Utilisez des fonctions "
    + "de rappel, ou une version récente de Chrome.",
  hangs: "Le programme a calculé trop longtemps sans pause : il a été arrêté. Cherchez une boucle infinie.",
  floods: "Le programme n'en finit pas d'afficher ou d'attendre : il a été arrêté.",
  unavailable: "Cette page ne dispose pas de",
  line: "ligne",
  noOutput: "Le programme n'a rien affiché.",
  tooLarge: "Ce fichier est trop gros : un programme ne doit pas dépasser 256 Kio.",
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

/**
 * A menu as `base.css` draws it. `header.js` closes it after a click elsewhere.
 * @type {(className: string, label: (string | Node)[], content: HTMLElement) => HTMLElement}
 */
export const createMenu = (className, label, content) =>
  create("details", { className: `menu ${className}` }, create("summary", { className: "button quiet" }, ...label),
    content);

/**
 * A link to a page of the book, such as `sessions/03`.
 * @type {(up: string, page: string, label: string) => HTMLElement}
 */
export const linkTo = (up, page, label) => create("a", { href: `${up}${texts.lang}/${page}.html` }, label);

/** The troubleshooting page opens in a new tab, so that the message stays on the screen. @param {string} up */
export const helpLink = (up) =>
  Object.assign(linkTo(up, "troubleshooting", texts.troubleshooting), { className: "help", target: "_blank" });

/** What the reader types to start archipel. After `cargo run`, it is a path, which `archipel learn` puts here. */
const { command = "archipel" } = document.documentElement.dataset;

/** A piece of code. If it is a command of the course, it works as shown. @param {string} code */
export const drawCode = (code) => create("code", {}, code.replace(/^archipel(?= (learn|lab)\b)/, () => command));

/** A text whose parts between backticks are code. @param {string} text */
export const withCode = (text) => text.split("`").map((part, index) => (index % 2 ? drawCode(part) : part));

export const messageOf = (/** @type {unknown} */ error) => (error instanceof Error ? error.message : `${error}`);
