/**
 * A container's files: its mounts, a `/tmp` in memory, `/dev/null` and the kernel's table of sockets.
 * A program that runs on this machine has the machine's files instead.
 */
import * as fs from "node:fs";
import { dirname as hostDirname, posix, resolve } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { Failure } from "./errors.ts";
import { Collector, Output } from "./_io.ts";
import { decode, encode } from "./_text.ts";
import type { Filesystem } from "./guest.ts";

const MAX_LINKS = 40;
const PIECE_BYTES = 262_144;
const NULL_DEVICE = "/dev/null";
const SOCKET_TABLES = ["/proc/net/tcp", "/proc/net/tcp6"];
const REASONS: Readonly<Record<string, string>> = {
  EACCES: "Permission denied",
  EEXIST: "File exists",
  EISDIR: "Is a directory",
  ELOOP: "Too many levels of symbolic links",
  ENOENT: "No such file or directory",
  ENOSPC: "No space left on device",
  ENOTDIR: "Not a directory",
  EROFS: "Read-only file system",
};

export class FileError extends Failure {
  /** The C library's text. */
  readonly reason: string;

  constructor(path: string, code: string) {
    super(`${path}: ${REASONS[code] ?? code}`);
    this.reason = REASONS[code] ?? code;
  }
}

export interface FileInfo {
  readonly isDirectory: boolean;
  readonly isExecutable: boolean;
  readonly sizeBytes: number;
}

const DIRECTORY: FileInfo = { isDirectory: true, isExecutable: true, sizeBytes: 4096 };

/** Formats listening sockets as proc(5) does. */
function socketTable(ports: readonly number[], addressDigits: number): string {
  const any = "0".repeat(addressDigits);
  const rows = ports.map((port, at) => {
    const local = `${any}:${port.toString(16).toUpperCase().padStart(4, "0")}`;
    return `${
      String(at).padStart(4)
    }: ${local} ${any}:0000 0A 00000000:00000000 00:00000000 00000000\n`;
  });
  return `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt\n${
    rows.join("")
  }`;
}

/** Every method throws {@linkcode FileError}. Paths may be relative. */
export class Files {
  readonly #guest: Filesystem & { ports?: readonly number[] };
  /** The files under `/tmp` that no mount covers. `null` is a directory. */
  readonly #memory: Map<string, Collector | null>;
  #isCopyOnWrite = false;

  constructor(
    guest: Filesystem,
    readonly workingDir: string = guest.workingDir || "/",
    memory: Map<string, Collector | null> = new Map(guest.isMachine ? [] : [["/tmp", null]]),
  ) {
    this.#guest = guest;
    this.#memory = memory;
  }

  /** Returns files of which any can be written, but only in memory. */
  static copyOnWrite(guest: Filesystem): Files {
    const files = new Files(guest);
    files.#isCopyOnWrite = true;
    return files;
  }

  /** Returns the text of the files that are in memory. */
  inMemory(): Map<string, string> {
    return new Map(
      [...this.#memory].flatMap(([path, file]) =>
        file ? [[path, decode(file.bytes())] as const] : []
      ),
    );
  }

