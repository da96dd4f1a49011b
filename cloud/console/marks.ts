/**
 * Keeps a form from acting on what its page no longer shows. The page sends a mark of what it has
 * shown as `seen`, and the change is refused if the same thing has another mark by then.
 */
import { crc32 } from "node:zlib";
import { HttpError } from "../../web/internal.ts";

/** Returns a short mark of a value. It is for noticing changes, and is not a secret or a proof. */
export function markOf(value: unknown): string {
  if (value === null || value === undefined) return "-";
  return crc32(value instanceof Uint8Array ? value : String(value)).toString(36);
}

/**
 * Refuses a change if the mark that a form has sent is not the present one. A request without a
 * mark does not come from a page, and has seen nothing that could be out of date.
 *
 * @param subject What the mark is of, as the start of a sentence.
 * @throws {HttpError} 409.
 */
export function checkSeen(seen: unknown, mark: string, subject: string): void {
  if (seen === null || seen === undefined || seen === mark) return;
  throw new HttpError(409, `${subject} has changed since the page showed it. Nothing was done.`);
}
