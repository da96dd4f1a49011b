/**
 * `git archive`: a tree as a tar or zip file.
 *
 * @module
 */
import { concat } from "@std/bytes";
import { zlib } from "../system/builtins.ts";
import { type ByteString, fromByteString, joinLines, toByteString } from "../_bytes.ts";
import { baseName, readFileIfAny } from "../_files.ts";
import { isExecutable, runProgram, shellCommand } from "../system/program.ts";
import { type ArchiveEntry, type ArchiveOptions, writeTar, writeZip } from "../archive.ts";
import type { Attributes } from "../worktree/attributes.ts";
import { currentTime } from "../text/date.ts";
import { concatInSteps, Pacer, runPaced, type Steps } from "../history/steps.ts";
import { readMailmap } from "../mailmap.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { checkTreeDepth, peelTo, readBlob, readCommit, readTree } from "../objects/object_store.ts";
import {
  isFileMode,
  isGitlinkMode,
  isTreeMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  MODE_TREE,
} from "../objects/objects.ts";
import { expandFormat, type PrettyContext } from "../history/pretty.ts";
import { unquotePath } from "../text/quote.ts";
import { findInTree } from "../revision.ts";
import { FLUSH, packet, PacketReader } from "../transport/pkt_line.ts";
import { parseRemoteAddress } from "../transport/remote.ts";
import { LogColors } from "../verbs/colors.ts";
import { sshCommand } from "../verbs/connect.ts";
import { nested } from "../verbs/nested.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { signatureField, verifyObject } from "../verbs/signing.ts";
import { die } from "../verbs/context.ts";
import {
  attributesFrom,
  bigBlobPieces,
  smudgeContent,
  useAttributes,
} from "../worktree/worktree_content.ts";
import type { Cli } from "./cli.ts";
import { Decorations, parseLogOptions } from "./_log_options.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { describeText } from "./describe.ts";

const FORMATS = ["tar", "tgz", "tar.gz", "zip"];

const OPTIONS: OptionSpecs = [
  { names: ["add-file"], kind: "list" },
  { names: ["add-virtual-file"], kind: "list" },
  { names: ["exec"], kind: "value" },
  { names: ["format"], kind: "value" },
  { names: ["l", "list"] },
  { names: ["o", "output"], kind: "value" },
  { names: ["prefix"], kind: "list" },
  { names: ["remote"], kind: "value" },
  { names: ["v", "verbose"] },
  { names: ["worktree-attributes"] },
];

const USAGE =
  "git archive [options] TREE [PATH...]\n       git archive [--remote REPOSITORY] --list";
const LEVEL = /^-\d$/;
const GZIP_PIECE_BYTES = 1 << 17;

/** The tree to archive. In a subfolder of the worktree, that is only the subfolder. */
interface Source {
  readonly tree: ObjectId;
  readonly commit: ObjectId | undefined;
  readonly attributes: Attributes;
  /** Expands the `$Format:…$` of a file, if the tree is that of a commit. */
  readonly substitute: ((path: ByteString, data: Uint8Array) => Uint8Array) | undefined;
}

/** A file or folder of the source. */
interface Item {
  readonly path: ByteString;
  readonly mode: number;
  readonly id: ObjectId;
}

function formatNames({ config }: Cli): string[] {
  const custom = config.subsections("tar").filter((name) =>
    config.entry(`tar.${name}.command`) !== undefined
  );
  return [...new Set(["tar", "tgz", "tar.gz", ...custom, "zip"])];
}

/** The format that is named, or else the one that is the longest extension of the output. */
function chooseFormat(cli: Cli, o: Options, level: number | undefined): string {
  const names = formatNames(cli);
  const extensions = names.filter((name) => o.text("output")?.endsWith(`.${name}`));
  const format = o.text("format") ?? extensions.sort((a, b) => b.length - a.length)[0] ?? "tar";

  const possible = names.filter((name) => level === undefined || name !== "tar");
  const condition = level === undefined ? "" : ` with -${level}`;
  return possible.includes(format)
    ? format
    : die(`Cannot write the format '${format}'${condition}; use one of ${possible.join(", ")}`);
}

