/** Checked access to YAML files of settings, in the style of Prometheus. A key that nothing reads is an error. */
import { dirname, resolve } from "@std/path";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { parsePrometheusDuration, quote } from "../../../_internal/go_text.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import type { ContainerView } from "../cli/container_view.ts";
import { findFiles, isPattern } from "../cli/find_files.ts";
import { parseSize } from "../../../_internal/cli/units.ts";
import { readYaml } from "./read.ts";

/** Scalars stay text until their key says what they are, so that the label value `1.0` is not `1`. */
export type Tree = string | null | Tree[] | Mapping;
type Mapping = { [key: string]: Tree };

/** Aliases can make a small file very large. */
const MAX_NODES = 2_000_000, MAX_DEPTH = 50;

/** Settings that cannot be used. */
export class SettingsError extends Error {
  override readonly name = "SettingsError";
}

/** Reads settings at a library's entrance, which throws its own class in place of `SettingsError`. */
export function loadSettings<Result>(
  load: () => Result,
  Refusal: new (code: "bad_data", message: string) => Error,
): Result {
  try {
    return load();
  } catch (error) {
    throw error instanceof SettingsError ? new Refusal("bad_data", error.message) : error;
  }
}

function refuse(place: string, reason: string): never {
  throw new SettingsError(`Cannot load ${place}: ${reason}`);
}

export function readText(path: string): string {
  try {
    return decodeText(Deno.readFileSync(path), "it");
  } catch (error) {
    const isMissing = error instanceof Deno.errors.NotFound;
    refuse(path, isMissing ? "there is no such file" : messageOf(error));
  }
}

/** Reads a password, a token or a key, which must not be empty. */
export function readSecret(path: string): string {
  return readText(path).trim() || refuse(path, "it is empty");
}

function isMapping(tree: Tree | undefined): tree is Mapping {
  return typeof tree === "object" && tree !== null && !Array.isArray(tree);
}

/** Copies YAML text or an object, with `<<` merged. */
export function toTree(source: unknown, name: string): Tree {
  let nodes = 0;
  const copy = (value: unknown, depth: number): Tree => {
    if (++nodes > MAX_NODES || depth > MAX_DEPTH) refuse(name, "it is too large or too deep");
    if (value === null || value === undefined) return null;
    if (/^(?:string|number|boolean)$/.test(typeof value)) return String(value);
    if (Array.isArray(value)) return value.map((item) => copy(item, depth + 1));
    const type = Object.prototype.toString.call(value).slice(8, -1);
    if (type !== "Object") refuse(name, `it holds a value of the type ${type}`);
    const entries = Object.entries(value).map(([key, item]) => [key, copy(item, depth + 1)]);
    const { "<<": bases = [], ...own }: Mapping = Object.fromEntries(entries);
    return (Array.isArray(bases) ? bases : [bases]).reduce<Mapping>(
      (all, base) => isMapping(base) ? { ...base, ...all } : refuse(name, '"<<" needs a mapping'),
      own,
    );
  };
  if (typeof source !== "string") return copy(source, 0);
  try {
    return copy(readYaml(source, { keepsText: true }), 0);
  } catch (error) {
    if (error instanceof SyntaxError) refuse(name, error.message);
    throw error;
  }
}

/** Copies a tree without the keys that have no value, to print it. */
export function withoutNulls(tree: unknown): unknown {
  return JSON.parse(JSON.stringify(tree, (key, value) => value ?? (key === "" ? {} : undefined)));
}

/** Where settings come from: a name for messages, and the folder that relative paths start in. */
export interface Origin {
  readonly name: string;
  readonly folder: string;
  /** The container that the file was written for. `folder` is then one of the container's. */
  readonly view?: ContainerView | undefined;
  /** Receives the places of the keys that are accepted, but have no effect. */
  readonly ignored?: string[];
  /** Receives the messages of unsupported keys and of `collect()`, so that all can be named at once. */
  readonly problems?: string[];
}

/** Returns the origin of a file on this machine. */
export function originOf(path: string, view?: ContainerView): Origin {
  return { name: path, folder: view?.folderOf(path) ?? dirname(resolve(path)), view };
}

/** A key of another program's file that is accepted, but has no effect here. */
interface IgnoredKey {
  readonly ignored: string;
}