  /** Returns the paths of the directories that are in memory. */
  foldersInMemory(): string[] {
    return [...this.#memory].filter(([, file]) => file === null).map(([path]) => path);
  }

  /** Puts a file in memory, which hides any other at that path. */
  hold(path: string, text: string): void {
    const file = new Collector();
    file.add(encode(text));
    this.#memory.set(this.absolute(path), file);
  }

  /** Returns the same files, seen from another working directory. */
  from(folder: string): Files {
    const files = new Files(this.#guest, this.absolute(folder), this.#memory);
    files.#isCopyOnWrite = this.#isCopyOnWrite;
    return files;
  }

  absolute(path: string): string {
    // Scripts name the null device on Windows too.
    const isNative = this.#guest.isMachine && path !== NULL_DEVICE;
    return (isNative ? resolve : posix.resolve)(this.workingDir, path);
  }

  /** Returns nothing if there is no such file. */
  stat(path: string): FileInfo | undefined {
    if (path === "") return undefined;
    const { inside, outside } = this.#locate(path);
    const held = this.#held(inside);
    if (held) return { isDirectory: false, isExecutable: false, sizeBytes: held.length };

    if (outside !== undefined && fs.existsSync(outside)) {
      const stats = fs.statSync(outside);
      const isExecutable = (stats.mode & 0o111) !== 0;
      return { isDirectory: stats.isDirectory(), isExecutable, sizeBytes: stats.size };
    }
    const isKnown = this.#memory.has(inside) || this.#namesAbove(inside).length > 0;
    return isKnown ? DIRECTORY : undefined;
  }

  /** Returns the sorted names in a directory, or none if it is not one. */
  list(path: string): string[] {
    if (!this.stat(path)?.isDirectory) return [];
    const { inside, outside } = this.#locate(path);
    const isMounted = outside !== undefined && fs.existsSync(outside);
    const names = isMounted ? this.#attempt(path, () => fs.readdirSync(outside)) : [];
    return [...new Set([...names, ...this.#namesAbove(inside)])].sort();
  }

  read(path: string): Uint8Array {
    const info = this.stat(path);
    if (info?.isDirectory !== false) throw new FileError(path, info ? "EISDIR" : "ENOENT");
    const { inside, outside } = this.#locate(path);
    return this.#held(inside) ?? this.#attempt(path, () => fs.readFileSync(outside!));
  }

  /** Yields a file in pieces. It is open only while one is read, so a reader may stop anywhere. */
  stream(path: string): AsyncIterable<Uint8Array> {
    const { inside, outside } = this.#locate(path);
    const isOnDisk = outside !== undefined && !this.#held(inside) && fs.existsSync(outside) &&
      fs.statSync(outside).isFile();
    if (!isOnDisk) return ReadableStream.from([this.read(path)]);

    const readAt = (position: number) =>
      this.#attempt(path, () => {
        const file = fs.openSync(outside, "r");
        using _file = { [Symbol.dispose]: () => fs.closeSync(file) };
        const bytes = new Uint8Array(PIECE_BYTES);
        return bytes.subarray(0, fs.readSync(file, bytes, 0, PIECE_BYTES, position));
      });
    return (async function* () {
      for (let at = 0, piece; (piece = readAt(at)).length > 0; at += piece.length) yield piece;
    })();
  }

  /** Creates the file, and empties it unless `isAppending`. */
  open(path: string, isAppending = false): Output {
    if (this.absolute(path) === NULL_DEVICE) return new Output(() => {});
    if (this.stat(path)?.isDirectory) throw new FileError(path, "EISDIR");
    const hasFolder = this.#isCopyOnWrite || this.stat(posix.dirname(path)) ||
      this.#locate(path).outside !== undefined;
    if (path === "" || !hasFolder) throw new FileError(path, "ENOENT");

    const { inside, outside } = this.#locateWritable(path);
    if (outside === undefined) {
      const file = new Collector();
      if (isAppending && this.stat(path)) file.add(this.read(path));
      this.#memory.set(inside, file);
      return new Output((bytes) => file.add(bytes));
    }
    this.#attempt(path, () => {
      if (!this.#guest.isMachine) fs.mkdirSync(hostDirname(outside), { recursive: true });
      fs.writeFileSync(outside, "", { flag: isAppending ? "a" : "w" });
    });
    return new Output((bytes) => this.#attempt(path, () => fs.appendFileSync(outside, bytes)));
  }

  /** Creates a directory and its parents. */
  makeDirectory(path: string): void {
    if (this.stat(path)?.isDirectory) return;
    const { inside, outside } = this.#locateWritable(path);
    if (outside === undefined) this.#memory.set(inside, null);
    else this.#attempt(path, () => fs.mkdirSync(outside, { recursive: true }));
  }

  /** Removes a file or a link. */
  remove(path: string): void {
    if (this.stat(path)?.isDirectory) throw new FileError(path, "EISDIR");
    const { inside, outside } = this.#locateWritable(path, false);
    if (outside !== undefined) this.#attempt(path, () => fs.unlinkSync(outside));
    else if (!this.#memory.delete(inside) && !this.stat(path)) throw new FileError(path, "ENOENT");
  }

  /** Returns a path without symbolic links. */
  realPath(path: string): string {
    return this.#locate(path).inside;
  }

  /** Whether a path is below `/tmp`, and neither in a mount nor above one. */
  isTemporary(path: string): boolean {
    const inside = `${this.#locate(path, false).inside}/`;
    const overlaps = (mount: string) => inside.startsWith(`${mount}/`) || mount.startsWith(inside);
    const { isMachine, mountPoints = [] } = this.#guest;
    return !isMachine && /^\/tmp\/./.test(inside) && !mountPoints.some(overlaps);
  }

  /** Removes a temporary directory with all that is in it. */
  removeTree(path: string): void {
    invariant(this.isTemporary(path), "no mounted folder is removed");
    const { inside, outside } = this.#locateWritable(path, false);
    for (const held of this.#memory.keys()) {
      if (`${held}/`.startsWith(`${inside}/`)) this.#memory.delete(held);
    }
    if (outside !== undefined) this.#attempt(path, () => fs.rmSync(outside, { recursive: true }));
  }

  #held(inside: string): Uint8Array | undefined {
    if (inside === NULL_DEVICE) return new Uint8Array();
    if (!SOCKET_TABLES.includes(inside)) return this.#memory.get(inside)?.bytes();
    return encode(socketTable(this.#guest.ports ?? [], inside.endsWith("6") ? 32 : 8));
  }

  /** Returns the names in a directory that lead to mounts and to files in memory. */
  #namesAbove(inside: string): string[] {
    const prefix = inside === "/" ? inside : `${inside}/`;
    return [NULL_DEVICE, ...SOCKET_TABLES, ...this.#memory.keys(), ...this.#guest.mountPoints ?? []]
      .filter((path) => path.startsWith(prefix) && path !== prefix)
      .map((path) => path.slice(prefix.length).split("/")[0]!);
  }

  /** Follows symbolic links within the container, so that none leads to another file of this machine. */
  #locate(path: string, followsLast = true): { inside: string; outside: string | undefined } {
    if (this.#guest.isMachine) return { inside: this.absolute(path), outside: this.absolute(path) };

    // Windows would take a backslash as a separator.
    if (/\0|(?:^|[/\\])\.\.\\|\\\.\.(?:\/|$)/.test(path)) throw new FileError(path, "ENOENT");
    let names = this.absolute(path).split("/");
    let inside = "/";
    for (let links = 0; names.length > 0;) {
      const next = posix.join(inside, names.shift()!);
      const target = names.length > 0 || followsLast ? this.#linkAt(next) : undefined;
      if (target === undefined) {
        inside = next;
        continue;
      }
      if (++links > MAX_LINKS) throw new FileError(path, "ELOOP");
      names = [...posix.resolve(inside, target).split("/"), ...names];
      inside = "/";
    }
    return { inside, outside: this.#guest.pathOf(inside) };
  }

  #linkAt(inside: string): string | undefined {
    const outside = this.#guest.pathOf(inside);
    if (outside === undefined || this.#guest.mountPoints?.includes(inside)) return undefined;
    // The source of a mount may be a link itself, which this machine follows.
    const parent = this.#guest.pathOf(posix.dirname(inside));
    if (parent === undefined || hostDirname(outside) !== parent.replace(/(?<=.)[/\\]$/, "")) {
      return undefined;
    }
    try {
      return fs.readlinkSync(outside);
    } catch {
      // It is missing, or not a link.
      return undefined;
    }
  }

  #locateWritable(
    path: string,
    followsLast = true,
  ): { inside: string; outside: string | undefined } {
    const place = this.#locate(path, followsLast);
    const isInMemory = this.#isCopyOnWrite || this.#memory.get(place.inside);
    if (isInMemory) return { inside: place.inside, outside: undefined };
    const isWritable = place.outside === undefined
      ? place.inside.startsWith("/tmp/")
      : !this.#guest.isReadOnly?.(place.inside);
    if (!isWritable) throw new FileError(path, "EROFS");
    return place;
  }

  #attempt<Result>(path: string, run: () => Result): Result {
    try {
      return run();
    } catch (error) {
      throw new FileError(path, (error as { code?: string }).code ?? "EACCES");
    }
  }
}
