/**
 * A repository as `git submodule` sees it, and the cloning and updating of its submodules.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import type { ByteString } from "../_bytes.ts";
import { listDirectory, removeFile } from "../_files.ts";
import { holdsRepository } from "../_git_directory.ts";
import { runChild, shellCommand } from "../_program.ts";
import { parseBool, writeSettings } from "../config.ts";
import type { IndexEntry } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { relativeToPrefix } from "../quote.ts";
import { OTHER_REPOSITORY, Repository } from "../repository.ts";
import { submoduleHead } from "../status.ts";
import {
  connectSubmodule,
  isActiveSubmodule,
  isPopulated,
  openSubmodule,
  readSubmodules,
  resolveSubmoduleUrl,
  type Submodule,
  submoduleGitDir,
  submoduleSetting,
  submoduleWorktree,
} from "../submodules.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import { nested, type NestedOptions, type Outcome, succeeds } from "../verbs/nested.ts";
import { makePathspec, refuseUnmatched } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import type { Options } from "./_options.ts";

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

  /** With `--recursive`, does the same inside a submodule. */
  async recurse(
    path: ByteString,
    action: (inner: Superproject, paths: ByteString[]) => Promise<void>,
  ): Promise<void> {
    if (!this.o.flag("recursive") || !isPopulated(this.repo, path)) return;
    if (this.#above.length >= MAX_DEPTH) die(`submodules are nested more than ${MAX_DEPTH} deep`);
    using inner = new Superproject(this.cli, this.o, openSubmodule(this.repo, path)!, [
      ...this.#above,
      path,
    ]);
    await action(inner, []);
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

/** Copies the URLs of submodules into the settings. */
export function initSubmodules(top: Superproject, paths: ByteString[]): void {
  const onlyActive = paths.length === 0 && top.repo.config.has("submodule.active");
  for (const { module, shown } of top.list(paths)) {
    if (onlyActive && !(module && isActiveSubmodule(top.repo, module))) continue;
    const noUrl = `Cannot find the URL of the submodule '${shown}'; add it to .gitmodules`;
    if (module === undefined) die(noUrl);
    const key = `submodule.${module.name}`;
    const strategy = declaredStrategy(module);
    if (!isActiveSubmodule(top.repo, module)) top.configure({ [`${key}.active`]: "true" });
    if (!top.repo.config.has(`${key}.url`)) {
      const url = resolveSubmoduleUrl(top.repo, module.declared("url") ?? die(noUrl));
      top.configure({ [`${key}.url`]: url });
      top.say(`Registered the submodule '${module.name}' at '${shown}', from ${url}`, "err");
    }
    if (strategy !== undefined && !top.repo.config.has(`${key}.update`)) {
      top.configure({ [`${key}.update`]: strategy });
    }
  }
}

/** Gives a submodule its repository, without files: a clone, or the one it had before. */
export async function cloneSubmodule(
  { cli, o, repo }: Superproject,
  name: ByteString,
  path: ByteString,
  url: ByteString,
  shallow = false,
): Promise<void> {
  const workTree = submoduleWorktree(repo, path), gitDir = submoduleGitDir(repo, name);
  if (listDirectory(workTree).length > 0) {
    die(`Cannot clone into '${workTree}': it already exists and is not empty`, 1);
  }
  if (holdsRepository(gitDir)) removeFile(`${gitDir}/index`);
  else {
    const options = [
      ...(shallow ? ["--depth=1"] : []),
      ...o.forward(
        "quiet",
        "progress",
        "depth",
        "reference",
        "dissociate",
        "single-branch",
        "filter",
      ),
    ];
    const args = [
      "clone",
      "--no-checkout",
      "--no-single-branch",
      ...options,
      "--separate-git-dir",
      gitDir,
      "--",
      url,
      workTree,
    ];
    if (!await succeeds(cli, args, { at: repo.paths.workTree, env: NOT_FROM_USER })) {
      die(`clone of '${url}' into submodule path '${workTree}' failed`, 1);
    }
  }
  connectSubmodule(workTree, gitDir);
}

/** The commit that a submodule should be at, fetched if need be. */
async function obtainCommit(
  top: Superproject,
  { entry: { path, id }, module, shown }: Gitlink,
): Promise<ObjectId> {
  const { o } = top;
  using inner = openSubmodule(top.repo, path)!;
  const remote = defaultRemoteName(inner);
  const fetch = async (...args: ByteString[]) =>
    o.flag("no-fetch") ||
    (await top.git(path, ["fetch", ...o.forward("quiet", "depth"), ...args])).code === 0;
  if (o.flag("remote")) {
    let branch = submoduleSetting(top.repo, module, "branch") ?? "HEAD";
    if (branch === ".") {
      branch = currentBranch(top.repo) ??
        die(
          `Cannot update the submodule '${module!.name}': it follows this repository's ` +
            "branch, but HEAD is detached",
        );
    }
    if (!await fetch()) die(`Cannot fetch the submodule '${shown}'`);
    const ref = `refs/remotes/${remote}/${branch}`;
    return inner.refs.id(ref) ?? die(`The submodule '${shown}' has no ${ref}`);
  }
  if (!inner.objects.has(id)) await fetch();
  if (!inner.objects.has(id) && !await fetch(remote, id)) {
    die(
      `Fetched in submodule path '${shown}', but it did not contain ${id}. ` +
        "Direct fetching of that commit failed. Check that it was pushed.",
    );
  }
  return id;
}

async function moveSubmodule(
  top: Superproject,
  link: Gitlink,
  strategy: ByteString,
  fresh: boolean,
): Promise<boolean> {
  const { entry: { path }, shown } = link;
  const id = await obtainCommit(top, link);
  const cwd = submoduleWorktree(top.repo, path);
  const force = fresh || top.o.flag("force");
  if (!force && submoduleHead(cwd) === id) return true;
  if (strategy.startsWith("!")) {
    const command = `${strategy.slice(1)} ${id}`;
    top.cli.flush();
    if (runChild(shellCommand(command), { cwd, env: OTHER_REPOSITORY, inherit: true }) !== 0) {
      die(`Cannot update the submodule '${shown}': '${command}' failed`);
    }
    top.say(`Submodule path '${shown}': '${command}'`);
    return true;
  }
  if (!Object.hasOwn(STRATEGIES, strategy)) {
    die(
      `The submodule '${path}' has the unknown update mode '${strategy}'; use checkout, ` +
        "rebase, merge or none",
    );
  }
  const { verb, done } = STRATEGIES[fresh ? "checkout" : strategy]!;
  const options = verb === "checkout"
    ? [force ? "-qf" : "-q", "--no-recurse-submodules"]
    : top.o.forward("quiet");
  const moved = (await top.git(path, [verb, ...options, id])).code === 0;
  if (moved) top.say(`Submodule path '${shown}': ${done} '${id}'`);
  else top.cli.err(`fatal: Cannot ${verb} ${id} in the submodule '${shown}'\n`);
  if (!moved && verb !== "checkout") throw new Exit(128);
  return moved;
}

/** Clones the submodules that are missing and brings each to its commit. */
export async function updateSubmodules(top: Superproject, paths: ByteString[]): Promise<void> {
  const { cli, o } = top;
  if (o.flag("init")) initSubmodules(top, paths);
  let failed = false;
  for (const link of top.list(paths)) {
    const { entry: { path, stage }, module, shown } = link;
    const strategy = o.lastOf("checkout", "rebase", "merge") ??
      (module &&
        (top.repo.config.get(`submodule.${module.name}.update`) ?? declaredStrategy(module))) ??
      "checkout";
    if (stage > 0) cli.err(`Leaving out the submodule ${shown}, which has a conflict\n`);
    else if (strategy === "none") cli.err(`Leaving out the submodule '${shown}'\n`);
    else if (module === undefined || !isActiveSubmodule(top.repo, module)) {
      if (paths.length > 0) {
        top.say(
          `Leaving out the submodule '${shown}', which is not set up; pass --init to include ` +
            "it",
          "err",
        );
      }
    } else {
      const fresh = !isPopulated(top.repo, path);
      if (fresh) {
        const url = top.repo.config.get(`submodule.${module.name}.url`) ??
          resolveSubmoduleUrl(
            top.repo,
            module.declared("url") ??
              die(`Cannot clone the submodule '${module.name}': it has no URL`),
          );
        await cloneSubmodule(
          top,
          module.name,
          path,
          url,
          !o.negated("recommend-shallow") && parseBool(module.declared("shallow") ?? ""),
        );
      }
      if (await moveSubmodule(top, link, strategy, fresh)) {
        await top.recurse(path, updateSubmodules);
      } else failed = true;
    }
  }
  if (failed) throw new Exit(1);
}
