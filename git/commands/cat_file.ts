/**
 * `cat-file`: objects shown, one or a batch.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { UnknownTypeError } from "../objects/file_object_store.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
import type { ObjectId, ObjectType } from "../objects/hash_algorithm.ts";
import { peelTo, readBlob } from "../objects/object_store.ts";
import type { ObjectStream } from "../objects/object_stream.ts";
import {
  isLinkMode,
  isObjectType,
  isTreeMode,
  parseTree,
  type TreeEntry,
} from "../objects/objects.ts";
import { quotePath } from "../text/quote.ts";
import { AmbiguousIdError, findInTree, relativeTo, resolveRevision } from "../revision.ts";
import { diffDrivers } from "../verbs/diff_drivers.ts";
import { die } from "../verbs/context.ts";
import { smudgeContent } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import {
  optionName,
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseSeveralModes,
  usageError,
} from "../verbs/option_parser.ts";

/** Writes an object the way `cat-file -p` does. */
function prettyPrint(cli: Cli, type: ObjectType, data: Uint8Array): void {
  if (type === "tree") {
    for (const entry of parseTree(data, cli.repo.algorithm)) {
      cli.out(
        `${treeLine(entry)}\t${quotePath(entry.name, cli.config.bool("core.quotepath", true))}\n`,
      );
    }
  } else cli.out(data);
}

function treeLine(entry: TreeEntry): string {
  const type = isTreeMode(entry.mode)
    ? "tree"
    : (entry.mode & 0o170000) === 0o160000
    ? "commit"
    : "blob";
  return `${entry.mode.toString(8).padStart(6, "0")} ${type} ${entry.id}`;
}

const CAT_FILE_USAGE = "git cat-file (-p | -t | -s | -e | TYPE) OBJECT\n" +
  "       git cat-file (--textconv | --filters) (REVISION:PATH | --path=PATH BLOB)\n" +
  "       git cat-file [options] (--batch | --batch-check | --batch-command)";

const QUERIES = ["e", "p", "t", "s"];
const CONVERSIONS = ["textconv", "filters"];
const BATCHES = ["batch", "batch-check", "batch-command"];

/** Options that belong to some forms of the command, each with the options that select those. */
const COMPANIONS: Readonly<Record<string, readonly string[]>> = {
  "allow-unknown-type": ["t", "s", ...BATCHES],
  "path": CONVERSIONS,
  "buffer": BATCHES,
  "batch-all-objects": BATCHES,
  "follow-symlinks": BATCHES,
  "z": BATCHES,
};

/** Finds the form of the synopsis that a command line has. Exits with 129 if it has none. */
function formOf(o: Options): { mode: string | undefined; batch: string | undefined } {
  const misuse = (text: ByteString) => usageError(`fatal: ${text}`, CAT_FILE_USAGE);
  const isOn = (key: string) => o.given(key) && !o.negated(key);
  refuseSeveralModes(o, ...QUERIES, ...CONVERSIONS);
  const mode = [...QUERIES, ...CONVERSIONS].find(isOn);
  const [batch, ...moreBatches] = BATCHES.filter(isOn);

  for (const [key, forms] of Object.entries(COMPANIONS)) {
    if (!isOn(key) || forms.some(isOn)) continue;
    throw misuse(`${optionName(key)} needs one of ${forms.map(optionName).join(", ")}`);
  }

  if (batch === undefined) {
    const operands = mode === undefined ? ["a type", "an object"] : ["one object"];
    if (o.rest.length !== operands.length) throw misuse(`Name ${operands.join(" and ")}`);
    return { mode, batch };
  }

  const stranger = [...QUERIES, "path", ...moreBatches].find(isOn);
  if (stranger !== undefined) {
    throw misuse(`Cannot combine --${batch} with ${optionName(stranger)}`);
  }
  if (o.rest.length > 0) {
    throw misuse("A batch reads its objects from standard input, not from arguments");
  }
  return { mode, batch };
}

