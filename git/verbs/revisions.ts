/**
 * Revisions, ranges and pathspecs as users write them.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { joinPath, lstat, readTextIfAny } from "../_files.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { spellPaths } from "../worktree/precomposed.ts";
import { type Context, decline, die, Exit } from "./context.ts";
import { GitError } from "../errors.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { Pathspec, type PathspecSettings } from "../pathspec.ts";
import type { Repository } from "../repository.ts";
import { hasWildcard, matchesGlob } from "../text/glob.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";

const PATHSPEC_MAGIC = /^:(?:[/!^(:]|$)/;

/** The revisions and paths of a command line. */
export interface RevArguments {
  /** Objects to include, with the names they were given by. */
  include: { id: ObjectId; name: ByteString }[];
  exclude: ObjectId[];
  /** The commits of `A...B`, left first. */
  symmetric: [ObjectId, ObjectId] | undefined;
  paths: ByteString[];
  /** Options that are not about revisions. */
  rest: ByteString[];
  dashes: boolean;
  /** Names as typed, in order. */
  names: { name: ByteString; id: ObjectId; negative: boolean }[];
  /** Whether refs or parents were asked for as a group, even one that is empty. */
  all: boolean;
}

/** Options of {@linkcode parseRevs}. */
interface RevSyntax {
  takesValue?: ReadonlySet<string>;
  stdin?: boolean;
  keepsBisect?: boolean;
  onlyRevisions?: boolean;
}

/** An operand, or an option with its value. `--` has all that follows it among its words. */
interface Clause {
  readonly words: readonly ByteString[];
  /** The name of the option; empty for an operand. */
  readonly option: string;
  readonly value?: ByteString | undefined;
  /** The meaning of an operand that is a revision. */
  selection?: Selection | undefined;
}

/** The options that stand for the refs below a prefix. Each uses up the `--exclude`s before it. */
const REF_GROUPS: Readonly<Record<string, ByteString>> = {
  "--all": "refs/",
  "--branches": "refs/heads/",
  "--glob": "refs/",
  "--remotes": "refs/remotes/",
  "--tags": "refs/tags/",
};

type Member = { id: ObjectId; name: ByteString; negative?: boolean };

/** The objects that options stand for, beyond those of {@linkcode REF_GROUPS}. */
const OBJECT_GROUPS: Readonly<Record<string, (context: Context) => Member[]>> = {
  "--all": (context) => worktreeHeads(context).map(([name, id]) => ({ id, name })),
  "--bisect": (context) => bisectionRefs(context).map((ref) => ({ ...ref, negative: ref.isGood })),
  "--indexed-objects": ({ repo }) =>
    indexedObjects(repo).map(({ id, path }) => ({ id, name: `:0:${path}` })),
  "--reflog": ({ repo }) => loggedCommits(repo).map((id) => ({ id, name: "" })),
};

const VALUE_OPTIONS = ["--default", "--exclude", "--glob"];
/** The options after which an empty selection is what the user asked for. */
const MAY_SELECT_NOTHING = [
  ...Object.keys(REF_GROUPS),
  "--bisect",
  "--ignore-missing",
  "--indexed-objects",
];
const REVISION_OPTIONS = new Set([
  ...MAY_SELECT_NOTHING,
  ...Object.keys(OBJECT_GROUPS),
  ...VALUE_OPTIONS,
  "--",
  "--not",
]);

/** Groups arguments into clauses, without a look at the repository. */
function clausesOf(args: readonly ByteString[], { takesValue }: RevSyntax): Clause[] {
  const clauses: Clause[] = [];
  for (let at = 0; at < args.length; at += clauses.at(-1)!.words.length) {
    const word = args[at]!;
    const { option = "", value } =
      /^(?<option>--=.*|-.[^=]*)(?:=(?<value>.*))?/s.exec(word)?.groups ?? {};
    const isPair = REVISION_OPTIONS.has(option)
      ? VALUE_OPTIONS.includes(word)
      : takesValue?.has(word);
    const words = args.slice(at, word === "--" ? undefined : at + (isPair ? 2 : 1));
    clauses.push({ words, option, value: value ?? words[1] });
  }
  return clauses;
}

/** The clauses of standard input, where the only options are `--not` and `--`. */
function inputClauses(
  context: Context,
  select: (word: ByteString) => Selection | undefined,
): Clause[] {
  const lines = [...context.stdinLines()].filter((line) => line !== "");
  const paths = lines.includes("--") ? lines.splice(lines.indexOf("--")) : [];
  const clauses = lines.map((line): Clause =>
    line === "--not"
      ? { words: [line], option: line }
      : { words: [line], option: "", selection: select(line) }
  );
  return [...clauses, { words: paths, option: "--" }];
}

