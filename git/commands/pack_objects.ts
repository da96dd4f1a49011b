/**
 * `git pack-objects`: writes a pack.
 *
 * @module
 */
import { type ByteString, toHex } from "../_bytes.ts";
import { stat } from "../_files.ts";
import { notNumeric, parseInt64 } from "../config.ts";
import type { Pack } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  type PackSummary,
  type PackWriterOptions,
  writePack,
  writePackFiles,
} from "../objects/pack_writer.ts";
import { parseFilter, walkObjects } from "../rev_list.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

/** The objects of the packs that lines name, without those of packs with `^` in front. */
function objectsOfPacks(cli: Cli, lines: readonly ByteString[]): ObjectId[] {
  const packs = new Map(cli.repo.objects.packs().map((pack) => [pack.name, pack]));
  const names = lines.filter((line) => line !== "").sort();
  for (const line of names) {
    const name = line.replace(/^\^/, "");
    if (!packs.has(name)) die(`There is no pack '${name}'`);
  }
  const left = new Set<ObjectId>();
  const each = (name: ByteString, visit: (id: ObjectId) => void): void => {
    const { index } = packs.get(name)!;
    for (let i = 0; i < index.count; i++) visit(index.id(i));
  };
  for (const line of names) if (line.startsWith("^")) each(line.slice(1), (id) => left.add(id));
  const out = new Set<ObjectId>();
  for (const line of names) {
    if (!line.startsWith("^")) each(line, (id) => left.has(id) || out.add(id));
  }
  return [...out];
}

/** Which objects options leave out of a pack: those that are packed, kept, or borrowed already. */
function leftOut(
  cli: Cli,
  flag: (name: string) => boolean,
): ((id: ObjectId) => boolean) | undefined {
  const { objects } = cli.repo;
  const packs = objects.packs();
  const isOwn = (pack: Pack): boolean => pack.path.startsWith(`${objects.directory}/`);
  const having = flag("incremental") || (flag("unpacked") && !flag("stdin-packs"))
    ? packs
    : packs.filter((pack) =>
      (flag("local") && !isOwn(pack)) ||
      (flag("honor-pack-keep") && stat(`${pack.path}.keep`) !== undefined)
    );
  const own = flag("local") && objects.directories().length > 1
    ? new Set(objects.looseIds(true))
    : undefined;
  if (having.length === 0 && own === undefined) return undefined;
  return (id) =>
    having.some((pack) => pack.find(id) >= 0) ||
    (own !== undefined && !own.has(id) && objects.packed(id) === undefined);
}

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"], unread: "harmless" },
  { names: ["progress"] },
  { names: ["all-progress"] },
  { names: ["all-progress-implied"], unread: "harmless" },
  { names: ["no-reuse-delta"] },
  { names: ["no-reuse-object"] },
  { names: ["window"], kind: "value" },
  { names: ["depth"], kind: "value" },
  { names: ["window-memory"], kind: "value", unread: "harmless" },
  { names: ["delta-base-offset"] },
  { names: ["threads"], kind: "value", unread: "harmless" },
  { names: ["revs"] },
  { names: ["unpacked"] },
  { names: ["all"] },
  { names: ["reflog"], unread: "refused" },
  { names: ["indexed-objects"], unread: "refused" },
  { names: ["stdout"] },
  { names: ["include-tag"], unread: "ignored" },
  { names: ["thin"] },
  { names: ["shallow"], unread: "harmless" },
  { names: ["local"] },
  { names: ["incremental"] },
  { names: ["honor-pack-keep"] },
  { names: ["keep-true-parents"], unread: "harmless" },
  { names: ["compression"], kind: "value" },
  { names: ["index-version"], kind: "value" },
  { names: ["filter"], kind: "value" },
  { names: ["missing"], kind: "value", unread: "ignored" },
  { names: ["sparse"], unread: "harmless" },
  { names: ["non-empty"] },
  { names: ["max-pack-size"], kind: "value" },
  { names: ["use-bitmap-index"], unread: "harmless" },
  { names: ["write-bitmap-index"], unread: "ignored" },
  { names: ["name-hash-version"], kind: "value", unread: "harmless" },
  { names: ["stdin-packs"] },
  { names: ["cruft"], unread: "refused" },
];

