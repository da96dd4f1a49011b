/**
 * Pathspecs: which paths a command is about.
 *
 * @module
 */
import type { ByteString } from "./_bytes.ts";
import { isAbsolute, normalisePath } from "./_files.ts";
import { GitError, outsideRepository } from "./errors.ts";
import { compileGlob, hasWildcard, literalStart } from "./text/glob.ts";

/** The paths that a pattern stands for. */
interface PathSet {
  has(path: ByteString, isFolder: boolean): boolean;
  /** Whether a folder, or something in it, may belong to the set. */
  reaches(folder: ByteString): boolean;
}

/** A compiled pathspec. */
interface Selector extends PathSet {
  /** As given. */
  readonly typed: ByteString;
  /** Path from the top of the worktree. */
  readonly rooted: ByteString;
  readonly subtracts: boolean;
  /** Whether all that it selects is at or below `rooted`, spelled exactly so. */
  readonly isPlain: boolean;
}

/**
 * Global switches that change how pathspecs are read.
 *
 * @category Repositories
 */
export interface PathspecSettings {
  /** `GIT_LITERAL_PATHSPECS`: no magic at all. */
  literal?: boolean;
  /** `GIT_GLOB_PATHSPECS`: `*` stops at slashes. */
  glob?: boolean;
  /** `GIT_NOGLOB_PATHSPECS`: no wildcards. */
  noglob?: boolean;
  /** `GIT_ICASE_PATHSPECS`: ignore case. */
  icase?: boolean;
  /** Whether a file exists at a path. A pathspec that is such a path is not read as a pattern. */
  isFile?: (path: ByteString) => boolean;
  /** The attributes of a path. Without it, the magic `attr:` is refused. */
  attributes?: (path: ByteString) => ReadonlyMap<ByteString, boolean | ByteString>;
}

/**
 * A set of pathspecs.
 *
 * @example
 * ```ts
 * import { Pathspec } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const sources = new Pathspec(["src", ":!*_test.ts"]);
 * assertEquals(sources.matches("src/app.ts"), true);
 * assertEquals(sources.matches("src/app_test.ts"), false);
 * ```
 *
 * @category Repositories
 */
export class Pathspec {
  /** Each pathspec as it was typed, and its pattern from the top of the worktree. */
  readonly selectors: readonly { readonly typed: ByteString; readonly rooted: ByteString }[];
  readonly #positive: Selector[];
  readonly #negative: Selector[];
  /** Which positive selectors have matched something. */
  readonly matched: Set<ByteString> = new Set();

  /**
   * Parses pathspecs given in a directory below the top (`prefix` with a trailing slash).
   * Throws `GitError` ("invalid") for a path outside the worktree or unknown magic.
   */
  constructor(
    specs: readonly ByteString[],
    prefix: ByteString = "",
    top: ByteString = "",
    settings: PathspecSettings = {},
  ) {
    const selectors = specs.map((spec) => compile(spec, prefix, top, settings));
    this.selectors = selectors;
    this.#positive = selectors.filter((selector) => !selector.subtracts);
    this.#negative = selectors.filter((selector) => selector.subtracts);
    if (this.#positive.length === 0 && this.#negative.length > 0) {
      this.#positive.push(compile(".", prefix, top, { literal: true }));
    }
  }

  /** Whether there is no restriction. */
  get empty(): boolean {
    return this.selectors.length === 0;
  }

  /**
   * Paths at or below which everything lies that is meant; `undefined` if a pattern allows others,
   * as a subclass may.
   *
   * @internal
   */
  static rootsOf(pathspec: Pathspec): ByteString[] | undefined {
    if (pathspec.constructor !== Pathspec) return undefined;

    const positive = pathspec.#positive;
    const arePlain = positive.length > 0 && positive.every(({ isPlain }) => isPlain);
    return arePlain ? positive.map(({ rooted }) => rooted) : undefined;
  }

