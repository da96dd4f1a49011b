/** The agent's configuration file. docs/services/loki_agent.md describes each key. */
import { dirname, join, resolve } from "@std/path";
import { hostname } from "node:os";
import { parseSize } from "../../../_internal/cli/units.ts";
import {
  type Keys,
  type Origin,
  readText,
  Settings,
  toTree,
  type Tree,
} from "../../common/yaml/settings.ts";
import { homeFolder } from "../../../_internal/platform.ts";
import { findTimeZone } from "../../../_internal/time_zone.ts";
import { Re2 } from "../../../parser/regexp/mod.ts";
import { compileLayout } from "../../common/go_time_layout.ts";
import { stripEscapes } from "../format_line.ts";
import { AGGREGATOR_KEYS, type AggregatorSettings, readAggregator } from "./_aggregator.ts";
import { type EntryRules, type LineParser, type Pairs, parse, WRAPPERS } from "./_entries.ts";
import type { ReadRules } from "./_file_reader.ts";
import type { MultilineRule } from "./_joiner.ts";
import { TIME_FIELDS } from "./_line_time.ts";
import type { RecordRules } from "./_records.ts";

export interface FileSource extends EntryRules, ReadRules {
  readonly kind: "path";
}

export interface StdinSource extends EntryRules, RecordRules {
  readonly kind: "stdin";
  readonly format: "lines" | "journal";
}

/** A source that another program keeps. */
export interface KeptSource extends EntryRules, RecordRules {
  readonly kind: "journal" | "docker";
  readonly name: string;
  /** `system` or the journal's folder; or Docker's address. */
  readonly place: string;
  /** The journal's matches or Docker's filters, each as `NAME=VALUE`. */
  readonly choices: readonly string[];
  readonly maxAgeMs: number;
  /** The name of its job in Promtail's file. */
  readonly job?: string;
}

export interface SyslogSource extends EntryRules, RecordRules {
  readonly kind: "syslog";
  readonly hostname: string;
  readonly port: number;
  readonly protocol: "udp" | "tcp" | "both";
}

export type Source = FileSource | StdinSource | SyslogSource | KeptSource;

export interface AgentLimits {
  readonly maxLineBytes: number;
  readonly maxBatchBytes: number;
  readonly maxSpoolBytes: number;
  readonly maxOpenFiles: number;
  readonly pollIntervalMs: number;
  readonly lineTimeoutMs: number;
  readonly idleTimeoutMs: number;
  readonly deletedTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly maxBackoffMs: number;
}

export interface AgentConfig {
  readonly name: string;
  readonly stateDir: string;
  readonly sources: readonly Source[];
  readonly aggregators: readonly AggregatorSettings[];
  readonly limits: AgentLimits;
  /** Where Promtail stopped, and the keys of its file that have no effect. */
  readonly inherited?: ReadonlyMap<string, string> | undefined;
  readonly ignored?: readonly string[];
}

