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
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { idsInPacks } from "../verbs/packing/pack_ids.ts";

/** The objects of the packs that lines name, without those of packs with `^` in front. */
function objectsOfPacks(cli: Cli, lines: readonly ByteString[]): ObjectId[] {
  const packs = new Map(cli.repo.objects.holdPacks().map((pack) => [pack.name, pack]));
  const packOf = (name: ByteString) => packs.get(name) ?? die(`There is no pack '${name}'`);
  const offered = new Set(
    idsInPacks(lines.filter((line) => /^[^^]/.test(line)).sort().map(packOf)),
  );
  const barred = lines.flatMap((line) => line.startsWith("^") ? packOf(line.slice(1)) : []);
  for (const id of idsInPacks(barred)) offered.delete(id);
  return [...offered];
}

/** Which objects options leave out of a pack: those that are packed, kept, or borrowed already. */
function leftOut(
  cli: Cli,
  flag: (name: string) => boolean,
): ((id: ObjectId) => boolean) | undefined {
  const { objects } = cli.repo;
  const packs = objects.holdPacks();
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
  { names: ["all"] },
  { names: ["all-progress"] },
  { names: ["all-progress-implied"], unread: "harmless" },
  { names: ["compression"], kind: "value" },
  { names: ["cruft"], unread: "refused" },
  { names: ["delta-base-offset"] },
  { names: ["depth"], kind: "value" },
  { names: ["filter"], kind: "value" },
  { names: ["honor-pack-keep"] },
  { names: ["include-tag"], unread: "refused" },
  { names: ["incremental"] },
  { names: ["index-version"], kind: "value" },
  { names: ["indexed-objects"], unread: "refused" },
  { names: ["keep-true-parents"], unread: "harmless" },
  { names: ["local"] },
  { names: ["max-pack-size"], kind: "value" },
  { names: ["missing"], kind: "value", unread: "refused" },
  { names: ["name-hash-version"], kind: "value", unread: "harmless" },
  { names: ["no-reuse-delta"] },
  { names: ["no-reuse-object"] },
  { names: ["non-empty"] },
  { names: ["progress"] },
  { names: ["q", "quiet"], unread: "harmless" },
  { names: ["reflog"], unread: "refused" },
  { names: ["revs"] },
  { names: ["shallow"], unread: "harmless" },
  { names: ["sparse"], unread: "harmless" },
  { names: ["stdin-packs"] },
  { names: ["stdout"] },
  { names: ["thin"] },
  { names: ["threads"], kind: "value", unread: "harmless" },
  { names: ["unpacked"] },
  { names: ["use-bitmap-index"], unread: "harmless" },
  { names: ["window"], kind: "value" },
  { names: ["window-memory"], kind: "value", unread: "harmless" },
  { names: ["write-bitmap-index"], unread: "harmless" },
];

const USAGE = "git pack-objects [options] (--stdout | PREFIX) < OBJECTS";

/** What the input asks for. */
interface Contents {
  readonly members: { id: ObjectId; path: ByteString }[];
  /** The commits that the receiver has, on which a thin pack may build. */
  readonly bases: readonly ObjectId[];
}

function listedContents(cli: Cli): Contents {
  const { hexSize } = cli.repo.algorithm;
  const grammar = new RegExp(`^(?:-|[0-9a-f]{${hexSize}})`);
  const lines = [...cli.stdinLines()];
  const malformed = lines.find((line) => !grammar.test(line));
  if (malformed !== undefined) {
    die(`Each line must begin with a full object ID, unlike '${malformed}'`);
  }

  return {
    members: lines.filter((line) => line[0] !== "-")
      .map((line) => ({ id: line.slice(0, hexSize), path: line.slice(hexSize + 1) })),
    bases: lines.filter((line) => line[0] === "-").map((line) => line.slice(1)),
  };
}

/** Reads no further than the first empty line, since the writer may keep the pipe open. */
function* firstParagraph(cli: Cli): Generator<ByteString> {
  for (const line of cli.stdinLines()) {
    if (line === "") return;
    yield line;
  }
}

function reachableContents(cli: Cli, o: Options): Contents {
  const words = [...o.flag("all") ? ["--all"] : [], ...o.flag("revs") ? firstParagraph(cli) : []];
  const unknown = words.filter((word) => !/^-|\.\./.test(word))
    .find((word) => cli.tryRevision(word.replace(/^\^/, "")) === undefined);
  if (unknown !== undefined) die(`bad revision '${unknown}'`);

  const { include, exclude } = parseRevs(cli, words, { onlyRevisions: true });
  const spec = o.text("filter");
  const filter = spec === undefined ? undefined : parseFilter(spec);
  const walk = walkObjects(cli.repo.objects, { include, exclude, filter });
  return { members: Array.from(walk, ({ id, path }) => ({ id, path })), bases: exclude };
}

