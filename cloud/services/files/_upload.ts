/** Changes that a browser makes to the file host's folder. */
import { join, SEPARATOR } from "@std/path";
import { existsSync, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { PRIVATE_FILE_MODE, PRIVATE_FOLDER_MODE } from "../../../_internal/disk/private_files.ts";
import { throwIfDenial } from "../../../_internal/permissions.ts";
import { HttpError } from "../../../web/mod.ts";
import { checkSeen, markOf } from "../../console/marks.ts";
import { readUploads } from "../../console/uploads.ts";

/** Hidden files are not served; the other characters are not portable. */
const REFUSED_NAME = /^\.|[\p{Cc}/\\:]/u;
const MAX_NAME_BYTES = 255;
const MAX_FORM_BYTES = 4_096;

/** Returns the folder that a URL's path names, which must lie in `root` when links are followed. */
async function folderOf(root: string, path: string): Promise<string> {
  try {
    const top = await Deno.realPath(root);
    const segments = path.split("/").filter(Boolean).map(decodeURIComponent);
    const folder = await Deno.realPath(join(top, ...segments));
    const isInside = `${folder}${SEPARATOR}`.startsWith(`${top}${SEPARATOR}`) &&
      !segments.some((name) => name.startsWith("."));
    if (isInside && (await Deno.stat(folder)).isDirectory) return folder;
  } catch (error) {
    throwIfDenial(error);
    // Whatever the reason, the path does not name a folder.
  }
  throw new HttpError(404, "There is no such folder.");
}

function entryOf(folder: string, name: string): string {
  if (!name || REFUSED_NAME.test(name) || new TextEncoder().encode(name).length > MAX_NAME_BYTES) {
    throw new HttpError(400, `A file cannot be named ${JSON.stringify(name)} here.`);
  }
  return join(folder, name);
}

/** Returns the mark by which a form notices that a file or a folder has changed. */
export function markOfEntry(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return markOf(stats && `${stats.mtimeMs} ${stats.size}`);
}

/** Deletes the entry that a form names as `delete`, or makes the one that it names as `folder`. */
export async function changeFolder(request: Request, root: string, path: string): Promise<void> {
  if (!(Number(request.headers.get("content-length") ?? NaN) <= MAX_FORM_BYTES)) {
    throw new HttpError(413);
  }
  const form = new URLSearchParams(await request.text());
  const name = form.get("delete") ?? form.get("folder") ?? "";
  const target = entryOf(await folderOf(root, path), name);
  if (form.has("delete")) {
    const seen = new URL(request.url).searchParams.get("seen");
    checkSeen(seen, markOfEntry(target), JSON.stringify(name));
    return await rm(target, { recursive: true, force: true });
  }
  if (existsSync(target)) throw new HttpError(409, `${JSON.stringify(name)} is there already.`);
  await Deno.mkdir(target, { mode: PRIVATE_FOLDER_MODE });
}

/**
 * Saves the files of a multipart form in a folder below `root`. Each appears whole or not at all.
 *
 * @throws {HttpError} For a folder that is not there, a name that is taken or cannot be served,
 * or an empty form.
 */
export async function saveUploads(request: Request, root: string, path: string): Promise<void> {
  const folder = await folderOf(root, path);
  let count = 0;
  const isTaken = (name: string): boolean =>
    statSync(entryOf(folder, name), { throwIfNoEntry: false })?.isFile() ?? false;
  for await (const { name, part } of readUploads(request, isTaken)) {
    const target = entryOf(folder, name);
    if (await Deno.lstat(target).then(({ isDirectory }) => isDirectory, () => false)) {
      throw new HttpError(409, `${JSON.stringify(name)} is a folder.`);
    }
    const temporary = join(folder, `.upload-${crypto.randomUUID()}`);
    try {
      await write(temporary, part.body);
      await Deno.rename(temporary, target);
    } catch (error) {
      await Deno.remove(temporary).catch(() => {});
      throw error;
    }
    count++;
  }
  if (count === 0) throw new HttpError(400, "Choose a file first.");
}

async function write(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  using file = await Deno.open(path, { write: true, createNew: true, mode: PRIVATE_FILE_MODE });
  for await (const chunk of chunks) {
    for (let at = 0; at < chunk.length;) at += await file.write(chunk.subarray(at));
  }
  await file.sync();
}
