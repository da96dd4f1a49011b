/**
 * Between a file in the worktree and its blob: line endings and filters.
 *
 * @module
 */
import { concat, equals } from "@std/bytes";
import { type ByteString, fromByteString, shellQuote, toByteString } from "../_bytes.ts";
import {
  isKnownAbsent,
  isOutOfReach,
  lstat,
  readFileIfAny,
  readPieces,
  readTextIfAny,
} from "../_files.ts";
import { runProgram, shellCommand } from "../system/program.ts";
import { isRawName } from "../system/raw_names.ts";
import { Attributes, type AttributeValue } from "./attributes.ts";
import { expandHome, parseBool } from "../config.ts";
import { GitError } from "../errors.ts";
import type { GitIndex } from "../index_file.ts";
import {
  hasLfsObject,
  lfsObjectPath,
  parsePointer,
  pointerOfBlob,
  storeLfsObject,
  usesOwnLfs,
} from "../lfs/pointer.ts";
import { hashObject, type ObjectId } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { STREAMED_SIZE } from "../objects/object_stream.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import type { Repository } from "../repository.ts";
import { FLUSH, MAX_PAYLOAD, packet, PacketReader } from "../transport/pkt_line.ts";
import { decodeFile, encodeFile } from "./working_tree_encoding.ts";

const cache = new WeakMap<Repository, Attributes>();

/** Attributes of a repository's paths. */
const recentIndexes = new WeakMap<Repository, GitIndex>();

/** Notes the index that was read last, for attributes and line endings. */
export function rememberIndex(repository: Repository, index: GitIndex): void {
  recentIndexes.set(repository, index);
  cache.delete(repository);
}

/** The content of a path in the index. */
export function stagedContent(repository: Repository, path: ByteString): Uint8Array | undefined {
  const index = recentIndexes.get(repository) ?? repository.readIndex();
  const entry = index.get(path) ?? index.get(path, 2);
  return entry && repository.objects.read(entry.id)?.data;
}

/** Attributes by the `.gitattributes` files that `read` gives, and those of user and repository. */
export function attributesFrom(
  repository: Repository,
  read: (path: ByteString) => Uint8Array | undefined,
): Attributes {
  const { environment, config, paths } = repository;
  const home = environment.get("HOME");
  const xdg = environment.get("XDG_CONFIG_HOME") || (home && `${home}/.config`);
  const usual = xdg && `${xdg}/git/attributes`;
  const file = config.get("core.attributesfile") ??
    (usual && !isOutOfReach(usual) ? usual : undefined);
  return new Attributes(
    (path) => {
      const data = read(path);
      return data && toByteString(data);
    },
    file ? [readTextIfAny(expandHome(file, home)) ?? ""] : [],
    readTextIfAny(`${paths.commonDir}/info/attributes`),
    config.bool("core.ignorecase", false),
  );
}

function attributesFile(repository: Repository, path: ByteString): Uint8Array | undefined {
  if (repository.bare) return undefined;
  const full = repository.worktreePath(path);
  if (!isKnownAbsent(full) && lstat(full)?.isFile) return readFileIfAny(full);
  return recentIndexes.has(repository) ? stagedContent(repository, path) : undefined;
}

/** Attributes of a repository's paths: by the worktree, else by the index. */
export function attributesOf(repository: Repository): Attributes {
  if (!cache.has(repository)) {
    cache.set(
      repository,
      attributesFrom(repository, (path) => attributesFile(repository, path)),
    );
  }
  return cache.get(repository)!;
}

/** Makes conversions follow other attributes than the worktree's, until the index is read again. */
export function useAttributes(repository: Repository, attributes: Attributes): void {
  cache.set(repository, attributes);
}

interface IncomingFile {
  readonly path: ByteString;
  readonly mode: number;
  readonly id: ObjectId;
}

