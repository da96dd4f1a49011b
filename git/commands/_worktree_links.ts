/**
 * The files that tie a linked worktree to its Git directory (gitrepository-layout).
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  baseName,
  directoryName,
  exists,
  joinPath,
  listDirectory,
  makeDirectories,
  readTextIfAny,
  realPath,
  writeFile,
} from "../_files.ts";
import { holdsRepository } from "../repository/git_directory.ts";
import { editConfig } from "../config.ts";
import type { WorktreeInfo } from "../worktree/worktree_list.ts";
import type { Cli } from "./cli.ts";

/** A worktree's folder and its Git directory. */
export type Pairing = Pick<WorktreeInfo, "path" | "gitDir">;

/** The two files by which a pair point at each other, with their texts. */
export function pointersOf({ path, gitDir }: Pairing): [file: ByteString, text: ByteString][] {
  return [[`${gitDir}/gitdir`, `${path}/.git\n`], [
    `${path}/.git`,
    `gitdir: ${realPath(gitDir)}\n`,
  ]];
}

/** The folder that has the Git directories of all linked worktrees. */
export function registryOf({ repo }: Cli): ByteString {
  return `${realPath(repo.paths.commonDir)}/worktrees`;
}

/** Chooses a Git directory for a new worktree, whose name can be part of a ref's. */
export function freeGitDir(cli: Cli, path: ByteString): ByteString {
  const stem = baseName(path).replace(/[^\w.-]+/g, "-").replace(/^[.-]+|\.lock$/g, "") ||
    "worktree";
  const registry = registryOf(cli);
  const length = listDirectory(registry).length + 1;
  return Array.from({ length }, (_, n) => `${registry}/${stem}${n || ""}`).find((name) =>
    !exists(name)
  )!;
}

/**
 * The files of the current worktree that a new one starts with, by their names in its Git
 * directory.
 */
function inheritance(cli: Cli): Record<string, ByteString | undefined> {
  const read = (name: string) => readTextIfAny(cli.gitPath(name));
  const without = (text: ByteString, key: string) =>
    editConfig(text, "file config.worktree", key, undefined, { all: true }).text;
  const settings = read("config.worktree");

  return {
    "config.worktree": settings && ["core.bare", "core.worktree"].reduce(without, settings),
    "info/sparse-checkout": cli.config.bool("core.sparsecheckout")
      ? read("info/sparse-checkout")
      : undefined,
  };
}

/**
 * Writes the files of a new pair. The lock is first, against `prune`, and the pointers that publish
 * it are last.
 */
export function establish(cli: Cli, pair: Pairing, lockReason: ByteString): void {
  const contents = {
    locked: `${lockReason}\n`,
    ...inheritance(cli),
    HEAD: "ref: refs/heads/.invalid\n",
    commondir: "../..\n",
  };
  const files = Object.entries(contents).filter(([, text]) => text !== undefined)
    .map(([name, text]) => [`${pair.gitDir}/${name}`, text] as const);

  for (const [file, text] of [...files, ...pointersOf(pair)]) {
    makeDirectories(directoryName(file));
    writeFile(file, text);
  }
}

/**
 * The Git directory of this repository that a folder's `.git` file means, even if both have moved.
 */
export function claimedGitDir(cli: Cli, path: ByteString): ByteString | undefined {
  const text = readTextIfAny(`${path}/.git`) ?? "";
  const { stated, id } = /^gitdir: (?<stated>.*\/worktrees\/(?<id>[^/\r\n]+))/.exec(text)?.groups ??
    {};
  if (stated === undefined) return undefined;

  const [theirs, ours] = [realPath(joinPath(path, stated)), `${registryOf(cli)}/${id}`];
  return holdsRepository(ours) && (theirs === ours || !exists(theirs)) ? ours : undefined;
}
