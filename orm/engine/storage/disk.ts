// Durability. Each commit is one atomic batch in a `kv` database; opening reads everything into memory
// and rebuilds the indexes. Format 1 has keys of a tag byte and two 48-bit big-endian numbers, and
// values in JSON:
//
//   0, 0, 0              { format, oid, position }: the version and the next unused numbers
//   1, OID, 0            an object of the catalog
//   2, counter, 0        [last value as a string, whether it was used]
//   3, table, position   a row: the text form of each value, or null
import { Buffer } from "node:buffer";
import { Database as Store, type Operation } from "../../../kv/mod.ts";
import { BY_OID, CATALOG_TREES } from "../catalog/catalog.ts";
import { type CatalogObject, isTable, type Table } from "../catalog/objects.ts";
import { indexAccess } from "../executor/indexes.ts";
import { Backend } from "../session/backend.ts";
import type { Database } from "../session/database.ts";
import { Settings } from "../session/settings.ts";
import { SqlError } from "../sql_error.ts";
import type { CallContext, Type } from "../types/mod.ts";
import { collect } from "./btree.ts";
import { changesOf, heapOf, type TreeLog, treeOf, type Tuple, type WriteSet } from "./versions.ts";

const FORMAT = 1;
const HEADER = 0, OBJECT = 1, COUNTER = 2, ROW = 3;
const decoder = new TextDecoder();

function keyOf(tag: number, first = 0, second = 0): Uint8Array {
  const key = Buffer.allocUnsafe(13);
  key[0] = tag;
  key.writeUIntBE(first, 1, 6);
  key.writeUIntBE(second, 7, 6);
  return key;
}

/** Without a value, a deletion. */
function operation(key: Uint8Array, value?: unknown): Operation {
  return value === undefined
    ? { type: "delete", key }
    : { type: "put", key, value: Buffer.from(JSON.stringify(value)) };
}

/** A context in which text forms depend neither on settings nor on the names of objects. */
function neutralContext(backend: Backend): CallContext {
  const settings = new Settings([]);
  return {
    setting: (name) => settings.get(name),
    transactionMicros: 0,
    statementMicros: 0,
    notice() {},
    checkInterrupt() {},
    typeByOid: (oid) => backend.typeByOid(oid),
  };
}

function columnTypes({ catalog }: Backend, table: Table): Type[] {
  return table.columns.map(({ type }) => catalog.type(type));
}

function* rowOperations(backend: Backend, oid: number, log: TreeLog): Generator<Operation> {
  for (
    const { position } of log.cleared ? collect(treeOf(backend.database.forest, heapOf(oid))) : []
  ) {
    // The entries of an index have no position, and are not on disk.
    if (position === undefined) return;
    yield operation(keyOf(ROW, oid, position));
  }
  const table = backend.catalog.find(oid);
  if (!table || !isTable(table) || backend.catalog.isTemporary(table)) return;
  const [types, context] = [columnTypes(backend, table), neutralContext(backend)];
  for (const { item, removed } of changesOf(log)) {
    const { position, values } = item as Tuple;
    yield operation(
      keyOf(ROW, oid, position),
      removed
        ? undefined
        : values.map((value, i) => value === null ? null : types[i]!.format(value, context)),
    );
  }
}

export class Disk {
  readonly changedCounters = new Set<number>();
  /** Settles when all commits so far are durable. After a failed write it stays rejected. */
  flushed: Promise<void> = Promise.resolve();
  /** The commits that wait for the write in progress, to be written together. */
  #queued: Operation[][] = [];

  private constructor(readonly store: Store, readonly database: Database) {}

  /** Fills a new database from a folder. */
  static async open(path: string | URL, database: Database): Promise<Disk> {
    const disk = new Disk(await Store.open(path), database);
    const backend = new Backend(database);
    try {
      if (await disk.#readHeader(path)) await disk.#load(backend);
      else {disk.#enqueue(backend.catalog.objects.map((object) =>
          operation(keyOf(OBJECT, object.oid), object)
        ));}
      await disk.flushed;
      return disk;
    } catch (error) {
      await disk.store.close();
      throw error;
    } finally {
      backend.close();
    }
  }

  /** Queues a commit that is about to become visible. */
  write(backend: Backend, writes: WriteSet): void {
    const operations = [...writes].flatMap(([id, log]) =>
      id !== BY_OID.id
        ? [...rowOperations(backend, id, log)]
        : changesOf(log).map(({ item, removed }) =>
          operation(keyOf(OBJECT, (item as CatalogObject).oid), removed ? undefined : item)
        )
    );
    if (operations.length + this.changedCounters.size > 0) this.#enqueue(operations);
  }

  async close(): Promise<void> {
    this.#enqueue([]);
    await this.flushed.finally(() => this.store.close());
  }

  #enqueue(operations: Operation[]): void {
    if (this.#queued.push(operations) > 1) return;
    this.flushed = this.flushed.then(() => this.#flush());
    // Sessions report the failure when they wait for it.
    this.flushed.catch(() => {});
  }

  async #flush(): Promise<void> {
    const { counters, next: { oid, position } } = this.database;
    const operations = this.#queued.splice(0).flat();
    for (const id of this.changedCounters) {
      operations.push(
        operation(keyOf(COUNTER, id), [String(counters.get(id)!.last), counters.get(id)!.called]),
      );
    }
    this.changedCounters.clear();
    operations.push(operation(keyOf(HEADER), { format: FORMAT, oid, position }));
    try {
      await this.store.write(operations, { sync: true });
    } catch (error) {
      throw new SqlError("58030", `could not write to the database: ${(error as Error).message}`, {
        hint: "Remove the cause and open the database again.",
      });
    }
  }

  /** Returns `false` for an empty store. */
  async #readHeader(path: string | URL): Promise<boolean> {
    for await (const [key, value] of this.store.iterator()) {
      const { format, ...next } = Buffer.compare(key, keyOf(HEADER)) === 0
        ? JSON.parse(decoder.decode(value))
        : { format: undefined };
      if (format !== FORMAT) {
        throw new SqlError(
          "55000",
          `cannot open "${path}": ${
            format
              ? `it has format ${format}, and this version reads format ${FORMAT}`
              : "it is not a SQL database"
          }`,
        );
      }
      Object.assign(this.database.next, next);
      return true;
    }
    return false;
  }

  async #load(backend: Backend): Promise<void> {
    const { writes } = backend.transaction;
    const context = neutralContext(backend);
    const unused = [];
    for (const { id } of CATALOG_TREES) writes.clear(id);
    for await (const [bytes, json] of this.store.iterator()) {
      const key = Buffer.from(bytes);
      const [id, position, value] = [
        key.readUIntBE(1, 6),
        key.readUIntBE(7, 6),
        JSON.parse(decoder.decode(json)),
      ];
      if (key[0] === OBJECT) { for (const tree of CATALOG_TREES) writes.put(tree, value); }
      if (key[0] === COUNTER) {
        if (backend.catalog.ofKind("sequence").some(({ counter }) => counter === id)) {
          this.database.counters.set(id, { last: BigInt(value[0]), called: value[1] });
        } else unused.push(operation(key));
      }
      if (key[0] !== ROW) continue;
      const types = backend.names.cached(id, () => columnTypes(backend, backend.catalog.get(id)));
      writes.put(heapOf(id), {
        position,
        rowId: position,
        values: types.map((type, i) => value[i] === null ? null : type.parse(value[i], context)),
      });
    }
    for (const index of backend.catalog.ofKind("index")) indexAccess(backend, index).build();
    backend.commit();
    this.#enqueue(unused);
  }
}
