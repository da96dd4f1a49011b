/**
 * Refs stored as files: loose refs, symbolic refs and reflogs, on top of `packed-refs`.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { type ByteString, trimSpace } from "../_bytes.ts";
import {
  directoryName,
  listDirectory,
  lstat,
  makeDirectories,
  readTextIfAny,
  removeEmptyDirectories,
  removeEmptyDirectory,
  removeFile,
  stat,
  writeFile,
} from "../_files.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { LockFile, reason } from "../lock_file.ts";
import type { HashAlgorithm, ObjectId } from "../objects/hash_algorithm.ts";
import {
  formatPackedRefs,
  type PackedRef,
  parsePackedRefs,
  writePackedRefs,
} from "./packed_refs.ts";
import { isAddressable, isPrivateRef, isRefName } from "./ref_name.ts";
import { RefTransaction } from "./ref_transaction.ts";
import { formatReflog, parseReflog, type ReflogEntry } from "./reflog.ts";
import { deadEnd, trailFrom } from "./ref_trail.ts";
import { parseRefText, readRefText } from "./loose_ref.ts";
import { transferRef } from "./ref_transfer.ts";

/**
 * The value of a ref, without following symbolic refs.
 *
 * @category Repositories
 */
export type RefValue =
  | { readonly kind: "id"; readonly id: ObjectId }
  | { readonly kind: "symbolic"; readonly target: ByteString };

/**
 * A ref after following symbolic ones.
 *
 * @category Repositories
 */
export interface ResolvedRef {
  /** The name that was asked for. */
  readonly name: ByteString;
  /** The ref at the end of the chain. */
  readonly target: ByteString;
  /** The object that it points at; `undefined` for an unborn branch. */
  readonly id: ObjectId | undefined;
  /** Whether any link was symbolic. */
  readonly symbolic: boolean;
}

/**
 * One entry of a listing.
 *
 * @category Repositories
 */
export interface RefEntry {
  /** Full name. */
  readonly name: ByteString;
  /** The object that it points at, or the zero id when broken. */
  readonly id: ObjectId;
  /** Target of a symbolic ref. */
  readonly symbolic?: ByteString;
  /** The file does not hold a ref, or a symbolic ref points nowhere. */
  readonly broken?: boolean;
  /** The peeled id from `packed-refs`, when recorded. */
  readonly peeled?: ObjectId;
}

/**
 * One change in a transaction.
 *
 * @category Repositories
 */
export interface RefUpdate {
  /** The ref. */
  name: ByteString;
  /** New value: an id, or `undefined` to verify only. The zero id deletes. */
  newId?: ObjectId | undefined;
  /** Required old value; the zero id means "must not exist". `undefined` means any. */
  oldId?: ObjectId | undefined;
  /** Do not follow a symbolic ref. */
  noDeref?: boolean;
  /** Reflog message; empty for none. */
  message?: ByteString;
  /** Write a reflog even where the configuration would not. */
  createReflog?: boolean;
  /** Leave the reflog alone. */
  skipReflog?: boolean;
}

/**
 * How a {@linkcode FileRefStore} behaves.
 *
 * @category Repositories
 */
export interface RefStoreOptions {
  /**
   * Which refs get a reflog: none (`"false"`), `HEAD`, branches, remote-tracking refs and notes
   * (`"true"`), or all (`"always"`).
   *
   * @default {"true"}
   */
  logAllRefUpdates?: "false" | "true" | "always";
  /** The line `Name <mail> seconds zone` for reflogs. @default {"unknown <unknown> 0 +0000"} */
  who?: () => ByteString;
  /**
   * Whether an object exists; when given, ids are checked before they are written.
   *
   * @default {not checked}
   */
  hasObject?: (id: ObjectId) => boolean;
  /** Whether an object is a commit; branches accept nothing else. @default {not checked} */
  isCommit?: (id: ObjectId) => boolean;
  /**
   * Called at each stage of a transaction, like the hook `reference-transaction`. Throwing at
   * `"prepared"` aborts the transaction.
   *
   * @default {none}
   */
  hook?: (state: "prepared" | "committed" | "aborted", lines: ByteString) => void;
  /** Follow a tag to what it names, for `packed-refs`. @default {none} */
  peel?: (id: ObjectId) => ObjectId | undefined;
  /** Flush to disk. Default true. */
  fsync?: boolean;
  /** Refuse transactions, since the objects of a push may still be discarded. Default false. */
  isQuarantined?: boolean;
  /** How long to wait for a lock, milliseconds. Default 100. */
  lockTimeoutMs?: number;
  /** How long to wait for `packed-refs.lock`, milliseconds. Default 1000. */
  packedTimeoutMs?: number;
}

