/**
 * Transactions, which compare and swap several refs at once.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { directoriesAbove, lstat, removeEmptyDirectories } from "../_files.ts";
import { GitError } from "../errors.ts";
import { type LockFile, reason } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isRefName, isSafeRefName, MAX_SYMREF_DEPTH } from "./ref_name.ts";
import type { FileRefStore, RefLock, RefUpdate, RefValue } from "./ref_store.ts";

interface Locked {
  update: RefUpdate;
  /** The ref that is written. */
  name: ByteString;
  /** Names for the error messages: what the caller asked for. */
  original: ByteString;
  lock: RefLock | undefined;
  before: ObjectId | undefined;
  /** Whether the ref that is written is a symbolic one so far. */
  symbolic: boolean;
  /** Symbolic refs between the caller's name and `name`; their logs are written too. */
  via: ByteString[];
  remove: boolean;
  write: boolean;
}

/** A prepared set of ref updates. */
export class RefTransaction {
  readonly #store: FileRefStore;
  readonly #updates: readonly RefUpdate[];
  #locked: Locked[] = [];
  /** The locks of the symbolic refs whose logs the updates add to. */
  #linkLocks: RefLock[] = [];
  #packedLock: LockFile | undefined;
  #prepared = false;

  /** Collects updates; nothing is locked yet. */
  constructor(store: FileRefStore, updates: readonly RefUpdate[]) {
    this.#store = store;
    this.#updates = updates;
  }

