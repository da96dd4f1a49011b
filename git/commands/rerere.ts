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

/** Treats known conflicts as new ones. They are rebuilt from the index, as the files are resolved. */
function forget(cli: Cli, spec: Pathspec): void {
  const index = cli.repo.readIndex();
  unresolve(index, (path) => spec.matches(path));
  const paths = contentConflicts(index).filter((path) => spec.matches(path));

  const { known } = surveyConflicts(
    cli,
    paths,
    (path) => toByteString(mergeStages(cli, index, path)),
  );
  awaitResolutions(cli, known, readOpenConflicts(cli));

  const forgotten = new Set(known.map(({ path }) => path));
  cli.err(
    joinLines(
      paths.map((path) =>
        forgotten.has(path)
          ? `Forgot how you resolved '${path}'`
          : `error: There is no recorded resolution of '${path}'`
      ),
    ),
  );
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
