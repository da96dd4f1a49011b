/** Durations and sizes, as command lines and files of settings write them. */

const DAY_MS = 86_400_000;
const UNITS_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  μs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: DAY_MS,
  w: 7 * DAY_MS,
  y: 365 * DAY_MS,
};
const DURATION_PART = /(\d{1,16}(?:\.\d*)?|\.\d+)([nuµμm]s|[smhdwy])/y;
const NANOSECONDS_PER_MS = 1e6;

/** Reads a duration such as `500ms`, `1.5s`, `1h30m` or `15d` as nanoseconds, or `undefined`. */
export function parseNanoseconds(text: string): number | undefined {
  if (text === "0") return 0;

  let total = 0;
  DURATION_PART.lastIndex = 0;
  do {
    const part = DURATION_PART.exec(text);
    if (!part) return undefined;
    // Whole nanoseconds make `100ms` and `0.1s` equal.
    total += Math.round(Number(part[1]) * UNITS_MS[part[2]!]! * NANOSECONDS_PER_MS);
  } while (DURATION_PART.lastIndex < text.length);
  return total;
}

/** Like {@linkcode parseNanoseconds}, as milliseconds. */
export function parseDuration(text: string): number | undefined {
  const totalMs = (parseNanoseconds(text) ?? Infinity) / NANOSECONDS_PER_MS;
  if (totalMs > Number.MAX_SAFE_INTEGER) return undefined;
  // Beyond 104 days, a number no longer holds every nanosecond.
  const isExact = totalMs * NANOSECONDS_PER_MS <= Number.MAX_SAFE_INTEGER;
  return isExact ? totalMs : Math.round(totalMs);
}

/** Reads a size such as `512mb`, `64k` or `1.5GiB` as bytes, or `undefined`. Units are powers of 1,024. */
export function parseSize(text: string): number | undefined {
  const match = /^(\d{1,16}(?:\.\d+)?) ?([kmgt]?)(?:i?b)?$/i.exec(text);
  if (match === null) return undefined;
  const power = " kmgt".indexOf(match[2]!.toLowerCase() || " ");
  const bytes = Math.floor(Number(match[1]) * 1_024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}
