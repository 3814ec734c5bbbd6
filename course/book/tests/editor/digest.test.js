// The hashes that a learner's program gets in the page.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { createDigest } from "../../editor/digest.js";

for (const algorithm of ["sha1", "sha256"]) {
  test(`${algorithm} equals Node's for every length around the ends of the first blocks`, () => {
    const digest = createDigest();
    for (let length = 0; length < 200; length += 1) {
      const message = Uint8Array.from({ length }, (_, index) => index * 131 + length);
      assert.deepEqual(Buffer.from(digest(algorithm, message)), createHash(algorithm).update(message).digest());
    }
  });
}
