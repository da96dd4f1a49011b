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
import { isSafePath } from "../safe_path.ts";
import {
  isPopulated,
  openSubmodule,
  readSubmodules,
  type Submodule,
  submoduleSetting,
} from "../submodules.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import { type Cli, die } from "./_context.ts";
import { mustRun, nested, succeeds } from "./_nested.ts";
import type { Options } from "./_options.ts";
import { makePathspec } from "./_revision_arguments.ts";

/** The value of the option, else of a setting, else of `submodule.recurse`: a boolean or a word. */
export function recursion(
  cli: Cli,
  o: Options,
  key = "submodule.recurse",
): boolean | ByteString | undefined {
  const entry = cli.config.entries.findLast((one) =>
    one.key === key || one.key === "submodule.recurse"
  );
  const value = o.text("recurse-submodules") ?? o.toggle("recurse-submodules") ??
    (entry && (entry.value ?? true));
  return typeof value === "string" ? parseBool(value) ?? value : value;
}

/** Checks out the recorded commits of active submodules, if asked to; returns the exit code. */
export async function followSubmodules(
  cli: Cli,
  o: Options,
  force: boolean,
  paths: readonly ByteString[] = [],
): Promise<number> {
  if (recursion(cli, o) !== true) return 0;
  const spec = makePathspec(cli, paths);
  const chosen = cli.repo.readIndex().entries.filter(({ mode, path }) =>
    isGitlinkMode(mode) && spec.matches(path, true)
  );
  if (chosen.length === 0) return 0;
  const args = [
    "-q",
    "--recursive",
    "--checkout",
    "--no-fetch",
    ...(force ? ["--force"] : []),
    "--",
    ...chosen.map(({ path }) => `:(literal)${path}`),
  ];
  return (await nested(cli, ["submodule", "update", ...args])).code;
}

/** The commits that new commits record for the submodule at a path. */
function recordedCommits(
  { repo }: Cli,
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

function populatedSubmodules({ repo }: Cli): Submodule[] {
  if (repo.bare || !exists(repo.worktreePath(".gitmodules"))) return [];
  return [...readSubmodules(repo).values()].filter(({ path }) =>
    isSafePath(path) && isPopulated(repo, path)
  );
}

/** Runs a fetch, then one in each submodule that is asked for or lacks a commit that came. */
export async function fetchWithSubmodules(
  cli: Cli,
  o: Options,
  fetch: () => Promise<number>,
): Promise<number> {
  const modules = populatedSubmodules(cli);
  if (modules.length === 0) return await fetch();
  const tips = () => cli.repo.refs.list().filter(({ broken }) => !broken).map(({ id }) => id);
  const before = tips();
  let code = await fetch();
  for (const module of code === 0 ? modules : []) {
    const own = o.given("recurse-submodules")
      ? undefined
      : submoduleSetting(cli.repo, module, "fetchrecursesubmodules");
    const mode = own === undefined ? recursion(cli, o, "fetch.recursesubmodules") : parseBool(own);
    if (mode === false) continue;
    using inner = openSubmodule(cli.repo, module.path)!;
    const needed = recordedCommits(cli, module.path, tips(), before);
    const missing = () => needed.filter((id) => !inner.objects.has(id));
    if (mode !== true && missing().length === 0) continue;
    const shown = (o.text("submodule-prefix") ?? "") + module.path;
    if (!o.flag("quiet")) cli.err(`Fetching submodule ${shown}\n`);
    const args = [
      "fetch",
      `--submodule-prefix=${shown}/`,
      ...o.forward("quiet", "dry-run", "prune", "force", "recurse-submodules"),
    ];
    const at = { at: inner.paths.workTree };
    if (
      !await succeeds(cli, args, at) ||
      (missing().length > 0 &&
        !await succeeds(cli, [...args, defaultRemoteName(inner), ...missing()], at))
    ) code = 1;
  }
  return code;
}

/** Before a push: checks that the commits it records are on the submodules' remotes, or pushes them. */
export async function pushSubmodules(
  cli: Cli,
  o: Options,
  tips: readonly ObjectId[],
  known: readonly ObjectId[],
): Promise<void> {
  const mode = recursion(cli, o, "push.recursesubmodules");
  if (!mode) return;
  if (mode !== true && mode !== "check" && mode !== "on-demand") {
    die(`bad recurse-submodules argument: ${mode}; use check, on-demand or no`);
  }
  for (const { path } of populatedSubmodules(cli)) {
    using inner = openSubmodule(cli.repo, path)!;
    const commits = recordedCommits(cli, path, tips, known).filter((id) => inner.objects.has(id));
    const isPushed = (): boolean => {
      const remote = inner.refs.list("refs/remotes/").filter(({ broken }) => !broken);
      return remote.length === 0 ||
        commits.every((id) => remote.some((ref) => isAncestor(inner.objects, id, ref.id)));
    };
    if (mode !== "check" && !isPushed()) {
      cli.err(`Pushing submodule '${path}'\n`);
      await mustRun(cli, ["push", "--recurse-submodules=on-demand", ...o.forward("dry-run")], {
        at: inner.paths.workTree,
      });
      if (o.flag("dry-run")) continue;
    }
    if (!isPushed()) {
      die(
        `submodule '${path}' has commits that are on none of its remotes; push them, or use --recurse-submodules=on-demand`,
      );
    }
  }
}
