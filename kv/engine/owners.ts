/** Notices a namespace, or an operation of one, that is used with another database. */
import { warnOnce } from "../../_internal/warn_once.ts";

interface Owner {
  readonly path: string;
  readonly warn: (message: string) => void;
}

const OWNERS = new WeakMap<object, Owner>();

/** Registers a database. It is known by its path, so that its namespaces outlast a reopening. */
export function addOwner(database: object, path: string): void {
  OWNERS.set(database, { path, warn: warnOnce("GROUNDWORK_FOREIGN_NAMESPACE") });
}

/** Records that `item` belongs to the same database as `source`, and returns it. */
export function shareOwner<Item extends object>(source: object, item: Item): Item {
  const owner = OWNERS.get(source);
  if (owner !== undefined) OWNERS.set(item, owner);
  return item;
}

/** Warns, once for each database, if `item` belongs to another database than `target`. */
export function checkOwner(target: object, item: object): void {
  const origin = OWNERS.get(item);
  if (origin === undefined) return;

  const owner = OWNERS.get(target);
  if (owner === undefined || owner.path === origin.path) return;
  owner.warn(
    `A namespace of the database ${origin.path} was used with ${owner.path}, which gets the ` +
      "reads and writes. A batch or a transaction cannot span two databases.",
  );
}
