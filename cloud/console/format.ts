/** Figures as the console's pages show them. */
import { format } from "@std/fmt/bytes";

const NUMBERS = new Intl.NumberFormat("en-US", { maximumFractionDigits: 1 });
const SIZE_FORMAT = { binary: true, locale: "en-US", maximumFractionDigits: 1 };

export function formatNumber(value: number): string {
  return NUMBERS.format(value);
}

// floor-ignore: it only gives the options of `format()`
export function formatSize(sizeBytes: number): string {
  // `format()` throws for a size that a server has not given.
  if (!Number.isFinite(sizeBytes)) return "–";
  return format(sizeBytes, SIZE_FORMAT).replace("kiB", "KiB");
}

/** Writes a time in UTC to the minute, as the text of a `time` element. */
export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(0, 16).replace("T", " ");
}

export function formatDuration(ms: number): string {
  if (ms >= 1_000) return `${NUMBERS.format(ms / 1_000)} s`;
  return `${ms < 10 ? Number(ms.toPrecision(2)) : Math.round(ms)} ms`;
}
