// Makes a folder that has lost some of its keys or pages consistent again, and keeps all that can still be read.
// The keys are described in folder.ts and disk.ts.
import { Buffer } from "node:buffer";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { moveToLost } from "../../../_internal/disk/lost_folder.ts";
import {
  CorruptionError,
  Database as Store,
  DatabaseNotFoundError,
  type Operation,
} from "../../../kv/mod.ts";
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
import { itemAt, type Tree } from "../storage/btree.ts";
import { isEntry, type Item, type Tuple } from "../storage/items.ts";
import { cellsOf, LazyValue } from "../storage/lazy_row.ts";
import type { PageFile } from "../storage/page_file.ts";
import { Pager } from "../storage/pager.ts";
import type { Type, Value } from "../types/mod.ts";
import type { Backend } from "./backend.ts";
import type { Cluster } from "./cluster.ts";
import { decodeCommit, encodeCommit, pagesOfCommit, type TreeChanges } from "./commit_record.ts";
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
import { dropLeftovers, type Extent } from "./leftovers.ts";
import { lostTables } from "./lost_tables.ts";
import { nothingToRepair } from "./missing_database.ts";
import {
  damageOfValues,
  examine,
  intactRow,
  type Remains,
  rowsUnder,
  salvage,
} from "./page_repair.ts";
import { REMOVED_FILE, RemovedFile } from "./removed_file.ts";
import { type RootRecord, rootRecord } from "./root_record.ts";
import { type Heap, RowFinder, type Shape } from "./row_finder.ts";
import { columnTypes, rowReader } from "./row_reader.ts";

/** The distance between two OIDs. A database usually gets its id right after its OID. */
const OID_STEP = 3;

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

/** A tree that is kept. */
interface Survivor extends Heap {
  /** Whether it has rows, and not the keys that an index keeps. */
  isHeap: boolean;
  label: string;
  /** The start of its database's messages. */
  prefix(): string;
  key: Uint8Array;
  record: RootRecord;
}

/** A record of the log that has large values, and so depends on a page file. */
interface LoggedCommit {
  key: Uint8Array;
  trees: TreeChanges[];
  /** The first error of reading those values. */
  reason: string | undefined;
}

/** The repair of one database. Its definitions are in the open transaction of `backend`. */
class DatabaseRepair {
  readonly messages: string[] = [];
  readonly survivors: Survivor[] = [];
  readonly shapes = new Map<number, Shape>();
  readonly commits: LoggedCommit[] = [];
  /** What the log and the roots of all trees need of the files, also of the trees that are not kept. */
  readonly extents: Extent[] = [];
  /** The start of its messages. */
  messagePrefix = "";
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
    this.#examineLog();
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
    using removed = new RemovedFile(this.pager.folder);
    removed.note(record);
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
      const trees = this.#decode(record), pages = pagesOfCommit(record);
      const others = trees.filter(({ id }) => !isFeedTree(id));
      if (others.length < trees.length) {
        const value = encodeCommit(others, () => this.#fileAt(pages!.file));
        operations.push({ type: "put", key, value });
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
    for (const table of catalog.objects.filter(isTable)) {
      if (table.kind !== "view") this.shapes.set(table.oid, this.#shapeOf(table));
    }

    for (const [key, json] of this.#entries(ROOT)) {
      const [id] = numbersOf(key), record: RootRecord = parseJson(json);
      const owner = catalog.find(id), remains = examine(this.pager, record);
      const isKept = owner ? isTable(owner) : catalog.find(id - 1)?.kind === "index";
      if (remains.tree) this.extents.push(remains.tree.page!);
      if (isKept) {
        this.survivors.push({
          ...remains,
          key,
          record,
          isHeap: owner !== undefined,
          shape: id >= FIRST_USER_OID ? this.shapes.get(id) : undefined,
          guessedRows: 0,
          label: owner ? `table ${owner.name}` : `index ${catalog.find(id - 1)!.name}`,
          prefix: () => this.messagePrefix,
        });
        for (const { position } of rowsUnder(remains.tree, [])) this.#notePosition(id, position);
        continue;
      }

      if (remains.reason) {
        const index = owner ? `index ${owner.name}` : "an index";
        this.messages.push(`the next start builds ${index} anew (${remains.reason})`);
      }
      if (!owner) this.#removeRows(id, remains);
      await this.store.write([operation(key)]);
    }
  }

  #examineLog(): void {
    for (const [key, record] of this.#entries(LOG)) {
      const trees = this.#decode(record), pages = pagesOfCommit(record);
      let reason: string | undefined;
      for (const { id, changes } of trees) {
        for (const { item } of changes) {
          this.#notePosition(id, item.position);
          reason ??= pages && damageOfValues(item);
        }
      }
      if (!pages) continue;

      this.commits.push({ key, trees, reason });
      this.extents.push({ file: this.#fileAt(pages.file), offset: 0, sizeBytes: pages.endBytes });
    }
  }

  #decode(record: Uint8Array): TreeChanges[] {
    return [...decodeCommit(record, (number) => this.#fileAt(number))];
  }

  #fileAt(number: number): PageFile {
    return this.pager.open(number) ?? this.pager.missing(number);
  }

  #shapeOf(table: Table): Shape {
    const types = columnTypes(this.backend, table), context = neutralContext(this.backend);
    const dropped = table.columns.flatMap((column, i) => column.dropped ? i : []);
    const hasType = (cell: Value, type: Type) => {
      // Reading it would cost much, and may fail.
      if (cell instanceof LazyValue) return type.length < 0;
      try {
        const text = type.format(cell, context);
        return typeof text === "string" &&
          type.parse(text, context)!.constructor === cell!.constructor;
      } catch {
        return false;
      }
    };
    return {
      label: `table ${table.name}`,
      dropped,
      fits: (row) =>
        (table.missing ? row.length <= types.length : row.length === types.length) &&
        cellsOf(row).every((cell, i) =>
          cell === null || dropped.includes(i) || hasType(cell, types[i]!)
        ),
    };
  }

  /** The positions of large objects are not taken from the counter. */
  #notePosition(id: number, position: number): void {
    if (id >= FIRST_USER_OID) this.lastPosition = Math.max(this.lastPosition, position);
  }

  #removeRows(id: number, remains: Remains): void {
    const table = `with the OID ${id}`;
    let count = 0;
    for (const { values } of rowsUnder(remains.tree)) {
      // It is an index.
      if (!values) return;
      this.#note({ table, row: values });
      count++;
    }
    if (count === 0) return;
    this.messages.push(`moved ${count} unreadable rows of table ${table} to ${REMOVED_FILE}`);
  }
}

