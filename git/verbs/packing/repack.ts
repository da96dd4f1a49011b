/**
 * Combining objects into packs, for `git repack` and the host's housekeeping.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import {
  baseName,
  makeDirectories,
  nativePath,
  removeFile,
  stat,
  syncDirectory,
} from "../../_files.ts";
import type { Pack } from "../../objects/file_object_store.ts";
import type { Steps } from "../../history/steps.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { type PackWriterOptions, writeOnePack } from "../../objects/pack_writer.ts";
import { type Context, die } from "../context.ts";
import { idsInPacks } from "./pack_ids.ts";
import { objectsInUse, recentObjects } from "./reachable.ts";
import { expiryTime } from "../time_arguments.ts";
import { forgetPruned } from "./forget_pruned.ts";
import { prunePacked } from "./prune.ts";
import { writeServerInfo } from "../../transport/server_info.ts";

/** Options of {@linkcode repack}. */
export interface RepackOptions {
  /** Also packs the objects of the existing packs. */
  all?: boolean;
  /** Deletes the packs and loose objects that the new pack replaces. */
  deleteRedundant?: boolean;
  /** Replaces `pack.depth`. */
  depth?: ByteString | undefined;
  /** The names of packs that stay, as if they had a `.keep` file. */
  keepPacks?: readonly ByteString[];
  /** Also packs the objects that nothing reaches. */
  keepUnreachable?: boolean;
  /** Leaves out the objects in the packs of alternates. */
  local?: boolean;
  /** Makes the unreachable objects of deleted packs loose. */
  loosenUnreachable?: boolean;
  /** Also packs the objects of packs that stay. */
  packKeptObjects?: boolean;
  /** Prints nothing if there is nothing to pack. */
  quiet?: boolean;
  /** Whether stored deltas are copied. The default is `true`. */
  reuseDeltas?: boolean;
  /** Whether compressed objects are copied. The default is `true`. */
  reuseObjects?: boolean;
  /** With `loosenUnreachable`, the time before which such objects are dropped instead. */
  unpackUnreachable?: ByteString | undefined;
  /** Replaces `pack.window`. */
  window?: ByteString | undefined;
}

/** Options that say how a pack is written, with the configured values. */
function writerOptions(context: Context, { window, depth }: RepackOptions): PackWriterOptions {
  return {
    window: Math.max(0, Number(window ?? context.config.int("pack.window", 10))),
    depth: Math.max(0, Number(depth ?? context.config.int("pack.depth", 50))),
    compression: context.config.int("pack.compression") ?? context.config.int("core.compression") ??
      -1,
  };
}

/** Makes loose what is only in packs that go and nothing reaches, unless it is older than `spared` (seconds). */
function* spillOrphans(
  context: Context,
  going: readonly Pack[],
  reachable: ReadonlySet<ObjectId>,
  spared: number,
): Steps<void> {
  const { objects } = context.repo;
  const lastSeen = yield* newestCopies(going, reachable);
  const staying = objects.holdPacks().filter((pack) => !going.includes(pack));
  const survives = (id: ObjectId) =>
    staying.some((pack) => pack.find(id) >= 0) || objects.loosePath(id) !== undefined;
  const hasExpired = [...lastSeen.values()].some((time) => time < spared);
  const recent = hasExpired ? recentObjects(context.repo, reachable, spared) : lastSeen;
  const rescued = [...lastSeen].filter(([id]) => recent.has(id) && !survives(id));

  for (const [id, time] of rescued) {
    const object = objects.read(id);
    if (object !== undefined) objects.writeLoose(id, object.type, object.data);

    // `prune` counts the age from this time.
    const path = objects.loosePath(id);
    if (path !== undefined) Deno.utimeSync(nativePath(path), time, time);
    yield;
  }
}

/** For each object of some packs, the time of the newest pack that has it (seconds). */
function* newestCopies(
  packs: readonly Pack[],
  except: ReadonlySet<ObjectId>,
): Steps<Map<ObjectId, number>> {
  const times = new Map<ObjectId, number>();
  for (const { index, modified } of packs) {
    for (let at = 0; at < index.count; at++) {
      const id = index.id(at);
      if (!except.has(id)) times.set(id, Math.max(times.get(id) ?? 0, modified / 1000));
      yield;
    }
  }
  return times;
}

