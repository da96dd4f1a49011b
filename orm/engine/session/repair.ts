// Makes a folder that has lost some of its keys or pages consistent again, and keeps all that can still be read.
// The keys are described in folder.ts and disk.ts.
import { Buffer } from "node:buffer";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { CorruptionError, Database as Store, type Operation } from "../../../kv/mod.ts";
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
import { FEED_TREES, isFeedTree } from "../state/change_log.ts";
import { neutralContext } from "../state/neutral_context.ts";
import { Pager } from "../storage/pager.ts";
import { Decimal } from "../types/decimal.ts";
import { SqlArray, SqlRow } from "../types/mod.ts";
import type { Backend } from "./backend.ts";
import type { Cluster } from "./cluster.ts";
import { decodeCommit, encodeCommit } from "./commit_record.ts";
import { absolutePath } from "./folder.ts";
import {
  CLUSTER,
  COUNTER,
  FORMATS,
  FURTHER_DATABASE,
  HEADER,
  KEY_BYTES,
  keyOf,
  LAST_TAG,
  LOG,
  numberAt,
  numbersOf,
  OBJECT,
  operation,
  parseJson,
  ROOT,
  ROW,
  RUNTIME,
} from "./folder_keys.ts";
import { examine, type Remains, rowsOf, salvage, setAside } from "./page_repair.ts";
import { type RootRecord, rootRecord } from "./root_record.ts";
import { columnTypes, rowReader } from "./row_reader.ts";

/** The file in the folder that gets what a repair removes, a JSON value on each line. */
const REMOVED_FILE = "removed.jsonl";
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

/** Lets `JSON.stringify()` show a value whose type is lost. */
function plainValue(_key: string, value: unknown): unknown {
  if (typeof value === "bigint" || value instanceof Decimal) return String(value);
  if (value instanceof SqlArray || value instanceof SqlRow) return value.values;
  if (value instanceof Map) return Object.fromEntries(value);
  if (value instanceof Uint8Array) return `\\x${Buffer.from(value).toString("hex")}`;
  return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
}

/** A tree that is kept. */
interface Survivor extends Remains {
  key: Uint8Array;
  record: RootRecord;
}

/** The repair of one database. Its definitions are in the open transaction of `backend`. */
class DatabaseRepair {
  readonly messages: string[] = [];
  readonly survivors: Survivor[] = [];
  /** The greatest position of a row in the pages or in the log. */
  lastPosition = 0;

  constructor(
    readonly store: Store,
    readonly pager: Pager,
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
    await this.#dropSlots();
    await this.#examineTrees();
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

  #note(record: object): void {
    const line = `${JSON.stringify(record, plainValue)}\n`;
    appendFileSync(join(this.pager.folder, REMOVED_FILE), line, { mode: PRIVATE_MODE });
  }

  async #remove(key: Uint8Array, record: object): Promise<void> {
    this.#note(record);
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

  /** A slot could not tell its client which changes were lost. */
  async #dropSlots(): Promise<void> {
    const operations = FEED_TREES.map(({ id }) => this.#key(ROOT, id))
      .filter((key) => this.store.getSync(key)).map((key) => operation(key));
    for (const [key, record] of this.#entries(LOG)) {
      const trees = [...decodeCommit(record)];
      const others = trees.filter(({ id }) => !isFeedTree(id));
      if (others.length < trees.length) {
        operations.push({ type: "put", key, value: encodeCommit(others) });
      }
    }
    if (operations.length === 0) return;
    await this.store.write(operations);
    this.messages.push("dropped the replication slots; their clients must copy the tables again");
  }

  /** Indexes may be at odds with what is left of their tables, so all are dropped, and the next start builds them. */
  async #examineTrees(): Promise<void> {
    const { catalog } = this.backend;
    await this.store.write([operation(this.#key(RUNTIME))]);
    for (const [key, json] of this.#entries(ROOT)) {
      const [id] = numbersOf(key), record: RootRecord = parseJson(json);
      const owner = catalog.find(id), remains = examine(this.pager, record);
      const isKept = owner ? isTable(owner) : catalog.find(id - 1)?.kind === "index";
      if (remains.reason) this.#reportLoss(owner, remains);
      if (isKept) {
        this.survivors.push({ ...remains, key, record });
        for (const { position } of rowsOf(remains, [])) this.#notePosition(id, position);
        continue;
      }
      if (!owner) this.#removeRows(id, remains);
      await this.store.write([operation(key)]);
    }

    for (const [, record] of this.#entries(LOG)) {
      for (const { id, changes } of decodeCommit(record)) {
        for (const { item } of changes) this.#notePosition(id, item.position);
      }
    }
  }

  #reportLoss(owner: CatalogObject | undefined, { lostItems, reason }: Remains): void {
    const what = owner && isTable(owner)
      ? `lost ${lostItems} rows of table ${owner.name}`
      : `the next start builds ${owner ? `index ${owner.name}` : "an index"} anew`;
    this.messages.push(`${what} (${reason})`);
  }

  /** The positions of large objects are not taken from the counter. */
  #notePosition(id: number, position: number): void {
    if (id >= FIRST_USER_OID) this.lastPosition = Math.max(this.lastPosition, position);
  }