/** The repair of the page files, for the trees that all databases keep. */
class PageRepair {
  readonly messages: string[] = [];
  /** The greatest position of a row that a scan has found. */
  lastPosition = 0;
  readonly #survivors: Survivor[];
  /** The number of rows that have lost a large value, by the start of their message. */
  readonly #incomplete = new Map<string, number>();

  constructor(readonly pager: Pager, readonly repairs: readonly DatabaseRepair[]) {
    this.#survivors = repairs.flatMap(({ survivors }) => survivors);
  }

  /** Copies all that is left to a new file, and returns the new roots. */
  async rewrite(hasLostKeys: boolean): Promise<Operation[]> {
    const { pager, repairs } = this;
    const heaps = this.#survivors.filter(({ isHeap }) => isHeap);
    const finder = new RowFinder(heaps, repairs.flatMap(({ shapes }) => [...shapes.values()]));
    const hasGaps = finder.place();
    const files = pager.numbers().map((number) => pager.open(number)!);

    const operations: Operation[] = [];
    let target: PageFile | undefined;
    const targetOf = () => target ??= pager.create();
    for (const survivor of this.#survivors) {
      const { key, record: { bytes, logged }, shape, prefix } = survivor;
      const tree = await salvage(survivor, targetOf(), (row) => this.#mend(row, shape, prefix()));
      operations.push(operation(key, tree && rootRecord(tree, bytes, logged)));
      if (survivor.reason) this.#report(survivor, tree);
    }
    for (const repair of repairs) {
      for (const { key, trees } of repair.commits) {
        const mended = trees.map((tree) => this.#mendChanges(tree, repair));
        operations.push({ type: "put", key, value: encodeCommit(mended, targetOf) });
      }
    }
    await target?.sync();

    for (const [subject, count] of this.#incomplete) {
      this.messages.push(
        `${subject}: moved ${count} rows that have lost a large value to ${REMOVED_FILE}`,
      );
    }
    if (hasGaps || hasLostKeys) this.#noteStrays(finder, files);
    return operations;
  }

  /** A row that has lost a value is set aside, since NULL in its place would pass for data. */
  #mend(tuple: Tuple, shape: Shape | undefined, prefix: string): Tuple | undefined {
    const intact = intactRow(tuple, shape?.dropped);
    if (intact) return intact;

    using removed = new RemovedFile(this.pager.folder);
    const label = shape?.label ?? "a dropped table";
    removed.note({ fits: [label], row: tuple.values });
    this.#incomplete.set(prefix + label, (this.#incomplete.get(prefix + label) ?? 0) + 1);
  }

  #mendChanges(tree: TreeChanges, { shapes, messagePrefix }: DatabaseRepair): TreeChanges {
    const changes = tree.changes.flatMap(({ item, removed }) => {
      const mended = isEntry(item) ? item : this.#mend(item, shapes.get(tree.id), messagePrefix);
      return mended ? { item: mended, removed } : [];
    });
    return { ...tree, changes };
  }

