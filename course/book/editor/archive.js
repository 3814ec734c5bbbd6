// ZIP files of texts.

import { decompress } from "./files.js";
import { create, texts } from "./texts.js";

const [FILE_HEADER, DIRECTORY_ENTRY, DIRECTORY_END] = [0x04034b50, 0x02014b50, 0x06054b50];
const [STORED, VERSION, NAMES_IN_UTF8, FIRST_OF_JANUARY_1980] = [0, 20, 1 << 11, 0x21];
const [PROGRAM_BYTES_MAX, ENTRY_BYTES_MAX] = [256 << 10, 512 << 10];

/** @typedef {Map<string, () => Promise<string>>} Files Reads each file of an archive, by its path. */

/** @param {Uint8Array} bytes */
function crc32(bytes) {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc;
}

const u16 = (/** @type {number[]} */ ...numbers) => numbers.flatMap((number) => [number & 255, (number >> 8) & 255]);
const u32 = (/** @type {number[]} */ ...numbers) => numbers.flatMap((number) => u16(number, number >>> 16));

/**
 * Lets the browser save these files as one.
 * @param {string} zipName
 * @param {string[][]} files The path and the text of each.
 */
export function downloadZip(zipName, files) {
  /** @type {Uint8Array<ArrayBuffer>[][]} */
  const [contents, directory] = [[], []];
  let offset = 0;
  for (const file of files) {
    const [name, bytes] = file.map((text) => new TextEncoder().encode(text));
    const sizes = [...u32(crc32(bytes), bytes.length, bytes.length), ...u16(name.length, 0)];
    const fields = [...u16(VERSION, NAMES_IN_UTF8, STORED, 0, FIRST_OF_JANUARY_1980), ...sizes];
    const place = [...u16(0, 0, 0), ...u32(0, offset)];
    const header = Uint8Array.from([...u32(FILE_HEADER), ...fields, ...name]);
    directory.push(Uint8Array.from([...u32(DIRECTORY_ENTRY), ...u16(VERSION), ...fields, ...place, ...name]));
    contents.push(header, bytes);
    offset += header.length + bytes.length;
  }
  const counts = u16(0, 0, files.length, files.length);
  const end = Uint8Array.from([...u32(DIRECTORY_END), ...counts, ...u32(new Blob(directory).size, offset), ...u16(0)]);
  const zip = new Blob([...contents, ...directory, end], { type: "application/zip" });
  create("a", { href: URL.createObjectURL(zip), download: zipName }).click();
}

/** A text as the editor has it. @param {ArrayBuffer} bytes */
export function decodeText(bytes, bytesMax = PROGRAM_BYTES_MAX) {
  if (bytes.byteLength > bytesMax) throw new Error(texts.tooLarge);
  const text = new TextDecoder().decode(bytes).replace(/\r\n?/g, "\n");
  if (text.includes("\0") || text.includes("\ufffd")) throw new Error(texts.notUtf8);
  return text;
}

/**
 * Lists the files of an archive. It throws a `RangeError` if the bytes are something else.
 * @param {ArrayBuffer} zip
 * @returns {Files}
 */
export function openZip(zip) {
  const view = new DataView(zip);
  const short = (/** @type {number} */ offset) => view.getUint16(offset, true);
  const long = (/** @type {number} */ offset) => view.getUint32(offset, true);
  const read = async (/** @type {number} */ entry) => {
    if (long(entry + 24) > ENTRY_BYTES_MAX) throw new Error(texts.tooLarge);
    const header = long(entry + 42);
    const start = header + 30 + short(header + 26) + short(header + 28);
    const content = zip.slice(start, start + long(entry + 20));
    const bytes = short(entry + 10) === STORED ? content : await decompress(content, "deflate-raw");
    return decodeText(bytes, ENTRY_BYTES_MAX);
  };
  let end = zip.byteLength - 22;
  while (long(end) !== DIRECTORY_END) end -= 1;
  /** @type {Files} */
  const files = new Map();
  for (let next = long(end + 16); long(next) === DIRECTORY_ENTRY;) {
    const entry = next;
    const name = new TextDecoder().decode(zip.slice(entry + 46, entry + 46 + short(entry + 28)));
    files.set(name.normalize().replaceAll("\\", "/").replace(/^\.\//, ""), () => read(entry));
    next += 46 + short(entry + 28) + short(entry + 30) + short(entry + 32);
  }
  return files;
}
