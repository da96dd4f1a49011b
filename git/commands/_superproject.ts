/**
 * A repository as `git submodule` sees it, and the cloning and updating of its submodules.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { runChild, shellCommand } from "../system/program.ts";
import { parseBool, writeSettings } from "../config.ts";
import type { IndexEntry } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { relativeToPrefix } from "../text/quote.ts";
import { OTHER_REPOSITORY, Repository } from "../repository.ts";
import { submoduleHead } from "../worktree/status.ts";
import {
  isActiveSubmodule,
  isPopulated,
  openSubmodule,
  readSubmodules,
  resolveSubmoduleUrl,
  reviveSubmodule,
  type Submodule,
  submoduleGitDir,
  submoduleSetting,
  submoduleWorktree,
} from "../worktree/submodules.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import { nested, type NestedOptions, type Outcome, succeeds } from "../verbs/nested.ts";
import { makePathspec, refuseUnmatched } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import type { Options } from "../verbs/option_parser.ts";

/** A submodule that the index records. */
export interface Gitlink {
  entry: IndexEntry;
  module: Submodule | undefined;
  /** Its path as the user sees it. */
  shown: ByteString;
}

const MAX_DEPTH = 32;
/** A repository chose these URLs, not the user. */
const NOT_FROM_USER = { GIT_PROTOCOL_FROM_USER: "0" };
const STRATEGIES: Readonly<Record<string, { done: string; verb: string }>> = {
  checkout: { done: "checked out", verb: "checkout" },
  rebase: { done: "rebased into", verb: "rebase" },
  merge: { done: "merged in", verb: "merge" },
};

/** A repository with submodules; itself one, in a recursion. */
export class Superproject {
  readonly cli: Cli;
  readonly o: Options;
  /** The paths of the submodules above it. */
  readonly #above: readonly ByteString[];
  repo: Repository;

  constructor(cli: Cli, o: Options, repo: Repository, above: readonly ByteString[] = []) {
    this.cli = cli;
    this.o = o;
    this.repo = repo;
    this.#above = above;
  }

  get configFile(): ByteString {
    return `${this.repo.paths.commonDir}/config`;
  }

  /** Changes its settings. */
  configure(settings: Record<ByteString, ByteString>): void {
    writeSettings(this.configFile, settings);
    this.repo.close();
    this.repo = Repository.at(this.repo.paths, {
      environment: this.repo.environment,
      fsync: this.repo.fsync,
    });
  }

  [Symbol.dispose](): void {
    this.repo.close();
  }

  /** Prints a line unless `--quiet`. */
  say(line: ByteString, stream: "out" | "err" = "out"): void {
    if (!this.o.flag("quiet")) this.cli[stream](`${line}\n`);
  }

