/**
 * Promtail's `pipeline_stages`, compiled to one list of steps in which a `match` is a jump. An entry
 * pauses on its way, so that the `Joiner` can put pieces and then lines together.
 */
import { Buffer } from "node:buffer";
import { parseSize } from "../../../_internal/cli/units.ts";
import type { Keys, Settings } from "../../common/yaml/settings.ts";
import { findTimeZone, UTC } from "../../../_internal/time_zone.ts";
import { matchesAll, toLabelList } from "../../series/internal.ts";
import { compileLayout, type Stamp } from "../../common/go_time_layout.ts";
import { stripEscapes } from "../format_line.ts";
import { type JsonPath, scanLogfmt } from "../logql/fields.ts";
import { runStages } from "../logql/line.ts";
import { LineTemplate } from "../logql/template.ts";
import { parseSeconds } from "../logql/units.ts";
import { parseQuery } from "../logql/parse.ts";
import { Entry, Stream } from "../storage/entry.ts";
import { readPattern } from "./_config.ts";
import { type Details, parse, WRAPPERS } from "./_entries.ts";
import type { MultilineRule } from "./_joiner.ts";
import { jsonField, parseObject } from "./_line_time.ts";

export type Step = ((entry: StagedEntry) => void) & { readonly rule?: MultilineRule };
/** Compiles a stage, whose settings `owner` has under `name`. */
type Compile = (owner: Settings, name: string) => Step | Step[];

const UNSUPPORTED: Keys = [
  { unsupported: "metrics" },
  { unsupported: "tenant" },
  { unsupported: "limit" },
  { unsupported: "sampling" },
  { unsupported: "geoip" },
  { unsupported: "eventlogmessage" },
];
const PATH_STEP = /(?:^|\.)(?:([a-zA-Z_]\w*)|"([^"\\]*)")|\[(\d+)\]/gy;

/** A line with the labels and values that the steps so far have given it. */
export class StagedEntry implements Details {
  readonly fields: Record<string, string> = {};
  /** Promtail's "extracted map". */
  readonly values: Map<string, string>;
  line = "";
  writer = "";
  stamp: Stamp | undefined;
  unreadableTime: string | undefined;
  multiline: MultilineRule | undefined;
  sharesTime = false;
  isDropped = false;
  /** Set once it has passed `docker` or `cri`. */
  isPiece: boolean | undefined;
  /** The index of its next step. */
  next = 0;

  constructor(readonly steps: Step[], readonly labels: Record<string, string>, readonly nowMs = 0) {
    this.values = new Map(Object.entries(labels));
  }

  get stream(): string {
    return this.writer + JSON.stringify(this.labels);
  }

  resume(text: string, until: "unwrapped" | "grouped" | "end"): this {
    this.line = text;
    while (this.next < this.steps.length && !this.isDropped) {
      if (until !== "end" && this.multiline) break;
      if (until === "unwrapped" && this.isPiece !== undefined) break;
      this.steps[this.next++]!(this);
    }
    return this;
  }
}

/** Makes a step that works on the value that `source` names, or else on the line. */
function onSource(stage: Settings, step: (entry: StagedEntry, text: string) => void): Step {
  const source = stage.has("source") && stage.text("source");
  return (entry) => {
    const text = source ? entry.values.get(source) : entry.line;
    if (text !== undefined) step(entry, text);
  };
}

/** Reads a mapping in which an empty value stands for its key. */
function mappingOf(settings: Settings, key: string): [name: string, source: string][] {
  if (!settings.has(key)) settings.fail(key, "a mapping is required");
  return settings.pairs(key).map(([name, it]) => [name, /^(?:|null|~)$/.test(it) ? name : it]);
}

/** Reads the part of JMESPath that picks one value. */
function pathOf(stage: Settings, expression: string): JsonPath {
  const rest = expression.replace(PATH_STEP, ""), steps = [...expression.matchAll(PATH_STEP)];
  if (rest) stage.fail("expressions", `${expression} is not a path such as a.b[0]."c-d"`);
  return steps.map(([, name, quoted, index]) => name ?? quoted ?? Number(index));
}

/** Returns the function that expands a template, which gives nothing if it fails. */
function templateOf(stage: Settings, key: string) {
  const template = stage.attempt(key, () => new LineTemplate(stage.text(key, "")));
  return ({ values, line, nowMs }: StagedEntry, value = "") => {
    const labels = new Map(values).set("Value", value).set("Entry", line);
    try {
      return template.expand({ labels, text: line, entry: { timeMs: nowMs } });
    } catch {
      return undefined;
    }
  };
}

