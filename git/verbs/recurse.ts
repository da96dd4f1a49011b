/**
 * `--recurse-submodules` of the commands that change the worktree, fetch or push.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { parseBool } from "../config.ts";
import { commitLinks, isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isGitlinkMode, MODE_GITLINK } from "../objects/objects.ts";
import { walkCommits } from "../rev_list.ts";
import { findInTree } from "../revision.ts";
import { isSafePath } from "../worktree/safe_path.ts";
import {
  isPopulated,
  openSubmodule,
  readSubmodules,
  type Submodule,
  submoduleMover,
  submoduleSetting,
} from "../worktree/submodules.ts";
import { defaultRemoteName, readRemote } from "../transport/remote.ts";
import type { FetchOptions } from "./fetch.ts";
import type { PushRequest } from "./push.ts";
import { type Context, die } from "./context.ts";
import { asArguments, mustRun, nested, succeeds } from "./nested.ts";
import type { SubmoduleMover } from "../worktree.ts";
import { diffTrees } from "../diff/tree_diff.ts";

/** The value of `--recurse-submodules`: a boolean, or a word such as `on-demand`. */
export type Recursion = boolean | ByteString | undefined;

/** The value of the option, else the value of a setting, else that of `submodule.recurse`. */
function recursion(context: Context, asked: Recursion, key = "submodule.recurse"): Recursion {
  const entry = context.config.entries.findLast((one) =>
    one.key === key || one.key === "submodule.recurse"
  );
  const value = asked ?? (entry && (entry.value ?? true));
  return typeof value === "string" ? parseBool(value) ?? value : value;
}

/** The option `submodules` of a checkout, if it is to recurse. */
export function moverIfAsked(
  context: Context,
  asked: Recursion,
  force: boolean,
): SubmoduleMover | undefined {
  return recursion(context, asked) === true ? submoduleMover(context.repo, force) : undefined;
}

/** Checks out the recorded commits of active submodules, if asked to; returns the exit code. */
export async function followSubmodules(
  context: Context,
  asked: Recursion,
  how: "--checkout" | "--rebase",
): Promise<number> {
  if (recursion(context, asked) !== true) return 0;
  return (await nested(context, ["submodule", "update", "--recursive", how])).code;
}

/** The commits that new commits record for the submodule at a path. */
function recordedCommits(
  { repo }: Context,
  path: ByteString,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): ObjectId[] {
  const [include = [], exclude = []] = [tips, known].map((ids) =>
    ids.flatMap((id) => peelTo(repo.objects, id, "commit") ?? [])
  );
  const found = Array.from(
    walkCommits(repo.objects, { include, exclude }),
    ({ id }) => findInTree(repo, commitLinks(repo.objects, id).tree, path),
  );
  return [...new Set(found.flatMap((entry) => entry?.mode === MODE_GITLINK ? entry.id : []))];
}

/** Fails if a pull that recurses would rebase commits that change a submodule. */
export function refuseRebasedSubmodules(
  context: Context,
  asked: Recursion,
  upstream: ObjectId,
  head: ObjectId,
): void {
  const { objects } = context.repo;
  if (recursion(context, asked) !== true || readSubmodules(context.repo).size === 0) return;
  for (
    const { id } of walkCommits(objects, { include: [head], exclude: [upstream], maxParents: 1 })
  ) {
    const { tree, parents } = commitLinks(objects, id);
    if (
      diffTrees(objects, context.treeOf(parents[0]), tree).some((pair) =>
        isGitlinkMode(pair.new.mode)
      )
    ) {
      die("Cannot rebase: your commits change submodules; pass --no-recurse-submodules");
    }
  }
}

function populatedSubmodules({ repo }: Context): Submodule[] {
  if (repo.bare || !exists(repo.worktreePath(".gitmodules"))) return [];
  return [...readSubmodules(repo).values()].filter(({ path }) =>
    isSafePath(path) && isPopulated(repo, path)
  );
}

/** The options that a fetch passes on to the fetches that it starts. */
export function forwardedFetchArguments(options: FetchOptions): ByteString[] {
  const { prune, pruneTags, tags, recurseSubmodules, verbose = 0, quiet } = options;
  const switches = ["dryRun", "force", "keep", "updateHeadOk"] as const;

  return [
    ...switches.flatMap((name) => options[name] ? asArguments({ [name]: true }) : []),
    // Turning one of these off matters too, since it overrules a setting.
    ...asArguments({ prune, pruneTags, tags, recurseSubmodules }),
    ...quiet ? ["-q"] : Array<ByteString>(verbose).fill("-v"),
  ];
}