const OPTIONS: OptionSpecs = [
  { names: ["allow-unknown-type"] },
  { names: ["batch"], kind: "optional", negatable: false },
  { names: ["batch-all-objects"] },
  { names: ["batch-check"], kind: "optional", negatable: false },
  { names: ["batch-command"], kind: "optional", negatable: false },
  { names: ["buffer"] },
  { names: ["e"], negatable: false },
  { names: ["filters"], negatable: false },
  { names: ["follow-symlinks"] },
  { names: ["use-mailmap", "mailmap"], unread: "refused" },
  { names: ["p"], negatable: false },
  { names: ["path"], kind: "value" },
  { names: ["s"], negatable: false },
  { names: ["t"], negatable: false },
  { names: ["textconv"], negatable: false },
  { names: ["unordered"], unread: "harmless" },
  { names: ["z"] },
];

/** `git cat-file` */
export function run(cli: Cli, args: ByteString[]): number | Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    CAT_FILE_USAGE,
  );
  const { mode, batch } = formOf(o);
  const conversion = CONVERSIONS.includes(mode ?? "");
  if (batch !== undefined) {
    return runBatch(cli, o, batch, conversion ? converter(cli, mode) : undefined);
  }

  const name = o.rest.at(-1)!;
  const want = o.rest.at(-2);
  const { repo } = cli;
  const { objects } = repo;
  const unknown = o.flag("allow-unknown-type");
  if (want !== undefined && !isObjectType(want)) {
    die(`The type must be blob, tree, commit or tag, not '${want}'`);
  }
  const id = cli.tryRevision(
    name,
    want === "commit" || want === "tree" || want === "blob" || want === "tag"
      ? { prefer: want === "commit" ? "committish" : want === "tree" ? "treeish" : want }
      : {},
  );
  if (id === undefined) {
    cli.refuseMissingPath(name);
    die(`Cannot find an object named '${name}'`);
  }
  if (mode === "e") return objects.has(id) ? 0 : 1;
  if (mode === "t" || mode === "s") {
    const stand = unknown ? repo.refs.id(`refs/replace/${id}`) ?? id : id;
    if (unknown) {
      const loose = objects.readLoose(stand, { anyType: true });
      if (loose !== undefined) {
        cli.out(mode === "t" ? `${loose.type}\n` : `${loose.data.length}\n`);
        return 0;
      }
    }
    const info = orReport(cli, () => objects.describe(id));
    if (info === undefined) die("Cannot read the object's type and size");
    cli.out(mode === "t" ? `${info.type}\n` : `${info.size}\n`);
    return 0;
  }
  if (!conversion && (mode === "p" || want === "blob")) {
    const stream = bigBlob(objects, id);
    if (stream !== undefined) return copyOut(cli, stream);
  }
  const object = orReport(cli, () => objects.read(id));
  if (object === undefined) {
    die(
      mode === "p"
        ? `Cannot find an object named '${name}'`
        : `Cannot read ${name} as an object of that type`,
    );
  }
  if (mode === "p") {
    prettyPrint(cli, object.type, object.data);
    return 0;
  }
  if (conversion) {
    const path = o.text("path") ?? name.slice(name.indexOf(":") + 1);
    if (!name.includes(":") && !o.given("path")) {
      die(`'${name}' has no path; write REVISION:PATH, or pass --path`);
    }
    const isFile = object.type === "blob" && !namesSymbolicLink(cli, name);
    cli.out(isFile ? converter(cli, mode)(path, id, object.data) : object.data);
    return 0;
  }
  const peeled = object.type === want ? id : peelTo(objects, id, want!);
  if (peeled === undefined) die(`Cannot read ${name} as an object of that type`);
  cli.out(objects.read(peeled)!.data);
  return 0;
}

/** Blobs from this size on (bytes) go out piece by piece. */
const BIG_BLOB = 16 * 1024 * 1024;

