/**
 * Small file helpers over Deno's synchronous calls. Paths are byte strings.
 *
 * @module
 */
import { builtIn } from "../_internal/built_in.ts";
import { isUnlisted, mayReadAll, throwIfDenial } from "../_internal/permissions.ts";
import { syncFolderWith } from "../_internal/platform_rules.ts";
import { systemClock } from "../_internal/time.ts";
import {
  type ByteString,
  decodeText,
  encodeText,
  fromByteString,
  shellQuote,
  toByteString,
} from "./_bytes.ts";
import { currentProcess, withSlashes } from "./_process.ts";
import { isRawName, listRawNames, onRawName } from "./system/raw_names.ts";
import { GitError } from "./errors.ts";
import { share } from "./repository/sharing.ts";

/**
 * The platform path of a byte-string path. Throws `GitError` ("invalid") for a path with a NUL byte,
 * which no file system has. Deno's file calls take UTF-8 only: `system/raw_names.ts` is for other names.
 */
export function nativePath(path: ByteString): string {
  if (path.includes("\0")) throw new GitError("invalid", "a path may not contain a NUL byte");
  if (isAbsolute(path) || path === "") return decodeText(path);
  const process = currentProcess();
  return process.real ? decodeText(path) : `${process.cwd()}/${decodeText(path)}`;
}

/** Whether a path starts at the root, or on Windows at a drive. */
export function isAbsolute(path: ByteString): boolean {
  return path.startsWith("/") || (Deno.build.os === "windows" && /^[A-Za-z]:[\\/]/.test(path));
}

