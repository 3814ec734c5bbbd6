// Random numbers that follow from the seed: `Math.random`, and those of `crypto` and Web Crypto.

const { Buffer, builtin, process, replace } = require("./runtime.cjs");

/** The state of the generator xoshiro128** by Blackman and Vigna. */
const state = new Uint32Array(4);

/** @type {(word: number, bits: number) => number} */
const rotate = (word, bits) => (word << bits) | (word >>> (32 - bits));

function nextWord() {
  const result = Math.imul(rotate(Math.imul(state[1], 5), 7), 9) >>> 0;
  const shifted = state[1] << 9;
  state[2] ^= state[0];
  state[3] ^= state[1];
  state[1] ^= state[2];
  state[0] ^= state[3];
  state[2] ^= shifted;
  state[3] = rotate(state[3], 11);
  return result;
}

function random() {
  return ((nextWord() >>> 5) * 2 ** 26 + (nextWord() >>> 6)) / 2 ** 53;
}

/**
 * @param {ArrayBufferView | ArrayBuffer} target
 * @param {number} offset In elements of the target, like `size`.
 * @param {number} [size]
 */
function randomFillSync(target, offset = 0, size = undefined) {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target);
  const width = "BYTES_PER_ELEMENT" in view ? Number(view.BYTES_PER_ELEMENT) : 1;
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  const end = size === undefined ? bytes.length : (offset + size) * width;
  for (let index = offset * width; index < end; index++) bytes[index] = nextWord();
  return target;
}

/** @type {(size: number) => any} */
const randomBytes = (size) => randomFillSync(Buffer.alloc(size));

/** @type {(first: number, second?: number) => number} */
function randomInt(first, second) {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  if (!(min < max)) throw new RangeError('The value of "max" is out of range.');
  return min + Math.floor(random() * (max - min));
}

function randomUUID() {
  const bytes = randomBytes(16);
  bytes[6] = (bytes[6] & 0x0f) | 0x40;
  bytes[8] = (bytes[8] & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function randomUUIDv7() {
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

/**
 * Lets a function pass its result to a callback, if that is its last argument.
 * @param {(...values: any[]) => unknown} draw
 * @returns {(...values: any[]) => unknown}
 */
function withCallback(draw) {
  return (...values) => {
    if (typeof values[values.length - 1] !== "function") return draw(...values);
    const callback = values.pop();
    process.nextTick(callback, null, draw(...values));
  };
}

/** @param {bigint} seed */
function seedRandomness(seed) {
  state.set([Number(seed >> 32n), Number(seed & 0xffffffffn), 0x9e3779b9, 0x243f6a88]);
  // Similar seeds give similar numbers at first.
  for (let round = 0; round < 32; round++) nextWord();
}

function install() {
  replace(Math, { random });
}

function patchCrypto() {
  const crypto = builtin("crypto");
  replace(crypto, {
    randomBytes: withCallback(randomBytes),
    randomFill: withCallback(randomFillSync),
    randomInt: withCallback(randomInt),
    randomFillSync,
    randomUUID,
  });
  if (crypto.randomUUIDv7) replace(crypto, { randomUUIDv7 });
  if (crypto.webcrypto) replace(crypto.webcrypto, { getRandomValues: randomFillSync, randomUUID });
}

module.exports = { install, patchCrypto, randomFillSync, seedRandomness };
