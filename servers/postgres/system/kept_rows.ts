// The rows of system relations that the sessions of a database share.
//
// When the catalog changes, in either direction, `staleObjects()` takes the difference of the two
// trees and names the objects whose rows are made again: the changed table, its parts, the other
// ends of its foreign keys, and the views above it. A rename, or a change of a role, an extension or a
// hierarchy, discards all. The rows of built-in objects are made once for the process, with a hash
// index for each searched column.
import type { Catalog } from "../catalog/catalog.ts";
import type { Names } from "../catalog/names.ts";
import type { Row } from "../plan/rows.ts";
import type { SystemContext } from "./context.ts";
import { staleObjects } from "./stale_objects.ts";
import type { SystemTable } from "./system_table.ts";

/** The number of roles, search paths and settings for which a database keeps rows. */
const MAX_VIEWPOINTS = 8;

/** The rows for one role, search path and settings. They follow the catalog from version to version. */
export class KeptRows {
  /** All rows of a relation in the current version. */
  readonly whole: Map<SystemTable, Row[]> = new Map();
  readonly #byObject = new Map<SystemTable, Map<number, Row[]>>();
  #catalog: Catalog | undefined;

  /** The rows of a relation by the OID of their object, as far as they have been computed. */
  byObject(relation: SystemTable): Map<number, Row[]> {
    let rows = this.#byObject.get(relation);
    if (!rows) this.#byObject.set(relation, rows = new Map());
    return rows;
  }

  /** Forgets the rows that may be different in another version, which may also be an earlier one. */
  moveTo({ catalog, path }: Names): void {
    if (catalog === this.#catalog) return;
    const stale = this.#catalog && staleObjects(this.#catalog, catalog, path);
    this.#catalog = catalog;
    this.whole.clear();

    if (!stale) return this.#byObject.clear();
    for (const rows of this.#byObject.values()) {
      for (const oid of stale) rows.delete(oid);
    }
  }
}

/** The viewpoints of a database, the one that was used last at the end. */
class Viewpoints {
  readonly #all = new Map<string, KeptRows>();
  #last: { names: Names; database: string; rows: KeptRows } | undefined;

  of(names: Names, database: string): KeptRows {
    if (this.#last?.names === names && this.#last.database === database) return this.#last.rows;
    const key = `${names.settings}\0${names.path}\0${database}`;
    const rows = this.#all.get(key) ?? new KeptRows();
    this.#all.delete(key);
    if (this.#all.size === MAX_VIEWPOINTS) this.#all.delete(this.#all.keys().next().value!);
    this.#all.set(key, rows);

    rows.moveTo(names);
    this.#last = { names, database, rows };
    return rows;
  }
}

const viewpoints = new WeakMap<object, Viewpoints>();

/** The rows that are right for a session until its definitions or settings change. */
export function keptRows({ database, names }: SystemContext): KeptRows {
  let own = viewpoints.get(database);
  if (!own) viewpoints.set(database, own = new Viewpoints());
  return own.of(names, database.config.database);
}