/** A key of another program's file that is refused, except with an empty value or `unless`. */
interface UnsupportedKey {
  readonly unsupported: string;
  readonly unless?: string;
}

/** The keys that a mapping may have. A plain name is a key that is read. */
export type Keys = readonly (string | IgnoredKey | UnsupportedKey)[];

/** One mapping of a file. All methods throw a `SettingsError`. */
export class Settings {
  readonly origin: Origin;
  readonly #path: string;
  readonly #values: Mapping;

  /** @param keys The keys that it may have; any if `undefined`. */
  constructor(tree: Tree | undefined, keys: Keys | undefined, origin: Origin, path = "") {
    this.origin = origin;
    this.#path = path;
    this.#values = isMapping(tree) ? tree : {};

    if (!isMapping(tree) && !isNull(tree)) this.fail("", "expected a mapping");
    if (keys === undefined) return;
    for (const name of this.keys()) {
      if (!keys.includes(name)) this.#checkUnread(name, keys);
    }
  }

  /** Notes or refuses a key that nothing reads. */
  #checkUnread(name: string, keys: Keys): void {
    const value = this.#values[name];
    const isEmpty = isNull(value) || Object.keys(value!).length === 0;
    const foreign = keys.filter((key) => typeof key !== "string");

    if (foreign.some((key) => "ignored" in key && key.ignored === name)) {
      if (!isEmpty) this.origin.ignored?.push(this.#pathOf(name));
      return;
    }

    const rule = foreign.filter((key) => "unsupported" in key)
      .find((key) => key.unsupported === name);
    if (rule !== undefined && (isEmpty || value === rule.unless)) return;

    let hint = "";
    if (rule === undefined) {
      const known = keys.filter((key) => typeof key === "string");
      hint = didYouMean(name, known) || ` The keys here are ${known.join(", ")}.`;
    } else if (rule.unless !== undefined) {
      hint = ` It can only be ${rule.unless}.`;
    }
    this.collect(() => this.fail("", `the key ${quote(name)} is not supported.${hint}`));
  }

  static fromFile(path: string, keys: Keys): Settings {
    return new Settings(toTree(readText(path), path), keys, originOf(path));
  }

  fail(key: string, reason: string): never {
    const path = this.#pathOf(key);
    refuse(this.origin.name, path === "" ? reason : `${path}: ${reason}`);
  }

  /** Runs a step whose failure need not end the reading, if the origin collects problems. */
  collect<Result>(step: () => Result): Result | undefined {
    try {
      return step();
    } catch (error) {
      if (!(error instanceof SettingsError && this.origin.problems)) throw error;
      this.origin.problems.push(error.message);
    }
  }

  /** Runs a step that interprets a key, and gives its error the key's place. */
  attempt<Result>(key: string, step: () => Result): Result {
    try {
      return step();
    } catch (error) {
      if (error instanceof SettingsError) throw error;
      this.fail(key, messageOf(error));
    }
  }

