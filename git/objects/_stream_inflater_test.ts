import { assertEquals, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { constants, deflateSync } from "node:zlib";
import { GitError } from "../errors.ts";
import { MemorySource } from "./pack_file.ts";
import { StreamInflater } from "./_stream_inflater.ts";

const PIECE_BYTES = 1_000;

/** Bytes that do not compress, text with near and far repeats, and a run. */
const PLAIN = Buffer.concat([
  ...Array.from({ length: 2_500 }, (_, i) => createHash("sha256").update(`${i}`).digest()),
  Buffer.from(Array.from({ length: 20_000 }, (_, i) => `line ${i * i % 3_001}`).join("\n")),
  Buffer.alloc(70_000, 0xff),
]);

function inflate(packed: Uint8Array): { plain: Buffer; end: number } {
  const pieces = new StreamInflater(new MemorySource(packed), 0, packed.length, PIECE_BYTES)
    .pieces();
  const parts: Buffer[] = [];
  for (let next = pieces.next();; next = pieces.next()) {
    if (next.done) return { plain: Buffer.concat(parts), end: next.value };
    parts.push(Buffer.from(next.value));
  }
}

Deno.test("`StreamInflater` undoes each kind of zlib's blocks, and finds the stream's end", () => {
  const settings = [{ level: 0 }, { level: 1 }, { level: 9 }, { strategy: constants.Z_FIXED }];
  for (const options of settings) {
    for (const plain of [PLAIN, Buffer.alloc(0)]) {
      const packed = deflateSync(plain, options);
      const inflated = inflate(Buffer.concat([packed, Buffer.from("next")]));
      assertEquals([inflated.plain.equals(plain), inflated.end], [true, packed.length]);
    }
  }
});

Deno.test("`StreamInflater` refuses a stream that is cut short or has a byte changed", () => {
  const packed = deflateSync(PLAIN.subarray(79_950, 81_000));
  for (let at = 0; at < packed.length; at++) {
    assertThrows(() => inflate(packed.subarray(0, at)), GitError);
    const changed = Uint8Array.from(packed);
    changed[at]! ^= 0xff;
    assertThrows(() => inflate(changed), GitError);
  }
});
