/**
 * The Serbian stemmer, which only a stored index can name. An index that has
 * such a definition must still open and replay its log, so there it leaves words as they are.
 */
import { isRecord } from "../_json.ts";

const STEMMING_TYPES: readonly unknown[] = ["stemmer", "snowball"];

function isSerbianStemmer(definition: unknown): boolean {
  const { type, language, name } = definition as Record<string, unknown>;
  return STEMMING_TYPES.includes(type) && `${language ?? name}`.toLowerCase() === "serbian";
}

/** Whether analysis settings, or a part of them, name the Serbian stemmer. */
export function namesSerbian(part: unknown): boolean {
  if (Array.isArray(part)) return part.some(namesSerbian);
  if (!isRecord(part)) return false;
  return isSerbianStemmer(part) || Object.values(part as object).some(namesSerbian);
}

/** Returns analysis settings, or a part of them, with the stemmer `none` in place of the Serbian one. */
export function withoutSerbian<Part>(part: Part): Part {
  if (!namesSerbian(part)) return part;
  if (Array.isArray(part)) return part.map(withoutSerbian) as Part;

  const record = part as Record<string, unknown>;
  if (isSerbianStemmer(record)) return { ...part, language: "none" };
  const entries = Object.entries(record).map(([name, inner]) => [name, withoutSerbian(inner)]);
  return Object.fromEntries(entries);
}
