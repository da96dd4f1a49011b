/**
 * Names for objects (gitrevisions): ids and their prefixes, refs, `@{…}`, `^`, `~`, `:path`.
 *
 * @module
 */
import type { ByteString } from "./_bytes.ts";
import { findEntry } from "./history/tree_walk.ts";
import { approximateDate, currentTime, formatDate } from "./text/date.ts";
import { followingLinks, GitError, unlessFailing } from "./errors.ts";
import { shallowCommits } from "./merge_base.ts";
import type { ObjectId, ObjectType } from "./objects/hash_algorithm.ts";
import {
  mustPeel,
  type ObjectStore,
  peelTo,
  readCommit,
  readTyped,
} from "./objects/object_store.ts";
import { isGitlinkMode, isObjectType, parseSignature } from "./objects/objects.ts";
import { PosixRegex } from "./posix_regex.ts";
import { expandRule, isRefName, REF_RULES } from "./refs/ref_name.ts";
import { mapRef, parseRefspec } from "./refs/refspec.ts";
import type { Repository } from "./repository.ts";
import { walkCommits } from "./rev_list.ts";

/** A name that could be a prefix of several objects. */
export class AmbiguousIdError extends GitError {
  /** The objects it could mean. */
  readonly candidates: readonly ObjectId[];
  /** Reports a prefix. */
  constructor(prefix: string, candidates: readonly ObjectId[]) {
    super("conflict", `Several objects begin with ${prefix}; give more digits`);
    this.candidates = candidates;
  }
}

/**
 * Options of {@linkcode resolveRevision}.
 *
 * @category History
 */
export interface RevisionOptions {
  /** Prefer objects of this kind when a prefix is ambiguous. @default {none} */
  prefer?: "commit" | "committish" | "tree" | "treeish" | "blob" | "tag";
  /** Path of the current directory below the worktree, for `:./x`. @default {none} */
  prefix?: ByteString;
  /** Receives warnings. @default {none} */
  warn?: (message: ByteString) => void;
}

/** Finds the ref a short name means. */
export function refsCalled(
  repository: Repository,
  short: ByteString,
): { name: ByteString; id: ObjectId }[] {
  const out: { name: ByteString; id: ObjectId }[] = [];
  for (const rule of REF_RULES) {
    const name = expandRule(rule, short);
    if (!isRefName(name, { oneLevel: true })) continue;
    const id = repository.refs.id(name);
    if (id !== undefined) out.push({ name, id });
  }
  return out;
}

/** The suffixes that lead from a branch to another ref. */
const BRANCH_LINKS = new Map([
  ["@{push}", pushTarget],
  ["@{u}", trackingRef],
  ["@{upstream}", trackingRef],
]);

