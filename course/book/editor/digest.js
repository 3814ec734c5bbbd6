// SHA-1 and SHA-256 by FIPS 180-4. A sandboxed worker is no secure context, so it has no `crypto.subtle`. The text of
// the function is sent to the worker, so it uses nothing outside itself.

/** @returns {(algorithm: "sha1" | "sha256", message: Uint8Array) => Uint8Array} */
export function createDigest() {
  /** To the right. @type {(word: number, bits: number) => number} */
  const rotate = (word, bits) => (word >>> bits) | (word << (32 - bits));
  /** @type {number[]} */
  const primes = [];
  for (let number = 2; primes.length < 64; number += 1) {
    if (primes.every((prime) => number % prime > 0)) primes.push(number);
  }
  const fraction = (/** @type {number} */ root) => ((root % 1) * 2 ** 32) | 0;
  const constants = primes.map((prime) => fraction(Math.cbrt(prime)));

  /** @typedef {(state: number[], words: number[]) => number[]} Compress */
  /** @type {Compress} */
  function sha1([a, b, c, d, e], words) {
    for (let t = 0; t < 80; t += 1) {
      words[t] ??= rotate(words[t - 3] ^ words[t - 8] ^ words[t - 14] ^ words[t - 16], 31);
      const stage = Math.floor(t / 20);
      const mixed = [(b & c) | (~b & d), b ^ c ^ d, (b & c) | (b & d) | (c & d), b ^ c ^ d][stage];
      const sum = rotate(a, 27) + mixed + e + [0x5a827999, 0x6ed9eba1, 0x8f1bbcdc, 0xca62c1d6][stage] + words[t];
      [a, b, c, d, e] = [sum | 0, a, rotate(b, 2), c, d];
    }
    return [a, b, c, d, e];
  }

  /** @type {Compress} */
  function sha256([a, b, c, d, e, f, g, h], words) {
    for (let t = 0; t < 64; t += 1) {
      if (t >= 16) {
        const [x, y] = [words[t - 15], words[t - 2]];
        const sigmas = (rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)) + (rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10));
        words[t] = (words[t - 16] + words[t - 7] + sigmas) | 0;
      }
      const first = h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + constants[t] + words[t];
      const second = (rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c));
      [a, b, c, d, e, f, g, h] = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
    }
    return [a, b, c, d, e, f, g, h];
  }

  const algorithms = {
    sha1: { compress: sha1, start: [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0] },
    sha256: { compress: sha256, start: primes.slice(0, 8).map((prime) => fraction(Math.sqrt(prime))) },
  };
  return (algorithm, message) => {
    const { compress, start } = algorithms[algorithm];
    const padded = new Uint8Array(Math.ceil((message.length + 9) / 64) * 64);
    const view = new DataView(padded.buffer);
    padded.set(message);
    padded[message.length] = 0x80;
    view.setBigUint64(padded.length - 8, BigInt(8 * message.length));
    let state = start;
    for (let offset = 0; offset < padded.length; offset += 64) {
      const mixed = compress(state, Array.from({ length: 16 }, (_, index) => view.getInt32(offset + 4 * index)));
      state = state.map((word, index) => (word + mixed[index]) | 0);
    }
    return Uint8Array.from(state.flatMap((word) => [word >>> 24, word >>> 16, word >>> 8, word]));
  };
}
