/** Durations and sizes for people. */

const UNITS = [["year", 31_536_000], ["month", 2_592_000], ["day", 86_400], ["hour", 3_600], [
  "minute",
  60,
], ["second", 1]] as const;

export function humanDuration(durationMs: number): string {
  const [name, seconds] = UNITS.find(([, seconds]) => durationMs >= seconds * 1_000) ?? [];
  if (seconds === undefined) return "Less than a second";
  const count = Math.floor(durationMs / 1_000 / seconds);
  return `${count} ${name}${count === 1 ? "" : "s"}`;
}

export function humanSize(sizeBytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, sizeBytes)) / 10));
  return `${Number((sizeBytes / 1_024 ** power).toPrecision(4))}${
    ["B", "KiB", "MiB", "GiB", "TiB"][power]
  }`;
}