function idsByPath(files: readonly IncomingFile[]): Map<ByteString, ObjectId> {
  return new Map(files.filter(({ mode }) => isFileMode(mode)).map(({ path, id }) => [path, id]));
}

/**
 * Before files are written: their own `.gitattributes` count, and what they need is fetched.
 *
 * @param changed In a sparse checkout, all files that change, with those that are not written.
 */
export function prepareCheckout(
  repository: Repository,
  files: readonly IncomingFile[],
  removed: readonly ByteString[] = [],
  changed?: readonly IncomingFile[],
): void {
  const gone = new Set(removed);
  const { objects, paths } = repository;
  objects.prefetch(files.filter(({ mode }) => !isGitlinkMode(mode)).map(({ id }) => id));
  const incoming = idsByPath(files);
  const latest = changed === undefined ? incoming : idsByPath(changed);
  cache.set(
    repository,
    attributesFrom(
      repository,
      (path) =>
        latest.has(path)
          ? readBlob(objects, latest.get(path)!)
          : gone.has(path)
          ? undefined
          : attributesFile(repository, path),
    ),
  );
  if (repository.onMissingLfsObjects === undefined) return;
  const missing = [...incoming].filter(([path, id]) => {
    const pointer = isOwnLfsPath(repository, path) && pointerOfBlob(objects, id);
    return pointer && !hasLfsObject(paths.commonDir, pointer);
  });
  if (missing.length > 0) repository.onMissingLfsObjects(missing.map(([, id]) => id));
}

/** Whether a path goes through this module's `lfs` filter. */
export function isOwnLfsPath(repository: Repository, path: ByteString): boolean {
  return attributesOf(repository).get(path).get("filter") === "lfs" &&
    usesOwnLfs(repository.config);
}

/** Whether a file is large and equals its blob, so that it is read in pieces. */
export function isBigFile(repository: Repository, path: ByteString, info: Deno.FileInfo): boolean {
  return info.isFile && info.size > STREAMED_SIZE &&
    isUnconverted(repository, path, readPieces(repository.worktreePath(path)));
}

/** The pieces of a blob that is large and goes into the worktree as it is. */
export function bigBlobPieces(
  repository: Repository,
  path: ByteString,
  id: ObjectId,
): Iterable<Uint8Array> | undefined {
  const probe = repository.objects.openBig(id);
  if (probe?.type !== "blob" || !isUnconverted(repository, path, probe.pieces)) return undefined;
  return repository.objects.openBig(id)?.pieces;
}

function isUnconverted(
  repository: Repository,
  path: ByteString,
  pieces: Iterable<Uint8Array>,
): boolean {
  if (isRawName(path)) return false;
  const { text, filter, ident, encoding } = conversion(repository, path);
  if (filter !== undefined || ident || encoding !== undefined || text === "text") return false;
  if (text === "none") return true;
  const [start] = pieces;
  return start?.includes(0) ?? false;
}

/** The line endings of content, in the words of `ls-files --eol`. */
export function lineEndings(data: Uint8Array): string {
  if (looksBinary(data)) return "-text";
  if (hasCrLf(data)) return hasLoneLf(data) ? "mixed" : "crlf";
  return hasLoneLf(data) ? "lf" : "none";
}

function hasLoneLf(data: Uint8Array): boolean {
  return data.some((byte, at) => byte === 10 && data[at - 1] !== 13);
}

/** `core.safecrlf`: warns of, or refuses, line endings that a checkout would not bring back. */
function checkRoundTrip(
  repository: Repository,
  path: ByteString,
  data: Uint8Array,
  crlf: boolean,
): void {
  const setting = repository.config.entry("core.safecrlf");
  const strict = setting && parseBool(setting.value);
  if (strict === false || !(crlf ? hasLoneLf(data) : hasCrLf(data))) return;
  const [from, to] = crlf ? ["LF", "CRLF"] : ["CRLF", "LF"];
  if (strict) {
    throw new GitError(
      "encoding",
      `Cannot stage ${path}: a checkout would turn its ${from} into ${to}; see core.safecrlf`,
    );
  }
  repository.onWarning?.(
    `A checkout will turn the ${from} in '${path}' into ${to}`,
  );
}

