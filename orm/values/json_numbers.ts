/** Integers in JSON that a number cannot hold, such as the 64-bit ids of other programs. */

const LONG_DIGITS = /\d{16}/;
const LONG_INTEGER = /(?:^|[^\d."])\d{16}/;

/** The source text access of ECMAScript 2026, which the compiler's types lack. */
const json = JSON as unknown as {
  parse(
    text: string,
    revive: (key: string, value: unknown, context: { source?: string }) => unknown,
  ): unknown;
  rawJSON(text: string): unknown;
};

function significantDigits(text: string): string {
  return text.replace(/e.*|\D/g, "").replace(/0+$/, "");
}

/** Parses JSON. An integer whose digits a number would change becomes a `bigint`. */
export function parseExactly(text: string): unknown {
  if (!LONG_DIGITS.test(text) || !LONG_INTEGER.test(text)) return JSON.parse(text);

  return json.parse(text, (_key, value, { source = "" }) => {
    if (typeof value !== "number" || !/^-?\d{16,}$/.test(source)) return value;
    // PostgreSQL spells out a number that was written as 1e+21.
    return significantDigits(source) === significantDigits(String(value)) ? value : BigInt(source);
  });
}

/** Writes JSON, with the digits of each `bigint` beyond 2^53. A smaller one would not come back as one. */
export function stringifyExactly(content: unknown): string | undefined {
  return JSON.stringify(content, (_key, value) => {
    const isLarge = typeof value === "bigint" && !Number.isSafeInteger(Number(value));
    return isLarge ? json.rawJSON(String(value)) : value;
  });
}

/** Whether a value holds a number that may be a rounded 64-bit integer. */
export function hasRoundedInteger(content: unknown): boolean {
  const open = [content];
  while (open.length > 0) {
    const value = open.pop();
    const size = typeof value === "number" ? Math.abs(value) : 0;
    if (size > Number.MAX_SAFE_INTEGER && size <= 2 ** 64) return true;
    if (typeof value !== "object" || value === null) continue;
    for (const part of Object.values(value)) open.push(part);
  }
  return false;
}
