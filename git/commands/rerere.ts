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
import { type Options, parseOptions, usageError } from "../verbs/option_parser.ts";
import { expiryTime } from "../verbs/time_arguments.ts";

const USAGE =
  "git rerere [status | remaining | diff | clear | gc]\n       git rerere forget PATH...";

/** The first of these files that a record has gives its age, and the setting that limits it. */
const LIFETIMES = [
  { image: "postimage", key: "gc.rerereresolved", days: "60" },
  { image: "preimage", key: "gc.rerereunresolved", days: "15" },
] as const;

function expireRecords(cli: Cli): void {
  const records = [...listDirectory(`${cli.repo.paths.commonDir}/rr-cache`)]
    .flatMap(({ name }) => variantsOf(cli, name));
  const byLifetime = Map.groupBy(
    records,
    (record) => LIFETIMES.find(({ image }) => stat(imagePath(cli, record, image))) ?? LIFETIMES[1],
  );

  const expired = [...byLifetime].flatMap(([{ image, key, days }, group]) => {
    const limit = (cli.config.get(key) ?? days).replace(/^\d+$/, "$&.days.ago");
    const limitMs = expiryTime(cli, limit) * 1000;
    return group.filter((record) =>
      Number(stat(imagePath(cli, record, image))?.mtime ?? 0) < limitMs
    );
  });
  for (const record of expired) dropVariant(cli, record);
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

function unresolvedPaths(cli: Cli): ByteString[] {
  const open = readOpenConflicts(cli);
  const index = cli.repo.readIndex();
  return unmergedPaths(index).filter((path) => open.has(path) || !isContentConflict(index, path));
}

function showProgress(cli: Cli): void {
  for (const [path, variant] of readOpenConflicts(cli)) {
    const [before, after] = [imagePath(cli, variant, "preimage"), cli.repo.worktreePath(path)]
      .map((file) =>
        readFileIfAny(file) ?? die(`Cannot compare '${path}' with its recorded conflict`)
      );
    const hunks = formatHunks(before!, after!, { heading: () => undefined });
    cli.out(`--- a/${path}\n+++ b/${path}\n${hunks}`);
  }
}

const ACTIONS = new Map<ByteString | undefined, (cli: Cli, o: Options) => void>([
  ["clear", (cli) => clearOpenConflicts(cli)],
  ["diff", showProgress],
  ["forget", (cli, o) => forget(cli, makePathspec(cli, o.rest.slice(1)))],
  ["gc", expireRecords],
  ["remaining", (cli) => cli.out(joinLines(unresolvedPaths(cli)))],
  ["status", (cli) => cli.out(joinLines(readOpenConflicts(cli).keys()))],
  [undefined, (cli, o) => rerere(cli, o.toggle("rerere-autoupdate"))],
]);

/** `git rerere` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["rerere-autoupdate"] }], USAGE);
  const action = ACTIONS.get(o.rest[0]);
  if (action === undefined) throw usageError("", USAGE);

  if (rerereEnabled(cli)) action(cli, o);
  return 0;
}