interface Conversion {
  /** `text`: convert; `auto`: convert when it looks like text; `none`. */
  text: "text" | "auto" | "none";
  /** Line ends in the worktree. */
  crlf: boolean;
  filter: ByteString | undefined;
  ident: boolean;
  /** The encoding of the file in the worktree, where that isn't UTF-8. */
  encoding: ByteString | undefined;
}

function conversion(repository: Repository, path: ByteString): Conversion {
  const attributes = attributesOf(repository).get(path);
  const { config } = repository;
  let text: AttributeValue | undefined = attributes.get("text");
  const old = attributes.get("crlf");
  if (text === undefined && old !== undefined) text = old === "input" ? true : old;
  const eol = attributes.get("eol");
  const autoCrlf = config.entry("core.autocrlf")?.value?.toLowerCase();
  const auto = autoCrlf === "input"
    ? "input"
    : config.entry("core.autocrlf") !== undefined && autoCrlf !== "input" &&
        config.bool("core.autocrlf", false)
    ? "true"
    : "false";
  const coreEol = config.get("core.eol");
  let kind: Conversion["text"] = "none";
  let crlf = false;
  if (text === true || (text === undefined && (eol === "lf" || eol === "crlf"))) kind = "text";
  else if (text === "auto") kind = "auto";
  else if (text === undefined && auto !== "false") kind = "auto";
  if (kind !== "none") {
    if (eol === "crlf") crlf = true;
    else if (eol === "lf") crlf = false;
    else if (old === "input") crlf = false;
    else if (auto === "true") crlf = true;
    else if (auto === "input") crlf = false;
    else crlf = coreEol === "crlf";
  }
  const filter = attributes.get("filter");
  const encoding = attributes.get("working-tree-encoding");
  if (encoding === true) {
    throw new GitError("encoding", "working-tree-encoding needs the name of an encoding");
  }
  return {
    text: kind,
    crlf,
    filter: typeof filter === "string" ? filter : undefined,
    ident: attributes.get("ident") === true,
    encoding: typeof encoding === "string" && !/^(?:utf-?8)?$/i.test(encoding)
      ? encoding
      : undefined,
  };
}

/** Backspace, tab, line feed, form feed, carriage return and escape. */
const TEXT_CONTROLS = new Set([8, 9, 10, 12, 13, 27]);
const DOS_END_OF_FILE = 0x1a;
/** Text has at least so many other bytes, line endings aside, for each odd control character. */
const BYTES_PER_CONTROL = 128;

/**
 * Whether `text=auto` leaves content alone: it has a NUL, a lone CR or too many control characters.
 * Blob ids depend on this, so the rule is the one that `git ls-files --eol` is seen to follow.
 */
function looksBinary(data: Uint8Array): boolean {
  const length = data.at(-1) === DOS_END_OF_FILE ? data.length - 1 : data.length;
  let balance = length;
  for (let at = 0; at < length; at++) {
    const byte = data[at]!;
    if (byte >= 32 && byte !== 127) continue;

    if (byte === 0 || (byte === 13 && data[at + 1] !== 10)) return true;
    if (byte === 10 || byte === 13) balance--;
    else if (!TEXT_CONTROLS.has(byte)) balance -= 1 + BYTES_PER_CONTROL;
  }
  return balance < 0;
}

function runFilter(
  repository: Repository,
  command: ByteString,
  path: ByteString,
  data: Uint8Array,
): Uint8Array | undefined {
  const quoted = shellQuote(path);
  const text = command.replace(/%([f%])/g, (_, c: string) => (c === "f" ? quoted : "%"));
  const { code, stdout } = runProgram(shellCommand(text), {
    cwd: repository.paths.workTree,
    input: data,
    stdout: "capture",
  });
  return code === 0 ? stdout : undefined;
}

