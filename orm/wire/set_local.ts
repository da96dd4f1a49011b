/**
 * Makes settings without a query. A transaction's first query fixes its snapshot and its isolation
 * level, so `SELECT set_config(…)` must not go ahead of a `LOCK` or a `SET`.
 */
import { DatabaseError } from "../errors.ts";
import { quoteText } from "../sql_text/sql_tokens.ts";
import { effectsOf, tokenize } from "./effects.ts";

const WITHOUT_SNAPSHOT = ["lock", "set", "reset", "show", "savepoint", "listen", "notify"];
/** `SET` takes the value of these as a list, and quotes each element. */
const LISTS_OF_NAMES = ["search_path", "temp_tablespaces"];
const LISTED_NAME = /"(?<quoted>(?:[^"]|"")*)"|[^\s,]+/g;

/** Quotes a text, whatever `standard_conforming_strings` says. */
export const literal = (text: string): string => `E${quoteText(text).replaceAll("\\", "\\\\")}`;

/** Whether a text starts with a command that leaves its transaction's snapshot open. */
export function takesNoSnapshot(text: string): boolean {
  const { steps, isPlain } = effectsOf(text);
  if (isPlain && steps[0] !== "inert") return false;

  const [words] = tokenize(text);
  return WITHOUT_SNAPSHOT.includes(words?.[0] ?? "");
}

function namesIn(list: string): string[] {
  const names = [...list.matchAll(LISTED_NAME)].map(({ 0: bare, groups }) =>
    groups!.quoted?.replaceAll('""', '"') ?? bare.replace(/[A-Z]+/g, (part) => part.toLowerCase())
  );
  return names.length > 0 ? names : [""];
}

/** Returns a `SET LOCAL` for each setting. */
export function setLocal(settings: Iterable<readonly [string, string]>): string[] {
  return [...settings].map(([name, value]) => {
    if (!value.isWellFormed()) {
      throw new DatabaseError("bad_value", `The setting ${name} has half of a surrogate pair`);
    }
    const target = name.split(".").map((part) => `"${part.replaceAll('"', '""')}"`).join(".");
    const values = LISTS_OF_NAMES.includes(name) ? namesIn(value) : [value];
    return `SET LOCAL ${target} = ${values.map(literal).join(", ")};`;
  });
}