function openSource(cli: Cli, name: ByteString, usesWorktreeAttributes: boolean): Source {
  const { repo, prefix } = cli;
  const id = cli.tryRevision(name);
  const folder = id && cli.tryRevision(`${id}:${prefix}`);
  if (!id || !folder || repo.objects.read(folder)?.type !== "tree") {
    die(`Cannot archive '${name}': it does not lead to a tree${prefix && ` that has ${prefix}`}`);
  }

  const readRules = (path: ByteString) => {
    if (usesWorktreeAttributes) return readFileIfAny(repo.worktreePath(prefix + path));
    const file = findInTree(repo, folder, path);
    return file && readBlob(repo.objects, file.id);
  };
  const commit = peelTo(repo.objects, id, "commit");
  return {
    tree: folder,
    commit,
    attributes: attributesFrom(repo, readRules),
    substitute: commit === undefined ? undefined : substitutionOf(cli, commit),
  };
}

/** Lists the exported items that some paths select, each after the folders above it. */
function* listItems(
  cli: Cli,
  { tree, attributes }: Source,
  paths: readonly ByteString[],
): Steps<Item[]> {
  const spec = paths.length > 0 ? makePathspec(cli, paths) : undefined;
  const met: ByteString[] = [];
  const items: Item[] = [];
  function* visit(folder: ObjectId, base: ByteString, depth: number): Steps<void> {
    checkTreeDepth(depth);
    for (const { name, mode, id } of readTree(cli.repo.objects, folder)) {
      const path = base + name;
      const isFolder = isTreeMode(mode) || isGitlinkMode(mode);
      met.push(path);
      if (attributes.get(isFolder ? `${path}/` : path).get("export-ignore") === true) continue;

      const count = items.push({ path, mode, id });
      if (isTreeMode(mode)) yield* visit(id, `${path}/`, depth + 1);
      const isWanted = isTreeMode(mode)
        ? items.length > count
        : spec?.matches(cli.prefix + path) ?? true;
      if (!isWanted) items.pop();
    }
    yield;
  }

  yield* visit(tree, "", 0);
  const idle = paths.find((given) => {
    const single = makePathspec(cli, [given]);
    return !met.some((path) => single.matches(cli.prefix + path));
  });
  return idle === undefined ? items : die(`'${idle}' did not match any file`);
}

function folderEntry(path: ByteString): ArchiveEntry {
  return { path, mode: MODE_TREE, data: new Uint8Array(0) };
}

function entryOf(
  cli: Cli,
  { substitute, attributes }: Source,
  { path, mode, id }: Item,
  { prefix, format }: { prefix: ByteString; format: string },
): ArchiveEntry {
  if (isTreeMode(mode) || isGitlinkMode(mode)) return { ...folderEntry(`${prefix}${path}/`), id };

  const { repo } = cli;
  const expands = attributes.get(path).get("export-subst") === true && substitute !== undefined;
  return {
    path: prefix + path,
    mode,
    id,
    // Read when it is written, so that only one file is in memory at a time.
    get data() {
      const blob = readBlob(repo.objects, id);
      const data = isFileMode(mode) ? smudgeContent(repo, path, blob) : blob;
      return expands ? substitute(path, data) : data;
    },
    openLarge() {
      const streams = format === "tar" && isFileMode(mode) && !expands;
      const pieces = streams ? bigBlobPieces(repo, path, id) : undefined;
      return pieces && { size: repo.objects.describe(id)!.size, pieces };
    },
  };
}

