/**
 * `git grep`.
 *
 * @module
 */
import type { Pathspec } from "../pathspec.ts";
import type { ByteString } from "../_bytes.ts";
import { listDirectory, lstat, readFileIfAny, readTextIfAny } from "../_files.ts";
import { looksBinary } from "../diff/diff_format.ts";
import { unlessFailing } from "../errors.ts";
import { IgnoreRules } from "../worktree/ignore.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob } from "../objects/object_store.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import { ignoreRulesOf, listUntracked } from "../worktree/status.ts";
import { makePathspec, refuseFileName } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard } from "../text/glob.ts";
import { attributesOf } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Candidate, indexFiles, type Scope, splitLines, treeFiles } from "./_grep_files.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import {
  compilePattern,
  configuredPatternType,
  type Pattern,
  type PatternType,
} from "./_pattern.ts";

const USAGE = "git grep [options] PATTERN [REVISION...] [-- PATH...]";

/** The test for a line: a pattern, or a combination of several. */
type Test =
  | { kind: "pattern"; pattern: Pattern; index: number }
  | { kind: "not"; inner: Test }
  | { kind: "and" | "or"; left: Test; right: Test };

interface Settings {
  type: PatternType;
  ignoreCase: boolean;
  word: boolean;
  invert: boolean;
  lineNumber: boolean;
  column: boolean;
  names: "with" | "without" | undefined;
  list: "matching" | "missing" | undefined;
  count: boolean;
  only: boolean;
  quiet: boolean;
  heading: boolean;
  breaks: boolean;
  nul: boolean;
  before: number;
  after: number;
  functionContext: boolean;
  showFunction: boolean;
  text: boolean;
  skipBinary: boolean;
  max: number;
  maxDepth: number;
  fullName: boolean;
  allMatch: boolean;
}

/** Restricts a pattern to matches that lead from a place where a word may begin to one where it may end. */
function wholeWords(pattern: Pattern): Pattern {
  const exec = (line: ByteString, from = 0) => {
    // One search answers for all the places up to its match.
    let match = pattern.exec(line, from);
    if (match === undefined) return undefined;

    const beginnings = /(?<!\w)/g;
    beginnings.lastIndex = match.start;
    for (const { index } of line.matchAll(beginnings)) {
      if (match !== undefined && match.start < index) match = pattern.exec(line, index);
      if (match?.start === index && match.end > index && !/\w/.test(line.charAt(match.end))) {
        return match;
      }
    }
    return undefined;
  };
  return { exec, test: (line) => exec(line) !== undefined };
}

class Grep {
  readonly cli: Cli;
  readonly s: Settings;
  readonly test: Test;
  readonly patterns: Pattern[];
  /** The text that sets the next file off from those before it. */
  #gap = "";
  #binary: (path: ByteString) => boolean | undefined;

