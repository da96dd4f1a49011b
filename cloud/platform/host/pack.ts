/** Turns a folder into the archive of a release. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { decodeText } from "../../../_internal/decode_text.ts";
import { tarEnd, type TarHeader, tarHeader, tarPadding } from "../../../_internal/tar.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { parseIgnore } from "../../container/internal.ts";
import type { Files } from "../contract.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";

const CHUNK_BYTES = 262_144, BLOCK_BYTES = 512;

/** The name of the file or folder in the archive of a mount. */
export const MOUNTED = "mounted";

/** Returns the file that has a path in the archive. */
type Locate = (path: string) => string;
type Kind = "folder" | "rootfs" | "mount";
type Local = Exclude<Files, { kind: "image" }>;

/** Returns the kind of the artifact that local files are stored as. */
export function kindOf({ kind }: Local): "folder" | "rootfs" {
  return kind === "rootfs" ? kind : "folder";
}

/** Packs local files. Those of a build are its context. */
export function packFiles(files: Local): AsyncIterable<Uint8Array> {
  if (files.kind !== "build") return pack(files.path, files.kind, "", files.secretFiles);
  return pack(files.path, "folder", files.dockerfile ?? "Dockerfile", files.secretFiles);
}

/** Returns the paths without their links, for the files that exist. */
function realPathsOf(paths: readonly string[]): Set<string> {
  return new Set(paths.filter((path) => existsSync(path)).map((path) => Deno.realPathSync(path)));
}

function ignoredIn(root: string): (path: string) => boolean | "all" {
  try {
    const path = `${root}/.dockerignore`;
    return parseIgnore(decodeText(Deno.readFileSync(path), path));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return () => false;
    throw error;
  }
}

/** Lists the entries in a fixed order, without times. Only a mount keeps its owners. Devices, sockets and FIFOs are left out. */
async function list(
  locate: Locate,
  kind: Kind,
  kept: string,
  secrets: ReadonlySet<string>,
): Promise<TarHeader[]> {
  const root = locate("");
  const isRootfs = kind === "rootfs";
  const isMount = kind === "mount";
  if (!isMount && !Deno.statSync(root).isDirectory) throw new Error("it is not a folder");
  const isIgnored = kind === "folder" ? ignoredIn(root) : () => false;
  const namesIn = (prefix: string): string[] =>
    [...Deno.readDirSync(locate(prefix))].map(({ name }) => name)
      .filter((name) => isRootfs || name !== ".git").sort().reverse().map((name) => prefix + name);
  const headers: TarHeader[] = [], firstPaths = new Map<string, string>();
  const waiting = isMount ? [MOUNTED] : namesIn("");
  let totalBytes = 0;
  for (let path; (path = waiting.pop()) !== undefined; await turnIfDue(100)) {
    const skip = `${kept}/`.startsWith(`${path}/`) ? false : isIgnored(path);
    if (skip === "all") continue;
    const info = Deno.lstatSync(locate(path));
    if (info.isDirectory) { for (const child of namesIn(`${path}/`)) waiting.push(child); }
    if (skip) continue;
    // A mount of the file itself asks for it.
    const mayBeSecret = secrets.size > 0 && info.isFile && !(isMount && path === MOUNTED);
    if (mayBeSecret && secrets.has(Deno.realPathSync(locate(path)))) continue;
    const owner = isMount && { uid: info.uid ?? 0, gid: info.gid ?? 0 };
    const mode = (info.mode ?? 0o755) & 0o7777;
    const header = { path, sizeBytes: 0, mode, mtimeMs: 0, ...owner };
    // BusyBox may be one file under hundreds of names.
    const identity = isRootfs && info.ino && info.nlink! > 1 ? `${info.dev}:${info.ino}` : "";
    if (info.isDirectory) headers.push({ ...header, kind: "folder" });
    else if (info.isSymlink) {
      const target = Deno.readLinkSync(locate(path));
      headers.push({ ...header, kind: "link", mode: 0o777, target });
    } else if (firstPaths.has(identity)) {
      headers.push({ ...header, kind: "hardlink", target: firstPaths.get(identity)! });
    } else if (info.isFile) {
      if (identity) firstPaths.set(identity, path);
      headers.push({ ...header, kind: "file", sizeBytes: info.size });
      totalBytes += info.size;
    }
    if ((totalBytes += BLOCK_BYTES) > PLATFORM_LIMITS.releaseBytes) {
      throw new PlatformError(
        "too_large",
        `Cannot pack ${root}: a release may have 1 GiB; list what it does not need in .dockerignore`,
      );
    }
  }
  if (!isMount && headers.every(({ kind }) => kind === "folder")) {
    throw new Error("it has no files");
  }
  return headers;
}

function* piecesOf(locate: Locate, headers: readonly TarHeader[]): Generator<Uint8Array> {
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (const header of headers) {
    yield tarHeader(header);
    if (header.sizeBytes === 0) continue;
    using file = Deno.openSync(locate(header.path));
    for (let left = header.sizeBytes; left > 0;) {
      const length = file.readSync(buffer.subarray(0, left));
      if (length === null) throw new Error(`${header.path} has changed meanwhile`);
      left -= length;
      yield buffer.subarray(0, length);
    }
    yield tarPadding(header.sizeBytes);
  }
  yield tarEnd();
}

/**
 * Packs a folder as a tar archive. The same files, modes and links give the same bytes. A program's folder leaves out
 * `.git` and what its `.dockerignore` lists, except for the `dockerfile` of a build. No archive has the `secretFiles`.
 *
 * @throws {PlatformError} Before the first byte: `not_found`, `too_large`, or `invalid_argument` if it has no files.
 */
export async function* pack(
  path: string,
  kind: Kind,
  dockerfile = "",
  secretFiles: readonly string[] = [],
): AsyncIterable<Uint8Array> {
  try {
    const real = kind === "mount" && Deno.realPathSync(path);
    const locate = (name: string) => real ? real + name.slice(MOUNTED.length) : join(path, name);
    const headers = await list(
      locate,
      kind,
      dockerfile.replace(/^\.\//, ""),
      realPathsOf(secretFiles),
    );
    let joined = new Uint8Array(2 * CHUNK_BYTES), length = 0;
    for (const piece of piecesOf(locate, headers)) {
      joined.set(piece, length);
      if ((length += piece.length) < CHUNK_BYTES) continue;
      yield joined.subarray(0, length);
      [joined, length] = [new Uint8Array(2 * CHUNK_BYTES), 0];
      await turnIfDue(1_000);
    }
    if (length > 0) yield joined.subarray(0, length);
  } catch (cause) {
    if (cause instanceof PlatformError) throw cause;
    throw cause instanceof Deno.errors.NotFound
      ? new PlatformError("not_found", `Cannot pack ${path}: it does not exist`, { cause })
      : new PlatformError("invalid_argument", `Cannot pack ${path}: ${(cause as Error).message}`, {
        cause,
      });
  }
}
