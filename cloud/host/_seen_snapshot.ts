/**
 * The description of a container's `dump.rdb` as it was last seen, by which a start tells a file that somebody has
 * put there from one that has come back with all the data.
 *
 * `ID.snapshot.json` is `{ "version": 1, "digests": [SHA-256, …], "modifiedMs": TIME, "identity": TEXT,
 * "fileIdentity": TEXT, "markStamp": TEXT, "name": TEXT, "isOwn": BOOLEAN }`. It has two digests while the file is
 * being replaced. `identity` is that of the server's folder. `fileIdentity`, `markStamp` and `name`
 * may be missing.
 *
 * The folder `ID.snapshot.marks` has one empty file, which is named after the digest. `markStamp` has its identity
 * and its times, one of which any copy over it changes. `cp` adds the empty file `copied-DIGEST`.
 */
import { createHash } from "node:crypto";
import { existsSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { identityOf } from "../stack/checkout.ts";
import { readSaved } from "../stack/read_saved.ts";

const VERSION = 1;
/** Short, since Windows allows 260 characters in a path. */
const MARK_DIGITS = 12;

export interface Seen {
  readonly digests: readonly string[];
  readonly modifiedMs?: number;
  readonly identity?: string | undefined;
  readonly fileIdentity?: string | undefined;
  readonly markStamp?: string | undefined;
  /** The file's name, for commands that have no container to ask. */
  readonly name?: string;
  /** Whether it may be overwritten: the server has written it, or has loaded a copy that was made for it. */
  readonly isOwn: boolean;
}

/**
 * The change to the file since it was seen:
 *
 * - `none`: nothing, or it has been copied along with the server's data;
 * - `time`: it has been touched, or written over with the same bytes;
 * - `replaced`: another file has taken its place, even if that has the same bytes;
 * - `left over`: a backup without the file has been copied over the server's data, so the file is of another time.
 */
export type Change = "none" | "time" | "replaced" | "left over";

export function digestOf(bytes: Uint8Array): string {
  return createHash("sha256").update(bytes).digest("hex");
}

function stampOf(path: string): string | undefined {
  const info = statSync(path, { throwIfNoEntry: false });
  // Deno has the time of the last change of status only in seconds.
  return info &&
    `${identityOf(path)} ${Math.floor(info.mtimeMs)} ${Math.floor(info.ctimeMs / 1_000)}`;
}

function descriptionOf(serverFolder: string, home: string): string {
  return join(home, `${basename(serverFolder)}.snapshot.json`);
}

/** @param home The folder with the description. */
export function readSeen(serverFolder: string, home: string): Seen | undefined {
  const seen = readSaved<Seen>(descriptionOf(serverFolder, home), VERSION);
  return Array.isArray(seen?.digests) ? seen : undefined;
}

/** @param home The folder with the description. */
export function marksOf(serverFolder: string, home: string): string {
  return join(home, `${basename(serverFolder)}.snapshot.marks`);
}

function copyMarkOf(marks: string, bytes: Uint8Array): string {
  return join(marks, `copied-${digestOf(bytes).slice(0, MARK_DIGITS)}`);
}

/** Notes that `cp` has written a file with these bytes. The note lasts until the file is next described. */
export function noteCopy(marks: string, bytes: Uint8Array): void {
  makePrivateFolder(marks);
  writeFileSync(copyMarkOf(marks, bytes), "");
}

export class SeenSnapshot {
  readonly #file: string;
  readonly #serverFolder: string;
  readonly #path: string;
  readonly #marks: string;

  /** @param home The folder for the description. */
  constructor(file: string, serverFolder: string, home: string) {
    this.#file = file;
    this.#serverFolder = serverFolder;
    this.#path = descriptionOf(serverFolder, home);
    this.#marks = marksOf(serverFolder, home);
  }

  read(): Seen | undefined {
    return readSeen(this.#serverFolder, dirname(this.#path));
  }

  /** Forgets the marks, and writes a description. */
  write(seen: Seen): void {
    rmSync(this.#marks, { recursive: true, force: true });
    this.#save(seen);
  }

  /** Describes the file, which has these bytes. */
  note(bytes: Uint8Array, isOwn: boolean): void {
    const digest = digestOf(bytes);
    rmSync(this.#marks, { recursive: true, force: true });
    makePrivateFolder(this.#marks);
    writeFileSync(this.#markOf(digest), "");

    this.#save({
      digests: [digest],
      modifiedMs: statSync(this.#file).mtimeMs,
      identity: identityOf(this.#serverFolder),
      fileIdentity: identityOf(this.#file),
      markStamp: stampOf(this.#markOf(digest)),
      name: basename(this.#file),
      isOwn,
    });
  }

  /** Compares the file, which has these bytes, with its description. */
  changeSince(seen: Seen, bytes: Uint8Array): Change {
    const digest = digestOf(bytes);
    const mark = this.#markOf(digest);
    if (!seen.digests.includes(digest)) return existsSync(mark) ? "left over" : "replaced";

    const isInPlace = seen.identity !== undefined &&
      seen.identity === identityOf(this.#serverFolder);
    const isCopiedBack = seen.markStamp !== undefined && seen.markStamp !== stampOf(mark);
    if (!isInPlace || isCopiedBack || seen.modifiedMs === statSync(this.#file).mtimeMs) {
      return "none";
    }

    const identity = identityOf(this.#file);
    return identity === (seen.fileIdentity ?? identity) ? "time" : "replaced";
  }

  /** Tells whether `cp` has written the file, which has these bytes. */
  isCopy(bytes: Uint8Array): boolean {
    return existsSync(copyMarkOf(this.#marks, bytes));
  }

  #markOf(digest: string): string {
    return join(this.#marks, digest.slice(0, MARK_DIGITS));
  }

  #save(seen: Seen): void {
    replaceContents(this.#path, JSON.stringify({ version: VERSION, ...seen }));
  }
}
