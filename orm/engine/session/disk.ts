// The durable copy of one database. Opening reads everything into memory and rebuilds the indexes. Its
// keys in the folder (see folder.ts), after the database's prefix:
//
//   1, OID, 0            an object of the catalog
//   2, counter, 0        [last value as a string, whether it was used]
//   3, table, position   a row: the text form of each value, or null. It ends before any columns that
//                        were added later, if the table has `missing`.
import { Buffer } from "node:buffer";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Operation } from "../../../kv/mod.ts";
import { BY_OID, CATALOG_TREES } from "../catalog/catalog.ts";
import { type CatalogObject, isTable, type Table } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { SqlError } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { collect, itemAt } from "../storage/btree.ts";
import {
  type Change,
  changesOf,
  heapOf,
  treeOf,
  type Tuple,
  type WriteSet,
} from "../storage/versions.ts";
import type { Type, Value } from "../types/mod.ts";
import { Backend } from "./backend.ts";
import type { Database } from "./database.ts";
import type { Folder } from "./folder.ts";
import { rowReader } from "./row_reader.ts";

const OBJECT = 1, COUNTER = 2, ROW = 3;
const decoder = new TextDecoder();

export function keyOf(tag: number, first = 0, second = 0): Uint8Array {
  const key = Buffer.allocUnsafe(13);
  key[0] = tag;
  key.writeUIntBE(first, 1, 6);
  key.writeUIntBE(second, 7, 6);
  return key;
}

function numberAt(key: Uint8Array, offset: number): number {
  let number = 0;
  for (let i = offset; i < offset + 6; i++) number = number * 256 + key[i]!;
  return number;
}

/** Without a value, a deletion. */
export function operation(key: Uint8Array, value?: unknown): Operation {
  return value === undefined
    ? { type: "delete", key }
    : { type: "put", key, value: Buffer.from(JSON.stringify(value)) };
}

export function parseJson(bytes: Uint8Array): ReturnType<typeof JSON.parse> {
  return JSON.parse(decoder.decode(bytes));
}

function columnTypes({ catalog }: StateContext, table: Table): Type[] {
  return table.columns.map(({ type }) => catalog.type(type));
}

export class Disk {
  readonly changedCounters = new Set<number>();

  constructor(readonly folder: Folder, readonly database: Database, readonly prefix: Uint8Array) {}

  /** Settles when all commits so far are durable. */
  get flushed(): Promise<void> {
    return this.folder.flushed;
  }

  /** Queues a commit that is about to become visible. */
  write(backend: StateContext, writes: WriteSet): void {
    const operations = [...writes].flatMap(([id, log]) => [
      ...log.cleared ? this.#deletions(id) : [],
      ...this.#operations(backend, id, () => changesOf(log)),
    ]);
    if (operations.length + this.changedCounters.size > 0) {
      this.folder.enqueue(operations, this.database);
    }
  }

