/**
 * Writing a whole file atomically and durably: readers, and a restart after a power cut, see either
 * the old contents or the new. A new file is private; one that exists keeps its mode.
 */
import { dirname } from "node:path";
import { absolutePath } from "../platform.ts";
import { type FileSystem, RealFileSystem } from "./file_system.ts";

type Files = Pick<FileSystem, "create" | "rename" | "remove" | "syncDirectory">;

/** Departures from the usual steps of {@linkcode replaceContents}. */
export interface ReplaceOptions {
  /** The temporary file. By default it is `PATH.tmp`, so crashes leave at most one. */
  readonly temporary?: string;
  /** Leaves the temporary file after a failure, for a format in which it has a meaning. */
  readonly keepsTemporary?: boolean;
  /** If false, the new contents are durable only once the caller has synced the folder. */
  readonly syncsFolder?: boolean;
}

function toBytes(contents: string | Uint8Array): Uint8Array {
  return typeof contents === "string" ? new TextEncoder().encode(contents) : contents;
}

function discard(files: Files, temporary: string): void {
  try {
    files.remove(temporary);
  } catch {
    // The first error says what went wrong.
  }
}

/** Replaces a file that has one writer at a time, such as one in a locked folder. */
export function replaceContents(
  path: string,
  contents: string | Uint8Array,
  files: Files = new RealFileSystem(),
  options: ReplaceOptions = {},
): void {
  if (files instanceof RealFileSystem) path = absolutePath(path);
  const { temporary = `${path}.tmp`, keepsTemporary = false, syncsFolder = true } = options;
  const file = files.create(temporary);
  try {
    try {
      file.append(toBytes(contents));
      file.sync();
    } finally {
      file.close();
    }
    files.rename(temporary, path);
  } catch (error) {
    if (!keepsTemporary) discard(files, temporary);
    throw error;
  }
  if (syncsFolder) files.syncDirectory(dirname(path));
}

/** Replaces a file that other processes may write too, such as one at a path of the user's choice. */
export function replaceSharedContents(path: string, contents: string | Uint8Array): void {
  const temporary = `${absolutePath(path)}.temp-${crypto.randomUUID().slice(0, 8)}`;
  replaceContents(path, contents, new RealFileSystem(), { temporary });
}

/**
 * The first half of {@linkcode replaceContents}, during which the thread goes on.
 *
 * @returns The second half. It calls `onRenamed` as soon as readers see the new contents.
 */
export async function prepareContents(
  path: string,
  contents: string | Uint8Array,
  files: Files,
): Promise<(onRenamed?: () => void) => void> {
  const temporary = `${path}.tmp`;
  const file = files.create(temporary);
  try {
    try {
      file.append(toBytes(contents));
      await file.syncLater();
    } finally {
      file.close();
    }
  } catch (error) {
    discard(files, temporary);
    throw error;
  }
  return (onRenamed) => {
    try {
      files.rename(temporary, path);
    } catch (error) {
      discard(files, temporary);
      throw error;
    }
    onRenamed?.();
    files.syncDirectory(dirname(path));
  };
}
