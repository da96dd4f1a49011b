/**
 * The fields by which a form says what its controls cannot: how a value is stored. Their names are
 * `_stored:KIND:NAME`. A text control sends one through its `dirname` attribute, which makes a browser
 * add a field of that name, and so needs no second element.
 */
import type { Field } from "../request/body_readers.ts";

const PREFIX = "_stored:";

/**
 * - `empty`: the text is `""`, not `null`.
 * - `crlf`: the text's line breaks are CRLF.
 * - `secret`: there is a value, which is not shown.
 * - `null`: the unchecked box is `null`.
 * - `item`: the list has this item. There is one for each, in their order.
 * - `choice`: a checkbox or an option shows this item.
 * - `preset`: a select without a value starts at this option.
 */
export type HintKind = "empty" | "crlf" | "secret" | "null" | "item" | "choice" | "preset";

/** The values of one control's hints. */
export type Hints = Map<string, string[]>;

/** Returns the name of a hint's field. */
export function hintName(kind: HintKind, name: string): string {
  return `${PREFIX}${kind}:${name}`;
}

export function isHint(fieldName: string): boolean {
  return fieldName.startsWith(PREFIX);
}

/** Returns the kind of a hint and the name of its control. */
export function parseHint(fieldName: string): { kind: string; name: string } {
  const end = fieldName.indexOf(":", PREFIX.length);
  return { kind: fieldName.slice(PREFIX.length, end), name: fieldName.slice(end + 1) };
}

/** Returns the chosen items of a list with those that the form had no choice for, in stored order. */
export function restoreItems(chosen: readonly Field[1][], hints: Hints): Field[1][] {
  const stored = hints.get("item") ?? [];
  const shown = new Set(hints.get("choice"));
  const sent = new Set(chosen);
  const known = new Set<Field[1]>(stored);
  return [
    ...stored.filter((item) => sent.has(item) || !shown.has(item)),
    ...chosen.filter((item) => !known.has(item)),
  ];
}
