/**
 * The functions of Go's templates and those that Prometheus adds:
 * https://prometheus.io/docs/prometheus/latest/configuration/template_reference/
 */
import { isIP } from "node:net";
import { parsePrometheusDuration, quote } from "../../_internal/go_text.ts";
import {
  BUILT_IN_FUNCTIONS,
  checkLength,
  compare,
  durationValue,
  escapeQuery,
  fail,
  float,
  formatFloat,
  type Functions,
  index,
  list,
  print,
  Struct,
  text,
  timeValue,
  title,
  type Value,
  wrongType,
} from "../../parser/go_template/internal.ts";
import { Re2 } from "../../parser/regexp/mod.ts";
import {
  formatHistogram,
  type LabelList,
  type NativeHistogram,
  toLabelList,
} from "../series/internal.ts";
import type { VectorSample } from "../series/promql/internal.ts";

/** The world of a template, beside its data. */
export interface TemplateContext {
  readonly timeMs: number;
  readonly externalUrl: string;
  query?(query: string): readonly VectorSample[];
}

function member(sample: Value, name: "Labels" | "Value"): Value {
  const isSample = sample instanceof Struct && sample.type === "sample";
  return isSample ? sample.members[name] as Value : wrongType("sample", sample);
}

export function mapOf(labels: LabelList): Map<string, Value> {
  const map = new Map<string, Value>();
  for (let i = 0; i < labels.length; i += 2) map.set(labels[i]!, labels[i + 1]);
  return map;
}

export function sampleValue(value: number | NativeHistogram): Value {
  if (typeof value === "number") return value;
  const members = { Count: value.count, Sum: value.sum };
  return new Struct("histogram", members, () => formatHistogram(value));
}

/** The path at which Prometheus' own pages show a query. */
export function queryLink(query: string, tab: "graph" | "table"): string {
  return `/graph?g0.expr=${escapeQuery(query)}&g0.tab=${tab === "graph" ? 0 : 1}`;
}

function short(value: number): string {
  return formatFloat(value, "g", 4);
}

function withLargePrefix(value: number, base: number, prefixes: string[]): string {
  let step = 0;
  for (; Number.isFinite(value) && Math.abs(value) >= base && step < prefixes.length; step++) {
    value /= base;
  }
  return short(value) + (prefixes[step - 1] ?? "");
}

function humanize(value: number): string {
  if (!(Math.abs(value) < 1) || value === 0) return withLargePrefix(value, 1000, [..."kMGTPEZY"]);
  let step = 0;
  for (; Math.abs(value) < 1 && step < 8; step++) value *= 1000;
  return short(value) + "munpfazy"[step - 1];
}

function humanizeDuration(seconds: number): string {
  if (!Number.isFinite(seconds)) return short(seconds);
  const size = Math.abs(seconds);
  if (size < 60) return `${humanize(seconds)}s`;
  const parts = [size / 86_400, size / 3600 % 24, size / 60 % 60, size % 60].map(Math.floor);
  const named = parts.map((part, i) => `${part}${"dhms"[i]}`);
  return (seconds < 0 ? "-" : "") + named.slice(parts.findIndex((part) => part > 0)).join(" ");
}

function splitHost(address: string): [host: string, port: string] {
  const match = /^(?:\[([^\]]*)\]|([^:[\]]*))(:[^:]*)$/.exec(address);
  return match ? [match[1] ?? match[2]!, match[3]!] : [address, ""];
}

export const FUNCTIONS: Functions<TemplateContext> = {
  ...BUILT_IN_FUNCTIONS,

  query(query) {
    if (!this.query) fail("it cannot query here");
    return this.query(text(query)).map(({ labels, value }) => {
      const members = { Labels: mapOf(toLabelList(labels)), Value: sampleValue(value) };
      return new Struct(
        "sample",
        members,
        () => `{${Object.values(members).map(print).join(" ")}}`,
      );
    });
  },
  first: (samples) =>
    list(samples)[0] ?? fail("first() called on vector with no elements", "bad_data"),
  label: (name, sample) => index(member(sample, "Labels"), name),
  value: (sample) => member(sample, "Value"),
  strvalue: (sample) => index(member(sample, "Labels"), "__value__"),
  sortByLabel: (name, samples) =>
    list(samples).toSorted((a, b) =>
      compare(index(member(a, "Labels"), name), index(member(b, "Labels"), name))
    ),
  args: (...args) => new Map(args.map((arg, i) => [`arg${i}`, arg])),

  humanize: (value) => humanize(float(value)),
  humanize1024: (value) =>
    withLargePrefix(float(value), 1024, "ki Mi Gi Ti Pi Ei Zi Yi".split(" ")),
  humanizeDuration: (value) => humanizeDuration(float(value)),
  humanizePercentage: (value) => `${short(float(value) * 100)}%`,
  humanizeTimestamp: (value) =>
    Number.isFinite(float(value)) ? timeValue(float(value)).text() : short(float(value)),
  toTime: (value) => timeValue(float(value)),
  toDuration: (value) => durationValue(float(value)),
  parseDuration(value) {
    const given = text(value), durationMs = parsePrometheusDuration(given.replace(/^-/, ""));
    if (durationMs === undefined) fail(`not a valid duration string: ${quote(given)}`, "bad_data");
    return durationMs / (given[0] === "-" ? -1000 : 1000);
  },
  now() {
    return this.timeMs / 1000;
  },

  title,
  toUpper: (value) => text(value).toUpperCase(),
  toLower: (value) => text(value).toLowerCase(),
  safeHtml: (value) => text(value),
  match: (pattern, value) => new Re2(text(pattern)).test(text(value)),
  reReplaceAll(pattern, replacement, value) {
    const regexp = new Re2(text(pattern)), template = text(replacement), subject = text(value);
    const matches = [...regexp.matchAll(subject)].length;
    checkLength(matches * template.length + (template.split("$").length - 1) * subject.length);
    return regexp.replaceAll(subject, template);
  },
  stripPort: (value) => splitHost(text(value))[0],
  stripDomain(value) {
    const [host, port] = splitHost(text(value));
    return isIP(host) ? value : host.split(".")[0] + port;
  },
  urlQueryEscape: (value) => escapeQuery(text(value)),
  graphLink: (query) => queryLink(text(query), "graph"),
  tableLink: (query) => queryLink(text(query), "table"),
  externalURL() {
    return this.externalUrl;
  },
  pathPrefix() {
    return /^\w+:\/\/[^/]*([^?#]*)/.exec(this.externalUrl)?.[1] ?? "";
  },
};