const unwrapping: Compile = (_, name) => (entry) => {
  const parser = name === "cri" ? WRAPPERS.cri : WRAPPERS.docker;
  const { line, stamp, labels, isPiece = false } = parse(parser, entry.line, entry.nowMs, {});
  Object.assign(entry, { isPiece, sharesTime: true }, line !== undefined && { line, stamp });
  if (line !== undefined) entry.values.set(name === "cri" ? "content" : "output", line);
  if (!labels?.stream) return;
  entry.labels.stream = labels.stream;
  entry.values.set("stream", labels.stream);
};

const choosingLabels: Compile = (owner, key) => {
  const names = owner.texts(key), drops = key === "labeldrop";
  const isUnwanted = (name: string) => names.includes(name) === drops;
  return ({ labels }) => Object.keys(labels).filter(isUnwanted).forEach((it) => delete labels[it]);
};

const takingValues: Compile = (owner, key) =>
  mappingOf(owner, key).map(([name, source]): Step => {
    if (!/^[a-zA-Z_]\w*$/.test(name)) owner.fail(key, `"${name}" is not a label name`);
    if (key === "labels") {
      return ({ labels, values }) => {
        if (values.has(source)) labels[name] = values.get(source)!;
      };
    }
    return ({ labels, fields, values }) => {
      fields[name] = Object.hasOwn(labels, source) ? labels[source]! : values.get(source) ?? "";
      delete labels[source];
    };
  });

/** The stages whose settings are not keys of their own. */
const PLAIN_STAGES: Readonly<Record<string, Compile>> = {
  docker: unwrapping,
  cri: unwrapping,
  labels: takingValues,
  structured_metadata: takingValues,
  labeldrop: choosingLabels,
  labelallow: choosingLabels,
  decolorize: () => (entry) => void (entry.line = stripEscapes(entry.line)),
  static_labels(owner, key) {
    const pairs = Object.fromEntries(owner.pairs(key).filter(([, value]) => value !== ""));
    return ({ labels }) => void Object.assign(labels, pairs);
  },
};