function bigBlob(objects: FileObjectStore, id: ObjectId): ObjectStream | undefined {
  try {
    const info = objects.describe(id);
    if (info?.type !== "blob" || info.size < BIG_BLOB) return undefined;
    return objects.openStream(id);
  } catch (error) {
    // Whoever reads it as a whole finds the same, and says it as the command does.
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

async function copyOut(cli: Cli, stream: ObjectStream): Promise<number> {
  for await (const piece of stream.pieces) cli.out(piece);
  return 0;
}

type Converter = (path: ByteString, id: ObjectId, data: Uint8Array) => Uint8Array;

/** What `--filters` or `--textconv` does to a file's content. */
function converter(cli: Cli, mode: string | undefined): Converter {
  if (mode === "filters") return (path, _id, data) => smudgeContent(cli.repo, path, data);

  const driverOf = diffDrivers(cli, { external: false });
  return (path, id, data) =>
    driverOf(path)?.textconv?.({ path, id, idKnown: true, mode: 0o100644 }, data) ?? data;
}

/** Whether `:PATH` or `REVISION:PATH` names a symbolic link. */
function namesSymbolicLink(cli: Cli, name: ByteString): boolean {
  if (!name.includes(":")) return false;
  if (name.startsWith(":")) return cli.repo.readIndex().get(name.slice(1), 0)?.mode === 0o120000;

  const cut = Math.max(name.indexOf(":"), name.lastIndexOf("/")) + 1;
  const folder = cli.tryRevision(name.slice(0, cut));
  return folder !== undefined && findInTree(cli.repo, folder, name.slice(cut))?.mode === 0o120000;
}

const PLAIN_BATCH_HEADER = "%(objectname) %(objecttype) %(objectsize)";

/** An object of a batch, with the rest of the line that asked for it. */
interface BatchRow {
  readonly id: ObjectId;
  readonly type: string;
  readonly size: number;
  readonly rest: ByteString;
}

const FIELDS = new Map<string, (row: BatchRow, objects: FileObjectStore) => ByteString | number>([
  ["%%", () => "%"],
  ["%(deltabase)", ({ id }, objects) => objects.locate(id)?.deltaBase ?? objects.algorithm.zero],
  ["%(objectname)", ({ id }) => id],
  ["%(objectsize)", ({ size }) => size],
  ["%(objectsize:disk)", ({ id }, objects) => objects.locate(id)?.diskSize ?? 0],
  ["%(objecttype)", ({ type }) => type],
  ["%(rest)", ({ rest }) => rest],
]);

function compileFormat(
  format: ByteString,
  objects: FileObjectStore,
): (row: BatchRow) => ByteString {
  const parts = format.split(/(%%|%\([^)]*\))/).map((text, at) =>
    at % 2 === 0 ? () => text : FIELDS.get(text) ?? die(`There is no field ${text}`)
  );
  return (row) => `${parts.map((part) => part(row, objects)).join("")}\n`;
}

/** Every kind of batch, as the requests of `--batch-command`. */
function* requestsOf(cli: Cli, o: Options, kind: string): Generator<BatchRequest> {
  const command = kind === "batch" ? "contents" : "info";
  if (o.flag("batch-all-objects")) {
    const { objects } = cli.repo;
    objects.setReplacements(undefined);
    return yield* [...new Set(objects.ids())].sort().map((object) => ({ command, object }));
  }

  const lines = cli.stdinLines(o.flag("z") ? "\0" : "\n");
  if (kind === "batch-command") {
    for (const group of requestGroups(lines, o.flag("buffer"))) yield* group;
  } else {
    for (const line of lines) {
      yield { command, object: o.flag("z") ? line : line.replace(/\r$/, "") };
    }
  }
}

function runBatch(cli: Cli, o: Options, kind: string, convert: Converter | undefined): number {
  const { objects } = cli.repo;
  const format = o.text(kind) ?? PLAIN_BATCH_HEADER;
  const heading = compileFormat(format, objects);
  const syntax = convert !== undefined || format.includes("%(rest)")
    ? /^(?<name>[^ \t]*)[ \t]*(?<rest>.*)/s
    : /^(?<name>.*)/s;
  const locate = o.flag("follow-symlinks") ? locateThroughLinks : locateObject;

  const answer = ({ command, object }: BatchRequest): (ByteString | Uint8Array)[] => {
    const { name = "", rest = "" } = syntax.exec(object)!.groups!;
    const { id, excuse = `${name} missing\n` } = locate(cli, name);
    const info = id && orReport(cli, () => objects.describe(id));
    if (!id || !info) return [excuse];
    if (command === "info") return [heading({ id, type: info.type, size: info.size, rest })];

    const { type, data } = objects.read(id) ??
      die(`Object ${id} was removed while it was being read`);
    const content = convert && type === "blob" && rest !== "" ? convert(rest, id, data) : data;
    return [heading({ id, type, size: content.length, rest }), content, "\n"];
  };

  for (const request of requestsOf(cli, o, kind)) {
    for (const piece of answer(request)) cli.out(piece);
  }
  return 0;
}

/** A line of `--batch-command`. */
interface BatchRequest {
  command: string;
  object: ByteString;
}

const REQUEST = /^(?:flush|(?<command>contents|info) (?<object>.*?))\r?$/s;

function parseRequest(line: ByteString): BatchRequest {
  const { command = "flush", object = "" } = REQUEST.exec(line)?.groups ??
    die(`Expected 'contents OBJECT', 'info OBJECT' or 'flush', not '${line}'`);
  return { command, object };
}

/** The requests that are answered together: each alone, or with `--buffer` all up to a `flush`. */
function* requestGroups(lines: Iterable<ByteString>, buffers: boolean): Generator<BatchRequest[]> {
  const group: BatchRequest[] = [];
  for (const line of lines) {
    const request = parseRequest(line);
    const flushes = request.command === "flush";
    if (flushes && !buffers) die("The command 'flush' needs --buffer");
    if (!flushes) group.push(request);
    if (flushes || !buffers) yield group.splice(0);
  }
  yield group;
}

/** An object, or the answer in its place. With neither, the object is missing. */
interface Location {
  readonly id?: ObjectId | undefined;
  readonly excuse?: ByteString;
}

function locateObject(cli: Cli, name: ByteString): Location {
  try {
    return { id: resolveRevision(cli.repo, name, { prefix: cli.prefix }) };
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    return error instanceof AmbiguousIdError ? { excuse: `${name} ambiguous\n` } : {};
  }
}

const MAX_LINKS = 40;

/** Splits a path at the first part that is not a folder of a tree, or else at its end. */
function firstObstacle(
  cli: Cli,
  tree: ObjectId,
  path: ByteString,
): { place: ByteString; entry: ReturnType<typeof findInTree>; tail: ByteString } {
  let place = "";
  let tail = `/${path}`;
  let entry = findInTree(cli.repo, tree, place);
  while (tail !== "" && entry !== undefined && isTreeMode(entry.mode)) {
    const [step] = /^\/[^/]*/.exec(tail)!;
    tail = tail.slice(step.length);
    // All parts so far are true folders, so `..` can be resolved as text.
    place = unlessFailing(() => relativeTo(`./${place}${step}`, "")) ?? "..";
    entry = place === ".." ? undefined : findInTree(cli.repo, tree, place);
  }
  return { place, entry, tail };
}

/** Rewrites the path of `TREE:PATH`, one link at a time, until it has no links. */
function locateThroughLinks(cli: Cli, name: ByteString): Location {
  const { revision, start = "" } = /^(?<revision>[^:]+):(?<start>.*)/s.exec(name)?.groups ?? {};
  const tree = revision && locateObject(cli, `${revision}:`).id;
  // A lone dot is taken for the name of a file.
  if (!tree || start === ".") return locateObject(cli, name);
  const excuse = (word: string, text = name) => ({ excuse: `${word} ${text.length}\n${text}\n` });

  let path = start;
  for (let links = 0; links < MAX_LINKS; links++) {
    const { place, entry, tail } = firstObstacle(cli, tree, path);
    if (place === "..") return excuse("symlink", place + tail);
    if (entry === undefined) return links > 0 ? excuse("dangling") : {};
    if (!isLinkMode(entry.mode)) return tail === "" ? entry : excuse("notdir");

    const target = toByteString(readBlob(cli.repo.objects, entry.id)) + tail;
    if (target.startsWith("/")) return excuse("symlink", target);
    path = place.slice(0, place.lastIndexOf("/") + 1) + target;
  }
  return excuse("loop");
}

/** Returns what is read of an object, or prints why it cannot be read. */
function orReport<Result>(cli: Cli, read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (error instanceof UnknownTypeError) die(error.message);
    cli.err(`error: ${error.message}\n`);
    return undefined;
  }
}
