/**
 * `git config`
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { colorSequence } from "../color.ts";
import {
  canonicalKey,
  type ConfigEditOptions,
  type ConfigEntry,
  ConfigSyntaxError,
  editConfig,
  expandHome,
  notBoolean,
  notNumeric,
  parseBool,
  parseInt64,
  renameSection,
  updateConfigFile,
} from "../config.ts";
import { approximateDate, isApproximateDate } from "../text/date.ts";
import { GitError } from "../errors.ts";
import { PosixRegex } from "../posix_regex.ts";
import { quotePath } from "../text/quote.ts";
import { settingsForUrl } from "../transport/url_match.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  optionName,
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { localFile, placeOptions, type SettingsPlace, settingsPlace } from "./_config_source.ts";
import { parseSignature } from "../objects/objects.ts";

const USAGE = "git config [options] [KEY [VALUE [PATTERN]]]";

const TYPES = ["bool", "bool-or-int", "bool-or-str", "color", "expiry-date", "int", "path"];

const OPTIONS: OptionSpecs = [
  { names: ["add"] },
  { names: ["blob"], kind: "value" },
  { names: ["bool"] },
  { names: ["bool-or-int"] },
  { names: ["bool-or-str"] },
  { names: ["default"], kind: "value" },
  { names: ["e", "edit"] },
  { names: ["expiry-date"] },
  { names: ["f", "file"], kind: "value" },
  { names: ["fixed-value"] },
  { names: ["get"] },
  { names: ["get-all"] },
  { names: ["get-color"] },
  { names: ["get-colorbool"] },
  { names: ["get-regexp"] },
  { names: ["get-urlmatch"] },
  { names: ["global"] },
  { names: ["includes"] },
  { names: ["int"] },
  { names: ["l", "list"] },
  { names: ["local"] },
  { names: ["name-only"] },
  { names: ["z", "null"] },
  { names: ["path"] },
  { names: ["remove-section"] },
  { names: ["rename-section"] },
  { names: ["replace-all"] },
  { names: ["show-origin"] },
  { names: ["show-scope"] },
  { names: ["system"] },
  { names: ["t", "type"], kind: "value" },
  { names: ["unset"] },
  { names: ["unset-all"] },
  { names: ["worktree"] },
];

/** A command line, with its operands under the names that the action gives them. */
interface Call {
  readonly cli: Cli;
  readonly o: Options;
  readonly place: SettingsPlace;
  readonly type: string | undefined;
  readonly key: ByteString;
  readonly value?: ByteString;
  readonly pattern?: ByteString;
}

/** The times that the words for "nothing expires" and "everything expires" stand for. */
const EXPIRY_WORDS = new Map([["all", 2n ** 64n - 1n], ["false", 0n], ["never", 0n], [
  "now",
  2n ** 64n - 1n,
]]);

/** Reads a value in one way; `undefined` if it cannot be read so. */
type Reader = (text: ByteString, cli: Cli) => ByteString | boolean | number | bigint | undefined;

/** The ways to read each `--type`. The first that succeeds counts. */
const READERS: Readonly<Record<string, readonly Reader[]>> = {
  "bool": [parseBool],
  "bool-or-int": [parseInt64, parseBool],
  "bool-or-str": [parseBool, String],
  "color": [(text) => colorSequence(text)],
  "expiry-date": [
    (text) => EXPIRY_WORDS.get(text),
    (text) => isApproximateDate(text) ? approximateDate(text) : undefined,
  ],
  "int": [parseInt64],
  "path": [(text, cli) => expandHome(text, cli.env.get("HOME"))],
};

/** Says where a setting comes from, as the end of a sentence. */
function whereFrom(cli: Cli, { originType, origin }: ConfigEntry): ByteString {
  const name = originType === "file" ? relativeOrigin(cli, origin) : origin;
  return originType === "stdin" ? " in standard input" : ` in ${originType}${name && ` ${name}`}`;
}

function typedValue(
  cli: Cli,
  type: string | undefined,
  value: ByteString | undefined,
  key: ByteString,
  entry?: ConfigEntry,
): ByteString {
  if (!type) return value ?? "";
  const text = value ?? (type.startsWith("bool") ? "true" : undefined);
  for (const read of text === undefined ? [] : READERS[type]!) {
    const result = read(text!, cli);
    if (result !== undefined) return String(result);
  }

  if (type === "bool") die(notBoolean(key, value));
  if (type.endsWith("int")) die(notNumeric(key, value, entry ? whereFrom(cli, entry) : ""));
  const problem = value === undefined ? "needs a value" : `must be a time, not '${value}'`;
  const advice = entry?.originType === "file"
    ? `fatal: Correct '${key}' on line ${entry.line} of '${relativeOrigin(cli, entry.origin)}'\n`
    : "";
  throw new Exit(128, `error: The setting '${key}' ${problem}\n${advice}`);
}

