import { CATALOG_TREES } from "../catalog/catalog.ts";
import { Backend } from "./backend.ts";
import type { Database } from "./database.ts";

/** Copies the committed roles and databases from one database's catalog to those of the others. */
export function shareObjects(source: Database): void {
  const sharedOf = (database: Database) => {
    const catalog = database.committedCatalog();
    return new Set([...catalog.ofKind("role"), ...catalog.ofKind("database")]);
  };
  // A database that is still being made from its template has nothing new.
  if (source.cluster.databases.get(source.config.database) !== source) return;
  for (const target of source.cluster.databases.values()) {
    if (target === source) continue;
    const [wanted, present] = [sharedOf(source), sharedOf(target)];
    const stale = [...present].filter((one) => !wanted.has(one));
    const fresh = [...wanted].filter((one) => !present.has(one));
    if (stale.length + fresh.length === 0) continue;
    using backend = new Backend(target);
    const { transaction } = backend;
    for (const tree of CATALOG_TREES) {
      for (const object of stale) transaction.writes.remove(tree, object);
      for (const object of fresh) transaction.writes.put(tree, object);
    }
    transaction.publish();
  }
}