/** One conversation with a long-running filter, which is started anew for each file. */
function runFilterProcess(
  repository: Repository,
  command: ByteString,
  direction: string,
  path: ByteString,
  data: Uint8Array,
): Uint8Array | undefined {
  const list = (...lines: ByteString[]) => [...lines.map((line) => packet(`${line}\n`)), FLUSH];
  const request = [
    ...list("git-filter-client", "version=2"),
    ...list("capability=clean", "capability=smudge"),
    ...list(`command=${direction}`, `pathname=${path}`),
  ];
  for (let at = 0; at < data.length; at += MAX_PAYLOAD) {
    request.push(packet(data.subarray(at, at + MAX_PAYLOAD)));
  }
  const { stdout } = runProgram(shellCommand(command), {
    cwd: repository.paths.workTree,
    input: concat([...request, FLUSH]),
    stdout: "capture",
  });
  const reader = new PacketReader(stdout);
  const sections: Uint8Array[][] = [[]];
  for (let next = reader.next(); next !== undefined; next = reader.next()) {
    if (typeof next === "string") sections.push([]);
    else sections.at(-1)!.push(next);
  }
  const [, capabilities, status, content, last, end] = sections.map(concat);
  if (capabilities && !toByteString(capabilities).includes(direction)) return data;
  return end && /status=success\n?$/.test(toByteString(status!) + toByteString(last!))
    ? content
    : undefined;
}

function throughDriver(
  repository: Repository,
  { filter }: Conversion,
  direction: "clean" | "smudge",
  path: ByteString,
  data: Uint8Array,
): Uint8Array {
  const { config, paths: { commonDir } } = repository;
  if (filter === undefined) return data;
  if (filter === "lfs" && usesOwnLfs(config)) {
    const pointer = parsePointer(data);
    if (direction === "smudge") {
      return (pointer && readFileIfAny(lfsObjectPath(commonDir, pointer.oid))) ?? data;
    }
    return pointer !== undefined || data.length === 0 ? data : storeLfsObject(commonDir, [data]);
  }
  const command = config.get(`filter.${filter}.${direction}`),
    process = config.get(`filter.${filter}.process`);
  const out = command
    ? runFilter(repository, command, path, data)
    : process
    ? runFilterProcess(repository, process, direction, path, data)
    : undefined;
  if (out !== undefined) return out;
  if (config.bool(`filter.${filter}.required`, false)) {
    throw new GitError("invalid", `The ${direction} filter '${filter}' failed for ${path}`);
  }
  if (command || process) repository.onWarning?.(`The filter '${command || process}' failed`);
  return data;
}

/** Options of {@linkcode cleanWorktreeContent}. */
export interface CleanOptions {
  /** Convert line endings even where the index has CR LF. */
  renormalize?: boolean;
  /** The result is going to be stored, so `core.safecrlf` applies. */
  stores?: boolean;
}

/** One difference between a blob and its file, in both directions. */
interface Codec {
  toFile(data: Uint8Array): Uint8Array;
  toBlob(data: Uint8Array, options: CleanOptions): Uint8Array;
}

function lineEndingCodec(
  repository: Repository,
  path: ByteString,
  { text, crlf }: Conversion,
): Codec {
  // Detection leaves alone what is binary, and what is already stored with CR LF.
  const isExempt = (data: Uint8Array, stored: () => Uint8Array | undefined) =>
    text === "auto" &&
    (looksBinary(data) || (hasCrLf(data) && hasCrLf(stored() ?? new Uint8Array())));

  return {
    toFile: (data) => crlf && !isExempt(data, () => data) ? addCr(data) : data,
    toBlob(data, { renormalize, stores }) {
      const matters = hasCrLf(data) || (stores && crlf);
      const staged = () => renormalize ? undefined : stagedContent(repository, path);
      if (!matters || isExempt(data, staged)) return data;

      if (stores) checkRoundTrip(repository, path, data, crlf);
      return dropCr(data);
    },
  };
}

