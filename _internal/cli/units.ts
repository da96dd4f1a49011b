/** Durations and sizes, as every command line reads them. */

const DAY_MS = 86_400_000;
const UNITS_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1_000,
  m: 60_000,
  h: 3_600_000,
  d: DAY_MS,
  w: 7 * DAY_MS,
  y: 365 * DAY_MS,
};
const DURATION_PART = /(\d{1,16}(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d|w|y)/gy;

/** Reads a duration such as `500ms`, `1.5s`, `1h30m` or `15d` as milliseconds, or `undefined`. */
export function parseDuration(text: string): number | undefined {
  if (text === "0") return 0;
  const parts = [...text.matchAll(DURATION_PART)];
  if (text === "" || parts.map(([part]) => part).join("") !== text) return undefined;
  const totalMs = parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNITS_MS[unit!]!, 0);
  if (totalMs > Number.MAX_SAFE_INTEGER) return undefined;
  // 1.1 * 1000 is not 1100.
  return Number.isInteger(totalMs) ? totalMs : Number(totalMs.toFixed(6));
}

/** Reads a size such as `512mb`, `64k` or `1.5GiB` as bytes, or `undefined`. Units are powers of 1,024. */
export function parseSize(text: string): number | undefined {
  const match = /^(\d{1,16}(?:\.\d+)?) ?([kmgt]?)(?:i?b)?$/i.exec(text);
  if (match === null) return undefined;
  const power = " kmgt".indexOf(match[2]!.toLowerCase() || " ");
  const bytes = Math.floor(Number(match[1]) * 1_024 ** power);
  return Number.isSafeInteger(bytes) ? bytes : undefined;
}
