/** One file as a response: validators, conditions, ranges, precompressed variants. */
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { isDenial } from "../../_internal/permissions.ts";
import { warnOnce } from "../../_internal/warn_once.ts";
import { basename, extname } from "../../_internal/disk/file_names.ts";
import { unawaited } from "../failures/callbacks.ts";
import { systemClock } from "../../_internal/time.ts";
import {
  acceptedCodings,
  type Coding,
  evaluatePreconditions,
  rangeApplies,
  type Validators,
} from "./_conditional.ts";
import { plain } from "./_plain_response.ts";
import { type ByteRange, parseRange } from "./_range.ts";
import { type FileIdentity, fileStream, type Part } from "./_stream.ts";
import type { CacheRule, ServeFileOptions } from "./types.ts";
import { defaultCacheRule } from "./cache_rule.ts";
import { FieldList } from "../request/field_list.ts";
import { responseOwning, withCheckedFields } from "../server/http1_response.ts";

const STRONG_AFTER_MS = 2_000;
/** Each asynchronous read costs as much as copying some 100 KB, so smaller chunks are slower. */
const CHUNK_BYTES = 262_144;
const MAX_KEPT_HASHES = 1_000;
const CODINGS: readonly Coding[] = ["br", "gzip"];
const CODING_SUFFIX: Readonly<Record<Coding, string>> = { br: ".br", gzip: ".gz" };

/** Returns the content type for an extension such as `".png"`, if it knows one. */
export type TypeLookup = (extension: string) => string | undefined;

/** A file to send. */
export interface SentFile {
  /** Its real path, from which it is read. */
  path: string;
  /** The path that was asked for, which decides about its type, its caching and its variants. */
  askedPath: string;
  info: Deno.FileInfo;
  /** Whether a variant beside it may be sent, by its real path. */
  isAllowed: ((realPath: string) => boolean) | undefined;
}

interface Variant {
  path: string;
  coding: Coding | undefined;
  info: Deno.FileInfo;
}

/** Answers a `GET` or `HEAD` with the file. */
export async function sendFile(
  request: Request,
  { path, askedPath, info: original, isAllowed }: SentFile,
  options: ServeFileOptions,
  lookUpType: TypeLookup,
): Promise<Response> {
  if (!original.isFile) return plain(404);

  let variant: Variant = { path, coding: undefined, info: original };
  let varies = false;
  if (options.precompressed) {
    const variants = findVariants(askedPath, original, isAllowed);
    varies = variants.length > 0;
    const accepted = varies ? acceptedCodings(request.headers.get("accept-encoding"), CODINGS) : [];
    for (const coding of accepted) {
      const found = variants.find((candidate) => candidate.coding === coding);
      if (found !== undefined) {
        variant = found;
        break;
      }
    }
  }
  // Opened before the head is answered, so that a file that may not be read is a 403.
  using file = Deno.openSync(variant.path, { read: true });
  const info = file.statSync();
  if (!info.isFile) return plain(404);
  const size = info.size;
  const validators = await makeValidators(variant, info, options.etag ?? "auto");
  const head = makeHead(request, {
    size,
    validators,
    type: typeOf(askedPath, options.contentTypes, lookUpType),
    cacheControl: cacheControlOf(askedPath, original.size, options.cacheControl),
    coding: variant.coding,
    varies,
  }, options);
  if (head instanceof Response) return head;

  const { status, headers, parts } = head;
  const chunkBytes = Math.max(1, options.chunkBytes ?? CHUNK_BYTES);
  const [part] = parts;
  if (parts.length === 1 && part !== undefined && !(part instanceof Uint8Array)) {
    const whole = part.length <= Math.min(chunkBytes, CHUNK_BYTES)
      ? readNow(file, part)
      : undefined;
    if (whole !== undefined) return withFields(responseOwning(whole, { status }), headers);
  }
  const identity: FileIdentity = { path: variant.path, dev: info.dev, ino: info.ino, size };
  return withFields(new Response(fileStream(identity, parts, chunkBytes), { status }), headers);
}

/** The facts about a file or a blob that decide the status and the headers. */
interface Representation {
  size: number;
  validators: Validators;
  type: string;
  cacheControl: string | undefined;
  coding?: Coding | undefined;
  /** Whether there are variants with other codings. */
  varies?: boolean;
}

