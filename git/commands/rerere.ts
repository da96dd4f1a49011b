/**
 * `git rerere`: records resolutions of conflicts and uses them again.
 *
 * @module
 */
import { type ByteString, joinLines, toByteString } from "../_bytes.ts";
import { listDirectory, readFileIfAny, removeFile, stat, writeFile } from "../_files.ts";
import { formatHunks } from "../diff/diff_format.ts";
import { unmergedPaths, unresolve } from "../index_file.ts";
import type { Pathspec } from "../pathspec.ts";
import {
  clearOpenConflicts,
  dropVariant,
  findResolution,
  imagePath,
  isContentConflict,
  normaliseConflicts,
  readOpenConflicts,
  rerere,
  rerereEnabled,
  variantsOf,
  writeOpenConflicts,
} from "../verbs/merging/rerere.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { mergeStages } from "../verbs/restore.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "./_options.ts";
import { expiryTime } from "./_revision_arguments.ts";

const USAGE =
  "git rerere [status | remaining | diff | clear | gc]\n       git rerere forget PATH...";

function collectGarbage(cli: Cli): void {
  const cutoff = (key: string, days: string): number => {
    const text = cli.config.get(key) ?? days;
    return expiryTime(cli, /^\d+$/.test(text) ? `${text}.days.ago` : text) * 1000;
  };
  for (const { name } of listDirectory(`${cli.repo.paths.commonDir}/rr-cache`)) {
    for (const variant of variantsOf(cli, name)) {
      const resolved = stat(imagePath(cli, variant, "postimage"));
      const usedMs = (resolved ?? stat(imagePath(cli, variant, "preimage")))?.mtime?.getTime() ?? 0;
      if (
        usedMs <
          (resolved ? cutoff("gc.rerereresolved", "60") : cutoff("gc.rerereunresolved", "15"))
      ) dropVariant(cli, variant);
    }
  }
}

function forget(cli: Cli, spec: Pathspec): void {
  const index = cli.repo.readIndex();
  const open = readOpenConflicts(cli);
  unresolve(index, (path) => spec.matches(path));
  for (
    const path of unmergedPaths(index).filter((path) =>
      spec.matches(path) && isContentConflict(index, path)
    )
  ) {
    const conflict = normaliseConflicts(cli, path, toByteString(mergeStages(cli, index, path)));
    const variant = typeof conflict === "string"
      ? undefined
      : findResolution(cli, conflict)?.variant;
    if (typeof conflict === "string" || variant === undefined) {
      cli.error(`There is no recorded resolution of '${path}'`);
      continue;
    }
    removeFile(imagePath(cli, variant, "postimage"));
    writeFile(imagePath(cli, variant, "preimage"), conflict.text);
    cli.err(`Forgot how you resolved '${path}'\n`);
    open.set(path, variant);
  }
  writeOpenConflicts(cli, open);
}

/** `git rerere` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["rerere-autoupdate"] }], USAGE);
  const [word, ...paths] = o.rest;
  if (
    word !== undefined && !["clear", "forget", "diff", "status", "remaining", "gc"].includes(word)
  ) throw usageError("", USAGE);
  if (!rerereEnabled(cli)) return 0;
  const open = readOpenConflicts(cli);
  if (word === undefined) rerere(cli, o.toggle("rerere-autoupdate"));
  else if (word === "clear") clearOpenConflicts(cli);
  else if (word === "gc") collectGarbage(cli);
  else if (word === "forget") forget(cli, makePathspec(cli, paths));
  else if (word === "status") cli.out(joinLines(open.keys()));
  else if (word === "remaining") {
    const index = cli.repo.readIndex();
    cli.out(
      joinLines(
        unmergedPaths(index).filter((path) => open.has(path) || !isContentConflict(index, path)),
      ),
    );
  } else {
    for (const [path, variant] of open) {
      const [before, after] = [imagePath(cli, variant, "preimage"), cli.repo.worktreePath(path)]
        .map((file) =>
          readFileIfAny(file) ?? die(`Cannot compare '${path}' with its recorded conflict`)
        );
      cli.out(
        `--- a/${path}\n+++ b/${path}\n${
          formatHunks(before!, after!, { heading: () => undefined })
        }`,
      );
    }
  }
  return 0;
}
