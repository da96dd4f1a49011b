/** Tells whether a select may run twice, or for other rows, without anyone noticing. */
import { KEYWORDS, READING_FUNCTIONS } from "./known_calls.ts";

/** A name before a parenthesis, with its schema and its quotes. */
const CALL = /(?<![\p{L}\p{N}_$."`\]])[\p{L}\p{N}_$."`\]]+(?=\s*\()/gu;
/** A comment may stand between a name and its parenthesis. */
const COMMENT = /--|\/\*/;
/** Functions that change nothing, but wait or take a lock. */
const WAITING = /^pg_(?:sleep|(?:try_)?advisory)/;

/** Whether a text calls only built-in functions without effects. Any doubt gives `false`. */
export function callsAreHarmless(text: string): boolean {
  if (COMMENT.test(text)) return false;

  const names = text.toLowerCase().match(CALL) ?? [];
  return names.every((name) =>
    KEYWORDS.has(name) || (READING_FUNCTIONS.has(name) && !WAITING.test(name))
  );
}
