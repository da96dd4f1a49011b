/**
 * Lock files: `<path>.lock` is created exclusively, filled, flushed and renamed over `<path>`.
 *
 * @module
 */
import { systemClock } from "../_internal/time.ts";
import { type ByteString, fromByteString } from "./_bytes.ts";
import {
  directoryName,
  inFolder,
  isMissing,
  nativePath,
  removeFile,
  syncDirectory,
  writeAll,
} from "./_files.ts";
import { GitError } from "./errors.ts";
import { share } from "./repository/sharing.ts";

/**
 * A lock that is held.
 *
 * @example
 * ```ts
 * import { encodeText } from "@groundwork/std/git";
 * import { LockFile } from "./lock_file.ts";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * using lock = LockFile.take(encodeText(`${folder}/HEAD`));
 * lock.write("ref: refs/heads/main\n");
 * lock.commit();
 *
 * assertEquals(await Deno.readTextFile(`${folder}/HEAD`), "ref: refs/heads/main\n");
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @internal
 */
export class LockFile {
  /** The file that is locked. */
  readonly path: ByteString;
  #file: Deno.FsFile | undefined;
  #held = true;

  static readonly #locks = new Set<LockFile>();

  private constructor(path: ByteString, file: Deno.FsFile) {
    this.path = path;
    this.#file = file;
    LockFile.#locks.add(this);
  }

  /**
   * Takes the lock. Throws `GitError` ("locked") when somebody holds it for longer than
   * `timeoutMs`.
   */
  static take(path: ByteString, timeoutMs = 0, mode?: number): LockFile {
    const until = systemClock.monotonic() + timeoutMs;
    let wait = 1;
    for (;;) {
      try {
        const file = Deno.openSync(nativePath(`${path}.lock`), {
          write: true,
          createNew: true,
          ...(mode === undefined ? {} : { mode }),
        });
        // A file with a mode of its own, such as one of passwords, is not for sharing.
        if (mode === undefined) share(nativePath(`${path}.lock`));
        return new LockFile(path, file);
      } catch (error) {
        if (error instanceof Deno.errors.AlreadyExists) {
          if (systemClock.monotonic() < until) {
            Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, wait);
            wait = Math.min(wait * 2, 50);
            continue;
          }
          throw new GitError(
            "locked",
            `Cannot lock '${path}': '${path}.lock' exists\n` +
              "Another git process seems to be running in this repository, e.g. a slow hook.\n" +
              "If the lock stays when no such process is left, you can delete it.",
          );
        }
        if (error instanceof Deno.errors.PermissionDenied) {
          throw new GitError("io", `Cannot create '${path}.lock': Permission denied`);
        }
        if (isMissing(error)) {
          throw new GitError("io", `Cannot create '${path}.lock': ${reason(error)}`, {
            cause: error,
          });
        }
        throw error;
      }
    }
  }

  /** Takes the lock after making the directories above it. */
  static takeIn(path: ByteString, timeoutMs = 0): LockFile {
    try {
      return LockFile.take(path, timeoutMs);
    } catch (error) {
      if (!(error instanceof GitError) || error.code !== "io") throw error;
      return inFolder(directoryName(path), () => LockFile.take(path, timeoutMs));
    }
  }

  /** The lock files that this process holds. */
  static heldFiles(): ByteString[] {
    return [...LockFile.#locks].map((lock) => `${lock.path}.lock`);
  }

  /** Appends to the lock file. */
  write(data: Uint8Array | ByteString): void {
    writeAll(this.#file!, typeof data === "string" ? fromByteString(data) : data);
  }

  /** Ends writing; the lock stays. */
  close(fsync = true): void {
    if (this.#file === undefined) return;
    if (fsync) this.#file.syncSync();
    this.#file.close();
    this.#file = undefined;
  }

  /** Opens the lock file again after {@linkcode close}, and empties it. */
  reopen(): void {
    this.#file = Deno.openSync(nativePath(`${this.path}.lock`), { write: true, truncate: true });
  }

  /** Moves what was written into place and gives up the lock. */
  commit(fsync = true): void {
    this.close(fsync);
    Deno.renameSync(nativePath(`${this.path}.lock`), nativePath(this.path));
    this.#held = false;
    LockFile.#locks.delete(this);
    if (fsync) syncDirectory(directoryName(this.path));
  }

  /** Gives up the lock and leaves the file as it was. */
  rollback(): void {
    this.close(false);
    if (this.#held) removeFile(`${this.path}.lock`);
    this.#held = false;
    LockFile.#locks.delete(this);
  }

  /** Rolls back unless committed. */
  [Symbol.dispose](): void {
    this.rollback();
  }
}

/** The words of the platform for an error. */
export function reason(error: unknown): string {
  const code = (error as { code?: string } | null)?.code;
  switch (code) {
    case "ENOENT":
      return "No such file or directory";
    case "ENOTDIR":
      return "Not a directory";
    case "EISDIR":
      return "Is a directory";
    case "EACCES":
      return "Permission denied";
    case "EEXIST":
      return "File exists";
    case "ENOTEMPTY":
      return "Directory not empty";
    case "ENAMETOOLONG":
      return "File name too long";
    case "ELOOP":
      return "Too many levels of symbolic links";
    case "ENOSPC":
      return "No space left on device";
    case "EXDEV":
      return "Invalid cross-device link";
    default:
      return error instanceof Error ? error.message.replace(/ \(os error.*$/, "") : String(error);
  }
}
