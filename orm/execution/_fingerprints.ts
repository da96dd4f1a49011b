/**
 * Short texts that stand for the cells which a transaction has read. A short cell is its own text,
 * so that a key can be sent back to the server. A long one is a hash of 64 bits.
 */

/** The longest text that is kept as it is. A UUID and a timestamp fit. */
export const MAX_PLAIN_LENGTH = 40;

/** PostgreSQL allows NUL in no text. */
const SEPARATOR = "\0";
const NULL_MARK = "\x01";
const HASH_MARK = "\x02";

/** Returns the fingerprint of a cell that is not NULL. That of a fingerprint is the same again. */
export function fingerprint(cell: unknown): string {
  const text = cell instanceof Uint8Array
    ? `\\x${cell.toHex()}`
    : typeof cell === "object"
    ? JSON.stringify(cell)
    : String(cell);
  if (text.length <= MAX_PLAIN_LENGTH) return text;

  // Each step is reversible, so texts that differ in one character never collide.
  let low = text.length;
  let high = 0;
  for (let at = 0; at < text.length; at++) {
    low = Math.imul(low ^ text.charCodeAt(at), 0x6b43a9b5);
    low ^= low >>> 15;
    high = Math.imul(high + low, 0x52dce729);
    high ^= high >>> 13;
  }
  return `${HASH_MARK}${(low >>> 0).toString(36)}.${(high >>> 0).toString(36)}`;
}

export function isHash(text: string): boolean {
  return text.startsWith(HASH_MARK);
}

/** Whether two cells or fingerprints stand for one value. */
export function isSame(first: unknown, second: unknown): boolean {
  if (first === second) return true;
  const isValue = (cell: unknown) => cell !== null && cell !== undefined;
  return isValue(first) && isValue(second) && fingerprint(first) === fingerprint(second);
}

/** Packs a row's fingerprints into one string, which costs far less memory than an array. */
export function packRow(cells: readonly unknown[]): string {
  return cells.map((cell) => cell === null ? NULL_MARK : fingerprint(cell)).join(SEPARATOR);
}

export function unpackRow(row: string): (string | null)[] {
  return row.split(SEPARATOR).map((cell) => cell === NULL_MARK ? null : cell);
}
