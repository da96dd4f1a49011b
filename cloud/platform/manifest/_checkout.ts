/** Writes the files of a pushed commit to a folder. */
import { join } from "@std/path";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, stat, symlink, writeFile } from "node:fs/promises";
import { pipeline } from "node:stream/promises";
import { isWindows } from "../../../_internal/platform.ts";
import {
  decodeText,
  flattenTree,
  isGitlinkMode,
  isLinkMode,
  MODE_EXECUTABLE,
  type ObjectStore,
  readBlob,
  readCommit,
} from "../../../git/plumbing.ts";
import { PLATFORM_LIMITS } from "../limits.ts";
import { PlatformError } from "../platform_error.ts";

const MAX_FILES = 100_000;
const LFS_POINTER =
  /^version https:\/\/git-lfs\.github\.com\/spec\/v1\r?\noid sha256:((..)(..)[0-9a-f]{60})\r?\n/;
const UNSAFE_NAME = /^\.{0,2}$/, UNSAFE_ON_WINDOWS = /^[. ]*$|[\\:]/;

/** Returns the file that Git LFS has uploaded for a pointer, or undefined for other content. */
function largeFile(content: Uint8Array, gitDir: string): string | undefined {
  const pointer = content.length < 1_024 ? new TextDecoder().decode(content) : "";
  const [, hash = "", first, second] = LFS_POINTER.exec(pointer) ?? [];
  return /^[0-9a-f]+$/.test(hash) ? join(gitDir, "lfs/objects", first!, second!, hash) : undefined;
}

/** Writes a commit into an empty folder. Nothing is written through a link: those come last. */
export async function checkOut(
  store: ObjectStore,
  commit: string,
  gitDir: string,
  folder: string,
): Promise<void> {
  const unsafe = isWindows() ? UNSAFE_ON_WINDOWS : UNSAFE_NAME;
  let folders = 0, sizeBytes = 0;
  const tooLarge = (what: string) => new PlatformError("too_large", `The commit has over ${what}`);
  const files = flattenTree(store, readCommit(store, commit).tree, () => {
    if (++folders > MAX_FILES) throw tooLarge(`${MAX_FILES} folders`);
    return false;
  });
  if (files.size > MAX_FILES) throw tooLarge(`${MAX_FILES} files`);
  const links: [target: string, path: string][] = [], made = new Set<string>();
  for (const [bytes, { mode, id }] of files) {
    const name = decodeText(bytes), parts = name.split("/");
    const refuse = (reason: string) =>
      new PlatformError("unsupported", `Cannot check out ${JSON.stringify(name)}: ${reason}`);
    if (parts.some((part) => unsafe.test(part))) throw refuse("the path is not safe");
    if (!name.isWellFormed() || name.includes("\ufffd")) throw refuse("its name is not UTF-8");
    if (isGitlinkMode(mode)) throw refuse("submodules are not fetched; commit its files instead");
    const path = join(folder, name), parent = join(path, ".."), content = readBlob(store, id);
    const large = isLinkMode(mode) ? undefined : largeFile(content, gitDir);
    const size = large === undefined ? content.length : await stat(large).then(
      ({ size }) => size,
      () => Promise.reject(refuse("Git LFS has not uploaded it; run git lfs push --all")),
    );
    sizeBytes += size;
    if (sizeBytes > PLATFORM_LIMITS.releaseBytes) {
      throw tooLarge(`${PLATFORM_LIMITS.releaseBytes} bytes`);
    }
    if (!made.has(parent)) await mkdir(parent, { recursive: true });
    made.add(parent);
    if (isLinkMode(mode)) {
      links.push([new TextDecoder().decode(content), path]);
      continue;
    }
    const options = { flag: "wx", mode: mode === MODE_EXECUTABLE ? 0o755 : 0o644 };
    await writeFile(path, large === undefined ? content : "", options);
    if (large !== undefined) await pipeline(createReadStream(large), createWriteStream(path));
  }
  for (const [target, path] of links) await symlink(target, path);
}