const KEYS: Keys = ["name", "state_dir", "labels", "sources", "aggregators", "limits"];
const COMMON_KEYS: Keys = ["labels", "parser", "time", "time_zone", "time_format"];
const SOURCE_KEYS = {
  path: [
    "path",
    "exclude",
    "start_at",
    "read_rotated",
    "rotated_dir",
    "encoding",
    "multiline",
    ...COMMON_KEYS,
  ],
  stdin: ["stdin", "encoding", "journal_labels", "journal_fields", "multiline", ...COMMON_KEYS],
  journal: [
    "journal",
    "matches",
    "max_age",
    "journal_labels",
    "journal_fields",
    "multiline",
    ...COMMON_KEYS,
  ],
  docker: ["docker", "filters", "multiline", ...COMMON_KEYS],
  syslog: ["syslog", "protocol", ...COMMON_KEYS],
} satisfies Record<string, Keys>;
const LIMIT_KEYS: Keys = [
  "max_line_size",
  "max_batch_size",
  "max_spool_size",
  "max_open_files",
  "poll_interval",
  "line_timeout",
  "idle_timeout",
  "deleted_timeout",
  "request_timeout",
  "max_backoff",
];
/** A multi-line pattern sees a line without its colours, unless it asks for them. */
// deno-lint-ignore no-control-regex
const NAMES_ESCAPE = /\\x\{?0*1b|\\033|\x1b|\\\[[\d;]+m/i;
/** `${NAME}` and `${NAME:-default}`. As in Promtail, `$$` and two backslashes become one. */
const VARIABLE = /\$\{(\w+)(?::?[-=]([^}]*))?\}|\$\$|\\\\/g;
const ZONES = "expected local, UTC or a name such as Europe/Berlin";
const KIB = 1024, MIB = KIB * KIB;

function readSize(settings: Settings, key: string, fallback: number, most: number): number {
  return settings.value(key, fallback, `a size from 1KB to ${most / MIB}MB`, (text) => {
    const sizeBytes = parseSize(text) ?? 0;
    return sizeBytes >= KIB && sizeBytes <= most ? sizeBytes : undefined;
  });
}

function readDuration(settings: Settings, key: string, fallbackMs: number): number {
  return settings.durationMs(key, fallbackMs) || settings.fail(key, "it must be above 0");
}

function readCount(settings: Settings, key: string, fallback: number): number {
  return settings.count(key, fallback) || settings.fail(key, "it must be above 0");
}

export function readLimits(limits: Settings): AgentLimits {
  return {
    maxLineBytes: readSize(limits, "max_line_size", MIB, 4 * MIB),
    maxBatchBytes: readSize(limits, "max_batch_size", 512 * KIB, 8 * MIB),
    maxSpoolBytes: readSize(limits, "max_spool_size", 256 * MIB, MIB * MIB),
    maxOpenFiles: readCount(limits, "max_open_files", 256),
    pollIntervalMs: readDuration(limits, "poll_interval", 125),
    lineTimeoutMs: readDuration(limits, "line_timeout", 5000),
    idleTimeoutMs: readDuration(limits, "idle_timeout", 300_000),
    deletedTimeoutMs: readDuration(limits, "deleted_timeout", 3_600_000),
    requestTimeoutMs: readDuration(limits, "request_timeout", 30_000),
    maxBackoffMs: readDuration(limits, "max_backoff", 10_000),
  };
}

function readLabels(settings: Settings): Pairs {
  const pairs = settings.pairs("labels");
  for (const [name, value] of pairs) {
    if (!/^(?!__)[a-zA-Z_]\w*$/.test(name)) {
      settings.fail("labels", `"${name}" is not a label name; use letters, digits and underscores`);
    }
    if (value === "") settings.fail("labels", `"${name}" has no value`);
  }
  return Object.fromEntries(pairs);
}

export function readPattern(settings: Settings, key: string): Re2 {
  return settings.attempt(key, () => new Re2(settings.text(key)));
}

function readMultiline(source: Settings): MultilineRule | undefined {
  if (!source.mentions("multiline")) return undefined;
  const rule = source.child("multiline", ["start", "continue", "max_lines", "timeout"]);
  rule.atMostOne("start", "continue");
  const isStart = !rule.mentions("continue");
  const key = isStart ? "start" : "continue", pattern = readPattern(rule, key);
  const seesEscapes = NAMES_ESCAPE.test(rule.text(key));
  return {
    continues: (line) => pattern.test(seesEscapes ? line : stripEscapes(line)) !== isStart,
    matchesContinuation: !isStart,
    maxLines: readCount(rule, "max_lines", 500),
    timeoutMs: readDuration(rule, "timeout", 1000),
  };
}

function readParser(source: Settings): LineParser | undefined {
  if (!source.mentions("parser")) return undefined;
  const parser = source.child("parser", [
    "format",
    "pattern",
    "time_field",
    "line_field",
    "labels",
    "fields",
  ]);
  if (!parser.has("pattern")) parser.text("format");
  const format = parser.choice("format", ["regexp", "json", "logfmt", "syslog", "docker", "cri"]);
  if (format === "docker" || format === "cri") {
    source.child("parser", ["format"]);
    return WRAPPERS[format];
  }
  if (format !== "regexp" && parser.mentions("pattern")) {
    parser.fail("pattern", "only the format regexp has one");
  }
  const pattern = format === "regexp" ? readPattern(parser, "pattern") : undefined;
  const optional = (key: string) => parser.mentions(key) ? parser.text(key) : undefined;
  const timeField = optional("time_field"), lineField = optional("line_field");
  const labels = parser.texts("labels"), groups = [...pattern?.groupNames.keys() ?? []];
  const used = [...labels, timeField, lineField];
  const fields = parser.mentions("fields")
    ? parser.texts("fields")
    : groups.filter((name) => !used.includes(name) && !TIME_FIELDS.includes(name));
  if (pattern && groups.length === 0) parser.fail("pattern", "it has no group like (?P<name>…)");
  const missing = [...used, ...fields].find((name) => pattern && name && !groups.includes(name));
  if (missing) parser.fail("pattern", `it has no group named "${missing}"`);
  return { format, pattern, timeField, lineField, labels, fields };
}

function readAddress(source: Settings): { hostname: string; port: number } {
  const expected = "a port or an address such as 0.0.0.0:514";
  return source.value("syslog", undefined, expected, (text) => {
    const [, v6, host, port] = /^(?:(?:\[(.+)\]|([^:\s]+)):)?(\d{1,5})$/.exec(text) ?? [];
    return Number(port) < 65_536
      ? { hostname: v6 ?? host ?? "127.0.0.1", port: +port! }
      : undefined;
  }) ?? source.fail("syslog", `expected ${expected}`);
}

/** `CONTAINER_NAME` becomes `container_name`, and `_UID` becomes `uid`. */
function readJournalFields(source: Settings): EntryRules["refine"] {
  const labels = source.texts("journal_labels"), fields = source.texts("journal_fields");
  const pick = (names: string[], meta: Pairs = {}) =>
    Object.fromEntries(names.map((it) => [it.replace(/^_+/, "").toLowerCase(), meta[it] ?? ""]));
  return labels.length + fields.length === 0 ? undefined : ({ line: _, ...given }) => ({
    ...given,
    labels: { ...given.labels, ...pick(labels, given.meta) },
    fields: { ...given.fields, ...pick(fields, given.meta) },
  });
}

function readKept(source: Settings, kind: KeptSource["kind"]) {
  const given = source.text(kind), key = kind === "journal" ? "matches" : "filters";
  const choices = source.texts(key), maxAgeMs = source.durationMs("max_age", Infinity);
  if (choices.some((it) => !/^\w+=|^\+$/.test(it))) source.fail(key, "expected NAME=VALUE");
  if (kind === "docker" && !/^(?:unix|tcp|https?):\/\/./.test(given)) {
    source.fail(kind, "expected unix:///PATH or tcp://HOST:PORT");
  }
  const place = kind === "docker" || given === "system" ? given : absolute(given, source);
  return { kind, name: [kind, place, ...choices].join(" "), place, choices, maxAgeMs };
}

export function readSource(tree: Tree, place: string, top: Settings, stateDir: string): Source {
  const all = new Settings(tree, Object.values(SOURCE_KEYS).flat(), top.origin, place);
  const kinds = Object.keys(SOURCE_KEYS) as Source["kind"][];
  all.atMostOne(...kinds);
  const kind = kinds.find((key) => all.mentions(key)) ??
    all.fail("", `expected one of the keys ${kinds.join(", ")}`);
  const source = new Settings(tree, SOURCE_KEYS[kind], top.origin, place);
  const zone = source.text("time_zone", "local"), format = source.text("time_format", "");
  const label = source.text("encoding", "utf-8");
  const { encoding } = source.attempt("encoding", () => new TextDecoder(label));
  const rules = {
    labels: { ...readLabels(top), ...readLabels(source) },
    parser: readParser(source),
    usesLineTime: source.choice("time", ["line", "read"]) === "line",
    zone: /^local$/i.test(zone) ? undefined : findTimeZone(zone) ?? source.fail("time_zone", ZONES),
    layout: format ? compileLayout(format, false) : undefined,
    encoding: encoding === "utf-8" ? undefined : encoding,
    multiline: readMultiline(source),
    refine: readJournalFields(source),
  };
  if (kind === "syslog") {
    const protocol = source.choice("protocol", ["both", "udp", "tcp"]);
    return { kind, ...rules, ...readAddress(source), protocol };
  }
  if (kind === "journal" || kind === "docker") return { ...rules, ...readKept(source, kind) };
  const { parser } = rules;
  const unwrap = parser?.lineField
    ? (line: string, nowMs: number) => parse(parser, line, nowMs, rules)
    : undefined;
  if (kind === "stdin") {
    const format = source.choice("stdin", ["lines", "journal"]);
    return { kind, ...rules, unwrap, format };
  }
  const pattern = absolute(source.text("path"), source);
  if (isFolder(pattern)) source.fail("path", `it is a folder; write ${join(pattern, "*.log")}`);
  const exclude = source.texts("exclude")
    .map((it) => /[\\/]/.test(it) && !it.startsWith("**") ? absolute(it, source) : it);
  return {
    kind,
    ...rules,
    unwrap,
    pattern,
    exclude: [...exclude, join(stateDir, "**")],
    rotatedFolder: source.mentions("rotated_dir") ? source.text("rotated_dir") : undefined,
    startsAtEnd: source.choice("start_at", ["beginning", "end"]) === "end",
    readsRotated: source.flag("read_rotated", false),
  };
}

function isFolder(path: string): boolean {
  try {
    return Deno.statSync(path).isDirectory;
  } catch {
    // It may appear later, and the reader reports what it cannot read.
    return false;
  }
}

function absolute(path: string, { origin }: Settings): string {
  return resolve(origin.folder, path.replace(/^~(?=[\\/])/, () => homeFolder() ?? "~"));
}

function readStateDir(top: Settings, name: string): string {
  if (top.mentions("state_dir")) return absolute(top.text("state_dir"), top);
  const home = homeFolder();
  const base = Deno.env.get("XDG_STATE_HOME") || (home && join(home, ".local", "state"));
  if (!base) top.fail("state_dir", "a value is required, because the user has no home folder");
  return resolve(base, "groundwork", "log-agent", encodeURIComponent(name));
}

/** Returns the items of a list, in which a plain string stands for a mapping with one key. */
function itemsOf(tree: Tree, top: Settings, key: string, shortFor: string): Tree[] {
  const items = (tree as Record<string, Tree> | null)?.[key];
  if (!Array.isArray(items) || items.length === 0) top.fail(key, "expected a list of at least one");
  return items.map((item) => typeof item === "string" ? { [shortFor]: item } : item);
}

export function readConfig(tree: Tree, origin: Origin): AgentConfig {
  const top = new Settings(tree, KEYS, origin);
  const name = top.mentions("name") ? top.text("name") : hostname();
  const stateDir = readStateDir(top, name);
  const sources = itemsOf(tree, top, "sources", "path").map((item, i) => {
    const source = item as Record<string, Tree> | null;
    if (typeof source?.parser === "string") source.parser = { format: source.parser };
    if (typeof source?.exclude === "string") source.exclude = [source.exclude];
    return readSource(item, `sources[${i}]`, top, stateDir);
  });
  if (sources.filter(({ kind }) => kind === "stdin").length > 1) {
    top.fail("sources", "only one of them can read standard input");
  }
  const aggregators = itemsOf(tree, top, "aggregators", "url")
    .map((item, i) =>
      readAggregator(new Settings(item, AGGREGATOR_KEYS, origin, `aggregators[${i}]`))
    );
  if (new Set(aggregators.map(({ id }) => id)).size < aggregators.length) {
    top.fail("aggregators", "two of them have the same address; give each an id");
  }
  const limits = readLimits(top.child("limits", LIMIT_KEYS));
  return { name, stateDir, sources, aggregators, limits };
}

/** Parses a file, or else YAML text or an object. */
export function loadTree(file?: string, config?: unknown, expands = false): [Tree, Origin] {
  const name = file ?? "the agent's configuration", given = file ? readText(file) : config;
  const origin = { name, folder: file ? dirname(resolve(file)) : resolve(".") };
  if (typeof given !== "string") return [toTree(given, name), origin];
  const expand = (found: string, variable?: string, fallback = "") =>
    variable ? Deno.env.get(variable) || fallback : found[0]!;
  return [toTree(expands ? given.replace(VARIABLE, expand) : given, name), origin];
}
