// Converts the rows of a folder in one of the formats 1 to 6 to pages. These formats have, after the prefix of
// a database, keys of their own for rows:
//
//   3, table, position      a row: the text form of each value, or null, in a JSON array. It ends before any
//                           columns that were added later, if the table has `missing`.
//   3, index + 1, position  the key that an index has given that row, in the same form, if computing it
//                           again might give another. It is empty if the index leaves the row out. Formats
//                           1 to 3 lack these, and some have those of rows that are gone.
//
// The keys stay as they are until one batch stores the roots of all databases and the new format.
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Database as Store } from "../../../kv/mod.ts";
import { isTable } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { attempt } from "../planner/folding.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { storeLargeValues } from "../storage/large_value.ts";
import { TreeBuilder } from "../storage/tree_pages.ts";
import { type ForestEntry, heapOf, type Tuple } from "../storage/versions.ts";
import type { Type } from "../types/mod.ts";
import type { Backend } from "./backend.ts";
import { keyOf, numbersOf, ROW } from "./folder_keys.ts";
import { columnTypes, rowReader } from "./row_reader.ts";

const ROWS_PER_REPORT = 100_000;
const decoder = new TextDecoder();

export class Migration {
  #rows = 0;

  constructor(readonly store: Store, readonly report: (message: string) => void) {}

  /** Says what comes next, unless the folder is so small that nobody waits for it. */
  announce(step: string): void {
    if (this.#rows >= ROWS_PER_REPORT) this.report(`converting the folder to pages: ${step}`);
  }

  /** Returns the trees of the database whose catalog `backend` has. */
  async convert(backend: Backend, prefix: Uint8Array): Promise<ForestEntry[]> {
    const trees: ForestEntry[] = [];
    for (let id = 0;; id++) {
      const range = { gte: keyOf(ROW, id, 0, prefix), lt: keyOf(ROW + 1, 0, 0, prefix), limit: 1 };
      const [key] = this.store.keys(range);
      if (!key) break;
      [id] = numbersOf(key);
      const types = storedTypes(backend, id);
      if (types) trees.push(await this.#convertTree(backend, prefix, id, types));
    }
    this.announce(`building the indexes of database "${backend.database.config.database}"`);
    return trees;
  }

  async #convertTree(
    backend: Backend,
    prefix: Uint8Array,
    id: number,
    types: Type[],
  ): Promise<ForestEntry> {
    const builder = new TreeBuilder<Tuple>(backend.database.pager!.current);
    const read = rowReader(types, neutralContext(backend));
    const { sizeOf } = heapOf(id), xmin = backend.transaction.id;
    const range = { gte: keyOf(ROW, id, 0, prefix), lt: keyOf(ROW, id + 1, 0, prefix) };
    const isTableTree = backend.catalog.find(id) !== undefined;
    let bytes = 0;
    for (const [key, json] of this.store.iterator(range)) {
      const [, position] = numbersOf(key);
      const row = read(decoder.decode(json));
      const values = isTableTree ? storeLargeValues(row, builder.file) : row;
      const tuple = { position, rowId: position, xmin, values };
      builder.add(tuple);
      bytes += sizeOf!(tuple);
      if (++this.#rows % ROWS_PER_REPORT === 0) this.announce(`${this.#rows} rows so far`);
      const pause = turnIfDue();
      if (pause) await pause;
    }
    return { id, tree: builder.finish(), bytes };
  }
}

/** The types of the values in a tree. An index that can no longer be compiled has none, and is built anew. */
function storedTypes(backend: Backend, id: number): Type[] | undefined {
  const { catalog } = backend, owner = catalog.find(id) ?? catalog.find(id - 1);
  if (owner?.oid === id) return isTable(owner) ? columnTypes(backend, owner) : undefined;
  if (owner?.kind !== "index") return undefined;
  return attempt(() => indexAccess(backend, owner).keys.map(({ type }) => type));
}