  #report({ label, prefix, record, reason, guessedRows, shape }: Survivor, tree: Tree<Item>): void {
    const lostRows = record.items - (tree?.size ?? 0);
    const what = lostRows > 0 ? `lost ${lostRows} rows` : `found all ${record.items} rows`;
    this.messages.push(`${prefix()}${what} of ${label} (${reason})`);
    if (guessedRows > 0) {
      this.messages.push(
        `${prefix()}put back ${guessedRows} rows that fit only ${label}; some may have been deleted`,
      );
    }
    if (tree && shape) {
      const { position } = itemAt(tree, tree.size - 1);
      this.lastPosition = Math.max(this.lastPosition, position);
    }
  }

  #noteStrays(finder: RowFinder, files: readonly PageFile[]): void {
    using removed = new RemovedFile(this.pager.folder);
    const counts = new Map<string, number>();
    for (const file of files.toSorted((a, b) => b.number - a.number)) {
      for (const { values, owners } of finder.strays(file)) {
        const fits = owners.map(({ label }) => label);
        removed.note({ fits, row: values });
        const tables = fits.join(" or ") || "no table";
        counts.set(tables, (counts.get(tables) ?? 0) + 1);
      }
    }
    for (const [tables, count] of counts) {
      this.messages.push(
        `wrote ${count} lost or deleted rows that fit ${tables} to ${REMOVED_FILE}`,
      );
    }
  }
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

/** `problems` are those that the repair of the store has met. */
async function repairKeys(
  store: Store,
  pager: Pager,
  scratch: Cluster,
  problems: readonly CorruptionError[],
): Promise<string[]> {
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
      const known = entries.find(({ oid }) => oid === id - OID_STEP)?.name;
      name = known ?? `recovered_${id}`;
      record.databases.push([name, id]);
      if (known === undefined) {
        messages.push(
          `lost the name of a database; give it back with ALTER DATABASE ${name} RENAME TO …`,
        );
      }
    }
    const entry = entries.find((one) => one.name === name) ?? plainDatabase(id, name);
    if (name !== "template1") { for (const one of [first, further]) await one.save(entry); }
    further.messagePrefix = `database ${name}: `;
    messages.push(...further.messages.map((message) => further.messagePrefix + message));
  }

  // Pages that no root reaches may be all that is left of lost commits, so after any loss the old files are kept.
  const oldFiles = pager.numbers();
  const pages = new PageRepair(pager, repairs);
  const hasLostKeys = problems.length > 0 || (header.format === undefined && oldFiles.length > 0);
  const isDamaged = hasLostKeys || messages.length > 0 ||
    repairs.some(({ survivors, commits }) =>
      [...survivors, ...commits].some(({ reason }) => reason)
    );
  const operations = isDamaged ? await pages.rewrite(hasLostKeys) : [];
  messages.push(...pages.messages);

  const isKnown = (oid: number) => repairs.some(({ backend }) => backend.catalog.find(oid));
  for (const name of lostTables(path, problems, isKnown)) {
    messages.push(`lost table ${name} with its definition, unless it had been dropped`);
  }
  if (hasLostKeys) messages.push("any table may lack the changes that were in the damaged part");

  const next = {
    oid: Math.max(header.oid ?? 0, oid + OID_STEP),
    position: Math.max(
      header.position ?? 0,
      position + 1,
      pages.lastPosition + 1,
      ...repairs.map((one) => one.lastPosition + 1),
    ),
  };
  const mended = { format: isEarlier ? FORMATS.lastWithRows : FORMATS.latest, ...header, ...next };
  operations.push(operation(keyOf(HEADER), mended), operation(keyOf(CLUSTER), record));
  await store.write(operations, { sync: true });

  const kept = isDamaged
    ? oldFiles.map((number) => moveToLost(pager.fileSystem, path, pager.pathOf(number)))
    : dropLeftovers(pager, repairs.flatMap(({ extents }) => extents), false);
  return [...messages, ...kept.map((lost) => `kept the old pages in ${lost}`)];
}

/** Repairs the files of the store, unless they are sound. */
async function repairFiles(path: string): Promise<readonly CorruptionError[]> {
  try {
    await using store = await Store.open(path, { createIfMissing: false });
    if ((await store.verify()).problems.length === 0) return [];
  } catch (error) {
    if (error instanceof DatabaseNotFoundError) throw nothingToRepair(path);
    if (!(error instanceof CorruptionError)) throw error;
  }
  return (await Store.repair(path)).problems;
}

/** Returns a message for each loss that it has noticed. `scratch` is a new cluster in memory. */
export async function repairFolder(path: string, scratch: Cluster): Promise<string[]> {
  const problems = await repairFiles(path);
  await using store = await Store.open(path);
  const pager = new Pager(new RealFileSystem(), absolutePath(path), 0);
  try {
    const messages = await repairKeys(store, pager, scratch, problems);
    return [...problems.map(({ message }) => message), ...messages];
  } finally {
    pager.release();
  }
}
