/**
 * `git grep`.
 *
 * @module
 */
import { isWord } from "../posix_regex.ts";
import type { ByteString } from "../_bytes.ts";
import { listDirectory, lstat, readFileIfAny, readTextIfAny } from "../_files.ts";
import { looksBinary } from "../diff/diff_format.ts";
import { unlessFailing } from "../errors.ts";
import { IgnoreRules } from "../ignore.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob } from "../objects/object_store.ts";
import { quotePath, relativeToPrefix } from "../quote.ts";
import { ignoreRulesOf, listUntracked } from "../status.ts";
import { makePathspec, refuseFileName } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import { hasWildcard } from "../wildmatch.ts";
import { attributesOf } from "../worktree_content.ts";
import type { Cli } from "./cli.ts";
import { type Candidate, indexFiles, type Scope, splitLines, treeFiles } from "./_grep_files.ts";
import { type Options, type OptionSpecs, parseOptions, refuseTogether } from "./_options.ts";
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

/** The next match of a pattern in a line, as a word where asked. */
function find(
  pattern: Pattern,
  line: ByteString,
  from: number,
  word: boolean,
): { start: number; end: number } | undefined {
  if (!word) return pattern.exec(line, from);
  for (let at = from; at <= line.length;) {
    const found = pattern.exec(line, at);
    if (found === undefined) return undefined;
    const before = found.start === 0 || !isWord(line.charCodeAt(found.start - 1));
    const after = found.end === line.length || !isWord(line.charCodeAt(found.end));
    if (found.start !== found.end && before && after) return found;
    // Go on behind the word in which this match lies.
    at = found.start + 1;
    while (
      at < line.length && isWord(line.charCodeAt(at - 1)) && isWord(line.charCodeAt(at))
    ) at++;
  }
  return undefined;
}