/** Cuts clauses into runs, each of which ends with a clause that passes a test, or with the last. */
function splitAfter(clauses: readonly Clause[], isEnd: (clause: Clause) => boolean): Clause[][] {
  const cuts = clauses.flatMap((clause, at) => isEnd(clause) ? at + 1 : []);
  return [0, ...cuts].map((start, at) => clauses.slice(start, cuts[at]));
}

/** The objects that clauses select, in order. */
function evaluate(context: Context, clauses: readonly Clause[]): RevArguments["names"] {
  const scopes = splitAfter(clauses, ({ option }) => option in REF_GROUPS);
  const excludes = new Map(scopes.map((scope) => [
    scope.at(-1),
    scope.flatMap(({ option, value = "" }) => option === "--exclude" ? value : []),
  ]));

  const membersOf = (clause: Clause): readonly Member[] => {
    const prefix = REF_GROUPS[clause.option];
    const pattern = clause.option === "--all" ? undefined : clause.value;
    return clause.selection?.names ?? [
      ...prefix ? matchingRefs(context.repo, prefix, pattern, excludes.get(clause)!) : [],
      ...(OBJECT_GROUPS[clause.option]?.(context) ?? []).filter(({ name }) =>
        !excludes.get(clause)?.some((glob) => prefix && matchesGlob(glob, name))
      ),
    ];
  };

  // Every second run is negated.
  return splitAfter(clauses, ({ option }) => option === "--not").flatMap((run, at) =>
    run.flatMap(membersOf).map(({ name, id, negative = false }) => ({
      name,
      id,
      negative: negative !== (at % 2 === 1),
    }))
  );
}

function refuseRevision(word: ByteString): never {
  return decline("not_found", `bad revision '${word}'`);
}

/** Resolves the operands. The `tail` has the words from the first that is not a revision. */
function resolveClauses(
  context: Context,
  args: readonly ByteString[],
  syntax: RevSyntax,
): { clauses: Clause[]; tail: ByteString[] } {
  const lenient = args.includes("--ignore-missing");
  const select = (word: ByteString) => selectRevisions(context, word, lenient);
  const isUnknown = ({ option, selection }: Clause) => option === "" && !selection && !lenient;

  const typed = clausesOf(args, syntax);
  const end = typed.findIndex((clause) => {
    if (clause.option === "") clause.selection = select(clause.words[0]!);
    return isUnknown(clause);
  });

  // Without `--`, the boundary is a guess, which the files must bear out.
  const isGuess = !args.includes("--");
  const tail = isGuess && end >= 0 ? typed.splice(end).flatMap(({ words }) => words) : [];
  for (const { words, selection } of isGuess && !syntax.onlyRevisions ? typed : []) {
    if (selection) refuseFileName(context, words[0]!.replace(/^\^/, ""));
  }
  for (const word of tail) if (!word.startsWith("-")) requireFileName(context, word);

  const clauses = typed.flatMap((clause) =>
    syntax.stdin && clause.option === "--stdin" ? inputClauses(context, select) : clause
  );
  const unknown = clauses.find(isUnknown);
  return unknown ? refuseRevision(unknown.words[0]!) : { clauses, tail };
}

/** Takes revisions and paths from arguments; options stay in `rest`. */
export function parseRevs(
  context: Context,
  args: readonly ByteString[],
  options: RevSyntax = {},
): RevArguments {
  const { clauses, tail } = resolveClauses(context, args, options);
  const clausesNamed = (name: string) => clauses.filter(({ option }) => option === name);
  const all = clauses.some(({ option, selection }) =>
    MAY_SELECT_NOTHING.includes(option) || selection?.names.length === 0
  );
  const fallback = clausesNamed("--default")
    .map(({ value }) => value ?? die("The option --default needs a value")).at(-1);

  let names = evaluate(context, clauses);
  if (fallback !== undefined && names.length === 0 && !all) {
    const selection = selectRevisions(context, fallback, false) ?? refuseRevision(fallback);
    clauses.push({ words: [fallback], option: "", selection });
    names = evaluate(context, clauses);
  }

  const isForCaller = ({ option, words }: Clause) =>
    option === "--bisect"
      ? options.keepsBisect
      : option !== "" && !REVISION_OPTIONS.has(option) && words[0] !== "--end-of-options";
  return {
    include: names.filter(({ negative }) => !negative).map(({ id, name }) => ({ id, name })),
    exclude: names.filter(({ negative }) => negative).map(({ id }) => id),
    symmetric: clauses.findLast(({ selection }) => selection?.symmetric)?.selection?.symmetric,
    paths: clausesNamed("--").flatMap(({ words }) => words.slice(1))
      .concat(tail.filter((word) => !word.startsWith("-"))),
    rest: clauses.filter(isForCaller).flatMap(({ words }) => words)
      .concat(tail.filter((word) => word.startsWith("-"))),
    dashes: args.includes("--"),
    names,
    all,
  };
}