const STAGES: Readonly<Record<string, (stage: Settings) => Step | Step[]>> = {
  regex(stage) {
    const pattern = readPattern(stage, "expression");
    return onSource(stage, ({ values }, text) => {
      const groups = Object.entries(pattern.exec(text)?.groups ?? {});
      for (const [name, value = ""] of groups) values.set(name, value);
    });
  },
  json(stage) {
    const drops = stage.flag("drop_malformed", false),
      expressions = mappingOf(stage, "expressions");
    const paths = expressions.map(([name, it]) => ({ name, path: pathOf(stage, it) }));
    return onSource(stage, (entry, text) => {
      const object = parseObject(text.trimStart());
      entry.isDropped = drops && !object;
      for (const { name, path } of object ? paths : []) {
        const value = jsonField(text, object!, path);
        if (value === undefined) entry.values.delete(name);
        else entry.values.set(name, value);
      }
    });
  },
  logfmt(stage) {
    const names = new Map(mappingOf(stage, "mapping").map(([name, key]) => [key, name]));
    return onSource(stage, ({ values }, text) => {
      scanLogfmt(text, true, (key, value) => names.has(key) && values.set(names.get(key)!, value));
    });
  },
  replace(stage) {
    const pattern = readPattern(stage, "expression"), expand = templateOf(stage, "replace");
    const source = stage.text("source", "");
    return onSource(stage, (entry, text) => {
      const matches = [...pattern.matchAll(text)];
      let result = "", at = 0;
      for (const span of matches.flatMap(({ spans }) => spans.slice(1))) {
        if (span === undefined || span[0] < at) continue;
        result += text.slice(at, span[0]) + (expand(entry, text.slice(...span)) ?? "");
        at = span[1];
      }
      if (source) entry.values.set(source, result + text.slice(at));
      else entry.line = result + text.slice(at);
      for (const [name, value] of Object.entries(matches[0]?.groups ?? {})) {
        if (value !== undefined) entry.values.set(name, expand(entry, value) ?? "");
      }
    });
  },
  template(stage) {
    const source = stage.text("source"), expand = templateOf(stage, "template");
    return (entry) => {
      const text = expand(entry, entry.values.get(source));
      if (text === "") entry.values.delete(source);
      else if (text !== undefined) entry.values.set(source, text);
    };
  },
  timestamp(stage) {
    const formats = [stage.text("format"), ...stage.texts("fallback_formats")];
    const layouts = formats.map((format) => compileLayout(format)), source = stage.text("source");
    const zone = stage.value("location", UTC, "a time zone", findTimeZone);
    const fudges = stage.choice("action_on_failure", ["fudge", "skip"]) === "fudge";
    return (entry) => {
      const text = entry.values.get(source) ?? "";
      const stamp = layouts.map((read) => read(text, entry.nowMs, zone)).find(Boolean);
      entry.stamp = stamp ?? entry.stamp;
      entry.sharesTime = fudges;
      entry.unreadableTime = stamp ? undefined : text;
    };
  },
  output(stage) {
    const source = stage.text("source");
    return (entry) => void (entry.line = entry.values.get(source) ?? entry.line);
  },
  drop(stage) {
    const names = [stage.tree("source") ?? []].flat().map(String);
    const separator = stage.text("separator", ";"), value = stage.tree("value");
    const pattern = stage.has("expression") && readPattern(stage, "expression");
    const maxAgeMs = 1000 * stage.value("older_than", -Infinity, "a duration", parseSeconds);
    const maxBytes = stage.value("longer_than", -1, "a size", parseSize);
    if (names.length === 0 && !pattern && maxAgeMs < 0 && maxBytes < 0) {
      stage.fail("", "expected source, expression, older_than or longer_than");
    }
    if (value !== null && (pattern || names.length === 0)) {
      stage.fail("value", "it needs a source, and excludes an expression");
    }
    return (entry) => {
      const { line, values, stamp, nowMs } = entry;
      const found = names.flatMap((name) => values.get(name) ?? []);
      const text = names.length === 0 ? line : found.join(separator);
      const isEqual = value === null ? found.length === names.length : text === value;
      entry.isDropped = (pattern ? pattern.test(text) : isEqual) &&
        nowMs - (stamp?.[0] ?? nowMs) > maxAgeMs && Buffer.byteLength(line) > maxBytes;
    };
  },
  pack(stage) {
    const names = stage.texts("labels").sort(), restamps = stage.flag("ingest_timestamp", true);
    return (entry) => {
      const packed = Object.fromEntries(names.map((name) => [name, entry.values.get(name)]));
      for (const name of names) delete entry.labels[name];
      entry.line = JSON.stringify({ ...packed, _entry: entry.line });
      if (restamps) Object.assign(entry, { stamp: undefined, sharesTime: false });
    };
  },
  multiline(stage) {
    const pattern = readPattern(stage, "firstline"), maxLines = stage.count("max_lines", 128);
    const timeoutMs = 1000 * stage.value("max_wait_time", 3, "a duration", parseSeconds);
    const continues = (line: string) => !pattern.test(line);
    const rule = { continues, needsStart: true, maxLines, timeoutMs };
    return Object.assign((entry: StagedEntry) => void (entry.multiline ??= rule), { rule });
  },
  match(stage) {
    const drops = stage.choice("action", ["keep", "drop"]) === "drop";
    if (drops === stage.has("stages")) stage.fail("", "expected either stages or the action drop");
    const steps = readStages(stage, "stages");
    const query = stage.attempt("selector", () => parseQuery(stage.text("selector"), Infinity));
    const logs = "logs" in query ? query.logs : stage.fail("selector", "expected a log query");
    const test: Step = (entry) => {
      const labels = toLabelList(entry.labels), stored = new Entry(0, 0, entry.line, "");
      if (logs.stages.length > 0) stored.stream = new Stream(labels);
      const isMatch = matchesAll(logs.matchers, labels) && runStages(logs.stages, stored);
      if (isMatch) entry.isDropped = drops;
      else entry.next += steps.length;
    };
    return [test, ...steps];
  },
};

/** Like Promtail, it passes over the keys of a stage that it does not know. */
function readStage(owner: Settings): Step | Step[] {
  const [name = "", other] = owner.keys();
  if (other) owner.fail("", `a stage has one key; indent ${other} further, or give it a dash`);
  if (Object.hasOwn(STAGES, name)) return STAGES[name]!(owner.child(name, undefined));
  return Object.hasOwn(PLAIN_STAGES, name) ? PLAIN_STAGES[name]!(owner, name) : [];
}

export function readStages(settings: Settings, key: string): Step[] {
  const names = [...Object.keys({ ...STAGES, ...PLAIN_STAGES }), ...UNSUPPORTED];
  return settings.children(key, names).flatMap((it) => it.collect(() => readStage(it)) ?? []);
}