/** Reads a whole file; `undefined` when there is none (or a directory is in the way). */
export function readFileIfAny(path: ByteString): Uint8Array | undefined {
  if (isRawName(path)) return onRawName(path, 'cat "$p"');
  if (isKnownAbsent(path)) return undefined;
  try {
    return Deno.readFileSync(nativePath(path));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Reads at most the first `length` bytes of a file; `undefined` when there is none. */
export function readStartIfAny(path: ByteString, length: number): Uint8Array | undefined {
  try {
    using file = Deno.openSync(nativePath(path));
    const start = new Uint8Array(length);
    return start.subarray(0, readAt(file, start, 0));
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
}

/** Reads a whole file as a byte string. */
export function readTextIfAny(path: ByteString): ByteString | undefined {
  const data = readFileIfAny(path);
  return data === undefined ? undefined : toByteString(data);
}

/** Whether `--allow-read` has a list that lacks a path. The user's files there do not count. */
export function isOutOfReach(path: ByteString): boolean {
  return isUnlisted({ name: "read", path: nativePath(path) });
}

/** That is how hooks are turned off, and Deno would look there only with --allow-all. */
function isBelowNull(path: ByteString): boolean {
  return path.startsWith("/dev/null/");
}

let existsSync: ((path: string) => boolean) | undefined;

/**
 * Whether a file is absent, found without the error that costs 25 times the lookup. After `false`,
 * the file may still be absent. A dangling link counts as absent. A single command does not ask,
 * since `node:fs` is slow to load.
 */
export function isKnownAbsent(path: ByteString): boolean {
  const process = currentProcess();
  if (!process.isLongLived || isRawName(path) || isBelowNull(path)) return false;

  existsSync ??= builtIn("node:fs")?.existsSync;
  const native = nativePath(path);
  if (existsSync?.(native) !== false) return false;

  // A folder that the user may not enter hides its files too, and its own `.` with them.
  const mayReadAny = process.mayReadAnyFile ??= mayReadAll();
  for (let folder = directoryName(native);; folder = directoryName(folder)) {
    if (!mayReadAny && !mayReadAll(folder)) return false;
    if (existsSync(`${folder}/.`)) return true;
    if (existsSync(folder) || folder === directoryName(folder)) return false;
  }
}

/** Whether an error says that nothing is at a path. */
export function isMissing(error: unknown): boolean {
  if (error instanceof Deno.errors.NotFound || error instanceof Deno.errors.NotADirectory) {
    return true;
  }
  const code = (error as { code?: string } | null)?.code;
  return code === "ENOENT" || code === "ENOTDIR" || code === "EISDIR" || code === "ENAMETOOLONG" ||
    code === "ELOOP";
}

/** `lstat`, or `undefined` when nothing is there. */
export function lstat(path: ByteString): Deno.FileInfo | undefined {
  if (isRawName(path)) return lstatRawName(path);
  return statWith(Deno.lstatSync, path);
}

/** `stat`, or `undefined` when nothing is there. */
export function stat(path: ByteString): Deno.FileInfo | undefined {
  return isKnownAbsent(path) ? undefined : statWith(Deno.statSync, path);
}

function statWith(read: typeof Deno.statSync, path: ByteString): Deno.FileInfo | undefined {
  if (isBelowNull(path)) return undefined;
  try {
    return read(nativePath(path));
  } catch (error) {
    throwIfDenial(error);
    if (isMissing(error) || (error as { code?: string }).code === undefined) return undefined;
    throw error;
  }
}

/** A directory that was changed this long ago (ms) can be told by its time from a later state. */
const SETTLED_MS = 2000;

/** Whether a folder with this modification time is sure to get another at its next change. */
export function isSettled(modifiedMs: number): boolean {
  return systemClock.now() - modifiedMs > SETTLED_MS;
}

/** A text that differs after a file has been changed or replaced in a later tick. */
export function fileIdentity({ dev, ino, size, mtime, ctime }: Deno.FileInfo): string {
  return `${dev} ${ino} ${size} ${mtime?.getTime()} ${ctime?.getTime()}`;
}

/** Whether a directory is there. */
export function isDirectory(path: ByteString): boolean {
  return stat(path)?.isDirectory ?? false;
}

/** Makes a directory and those above it. */
export function makeDirectories(path: ByteString, mode?: number): void {
  if (isRawName(path)) return void onRawName(path, 'mkdir -p "$p"');
  Deno.mkdirSync(
    nativePath(path),
    mode === undefined ? { recursive: true } : { recursive: true, mode },
  );

  let folder = nativePath(path);
  while (share(folder)) folder = directoryName(folder);
}

/** Each try that fails has lost a race to another process's `gc`. */
const MAX_FOLDER_RACES = 100;

/** Makes a folder and creates a file in it. It tries again if `gc` removes the empty folder first. */
export function inFolder<Created>(folder: ByteString, create: () => Created): Created {
  for (let races = 0;; races++) {
    try {
      makeDirectories(folder);
      return create();
    } catch (error) {
      const { code } = (error instanceof GitError ? error.cause ?? {} : error) as { code?: string };
      // `mkdir` reports EEXIST for a folder that is removed just after it has been found.
      const isRace = code === "ENOENT" || (code === "EEXIST" && !stat(folder)?.isFile);
      if (!isRace || races === MAX_FOLDER_RACES) throw error;
    }
  }
}

/** An entry of a directory. */
export interface DirectoryEntry {
  name: ByteString;
  isDirectory: boolean;
  isSymlink: boolean;
  isFile: boolean;
}

/** Names in a directory, unsorted; empty when there is none. */
export function listDirectory(path: ByteString): DirectoryEntry[] {
  if (isRawName(path)) return listRawNames(path) ?? [];
  if (isKnownAbsent(path)) return [];
  const out: DirectoryEntry[] = [];
  let garbled = false;
  try {
    for (const entry of Deno.readDirSync(nativePath(path))) {
      const name = encodeText(entry.name);
      if (name === entry.name) out.push(entry);
      else {
        garbled ||= entry.name.includes("\ufffd");
        out.push({ ...entry, name });
      }
    }
  } catch (error) {
    if (!isMissing(error)) throw error;
  }
  return garbled ? listRawNames(path) ?? out : out;
}

/** Removes a file; false when there was none. */
export function removeFile(path: ByteString): boolean {
  if (isRawName(path)) return onRawName(path, 'rm "$p"') !== undefined;
  try {
    Deno.removeSync(nativePath(path));
    return true;
  } catch (error) {
    if (isMissing(error)) return false;
    throw error;
  }
}

/**
 * Removes a directory when it is empty; `false` when it is not, or is not a directory: Deno's own call
 * removes files too.
 */
export function removeEmptyDirectory(path: ByteString): boolean {
  if (!lstat(path)?.isDirectory) return false;
  if (isRawName(path)) return onRawName(path, 'rmdir "$p"') !== undefined;
  try {
    Deno.removeSync(nativePath(path));
    return true;
  } catch {
    return false;
  }
}

/** Flushes a directory's entries to disk. */
export function syncDirectory(path: ByteString): void {
  syncFolderWith(() => {
    using directory = Deno.openSync(nativePath(path));
    directory.syncSync();
  });
}

/** Writes all of `data` to an open file. */
export function writeAll(file: Deno.FsFile, data: Uint8Array): void {
  for (let at = 0; at < data.length;) at += file.writeSync(data.subarray(at));
}

let temporary = 0;

/** A name that no other process uses. */
export function temporaryName(prefix: ByteString): ByteString {
  temporary++;
  return `${prefix}${Deno.pid.toString(36)}_${temporary.toString(36)}_${
    Math.floor(Math.random() * 2 ** 40).toString(36)
  }`;
}

/** Gives a finished file its name, with the permissions of a shared repository if it is in one. */
export function publishFile(temporary: ByteString, path: ByteString): void {
  share(nativePath(temporary));
  Deno.renameSync(nativePath(temporary), nativePath(path));
}

/** Writes a file by temporary name, optional fsync, and rename. */
export function writeFileAtomically(
  path: ByteString,
  data: Uint8Array | ByteString,
  options: { fsync?: boolean; mode?: number } = {},
): void {
  const bytes = typeof data === "string" ? fromByteString(data) : data;
  const temp = temporaryName(`${path}.tmp_`);
  const file = Deno.openSync(nativePath(temp), {
    write: true,
    createNew: true,
    ...(options.mode === undefined ? {} : { mode: options.mode }),
  });
  try {
    try {
      writeAll(file, bytes);
      if (options.fsync !== false) file.syncSync();
    } finally {
      file.close();
    }
    publishFile(temp, path);
  } catch (error) {
    removeFile(temp);
    throw error;
  }
}

/** Reads exactly `out.length` bytes at `position` unless the file ends; returns how many were read. */
export function readAt(file: Deno.FsFile, out: Uint8Array, position: number): number {
  file.seekSync(position, Deno.SeekMode.Start);
  let got = 0;
  while (got < out.length) {
    const n = file.readSync(out.subarray(got));
    if (n === null || n === 0) break;
    got += n;
  }
  return got;
}

/** The directory part of a path; "." when there is none. */
export function directoryName(path: ByteString): ByteString {
  const slash = path.lastIndexOf("/");
  return slash < 0 ? "." : path.slice(
    0,
    slash === 0 || (slash === 2 && isAbsolute(path) && path[1] === ":") ? slash + 1 : slash,
  );
}

/** Joins two path parts; an absolute second part wins. */
export function joinPath(base: ByteString, path: ByteString): ByteString {
  if (isAbsolute(path) || base === "" || base === ".") return path === "" ? base : path;
  if (path === "" || path === ".") return base;
  return base.endsWith("/") ? base + path : `${base}/${path}`;
}

/** Resolves `.` and `..` textually in an absolute path. */
export function normalisePath(path: ByteString): ByteString {
  path = withSlashes(path);
  const absolute = path.startsWith("/");
  if (!absolute && isAbsolute(path)) return path.slice(0, 2) + normalisePath(path.slice(2));
  const out: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part === ".." && out.length > 0 && out[out.length - 1] !== "..") out.pop();
    else if (part === ".." && absolute) continue;
    else out.push(part);
  }
  return (absolute ? "/" : "") + out.join("/");
}

/** The path to `to` as seen from the directory `from` (both absolute). */
export function relativePath(from: ByteString, to: ByteString): ByteString {
  const a = normalisePath(from).split("/").filter((part) => part !== "");
  const b = normalisePath(to).split("/").filter((part) => part !== "");
  let i = 0;
  while (i < a.length && i < b.length && a[i] === b[i]) i++;
  return [...new Array(a.length - i).fill(".."), ...b.slice(i)].join("/") || ".";
}

/** The path without symbolic links, or as it is when nothing is there. */
export function realPath(path: ByteString): ByteString {
  try {
    return encodeText(withSlashes(Deno.realPathSync(nativePath(path))));
  } catch (error) {
    throwIfDenial(error);
    return path;
  }
}

/** Creates or replaces a file. */
export function writeFile(
  path: ByteString,
  data: ByteString | Uint8Array,
  options?: Deno.WriteFileOptions,
): void {
  Deno.writeFileSync(
    nativePath(path),
    typeof data === "string" ? fromByteString(data) : data,
    options,
  );
  share(nativePath(path));
}

/** Whether anything is at a path, be it a dangling link. */
export function exists(path: ByteString): boolean {
  return lstat(path) !== undefined;
}

/** Removes a file, or a directory with its contents, if it is there. */
export function removeTree(path: ByteString): void {
  if (isRawName(path)) onRawName(path, 'rm -rf "$p"');
  else if (exists(path)) Deno.removeSync(nativePath(path), { recursive: true });
}

/** Moves a file or directory, and makes the directories above its new place. */
export function movePath(from: ByteString, to: ByteString): void {
  makeDirectories(directoryName(to));
  publishFile(from, to);
}

/** The last part of a path. */
export function baseName(path: ByteString): ByteString {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** A private directory that is removed when it is disposed of. */
export function temporaryDirectory(): Disposable & { path: ByteString } {
  const path = encodeText(withSlashes(Deno.makeTempDirSync()));
  return { path, [Symbol.dispose]: () => removeTree(path) };
}

/** A private file that is removed when it is disposed of. */
export function temporaryFile(
  data: ByteString | Uint8Array,
  name: ByteString = "file",
): Disposable & { path: ByteString } {
  const directory = temporaryDirectory();
  const path = `${directory.path}/${name}`;
  writeFile(path, data);
  return { ...directory, path };
}

/** The target of a symbolic link. */
export function readLink(path: ByteString): ByteString {
  const raw = isRawName(path) ? onRawName(path, 'readlink -n "$p"') : undefined;
  return raw === undefined ? encodeText(Deno.readLinkSync(nativePath(path))) : toByteString(raw);
}

/** The content of a file in pieces of at most 4 MiB, which share one buffer. */
export function* readPieces(path: ByteString): Generator<Uint8Array> {
  using file = Deno.openSync(nativePath(path));
  const buffer = new Uint8Array(4 << 20);
  for (let size = file.readSync(buffer); size !== null; size = file.readSync(buffer)) {
    yield buffer.subarray(0, size);
  }
}

/** The directories on the way to a relative path, outermost first. */
export function directoriesAbove(path: ByteString): ByteString[] {
  const directories: ByteString[] = [];
  for (let end = path.indexOf("/"); end >= 0; end = path.indexOf("/", end + 1)) {
    directories.push(path.slice(0, end));
  }
  return directories;
}

/** `lstat` of such a path, by way of a link that has a plain name. */
export function lstatRawName(path: ByteString): Deno.FileInfo | undefined {
  using directory = temporaryDirectory();
  const [link, alias] = [`${directory.path}/link`, `${directory.path}/alias`];
  onRawName(
    path,
    `if [ -L "$p" ]; then ln -s x ${shellQuote(link)}; else ln -s "$p" ${shellQuote(alias)}; fi`,
  );
  const info = lstat(link);
  if (info === undefined) return stat(alias);
  return { ...info, size: readLink(path).length, mtime: new Date(0) };
}

/** Removes a tree of empty directories; false when a file was found. */
export function removeEmptyDirectories(path: ByteString): boolean {
  for (const entry of listDirectory(path)) {
    if (entry.isDirectory) removeEmptyDirectories(`${path}/${entry.name}`);
  }
  return removeEmptyDirectory(path);
}

/** A path made absolute against the current directory. */
export function absolutePath(path: ByteString): ByteString {
  return isAbsolute(path)
    ? normalisePath(path)
    : normalisePath(`${encodeText(currentProcess().cwd())}/${path}`);
}
