/**
 * `git repack`: combines objects into packs.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { makeDirectories, nativePath, removeFile, stat, syncDirectory } from "../_files.ts";
import type { Pack } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type PackWriterOptions, writePackFile } from "../objects/pack_writer.ts";
import { walkObjects } from "../rev_list.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { rootsInUse } from "./_reachable.ts";
import { timeArgument } from "./_revision_arguments.ts";
import { run as prunePacked } from "./prune_packed.ts";
import { run as updateServerInfo } from "./update_server_info.ts";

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
  const staying = objects.packs().filter((pack) => !going.includes(pack));
  const survives = (id: ObjectId) =>
    staying.some((pack) => pack.find(id) >= 0) || objects.loosePath(id) !== undefined;
  const rescued = [...lastSeen].filter(([id, time]) => time >= spared && !survives(id));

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
  if (o.flag("d") && cli.config.bool("extensions.preciousobjects", false)) {
    die("Cannot delete objects: extensions.preciousObjects is set");
  }

  repack(cli, o);
  if (!o.flag("n") && cli.config.bool("repack.updateserverinfo", true)) updateServerInfo(cli, []);
  return 0;
}

function repack(cli: Cli, o: Options): void {
  const { repo } = cli;
  const { objects } = repo;
  const all = o.flag("a") || o.flag("A");
  const own = objects.packs().filter((pack) => pack.path.startsWith(`${objects.directory}/`));
  const named = new Set(o.list("keep-pack").map((name) => name.replace(/\.pack$/, "")));
  const isKept = (pack: Pack): boolean =>
    stat(`${pack.path}.keep`) !== undefined || stat(`${pack.path}.promisor`) !== undefined ||
    named.has(pack.path.slice(pack.path.lastIndexOf("/") + 1));
  const kept = own.filter(isKept);
  const going = all ? own.filter((pack) => !kept.includes(pack)) : [];
  // Objects in a pack that is kept need not be packed again.
  const skipped = new Set([
    ...(o.flag("pack-kept-objects") ? [] : kept),
    ...(all ? [] : own),
    ...(o.flag("local") ? objects.packs().filter((pack) => !own.includes(pack)) : []),
  ]);
  const others = [...skipped];
  const reachable = new Set<ObjectId>();
  function* wanted(): Generator<{ id: ObjectId; path: ByteString }> {
    for (
      const { id, path } of walkObjects(objects, {
        include: rootsInUse(repo),
      })
    ) {
      if (reachable.has(id)) continue;
      reachable.add(id);
      if (!others.some((pack) => pack.find(id) >= 0)) yield { id, path };
    }
    if (!o.flag("keep-unreachable")) return;
    for (const id of cli.repo.objects.looseIds(true)) {
      if (reachable.has(id)) continue;
      reachable.add(id);
      yield { id, path: "" };
    }
    for (const pack of going) {
      for (let at = 0; at < pack.index.count; at++) {
        const id = pack.index.id(at);
        if (reachable.has(id)) continue;
        reachable.add(id);
        yield { id, path: "" };
      }
    }
  }
  const list = [...wanted()];
  if (list.length === 0 && !all) {
    if (!o.flag("quiet")) cli.err("All objects are packed already.\n");
    if (o.flag("d")) prunePacked(cli, ["-q"]);
    return;
  }
  // With -A what nothing reaches becomes loose, until `prune` finds it old enough.
  if (o.flag("A") && o.flag("d")) {
    const limit = o.text("unpack-unreachable");
    spillOrphans(
      cli,
      going,
      reachable,
      limit === undefined ? -Infinity : timeArgument(cli, limit),
    );
  }
  const directory = `${objects.directory}/pack`;
  makeDirectories(directory);
  const path = list.length === 0 ? undefined : writePackFile(objects, list, `${directory}/pack`, {
    ...writerOptions(cli, (name) => o.text(name)),
    reuseDeltas: !o.flag("f") && !o.flag("F"),
    reuseObjects: !o.flag("F"),
    fsync: repo.fsync,
  }).path;
  if (!o.flag("d")) return;
  objects.close();
  const gone = going.filter((pack) => pack.path !== path);
  if (gone.length > 0) {
    // It would name packs that are gone.
    removeFile(`${directory}/multi-pack-index`);
    // A pack without its index does not count, so that goes first.
    for (const extension of ["idx", "rev", "bitmap", "mtimes", "pack"]) {
      for (const pack of gone) removeFile(`${pack.path}.${extension}`);
    }
    if (repo.fsync) syncDirectory(directory);
  }
  prunePacked(cli, ["-q"]);
}
