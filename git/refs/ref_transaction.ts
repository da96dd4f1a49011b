/**
 * Transactions, which compare and swap several refs at once.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { ByteString } from "../_bytes.ts";
import { exists, lstat, removeEmptyDirectories } from "../_files.ts";
import { GitError } from "../errors.ts";
import { reason } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { cannotLock, planChanges, type RefChange } from "./ref_plan.ts";
import type { FileRefStore, RefLock, RefUpdate } from "./ref_store.ts";
import { trailFrom } from "./ref_trail.ts";

/** A change, with what its ref holds under the lock. */
interface Observed extends RefChange {
  /** The ID that the ref leads to, or the zero ID. */
  readonly current: ObjectId;
  /** Whether the ref itself already holds the new ID. */
  readonly isSettled: boolean;
}

/** Reads a locked ref, and fails unless it is as the update expects. */
function observe(store: FileRefStore, change: RefChange): Observed {
  const { zero } = store.algorithm;
  const { name, oldId, newId } = change.update;
  const { links, value } = trailFrom(store, change.holder);
  const current = value !== undefined && "id" in value ? value.id : zero;

  // Overwriting or deleting a damaged ref without a comparison is the way to repair it.
  const isBlind = oldId === undefined && newId !== undefined;
  if (value instanceof GitError && links.length === 0 && !isBlind) {
    throw cannotLock(name, `'${change.holder}' is damaged`, value);
  }

  if ((oldId ?? current) !== current) {
    const difference = oldId === zero
      ? "exists, but should not"
      : `points to ${current}, not to ${oldId}`;
    throw cannotLock(name, `it ${current === zero ? "does not exist" : difference}`);
  }
  return { ...change, current, isSettled: links.length === 0 && current === change.stored };
}

/** The refs whose logs get an entry for a change. */
function loggedRefs(change: Observed): readonly ByteString[] {
  const { update, holder, witnesses, stored, isSettled } = change;
  if (update.skipReflog || update.newId === undefined) return [];
  if (stored === undefined) return change.current === update.newId ? [] : witnesses;
  return isSettled ? witnesses : [holder, ...witnesses];
}

/** A set of ref updates. Preparing turns them into a list of writes, which committing runs. */
export class RefTransaction {
  readonly #store: FileRefStore;
  readonly #updates: readonly RefUpdate[];
  readonly #locks = new Map<ByteString, RefLock>();
  /** Gives up the locks, and then removes the folders that only they needed. */
  readonly #cleanup = new DisposableStack();
  #writes: (() => void)[] = [];

  /** Collects updates; nothing is locked yet. */
  constructor(store: FileRefStore, updates: readonly RefUpdate[]) {
    this.#store = store;
    this.#updates = updates;
  }

  /** Locks and compares every ref. Throws `GitError`; call {@linkcode abort} then. */
  prepare(): void {
    if (this.#store.options.isQuarantined) {
      throw new GitError("refused", "Cannot change refs before the push is accepted");
    }

    const changes = planChanges(this.#store, this.#updates);

    for (const { holder, stored } of changes) this.#reserve(holder, stored);
    for (const name of changes.flatMap(({ witnesses }) => witnesses)) this.#reserve(name);

    // Whatever adds comes before whatever removes, so that a crash leaves every commit reachable.
    const observed = changes.map((change) => observe(this.#store, change));
    this.#writes = [
      ...observed.flatMap((change) => this.#logWrites(change)),
      ...this.#swaps(observed.filter(({ stored, isSettled }) => stored && !isSettled)),
      ...this.#removals(changes.filter(({ stored, update }) => !stored && update.newId)),
    ];
    this.#notify("prepared");
  }

  /** Writes what was prepared. The locks are given up even if that fails. */
  commit(): void {
    try {
      for (const write of this.#writes.splice(0)) write();
    } finally {
      this.#cleanup.dispose();
    }
    this.#notify("committed");
  }

  /** Gives everything up. */
  abort(): void {
    this.#cleanup.dispose();
    try {
      this.#notify("aborted");
    } catch { /* The hook has no say in this. */ }
  }

  /** Takes a lock and fills it at once, so that a large transaction keeps no files open. */
  #reserve(name: ByteString, id?: ObjectId): void {
    const store = this.#store;
    const path = store.path(name);
    this.#cleanup.defer(() => {
      if (!exists(path)) store.removeEmptyAbove(name);
    });

    try {
      this.#locks.set(name, this.#cleanup.use(store.lockRef(name)));
    } catch (error) {
      throwIfDenial(error);
      throw cannotLock(name, reason(error), error);
    }
    this.#locks.get(name)!.prepare(id === undefined ? undefined : { kind: "id", id });

    if (id !== undefined && lstat(path)?.isDirectory && !removeEmptyDirectories(path)) {
      throw cannotLock(name, `the folder '${path}' is in the way, and has files`);
    }
  }

  #logWrites(change: Observed): (() => void)[] {
    const { newId, message = "", createReflog } = change.update;
    return loggedRefs(change).map((name) => () =>
      this.#store.appendLog(name, change.current, newId!, message, createReflog)
    );
  }

  #swaps(changes: readonly RefChange[]): (() => void)[] {
    return changes.map(({ holder }) => () => this.#locks.get(holder)!.commit());
  }

  /** A packed value goes first: it would show again once the loose one is gone. */
  #removals(changes: readonly RefChange[]): (() => void)[] {
    if (changes.length === 0) return [];

    const logged = changes.filter(({ update }) => !update.skipReflog);
    return [
      ...this.#unpacking(changes.map(({ holder }) => holder)),
      ...this.#swaps(changes),
      ...logged.map(({ holder }) => () => this.#store.deleteLog(holder)),
    ];
  }

  #unpacking(names: readonly ByteString[]): (() => void)[] {
    const store = this.#store;
    const draft = `${store.commonDir}/packed-refs.new`;
    if (exists(draft)) throw new GitError("locked", `Cannot create ${draft}: it already exists`);

    // Without the lock, a concurrent `pack-refs` could pack a loose ref just before its file goes.
    const lock = this.#cleanup.use(store.lockPacked());
    if (!names.some((name) => store.isPacked(name))) return [];

    const dropNames = (packed: Map<ByteString, unknown>) => {
      for (const name of names) packed.delete(name);
      return true;
    };
    return [() => store.rewritePacked(dropNames, lock)];
  }

  #notify(state: "prepared" | "committed" | "aborted"): void {
    const { options, algorithm: { zero } } = this.#store;
    const line = ({ oldId = zero, newId = zero, name }: RefUpdate) => `${oldId} ${newId} ${name}\n`;
    options.hook?.(state, this.#updates.map(line).join(""));
  }
}
