/**
 * Configuration files: `[section "sub"]`, `key = value`, includes and conditional includes.
 *
 * A file is kept as its lines so that a change touches nothing else. Values are byte strings.
 *
 * @module
 */
import { type ByteString, encodeText, trimSpace, trimSpaceEnd, trimSpaceStart } from "./_bytes.ts";
import {
  directoryName,
  isAbsolute,
  joinPath,
  lstat,
  nativePath,
  readLink,
  readTextIfAny,
  realPath,
  stat,
} from "./_files.ts";
import { currentProcess } from "./_process.ts";
import { GitError } from "./errors.ts";
import { LockFile } from "./lock_file.ts";
import { escapeGlob, matchesGlob } from "./text/glob.ts";

/**
 * Where a value came from.
 *
 * @category Repositories
 */
export type ConfigScope = "system" | "global" | "local" | "worktree" | "command" | "unknown";

/**
 * One setting.
 *
 * @category Repositories
 */
export interface ConfigEntry {
  /** `section.sub.key`: section and key in lower case, subsection as written. */
  readonly key: ByteString;
  /** The value; `undefined` when the line had no `=`, which reads as true. */
  readonly value: ByteString | undefined;
  /** Where it came from. */
  readonly scope: ConfigScope;
  /** `file`, `blob`, `stdin` or `command line`. */
  readonly originType: string;
  /** The file, as it was named. */
  readonly origin: ByteString;
  /** Its line, 1-based. */
  readonly line: number;
}

/** A piece of a parsed configuration file with where it is in the text. */
export interface ConfigToken {
  readonly kind: "section" | "entry" | "comment";
  /** Full key for entries; `section.sub` (with a trailing dot) for sections. */
  readonly key: ByteString;
  readonly value: ByteString | undefined;
  readonly start: number;
  readonly end: number;
  readonly line: number;
  /** Whether a section was written in the old way, `[section.sub]`, which ignores case. */
  readonly foldsCase?: boolean;
}

const MAX_NESTED_FILES = 10;
const HAS_REMOTE_URL = "hasconfig:remote.*.url:";

const BYTE_ORDER_MARK = "\xef\xbb\xbf";