/** Replaces `@`, `@{-n}` and `@{upstream}` at the start of a branch name. */
export function spellOutBranch(repository: Repository, name: ByteString): ByteString {
  const text = name.replace(
    /^@(?:\{-(\d+)\}|$)/,
    (typed, count) => count ? previousBranch(repository, Number(count)) ?? typed : "HEAD",
  );

  // The name is a path through branches: a start, and any number of links to follow from it.
  const words = text.split(/(?=@\{)/);
  const links = words.map((word) => BRANCH_LINKS.get(word.toLowerCase()));
  const startLength = links.lastIndexOf(undefined) + 1;
  const start = words.slice(0, startLength).join("");
  if (start === text || /^@\{-\d+\}/.test(start)) return text;

  return links.slice(startLength).reduce(
    (branch, follow) => branch && follow!(repository, branch)?.replace(/^refs\/heads\//, ""),
    /^@?$/.test(start) ? currentBranch(repository) : start,
  ) ?? text;
}

/** The branch that `HEAD` names, short. */
export function currentBranch(repository: Repository): ByteString | undefined {
  const head = repository.headBranch();
  return head?.startsWith("refs/heads/") ? head.slice(11) : undefined;
}

/** The n-th branch that was checked out before, from `HEAD`'s reflog. */
export function previousBranch(repository: Repository, n: number): ByteString | undefined {
  const log = repository.refs.readLog("HEAD") ?? [];
  for (let i = log.length - 1; i >= 0; i--) {
    const match = /^checkout: moving from ([^ ]+) to [^ ]+/.exec(log[i]!.message);
    if (match !== null && --n === 0) return match[1]!;
  }
  return undefined;
}

/** Applies a refspec to a ref; `undefined` when it does not match. */
export function mapRefspec(spec: ByteString, name: ByteString): ByteString | undefined {
  return mapRef(parseRefspec(spec, "push"), name);
}

/** Applies the first refspec that matches. */
function mapByAny(specs: readonly ByteString[], name: ByteString): ByteString | undefined {
  return specs.map((spec) => mapRefspec(spec, name)).find((mapped) => mapped !== undefined);
}

/** The ref that tracks what a branch merges from. */
export function trackingRef({ config }: Repository, branch: ByteString): ByteString | undefined {
  const remote = config.get(`branch.${branch}.remote`);
  const merge = config.get(`branch.${branch}.merge`);
  if (remote === undefined || merge === undefined) return undefined;
  return remote === "." ? merge : mapByAny(config.all(`remote.${remote}.fetch`), merge);
}

/** The remote that a branch is pushed to. */
export function pushRemote(repository: Repository, branch: ByteString | undefined): ByteString {
  const { config } = repository;
  return (branch === undefined ? undefined : config.get(`branch.${branch}.pushremote`)) ??
    config.get("remote.pushdefault") ??
    (branch === undefined ? undefined : config.get(`branch.${branch}.remote`)) ?? "origin";
}

/** The tracking ref of what a push of a branch would update. */
export function pushTarget(repository: Repository, branch: ByteString): ByteString | undefined {
  const { config } = repository;
  const remote = pushRemote(repository, branch);
  const ref = `refs/heads/${branch}`;
  const specs = config.all(`remote.${remote}.push`).map((spec) =>
    spec.includes(":") ? spec : `${spec}:${spec}`
  );
  const destination = mapByAny(specs, ref);
  const mode = destination === undefined ? config.get("push.default") ?? "simple" : "current";

  // A mode goes by the name, by the upstream, by both or by neither. There must be one answer.
  const usesName = !["nothing", "tracking", "upstream"].includes(mode);
  const usesUpstream = ["tracking", "upstream"].includes(mode) ||
    (mode === "simple" && config.get(`branch.${branch}.remote`) === remote);
  const answers = new Set([
    ...usesName ? [mapByAny(config.all(`remote.${remote}.fetch`), destination ?? ref)] : [],
    ...usesUpstream ? [trackingRef(repository, branch)] : [],
  ]);
  return answers.size === 1 ? [...answers][0] : undefined;
}

const KIND_OF: Record<string, ObjectType[]> = {
  commit: ["commit"],
  committish: ["commit", "tag"],
  tree: ["tree"],
  treeish: ["commit", "tree", "tag"],
  blob: ["blob"],
  tag: ["tag"],
};

function byPrefix(
  repository: Repository,
  prefix: string,
  prefer: string | undefined,
): ObjectId | undefined {
  const low = prefix.toLowerCase();
  let found = repository.objects.withPrefix(low, 5000);
  if (found.length > 1 && prefer !== undefined) {
    const kinds = KIND_OF[prefer]!;
    const fitting = found.filter((id) => {
      const type = repository.objects.describe(id)?.type;
      if (type === "tag" && (prefer === "committish" || prefer === "treeish")) {
        return peelTo(repository.objects, id, prefer === "committish" ? "commit" : "tree") !==
          undefined;
      }
      return type !== undefined && kinds.includes(type);
    });
    if (fitting.length > 0) found = fitting;
  }
  if (found.length > 1) {
    throw new AmbiguousIdError(prefix, repository.objects.withPrefix(low, 5000));
  }
  return found[0];
}

/** A value that a ref has had. */
interface Period {
  readonly id: ObjectId;
  /** When it began, in seconds. */
  readonly since: number;
  /** Why it may be the wrong answer for a date. */
  readonly doubt?: ByteString | undefined;
  /** Whether it is a guess for a time that the log does not cover. `@{n}` does not count it. */
  readonly isGuess?: boolean;
}

/** Divides all time among the values of a ref, newest first. */
function timelineOf({ refs, algorithm }: Repository, name: ByteString): Period[] {
  const log = refs.readLog(name) ?? [];
  const present = refs.id(name);
  // An empty log still has `@{0}`, but covers no date.
  if (log.length === 0) return present === undefined ? [] : [{ id: present, since: Infinity }];

  return log.flatMap(({ oldId, newId, who }, at) => {
    const { time, zone } = parseSignature(who);
    const date = () => formatDate(time, zone, { type: "rfc" });
    const finalId = log[at + 1]?.oldId ?? present ?? newId;
    const isComplete = finalId === newId || finalId === algorithm.zero;
    const doubt = isComplete ? undefined : `lacks entries after ${date()}`;

    const periods: Period[] = at === log.length - 1 && !isComplete
      ? [{ id: newId, since: time }, { id: finalId, since: time + 1, doubt, isGuess: true }]
      : [{ id: newId, since: time, doubt }];
    if (at > 0) return periods;

    const isGuess = oldId === algorithm.zero;
    const tooEarly = `begins at ${date()}, so its oldest entry is used`;
    return [
      { id: isGuess ? newId : oldId, since: -Infinity, doubt: tooEarly, isGuess },
      ...periods,
    ];
  }).reverse();
}

/** Resolves `name@{position}`, where the position is a count or a date. */
function formerValue(
  repository: Repository,
  name: ByteString,
  position: ByteString,
  { warn }: RevisionOptions,
): ObjectId | undefined {
  const { refs } = repository;
  const meanings = name === ""
    ? [repository.headBranch() ?? "HEAD"]
    : refsCalled(repository, name).map((ref) => ref.name);
  if (meanings.length === 0) return undefined;

  const targets = meanings.map((ref) => refs.resolve(ref)?.target ?? ref);
  const logged = [...meanings, ...targets].find((ref) => refs.hasLog(ref));
  const timeline = logged === undefined ? [] : timelineOf(repository, logged);
  const recorded = timeline.filter(({ isGuess }) => !isGuess);

  const time = /^\d{1,8}$/.test(position)
    ? undefined
    : approximateDate(position, currentTime(repository.environment));
  const period = time === undefined
    ? recorded[Number(position)]
    : timeline.find(({ since }) => since <= time);

  const title = `The reflog of '${name || currentBranch(repository) || "HEAD"}'`;
  if (period === undefined) {
    const count = recorded.filter(({ since }) => Number.isFinite(since)).length;
    throw new GitError(
      "not_found",
      `${title} ${count === 0 ? "is empty" : `ends after ${count} entries`}`,
    );
  }
  if (time !== undefined && period.doubt !== undefined) warn?.(`${title} ${period.doubt}`);
  return period.id;
}

/** Says why a branch has no `@{push}` or `@{upstream}`. */
function whyUntracked(
  { config, refs }: Repository,
  branch: ByteString | undefined,
  isPush: boolean,
): ByteString {
  const subject = branch === undefined ? "A detached HEAD" : `The branch '${branch}'`;
  const settings = ["remote", "merge"].map((key) => `branch.${branch}.${key}`).filter((key) =>
    config.has(key)
  ).map((key) => `${key} is '${config.get(key)}'`);
  const facts = branch && !refs.id(`refs/heads/${branch}`) ? ["it does not exist"] : settings;
  return [
    `${subject} has no ${isPush ? "push destination" : "upstream"} that a local ref tracks`,
    ...facts,
  ].join("; ");
}

/** Applies `@{-n}`, `@{upstream}` or `@{push}`, each of which leads from one name to another. */
function redirect(repository: Repository, name: ByteString, word: string): ByteString | undefined {
  if (word.startsWith("-")) {
    return name === "" ? previousBranch(repository, -Number(word)) : undefined;
  }

  const isPush = word.toLowerCase() === "push";
  const branch = name === "" || name === "HEAD" ? currentBranch(repository) : name;
  const ref = branch && (isPush ? pushTarget : trackingRef)(repository, branch);
  if (!ref) {
    throw new GitError("invalid", whyUntracked(repository, branch, isPush), {
      reason: "not_found",
    });
  }
  return ref;
}

/** Hexadecimal digits, alone or at the end of what `git describe` prints. */
const DIGITS = /(?:^|(?<described>-g))(?<digits>[0-9a-fA-F]{4,})$/;

/** Resolves a name without operators. A ref hides an abbreviated ID, but not a whole one. */
function objectNamed(
  repository: Repository,
  name: ByteString,
  { prefer, warn }: RevisionOptions,
): ObjectId | undefined {
  const { digits, described } = DIGITS.exec(name)?.groups ?? {};
  const missingDigits = repository.algorithm.hexSize - (digits?.length ?? 0);
  if (digits === name && missingDigits === 0) return name.toLowerCase();

  const [ref, rival] = refsCalled(repository, name);
  if (rival !== undefined && repository.config.bool("core.warnambiguousrefs", true)) {
    warn?.(`Several refs are named '${name}'`);
  }
  if (ref !== undefined || digits === undefined || missingDigits < 0) return ref?.id;
  return byPrefix(repository, digits, described ? "commit" : prefer);
}

/** A step from one object to another. */
interface Operator {
  /** The kind of object that it expects, which settles an ambiguous prefix before it. */
  readonly expects: RevisionOptions["prefer"];
  apply(repository: Repository, id: ObjectId): ObjectId | undefined;
  /** The path that it looks up, if it does. */
  readonly path?: ByteString;
  /** Whether it goes past the end of a shallow clone, where objects may be absent. */
  leavesClone?(repository: Repository, id: ObjectId): boolean;
}

/** A revision, taken apart from left to right. */
interface Expression {
  readonly name: ByteString;
  readonly redirections: readonly string[];
  /** The place in the reflog. */
  readonly position: ByteString | undefined;
  readonly operators: readonly Operator[];
}

const OPERAND =
  /^(?<name>[^~^:]*?)(?=@\{|[~^:]|$)(?<redirections>(?:@\{(?:-\d+|u|upstream|push)\})*)(?:@\{(?<position>[^{}]*)\})?/i;
const OPERATOR =
  /:(?<path>.*)|\^\{(?<braced>(?:[^{}]|\{[^{}]*\})*)\}|(?<sign>[~^])(?<count>\d*)/gsy;
/** The forms without an operand. */
const COLON_FORM = /^:(?:\/(?<search>.*)|(?:(?<stage>[0-3]):)?(?<path>.*))$/s;

function peeling(type: ObjectType | "any"): Operator {
  const kinds = {
    any: undefined,
    blob: "blob",
    commit: "committish",
    tag: "tag",
    tree: "treeish",
  } as const;
  return { expects: kinds[type], apply: ({ objects }, id) => peelTo(objects, id, type) };
}

/** An operator that takes what an object peels to. */
function operatorOn(type: ObjectType, apply: Operator["apply"]): Operator {
  return {
    expects: peeling(type).expects,
    apply(repository, id) {
      const peeled = peelTo(repository.objects, id, type);
      return peeled && apply(repository, peeled);
    },
  };
}

/** Goes to the parent with a number, some times over. A shallow clone's oldest commit names one too. */
function ancestry(parent: number, generations: number): Operator {
  const { expects, apply } = operatorOn("commit", ({ objects }, start) => {
    let id: ObjectId | undefined = start;
    let isPastEnd = false;
    for (let left = generations; left > 0 && id !== undefined; left--) {
      if (isPastEnd && !objects.has(id)) {
        throw new GitError(
          "not_found",
          `The clone is shallow, and lacks ${id}. Fetch more history.`,
        );
      }
      isPastEnd ||= shallowCommits(objects).has(id);
      id = readCommit(objects, id).parents[parent - 1];
    }
    return id;
  });

  function leavesClone({ objects }: Repository, start: ObjectId): boolean {
    const ends = shallowCommits(objects);
    let id = ends.size > 0 ? peelTo(objects, start, "commit") : undefined;
    for (let left = generations; left > 0 && id !== undefined; left--) {
      if (ends.has(id)) return true;
      id = readCommit(objects, id).parents[parent - 1];
    }
    return false;
  }
  return { expects, apply, leavesClone };
}

function compileOperator({ groups }: RegExpMatchArray, prefix: ByteString): Operator | undefined {
  const { path, braced, sign, count } = groups!;
  if (path !== undefined) {
    const lookup = operatorOn(
      "tree",
      (repository, id) => findInTree(repository, id, relativeTo(path, prefix))?.id,
    );
    return { ...lookup, path };
  }
  if (braced === undefined) {
    const number = Number(count || 1);
    return sign === "^" && number > 0 ? ancestry(number, 1) : ancestry(1, number);
  }

  if (braced.startsWith("/")) {
    return operatorOn("commit", ({ objects }, id) => newestMatch(objects, [id], braced.slice(1)));
  }
  if (braced === "object") {
    return { expects: undefined, apply: ({ objects }, id) => objects.has(id) ? id : undefined };
  }
  return braced === "" || isObjectType(braced) ? peeling(braced || "any") : undefined;
}

/** Parses a revision without a look at the repository. */
function parseExpression(text: ByteString, prefix: ByteString): Expression | undefined {
  const operand = OPERAND.exec(text)!;
  const tail = text.slice(operand[0].length);
  const tokens = [...tail.matchAll(OPERATOR)];
  const operators = tokens.map((token) => compileOperator(token, prefix));
  const isWhole = operand[0] !== "" && tokens.map(([token]) => token).join("") === tail;
  if (!isWhole || !operators.every((operator) => operator !== undefined)) return undefined;

  const { name = "", redirections = "", position } = operand.groups!;
  return {
    name: name === "@" ? "HEAD" : name,
    redirections: redirections.match(/[-\w]+/g) ?? [],
    position,
    operators,
  };
}

function evaluate(
  repository: Repository,
  expression: Expression,
  options: RevisionOptions,
): ObjectId | undefined {
  const { redirections, position, operators } = expression;
  let name: ByteString | undefined = expression.name;
  for (const [at, word] of redirections.entries()) {
    // A redirection takes a branch's short name, but may give a full one.
    name = redirect(repository, at === 0 ? name : name.replace(/^refs\/heads\//, ""), word);
    if (name === undefined) return undefined;
  }

  const prefer = operators.find(({ expects }) => expects !== undefined)?.expects;
  const start = position === undefined
    ? objectNamed(repository, name, prefer === undefined ? options : { ...options, prefer })
    : formerValue(repository, name, position, options);
  return operators.reduce((id, { apply }) => id && apply(repository, id), start);
}

/**
 * Throws `GitError` ("corrupt") if a name leads through a damaged ref, or to a lost object. It returns
 * for a name that was never there, such as the id of an unknown object.
 */
export function throwIfDamaged(
  repository: Repository,
  text: ByteString,
  options: RevisionOptions = {},
): void {
  const { prefix = "" } = options;
  const expression = parseExpression(text, prefix);
  if (expression === undefined) return;

  const { name, position, operators } = expression;
  const refs = REF_RULES.map((rule) => expandRule(rule, name))
    // Files such as `config` are beside `HEAD`, but are not refs.
    .filter((ref) => isRefName(ref, { oneLevel: true }) && /^(refs\/|HEAD$)/.test(ref));
  const isRef = refs.some((ref) => repository.refs.resolve(ref)?.id !== undefined);

  const operand = { ...expression, operators: [] };
  let id = unlessFailing(() => evaluate(repository, operand, { prefix }));
  // The objects of a reflog's old entries may have been pruned.
  const isPromised = isRef && position === undefined;
  if (id === undefined || !(isPromised || repository.objects.has(id))) return;

  for (const { apply, expects, path, leavesClone } of operators) {
    const from: ObjectId = id;
    followingLinks([], () => mustPeel(repository.objects, from, expects === "treeish"));
    if (followingLinks([], () => leavesClone?.(repository, from))) return;

    id = followingLinks([], () => apply(repository, from));
    if (id === undefined) return;

    // The commit of a submodule is in another repository.
    const tree = path === undefined ? undefined : peelTo(repository.objects, from, "tree");
    const entry = tree && findInTree(repository, tree, relativeTo(path!, prefix));
    if (entry && isGitlinkMode(entry.mode)) return;
  }
  const end = id;
  followingLinks([], () => mustPeel(repository.objects, end));
}

/**
 * The object a name means, or `undefined`.
 *
 * Throws `GitError`: "conflict" for an ambiguous prefix, "not_found" past the end of a reflog or
 * past the parent of a shallow clone's oldest commit, and "corrupt" if the name leads through a
 * damaged ref or a lost object.
 *
 * @see {@linkcode Repository} for an example.
 *
 * @category History
 */
export function resolveRevision(
  repository: Repository,
  name: ByteString,
  options: RevisionOptions = {},
): ObjectId | undefined {
  const id = followingLinks([], () => findRevision(repository, name, options));
  if (id === undefined) throwIfDamaged(repository, name, options);
  return id;
}

/** Resolves a name as the command line does, where a damaged ref counts as absent. */
export function findRevision(
  repository: Repository,
  name: ByteString,
  options: RevisionOptions = {},
): ObjectId | undefined {
  const { prefix = "" } = options;
  const expression = parseExpression(name, prefix);
  if (expression !== undefined) return evaluate(repository, expression, options);

  const { search, stage = 0, path } = COLON_FORM.exec(name)?.groups ?? {};
  if (path !== undefined) {
    return repository.readIndex().get(relativeTo(path, prefix), Number(stage))?.id;
  }
  return search === undefined
    ? undefined
    : newestMatch(repository.objects, allTips(repository), search);
}

function allTips(repository: Repository): ObjectId[] {
  const ids = [repository.refs.id("HEAD"), ...repository.refs.list().map(({ id }) => id)];
  return ids.flatMap((id) => (id && peelTo(repository.objects, id, "commit")) ?? []);
}

/** Resolves `./x` and `../x` against a prefix; other paths are from the top. */
export function relativeTo(path: ByteString, prefix: ByteString): ByteString {
  if (!path.startsWith("./") && !path.startsWith("../")) {
    return path;
  }
  const parts: string[] = [];
  for (const part of (prefix + path).split("/")) {
    if (part === "" || part === ".") continue;
    if (part === "..") {
      if (parts.length === 0) {
        throw new GitError("invalid", `The path '${path}' is outside the working tree`);
      }
      parts.pop();
    } else parts.push(part);
  }
  return parts.join("/");
}

/** Finds a path in a tree; `undefined` when it is not there. */
export function findInTree(
  repository: { readonly objects: ObjectStore },
  tree: ObjectId,
  path: ByteString,
): { id: ObjectId; mode: number } | undefined {
  let at = { id: tree, mode: 0o40000 };
  for (const part of path.split("/")) {
    if (part === "") continue;
    if ((at.mode & 0o170000) !== 0o40000) return undefined;
    const { objects } = repository;
    if (at.id === objects.algorithm.emptyTree) return undefined;
    const entry = findEntry(readTyped(objects, at.id, "tree"), part, objects.algorithm);
    if (entry === undefined) return undefined;
    at = entry;
  }
  return at;
}

/** `!-` negates a search, `!!` stands for `!`, and any other leading `!` is reserved. */
const SEARCH = /^(?:(?<negation>!-)|!(?=!)|(?!!))(?<source>.*)$/s;

/** Finds the first commit in the log of some tips whose message fits a search. */
function newestMatch(
  store: ObjectStore,
  include: readonly ObjectId[],
  search: ByteString,
): ObjectId | undefined {
  const { negation, source } = SEARCH.exec(search)?.groups ?? {};
  const pattern = source !== undefined &&
    unlessFailing(() => new PosixRegex(source, { extended: true }));
  if (!pattern) return undefined;

  for (const { id } of walkCommits(store, { include })) {
    if (pattern.test(readCommit(store, id).message) === (negation === undefined)) return id;
  }
  return undefined;
}

/** The shortest prefix (at least `length` digits) that means only this object. */
export function abbreviate(
  repository: Pick<Repository, "objects" | "algorithm">,
  id: ObjectId,
  length: number,
): string {
  let n = Math.max(4, length);
  if (n >= repository.algorithm.hexSize) return id;
  const start = n;
  const others = repository.objects.withPrefix(id.slice(0, start), 100000);
  for (const other of others) {
    if (other === id) continue;
    let common = start;
    while (common < id.length && other[common] === id[common]) common++;
    if (common + 1 > n) n = common + 1;
  }
  return id.slice(0, n);
}

/** How long abbreviations are by default: `core.abbrev`, else by the number of objects. */
export function defaultAbbreviation(repository: Repository): number {
  const { algorithm: { hexSize }, config, objects } = repository;
  // By the birthday bound, each hexadecimal digit tells four times as many objects apart.
  const count = objects.packIndexes().reduce((sum, index) => sum + index.count, 0);
  const named = new Map([["auto", Math.max(7, count.toString(4).length)], ["false", hexSize], [
    "no",
    hexSize,
  ], ["off", hexSize]]);

  const setting = config.entry("core.abbrev")?.value ?? "auto";
  const digits = named.get(setting.toLowerCase()) ?? config.int("core.abbrev")!;
  if (digits >= 4 && digits <= hexSize) return digits;
  throw new GitError("invalid", `Cannot abbreviate IDs to ${digits} digits`);
}
