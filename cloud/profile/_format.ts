/** Numbers and names as reports show them. */

type Scale = readonly [size: number, suffix: string];

const BYTES: readonly Scale[] = [[2 ** 30, "GB"], [2 ** 20, "MB"], [2 ** 10, "KB"], [1, "B"]];
const TIMES: readonly Scale[] = [[1e9, "s"], [1e6, "ms"], [1e3, "µs"], [1, "ns"]];

/** Formats a value in one of pprof's units: `1.2 GB`, `800 ms`, `1,204`. */
export function formatValue(value: number, unit: string): string {
  const scales = unit === "bytes" ? BYTES : unit === "nanoseconds" ? TIMES : undefined;
  if (scales === undefined) {
    return value.toLocaleString("en-US") + (unit === "count" || unit === "" ? "" : ` ${unit}`);
  }
  const [size, suffix] = scales.find(([size]) => Math.abs(value) >= size) ?? scales.at(-1)!;
  const scaled = value / size;
  return `${scaled.toFixed(Math.abs(scaled) < 10 && size > 1 ? 1 : 0)} ${suffix}`;
}

export function formatPercent(part: number, whole: number): string {
  return `${(whole === 0 ? 0 : 100 * part / whole).toFixed(1)}%`;
}

export function signed(text: string): string {
  return text.startsWith("-") ? text : `+${text}`;
}

/** Escapes text for XML, which has no way to write most control characters. */
export function escapeXml(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cs}\ufffe\uffff]/gu, "\ufffd")
    .replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