// The grammar of git-config, "Syntax". Each pattern matches at the position of a `ConfigScanner`.
const BLANKS = /[ \t\r\n]+/y;
const COMMENT = /[#;][^\n]*/y;
const SECTION_START = /\[(?<name>[A-Za-z0-9.-]*)(?:(?<=[^[])\]|(?<quote>[ \t\r]+"))/y;
const SUBSECTION_PIECE = /(?<plain>[^"\\\n]+)|\\(?<escaped>[^\n])/y;
const SECTION_END = /"\]/y;
const VARIABLE = /(?<name>[A-Za-z][A-Za-z0-9-]*)[ \t]*(?:(?<equals>=)|(?=\r?\n|$))/y;
const ESCAPE = /\\([ntb"\\]|\r?\n|$)/g;
const BARE_TEXT = new RegExp(String.raw`[^\n\\"#;]+|${ESCAPE.source}`, "y");
const QUOTED_TEXT = new RegExp(String.raw`[^\n\\"]+|${ESCAPE.source}`, "y");
const QUOTE = /"/y;
const VALUE_END = /[#;][^\n]*|(?=\n|$)/y;
const ESCAPES: Readonly<Record<string, string>> = {
  "n": "\n",
  "t": "\t",
  "b": "\b",
  '"': '"',
  "\\": "\\",
  "\n": "",
  "\r\n": "",
  "": "",
};

/** A position in configuration text. */
class ConfigScanner {
  readonly #text: ByteString;
  readonly #source: string;
  at: number;
  line = 1;

  constructor(text: ByteString, source: string) {
    this.#text = text;
    this.#source = source;
    this.at = text.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length : 0;
  }

  /** Moves past what a sticky pattern matches here, if it does. */
  take(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.at;
    const match = pattern.exec(this.#text) ?? undefined;
    const end = this.at + (match?.[0].length ?? 0);
    for (; this.at < end; this.at++) if (this.#text[this.at] === "\n") this.line++;
    return match;
  }

  /** Takes a pattern as often as it matches. A `*` in the pattern could overflow the stack. */
  takeAll(pattern: RegExp): ByteString {
    const start = this.at;
    while (this.take(pattern)) continue;
    return this.#text.slice(start, this.at);
  }

  fail(): never {
    throw new ConfigSyntaxError(this.line, this.#source);
  }
}

/** Reads the quoted name of a subsection, and the end of the header. */
function readSubsection(scanner: ConfigScanner): ByteString {
  let name = "";
  while (scanner.take(SECTION_END) === undefined) {
    const { plain, escaped } = (scanner.take(SUBSECTION_PIECE) ?? scanner.fail()).groups!;
    name += plain ?? escaped;
  }
  return name;
}

/** Reads `bare ('"' quoted '"' bare)* comment?`, the text from after `=` to the end of the line. */
function readValue(scanner: ConfigScanner): ByteString {
  const spans = [scanner.takeAll(BARE_TEXT)];
  while (scanner.take(QUOTE)) {
    spans.push(scanner.takeAll(QUOTED_TEXT));
    if (!scanner.take(QUOTE)) scanner.fail();
    spans.push(scanner.takeAll(BARE_TEXT));
  }
  return scanner.take(VALUE_END) ? decodeValue(spans) : scanner.fail();
}

/** Joins spans that are bare and quoted in turn. Bare blanks are spaces, or nothing at the ends. */
function decodeValue(spans: readonly ByteString[]): ByteString {
  const isBare = (at: number) => at % 2 === 0;
  const texts = spans
    .map((span, at) => isBare(at) ? span.replace(/\t|\r(?!\n)/g, " ") : span)
    .map((span, at) => at === spans.length - 1 ? span.replace(/(?<! ) +$/, "") : span)
    .map((span) => span.replace(ESCAPE, (_, code) => ESCAPES[code]!));

  const openings = texts.map((text, at) => isBare(at) ? text.replace(/^ +/, "") : text);
  const first = openings.findIndex((text) => text !== "");
  return first < 0 ? "" : openings[first] + texts.slice(first + 1).join("");
}

/** Git reads no further than a NUL, and checks of `.gitmodules` must see what it sees. */
function beforeNul(text: ByteString): ByteString {
  return text.split("\0", 1)[0]!;
}

/**
 * Parses configuration text. Throws `GitError` ("invalid") naming the line. Comments are among the
 * pieces only if asked for.
 */
export function parseConfig(
  text: ByteString,
  describe: string,
  comments = false,
): ConfigToken[] {
  const scanner = new ConfigScanner(text, describe);
  const tokens: ConfigToken[] = [];
  let section = "";

  const readToken = (): Omit<ConfigToken, "start" | "end" | "line"> => {
    if (scanner.take(COMMENT)) return { kind: "comment", key: "", value: undefined };

    const header = scanner.take(SECTION_START)?.groups;
    if (header !== undefined) {
      const foldsCase = header.quote === undefined;
      section = `${header.name!.toLowerCase()}.${foldsCase ? "" : `${readSubsection(scanner)}.`}`;
      return { kind: "section", key: section, value: undefined, foldsCase };
    }

    const { name, equals } = (scanner.take(VARIABLE) ?? scanner.fail()).groups!;
    const value = equals === undefined ? undefined : beforeNul(readValue(scanner));
    return { kind: "entry", key: beforeNul(section + name!.toLowerCase()), value };
  };

  for (scanner.take(BLANKS); scanner.at < text.length; scanner.take(BLANKS)) {
    const { at: start, line } = scanner;
    const token = { ...readToken(), start, end: scanner.at, line };
    if (comments || token.kind !== "comment") tokens.push(token);
  }
  return tokens;
}

/** A file of settings cannot be parsed. */
export class ConfigSyntaxError extends GitError {
  /** `source` names the file. */
  constructor(line: number, source: ByteString) {
    super("invalid", `Syntax error on line ${line} of ${source}`);
  }
}

const KEY = /^(?<section>[a-z0-9-]+)(?<between>\.(?:[^\n]*\.)?)(?<name>[a-z][a-z0-9-]*)$/i;

/** Lower-cases section and name of a key. Throws `GitError` ("usage") when it cannot be one. */
export function canonicalKey(key: ByteString): ByteString {
  const { section, between, name } = KEY.exec(key)?.groups ?? {};
  if (section && name) return section.toLowerCase() + between + name.toLowerCase();

  throw new GitError(
    "usage",
    `The key '${key}' needs a section and a name of letters, digits and dashes, as in user.name`,
  );
}

/** The facts that conditional includes are evaluated against. */
export interface IncludeContext {
  /** Absolute path of the repository's directory, if any. */
  gitDir?: ByteString | undefined;
  /** Short name of the current branch, if any. */
  branch?: () => ByteString | undefined;
  /** Home directory. */
  home?: ByteString | undefined;
  /** Whether `include.path` is followed. Default true. */
  includes?: boolean;
  /** Every `remote.*.url`, whatever the order of the files, for `hasconfig:remote.*.url:`. */
  remoteUrls?: () => readonly ByteString[];
  /** Take every `hasconfig:` for true, to collect {@linkcode IncludeContext.remoteUrls}. */
  collecting?: boolean;
}

/** Expands a leading `~/`. */
export function expandHome(path: ByteString, home: ByteString | undefined): ByteString {
  if (path === "~" || path.startsWith("~/")) {
    if (home === undefined) {
      throw new GitError("invalid", `Cannot find the home folder that '${path}' refers to`);
    }
    return home + path.slice(1);
  }
  return path;
}

const CONDITION = /^(?<keyword>gitdir|gitdir\/i|hasconfig:remote\.\*\.url|onbranch):(?<glob>.*)/s;

/** Whether the glob of an `includeIf` matches any of the facts that its keyword stands for. */
function conditionHolds(
  condition: ByteString,
  file: ByteString,
  { branch, collecting, gitDir, home, remoteUrls }: IncludeContext,
): boolean {
  const { keyword, glob = "" } = CONDITION.exec(condition)?.groups ?? {};
  const flags = { pathname: true, fold: keyword === "gitdir/i" };
  const covers = (pattern: ByteString, fact: ByteString | undefined) =>
    fact !== undefined && matchesGlob(pattern.replace(/\/$/, "/**"), fact, flags);

  switch (keyword) {
    case undefined:
      return false;
    case "hasconfig:remote.*.url":
      return collecting || (remoteUrls?.() ?? []).some((url) => matchesGlob(glob, url, flags));
    case "onbranch":
      return covers(glob, branch?.());
    default:
      return (gitDir === undefined ? [] : [gitDir, realPath(gitDir)])
        .some((folder) => covers(fromRoot(expandHome(glob, home), file), folder));
  }
}

/** Completes a glob of folders. A leading dot is the folder of `file`, and none is any folder. */
function fromRoot(glob: ByteString, file: ByteString): ByteString {
  if (isAbsolute(glob)) return glob;
  if (!glob.startsWith("./")) return `**/${glob}`;
  return escapeGlob(directoryName(realPath(file))) + glob.slice(1);
}

/** Where text of a configuration comes from. */
export interface ConfigSource {
  scope: ConfigScope;
  /** `file`, `blob`, `stdin` or `command line`. */
  originType: string;
  /** The file as it is named in messages. */
  origin: ByteString;
  /** The file as it is opened. Default {@linkcode ConfigSource.origin}. */
  path?: ByteString;
}

/** Whether a key is `remote.<name>.url`. */
export function isRemoteUrlKey(key: ByteString): boolean {
  return key.startsWith("remote.") && key.endsWith(".url") && key.length > 11;
}

const INCLUDE_KEY = /^include(?:if\.(?<condition>.*))?\.path$/s;

/** A setting that waits for its place in the result. */
interface QueuedSetting {
  readonly entry: ConfigEntry;
  /** The file that it was read from, as it is opened. */
  readonly path: ByteString;
  /** The includes that led to it. */
  readonly route: readonly ConfigEntry[];
}

function settingsIn(text: ByteString, source: ConfigSource, route: ConfigEntry[]): QueuedSetting[] {
  const { scope, originType, origin, path = origin } = source;
  return parseConfig(text, originType === "stdin" ? "standard input" : `${originType} ${origin}`)
    .filter(({ kind }) => kind === "entry")
    .map(({ key, value, line }) => ({
      entry: { key, value, scope, originType, origin, line },
      path,
      route,
    }));
}

/** The file that an include names. A relative path counts from the including file. */
function includedFile({ entry, path }: QueuedSetting, home: ByteString | undefined) {
  const named = expandHome(new Config([entry]).get(entry.key)!, home);
  if (isAbsolute(named)) return { origin: named, path: named };
  if (entry.originType !== "file") {
    throw new GitError("invalid", "Only a file can include another by a relative path");
  }

  const folder = entry.origin.slice(0, entry.origin.lastIndexOf("/") + 1);
  return { origin: folder + named, path: joinPath(directoryName(realPath(path)), named) };
}

/** The settings that a setting brings in: none, unless it is an include that applies. */
function broughtIn(setting: QueuedSetting, context: IncludeContext): QueuedSetting[] {
  const { entry: { key, scope }, path, route } = setting;
  const include = context.includes === false ? undefined : INCLUDE_KEY.exec(key)?.groups;
  const applies = include !== undefined &&
    (include.condition === undefined || conditionHolds(include.condition, path, context));
  if (!applies) return [];

  const source = { ...includedFile(setting, context.home), scope, originType: "file" };
  return settingsIn(readTextIfAny(source.path) ?? "", source, [...route, setting.entry]);
}

/** Refuses a setting whose route may be a circle: of files, or of a URL that decides on itself. */
function refuseCircle({ entry, route }: QueuedSetting): void {
  if (route.length > MAX_NESTED_FILES) {
    throw new GitError(
      "limit",
      `Includes are nested more than ${MAX_NESTED_FILES} deep, perhaps in a circle. ` +
        `The last two files:\n\t${route.at(-1)!.origin}\n\t${entry.origin}`,
    );
  }

  const dependsOnUrl = route.some(({ key }) => key.startsWith(`includeif.${HAS_REMOTE_URL}`));
  if (dependsOnUrl && isRemoteUrlKey(entry.key)) {
    throw new GitError(
      "invalid",
      "A file that is included because of a remote's URL may not set such a URL itself",
    );
  }
}

/** Moves settings to `out`, each followed by those that it brings in. */
function flatten(settings: QueuedSetting[], context: IncludeContext, out: ConfigEntry[]): void {
  const stack = settings.reverse();
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    refuseCircle(next);
    out.push(next.entry);
    for (const setting of broughtIn(next, context).reverse()) stack.push(setting);
  }
}

/** Reads one file into `out`, following includes. */
export function readConfigText(
  text: ByteString,
  source: ConfigSource,
  context: IncludeContext,
  out: ConfigEntry[],
): void {
  flatten(settingsIn(text, source, []), context, out);
}

/** Adds the settings of a command line to `out`, following includes. */
export function readOverrides(
  overrides: readonly (readonly [ByteString, ByteString | undefined])[],
  context: IncludeContext,
  out: ConfigEntry[],
): void {
  const place = { scope: "command", originType: "command line", origin: "", line: 0 } as const;
  const entries = overrides.map(([key, value]) => ({ key, value, ...place }));
  flatten(entries.map((entry) => ({ entry, path: "", route: [] })), context, out);
}

/**
 * Settings from all files, later ones winning.
 *
 * @example
 * ```ts
 * import { Config } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const config = Config.parse("[core]\n\tbare = yes\n[user]\n\tname = Ada\n");
 * assertEquals([config.bool("core.bare"), config.get("user.name")], [true, "Ada"]);
 * ```
 *
 * @category Repositories
 */
export class Config {
  /** Every setting in the order read. */
  readonly entries: ConfigEntry[];
  #last: Map<ByteString, ConfigEntry> | undefined;

  /** Wraps settings that were read. */
  constructor(entries: ConfigEntry[] = []) {
    this.entries = entries;
  }

  /**
   * Settings from text, without includes. `origin` names the text in messages.
   *
   * Throws `GitError` ("invalid") naming the line.
   */
  static parse(text: ByteString, origin = "text"): Config {
    const entries: ConfigEntry[] = [];
    readConfigText(
      text,
      { scope: "unknown", originType: "blob", origin },
      { includes: false },
      entries,
    );
    return new Config(entries);
  }

  #index(): Map<ByteString, ConfigEntry> {
    if (this.#last === undefined) {
      this.#last = new Map();
      for (const entry of this.entries) this.#last.set(entry.key, entry);
    }
    return this.#last;
  }

  /** The last setting of a key (canonical form), or `undefined`. */
  entry(key: ByteString): ConfigEntry | undefined {
    return this.#index().get(key);
  }

  /** Whether a key is set at all. */
  has(key: ByteString): boolean {
    return this.#index().has(key);
  }

  /** Text of a key, or `undefined`. Throws when the line has no value. */
  get(key: ByteString): ByteString | undefined {
    const entry = this.#index().get(key);
    if (entry === undefined) return undefined;
    if (entry.value === undefined) {
      throw new GitError("invalid", `The setting '${key}' needs a value`);
    }
    return entry.value;
  }

  /** Every value of a key, oldest first. */
  all(key: ByteString): ByteString[] {
    return this.entries.filter((entry) => entry.key === key).map((entry) => entry.value ?? "");
  }

  /** A boolean. Throws `GitError` ("invalid") when it is not one. */
  bool(key: ByteString): boolean | undefined;
  /** A boolean, or the fallback when unset. */
  bool(key: ByteString, fallback: boolean): boolean;
  bool(key: ByteString, fallback?: boolean): boolean | undefined {
    const entry = this.#index().get(key);
    if (entry === undefined) return fallback;
    const value = parseBool(entry.value);
    if (value === undefined) {
      throw new GitError("invalid", notBoolean(key, entry.value));
    }
    return value;
  }

  /** A number with an optional k, m or g. Throws `GitError` ("invalid"). */
  int(key: ByteString): number | undefined;
  /** A number, or the fallback when unset. */
  int(key: ByteString, fallback: number): number;
  int(key: ByteString, fallback?: number): number | undefined {
    const entry = this.#index().get(key);
    if (entry === undefined) return fallback;
    const value = entry.value === undefined ? undefined : parseInt64(entry.value);
    if (value === undefined) {
      const from = entry.originType === "file" ? ` in file ${entry.origin}` : "";
      throw new GitError("invalid", notNumeric(key, entry.value, from));
    }
    return value;
  }

  /** Names of the subsections of a section, in order of first appearance. */
  subsections(section: ByteString): ByteString[] {
    const out = new Set<ByteString>();
    const prefix = `${section}.`;
    for (const { key } of this.entries) {
      if (!key.startsWith(prefix)) continue;
      const last = key.lastIndexOf(".");
      if (last > prefix.length - 1) out.add(key.slice(prefix.length, last));
    }
    return [...out];
  }
}

/** The words of git-config, "Values", as the numbers that they stand for. */
const BOOLEAN_WORDS = new Map(
  Object.entries({ "": 0, false: 0, no: 0, off: 0, on: 1, true: 1, yes: 1 }),
);

/** Reads a boolean; `undefined` when it is none. A missing value is true, an empty one false. */
export function parseBool(value: ByteString | undefined): boolean | undefined {
  const text = value ?? "true";
  const number = BOOLEAN_WORDS.get(text.toLowerCase()) ?? parseInt64(text);
  return number === undefined ? undefined : number !== 0;
}

/** Reads a number with an optional k, m or g; `undefined` when it is none. */
export function parseInt64(value: ByteString): number | undefined {
  const match = /^\s*([+-]?(?:0[xX][0-9a-fA-F]+|\d+))([kKmMgG]?)$/.exec(value);
  if (match === null) return undefined;
  const text = match[1]!;
  const negative = text.startsWith("-");
  const digits = text.replace(/^[+-]/, "");
  const magnitude = /^0\d/.test(digits) ? parseInt(digits, 8) : Number(digits);
  const unit = { "": 1, k: 1024, m: 1024 ** 2, g: 1024 ** 3 }[match[2]!.toLowerCase()]!;
  return (negative ? -magnitude : magnitude) * unit;
}

/** How a value is written in a file. */
export function formatConfigValue(value: ByteString): ByteString {
  const quote = /^ |^\t| $|\t$|[;#\r]/.test(value) ? '"' : "";
  const body = value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n")
    .replaceAll("\t", "\\t");
  return quote + body + quote;
}

/** The header line of a section given as `section.sub`. */
export function formatSectionHeader(section: ByteString): ByteString {
  const dot = section.indexOf(".");
  if (dot < 0) return `[${section}]\n`;
  const sub = section.slice(dot + 1).replaceAll("\\", "\\\\").replaceAll('"', '\\"');
  return `[${section.slice(0, dot)} "${sub}"]\n`;
}

/** The outcome of {@linkcode editConfig}. */
export type ConfigEditResult = "done" | "none" | "several";

/** How {@linkcode editConfig} chooses. */
export interface ConfigEditOptions {
  /** Only entries whose value passes. */
  matches?: (value: ByteString) => boolean;
  /** Change all matching entries, not only a single one. */
  all?: boolean;
  /** Add a new line and leave what is there. */
  add?: boolean;
}

/**
 * Sets (`value`) or removes (`undefined`) a key in configuration text and keeps everything else.
 * `key` keeps the spelling in which it is written.
 */
export function editConfig(
  text: ByteString,
  describe: string,
  key: ByteString,
  value: ByteString | undefined,
  options: ConfigEditOptions = {},
): { text: ByteString; result: ConfigEditResult } {
  const canonical = canonicalKey(key);
  const name = key.slice(key.lastIndexOf(".") + 1);
  const section = key.slice(0, key.lastIndexOf("."));
  const prefix = canonical.slice(0, canonical.lastIndexOf(".") + 1);
  const tokens = parseConfig(text, describe);
  const found = options.add
    ? []
    : tokens.filter((token) =>
      token.kind === "entry" && token.key === canonical &&
      (options.matches?.(token.value ?? "") ?? true)
    );
  if (found.length > 1 && !options.all) return { text, result: "several" };
  if (value === undefined && found.length === 0) return { text, result: "none" };
  const line = value === undefined ? "" : `\t${name} = ${formatConfigValue(value)}\n`;
  if (found.length === 0) {
    // After the last entry or header of the section, else in a new section at the end.
    let last: ConfigToken | undefined;
    let inside = false;
    for (const token of tokens) {
      if (token.kind === "section") inside = isSection(token, prefix);
      if (inside) last = token;
    }
    if (last === undefined) {
      const gap = text !== "" && !text.endsWith("\n") ? "\n" : "";
      const header = formatSectionHeader(section);
      return { text: text + gap + header + line, result: "done" };
    }
    const end = lineEnd(text, last.end);
    if (last.kind === "section") {
      // A comment or another entry may follow on the header's line.
      const rest = text.slice(last.end, end);
      if (trimSpace(rest) === "") return { text: splice(text, end, end, line), result: "done" };
      return { text: splice(text, last.end, last.end, `\n${line}`), result: "done" };
    }
    return { text: splice(text, end, end, line), result: "done" };
  }
  let out = text;
  const dropped = value === undefined ? emptySections(text, describe, prefix, found) : [];
  for (let i = found.length - 1; i >= 0; i--) {
    const token = found[i]!;
    const range = dropped.find((one) => token.start >= one.start && token.start < one.end);
    if (range !== undefined) {
      // Everything in the range goes at once, with its last entry.
      if (found[i + 1] === undefined || found[i + 1]!.start >= range.end) {
        out = splice(out, range.start, range.end, "");
      }
      continue;
    }
    const start = lineStart(out, token.start);
    const end = lineEnd(out, token.end);
    const before = out.slice(start, token.start);
    // An entry on a header's line leaves the header; a following comment goes with the entry.
    const keepBefore = trimSpace(before) !== "";
    const put = i === found.length - 1 ? line : "";
    const headEnd = start + trimSpaceEnd(before).length;
    if (keepBefore) out = splice(out, headEnd, end, put === "" ? "\n" : `\n${put}`);
    else out = splice(out, start, end, put);
  }
  return { text: out, result: "done" };
}

function isSection(token: ConfigToken, prefix: ByteString): boolean {
  return token.key === (token.foldsCase ? prefix.toLowerCase() : prefix);
}

/**
 * The sections that hold nothing but what is removed: a section goes when no comment stands before
 * its header, in it or behind it, because that could be about the section.
 */
function emptySections(
  text: ByteString,
  describe: string,
  prefix: ByteString,
  removed: readonly ConfigToken[],
): { start: number; end: number }[] {
  const tokens = parseConfig(text, describe, true);
  const removedAt = new Set(removed.map(({ start }) => start));
  const edge = (token: ConfigToken | undefined): number => {
    if (token === undefined) return text.length;
    const line = lineStart(text, token.start);
    return trimSpace(text.slice(line, token.start)) === "" ? line : token.start;
  };

  // A stretch of headers and removed entries can go if another section, or nothing, is around it.
  const ranges: { start: number; end: number }[] = [];
  const canGo = (token: ConfigToken): boolean =>
    token.kind === "section" ? isSection(token, prefix) : removedAt.has(token.start);
  for (let first = 0, after = 0; first < tokens.length; first = after + 1) {
    for (after = first; after < tokens.length && canGo(tokens[after]!);) after++;

    const [before, opening, next] = [tokens[first - 1], tokens[first]!, tokens[after]];
    const isWhole = after > first && opening.kind === "section" &&
      (next === undefined || next.kind === "section");
    const isAlone = before === undefined ||
      (before.kind !== "comment" && before.key.replace(/[^.]*$/, "") !== prefix);
    if (isWhole && isAlone) ranges.push({ start: edge(opening), end: edge(next) });
  }
  return ranges;
}

function splice(text: string, start: number, end: number, put: string): string {
  let head = text.slice(0, start);
  if (put !== "" && !put.startsWith("\n") && head !== "" && !head.endsWith("\n")) head += "\n";
  return head + put + text.slice(end);
}
function lineStart(text: string, at: number): number {
  return text.lastIndexOf("\n", at - 1) + 1;
}
function lineEnd(text: string, at: number): number {
  const end = text.indexOf("\n", at);
  return end < 0 ? text.length : end + 1;
}

/** Longest line of a file in which sections are renamed, in bytes. */
const MAX_LINE_BYTES = 512 * 1024;

function refuseLongLines(text: ByteString, describe: string): void {
  const at = text.split(/(?<=\n)/).findIndex(({ length }) => length >= MAX_LINE_BYTES);
  if (at < 0) return;

  const name = describe.replace(/^file /, "");
  throw new GitError("limit", `Line ${at + 1} of '${name}' exceeds the length limit`);
}

/** Renames or removes (`to` undefined) every section `from`; false when there is none. */
export function renameSection(
  text: ByteString,
  describe: string,
  from: ByteString,
  to: ByteString | undefined,
): ByteString | undefined {
  const dot = from.indexOf(".");
  const wanted = dot < 0
    ? `${from.toLowerCase()}.`
    : `${from.slice(0, dot).toLowerCase()}${from.slice(dot)}.`;
  refuseLongLines(text, describe);
  const tokens = parseConfig(text, describe).filter((token) => token.kind === "section");
  let out = "", at = 0, found = false;
  for (let i = 0; i < tokens.length; i++) {
    const token = tokens[i]!;
    if (token.key !== wanted) continue;
    found = true;
    if (to === undefined) {
      out += text.slice(at, lineStart(text, token.start));
      const next = tokens[i + 1];
      at = next === undefined ? text.length : lineStart(text, next.start);
      if (next !== undefined && at < token.end) at = next.start;
    } else {
      const line = lineStart(text, token.start);
      const indented = line >= at && trimSpace(text.slice(line, token.start)) === "";
      out += text.slice(at, indented ? line : token.start) + trimSpaceEnd(formatSectionHeader(to));
      at = token.end;
      const rest = text.slice(token.end, lineEnd(text, token.end));
      if (trimSpace(rest) !== "") {
        out += "\n\t";
        at += rest.length - trimSpaceStart(rest).length;
      }
    }
  }
  return found ? out + text.slice(at) : undefined;
}

/** Repeats every section called `from` right behind it under the name `to`. */
export function copySection(
  text: ByteString,
  describe: string,
  from: ByteString,
  to: ByteString,
): ByteString {
  const dot = from.indexOf(".");
  const wanted = dot < 0
    ? `${from.toLowerCase()}.`
    : `${from.slice(0, dot).toLowerCase()}${from.slice(dot)}.`;
  const tokens = parseConfig(text, describe).filter((token) => token.kind === "section");
  let out = "", at = 0;
  tokens.forEach((token, i) => {
    if (token.key !== wanted) return;
    const next = tokens[i + 1];
    const end = next === undefined ? text.length : lineStart(text, next.start);
    out += text.slice(at, end);
    if (!out.endsWith("\n")) out += "\n";
    const rest = text.slice(token.end, end);
    out += trimSpaceEnd(formatSectionHeader(to)) + (rest.endsWith("\n") ? rest : `${rest}\n`);
    at = end;
  });
  return out + text.slice(at);
}

/** The longest chain of symbolic links that Linux follows. */
const MAX_LINKS = 40;

/** Where a symbolic link to nothing leads, so that the file is made there. */
function danglingTarget(path: ByteString, linksLeft = MAX_LINKS): ByteString {
  if (linksLeft === 0 || !lstat(path)?.isSymlink) return path;
  const link = readLink(path);
  return danglingTarget(
    isAbsolute(link) ? link : joinPath(directoryName(path), link),
    linksLeft - 1,
  );
}

/** Reads, changes and replaces a configuration file under its lock. */
export function updateConfigFile(
  path: ByteString,
  change: (text: ByteString) => ByteString | undefined,
): void {
  const real = stat(path) === undefined ? danglingTarget(path) : realPath(path);
  const here = `${encodeText(currentProcess().cwd())}/`;
  const shown = path.startsWith(here) ? path.slice(here.length) : path;
  let lock: LockFile;
  try {
    lock = LockFile.take(real);
  } catch (error) {
    if (error instanceof GitError && error.code === "locked") {
      throw new GitError(
        "locked",
        `could not lock config file ${shown}: File exists; another process holds its lock`,
      );
    }
    if (error instanceof GitError && error.code === "io") {
      throw new GitError(
        "io",
        `Cannot change ${shown}. ${error.message}`,
        { cause: error },
      );
    }
    throw error;
  }
  using held = lock;
  const mode = stat(real)?.mode;
  const text = change(readTextIfAny(real) ?? "");
  if (text === undefined) return;
  held.write(text);
  if (mode !== undefined && mode !== null) {
    Deno.chmodSync(nativePath(`${real}.lock`), mode & 0o7777);
  }
  held.commit();
}

/** Gives keys of a configuration file one value each; `undefined` removes a key. */
export function writeSettings(
  path: ByteString,
  settings: Readonly<Record<ByteString, ByteString | undefined>>,
): void {
  updateConfigFile(
    path,
    (text) =>
      Object.entries(settings).reduce(
        (edited, [key, value]) =>
          editConfig(edited, `file ${path}`, key, value, { all: true }).text,
        text,
      ),
  );
}

/** Describes a value that should be a boolean. */
export function notBoolean(key: ByteString, value: ByteString | undefined): string {
  return `bad boolean config value '${value}' for '${key}'; write true or false`;
}

/** Describes a value that should be a number. `origin` is empty, or begins with a space. */
export function notNumeric(key: ByteString, value: ByteString | undefined, origin: string): string {
  return `bad numeric config value '${value ?? ""}' for '${key}'${origin}; write a whole number ` +
    "with an optional k, m or g";
}