/** Applies conditions and ranges. Returns a whole response if it needs none of the content. */
export function makeHead(
  request: Request,
  { size, validators, type, cacheControl, coding, varies }: Representation,
  options: ServeFileOptions,
): Response | { status: number; headers: FieldList; parts: Part[] } {
  const headers = new FieldList();
  if (validators.etag !== undefined) headers.set("etag", validators.etag);
  if (validators.mtimeMs !== undefined) {
    headers.set("last-modified", new Date(validators.mtimeMs).toUTCString());
  }
  if (cacheControl !== undefined) headers.set("cache-control", cacheControl);
  if (varies) headers.set("vary", "Accept-Encoding");

  const verdict = evaluatePreconditions(request.headers, validators);
  if (verdict === 412) return plain(412);
  if (verdict === 304) {
    applyHeaders(headers, options.headers);
    return withFields(new Response(null, { status: 304 }), headers);
  }

  headers.set("content-type", type);
  headers.set("x-content-type-options", "nosniff");
  headers.set("accept-ranges", "bytes");
  if (coding !== undefined) headers.set("content-encoding", coding);

  let ranges: ByteRange[] | undefined;
  // Only GET has ranges (RFC 9110, section 14.2).
  const range = request.method === "GET" ? request.headers.get("range") : null;
  if (range !== null && rangeApplies(request.headers, validators)) {
    const result = parseRange(range, size, options.maxRanges ?? 16);
    if (result === "unsatisfiable") {
      const response = plain(416);
      response.headers.set("content-range", `bytes */${size}`);
      return response;
    }
    if (result !== "ignore") ranges = result;
  }
  const parts = partsOf(ranges, size, type, headers);
  const status = ranges === undefined ? 200 : 206;
  applyHeaders(headers, options.headers);
  if (request.method === "HEAD") return withFields(new Response(null, { status }), headers);
  return { status, headers, parts };
}

export function withFields(response: Response, headers: FieldList): Response {
  return withCheckedFields(response, headers.toArray());
}

/** Reads a small part at once; undefined when the file has become shorter than that. */
function readNow(
  file: Deno.FsFile,
  part: { start: number; length: number },
): Uint8Array<ArrayBuffer> | undefined {
  const bytes = new Uint8Array(part.length);
  if (part.start > 0) file.seekSync(part.start, Deno.SeekMode.Start);
  let filled = 0;
  while (filled < bytes.length) {
    const count = file.readSync(bytes.subarray(filled));
    if (count === null) return undefined;
    filled += count;
  }
  return bytes;
}

function findVariants(
  path: string,
  original: Deno.FileInfo,
  isAllowed: ((realPath: string) => boolean) | undefined,
): Variant[] {
  const variants: Variant[] = [];
  for (const coding of CODINGS) {
    try {
      let candidate = path + CODING_SUFFIX[coding];
      if (isAllowed !== undefined) {
        candidate = Deno.realPathSync(candidate);
        if (!isAllowed(candidate)) continue;
      }
      const info = Deno.statSync(candidate);
      const isStale = (info.mtime?.getTime() ?? 0) < (original.mtime?.getTime() ?? 0);
      if (info.isFile && !isStale) variants.push({ path: candidate, coding, info });
    } catch (error) {
      if (statusOfError(error) === undefined) throw error;
    }
  }
  return variants;
}

/** Sets the length and type headers for what is sent, and returns the pieces of the body. */
function partsOf(
  ranges: readonly ByteRange[] | undefined,
  size: number,
  type: string,
  headers: FieldList,
): Part[] {
  if (ranges === undefined) {
    headers.set("content-length", String(size));
    return [{ start: 0, length: size }];
  }
  if (ranges.length === 1) {
    const { start, end } = ranges[0]!;
    headers.set("content-range", `bytes ${start}-${end}/${size}`);
    headers.set("content-length", String(end - start + 1));
    return [{ start, length: end - start + 1 }];
  }
  const boundary = "groundwork-" + crypto.randomUUID();
  const encoder = new TextEncoder();
  const parts: Part[] = [];
  let length = 0;
  for (const { start, end } of ranges) {
    const head = encoder.encode(
      `${parts.length === 0 ? "" : "\r\n"}--${boundary}\r\n` +
        `Content-Type: ${type}\r\nContent-Range: bytes ${start}-${end}/${size}\r\n\r\n`,
    );
    parts.push(head, { start, length: end - start + 1 });
    length += head.length + end - start + 1;
  }
  const tail = encoder.encode(`\r\n--${boundary}--\r\n`);
  parts.push(tail);
  headers.set("content-type", `multipart/byteranges; boundary=${boundary}`);
  headers.set("content-length", String(length + tail.length));
  return parts;
}