/** The content of `packed-refs`, with the stat data that it was read at. */
interface Packed {
  stamp: string;
  map: Map<ByteString, PackedRef>;
  sorted: ByteString[];
}

/**
 * The lock of one ref; disposing of it gives it up.
 *
 * @category Repositories
 */
export interface RefLock extends Disposable {
  /** Makes the next value ready. */
  prepare(value: RefValue | undefined): void;
  /** Puts that value into place, or removes the ref if there is none. */
  commit(): void;
}

/**
 * Refs as files below a Git directory.
 *
 * @see {@linkcode Repository} for an example.
 *
 * @category Repositories
 */
export class FileRefStore {
  /** The directory of this worktree's refs. */
  readonly gitDir: ByteString;
  /** The directory shared by all worktrees. */
  readonly commonDir: ByteString;
  /** The hash of the repository. */
  readonly algorithm: HashAlgorithm;
  /** The options that it was opened with. */
  readonly options: RefStoreOptions;
  #packed: Packed | undefined;

  /** Opens the refs of a Git directory. */
  constructor(
    gitDir: ByteString,
    commonDir: ByteString,
    algorithm: HashAlgorithm,
    options: RefStoreOptions = {},
  ) {
    this.gitDir = gitDir;
    this.commonDir = commonDir;
    this.algorithm = algorithm;
    this.options = options;
  }

  /** The file of a ref. */
  path(name: ByteString): ByteString {
    if (name.startsWith("main-worktree/")) return `${this.commonDir}/${name.slice(14)}`;
    if (name.startsWith("worktrees/")) return `${this.commonDir}/${name}`;
    return `${isPrivateRef(name) ? this.gitDir : this.commonDir}/${name}`;
  }

  /** The file of a reflog. */
  logPath(name: ByteString): ByteString {
    if (name.startsWith("main-worktree/")) return `${this.commonDir}/logs/${name.slice(14)}`;
    if (name.startsWith("worktrees/")) {
      const rest = name.indexOf("/", 10);
      return `${this.commonDir}/${name.slice(0, rest)}/logs/${name.slice(rest + 1)}`;
    }
    return `${isPrivateRef(name) ? this.gitDir : this.commonDir}/logs/${name}`;
  }

  /** Locks a ref. Throws `GitError` ("locked"). */
  lockRef(name: ByteString): RefLock {
    const lock = LockFile.takeIn(this.path(name), this.options.lockTimeoutMs ?? 100);
    const { fsync = true } = this.options;
    let removes = true;
    return {
      prepare(value) {
        removes = value === undefined;
        if (value) lock.write(value.kind === "id" ? `${value.id}\n` : `ref: ${value.target}\n`);
        lock.close(fsync && !removes);
      },
      commit: () => removes ? void removeFile(lock.path) : lock.commit(fsync),
      [Symbol.dispose]: () => lock.rollback(),
    };
  }

  /** Forgets what was read of `packed-refs`. */
  invalidate(): void {
    this.#packed = undefined;
  }

  #packedRefs(): Packed {
    const path = `${this.commonDir}/packed-refs`;
    const info = stat(path);
    const stamp = info === undefined
      ? "none"
      : `${info.mtime?.getTime()}:${info.ctime?.getTime()}:${info.size}:${info.ino}`;
    if (this.#packed?.stamp === stamp) return this.#packed;
    const text = info === undefined ? "" : readTextIfAny(path) ?? "";
    const map = parsePackedRefs(text, this.algorithm.hexSize, path);
    return this.#packed = { stamp, map, sorted: [...map.keys()].sort() };
  }

  /** Reads a ref; `undefined` when there is none. Throws "corrupt" when its file is not a ref. */
  read(name: ByteString): RefValue | undefined {
    const text = readRefText(this.path(name)) ?? this.#packedRefs().map.get(name)?.id;
    if (text === undefined) return undefined;

    const value = parseRefText(text, this.algorithm.hexSize);
    if (value === undefined) throw new GitError("corrupt", `The ref '${name}' is damaged`);
    return value;
  }