function repackedContents(cli: Cli, o: Options): Contents {
  const { objects } = cli.repo;
  const packed = objectsOfPacks(cli, [...cli.stdinLines()]);
  const loose = [...o.flag("unpacked") ? objects.looseIds() : []].filter((id) =>
    objects.packed(id) === undefined
  );
  return { members: [...packed, ...loose].map((id) => ({ id, path: "" })), bases: [] };
}

/** The reader of the input that each option selects. Options with different readers clash. */
const READERS = {
  all: reachableContents,
  revs: reachableContents,
  "stdin-packs": repackedContents,
};

function readerFor(o: Options): (cli: Cli, o: Options) => Contents {
  const selected = Object.entries(READERS).flatMap(([name, read]) => o.flag(name) ? read : []);
  const [read = listedContents, rival] = new Set(selected);
  if (rival !== undefined || (read === repackedContents && o.given("filter"))) {
    die("Cannot combine --stdin-packs with --all, --filter or --revs");
  }
  return read;
}

function encodingOf(cli: Cli, o: Options, { bases }: Contents): PackWriterOptions {
  return {
    window: Math.max(0, Number(o.text("window") ?? cli.config.int("pack.window", 10))),
    depth: Math.max(0, Number(o.text("depth") ?? cli.config.int("pack.depth", 50))),
    offsetDeltas: o.flag("delta-base-offset"),
    compression: compressionOf(cli, o),
    reuseDeltas: !o.flag("no-reuse-delta") && !o.flag("no-reuse-object"),
    reuseObjects: !o.flag("no-reuse-object"),
    ...o.flag("thin") && bases.length > 0 && { boundary: [...bases] },
  };
}

/** A place for packs. */
interface Destination {
  write(members: Contents["members"], encoding: PackWriterOptions): Iterable<PackSummary>;
  /** The output that tells of a finished pack. */
  receipt(pack: PackSummary): ByteString;
}

function toOutput(cli: Cli, o: Options): Destination {
  if (o.rest.length === 1) throw usageError("", USAGE);
  return {
    write: (
      members,
      encoding,
    ) => [writePack(cli.repo.objects, members, (data) => cli.out(data), encoding)],
    receipt: () => "",
  };
}

function toFiles(cli: Cli, o: Options): Destination {
  if (o.rest.length !== 1) throw usageError("", USAGE);
  if (o.flag("thin")) die("--thin works only with --stdout, since a stored pack must be complete");

  return {
    write(members, encoding) {
      const [version, large] = o.text("index-version")?.split(",") ?? [];
      const limit = o.text("max-pack-size") ?? cli.config.get("pack.packsizelimit");
      return writePackFiles(cli.repo.objects, members, cli.fileArgument(o.rest[0]!), {
        ...encoding,
        fsync: cli.repo.fsync,
        indexVersion: Number(version ?? cli.config.int("pack.indexversion")) === 1 ? 1 : 2,
        ...large !== undefined && { largeOffsetsFrom: Number(large) },
        ...limit !== undefined && { sizeLimit: packSizeLimit(cli, limit) },
      });
    },
    receipt: ({ checksum }) => `${toHex(checksum)}\n`,
  };
}

function totalsOf({ count, deltas, reused, reusedDeltas }: PackSummary): string {
  return `Total ${count} (delta ${deltas}), reused ${reused} (delta ${reusedDeltas}), pack-reused 0\n`;
}

function compressionOf({ config }: Cli, o: Options): number {
  const text = o.text("compression");
  if (text === undefined) {
    return config.int("pack.compression") ?? config.int("core.compression") ?? -1;
  }
  return /^(-1|\d)$/.test(text) ? Number(text) : die(`--compression takes -1 to 9, not '${text}'`);
}

/** `git pack-objects` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.repo.objects.setReplacements(undefined);
  const destination = o.flag("stdout") ? toOutput(cli, o) : toFiles(cli, o);

  const contents = readerFor(o)(cli, o);
  const isLeftOut = leftOut(cli, (name) => o.flag(name));
  const members = contents.members.filter(({ id }) => !isLeftOut?.(id));
  if (members.length === 0 && o.flag("non-empty")) return 0;

  for (const pack of destination.write(members, encodingOf(cli, o, contents))) {
    if (o.flag("progress") || o.flag("all-progress")) cli.err(totalsOf(pack));
    cli.out(destination.receipt(pack));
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
