/**
 * Revisions, ranges and pathspecs as users write them.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { joinPath, lstat, readTextIfAny } from "../_files.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { type Context, decline, die, Exit } from "./context.ts";
import { GitError } from "../errors.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { Pathspec, type PathspecSettings } from "../pathspec.ts";
import type { Repository } from "../repository.ts";
import { hasWildcard, wildmatch } from "../wildmatch.ts";
import { listWorktrees } from "../worktree_list.ts";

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
  /** Whether refs were asked for as a group, even one that is empty. */
  all: boolean;
}

/** Takes revisions and paths from arguments; options stay in `rest`. */
export function parseRevs(
  context: Context,
  args: readonly ByteString[],
  options: {
    takesValue?: ReadonlySet<string>;
    stdin?: boolean;
    keepsBisect?: boolean;
    onlyRevisions?: boolean;
  } = {},
): RevArguments {
  const out: RevArguments = {
    include: [],
    exclude: [],
    symmetric: undefined,
    paths: [],
    rest: [],
    dashes: args.includes("--"),
    names: [],
    all: false,
  };
  const { repo } = context;
  const lenient = args.includes("--ignore-missing");
  let not = false;
  let fallback: ByteString | undefined;
  let excludes: ByteString[] = [];
  const add = (id: ObjectId, name: ByteString, negative: boolean): void => {
    out.names.push({ name, id, negative: negative !== not });
    if (negative !== not) out.exclude.push(id);
    else out.include.push({ id, name });
  };
  const addRefs = (prefix: ByteString, pattern?: ByteString): void => {
    out.all = true;
    for (const { id, name } of matchingRefs(repo, prefix, pattern, excludes)) add(id, name, false);
    excludes = [];
  };
  const revision = (argument: ByteString): boolean => {
    const selection = selectRevisions(context, argument, lenient);
    for (const { id, name, negative } of selection?.names ?? []) add(id, name, negative);
    out.symmetric = selection?.symmetric ?? out.symmetric;
    return selection !== undefined;
  };
  for (let i = 0; i < args.length; i++) {
    const argument = args[i]!;
    if (argument === "--") {
      out.paths.push(...args.slice(i + 1));
      break;
    }
    if (argument.startsWith("-") && argument !== "-") {
      const equals = argument.indexOf("=");
      const name = equals < 0 ? argument : argument.slice(0, equals);
      const value = equals < 0 ? undefined : argument.slice(equals + 1);
      if (name === "--all") {
        addRefs("refs/");
        for (const [label, id] of worktreeHeads(context)) add(id, label, false);
      } else if (name === "--branches") addRefs("refs/heads/", value);
      else if (name === "--tags") addRefs("refs/tags/", value);
      else if (name === "--remotes") addRefs("refs/remotes/", value);
      else if (name === "--glob") addRefs("refs/", value ?? args[++i]);
      else if (name === "--exclude") excludes.push(value ?? args[++i] ?? "");
      else if (name === "--not") not = !not;
      else if (name === "--reflog") { for (const id of loggedCommits(repo)) add(id, "", false); }
      else if (name === "--indexed-objects") {
        out.all = true;
        for (const { id, path } of indexedObjects(repo)) add(id, `:0:${path}`, false);
      } else if (name === "--bisect") {
        for (const { id, name, isGood } of bisectionRefs(context)) add(id, name, isGood);
        if (options.keepsBisect) out.rest.push(argument);
      } else if (name === "--default") {
        fallback = value ?? args[++i] ?? die("The option --default needs a value");
      } else if (name === "--ignore-missing") out.all = true;
      else if (name === "--stdin" && options.stdin) {
        let paths = false;
        for (const line of context.stdinLines()) {
          if (line === "") continue;
          if (line === "--") paths = true;
          else if (paths) out.paths.push(line);
          else if (line === "--not") not = !not;
          else if (!revision(line) && !lenient) decline("not_found", `bad revision '${line}'`);
        }
      } else if (argument === "--end-of-options") continue;
      else {
        out.rest.push(argument);
        if (options.takesValue?.has(argument) && i + 1 < args.length) out.rest.push(args[++i]!);
      }
      continue;
    }
    if (revision(argument)) {
      if (!out.dashes && !options.onlyRevisions) {
        refuseFileName(context, argument.replace(/^\^/, ""));
      }
      continue;
    }
    if (lenient) continue;
    if (out.dashes) decline("not_found", `bad revision '${argument}'`);
    // The first argument that is not a revision begins the paths.
    takePaths(context, args.slice(i), out);
    break;
  }

  if (fallback !== undefined && out.names.length === 0 && !out.all && !revision(fallback)) {
    decline("not_found", `bad revision '${fallback}'`);
  }
  return out;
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
    !broken && (glob === undefined || wildmatch(glob, name)) &&
    !excludes.some((one) => wildmatch(one, name) || wildmatch(prefix + one, name))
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

function takePaths(context: Context, args: readonly ByteString[], out: RevArguments): void {
  for (const path of args) {
    if (path.startsWith("-")) {
      out.rest.push(path);
      continue;
    }
    requireFileName(context, path);
    out.paths.push(path);
  }
}

function loggedCommits({ refs, objects }: Repository): ObjectId[] {
  return refs.logNames().flatMap((name) => refs.readLog(name) ?? []).map(({ newId }) => newId)
    .filter((id) => objects.has(id));
}

/** The pathspec of some arguments. */
export function makePathspec(
  context: Context,
  paths: readonly ByteString[],
  settings: Pick<PathspecSettings, "attributes"> = {},
): Pathspec {
  const truthy = (name: string): boolean => /^(1|true|yes|on)$/i.test(context.env.get(name) ?? "");
  if (truthy("GIT_GLOB_PATHSPECS") && truthy("GIT_NOGLOB_PATHSPECS") && paths.length > 0) {
    die("Cannot combine --glob-pathspecs with --noglob-pathspecs");
  }
  return new Pathspec(paths, context.prefix, context.repo.paths.workTree ?? "", {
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
