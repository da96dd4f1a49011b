/**
 * Removing loose objects that are unreachable, or that are also packed.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { listDirectory, removeEmptyDirectory, removeFile, removeTree, stat } from "../../_files.ts";
import type { Steps } from "../../history/steps.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { type Context, die } from "../context.ts";
import { objectsInUse, recentObjects } from "./reachable.ts";
import { expiryTime } from "../time_arguments.ts";
import { forgetPruned } from "./forget_pruned.ts";

/** The name of a folder of loose objects. */
const BUCKET = /^[0-9a-f]{2}$/;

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
function* garbageAmong(
  context: Context,
  files: ByteString[],
  limit: number,
  kept: ObjectId[],
): Steps<Map<ObjectId, ByteString>> {
  const garbage = new Map(files.map((file) => [file.replace("/", ""), file]));
  if (garbage.size === 0) return garbage;

  const inUse = new Set<ObjectId>();
  for (const { id } of objectsInUse(context.repo, kept)) {
    inUse.add(id);
    garbage.delete(id);
    yield;
  }
  if (garbage.size === 0) return garbage;

  // No pause follows: another call could start to use an object between this check and its removal.
  for (const id of recentObjects(context.repo, inUse, limit)) garbage.delete(id);
  return garbage;
}

/** Options of {@linkcode prune}. */
export interface PruneOptions {
  /** Revisions whose objects stay, besides those in use. */
  keep?: readonly ByteString[];
  /** Younger objects stay. The default is `now`. */
  expire?: ByteString | undefined;
  /** Only lists what would be removed. */
  dryRun?: boolean;
  /** Lists the removed objects. */
  verbose?: boolean;
}

/** Removes loose objects that nothing leads to, and the files of unfinished writes. */
export function* prune(
  context: Context,
  { keep = [], expire = "now", dryRun, verbose }: PruneOptions,
): Steps<void> {
  const { objects, config, algorithm } = context.repo;
  objects.setReplacements(undefined);
  const kept = keep.map((name) =>
    context.tryRevision(name) ?? die(`Cannot find an object named '${name}'`)
  );
  const limit = expiryTime(context, expire);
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
  const garbage = yield* garbageAmong(context, loose, limit, kept);
  const unfinished = stale(/^..\/tmp_obj_/);

  for (const path of dryRun ? unfinished : []) {
    context.out(`Would delete the leftover file ${path}\n`);
  }
  for (const id of dryRun || verbose ? garbage.keys() : []) {
    context.out(`${id} ${objects.describe(id)?.type ?? "unknown"}\n`);
  }
  if (dryRun) return;

  for (
    const path of [...unfinished, ...Array.from(garbage.values(), pathOf), ...stale(/^pack\/tmp_/)]
  ) removeFile(path);
  for (const path of stale(/^tmp_objdir-/)) removeTree(path);
  for (const bucket of matching(BUCKET)) removeEmptyDirectory(pathOf(bucket));
  forgetPruned(context.repo);
}

/** Removes the loose objects that a pack has too. */
export function* prunePacked(
  context: Context,
  { dryRun }: Pick<PruneOptions, "dryRun"> = {},
): Steps<void> {
  yield;
  const { objects } = context.repo;
  const packs = objects.holdPacks();
  for (const id of objects.looseIds(true)) {
    if (!packs.some((pack) => pack.find(id) >= 0)) continue;
    const path = `${objects.directory}/${id.slice(0, 2)}/${id.slice(2)}`;
    if (dryRun) context.out(`rm -f ${path}\n`);
    else removeFile(path);
    yield;
  }
}