class Grep {
  readonly cli: Cli;
  readonly s: Settings;
  readonly test: Test;
  readonly patterns: Pattern[];
  hit = false;
  #last: ByteString | undefined;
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
        return this.s.word
          ? find(test.pattern, line, 0, true) !== undefined
          : test.pattern.test(line);
      case "not":
        return !this.matches(test.inner, line);
      case "and":
        return this.matches(test.left, line) && this.matches(test.right, line);
      case "or":
        return this.matches(test.left, line) || this.matches(test.right, line);
    }
  }

  /** The first match of any pattern from a place on. */
  #nextMatch(line: ByteString, from: number): { start: number; end: number } | undefined {
    let best: { start: number; end: number } | undefined;
    for (const pattern of this.patterns) {
      const found = find(pattern, line, from, this.s.word);
      if (
        found !== undefined &&
        (best === undefined || found.start < best.start ||
          (found.start === best.start && found.end > best.end))
      ) best = found;
    }
    return best;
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
    // Most files do not match at all.
    const hits: number[] = [];
    const seen = new Set<number>();
    for (let i = 0; i < lines.length; i++) {
      const line = lines[i]!;
      if (s.allMatch) this.patterns.forEach((pattern, k) => pattern.test(line) && seen.add(k));
      if (this.matches(this.test, line) !== s.invert) {
        hits.push(i);
        if (!s.allMatch && (binary || s.quiet || (s.list !== undefined))) break;
        if (hits.length >= s.max) break;
      }
    }
    if (s.allMatch && seen.size < this.patterns.length) hits.length = 0;
    if (hits.length === 0) {
      if (s.list === "missing") {
        if (!s.quiet) cli.out(`${name}${s.nul ? "\0" : "\n"}`);
        return true;
      }
      return false;
    }
    if (s.list === "missing") return false;
    if (s.quiet) return true;
    if (s.list === "matching") {
      cli.out(`${name}${s.nul ? "\0" : "\n"}`);
      return true;
    }
    if (s.count) {
      cli.out(`${s.names === "without" ? "" : `${name}${s.nul ? "\0" : ":"}`}${hits.length}\n`);
      return true;
    }
    if (binary) {
      cli.out(`Binary file ${name} matches\n`);
      return true;
    }
    this.#show(name, lines, hits);
    return true;
  }

  #show(name: ByteString, lines: readonly ByteString[], hits: readonly number[]): void {
    const { cli, s } = this;
    const first = this.#last === undefined;
    const around = s.before > 0 || s.after > 0 || s.functionContext;
    if (!first && s.breaks) cli.out("\n");
    else if (!first && around) cli.out("--\n");
    if (s.heading && s.names !== "without") cli.out(`${name}${s.nul ? "\0" : "\n"}`);
    const isFunction = (line: ByteString): boolean => /^[A-Za-z_$]/.test(line);
    const marked = new Set(hits);
    let previous = -1;
    const put = (i: number, sign: string): void => {
      const line = lines[i]!;
      let head = "";
      if (s.names !== "without" && !s.heading) head += `${name}${s.nul ? "\0" : sign}`;
      const separator = s.nul ? "\0" : sign;
      if (s.lineNumber) head += `${i + 1}${separator}`;
      if (sign === ":" && s.only && !s.invert) {
        // Git counts the column of a later match from that of the first.
        const column = (this.#nextMatch(line, 0)?.start ?? 0) + 1;
        for (let at = 0; at <= line.length;) {
          const found = this.#nextMatch(line, at);
          if (found === undefined) break;
          if (found.end > found.start) {
            cli.out(
              `${head}${s.column ? `${column + at}${separator}` : ""}${
                line.slice(found.start, found.end)
              }\n`,
            );
          }
          at = Math.max(found.end, found.start + 1);
        }
        return;
      }
      if (s.column && sign === ":") {
        const found = s.invert ? undefined : this.#nextMatch(line, 0);
        head += `${(found?.start ?? 0) + 1}${separator}`;
      }
      cli.out(`${head}${line}\n`);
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
        from = Math.max(previous + 1, Math.min(from, isFunction(lines[up]!) ? up : at));
        let last = down - 1;
        while (last > at && lines[last] === "") last--;
        to = Math.max(to, last);
      }
      if (around && from > previous + 1 && previous >= 0) cli.out("--\n");
      if (s.showFunction) {
        let up = from - 1;
        while (up >= 0 && !isFunction(lines[up]!)) up--;
        if (up > shownFunction && up > previous && !isFunction(lines[from]!)) {
          put(up, "=");
          shownFunction = up;
        }
      }
      const next = hits[k + 1];
      if (next !== undefined) to = Math.min(to, next - 1);
      for (let i = from; i <= to; i++) {
        if (i <= previous) continue;
        const heads = s.functionContext && i < at && isFunction(lines[i]!);
        put(i, marked.has(i) ? ":" : heads ? "=" : "-");
      }
      previous = Math.max(previous, to);
    }
    this.#last = name;
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["and"], negatable: false },
  { names: ["or"], negatable: false },
  { names: ["not"], negatable: false },
  { names: ["("] },
  { names: [")"] },
  { names: ["cached"] },
  { names: ["no-index"] },
  { names: ["untracked"] },
  { names: ["exclude-standard"] },
  { names: ["all-match"] },
  { names: ["v", "invert-match"] },
  { names: ["i", "ignore-case"] },
  { names: ["w", "word-regexp"] },
  { names: ["a", "text"] },
  { names: ["I"] },
  { names: ["r", "recursive"] },
  { names: ["max-depth"], kind: "number" },
  { names: ["E", "extended-regexp"] },
  { names: ["G", "basic-regexp"] },
  { names: ["F", "fixed-strings"] },
  { names: ["P", "perl-regexp"] },
  { names: ["n", "line-number"] },
  { names: ["column"] },
  { names: ["h"] },
  { names: ["H"] },
  { names: ["full-name"] },
  { names: ["l", "name-only", "files-with-matches"] },
  { names: ["L", "files-without-match"] },
  { names: ["z", "null"] },
  { names: ["o", "only-matching"] },
  { names: ["c", "count"] },
  { names: ["break"] },
  { names: ["heading"] },
  { names: ["C", "context"], kind: "number" },
  { names: ["B", "before-context"], kind: "number" },
  { names: ["A", "after-context"], kind: "number" },
  { names: ["p", "show-function"] },
  { names: ["W", "function-context"] },
  { names: ["q", "quiet"] },
  { names: ["m", "max-count"], kind: "number" },
  { names: ["e"], kind: "value" },
  { names: ["f"], kind: "value" },
  { names: ["threads"], kind: "number", unread: "harmless" },
  { names: ["color"], kind: "optional", unread: "ignored" },
  { names: ["textconv"], unread: "ignored" },
  { names: ["recurse-submodules"] },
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

