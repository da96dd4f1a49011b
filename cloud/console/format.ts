/** Figures as the console's pages show them. */

const NUMBERS = new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 });
const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

export function formatNumber(value: number): string {
  return NUMBERS.format(value);
}

export function formatSize(sizeBytes: number): string {
  let value = sizeBytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${NUMBERS.format(value)} ${UNITS[unit]}`;
}

/** Writes a time in UTC to the minute, as the text of a `time` element. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 16).replace("T", " ");
}

export function formatDuration(ms: number): string {
  if (ms >= 1_000) return `${NUMBERS.format(ms / 1_000)} s`;
  return `${ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms)} ms`;
}