  /** A copy in which the keys of `defaults` fill the gaps, without a prefix that they may have. */
  withDefaults(defaults: Settings, prefix: string): Settings {
    const stem = (key: string) => key.replace(/_file$/, ""), own = this.keys().map(stem);
    const all = Object.entries(defaults.#values).map(([key, it]) => [key.replace(prefix, ""), it]);
    const missing = Object.fromEntries(all.filter(([key]) => !own.includes(stem(key as string))));
    const values = structuredClone({ ...missing, ...this.#values });
    return new Settings(values, undefined, this.origin, this.#path);
  }

  /** The value as it is written. */
  tree(key: string): Tree {
    return this.#get(key) ?? null;
  }

  keys(): string[] {
    return Object.keys(this.#values);
  }

  /** Whether the key is written, even without a value. */
  mentions(key: string): boolean {
    return Object.hasOwn(this.#values, key);
  }

  has(key: string): boolean {
    return !isNull(this.#get(key));
  }

  /** Without a fallback, the key is required and cannot be empty. */
  text(key: string, fallback?: string): string {
    const value = this.#get(key) ?? fallback;
    if (fallback === undefined && !value) this.fail(key, "a value is required");
    return typeof value === "string" ? value.toWellFormed() : this.fail(key, "expected a string");
  }

  /** Reads a required text, and hides it in the tree. */
  secret(key: string): string {
    const text = this.text(key);
    this.#values[key] = "<secret>";
    return text;
  }

  /** Like `texts()`, and hides them in the tree. */
  secrets(key: string): string[] {
    const texts = this.texts(key);
    if (texts.length > 0) this.#values[key] = texts.map(() => "<secret>");
    return texts;
  }

  path(key: string): string {
    return this.#locate(key, this.text(key))[0] ?? this.fail(key, "nothing is mounted there");
  }

  paths(key: string): string[] {
    return this.texts(key).flatMap((path) => this.#locate(key, path));
  }

  /** The files that a path or a pattern of a list stands for. */
  files(key: string, written: string): string[] {
    const paths = this.#locate(key, written);
    return isPattern(written) ? paths.flatMap(findFiles) : paths;
  }

  #locate(key: string, path: string): string[] {
    const { folder, view } = this.origin;
    return view ? this.attempt(key, () => view.locate(folder, path)) : [resolve(folder, path)];
  }

  /** Converts a scalar with a function that returns `undefined` for anything but the `expected`. */
  value<Value>(
    key: string,
    fallback: Value,
    expected: string,
    convert: (text: string) => Value | undefined,
  ): Value {
    if (!this.has(key)) return fallback;
    const text = this.text(key, "");
    return convert(text) ?? this.fail(key, `expected ${expected}, got ${quote(text)}`);
  }

  /** The first choice is the default. */
  choice<Choice extends string>(key: string, choices: readonly Choice[]): Choice {
    const find = (text: string) => choices.find((it) => it.toLowerCase() === text.toLowerCase());
    return this.value(key, choices[0]!, choices.join(" or "), find);
  }

  flag(key: string, fallback: boolean): boolean {
    return this.value(key, fallback, "true or false", (text) => {
      if (/^(?:true|yes|on)$/i.test(text)) return true;
      return /^(?:false|no|off)$/i.test(text) ? false : undefined;
    });
  }

  count(key: string, fallback = 0): number {
    const convert = (text: string) => /^\d{1,15}$/.test(text) ? Number(text) : undefined;
    return this.value(key, fallback, "a whole number", convert);
  }

  durationMs(key: string, fallbackMs = 0): number {
    return this.value(key, fallbackMs, "a duration such as 1m30s", parsePrometheusDuration);
  }

  sizeBytes(key: string): number {
    // Prometheus wants a unit, in capitals.
    const convert = (text: string) => /^0$|[\dKMGT]i?B$/.test(text) ? parseSize(text) : undefined;
    return this.value(key, 0, "a size such as 10MB", convert);
  }

  texts(key: string): string[] {
    return this.#list(key).map((item) =>
      typeof item === "string" ? item.toWellFormed() : this.fail(key, "expected a list of strings")
    );
  }

  /** A mapping of strings, in which values may be empty. */
  pairs(key: string): [name: string, value: string][] {
    const child = this.child(key, undefined);
    return child.keys().map((name) => {
      if (name === "" || !name.isWellFormed()) this.fail(key, `${quote(name)} is not a valid name`);
      return [name, child.text(name, "")];
    });
  }

  child(key: string, keys: Keys | undefined): Settings {
    return new Settings(this.#get(key), keys, this.origin, this.#pathOf(key));
  }

  children(key: string, keys: Keys | undefined): Settings[] {
    const path = this.#pathOf(key);
    return this.#list(key).map((item, i) => new Settings(item, keys, this.origin, `${path}[${i}]`));
  }

  /** Refuses more than one of some keys. */
  atMostOne(...keys: string[]): void {
    const given = keys.filter((key) => this.mentions(key));
    if (given.length > 1) this.fail("", `only one of ${given.join(" and ")} can be set`);
  }

  #get(key: string): Tree | undefined {
    return this.mentions(key) ? this.#values[key] : undefined;
  }

  #list(key: string): Tree[] {
    const value = this.#get(key);
    if (isNull(value)) return [];
    return Array.isArray(value) ? value : this.fail(key, "expected a list");
  }

  #pathOf(key: string): string {
    return [this.#path, key].filter((part) => part !== "").join(".");
  }
}

function isNull(tree: Tree | undefined): boolean {
  return tree === undefined || tree === null || tree === "null" || tree === "~";
}