/** The refs below `prefix` that match `pattern`, if there is one, and none of `excludes`. */
function matchingRefs(
  { refs }: Repository,
  prefix: ByteString,
  pattern: ByteString | undefined,
  excludes: readonly ByteString[],
): { id: ObjectId; name: ByteString }[] {
  let glob = pattern;
  if (glob !== undefined) {
    if (!glob.startsWith("refs/")) glob = prefix + glob;
    if (!hasWildcard(glob)) glob = `${glob.replace(/\/$/, "")}/*`;
  }

  return refs.list(glob === undefined ? prefix : "refs/").filter(({ name, broken }) =>
    !broken && (glob === undefined || matchesGlob(glob, name)) &&
    !excludes.some((one) => matchesGlob(one, name) || matchesGlob(prefix + one, name))
  );
}

/** The refs of the commits that a bisection has marked as bad or good. */
function bisectionRefs(context: Context): { id: ObjectId; name: ByteString; isGood: boolean }[] {
  const terms = readTextIfAny(context.gitPath("BISECT_TERMS")) ?? "bad\ngood";
  const [bad, good] = terms.split("\n");
  return context.repo.refs.list("refs/bisect/")
    .map(({ id, name }) => ({ id, name, isGood: name.startsWith(`refs/bisect/${good}-`) }))
    .filter(({ name, isGood }) => isGood || name === `refs/bisect/${bad}`);
}

function loggedCommits({ refs, objects }: Repository): ObjectId[] {
  return refs.logNames().flatMap((name) => refs.readLog(name) ?? []).map(({ newId }) => newId)
    .filter((id) => objects.has(id));
}

/** The pathspec of some arguments. */
export function makePathspec(
  context: Context,
  paths: readonly ByteString[],
  settings: Pick<PathspecSettings, "attributes" | "isFile"> = {},
): Pathspec {
  const truthy = (name: string): boolean => /^(1|true|yes|on)$/i.test(context.env.get(name) ?? "");
  if (truthy("GIT_GLOB_PATHSPECS") && truthy("GIT_NOGLOB_PATHSPECS") && paths.length > 0) {
    die("Cannot combine --glob-pathspecs with --noglob-pathspecs");
  }

  const typed = spellPaths(context.repo, context.prefix, paths);
  return new Pathspec(typed.paths, typed.prefix, context.repo.paths.workTree ?? "", {
    literal: truthy("GIT_LITERAL_PATHSPECS"),
    glob: truthy("GIT_GLOB_PATHSPECS"),
    noglob: truthy("GIT_NOGLOB_PATHSPECS"),
    icase: truthy("GIT_ICASE_PATHSPECS"),
    ...settings,
  });
}

/** Fails when a pathspec has matched nothing. */
export function refuseUnmatched(spec: Pathspec, advice = ""): void {
  const messages = spec.unmatched().map((path) =>
    `'${path}' did not match any file that is tracked`
  );
  if (messages.length === 0) return;
  throw new Exit(
    1,
    joinLines(messages.map((text) => `error: ${text}`)) + advice,
    new GitError("not_found", messages[0]!),
  );
}

/** `HEAD`, and the detached heads of the other worktrees, by name. */
function worktreeHeads({ repo }: Context): [ByteString, ObjectId][] {
  const own = repo.head();
  const heads: [ByteString, ObjectId][] = own === undefined ? [] : [["HEAD", own]];
  for (const { id, head, branch } of listWorktrees(repo)) {
    if (head === undefined || branch !== undefined || head === own) continue;
    heads.push([`${id === undefined ? "main-worktree" : `worktrees/${id}`}/HEAD`, head]);
  }
  return heads;
}

function ambiguous(argument: ByteString, reason: string): never {
  die(
    `'${argument}' ${reason}\nPut revisions before '--', and paths after it.`,
  );
}

/** Fails unless a word is a pattern, or the name of a file in the worktree. */
export function requireFileName(context: Context, path: ByteString): void {
  if (PATHSPEC_MAGIC.test(path) || hasWildcard(path) || lstat(context.fileArgument(path))) return;
  context.refuseMissingPath(path);
  context.failureReason = "not_found";
  ambiguous(path, "is an unknown revision, and no file has that name");
}

/** Fails if a revision that no `--` follows is also the name of a file in the worktree. */
export function refuseFileName(context: Context, name: ByteString): void {
  const { workTree, gitDir } = context.repo.paths;
  if (workTree === undefined || `${context.startDirectory}/`.startsWith(`${gitDir}/`)) return;
  if (lstat(context.fileArgument(name)) !== undefined) {
    ambiguous(name, "names a revision and a file");
  }
}

