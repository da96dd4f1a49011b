/**
 * `mv`: files moved in the index and the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  directoryName,
  exists,
  isDirectory,
  lstat,
  makeDirectories,
  nativePath,
} from "../_files.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { reason } from "../lock_file.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { ensureSafePath } from "../safe_path.ts";
import { WorktreeComparer } from "../status.ts";
import { recordSubmoduleMove, refuseUnstagedSubmodules } from "../submodules.ts";
import { reportOutsideSparse, sparseLimit } from "../verbs/stage.ts";
import { die } from "../verbs/context.ts";
import { checkoutFile, linkAbove, removeWorktreeFile } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["v", "verbose"] },
  { names: ["n", "dry-run"] },
  { names: ["f", "force"] },
  { names: ["k"] },
  { names: ["sparse"] },
];

/** `git mv` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git mv [options] SOURCE... DESTINATION",
  );
  cli.needWorkTree();
  if (o.rest.length < 2) throw usageError("", "git mv [options] SOURCE... DESTINATION");
  const { repo } = cli;
  using lock = repo.lockIndex();
  const index = repo.readIndex();
  const sources = o.rest.slice(0, -1).map((path) => cli.pathArgument(path));
  const targetText = o.rest.at(-1)!;
  const target = cli.pathArgument(targetText);
  const inside = sparseLimit(cli, index, o.flag("sparse"));
  const inCone = sparseLimit(cli, index, false);
  const entriesAt = (path: ByteString) =>
    index.stages(path).concat(index.entries.slice(...index.range(`${path}/`)));
  const isLeftOut = (path: ByteString) =>
    entriesAt(path).length > 0 &&
    entriesAt(path).every((entry) => entry.skipWorktree && !inCone(entry.path));
  const into = target === "" || lstat(repo.worktreePath(target))?.isDirectory ||
    (index.hasDirectory(target) && isLeftOut(target));
  if (!into && sources.length > 1) {
    die(`Cannot move several paths to '${target}': it must be a folder`);
  }
  if (!into && targetText.endsWith("/") && !isDirectory(repo.worktreePath(sources[0]!))) {
    die(`Cannot move '${sources[0]}' into '${target}/': the folder is missing`);
  }
  const isTargetLeftOut = into
    ? !exists(repo.worktreePath(target))
    : cli.config.bool("core.sparsecheckoutcone", false) && !inCone(target);
  // Everything is checked before anything moves.
  const moves = new Map<ByteString, ByteString>();
  const outside: ByteString[] = [];
  for (const source of sources) {
    const to = into
      ? `${target === "" ? "" : `${target}/`}${source.slice(source.lastIndexOf("/") + 1)}`
      : target;
    const bad = (text: string): void => {
      if (!o.flag("k")) die(`Cannot move '${source}' to '${to}': ${text}`);
    };
    const info = lstat(repo.worktreePath(source));
    const [start, end] = index.range(`${source}/`);
    const directory = info?.isDirectory === true && index.get(source) === undefined;
    if (
      info === undefined && o.flag("sparse") && isLeftOut(source) && (into || index.hasPath(source))
    ) {
      const isTaken = entriesAt(to).length > 0 || exists(repo.worktreePath(to));
      if (moves.has(to)) bad("another path is moved there too");
      else if (isTaken && !(o.flag("force") && index.hasPath(source))) {
        bad("something is already there");
      } else moves.set(to, source);
      continue;
    }
    if (info === undefined) {
      if (isLeftOut(source) && (index.hasPath(source) || exists(repo.worktreePath(target)))) {
        outside.push(...entriesAt(source).map(({ path }) => path));
      } else bad("there is nothing to move");
      continue;
    }
    if (to === source || to.startsWith(`${source}/`)) {
      bad("a folder cannot contain itself");
      continue;
    }
    if (directory ? start === end : index.get(source) === undefined) {
      bad(
        directory
          ? "the folder has no tracked files"
          : index.hasPath(source)
          ? "conflicted"
          : "it is not tracked",
      );
      continue;
    }
    ensureSafePath(to);
    if (isGitlinkMode(index.get(source)?.mode ?? 0)) refuseUnstagedSubmodules(repo, index);
    if (
      entriesAt(source).some(({ path, skipWorktree }) =>
        !skipWorktree && !lstat(repo.worktreePath(path))
      )
    ) {
      bad("there is nothing to move");
      continue;
    }
    if (entriesAt(source).some(({ stage }) => stage > 0)) {
      bad("conflicted");
      continue;
    }
    const sameFile = cli.config.bool("core.ignorecase", false) &&
      source.toLowerCase() === to.toLowerCase();
    const overwrites = !sameFile && exists(repo.worktreePath(to));
    if (overwrites || (!sameFile && moves.has(to))) {
      if (moves.has(to)) {
        bad("another path is moved there too");
        continue;
      }
      if (!o.flag("force") || info.isDirectory || lstat(repo.worktreePath(to))!.isDirectory) {
        bad(directory ? "something is already there" : "something is already there");
        continue;
      }
      if (o.flag("verbose")) cli.warn(`overwriting '${to}'`);
    }
    if (o.flag("sparse") && isTargetLeftOut && index.hasPath(to) && !o.flag("force")) {
      bad("a tracked file has that name");
      continue;
    }
    // As in Git, a sparse checkout limits neither a submodule nor a forced overwrite.
    const beyond = entriesAt(source)
      .filter(({ mode }) => isTargetLeftOut || !(overwrites || isGitlinkMode(mode)))
      .flatMap(({ path }) => [path, to + path.slice(source.length)])
      .filter((path) => !inside(path));
    if (beyond.length > 0) outside.push(...beyond);
    else moves.set(to, source);
  }
  if (reportOutsideSparse(cli, outside) !== 0 && !o.flag("k")) return 1;
  for (const [to, source] of moves) {
    if (o.flag("verbose") || o.flag("dry-run")) cli.out(`Renaming ${source} to ${to}\n`);
    if (o.flag("dry-run")) continue;
    const hasSubmodule = entriesAt(source).some(({ mode }) => isGitlinkMode(mode));
    if (o.flag("sparse") && (isLeftOut(source) || (isTargetLeftOut && !hasSubmodule))) {
      for (const entry of entriesAt(source)) {
        const path = to + entry.path.slice(source.length);
        moveAcrossCone(cli, index, entry, path, inCone(path));
      }
      continue;
    }
    try {
      Deno.renameSync(nativePath(repo.worktreePath(source)), nativePath(repo.worktreePath(to)));
    } catch (error) {
      if (o.flag("k")) continue;
      die(`Cannot move '${source}': ${reason(error)}`);
    }
    for (const entry of entriesAt(source)) {
      const path = to + entry.path.slice(source.length);
      index.remove(entry.path);
      index.add({ ...entry, path });
      if (isGitlinkMode(entry.mode)) recordSubmoduleMove(repo, index, entry.path, path);
    }
  }

  repo.writeIndex(index, lock);
  return 0;
}

/** Moves an entry into, out of or outside the sparse checkout, and writes or removes its file to suit. */
function moveAcrossCone(
  cli: Cli,
  index: GitIndex,
  entry: IndexEntry,
  path: ByteString,
  isWanted: boolean,
): void {
  const { repo } = cli;
  const isPresent = lstat(repo.worktreePath(entry.path)) !== undefined;
  const isEdited = isPresent && new WorktreeComparer(repo, index).hasChanges(entry);
  ensureSafePath(path, entry.mode);
  index.remove(entry.path);

  if (isPresent && (isWanted || isEdited)) {
    const link = linkAbove(repo, path);
    if (link !== undefined) die(`The path '${path}' leads through a symbolic link`);
    makeDirectories(directoryName(repo.worktreePath(path)));
    Deno.renameSync(nativePath(repo.worktreePath(entry.path)), nativePath(repo.worktreePath(path)));
    index.add({ ...entry, path, skipWorktree: false });
    if (!isWanted) {
      cli.advise(
        "updateSparsePath",
        `'${path}' is outside the sparse checkout, and stays because it has changes.`,
      );
    }
  } else if (isWanted) index.add(checkoutFile(repo, path, entry.mode, entry.id, { force: false }));
  else index.add({ ...entry, path, skipWorktree: true });
  if (isPresent) removeWorktreeFile(repo, entry.path, cli.prefix);
}