export function cacheControlOf(
  path: string,
  sizeBytes: number,
  rule: string | CacheRule | false | undefined,
): string | undefined {
  if (rule === false) return undefined;
  if (typeof rule === "string") return rule;
  const name = basename(path);
  return unawaited((rule ?? defaultCacheRule)({ path, name, sizeBytes }));
}

export function typeOf(
  path: string,
  types: Readonly<Record<string, string>> | undefined,
  lookUp: TypeLookup,
): string {
  const extension = extname(path).toLowerCase();
  if (extension === "") return "application/octet-stream";
  if (types !== undefined && Object.hasOwn(types, extension)) return types[extension]!;
  return lookUp(extension) ?? "application/octet-stream";
}

function applyHeaders(
  headers: FieldList,
  extra: Readonly<Record<string, string>> | undefined,
): void {
  if (extra === undefined) return;
  for (const [name, value] of Object.entries(extra)) headers.set(name, value);
}

/** Content hashes by path; the oldest is dropped beyond `MAX_KEPT_HASHES`. */
const hashes = new Map<string, { identity: string; hash: string }>();

async function makeValidators(
  variant: Variant,
  info: Deno.FileInfo,
  kind: "auto" | "strong" | "weak" | false,
): Promise<Validators> {
  const mtimeMs = info.mtime?.getTime();
  const mtimeIsStrong = mtimeMs !== undefined && systemClock.now() - mtimeMs >= STRONG_AFTER_MS;
  // The codings of one file are different representations and never share a tag.
  const suffix = variant.coding === undefined ? "" : "-" + variant.coding;
  let etag: string | undefined;
  if (kind === "strong") {
    etag = `"${await hashFile(variant.path, info)}${suffix}"`;
  } else if (kind !== false && mtimeMs !== undefined) {
    const tag = `"${info.size.toString(36)}-${mtimeMs.toString(36)}${suffix}"`;
    etag = kind === "weak" || !mtimeIsStrong ? "W/" + tag : tag;
  }
  return { etag, mtimeMs, mtimeIsStrong };
}

async function hashFile(path: string, info: Deno.FileInfo): Promise<string> {
  const identity = `${info.dev}:${info.ino}:${info.size}:${info.mtime?.getTime()}`;
  const kept = hashes.get(path);
  if (kept?.identity === identity) return kept.hash;
  const digest = requireBuiltIn("node:crypto", "hash a file").createHash("sha256");
  const file = await Deno.open(path, { read: true });
  for await (const chunk of file.readable) digest.update(chunk);
  const hash = digest.digest("base64url").slice(0, 32);
  // A file younger than the clock's tick may change without its identity changing: not kept.
  if (systemClock.now() - (info.mtime?.getTime() ?? systemClock.now()) >= STRONG_AFTER_MS) {
    hashes.delete(path);
    hashes.set(path, { identity, hash });
    if (hashes.size > MAX_KEPT_HASHES) hashes.delete(hashes.keys().next().value!);
  }
  return hash;
}

const warnOfDenial = warnOnce("GROUNDWORK_DENIED_FILE");

/** The answer for a file system error that is about the request; undefined for other errors. */
export function statusOfError(error: unknown): 403 | 404 | undefined {
  if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotADirectory) {
    return 404;
  }
  if (error instanceof Deno.errors.FilesystemLoop || error instanceof Deno.errors.IsADirectory) {
    return 404;
  }
  if (isDenial(error)) warnOfDenial(`A request for a file got 403: ${error.message}`);
  if (error instanceof Deno.errors.PermissionDenied || isDenial(error)) return 403;
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return code === "ENAMETOOLONG" || code === "EINVAL" || code === "EILSEQ" ? 404 : undefined;
}