/** The blobs of the index, and the trees that it has cached. */
function indexedObjects(repository: Repository): { id: ObjectId; path: ByteString }[] {
  const { entries, cacheTree } = repository.readIndex();
  const out = entries.filter(({ mode }) => !isGitlinkMode(mode)).map(({ id, path }) => ({
    id,
    path,
  }));
  const pending = cacheTree === undefined ? [] : [{ tree: cacheTree, path: "" }];
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    const { tree, path } = next;
    if (tree.count >= 0) out.push({ id: tree.id, path });
    for (const [name, child] of [...tree.children].reverse()) {
      pending.push({ tree: child, path: joinPath(path, name) });
    }
  }
  return out;
}

/** The objects that one argument includes and excludes. */
type Selection = Pick<RevArguments, "names"> & Partial<Pick<RevArguments, "symmetric">>;
type Term = RevArguments["names"][number];

/** A notation of gitrevisions, "Specifying ranges". */
interface Notation {
  /** Its groups are the operands, of which an empty one means `HEAD`. */
  readonly syntax: RegExp;
  /** How an operand is looked up. */
  readonly operand: "commit" | "committish" | "stored";
  select(
    operands: [Term, ...Term[]],
    repo: Repository,
    argument: ByteString,
  ): Selection | undefined;
}

function excluded(term: Term): Term {
  return { ...term, negative: true };
}

function parentTerms({ objects }: Repository, { id }: Term, name: ByteString): Term[] {
  return readCommit(objects, id).parents.map((id) => ({ id, name, negative: false }));
}

/** An argument means the first notation whose operands all exist. */
const NOTATIONS: readonly Notation[] = [{
  syntax: /^(.+)\^@$/s,
  operand: "commit",
  select: ([child], repo, argument) => ({ names: parentTerms(repo, child, argument) }),
}, {
  syntax: /^(.+)\^!$/s,
  operand: "commit",
  select: ([child], repo, argument) => ({
    names: [...parentTerms(repo, child, argument).map(excluded), child],
  }),
}, {
  syntax: /^(.+)\^-\d*$/s,
  operand: "commit",
  select([child], repo, argument) {
    const number = Number(argument.split("-").at(-1) || 1);
    const parent = parentTerms(repo, child, argument)[number - 1];
    return parent && { names: [excluded(parent), child] };
  },
}, {
  syntax: /^(?!.*:\/)(?<left>.*?)\.{3}(?<right>.*)$/s,
  operand: "committish",
  select(sides, { objects }, name) {
    const [left, right] = sides.map(({ id }) => peelTo(objects, id, "commit"));
    if (left === undefined || right === undefined) return undefined;

    const bases = mergeBases(objects, left, [right]).map((id) => ({ id, name, negative: true }));
    return { names: [...bases, ...sides], symmetric: [left, right] };
  },
}, {
  syntax: /^(?!.*:\/|\.\.(?:\/|$))(?<from>.*?)\.\.(?<to>.*)$/s,
  operand: "committish",
  select: ([from, ...to]) => ({ names: [excluded(from), ...to] }),
}, {
  syntax: /^\^?([^^].*)$/s,
  operand: "stored",
  select: ([term], _, argument) => ({ names: [{ ...term, negative: argument !== term.name }] }),
}];

/** Resolves a name to an object that is there. A whole ID can be nothing else, so it must be. */
function storedObject(
  context: Context,
  name: ByteString,
  ignoresMissing: boolean,
): ObjectId | undefined {
  const { objects, algorithm } = context.repo;
  const id = context.tryRevision(name);
  if (id === undefined || id === algorithm.emptyTree || objects.has(id)) return id;

  // A file named by its path may be one that a partial clone has yet to fetch.
  if (name.includes(":") && objects.describe(id) !== undefined) return id;
  return ignoresMissing || name.length !== algorithm.hexSize
    ? undefined
    : decline("not_found", `Cannot find an object named '${name}'`);
}

function selectRevisions(
  context: Context,
  argument: ByteString,
  ignoresMissing: boolean,
): Selection | undefined {
  const lookups = {
    commit: (name: ByteString) => context.tryCommit(name),
    committish: (name: ByteString) => context.tryRevision(name, { prefer: "committish" }),
    stored: (name: ByteString) => storedObject(context, name, ignoresMissing),
  };

  for (const { syntax, operand, select } of NOTATIONS) {
    const names = syntax.exec(argument)?.slice(1).map((name) => name || "HEAD") ?? [];
    const [first, ...others] = names.map((name) => {
      const id = lookups[operand](name);
      return id === undefined ? undefined : { id, name, negative: false };
    });
    if (first !== undefined && others.every((term) => term !== undefined)) {
      return select([first, ...others], context.repo, argument);
    }
  }
  return undefined;
}
