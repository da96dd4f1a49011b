/**
 * The plan of a transaction: which refs it touches, and all that can be refused without a lock.
 *
 * @module
 */
import { type ByteString, compareByteStrings } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isAddressable, isRefName } from "./ref_name.ts";
import type { FileRefStore, RefUpdate } from "./ref_store.ts";
import { deadEnd, inspectRef, targetOf, type Trail, trailFrom } from "./ref_trail.ts";

/** An update, with the refs that it touches. */
export interface RefChange {
  readonly update: RefUpdate;
  /** The ref that holds the value. */
  readonly holder: ByteString;
  /** The symbolic refs that lead to the holder. Their logs record the change too. */
  readonly witnesses: readonly ByteString[];
  /** The ID that is stored. A deletion and a comparison have none. */
  readonly stored: ObjectId | undefined;
}

/** The error for a ref that is not as a transaction needs it. */
export function cannotLock(name: ByteString, why: ByteString, cause?: unknown): GitError {
  return new GitError("conflict", `cannot lock ref '${name}': ${why}`, { cause });
}

function changeOf(store: FileRefStore, update: RefUpdate, head: ByteString | undefined): RefChange {
  const { name, newId } = update;
  const stored = newId === store.algorithm.zero ? undefined : newId;
  if (!(stored === undefined ? isAddressable(name) : isRefName(name, { oneLevel: true }))) {
    throw new GitError("invalid", `'${name}' is not allowed as the name of a ref`);
  }

  const trail: Trail = update.noDeref
    ? { links: [], end: name, value: undefined }
    : trailFrom(store, name);
  if (targetOf(trail.value) !== undefined) throw cannotLock(name, deadEnd(trail));

  const witnesses = new Set(trail.links);
  const movesHead = [...witnesses, trail.end].some((ref) => ref === head && ref !== "HEAD");
  if (movesHead && !update.skipReflog) witnesses.add("HEAD");
  return { update, holder: trail.end, witnesses: [...witnesses], stored };
}

/** Yields an error for each new value that its ref may not hold. */
function* unfitValues(store: FileRefStore, changes: readonly RefChange[]): Generator<GitError> {
  const { hasObject, isCommit } = store.options;
  for (const { update, holder, stored } of changes) {
    if (stored === undefined) continue;
    const isBranch = /^(HEAD$|refs\/heads\/)/.test(holder);
    const isMissing = hasObject?.(stored) === false;
    const reason = isMissing ? "not_found" : undefined;
    const why = isMissing
      ? "the object is missing"
      : isBranch && isCommit?.(stored) === false && "a branch must point to a commit";
    if (why) {
      yield new GitError("invalid", `Cannot point '${update.name}' to ${stored}: ${why}`, {
        reason,
      });
    }
  }
}

/** Yields an error for each name that is needed twice, as a ref or as a folder of refs. */
function* collisions(store: FileRefStore, changes: readonly RefChange[]): Generator<GitError> {
  const touched = changes.flatMap(({ holder, witnesses }) => [holder, ...witnesses]).sort();
  for (const name of touched.filter((name, at) => name === touched[at + 1])) {
    const text = `A transaction may change '${name}' only once, also by way of symbolic refs`;
    yield new GitError("conflict", text);
  }

  for (const { update, holder, stored } of changes) {
    const rival = stored && !store.exists(holder) && store.conflict(holder);
    if (rival) yield cannotLock(update.name, `'${rival}' is in the way of '${holder}'`);
  }

  // Deleting `x` makes no room for `x/y`, whose lock needs the folder earlier.
  const names = new Set(touched);
  for (const name of names) {
    const above = directoriesAbove(name).find((folder) => names.has(folder));
    if (above === undefined || (store.exists(above) && store.exists(name))) continue;
    yield cannotLock(name, `'${above}' and '${name}' cannot both be refs`);
  }
}

/** Plans updates, sorted by name so that transactions take their locks in one order. */
export function planChanges(store: FileRefStore, updates: readonly RefUpdate[]): RefChange[] {
  const head = targetOf(inspectRef(store, "HEAD"));
  const changes = updates.map((update) => changeOf(store, update, head));

  for (const errorsIn of [unfitValues, collisions]) {
    const [error] = errorsIn(store, changes);
    if (error !== undefined) throw error;
  }
  return changes.sort((a, b) => compareByteStrings(a.holder, b.holder));
}
