/** Refuses a namespace, or an operation of one, that is used with another database. */
import { DatabaseOptionsError } from "../errors.ts";
import type { EncodingRecord } from "./encoding_record.ts";

/** A database is known by its place, so that its namespaces outlast a reopening. */
interface Owner {
  readonly path: string;
  /** Its file system, unless that is the machine's. */
  readonly fileSystem: object | undefined;
  readonly encodings: EncodingRecord;
}

const OWNERS = new WeakMap<object, Owner>();

/** Registers a database. */
export function addOwner(database: object, owner: Owner): void {
  OWNERS.set(database, owner);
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
