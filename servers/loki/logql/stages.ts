/** The stages of pipelines: https://grafana.com/docs/loki/latest/query/log_queries/ */
import { Re2 } from "../../../parser/regexp/mod.ts";
import type { Matcher } from "../../series/internal.ts";
import { FLOAT_OPERATIONS } from "../../series/promql/internal.ts";
import { stripEscapes } from "../format_line.ts";
import { Needle, TextFinder } from "../storage/needle.ts";
import { findInJson, type JsonPath, scanJson, scanLogfmt, toLabelName } from "./fields.ts";
import { ERROR_DETAILS_LABEL, ERROR_LABEL, type Line, type Stage } from "./line.ts";
import { LinePattern } from "./_line_pattern.ts";
import { literalsOf } from "./_literals.ts";
import type { LineTemplate } from "./template.ts";
import { faultOf } from "./units.ts";

/** A condition on a line's text, with the texts of which a match contains one, if they are known. */
export interface TextTest {
  test(text: string): boolean;
  readonly texts?: readonly string[] | undefined;
  /** Texts that a match contains as well. */
  readonly others?: readonly string[] | undefined;
  readonly ignoreCase?: boolean | undefined;
}

const NOT_JSON = "the line is not a JSON object";
const MAX_NEEDLE_TEXTS = 64;
/** Lines are handled in groups by their stored size, so templates may grow them only so far. */
const MIN_FORMAT_LENGTH = 8_192;

export function containing(part: string): TextTest {
  return { test: (text) => text.includes(part), texts: part === "" ? undefined : [part] };
}

/** @throws {Re2Error} If the pattern is malformed. */
export function matching(pattern: string): TextTest {
  const regexp = new Re2(pattern), literals = literalsOf(pattern);
  if (!literals?.isExact) return { ...literals, test: (text) => regexp.test(text) };
  const finder = new TextFinder(literals.texts, literals.ignoreCase);
  return { ...literals, test: (text) => finder.find(text, 0) >= 0 };
}

export function fitting(source: string): TextTest {
  const pattern = new LinePattern(source);
  if (pattern.hasNames) throw new Error("named captures are not allowed");
  const longest = pattern.literals.reduce((a, b) => b.length > a.length ? b : a);
  return { ...containing(longest), test: (text) => pattern.test(text) };
}

/** The needles of lines that pass one of the tests. */
export function needlesOf(tests: readonly TextTest[]): Needle[] {
  const texts = tests.flatMap(({ texts }) => texts ?? [""]),
    ignoreCase = tests.some((it) => it.ignoreCase);
  if (texts.includes("") || texts.length > MAX_NEEDLE_TEXTS) return [];
  const others = tests.length === 1 ? tests[0]!.others ?? [] : [];
  return [texts, ...others.map((text) => [text])].map((choices) => new Needle(choices, ignoreCase));
}

export function lineFilter(tests: readonly TextTest[], isNegative: boolean): Stage {
  const [{ test }] = tests as [TextTest];
  if (tests.length === 1) return (line) => test(line.text) !== isNegative;
  return (line) => tests.some(({ test }) => test(line.text)) !== isNegative;
}

export const json: Stage = (line) =>
  scanJson(line.text, (name, value) => line.extract(name, value)) ||
  line.fail("JSONParserErr", NOT_JSON);

export function jsonPaths(paths: readonly (readonly [name: string, path: JsonPath])[]): Stage {
  return (line) => {
    for (const [name, path] of paths) {
      const value = findInJson(line.text, path);
      if (value === undefined) return line.fail("JSONParserErr", NOT_JSON);
      line.extract(name, value);
    }
    return true;
  };
}

/** Undoes Promtail's `pack`: `_entry` becomes the line, and the other strings become labels. */
export const unpack: Stage = (line) => {
  const members = new Map<string, string>();
  const isObject = scanJson(line.text, (name, value, path, isString) => {
    if (isString && path.length === 1) members.set(name, value);
  });
  if (!isObject) return line.fail("JSONParserErr", NOT_JSON);
  if (!members.has("_entry")) return true;
  for (const [name, value] of members) {
    if (name === "_entry") line.text = value;
    else line.extract(name, value);
  }
  return true;
};

/** With `wanted`, it extracts only those keys, under the given names. */
export function logfmt(
  flags: ReadonlySet<string>,
  wanted: readonly (readonly [name: string, key: string])[],
): Stage {
  const isStrict = flags.has("--strict"), keepsEmpty = flags.has("--keep-empty");
  return (line) => {
    const fault = scanLogfmt(line.text, isStrict, (key, value) => {
      if (wanted.length === 0 && (value !== "" || keepsEmpty)) {
        line.extract(toLabelName(key), value);
      }
      for (const [name, source] of wanted) {
        if (source === key || source === toLabelName(key)) line.extract(name, value);
      }
    });
    for (const [name] of wanted) if (line.get(name) === undefined) line.extract(name, "");
    return !isStrict || fault === undefined || line.fail("LogfmtParserErr", fault);
  };
}

export function regexpParser(source: string): Stage {
  const regexp = new Re2(source), names = [...regexp.groupNames];
  if (names.length === 0) throw new Error("at least one named capture must be supplied");
  return (line) => {
    const captures = regexp.exec(line.text)?.captures;
    if (captures) {
      for (const [name, index] of names) line.extract(toLabelName(name), captures[index] ?? "");
    }
    return true;
  };
}

