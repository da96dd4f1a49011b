/**
 * The objects that a clone gets from repositories on this machine.
 *
 * @module
 */
import { type ByteString, joinLines } from "../../_bytes.ts";
import {
  absolutePath,
  isAbsolute,
  isMissing,
  listDirectory,
  makeDirectories,
  nativePath,
  readTextIfAny,
  removeFile,
  stat,
  writeFile,
} from "../../_files.ts";
import { listedAlternates } from "../../objects/file_object_store.ts";
import { findServedRepository } from "../../transport/transport.ts";
import { die } from "../context.ts";

/** The ways in which a clone uses another object directory. */
export type Use = "borrow" | "copy" | "link";

/** An object directory, and its use. */
export interface Supply {
  readonly directory: ByteString;
  readonly use: Use;
}

/** The object directory of the repository at a path, if there is one with its whole history. */
export function wholeStoreAt(path: ByteString): ByteString | undefined {
  const gitDir = findServedRepository(isAbsolute(path) ? path : absolutePath(path));
  const folder = gitDir && commonOf(gitDir);
  return folder && !stat(`${folder}/shallow`) ? `${folder}/objects` : undefined;
}

/** The folder that all worktrees of a Git directory share. */
function commonOf(gitDir: ByteString): ByteString {
  const text = readTextIfAny(`${gitDir}/commondir`);
  return text === undefined ? gitDir : absolutePath(`${gitDir}/${text.trim()}`);
}

/** The alternates that a supply needs. A copy depends on the same ones as its original. */
function lendersOf({ directory, use }: Supply): ByteString[] {
  if (use === "borrow") return [directory];
  return listedAlternates(directory).map((path) =>
    isAbsolute(path) ? path : absolutePath(`${directory}/${path}`)
  );
}

/** Makes the objects of all supplies readable in the object directory `to`. */
export function stock(to: ByteString, supplies: readonly Supply[]): void {
  for (const { directory, use } of supplies) {
    if (use !== "borrow") copyObjects(directory, to, use === "link");
  }

  const lenders = supplies.flatMap(lendersOf);
  if (lenders.length === 0) return;
  makeDirectories(`${to}/info`);
  writeFile(`${to}/info/alternates`, joinLines(lenders), {
    append: true,
  });
}

/** The paths below a directory by kind, each with a leading slash. Parents come first. */
function inventory(root: ByteString): Record<"folders" | "files" | "links", ByteString[]> {
  const found = { folders: [""], files: [] as ByteString[], links: [] as ByteString[] };
  for (const folder of found.folders) {
    for (const { name, isDirectory, isSymlink } of listDirectory(root + folder)) {
      const path = `${folder}/${name}`;
      if (!path.startsWith("/.")) {
        found[isSymlink ? "links" : isDirectory ? "folders" : "files"].push(path);
      }
    }
  }
  return found;
}

/** Temporary files, and the list whose relative paths would be wrong elsewhere. */
const NOT_COPIED = /\.lock$|\/tmp_[^/]*$|^\/info\/alternates$/;

/** Each try that fails has lost a race to a repack. */
const MAX_TRIES = 100;

/** Copies an object directory, and starts again whenever a repack has moved its objects. */
function copyObjects(from: ByteString, to: ByteString, mayLink: boolean): void {
  const earlier = new Set(inventory(to).files);
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    if (tryToCopy(from, to, mayLink)) return;
    for (const file of inventory(to).files) if (!earlier.has(file)) removeFile(to + file);
  }
  die("Cannot copy the repository: its packs keep changing; pass --no-local");
}

/** The files in the folder of packs, as one text. */
function packNames(directory: ByteString): ByteString {
  return listDirectory(`${directory}/pack`).map(({ name }) => name).sort().join("/");
}

/** Returns false if the copy may lack objects. */
function tryToCopy(from: ByteString, to: ByteString, mayLink: boolean): boolean {
  const packsBefore = packNames(from);
  const { folders, files, links: [link] } = inventory(from);
  if (link) {
    die(`Cannot copy the repository: '${link.slice(1)}' is a symbolic link; pass --no-local`);
  }
  // An object may have moved from a folder that was listed late to one that was listed early.
  if (packNames(from) !== packsBefore) return false;

  for (const folder of folders) makeDirectories(to + folder);
  for (const file of files.filter((file) => !NOT_COPIED.test(file))) {
    try {
      linkOrCopy(from + file, to + file, mayLink);
    } catch (error) {
      if (isMissing(error)) return false;
      throw error;
    }
  }
  return true;
}

function linkOrCopy(source: ByteString, target: ByteString, mayLink: boolean): void {
  if (mayLink) {
    try {
      Deno.linkSync(nativePath(source), nativePath(target));
      return;
    } catch (error) {
      if (error instanceof Deno.errors.AlreadyExists) return;
      // The target is on another file system, or on one without links.
    }
  }
  Deno.copyFileSync(nativePath(source), nativePath(target));
}