  constructor(cli: Cli, s: Settings, test: Test, patterns: Pattern[]) {
    this.cli = cli;
    this.s = s;
    this.test = test;
    this.patterns = patterns;
    const repository = cli.findRepository();
    const attributes = repository === undefined ? undefined : attributesOf(repository);
    this.#binary = (path) => {
      const diff = attributes?.get(path).get("diff");
      return diff === false ? true : diff === true || typeof diff === "string" ? false : undefined;
    };
  }

  matches(test: Test, line: ByteString): boolean {
    switch (test.kind) {
      case "pattern":
        return test.pattern.test(line);
      case "not":
        return !this.matches(test.inner, line);
      case "and":
        return this.matches(test.left, line) && this.matches(test.right, line);
      case "or":
        return this.matches(test.left, line) || this.matches(test.right, line);
    }
  }

  /** The leftmost, longest match of any pattern from a place on. */
  #leftmost(line: ByteString, from: number): { start: number; end: number } | undefined {
    return this.patterns.flatMap((pattern) => pattern.exec(line, from) ?? [])
      .sort((a, b) => a.start - b.start || b.end - a.end)[0];
  }

  /** The parts of a selected line that get a row each, with their columns. */
  #excerpts(line: ByteString): { column: number; text: ByteString }[] {
    const { column: hasColumn, invert, only } = this.s;
    const column = 1 + (hasColumn && !invert ? this.#leftmost(line, 0)?.start ?? 0 : 0);
    if (!only || invert) return [{ column, text: line }];

    const parts = [];
    for (let at = 0; at <= line.length;) {
      const { start, end } = this.#leftmost(line, at) ?? { start: line.length, end: line.length };
      // Git counts the column of a later match from that of the first.
      parts.push({ column: column + at, text: line.slice(start, end) });
      at = Math.max(end, start + 1);
    }
    return parts.filter(({ text }) => text !== "");
  }

  /** Looks through one file. Returns whether anything was found. */
  file(path: ByteString, data: Uint8Array, prefix: ByteString): boolean {
    const { cli, s } = this;
    const shownPath = s.fullName ? path : relativeToPrefix(path, cli.prefix);
    const name = prefix +
      (s.nul ? shownPath : quotePath(shownPath, cli.config.bool("core.quotepath", true)));
    const binary = !s.text && (this.#binary(path) ?? looksBinary(data));
    if (binary && s.skipBinary) return false;
    const lines = splitLines(data);

    const summary = this.#summary(name, binary);
    const needsOnlyOne = !s.allMatch && summary !== undefined && !summary.counts;
    const hits = this.#hits(lines, needsOnlyOne ? 1 : s.max);
    if ((hits.length === 0) !== (s.list === "missing")) return false;

    if (summary === undefined) this.#show(name, lines, hits);
    else cli.out(summary.counts ? `${summary.text}${hits.length}\n` : summary.text);
    return true;
  }

  /** The text that stands in for the lines of a file, and whether their number follows it. */
  #summary(name: ByteString, isBinary: boolean): { text: ByteString; counts?: true } | undefined {
    const { quiet, list, count, nul, names } = this.s;
    if (quiet || list !== undefined) return { text: quiet ? "" : name + (nul ? "\0" : "\n") };
    if (count) return { text: names === "without" ? "" : name + (nul ? "\0" : ":"), counts: true };
    return isBinary ? { text: `Binary file ${name} matches\n` } : undefined;
  }

  /** The indexes of the first lines that are selected. */
  #hits(lines: readonly ByteString[], limit: number): number[] {
    const hits: number[] = [];
    const last = lines.findIndex((line, i) =>
      this.matches(this.test, line) !== this.s.invert && hits.push(i) >= limit
    );
    if (!this.s.allMatch) return hits;

    const searched = last < 0 ? lines : lines.slice(0, last + 1);
    return this.patterns.every((pattern) => searched.some((line) => pattern.test(line)))
      ? hits
      : [];
  }

  #show(name: ByteString, lines: readonly ByteString[], hits: readonly number[]): void {
    const { cli, s } = this;
    const around = s.before > 0 || s.after > 0 || s.functionContext;
    const namePlace = s.names === "without" ? undefined : s.heading ? "above" : "beside";
    cli.out(this.#gap + (namePlace === "above" ? name + (s.nul ? "\0" : "\n") : ""));
    this.#gap = s.breaks ? "\n" : around ? "--\n" : "";

    const isFunction = (line: ByteString): boolean => /^[A-Za-z_$]/.test(line);
    const marked = new Set(hits);
    let previous = -1;
    const put = (i: number, sign: string): void => {
      const rows = sign === ":" ? this.#excerpts(lines[i]!) : [{ column: false, text: lines[i]! }];
      for (const { column, text } of rows) {
        const fields = [
          namePlace === "beside" && name,
          s.lineNumber && i + 1,
          s.column && column,
          `${text}\n`,
        ];
        cli.out(fields.filter(Boolean).join(s.nul ? "\0" : sign));
      }
    };
    let shownFunction = -1;
    for (let k = 0; k < hits.length; k++) {
      const at = hits[k]!;
      let from = around ? Math.max(previous + 1, at - s.before) : at;
      let to = around ? Math.min(lines.length - 1, at + s.after) : at;
      if (s.functionContext) {
        let up = at;
        while (up > 0 && !isFunction(lines[up]!)) up--;
        let down = at + 1;
        while (down < lines.length && !isFunction(lines[down]!)) down++;
        // The lines directly above a function are its comment.
        let top = up;
        while (top > previous + 1 && /\S/.test(lines[top - 1]!) && !isFunction(lines[top - 1]!)) {
          top--;
        }
        from = Math.max(previous + 1, Math.min(from, isFunction(lines[up]!) ? top : at));
        let last = down - 1;
        while (last > at && lines[last] === "") last--;
        to = Math.max(to, last);
      }
      if (around && from > previous + 1 && previous >= 0) cli.out("--\n");
      if (s.showFunction) {
        let up = from - 1;
        while (up >= 0 && !isFunction(lines[up]!)) up--;
        if (up > shownFunction && up > previous && !lines.slice(from, at).some(isFunction)) {
          put(up, "=");
          shownFunction = up;
        }
      }
      const next = hits[k + 1];
      if (next !== undefined) to = Math.min(to, next - 1);
      for (let i = from; i <= to; i++) {
        if (i <= previous) continue;
        const heads = (s.functionContext || s.showFunction) && i < at && isFunction(lines[i]!);
        put(i, marked.has(i) ? ":" : heads ? "=" : "-");
      }
      previous = Math.max(previous, to);
    }
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["("] },
  { names: [")"] },
  { names: ["A", "after-context"], kind: "number" },
  { names: ["all-match"] },
  { names: ["and"], negatable: false },
  { names: ["G", "basic-regexp"] },
  { names: ["B", "before-context"], kind: "number" },
  { names: ["break"] },
  { names: ["cached"] },
  { names: ["color"], kind: "optional", unread: "harmless" },
  { names: ["column"] },
  { names: ["C", "context"], kind: "number" },
  { names: ["c", "count"] },
  { names: ["e"], kind: "value" },
  { names: ["exclude-standard"] },
  { names: ["E", "extended-regexp"] },
  { names: ["f"], kind: "value" },
  { names: ["l", "name-only", "files-with-matches"] },
  { names: ["L", "files-without-match"] },
  { names: ["F", "fixed-strings"] },
  { names: ["full-name"] },
  { names: ["W", "function-context"] },
  { names: ["h"] },
  { names: ["H"] },
  { names: ["heading"] },
  { names: ["I"] },
  { names: ["i", "ignore-case"] },
  { names: ["v", "invert-match"] },
  { names: ["n", "line-number"] },
  { names: ["m", "max-count"], kind: "number" },
  { names: ["max-depth"], kind: "number" },
  { names: ["no-index"] },
  { names: ["not"], negatable: false },
  { names: ["z", "null"] },
  { names: ["o", "only-matching"] },
  { names: ["or"], negatable: false },
  { names: ["P", "perl-regexp"] },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"] },
  { names: ["r", "recursive"] },
  { names: ["p", "show-function"] },
  { names: ["a", "text"] },
  { names: ["textconv"], unread: "refused" },
  { names: ["threads"], kind: "number", unread: "harmless" },
  { names: ["untracked"] },
  { names: ["w", "word-regexp"] },
];

