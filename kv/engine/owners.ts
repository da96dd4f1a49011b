/** Refuses a namespace, or an operation of one, that is used with another database or with outdated encodings. */
import { DatabaseOptionsError } from "../errors.ts";
import type { EncodingRecord } from "./encoding_record.ts";
import type { EncodingUse } from "./encoding_use.ts";

/** A database is known by its place, so that its namespaces outlast a reopening. */
interface Owner {
  readonly path: string;
  /** Its file system, unless that is the machine's. */
  readonly fileSystem: object | undefined;
  readonly encodings: EncodingRecord;
  /** Of a put: the encodings of its namespace. */
  readonly uses?: readonly EncodingUse[];
  /** Of a transaction: the encodings of its puts so far. */
  readonly pending?: Set<readonly EncodingUse[]>;
}

const OWNERS = new WeakMap<object, Owner>();

/** Registers a database. */
export function addOwner(database: object, owner: Owner): void {
  OWNERS.set(database, owner);
}

/** Registers a transaction of a database. */
export function addTransaction(database: object, transaction: object): void {
  const { path, fileSystem, encodings } = OWNERS.get(database)!;
  OWNERS.set(transaction, { path, fileSystem, encodings, pending: new Set() });
}

/** Like {@linkcode shareOwner}, for a put that was made with these encodings. */
export function ownPut<Put extends object>(
  target: object,
  put: Put,
  uses: readonly EncodingUse[],
): Put {
  const owner = OWNERS.get(target);
  if (owner === undefined) return put;

  const { path, fileSystem, encodings } = owner;
  OWNERS.set(put, { path, fileSystem, encodings, uses });
  return put;
}

/** Checks and records the encodings of a put to a database or a transaction. */
export function noteUses(target: object, uses: readonly EncodingUse[]): void {
  const owner = OWNERS.get(target);
  if (owner === undefined) return;

  for (const use of uses) owner.encodings.note(use);
  owner.pending?.add(uses);
}

/** Checks a transaction's encodings again at its commit, since the record may have changed. */
export function notePendingUses(transaction: object): void {
  const { encodings, pending } = OWNERS.get(transaction)!;
  if (pending!.size > 0) encodings.noteAll(pending!);
}

/** Checks the owners and the encodings of operations, which may have been made long ago. */
export function admitOperations(target: object, operations: readonly object[]): void {
  let groups: Set<readonly EncodingUse[]> | undefined;
  for (const operation of operations) {
    const origin = OWNERS.get(operation);
    if (origin === undefined) continue;
    checkOwner(target, operation);
    if (origin.uses !== undefined) (groups ??= new Set()).add(origin.uses);
  }
  if (groups === undefined) return;

  const { encodings, pending } = OWNERS.get(target)!;
  encodings.noteAll(groups);
  for (const uses of groups) pending?.add(uses);
}

/** Returns the record of encodings of a database, or of a transaction's database. */
export function encodingsOf(target: object): EncodingRecord | undefined {
  return OWNERS.get(target)?.encodings;
}

/** Records that `item` belongs to the same database as `source`, and returns it. */
export function shareOwner<Item extends object>(source: object, item: Item): Item {
  const owner = OWNERS.get(source);
  if (owner !== undefined) OWNERS.set(item, owner);
  return item;
}

/** @throws {DatabaseOptionsError} If `item` belongs to another database than `target`. */
export function checkOwner(target: object, item: object): void {
  const origin = OWNERS.get(item);
  if (origin === undefined) return;

  const owner = OWNERS.get(target);
  if (owner === undefined) return;
  if (owner.path === origin.path && owner.fileSystem === origin.fileSystem) return;
  throw new DatabaseOptionsError(
    `Cannot use a namespace of the database ${origin.path} with another database, ${owner.path}: ` +
      "open the namespace on that one. A batch or a transaction cannot span two databases",
  );
}
