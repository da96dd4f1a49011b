/**
 * `git rerere`: records resolutions of conflicts and uses them again.
 *
 * @module
 */
import { type ByteString, joinLines, toByteString } from "../_bytes.ts";
import { listDirectory, readFileIfAny, stat } from "../_files.ts";
import { formatHunks } from "../diff/diff_format.ts";
import { unmergedPaths, unresolve } from "../index_file.ts";
import type { Pathspec } from "../pathspec.ts";
import {
  awaitResolutions,
  clearOpenConflicts,
  contentConflicts,
  dropVariant,
  imagePath,
  isContentConflict,
  readOpenConflicts,
  rerere,
  rerereEnabled,
  surveyConflicts,
  variantsOf,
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

/** The texts that conflicted files had before they were resolved, rebuilt from the index. */
function pastConflicts(cli: Cli, spec: Pathspec): Map<ByteString, ByteString> {
  const index = cli.repo.readIndex();
  unresolve(index, (path) => spec.matches(path));
  return new Map(
    contentConflicts(index).filter((path) => spec.matches(path)).map((
      path,
    ) => [path, toByteString(mergeStages(cli, index, path))]),
  );
}

/** Treats known conflicts as new ones. */
function forget(cli: Cli, spec: Pathspec): void {
  const texts = pastConflicts(cli, spec);
  const { known } = surveyConflicts(cli, [...texts.keys()], (path) => texts.get(path)!);
  awaitResolutions(cli, known, readOpenConflicts(cli));

  for (const { path } of known) texts.delete(path);
  cli.err(joinLines(known.map(({ path }) => `Forgot how you resolved '${path}'`)));
  if (texts.size > 0) {
    cli.error(`There is no recorded resolution of '${[...texts.keys()].join("', '")}'`);
  }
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