  /** Queues the whole committed state. */
  save(): void {
    const { forest, counters } = this.database;
    const backend = new Backend(this.database);
    try {
      this.folder.enqueue(
        collect(forest).flatMap(({ id, tree }) =>
          this.#operations(
            backend,
            id,
            () => collect(tree).map((item) => ({ item, removed: false })),
          )
        ),
      );
      for (const id of counters.keys()) this.changedCounters.add(id);
    } finally {
      backend.close();
    }
  }

  /** Fills the database, which is new. */
  async load(): Promise<void> {
    const backend = new Backend(this.database);
    try {
      await this.#load(backend);
    } catch (error) {
      if (!(error instanceof SqlError) || error.code !== "53200") throw error;
      throw new SqlError(
        "53200",
        "out of memory: the database is larger than the heap; raise V8's --max-old-space-size",
        error.fields,
      );
    } finally {
      backend.close();
    }
  }

  /** Queues the removal of the whole database. */
  erase(): void {
    this.folder.enqueue([{ type: "deleteRange", from: this.#key(OBJECT), to: this.#key(ROW + 1) }]);
  }

  /** The sequences that have moved since the last call. */
  takeCounters(): Operation[] {
    const operations = [...this.changedCounters].map((id) => {
      const { last, called } = this.database.counters.get(id)!;
      return operation(this.#key(COUNTER, id), [String(last), called]);
    });
    this.changedCounters.clear();
    return operations;
  }

  #key(tag: number, first?: number, second?: number): Uint8Array {
    const key = keyOf(tag, first, second);
    return this.prefix.length === 0 ? key : Buffer.concat([this.prefix, key]);
  }

  #deletions(id: number): Operation[] {
    const heap = treeOf(this.database.forest, heapOf(id));
    // The entries of an index have no position, and are not on disk.
    if (!heap?.size || itemAt(heap, 0).position === undefined) return [];
    // Later rows get greater positions.
    const end = itemAt(heap, heap.size - 1).position + 1;
    return [{ type: "deleteRange", from: this.#key(ROW, id), to: this.#key(ROW, id, end) }];
  }

  /** The changes to one tree, if it is stored. */
  #operations(
    backend: StateContext,
    id: number,
    changes: () => Omit<Change, "previous">[],
  ): Operation[] {
    if (id === BY_OID.id) {
      return changes().map(({ item, removed }) => {
        const object = item as CatalogObject;
        if (isTable(object) && object.missing) this.folder.hasShortRows = true;
        return operation(this.#key(OBJECT, object.oid), removed ? undefined : object);
      });
    }
    const table = backend.catalog.find(id);
    if (!table || !isTable(table) || backend.catalog.isTemporary(table)) return [];
    const [types, context] = [columnTypes(backend, table), neutralContext(backend)];
    const format = (value: Value, i: number) =>
      value === null ? null : types[i]!.format(value, context);
    return changes().map(({ item, removed }) => {
      backend.memory.checkHeadroom(0);
      const { position, values } = item as Tuple;
      return operation(this.#key(ROW, id, position), removed ? undefined : values.map(format));
    });
  }

  async #loadRows(backend: Backend): Promise<void> {
    const { writes, id: xmin } = backend.transaction, context = neutralContext(backend);
    const range = { gte: this.#key(ROW), lt: this.#key(ROW + 1) };
    let heap = heapOf(0), read = rowReader([], context);
    for (const [key, json] of this.folder.store.iterator(range)) {
      backend.memory.checkLoading(json.length);
      const id = numberAt(key, this.prefix.length + 1),
        position = numberAt(key, this.prefix.length + 7);
      if (id !== heap.id) {
        heap = heapOf(id);
        read = rowReader(columnTypes(backend, backend.catalog.get(id)), context);
      }
      writes.put(heap, { position, rowId: position, xmin, values: read(decoder.decode(json)) });
      const pause = turnIfDue();
      if (pause) await pause;
    }
  }

  async #load(backend: Backend): Promise<void> {
    const { writes } = backend.transaction;
    const { store } = this.folder, unused = [];
    for (const { id } of CATALOG_TREES) writes.clear(id);
    for await (
      const [key, json] of store.iterator({ gte: this.#key(OBJECT), lt: this.#key(ROW) })
    ) {
      const id = numberAt(key, this.prefix.length + 1), value = parseJson(json);
      if (key[this.prefix.length] === OBJECT) {
        for (const tree of CATALOG_TREES) writes.put(tree, value);
      } else if (backend.catalog.ofKind("sequence").some(({ counter }) => counter === id)) {
        this.database.counters.set(id, { last: BigInt(value[0]), called: value[1] });
      } else unused.push(operation(this.#key(COUNTER, id)));
    }
    await this.#loadRows(backend);
    for (const index of backend.catalog.ofKind("index")) indexAccess(backend, index).build(true);
    backend.commit();
    this.folder.enqueue(unused);
  }
}
