/** Tells which CSS may be written as it is. The tokens are those of CSS Syntax Level 3, section 4. */

/** Stands where a CSS value was refused. */
export const BLOCKED_CSS = "blocked";

/** The ways in which old browsers ran code from CSS. */
const CODE = /expression\s*\(|url\([\s"']*(?:java|vb|live)script:/i;

/** A closed string without escapes. */
const STRING = /"[^"\\\n\r\f]*"|'[^'\\\n\r\f]*'/.source;
/** An address without quotes, with nothing that would open a comment or a block in a function. */
const BARE_URL = /[^\s"'()[\]{}*\\]+/.source;
/** The tokens within which a semicolon ends nothing. */
const OPAQUE = new RegExp(`url\\( *(?:(?:${STRING}|${BARE_URL}) *)?\\)|${STRING}`, "gi");

/**
 * The end of a declaration, or the start of a rule, an escape, a comment, or a token that is not
 * closed. A slash at either end could form a comment with its neighbour.
 */
const BREAKS_OUT = /[;{}@\\"']|url\(|\/\*|\*\/|^\/|\/$/i;

/** Whether CSS has a construct that runs code. */
export function hasCssCode(text: string): boolean {
  return CODE.test(text);
}

/** Whether `text` runs no code, and stays within the declaration whose value it is. */
export function isCssValue(text: string): boolean {
  const bare = text.replace(OPAQUE, " ");
  if (hasCssCode(text) || BREAKS_OUT.test(bare)) return false;

  const closers: string[] = [];
  for (const [bracket] of bare.matchAll(/[()[\]]/g)) {
    if (bracket === "(") closers.push(")");
    else if (bracket === "[") closers.push("]");
    else if (closers.pop() !== bracket) return false;
  }
  return closers.length === 0;
}
