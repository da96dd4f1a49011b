/**
 * `hash-object`: the id of a file, written on request.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isDirectory, nativePath, readFileIfAny, stat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { hashObject, SHA1 } from "../objects/hash_algorithm.ts";
import { parseCommit, parseTag, parseTree } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import { cleanWorktreeContent } from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

/** Files from this size on (bytes) are stored piece by piece. */
const BIG_FILE = 16 * 1024 * 1024;

/** The pairs of arguments that no form in git-hash-object's synopsis has together. */
const EXCLUSIONS = [
  ["--path", "--no-filters"],
  ["--stdin-paths", "--path"],
  ["--stdin-paths", "--stdin"],
  ["--stdin-paths", "files"],
] as const;

function checkSources(o: Options, usage: string): void {
  const given = {
    "--no-filters": o.flag("no-filters"),
    "--path": o.text("path") !== undefined,
    "--stdin": o.flag("stdin"),
    "--stdin-paths": o.flag("stdin-paths"),
    "files": o.rest.length > 0,
  };
  const pair = EXCLUSIONS.find((names) => names.every((name) => given[name]));
  if (pair !== undefined) throw usageError(`error: Cannot combine ${pair.join(" with ")}`, usage);
  if (o.count("stdin") > 1) throw usageError("error: Standard input can be read only once", usage);
}

const OPTIONS: OptionSpecs = [
  { names: ["literally"] },
  { names: ["no-filters"] },
  { names: ["path"], kind: "value" },
  { names: ["stdin"], kind: "count" },
  { names: ["stdin-paths"] },
  { names: ["t"], kind: "value" },
  { names: ["w"] },
];

/** Something to hash: a file, or else standard input. */
interface Source {
  readonly file?: ByteString;
  /** The path whose attributes choose the filters. */
  readonly path: ByteString | undefined;
}

/** Turns the bytes of a source into those of an object. */
type Converter = (data: Uint8Array, source: Source) => Uint8Array;

/** Well-formed is enough here: `fsck` is stricter. */
const PARSERS = { commit: parseCommit, tag: parseTag, tree: parseTree };

function* sourcesOf(cli: Cli, o: Options): Generator<Source> {
  const prefix = cli.findRepository()?.paths.workTree === undefined ? "" : cli.prefix;
  if (o.flag("stdin")) yield { path: o.text("path") };
  for (const file of o.flag("stdin-paths") ? cli.stdinLines() : o.rest) {
    yield { file, path: prefix + (o.text("path") ?? file) };
  }
}

/** Chooses the converter of a run. There is none if bytes are taken as they are. */
function converterOf(cli: Cli, o: Options, type: string): Converter | undefined {
  const repository = cli.findRepository();
  if (type === "blob") {
    if (repository === undefined || o.flag("no-filters")) return undefined;
    return (data, { path }) =>
      path === undefined ? data : cleanWorktreeContent(repository, path, data);
  }
  if (o.flag("literally")) return undefined;

  const parse = new Map(Object.entries(PARSERS)).get(type) ??
    die(`The type must be blob, tree, commit or tag, not '${type}'`);
  return (data) => {
    try {
      parse(data, repository?.algorithm ?? SHA1);
      return data;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      cli.error(error.message);
      die(`The input is not a well-formed ${type}`);
    }
  };
}

function contentOf(cli: Cli, { file }: Source): Uint8Array {
  if (file === undefined) return cli.readStdin();
  const path = cli.fileArgument(file);
  return readFileIfAny(path) ??
    die(`Cannot read '${file}': ${isDirectory(path) ? "it is a folder" : "the file is missing"}`);
}

function* piecesOf(path: ByteString): Generator<Uint8Array> {
  using file = Deno.openSync(nativePath(path), { read: true });
  for (;;) {
    const piece = new Uint8Array(65536);
    const length = file.readSync(piece);
    if (length === null) return;
    yield piece.subarray(0, length);
  }
}

/** Builds the function that gives the id of a source, and with `-w` stores it. */
function hasherOf(cli: Cli, o: Options): (source: Source) => string | Promise<string> {
  const type = o.text("t") ?? "blob";
  const convert = converterOf(cli, o, type);
  const algorithm = cli.findRepository()?.algorithm ?? SHA1;
  const store = o.flag("w") ? cli.repo.objects : undefined;

  const inMemory = (source: Source) => {
    const content = contentOf(cli, source);
    const data = convert?.(content, source) ?? content;
    const id = hashObject(algorithm, type, data, true);
    if (store?.renew(id) === false) store.writeLoose(id, type, data);
    return id;
  };
  if (store === undefined || convert !== undefined || type !== "blob") return inMemory;

  return (source) => {
    const path = source.file && cli.fileArgument(source.file);
    const info = path ? stat(path) : undefined;
    return info?.isFile && info.size >= BIG_FILE
      ? store.writeStream("blob", info.size, piecesOf(path!))
      : inMemory(source);
  };
}

/** `git hash-object` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git hash-object [options] (--stdin | --stdin-paths | FILE...)";
  const o = parseOptions(cli, args, OPTIONS, usage);
  checkSources(o, usage);

  const hash = hasherOf(cli, o);
  for (const source of sourcesOf(cli, o)) cli.out(`${await hash(source)}\n`);
  return 0;
}
