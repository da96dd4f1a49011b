/**
 * `git repack`: combines objects into packs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  baseName,
  makeDirectories,
  nativePath,
  removeFile,
  stat,
  syncDirectory,
} from "../_files.ts";
import type { Pack } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type PackWriterOptions, writePackFile } from "../objects/pack_writer.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { idsInPacks } from "./_pack_ids.ts";
import { objectsInUse, recentObjects } from "./_reachable.ts";
import { expiryTime } from "./_revision_arguments.ts";
import { run as multiPackIndex } from "./multi_pack_index.ts";
import { run as prunePacked } from "./prune_packed.ts";
import { run as updateServerInfo } from "./update_server_info.ts";
import { forgetPruned } from "./_forget_pruned.ts";

/** Options that say how a pack is written, with the configured values. */
function writerOptions(cli: Cli, text: (name: string) => string | undefined): PackWriterOptions {
  return {
    window: Math.max(0, Number(text("window") ?? cli.config.int("pack.window", 10))),
    depth: Math.max(0, Number(text("depth") ?? cli.config.int("pack.depth", 50))),
    compression: cli.config.int("pack.compression") ?? cli.config.int("core.compression") ?? -1,
  };
}

/** Makes loose what is only in packs that go and nothing reaches, unless it is older than `spared` (seconds). */
function spillOrphans(
  cli: Cli,
  going: readonly Pack[],
  reachable: ReadonlySet<ObjectId>,
  spared: number,
): void {
  const { objects } = cli.repo;
  const lastSeen = newestCopies(going, reachable);
  const staying = objects.holdPacks().filter((pack) => !going.includes(pack));
  const survives = (id: ObjectId) =>
    staying.some((pack) => pack.find(id) >= 0) || objects.loosePath(id) !== undefined;
  const hasExpired = [...lastSeen.values()].some((time) => time < spared);
  const recent = hasExpired ? recentObjects(cli.repo, reachable, spared) : lastSeen;
  const rescued = [...lastSeen].filter(([id]) => recent.has(id) && !survives(id));

  for (const [id, time] of rescued) {
    const object = objects.read(id);
    if (object !== undefined) objects.writeLoose(id, object.type, object.data);

    // `prune` counts the age from this time.
    const path = objects.loosePath(id);
    if (path !== undefined) Deno.utimeSync(nativePath(path), time, time);
  }
}

/** For each object of some packs, the time of the newest pack that has it (seconds). */
function newestCopies(
  packs: readonly Pack[],
  except: ReadonlySet<ObjectId>,
): Map<ObjectId, number> {
  const times = new Map<ObjectId, number>();
  for (const { index, modified } of packs) {
    for (let at = 0; at < index.count; at++) {
      const id = index.id(at);
      if (!except.has(id)) times.set(id, Math.max(times.get(id) ?? 0, modified / 1000));
    }
  }
  return times;
}

const OPTIONS: OptionSpecs = [
  { names: ["a"] },
  { names: ["A"] },
  { names: ["cruft"], unread: "refused" },
  { names: ["d"] },
  { names: ["depth"], kind: "value" },
  { names: ["f"] },
  { names: ["F"] },
  { names: ["keep-pack"], kind: "list" },
  { names: ["k", "keep-unreachable"] },
  { names: ["l", "local"] },
  { names: ["n"] },
  { names: ["pack-kept-objects"] },
  { names: ["q", "quiet"] },
  { names: ["threads"], kind: "value", unread: "harmless" },
  { names: ["unpack-unreachable"], kind: "value" },
  { names: ["window"], kind: "value" },
  { names: ["window-memory"], kind: "value", unread: "harmless" },
  { names: ["b", "write-bitmap-index"], unread: "ignored" },
  { names: ["m", "write-midx"] },
];

/** `git repack` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git repack [options]",
  );
  carryOut(cli, o, planOf(cli, o));
  if (o.flag("write-midx")) indexAllPacks(cli);
  if (!o.flag("n") && cli.config.bool("repack.updateserverinfo", true)) updateServerInfo(cli, []);
  return 0;
}

/** Writes the multi-pack index, if the repository has packs of its own. */
function indexAllPacks(cli: Cli): void {
  const { objects } = cli.reopen();
  const hasPacks = objects.packs().some(({ path }) => path.startsWith(`${objects.directory}/`));
  if (hasPacks) multiPackIndex(cli, ["write"]);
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
function fateOf(pack: Pack, o: Options, directory: ByteString): "trusted" | "copied" | "replaced" {
  if (!pack.path.startsWith(`${directory}/`)) return o.flag("local") ? "trusted" : "copied";
  if (!o.flag("a") && !o.flag("A")) return "trusted";

  const isProtected = ["keep", "promisor"].some((mark) => stat(`${pack.path}.${mark}`)) ||
    o.list("keep-pack").some((name) => name.replace(/\.pack$/, "") === baseName(pack.path));
  if (!isProtected) return "replaced";
  return o.flag("pack-kept-objects") ? "copied" : "trusted";
}

function planOf({ repo, config }: Cli, o: Options): Plan {
  const { objects } = repo;
  const fates = Map.groupBy(objects.holdPacks(), (pack) => fateOf(pack, o, objects.directory));
  const [trusted = [], replaced = []] = [fates.get("trusted"), fates.get("replaced")];
  if (o.flag("d") && config.bool("extensions.preciousobjects", false)) {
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
  }
  if (o.flag("keep-unreachable")) {
    for (const id of [...objects.looseIds(true), ...idsInPacks(replaced)]) preserve(id, "", []);
  }
  return { contents, preserved, obsolete: o.flag("d") ? replaced : [] };
}

function deletePacks({ repo }: Cli, directory: ByteString, packs: readonly Pack[]): void {
  repo.objects.close();
  if (packs.length === 0) return;

  // Whatever names a file goes before that file, so a crash leaves nothing dangling.
  const files = ["idx", "rev", "bitmap", "mtimes", "pack"]
    .flatMap((extension) => packs.map(({ path }) => `${path}.${extension}`));
  for (const file of [`${directory}/multi-pack-index`, ...files]) removeFile(file);
  if (repo.fsync) syncDirectory(directory);
}

/** Makes every new copy before it deletes an old copy. */
function carryOut(cli: Cli, o: Options, { contents, preserved, obsolete }: Plan): void {
  const { objects, fsync } = cli.repo;
  // With -A what nothing reaches becomes loose, until `prune` finds it old enough.
  if (o.flag("A") && o.flag("d")) {
    const limit = o.text("unpack-unreachable");
    spillOrphans(
      cli,
      obsolete,
      preserved,
      limit === undefined ? -Infinity : expiryTime(cli, limit),
    );
  }

  const directory = `${objects.directory}/pack`;
  makeDirectories(directory);
  const written = contents.length === 0
    ? undefined
    : writePackFile(objects, contents, `${directory}/pack`, {
      ...writerOptions(cli, (name) => o.text(name)),
      reuseDeltas: !o.flag("f") && !o.flag("F"),
      reuseObjects: !o.flag("F"),
      fsync,
    });

  if (o.flag("d")) {
    deletePacks(cli, directory, obsolete.filter(({ path }) => path !== written?.path));
    prunePacked(cli, ["-q"]);
    forgetPruned(cli.repo);
  }
  if (!written && !["a", "A", "quiet"].some((name) => o.flag(name))) {
    cli.err("All objects are packed already.\n");
  }
}
