/** Settings that change what a client sees, and that have one value here. */
import { parseDuration, parseSize } from "../../_internal/cli/units.ts";
import type { Container } from "./container.ts";

/** A row of an image's table. With neither `value` nor `limit`, every value stops the start. */
export interface FixedSetting {
  readonly names: RegExp;
  /** Matches the values that say what is done anyway. */
  readonly value?: RegExp;
  /** For a limit, its value here: a number, a size such as `100mb`, or a duration such as `2m`. */
  readonly limit?: string;
  /** For one whose absence clients learn from an error: the note that another value gets. */
  readonly note?: string;
}

/** A limit below this share of the usual one is low enough for a test to meet it. */
const LEAST_SHARE = 0.1;

/** Tells whether a limit is so far below the usual one that tests would miss it. */
export function isTightLimit(given: number, usual: number): boolean {
  return !(given >= usual * LEAST_SHARE);
}

/** Returns a table that also stops the start for every setting whose name is not among the harmless ones. */
export function closed(
  table: readonly FixedSetting[],
  harmless: readonly RegExp[],
): readonly FixedSetting[] {
  return [...table, ...harmless.map((names) => ({ names, value: /^/ })), { names: /^/ }];
}

/** Reads a text in the unit of a limit. Zero, a negative number and `infinity` turn a limit off. */
function amountOf(text: string, limit: string): number | undefined {
  if (/^(?:0[a-z]*|-\d+|infinity)$/i.test(text)) return Infinity;
  if (limit.endsWith("b")) return parseSize(text);
  return /\d$/.test(limit) ? Number(text) : parseDuration(text);
}

/**
 * Stops the start for a setting that cannot be honoured, and otherwise notes it or counts it as harmless. A tight
 * limit stops it, as the server would accept what the image refuses. Any other limit gets a note.
 *
 * @param label The setting as its user has written it, if that is not its name.
 */
export function reportUnread(
  container: Container,
  table: readonly FixedSetting[],
  [name, value]: readonly [name: string, value: string],
  label = name,
): void {
  const fixed = table.find(({ names }) => names.test(name));
  if (fixed === undefined || fixed.value?.test(value)) return container.ignore(label);

  const { limit, note } = fixed;
  if (note !== undefined) return void container.notes.add(note);
  // Only a value that is compared is shown, since others may be passwords.
  if (limit === undefined) container.refuse(fixed.value ? `${label}=${value}` : label);

  const [given = NaN, actual = NaN] = [value, limit].map((text) => amountOf(text, limit));
  if (given === actual) container.ignore(label);
  else if (!isTightLimit(given, actual)) container.notes.add(`${label} stays at ${limit}`);
  else container.refuse(`${label}=${value}, which is far below ${limit},`);
}
