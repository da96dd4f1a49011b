/**
 * Renaming and copying a ref, by restoring a snapshot of it under another name.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { GitError, unlessFailing } from "../errors.ts";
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

/** Gives a name the content of a snapshot, in place of all that it has. */
function impose(
  store: FileRefStore,
  name: ByteString,
  snapshot: Snapshot,
  message: ByteString,
): void {
  if (snapshot.value !== undefined) return restore(store, name, snapshot);
  if (store.exists(name)) {
    store.update({ name, newId: store.algorithm.zero, noDeref: true, message });
  }
}

/** Imposes snapshots in turn. If one fails, the names that were done get their old ones back. */
function imposeAll(
  store: FileRefStore,
  states: (readonly [ByteString, Snapshot])[],
  message: ByteString,
): void {
  using undo = new DisposableStack();
  for (const [name, snapshot] of states) {
    const earlier = snapshotOf(store, name);
    impose(store, name, snapshot, message);
    undo.defer(() => unlessFailing(() => restore(store, name, earlier)));
  }
  undo.move();
}

/** Carries out a transfer, as a list of the states that its names are to have. */
export function transferRef(store: FileRefStore, { from, to, message, vacated }: Transfer): void {
  const rival = store.conflict(to, new Set(vacated));
  if (rival !== undefined) throw new GitError("conflict", `'${rival}' is in the way of '${to}'`);

  const value = store.read(from);
  if (value === undefined) throw new GitError("not_found", `There is no ref '${from}'`);
  if (value.kind !== "id" || lstat(store.logPath(from))?.isSymlink) {
    throw new GitError("invalid", `Cannot rename or copy ${from}: it or its reflog is symbolic`);
  }

  const emptied = vacated.map((name) => [name, { value: undefined, log: undefined }] as const);
  imposeAll(store, [...emptied, [to, { value, log: store.readLog(from) }]], message);
  store.appendLog(to, value.id, value.id, message);
}