/** `git grep`; 0 when something was found, 1 when not. */
export function run(cli: Cli, args: ByteString[]): number {
  // Parentheses are options without a dash.
  const words = args.map((word, i) =>
    /^[()]$/.test(word) && args[i - 1] !== "-e" && args[i - 1] !== "--" ? `-${word}` : word
  );
  const o = parseOptions(cli, words, OPTIONS, USAGE, { numberKey: "context" });
  const s = readSettings(cli, o), tokens = readTokens(cli, o), { rest } = o;
  const cached = o.flag("cached"),
    untracked = o.flag("untracked"),
    standard = o.toggle("exclude-standard");
  refuseTogether(o, "untracked", "cached");
  let { dashes } = o, noIndex = o.flag("no-index");
  if (!tokens.some((token) => "pattern" in token)) {
    const first = rest.shift();
    if (first === undefined) throw new Exit(128, "fatal: Give a pattern to search for\n");
    if (dashes > 0) dashes--;
    for (const line of first.split("\n")) tokens.push({ pattern: line });
  }
  const patterns: Pattern[] = [];
  const test = parseTests(tokens, s, patterns);

  const repository = noIndex ? undefined : cli.findRepository();
  if (repository === undefined && !noIndex) {
    if (!cli.config.bool("grep.fallbacktonoindex", false)) void cli.repo;
    noIndex = true;
  }
  const trees: { id: ObjectId; name: ByteString; commit: boolean }[] = [];
  let at = 0;
  if (repository !== undefined) {
    for (; at < (dashes < 0 ? rest.length : dashes); at++) {
      const name = rest[at]!;
      const id = unlessFailing(() => cli.tryRevision(name));
      if (id === undefined) {
        if (dashes >= 0) die(`Cannot find a revision named '${name}'`);
        break;
      }
      if (dashes < 0) refuseFileName(cli, name);
      trees.push({ id, name, commit: true });
    }
  }
  if (trees.length > 0 && cached) die("Cannot combine --cached with a revision");
  if (trees.length > 0 && untracked) die("Cannot combine --untracked with --cached or a revision");
  const recurse = !noIndex &&
    (o.toggle("recurse-submodules") ?? cli.config.bool("submodule.recurse", false));
  if (recurse && untracked) die("Cannot combine --untracked with --recurse-submodules");
  const paths = rest.slice(at);
  if (dashes < 0 && repository !== undefined && trees.length === 0 || dashes < 0) {
    for (const path of paths) {
      if (path.startsWith(":") || /[*?[]/.test(path)) continue;
      if (lstat(cli.fileArgument(path)) === undefined) {
        die(
          `'${path}' is an unknown revision, and no file has that name\n` +
            "If it is a path, put '--' before it.",
        );
      }
    }
  }
  const run = new Grep(cli, s, test, patterns);
  let found = false;
  const deep = (path: ByteString): boolean => {
    const limit = s.maxDepth;
    if (limit === Infinity || paths.some(hasWildcard)) return true;
    const bases = paths.length > 0
      ? paths.map((one) => cli.pathArgument(one))
      : [cli.prefix.replace(/\/$/, "")];
    return bases.some((base) => {
      const below = base === ""
        ? path
        : path === base
        ? ""
        : path.startsWith(`${base}/`)
        ? path.slice(base.length + 1)
        : undefined;
      return below !== undefined && below.split("/").length - 1 <= limit;
    });
  };
  if (noIndex || repository === undefined) {
    found = grepFiles(
      cli,
      run,
      paths.length > 0 ? paths : ["."],
      deep,
      standard ? ignoredFiles(cli) : undefined,
    );
    return found ? 0 : 1;
  }
  const spec = paths.length > 0
    ? makePathspec(cli, paths)
    : cli.prefix === ""
    ? undefined
    : makePathspec(cli, ["."]);
  const scope: Scope = {
    includes: (path) => (spec === undefined || spec.matches(path)) && deep(path),
    recurse,
    cached,
  };
  if (trees.length > 0) {
    for (const { id, name } of trees) {
      const type = repository.objects.describe(id)?.type;
      if (type === "blob") {
        found = run.file(name, readBlob(repository.objects, id), "") || found;
        continue;
      }
      const tree = peelTo(repository.objects, id, "tree");
      if (tree === undefined) die(`Cannot search a ${type}`);
      found = grepAll(run, treeFiles(repository, tree, "", scope), `${name}:`) || found;
      if (found && s.quiet) return 0;
    }
    return found ? 0 : 1;
  }
  const index = repository.readIndex();
  let files: Iterable<Candidate> = indexFiles(repository, index, "", scope);
  if (untracked) {
    const list = [...files];
    const found = listUntracked(repository, index, {
      collapse: false,
      ignored: standard === false,
      pathspec: spec,
    });
    for (const path of [...found.untracked, ...(standard === false ? found.ignored : [])]) {
      if (path.endsWith("/") || !deep(path)) continue;
      list.push({ path, read: () => readFileIfAny(repository.worktreePath(path)) });
    }
    files = list.sort((a, b) => a.path < b.path ? -1 : 1);
  }
  return grepAll(run, files, "") ? 0 : 1;
}

function grepAll(run: Grep, files: Iterable<Candidate>, prefix: ByteString): boolean {
  let found = false;
  for (const { path, read } of files) {
    const data = read();
    if (data === undefined || !run.file(path, data, prefix)) continue;
    if (run.s.quiet) return true;
    found = true;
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

function grepFiles(
  cli: Cli,
  run: Grep,
  roots: readonly ByteString[],
  deep: (path: ByteString) => boolean,
  isIgnored: IgnoreTest | undefined,
): boolean {
  let found = false;
  const visit = (path: ByteString): void => {
    const native = cli.fileArgument(path);
    const info = lstat(native);
    if (info === undefined || isIgnored?.(path, info.isDirectory)) return;
    if (info.isDirectory) {
      const names = listDirectory(native).map((entry) => entry.name).filter((name) =>
        name !== ".git"
      ).sort();
      for (const name of names) visit(path === "." ? name : `${path.replace(/\/$/, "")}/${name}`);
    } else if (info.isFile && deep(path)) {
      const data = readFileIfAny(native);
      if (data !== undefined && run.file(path, data, "")) found = true;
    }
  };
  for (const root of roots) visit(root);
  return found;
}

/** Patterns next to each other are alternatives; `--and` binds closer, `--not` closest. */
function parseTests(
  tokens: readonly ({ pattern: ByteString } | { operator: string })[],
  s: Settings,
  patterns: Pattern[],
): Test {
  let at = 0;
  const peek = (): string | undefined => {
    const token = tokens[at];
    return token !== undefined && "operator" in token ? token.operator : undefined;
  };
  const atom = (depth: number): Test => {
    if (depth > 200) die("expression is nested too deeply");
    const token = tokens[at++];
    if (token === undefined) die("Expected a pattern here; give it with -e");
    if ("pattern" in token) {
      const pattern = compilePattern(token.pattern, s.type, s.ignoreCase);
      patterns.push(pattern);
      return { kind: "pattern", pattern, index: patterns.length - 1 };
    }
    if (token.operator === "not") {
      if (at >= tokens.length) die("--not needs a pattern after it");
      return { kind: "not", inner: atom(depth + 1) };
    }
    if (token.operator === "(") {
      const inner = or(depth + 1);
      if (peek() !== ")") die("The parentheses among the patterns are unbalanced");
      at++;
      return inner;
    }
    return die(
      token.operator === ")"
        ? "The parentheses among the patterns are unbalanced"
        : `--${token.operator} needs a pattern after it`,
    );
  };
  const and = (depth: number): Test => {
    let left = atom(depth);
    while (peek() === "and") {
      at++;
      if (at >= tokens.length) die("--and needs a pattern after it");
      left = { kind: "and", left, right: atom(depth) };
    }
    return left;
  };
  const or = (depth: number): Test => {
    let left = and(depth);
    while (at < tokens.length && peek() !== ")") {
      if (peek() === "or") at++;
      left = { kind: "or", left, right: and(depth) };
    }
    return left;
  };
  const test = or(0);
  if (at < tokens.length) die("The parentheses among the patterns are unbalanced");
  return test;
}