export function patternParser(source: string): Stage {
  const pattern = new LinePattern(source);
  if (!pattern.hasNames) throw new Error("at least one capture is required");
  return (line) => {
    pattern.extract(line.text, (name, value) => line.extract(name, value));
    return true;
  };
}

export const decolorize: Stage = (line) => {
  line.text = stripEscapes(line.text);
  return true;
};

/** Expands a template, or marks the line. */
function expand(template: LineTemplate, line: Line): string | undefined {
  try {
    const text = template.expand(line), { line: stored, metadata } = line.entry;
    if (
      (line.formattedLength += text.length) <=
        MIN_FORMAT_LENGTH + 8 * (stored.length + metadata.length)
    ) return text;
    line.fail("TemplateFormatErr", "the result is far longer than the line");
  } catch (error) {
    line.fail("TemplateFormatErr", (error as Error).message);
  }
}

export function lineFormat(template: LineTemplate): Stage {
  return (line) => {
    line.text = expand(template, line) ?? line.text;
    return true;
  };
}

/** Sets each label to a template's result, or renames the label that a string names. */
export function labelFormat(formats: readonly (readonly [string, LineTemplate | string])[]): Stage {
  return (line) => {
    const values = formats.map(([, it]) =>
      typeof it === "string" ? line.get(it) : expand(it, line)
    );
    for (const [, source] of formats) if (typeof source === "string") line.labels.delete(source);
    formats.forEach(([name], i) => values[i] === undefined || line.labels.set(name, values[i]));
    return true;
  };
}

/** `drop` and `keep`. A matcher chooses a label only if its value matches. */
export function chooseLabels(choices: readonly (Matcher | string)[], keeps: boolean): Stage {
  const isChosen = (name: string, value: string) =>
    choices.some((it) =>
      typeof it === "string" ? it === name : it.name === name && it.matches(value)
    );
  return ({ labels }) => {
    for (const [name, value] of labels) {
      const isKeptAnyway = keeps && (name === ERROR_LABEL || name === ERROR_DETAILS_LABEL);
      if (isKeptAnyway || isChosen(name, value) === keeps) continue;
      labels.delete(name);
      if (name === ERROR_LABEL) labels.delete(ERROR_DETAILS_LABEL);
    }
    return true;
  };
}

/** A line without the label is dropped, and one whose value cannot be read is marked. */
export function comparison(
  name: string,
  operator: string,
  bound: number,
  parse: (text: string) => number | undefined,
): Stage {
  const compare = FLOAT_OPERATIONS[operator === "=" ? "==" : operator]!;
  return (line) => {
    const text = line.get(name);
    if (text === undefined || name === ERROR_LABEL) return false;
    const value = parse(text);
    if (value !== undefined) return compare(value, bound) === 1;
    return line.fail("LabelFilterErr", faultOf(parse, text));
  };
}

export const LEVEL_LABEL = "detected_level";
export const LEVEL_NAMES: readonly string[] = ["level", "severity", "severity_text", "lvl"]
  .flatMap((name) => [name, name.toUpperCase(), name[0]!.toUpperCase() + name.slice(1)]);
const LEVEL_WORD = /\b(?:trace|debug|info|warn(?:ing)?|err(?:or)?|crit(?:ical)?|fatal)\b/i;
const LEVEL_FIELD = /\b(?:level|severity|lvl)(?:=|": ?)"?(\w{1,16})/i;
const LEVEL_ALIASES: ReadonlyMap<string, string> = new Map(Object.entries({
  trc: "trace",
  dbg: "debug",
  inf: "info",
  information: "info",
  wrn: "warn",
  warning: "warn",
  err: "error",
  crit: "critical",
  // The numbers of pino and Bunyan.
  10: "trace",
  20: "debug",
  30: "info",
  40: "warn",
  50: "error",
  60: "fatal",
}));

/** OpenTelemetry has four severity numbers for each of these, from 1 on. */
const SEVERITIES = ["trace", "debug", "info", "warn", "error", "fatal"];

function levelOfSeverity(number: string | undefined): string | undefined {
  return number ? SEVERITIES[Math.floor((Number(number) - 1) / 4)] ?? "unknown" : undefined;
}

/** A field that holds something other than a level, as in `level=3`, does not count. */
function levelInText(text: string): string {
  const stated = LEVEL_FIELD.exec(text)?.[1]?.toLowerCase() ?? "";
  if (LEVEL_ALIASES.has(stated) || LEVEL_WORD.test(stated)) return stated;
  return LEVEL_WORD.exec(text)?.[0] ?? "unknown";
}

/** Adds `detected_level`, by which Grafana colours its histogram. Loki does so as lines arrive. */
export const detectLevel: Stage = (line) => {
  const found = LEVEL_NAMES.map((name) => line.get(name)).find(Boolean) ??
    levelOfSeverity(line.get("severity_number")) ?? levelInText(line.text);
  const level = found.toLowerCase();
  if (!line.get(LEVEL_LABEL)) line.labels.set(LEVEL_LABEL, LEVEL_ALIASES.get(level) ?? level);
  return true;
};
