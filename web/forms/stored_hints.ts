/**
 * The fields by which a form says what its controls cannot: how a value is stored. Their names are
 * `_stored:KIND:NAME`. A text control sends one through its `dirname` attribute, which makes a browser
 * add a field of that name, and so needs no second element.
 */
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import type { Field } from "../request/body_readers.ts";

const PREFIX = "_stored:";

/**
 * - `shown-DIGEST`: the control cannot hold the stored value, and sends these texts if it is left alone.
 * - `secret`: there is a value, which is not shown.
 * - `item`: the list has this item. There is one for each, in their order.
 * - `choice`: a checkbox or an option shows this item.
 * - `preset`: a select without a value starts at this option.
 */
export type HintKind = `shown-${string}` | "secret" | "item" | "choice" | "preset";

/** The values of one control's hints. */
export type Hints = Map<string, string[]>;

/** Returns the name of a hint's field. */
export function hintName(kind: HintKind, name: string): string {
  return `${PREFIX}${kind}:${name}`;
}

/** Returns the kind of hint for a control that sends these texts while the user leaves it alone. */
export function shownAs(texts: readonly string[]): HintKind {
  const joined = JSON.stringify(texts.map((text) => text.replace(/\r\n?/g, "\n")));
  return `shown-${crc32c(new TextEncoder().encode(joined)).toString(36)}`;
}

/** Returns the hint that says what a control has shown. */
export function findShown(hints: Hints): HintKind | undefined {
  return [...hints.keys()].find((kind): kind is HintKind => kind.startsWith("shown-"));
}

/** Whether a control has sent what its hint says that it showed. */
export function isLeftAlone(values: readonly Field[1][], hints: Hints | undefined): boolean {
  return hints !== undefined && values.every((value) => typeof value === "string") &&
    hints.has(shownAs(values));
}

/** Returns the name by which a control sends its hint, if it can have no second field. */
export function nameWithHint(kind: HintKind, name: string): string {
  return `${name};${kind}`;
}

/** Turns each field that has such a name into the control's field and its hint. */
export function separateHints(fields: readonly Field[]): readonly Field[] {
  if (!fields.some(([name]) => name.includes(";shown-"))) return fields;

  return fields.flatMap(([fieldName, value]): Field[] => {
    const at = fieldName.lastIndexOf(";shown-");
    if (at < 0) return [[fieldName, value]];
    const name = fieldName.slice(0, at);
    return [[name, value], [hintName(fieldName.slice(at + 1) as HintKind, name), ""]];
  });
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
