// Makes a folder that has lost some of its keys consistent again, and keeps all that can still be read.
// The keys are described in folder.ts and disk.ts.
import { Buffer } from "node:buffer";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { CorruptionError, Database as Store } from "../../../kv/mod.ts";
import { type Catalog, CATALOG_TREES } from "../catalog/catalog.ts";
import { dependenciesOf } from "../catalog/dependencies.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  isTable,
  PUBLIC,
  type Table,
} from "../catalog/objects.ts";
import { plainDatabase } from "../catalog/shared_objects.ts";
import { SqlError } from "../sql_error.ts";
import { neutralContext } from "../state/neutral_context.ts";
import type { Backend } from "./backend.ts";
import type { Cluster } from "./cluster.ts";
import {
  CLUSTER,
  columnTypes,
  COUNTER,
  FORMATS,
  FURTHER_DATABASE,
  HEADER,
  keyOf,
  numberAt,
  OBJECT,
  operation,
  parseJson,
  ROW,
} from "./disk.ts";
import { rowReader } from "./row_reader.ts";

/** The file in the folder that gets what a repair removes, a JSON value on each line. */
const REMOVED_FILE = "removed.jsonl";
const KEY_BYTES = keyOf(HEADER).length;
/** The distance between two OIDs. A database usually gets its id right after its OID. */
const OID_STEP = 3;
const PRIVATE_MODE = 0o600;

function lacksNeeds(catalog: Catalog, object: CatalogObject): boolean {
  try {
    if (isTable(object) && object.columns.some(({ type }) => !catalog.findType(type))) return true;
    return dependenciesOf(catalog, object).some(({ on: [oid] }) =>
      oid >= FIRST_USER_OID && !catalog.find(oid)
    );
  } catch {
    // It refers to a lost object in a way that the catalog takes for granted.
    return true;
  }
}

/** A table with the defaults whose sequences and functions are left. */
function withoutLostDefaults(catalog: Catalog, table: Table): Table {
  const columns = table.columns.map((column) =>
    column.default?.uses.some(([oid]) => oid >= FIRST_USER_OID && !catalog.find(oid))
      ? { ...column, default: undefined, generated: undefined }
      : column
  );
  return columns.every((column, i) => column === table.columns[i]) ? table : { ...table, columns };
}

/** The repair of one database. Its definitions are in the open transaction of `backend`. */
class DatabaseRepair {
  readonly messages: string[] = [];

  constructor(
    readonly store: Store,
    readonly path: string,
    readonly prefix: Uint8Array,
    readonly backend: Backend,
  ) {}

  async run(): Promise<void> {
    for (const { id } of CATALOG_TREES) this.backend.transaction.writes.clear(id);
    for (const [, json] of this.#entries(OBJECT)) this.#define(parseJson(json));
    await this.#restoreSchemas();
    while (await this.#removeOrphan());
    await this.#restoreCounters();
    await this.#removeUnreadableRows();
  }

  async save(object: CatalogObject): Promise<void> {
    this.#define(object);
    await this.store.write([operation(this.#key(OBJECT, object.oid), object)]);
  }

  #key(tag: number, first?: number): Uint8Array {
    return Buffer.concat([this.prefix, keyOf(tag, first)]);
  }

  #entries(tag: number): Iterable<[Uint8Array, Uint8Array]> {
    return this.store.iterator({ gte: this.#key(tag), lt: this.#key(tag + 1) });
  }

  #define(object: CatalogObject): void {
    for (const tree of CATALOG_TREES) this.backend.transaction.writes.put(tree, object);
  }

  async #remove(key: Uint8Array, record: object): Promise<void> {
    const line = `${JSON.stringify(record)}\n`;
    appendFileSync(join(this.path, REMOVED_FILE), line, { mode: PRIVATE_MODE });
    await this.store.write([operation(key)]);
  }

  async #restoreSchemas(): Promise<void> {
    const { catalog } = this.backend;
    const needed = new Set(catalog.objects.map(({ schema }) => schema));
    if (!catalog.schema("public")) needed.add(PUBLIC);
    for (const oid of needed) {
      if (oid === 0 || catalog.find(oid)) continue;
      const name = oid === PUBLIC ? "public" : `recovered_${oid}`;
      await this.save({ kind: "schema", oid, name, schema: 0, parent: 0 });
      this.messages.push(`created schema ${name} in place of a lost one`);
    }
  }

  /** Returns whether it has changed a definition that needed a lost one. */
  async #removeOrphan(): Promise<boolean> {
    const { catalog, transaction } = this.backend;
    const orphan = catalog.objects.find((object) => lacksNeeds(catalog, object));
    if (!orphan) return false;
    const mended = isTable(orphan) ? withoutLostDefaults(catalog, orphan) : orphan;
    if (mended !== orphan) {
      await this.save(mended);
      this.messages.push(`removed defaults of table ${orphan.name} that needed lost objects`);
      return true;
    }
    for (const tree of CATALOG_TREES) transaction.writes.remove(tree, orphan);
    await this.#remove(this.#key(OBJECT, orphan.oid), { definition: orphan });
    this.messages.push(`removed ${orphan.kind} ${orphan.name}, which needed a lost object`);
    return true;
  }

  async #restoreCounters(): Promise<void> {
    for (const { name, counter, start } of this.backend.catalog.ofKind("sequence")) {
      const key = this.#key(COUNTER, counter);
      if (this.store.getSync(key)) continue;
      await this.store.write([operation(key, [start, false])]);
      this.messages.push(`restarted sequence ${name}; give it its value with setval()`);
    }
  }

