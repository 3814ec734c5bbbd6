// A write-ahead log: confirm after the flush, and survive a torn write.

const disk: string[] = []; // Survives a power cut.
const waiting: string[] = []; // Only in memory.

/** Four digits. Real logs use a stronger function, such as CRC-32C. */
function checksum(text: string): string {
  let number = 1;
  for (const letter of text) {
    number = (number * 31 + letter.charCodeAt(0)) % 9973;
  }
  return String(number).padStart(4, "0");
}

/** Saves all waiting writes, and only then confirms them. */
function flush(): void {
  disk.push(...waiting.map((text) => checksum(text) + text));
  // A real store calls fsync here, and waits for it.
  for (const text of waiting) console.log(`confirmed: ${text}`);
  waiting.length = 0;
}

/** Reads the entries up to the first wrong checksum. */
function replay(log: string[]): string[] {
  const texts = [];
  for (const entry of log) {
    const [stored, text] = [entry.slice(0, 4), entry.slice(4)];
    if (stored !== checksum(text)) break;
    texts.push(text);
  }
  return texts;
}

waiting.push("ada=100", "bob=250");
flush();
// The power fails two characters before the end of the next entry.
disk.push(`${checksum("ada=900")}ada=900`.slice(0, -2));
console.log("on the disk:", ...disk);
console.log("recovered:", ...replay(disk));
