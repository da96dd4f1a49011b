/** The functions of templates: https://grafana.com/docs/loki/latest/query/template_functions/ */
import { Buffer } from "node:buffer";
import { parseFloat64 } from "../../../_internal/go_text.ts";
import { nowMicros, systemClock } from "../../../_internal/time.ts";
import { findTimeZone, UTC } from "../../../_internal/time_zone.ts";
import {
  BUILT_IN_FUNCTIONS,
  checkLength,
  escapeQuery,
  fail,
  isTrue,
  type Method,
  print,
  Struct,
  text as asText,
  Time,
  title,
  type Value,
} from "../../../parser/go_template/internal.ts";
import { parse } from "../../../parser/json/mod.ts";
import { Re2 } from "../../../parser/regexp/mod.ts";
import { compileLayout } from "../../common/go_time_layout.ts";
import { parseBytes, parseSeconds } from "./units.ts";

/** The parts of a line that a template sees. */
export interface Subject {
  readonly text: string;
  readonly labels: Map<string, string>;
  readonly entry: { readonly timeMs: number; readonly nanos?: number };
}

/** A function needs as many arguments as it names, and takes any number if it names none. */
type LineFunction = (this: Subject, ...args: Value[]) => Value;

const MAX_CACHED_PATTERNS = 64, MAX_JSON_DEPTH = 64;
const MILLISECOND_NS = 1_000_000n;
/** The unit of a Unix time by its number of digits, from days to nanoseconds. */
const UNITS_NS: Readonly<Record<number, bigint>> = {
  5: 86_400_000n * MILLISECOND_NS,
  10: 1_000n * MILLISECOND_NS,
  13: MILLISECOND_NS,
  16: 1_000n,
  19: 1n,
};
const patterns = new Map<string, Re2>();

function text(value: Value): string {
  return print(value ?? "");
}

/** As in Sprig, what is not a number counts as 0. */
function float(value: Value): number {
  return typeof value === "string" ? parseFloat64(value) ?? 0 : Number(value) || 0;
}

function int(value: Value): bigint {
  if (typeof value === "bigint") return value;
  if (typeof value === "string" && /^-?\d{1,19}$/.test(value)) return BigInt(value);
  return Number.isFinite(float(value)) ? BigInt(Math.trunc(float(value))) : 0n;
}

function onInts(operate: (a: bigint, b: bigint) => bigint): LineFunction {
  return (...args) => args.map(int).reduce((a, b) => BigInt.asIntN(64, operate(a, b)));
}

function onFloats(operate: (a: number, b: number) => number): LineFunction {
  return (...args) => args.map(float).reduce((a, b) => operate(a, b));
}

function regexp(source: Value): Re2 {
  const key = text(source);
  if (patterns.size > MAX_CACHED_PATTERNS) patterns.clear();
  return patterns.get(key) ?? patterns.set(key, new Re2(key)).get(key)!;
}

function replaceMatches(source: Value, subject: Value, by: Value, isLiteral: boolean): string {
  const pattern = regexp(source), whole = text(subject), template = text(by);
  const groups = isLiteral ? 0 : template.split("$").length - 1;
  checkLength([...pattern.matchAll(whole)].length * template.length + groups * whole.length);
  return pattern.replaceAll(whole, isLiteral ? () => template : template);
}

function replace(subject: Value, old: Value, by: Value, most: number): string {
  const replacement = text(by);
  let count = 0;
  return text(subject).replaceAll(text(old), (found) => {
    checkLength(++count * replacement.length);
    return most < 0 || count <= most ? replacement : found;
  });
}

function trim(subject: Value, cutset: Value, sides: "left" | "right" | "both"): string {
  const chars = [...text(subject)],
    set = new Set(text(cutset)),
    isKept = (it: string) => !set.has(it);
  const first = chars.findIndex(isKept), end = chars.findLastIndex(isKept) + 1;
  if (first < 0) return "";
  return chars.slice(sides === "right" ? 0 : first, sides === "left" ? undefined : end).join("");
}

function trimPrefix(prefix: Value, subject: Value): string {
  return text(subject).slice(text(subject).startsWith(text(prefix)) ? text(prefix).length : 0);
}

function trimSuffix(suffix: Value, subject: Value): string {
  const whole = text(subject);
  return whole.endsWith(text(suffix)) ? whole.slice(0, whole.length - text(suffix).length) : whole;
}

function repeat(count: Value, subject: Value): string {
  checkLength(float(count) * text(subject).length);
  return text(subject).repeat(float(count));
}

function indent(width: Value, subject: Value): string {
  const pad = repeat(width, " ");
  return pad + replace(subject, "\n", `\n${pad}`, -1);
}

function align(width: Value, subject: Value, isLeft: boolean): string {
  const chars = [...text(subject)], size = float(width) < 0 ? chars.length : float(width);
  const pad = repeat(Math.max(0, size - chars.length), " ");
  if (isLeft) return chars.slice(0, size).join("") + pad;
  return pad + chars.slice(Math.max(0, chars.length - size)).join("");
}

function fromJson(value: unknown, depth: number): Value {
  if (typeof value !== "object" || value === null) return (value ?? undefined) as Value;
  if (depth > MAX_JSON_DEPTH) fail("the JSON is nested too deeply");
  if (Array.isArray(value)) return value.map((item) => fromJson(item, depth + 1));
  return new Map(Object.entries(value).map(([key, item]) => [key, fromJson(item, depth + 1)]));
}