/** Submodules get what the settings of the superproject and of its remote came to. */
function submoduleFetchArguments(
  context: Context,
  remoteName: ByteString | undefined,
  options: FetchOptions,
): ByteString[] {
  const { config, repo } = context;
  const recurseSubmodules = recursion(
    context,
    options.recurseSubmodules,
    "fetch.recursesubmodules",
  );
  if (options.all || options.multiple) {
    return forwardedFetchArguments({ ...options, recurseSubmodules });
  }

  const remote = readRemote(repo, remoteName ?? defaultRemoteName(repo));
  return forwardedFetchArguments({
    ...options,
    recurseSubmodules,
    prune: options.prune ?? remote.prune ?? config.bool("fetch.prune") ?? false,
    pruneTags: options.pruneTags ?? remote.pruneTags ?? config.bool("fetch.prunetags") ?? false,
  });
}

/** Runs a fetch, then one in each submodule that is asked for or lacks a commit that came. */
export async function fetchWithSubmodules(
  context: Context,
  remoteName: ByteString | undefined,
  options: FetchOptions,
  fetch: () => Promise<number>,
): Promise<number> {
  const { quiet, recurseSubmodules, submodulePrefix = "" } = options;
  const modules = populatedSubmodules(context);
  if (modules.length === 0) return await fetch();
  const tips = () => context.repo.refs.list().filter(({ broken }) => !broken).map(({ id }) => id);
  const before = tips();
  const code = await fetch();
  if (code !== 0) return code;

  const after = tips();
  const general = recursion(context, recurseSubmodules, "fetch.recursesubmodules") ??
    parseBool(options.recurseSubmodulesDefault ?? "on-demand");
  const orders = modules.flatMap((module) => {
    const setting = submoduleSetting(context.repo, module, "fetchrecursesubmodules");
    const mode = setting === undefined || recurseSubmodules !== undefined
      ? general
      : parseBool(setting);
    return mode === false ? [] : { path: module.path, always: mode === true };
  });

  const results: boolean[] = [];
  for (const { path, always } of orders) {
    using inner = openSubmodule(context.repo, path)!;
    const needed = recordedCommits(context, path, after, before);
    const isComplete = () => needed.every((id) => inner.objects.has(id));
    if (!always && isComplete()) continue;

    // The submodule's reflog records these words.
    const command = [
      "fetch",
      ...submoduleFetchArguments(context, remoteName, options),
      "--recurse-submodules-default",
      always ? "yes" : "on-demand",
      "--submodule-prefix",
      `${submodulePrefix}${path}/`,
    ];
    const ask = (names: ByteString[]) =>
      succeeds(context, [...command, ...names], { at: inner.paths.workTree });
    const askById = () =>
      ask([defaultRemoteName(inner), ...needed.filter((id) => !inner.objects.has(id))]);
    if (!quiet) context.err(`Fetching submodule ${submodulePrefix}${path}\n`);
    results.push(await ask([]) && (isComplete() || await askById()));
  }
  return results.includes(false) ? 1 : 0;
}

/**
 * Before a push: checks that the commits it records are on the submodules' remotes, or pushes them.
 * Returns the mode that applied.
 */
export async function pushSubmodules(
  context: Context,
  { recurseSubmodules, dryRun }: PushRequest,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): Promise<Recursion> {
  const mode = recursion(context, recurseSubmodules, "push.recursesubmodules");
  if (!mode) return mode;
  if (mode !== true && mode !== "check" && mode !== "on-demand" && mode !== "only") {
    die(`--recurse-submodules takes check, on-demand, only or no, not '${mode}'`);
  }
  for (const { path } of populatedSubmodules(context)) {
    using inner = openSubmodule(context.repo, path)!;
    const commits = recordedCommits(context, path, tips, known).filter((id) =>
      inner.objects.has(id)
    );
    const isPushed = (): boolean => {
      const remote = inner.refs.list("refs/remotes/").filter(({ broken }) => !broken);
      return remote.length === 0 ||
        commits.every((id) => remote.some((ref) => isAncestor(inner.objects, id, ref.id)));
    };
    if (mode !== "check" && !isPushed()) {
      context.err(`Pushing the submodule '${path}' first\n`);
      await mustRun(
        context,
        ["push", "--recurse-submodules=on-demand", ...asArguments({ dryRun })],
        {
          at: inner.paths.workTree,
        },
      );
      if (dryRun) continue;
    }
    if (!isPushed()) {
      die(
        `submodule '${path}' has commits that are on none of its remotes; push them, or use --recurse-submodules=on-demand`,
      );
    }
  }
  return mode;
}