  #lines(): ByteString {
    const zero = this.#store.algorithm.zero;
    return this.#updates.map((update) =>
      `${update.oldId ?? zero} ${update.newId ?? zero} ${update.name}\n`
    ).join("");
  }

  /** Locks and compares every ref. Throws `GitError`; call {@linkcode abort} then. */
  prepare(): void {
    const store = this.#store;
    const zero = store.algorithm.zero;
    const seen = new Map<ByteString, Locked>();
    const names = new Set<ByteString>();
    for (const update of this.#updates) {
      if (
        update.newId !== undefined && update.newId !== zero
          ? !isRefName(update.name, { oneLevel: true })
          : !isRefName(update.name, { oneLevel: true }) && !isSafeRefName(update.name)
      ) throw new GitError("invalid", `'${update.name}' is not allowed as the name of a ref`);
      if (names.has(update.name)) {
        throw new GitError("conflict", `A transaction may change '${update.name}' only once`);
      }
      names.add(update.name);
    }
    this.#refuseNested([...names]);

    let headTarget: ByteString | undefined;
    try {
      const head = store.read("HEAD");
      if (head?.kind === "symbolic") headTarget = head.target;
    } catch { /* A broken HEAD follows nothing. */ }
    for (const update of [...this.#updates].sort((a, b) => (a.name < b.name ? -1 : 1))) {
      let name = update.name;
      const via: ByteString[] = [];
      if (!update.noDeref) {
        for (let depth = 0; depth < MAX_SYMREF_DEPTH; depth++) {
          let value: RefValue | undefined;
          try {
            value = store.read(name);
          } catch {
            // Overwriting or deleting a broken ref is the way to repair it.
            if (update.newId !== undefined && update.oldId === undefined) break;
            throw new GitError(
              "conflict",
              `cannot lock ref '${update.name}': '${name}' is damaged`,
            );
          }
          if (value?.kind !== "symbolic") break;
          if (!isRefName(value.target, { oneLevel: true })) {
            throw new GitError(
              "conflict",
              `cannot lock ref '${update.name}': '${update.name}' is damaged`,
            );
          }
          via.push(name);
          name = value.target;
          if (depth + 1 === MAX_SYMREF_DEPTH) {
            throw new GitError(
              "conflict",
              `cannot lock ref '${update.name}': its symbolic refs are nested too deeply`,
            );
          }
        }
      }
      if (seen.has(name)) {
        throw new GitError(
          "conflict",
          name === update.name
            ? `A transaction may change '${name}' only once, and '${seen.get(name)!.original}' ` +
              "points to it"
            : `A transaction may change '${name}' only once, and '${update.name}' points to it`,
        );
      }
      const remove = update.newId === zero;
      const write = update.newId !== undefined && !remove;
      const locked: Locked = {
        update,
        name,
        original: update.name,
        lock: undefined,
        before: undefined,
        symbolic: false,
        via,
        remove,
        write,
      };
      seen.set(name, locked);
      this.#locked.push(locked);
      this.#lock(locked);
      if (
        via.length === 0 && name === headTarget && update.name !== "HEAD" && !update.skipReflog
      ) {
        if (names.has("HEAD")) {
          throw new GitError(
            "conflict",
            `A transaction may change HEAD only once, and it points to '${name}'`,
          );
        }
        via.push("HEAD");
      }
      this.#lockLinks(locked);
    }
    if (this.#locked.some((locked) => locked.remove)) {
      const path = `${store.commonDir}/packed-refs.new`;
      if (lstat(path) !== undefined) {
        throw new GitError("locked", `Cannot create ${path}: it already exists`);
      }
    }
    if (this.#locked.some((locked) => locked.remove && store.isPacked(locked.name))) {
      try {
        this.#packedLock = store.lockPacked();
      } catch (error) {
        throw new GitError("locked", `${(error as Error).message}`);
      }
    }
    store.options.hook?.("prepared", this.#lines());
    this.#prepared = true;
  }

  /** Refuses `x` beside `x/y`, even if one is deleted: the lock of `x/y` needs `x` as a directory. */
  #refuseNested(names: readonly ByteString[]): void {
    const store = this.#store;
    const all = new Set(names);
    for (const below of names) {
      const above = directoriesAbove(below).find((name) => all.has(name));
      if (above === undefined) continue;

      const pair = names.filter((name) => name === above || name === below);
      const missing = pair.find((name) => !store.exists(name));
      if (missing === undefined) continue;

      const other = missing === above ? below : above;
      const problem = store.exists(other)
        ? `'${other}' is in the way of '${missing}'`
        : `'${missing}' and '${other}' cannot both be refs`;
      throw new GitError("conflict", `cannot lock ref '${missing}': ${problem}`);
    }
  }

  #lockLinks({ via }: Locked): void {
    for (const link of via) {
      try {
        this.#linkLocks.push(this.#store.lockRef(link));
      } catch (error) {
        if (!(error instanceof GitError)) throw error;
        throw new GitError("conflict", `cannot lock ref '${link}': ${error.message}`);
      }
    }
  }

  #lock(locked: Locked): void {
    const store = this.#store;
    const zero = store.algorithm.zero;
    const { update, name, original } = locked;
    const cannot = (text: string): GitError =>
      new GitError("conflict", `cannot lock ref '${original}': ${text}`);
    const path = store.path(name);
    // A file where a directory is needed is named as the ref it is.
    const creating = locked.write && !store.exists(name);
    if (creating) {
      const inTheWay = store.conflict(name);
      if (inTheWay !== undefined) throw cannot(`'${inTheWay}' is in the way of '${name}'`);
      for (const other of this.#locked) {
        if (other === locked) continue;
        if (other.name.startsWith(`${name}/`) || name.startsWith(`${other.name}/`)) {
          throw cannot(`'${other.name}' and '${name}' cannot both be refs`);
        }
      }
    }
    try {
      locked.lock = store.lockRef(name);
    } catch (error) {
      if (update.oldId !== undefined && update.oldId !== zero && !store.exists(name)) {
        throw cannot(`'${name}' does not exist`);
      }
      if (error instanceof GitError) throw cannot(error.message);
      throw cannot(`Cannot create '${path}.lock': ${reason(error)}`);
    }

    let before: ObjectId | undefined;
    try {
      const value = update.noDeref ? store.read(name) : undefined;
      locked.symbolic = value?.kind === "symbolic";
      before = value?.kind === "symbolic" ? store.id(value.target) : store.resolve(name)?.id;
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      if (update.oldId !== undefined) {
        throw cannot(`'${name}' is damaged`);
      }
    }
    locked.before = before;

    if (update.oldId !== undefined && (before ?? zero) !== update.oldId) {
      if (update.oldId === zero) throw cannot("it exists, but should not");
      if (before === undefined) {
        throw cannot(
          store.exists(name)
            ? `it should point to ${update.oldId}, but does not exist`
            : `'${name}' does not exist`,
        );
      }
      throw cannot(`it points to ${before}, not to ${update.oldId}`);
    }
    if (locked.write) {
      const id = update.newId!;
      if (store.options.hasObject !== undefined && !store.options.hasObject(id)) {
        throw new GitError(
          "invalid",
          `Cannot point '${original}' to ${id}: the object is missing`,
        );
      }
      if (
        (name.startsWith("refs/heads/") || name === "HEAD") &&
        store.options.isCommit !== undefined &&
        !store.options.isCommit(id)
      ) {
        throw new GitError(
          "invalid",
          `Cannot point '${original}' to ${id}: a branch must point to a commit`,
        );
      }
      if (lstat(path)?.isDirectory && !removeEmptyDirectories(path)) {
        throw cannot(`the folder '${path}' is in the way, and has files`);
      }
      locked.lock.prepare({ kind: "id", id });
    } else locked.lock.prepare(undefined);
  }

  /** Writes what was prepared. */
  commit(): void {
    const store = this.#store;
    const zero = store.algorithm.zero;
    for (const locked of this.#locked) {
      if (!locked.write) continue;
      const { update, name } = locked;
      const id = update.newId!;
      const before = locked.before ?? zero;
      const changes = locked.before !== id || locked.symbolic;
      if (!update.skipReflog) {
        if (changes) store.appendLog(name, before, id, update.message ?? "", update.createReflog);
        for (const link of locked.via) {
          store.appendLog(link, before, id, update.message ?? "", false);
        }
      }
      if (changes) locked.lock!.commit();
    }
    const removed = this.#locked.filter((locked) => locked.remove);
    if (removed.length > 0) {
      if (this.#packedLock !== undefined) {
        store.rewritePacked((map) => {
          for (const { name } of removed) map.delete(name);
          return true;
        }, this.#packedLock);
        this.#packedLock = undefined;
      }
      for (const locked of removed) {
        locked.lock!.commit();
        for (const link of locked.via) {
          if (link === "HEAD" && locked.before !== undefined) {
            store.appendLog(link, locked.before, zero, locked.update.message ?? "");
          }
        }
        if (!locked.update.skipReflog) store.deleteLog(locked.name);
      }
    }
    this.#release();
    for (const { name } of removed) store.removeEmptyAbove(name);
    if (this.#prepared) store.options.hook?.("committed", this.#lines());
  }

  #release(): void {
    for (const locked of this.#locked) {
      locked.lock?.[Symbol.dispose]();
      locked.lock = undefined;
    }
    for (const lock of this.#linkLocks.splice(0)) lock[Symbol.dispose]();
    this.#packedLock?.rollback();
    this.#packedLock = undefined;
  }

  /** Gives everything up. */
  abort(): void {
    this.#release();
    for (const locked of this.#locked) if (!locked.remove) this.#cleanLocked(locked.name);
    try {
      this.#store.options.hook?.("aborted", this.#lines());
    } catch { /* The answer of the hook is not asked for. */ }
  }

  #cleanLocked(name: ByteString): void {
    if (!this.#store.exists(name)) this.#store.removeEmptyAbove(name);
  }
}