  /** The submodules that pathspecs name; all for none. */
  list(paths: readonly ByteString[]): Gitlink[] {
    const spec = makePathspec(this.cli, paths);
    const entries = this.repo.readIndex().entries.filter(({ path, mode }) =>
      spec.matches(path, true) && isGitlinkMode(mode)
    );
    refuseUnmatched(spec);
    const modules = readSubmodules(this.repo);
    return entries.filter(({ path }, i) => path !== entries[i - 1]?.path).map((entry) => ({
      entry,
      module: modules.get(entry.path),
      shown: relativeToPrefix([...this.#above, entry.path].join("/"), this.cli.prefix),
    }));
  }

  /** With `--recursive`, opens a submodule that is checked out as a superproject. */
  enter(path: ByteString): Superproject | undefined {
    if (!this.o.flag("recursive") || !isPopulated(this.repo, path)) return undefined;
    if (this.#above.length >= MAX_DEPTH) die(`submodules are nested more than ${MAX_DEPTH} deep`);
    return new Superproject(this.cli, this.o, openSubmodule(this.repo, path)!, [
      ...this.#above,
      path,
    ]);
  }

  /**
   * Yields the chosen submodules with their owners. With `--recursive`, each is followed by those
   * inside it.
   */
  *walk(
    paths: readonly ByteString[],
    isChosen: (owner: Repository, link: Gitlink) => boolean,
  ): Generator<[owner: Superproject, link: Gitlink]> {
    for (const link of this.list(paths)) {
      if (!isChosen(this.repo, link)) continue;
      yield [this, link];

      using inner = this.enter(link.entry.path);
      if (inner !== undefined) yield* inner.walk([], isChosen);
    }
  }

  /** Runs a command in a submodule. */
  git(path: ByteString, args: ByteString[], options?: NestedOptions): Promise<Outcome> {
    return nested(this.cli, args, {
      at: submoduleWorktree(this.repo, path),
      env: { ...NOT_FROM_USER, GIT_DIR: ".git" },
      ...options,
    });
  }
}

/** The `update` of `.gitmodules`, which may not be a command. */
function declaredStrategy(module: Submodule): ByteString | undefined {
  const strategy = module.declared("update");
  if (strategy === undefined || strategy === "none" || Object.hasOwn(STRATEGIES, strategy)) {
    return strategy;
  }
  die(`submodule.${module.name}.update in .gitmodules must be checkout, rebase, merge or none`);
}

/** Whether a submodule is declared, and the user wants it checked out. */
export function isWanted(owner: Repository, { module }: Gitlink): boolean {
  return module !== undefined && isActiveSubmodule(owner, module);
}

/** Splits submodules at the first that stops a command. Those before it are still dealt with. */
export function untilFirst(
  links: readonly Gitlink[],
  stops: (link: Gitlink) => boolean,
): [before: Gitlink[], stop: Gitlink | undefined] {
  const at = links.findIndex(stops);
  return at < 0 ? [[...links], undefined] : [links.slice(0, at), links[at]];
}

/** The URL to clone a submodule from: the user's, or else the declared one. */
function urlOf(owner: Repository, module: Submodule): ByteString | undefined {
  const declared = module.declared("url");
  return owner.config.get(`submodule.${module.name}.url`) ??
    (declared && resolveSubmoduleUrl(owner, declared));
}

function lacksUrl({ shown }: Gitlink): never {
  die(`Cannot find the URL of the submodule '${shown}'; add it to .gitmodules`);
}

/** The settings that a submodule has once it is registered. */
function registrationOf(owner: Repository, module: Submodule): [ByteString, ByteString][] {
  const strategy = declaredStrategy(module);
  const values = {
    active: isActiveSubmodule(owner, module) ? undefined : "true",
    url: urlOf(owner, module),
    update: strategy && submoduleSetting(owner, module, "update"),
  };
  return Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [[`submodule.${module.name}.${name}`, value]]
  );
}

/** Registers submodules, by writing the settings that they lack all at once. */
export function initSubmodules(top: Superproject, paths: ByteString[]): void {
  const { repo, repo: { config } } = top;
  const takesAll = paths.length > 0 || !config.has("submodule.active");
  const links = top.list(paths).filter((link) => takesAll || isWanted(repo, link));
  const [known, unknown] = untilFirst(
    links,
    ({ module }) => !module || urlOf(repo, module) === undefined,
  );

  const news = new Map(
    known.flatMap(({ module }) => registrationOf(repo, module!)).filter(([key, value]) =>
      config.get(key) !== value
    ),
  );
  if (news.size > 0) top.configure(Object.fromEntries(news));

  for (const { module, shown } of known) {
    const url = news.get(`submodule.${module!.name}.url`);
    if (url) {
      top.say(`Registered the submodule '${module!.name}' at '${shown}', from ${url}`, "err");
    }
  }
  if (unknown !== undefined) lacksUrl(unknown);
}

/** The options that git-submodule(1) shares with git-clone(1). */
const CLONE_OPTIONS = [
  "depth",
  "dissociate",
  "filter",
  "progress",
  "quiet",
  "reference",
  "single-branch",
];

/** Gives a submodule its repository, without files: a clone, or the one it had before. */
export async function obtainRepository(
  { cli, o, repo }: Superproject,
  name: ByteString,
  path: ByteString,
  url: ByteString,
  shallow = false,
): Promise<void> {
  const folder = submoduleWorktree(repo, path);
  const attach = () => reviveSubmodule(repo, { name, path });
  if (attach()) return;

  const defaults = [
    `--separate-git-dir=${submoduleGitDir(repo, name)}`,
    "-n",
    "--no-single-branch",
  ];
  if (shallow) defaults.push("--depth=1");
  const command = ["clone", ...defaults, ...o.forward(...CLONE_OPTIONS), "--", url, folder];
  const isCloned = await succeeds(cli, command, { at: repo.paths.workTree, env: NOT_FROM_USER });
  if (!isCloned || !attach()) die(`clone of '${url}' into submodule path '${folder}' failed`, 1);
}

/** A commit that a submodule should be at, and how to get it. */
interface Goal {
  /** The arguments of the fetches to try, for as long as the commit is not at hand. */
  readonly fetches: readonly ByteString[][];
  readonly isAtHand: () => boolean;
  readonly commit: () => ObjectId;
  /** The message if the last fetch fails. */
  readonly failure: ByteString;
}

function recordedGoal(inner: Repository, { entry: { id }, shown }: Gitlink): Goal {
  return {
    fetches: [[], [defaultRemoteName(inner), id]],
    isAtHand: () => inner.objects.has(id),
    commit: () => id,
    failure: `Fetched in submodule path '${shown}', but it did not contain ${id}. ` +
      "Direct fetching of that commit failed. Check that it was pushed.",
  };
}

/** The tip of a remote's branch, where `.` stands for the name of the owner's branch. */
function remoteGoal(inner: Repository, { module, shown }: Gitlink, owner: Repository): Goal {
  const branch = (submoduleSetting(owner, module, "branch") ?? "HEAD").replace(
    /^\.$/,
    () =>
      currentBranch(owner) ??
        die(`The submodule '${shown}' follows this repository's branch, but HEAD is detached`),
  );
  const ref = `refs/remotes/${defaultRemoteName(inner)}/${branch}`;

  return {
    fetches: [[]],
    isAtHand: () => false,
    commit: () => inner.refs.id(ref) ?? die(`The submodule '${shown}' has no ${ref}`),
    failure: `Cannot fetch the submodule '${shown}'`,
  };
}

/** The commit that a submodule should be at, fetched if need be. */
async function obtainCommit(top: Superproject, link: Gitlink): Promise<ObjectId> {
  const { o, repo } = top;
  using inner = openSubmodule(repo, link.entry.path)!;
  const goal = o.flag("remote") ? remoteGoal(inner, link, repo) : recordedGoal(inner, link);

  const untried = o.flag("no-fetch") ? [] : [...goal.fetches];
  while (untried.length > 0 && !goal.isAtHand()) {
    const args = ["fetch", ...o.forward("quiet", "depth"), ...untried.shift()!];
    const { code } = await top.git(link.entry.path, args);
    if (code !== 0 && untried.length === 0) die(goal.failure);
  }
  return goal.commit();
}

/** A way to bring a submodule to a commit. */
interface Move {
  readonly attempt: () => number | Promise<number>;
  readonly success: ByteString;
  readonly failure: ByteString;
  /** Whether the other submodules are still updated after a failure. */
  readonly mayFail: boolean;
}

function moveByShell(top: Superproject, { entry, shown }: Gitlink, command: ByteString): Move {
  return {
    attempt() {
      const cwd = submoduleWorktree(top.repo, entry.path);
      top.cli.flush();
      return runChild(shellCommand(command), { cwd, env: OTHER_REPOSITORY, inherit: true });
    },
    success: `Updated the submodule '${shown}' with '${command}'`,
    failure: `Cannot update the submodule '${shown}': '${command}' failed`,
    mayFail: false,
  };
}

function moveByGit(
  top: Superproject,
  { entry: { path }, shown }: Gitlink,
  strategy: ByteString,
  id: ObjectId,
  fresh: boolean,
): Move {
  if (!Object.hasOwn(STRATEGIES, strategy)) {
    die(
      `The submodule '${path}' has the unknown update mode '${strategy}'; use checkout, ` +
        "rebase, merge or none",
    );
  }

  const { verb, done } = STRATEGIES[fresh ? "checkout" : strategy]!;
  const options = verb === "checkout"
    ? [fresh || top.o.flag("force") ? "-qf" : "-q", "--no-recurse-submodules"]
    : top.o.forward("quiet");
  return {
    attempt: async () => (await top.git(path, [verb, ...options, id])).code,
    success: `Submodule path '${shown}': ${done} '${id}'`,
    failure: `Cannot ${verb} ${id} in the submodule '${shown}'`,
    mayFail: verb === "checkout",
  };
}

async function moveSubmodule(
  top: Superproject,
  link: Gitlink,
  strategy: ByteString,
  fresh: boolean,
): Promise<boolean> {
  const id = await obtainCommit(top, link);
  const folder = submoduleWorktree(top.repo, link.entry.path);
  if (!fresh && !top.o.flag("force") && submoduleHead(folder) === id) return true;

  const move = strategy.startsWith("!")
    ? moveByShell(top, link, `${strategy.slice(1)} ${id}`)
    : moveByGit(top, link, strategy, id, fresh);
  const moved = await move.attempt() === 0;
  if (moved) top.say(move.success);
  else if (move.mayFail) top.cli.err(`fatal: ${move.failure}\n`);
  else die(move.failure);
  return moved;
}

/** The decision about one submodule in an update. */
interface Job {
  readonly link: Gitlink;
  readonly strategy: ByteString;
  /** The reasons to leave it alone, each with whether the user hears of it. */
  readonly excuses: readonly { text: string; isTold: boolean }[];
}

function jobFor({ o, repo }: Superproject, link: Gitlink, isNamed: boolean): Job {
  const { module, entry } = link;
  const strategy = o.lastOf("checkout", "merge", "rebase") ??
    (module && (repo.config.get(`submodule.${module.name}.update`) ?? declaredStrategy(module))) ??
    "checkout";

  const excuses = [
    { applies: !isWanted(repo, link), text: "needs --init", isTold: isNamed && !o.flag("quiet") },
    { applies: strategy === "none", text: "has the update mode 'none'", isTold: true },
    { applies: entry.stage > 0, text: "has a conflict", isTold: true },
  ];
  return { link, strategy, excuses: excuses.filter(({ applies }) => applies) };
}

/** Brings a submodule, and those inside it, to their commits. Returns whether that worked. */
async function carryOut(top: Superproject, { link, strategy }: Job): Promise<boolean> {
  const module = link.module!;
  const isNew = !isPopulated(top.repo, module.path);
  if (isNew) {
    const isShallow = !top.o.negated("recommend-shallow") &&
      parseBool(module.declared("shallow") ?? "");
    await obtainRepository(
      top,
      module.name,
      module.path,
      urlOf(top.repo, module) ?? lacksUrl(link),
      isShallow,
    );
  }
  if (!await moveSubmodule(top, link, strategy, isNew)) return false;

  using inner = top.enter(module.path);
  if (inner !== undefined) await bringUpToDate(inner, []);
  return true;
}

/** Clones the submodules that are missing and brings each to its commit. */
export async function bringUpToDate(top: Superproject, paths: ByteString[]): Promise<void> {
  if (top.o.flag("init")) initSubmodules(top, paths);
  const jobs = top.list(paths).map((link) => jobFor(top, link, paths.length > 0));

  for (const { link, excuses } of jobs) {
    const why = excuses.flatMap(({ text, isTold }) => isTold ? text : []).join(" and ");
    if (why !== "") top.cli.err(`Leaving out the submodule '${link.shown}', which ${why}\n`);
  }

  const results: boolean[] = [];
  for (const job of jobs.filter(({ excuses }) => excuses.length === 0)) {
    results.push(await carryOut(top, job));
  }
  if (results.includes(false)) throw new Exit(1);
}