  /**
   * Follows a ref to an id. `undefined` when it does not exist (an unborn branch that `HEAD` names
   * is returned with no id). Throws "corrupt" when broken or too deep.
   */
  resolve(name: ByteString): ResolvedRef | undefined {
    if (!isAddressable(name)) return undefined;

    const trail = trailFrom(this, name);
    const { value, end: target, links } = trail;
    if (value instanceof GitError) throw value;
    if (value?.kind === "symbolic") throw new GitError("corrupt", deadEnd(trail));

    const symbolic = links.length > 0;
    return value || symbolic ? { name, target, id: value?.id, symbolic } : undefined;
  }

  /** The id of a ref, or `undefined` when missing, unborn or broken. */
  id(name: ByteString): ObjectId | undefined {
    return unlessFailing(() => this.resolve(name)?.id);
  }

  /** Whether a ref exists (a broken file counts). */
  exists(name: ByteString): boolean {
    try {
      return this.read(name) !== undefined;
    } catch (error) {
      throwIfDenial(error);
      return true;
    }
  }

  /** All refs whose full name starts with `prefix`, sorted; broken ones are marked. */
  list(prefix: ByteString = "refs/"): RefEntry[] {
    const names = new Set<ByteString>();
    const directory = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const walk = (base: ByteString, at: ByteString): void => {
      for (const entry of listDirectory(`${base}/${at}`)) {
        const name = at + entry.name;
        if (entry.name.startsWith(".") || entry.name.endsWith(".lock")) continue;
        if (entry.isDirectory || (entry.isSymlink && stat(`${base}/${name}`)?.isDirectory)) {
          if (base === this.commonDir && base !== this.gitDir && isPrivateRef(`${name}/`)) {
            continue;
          }
          if (`${name}/`.startsWith(prefix) || prefix.startsWith(`${name}/`)) {
            walk(base, `${name}/`);
          }
        } else if (name.startsWith(prefix)) {
          names.add(name);
        }
      }
    };
    const start = directory === "" ? "refs/" : directory;
    walk(this.commonDir, start);
    if (this.gitDir !== this.commonDir) {
      for (const own of ["refs/bisect/", "refs/worktree/", "refs/rewritten/"]) {
        if (own.startsWith(start) || start.startsWith(own)) {
          walk(this.gitDir, start.length > own.length ? start : own);
        }
      }
    }
    const packed = this.#packedRefs();
    const loose = new Set(names);
    for (const name of packed.sorted) if (name.startsWith(prefix)) names.add(name);
    const out: RefEntry[] = [];
    for (const name of [...names].sort()) {
      let entry: RefEntry;
      if (!loose.has(name)) {
        // No file was there a moment ago, and to look for it again takes longer than all the rest.
        entry = { name, ...packed.map.get(name)! };
        out.push(isRefName(name) ? entry : { ...entry, broken: true });
        continue;
      }
      try {
        const value = this.read(name);
        if (value === undefined) continue;
        if (value.kind === "symbolic") {
          const resolved = this.resolve(name);
          entry = resolved?.id === undefined
            ? { name, id: this.algorithm.zero, symbolic: value.target, broken: true }
            : { name, id: resolved.id, symbolic: resolved.target };
        } else {
          const known = packed.map.get(name);
          entry = known?.peeled !== undefined && known.id === value.id
            ? { name, id: value.id, peeled: known.peeled }
            : { name, id: value.id };
        }
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        entry = { name, id: this.algorithm.zero, broken: true };
      }
      out.push(isRefName(name) ? entry : { ...entry, broken: true });
    }
    return out;
  }

