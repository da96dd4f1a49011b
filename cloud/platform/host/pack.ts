/** Turns a folder into the archive of a release. */
import { tarEnd, type TarHeader, tarHeader, tarPadding } from "../../../_internal/tar.ts";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { parseIgnore } from "../../container/internal.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";

const CHUNK_BYTES = 262_144, BLOCK_BYTES = 512;

function ignoredIn(root: string): (path: string) => boolean | "all" {
  try {
    return parseIgnore(Deno.readTextFileSync(`${root}/.dockerignore`));
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return () => false;
    throw error;
  }
}

/** Lists the entries in a fixed order, without times and owners. Devices, sockets and FIFOs are left out. */
async function list(root: string, isRootfs: boolean, kept: string): Promise<TarHeader[]> {
  if (!Deno.statSync(root).isDirectory) throw new Error("it is not a folder");
  const isIgnored = isRootfs ? () => false : ignoredIn(root);
  const namesIn = (prefix: string): string[] =>
    [...Deno.readDirSync(`${root}/${prefix}`)].map(({ name }) => name)
      .filter((name) => isRootfs || name !== ".git").sort().reverse().map((name) => prefix + name);
  const headers: TarHeader[] = [], firstPaths = new Map<string, string>(), waiting = namesIn("");
  let totalBytes = 0;
  for (let path; (path = waiting.pop()) !== undefined; await turnIfDue(100)) {
    const skip = `${kept}/`.startsWith(`${path}/`) ? false : isIgnored(path);
    if (skip === "all") continue;
    const info = Deno.lstatSync(`${root}/${path}`);
    if (info.isDirectory) { for (const child of namesIn(`${path}/`)) waiting.push(child); }
    if (skip) continue;
    const header = { path, sizeBytes: 0, mode: (info.mode ?? 0o755) & 0o7777, mtimeMs: 0 };
    // BusyBox may be one file under hundreds of names.
    const identity = isRootfs && info.ino && info.nlink! > 1 ? `${info.dev}:${info.ino}` : "";
    if (info.isDirectory) headers.push({ ...header, kind: "folder" });
    else if (info.isSymlink) {
      const target = Deno.readLinkSync(`${root}/${path}`);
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
  if (headers.every(({ kind }) => kind === "folder")) throw new Error("it has no files");
  return headers;
}

function* piecesOf(root: string, headers: readonly TarHeader[]): Generator<Uint8Array> {
  const buffer = new Uint8Array(CHUNK_BYTES);
  for (const header of headers) {
    yield tarHeader(header);
    if (header.sizeBytes === 0) continue;
    using file = Deno.openSync(`${root}/${header.path}`);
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
 * `.git` and what its `.dockerignore` lists, except for the `dockerfile` of a build.
 *
 * @throws {PlatformError} Before the first byte: `not_found`, `too_large`, or `invalid_argument` if it has no files.
 */
export async function* pack(
  path: string,
  kind: "folder" | "rootfs",
  dockerfile = "",
): AsyncIterable<Uint8Array> {
  try {
    const headers = await list(path, kind === "rootfs", dockerfile.replace(/^\.\//, ""));
    let joined = new Uint8Array(2 * CHUNK_BYTES), length = 0;
    for (const piece of piecesOf(path, headers)) {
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
