// All of a learner's work and progress as one ZIP file: a folder for each lab's program, the changed programs of the
// lessons in `lessons/`, and `progress.json`.

import { downloadZip } from "./archive.js";
import { Copies, isSame } from "./copies.js";
import { loadText } from "./files.js";
import { packFolder, unpackFolder, withoutLibrary } from "./folder.js";
import { askMachine, machine } from "./machine.js";
import { FolderPlace, nameOf, placeOfLab, placeOfLesson } from "./places.js";
import { durable, parse } from "./stored.js";

/** @typedef {import("./copies.js").Content} Content */

const PROGRESS_FILE = "progress.json";

/** @returns {Promise<{ labs: import("./places.js").LabProgram[], lessons: string[] }>} */
const listPrograms = async () => JSON.parse(await loadText("programs.json"));

/** The labs, questions and pages that have a tick. `page/book.js` stores them. @returns {string[]} */
export const listSolved = () =>
  [...new Set([...parse(durable.read("archipel-solved")) ?? [], ...machine?.solved ?? []])];

/**
 * The latest text of a program, also if it could not be saved.
 * @type {(place: import("./places.js").Place) => Promise<Content | null>}
 */
async function readLatest(place) {
  const [unsaved, saved] = [new Copies(place).findUnsaved(), await place.read()];
  const text = unsaved?.text ?? saved.text;
  if (text === null) return place instanceof FolderPlace ? readLatest(place.inBrowser) : null;
  return { text, modules: { ...(await place.readModules()), ...unsaved?.modules } };
}

export async function downloadAll() {
  const { labs, lessons } = await listPrograms();
  const files = [[PROGRESS_FILE, JSON.stringify({ solved: listSolved() }, null, 2)]];
  for (const program of labs) {
    const content = await readLatest(placeOfLab(program));
    if (content) files.push(...(await packFolder(nameOf(program), program, content)));
  }
  for (const file of lessons) {
    const content = await readLatest(placeOfLesson(file));
    if (content) files.push([`lessons/${file}`, content.text]);
  }
  downloadZip(`archipel-${new Date().toISOString().slice(0, 10)}.zip`, files);
}

/**
 * The folder of an archive that has such a backup. An archiver may have put it below the top.
 * @param {import("./archive.js").Files} files
 */
export function findBackup(files) {
  const folders = [...files.keys()].filter((path) => /^([^/]+\/)?progress\.json$/.test(path));
  return folders.map((path) => path.slice(0, -PROGRESS_FILE.length)).find((folder) => !files.has(`${folder}lab.toml`));
}

/**
 * Adds the work and the progress of a backup. It replaces no program: where another one is saved, that of the backup
 * becomes an unsaved copy, so the learner chooses when they open it. Returns the names of all, and of those.
 * @type {(files: import("./archive.js").Files, folder: string) => Promise<{ loaded: string[], differing: string[] }>}
 */
export async function loadAll(files, folder) {
  const { labs, lessons } = await listPrograms();
  const { solved } = JSON.parse(await files.get(folder + PROGRESS_FILE)?.() ?? "");
  /** @type {{ name: string, place: import("./places.js").Place, content: Content, language?: string }[]} */
  const found = [];
  for (const program of labs) {
    const name = nameOf(program);
    if (![...files.keys()].some((path) => path.startsWith(`${folder}${name}/main.`))) continue;
    const content = await unpackFolder(files, `${folder}${name}/`);
    found.push({ name, place: placeOfLab(program), content, language: program.language });
  }
  for (const name of lessons) {
    const text = await files.get(`${folder}lessons/${name}`)?.();
    if (text !== undefined) found.push({ name, place: placeOfLesson(name), content: { text, modules: {} } });
  }
  const differing = [];
  for (const { name, place, content, language = "Python" } of found) {
    const { text } = await place.read();
    if (text === null && (await place.write(content.text, content.modules, null)).text === content.text) continue;
    if (isSame(content, { text: text ?? "", modules: withoutLibrary(await place.readModules(), language) })) continue;
    const copies = new Copies(place);
    if (text === content.text) copies.keep("backup", content);
    else copies.keepUnsaved({ ...content, base: null });
    differing.push(name);
  }
  for (const name of [solved].flat().filter((it) => typeof it === "string")) {
    document.dispatchEvent(new CustomEvent("archipel-solved", { detail: name }));
    if (machine && labs.some(({ lab }) => lab === name)) await askMachine("solved", { lab: name });
  }
  return { loaded: found.map(({ name }) => name), differing };
}
