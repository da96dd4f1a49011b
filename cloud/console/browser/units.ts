/** Figures with their units, which have Grafana's names, so that its dashboards need no translation. */
import { stamp } from "./time.ts";

export const whole: Intl.NumberFormat = new Intl.NumberFormat("en-US");
const SI = ["", "k", "M", "G", "T", "P"];
const IEC = ["", "Ki", "Mi", "Gi", "Ti", "Pi"];
const SCALED: Record<string, [prefixes: string[], name?: string, factor?: number]> = {
  bytes: [IEC, "B"],
  kbytes: [IEC, "B", 1024],
  mbytes: [IEC, "B", 1024 ** 2],
  gbytes: [IEC, "B", 1024 ** 3],
  decbytes: [SI, "B"],
  deckbytes: [SI, "B", 1e3],
  decmbytes: [SI, "B", 1e6],
  bits: [IEC, "b"],
  decbits: [SI, "b"],
  Bps: [SI, "B/s"],
  KBs: [SI, "B/s", 1e3],
  MBs: [SI, "B/s", 1e6],
  binBps: [IEC, "B/s"],
  bps: [SI, "b/s"],
  binbps: [IEC, "b/s"],
  pps: [SI, "p/s"],
  hertz: [SI, "Hz"],
  watt: [SI, "W"],
  volt: [SI, "V"],
  amp: [SI, "A"],
};
const SUFFIXES = {
  celsius: "°C",
  fahrenheit: "°F",
  rotrpm: "rpm",
  ops: "ops/s",
  iops: "io/s",
  reqps: "req/s",
  rps: "rd/s",
  wps: "wr/s",
  eps: "evt/s",
  cps: "c/s",
  mps: "msg/s",
  opm: "ops/min",
  cpm: "c/min",
};
const SPANS: [name: string, seconds: number][] = [
  ["ns", 1e-9],
  ["µs", 1e-6],
  ["ms", 1e-3],
  ["s", 1],
  ["min", 60],
  ["h", 3600],
  ["d", 86400],
];
const SECONDS: Record<string, number> = {
  ns: 1e-9,
  "µs": 1e-6,
  ms: 1e-3,
  s: 1,
  m: 60,
  h: 3600,
  d: 86400,
  dtdurations: 1,
  dthms: 1,
  dtdhms: 1,
  dtdurationms: 1e-3,
};
const TRUTHS: Record<string, [no: string, yes: string]> = {
  bool: ["False", "True"],
  bool_yes_no: ["No", "Yes"],
  bool_on_off: ["Off", "On"],
};
const entryOf = <Value>(table: Record<string, Value>, key: string) =>
  Object.hasOwn(table, key) ? table[key] : undefined;
export const isBinaryUnit = (unit: string): boolean => entryOf(SCALED, unit)?.[0] === IEC;

/** Writes a value with its unit, in four digits unless the decimals are given. */
export function formatValue(value: number, unit = "short", decimals = -1): string {
  if (!Number.isFinite(value)) return String(value).replace("Infinity", "Inf");
  const digits = (number: number) =>
    decimals >= 0
      ? number.toFixed(Math.min(decimals, 20))
      : Math.abs(number) >= 1e4 && Math.abs(number) < 1e15
      ? String(Math.round(number))
      : number !== 0 && Math.abs(number) < 1e-4 || Math.abs(number) >= 1e15
      ? number.toExponential(1)
      : String(Number(number.toPrecision(4)));
  if (unit === "none") return digits(value);
  if (unit.startsWith("percent")) return digits(unit === "percent" ? value : value * 100) + "%";
  if (unit.startsWith("dateTime")) return stamp(value).slice(0, 19);
  if (entryOf(TRUTHS, unit)) return TRUTHS[unit]![Number(value !== 0)]!;
  if (entryOf(SECONDS, unit)) {
    const seconds = value * SECONDS[unit]!;
    const [name, size] = SPANS.findLast(([, size]) => Math.abs(seconds) >= size) ?? SPANS[0]!;
    return value === 0 ? "0" : digits(seconds / size) + " " + name;
  }

  const [prefixes, name, factor = 1] = entryOf(SCALED, unit) ?? [SI];
  const base = prefixes === IEC ? 1024 : 1000;
  const amount = value * factor;
  const power = Math.max(
    0,
    prefixes.findLastIndex((_, power) => Math.abs(amount) >= base ** power),
  );
  const number = digits(amount / base ** power);
  if (name) return number + " " + prefixes[power] + name;
  const suffix = unit === "short" ? "" : entryOf(SUFFIXES, unit) ?? unit.replace(/^suffix:/, "");
  return (number + prefixes[power] + " " + suffix).trim();
}