  /** A ref that is in the way of `name` as file or directory, other than those in `except`. */
  conflict(name: ByteString, except: ReadonlySet<ByteString> = new Set()): ByteString | undefined {
    const folders = Array.from(name.matchAll(/(?<!^refs)\//g), ({ index }) => name.slice(0, index));
    const packed = this.#packedRefs().map;
    const rivals = [
      ...this.list(`${name}/`).map((entry) => entry.name),
      ...folders.filter((path) =>
        packed.has(path) || lstat(this.path(path))?.isDirectory === false
      ),
    ];
    return rivals.filter((rival) => !except.has(rival)).sort()[0];
  }

  /** Entries of a reflog, oldest first; `undefined` when there is none. */
  readLog(name: ByteString): ReflogEntry[] | undefined {
    const info = stat(this.logPath(name));
    if (info === undefined || info.isDirectory) return undefined;
    const text = readTextIfAny(this.logPath(name));
    return text === undefined ? undefined : parseReflog(text, this.algorithm.hexSize);
  }

  /** Whether a reflog exists. */
  hasLog(name: ByteString): boolean {
    return stat(this.logPath(name))?.isFile ?? false;
  }

  /** Names of all reflogs. */
  logNames(): ByteString[] {
    const out = new Set<ByteString>();
    const walk = (base: ByteString, at: ByteString): void => {
      for (const entry of listDirectory(`${base}/logs/${at}`)) {
        if (entry.isDirectory) walk(base, `${at}${entry.name}/`);
        else if (!entry.name.endsWith(".lock")) out.add(at + entry.name);
      }
    };
    walk(this.commonDir, "");
    if (this.gitDir !== this.commonDir) {
      out.delete("HEAD");
      walk(this.gitDir, "");
    }
    return [...out].sort();
  }

  #shouldLog(name: ByteString): boolean {
    const mode = this.options.logAllRefUpdates ?? "true";
    if (mode === "always") return true;
    return mode === "true" &&
      (name === "HEAD" || name.startsWith("refs/heads/") || name.startsWith("refs/remotes/") ||
        name.startsWith("refs/notes/"));
  }

  /** Appends to a reflog if it exists or should. */
  appendLog(
    name: ByteString,
    oldId: ObjectId,
    newId: ObjectId,
    message: ByteString,
    create = false,
  ): void {
    if (!create && !this.#shouldLog(name) && !this.hasLog(name)) return;
    const text = trimSpace(message.replace(/[ \t\n\r]+/g, " "));
    const who = this.options.who?.() ?? "unknown <unknown> 0 +0000";
    this.addToLog(name, [{ oldId, newId, who, message: text }]);
  }

  /** Appends entries to a reflog, which is made if need be. */
  protected addToLog(name: ByteString, entries: readonly ReflogEntry[]): void {
    appendToLogFile(this.logPath(name), formatReflog(entries));
  }

  /** Replaces the entries of a reflog. */
  writeLog(name: ByteString, entries: readonly ReflogEntry[], options: {
    /**
     * Puts a tab before an empty message too, as Git does when it expires entries.
     *
     * @default {false}
     */
    alwaysTab?: boolean;
  } = {}): void {
    this.createLog(name);
    using lock = LockFile.take(this.logPath(name), this.options.lockTimeoutMs ?? 100);
    lock.write(formatReflog(entries, options.alwaysTab));
    lock.commit(this.options.fsync !== false);
  }

  /** Makes an empty reflog. */
  createLog(name: ByteString): void {
    if (!this.hasLog(name)) this.addToLog(name, []);
  }

  /** Removes a reflog and the directories it leaves empty. */
  deleteLog(name: ByteString): void {
    const path = this.logPath(name);
    if (removeFile(path)) this.#removeEmptyAbove(path, name);
  }

  #removeEmptyAbove(path: ByteString, name: ByteString): void {
    // Leave refs/heads and the like alone.
    let parts = name.split("/").length - 1;
    let directory = directoryName(path);
    while (parts > 2) {
      // The entry at this path may be a ref.
      if (!removeEmptyDirectory(directory)) return;
      directory = directoryName(directory);
      parts--;
    }
  }

  /**
   * Points a symbolic ref at another ref; the reflog gets `message` if given. Throws `GitError`:
   * "invalid" for bad names, "locked" when another process holds the ref, "conflict" when a directory
   * is in its place.
   */
  setSymbolic(name: ByteString, target: ByteString, message?: ByteString): void {
    for (const one of [name, target]) {
      if (!isAddressable(one)) {
        throw new GitError("invalid", `'${one}' is not allowed as the name of a ref`);
      }
    }
    const before = this.id(name);
    const after = message === undefined ? undefined : this.id(target);
    const path = this.path(name);
    if (lstat(path)?.isDirectory && !removeEmptyDirectories(path)) {
      throw new GitError(
        "conflict",
        `cannot lock ref '${name}': the folder '${path}' is in the way, and has files`,
      );
    }
    using lock = this.lockRef(name);
    lock.prepare({ kind: "symbolic", target });
    lock.commit();
    if (message !== undefined && after !== undefined) {
      this.appendLog(name, before ?? this.algorithm.zero, after, message);
    }
  }

  /**
   * Makes all updates or none: every ref is locked and compared first.
   *
   * Throws `GitError`: "conflict" when an old value differs or a name is in the way, "locked",
   * "invalid" for bad names or missing objects.
   */
  transaction(updates: readonly RefUpdate[]): void {
    const transaction = new RefTransaction(this, updates);
    try {
      transaction.prepare();
    } catch (error) {
      transaction.abort();
      throw error;
    }
    transaction.commit();
  }

  /** Updates one ref. */
  update(update: RefUpdate): void {
    this.transaction([update]);
  }

  /**
   * Gives a ref and its reflog another name, or copies both. A ref of the new name is replaced.
   * Throws `GitError`: "not_found", "invalid" for symbolic refs and linked reflogs, "conflict".
   */
  rename(
    from: ByteString,
    to: ByteString,
    message: ByteString,
    options: {
      /** Keeps the old ref. @default {false} */
      copy?: boolean;
    } = {},
  ): void {
    transferRef(this, { from, to, message, vacated: options.copy ? [] : [from, to] });
  }

  /** Removes refs from `packed-refs`, or moves loose ones into it. */
  rewritePacked(
    change: (map: Map<ByteString, { id: ObjectId; peeled?: ObjectId }>) => boolean,
    held?: LockFile,
  ): void {
    const path = `${this.commonDir}/packed-refs`;
    using lock = held ?? this.lockPacked();
    this.invalidate();
    const map = new Map(this.#packedRefs().map);
    if (!change(map)) {
      lock.rollback();
      return;
    }
    const text = formatPackedRefs(map, this.options.peel);
    writePackedRefs(path, text, this.options.fsync !== false);
    this.invalidate();
  }

  /** Takes `packed-refs.lock`. */
  lockPacked(): LockFile {
    return LockFile.take(`${this.commonDir}/packed-refs`, this.options.packedTimeoutMs ?? 1000);
  }

  /** Whether `packed-refs` lists a ref. */
  isPacked(name: ByteString): boolean {
    return this.#packedRefs().map.has(name);
  }

  /** Moves loose refs into `packed-refs`: those already packed and tags, or all. */
  pack(options: {
    /** Packs all refs, and not only tags and those that were packed before. @default {false} */
    all?: boolean;
    /** Deletes the loose files of the packed refs. @default {true} */
    prune?: boolean;
  } = {}): void {
    const { hasObject = () => true, peel } = this.options;
    let moved: RefEntry[] = [];
    this.rewritePacked((packed) => {
      const isChosen = (name: ByteString) =>
        options.all || packed.has(name) || name.startsWith("refs/tags/");
      moved = this.list()
        .filter(({ name }) => isChosen(name) && !isPrivateRef(name) && lstat(this.path(name)))
        .filter(({ id, symbolic, broken }) => symbolic === undefined && !broken && hasObject(id));
      for (const { name, id } of moved) {
        const peeled = peel?.(id) ?? id;
        packed.set(name, peeled === id ? { id } : { id, peeled });
      }
      return true;
    });

    if (options.prune === false) return;
    for (const ref of moved) {
      if (this.#dropDuplicate(ref)) this.#removeEmptyAbove(this.path(ref.name), ref.name);
    }
  }

  /** Removes a loose file that only repeats the packed value, unless it cannot be locked. */
  #dropDuplicate({ name, id }: RefEntry): boolean {
    const path = this.path(name);
    const tryLock = () => {
      try {
        return LockFile.take(path);
      } catch {
        return undefined;
      }
    };

    using lock = tryLock();
    const isDuplicate = lock !== undefined && readTextIfAny(path)?.trim() === id;
    if (isDuplicate) removeFile(path);
    return isDuplicate;
  }

  /** Removes directories that a deleted loose ref left empty. */
  removeEmptyAbove(name: ByteString): void {
    this.#removeEmptyAbove(this.path(name), name);
  }
}

/** Appends to a reflog's file. The place of a new file is prepared first. */
function appendToLogFile(path: ByteString, text: ByteString, retries = 2): void {
  try {
    if (!stat(path)?.isFile) {
      makeDirectories(directoryName(path));
      removeEmptyDirectories(path);
    }
    writeFile(path, text, { append: true });
  } catch (error) {
    throwIfDenial(error);
    // A process that deletes a neighbouring ref may have tidied the new folder away.
    const lostFolder = error instanceof Deno.errors.NotFound;
    if (lostFolder && retries > 0) return appendToLogFile(path, text, retries - 1);
    throw new GitError("io", `Cannot add to the reflog '${path}': ${reason(error)}`);
  }
}