/** Works out the whole archive before a byte is written. */
function* planArchive(
  cli: Cli,
  o: Options,
  level: number | undefined,
): Steps<{ format: string; entries: ArchiveEntry[]; options: ArchiveOptions }> {
  const [name, ...paths] = o.rest;
  if (name === undefined) throw usageError("", USAGE);
  const source = openSource(cli, name, o.flag("worktree-attributes"));
  useAttributes(cli.repo, source.attributes);

  const format = chooseFormat(cli, o, level);
  const prefix = o.list("prefix").at(-1) ?? "";
  const entries = prefix.endsWith("/") ? [folderEntry(prefix)] : [];
  for (const item of yield* listItems(cli, source, paths)) {
    entries.push(entryOf(cli, source, item, { prefix, format }));
    yield;
  }
  entries.push(...addedFiles(cli, o));

  const { commit } = source;
  const time = commit === undefined ? currentTime() : commitLinks(cli.repo.objects, commit).time;
  const umask = cli.config.get("tar.umask") ?? "user";
  return {
    format,
    entries,
    options: { time, commit, level, umask: umask === "user" ? 0o002 : parseInt(umask, 8) },
  };
}

/** `git archive` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args.filter((word) => !LEVEL.test(word)), OPTIONS, USAGE);
  const level = args.filter((word) => LEVEL.test(word)).map((word) => Number(word[1])).at(-1);
  if (o.given("remote")) return fetchArchive(cli, o, level);
  if (o.flag("list")) {
    cli.out(joinLines(formatNames(cli)));
    return 0;
  }

  const { format, entries, options } = await runPaced(planArchive(cli, o, level), undefined);
  const output = o.text("output");
  if (o.flag("verbose")) cli.err(joinLines(entries.map(({ path }) => path)));
  if (output !== undefined) cli.redirect(cli.fileArgument(output));
  await printInFormat(cli, format, entries, options);
  return 0;
}

function* passOn(parts: Iterable<Uint8Array>, take: (part: Uint8Array) => void): Steps<void> {
  for (const part of parts) {
    take(part);
    yield;
  }
}

async function printInFormat(
  cli: Cli,
  format: string,
  entries: ArchiveEntry[],
  options: ArchiveOptions,
): Promise<void> {
  const parts = (format === "zip" ? writeZip : writeTar)(entries, options);
  const isFinal = format === "zip" || format === "tar";
  const tar: Uint8Array[] = [];
  await runPaced(passOn(parts, (part) => isFinal ? cli.out(part) : tar.push(part)), undefined);
  if (isFinal) return;

  const input = await runPaced(concatInSteps(tar), undefined);
  const { level } = options;
  const command = cli.config.get(`tar.${format}.command`);
  if (command !== undefined && command !== "git archive gzip") {
    const { code, stdout } = runProgram(
      shellCommand(level === undefined ? command : `${command} -${level}`),
      { input, stdout: "capture" },
    );
    return code === 0 ? cli.out(stdout) : die(`Cannot write the archive: '${command}' failed`);
  }
  const packed = await gzipPaced(input, level ?? -1);
  // No name and no time, so that the same tree gives the same bytes.
  packed[9] = 3;
  cli.out(packed);
}

/** Compresses piece by piece. Deno's `gzip()` blocks the event loop, although it takes a callback. */
async function gzipPaced(input: Uint8Array, level: number): Promise<Uint8Array> {
  const gzip = zlib().createGzip({ level });
  const output = Array.fromAsync<Uint8Array>(gzip);
  const pacer = new Pacer();
  for (let at = 0; at < input.length; at += GZIP_PIECE_BYTES) {
    await new Promise((resolve) => gzip.write(input.subarray(at, at + GZIP_PIECE_BYTES), resolve));
    if (pacer.step()) await pacer.pause();
  }

  gzip.end();
  return await runPaced(concatInSteps(await output), undefined);
}