/** The outcome of a repack, decided before any file changes. */
interface Plan {
  /** The objects of the new pack. */
  readonly contents: { id: ObjectId; path: ByteString }[];
  /** The objects that some pack will hold. */
  readonly preserved: ReadonlySet<ObjectId>;
  /** The packs to delete afterwards. */
  readonly obsolete: readonly Pack[];
}

/** A pack's objects go into the new pack unless it is `trusted` to go on holding them. */
function fateOf(
  pack: Pack,
  options: RepackOptions,
  directory: ByteString,
): "trusted" | "copied" | "replaced" {
  if (!pack.path.startsWith(`${directory}/`)) return options.local ? "trusted" : "copied";
  if (!options.all) return "trusted";

  const isProtected = ["keep", "promisor"].some((mark) => stat(`${pack.path}.${mark}`)) ||
    options.keepPacks?.some((name) => name.replace(/\.pack$/, "") === baseName(pack.path));
  if (!isProtected) return "replaced";
  return options.packKeptObjects ? "copied" : "trusted";
}

function* planOf({ repo, config }: Context, options: RepackOptions): Steps<Plan> {
  const { objects } = repo;
  const fates = Map.groupBy(
    objects.holdPacks(),
    (pack) => fateOf(pack, options, objects.directory),
  );
  const [trusted = [], replaced = []] = [fates.get("trusted"), fates.get("replaced")];
  if (options.deleteRedundant && config.bool("extensions.preciousobjects", false)) {
    die("Cannot delete objects: extensions.preciousObjects is set");
  }

  const contents: Plan["contents"] = [];
  const preserved = new Set<ObjectId>();
  const preserve = (id: ObjectId, path: ByteString, holders: readonly Pack[]): void => {
    if (!preserved.has(id) && holders.every((pack) => pack.find(id) < 0)) {
      contents.push({ id, path });
    }
    preserved.add(id);
  };
  for (const { id, path } of objectsInUse(repo)) {
    preserve(id, path, trusted);
    yield;
  }
  if (options.keepUnreachable) {
    for (const id of [...objects.looseIds(true), ...idsInPacks(replaced)]) preserve(id, "", []);
  }
  return { contents, preserved, obsolete: options.deleteRedundant ? replaced : [] };
}

function deletePacks({ repo }: Context, directory: ByteString, packs: readonly Pack[]): void {
  repo.objects.close();
  if (packs.length === 0) return;

  // Whatever names a file goes before that file, so a crash leaves nothing dangling.
  const files = ["idx", "rev", "bitmap", "mtimes", "pack"]
    .flatMap((extension) => packs.map(({ path }) => `${path}.${extension}`));
  for (const file of [`${directory}/multi-pack-index`, ...files]) removeFile(file);
  if (repo.fsync) syncDirectory(directory);
}

/** Makes every new copy before it deletes an old copy. */
function* carryOut(
  context: Context,
  options: RepackOptions,
  { contents, preserved, obsolete }: Plan,
): Steps<void> {
  const { objects, fsync } = context.repo;
  // What nothing reaches becomes loose, until `prune` finds it old enough.
  if (options.loosenUnreachable && options.deleteRedundant) {
    const limit = options.unpackUnreachable;
    yield* spillOrphans(
      context,
      obsolete,
      preserved,
      limit === undefined ? -Infinity : expiryTime(context, limit),
    );
  }

  const directory = `${objects.directory}/pack`;
  makeDirectories(directory);
  const written = contents.length === 0
    ? undefined
    : (yield* writeOnePack(objects, contents, `${directory}/pack`, {
      ...writerOptions(context, options),
      reuseDeltas: options.reuseDeltas ?? true,
      reuseObjects: options.reuseObjects ?? true,
      fsync,
    })).written;

  if (options.deleteRedundant) {
    deletePacks(context, directory, obsolete.filter(({ path }) => path !== written?.path));
    yield* prunePacked(context);
    forgetPruned(context.repo);
  }
  if (!written && !options.all && !options.quiet) {
    context.err("All objects are packed already.\n");
  }
}

/** Combines objects into a new pack. */
export function* repack(context: Context, options: RepackOptions): Steps<void> {
  context.repo.objects.setReplacements(undefined);
  yield* carryOut(context, options, yield* planOf(context, options));
}

/** Updates the lists for plain file servers, unless `repack.updateServerInfo` is off. */
export function announcePacks(context: Context): void {
  if (context.config.bool("repack.updateserverinfo", true)) {
    writeServerInfo(context.repo, { force: false });
  }
}
