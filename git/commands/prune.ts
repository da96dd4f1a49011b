/**
 * `git prune`: removes unreachable objects.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { listDirectory, removeEmptyDirectory, removeFile, removeTree, stat } from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { objectsInUse, recentObjects } from "./_reachable.ts";
import { expiryTime } from "./_revision_arguments.ts";
import { forgetPruned } from "./_forget_pruned.ts";

/** The name of a folder of loose objects. */
const BUCKET = /^[0-9a-f]{2}$/;

const OPTIONS: OptionSpecs = [
  { names: ["n", "dry-run"] },
  { names: ["exclude-promisor-objects"], unread: "ignored" },
  { names: ["expire"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["v", "verbose"] },
];

/** The contents of the object directory and of its buckets and `pack`, as relative paths. */
function inventory(root: ByteString): ByteString[] {
  return listDirectory(root).sort((a, b) => a.name < b.name ? -1 : 1).flatMap(
    ({ name, isDirectory }) => {
      const inside = name === "pack" || (isDirectory && BUCKET.test(name))
        ? listDirectory(`${root}/${name}`)
        : [];
      return [name, ...inside.map((entry) => `${name}/${entry.name}`)];
    },
  );
}

/** Narrows the loose objects to those that are old, and that no used, named or young object reaches. */
function garbageAmong(
  cli: Cli,
  files: ByteString[],
  limit: number,
  kept: ObjectId[],
): Map<ObjectId, ByteString> {
  const garbage = new Map(files.map((file) => [file.replace("/", ""), file]));
  if (garbage.size === 0) return garbage;

  const inUse = new Set(Array.from(objectsInUse(cli.repo, kept), ({ id }) => id));
  for (const id of inUse) garbage.delete(id);
  if (garbage.size === 0) return garbage;

  for (const id of recentObjects(cli.repo, inUse, limit)) garbage.delete(id);
  return garbage;
}

/** `git prune`: removes loose objects that nothing leads to. */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git prune [options] [--] [COMMIT_TO_KEEP...]");
  const { objects, config, algorithm } = cli.repo;
  objects.setReplacements(undefined);
  const kept = o.rest.map((name) =>
    cli.tryRevision(name) ?? die(`Cannot find an object named '${name}'`)
  );
  const limit = expiryTime(cli, o.text("expire") ?? "now");
  if (config.bool("extensions.preciousobjects", false)) {
    die("Cannot delete objects: extensions.preciousObjects is set");
  }

  const pathOf = (file: ByteString) => `${objects.directory}/${file}`;
  const isOld = (file: ByteString) =>
    (stat(pathOf(file))?.mtime?.getTime() ?? Infinity) / 1000 < limit;
  const files = inventory(objects.directory);
  const matching = (pattern: RegExp) => files.filter((file) => pattern.test(file));
  const stale = (pattern: RegExp) => matching(pattern).filter(isOld).map(pathOf);
  const loose = matching(new RegExp(`^../[0-9a-f]{${algorithm.hexSize - 2}}$`));
  const garbage = garbageAmong(cli, loose, limit, kept);
  const unfinished = stale(/^..\/tmp_obj_/);

  const isDry = o.flag("dry-run");
  for (const path of isDry ? unfinished : []) cli.out(`Would delete the leftover file ${path}\n`);
  for (const id of isDry || o.flag("verbose") ? garbage.keys() : []) {
    cli.out(`${id} ${objects.describe(id)?.type ?? "unknown"}\n`);
  }
  if (isDry) return 0;

  for (
    const path of [...unfinished, ...Array.from(garbage.values(), pathOf), ...stale(/^pack\/tmp_/)]
  ) removeFile(path);
  for (const path of stale(/^tmp_objdir-/)) removeTree(path);
  for (const bucket of matching(BUCKET)) removeEmptyDirectory(pathOf(bucket));
  forgetPruned(cli.repo);
  return 0;
}