  /** Whether a path matches. Set `directory` if it is a directory. */
  matches(path: ByteString, directory = false): boolean {
    if (this.#positive.length === 0) return true;
    let any = false;
    for (const selector of this.#positive) {
      if (selector.has(path, directory)) {
        this.matched.add(selector.typed);
        any = true;
      }
    }
    return any && !this.#negative.some((selector) => selector.has(path, directory));
  }

  /** Whether a directory matches, or may hold a path that does. */
  mayMatchInside(path: ByteString): boolean {
    return this.#positive.length === 0 || this.#positive.some((selector) => selector.reaches(path));
  }

  /** Positive selectors that matched nothing so far. */
  unmatched(): ByteString[] {
    return this.#positive.filter((selector) => !this.matched.has(selector.typed)).map((selector) =>
      selector.typed
    );
  }
}

/** The long and the short form of magic (gitglossary, "pathspec"). Some signs are only reserved. */
const MAGIC = /^:(?:\((?<list>[^)]*)\)|(?!\()(?<signs>[/!^"#$%&',;<=>@`~]*):?)/;
const SIGNS: Readonly<Record<string, string>> = { "!": "exclude", "/": "top", "^": "exclude" };
const KEYWORD = /^(?:attr:.*|exclude|glob|icase|literal|prefix:.*|top|)$/s;

/** Splits a pathspec into the keywords of its magic and its pattern. */
function splitMagic(spec: ByteString): { words: ByteString[]; pattern: ByteString } {
  const magic = MAGIC.exec(spec);
  const { list, signs = "" } = magic?.groups ?? {};
  const words = list?.split(",") ?? Array.from(signs, (sign) => SIGNS[sign] ?? sign);

  const mistakes = [
    words.includes("glob") && words.includes("literal") && "cannot be both literal and a glob",
    words.filter((word) => word.startsWith("attr:")).length > 1 && "may have 'attr:' only once",
    ...words.map((word) => !KEYWORD.test(word) && `has the unknown keyword '${word}'`),
    magic === null && spec.startsWith(":") && "lacks a ')'",
    spec === "" && "may not be empty; write '.' for everything",
  ].filter(Boolean);
  if (mistakes.length > 0) {
    throw new GitError("invalid", `The pathspec '${spec}' ${mistakes.join(", and ")}`);
  }

  return { words, pattern: spec.slice(magic?.[0].length) };
}

/** Rewrites a pattern that was given in `folder` so that it starts at the top of the worktree. */
function fromTop(pattern: ByteString, folder: ByteString, top: ByteString): ByteString {
  const root = isAbsolute(pattern) && top !== "" ? `${top}/` : "";
  const full = `${normalisePath(root === "" ? folder + pattern : pattern)}/`;
  if (!full.startsWith(root) || full.startsWith("../")) throw outsideRepository(pattern, top);

  const path = full.slice(root.length, -1);
  return path !== "" && pattern.endsWith("/") ? `${path}/` : path;
}

const EVERYTHING: PathSet = { has: () => true, reaches: () => true };

/** A path and all that is below it. With a slash at its end, the path must be a folder. */
function subtree(pattern: ByteString, spell: (path: ByteString) => ByteString): PathSet {
  const root = spell(pattern.replace(/\/$/, ""));
  const inside = `${root}/`;
  const mayBeFile = root.length === pattern.length;
  return {
    has: (path, isFolder) =>
      spell(path).startsWith(inside) || ((isFolder || mayBeFile) && spell(path) === root),
    reaches: (folder) => overlap(inside, `${spell(folder)}/`),
  };
}

function overlap(a: ByteString, b: ByteString): boolean {
  return a.startsWith(b) || b.startsWith(a);
}

/** The set for a pattern. `isOn` tells which keywords and settings apply. */
function pathSet(pattern: ByteString, isOn: (word: keyof PathspecSettings) => boolean): PathSet {
  const fold = isOn("icase");
  const spell = (path: ByteString) => fold ? path.toLowerCase() : path;
  const named = pattern === "" ? EVERYTHING : subtree(pattern, spell);
  if (!hasWildcard(pattern) || isOn("literal") || (isOn("noglob") && !isOn("glob"))) return named;

  const glob = compileGlob(pattern, { pathname: isOn("glob"), fold });
  const start = spell(literalStart(pattern));
  return {
    has: (path, isFolder) => glob(path) || named.has(path, isFolder),
    reaches: (folder) => overlap(start, `${spell(folder)}/`),
  };
}

/** The part of `folder` that a pattern does not leave by `..`. It is a name, and never a pattern. */
function remainingFolder(pattern: ByteString, folder: ByteString): ByteString {
  if (isAbsolute(pattern)) return "";
  const steps = normalisePath(pattern).split("/").filter((part) => part === "..").length;
  return folder.split("/").slice(0, -1 - steps).map((name) => `${name}/`).join("");
}

/** Moves a set below a folder, which is empty or ends in a slash. */
function below(folder: ByteString, inner: PathSet): PathSet {
  if (folder === "") return inner;
  return {
    has: (path, isFolder) =>
      path.startsWith(folder) && inner.has(path.slice(folder.length), isFolder),
    reaches: (other) =>
      other.startsWith(folder)
        ? inner.reaches(other.slice(folder.length))
        : folder.startsWith(`${other}/`),
  };
}

function compile(
  typed: ByteString,
  prefix: ByteString,
  top: ByteString,
  settings: PathspecSettings,
): Selector {
  const { words, pattern }: ReturnType<typeof splitMagic> = settings.literal
    ? { words: [], pattern: typed }
    : splitMagic(typed);
  const start = words.includes("top") ? "" : prefix;
  const rooted = fromTop(pattern, start, top);
  const folder = remainingFolder(pattern, start);
  const subtracts = words.includes("exclude");
  const isName = !subtracts && hasWildcard(rooted) && settings.isFile?.(rooted) === true;
  const isOn = (word: keyof PathspecSettings) =>
    Boolean(settings[word]) || words.includes(word) || (word === "literal" && isName);
  const paths = folder !== "" && rooted.length <= folder.length
    ? subtree(rooted, (path) => path)
    : below(folder, pathSet(rooted.slice(folder.length), isOn));
  const isPlain = !isOn("icase") && (isOn("literal") || !hasWildcard(rooted));
  const selector = { ...paths, typed, rooted, subtracts, isPlain };

  const required = words.find((word) => word.startsWith("attr:"))?.slice("attr:".length);
  if (required === undefined) return selector;

  // The files of a directory may differ in their attributes, so it is never meant as a whole.
  const qualifies = attributeTest(required, settings);
  return {
    ...selector,
    has: (path, isFolder) => !isFolder && paths.has(path, false) && qualifies(path),
  };
}

/** Parses requirements such as `text -diff !merge eol=lf`, all of which must hold. */
function attributeTest(
  text: ByteString,
  { attributes }: PathspecSettings,
): (path: ByteString) => boolean {
  if (attributes === undefined) {
    throw new GitError("invalid", "attribute pathspecs are not supported here");
  }
  if (text === "") throw new GitError("invalid", "'attr:' in a pathspec needs an attribute");

  const wanted = text.split(" ").filter((word) => word !== "").map((word) => {
    const parts = /^(?<sign>[-!]?)(?<name>[\w.][\w.-]*)(?:=(?<value>[\w-]*))?$/.exec(word)?.groups;
    if (parts === undefined || (parts.sign !== "" && parts.value !== undefined)) {
      throw new GitError("invalid", `invalid attribute requirement '${word}'`);
    }
    return {
      name: parts.name!,
      value: parts.sign === "!" ? undefined : parts.value ?? parts.sign === "",
    };
  });
  return (path) => {
    const actual = attributes(path);
    return wanted.every(({ name, value }) => actual.get(name) === value);
  };
}