  #removeRows(id: number, remains: Remains): void {
    const table = `with the OID ${id}`;
    let count = 0;
    for (const { values } of rowsOf(remains)) {
      // It is an index.
      if (!values) return;
      this.#note({ table, row: values });
      count++;
    }
    if (count === 0) return;
    this.messages.push(`moved ${count} unreadable rows of table ${table} to ${REMOVED_FILE}`);
  }
}

/** Copies all that is left to a new file if a page is damaged. Returns the new roots, and the old files. */
async function salvagePages(
  pager: Pager,
  survivors: Survivor[],
): Promise<{ operations: Operation[]; damaged: string[] }> {
  if (survivors.every(({ lostItems }) => lostItems === 0)) return { operations: [], damaged: [] };
  const target = pager.create();
  const operations = [];
  for (const survivor of survivors) {
    const { key, record: { bytes, logged } } = survivor;
    const tree = await salvage(survivor, target);
    operations.push(operation(key, tree && rootRecord(tree, bytes, logged)));
  }
  await target.sync();
  const damaged = new Set(survivors.flatMap(({ tree }) => tree?.page?.file.path ?? []));
  return { operations, damaged: [...damaged] };
}

interface Survey {
  /** The greatest OID and position in any key. */
  oid: number;
  position: number;
  /** The ids of the further databases. */
  ids: Set<number>;
  /** Whether it has rows in an earlier format, and nothing of the present one. */
  isEarlier: boolean;
}

function survey(store: Store, path: string): Survey {
  const found = { oid: FIRST_USER_OID, position: 0, ids: new Set<number>() };
  const tags = new Set<number>();
  for (const key of store.keys()) {
    const isFurther = key[0] === FURTHER_DATABASE;
    if (key[0]! > LAST_TAG || key.length !== KEY_BYTES * (isFurther ? 2 : 1)) {
      throw new SqlError("55000", `cannot repair "${path}": it is not a SQL database`);
    }
    if (isFurther) found.ids.add(numberAt(key, 1));
    const own = key.subarray(-KEY_BYTES);
    tags.add(own[0]!);
    if (own[0] === LOG) continue;
    found.oid = Math.max(found.oid, numberAt(key, 1), numberAt(own, 1));
    found.position = Math.max(found.position, numberAt(own, 7));
  }
  return { ...found, isEarlier: tags.has(ROW) && !tags.has(ROOT) && !tags.has(RUNTIME) };
}

async function repairKeys(store: Store, pager: Pager, scratch: Cluster): Promise<string[]> {
  const path = pager.folder;
  const stored = (tag: number) => parseJson(store.getSync(keyOf(tag)) ?? Buffer.from("{}"));
  const [header, record] = [stored(HEADER), { databases: [], ...stored(CLUSTER) }];
  if (header.format > FORMATS.latest) {
    throw new SqlError(
      "55000",
      `cannot repair "${path}": it has the newer format ${header.format}`,
    );
  }
  const { oid, position, ids, isEarlier } = survey(store, path);
  const repairOf = (prefix: Uint8Array) =>
    new DatabaseRepair(store, pager, prefix, scratch.first.connect());
  const first = repairOf(new Uint8Array());
  await first.run();
  const messages = [...first.messages], repairs = [first];
  for (const id of ids) {
    const further = repairOf(keyOf(FURTHER_DATABASE, id));
    await further.run();
    repairs.push(further);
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
    position: Math.max(
      header.position ?? 0,
      position + 1,
      ...repairs.map((one) => one.lastPosition + 1),
    ),
  };
  const mended = { format: isEarlier ? FORMATS.lastWithRows : FORMATS.pages, ...header, ...next };
  const { operations, damaged } = await salvagePages(
    pager,
    repairs.flatMap((one) => one.survivors),
  );
  operations.push(operation(keyOf(HEADER), mended), operation(keyOf(CLUSTER), record));
  await store.write(operations, { sync: true });
  if (damaged.length > 0) setAside(pager, damaged);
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
  const pager = new Pager(new RealFileSystem(), absolutePath(path), 0);
  try {
    return [...messages, ...await repairKeys(store, pager, scratch)];
  } finally {
    pager.release();
  }
}
