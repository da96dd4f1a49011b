/** Unpacks a release. Symbolic links are made last, so that nothing is ever written through one. */
import { cpSync } from "node:fs";
import { posix } from "node:path";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { isWindows } from "../../../_internal/platform.ts";
import { TarReader } from "../../../_internal/tar.ts";
import { PlatformError } from "../platform_error.ts";
import { PRIVATE_FOLDER, statOf, writeAllSync } from "./files.ts";

export interface UnpackOptions {
  /** Links to folders outside, by their paths inside. They take the place of what the archive has there. */
  mounts?: ReadonlyMap<string, string>;
  /** Whether owners and set-user-ID bits are kept, which only a container may have. */
  isRoot?: boolean;
  signal?: AbortSignal;
}

function inside(name: string): string {
  const path = posix.normalize(name).replace(/\/$/, "");
  if (
    /^(?:\/|\.\.(?:\/|$)|$)/.test(path) || isWindows() && /[\\:]|[. ](?:\/|$)(?<!^\.)/.test(path)
  ) {
    throw new PlatformError(
      "invalid_argument",
      `Cannot unpack "${name}": it is outside the release`,
    );
  }
  return path;
}

/** Windows lets only administrators make links, so there a link is a copy. */
function link(folder: string, path: string, target: string): void {
  if (!isWindows()) return Deno.symlinkSync(target, `${folder}/${path}`);
  const source = posix.join(posix.dirname(path), target.replaceAll("\\", "/"));
  if (posix.isAbsolute(target) || source.startsWith("..") || !statOf(`${folder}/${source}`)) return;
  cpSync(`${folder}/${inside(source)}`, `${folder}/${path}`, { recursive: true });
}

/** Fills a folder that does not exist yet. */
export async function unpack(
  archive: ReadableStream<Uint8Array>,
  folder: string,
  { mounts = new Map(), isRoot = false, signal }: UnpackOptions = {},
): Promise<void> {
  const reader = new TarReader(archive, { fileSystem: true });
  const folders = new Set(["."]), links = new Map<string, string>();
  const makeFolder = (path: string): void => {
    if (folders.has(path)) return;
    Deno.mkdirSync(`${folder}/${path}`, { recursive: true });
    folders.add(path);
  };
  const setMode = (path: string, mode: number, uid = 0, gid = 0): void => {
    if (isRoot && uid + gid > 0) Deno.chownSync(`${folder}/${path}`, uid, gid);
    if (!isWindows()) Deno.chmodSync(`${folder}/${path}`, mode & (isRoot ? 0o7777 : 0o1777));
  };
  try {
    const mounted = new Map([...mounts].map(([path, target]) => [inside(path), target]));
    Deno.mkdirSync(folder, PRIVATE_FOLDER);
    setMode(".", 0o755);
    for (let header; (header = await reader.next()); await turnIfDue(100)) {
      signal?.throwIfAborted();
      const path = inside(header.path), { kind, mode, uid, gid, target = "" } = header;
      if (path === "." || [...mounted.keys()].some((at) => `${path}/`.startsWith(`${at}/`))) {
        continue;
      }
      makeFolder(kind === "folder" ? path : posix.dirname(path));
      if (kind === "folder") setMode(path, mode | 0o700, uid, gid);
      else if (kind === "link") links.set(path, target);
      else if (kind === "hardlink") {
        Deno.linkSync(`${folder}/${inside(target)}`, `${folder}/${path}`);
      } else if (kind === "file") {
        using file = Deno.openSync(`${folder}/${path}`, { write: true, createNew: true });
        for await (const chunk of reader.contents()) writeAllSync(file, chunk);
        setMode(path, mode, uid, gid);
      }
    }
    for (const path of mounted.keys()) makeFolder(posix.dirname(path));
    // Every parent is a real folder by now, and a link cannot take its place.
    for (const [path, target] of links) link(folder, path, target);
    for (const [path, target] of mounted) {
      await Deno.symlink(target, `${folder}/${path}`, { type: isWindows() ? "junction" : "dir" });
    }
  } finally {
    await reader.cancel();
  }
}
