/**
 * Renaming and copying a ref, by restoring a snapshot of it under another name.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { GitError, unlessFailing } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import type { FileRefStore, RefValue } from "./ref_store.ts";
import type { ReflogEntry } from "./reflog.ts";

/** All that is stored under a name. */
interface Snapshot {
  readonly value: RefValue | undefined;
  readonly log: readonly ReflogEntry[] | undefined;
}

/** A rename or a copy. */
export interface Transfer {
  readonly from: ByteString;
  readonly to: ByteString;
  readonly message: ByteString;
  /** The names that are given up first, since `a` must go before `a/b` can exist. */
  readonly vacated: readonly ByteString[];
}

function snapshotOf(store: FileRefStore, name: ByteString): Snapshot {
  return { value: unlessFailing(() => store.read(name)), log: store.readLog(name) };
}

function restore(store: FileRefStore, name: ByteString, { value, log }: Snapshot): void {
  if (value?.kind === "id") {
    store.update({ name, newId: value.id, noDeref: true, skipReflog: true });
  }
  if (value?.kind === "symbolic") store.setSymbolic(name, value.target);
  if (log !== undefined) store.writeLog(name, log);
}

/** Returns the ID of a ref that can go elsewhere: neither it nor its log is a mere pointer. */
function portableId(store: FileRefStore, name: ByteString): ObjectId {
  const value = store.read(name);
  if (value?.kind === "id" && !lstat(store.logPath(name))?.isSymlink) return value.id;

  throw value === undefined
    ? new GitError("not_found", `There is no ref '${name}'`)
    : new GitError("invalid", `Cannot rename or copy ${name}: it or its reflog is symbolic`);
}

/** Carries out a transfer. If it fails, the vacated names get their snapshots back. */
export function transferRef(store: FileRefStore, { from, to, message, vacated }: Transfer): void {
  const rival = store.conflict(to, new Set(vacated));
  if (rival !== undefined) throw new GitError("conflict", `'${rival}' is in the way of '${to}'`);

  const id = portableId(store, from);
  const log = store.readLog(from);

  using undo = new DisposableStack();
  for (const name of vacated) {
    if (!store.exists(name)) continue;
    const snapshot = snapshotOf(store, name);
    store.update({ name, newId: store.algorithm.zero, noDeref: true, message });
    undo.defer(() => unlessFailing(() => restore(store, name, snapshot)));
  }
  restore(store, to, { value: { kind: "id", id }, log });
  undo.move();

  store.appendLog(to, id, id, message);
}