/** Files from outside the tree; each has the last prefix that was given before it. */
function* addedFiles(cli: Cli, o: Options): Generator<ArchiveEntry> {
  let prefix = "";
  for (const [key, value] of o.order) {
    const text = String(value || "");
    if (key === "prefix") prefix = text;
    if (key === "add-file") {
      yield {
        path: prefix + baseName(text),
        mode: isExecutable(cli.fileArgument(text)) ? MODE_EXECUTABLE : MODE_FILE,
        data: fromByteString(cli.readArgument(text)),
      };
    }
    if (key !== "add-virtual-file") continue;
    const { path, end } = unquotePath(text) ??
      { path: text.split(":")[0]!, end: text.indexOf(":") };
    if (text[end] !== ":") die(`--add-virtual-file takes PATH:CONTENT, not '${text}'`);
    yield { path, mode: MODE_FILE, data: fromByteString(text.slice(end + 1)) };
  }
}

/** Asks `upload-archive` of a repository on this machine or behind SSH. */
async function fetchArchive(cli: Cli, o: Options, level: number | undefined): Promise<number> {
  const remote = o.text("remote")!, output = o.text("output");
  const address = parseRemoteAddress(cli.config.get(`remote.${remote}.url`) ?? remote);
  if (address.kind !== "file" && address.kind !== "ssh") {
    die("This kind of remote cannot send archives");
  }
  const words = [
    ...FORMATS.filter((name) => output?.endsWith(`.${name}`)).map((name) => `--format=${name}`),
    ...o.forward("format", "prefix", "list"),
    ...(level === undefined ? [] : [`-${level}`]),
    ...o.rest,
  ];
  const input = concat([...words.map((word) => packet(`argument ${word}\n`)), FLUSH]);
  const program = o.text("exec") ?? "git-upload-archive";
  const reader = new PacketReader(
    address.kind === "file" && !o.given("exec")
      ? fromByteString(
        (await nested(cli, ["upload-archive", address.path], {
          input: toByteString(input),
          capture: "stdout",
        })).out,
      )
      : runProgram(
        address.kind === "file"
          ? shellCommand(program, address.path)
          : sshCommand(cli, cli.config, address.host, address.port, program, address.path, 0),
        { input, stdout: "capture" },
      ).stdout,
  );
  if (reader.line() !== "ACK" || reader.line() !== "flush") {
    die("The remote refused to send the archive");
  }
  if (output !== undefined) cli.redirect(cli.fileArgument(output));
  for (let data = reader.next(); data !== "flush"; data = reader.next()) {
    if (!(data instanceof Uint8Array)) die("the remote end hung up unexpectedly");
    if (data[0] === 1) cli.out(data.subarray(1));
    else cli.err(`remote: ${toByteString(data, 1)}`);
    if (data[0] === 3) return 1;
  }
  return 0;
}

/** Returns the function that expands the placeholders of the files with `export-subst`. */
function substitutionOf(cli: Cli, id: ObjectId): NonNullable<Source["substitute"]> {
  const decorations = new Decorations(cli, parseLogOptions(cli, []));
  const plain = new LogColors(cli, false);
  // gitattributes(5): only one `%(describe)` is expanded in an archive, as each walks the history.
  let describedPlace: ByteString | undefined;

  const contextAt = (place: ByteString): PrettyContext => ({
    style: "format",
    abbrev: (other) => cli.abbrev(other),
    decorate: (_, form) =>
      form === "bare" ? decorations.text(id, plain, "", ", ", "") : decorations.text(id, plain),
    describe(_, args) {
      describedPlace ??= place;
      return describedPlace === place ? describeText(cli, id, args) : undefined;
    },
    readMailmap: () => readMailmap(cli.repo),
    signature: (letter) => signatureField(verifyObject(cli, id), letter),
  });

  return (path, data) => {
    const text = toByteString(data);
    if (!text.includes("$Format:")) return data;

    const commit = readCommit(cli.repo.objects, id);
    const expand = (_: string, format: ByteString, offset: number) =>
      expandFormat(format, id, commit, contextAt(`${path}:${offset}`));
    return fromByteString(text.replace(/\$Format:([^$\n]*)\$/g, expand));
  };
}
