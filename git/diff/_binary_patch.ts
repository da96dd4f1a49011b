/**
 * The blocks below `GIT binary patch`.
 *
 * A block is `literal SIZE` or `delta SIZE`, rows of zlib data, and an empty line. A row is a letter
 * for its number of bytes (`A` is 1, `z` is 52), and those bytes in the base 85 of RFC 1924.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { zlib } from "../system/builtins.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { DeltaIndex } from "../objects/delta.ts";

export const MAX_BINARY_BYTES = 1 << 30;

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const DIGITS = `0123456789${LETTERS}!#$%&()*+-;<=>?@^_\`{|}~`;
const DIGIT_VALUES = Array.from(
  { length: 256 },
  (_, code) => DIGITS.indexOf(String.fromCharCode(code)),
);
const PLACE_VALUES = [85 ** 4, 85 ** 3, 85 ** 2, 85, 1];
const ROW = /^[A-Za-z](?:[\w!#$%&()*+;<=>?@^`{|}~-]{5}){1,13}$/;
const ROW_BYTES = LETTERS.length;

function encodeRows(data: Uint8Array): ByteString[] {
  const words = new DataView(new ArrayBuffer(data.length + 3));
  new Uint8Array(words.buffer).set(data);

  return Array.from({ length: Math.ceil(data.length / ROW_BYTES) }, (_, row) => {
    const start = row * ROW_BYTES;
    const end = Math.min(start + ROW_BYTES, data.length);
    let text = LETTERS[end - start - 1]!;
    for (let at = start; at < end; at += 4) {
      for (const place of PLACE_VALUES) {
        text += DIGITS[Math.floor(words.getUint32(at) / place) % 85];
      }
    }
    return text;
  });
}

function decodeRow(row: ByteString): Uint8Array {
  const words = new DataView(new ArrayBuffer(ROW_BYTES));
  for (let word = 0; 5 * word + 1 < row.length; word++) {
    const digit = (i: number) => DIGIT_VALUES[row.charCodeAt(5 * word + 1 + i)]!;
    words.setUint32(4 * word, PLACE_VALUES.reduce((sum, place, i) => sum + place * digit(i), 0));
  }
  return new Uint8Array(words.buffer, 0, LETTERS.indexOf(row[0]!) + 1);
}

/** Returns the shortest block that turns `from` into `to`. */
export function formatBlock(from: Uint8Array, to: Uint8Array, level: number): ByteString {
  const pack = (kind: string, data: Uint8Array) => ({
    title: `${kind} ${data.length}`,
    packed: zlib().deflateSync(data, { level }),
  });
  const whole = pack("literal", to);
  const deltas = [from].filter(({ length }) => length > 0)
    .flatMap((base) => new DeltaIndex(base).make(to, whole.packed.length) ?? [])
    .map((delta) => pack("delta", delta));

  const [best] = [whole, ...deltas].sort((a, b) => a.packed.length - b.packed.length);
  return joinLines([best!.title, ...encodeRows(best!.packed), ""]);
}

/** Returns the data of a block's rows, or `undefined` if their syntax, checksum or size is wrong. */
export function decodeBlock(rows: readonly ByteString[], size: number): Uint8Array | undefined {
  if (size > MAX_BINARY_BYTES) throw new GitError("limit", "A binary patch may hold 1 GiB at most");
  if (!rows.every((row) => ROW.test(row))) return undefined;

  try {
    const data = zlib().inflateSync(concat(rows.map(decodeRow)), {
      maxOutputLength: size + 1,
    });
    return data.length === size ? data : undefined;
  } catch {
    return undefined;
  }
}
