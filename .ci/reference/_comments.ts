/** Reads defaults and the meanings of error codes from TSDoc. */
import { type Documented, tagOf } from "./_nodes.ts";

/** `deno doc` leaves a tag in the text unless it begins a line. */
const INLINE_TAG = / ?@default \{(?<value>.*)\}/;
/** Text within one clause. A full stop inside a name or a number does not end it. */
const CLAUSE = String.raw`(?:[^.;]|\.(?=\S))+`;
const CLAUSE_START = String.raw`(?<=^|[.;] )`;
/** "Default: 10.", "By default 10." and "10 by default." */
const DEFAULT_CLAUSES = [
  String.raw`(?:Default:?|Defaults to|[Bb]y default,?) (?<value>${CLAUSE})(?:\.|$)`,
  String.raw`(?!Whether)(?<value>${CLAUSE}?),? by default(?:\.|$|, (?:and )?)`,
].map((pattern) => new RegExp(CLAUSE_START + pattern));

/** An item of a list, such as "- `busy`, `locked`: the meaning". */
const CODE_ITEM = /^- (?<codes>`[^`]+`(?:, `[^`]+`)*): (?<meaning>.*(?:\n {2}.*)*)\n?/gm;

export function toOneLine(text: string): string {
  return text.trim().replace(/\s+/g, " ");
}

/** Splits an option's comment into its meaning and its default, if it states one. */
export function readOption(option: Documented): { meaning: string; fallback?: string } {
  const text = toOneLine(option.jsDoc?.doc ?? "");
  const tagged = tagOf(option, "default") ?? INLINE_TAG.exec(text)?.groups?.["value"];
  if (tagged) return { meaning: text.replace(INLINE_TAG, ""), fallback: tagged };

  for (const clause of DEFAULT_CLAUSES) {
    const fallback = clause.exec(text)?.groups?.["value"];
    if (fallback === undefined) continue;

    const meaning = toOneLine(text.replace(clause, "").replace(/; (?= |$)/, "."));
    return { meaning, fallback };
  }
  return { meaning: text };
}

/** Splits a comment into the meanings of the codes that it lists, and the remaining text. */
export function readCodes(text: string): { meanings: Map<string, string>; rest: string } {
  const meanings = new Map<string, string>();
  for (const { groups } of text.matchAll(CODE_ITEM)) {
    const meaning = toOneLine(groups!["meaning"]!).replace(/[.;]$/, "");
    for (const code of groups!["codes"]!.split(", ")) meanings.set(code.slice(1, -1), meaning);
  }
  return { meanings, rest: text.replace(CODE_ITEM, "") };
}