function readSettings(cli: Cli, o: Options): Settings {
  const limit = (name: string) => Number(o.text(name) ?? -1) < 0 ? Infinity : Number(o.text(name));
  const context = (side: string) => Number(o.text(o.lastOf("context", side) ?? side) ?? 0);
  return {
    type:
      o.lastOf("extended-regexp", "basic-regexp", "fixed-strings", "perl-regexp")?.split("-")[0] as
        | PatternType
        | undefined ?? configuredPatternType(cli),
    ignoreCase: o.flag("ignore-case"),
    word: o.flag("word-regexp"),
    invert: o.flag("invert-match"),
    lineNumber: o.toggle("line-number") ?? cli.config.bool("grep.linenumber", false),
    column: o.toggle("column") ?? cli.config.bool("grep.column", false),
    names: o.lastOf("h", "H") === "h" ? "without" : "with",
    list: o.flag("files-without-match")
      ? "missing"
      : o.flag("files-with-matches")
      ? "matching"
      : undefined,
    count: o.flag("count"),
    only: o.flag("only-matching"),
    quiet: o.flag("quiet"),
    heading: o.flag("heading"),
    breaks: o.flag("break"),
    nul: o.flag("null"),
    before: context("before-context"),
    after: context("after-context"),
    functionContext: o.flag("function-context"),
    showFunction: o.flag("show-function"),
    text: o.flag("text"),
    skipBinary: o.flag("I"),
    max: limit("max-count"),
    maxDepth: o.negated("recursive") ? 0 : limit("max-depth"),
    fullName: o.toggle("full-name") ?? cli.config.bool("grep.fullname", false),
    allMatch: o.flag("all-match"),
  };
}