function originOf(cli: Cli, o: Options, entry: ConfigEntry): ByteString {
  let out = "";
  if (o.flag("show-scope")) out += `${entry.scope}${o.flag("null") ? "\0" : "\t"}`;
  if (o.flag("show-origin")) {
    out += `${entry.originType === "stdin" ? "standard input" : entry.originType}:${
      entry.originType === "file" && !o.flag("null")
        ? quotePath(relativeOrigin(cli, entry.origin))
        : relativeOrigin(cli, entry.origin)
    }${o.flag("null") ? "\0" : "\t"}`;
  }
  return out;
}

/** The expression of `--get-regexp`, whose section and name match in lower case as keys do. */
function keyPattern(text: ByteString): PosixRegex {
  const at = Math.max(0, text.lastIndexOf("."));
  const source = text.slice(0, at).replace(/^[^.[\\]*/, (head) => head.toLowerCase()) +
    text.slice(at).toLowerCase();
  try {
    return new PosixRegex(source, { extended: true });
  } catch {
    throw new Exit(6, `error: '${text}' is not a regular expression\n`);
  }
}

function valueTest(o: Options, pattern: ByteString | undefined): (value: ByteString) => boolean {
  if (pattern === undefined) return () => true;
  if (o.flag("fixed-value")) return (value) => value === pattern;
  const negate = pattern.startsWith("!");
  let expression: PosixRegex;
  try {
    expression = new PosixRegex(negate ? pattern.slice(1) : pattern, { extended: true });
  } catch {
    throw new Exit(6, `error: '${pattern}' is not a regular expression\n`);
  }
  return (value) => expression.test(value) !== negate;
}

function checkedKey(text: ByteString, incompleteCode = 2): ByteString {
  try {
    return canonicalKey(text);
  } catch (error) {
    if (error instanceof GitError) {
      const isIncomplete = text.lastIndexOf(".") <= 0 || text.endsWith(".");
      throw new Exit(isIncomplete ? incompleteCode : 1, `error: ${error.message}\n`);
    }
    throw error;
  }
}

/** Prints settings, with their keys if there is a `separator`. Returns 1 if there are none. */
function print(
  { cli, o, type }: Call,
  entries: readonly ConfigEntry[],
  separator?: string,
): number {
  const [between, end] = o.flag("null") ? ["\n", "\0"] : [separator, "\n"];
  const lines = entries.map((entry) => {
    const hasValue = !o.flag("name-only") && (entry.value ?? type) !== undefined;
    const columns = separator === undefined ? [] : [entry.key];
    if (hasValue) columns.push(typedValue(cli, type, entry.value, entry.key, entry));
    return originOf(cli, o, entry) + columns.join(between) + end;
  });

  cli.out(lines.join(""));
  return lines.length > 0 ? 0 : 1;
}

function select(
  { o, place, pattern }: Call,
  isWanted: (key: ByteString) => boolean,
): ConfigEntry[] {
  const matches = valueTest(o, pattern);
  return place.read().entries.filter(({ key, value = "" }) => isWanted(key) && matches(value));
}

function valuesOf(call: Call): ConfigEntry[] {
  const wanted = checkedKey(call.key, 1);
  return select(call, (key) => key === wanted);
}

function getLast(call: Call): number {
  const value = call.o.text("default");
  const origin = { scope: "unknown", originType: "command line", origin: "", line: 0 } as const;
  const defaults = value === undefined ? [] : [{ key: call.key, value, ...origin }];
  return print(call, [...defaults, ...valuesOf(call)].slice(-1));
}

function getMatching(call: Call): number {
  const expression = keyPattern(call.key);
  return print(call, select(call, (key) => expression.test(key)), " ");
}

function getForUrl(call: Call): number {
  const wanted = call.key.toLowerCase();
  const section = wanted.split(".")[0]!;
  const found = settingsForUrl(call.place.read(), section, call.value!);
  const entries = [...found.keys()].sort().map((name) => ({
    ...found.get(name)!,
    key: `${section}.${name}`,
  }));

  if (wanted === section) return print(call, entries, " ");
  return print(call, entries.filter(({ key }) => key === wanted));
}

/** The escape sequence of a color on the command line. */
function colorOperand(text: ByteString): ByteString {
  try {
    return colorSequence(text);
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(128, `error: ${error.message}\nfatal: Cannot use the color '${text}'\n`);
  }
}

function getColor({ cli, place, key, value = "" }: Call): void {
  const stored = key === "" ? undefined : place.read().entry(checkedKey(key))?.value;
  cli.out(stored === undefined ? colorOperand(value) : colorSequence(stored));
}

/** Whether a key, its older name or `color.ui` turns color on for a terminal or another stream. */
function wantsColor({ cli, place, key }: Call, isTerminal: boolean): boolean {
  const config = place.read();
  const name = checkedKey(key);
  const [when = "auto"] = [name, name.replace(/^color\.diff$/, "diff.color"), "color.ui"]
    .filter((key) => config.has(key)).map((key) => config.entry(key)!.value);

  const canShow = isTerminal && (cli.env.get("TERM") ?? "dumb") !== "dumb";
  return canShow ? when !== "never" && parseBool(when) !== false : when === "always";
}

function getColorUse(call: Call): number | void {
  const { cli, value } = call;
  if (value === undefined) return wantsColor(call, currentProcess().isTerminal("stdout")) ? 0 : 1;

  const isTerminal = parseBool(value) ?? die(`Expected true or false, not '${value}'`);
  cli.out(`${wantsColor(call, isTerminal)}\n`);
}

/** The text that the user's own file begins as. */
function starterSettings(cli: Cli): ByteString {
  const { name, email } = parseSignature(cli.ident("committer", { strict: false }));
  return `# Commits are now made as ${name} <${email}>.\n` +
    "# A 'name' and an 'email' in the section below take the place of that guess.\n[user]\n";
}

function edit(call: Call): void {
  const { cli, o, place } = call;
  if (o.flag("global") && !exists(place.writable())) {
    rewrite(call, (text) => text || starterSettings(cli));
  }
  cli.edit(place.writable());
}

/** The exit code for a file that cannot be rewritten, if it is not the usual one. */
function exitCodeOf(error: GitError): number | undefined {
  if (error instanceof ConfigSyntaxError) return 3;
  if (error.code === "io" && !(error.cause instanceof GitError)) return 4;
  return ["io", "limit", "locked"].includes(error.code) ? 255 : undefined;
}

/** Replaces the text of the file, under its lock. */
function rewrite(
  { place }: Call,
  transform: (text: ByteString, origin: string) => ByteString,
): void {
  const file = place.writable();
  try {
    updateConfigFile(file, (text) => transform(text, `file ${file}`));
  } catch (error) {
    const code = error instanceof GitError && exitCodeOf(error);
    throw code ? new Exit(code, `error: ${error.message}\n`) : error;
  }
}

/** Renames the section `key` to `value`, or removes it if there is no value. */
function changeSection(call: Call): void {
  const { key, value } = call;
  if (value !== undefined && !/^[A-Za-z0-9-]+(\.|$)/.test(value)) {
    throw new Exit(255, `error: '${value}' is not allowed as the name of a section\n`);
  }
  rewrite(
    call,
    (text, origin) =>
      renameSection(text, origin, key, value) ?? die(`There is no section '${key}'`),
  );
}

/** Numbers and booleans are stored in their plain form, and all else as it was typed. */
function storedValue({ cli, type = "", key, value }: Call): ByteString | undefined {
  if (value === undefined) return undefined;
  if (type === "color") colorOperand(value);
  return /^(bool|int)/.test(type) ? typedValue(cli, type, value, key) : value;
}

/** Sets `key` to `value`, or removes it if there is no value. */
function changeKey(call: Call, reach: ConfigEditOptions = {}): void {
  const { o, key, pattern } = call;
  const value = storedValue(call);
  checkedKey(key);
  const options = { ...reach, matches: valueTest(o, pattern) };

  const advice = value === undefined
    ? ""
    : "error: Choose a value with a pattern, or pass --add or --replace-all\n";
  const complaints = {
    none: "",
    several: `warning: The key ${key} is set more than once\n${advice}`,
  };
  rewrite(call, (before, origin) => {
    const { text, result } = editConfig(before, origin, key, value, options);
    if (result !== "done") throw new Exit(5, complaints[result]);
    return text;
  });
}

type Operand = "key" | "value" | "pattern";

/** One of the things that `git config` does. */
interface Action {
  readonly operands: readonly Operand[];
  /** An operand that may follow those. */
  readonly optional?: Operand;
  /** Which of {@linkcode DISPLAY_OPTIONS} it takes. */
  readonly displays?: readonly string[];
  readonly isUntyped?: true;
  perform(call: Call): number | void;
}

const DISPLAY_OPTIONS = ["default", "name-only", "show-origin"];
const SELECTION = { operands: ["key"], optional: "pattern" } as const;
const ASSIGNMENT = { operands: ["key", "value"], optional: "pattern" } as const;
const COLOR = { operands: ["key"], optional: "value", isUntyped: true } as const;

/** The actions, by their options. `set` has no option. */
const ACTIONS: Readonly<Record<string, Action>> = {
  "add": { operands: ["key", "value"], perform: (call) => changeKey(call, { add: true }) },
  "edit": { operands: [], perform: edit },
  "get": { ...SELECTION, displays: ["default", "show-origin"], perform: getLast },
  "get-all": {
    ...SELECTION,
    displays: ["show-origin"],
    perform: (call) => print(call, valuesOf(call)),
  },
  "get-color": { ...COLOR, perform: getColor },
  "get-colorbool": { ...COLOR, perform: getColorUse },
  "get-regexp": { ...SELECTION, displays: ["name-only", "show-origin"], perform: getMatching },
  "get-urlmatch": { operands: ["key", "value"], perform: getForUrl },
  "list": {
    operands: [],
    displays: ["name-only", "show-origin"],
    perform: (call) => void print(call, call.place.read(true).entries, "="),
  },
  "remove-section": { operands: ["key"], perform: changeSection },
  "rename-section": { operands: ["key", "value"], perform: changeSection },
  "replace-all": { ...ASSIGNMENT, perform: (call) => changeKey(call, { all: true }) },
  "set": { ...ASSIGNMENT, perform: changeKey },
  "unset": { ...SELECTION, perform: changeKey },
  "unset-all": { ...SELECTION, perform: (call) => changeKey(call, { all: true }) },
};

/** The types that a command line asks for, after its last `--no-type`. */
function typesIn({ order }: Options): string[] {
  const start = order.findLastIndex(([name, value]) => name === "type" && value === false) + 1;
  const types = order.slice(start).flatMap(([name, value]) =>
    name === "type" ? String(value) : TYPES.filter((type) => type === name)
  );

  const unknown = types.find((type) => !TYPES.includes(type));
  if (unknown !== undefined) die(`There is no type '${unknown}'; use one of ${TYPES.join(", ")}`);
  return [...new Set(types)];
}

/** Returns the only choice of its kind, if any was made. */
function single(choices: readonly string[]): string | undefined {
  if (choices.length > 1) {
    throw usageError(`error: Choose only one of ${choices.join(", ")}`, USAGE);
  }
  return choices[0];
}

/** Names the operands. Fails with everything on the command line that does not fit the action. */
function bindOperands(
  o: Options,
  action: Action,
  type: string | undefined,
): Partial<Record<Operand, ByteString>> {
  const names = action.operands.concat(action.optional ?? []);
  const bound = Object.fromEntries(o.rest.map((text, at) => [names[at], text]));
  const unfit = DISPLAY_OPTIONS.filter((name) => !action.displays?.includes(name));
  if (!("pattern" in bound)) unfit.push("fixed-value");

  const surplus = [
    ...o.rest.slice(names.length),
    ...unfit.filter((name) => o.flag(name)).map(optionName),
    ...(type && action.isUntyped ? [`--type=${type}`] : []),
  ];
  const problems = [
    ...action.operands.slice(o.rest.length).map((name) => `error: The ${name} is missing`),
    ...surplus.map((word) => `error: '${word}' does not go with the other arguments`),
  ];
  if (problems.length > 0) throw usageError(problems.join("\n"), USAGE);
  return bound;
}

/** `git config` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE, { stopAtArgument: true });
  const asked = Object.keys(ACTIONS).filter((name) => o.flag(name));
  if (asked.length + o.rest.length === 0) throw usageError("", USAGE);

  const [type, name] = [typesIn(o), asked, placeOptions(o)].map(single);
  const action = ACTIONS[name ?? (o.rest.length > 1 ? "set" : "get")]!;
  const operands = bindOperands(o, action, type);
  return action.perform({ cli, o, type, place: settingsPlace(cli, o), key: "", ...operands }) ?? 0;
}

function relativeOrigin(cli: Cli, origin: ByteString): ByteString {
  const repository = cli.findRepository();
  if (repository !== undefined && origin === `${repository.paths.commonDir}/config`) {
    return localFile(cli);
  }
  return origin;
}