/** `git pack-objects` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git pack-objects [options] (--stdout | PREFIX) < OBJECTS",
  );
  const { repo } = cli;
  if (o.flag("stdout") === (o.rest.length === 1)) {
    throw usageError(
      "",
      "git pack-objects [options] (--stdout | PREFIX) < OBJECTS",
    );
  }
  if (o.flag("thin") && !o.flag("stdout")) {
    die("--thin works only with --stdout, since a stored pack must be complete");
  }
  let list: { id: ObjectId; path: ByteString }[] = [];
  const boundary: ObjectId[] = [];
  if (o.flag("stdin-packs")) {
    if (o.given("filter")) die("Cannot combine --filter with --stdin-packs");
    if (o.flag("revs") || o.flag("all")) {
      die("Cannot combine --stdin-packs with options that select revisions");
    }
    for (const id of objectsOfPacks(cli, [...cli.stdinLines()])) list.push({ id, path: "" });
    if (o.flag("unpacked")) {
      for (const id of repo.objects.looseIds()) {
        if (repo.objects.packed(id) === undefined) list.push({ id, path: "" });
      }
    }
  } else if (o.flag("revs") || o.flag("all")) {
    const names: ByteString[] = o.flag("all") ? ["--all"] : [];
    if (o.flag("revs")) {
      for (const line of cli.stdinLines()) {
        if (line === "") break;
        if (
          !line.startsWith("-") && !line.includes("..") &&
          cli.tryRevision(line.replace(/^\^/, "")) === undefined
        ) die(`bad revision '${line}'`);
        names.push(line);
      }
    }
    const revs = parseRevs(cli, names, { onlyRevisions: true });
    const spec = o.text("filter");
    const filter = spec === undefined ? undefined : parseFilter(spec);
    const walk = walkObjects(repo.objects, {
      include: revs.include,
      exclude: revs.exclude,
      filter,
    });
    for (const { id, path } of walk) list.push({ id, path });
    if (o.flag("thin")) boundary.push(...revs.exclude);
  } else {
    for (const line of cli.stdinLines()) {
      if (line.startsWith("-")) {
        if (o.flag("thin")) boundary.push(line.slice(1));
        continue;
      }
      const id = line.slice(0, repo.algorithm.hexSize);
      if (!/^[0-9a-f]+$/.test(id) || id.length !== repo.algorithm.hexSize) {
        die(`Each line must begin with a full object ID, unlike '${line}'`);
      }
      list.push({ id, path: line.slice(repo.algorithm.hexSize + 1) });
    }
  }
  const left = leftOut(cli, (name) => o.flag(name));
  if (left !== undefined) list = list.filter(({ id }) => !left(id));
  if (list.length === 0 && o.flag("non-empty")) return 0;
  const options: PackWriterOptions = {
    window: Math.max(0, Number(o.text("window") ?? cli.config.int("pack.window", 10))),
    depth: Math.max(0, Number(o.text("depth") ?? cli.config.int("pack.depth", 50))),
    offsetDeltas: o.flag("delta-base-offset"),
    compression: o.given("compression")
      ? Number(o.text("compression"))
      : cli.config.int("pack.compression") ?? cli.config.int("core.compression") ?? -1,
    reuseDeltas: !o.flag("no-reuse-delta") && !o.flag("no-reuse-object"),
    reuseObjects: !o.flag("no-reuse-object"),
    ...(boundary.length > 0 ? { boundary } : {}),
  };
  const report = (written: PackSummary): void => {
    if (!o.flag("progress") && !o.flag("all-progress")) return;
    cli.err(
      `Total ${written.count} (delta ${written.deltas}), reused ${written.reused} (delta ${written.reusedDeltas}), pack-reused 0\n`,
    );
  };
  if (o.flag("stdout")) {
    report(writePack(repo.objects, list, (data) => cli.out(data), options));
    return 0;
  }
  const version = Number(
    o.text("index-version")?.split(",")[0] ?? cli.config.int("pack.indexversion") ?? 2,
  );
  const large = o.text("index-version")?.split(",")[1];
  const limit = o.text("max-pack-size") ?? cli.config.get("pack.packsizelimit");
  const packs = writePackFiles(repo.objects, list, cli.fileArgument(o.rest[0]!), {
    ...options,
    fsync: repo.fsync,
    indexVersion: version === 1 ? 1 : 2,
    ...(large === undefined ? {} : { largeOffsetsFrom: Number(large) }),
    ...(limit === undefined ? {} : { sizeLimit: packSizeLimit(cli, limit) }),
  });
  for (const written of packs) {
    report(written);
    cli.out(`${toHex(written.checksum)}\n`);
  }
  return 0;
}

/** A limit as written, at least a mebibyte; 0 is none. */
function packSizeLimit(cli: Cli, text: ByteString): number {
  const size = parseInt64(text);
  if (size === undefined) die(notNumeric("pack.packsizelimit", text, ""));
  if (size <= 0) return Infinity;
  const least = 1024 * 1024;
  if (size < least) {
    cli.err("warning: Raising the limit on a pack's size to 1 MiB, the smallest allowed\n");
  }
  return Math.max(size, least);
}