/** `core.checkRoundtripEncoding`: refuses a file whose bytes a checkout would not bring back. */
function checkEncodingRoundTrip(
  { config }: Repository,
  path: ByteString,
  data: Uint8Array,
  encoding: string,
): void {
  const listed = config.get("core.checkroundtripencoding")?.toLowerCase().split(/[\s,]+/);
  if (!listed?.includes(encoding.toLowerCase())) return;
  if (equals(encodeFile(path, decodeFile(path, data, encoding), encoding), data)) return;
  throw new GitError("encoding", `'${path}' changes if it is converted to UTF-8 and back`);
}

/** The codecs of a path, from the blob outwards (gitattributes, "Interaction between checkin/checkout attributes"). */
function codecsOf(repository: Repository, path: ByteString): Codec[] {
  const settings = conversion(repository, path);
  const { ident, text, encoding, filter } = settings;
  const codecs: (Codec | false)[] = [
    ident && {
      toFile: (data) => expandIdent(repository, data),
      toBlob: (data) => fromByteString(toByteString(data).replace(/\$Id:[^$\n]*\$/g, "$$Id$$")),
    },
    text !== "none" && lineEndingCodec(repository, path, settings),
    encoding !== undefined && {
      toFile: (data) => data.length === 0 ? data : encodeFile(path, data, encoding),
      toBlob(data, { stores }) {
        if (data.length === 0) return data;
        if (stores) checkEncodingRoundTrip(repository, path, data, encoding);
        return decodeFile(path, data, encoding);
      },
    },
    filter !== undefined && {
      toFile: (data) => throughDriver(repository, settings, "smudge", path, data),
      toBlob: (data) => throughDriver(repository, settings, "clean", path, data),
    },
  ];
  return codecs.filter((codec) => codec !== false);
}

/** The blob content for what a file in the worktree holds. */
export function cleanWorktreeContent(
  repository: Repository,
  path: ByteString,
  data: Uint8Array,
  options: CleanOptions = {},
): Uint8Array {
  return codecsOf(repository, path).reduceRight(
    (content, codec) => codec.toBlob(content, options),
    data,
  );
}

/** Writes the blob's id into `$Id$`. With blanks inside it is another program's, and stays. */
function expandIdent(repository: Repository, data: Uint8Array): Uint8Array {
  const text = toByteString(data);
  if (!text.includes("$Id")) return data;
  const id = hashObject(repository.algorithm, "blob", data);
  const expanded = text.replace(
    /\$Id(?::([^$\n]*))?\$/g,
    (whole, inside: string | undefined) => inside?.trim().includes(" ") ? whole : `$Id: ${id} $`,
  );
  return fromByteString(expanded);
}

function hasCrLf(data: Uint8Array): boolean {
  for (let at = data.indexOf(13); at >= 0; at = data.indexOf(13, at + 1)) {
    if (data[at + 1] === 10) return true;
  }
  return false;
}

function dropCr(data: Uint8Array): Uint8Array {
  const out = new Uint8Array(data.length);
  let n = 0;
  for (let i = 0; i < data.length; i++) {
    if (data[i] === 13 && data[i + 1] === 10) continue;
    out[n++] = data[i]!;
  }
  return out.subarray(0, n);
}

function addCr(data: Uint8Array): Uint8Array {
  const out = new Uint8Array(data.length * 2);
  let length = 0;
  for (let i = 0; i < data.length; i++) {
    if (data[i] === 10 && data[i - 1] !== 13) out[length++] = 13;
    out[length++] = data[i]!;
  }
  return out.subarray(0, length);
}

/** Converts a blob to its worktree form. */
export function smudgeContent(
  repository: Repository,
  path: ByteString,
  data: Uint8Array,
): Uint8Array {
  return codecsOf(repository, path).reduce((content, codec) => codec.toFile(content), data);
}