function readTokens(cli: Cli, o: Options): ({ pattern: ByteString } | { operator: string })[] {
  return o.order.flatMap(([key, value]): ReturnType<typeof readTokens> => {
    if (["and", "or", "not", "(", ")"].includes(key)) return [{ operator: key }];
    const lines = key === "e"
      ? String(value).split("\n")
      : key === "f"
      ? cli.readArgument(String(value)).split("\n").filter(Boolean)
      : [];
    return lines.map((pattern) => ({ pattern }));
  });
}

/** The places that a command line asks to search. */
interface Haystack {
  /** Whether the files are taken as they lie, without a repository. */
  readonly isPlain: boolean;
  readonly revisions: readonly { id: ObjectId; name: ByteString }[];
  readonly paths: readonly ByteString[];
  readonly cached: boolean;
  readonly untracked: boolean;
  readonly recurse: boolean;
  readonly obeysIgnores: boolean | undefined;
}

/** Some files, and the text before their names in the output. */
type Source = readonly [label: ByteString, files: Iterable<Candidate>];

/** The choices that exclude each other. */
const CLASHES = [
  ["--cached", "--untracked"],
  ["--cached", "a revision"],
  ["--recurse-submodules", "--untracked"],
  ["--untracked", "a revision"],
] as const;

/** Divides operands at `--`, or without it, where they stop being revisions. */
function divideOperands(
  cli: Cli,
  words: readonly ByteString[],
  dashes: number,
  isPlain: boolean,
): Pick<Haystack, "revisions" | "paths"> {
  const idOf = (name: ByteString) => unlessFailing(() => cli.tryRevision(name));
  const border = isPlain ? 0 : dashes >= 0 ? dashes : words.findIndex((word) => !idOf(word));
  const names = border < 0 ? words : words.slice(0, border);
  const paths = words.slice(names.length);

  if (dashes < 0) {
    const stray = paths.find((path) => !/^:|[*?[]/.test(path) && !lstat(cli.fileArgument(path)));
    if (stray !== undefined) {
      die(
        `'${stray}' is an unknown revision, and no file has that name\n` +
          "If it is a path, put '--' before it.",
      );
    }
    for (const name of names) refuseFileName(cli, name);
  }
  return {
    paths,
    revisions: names.map((name) => ({
      name,
      id: idOf(name) ?? die(`Cannot find a revision named '${name}'`),
    })),
  };
}

/** Reads the operands from `first` on, and the options that select files. */
function readHaystack(cli: Cli, o: Options, first: number): Haystack {
  const isPlain = o.flag("no-index") ||
    (cli.findRepository() === undefined && cli.config.bool("grep.fallbacktonoindex", false));
  const recurse = !isPlain &&
    (o.toggle("recurse-submodules") ?? cli.repo.config.bool("submodule.recurse", false));
  const dashes = o.dashes > 0 ? o.dashes - first : o.dashes;
  const haystack = {
    ...divideOperands(cli, o.rest.slice(first), dashes, isPlain),
    isPlain,
    recurse,
    cached: o.flag("cached"),
    untracked: o.flag("untracked"),
    obeysIgnores: o.toggle("exclude-standard"),
  };

  const chosen = {
    "--cached": haystack.cached,
    "--recurse-submodules": recurse,
    "--untracked": haystack.untracked,
    "a revision": haystack.revisions.length > 0,
  };
  const clash = CLASHES.find((pair) => pair.every((choice) => chosen[choice]));
  return clash === undefined ? haystack : die(`Cannot combine ${clash.join(" with ")}`);
}

/** The test of `--max-depth`, which counts from each path that was named. */
function depthTest(
  cli: Cli,
  paths: readonly ByteString[],
  maxDepth: number,
): (path: ByteString) => boolean {
  if (maxDepth === Infinity || paths.some(hasWildcard)) return () => true;
  const bases = (paths.length > 0 ? paths.map((path) => cli.pathArgument(path)) : [cli.prefix]).map(
    (base) => base.split("/").filter(Boolean),
  );
  return (path) => {
    const parts = path.split("/");
    return bases.some((base) =>
      parts.length - base.length <= maxDepth + 1 && base.every((part, at) => part === parts[at])
    );
  };
}

function revisionSource({ repo }: Cli, id: ObjectId, name: ByteString, scope: Scope): Source {
  const tree = peelTo(repo.objects, id, "tree");
  return tree === undefined
    ? ["", [{ path: name, read: () => readBlob(repo.objects, id) }]]
    : [`${name}:`, treeFiles(repo, tree, "", scope)];
}

function worktreeSource(
  { repo }: Cli,
  haystack: Haystack,
  pathspec: Pathspec | undefined,
  scope: Scope,
): Source {
  const index = repo.readIndex();
  const tracked = indexFiles(repo, index, "", scope);
  if (!haystack.untracked) return ["", tracked];

  const ignored = haystack.obeysIgnores === false;
  const found = listUntracked(repo, index, { collapse: false, ignored, pathspec });
  const others = [...found.untracked, ...ignored ? found.ignored : []].filter((path) =>
    !path.endsWith("/") && scope.includes(path)
  )
    .map((path) => ({ path, read: () => readFileIfAny(repo.worktreePath(path)) }));
  return ["", [...tracked, ...others].sort((a, b) => a.path < b.path ? -1 : 1)];
}

function sourcesOf(cli: Cli, haystack: Haystack, maxDepth: number): Source[] {
  const { revisions, paths, recurse, cached } = haystack;
  const isShallow = depthTest(cli, paths, maxDepth);
  const roots = paths.length > 0 ? paths : ["."];
  if (haystack.isPlain) {
    const isIgnored = haystack.obeysIgnores ? ignoredFiles(cli) : () => false;
    const skips: IgnoreTest = (path, isDirectory) =>
      isIgnored(path, isDirectory) || !(isDirectory || isShallow(path));
    return roots.map((root) => ["", plainFiles(cli, root, skips)]);
  }

  const spec = paths.length > 0 || cli.prefix !== "" ? makePathspec(cli, roots) : undefined;
  const scope: Scope = {
    includes: (path) => (spec?.matches(path) ?? true) && isShallow(path),
    recurse,
    cached,
  };
  return revisions.length > 0
    ? revisions.map(({ id, name }) => revisionSource(cli, id, name, scope))
    : [worktreeSource(cli, haystack, spec, scope)];
}

/** `git grep`; 0 when something was found, 1 when not. */
export function run(cli: Cli, args: ByteString[]): number {
  // Parentheses are options without a dash.
  const words = args.map((word, i) =>
    /^[()]$/.test(word) && args[i - 1] !== "-e" && args[i - 1] !== "--" ? `-${word}` : word
  );
  const o = parseOptions(cli, words, OPTIONS, USAGE, { numberKey: "context" });
  const settings = readSettings(cli, o);
  const tokens = readTokens(cli, o);
  const hasPattern = tokens.some((token) => "pattern" in token);
  const sources = sourcesOf(cli, readHaystack(cli, o, hasPattern ? 0 : 1), settings.maxDepth);

  const lines = hasPattern ? [] : o.rest[0]?.split("\n") ?? die("Give a pattern to search for");
  const patterns: Pattern[] = [];
  const test = parseTests(
    [...tokens, ...lines.map((pattern) => ({ pattern }))],
    settings,
    patterns,
  );
  return searchAll(new Grep(cli, settings, test, patterns), sources) ? 0 : 1;
}

function searchAll(grep: Grep, sources: readonly Source[]): boolean {
  let found = false;
  for (const [label, files] of sources) {
    for (const { path, read } of files) {
      const data = read();
      if (data === undefined || !grep.file(path, data, label)) continue;
      if (grep.s.quiet) return true;
      found = true;
    }
  }
  return found;
}

type IgnoreTest = (path: ByteString, isDirectory: boolean) => boolean;

/** Tests paths by the ignore rules of the repository, or else by the `.gitignore` files from here down. */
function ignoredFiles(cli: Cli): IgnoreTest {
  const repository = cli.findRepository();
  const inWorktree = repository?.paths.workTree !== undefined;
  const rules = inWorktree
    ? ignoreRulesOf(repository)
    : new IgnoreRules((path) => readTextIfAny(cli.fileArgument(path)));
  return (path, isDirectory) => {
    const name = inWorktree
      ? unlessFailing(() => cli.pathArgument(path))
      : path.replace(/^\.(\/|$)/, "");
    return !!name && rules.isIgnored(name.replace(/\/$/, ""), isDirectory);
  };
}

function* plainFiles(cli: Cli, path: ByteString, skips: IgnoreTest): Generator<Candidate> {
  const native = cli.fileArgument(path);
  const info = lstat(native);
  if (info === undefined || skips(path, info.isDirectory)) return;
  if (info.isFile) yield { path, read: () => readFileIfAny(native) };
  if (!info.isDirectory) return;

  const base = path === "." ? "" : path.replace(/\/?$/, "/");
  const names = listDirectory(native).map(({ name }) => name).filter((name) => name !== ".git");
  for (const name of names.sort()) yield* plainFiles(cli, base + name, skips);
}

const MAX_NESTING = 200;

/** A pair of parentheses that is being read. */
interface Group {
  /** Each alternative is a list of tests that must all hold. */
  readonly alternatives: Test[][];
  /** The operators since the last operand. */
  readonly pending: string[];
}

function addOperand({ alternatives, pending }: Group, operand: Test): void {
  const joiner = alternatives.length > 0 && pending[0] !== "not" ? pending.shift() : undefined;
  const test = pending.splice(0).reduce<Test>(
    (inner, operator) =>
      operator === "not" ? { kind: "not", inner } : die(`--${operator} needs a pattern before it`),
    operand,
  );

  if (joiner === "and") alternatives.at(-1)!.push(test);
  else alternatives.push([test]);
}

function closeGroup({ alternatives, pending }: Group): Test {
  if (pending.length > 0) die(`--${pending.at(-1)} needs a pattern after it`);
  if (alternatives.length === 0) die("Expected a pattern here; give it with -e");
  return alternatives.map((tests) => tests.reduce((left, right) => ({ kind: "and", left, right })))
    .reduce((left, right) => ({ kind: "or", left, right }));
}

/** Patterns next to each other are alternatives; `--and` binds closer, `--not` closest. */
function parseTests(
  tokens: readonly ({ pattern: ByteString } | { operator: string })[],
  s: Settings,
  patterns: Pattern[],
): Test {
  const unbalanced = "The parentheses among the patterns are unbalanced";
  const open: Group[] = [{ alternatives: [], pending: [] }];

  for (const token of tokens) {
    if ("pattern" in token) {
      const plain = compilePattern(token.pattern, s.type, s.ignoreCase);
      const pattern = s.word ? wholeWords(plain) : plain;
      addOperand(open.at(-1)!, { kind: "pattern", pattern, index: patterns.length });
      patterns.push(pattern);
    } else if (token.operator === ")") {
      const inner = open.pop()!;
      addOperand(open.at(-1) ?? die(unbalanced), closeGroup(inner));
    } else if (token.operator === "(") open.push({ alternatives: [], pending: [] });
    else open.at(-1)!.pending.push(token.operator);

    const negations = open.flatMap(({ pending }) => pending).filter((word) => word === "not");
    if (open.length - 1 + negations.length > MAX_NESTING) die("expression is nested too deeply");
  }
  return open.length === 1 ? closeGroup(open[0]!) : die(unbalanced);
}