  #readerOf(table: Table): (json: Uint8Array) => boolean {
    const read = rowReader(columnTypes(this.backend, table), neutralContext(this.backend));
    return (json) => {
      try {
        return read(Buffer.from(json).toString()).length === table.columns.length ||
          table.missing !== undefined;
      } catch {
        return false;
      }
    };
  }

  async #removeUnreadableRows(): Promise<void> {
    const { catalog } = this.backend;
    const readers = new Map<number, (json: Uint8Array) => boolean>();
    const counts = new Map<string, number>();
    for (const [key, json] of this.#entries(ROW)) {
      const id = numberAt(key, this.prefix.length + 1), owner = catalog.find(id);
      // Opening sorts out the keys of an index.
      if (!owner && catalog.find(id - 1)?.kind === "index") continue;
      if (!readers.has(id)) {
        readers.set(
          id,
          owner && isTable(owner) ? this.#readerOf(owner) : () => false,
        );
      }
      if (readers.get(id)!(json)) continue;
      const table = owner?.name ?? `with the OID ${id}`;
      await this.#remove(key, { table, row: parseJson(json) });
      counts.set(table, (counts.get(table) ?? 0) + 1);
    }
    for (const [table, count] of counts) {
      this.messages.push(`moved ${count} unreadable rows of table ${table} to ${REMOVED_FILE}`);
    }
  }
}

/** Returns the greatest OID and position in any key, and the ids of the further databases. */
function survey(store: Store, path: string): { oid: number; position: number; ids: Set<number> } {
  const found = { oid: FIRST_USER_OID, position: 0, ids: new Set<number>() };
  for (const key of store.keys()) {
    const isFurther = key[0] === FURTHER_DATABASE;
    if (key[0]! > FURTHER_DATABASE || key.length !== KEY_BYTES * (isFurther ? 2 : 1)) {
      throw new SqlError("55000", `cannot repair "${path}": it is not a SQL database`);
    }
    if (isFurther) found.ids.add(numberAt(key, 1));
    const own = key.subarray(-KEY_BYTES);
    found.oid = Math.max(found.oid, numberAt(key, 1), numberAt(own, 1));
    found.position = Math.max(found.position, numberAt(own, 7));
  }
  return found;
}

async function repairKeys(store: Store, path: string, scratch: Cluster): Promise<string[]> {
  const stored = (tag: number) => parseJson(store.getSync(keyOf(tag)) ?? Buffer.from("{}"));
  const [header, record] = [stored(HEADER), { databases: [], ...stored(CLUSTER) }];
  if (header.format > FORMATS.latest) {
    throw new SqlError(
      "55000",
      `cannot repair "${path}": it has the newer format ${header.format}`,
    );
  }
  const { oid, position, ids } = survey(store, path);
  const repairOf = (prefix: Uint8Array) =>
    new DatabaseRepair(store, path, prefix, scratch.first.connect());
  const first = repairOf(new Uint8Array());
  await first.run();
  const messages = [...first.messages];
  for (const id of ids) {
    const further = repairOf(keyOf(FURTHER_DATABASE, id));
    await further.run();
    const entries = [first, further].flatMap(({ backend }) => backend.catalog.ofKind("database"));
    let [name] = record.databases.find(([, own]: [string, number]) => own === id) ?? [];
    if (name === undefined) {
      name = entries.find(({ oid }) => oid === id - OID_STEP)?.name ?? `recovered_${id}`;
      record.databases.push([name, id]);
    }
    const entry = entries.find((one) => one.name === name) ?? plainDatabase(id, name);
    if (name !== "template1") { for (const one of [first, further]) await one.save(entry); }
    messages.push(...further.messages.map((message) => `database ${name}: ${message}`));
  }
  const next = {
    oid: Math.max(header.oid ?? 0, oid + OID_STEP),
    position: Math.max(header.position ?? 0, position + 1),
  };
  const mended = { format: FORMATS.latest, ...header, ...next };
  await store.write([operation(keyOf(HEADER), mended), operation(keyOf(CLUSTER), record)], {
    sync: true,
  });
  return messages;
}

/** Repairs the files of the store, unless they are sound. */
async function repairFiles(path: string): Promise<string[]> {
  try {
    await using store = await Store.open(path, { createIfMissing: false });
    if ((await store.verify()).problems.length === 0) return [];
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
  }
  return (await Store.repair(path)).problems.map(({ message }) => message);
}

/** Returns a message for each loss that it has noticed. `scratch` is a new cluster in memory. */
export async function repairFolder(path: string, scratch: Cluster): Promise<string[]> {
  const messages = await repairFiles(path);
  await using store = await Store.open(path);
  return [...messages, ...await repairKeys(store, path, scratch)];
}
