/** A string, or a number with the digits before its fraction and its exponent. */
const TOKEN = /"(?:[^"\\]|\\.)*"|(?<whole>-?\d+)(?<rest>[.eE][\d.eE+-]*)?/g;

/**
 * Parses JSON that a user has typed for a place that holds JavaScript's numbers.
 *
 * @throws {RangeError} For an integer that would be stored as another.
 */
export function parseTypedJson(text: string): unknown {
  const value = JSON.parse(text);
  for (const { groups } of text.matchAll(TOKEN)) {
    const { whole, rest } = groups!;
    if (whole === undefined || rest !== undefined || Number.isSafeInteger(Number(whole))) continue;
    if (String(Number(whole)) === whole) continue;
    throw new RangeError(`${whole} would be rounded to ${Number(whole)}. Write it as a string.`);
  }
  return value;
}