function membersOf(time: Value): Struct["members"] {
  return (time instanceof Struct ? time : Time.at(1000 * float(time))).members;
}

function seconds(value: Value): number {
  return parseSeconds(text(value)) ?? fail(`invalid duration "${text(value)}"`);
}

function toDate(layout: Value, zoneName: Value, subject: Value): Struct {
  const zone = findTimeZone(text(zoneName)) ?? UTC;
  const stamp = compileLayout(text(layout))(text(subject), systemClock.now(), zone);
  return Time.at(stamp?.[0] ?? fail(`cannot parse "${text(subject)}" as "${text(layout)}"`));
}

function unixToTime(value: Value): Time {
  const digits = text(value);
  const unitNs = UNITS_NS[digits.length];
  if (unitNs === undefined || !/^[+-]?\d+$/.test(digits)) fail(`unable to parse time '${digits}'`);
  return new Time(BigInt(digits) * unitNs);
}

/** Go's own functions, which use no context. */
export const LINE_FUNCTIONS: Readonly<Record<string, LineFunction>> = {
  ...BUILT_IN_FUNCTIONS,
  title,
  __line__() {
    return this.text;
  },
  __timestamp__() {
    const { timeMs, nanos = 0 } = this.entry;
    return new Time(BigInt(Math.floor(timeMs)) * MILLISECOND_NS + BigInt(nanos));
  },
  default: (...[fallback, value]) => isTrue(value) ? value : fallback,
  fromJson(value) {
    try {
      return fromJson(parse(text(value), { numbers: "bigint", bom: "error" }), 0);
    } catch {
      return undefined;
    }
  },

  lower: (value) => text(value).toLowerCase(),
  upper: (value) => text(value).toUpperCase(),
  ToLower: (value) => text(value).toLowerCase(),
  ToUpper: (value) => text(value).toUpperCase(),
  contains: (part, value) => text(value).includes(text(part)),
  hasPrefix: (part, value) => text(value).startsWith(text(part)),
  hasSuffix: (part, value) => text(value).endsWith(text(part)),
  trunc: (size, value) =>
    float(size) < 0 ? text(value).slice(float(size)) : text(value).slice(0, float(size)),
  substr: (start, end, value) =>
    text(value).slice(Math.max(0, float(start)), float(end) < 0 ? undefined : float(end)),
  replace: (old, by, value) => replace(value, old, by, -1),
  Replace: (value, old, by, most) => replace(value, old, by, float(most)),
  repeat,
  indent,
  nindent: (width, value) => `\n${indent(width, value)}`,
  alignLeft: (width, value) => align(width, value, true),
  alignRight: (width, value) => align(width, value, false),
  trim: (value) => text(value).trim(),
  TrimSpace: (value) => text(value).trim(),
  trimAll: (cutset, value) => trim(value, cutset, "both"),
  Trim: (value, cutset) => trim(value, cutset, "both"),
  TrimLeft: (value, cutset) => trim(value, cutset, "left"),
  TrimRight: (value, cutset) => trim(value, cutset, "right"),
  trimPrefix,
  trimSuffix,
  TrimPrefix: (value, prefix) => trimPrefix(prefix, value),
  TrimSuffix: (value, suffix) => trimSuffix(suffix, value),
  regexReplaceAll: (source, value, by) => replaceMatches(source, value, by, false),
  regexReplaceAllLiteral: (source, value, by) => replaceMatches(source, value, by, true),
  count: (source, value) => BigInt([...regexp(source).matchAll(text(value))].length),
  urlencode: (value) => escapeQuery(asText(value)),
  urldecode: (value) => decodeURIComponent(text(value).replaceAll("+", " ")),
  b64enc: (value) => Buffer.from(text(value)).toString("base64"),
  b64dec: (value) => Buffer.from(text(value), "base64").toString(),

  int,
  float64: float,
  add: onInts((a, b) => a + b),
  sub: onInts((a, b) => a - b),
  mul: onInts((a, b) => a * b),
  div: onInts((a, b) => a / b),
  mod: onInts((a, b) => a % b),
  max: onInts((a, b) => a > b ? a : b),
  min: onInts((a, b) => a < b ? a : b),
  addf: onFloats((a, b) => a + b),
  subf: onFloats((a, b) => a - b),
  mulf: onFloats((a, b) => a * b),
  divf: onFloats((a, b) => a / b),
  maxf: onFloats(Math.max),
  minf: onFloats(Math.min),
  ceil: (value) => Math.ceil(float(value)),
  floor: (value) => Math.floor(float(value)),
  round(...[value, places, half = 0.5]) {
    const scale = 10 ** float(places), scaled = float(value) * scale;
    return (scaled % 1 >= float(half) ? Math.ceil(scaled) : Math.floor(scaled)) / scale;
  },
  bytes: (value) => parseBytes(text(value)) ?? fail(`invalid size "${text(value)}"`),
  duration: seconds,
  duration_seconds: seconds,

  now: () => new Time(BigInt(nowMicros()) * 1_000n),
  date: (layout, time) => (membersOf(time).Format as Method)(layout),
  toDate: (layout, subject) => toDate(layout, "UTC", subject),
  toDateInZone: toDate,
  unixEpoch: (time) => String(membersOf(time).Unix),
  unixEpochMillis: (time) => String(membersOf(time).UnixMilli),
  unixEpochNanos: (time) => String(membersOf(time).UnixNano),
  unixToTime,
};
